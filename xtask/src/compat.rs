//! The parts that hold the current build to earlier releases. Their tests are in `tests/compat`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::clients::Language;
use crate::part::{self, Outcome};
use crate::{dist, example, files, format_8001, release, tools};

/// The newest of `tests/compat/releases`.
const LAST_RELEASE: &str = "fb80b9a";

/// Stored files, interfaces and client programs of every release; files of format 8001.
pub(crate) fn released(root: &Path) -> Outcome {
    python(root, &["test_released", "test_format_8001"], "MUNIMENT_PROGRAMS", tools::tests())
}

/// The contents of an archive with unoptimised programs, and its examples built against its libraries.
pub(crate) fn archive(root: &Path) -> Outcome {
    let check = || {
        let (archive, unpacked) =
            (dist::pack(&tools::tests()?, &root.join("target/dist-debug"))?, files::Scratch::new("archive")?);
        let mut tar = Command::new("tar");
        part::succeed(tar.args(["--strip-components=1", "-xf"]).arg(&archive).current_dir(unpacked.path()))?;
        let examples = Language::ALL.map(|language| {
            example::run_from(language, unpacked.path(), &unpacked.path().join("bin"))
                .map_or_else(|error| Outcome::broken(&error), |()| Outcome::PASSED)
        });
        let contents = python(root, &["test_package.Archive"], "MUNIMENT_ARCHIVE", Ok(archive));
        Ok(examples.into_iter().fold(contents, Outcome::and))
    };
    check().unwrap_or_else(|error: String| Outcome::broken(&error))
}

/// A rolling upgrade from the last release.
pub(crate) fn upgrade(root: &Path) -> Outcome {
    python(root, &["test_upgrade"], "MUNIMENT_RELEASED", release::programs(LAST_RELEASE))
}

/// The reader of format 8001.
pub(crate) fn format_8001(root: &Path) -> Outcome {
    let programs = format_8001::export().and_then(|_| release::programs(format_8001::COMMIT));
    python(root, &["test_export_8001"], "MUNIMENT_RELEASED", programs)
}

/// Both ways to install.
pub(crate) fn package(root: &Path) -> Outcome {
    python(root, &["test_package"], "MUNIMENT_ARCHIVE", dist::build())
}

/// Runs test modules, which find the current programs and one more path in their environment.
fn python(root: &Path, modules: &[&str], variable: &str, path: Result<PathBuf, String>) -> Outcome {
    match path.and_then(|path| Ok((path, tools::programs()?))) {
        Ok((path, programs)) => {
            let mut python = tools::like_cargo("python3");
            python.arg("-B").arg(root.join("tests/compat/run.py")).args(modules);
            part::own_test(python.env("MUNIMENT_PROGRAMS", programs).env(variable, path), "python: ")
        }
        Err(error) => Outcome::broken(&error),
    }
}

/// The schema's style, and that it breaks no release's.
pub(crate) fn proto(root: &Path) -> Outcome {
    let check = || {
        let buf = tools::python_tool(root, "buf")?;
        let mut outcome = part::check(Command::new(&buf).arg("lint").current_dir(root));
        let releases = root.join("tests/compat/releases");
        for release in fs::read_dir(&releases).map_err(files::at(&releases))? {
            let schema = release.map_err(files::at(&releases))?.path().join("schema.binpb");
            let mut breaking = Command::new(&buf);
            outcome = outcome
                .and(part::check(breaking.args(["breaking", "--against"]).arg(schema).current_dir(root)));
        }
        Ok(outcome)
    };
    check().unwrap_or_else(|error: String| Outcome::broken(&error))
}
