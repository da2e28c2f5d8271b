//! Exit codes, on which scripts and CI rely.

use std::process::{ExitCode, Termination};

use fmp_plan::Standing;

/// The exit code of a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Exit {
    /// Success, or nothing to do.
    Success = 0,
    /// An error, or wrong arguments.
    Error = 1,
    /// There are changes to apply, or a committed plan differs.
    Changes = 2,
    /// There are changes, but none can be applied now; or a saved plan is out of date.
    Blocked = 3,
}

impl Exit {
    pub(crate) const fn success_if(is_success: bool) -> Self {
        if is_success { Self::Success } else { Self::Error }
    }
}

impl From<Standing> for Exit {
    fn from(standing: Standing) -> Self {
        match standing {
            Standing::InSync => Self::Success,
            Standing::Steps => Self::Changes,
            Standing::Blocked => Self::Blocked,
        }
    }
}

impl Termination for Exit {
    fn report(self) -> ExitCode {
        ExitCode::from(self as u8)
    }
}
