//! Access to the API for people: kubeconfigs, client certificates, and kubectl on a main.

use std::{
    fmt::Write as _,
    path::Path,
    time::{SystemTime, UNIX_EPOCH},
};

#[doc(inline)]
pub use fmp_core::Secret;
use fmp_core::{
    NodeName,
    paths::ADMIN_CERTIFICATE,
    resource::{Authorities, Authority as Which},
    spec::Spec,
    tree::Tree,
};
use fmp_providers::pki::{Authority, ClientCredential, client_credential, inspect};
#[doc(inline)]
pub use fmp_providers::transport::{Input, Output};
use miette::{IntoDiagnostic, miette};
use serde::Serialize;
use time::{OffsetDateTime, format_description::well_known::Rfc3339};

use crate::{Cluster, Connections, ErrorKind, Files, Result, error::WithKind as _};

/// Hours for which a client certificate is valid: one working day, so that a leaked certificate is soon worthless.
const CERTIFICATE_HOURS: u32 = 8;

/// Hours for which a client certificate within a kubeconfig is valid, as the help of `--embed` says.
const EMBEDDED_HOURS: u32 = 24;

/// Where kubectl gets the user's certificate from.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub enum Login<'a> {
    /// kubectl calls the `fmp` program at this path for a new certificate. The kubeconfig contains no secret.
    Program(&'a Path),
    /// The kubeconfig contains a private key and its certificate, which is valid for a day.
    Embedded,
}

/// Returns a kubeconfig for an administrator.
///
/// # Errors
/// The authority of the cluster can't be read from any main.
///
/// # Example
/// ```no_run
/// # async fn example() -> Result<(), Box<dyn std::error::Error>> {
/// use fmp::access::{Login, kubeconfig};
///
/// let cluster = fmp::Cluster::open_machines("cluster.toml")?;
/// let config = kubeconfig(&cluster, Login::Program("/usr/local/bin/fmp".as_ref())).await?;
/// std::fs::write("kubeconfig", config.expose())?;
/// # Ok(()) }
/// ```
pub async fn kubeconfig(cluster: &Cluster, login: Login<'_>) -> Result<Secret> {
    let hours = if matches!(login, Login::Embedded) { EMBEDDED_HOURS } else { CERTIFICATE_HOURS };
    let Signed { credential, trusted } = sign_certificate(cluster, hours).await?;
    let user = match login {
        Login::Program(program) => user_with_command(program, &cluster.files).kind(ErrorKind::Input)?,
        Login::Embedded => user_with_certificate(&credential)?,
    };
    Ok(Secret::new(kubeconfig_text(&cluster.spec, &trusted, &user).into_bytes()))
}

/// Signs a client certificate for an administrator, and returns it as the `ExecCredential` that kubectl expects.
///
/// # Errors
/// The authority of the cluster can't be read from any main.
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub async fn exec_credential(cluster: &Cluster) -> Result<Secret> {
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct ExecCredential<'a> {
        api_version: &'a str,
        kind: &'a str,
        status: Status<'a>,
    }
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct Status<'a> {
        expiration_timestamp: String,
        client_certificate_data: &'a str,
        client_key_data: &'a str,
    }
    let signed = sign_certificate(cluster, CERTIFICATE_HOURS).await?.credential;
    let credential = ExecCredential {
        api_version: "client.authentication.k8s.io/v1",
        kind: "ExecCredential",
        status: Status {
            expiration_timestamp: OffsetDateTime::from_unix_timestamp(signed.not_after)
                .into_diagnostic()?
                .format(&Rfc3339)
                .into_diagnostic()?,
            client_certificate_data: &signed.certificate,
            client_key_data: std::str::from_utf8(signed.key.expose()).into_diagnostic()?,
        },
    };
    Ok(Secret::new(serde_json::to_vec(&credential).into_diagnostic()?))
}

