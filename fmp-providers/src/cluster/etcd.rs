//! Reads the state of etcd from `etcdctl`.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::observed::{Etcd, EtcdMember, Fact, OF_REMOVED_MEMBER};
use serde::Deserialize;

use super::{Answers, Unanswered};

/// The lines of the probe script that ask etcd for its members, their status and their health.
pub(super) const QUESTIONS: &str = "etcd members member list\n\
    etcd status endpoint status --cluster\n\
    etcd health endpoint health --cluster\n";

#[derive(Debug, Deserialize)]
struct MemberList {
    header: Header,
    members: Vec<Member>,
}

#[derive(Debug, Deserialize)]
struct Header {
    cluster_id: u64,
    #[serde(default)]
    member_id: u64,
}

#[derive(Debug, Deserialize)]
struct Member {
    #[serde(rename = "ID")]
    id: u64,
    #[serde(default)]
    name: String,
    #[serde(rename = "peerURLs")]
    peer_urls: Vec<String>,
    #[serde(rename = "clientURLs", default)]
    client_urls: Vec<String>,
    #[serde(rename = "isLearner", default)]
    learner: bool,
}

#[derive(Debug, Deserialize)]
struct EndpointStatus {
    #[serde(rename = "Status")]
    status: Status,
}

#[derive(Debug, Deserialize)]
struct Status {
    header: Header,
    version: Option<String>,
    #[serde(default)]
    leader: u64,
    #[serde(rename = "dbSize")]
    db_size: Option<u64>,
    #[serde(rename = "raftIndex", default)]
    raft_index: u64,
    #[serde(rename = "raftAppliedIndex", default)]
    applied_index: u64,
    #[serde(default)]
    errors: Vec<String>,
}

#[derive(Debug, Deserialize)]
struct EndpointHealth {
    endpoint: String,
    health: bool,
    #[serde(default)]
    error: String,
}

impl EndpointHealth {
    /// Whether the member has answered a linearizable read, so that it takes part in the quorum. `etcdctl` asks for alarms only
    /// after such an answer. An alarm of any member makes it call every member unhealthy.
    /// (<https://github.com/etcd-io/etcd/blob/v3.5.21/etcdctl/ctlv3/command/ep_command.go>)
    fn answers(&self) -> bool {
        self.health || self.error.starts_with("Active Alarm(s): ")
    }
}

/// Reads the three answers of [`QUESTIONS`]. The list of members has every member. The answers about status and health leave out
/// members that do not answer.
pub(super) fn read(answers: &Answers) -> Fact<Etcd> {
    let list = match answers.get("members") {
        Ok(text) => serde_json::from_str::<MemberList>(text),
        Err(Unanswered { why, .. }) => return Fact::Unknown(why),
    };
    let list = match list {
        Ok(list) => list,
        Err(error) => return Fact::Unknown(format!("the list of members from etcdctl can't be read: {error}")),
    };
    // If a member does not answer, `endpoint status` and `endpoint health` fail but still print the answers of the other members.
    let statuses: Vec<EndpointStatus> = parse(answers, "status");
    let health: Vec<EndpointHealth> = parse(answers, "health");
    let statuses: BTreeMap<u64, Status> =
        statuses.into_iter().map(|endpoint| (endpoint.status.header.member_id, endpoint.status)).collect();
    let health: BTreeMap<String, bool> =
        health.into_iter().map(|seen| (seen.endpoint.clone(), seen.answers())).collect();
    let ids: BTreeSet<u64> = list.members.iter().map(|member| member.id).collect();
    let members = list.members.into_iter().filter_map(|member| {
        let peer_url = member.peer_urls.first()?.clone();
        Some((peer_url, seen(&member, &statuses, &health)))
    });
    let mut members: BTreeMap<String, EtcdMember> = members.collect();
    if let Some(leader) = members.values_mut().find(|member| member.leader) {
        let left = alarms(&statuses).into_iter().filter(|(id, _)| *id != ALL_MEMBERS && !ids.contains(id));
        leader.alarms.extend(left.map(|(_, alarm)| format!("{alarm}{OF_REMOVED_MEMBER}")));
    }
    Fact::Known(Etcd { cluster_id: format!("{:x}", list.header.cluster_id), members })
}

/// The version of each member that has reported its status, by the member's peer URL.
pub(super) fn versions(answers: &Answers, etcd: &Fact<Etcd>) -> BTreeMap<String, String> {
    let version = |EndpointStatus { status }| {
        let id = format!("{:x}", status.header.member_id);
        let (url, _) = etcd.known()?.members.iter().find(|(_, member)| member.id == id)?;
        Some((url.clone(), status.version?))
    };
    parse(answers, "status").into_iter().filter_map(version).collect()
}

