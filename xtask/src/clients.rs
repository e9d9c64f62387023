//! The tests of the Go and Java client libraries.

use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::part::{self, Outcome};
use crate::{codegen, files, tools, verifier};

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

/// The Java modules that have tests.
const JAVA_TESTS: [&str; 3] = ["tests", "client", "verifier"];
/// The Maven goal that writes a module's dependencies to a file, in the form of a class path.
const WRITE_CLASS_PATH: &str = "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:build-classpath";
/// The packages of the Go library and its examples, as seen from `examples/go`.
const GO_PACKAGES: [&str; 2] = ["muniment.example/muniment/...", "./..."];

/// The tests of the library and its examples pass.
pub(crate) fn go(root: &Path) -> Outcome {
    let tests = || {
        let mut go = go_test(&root.join("examples/go"), &tools::tests()?);
        go.env("MUNIMENT_CASES", verifier::mutated_receipts(root)?);
        go.env("MUNIMENT_GRPCURL", codegen::go_tools(root)?.join("grpcurl"));
        Ok(part::go_test(go.args(GO_PACKAGES)))
    };
    tests().unwrap_or_else(|error: String| Outcome::broken(&error))
}

/// The library's tests pass. The modules take turns, because each keeps every core busy.
pub(crate) fn java(root: &Path) -> Outcome {
    let tests = || {
        java_build(root)?;
        let cases = verifier::mutated_receipts(root)?;

        let mut outcome = Outcome::default();
        for module in JAVA_TESTS {
            let (mut command, reports) = junit(root, module, &cases)?;
            outcome = outcome.and(part::surefire(&mut command, &[reports]));
        }
        Ok(outcome)
    };
    tests().unwrap_or_else(|error: String| Outcome::broken(&error))
}

/// Returns the command that runs a Java module's compiled tests, and the directory of its report.
fn junit(root: &Path, module: &str, cases: &Path) -> Result<(Command, PathBuf), String> {
    let dir = Language::Java.library(root).join(module);
    let reports = dir.join("target/test-reports");
    let class_path = format!("target/test-classes:target/classes:{}", java_dependencies(root, module)?);
    let mut java = with_programs("java", &tools::tests()?);
    java.current_dir(dir).env("MUNIMENT_CASES", cases);
    java.args(["@../tests/jvm.options", "-cp"]).arg(class_path);
    java.args(["org.junit.platform.console.ConsoleLauncher", "execute", "--fail-if-no-tests"]);
    java.args(["--scan-classpath=target/test-classes", "--disable-banner", "--disable-ansi-colors"]);
    java.arg("--reports-dir").arg(&reports);
    Ok((java, reports))
}

/// Builds all that the Java parts need, and fills Go's cache.
pub(crate) fn compile_ahead(root: &Path) -> Outcome {
    // This compiles the tests without linking them. Go does not keep linked tests.
    let mut go = Command::new("go");
    go.args(["list", "-export", "-test", "-f={{/* no output */}}"]).args(GO_PACKAGES);
    let go = part::check(go.current_dir(root.join("examples/go")));
    let others = [codegen::go_tools(root).map(drop), java_build(root)];
    let others = others.map(|built| built.map_or_else(|error| Outcome::broken(&error), |()| Outcome::PASSED));
    others.into_iter().fold(go, Outcome::and)
}

/// Builds `clients/java` with its tests, if its sources have changed.
///
/// Each module then has its classes, its jar and the file `classpath` in its `target`. The benchmark also has
/// its dependencies in `target/lib`.
pub(crate) fn java_build(root: &Path) -> Result<(), String> {
    tools::java()?;

    let mut git = Command::new("git");
    git.args(["ls-files", "-z", "--cached", "--others", "--exclude-standard", "clients/java", "proto"]);
    let listed = part::output(git.current_dir(root))?;
    let paths = listed.split_terminator('\0').map(|path| root.join(path));
    let sources: Vec<PathBuf> = paths.filter(|path| path.is_file()).collect();

    verifier::make_once(&Language::Java.library(root).join("target"), &sources, || run_maven(root))
}

pub(crate) fn run_maven(root: &Path) -> Result<(), String> {
    let mut maven = tools::maven();
    maven.args(["--quiet", "-DskipTests", "package", WRITE_CLASS_PATH, "-Dmdep.outputFile=target/classpath"]);
    part::succeed(maven.current_dir(Language::Java.library(root)))
}

/// The class path of a built Java module's dependencies, including those of its tests.
pub(crate) fn java_dependencies(root: &Path, module: &str) -> Result<String, String> {
    let file = Language::Java.library(root).join(module).join("target/classpath");
    fs::read_to_string(&file).map_err(files::at(&file))
}

/// Returns `go test` in a directory, with the programs and without a list of packages.
pub(crate) fn go_test(dir: &Path, programs: &Path) -> Command {
    let mut go = with_programs("go", programs);
    // The part `scripts` runs go vet. Most packages wait rather than compute, so four run at a time.
    go.args(["test", "-v", "-count=1", "-timeout=15m", "-vet=off", "-p=4"]).current_dir(dir);
    go
}

/// A test runner that finds the programs on its path.
pub(crate) fn with_programs(runner: &str, programs: &Path) -> Command {
    let mut path = OsString::from(programs);
    path.push(":");
    path.push(std::env::var_os("PATH").unwrap_or_default());

    let mut command = Command::new(runner);
    command.env("PATH", path).env_remove("MUNIMENTD");
    command
}
