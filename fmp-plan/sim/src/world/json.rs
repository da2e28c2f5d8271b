//! The text in which a world is stored.
//!
//! The code that serde generates for a caller is compiled with the caller's optimisation level. These functions belong to this crate,
//! so this code is as fast as the rest of the simulator. A world with a hundred nodes is megabytes of text, written after each step.

use std::{
    ops::{Deref, DerefMut},
    sync::OnceLock,
};

use serde::{Deserialize, Deserializer, Serialize, Serializer, ser::Error as _};
use serde_json::value::{RawValue, to_raw_value};

use super::World;

impl World {
    /// Returns the world as JSON.
    ///
    /// # Errors
    /// Never for a world that this crate has made.
    pub fn to_json(&self) -> serde_json::Result<Vec<u8>> {
        serde_json::to_vec(self)
    }

    /// Reads a world from the text that [`World::to_json`] has written, in this version of FMP or an earlier one.
    ///
    /// # Errors
    /// The text is not a world.
    pub fn from_json(text: &[u8]) -> serde_json::Result<Self> {
        serde_json::from_slice(text)
    }
}

/// A value that keeps its JSON until it changes. Between two steps most hosts of a large world stay as they are.
#[derive(Debug, Clone, Default)]
pub(crate) struct WithJson<T> {
    value: T,
    json: OnceLock<Box<RawValue>>,
}

impl<T> From<T> for WithJson<T> {
    fn from(value: T) -> Self {
        Self { value, json: OnceLock::new() }
    }
}

impl<T> Deref for WithJson<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.value
    }
}

impl<T> DerefMut for WithJson<T> {
    fn deref_mut(&mut self) -> &mut T {
        self.json.take();
        &mut self.value
    }
}

impl<T: Serialize> Serialize for WithJson<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let json = if let Some(json) = self.json.get() {
            json
        } else {
            let json = to_raw_value(&self.value).map_err(S::Error::custom)?;
            self.json.get_or_init(|| json)
        };
        json.serialize(serializer)
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for WithJson<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        T::deserialize(deserializer).map(Self::from)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changed_value_has_new_json() {
        let mut list = WithJson::from(vec![1]);
        assert_eq!(serde_json::to_string(&list).unwrap(), "[1]");
        list.push(2);
        assert_eq!(serde_json::to_string(&list).unwrap(), "[1,2]");
    }
}