fn parse<T: for<'de> Deserialize<'de>>(answers: &Answers, question: &str) -> Vec<T> {
    answers.status_and_output(question).and_then(|(_, text)| serde_json::from_str(text).ok()).unwrap_or_default()
}

fn seen(member: &Member, statuses: &BTreeMap<u64, Status>, health: &BTreeMap<String, bool>) -> EtcdMember {
    let head = statuses.values().map(|status| status.raft_index).max();
    let status = statuses.get(&member.id);
    let healthy = if member.learner {
        // Learners refuse the read that `endpoint health` uses, but they report their status.
        (!statuses.is_empty() && !member.client_urls.is_empty())
            .then(|| status.is_some_and(|status| status.leader != 0))
    } else {
        member.client_urls.iter().find_map(|url| health.get(url)).copied()
    };
    EtcdMember {
        id: format!("{:x}", member.id),
        name: member.name.clone(),
        learner: member.learner,
        started: !member.client_urls.is_empty(),
        healthy: healthy.map_or_else(|| Fact::Unknown("it could not be asked".to_owned()), Fact::Known),
        alarms: alarms(statuses)
            .into_iter()
            .filter(|(id, _)| [member.id, ALL_MEMBERS].contains(id))
            .map(|(_, alarm)| alarm.to_owned())
            .collect(),
        lag: head.zip(status).map(|(head, status)| head.saturating_sub(status.applied_index)),
        leader: statuses.values().any(|status| status.leader == member.id),
        database_bytes: status.and_then(|status| status.db_size),
    }
}

/// The id in an alarm about all members: their data differs, and etcd does not know which of them is right.
/// (`CompactHashCheck` in <https://github.com/etcd-io/etcd/blob/v3.5.21/server/etcdserver/corrupt.go>)
const ALL_MEMBERS: u64 = 0;

/// Returns all alarms, each with the id of its member. Every member's status lists the alarms of all members, for example
/// `memberID:10276657743932975437 alarm:NOSPACE `. The id [`ALL_MEMBERS`] is left out.
fn alarms(statuses: &BTreeMap<u64, Status>) -> BTreeSet<(u64, &str)> {
    statuses.values().flat_map(|status| &status.errors).filter_map(|text| parsed_alarm(text)).collect()
}

