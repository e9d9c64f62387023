//! The parts that test the release archive and the generated overlay. Their tests are in `tests/packaging`.

use std::path::Path;
use std::process::Command;

use crate::clients::Language;
use crate::part::{self, Outcome};
use crate::{applications, compat, dist, example, files, python, tools};

pub(crate) const FOLDER: &str = "tests/packaging";

/// The contents of an archive with the long profile's programs, and its examples built against its libraries.
pub(crate) fn archive(root: &Path) -> Outcome {
    let check = || {
        let archive = dist::pack(&tools::long_programs()?, &root.join("target/dist-debug"))?;
        let unpacked = files::Scratch::new("archive")?;
        let mut tar = Command::new("tar");
        part::succeed(tar.args(["--strip-components=1", "-xf"]).arg(&archive).current_dir(unpacked.path()))?;

        let examples = Language::ALL.map(|language| {
            example::run_from(language, unpacked.path(), &unpacked.path().join("bin"))
                .map_or_else(|error| Outcome::broken(&error), |()| Outcome::PASSED)
        });

        let paths = [("MUNIMENT_ARCHIVE", archive)];
        let contents =
            python::unittest("python3", &[FOLDER], &["test_package.Archive"], &tools::tests()?, &paths);
        Ok(examples.into_iter().fold(contents, Outcome::and).and(applications::usual(unpacked.path())?))
    };
    check().unwrap_or_else(|error: String| Outcome::broken(&error))
}

/// Tests installing from the release archive and with `cargo install`.
pub(crate) fn package(_: &Path) -> Outcome {
    let check = || {
        let paths = [("MUNIMENT_ARCHIVE", dist::build()?)];
        Ok(python::unittest("python3", &[FOLDER], &["test_package"], &tools::tests()?, &paths))
    };
    check().unwrap_or_else(|error: String| Outcome::broken(&error))
}

/// The options of `setup deploy` for Kubernetes. The tests begin with the directory of a stored release.
pub(crate) fn overlay(_: &Path) -> Outcome {
    let folders = [FOLDER, compat::FOLDER];
    let check = || Ok(python::unittest("python3", &folders, &["test_overlay"], &tools::tests()?, &[]));
    check().unwrap_or_else(|error: String| Outcome::broken(&error))
}
