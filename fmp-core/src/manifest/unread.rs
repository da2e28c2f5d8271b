//! Files in folders of manifests that FMP does not read, or that contain no object.
//!
//! Such files keep FMP from deleting objects. If the user empties, renames or moves a manifest, it looks as if the user
//! had removed the object. The main function is [`Unread::holding`].

use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
};

use super::{ManifestFile, parse};
use crate::{Secret, paths::INVENTORY, text};

/// The files that may define objects which FMP would delete.
#[derive(Debug, Clone, Default)]
pub struct Unread {
    /// The files in folders of manifests that FMP does not read or that contain no object, by path.
    files: BTreeMap<String, Unused>,
    /// If newer files were applied before: the action that the user has to take before FMP deletes objects.
    newer: Option<String>,
}

/// Why FMP got no object from a file. The variants contain the file's content if it may name objects. The content is a
/// [`Secret`], because FMP has not checked whether it contains secrets.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum Unused {
    /// FMP read the file, but the file contains no object. For example, it is empty or has only comments.
    Empty,
    /// The file can't be read.
    Unreadable,
    /// FMP does not read the file because of its name, such as `front.YAML`.
    OtherName(Secret),
    /// FMP does not read the file because it is in a subfolder.
    Subfolder(Secret),
    /// The user disabled the file by a longer name, such as `front.yaml.bak`.
    SetAside(Secret),
}

/// The largest number of files that one sentence names.
const MAX_NAMED_FILES: usize = 10;

impl Unread {
    /// Adds a file. `path` must be the same on every computer, because plans from different computers are compared.
    #[must_use]
    pub fn with(mut self, path: &str, why: Unused) -> Self {
        self.files.insert(path.to_owned(), why);
        self
    }

    /// Protects all objects from deletion, because newer files were applied that may define them. `until` says what the user has
    /// to do first.
    #[must_use]
    pub fn until_newer(self, until: String) -> Self {
        Self { newer: Some(until), ..self }
    }

    /// If newer files were applied: the action that the user has to take before FMP deletes an object that no consent names.
    pub fn newer(&self) -> Option<&str> {
        self.newer.as_deref()
    }

    /// For each object that must not be deleted yet, what the user has to do first. `keys` are the keys of the objects
    /// that FMP would delete. Objects that are missing in the result may be deleted.
    ///
    /// A file that names objects only protects these objects. An empty file protects all objects, because the API does
    /// not know from which file an object came.
    pub fn holding<'k>(&self, keys: impl IntoIterator<Item = &'k str>) -> BTreeMap<&'k str, String> {
        // FMP's own records of kinds are not protected. FMP deletes such a record with the last object of the kind.
        let keys: Vec<&str> = keys.into_iter().filter(|key| !key.starts_with(INVENTORY)).collect();
        if keys.is_empty() {
            return BTreeMap::new();
        }
        let mut files_without_objects = Vec::new();
        let mut files_with_objects = Vec::new();
        for (path, why) in &self.files {
            let (content, way) = match why {
                Unused::SetAside(_) => continue,
                Unused::Empty => (Content::Nothing, String::new()),
                Unused::Unreadable => (Content::Unknown, String::new()),
                Unused::OtherName(text) => {
                    (Content::of(text), format!("rename {path} to end with .{}", expected_extension(path)))
                }
                Unused::Subfolder(text) => {
                    (Content::of(text), format!("move {path} up to the folder that cluster.toml names"))
                }
            };
            match content {
                Content::Nothing => files_without_objects.push(format!("{path} (no object in it)")),
                Content::Unknown => files_without_objects.push(format!("{path} (can't be read)")),
                Content::Objects(_) | Content::Text(_) => files_with_objects.push((content, way)),
            }
        }
        let request = request_to_restore(&files_without_objects);
        let condition = |key: &str| {
            let way = files_with_objects.iter().find(|(content, _)| content.can_contain(key)).map(|(_, way)| way);
            way.map(|way| format!("you {way}, or remove it: FMP does not read it, and deletes nothing that it names"))
                .or_else(|| request.clone())
        };
        keys.into_iter().filter_map(|key| Some((key, condition(key)?))).collect()
    }

    /// The files that the user disabled and that name one of these objects, by the object's key.
    pub fn set_aside<'k>(&self, keys: impl IntoIterator<Item = &'k str>) -> BTreeMap<&'k str, &str> {
        let aside = self.files.iter().filter_map(|(path, why)| match why {
            Unused::SetAside(text) => Some((Content::of(text), path.as_str())),
            Unused::Empty | Unused::Unreadable | Unused::OtherName(_) | Unused::Subfolder(_) => None,
        });
        let aside: Vec<_> = aside.collect();
        let disabled_file =
            |key: &str| aside.iter().find(|(content, _)| content.can_contain(key)).map(|(_, path)| *path);
        keys.into_iter().filter_map(|key| Some((key, disabled_file(key)?))).collect()
    }
}

/// The ending that a file needs so that FMP reads it, such as `yaml` for `front.YAML` and `front.yaml.txt`.
fn expected_extension(path: &str) -> String {
    path.to_lowercase().rsplit('.').find(|ending| *ending != "txt").unwrap_or_default().to_owned()
}

/// The sentence that asks the user to restore or remove `files`. Each of these files may have contained any object.
/// Returns `None` if there are no such files.
fn request_to_restore(files: &[String]) -> Option<String> {
    let (first, more) = files.split_at(files.len().min(MAX_NAMED_FILES));
    let more = if more.is_empty() { String::new() } else { format!(" and {} more", more.len()) };
    let first = first.join(", ");
    let until = format!("you restore or remove {first}{more}: FMP deletes nothing that may have been in such a file");
    (!files.is_empty()).then_some(until)
}

