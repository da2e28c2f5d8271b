//! Requests for the certificates of a node that has no authority.

use std::time::Instant;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use fmp_core::{
    host_program::{Problem, ProblemKind},
    resource::{BACKDATED_S, CertificateRequest, Usage},
};
use fmp_pki::Issued;
use serde_json::{Value, json};

use super::{
    approval::{CLIENTS, KUBELET_CLIENTS, KUBELET_SERVERS, NAME, REQUESTS, usages},
    now, wait,
};
use crate::{
    answer::Answer as _,
    api::{Api, segment, word},
};

/// The shortest validity that the API accepts in a request, in seconds.
const SHORTEST_S: i64 = 600;

/// A request that the API has accepted, with the key for the certificate.
pub(super) struct Sent {
    path: String,
    requested: Issued,
}

/// Sends a request for a certificate that is valid for `lifetime_s` seconds.
pub(super) fn send(api: &Api, wanted: &CertificateRequest, lifetime_s: i64) -> Result<Sent, Problem> {
    let requested = fmp_pki::request(wanted).map_err(|error| Problem::new(ProblemKind::Input, error))?;
    let signer = match wanted.usage {
        Usage::Server | Usage::ServerAndClient => KUBELET_SERVERS,
        Usage::Client if wanted.organizations.is_empty() => CLIENTS,
        Usage::Client => KUBELET_CLIENTS,
    };
    let object = json!({
        "apiVersion": "certificates.k8s.io/v1",
        "kind": "CertificateSigningRequest",
        "metadata": {"generateName": NAME},
        "spec": {
            "request": STANDARD.encode(&requested.certificate),
            "signerName": signer,
            "usages": usages(signer),
            "expirationSeconds": lifetime_s.max(SHORTEST_S),
        },
    });
    let created = api.create(REQUESTS, &object)?;
    Ok(Sent { path: format!("{REQUESTS}/{}", segment(word(&created["metadata"]["name"]))), requested })
}

impl Sent {
    /// Waits for the certificate.
    pub(super) fn wait(self, api: &Api, end: Instant) -> Result<Issued, Problem> {
        let certificate = wait(end, || certificate(&api.get(&self.path)?))?;
        let issued = Issued { certificate, key: self.requested.key };
        check(&issued, now())?;
        Ok(issued)
    }
}

/// Checks that a new certificate is of use on this host. `fmp apply` has the same limit for clocks: an hour.
fn check(issued: &Issued, now: i64) -> Result<(), Problem> {
    if !matches!(fmp_pki::is_pair(&issued.certificate, &issued.key), Ok(Some(true))) {
        return Err(Problem::new(ProblemKind::Invalid, "the API issued a certificate for another key"));
    }
    let seen = fmp_pki::inspect(&issued.certificate).map_err(|error| Problem::new(ProblemKind::Invalid, error))?;
    // The next run would find a certificate that is not valid yet, and would replace it again.
    if seen.not_before > now + BACKDATED_S {
        let why = "the clock of this host is more than an hour behind, so the new certificate is not valid here yet";
        return Err(Problem::new(ProblemKind::Unavailable, why));
    }
    Ok(())
}

/// The certificate in the status of a request.
fn certificate(request: &Value) -> Result<String, Problem> {
    let (name, status) = (word(&request["metadata"]["name"]), &request["status"]);
    if let Some(certificate) = status["certificate"].as_str() {
        let unreadable = |error: &dyn std::fmt::Display| Problem::new(ProblemKind::Invalid, format!("{name}: {error}"));
        let pem = STANDARD.decode(certificate).map_err(|error| unreadable(&error))?;
        return String::from_utf8(pem).map_err(|error| unreadable(&error));
    }
    let mut conditions = status["conditions"].as_array().into_iter().flatten();
    match conditions.find(|condition| condition["type"] != "Approved") {
        Some(no) => {
            let why = format!("{name}: {}: {}", word(&no["type"]), word(&no["message"]));
            Err(Problem::new(ProblemKind::Denied, why))
        }
        None => Err(Problem::new(
            ProblemKind::Unavailable,
            format!("no main node has approved the request {name}; they look for requests every hour"),
        )),
    }
}

#[cfg(test)]
mod tests {
    use fmp_core::resource::Authority;

    use super::*;

    const NOW: i64 = 1_700_000_000;

    #[test]
    fn a_certificate_for_another_key_or_another_time_is_refused() {
        let made = fmp_pki::Authority::create(Authority::Cluster, NOW).unwrap();
        let authority = fmp_pki::Authority::load(&made.public.unwrap(), &made.private.unwrap()).unwrap();
        let wanted = CertificateRequest {
            signer: Authority::Cluster,
            common_name: "system:kube-proxy".to_owned(),
            organizations: [].into(),
            names: [].into(),
            usage: Usage::Client,
            days: 365,
            renew_days: 60,
        };
        let [issued, other] = [(); 2].map(|()| fmp_pki::issue(&authority, &wanted, NOW).unwrap());
        let problem = |issued: &Issued, now: i64| check(issued, now).err().map(|problem| problem.error);
        assert_eq!(problem(&issued, NOW), None);
        assert_eq!(problem(&issued, NOW - 3 * BACKDATED_S), Some(ProblemKind::Unavailable));
        let mixed = Issued { certificate: issued.certificate, key: other.key };
        assert_eq!(problem(&mixed, NOW), Some(ProblemKind::Invalid));
    }
}
