//! `fmp doctor`: finds problems of the cluster and prints their causes and fixes.

use fmp::{Cluster, doctor::SupportArchive};

use super::{Exit, cli::DoctorArgs, output};

/// `fmp doctor`. The exit code is 1 if there are errors.
pub(crate) async fn run(cluster: &Cluster, args: &DoctorArgs) -> miette::Result<Exit> {
    let diagnosis = fmp::doctor(cluster).await?;
    if args.json {
        output::print_json(&diagnosis.problems)?;
    } else {
        output::print(&diagnosis.to_string());
    }
    // The diagnosis was printed first, so that it is not lost if the archive can't be written.
    if let Some(path) = &args.bundle {
        let archive = SupportArchive::collect(cluster, &diagnosis).await?;
        archive.save(path)?;
        let (path, files) = (path.display(), archive.names().count());
        output::print_note(&format!(
            "wrote {path} with {files} files; check that it contains no secrets before you send it"
        ));
    }
    super::apply::print_unused_consents(cluster, &diagnosis.plan);
    diagnosis.outdated.iter().for_each(|note| output::print_note(note));
    Ok(Exit::success_if(diagnosis.errors() == 0))
}
