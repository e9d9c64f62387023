//! The packaged Java libraries in Spring Boot applications. The tests are in `tests/packaging`.

use std::path::Path;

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

/// Tests other combinations of Spring Boot and gRPC.
pub(crate) fn others(_: &Path) -> Outcome {
    let check = || {
        let package = files::Scratch::new("package")?;
        dist::stage_library(Language::Java, package.path())?;
        let paths = [
            ("MUNIMENT_PACKAGE", package.path().to_path_buf()),
            ("MUNIMENT_POSTGRES_BIN", outbox::postgres()?),
        ];
        let tests = ["test_applications.Others"];
        Ok(python::unittest("python3", &[packaging::FOLDER], &tests, &tools::tests()?, &paths))
    };
    check().unwrap_or_else(|error: String| Outcome::broken(&error))
}
