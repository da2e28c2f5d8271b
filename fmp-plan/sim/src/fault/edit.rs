//! Mistakes that a person makes in `cluster.toml`, and changes that a person makes too early. Each is applied to the file's
//! text.

use std::fmt;

use fmp_core::NodeName;
use serde::{Deserialize, Serialize};

/// The consent to lose an etcd, without the etcd's name. Only the hosts know this name.
pub(crate) const LOSE_ETCD: &str = "lose-etcd";

/// A change in `cluster.toml`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum FileEdit {
    /// The tables of these nodes are missing.
    Omit(Vec<NodeName>),
    /// A node has another name. Its machine is the same.
    Rename(NodeName),
    /// These nodes have other names and other addresses. Other machines have these addresses.
    Readdress(Vec<NodeName>),
    /// The node's table is under `[retired]`.
    Retire(NodeName),
    /// The file has one more consent. A `lose-etcd` without a name gets the name of the etcd that the cluster has at this
    /// moment.
    Agree(String),
    /// A setting has another value. The fields are the table, the key, and the text after the `=`.
    Set(String, String, String),
}

/// A table of `cluster.toml` with its lines. The lines before the first heading form a table without a heading.
struct Table {
    heading: String,
    lines: Vec<String>,
}

impl Table {
    /// The name of the node that the table describes.
    fn node(&self) -> Option<&str> {
        self.heading.strip_prefix("nodes.").or_else(|| self.heading.strip_prefix("retired."))
    }

    fn describes_one_of(&self, nodes: &[NodeName]) -> bool {
        self.node().is_some_and(|node| nodes.iter().any(|name| name.as_str() == node))
    }

    fn set(&mut self, key: &str, value: &str) {
        let line = format!("{key} = {value}");
        match self.lines.iter_mut().find(|line| line.split(" = ").next() == Some(key)) {
            Some(old) => *old = line,
            None => self.lines.push(line),
        }
    }
}

fn parsed_tables(text: &str) -> Vec<Table> {
    let mut tables = vec![Table { heading: String::new(), lines: Vec::new() }];
    for line in text.lines() {
        match (line.strip_prefix('[').and_then(|line| line.strip_suffix(']')), tables.last_mut()) {
            (None, Some(last)) => last.lines.push(line.to_owned()),
            (heading, _) => {
                tables.push(Table { heading: heading.unwrap_or_default().to_owned(), lines: Vec::new() });
            }
        }
    }
    tables
}

fn text_of_tables(tables: &[Table]) -> String {
    let heading =
        |table: &Table| if table.heading.is_empty() { String::new() } else { format!("[{}]\n", table.heading) };
    let lines = |table: &Table| table.lines.iter().map(|line| format!("{line}\n")).collect::<String>();
    tables.iter().map(|table| heading(table) + &lines(table)).collect()
}

impl FileEdit {
    /// Returns the text of `cluster.toml` with this change.
    pub(crate) fn apply(&self, text: &str) -> String {
        let mut tables = parsed_tables(text);
        match self {
            Self::Omit(nodes) => tables.retain(|table| !table.describes_one_of(nodes)),
            Self::Rename(node) => {
                let of_node = tables.iter_mut().filter(|table| table.describes_one_of(std::slice::from_ref(node)));
                of_node.for_each(|table| table.heading.push('1'));
            }
            Self::Readdress(nodes) => {
                for table in tables.iter_mut().filter(|table| table.describes_one_of(nodes)) {
                    table.heading.push('1');
                    let addresses = table.lines.iter_mut().filter(|line| line.starts_with("address = "));
                    addresses.for_each(|line| *line = line.replace("= '198.18.", "= '198.19."));
                }
            }
            Self::Retire(node) => {
                let of_node = tables.iter_mut().filter(|table| table.describes_one_of(std::slice::from_ref(node)));
                of_node.for_each(|table| table.heading = format!("retired.{node}"));
            }
            Self::Agree(consent) => {
                let own = format!("'{consent}'");
                let before =
                    tables[0].lines.iter().find_map(|line| line.strip_prefix("consent = [")?.strip_suffix(']'));
                let all = before.map_or_else(|| own.clone(), |before| format!("{before}, {own}"));
                tables[0].set("consent", &format!("[{all}]"));
            }
            Self::Set(heading, key, value) => match tables.iter_mut().find(|table| table.heading == *heading) {
                Some(table) => table.set(key, value),
                None => tables.push(Table { heading: heading.clone(), lines: vec![format!("{key} = {value}")] }),
            },
        }
        text_of_tables(&tables)
    }
}

impl fmt::Display for FileEdit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = |nodes: &[NodeName]| nodes.iter().map(NodeName::as_str).collect::<Vec<_>>().join(" and ");
        match self {
            Self::Omit(nodes) => write!(f, "cluster.toml has no table of {}", names(nodes)),
            Self::Rename(node) => write!(f, "cluster.toml calls {node} {node}1"),
            Self::Readdress(nodes) => write!(f, "cluster.toml names other machines instead of {}", names(nodes)),
            Self::Retire(node) => write!(f, "cluster.toml retires {node}"),
            Self::Agree(consent) => write!(f, "cluster.toml has the consent `{consent}`"),
            Self::Set(table, key, value) => write!(f, "cluster.toml says `{key} = {value}` under [{table}]"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::Shape;

    fn node(name: &str) -> NodeName {
        name.parse().unwrap()
    }

    #[test]
    fn a_file_edit_changes_the_text_of_cluster_toml() {
        let text = Shape { works: 1, ..Shape::usual() }.file();
        let edited = |edit: FileEdit| edit.apply(&text);
        assert_eq!(edited(FileEdit::Omit(vec![node("main-4")])), text);
        assert!(!edited(FileEdit::Omit(vec![node("main-2"), node("main-3")])).contains("198.18.0.2"));
        assert!(
            edited(FileEdit::Rename(node("main-2"))).contains("[nodes.main-21]\nrole = 'main'\naddress = '198.18.0.2'")
        );
        let other = edited(FileEdit::Readdress(vec![node("main-2")]));
        assert!(other.contains("[nodes.main-21]\nrole = 'main'\naddress = '198.19.0.2'"), "{other}");
        assert!(edited(FileEdit::Retire(node("work-01"))).contains("[retired.work-01]"));
        let agreed = edited(FileEdit::Agree("outage main-1".to_owned()));
        assert!(agreed.starts_with("consent = ['outage main-1']\n[cluster]"), "{agreed}");
        let twice = FileEdit::Agree("evict work-01".to_owned()).apply(&agreed);
        assert!(twice.starts_with("consent = ['outage main-1', 'evict work-01']\n[cluster]"), "{twice}");
        let set = |key: &str, value: &str| FileEdit::Set("network".to_owned(), key.to_owned(), value.to_owned());
        assert!(edited(set("mode", "'routed'")).contains("[network]\nmode = 'routed'\npods"));
        assert!(edited(set("domain", "'a.b'")).contains("services = '172.20.0.0/16'\ndomain = 'a.b'\n[nodes.main-1]"));
    }
}