fn parsed_alarm(text: &str) -> Option<(u64, &str)> {
    let (member, alarm) = text.split_once("alarm:")?;
    let id = if member.is_empty() { ALL_MEMBERS } else { member.strip_prefix("memberID:")?.trim_end().parse().ok()? };
    Some((id, alarm.trim()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::hosts::testing::recorded_call;

    fn answers(pairs: &[(&str, i32, &str)]) -> Answers {
        let owned = |(name, status, text): &(&str, i32, &str)| ((*name).to_owned(), (*status, (*text).to_owned()));
        Answers(
            pairs.iter().map(owned).collect(),
            "members: retrying\nmembers: Error: context deadline exceeded\nstatus: x".to_owned(),
        )
    }

    const MEMBERS: &str = r#"{"header":{"cluster_id":17237436991929493444,"member_id":1,"raft_term":2},"members":[
        {"ID":9372538179322589801,"name":"main-1","peerURLs":["https://198.18.0.11:2380"],"clientURLs":["https://198.18.0.11:2379"]},
        {"ID":2,"peerURLs":["https://198.18.0.12:2380"],"isLearner":true}]}"#;

    #[test]
    fn members_are_known_by_peer_url_and_hexadecimal_id() {
        let status = r#"[{"Endpoint":"https://198.18.0.11:2379","Status":{"header":{"cluster_id":1,"member_id":9372538179322589801},
            "leader":9372538179322589801,"raftIndex":40,"raftAppliedIndex":38,"errors":["memberID:2 alarm:NOSPACE "]}}]"#;
        let health = r#"[{"endpoint":"https://198.18.0.11:2379","health":true,"took":"2ms"}]"#;
        let seen = read(&answers(&[("members", 0, MEMBERS), ("status", 1, status), ("health", 1, health)]));
        let etcd = seen.known().unwrap();
        assert_eq!(etcd.cluster_id, "ef37ad9dc622a7c4");
        let (one, two) = (&etcd.members["https://198.18.0.11:2380"], &etcd.members["https://198.18.0.12:2380"]);
        assert_eq!((one.id.as_str(), one.started, one.leader, one.lag), ("8211f1d0f64f3269", true, true, Some(2)));
        assert_eq!(one.healthy, Fact::Known(true));
        assert_eq!((two.started, two.learner, two.name.as_str()), (false, true, ""));
        assert!(two.healthy.known().is_none() && two.alarms.contains("NOSPACE"));
    }

    /// Returns the observed members of a recorded cluster by name, each with its health and its alarms.
    fn recorded_members(status: &str, health: &str) -> Vec<(String, Fact<bool>, usize)> {
        let members = include_str!("../../../fixtures/etcdctl/members.json");
        let seen = read(&answers(&[("members", 0, members), ("status", 1, status), ("health", 1, health)]));
        let members = seen.known().unwrap().members.values();
        members.map(|member| (member.name.clone(), member.healthy.clone(), member.alarms.len())).collect()
    }

    #[test]
    fn only_members_that_report_their_status_have_a_version() {
        let members = include_str!("../../../fixtures/etcdctl/members.json");
        let status = include_str!("../../../fixtures/etcdctl/status-alarm.json");
        let answered = answers(&[("members", 0, members), ("status", 0, status)]);
        let etcd = read(&answered);
        // The recorded status has no answer of the member with the port 42380.
        let expected = [42180, 42280, 42480].map(|port| (format!("http://127.0.0.1:{port}"), "3.5.21".to_owned()));
        assert_eq!(versions(&answered, &etcd), expected.into());
        assert_eq!(versions(&answers(&[("members", 0, members)]), &etcd), BTreeMap::new());
    }

    #[test]
    fn an_alarm_does_not_make_voters_unhealthy() {
        let (status, health) = (
            include_str!("../../../fixtures/etcdctl/status-alarm.json"),
            include_str!("../../../fixtures/etcdctl/health-alarm.json"),
        );
        let seen = recorded_members(status, health);
        let member = |name: &str, healthy, alarms| (name.to_owned(), Fact::Known(healthy), alarms);
        assert_eq!(seen, [member("m1", true, 1), member("m2", true, 0), member("m3", false, 0), member("m4", true, 0)]);
    }

    #[test]
    fn an_alarm_outlives_its_member() {
        let status = include_str!("../../../fixtures/etcdctl/status-alarm.json");
        let removed = status.replace("memberID:856279904049445944 ", "memberID:7 ");
        let seen =
            answers(&[("members", 0, include_str!("../../../fixtures/etcdctl/members.json")), ("status", 0, &removed)]);
        let etcd = read(&seen).known().unwrap().clone();
        let alarms =
            etcd.members.values().flat_map(|member| member.alarms.iter().map(|alarm| (&*member.name, &**alarm)));
        assert_eq!(alarms.collect::<Vec<_>>(), [("m2", "NOSPACE of a removed member")]);
    }

    #[test]
    fn an_alarm_without_a_member_concerns_all_members() {
        let status = include_str!("../../../fixtures/etcdctl/status-alarm.json");
        let status = status.replace("memberID:856279904049445944 alarm:NOSPACE ", "alarm:CORRUPT ");
        let seen = recorded_members(&status, include_str!("../../../fixtures/etcdctl/health-alarm.json"));
        assert_eq!(seen.iter().map(|(.., alarms)| *alarms).collect::<Vec<_>>(), [1; 4]);
    }

    #[test]
    fn a_learner_is_healthy_while_it_tells_its_status() {
        let health = include_str!("../../../fixtures/etcdctl/health-alarm.json");
        let seen = recorded_members(include_str!("../../../fixtures/etcdctl/status-learner-down.json"), health);
        assert_eq!(seen[3], ("m4".to_owned(), Fact::Known(false), 0));
    }

    /// Returns recorded answers to [`QUESTIONS`].
    fn recorded(name: &str) -> Answers {
        let answer = |question: &str| {
            let (section, arguments) = question.strip_prefix("etcd ").unwrap().split_once(' ').unwrap();
            let call = recorded_call(&format!("etcdctl/{name}"), &format!("{arguments} -w json"));
            (section.to_owned(), (call.status, call.out))
        };
        Answers(QUESTIONS.lines().map(answer).collect(), String::new())
    }

    #[test]
    fn recorded_answers_of_etcd_are_read() {
        for (name, started, has_status, has_alarm) in [
            ("not-started", false, false, false),
            ("learner", true, true, false),
            ("no-space", true, true, true),
            ("silent", true, false, true),
        ] {
            let seen = read(&recorded(name));
            let Fact::Known(Etcd { members, .. }) = &seen else { panic!("{name}: {seen:?}") };
            let [voter, learner] = members.values().collect::<Vec<_>>()[..] else { panic!("{name}: {members:?}") };
            assert!(voter.leader && !voter.learner && voter.lag.is_some(), "{name}: {voter:?}");
            assert!(learner.learner && !learner.leader, "{name}: {learner:?}");
            assert_eq!((learner.started, learner.lag.is_some()), (started, has_status), "{name}: {learner:?}");
            assert_eq!(
                members.values().any(|member| member.alarms.contains("NOSPACE")),
                has_alarm,
                "{name}: {members:?}"
            );
        }
    }

    #[test]
    fn etcd_is_unknown_with_a_reason_without_a_list_of_members() {
        let seen = read(&answers(&[("members", 1, "")]));
        assert_eq!(seen, Fact::Unknown("Error: context deadline exceeded".to_owned()));
    }
}
