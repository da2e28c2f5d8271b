//! `c`: compiles a single C file from a Go module, such as Kubernetes' pause program.

use std::{
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use super::{BuildContext, SourceError, go};
use crate::{manifest::CFile, tool};

/// The time limit for compiling one small file.
const LIMIT: Duration = Duration::from_mins(5);

pub(super) fn inputs(context: BuildContext<'_>) -> Result<String, SourceError> {
    go::compiler(context)
}

/// Compiles the C file and returns the path of the program. The program is static, because it runs in an image without any
/// library.
pub(super) fn make(context: BuildContext<'_>, file: &CFile, scratch: &Path) -> Result<PathBuf, SourceError> {
    let source = go::download(context, &file.module, &file.version)?.join(&file.file);
    let program = scratch.join("program");
    let mut cc = Command::new(&context.tools.cc);
    cc.args(["-Os", "-s", "-static"]).args(&file.flags).arg("-o").arg(&program).arg(source);
    tool::run(&mut cc, LIMIT)?;
    Ok(program)
}
