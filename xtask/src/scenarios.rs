//! The scenarios and measurements in `tests/integrations/retries`, which drive the Rust, Go and Java
//! libraries alike.

use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Command;

use crate::clients::Language;
use crate::part::{self, Outcome};
use crate::{files, python, tools};

pub(crate) const RUST_DRIVER: &str = "client_driver";

/// Plays every scenario.
pub(crate) fn test(root: &Path) -> Outcome {
    play(root)
        .map_or_else(|error| Outcome::broken(&error), |mut play| part::own_test(&mut play, "scenarios: "))
}

/// The command that plays scenarios, with the programs of the tests.
pub(crate) fn play(root: &Path) -> Result<Command, String> {
    haproxy()?;
    script(root, "play.py", &tools::long_programs()?)
}

/// The command that measures streams at a distance and failover, with release programs.
pub(crate) fn measure(root: &Path) -> Result<Command, String> {
    script(root, "measure.py", &tools::release_build(&["--bins", &format!("--example={RUST_DRIVER}")])?)
}

/// Installs HAProxy if it is missing.
pub(crate) fn haproxy() -> Result<(), String> {
    tools::debian_packages(&[("/usr/sbin/haproxy", "haproxy")], "HAProxy")
}

/// Builds the Go and Java drivers, and returns a script's command. The Rust driver is among the `programs`.
fn script(root: &Path, name: &str, programs: &Path) -> Result<Command, String> {
    let (drivers, java) = (root.join("target/drivers"), Language::Java.library(root));
    files::empty_dir(&drivers)?;
    let mut go = Command::new("go");
    go.args(["build", "-o"]).arg(drivers.join("go")).arg("./internal/driver");
    part::succeed(go.current_dir(Language::Go.library(root)))?;
    crate::clients::java_build(root)?;
    for (built, link) in [
        (programs.join("examples").join(RUST_DRIVER), "rust"),
        (java.join("benchmark/target/benchmark.jar"), "java.jar"),
    ] {
        symlink(built, drivers.join(link)).map_err(files::at(&drivers))?;
    }
    let mut python = Command::new("python3");
    python.arg("-B").arg(root.join("tests/integrations/retries").join(name));
    python.env("PYTHONPATH", python::module_path(&[]));
    python.arg("--programs").arg(programs).arg("--drivers").arg(drivers);
    Ok(python)
}
