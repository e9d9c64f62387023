//! The tests in `tests/integrations/monitoring`, which run the shipped alerts in a real Prometheus.

use std::path::Path;

use crate::part::Outcome;
use crate::{compat, tools};

/// Runs the tests, which install Prometheus if it is missing.
pub(crate) fn test(root: &Path) -> Outcome {
    let paths = [("PYTHONPATH", root.join("tests/integrations/monitoring"))];
    match tools::long_programs() {
        Ok(programs) => compat::unittest(root, "python3", &["test_alerts"], &programs, &paths),
        Err(error) => Outcome::broken(&error),
    }
}
