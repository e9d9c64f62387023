//! The scenario in `tests/integrations/province`, which compares a whole deployment with its own count of the
//! truth.

use std::path::Path;

use crate::part::Outcome;
use crate::{analytics, clients, compat, gateway, outbox, python, release, tools};

pub(crate) fn short(root: &Path) -> Outcome {
    run(root, "Short").unwrap_or_else(|error| Outcome::broken(&error))
}

pub(crate) fn long(root: &Path) -> Outcome {
    run(root, "Long").unwrap_or_else(|error| Outcome::broken(&error))
}

fn run(root: &Path, class: &str) -> Result<Outcome, String> {
    clients::java_build(root)?;
    outbox::debian_programs()?;
    gateway::servers()?;
    tools::restic()?;
    let interpreter = tools::python(root, &[analytics::DUCKDB])?;

    // The province begins with the previous release's programs and libraries.
    let released_programs = release::programs(compat::PREVIOUS_RELEASE)?;
    let released_source = release::Source::of(compat::PREVIOUS_RELEASE)?.dir;
    if clients::java_dependencies(&released_source, "tests").is_err() {
        clients::run_maven(&released_source)?;
    }

    let paths = [
        ("MUNIMENT_RELEASED", released_programs),
        ("MUNIMENT_RELEASED_CLASSPATH", clients::java_dependencies(&released_source, "tests")?.into()),
        ("MUNIMENT_RELEASED_SOURCE", released_source),
        ("MUNIMENT_CLASSPATH", clients::java_dependencies(root, "tests")?.into()),
        ("MUNIMENT_POSTGRES_BIN", outbox::postgres()?),
    ];

    let folders = ["tests/integrations/province", gateway::FOLDER, analytics::FOLDER];
    let test = format!("test_province.{class}");
    Ok(python::unittest(interpreter, &folders, &[&test], &tools::long_programs()?, &paths))
}
