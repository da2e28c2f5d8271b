//! The files of a cluster with a chart, a share, backups and reboots.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use fmp_core::{
    KubeVersion,
    bundle::Lock,
    host_program,
    manifest::{
        Manifests,
        chart::{self, Release},
    },
    spec::{self, Beside},
};
use fmp_plan::verdict::Checkout;

use crate::{
    Case, World,
    scenario::{Catalog, SetupError, Shape, lock, play},
};

/// The object that only the second release of the chart has.
pub(super) const NEW_OBJECT: &str = "ConfigMap/default/release-2";

const TABLES: &str = "\
[maintenance]
security-updates = true
[backup]
recipients = ['age1kp99f0nshhlg96pv2f5e0w9l8zryqv9gp0dlhuqqqgf5nmmku48q32t0ya']
[components.manifests]
default = 'chart'
[components.volumes]
kind = 'local-path'
[components.volumes.shared]
";

/// A rendered chart with a hook. `RELEASE` stands for the number of its release.
const CHART: &str = "\
---
# Source: chart/templates/all.yaml
apiVersion: v1
kind: ConfigMap
metadata: {name: release-RELEASE}
---
# Source: chart/templates/hook.yaml
apiVersion: batch/v1
kind: Job
metadata: {name: migrate, annotations: {helm.sh/hook: pre-upgrade}}
spec: {template: {spec: {restartPolicy: Never, containers: [{name: migrate, image: 'shop:RELEASE'}]}}}
";

/// One version of the files.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Files {
    pub(super) shape: Shape,
    /// The versions through which the route in the lock takes the nodes.
    pub(super) stops: BTreeSet<KubeVersion>,
    /// The number of the chart's release.
    pub(super) release: u8,
    /// The name under which nodes reach the server of the share.
    pub(super) server: &'static str,
    pub(super) checkout: Checkout,
}

/// What all stories share.
#[derive(Debug, Default)]
pub(in crate::scenario) struct Prepared {
    cases: BTreeMap<Files, Arc<Case>>,
    worlds: BTreeMap<Files, World>,
}

impl Files {
    /// The files with which a cluster is installed.
    pub(super) const fn first(shape: Shape) -> Self {
        Self { shape, stops: BTreeSet::new(), release: 1, server: "files", checkout: Checkout::Current }
    }

    pub(super) fn case(&self, catalog: &mut Catalog) -> Result<Arc<Case>, SetupError> {
        if let Some(case) = catalog.combined.cases.get(self) {
            return Ok(case.clone());
        }
        let output = CHART.replace("RELEASE", &self.release.to_string());
        let folder = chart::parse(&Release::new("default", ""), "chart", [&output; 2])
            .map_err(|bad| SetupError::File(format!("{bad:?}")))?;
        let beside = Beside { manifests: Manifests::default().with("chart", folder.objects), ..Beside::default() };
        let text = format!("{}{TABLES}source = '{}.example.org:/export'\n", self.shape.file(), self.server);
        let spec = spec::parse_with("cluster.toml", &text, &catalog.profiles, &beside)
            .map_err(|problems| SetupError::File(format!("{problems:?}")))?;
        let mut old = Lock::parse(&catalog.lock).map_err(|error| SetupError::Lock(error.to_string()))?;
        lock::add_programs(&mut old, &["age", host_program::NAME], &host_program::VERSION.to_string());
        let lock = lock::lock_through(&old, &self.stops, spec.kubernetes);
        let case = Arc::new(Case::new(spec, Arc::new(lock))?.with_checkout(self.checkout));
        catalog.combined.cases.insert(self.clone(), case.clone());
        Ok(case)
    }

    /// A world that is in sync with these files.
    pub(super) fn installed(&self, catalog: &mut Catalog) -> Result<World, SetupError> {
        if !catalog.combined.worlds.contains_key(self) {
            let world = play::installed_world(self.case(catalog)?, catalog.bare(&self.shape)?)?;
            catalog.combined.worlds.insert(self.clone(), world);
        }
        Ok(catalog.combined.worlds[self].clone())
    }
}
