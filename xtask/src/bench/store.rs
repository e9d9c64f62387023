//! `cargo xtask bench store`, and its small run among the tests. Both are in `benches/large`.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::analytics::DUCKDB;
use crate::part::Outcome;
use crate::{compat, tools};

/// It builds the programs only if these options need them.
pub(crate) fn measure(root: &Path, options: &[&str]) -> Result<Command, String> {
    let mut python = Command::new(tools::python(root, &[DUCKDB])?);
    python.arg("-uB").arg(root.join("benches/large/measure_store.py")).env("PYTHONPATH", modules(root)?);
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
        let paths = [("PYTHONPATH", modules(root)?)];
        let python = tools::python(root, &[DUCKDB])?;
        Ok(compat::unittest(root, python, &["test_store_bench"], &tools::long_programs()?, &paths))
    };
    run().unwrap_or_else(|error: String| Outcome::broken(&error))
}

fn modules(root: &Path) -> Result<PathBuf, String> {
    let dirs = ["benches/large", "tests/integrations/export", "tests/integrations/gateway", "tests/compat"]
        .map(|dir| root.join(dir));
    std::env::join_paths(dirs).map(PathBuf::from).map_err(|error| error.to_string())
}

fn install_faketime() -> Result<(), String> {
    tools::debian_packages(&[("faketime", "faketime")], "faketime")
}
