//! `encrypt`: makes the API write every Secret again, so that it encrypts all of them with the key that it uses now.
//!
//! The program changes nothing: it sends an empty patch for each Secret. The API then stores a Secret again only if another key
//! has encrypted it (`stale` in <https://github.com/kubernetes/apiserver/blob/v0.29.15/pkg/storage/etcd3/store.go>). The
//! answers contain only names, so no content of a Secret reaches this program.

use std::time::Duration;

use fmp_core::host_program::{Exit, Problem, ProblemKind};
use serde::Serialize;

use crate::{
    answer,
    api::{Api, items, segment, word},
    arguments::Arguments,
    kubeconfig::Kubeconfig,
};

/// How many times a request for one Secret is sent if the API can't answer.
const ATTEMPTS: u32 = 5;

/// The answer after all Secrets were written.
#[derive(Serialize)]
struct Encrypted {
    /// The number of Secrets.
    secrets: usize,
}

pub(crate) fn run(mut arguments: Arguments) -> Result<Exit, Problem> {
    let kubeconfig = arguments.needed("kubeconfig")?;
    let server = arguments.optional("server")?;
    let limit: Duration = arguments.seconds(Some(30))?;
    arguments.end()?;
    let api = Api::new(Kubeconfig::read(&kubeconfig, server)?, limit)?;
    let list = api.list_names("/api/v1/secrets")?;
    let mut secrets = 0;
    for secret in items(&list) {
        let part = |field: &str| segment(word(&secret["metadata"][field]));
        write_again(&api, &format!("/api/v1/namespaces/{}/secrets/{}", part("namespace"), part("name")))?;
        secrets += 1;
    }
    answer::print(&Encrypted { secrets })
}

/// Writes one Secret again. A Secret that was deleted meanwhile needs no new key.
fn write_again(api: &Api, path: &str) -> Result<(), Problem> {
    let mut attempts = 1;
    loop {
        match api.write_again(path) {
            Ok(()) => return Ok(()),
            Err(problem) if problem.error == ProblemKind::NotFound => return Ok(()),
            Err(problem)
                if attempts < ATTEMPTS && matches!(problem.error, ProblemKind::Changed | ProblemKind::Unavailable) =>
            {
                attempts += 1;
            }
            Err(problem) => return Err(Problem { message: format!("{path}: {}", problem.message), ..problem }),
        }
    }
}
