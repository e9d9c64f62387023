//! Finds the commit that a program is built from. `muniment` uses this script too.
//!
//! Sets `MUNIMENT_BUILD_COMMIT`, which is empty if the commit is unknown, and `MUNIMENT_BUILD_VERSION` for
//! `--version`. Only release builds ask git, or every commit would rebuild both programs and their tests.

use std::env;
use std::path::Path;
use std::process::Command;

/// The number of hexadecimal digits kept of a commit hash.
const DIGITS: usize = 12;

fn main() {
    println!("cargo:rerun-if-env-changed=MUNIMENT_COMMIT");

    // Cargo also says "release" for the profiles that inherit from it.
    let is_release = env::var("PROFILE").is_ok_and(|profile| profile == "release");
    let commit = match env::var("MUNIMENT_COMMIT") {
        Ok(commit) => commit,
        Err(_) if is_release => checked_out().unwrap_or_default(),
        Err(_) => String::new(),
    };
    assert!(
        commit.bytes().all(|byte| byte.is_ascii_hexdigit()),
        "MUNIMENT_COMMIT is {commit:?}: set it to a commit's hash, or leave it empty"
    );

    let (version, commit) = (env!("CARGO_PKG_VERSION"), &commit[..commit.len().min(DIGITS)]);
    let suffix = if commit.is_empty() { String::new() } else { format!(" ({commit})") };
    println!("cargo:rustc-env=MUNIMENT_BUILD_COMMIT={commit}");
    println!("cargo:rustc-env=MUNIMENT_BUILD_VERSION={version}{suffix}");
}

/// The workspace's commit. Sources that were unpacked inside another repository have none.
fn checked_out() -> Option<String> {
    let is_checkout = Path::new("../../.git").exists();
    let commit = is_checkout.then(|| git(&["rev-parse", "HEAD"])).flatten()?;
    // Cargo would run this script at every build if it watched a missing file.
    let moved_by_commits = ["HEAD", "logs/HEAD"].map(|file| git(&["rev-parse", "--git-path", file]));
    for file in moved_by_commits.into_iter().flatten().filter(|file| Path::new(file).exists()) {
        println!("cargo:rerun-if-changed={file}");
    }
    Some(commit)
}

fn git(arguments: &[&str]) -> Option<String> {
    let output =
        Command::new("git").args(arguments).output().ok().filter(|output| output.status.success())?;
    Some(String::from_utf8(output.stdout).ok()?.trim().to_owned())
}
