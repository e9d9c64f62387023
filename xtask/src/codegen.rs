//! The Go library's generated code, which is committed. Maven generates Java's in each build.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::part::{self, Outcome};
use crate::{files, tools};

/// The directory of the Go tools. The trailing slash makes `go build` create it.
const GO_TOOLS: &str = "target/go/bin/";
const GO_CODE: &str = "clients/go/gen";

/// Checks the generated Go code, and the copies of the flags' texts.
pub(crate) fn check(root: &Path) -> Outcome {
    crate::flags::check(root).and(check_go(root))
}

/// Checks that the committed Go code matches the schema.
fn check_go(root: &Path) -> Outcome {
    let compared = generate(root).and_then(|fresh| {
        let (fresh, committed) = (files(&fresh)?, files(&root.join(GO_CODE))?);
        Ok(fresh
            .keys()
            .chain(committed.keys())
            .find(|path| fresh.get(*path) != committed.get(*path))
            .cloned())
    });
    match compared {
        Ok(None) => Outcome::PASSED,
        Ok(Some(path)) => Outcome::broken(&format!(
            "{} is not what proto/ gives: run `cargo xtask generate` and commit",
            root.join(GO_CODE).join(path).display()
        )),
        Err(error) => Outcome::broken(&error),
    }
}

/// Regenerates the committed Go code.
pub(crate) fn replace_go(root: &Path) -> Result<(), String> {
    let (fresh, committed) = (files(&generate(root)?)?, root.join(GO_CODE));
    files::remove_dir(&committed)?;
    fresh.iter().try_for_each(|(path, bytes)| files::write(&committed.join(path), bytes))
}

/// Programs of Go's modules, built from the versions in go.mod: the generator, and grpcurl.
pub(crate) fn go_tools(root: &Path) -> Result<PathBuf, String> {
    let mut go = Command::new("go");
    // The tools run for seconds, so optimising their own packages would cost more than it saves.
    go.args(["build", "-ldflags=-s", "-gcflags=github.com/...=-N -l -dwarf=false"]);
    go.arg("-o").arg(root.join(GO_TOOLS)).arg("tool").current_dir(root.join("clients/go/tools"));
    part::succeed(&mut go)?;
    Ok(root.join(GO_TOOLS))
}

/// Generates into `target/go/gen`, and returns that directory.
fn generate(root: &Path) -> Result<PathBuf, String> {
    let (buf, fresh) = (tools::python_tool(root, "buf")?, root.join("target/go/gen"));
    files::remove_dir(&fresh)?;
    let mut command = Command::new(buf);
    command.args(["generate", "--template", "clients/go/buf.gen.yaml", "--output"]).arg(&fresh);
    part::succeed(command.env("PATH", go_tools(root)?).current_dir(root))?;
    Ok(fresh)
}

/// Every file below a directory, by its path from there.
fn files(dir: &Path) -> Result<BTreeMap<PathBuf, Vec<u8>>, String> {
    let failed = |path: &Path, error: std::io::Error| format!("{}: {error}", path.display());
    let (mut found, mut open) = (BTreeMap::new(), vec![dir.to_path_buf()]);
    while let Some(next) = open.pop() {
        for entry in fs::read_dir(&next).map_err(|error| failed(&next, error))? {
            let path = entry.map_err(|error| failed(&next, error))?.path();
            if path.is_dir() {
                open.push(path);
            } else {
                let bytes = fs::read(&path).map_err(|error| failed(&path, error))?;
                found.insert(path.strip_prefix(dir).unwrap_or(&path).to_path_buf(), bytes);
            }
        }
    }
    Ok(found)
}
