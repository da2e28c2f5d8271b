//! `fmp status`: a short overview of etcd, the apiservers, the nodes and the entrances.

use fmp::Cluster;

use super::{Exit, cli::StatusArgs, output};

/// `fmp status`. The exit code is 1 if something does not run that should.
pub(crate) async fn run(cluster: &Cluster, args: &StatusArgs) -> miette::Result<Exit> {
    let status = fmp::status(cluster).await?;
    if args.json {
        output::print_json(&status)?;
    } else {
        output::print(&status.to_string());
    }
    Ok(Exit::success_if(status.healthy))
}
