//! The test in `tests/cluster` of members that spill their state. The folder's other tests are in Rust.

use std::path::Path;

use crate::part::Outcome;
use crate::{python, tools};

const FOLDER: &str = "tests/cluster";

/// Thousands of licences and purged logs need the optimised programs.
pub(crate) fn test(_: &Path) -> Outcome {
    match tools::long_programs() {
        Ok(programs) => python::unittest("python3", &[FOLDER], &["test_object_store"], &programs, &[]),
        Err(error) => Outcome::broken(&error),
    }
}