/// Runs kubectl on the first main that answers. `stdin` is called for each main that is tried.
///
/// # Errors
/// No main answers, or the connection broke while kubectl was running.
///
/// # Example
/// ```no_run
/// # async fn example() -> Result<(), Box<dyn std::error::Error>> {
/// use fmp::access::{Input, kubectl};
///
/// let cluster = fmp::Cluster::open_machines("cluster.toml")?;
/// let output = kubectl(&cluster, &["get", "nodes"], || Input::Empty).await?;
/// assert!(output.success());
/// print!("{}", output.text());
/// # Ok(()) }
/// ```
pub async fn kubectl(cluster: &Cluster, args: &[&str], stdin: impl Fn() -> Input) -> Result<Output> {
    let connections = cluster.real_hosts()?;
    // Without this variable, kubectl would leave a cache in the home directory on the main.
    let words = [&["KUBECACHEDIR=/dev/null", "/usr/local/bin/kubectl"], args].concat();
    let mut last = ErrorKind::Config.error(miette!("cluster.toml has no main node"));
    for (node, _) in cluster.spec.mains() {
        match connections.links[node].run("env", &words, stdin()).await {
            Ok(output) => return Ok(output),
            Err(error) => {
                let kind = if error.may_have_happened() { ErrorKind::Host } else { ErrorKind::Unreachable };
                last = kind.error(miette!(help = error.remedy(), "{node}: {error}"));
                if error.may_have_happened() {
                    break;
                }
            }
        }
    }
    Err(last)
}

/// A new client certificate, and what a client needs to trust the API servers.
struct Signed {
    credential: ClientCredential,
    /// The certificates of all authorities that the cluster trusts, as PEM.
    trusted: String,
}

/// Signs a client certificate. The authority's key is read from the first main that answers.
async fn sign_certificate(cluster: &Cluster, hours: u32) -> Result<Signed> {
    let connections = cluster.real_hosts()?;
    let mut last = None;
    for (node, _) in cluster.spec.mains() {
        match read_authority(connections, node, cluster.spec.authorities(Which::Cluster)).await {
            Ok((authority, group, trusted)) => {
                let credential = client_credential(&authority, &user_name(), &group, hours, unix_time());
                return Ok(Signed { credential: credential.into_diagnostic()?, trusted });
            }
            Err(error) => last = Some(error.wrap_err(format!("the cluster's CA key can't be read from {node}"))),
        }
    }
    Err(ErrorKind::Unreachable.error(last.unwrap_or_else(|| miette!("cluster.toml has no main node"))))
}

/// Reads the authority that signs now from a main, the group of administrators, and the certificates of all trusted authorities.
///
/// The group is that of the administrator's certificate on the main. FMP moves this certificate to the group of Kubernetes 1.29 as
/// soon as the group has its rights. Before that, members of the group could do nothing.
async fn read_authority(
    connections: &Connections,
    node: &NodeName,
    authorities: Authorities,
) -> miette::Result<(Authority, String, String)> {
    let (certificate, key) = read_signer(connections, node, authorities).await?;
    // If `cluster.toml` was edited and not applied yet, this file may be missing.
    let trusted = connections.read_file(node, authorities.trusted.path()).await.unwrap_or_else(|_| certificate.clone());
    let [certificate, trusted] = [certificate, trusted].map(String::from_utf8);
    let administrator = connections.read_file(node, ADMIN_CERTIFICATE).await?;
    let administrator = inspect(&String::from_utf8_lossy(&administrator)).into_diagnostic()?;
    let group = administrator.organizations.into_iter().next();
    let group = group.ok_or_else(|| miette!("{ADMIN_CERTIFICATE} has no group"))?;
    let authority = Authority::load(&certificate.into_diagnostic()?, &key).into_diagnostic()?;
    Ok((authority, group, trusted.into_diagnostic()?))
}

/// Reads the certificate and the key of the authority that signs now. If `cluster.toml` was edited and not applied yet, the cluster
/// may have only another one that it names.
async fn read_signer(
    connections: &Connections,
    node: &NodeName,
    Authorities { signer, trusted }: Authorities,
) -> miette::Result<(Vec<u8>, Secret)> {
    let mut first_error = None;
    for authority in std::iter::once(signer).chain(trusted.iter()) {
        let certificate = connections.read_file(node, authority.certificate()).await;
        let key = connections.read_file(node, authority.key()).await;
        match (certificate, key) {
            (Ok(certificate), Ok(key)) => return Ok((certificate, Secret::new(key))),
            (Err(error), _) | (_, Err(error)) => _ = first_error.get_or_insert(error),
        }
    }
    Err(first_error.unwrap_or_else(|| miette!("the cluster trusts no authority")))
}

fn user_name() -> String {
    std::env::var("USER").unwrap_or_else(|_| "fmp".to_owned())
}

fn unix_time() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_secs()).unwrap_or(i64::MAX)
}

