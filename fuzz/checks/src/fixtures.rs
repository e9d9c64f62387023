//! The project's test vectors, and the files that releases wrote.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use data_encoding::HEXLOWER;
use serde_json::Value;
use tempfile::TempDir;

pub(crate) const SUITES: [&str; 3] = ["blake3", "sha256", "sm3"];
/// The release whose files have every format.
pub(crate) const RELEASE: &str = "tests/compat/releases/023e893e";

/// A path from the project's root, unless it is absolute.
pub(crate) fn path(name: impl AsRef<Path>) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(name)
}

pub(crate) fn read(name: impl AsRef<Path>) -> Vec<u8> {
    let path = path(name);
    fs::read(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

pub(crate) fn text(name: &str) -> String {
    String::from_utf8(read(name)).expect("the file is text")
}

pub(crate) fn vectors(name: &str) -> Value {
    serde_json::from_slice(&read(format!("tests/vectors/{name}.json"))).expect("vectors are JSON")
}

pub(crate) fn list(value: &Value) -> &[Value] {
    value.as_array().expect("the vector is a list")
}

pub(crate) fn bytes(value: &Value) -> Vec<u8> {
    value.as_str().expect("the vector is text").into()
}

pub(crate) fn unhex(value: &Value) -> Vec<u8> {
    HEXLOWER.decode(&bytes(value)).expect("the vector is hexadecimal")
}

pub(crate) fn number(value: &Value) -> usize {
    value.as_u64().and_then(|number| number.try_into().ok()).expect("the vector is a number")
}

/// A text with the change that a vector describes.
pub(crate) fn changed(text: &[u8], change: &Value) -> Vec<u8> {
    let at = number(&change["at"]);
    [&text[..at], &bytes(&change["inserted"]), &text[at + number(&change["removed"])..]].concat()
}

pub(crate) fn temporary_dir() -> TempDir {
    tempfile::tempdir().expect("the temporary directory is writable")
}

/// Unpacks files or directories of the ledger that [`RELEASE`] stored. It has three handovers.
pub(crate) fn stored(names: &[&str]) -> TempDir {
    let (dir, mut tar) = (temporary_dir(), Command::new("tar"));
    tar.arg("-xJf").arg(path(RELEASE).join("ledger.tar.xz")).arg("-C").arg(dir.path());
    let status = tar.args(names.iter().map(|name| format!("./{name}"))).status();
    assert!(status.is_ok_and(|status| status.success()), "unpacking a fixture needs tar and xz");
    dir
}

/// Uses an input's first byte to choose one of `choices`, and returns the rest of the input too.
pub(crate) fn choose<'a, 'b, T>(choices: &'a [T], input: &'b [u8]) -> (&'a T, &'b [u8]) {
    let (first, rest) = input.split_first().unwrap_or((&0, &[]));
    (&choices[usize::from(*first) % choices.len()], rest)
}

/// The input for which [`choose`] returns this choice and `rest`.
pub(crate) fn chosen(choice: usize, rest: &[u8]) -> Vec<u8> {
    [&[u8::try_from(choice).expect("there are few choices")], rest].concat()
}

/// The short string literals in the Rust files of a directory, without their tests.
pub(crate) fn literals(dir: &Path) -> Vec<String> {
    let mut words = Vec::new();
    for entry in fs::read_dir(path(dir)).expect("the sources are there") {
        let path = entry.expect("the directory is readable").path();
        if path.is_dir() {
            words.extend(literals(&path));
            continue;
        }
        let source = String::from_utf8_lossy(&read(&path)).into_owned();
        let lines = source.lines().take_while(|line| *line != "#[cfg(test)]");
        let quoted = lines.flat_map(|line| line.split('"').skip(1).step_by(2));
        words.extend(quoted.filter(|word| (1..=32).contains(&word.len())).map(str::to_owned));
    }
    words.sort_unstable();
    words.dedup();
    words
}

/// Requires a target's entry point, which the workspace does not compile, to be the usual one.
#[cfg(test)]
pub(crate) fn check_entry_point(module: &str, target: &str) {
    let entry = text(&format!("fuzz/targets/{}.rs", module.replace('_', "-")));

    assert!(entry.contains(&format!("init: muniment_fuzz::start::<muniment_fuzz::{target}>(),")));
    assert!(entry.contains("|input: &[u8]| muniment_fuzz::run(input)"));
}
