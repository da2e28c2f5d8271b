//! Reads the server and the certificates of a kubeconfig's current context.

use std::{fs, path::Path};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use fmp_core::host_program::{Problem, ProblemKind};
use saphyr::{LoadableYamlNode as _, Yaml};
use ureq::tls::{Certificate, ClientCert, PemItem, parse_pem};

use crate::answer::Answer as _;

/// The data of a kubeconfig that a client needs.
#[derive(Debug)]
pub(crate) struct Kubeconfig {
    /// The URL of the API, without a slash at the end.
    pub(crate) server: String,
    /// The authorities that may have signed the certificate of the API.
    pub(crate) authorities: Vec<Certificate<'static>>,
    /// The user's certificate and its key.
    pub(crate) user: ClientCert,
}

impl Kubeconfig {
    /// Reads the kubeconfig at `path`. `server` replaces the URL of the API.
    pub(crate) fn read(path: &str, server: Option<String>) -> Result<Self, Problem> {
        let text = fs::read_to_string(path).map_err(Problem::file(path))?;
        let bad = |what: &str| Problem::new(ProblemKind::File, format!("{path}: {what}"));
        let documents = Yaml::load_from_str(&text).map_err(|error| bad(&error.to_string()))?;
        let config = documents.first().ok_or_else(|| bad("the file is empty"))?;
        let context = entry(config, "contexts", word(config, "current-context"), "context")
            .ok_or_else(|| bad("there is no current context"))?;
        let cluster = entry(config, "clusters", word(context, "cluster"), "cluster")
            .ok_or_else(|| bad("the cluster of the current context is missing"))?;
        let user = entry(config, "users", word(context, "user"), "user")
            .ok_or_else(|| bad("the user of the current context is missing"))?;
        let server = server.or_else(|| word(cluster, "server").map(str::to_owned));
        let items = |table, key| pem(path, table, key);
        let authorities = items(cluster, "certificate-authority")?.into_iter().filter_map(certificate).collect();
        let chain: Vec<_> = items(user, "client-certificate")?.into_iter().filter_map(certificate).collect();
        let key = items(user, "client-key")?.into_iter().find_map(|item| match item {
            PemItem::PrivateKey(key) => Some(key),
            _ => None,
        });
        Ok(Self {
            server: server.ok_or_else(|| bad("the cluster has no server"))?.trim_end_matches('/').to_owned(),
            authorities,
            user: ClientCert::new_with_certs(&chain, key.ok_or_else(|| bad("`client-key` has no key"))?),
        })
    }
}

fn word<'a>(table: &'a Yaml<'_>, key: &str) -> Option<&'a str> {
    table.as_mapping_get(key)?.as_str()
}

/// Returns the table `part` of the entry `name` in the list `list`.
fn entry<'a, 'i>(config: &'a Yaml<'i>, list: &str, name: Option<&str>, part: &str) -> Option<&'a Yaml<'i>> {
    let entries = config.as_mapping_get(list)?.as_sequence()?;
    entries.iter().find(|entry| name.is_some() && word(entry, "name") == name)?.as_mapping_get(part)
}

/// Reads the PEM file whose path is in `key`, or whose content is in `key-data`. Relative paths begin at the kubeconfig's folder.
fn pem(kubeconfig: &str, table: &Yaml<'_>, key: &str) -> Result<Vec<PemItem<'static>>, Problem> {
    let bad =
        |error: &dyn std::fmt::Display| Problem::new(ProblemKind::File, format!("{kubeconfig}: `{key}`: {error}"));
    let text = match (word(table, &format!("{key}-data")), word(table, key)) {
        (Some(data), _) => STANDARD.decode(data).map_err(|error| bad(&error))?,
        (None, Some(file)) => {
            let path = Path::new(kubeconfig).parent().unwrap_or(Path::new("")).join(file);
            fs::read(&path).map_err(Problem::file(&path.to_string_lossy()))?
        }
        (None, None) => return Err(bad(&"is missing; fmp-host knows no other way to log in")),
    };
    parse_pem(&text).collect::<Result<_, _>>().map_err(|error| bad(&error))
}

fn certificate(item: PemItem<'static>) -> Option<Certificate<'static>> {
    match item {
        PemItem::Certificate(certificate) => Some(certificate),
        _ => None,
    }
}
