//! `fmp kubeconfig`, `fmp credential` and `fmp kubectl`.

use std::{
    io::{IsTerminal as _, Write as _},
    os::unix::fs::OpenOptionsExt as _,
    path::Path,
};

use fmp::{
    Cluster,
    access::{self, Login},
};
use fmp_providers::transport::Input;
use miette::{IntoDiagnostic as _, WrapErr as _};

use super::{
    Exit,
    cli::{KubeconfigArgs, KubectlArgs},
    output,
};

/// `fmp kubeconfig`.
pub(crate) async fn kubeconfig(cluster: &Cluster, args: &KubeconfigArgs) -> miette::Result<Exit> {
    let program = (!args.embed).then(std::env::current_exe).transpose().into_diagnostic()?;
    let kubeconfig = access::kubeconfig(cluster, program.as_deref().map_or(Login::Embedded, Login::Program)).await?;
    let text = String::from_utf8_lossy(kubeconfig.expose());
    match &args.out {
        Some(path) => write_private(path, &text)?,
        None => output::print(&text),
    }
    Ok(Exit::Success)
}

/// `fmp credential`.
pub(crate) async fn credential(cluster: &Cluster) -> miette::Result<Exit> {
    output::print(&String::from_utf8_lossy(access::exec_credential(cluster).await?.expose()));
    Ok(Exit::Success)
}

/// `fmp kubectl`. Standard input is passed on, unless it is a terminal.
pub(crate) async fn kubectl(cluster: &Cluster, args: &KubectlArgs) -> miette::Result<Exit> {
    let stdin =
        || if std::io::stdin().is_terminal() { Input::Empty } else { Input::Reader(Box::new(tokio::io::stdin())) };
    let args: Vec<&str> = args.args.iter().map(String::as_str).collect();
    let answer = access::kubectl(cluster, &args, stdin).await?;
    output::print(&answer.text());
    let complaint = answer.complaint();
    if !complaint.is_empty() {
        output::print_note(complaint.trim_end());
    }
    Ok(Exit::success_if(answer.success()))
}

fn write_private(path: &Path, text: &str) -> miette::Result<()> {
    let mut file = std::fs::OpenOptions::new()
        .write(true)
        .create(true)
        .truncate(true)
        .mode(0o600)
        .open(path)
        .into_diagnostic()
        .wrap_err_with(|| format!("{} can't be written", path.display()))?;
    // The mode above only applies to a new file.
    file.set_permissions(std::os::unix::fs::PermissionsExt::from_mode(0o600)).into_diagnostic()?;
    file.write_all(text.as_bytes()).into_diagnostic()
}
