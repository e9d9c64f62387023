//! The parts that test this build's compatibility with earlier releases. Their tests are in `tests/compat`.

use std::path::Path;
use std::process::Command;

use crate::part::{self, Outcome};
use crate::{clients, format_8001, outbox, python, release, tools};

/// The commit of the only release whose programs run beside the current ones.
pub(crate) const PREVIOUS_RELEASE: &str = "6a6bd52b";

pub(crate) const FOLDER: &str = "tests/compat";

/// The Python package that reads released manifests, and its module.
pub(crate) const YAML: (&str, &str) = ("PyYAML==6.0.5", "yaml");

/// Every release's stored ledger opens, and the changelog has every intended break. This needs only the two
/// programs, and Python's standard library.
pub(crate) fn stored(_: &Path) -> Outcome {
    let modules = ["test_stored_ledgers", "test_breaks"];
    let check = || Ok(python::unittest("python3", &[FOLDER], &modules, &tools::programs()?, &[]));
    check().unwrap_or_else(|error: String| Outcome::broken(&error))
}

/// Every release's stored files, and the previous one's interfaces, manifests and Rust program.
pub(crate) fn released(root: &Path) -> Outcome {
    let modules = [
        "test_released",
        "test_respelled",
        "test_copies",
        "test_bridges",
        "test_manifests",
        "test_deployment",
        "test_founders",
        "test_followers",
        "test_retention",
        "test_unfinished_work",
        "test_format_8001",
        "test_evidence",
        "test_taken_numbers",
        "test_recovered_terms",
    ];
    let check =
        || Ok(python::unittest(tools::python(root, &[YAML])?, &[FOLDER], &modules, &tools::tests()?, &[]));
    check().unwrap_or_else(|error: String| Outcome::broken(&error))
}

/// Go and Java programs of the previous release, which also relay the stored outboxes.
pub(crate) fn libraries(root: &Path) -> Outcome {
    let check = || {
        clients::java_build(root)?;
        outbox::debian_programs()?;

        // The module `tests` depends on the libraries, the databases' drivers and Spring Boot.
        let paths = [
            ("MUNIMENT_CLASSPATH", clients::java_dependencies(root, "tests")?.into()),
            ("MUNIMENT_POSTGRES_BIN", outbox::postgres()?),
        ];
        Ok(python::unittest("python3", &[FOLDER], &["test_libraries"], &tools::long_programs()?, &paths))
    };
    check().unwrap_or_else(|error: String| Outcome::broken(&error))
}

/// A rolling upgrade from the previous release, and leader changes between its members and current ones.
pub(crate) fn upgrade(_: &Path) -> Outcome {
    let check = || {
        let paths = [("MUNIMENT_RELEASED", release::programs(PREVIOUS_RELEASE)?)];
        Ok(python::unittest("python3", &[FOLDER], &["test_upgrade"], &tools::long_programs()?, &paths))
    };
    check().unwrap_or_else(|error: String| Outcome::broken(&error))
}

/// So many processes on one machine need a release build.
pub(crate) fn large_ledger(_: &Path) -> Outcome {
    let modules = ["test_large_ledger"];
    let check = || Ok(python::unittest("python3", &[FOLDER], &modules, &tools::release_programs()?, &[]));
    check().unwrap_or_else(|error: String| Outcome::broken(&error))
}

pub(crate) fn format_8001(_: &Path) -> Outcome {
    let check = || {
        format_8001::export()?;
        let paths = [("MUNIMENT_RELEASED", release::programs(format_8001::COMMIT)?)];
        Ok(python::unittest("python3", &[FOLDER], &["test_export_8001"], &tools::tests()?, &paths))
    };
    check().unwrap_or_else(|error: String| Outcome::broken(&error))
}

/// Lints the schema, and checks that it is compatible with the previous release's.
pub(crate) fn proto(root: &Path) -> Outcome {
    let check = || {
        let buf = tools::python_tool(root, "buf")?;
        let linted = part::check(Command::new(&buf).arg("lint").current_dir(root));

        let schema = root.join("tests/compat/releases").join(PREVIOUS_RELEASE).join("schema.binpb");
        let mut breaking = Command::new(&buf);
        Ok(linted.and(part::check(breaking.args(["breaking", "--against"]).arg(schema).current_dir(root))))
    };
    check().unwrap_or_else(|error: String| Outcome::broken(&error))
}
