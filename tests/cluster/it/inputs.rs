//! Finds the public data sets and their synthetic counterparts. Other crates' tests include this by path.

use std::io::Write as _;
use std::path::{Path, PathBuf};

const VARIABLE: &str = "MUNIMENT_PUBLIC_DATA";
const DEFAULT: &str = "../shared/data";

fn checkout() -> &'static Path {
    let mut folders = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors();
    folders.find(|folder| folder.join("Cargo.lock").is_file()).expect("the crate is in the workspace")
}

pub(crate) fn synthetic(name: &str) -> PathBuf {
    checkout().join("tests/support/synthetic").join(name)
}

/// A file or folder of the public data. If it is missing, panics if the variable is set, and otherwise
/// reports a skip.
pub(crate) fn public_data(name: &str) -> Option<PathBuf> {
    if let Some(folder) = std::env::var_os(VARIABLE) {
        let path = checkout().join(folder).join(name);
        assert!(path.exists(), "{} does not exist: correct {VARIABLE}, or unset it", path.display());
        return Some(path);
    }
    let path = checkout().join(DEFAULT).join(name);
    if !path.exists() {
        // `cargo test` captures `eprintln!`, but not this.
        writeln!(std::io::stderr(), "SKIPPED: {DEFAULT}/{name} IS MISSING AND {VARIABLE} IS NOT SET")
            .expect("stderr is open");
        return None;
    }
    Some(path)
}
