//! The tests in `tests/integrations/export`, which read the Parquet export with real engines.

use std::path::Path;

use crate::part::Outcome;
use crate::{compat, gateway, python, tools};

pub(crate) const FOLDER: &str = "tests/integrations/export";

/// The Python package, and its module.
pub(crate) const DUCKDB: (&str, &str) = ("duckdb==2.0.1", "duckdb");
const SPARK: (&str, &str) = ("pyspark==4.3.0", "pyspark");

pub(crate) fn export(root: &Path) -> Outcome {
    let modules = [
        "test_guide",
        "test_contents",
        "test_faults",
        "test_floor",
        "test_kills",
        "test_scheduled_export",
        "test_stored_exports",
    ];
    let run = || {
        tools::debian_packages(&[("faketime", "faketime")], "faketime")?;
        unittest(root, &modules, &[])
    };
    run().unwrap_or_else(|error| Outcome::broken(&error))
}

pub(crate) fn spark(root: &Path) -> Outcome {
    let run = || {
        tools::java()?;
        unittest(root, &["test_spark"], &[SPARK])
    };
    run().unwrap_or_else(|error| Outcome::broken(&error))
}

fn unittest(root: &Path, modules: &[&str], more_packages: &[(&str, &str)]) -> Result<Outcome, String> {
    let interpreter = tools::python(root, &[&[DUCKDB, compat::YAML], more_packages].concat())?;

    // The tests of releases' exports are beside the stored releases. The gateways' harness moves clocks.
    let folders = [FOLDER, compat::FOLDER, gateway::FOLDER];
    Ok(python::unittest(interpreter, &folders, modules, &tools::long_programs()?, &[]))
}
