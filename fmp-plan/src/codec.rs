//! Writes plans to files and reads them: JSON with a seal, which is a digest of the plan.
//!
//! The code does not use `serde_json::Value`, since any dependency could switch on a feature that changes the order of its keys.
//! A [`Plan`] in memory has the structure of format 1, but contains facts and reasons also as data. The module `format2` has the
//! structure of format 2.

mod format2;

use std::io::{self, Write};

use fmp_core::Digest;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use self::format2::PlanFile;
use crate::plan::{FORMAT, FORMATS, Plan};

/// The content of a plan's file. `P` is the plan in the structure of its format.
#[derive(Serialize)]
struct Sealed<'a, P> {
    /// The first field in the file, so that a plan of another version is recognized before the rest is read.
    format: u32,
    /// The digest of the plan as JSON without white space.
    seal: Digest,
    plan: &'a P,
}

#[derive(Deserialize)]
struct OnlyFormat {
    format: u32,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Unsealed<P> {
    #[serde(rename = "format")]
    _format: u32,
    seal: Digest,
    plan: P,
}

/// The reason why a text can't be read as a plan.
#[derive(Debug, thiserror::Error)]
pub enum CodecError {
    /// The JSON ends too early.
    #[error("the plan is cut off at line {line}; make it again with `fmp plan --out`")]
    Truncated {
        /// The line where the JSON ends, counted from 1.
        line: usize,
    },
    /// The plan has a format that this version of FMP can't read.
    #[error(
        "the plan has format {found}, this fmp reads formats {} to {}; make it again with `fmp plan --out`",
        FORMATS.start(),
        FORMATS.end()
    )]
    Format {
        /// The format in the file.
        found: u32,
    },
    /// The text is not JSON, or not the JSON of a plan.
    #[error("line {line}, column {column} is not what a plan holds; make it again with `fmp plan --out`")]
    Shape {
        /// The line of the mistake, counted from 1.
        line: usize,
        /// The column of the mistake, counted from 1.
        column: usize,
        /// The error of the JSON decoder.
        #[source]
        source: serde_json::Error,
    },
    /// The plan was edited, so its seal no longer fits.
    #[error(
        "the plan was edited after it was made: its seal is {seal:?}, its content {content:?}; make it again with `fmp plan --out`"
    )]
    Edited {
        /// The seal in the file.
        seal: Digest,
        /// The digest of the plan in the file.
        content: Digest,
    },
}

/// Returns the digest of a plan in its format. When a person approves a plan, they approve this digest.
///
/// # Panics
/// Never: all maps of a plan have texts as keys, so the plan can always be written as JSON.
pub fn digest(plan: &Plan) -> Digest {
    if plan.format == FORMAT { seal(plan) } else { seal(&PlanFile::from(plan)) }
}

fn seal(plan: &impl Serialize) -> Digest {
    Digest::of(compact_json(plan))
}

/// Writes a plan as JSON in the plan's own format, indented by two spaces and with a line feed at the end.
///
/// # Errors
/// Returns the errors of `out`.
pub fn write(plan: &Plan, out: impl Write) -> io::Result<()> {
    let format = plan.format;
    if format == FORMAT { write_sealed(format, plan, out) } else { write_sealed(format, &PlanFile::from(plan), out) }
}

/// Writes a plan that has the structure of `format`.
fn write_sealed(format: u32, plan: &impl Serialize, mut out: impl Write) -> io::Result<()> {
    serde_json::to_writer_pretty(&mut out, &Sealed { format, seal: seal(plan), plan })?;
    out.write_all(b"\n")
}

/// Reads a plan that [`write()`] wrote, in any of the [`FORMATS`].
///
/// # Errors
/// Fails if the text was truncated or edited, has another format, or contains unknown fields.
pub fn read(text: &str) -> Result<Plan, CodecError> {
    let OnlyFormat { format } = serde_json::from_str(text).map_err(codec_error)?;
    let plan = match format {
        1 => parse_sealed_plan::<Plan>(text, format)?,
        2 => parse_sealed_plan::<PlanFile>(text, format)?.into(),
        found => return Err(CodecError::Format { found }),
    };
    if plan.format == format { Ok(plan) } else { Err(CodecError::Format { found: plan.format }) }
}

fn parse_sealed_plan<P: DeserializeOwned + Serialize>(text: &str, format: u32) -> Result<P, CodecError> {
    let Unsealed::<P> { seal, plan, .. } = serde_json::from_str(text).map_err(codec_error)?;
    let content = self::seal(&plan);
    if seal != content {
        return Err(CodecError::Edited { seal, content });
    }
    // The seal covers only the parsed fields. The decoder may have skipped others, such as a field that an enumeration of the
    // model does not know. Only a comparison with the whole text finds these.
    let held = without_white_space(text);
    let sealed = compact_json(&Sealed { format, seal, plan: &plan });
    if held == sealed { Ok(plan) } else { Err(CodecError::Edited { seal, content: Digest::of(held) }) }
}

