//! Formatters, linters and type checkers. Every file is checked, except those in `xtask/unlinted.txt`.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs;
use std::path::Path;
use std::process::Command;

use crate::part::{self, Outcome};
use crate::{analytics, fuzz, third_party, tools};

/// Files that are older than their language's linter.
const UNLINTED: &str = include_str!("../unlinted.txt");

/// rustfmt, also outside the workspace: on the fuzz targets, and on files for an earlier commit.
pub(crate) fn format(root: &Path) -> Outcome {
    let mut apart = Command::new("rustfmt");
    apart.args(["--check", "--edition=2024", "xtask/format-8001/main.rs", "xtask/format-8001/offline.rs"]);
    apart.args(fuzz::TARGETS.map(|name| format!("fuzz/targets/{name}.rs")));
    part::check(&mut tools::cargo(&["fmt", "--all", "--check"])).and(part::check(apart.current_dir(root)))
}

/// Clippy, also on the fuzz target that only a feature includes.
pub(crate) fn rust(_: &Path) -> Outcome {
    let mut clippy =
        tools::cargo(&["clippy", "--workspace", "--all-targets", "--features=muniment-fuzz/export"]);
    part::check(clippy.args(["--quiet", "--", "-D", "warnings"]))
}

/// Rustdoc checks whole crates, so its warnings are sorted by file afterwards.
pub(crate) fn rustdoc(_: &Path) -> Outcome {
    let options = ["--no-deps", "--document-private-items", "--quiet", "--message-format=short"];
    let output = match tools::cargo(&["doc", "--workspace"]).args(options).output() {
        Ok(output) => output,
        Err(error) => return Outcome::broken(&format!("cargo doc can't be run: {error}")),
    };
    let text = String::from_utf8_lossy(&output.stderr);
    let is_linted = |line: &&str| line.split_once(':').is_none_or(|(path, _)| !is_unlinted(path));
    let warnings: Vec<&str> = text.lines().filter(is_linted).collect();
    if output.status.success() && warnings.is_empty() {
        Outcome::PASSED
    } else {
        Outcome::broken(&warnings.join("\n"))
    }
}

/// Licences, bans and sources of every dependency.
pub(crate) fn licences(root: &Path) -> Outcome {
    let fetched = part::succeed(&mut tools::cargo(&["fetch", "--locked", "--quiet"]));
    match fetched.and_then(|()| tools::python_tool(root, "cargo-deny")) {
        Ok(program) => {
            let arguments = ["--offline", "check", "--hide-inclusion-graph", "licenses", "bans", "sources"];
            part::check(Command::new(program).args(arguments).current_dir(root))
        }
        Err(error) => Outcome::broken(&error),
    }
}

/// Runs actionlint, which also passes the workflows' commands to shellcheck.
pub(crate) fn workflows(root: &Path) -> Outcome {
    let check = || {
        let mut actionlint =
            Command::new(tools::go_tool(root, "github.com/rhysd/actionlint/cmd/actionlint", "v1.7.12")?);
        actionlint.arg("-shellcheck").arg(tools::python_tool(root, "shellcheck")?);
        Ok(part::check(actionlint.current_dir(root)))
    };
    check().unwrap_or_else(|error: String| Outcome::broken(&error))
}

/// Python, shell and Go. Maven treats javac's warnings as errors, in the parts `java` and `archive`.
pub(crate) fn scripts(root: &Path) -> Outcome {
    let check = || Ok(python(root)?.and(shell(root)?).and(go(root)?));
    check().unwrap_or_else(|error: String| Outcome::broken(&error))
}

fn python(root: &Path) -> Result<Outcome, String> {
    let all = linted(root, |path| path.ends_with(".py"))?;
    let is_test = |path: &&String| path.rsplit('/').next().is_some_and(|name| name.starts_with("test_"));
    let sources: Vec<String> = all.iter().filter(|path| !is_test(path)).cloned().collect();
    let (ruff, mypy) = (tools::python_tool(root, "ruff")?, tools::python_tool(root, "mypy")?);
    // mypy reads the types of what the scripts import.
    tools::python(root, &[third_party::CYCLONEDX, analytics::DUCKDB])?;
    Ok(on(root, &ruff, &["check", "--quiet"], &all)
        .and(on(root, &ruff, &["format", "--diff", "--quiet"], &all))
        .and(on(root, &mypy, &["--strict", "--python-version=3.15", "--cache-dir=target/mypy"], &sources)))
}

fn shell(root: &Path) -> Result<Outcome, String> {
    let has_shell =
        |text: String| text.lines().next().is_some_and(|line| line.starts_with("#!") && line.ends_with("sh"));
    let is_script = |path: &str| match Path::new(path).extension() {
        Some(extension) => extension == "sh",
        None => fs::read_to_string(root.join(path)).is_ok_and(has_shell),
    };
    let options = ["--external-sources", "--source-path=SCRIPTDIR"];
    Ok(on(root, tools::python_tool(root, "shellcheck")?, &options, &linted(root, is_script)?))
}

fn go(root: &Path) -> Result<Outcome, String> {
    let files = linted(root, |path| path.ends_with(".go"))?;
    if files.is_empty() {
        return Ok(Outcome::default());
    }
    let unformatted = part::output(Command::new("gofmt").arg("-l").args(&files).current_dir(root))?;
    let formatted = if unformatted.is_empty() {
        Outcome::PASSED
    } else {
        Outcome::broken(&format!("run gofmt on:\n{unformatted}"))
    };
    let packages: BTreeSet<&Path> = files.iter().filter_map(|path| Path::new(path).parent()).collect();
    let vet = |package| part::check(Command::new("go").args(["vet", "."]).current_dir(root.join(package)));
    Ok(packages.into_iter().map(vet).fold(formatted, Outcome::and))
}

/// Runs a program on files, if there are any.
fn on(root: &Path, program: impl AsRef<OsStr>, options: &[&str], files: &[String]) -> Outcome {
    if files.is_empty() {
        return Outcome::default();
    }
    part::check(Command::new(program).args(options).args(files).current_dir(root))
}

/// The files to check, committed or not, that are `wanted`. Generated code is left out.
fn linted(root: &Path, wanted: impl Fn(&str) -> bool) -> Result<Vec<String>, String> {
    let mut git = Command::new("git");
    let listed = part::output(
        git.args(["ls-files", "-z", "--cached", "--others", "--exclude-standard"]).current_dir(root),
    )?;
    let is_linted = |path: &&str| !is_unlinted(path) && !path.contains("/gen/") && root.join(path).is_file();
    Ok(listed
        .split_terminator('\0')
        .filter(is_linted)
        .filter(|path| wanted(path))
        .map(str::to_owned)
        .collect())
}

fn is_unlinted(path: &str) -> bool {
    UNLINTED.lines().any(|line| line == path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_workflow_sets_a_variable_that_a_member_would_refuse() {
        for workflow in crate::files::list(&tools::root().join(".github/workflows")).unwrap() {
            let text = fs::read_to_string(&workflow).unwrap();
            let mut settings = text.lines().filter(|line| !line.trim_start().starts_with('#'));

            assert_eq!(settings.find(|line| line.contains("MUNIMENT_")), None, "{}", workflow.display());
        }
    }
}
