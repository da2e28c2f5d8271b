//! Simulates `fmp-host renew` on hosts while time passes between runs of FMP.

use fmp_core::{
    NodeName,
    paths::{RENEWAL, unit::RENEWAL_TIMER},
    renewal::{Due, Renewal, Renewals, due},
    resource::Authority,
};

use super::{World, files::File, host::Host};

impl World {
    /// Whether a host has a running timer that renews certificates.
    pub(super) fn has_renewal_timer(&self) -> bool {
        self.hosts.values().any(|host| host.runs(RENEWAL_TIMER))
    }

    /// Renews the certificates that are due, on one host after another. A main signs its certificates itself. Any other node needs
    /// the API, and a main that approves its requests.
    pub(super) fn renew_certificates(&mut self) {
        for node in self.hosts.keys().cloned().collect::<Vec<_>>() {
            let due = self.due_certificates(&node);
            for (renewal, signer) in &due {
                let paths = [&*renewal.path, &*renewal.key_path];
                self.put_certificate(&node, paths, &renewal.request, signer.clone());
            }
            if !due.is_empty() {
                let units = due.iter().flat_map(|(renewal, _)| &renewal.restarts);
                self.change(&node, |host| {
                    units.for_each(|unit| {
                        if host.runs(unit) {
                            host.start(unit);
                        }
                    });
                });
                self.wait_for_units();
            }
        }
    }

    /// The certificates that a host can renew now, each with the identifier of the key that signs it.
    fn due_certificates(&self, node: &NodeName) -> Vec<(Renewal, String)> {
        let host = &self.hosts[node];
        let text = host.files.get(RENEWAL).and_then(File::text).filter(|_| host.runs(RENEWAL_TIMER));
        let Some(renewals) = text.and_then(|text| Renewals::parse(text).ok()) else { return Vec::new() };
        let now = self.now() + host.clock_off_s;
        let api = self.ready_apiservers();
        let works = api.is_some() && host.has_valid_certificates(self.now()) && host.can_reach_api(api.as_ref());
        let signs = renewals.signs(|key| host.files.contains_key(key));
        let mut mains = self.mains().filter(|(_, main)| main.runs(RENEWAL_TIMER));
        let is_approved = !signs && works && mains.any(|(_, main)| main.has_valid_certificates(self.now()));
        let permits = |state| match state {
            Due::No => false,
            Due::Yes => works && signs || is_approved,
            Due::Now => signs || is_approved,
        };
        let all = renewals.certificates.into_iter().filter(|renewal| {
            let end = host.certificate_end(&renewal.path);
            end.is_some_and(|end| permits(due(node.as_str(), end - now, renewal.lifetime_s())))
        });
        all.filter_map(|renewal| {
            let signer = self.signer(renewal.request.signer)?;
            Some((renewal, signer))
        })
        .collect()
    }

    /// The identifier of an authority's key.
    fn signer(&self, authority: Authority) -> Option<String> {
        let certificate = |main: &Host| main.files.get(authority.certificate())?.content.certificate().cloned();
        self.mains().find_map(|(_, main)| certificate(main)).map(|certificate| certificate.subject_key)
    }

    /// Lets time pass until all started units answer.
    fn wait_for_units(&mut self) {
        while let Some(due) = self.due_ms() {
            self.advance(due);
        }
    }
}

impl Host {
    /// When the validity of a certificate ends, in seconds since 1970.
    fn certificate_end(&self, path: &str) -> Option<i64> {
        Some(self.files.get(path)?.content.certificate()?.not_after)
    }
}
