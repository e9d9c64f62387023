//! The tests in `tests/outbox`, which run the Go and Java outboxes against PostgreSQL.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::clients::Language;
use crate::part::{self, Outcome};
use crate::tools;

/// What the Java service and relay need besides the library.
const JARS: [&str; 2] = ["org.postgresql:postgresql:42.7.13", "com.zaxxer:HikariCP:5.1.0"];
const COPY_JAR: &str = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy";

/// Runs the tests. It builds in `clients/java`, so it must not run beside the part `java`.
pub(crate) fn test(root: &Path) -> Outcome {
    let tests = || {
        let path = format!("{}:{}", tools::tests()?.display(), std::env::var("PATH").unwrap_or_default());
        let mut go = Command::new("go");
        go.args(["test", "-v", "-count=1", "-parallel=4", "-timeout=15m", "."]);
        go.current_dir(root.join("tests/outbox")).env("PATH", path).env_remove("MUNIMENTD");
        go.env("MUNIMENT_POSTGRES_BIN", postgres()?).env("MUNIMENT_CLASSPATH", classpath(root)?);
        Ok(part::go_test(&mut go))
    };
    tests().unwrap_or_else(|error: String| Outcome::broken(&error))
}

/// Returns the directory of PostgreSQL's programs, and installs them if they are missing.
pub(crate) fn postgres() -> Result<PathBuf, String> {
    let find = || {
        let versions = std::fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
        versions.map(|version| version.path().join("bin")).filter(|bin| bin.join("initdb").exists()).max()
    };
    if find().is_none() {
        tools::apt_install(&["postgresql"], "PostgreSQL")?;
    }
    find().ok_or_else(|| "/usr/lib/postgresql has no server: install the package postgresql".to_owned())
}

/// Builds the Java library. The benchmark's build collects it with its dependencies.
fn classpath(root: &Path) -> Result<String, String> {
    tools::java()?;
    let (java, jars) = (Language::Java.library(root), root.join("target/outbox-jars"));
    let mut maven = tools::maven();
    maven.args(["--quiet", "-DskipTests", "--projects=benchmark", "--also-make", "package"]);
    part::succeed(maven.current_dir(&java))?;
    for jar in JARS {
        let mut maven = tools::maven();
        maven.args(["--quiet", COPY_JAR, "-Dmdep.stripVersion", "-Dmdep.overWriteReleases"]);
        maven.arg(format!("-Dartifact={jar}")).arg(format!("-DoutputDirectory={}", jars.display()));
        part::succeed(maven.current_dir(root))?;
    }
    Ok(format!("{}/*:{}/*", java.join("benchmark/target/lib").display(), jars.display()))
}
