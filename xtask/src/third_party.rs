//! The SBOM and the licence notices of the archive and the image. `xtask/third_party.py` writes them.

use std::path::{Path, PathBuf};

use crate::version::VERSION;
use crate::{part, tools};

/// The Python package that writes and validates CycloneDX, and a module of it.
pub(crate) const CYCLONEDX: (&str, &str) = ("cyclonedx-python-lib[json-validation]==11.14.0", "cyclonedx");

/// Writes them into the directory `out`, for release programs and the files copied from this machine.
pub(crate) fn write(out: &Path, system_files: &[PathBuf]) -> Result<(), String> {
    let root = tools::root();
    let mut python = tools::like_cargo(tools::python(&root, &[CYCLONEDX])?);
    python.arg("-B").arg(root.join("xtask/third_party.py"));
    python.args(["--version", VERSION, "--licence", env!("CARGO_PKG_LICENSE")]);
    part::succeed(python.args(["--features", tools::RELEASE_FEATURES]).arg(out).args(system_files))
}
