//! The tests in `tests/integrations/monitoring`, which run the shipped alerts in a real Prometheus.

use std::path::Path;

use crate::part::Outcome;
use crate::{python, tools};

const FOLDER: &str = "tests/integrations/monitoring";

/// Runs the tests, which install Prometheus if it is missing.
pub(crate) fn test(_: &Path) -> Outcome {
    match tools::long_programs() {
        Ok(programs) => python::unittest("python3", &[FOLDER], &["test_alerts"], &programs, &[]),
        Err(error) => Outcome::broken(&error),
    }
}
