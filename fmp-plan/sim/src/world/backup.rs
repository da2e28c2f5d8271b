//! Backups of a simulated cluster, and their restore on mains that have lost the data of etcd.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{
    KubeVersion, NodeName,
    etcd::first_member_id,
    observed::{NodeSeen, ObjectSeen},
    paths::{
        ETCD_BORN, MACHINE_ID, etcd_note, etcd_note_text, key,
        unit::{FLANNELD, KUBELET, POLICIES, PROXY},
    },
    resource::Holding,
};
use serde::{Deserialize, Serialize};

use super::{
    World,
    api::APISERVER,
    etcd::{ETCD, EtcdCluster, Member, short_id},
    files::{Content, File},
    host::{Data, Host},
    managers::{Managers, node_key},
};

/// The units of a main that a restore stops. They have cached objects of the lost etcd.
const CONTROL_PLANE: [&str; 4] = [ETCD, APISERVER, "kube-controller-manager.service", "kube-scheduler.service"];

/// The content of a backup: the values that all mains share, and the objects of the API.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SavedCluster {
    trust: Vec<(Holding, String, File)>,
    nodes: BTreeMap<String, NodeSeen>,
    objects: BTreeMap<String, ObjectSeen>,
    managers: Managers,
    drained: BTreeSet<String>,
    lost_before: u32,
    /// The version of the newest apiserver.
    #[serde(default, skip_serializing)]
    apiserver: Option<KubeVersion>,
}

impl SavedCluster {
    /// The id of the cluster.
    pub fn cluster_id(&self) -> &str {
        let id = self.trust.iter().find(|(what, ..)| *what == Holding::ClusterId).and_then(|(.., file)| file.text());
        id.unwrap_or_default().trim_end()
    }

    /// The version of Kubernetes that wrote the objects.
    #[doc(hidden)]
    pub fn kubernetes(&self) -> Option<KubeVersion> {
        self.apiserver.or_else(|| self.newest_kubelet())
    }

    /// The version of the newest kubelet.
    pub fn newest_kubelet(&self) -> Option<KubeVersion> {
        self.nodes.values().filter_map(|node| node.kubelet_version.parse().ok()).max()
    }

    /// The keys of all objects, including the Nodes.
    pub fn object_keys(&self) -> impl Iterator<Item = String> {
        self.objects.keys().cloned().chain(self.nodes.keys().map(|name| node_key(name)))
    }
}

impl World {
    /// The version of the newest apiserver that runs.
    pub(crate) fn newest_apiserver(&self) -> Option<KubeVersion> {
        self.mains().filter_map(|(_, host)| host.running_version(APISERVER, "kube-apiserver")).max()
    }

    /// Makes a backup on a main. `None` if etcd does not answer there.
    pub fn back_up(&self, main: &NodeName) -> Option<SavedCluster> {
        let (host, etcd) = (self.hosts.get(main)?, self.etcd.as_ref()?);
        if !self.member_is_healthy(main.as_str()) {
            return None;
        }
        let files = |what: Holding| {
            let paths = [what.private_path(), what.public_path()].into_iter().flatten();
            paths.filter_map(move |path| Some((what, path.to_owned(), host.files.get(path)?.clone())))
        };
        let shared: BTreeSet<Holding> = host.ledger.keys().filter_map(|entry| key::shared_value(entry)).collect();
        Some(SavedCluster {
            trust: shared.into_iter().flat_map(files).collect(),
            nodes: self.nodes.clone(),
            objects: self.objects.clone(),
            managers: self.managers.clone(),
            drained: self.drained.clone(),
            lost_before: etcd.lost_before,
            apiserver: self.newest_apiserver(),
        })
    }

    /// Restores a backup. Only the mains in `reached` get data; the restore was interrupted before it came to the others. The ids
    /// of the members depend on `token`, which each restore has for itself.
    pub fn restore(&mut self, saved: &SavedCluster, token: &str, reached: &[NodeName]) {
        let mains: Vec<NodeName> = self.named_mains().map(|(main, _)| main.clone()).collect();
        let member = |(_, host): (&NodeName, &Host)| {
            let url = host.peer_url()?;
            Some((url.clone(), Member { id: first_member_id(&url, token), ..Member::default() }))
        };
        let members: BTreeMap<String, Member> = self.named_mains().filter_map(member).collect();
        for main in &mains {
            self.put(main.as_str(), ETCD_BORN, Content::Text("".into()), 0o644);
            self.change(main, |host| CONTROL_PLANE.into_iter().for_each(|unit| host.end(unit)));
        }
        let number = self.hosts.values().filter_map(Host::noted_etcd).max().unwrap_or(1) + 1;
        for main in reached {
            self.restore_main(main, saved, &members);
            let note = etcd_note(number);
            self.change(main, |host| host.note(key::file(&note), "file", |_| "absent".to_owned()));
            self.put(main.as_str(), &note, Content::Text(etcd_note_text(number).into()), 0o644);
        }
        // FMP names an etcd after the id of its cluster, and a restore keeps this id.
        let mut etcd = EtcdCluster::new(short_id(saved.cluster_id()), members);
        (etcd.has_lived, etcd.lost_before, etcd.noted) = (true, saved.lost_before, number);
        // The restored revisions are higher than all that clients know.
        etcd.emptied = self.etcd.as_ref().map_or(0, |before| before.emptied);
        self.etcd = Some(etcd);
        self.nodes.clone_from(&saved.nodes);
        self.objects.clone_from(&saved.objects);
        self.managers.clone_from(&saved.managers);
        self.drained.clone_from(&saved.drained);
        for host in self.hosts.values_mut().filter(|host| host.cluster_id().is_some()) {
            [FLANNELD, POLICIES, PROXY, KUBELET].into_iter().for_each(|unit| host.forget_inputs(unit));
        }
        self.settle();
    }

    /// Gives a main the shared values and the data of its member.
    fn restore_main(&mut self, main: &NodeName, saved: &SavedCluster, members: &BTreeMap<String, Member>) {
        let (life, directory) = (self.next_serial(), self.etcd_directory.clone());
        let Some(host) = self.hosts.get_mut(main) else { return };
        for (what, path, file) in &saved.trust {
            host.note(key::trust(*what), "trust", |_| "absent".to_owned());
            host.put(path, file.clone());
        }
        let machine = format!("{}\n", host.facts.machine_id);
        host.put(MACHINE_ID, File::new(Content::Text(machine.into()), 0o644, life));
        host.note(key::ETCD_MEMBER.to_owned(), "etcd-member", |_| "absent".to_owned());
        let member = host.peer_url().and_then(|url| members.get(&url));
        host.etcd_data = member.map(|member| Data::new(member.id.clone(), life, 0, directory));
    }
}
