//! `cargo xtask bench store`, and its small run among the tests. Both are in `benches/large`.

use std::path::Path;
use std::process::Command;

use crate::analytics::{self, DUCKDB};
use crate::part::Outcome;
use crate::{compat, gateway, python, tools};

const FOLDERS: &[&str] = &["benches/large", analytics::FOLDER, gateway::FOLDER, compat::FOLDER];

/// It builds the programs only if these options need them.
pub(crate) fn measure(root: &Path, options: &[&str]) -> Result<Command, String> {
    let mut python = Command::new(tools::python(root, &[DUCKDB])?);
    python.arg("-uB").arg(root.join("benches/large/measure_store.py"));
    python.env("PYTHONPATH", python::module_path(FOLDERS));
    if options.contains(&"--help") || options.contains(&"-h") {
        return Ok(python);
    }

    install_faketime()?;
    if !options.iter().any(|option| option.starts_with("--programs")) {
        python.env("MUNIMENT_PROGRAMS", tools::release_build(&["--package=muniment-demo"])?);
    }
    Ok(python)
}

pub(crate) fn test(root: &Path) -> Outcome {
    let run = || {
        install_faketime()?;
        let interpreter = tools::python(root, &[DUCKDB])?;
        Ok(python::unittest(interpreter, FOLDERS, &["test_store_bench"], &tools::long_programs()?, &[]))
    };
    run().unwrap_or_else(|error: String| Outcome::broken(&error))
}

fn install_faketime() -> Result<(), String> {
    tools::debian_packages(&[("faketime", "faketime")], "faketime")
}
