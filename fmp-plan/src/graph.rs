//! The dependencies between the resources of a cluster, for programs that walk them in both directions.

use std::fmt;

use fmp_core::{
    bundle::Lock,
    graph::{Desired, Handle},
    resource::{Resource, ResourceId},
    role::{self, LowerError},
    spec::Spec,
};
use petgraph::{
    Direction,
    algo::toposort,
    graph::{DiGraph, NodeIndex},
    visit::{Dfs, Reversed, Walker as _},
};

/// All resources that a cluster should have, and what depends on what. `fmp graph` prints this graph.
///
/// A resource is a machine, a file, a unit, a certificate, an image, an object of the API, and so on. It is created after its
/// dependencies. The graph has no cycles, and needs no observation.
///
/// # Example
/// ```
/// use std::fs::read_to_string;
///
/// use fmp_plan::Graph;
///
/// # std::env::set_current_dir("../tests/released/stored/details")?;
/// let spec = read_to_string("cluster.toml")?.parse()?;
/// let lock = read_to_string("bundle.lock")?.parse()?;
/// let graph = Graph::new(&spec, &lock)?;
///
/// let containerd = graph.get("work-1/unit/containerd.service").unwrap();
/// let kubelet = graph.get("work-1/unit/kubelet.service").unwrap();
/// assert!(kubelet.depends_on(containerd));
/// for vertex in containerd.all_dependents() {
///     println!("{vertex} needs {containerd}");
/// }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug, Clone)]
pub struct Graph {
    desired: Desired,
    /// An edge leads from a resource to one of its dependents. The indices are those of `desired`.
    edges: DiGraph<Handle, ()>,
}

/// One resource in a [`Graph`]. Its text is its id, such as `main-1/unit/etcd.service`. All lists of vertices are sorted by id.
///
/// # Example
/// ```
/// use fmp_plan::{Graph, model::Resource};
///
/// # std::env::set_current_dir("../tests/released/stored/details")?;
/// # let read = std::fs::read_to_string;
/// # let (spec, lock) = (read("cluster.toml")?.parse()?, read("bundle.lock")?.parse()?);
/// let graph = Graph::new(&spec, &lock)?;
/// let apiserver = graph.get("main-1/unit/kube-apiserver.service").unwrap();
/// let files = apiserver.dependencies().filter_map(|vertex| match vertex.resource() {
///     Resource::File(file) => Some(&*file.path),
///     _ => None,
/// });
/// assert!(Vec::from_iter(files).contains(&"/etc/kubernetes/audit-policy.yaml"));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Copy)]
pub struct Vertex<'a> {
    graph: &'a Graph,
    index: NodeIndex,
}

impl Graph {
    /// Returns the graph of the cluster that `spec` describes.
    ///
    /// # Errors
    /// The lock lacks a binary or an image that the cluster needs.
    pub fn new(spec: &Spec, lock: &Lock) -> Result<Self, LowerError> {
        Ok(Self::of(role::questions_graph(spec, lock)?))
    }

    fn of(desired: Desired) -> Self {
        let mut edges = DiGraph::new();
        desired.iter().for_each(|(handle, ..)| _ = edges.add_node(handle));
        for (dependent, ..) in desired.iter() {
            for dependency in desired.dependencies(dependent) {
                edges.add_edge(NodeIndex::new(dependency.index()), NodeIndex::new(dependent.index()), ());
            }
        }
        Self { desired, edges }
    }

    /// The resource with this id, as plans write it: `main-1/unit/etcd.service`, or `cluster/…` for one of the whole cluster.
    pub fn get(&self, id: &str) -> Option<Vertex<'_>> {
        let (scope, key) = id.split_once('/')?;
        let id =
            if scope == "cluster" { ResourceId::cluster(key) } else { ResourceId::node(&scope.parse().ok()?, key) };
        Some(self.vertex(NodeIndex::new(self.desired.find(&id)?.index())))
    }

    /// All resources, sorted by id.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = Vertex<'_>> {
        self.edges.node_indices().map(|index| self.vertex(index))
    }

    /// All resources, each after its dependencies. Equal graphs give the same order.
    pub fn in_order(&self) -> impl ExactSizeIterator<Item = Vertex<'_>> {
        let order = toposort(&self.edges, None).expect("`Desired` has no cycles");
        order.into_iter().map(|index| self.vertex(index))
    }

    const fn vertex(&self, index: NodeIndex) -> Vertex<'_> {
        Vertex { graph: self, index }
    }
}