/// The kubeconfig. It has one context for the API's entrance, or one for each main where there is no entrance.
fn kubeconfig_text(spec: &Spec, authority: &str, user: &str) -> String {
    let entrances: Vec<(String, String)> = match spec.api_entrance.server() {
        Some((host, port)) => vec![(spec.name.clone(), format!("https://{host}:{port}"))],
        None => spec
            .mains()
            .map(|(name, node)| (format!("{}-{name}", spec.name), format!("https://{}:6443", node.address)))
            .collect(),
    };
    let (authority, cluster) = (base64(authority.as_bytes()), quoted(&spec.name));
    let mut text = String::from("apiVersion: v1\nkind: Config\nclusters:\n");
    for (name, server) in &entrances {
        let name = quoted(name);
        _ = writeln!(
            text,
            "- name: {name}\n  cluster:\n    server: {server}\n    certificate-authority-data: {authority}"
        );
    }
    text.push_str("contexts:\n");
    for (name, _) in &entrances {
        let name = quoted(name);
        _ = writeln!(text, "- name: {name}\n  context:\n    cluster: {name}\n    user: {cluster}");
    }
    let current = quoted(entrances.first().map_or("", |(name, _)| name));
    _ = writeln!(text, "current-context: {current}\nusers:\n- name: {cluster}\n  user:\n{user}");
    text
}

/// The words that YAML 1.1 does not read as text.
const WORDS_OF_YAML: [&str; 9] = ["y", "yes", "on", "true", "n", "no", "off", "false", "null"];

/// A text as YAML. Without quotes, a path can contain a comment, and the name `123` is a number, which kubectl refuses. Usual names and
/// paths get none, so scripts can read them with grep and awk.
fn quoted(text: &str) -> String {
    let is_plain = text.starts_with(|first: char| first.is_ascii_alphabetic() || first == '/')
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_./".contains(c))
        && !WORDS_OF_YAML.iter().any(|word| word.eq_ignore_ascii_case(text));
    if is_plain { text.to_owned() } else { Tree::Text(text.to_owned()).line() }
}

/// A user whose credentials kubectl gets from `fmp credential`.
fn user_with_command(program: &Path, files: &Files) -> miette::Result<String> {
    let absolute = |path: &Path| {
        let path = std::path::absolute(path).into_diagnostic()?;
        let text =
            path.to_str().ok_or_else(|| miette!("{} is not UTF-8, and kubectl can't pass it on", path.display()));
        Ok::<_, miette::Report>(quoted(text?))
    };
    let program = absolute(program)?;
    let (file, lock) = (absolute(&files.file)?, absolute(&files.lock_path())?);
    Ok(format!(
        "    exec:\n      apiVersion: client.authentication.k8s.io/v1\n      interactiveMode: Never\n      command: \
         {program}\n      args: [--file, {file}, --lock, {lock}, credential]"
    ))
}

/// A user whose certificate and key are in the kubeconfig.
fn user_with_certificate(credential: &ClientCredential) -> miette::Result<String> {
    let key = std::str::from_utf8(credential.key.expose()).into_diagnostic()?;
    Ok(format!(
        "    client-certificate-data: {}\n    client-key-data: {}",
        base64(credential.certificate.as_bytes()),
        base64(key.as_bytes())
    ))
}

fn base64(bytes: &[u8]) -> String {
    use base64::Engine as _;
    base64::engine::general_purpose::STANDARD.encode(bytes)
}

#[cfg(test)]
mod tests {
    use fmp_core::{profile::Profiles, spec};

    use super::*;

    /// Scripts read these lines with grep and awk.
    #[test]
    fn plain_names_and_addresses_have_no_quotes() {
        let text = include_str!("../fixtures/local-7/cluster.toml");
        let cluster = spec::parse("cluster.toml", text, &Profiles::shipped()).unwrap();
        let text = kubeconfig_text(&cluster, "x", "");
        let address = "clusters:\n- name: fmp-local\n  cluster:\n    server: https://198.18.0.10:8443\n";
        assert!(text.contains(address), "{text}");
        assert_eq!(["2024", "No", "prod-1"].map(quoted), ["\"2024\"", "\"No\"", "prod-1"]);
    }

    #[test]
    fn paths_in_a_kubeconfig_can_contain_any_character() {
        let files = Files::from("/srv/prod #2, {a}: \"b\"/cluster.toml");
        let user = user_with_command("/usr/bin/fmp".as_ref(), &files).unwrap();
        let folder = r#""/srv/prod #2, {a}: \"b\"/"#;
        let arguments = format!(r#"args: [--file, {folder}cluster.toml", --lock, {folder}bundle.lock", credential]"#);
        assert!(user.ends_with(&arguments), "{user}");
    }
}
