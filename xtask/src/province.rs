//! The scenario in `tests/integrations/province`, which compares a whole deployment with its own count of the truth.

use std::path::{Path, PathBuf};

use crate::part::Outcome;
use crate::{analytics, clients, compat, gateway, outbox, release, tools};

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
    let python = tools::python(root, &[analytics::DUCKDB])?;

    let modules = ["tests/integrations/province", "tests/integrations/gateway", "tests/integrations/export"];
    let modules = std::env::join_paths(modules.map(|dir| root.join(dir)));
    let paths = [
        ("PYTHONPATH", modules.map_err(|error| error.to_string())?.into()),
        ("MUNIMENT_RELEASED", first_programs?),
        ("MUNIMENT_CLASSPATH", clients::java_dependencies(root, "tests")?.into()),
        ("MUNIMENT_POSTGRES_BIN", outbox::postgres()?),
    ];

    let test = format!("test_province.{class}");
    Ok(compat::unittest(root, python, &[&test], &tools::long_programs()?, &paths))
}