impl<'a> Vertex<'a> {
    /// The id, which also names the node that the resource belongs to.
    pub fn id(self) -> &'a ResourceId {
        self.graph.desired.id(self.graph.edges[self.index])
    }

    /// The resource with its wanted content.
    pub fn resource(self) -> &'a Resource {
        self.graph.desired.resource(self.graph.edges[self.index])
    }

    /// The resources that this one needs directly.
    pub fn dependencies(self) -> impl ExactSizeIterator<Item = Self> {
        self.sorted(self.graph.edges.neighbors_directed(self.index, Direction::Incoming).collect())
    }

    /// The resources that need this one directly.
    pub fn dependents(self) -> impl ExactSizeIterator<Item = Self> {
        self.sorted(self.graph.edges.neighbors_directed(self.index, Direction::Outgoing).collect())
    }

    /// The resources that this one needs, directly or through others.
    pub fn all_dependencies(self) -> impl ExactSizeIterator<Item = Self> {
        let edges = Reversed(&self.graph.edges);
        self.sorted(Dfs::new(edges, self.index).iter(edges).skip(1).collect())
    }

    /// The resources that need this one, directly or through others.
    pub fn all_dependents(self) -> impl ExactSizeIterator<Item = Self> {
        let edges = &self.graph.edges;
        self.sorted(Dfs::new(edges, self.index).iter(edges).skip(1).collect())
    }

    /// Whether this resource needs the one with the id of `other`, directly or through others.
    pub fn depends_on(self, other: Vertex<'_>) -> bool {
        self.all_dependencies().any(|dependency| dependency.id() == other.id())
    }

    fn sorted(self, mut indices: Vec<NodeIndex>) -> impl ExactSizeIterator<Item = Self> {
        indices.sort_unstable();
        indices.into_iter().map(move |index| self.graph.vertex(index))
    }
}

impl fmt::Display for Vertex<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.id().fmt(f)
    }
}

impl fmt::Debug for Vertex<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Vertex({self})")
    }
}

#[cfg(test)]
mod tests {
    use fmp_core::graph::Builder;

    use super::*;

    /// `a` needs `b` and `c`, and both need `d`. `e` has no edge.
    fn diamond() -> Graph {
        let mut builder = Builder::default();
        let [a, b, c, d, _] =
            ["a", "b", "c", "d", "e"].map(|key| builder.add(ResourceId::cluster(key), Resource::Machine));
        [(a, b), (a, c), (b, d), (c, d)].into_iter().for_each(|(from, to)| builder.needs(from, to));
        Graph::of(builder.finish().unwrap())
    }

    fn keys<'a>(vertices: impl Iterator<Item = Vertex<'a>>) -> String {
        vertices.map(|vertex| &*vertex.id().key).collect()
    }

    #[test]
    fn a_vertex_lists_what_it_needs_and_what_needs_it() {
        let graph = diamond();
        let [a, b, d, e] = ["a", "b", "d", "e"].map(|key| graph.get(&format!("cluster/{key}")).unwrap());
        assert_eq!([keys(a.dependencies()), keys(a.all_dependencies()), keys(a.all_dependents())], ["bc", "bcd", ""]);
        assert_eq!([keys(d.dependents()), keys(d.all_dependents()), keys(d.all_dependencies())], ["bc", "abc", ""]);
        assert!(a.depends_on(d) && b.depends_on(d));
        assert!(!d.depends_on(a) && !a.depends_on(a) && !a.depends_on(e));
    }

    #[test]
    fn every_resource_of_a_cluster_is_found_by_its_id_and_follows_its_dependencies() {
        let spec = include_str!("../../fixtures/local-7/cluster.toml").parse().unwrap();
        let graph = Graph::new(&spec, &include_str!("../../fixtures/bundle.lock").parse().unwrap()).unwrap();
        let mut earlier = std::collections::BTreeSet::new();
        for vertex in graph.in_order() {
            assert_eq!(graph.get(&vertex.to_string()).map(Vertex::id), Some(vertex.id()));
            assert!(vertex.dependencies().all(|dependency| earlier.contains(dependency.id())), "{vertex}");
            earlier.insert(vertex.id());
        }
        assert!(earlier.len() > 100 && earlier.into_iter().eq(graph.iter().map(Vertex::id)));
    }

    #[test]
    fn an_unknown_id_names_no_vertex() {
        for id in ["", "cluster", "cluster/f", "main-1/a", "NO NAME/a"] {
            assert!(diamond().get(id).is_none(), "{id}");
        }
    }
}