/// The content of a file from which FMP got no object.
enum Content<'a> {
    /// The file is a manifest without any object.
    Nothing,
    /// The content is not text.
    Unknown,
    /// The file is a manifest with the objects that have these keys.
    Objects(BTreeSet<String>),
    /// The content is another kind of text, or a manifest with mistakes.
    Text(Cow<'a, str>),
}

impl<'a> Content<'a> {
    fn of(content: &'a Secret) -> Self {
        let Ok(text) = text::decode(content.expose()) else { return Self::Unknown };
        match parse(&[ManifestFile { name: String::new(), text: text.clone().into_owned() }]) {
            Ok(objects) if objects.is_empty() => Self::Nothing,
            Ok(objects) => Self::Objects(objects.into_iter().map(|object| object.key).collect()),
            Err(_) => Self::Text(text),
        }
    }

    /// Whether the file may contain the object with this key. In a template or a file with mistakes, the object's kind
    /// and name are enough.
    fn can_contain(&self, key: &str) -> bool {
        match self {
            Self::Nothing | Self::Unknown => false,
            Self::Objects(keys) => keys.contains(key),
            Self::Text(text) => {
                let kind = key.split(['/', '.']).next().unwrap_or(key);
                let name = key.rsplit('/').next().unwrap_or(key);
                has_word(text, kind) && has_word(text, name)
            }
        }
    }
}

/// Whether `text` contains `word` as a whole word, not only as a part of another name.
fn has_word(text: &str, word: &str) -> bool {
    let is_part = |c: char| c.is_ascii_alphanumeric() || c == '-';
    text.match_indices(word).any(|(at, _)| {
        let (before, after) = (&text[..at], &text[at + word.len()..]);
        !before.ends_with(is_part) && !after.starts_with(is_part)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const FRONT: &str = "Deployment/shop/front";
    const BACK: &str = "Deployment/shop/back";
    const MANIFEST: &str = "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: front, namespace: shop}\n";

    /// What the user has to do before FMP deletes the objects [`FRONT`] and [`BACK`], if the file `shop/front.yaml`
    /// gave no object for the reason `why`.
    fn instructions_before_deletion(why: Unused) -> [Option<String>; 2] {
        let unread = Unread::default().with("shop/front.yaml", why);
        let mut instructions = unread.holding([FRONT, BACK]);
        [FRONT, BACK].map(|key| instructions.remove(key))
    }

    #[test]
    fn a_file_without_readable_objects_protects_all_objects() {
        let blank = || Secret::new("# front\n---\n");
        let binary = Secret::new([0x7f, b'E', b'L', b'F', 0]);
        for (why, word) in [
            (Unused::Empty, "(no object in it)"),
            (Unused::OtherName(blank()), "(no object in it)"),
            (Unused::Subfolder(blank()), "(no object in it)"),
            (Unused::Unreadable, "(can't be read)"),
            (Unused::Subfolder(binary), "(can't be read)"),
        ] {
            let [front, back] = instructions_before_deletion(why);
            assert!(front.as_ref().is_some_and(|until| until.contains("shop/front.yaml") && until.contains(word)));
            assert_eq!(front, back);
        }
    }

    #[test]
    fn a_file_that_names_objects_protects_only_these() {
        // The texts are a plain manifest, a manifest with mistakes, a template, and a manifest that also contains a
        // Secret.
        let broken = format!("{MANIFEST}<<<<<<< HEAD\n");
        let template = "kind: Deployment\nmetadata: {{ .Values.all }}\n  name: front\n# backup\n".to_owned();
        let secret = format!("{MANIFEST}---\napiVersion: v1\nkind: Secret\nmetadata: {{name: a, namespace: shop}}\n");
        for text in [MANIFEST.to_owned(), broken, template, secret] {
            for why in [Unused::OtherName, Unused::Subfolder] {
                let [front, back] = instructions_before_deletion(why(Secret::new(text.clone())));
                assert!(
                    front.is_some_and(|until| until.contains("shop/front.yaml") && until.contains("names")),
                    "{text}"
                );
                assert_eq!(back, None, "{text}");
            }
        }
    }

    #[test]
    fn a_disabled_file_protects_no_object_and_is_reported() {
        assert_eq!(instructions_before_deletion(Unused::SetAside(Secret::new(MANIFEST))), [None, None]);
        assert_eq!(instructions_before_deletion(Unused::SetAside(Secret::new(""))), [None, None]);
        let unread = Unread::default().with("shop/front.yaml.bak", Unused::SetAside(Secret::new(MANIFEST)));
        assert_eq!(unread.set_aside([FRONT, BACK]), BTreeMap::from([(FRONT, "shop/front.yaml.bak")]));
    }

    #[test]
    fn records_of_kinds_are_not_protected() {
        let unread = Unread::default().with("shop/front.yaml", Unused::Empty);
        assert!(unread.holding(["ConfigMap/kube-system/fmp-inventory.order"]).is_empty());
    }

    #[test]
    fn a_message_names_ten_files_and_counts_the_rest() {
        let all = (10..23).map(|n| format!("shop/{n}.yaml"));
        let unread = all.fold(Unread::default(), |unread, path| unread.with(&path, Unused::Empty));
        let until = unread.holding([FRONT]).remove(FRONT).unwrap();
        assert!(until.contains("shop/19.yaml (no object in it) and 3 more: "), "{until}");
    }
}
