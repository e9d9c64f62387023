//! The seeds and checks of the fuzz targets. `fuzz/` connects them to libFuzzer, for `cargo xtask fuzz`.
//!
//! A check panics if the code under test breaks a promise, so the ordinary tests can run it too.

mod backups;
mod bodies;
mod console;
mod dumps;
mod fixtures;
mod frames;
mod logs;
mod packages;
mod peers;
mod receipts;
mod records;
mod replies;
mod rosters;
mod rows;
mod tables;
mod zips;

/// The ledger in memory on which `muniment-findings` is tested.
#[path = "../../../crates/muniment-findings/tests/it"]
#[allow(dead_code, clippy::unwrap_used, reason = "it is test code, of which only a part is needed")]
mod findings {
    pub(crate) mod invariants;
    pub(crate) mod model;
    pub(crate) mod samples;
    pub(crate) mod traffic;
}

use std::cell::OnceCell;
use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muniment_core::{Suite, hex};
use serde_json::json;

pub use crate::backups::Backups;
pub use crate::bodies::Bodies;
pub use crate::console::Console;
pub use crate::dumps::Dumps;
use crate::findings::{invariants, model, samples, traffic};
pub use crate::packages::Packages;
pub use crate::peers::Peers;
pub use crate::receipts::Receipts;
pub use crate::records::Records;
pub use crate::replies::Replies;
pub use crate::rosters::Rosters;
pub use crate::rows::Rows;
pub use crate::tables::Tables;
pub use crate::zips::Zips;

/// Some related parsers, with the properties that must hold for any input.
pub trait Target {
    /// Loads the fixtures.
    fn new() -> Self
    where
        Self: Sized;

    /// Inputs that the parsers accept.
    fn valid_seeds(&self) -> Vec<Vec<u8>>;

    /// Inputs that they refuse.
    fn invalid_seeds(&self) -> Vec<Vec<u8>>;

    /// Words for the fuzzer to insert. Without a sanitizer, it cannot learn them from comparisons.
    fn words(&self) -> Vec<String> {
        Vec::new()
    }

    /// Panics if a property does not hold. Returns whether the input was accepted.
    fn check(&self, input: &[u8]) -> bool;

    /// The input as a case for the other verifiers, if they can read it.
    fn case(&self, _input: &[u8]) -> Option<Case> {
        None
    }
}

/// A file and the Rust verifier's result, as `tests/verifier/check.py` reads them.
pub struct Case {
    /// The name of its file of cases.
    group: String,
    trust: String,
    file: Vec<u8>,
    exit_code: u8,
    step: Option<&'static str>,
}

thread_local! {
    /// The running target, and the directory for its cases.
    static RUNNING: OnceCell<(Box<dyn Target>, Option<PathBuf>)> = const { OnceCell::new() };
}

/// Prepares a target for [`run`]. If `MUNIMENT_FUZZ_SEEDS` names a directory, checks the target's seeds,
/// writes them and its dictionary there instead, and exits.
pub fn start<T: Target + 'static>() {
    let target = T::new();
    if let Some(dir) = std::env::var_os("MUNIMENT_FUZZ_SEEDS") {
        check_seeds(&target);
        write_seeds(&target, Path::new(&dir));
        drop(target);
        std::process::exit(0);
    }
    let cases = std::env::var_os("MUNIMENT_FUZZ_CASES").map(PathBuf::from);
    RUNNING.with(|running| assert!(running.set((Box::new(target), cases)).is_ok(), "one target runs"));
}

/// Checks one input. If `MUNIMENT_FUZZ_CASES` names a directory, also appends its [`Case`] to a file there.
pub fn run(input: &[u8]) {
    RUNNING.with(|running| {
        let (target, cases) = running.get().expect("a target was started");
        target.check(input);
        if let Some(dir) = cases
            && let Some(Case { group, trust, file, exit_code, step }) = target.case(input)
        {
            let name = hex(&Suite::Sha256.hash(&[input]).0[..8]);
            let case =
                json!({"name": name, "file": STANDARD.encode(file), "exit_code": exit_code, "step": step});
            let lines = format!("{}\n{case}\n", json!({ "trust": trust }));
            let out = File::options().create(true).append(true).open(dir.join(group + ".jsonl"));
            out.and_then(|mut out| out.write_all(lines.as_bytes())).expect("the directory is writable");
        }
    });
}

fn check_seeds(target: &dyn Target) {
    for (seeds, is_valid) in [(target.valid_seeds(), true), (target.invalid_seeds(), false)] {
        assert!(!seeds.is_empty());
        for (number, seed) in seeds.iter().enumerate() {
            assert_eq!(target.check(seed), is_valid, "seed {number}: {}", seed.escape_ascii());
        }
    }
}

fn write_seeds(target: &dyn Target, dir: &Path) {
    for (number, seed) in [target.valid_seeds(), target.invalid_seeds()].concat().iter().enumerate() {
        fs::write(dir.join(format!("seeds/{number}")), seed).expect("the directory is writable");
    }
    let words = target.words().into_iter().map(String::into_bytes).chain(frames::marks());
    let escaped = |word: Vec<u8>| word.iter().map(|byte| format!("\\x{byte:02x}")).collect::<String>();
    let dictionary: String = words.map(|word| format!("\"{}\"\n", escaped(word))).collect();
    fs::write(dir.join("dictionary"), dictionary).expect("the directory is writable");
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Also requires the target's entry point, which the workspace does not compile, to be the usual one.
    fn check_target<T: Target>(name: &str) {
        check_seeds(&T::new());
        let entry = fixtures::text(&format!("fuzz/targets/{}.rs", name.to_lowercase()));
        let start = format!("init: muniment_fuzz::start::<muniment_fuzz::{name}>(),");
        assert!(entry.contains(&start) && entry.contains("|input: &[u8]| muniment_fuzz::run(input)"));
    }

    macro_rules! seeds_pass {
        ($($test:ident: $target:ident),*) => {$(
            #[test]
            fn $test() {
                check_target::<crate::$target>(stringify!($target));
            }
        )*};
    }

    seeds_pass!(
        records: Records, receipts: Receipts, rosters: Rosters, packages: Packages,
        peers: Peers, backups: Backups, rows: Rows, bodies: Bodies,
        zips: Zips, dumps: Dumps, tables: Tables, replies: Replies, console: Console
    );
}
