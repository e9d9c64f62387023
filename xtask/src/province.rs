//! The scenario in `tests/integrations/province`, which compares a whole deployment with its own count of the
//! truth.

use std::path::{Path, PathBuf};

use crate::part::Outcome;
use crate::{analytics, clients, compat, gateway, outbox, python, release, tools};

/// One small run, which starts on the current programs because building the release takes longer than it.
pub(crate) fn short(root: &Path) -> Outcome {
    run(root, "Short", tools::long_programs()).unwrap_or_else(|error| Outcome::broken(&error))
}

pub(crate) fn long(root: &Path) -> Outcome {
    run(root, "Long", release::programs(compat::PREVIOUS_RELEASE))
        .unwrap_or_else(|error| Outcome::broken(&error))
}

fn run(root: &Path, class: &str, first_programs: Result<PathBuf, String>) -> Result<Outcome, String> {
    clients::java_build(root)?;
    outbox::debian_programs()?;
    gateway::servers()?;
    tools::restic()?;
    let interpreter = tools::python(root, &[analytics::DUCKDB])?;

    let paths = [
        ("MUNIMENT_RELEASED", first_programs?),
        ("MUNIMENT_CLASSPATH", clients::java_dependencies(root, "tests")?.into()),
        ("MUNIMENT_POSTGRES_BIN", outbox::postgres()?),
    ];

    let folders = ["tests/integrations/province", gateway::FOLDER, analytics::FOLDER];
    let test = format!("test_province.{class}");
    Ok(python::unittest(interpreter, &folders, &[&test], &tools::long_programs()?, &paths))
}
