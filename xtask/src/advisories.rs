//! Published vulnerabilities of the dependencies. The tools query their databases on the internet.

use std::path::Path;
use std::process::Command;

use crate::clients::Language;
use crate::part::{self, Outcome};
use crate::tools;

/// Checks Rust, Go, npm and Java, even if one of them fails.
pub(crate) fn check(root: &Path) -> Outcome {
    let mut npm = Command::new("npm");
    npm.args(["audit", "--package-lock-only", "--omit=dev"]).current_dir(root.join("explorer"));
    let others = [rust(root), go(root), java(root)];
    let others = others.map(|checked| checked.unwrap_or_else(|error| Outcome::broken(&error)));
    others.into_iter().fold(part::check(&mut npm), Outcome::and)
}

fn rust(root: &Path) -> Result<Outcome, String> {
    let mut deny = tools::like_cargo(tools::python_tool(root, "cargo-deny")?);
    // sled depends on unmaintained crates. That alone is not a vulnerability.
    let options = ["--locked", "--all-features", "check", "--warn=unmaintained", "advisories"];
    Ok(part::check(deny.args(options)))
}

fn go(root: &Path) -> Result<Outcome, String> {
    let mut govulncheck = Command::new(tools::go_tool(root, "golang.org/x/vuln/cmd/govulncheck", "v1.11.0")?);
    Ok(part::check(govulncheck.arg("./...").current_dir(Language::Go.library(root))))
}

/// Maven resolves the dependencies, since the scanner would look for our own modules in a public repository.
fn java(root: &Path) -> Result<Outcome, String> {
    let library = Language::Java.library(root);
    let mut maven = tools::maven();
    maven.args([
        "--quiet",
        "-DskipTests",
        "package",
        "org.cyclonedx:cyclonedx-maven-plugin:2.9.3:makeAggregateBom",
    ]);
    part::succeed(maven.current_dir(&library))?;
    let scanner = tools::go_tool(root, "github.com/google/osv-scanner/v2/cmd/osv-scanner", "v2.7.1")?;
    let arguments = ["scan", "source", "--lockfile", "target/bom.json"];
    Ok(part::check(Command::new(scanner).args(arguments).current_dir(library)))
}
