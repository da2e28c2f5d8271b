//! `consent`: the list of risks that the user accepts.
//!
//! A consent that FMP does not know is reported as a problem, because FMP would otherwise ignore it silently.

use toml::Spanned;

use super::{
    key::{Change, Key, Presence, Table, Type, Word},
    keys::consents_to_changes,
    problem::{Code, Problem, Sink},
    suggest::{self, closest},
};

pub(super) const TABLES: &[Table] = &[TOP];

const TOP: Table = Table {
    path: "",
    required: false,
    about: "Keys that belong to no table. They have to be above the first table of the file.",
    example: "consent = [\"outage main-1\"]\n",
    keys: &[Key {
        name: "consent",
        takes: Type::Phrases(CONSENTS),
        presence: Presence::Default("[]"),
        only_for: &[],
        example: "[\"outage main-1\"]",
        change: Change::Free("it lets waiting changes go on"),
        about: "Risks that you accept. If a change needs a consent, `fmp plan` shows the line to write here. Remove \
                the line after the change, because it also allows the same risk in later plans.",
    }],
};

/// All consents. The part in capitals stands for the subject that the user writes there. It is the name of a node
/// unless [`problem`] treats the consent separately.
const CONSENTS: &[Word] = &[
    Word { word: "adopt NODE", about: "FMP takes over a host that holds files or units of another installation" },
    Word { word: "change SETTING", about: "a setting changes although that interrupts users; the plan says whom" },
    Word {
        word: "delete KIND/NAMESPACE/NAME",
        about: "an API object that is in no file any more is deleted, with all its data",
    },
    Word {
        word: "delete-machine NODE",
        about: "`fmp machines delete` and `fmp destroy` may delete the virtual machine that FMP made for this node, with its disks",
    },
    Word { word: "destroyed NODE", about: "its machine is gone for good, and its data with it" },
    Word {
        word: "evict NODE",
        about: "pods that no controller creates again are deleted, and so is the data in `emptyDir` volumes. \
                `evict *` allows this on all nodes",
    },
    Word {
        word: "lose-changes NAME",
        about: "most mains lost etcd's data for good; etcd goes on with the data of one main, without the latest changes that \
                this main never received. The plan says the name",
    },
    Word {
        word: "lose-etcd NAME",
        about: "etcd's data is lost on all main nodes, and with it all objects of the API; FMP starts an empty etcd. The \
                plan says the name",
    },
    Word {
        word: "lose-value NAMESPACE/SECRET/KEY",
        about: "a random value that FMP has generated is removed from its Secret or overwritten; it exists nowhere else",
    },
    Word { word: "outage NODE", about: "what only this node provides is unavailable for a while" },
    Word {
        word: "replace KIND/NAMESPACE/NAME",
        about: "an API object is deleted and created again, because the API can't change one of its fields",
    },
    Word {
        word: "supersede COMMIT",
        about: "this checkout is applied although it lacks the git commit that was applied last, whose changes may be undone",
    },
    Word {
        word: "try-budget NAMESPACE/NAME",
        about: "an upgrade begins although this disruption budget allows no eviction now; drains still respect the budget",
    },
];

/// Reports unknown consents, and consents whose subject does not exist. `nodes` are the names of all nodes in the file.
pub(super) fn check(sink: &Sink, consents: &[Spanned<String>], nodes: &[&str]) {
    consents.iter().filter_map(|consent| problem(consent, nodes)).for_each(|problem| sink.note(problem));
}

fn problem(consent: &Spanned<String>, nodes: &[&str]) -> Option<Problem> {
    let text = consent.get_ref().as_str();
    let (word, subject) = text.split_once(' ').unwrap_or((text, ""));
    let bad = |message: String, suggestion: Option<&str>, help: String| {
        Some(Problem::new(Code::BadConsent, message, consent.span(), &suggest::label(suggestion)).help(help))
    };
    match word {
        "delete" | "replace" => {
            let is_object = subject.split('/').count() == 3 && !subject.starts_with('/') && !subject.ends_with('/');
            let example = if word == "delete" { "Namespace//shop" } else { "StatefulSet/shop/db" };
            let help = format!("write `{word} KIND/NAMESPACE/NAME`, as the plan shows it: `{word} {example}`");
            if is_object { None } else { bad(format!("`{text}` names no object"), None, help) }
        }
        "lose-changes" | "lose-etcd" => {
            let help = format!("write `{word} NAME`, with the name in the plan: `{word} 0123456789ab-1`");
            if is_etcd(subject) { None } else { bad(format!("`{text}` names no etcd"), None, help) }
        }
        "lose-value" => {
            let is_key = subject.split('/').count() == 3 && !subject.split('/').any(str::is_empty);
            let help = "write `lose-value NAMESPACE/SECRET/KEY`, as the plan shows it".to_owned();
            if is_key { None } else { bad(format!("`{text}` names no key of a Secret"), None, help) }
        }
        "supersede" => {
            let is_commit = subject.len() >= 7 && subject.bytes().all(|byte| byte.is_ascii_hexdigit());
            let help = "write `supersede COMMIT`, with the commit in the plan: `supersede 0123456789`".to_owned();
            if is_commit { None } else { bad(format!("`{text}` names no commit"), None, help) }
        }
        "try-budget" => {
            let is_budget = subject.split('/').map(str::is_empty).eq([false, false]);
            let help = "write `try-budget NAMESPACE/NAME`, as the plan shows it: `try-budget shop/db`".to_owned();
            if is_budget { None } else { bad(format!("`{text}` names no disruption budget"), None, help) }
        }
        "change" => {
            let known = || consents_to_changes().into_iter().filter(|known| known.starts_with("change "));
            if known().any(|known| known == text) {
                return None;
            }
            let help = format!("only these changes need a consent: {}", known().collect::<Vec<_>>().join(", "));
            bad(format!("`{text}` names no such setting"), closest(text, known()), help)
        }
        _ if !words().any(|known| known == word) => {
            let known = CONSENTS.iter().map(|known| format!("`{}`: {}", known.word, known.about)).collect::<Vec<_>>();
            bad(format!("`{text}` is not a consent"), closest(word, words()), known.join("; "))
        }
        "evict" if subject == "*" => None,
        _ if nodes.contains(&subject) => None,
        _ => {
            let help = format!("write `{word} NODE` with a node of this file, or remove it: {}", nodes.join(", "));
            bad(format!("`{text}` names no node of this file"), closest(subject, nodes.iter().copied()), help)
        }
    }
}

fn words() -> impl Iterator<Item = &'static str> {
    CONSENTS.iter().filter_map(|consent| consent.word.split(' ').next())
}

/// Whether `name` has the form of an etcd's name: the beginning of the cluster's id, `-`, and a number above 0.
fn is_etcd(name: &str) -> bool {
    let Some((cluster, number)) = name.rsplit_once('-') else { return false };
    let is_id = !cluster.is_empty() && cluster.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_id && number.parse::<u32>().is_ok_and(|number| number > 0)
}
