//! The tests of the Go and Java client libraries.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::part::{self, Outcome};
use crate::{codegen, tools, verifier};

/// A language that has a client library and an example.
#[derive(Clone, Copy)]
pub(crate) enum Language {
    Go,
    Java,
}

impl Language {
    pub(crate) const ALL: [Self; 2] = [Self::Go, Self::Java];

    /// Its directory's name in `clients` and in `examples`.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Go => "go",
            Self::Java => "java",
        }
    }

    /// Its library in a checkout or an unpacked archive.
    pub(crate) fn library(self, root: &Path) -> PathBuf {
        root.join("clients").join(self.name())
    }
}

/// The generated code is current, and the tests of the library and its examples pass.
pub(crate) fn go(root: &Path) -> Outcome {
    let tests = || {
        let mut go = test_command(root, Language::Go, Command::new("go"))?;
        go.args(["test", "-v", "-count=1", "-timeout=15m", "./..."]);
        let library = part::go_test(go.env("MUNIMENT_GRPCURL", codegen::go_tools(root)?.join("grpcurl")));
        Ok(library.and(part::go_test(go.current_dir(root.join("examples/go")))))
    };
    codegen::check_go(root).and(tests().unwrap_or_else(|error: String| Outcome::broken(&error)))
}

/// The library's tests pass, and javac has no warning.
pub(crate) fn java(root: &Path) -> Outcome {
    let tests = || {
        tools::java()?;
        let mut maven = test_command(root, Language::Java, tools::maven())?;
        let reports = ["verifier", "client", "tests"]
            .map(|module| Language::Java.library(root).join(module).join("target/surefire-reports"));
        Ok(part::surefire(maven.arg("verify"), &reports))
    };
    tests().unwrap_or_else(|error: String| Outcome::broken(&error))
}

/// Fills the caches of Go and Maven, so that their parts only have to run.
pub(crate) fn compile_ahead(root: &Path) -> Outcome {
    let mut go = Command::new("go");
    go.args(["test", "-run=^$", "-exec=true", "./..."]).current_dir(Language::Go.library(root));
    let mut maven = tools::maven();
    maven.args(["--quiet", "-DskipTests", "verify"]).current_dir(Language::Java.library(root));
    match codegen::go_tools(root) {
        Ok(_) => part::check(&mut go).and(part::check(&mut maven)),
        Err(error) => Outcome::broken(&error),
    }
}

/// Gives a test runner the programs and the mutated receipts.
fn test_command(root: &Path, language: Language, command: Command) -> Result<Command, String> {
    let mut command = with_programs(root, language, command)?;
    command.env("MUNIMENT_CASES", verifier::mutated_receipts(root)?);
    Ok(command)
}

/// Gives a test runner the library's directory and the programs.
pub(crate) fn with_programs(
    root: &Path,
    language: Language,
    mut command: Command,
) -> Result<Command, String> {
    let mut path: OsString = tools::tests()?.into();
    path.push(":");
    path.push(std::env::var_os("PATH").unwrap_or_default());
    command.current_dir(language.library(root)).env("PATH", path).env_remove("MUNIMENTD");
    Ok(command)
}
