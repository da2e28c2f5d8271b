//! `unpack`: writes a file whose packed content comes from standard input or from another file.

use std::{
    fmt::Display,
    fs::File,
    io::{self, BufReader, Read},
};

use flate2::bufread::MultiGzDecoder;
use fmp_core::host_program::{Exit, Problem, ProblemKind};
use serde::Serialize;
use zstd::Decoder;

use crate::{
    answer::{self, Answer as _},
    arguments::Arguments,
    draft::{Draft, Target},
};

/// The magic numbers of gzip (RFC 1952) and of a zstd frame (RFC 8878).
const GZIP: &[u8] = &[0x1f, 0x8b];
const ZSTD: &[u8] = &[0x28, 0xb5, 0x2f, 0xfd];

/// How many bytes are written at once.
const PART_BYTES: usize = 1 << 17;

/// The answer after a file was written.
#[derive(Serialize)]
struct Unpacked {
    bytes: u64,
}

pub(crate) fn run(mut arguments: Arguments) -> Result<Exit, Problem> {
    let target = Target::read(&mut arguments)?;
    let from = arguments.optional("from")?;
    arguments.end()?;
    let bytes = match &from {
        Some(path) => write(&target, File::open(path).map_err(Problem::file(path))?),
        None => write(&target, io::stdin().lock()),
    }?;
    answer::print(&Unpacked { bytes })
}

/// Writes the unpacked content to a file. Returns its length.
fn write(target: &Target, packed: impl Read) -> Result<u64, Problem> {
    let mut draft = Draft::new(target)?;
    let mut part = vec![0; PART_BYTES];
    let mut content = unpacked(packed)?;
    loop {
        let length = content.read(&mut part).map_err(unreadable)?;
        if length == 0 {
            return draft.finish();
        }
        draft.write(&part[..length])?;
    }
}

/// Recognises the format by its first bytes. Content in another format is not packed.
fn unpacked<'a>(mut packed: impl Read + 'a) -> Result<Box<dyn Read + 'a>, Problem> {
    // A single read may return fewer bytes than the magic number of a format has.
    let mut first = Vec::new();
    packed.by_ref().take(ZSTD.len() as u64).read_to_end(&mut first).map_err(unreadable)?;
    let (is_gzip, is_zstd) = (first.starts_with(GZIP), first == ZSTD);
    let packed = BufReader::with_capacity(PART_BYTES, io::Cursor::new(first).chain(packed));
    Ok(if is_gzip {
        Box::new(MultiGzDecoder::new(packed))
    } else if is_zstd {
        Box::new(Decoder::with_buffer(packed).map_err(unreadable)?)
    } else {
        Box::new(packed)
    })
}

fn unreadable(error: impl Display) -> Problem {
    Problem::new(ProblemKind::Input, format!("the content can't be read: {error}"))
}
