//! The programs that generate loads with each client library.

use std::ffi::OsString;
use std::path::Path;
use std::process::Command;

use crate::clients::Language;
use crate::{part, tools};

/// What cargo must build for the benchmarks.
pub(super) const TARGETS: [&str; 2] = ["--bins", "--example=client_bench"];
/// The JVM otherwise sizes its heap by the machine's memory, and keeps whatever it has once touched.
const JAVA_HEAP: &str = "-Xmx256m";

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Library {
    Go,
    Rust,
    Java,
}

impl Library {
    pub(super) const ALL: [Self; 3] = [Self::Go, Self::Rust, Self::Java];

    /// Builds the program in `dir`, and returns its command. That of Rust is built with `programs`.
    pub(super) fn build(self, programs: &Path, dir: &Path) -> Result<Vec<OsString>, String> {
        let root = tools::root();
        match self {
            Self::Rust => Ok(vec![programs.join("examples/client_bench").into()]),
            Self::Go => {
                let mut go = Command::new("go");
                go.args(["build", "-o"]).arg(dir.join("go")).arg("./internal/bench");
                part::succeed(go.current_dir(Language::Go.library(&root)))?;
                Ok(vec![dir.join("go").into()])
            }
            Self::Java => {
                tools::java()?;
                let java = Language::Java.library(&root);
                part::succeed(tools::maven().args(["--quiet", "-DskipTests", "package"]).current_dir(&java))?;
                let jar = java.join("benchmark/target/benchmark.jar");
                Ok(vec!["java".into(), JAVA_HEAP.into(), "-jar".into(), jar.into()])
            }
        }
    }

    /// The seconds until a load is steady. The JVM's compiler shares the cores with the members.
    pub(super) const fn warm_up(self) -> &'static str {
        match self {
            Self::Go | Self::Rust => "2",
            Self::Java => "70",
        }
    }
}
