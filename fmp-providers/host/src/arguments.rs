//! Reads arguments of the form `COMMAND --name VALUE…`.

use std::{collections::BTreeMap, ffi::OsString, str::FromStr, time::Duration};

use fmp_core::host_program::Problem;

use crate::answer::Answer as _;

/// The values of each argument of a command. Commands take the arguments that they know, and [`end`](Self::end) refuses the
/// others, so that an older program never ignores an argument that was added later.
#[derive(Debug)]
pub(crate) struct Arguments(BTreeMap<String, Vec<String>>);

impl Arguments {
    /// Returns the command and its arguments.
    pub(crate) fn read(words: impl Iterator<Item = OsString>) -> Result<(Option<String>, Self), Problem> {
        let mut words = words.map(|word| word.into_string().map_err(|_| Problem::usage("an argument is not UTF-8")));
        let command = words.next().transpose()?;
        let mut arguments = BTreeMap::<String, Vec<String>>::new();
        let mut name = None;
        for word in words {
            let word = word?;
            match (word.strip_prefix("--"), &name) {
                (Some(argument), _) => {
                    arguments.entry(argument.to_owned()).or_default();
                    name = Some(argument.to_owned());
                }
                (None, Some(name)) => arguments.entry(name.clone()).or_default().push(word),
                (None, None) => return Err(Problem::usage(format!("`{word}` has no `--name` before it"))),
            }
        }
        Ok((command, Self(arguments)))
    }

    /// All values of an argument, or none if it is missing.
    pub(crate) fn many(&mut self, name: &str) -> Vec<String> {
        self.0.remove(name).unwrap_or_default()
    }

    /// The only value of an argument, or `None` if the argument is missing.
    pub(crate) fn optional(&mut self, name: &str) -> Result<Option<String>, Problem> {
        let Some(values) = self.0.remove(name) else { return Ok(None) };
        let [value] = <[String; 1]>::try_from(values).map_err(|_| Problem::usage(format!("--{name} has one value")))?;
        Ok(Some(value))
    }

    /// The only value of an argument that must be there.
    pub(crate) fn needed(&mut self, name: &str) -> Result<String, Problem> {
        self.optional(name)?.ok_or_else(|| Problem::usage(format!("--{name} is missing")))
    }

    /// Whether the flag `name`, an argument without a value, is given.
    pub(crate) fn flag(&mut self, name: &str) -> Result<bool, Problem> {
        match self.0.remove(name) {
            Some(values) if !values.is_empty() => Err(Problem::usage(format!("--{name} takes no value"))),
            found => Ok(found.is_some()),
        }
    }

    /// A number of seconds.
    pub(crate) fn seconds(&mut self, default: Option<u64>) -> Result<Duration, Problem> {
        let given = self.optional("seconds")?.map(|word| parse("seconds", &word)).transpose()?;
        let seconds = given.or(default).ok_or_else(|| Problem::usage("--seconds is missing"))?;
        Ok(Duration::from_secs(seconds))
    }

    /// Fails if an argument is left that no command took.
    pub(crate) fn end(self) -> Result<(), Problem> {
        match self.0.into_keys().next() {
            Some(name) => Err(Problem::usage(format!("this command has no argument --{name}"))),
            None => Ok(()),
        }
    }
}

/// Parses the value of the argument `name`.
pub(crate) fn parse<T: FromStr>(name: &str, word: &str) -> Result<T, Problem> {
    word.parse().map_err(|_| Problem::usage(format!("--{name} can't be `{word}`")))
}
