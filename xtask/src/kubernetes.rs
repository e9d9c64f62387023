//! Tests the deployment files on a real Kubernetes and a real systemd, each in its own local namespaces.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::image::{self, Build};
use crate::part::{self, Outcome};
use crate::{packaging, python, tools};

/// The exit code of `can-run.sh` if the lab cannot run on this machine.
const CANNOT_RUN: i32 = 3;

const SCRIPTS: &str = "tests/packaging/kubernetes";

/// Where the lab lives. Its programs stay there for the next run.
const LAB: &str = "target/kubernetes";

/// The part's outcome if the lab cannot run here, or `None` if it can.
fn obstacle(tests: &Path) -> Option<Outcome> {
    match Command::new(tests.join("lab/can-run.sh")).output() {
        Ok(output) if output.status.success() => None,
        Ok(output) if output.status.code() == Some(CANNOT_RUN) => {
            Some(Outcome::skipped(&String::from_utf8_lossy(&output.stdout).trim_end()))
        }
        Ok(output) => Some(Outcome::broken(&String::from_utf8_lossy(&output.stderr))),
        Err(error) => Some(Outcome::broken(&format!("can-run.sh can't be run: {error}"))),
    }
}

/// Installs what [`manifests`] needs.
pub(crate) fn prepare(root: &Path) -> Outcome {
    let tests = root.join(SCRIPTS);
    let prepare = |name| part::check(script(root, name).arg("--prepare"));
    obstacle(&tests).unwrap_or_else(|| prepare("lab/up.sh").and(prepare("manifests.sh")))
}

/// Checks the image and the manifests without a cluster, and runs a member under systemd.
pub(crate) fn manifests(root: &Path) -> Outcome {
    with_image(root, |archive, programs| {
        if let Err(error) = tools::restic().and_then(|()| crate::explorer::oauth2_proxy(root)) {
            return Outcome::broken(&error);
        }

        let mut contents = Command::new("python3");
        contents.arg("-B").arg(root.join(python::RUNNER)).arg("test_image");
        contents.env("PYTHONPATH", python::module_path(&[packaging::FOLDER]));
        is_reproducible(archive)
            .and(part::own_test(contents.env("MUNIMENT_IMAGE", archive), "python: "))
            .and(part::own_test(&mut script(root, "manifests.sh"), "manifests: "))
            .and(part::own_test(script(root, "systemd.sh").arg(programs), "systemd: "))
    })
}

/// Runs members from the committed manifests and guides.
pub(crate) fn run(root: &Path) -> Outcome {
    with_image(root, |archive, programs| {
        part::own_test(script(root, "test.sh").args([archive, programs]), "kubernetes: ")
    })
}

/// Runs a test with the image's archive and the programs' directory, if the lab can run here.
fn with_image(root: &Path, test: impl FnOnce(&Path, &Path) -> Outcome) -> Outcome {
    let run = || Ok(test(&image::build(Build::Debug)?, &tools::long_programs()?));
    obstacle(&root.join(SCRIPTS))
        .unwrap_or_else(|| run().unwrap_or_else(|error: String| Outcome::broken(&error)))
}

fn script(root: &Path, name: &str) -> Command {
    let mut script = Command::new(root.join(SCRIPTS).join(name));
    script.env("LAB", root.join(LAB));
    script
}

/// Deploys three bureaus with all extras, by the commands of `docs/operate/setup.md`.
pub(crate) fn deploy(root: &Path) -> Outcome {
    let tests = root.join(SCRIPTS);
    let command = || {
        tools::storage(root)?;
        crate::explorer::login(root)?;
        let mut script = Command::new(tests.join("deploy.sh"));
        script.arg(image::build(Build::Debug)?).arg(tools::long_programs()?).env("LAB", root.join(LAB));
        Ok(part::own_test(&mut script, "deploy: "))
    };
    obstacle(&tests).unwrap_or_else(|| command().unwrap_or_else(|error: String| Outcome::broken(&error)))
}

/// Whether the same programs make the same image again, byte for byte.
fn is_reproducible(archive: &Path) -> Outcome {
    let read = || fs::read(archive).map_err(|error| format!("{}: {error}", archive.display()));
    let images = read().and_then(|first| image::build(Build::Debug).and_then(|_| Ok((first, read()?))));
    match images {
        Ok((first, second)) if first == second => Outcome::PASSED,
        Ok(_) => Outcome::broken(&"two builds of the same programs made different images"),
        Err(error) => Outcome::broken(&error),
    }
}
