//! Lets `fmp-host` on a main ask the API whether it would accept objects.

use std::{collections::BTreeMap, time::Duration};

use fmp_core::{
    NodeName, Secret,
    observed::{DryRun, Verdict},
    resource::Object,
};

use super::{HostProvider, apply::objects::manifest_for_dry_run};
use crate::transport::{Input, question::within};

const SCRIPT: &str = concat!(
    include_str!("../kubectl.sh"),
    r#"exec "${FMP_ROOT:-}$1" dry-run --kubeconfig "$config" --server https://127.0.0.1:6443"#
);

/// The program begins no request after a minute. The last requests and the transfer get another one.
const TIME_LIMIT: Duration = Duration::from_mins(2);

impl HostProvider {
    /// Returns the results by the keys of the objects. `None` if the main does not answer, or has no `fmp-host` with this command.
    pub(super) async fn try_objects(&self, main: &NodeName, objects: &[Object]) -> Option<BTreeMap<String, DryRun>> {
        let (host, program) = (self.hosts.get(main)?, self.program.as_deref()?);
        let manifest = |object| Some((object, manifest_for_dry_run(object, &self.secret_values)?));
        let (objects, manifests): (Vec<&Object>, Vec<Secret>) = objects.iter().filter_map(manifest).unzip();
        let items = Secret::new(manifests.iter().map(Secret::expose).collect::<Vec<_>>().join(&b','));
        let input = Input::Secret(Secret::new([b"[", items.expose(), b"]"].concat()));
        let arguments = ["-c", SCRIPT, "fmp", program];
        let output =
            within(host.pace.time_limit(TIME_LIMIT), host.transport.run("sh", &arguments, input)).await?.ok()?;
        let verdicts: Vec<Verdict> = serde_json::from_slice(&output.stdout).ok()?;
        let result = |(object, verdict): (&Object, _)| {
            (object.key.clone(), DryRun { manifest: object.manifest.digest, verdict })
        };
        (verdicts.len() == objects.len()).then(|| objects.into_iter().zip(verdicts).map(result).collect())
    }
}
