//! Chooses the proxy for a storage from the environment.
//!
//! ureq compares entries of `NO_PROXY` with the whole host, and ignores ranges of addresses. This module reads them as Go and curl
//! do, since the same variables are meant for these programs too.

use std::{env, net::Ipv4Addr};

use fmp_core::net::Cidr;
use ureq::Proxy;

/// Returns the proxy for requests to `host`, which may have a port, or `None` if requests go directly to this host.
pub(super) fn proxy_for(host: &str) -> Option<Proxy> {
    let exceptions = ["NO_PROXY", "no_proxy"].into_iter().find_map(|name| env::var(name).ok()).unwrap_or_default();
    if is_direct(host, &exceptions) { None } else { Proxy::try_from_env() }
}

/// Whether a value of `NO_PROXY` contains `host`: as an address, in a range, by its name or by a domain above it.
fn is_direct(host: &str, exceptions: &str) -> bool {
    let host = host.split_once(':').map_or(host, |(host, _)| host).to_ascii_lowercase();
    let address: Option<Ipv4Addr> = host.parse().ok();
    exceptions.split(',').map(|entry| entry.trim().to_ascii_lowercase()).any(|entry| {
        if let Ok(range) = entry.parse::<Cidr>() {
            return address.is_some_and(|address| range.contains(address));
        }
        let domain = entry.trim_start_matches('*');
        let is_below = || host.strip_suffix(domain).is_some_and(|rest| domain.starts_with('.') || rest.ends_with('.'));
        !entry.is_empty() && (domain.is_empty() || host == domain || is_below())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exceptions_are_read_as_by_other_programs() {
        let exceptions = "localhost, 127.0.0.0/8,192.0.2.0/24,198.51.100.7,.svc,corp.example,*.example.org,";
        for host in [
            "localhost",
            "127.0.0.1:9000",
            "192.0.2.31",
            "192.0.2.31:9000",
            "198.51.100.7",
            "storage.default.svc",
            "corp.example",
            "s3.Corp.example:443",
            "s3.example.org",
        ] {
            assert!(is_direct(host, exceptions), "{host}");
        }
        for host in ["192.0.3.1", "198.51.100.70", "s3.example.com", "notcorp.example", "example.org", "svc"] {
            assert!(!is_direct(host, exceptions), "{host}");
        }
        assert!(is_direct("s3.example.com", "*"));
        assert!(!is_direct("s3.example.com", ""));
    }
}
