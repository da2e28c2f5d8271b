//! The Secrets that each key has encrypted and the tokens that it has signed. They show whether a key is still needed.
//!
//! An observation has these facts among the objects of the API, at [`STORED_SECRETS`] and [`STORED_TOKENS`].
//!
//! [`STORED_SECRETS`]: crate::paths::STORED_SECRETS
//! [`STORED_TOKENS`]: crate::paths::STORED_TOKENS

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Fact, ObjectSeen, Observed, object::answer_at};
use crate::resource::KeyNumber;

/// The number of Secrets that need each key.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KeyUses {
    /// The numbers of Secrets, by the key that they need.
    pub by_key: BTreeMap<KeyNumber, u64>,
    /// The number of Secrets that use no key, or a key that FMP did not create.
    pub others: u64,
    /// For some keys, the name of one of these Secrets: `namespace/name`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub examples: BTreeMap<KeyNumber, String>,
}

impl KeyUses {
    /// Whether all Secrets need only `key`.
    pub fn are_all_of(&self, key: KeyNumber) -> bool {
        self.others == 0 && self.by_key.keys().all(|other| *other == key)
    }

    /// The entry for an observation. Its value lists the keys without the numbers of Secrets, so a plan stays valid when a Secret
    /// is created.
    pub fn to_object(&self) -> ObjectSeen {
        let numbers = self.by_key.keys().map(ToString::to_string);
        let words: Vec<String> = numbers.chain((self.others > 0).then(|| "others".to_owned())).collect();
        ObjectSeen::of_answer(words.join(" "), self)
    }

    /// Reads the fact at `entry` from an observation. It is absent if FMP did not ask, or if there is no API.
    pub fn of(observed: &Observed, entry: &str) -> Fact<Self> {
        answer_at(observed, entry)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn uses(first: u64) -> KeyUses {
        let keys = [1_u8, 12].map(|key| KeyNumber::try_from(key).unwrap());
        let examples = [(keys[0], format!("shop/{first}"))].into();
        KeyUses { by_key: keys.into_iter().zip([first, 3]).collect(), others: 0, examples }
    }

    #[test]
    fn another_secret_does_not_change_the_value() {
        assert_eq!(uses(1).to_object().answer(), Some(uses(1)));
        assert_eq!(uses(1).to_object().value(), uses(2).to_object().value());
        let less = KeyUses { by_key: BTreeMap::new(), ..uses(1) };
        assert_ne!(uses(1).to_object().value(), less.to_object().value());
    }
}
