//! A picture of a cluster: its nodes, its entrances, etcd, and the way of a request. It shows `cluster.toml`, and asks no host.

mod mermaid;
mod svg;

use fmp_core::{
    NodeName,
    spec::{ApiEntrance, AppsEntrance, Ingress, Node, Role, Spec},
};

/// The largest number of boxes for one role. The last one stands for all further nodes.
const MAX_BOXES: usize = 7;

/// The picture as SVG. It has its own background, so it can be read on a dark page too.
///
/// # Example
/// ```
#[doc = in_folder!("new")]
/// let spec = fmp::Files::from("cluster.toml").read_spec_of_machines()?;
/// std::fs::write("cluster.svg", fmp::picture::svg(&spec))?;
/// assert!(fmp::picture::mermaid(&spec).starts_with("flowchart"));
/// # Ok(()) }
/// ```
pub fn svg(spec: &Spec) -> String {
    svg::draw(&Picture::of(spec))
}

/// The picture as a flowchart of Mermaid.
pub fn mermaid(spec: &Spec) -> String {
    mermaid::draw(&Picture::of(spec))
}

/// What both formats show.
struct Picture {
    title: String,
    /// The way to the API, and the way to the applications.
    ways: [Way; 2],
    /// Whether there are work nodes. Otherwise the main nodes run the applications.
    has_works: bool,
    /// What joins the members of etcd.
    etcd: String,
    /// The machine that stores images.
    storage: Option<Machine>,
}

/// The way of a request from its client to the nodes of one role.
struct Way {
    role: Role,
    client: &'static str,
    /// Two lines about the entrance. `None` if clients name the nodes.
    entrance: Option<[String; 2]>,
    machines: Vec<Machine>,
}

struct Machine {
    name: String,
    address: String,
    /// What runs there, in the order in which a request passes it.
    parts: Vec<&'static str>,
}

impl Picture {
    fn of(spec: &Spec) -> Self {
        let apps = match spec.components.ingress {
            Ingress::Traefik => vec!["Traefik", "pods"],
            Ingress::None => vec!["kube-proxy", "pods"],
        };
        let mut works = machines(spec, Role::Work, &apps);
        let has_works = !works.is_empty();
        if !has_works {
            works.push(Machine { name: "the same".to_owned(), address: "main nodes".to_owned(), parts: apps });
        }
        let mains = machines(spec, Role::Main, &["apiserver", "etcd"]);
        let ways = [
            Way { role: Role::Main, client: "kubectl", entrance: api_entrance(spec), machines: mains },
            Way { role: Role::Work, client: "users", entrance: apps_entrance(spec), machines: works },
        ];
        let mains = spec.mains().count();
        Self {
            title: format!("Cluster {}, Kubernetes {}", spec.name, spec.kubernetes),
            ways,
            has_works,
            etcd: if mains == 1 {
                "one member".to_owned()
            } else {
                format!("a write needs {} of {mains}", mains / 2 + 1)
            },
            storage: machines(spec, Role::Images, &["image storage"]).pop(),
        }
    }
}

fn machines(spec: &Spec, role: Role, parts: &[&'static str]) -> Vec<Machine> {
    let machine = |(name, node): (&NodeName, &Node)| Machine {
        name: name.to_string(),
        address: node.address.to_string(),
        parts: parts.to_vec(),
    };
    let mut nodes: Vec<_> = spec.of_role(role).collect();
    // So `work-10` follows `work-9`.
    nodes.sort_by_key(|(name, _)| name.as_str().len());
    let mut all: Vec<Machine> = nodes.into_iter().map(machine).collect();
    if all.len() > MAX_BOXES {
        let more = all.split_off(MAX_BOXES - 1).len();
        all.push(Machine { name: format!("{more} more"), address: format!("{role} nodes"), parts: parts.to_vec() });
    }
    all
}

fn api_entrance(spec: &Spec) -> Option<[String; 2]> {
    let (host, port) = spec.api_entrance.server()?;
    let kind = if matches!(spec.api_entrance, ApiEntrance::Keepalived(_)) { "virtual IP" } else { "load balancer" };
    Some([format!("{kind} of the API"), format!("{host}:{port}")])
}

fn apps_entrance(spec: &Spec) -> Option<[String; 2]> {
    let (kind, host, ports) = match &spec.apps_entrance {
        AppsEntrance::None => return None,
        AppsEntrance::External(balancer) => ("load balancer", balancer.host.clone(), &balancer.ports),
        AppsEntrance::Keepalived(shared) => ("virtual IP", shared.address.to_string(), &shared.ports),
    };
    let ports = ports.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    Some([format!("{kind} of the applications"), if ports.is_empty() { host } else { format!("{host}:{ports}") }])
}

/// `text` for XML and for the labels of Mermaid. `mark` begins the number of a character.
fn escaped(text: &str, mark: &str) -> String {
    let escape = |letter: char| match letter {
        _ if letter.is_alphanumeric() || " .,:-/".contains(letter) => letter.to_string(),
        _ if letter.is_control() => " ".to_owned(),
        _ => format!("{mark}{};", u32::from(letter)),
    };
    text.chars().map(escape).collect()
}

#[cfg(test)]
mod tests {
    use fmp_core::{profile::Profiles, spec};

    use super::*;

    #[test]
    fn without_work_nodes_users_reach_the_main_nodes() {
        let text = include_str!("../../fixtures/local-7/cluster.toml");
        let mut spec = spec::parse("cluster.toml", text, &Profiles::shipped()).unwrap();
        spec.nodes.retain(|_, node| node.role == Role::Main);
        for drawn in [svg(&spec), mermaid(&spec)] {
            assert!(drawn.contains("users") && drawn.contains("the same"), "{drawn}");
            assert!(!drawn.contains("kubelet") && !drawn.contains("work nodes"), "{drawn}");
        }
    }

    #[test]
    fn a_name_stays_text() {
        let text = include_str!("../../fixtures/local-7/cluster.toml");
        let spec = spec::parse("cluster.toml", text, &Profiles::shipped()).unwrap();
        let spec = Spec { name: "<a>\"&\n".to_owned(), ..spec };
        assert!(svg(&spec).contains("Cluster &#60;a&#62;&#34;&#38; ,"));
        assert!(mermaid(&spec).contains("Cluster #60;a#62;#34;#38; ,"));
    }
}
