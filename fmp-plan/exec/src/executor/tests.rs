//! Tests the executor with plans whose commands are answered in different orders.

mod property;
pub(crate) mod run;
mod scenario;
