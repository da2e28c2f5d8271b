//! Records in the cluster which `cluster.toml` was applied, by whom and when. See [`AppliedFile`].

use std::sync::Arc;

use fmp_core::{
    applied::{Application, AppliedFile},
    observed::Observed,
    spec::SettingsVersion,
};
use fmp_exec::{Applied, Context};
use fmp_plan::{Action, Standing, Step, step::Subject};
use fmp_providers::driver::lease::Lease;
use miette::{IntoDiagnostic as _, miette};
use time::{OffsetDateTime, format_description::well_known::Rfc3339};

use super::{Report, RunEnd, lease_of};
use crate::{Cluster, history, redact::redact};

/// Updates the record after a run, if all steps of its last plan are done. A run that did nothing because its plan had to wait
/// has applied no file.
pub(super) async fn after_run(cluster: &Cluster, report: &Report, observed: Observed) {
    let is_complete = report.last.as_ref().map_or(report.is_in_sync(), |last| last.outcome.complete());
    if is_complete && matches!(report.end, RunEnd::Planned(_)) {
        update(cluster, observed, report.plan.standing()).await;
    }
}

/// Updates the record of a cluster that was in sync already, if the file differs from the recorded one, or if the checkout lacks
/// the recorded commit. That is the case after a branch was applied and then squashed.
pub(super) async fn in_sync(cluster: &Cluster, observed: Observed) {
    let recorded = AppliedFile::read(&observed).filter(|record| {
        let digest = record.history.first().map(|last| last.digest.as_str());
        record.text == AppliedFile::text_to_record(&redact(&cluster.text))
            && digest == Some(cluster.spec.digest.to_string().as_str())
    });
    if recorded.is_none() || cluster.has_other_history(&observed) {
        update(cluster, observed, Standing::InSync).await;
    }
}

/// Writes the record. Clusters with the settings of the first release have none. The run has succeeded in any case, so a
/// failure is only reported.
async fn update(cluster: &Cluster, observed: Observed, standing: Standing) {
    if cluster.spec.settings < SettingsVersion::V2 {
        return;
    }
    if let Err(why) = try_update(cluster, observed, standing).await {
        cluster.note(&format!("`fmp history` lacks this run, since the cluster's record was not written: {why}"));
    }
}

async fn try_update(cluster: &Cluster, mut observed: Observed, standing: Standing) -> miette::Result<()> {
    let lease = lease_of(cluster, &observed).await?;
    // Each run has a new epoch. If this one has the next, no other run has changed the record since the observation.
    if lease.record().epoch != observed.newest_epoch() + 1 {
        observed = history::observe(cluster).await?;
    }
    let commits = cluster.commits_to_record(&observed, standing);
    let written = write(cluster, &lease, &observed, &commits).await;
    lease.release().await;
    written
}

async fn write(cluster: &Cluster, lease: &Lease, observed: &Observed, commits: &[String]) -> miette::Result<()> {
    if observed.api.known().is_none() {
        return Err(miette!("the API does not answer"));
    }
    let holder = lease.record();
    let now = OffsetDateTime::from_unix_timestamp(observed.now).into_diagnostic()?;
    let application = Application {
        time: now.format(&Rfc3339).into_diagnostic()?,
        user: holder.holder,
        host: holder.host,
        digest: cluster.spec.digest.to_string(),
        before: None,
    };
    let record = AppliedFile::read(observed).unwrap_or_default().followed_by(&redact(&cluster.text), application);
    let object = record.object_with_commits(commits);
    let manifest = object.manifest.digest;
    let cx = Context {
        epoch: holder.epoch,
        run: holder.instance.into(),
        texts: Arc::new([(manifest, object.manifest.text)].into()),
    };
    let step = Step {
        reason: "it records what was applied".to_owned(),
        ..Step::alone(
            format!("cluster/object/{}", object.key),
            Subject::Cluster,
            Action::ApplyObject { key: object.key, manifest, taking: vec!["data".to_owned()] },
        )
    };
    let provider = cluster.connections()?.provider_for(&step.subject);
    let provider = provider.ok_or_else(|| miette!("no provider changes objects of the API"))?;
    match provider.apply(&cx, &step).await {
        Ok(Applied::Done | Applied::AlreadyDone) => Ok(()),
        Ok(Applied::Stale(found)) => Err(miette!("{found}")),
        Err(failure) => Err(miette!("{failure}")),
    }
}
