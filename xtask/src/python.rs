//! Starts the tests and benchmarks that are written in Python.
//!
//! They import each other by bare module names. Each gets `tests/support` and the folders that it needs in
//! `PYTHONPATH`, so no module changes `sys.path`.

use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};

use crate::part::{self, Outcome};
use crate::tools;

/// The modules that all groups share.
const SUPPORT: &str = "tests/support";

/// Runs unittest modules, and prints their counts.
pub(crate) const RUNNER: &str = "tests/support/run.py";

/// The `PYTHONPATH` with the shared modules and those of `folders`, which are relative to the project's root.
pub(crate) fn module_path(folders: &[&str]) -> OsString {
    let root = tools::root();
    let mut path = root.join(SUPPORT).into_os_string();

    for folder in folders {
        path.push(":");
        path.push(root.join(folder));
    }

    path
}

/// Runs test modules of `folders`, with `programs` as the current programs and more `paths` in their
/// environment.
pub(crate) fn unittest(
    interpreter: impl AsRef<OsStr>,
    folders: &[&str],
    modules: &[&str],
    programs: &Path,
    paths: &[(&str, PathBuf)],
) -> Outcome {
    let mut python = tools::like_cargo(interpreter);
    python.arg("-B").arg(tools::root().join(RUNNER)).args(modules);
    python.env("PYTHONPATH", module_path(folders));
    python.env("MUNIMENT_PROGRAMS", programs).envs(paths.iter().cloned());

    part::own_test(&mut python, "python: ")
}
