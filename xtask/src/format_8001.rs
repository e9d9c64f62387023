//! `cargo xtask format-8001`: reads what commit 30fe4a2 wrote, with that commit's own code.
//!
//! The format has other signed bytes than today's, so its ledgers cannot be migrated, only exported.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use crate::files;
use crate::release::{self, Source};

/// The commit that wrote the format.
pub(crate) const COMMIT: &str = "30fe4a2";
/// The package that `ADDED` makes.
const EXPORTER: &str = "muniment-export";
/// Files that are added to the commit's workspace, by their paths there.
const ADDED: [(&str, &str); 3] = [
    ("crates/muniment-export/Cargo.toml", include_str!("../format-8001/manifest.toml")),
    ("crates/muniment-export/src/main.rs", include_str!("../format-8001/main.rs")),
    ("crates/muniment-raft/src/offline.rs", include_str!("../format-8001/offline.rs")),
];

pub(crate) const USAGE: &str = "usage: cargo xtask format-8001 <command>

  export DATA_DIR --founding FILE --out DIR   write every record of a stopped member, its receipt, and a trust file
  verify RECEIPT --trust FILE [-o json]       verify a receipt of format 8001 offline

The first use builds commit 30fe4a2 from git history, which takes about a quarter of an hour on two cores.";

/// The exporter, still without arguments.
pub(crate) fn export() -> Result<Command, String> {
    exporter().map(Command::new)
}

/// That commit's `muniment verify`, still without arguments.
pub(crate) fn verify() -> Result<Command, String> {
    let mut muniment = Command::new(release::programs(COMMIT)?.join("muniment"));
    muniment.arg("verify");
    Ok(muniment)
}

/// Builds the exporter, unless it was built from the same files before.
fn exporter() -> Result<PathBuf, String> {
    let source = Source::of(COMMIT)?;
    let bin = source.dir.with_file_name("exporter");
    let is_there =
        |(path, text): &(&str, &str)| fs::read_to_string(source.dir.join(path)).is_ok_and(|it| it == *text);
    if !(bin.exists() && ADDED.iter().all(is_there)) {
        files::remove_dir(&bin)?;
        source.unpack()?;
        for (path, text) in ADDED {
            files::write(&source.dir.join(path), text)?;
        }
        let lib = source.dir.join("crates/muniment-raft/src/lib.rs");
        files::write(&lib, fs::read_to_string(&lib).map_err(files::at(&lib))? + "pub mod offline;\n")?;
        // Not --locked: the lock file gains the exporter, and keeps every version.
        source.build(&[], &[EXPORTER], &bin)?;
    }
    Ok(bin.join(EXPORTER))
}
