//! A specification for earlier versions of Kubernetes than `cluster.toml` names, as the hops of an upgrade need it.

use std::collections::BTreeSet;

use super::{
    Spec, apiserver_flags, gates,
    kubelet_fields::{FIELDS_OF_FEATURES, NEW_FIELDS},
};
use crate::{KubeVersion, platform::Platform, tree::Tree};

impl Spec {
    /// The version of the kubelets and of kube-proxy.
    pub fn kubelet_version(&self) -> KubeVersion {
        self.earlier_kubelets.unwrap_or(self.kubernetes)
    }

    /// This specification without the flags, plug-ins and fields that these versions don't have yet. The digest stays.
    pub(crate) fn with_earlier_versions(&self, control_plane: KubeVersion, kubelets: KubeVersion) -> Self {
        let mut spec = Self { kubernetes: control_plane, earlier_kubelets: Some(kubelets), ..self.clone() };
        let exists =
            |name: &String| apiserver_flags::first_minor(name).is_none_or(|first| first <= control_plane.minor);
        spec.apiserver.flags.retain(|name, _| exists(name));
        spec.apiserver.plugins.retain(exists);
        spec.apiserver.disabled_plugins.retain(exists);
        spec.apiserver.plugin_settings.retain(|name, _| exists(name));
        for fields in spec.nodes.values_mut().map(|node| &mut node.kubelet) {
            let written = |gate| fields.get("featureGates")?.get(gate).map(|on| *on == Tree::Bool(true));
            let is_off = |(_, gate): &&(&str, &'static str)| !gates::is_on(gate, written(*gate), Some(kubelets));
            let without_gate: Vec<&str> = FIELDS_OF_FEATURES.iter().filter(is_off).map(|(name, _)| *name).collect();
            // `false` needs no gate.
            fields.retain(|name, value| !without_gate.contains(&name.as_str()) || *value == Tree::Bool(false));
            fields.retain(|name, _| NEW_FIELDS.iter().all(|(new, first)| new != name || *first <= kubelets.minor));
        }
        spec
    }

    /// Gives each chart the objects that it makes for `version` of Kubernetes.
    pub(crate) fn with_charts_for(mut self, version: KubeVersion) -> Self {
        let earlier = self.origins.earlier.clone();
        for ((_, name), objects) in earlier.iter().filter(|((own, _), _)| *own == version) {
            let Some(mut folder) = self.components.manifests.remove(name) else { continue };
            let platform = self.platform.as_ref().map(Platform::objects).unwrap_or_default();
            let others = self.components.manifests.values().flat_map(|other| &other.objects).chain(&platform);
            let taken: BTreeSet<&String> = others.map(|object| &object.key).collect();
            match objects {
                Some(objects) => {
                    folder.objects = objects.iter().filter(|own| !taken.contains(&own.key)).cloned().collect();
                }
                None => self.origins.doubt(
                    name,
                    format!("the upgrade goes on: {} can't be rendered for Kubernetes {version}", folder.path),
                ),
            }
            self.components.manifests.insert(name.clone(), folder);
        }
        self
    }
}

#[cfg(test)]
mod tests {
    use crate::{profile::Profiles, spec::parse};

    #[test]
    fn a_field_waits_for_the_first_kubelet_that_starts_with_it() {
        let text = include_str!("../../../fixtures/sim-7/cluster.toml").replace("1.29.15", "1.37.3");
        let text = text + "\n[kubelet]\nfailCgroupV1 = false\nimageMaximumGCAge = \"24h\"\nmaxOpenFiles = 9000\n";
        let spec = parse("cluster.toml", &text, &Profiles::shipped()).unwrap();
        let fields = |kubelets: &str| {
            let earlier = spec.with_earlier_versions("1.32.13".parse().unwrap(), kubelets.parse().unwrap());
            earlier.nodes["work-1"].kubelet.keys().cloned().collect::<Vec<_>>().join(" ")
        };
        assert_eq!(fields("1.29.15"), "maxOpenFiles");
        assert_eq!(fields("1.30.14"), "imageMaximumGCAge maxOpenFiles");
        assert_eq!(fields("1.32.13"), "failCgroupV1 imageMaximumGCAge maxOpenFiles");
    }
}