fn codec_error(source: serde_json::Error) -> CodecError {
    match source.classify() {
        serde_json::error::Category::Eof => CodecError::Truncated { line: source.line() },
        serde_json::error::Category::Io | serde_json::error::Category::Syntax | serde_json::error::Category::Data => {
            CodecError::Shape { line: source.line(), column: source.column(), source }
        }
    }
}

fn compact_json(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(value).expect("a plan is always JSON")
}

/// Removes the white space outside of JSON strings.
fn without_white_space(text: &str) -> Vec<u8> {
    let (mut within, mut escaped) = (false, false);
    let mut held = Vec::with_capacity(text.len());
    for &byte in text.as_bytes() {
        if within || !byte.is_ascii_whitespace() {
            held.push(byte);
        }
        within ^= byte == b'"' && !escaped;
        escaped = within && byte == b'\\' && !escaped;
    }
    held
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Lab;

    /// A plan with new machines, changed files, waiting changes and a consent.
    fn plan() -> Plan {
        let mut lab = Lab::agreed(3, 1, &["outage main-2"]);
        lab.wipe(1);
        lab.clear("work-1");
        lab.edit("main-2", "/etc/systemd/system/etcd.service");
        lab.member(3).healthy = fmp_core::observed::Fact::Known(false);
        let mut plan = lab.plan();
        plan.waiting.push(crate::plan::Waiting { what: "x".into(), until: "a \"b\\\" c\u{1b}".into(), node: None });
        plan
    }

    /// The same plan in each format.
    fn plans() -> impl Iterator<Item = Plan> {
        let plan = plan();
        FORMATS.map(move |format| Plan { format, ..plan.clone() })
    }

    fn plan_json(plan: &Plan) -> String {
        let mut json = Vec::new();
        write(plan, &mut json).unwrap();
        String::from_utf8(json).unwrap()
    }

    #[test]
    fn a_written_plan_is_read_unchanged() {
        for plan in plans() {
            let json = plan_json(&plan);
            assert_eq!(read(&json).unwrap(), plan);
            assert_eq!(read(&json.replace('\n', "\r\n")).unwrap(), plan, "white space between words does not matter");
            assert_eq!(plan_json(&read(&json).unwrap()), json);
        }
    }

    #[test]
    fn format_2_contains_data_instead_of_words() {
        let [words, data] = [1, 2].map(|format| plan_json(&Plan { format, ..plan() }));
        for field in ["\"value\": ", "\"reason\": \"it is new\""] {
            assert!(words.contains(field) && !data.contains(field), "{field}");
        }
        assert!(data.contains("\"reason\": \"content\"") && data.contains("\"started_with\": \"sha256:"), "{data}");
    }

    #[test]
    fn actions_on_nodes_are_read_unchanged() {
        use crate::action::{Action, Evict};
        let mut plan = plan();
        let node = || "work-1".parse().unwrap();
        let actions = [
            Action::CordonNode { node: node() },
            Action::DrainNode { node: node(), evict: Evict::All },
            Action::UncordonNode { node: node() },
            Action::StopUnits { units: vec!["kubelet.service".into()] },
            Action::DeleteNode { node: node() },
        ];
        for (step, action) in plan.steps.iter_mut().zip(actions) {
            step.action = action;
        }
        assert_eq!(read(&plan_json(&plan)).unwrap(), plan);
    }

    #[test]
    fn an_unknown_field_is_refused_in_every_object() {
        for mut whole in plans() {
            // A few facts, changes and steps are enough, since all others are parsed by the same code.
            whole.basis.facts.truncate(40);
            whole.changes.truncate(3);
            whole.steps.retain(|step| !step.id.as_str().contains("/artifact/"));
            let json = String::from_utf8(without_white_space(&plan_json(&whole))).unwrap();
            assert!(read(&json).is_ok());
            let objects: Vec<usize> = json.match_indices(['{', ',']).map(|(at, _)| at + 1).collect();
            let objects = objects.into_iter().filter(|at| json[*at..].starts_with('"') && json[..*at].ends_with('{'));
            for at in objects {
                let edited = format!("{}\"unheard\":1,{}", &json[..at], &json[at..]);
                assert!(read(&edited).is_err(), "{}", &json[at..(at + 60).min(json.len())]);
            }
        }
    }

    #[test]
    fn a_changed_value_is_refused() {
        for plan in plans() {
            let edited = plan_json(&plan).replacen("outage main-2", "outage main-3", 1);
            assert!(matches!(read(&edited), Err(CodecError::Edited { .. })));
        }
    }

    #[test]
    fn an_unknown_format_and_a_truncated_file_have_their_own_errors() {
        let json = plan_json(&plan());
        let later = json.replacen("\"format\": 1", "\"format\": 3", 1);
        assert!(matches!(read(&later), Err(CodecError::Format { found: 3 })));
        let cut = &json[..json.len() / 2];
        assert!(matches!(read(cut), Err(CodecError::Truncated { .. })));
        assert!(matches!(read("[]"), Err(CodecError::Shape { line: 1, .. })));
    }
}
