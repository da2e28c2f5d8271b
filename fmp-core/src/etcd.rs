//! How etcd names its members: peer URLs, and the ids of the first members.

use sha1::{Digest as _, Sha1};

/// Returns the id of a first member, as `etcdctl` shows it. All first members compute these ids from the URL of each member and from
/// the token with which the etcd was created. For an etcd that a first `fmp apply` has created, the token is the id of the cluster.
/// (`computeMemberId` in <https://github.com/etcd-io/etcd/blob/v3.5.21/server/etcdserver/api/membership/member.go>)
pub fn first_member_id(peer_url: &str, token: &str) -> String {
    let hash = Sha1::new().chain_update(peer_url).chain_update(token).finalize();
    let id = hash.iter().take(8).fold(0, |id: u64, byte| id << 8 | u64::from(*byte));
    format!("{id:x}")
}

/// The peer URL of the member at this address.
pub fn peer_url(address: impl std::fmt::Display) -> String {
    format!("https://{address}:2380")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The recorded member was started with etcd's default token.
    #[test]
    fn the_id_of_a_first_member_is_the_one_that_etcd_computes() {
        let recorded = include_str!("../../fixtures/etcdctl/not-started.txt");
        let id = first_member_id("http://127.0.0.1:32380", "etcd-cluster");
        assert!(recorded.contains(&format!("> {id}, started, one, http://127.0.0.1:32380,")), "{id}");
    }
}
