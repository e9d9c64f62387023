//! The seeds and checks of the fuzz targets. `fuzz/` connects them to libFuzzer, for `cargo xtask fuzz`.
//!
//! A check panics if the code under test breaks a promise, so the ordinary tests can run it too.

mod audits;
mod backups;
mod bodies;
mod console;
mod dumps;
mod edits;
#[cfg(feature = "export")]
mod exports;
mod fixtures;
mod followers;
mod frames;
mod history;
mod logs;
mod packages;
mod peers;
mod receipts;
mod records;
mod replies;
mod roster_all;
mod rosters;
mod rows;
mod stores;
mod tables;
mod target;
mod texts;
mod workbooks;
mod zips;

/// The ledger in memory on which `muniment-findings` is tested.
#[path = "../../../crates/oversight/findings/tests/it"]
#[allow(dead_code, clippy::unwrap_used, reason = "it is test code, of which only a part is needed")]
mod findings {
    pub(crate) mod invariants;
    pub(crate) mod model;
    pub(crate) mod samples;
    pub(crate) mod traffic;
}

/// The ledger with known keys on which `muniment-core` is tested.
#[path = "../../../crates/shared/core/tests/evidence"]
#[allow(dead_code, reason = "it is test code, of which only a part is needed")]
mod signed {
    pub(crate) mod fixture;
    pub(crate) mod ledger;
}

use std::cell::OnceCell;
use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muniment_core::{Suite, hex};
use serde_json::json;

pub use crate::audits::Audits;
pub use crate::backups::Backups;
pub use crate::bodies::Bodies;
pub use crate::console::Console;
pub use crate::dumps::Dumps;
#[cfg(feature = "export")]
pub use crate::exports::Exports;
use crate::findings::{invariants, model, samples, traffic};
pub use crate::followers::Followers;
pub use crate::packages::Packages;
pub use crate::peers::Peers;
pub use crate::receipts::Receipts;
pub use crate::records::Records;
pub use crate::replies::Replies;
pub use crate::roster_all::RosterAll;
pub use crate::rosters::Rosters;
pub use crate::rows::Rows;
use crate::signed::{fixture, ledger};
pub use crate::stores::Stores;
pub use crate::tables::Tables;
use crate::target::check_seeds;
pub use crate::target::{Case, Target};
pub use crate::texts::Texts;
pub use crate::workbooks::Workbooks;
pub use crate::zips::Zips;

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

fn write_seeds(target: &dyn Target, dir: &Path) {
    for (number, seed) in [target.valid_seeds(), target.invalid_seeds()].concat().iter().enumerate() {
        fs::write(dir.join(format!("seeds/{number}")), seed).expect("the directory is writable");
    }
    let words =
        target.words().into_iter().map(String::into_bytes).chain(frames::marks()).chain(large_varints());
    let escaped = |word: Vec<u8>| word.iter().map(|byte| format!("\\x{byte:02x}")).collect::<String>();
    let dictionary: String = words.map(|word| format!("\"{}\"\n", escaped(word))).collect();
    fs::write(dir.join("dictionary"), dictionary).expect("the directory is writable");
}

/// Changes of single bytes seldom make a varint longer.
fn large_varints() -> [Vec<u8>; 4] {
    [u32::MAX.into(), 1 << 40, u64::MAX / 2, u64::MAX].map(frames::varint)
}

#[cfg(test)]
mod tests {
    use super::*;

    macro_rules! seeds_pass {
        ($($test:ident: $target:ident),*) => {$(
            #[test]
            fn $test() {
                check_seeds(&<crate::$target>::new());
                fixtures::check_entry_point(stringify!($test), stringify!($target));
            }
        )*};
    }

    seeds_pass!(
        records: Records, receipts: Receipts, rosters: Rosters, packages: Packages,
        peers: Peers, backups: Backups, rows: Rows, bodies: Bodies,
        zips: Zips, dumps: Dumps, tables: Tables, replies: Replies, console: Console,
        roster_all: RosterAll, stores: Stores, followers: Followers, audits: Audits,
        workbooks: Workbooks, texts: Texts
    );
}
