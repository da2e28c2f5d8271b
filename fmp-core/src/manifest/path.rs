//! The path to a field of an object, such as `spec.containers[name=web].ports[0]`.
//!
//! Plans, the API and the annotation `fmp.io/ignore-changes` write such paths.

use std::fmt;

use crate::{observed::field, tree::Tree};

/// One part of a [`FieldPath`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum PathPart {
    /// The value of a key in a map.
    Key(String),
    /// The item of a list at this position.
    Index(usize),
    /// The item of a list that has these keys and values.
    Item(Vec<(String, String)>),
}

/// The path from the top of an object to one of its fields.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FieldPath(pub Vec<PathPart>);

impl FieldPath {
    /// Reads a path. A key with a dot is in quotation marks or in brackets. Returns `None` for an empty path, and if a quotation mark
    /// or a bracket is not closed.
    pub fn parse(text: &str) -> Option<Self> {
        let mut parts = Vec::new();
        let mut rest = text.trim_start_matches('.');
        while !rest.is_empty() {
            let (part, after) = if let Some(inside) = rest.strip_prefix('[') {
                inside.split_once(']').map(|(inside, after)| (PathPart::in_brackets(inside), after))?
            } else if let Some(inside) = rest.strip_prefix('"') {
                inside.split_once('"').map(|(key, after)| (PathPart::Key(key.to_owned()), after))?
            } else {
                let (key, after) = rest.split_at(rest.find(['.', '[']).unwrap_or(rest.len()));
                (PathPart::Key(key.to_owned()), after)
            };
            parts.push(part);
            rest = after.trim_start_matches('.');
        }
        (!parts.is_empty()).then_some(Self(parts))
    }

    /// The value at this path in `tree`.
    pub fn find<'t>(&self, tree: &'t Tree) -> Option<&'t Tree> {
        self.0.iter().try_fold(tree, |tree, part| part.find(tree))
    }

    /// Sets the value at this path, or removes it with `None`. Does nothing if `tree` lacks the map or the list item around it.
    pub fn set(&self, tree: &mut Tree, value: Option<Tree>) {
        let Some((own, parents)) = self.0.split_last() else { return };
        let Some(parent) = parents.iter().try_fold(tree, |tree, part| part.find_mut(tree)) else { return };
        let position = own.position(parent);
        match (parent, own, position, value) {
            (Tree::Map(map), PathPart::Key(key), _, Some(value)) => _ = map.insert(key.clone(), value),
            (Tree::Map(map), PathPart::Key(key), _, None) => _ = map.remove(key),
            (Tree::List(list), _, Some(at), Some(value)) => list[at] = value,
            (Tree::List(list), _, Some(at), None) => _ = list.remove(at),
            _ => {}
        }
    }
}

impl PathPart {
    fn in_brackets(text: &str) -> Self {
        let pair = |pair: &str| pair.split_once('=').map(|(key, value)| (key.to_owned(), value.replace('"', "")));
        match (text.parse(), text.split(',').map(pair).collect()) {
            (Ok(at), _) => Self::Index(at),
            (_, Some(keys)) => Self::Item(keys),
            (_, None) => Self::Key(text.to_owned()),
        }
    }

    /// The item of a list that has the same values as `item` for `keys`. `None` if `item` lacks one of the keys.
    pub fn of_item<'k>(item: &Tree, keys: impl IntoIterator<Item = &'k str>) -> Option<Self> {
        let pair = |key: &str| Some((key.to_owned(), word(&field::key(item, key)?)));
        keys.into_iter().map(pair).collect::<Option<_>>().map(Self::Item)
    }

    /// The position of the item that this part names, if `list` is a list with such an item.
    pub fn position(&self, list: &Tree) -> Option<usize> {
        let list = list.list()?;
        match self {
            Self::Key(_) => None,
            Self::Index(at) => (*at < list.len()).then_some(*at),
            Self::Item(keys) => list.iter().position(|item| {
                keys.iter().all(|(key, value)| field::key(item, key).is_some_and(|own| word(&own) == *value))
            }),
        }
    }

    /// The value in `tree` that this part names.
    pub fn find<'t>(&self, tree: &'t Tree) -> Option<&'t Tree> {
        match self {
            Self::Key(key) => tree.get(key),
            Self::Index(_) | Self::Item(_) => tree.list()?.get(self.position(tree)?),
        }
    }

    fn find_mut<'t>(&self, tree: &'t mut Tree) -> Option<&'t mut Tree> {
        match (self.position(tree), tree, self) {
            (_, Tree::Map(map), Self::Key(key)) => map.get_mut(key),
            (Some(at), Tree::List(list), _) => list.get_mut(at),
            _ => None,
        }
    }
}

/// A value as a path contains it.
fn word(value: &Tree) -> String {
    value.text().map_or_else(|| value.line(), str::to_owned)
}

impl<const N: usize> From<[&str; N]> for FieldPath {
    /// The path through nested maps with these keys.
    fn from(keys: [&str; N]) -> Self {
        Self(keys.map(|key| PathPart::Key(key.to_owned())).into())
    }
}

impl fmt::Display for FieldPath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (at, part) in self.0.iter().enumerate() {
            let dot = if at == 0 { "" } else { "." };
            match part {
                PathPart::Key(key) if key.contains('.') => write!(f, "{dot}\"{key}\"")?,
                PathPart::Key(key) => write!(f, "{dot}{key}")?,
                PathPart::Index(at) => write!(f, "[{at}]")?,
                PathPart::Item(keys) => {
                    let pairs: Vec<String> = keys.iter().map(|(key, value)| format!("{key}={value}")).collect();
                    write!(f, "[{}]", pairs.join(","))?;
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn object() -> Tree {
        serde_json::from_str(r#"{"data":{"a.b":"x"},"ports":[{"port":53,"protocol":"UDP"},{"port":53,"name":"tcp"}]}"#)
            .unwrap()
    }

    #[test]
    fn paths_of_plans_and_of_the_api_name_the_same_fields() {
        let find = |path| FieldPath::parse(path).unwrap().find(&object()).map(Tree::line);
        for path in ["data.\"a.b\"", "data[a.b]"] {
            assert_eq!(find(path).unwrap(), "\"x\"", "{path}");
        }
        for path in ["ports[1].name", "ports[port=53,protocol=TCP].name", ".ports[port=53,protocol=\"TCP\"].name"] {
            assert_eq!(find(path).unwrap(), "\"tcp\"", "{path}");
        }
        assert_eq!([find("ports[2]"), find("data[0]"), find("ports.name")], [None, None, None]);
    }

    #[test]
    fn a_path_is_written_as_it_is_read() {
        let text = "spec.ports[port=53,protocol=TCP].\"a.b\"[0]";
        assert_eq!(FieldPath::parse(text).unwrap().to_string(), text);
        assert_eq!(["", ".", "a[b", "a.\"b"].map(FieldPath::parse), [None, None, None, None]);
    }

    #[test]
    fn values_are_set_and_removed() {
        let mut tree = object();
        for (path, value) in
            [("ports[protocol=UDP]", None), ("data.c", Some(Tree::Null)), ("no.such", Some(Tree::Null))]
        {
            FieldPath::parse(path).unwrap().set(&mut tree, value);
        }
        assert_eq!(tree.line(), r#"{"data":{"a.b":"x","c":null},"ports":[{"name":"tcp","port":53}]}"#);
    }
}
