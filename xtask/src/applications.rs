//! The packaged Java libraries in Spring Boot applications. The tests are in `tests/packaging`.

use std::path::{Path, PathBuf};

use crate::clients::Language;
use crate::part::Outcome;
use crate::{dist, files, outbox, packaging, python, tools};

/// Tests the jars' contents, and the shipped example.
pub(crate) fn usual(unpacked_archive: &Path) -> Result<Outcome, String> {
    let paths = [
        ("MUNIMENT_PACKAGE", unpacked_archive.to_path_buf()),
        ("MUNIMENT_POSTGRES_BIN", outbox::postgres()?),
    ];
    let tests = ["test_applications.Jars", "test_applications.Usual"];
    Ok(python::unittest("python3", &[packaging::FOLDER], &tests, &tools::tests()?, &paths))
}

/// Tests other combinations of Java, Spring Boot and gRPC.
pub(crate) fn others(root: &Path) -> Outcome {
    let check = || {
        let package = files::Scratch::new("package")?;
        dist::stage_library(Language::Java, package.path())?;
        let mut paths = vec![
            ("MUNIMENT_PACKAGE", package.path().to_path_buf()),
            ("MUNIMENT_POSTGRES_BIN", outbox::postgres()?),
        ];
        let runtime = if let Some(java) = java_11(root)? {
            paths.push(("MUNIMENT_JAVA_11", java));
            Outcome::default()
        } else {
            Outcome::skipped(&"running on Java 11, which needs micromamba; the installed Java runs instead")
        };
        let tests = ["test_applications.Others"];
        Ok(runtime.and(python::unittest("python3", &[packaging::FOLDER], &tests, &tools::tests()?, &paths)))
    };
    check().unwrap_or_else(|error: String| Outcome::broken(&error))
}

/// conda-forge's Java 11, installed once into `target/java-11`. `None` without micromamba.
fn java_11(root: &Path) -> Result<Option<PathBuf>, String> {
    // Its dependencies are for fonts, sound and windows, apart from zlib.
    let prefix = tools::conda(root, "java-11", &["--no-deps", "openjdk=11", "libzlib"])?;
    Ok(prefix.map(|prefix| prefix.join("bin/java")))
}
