//! The inputs of a demo directory, saved so that a later run can check it.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use muniment_core::{BureauNumber, LedgerId, UnixMillis};
use muniment_io::UsageError;
use muniment_log_parser::Mapping;
use muniment_log_parser::built_in;
use muniment_synthetic::generator::{Options, Traffic};
use serde::{Deserialize, Serialize};

/// Name of the scenario's file in the demo's directory.
const FILE: &str = "demo.json";
/// Members of the demo's ledger: Hefei, Bozhou, Wuhu.
pub(super) const MEMBERS: usize = 3;

/// Where the records came from. Counts are not stored, but always recomputed from the source and the ledger.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Scenario {
    pub(super) source: Source,
    pub(super) receipt: PathBuf,
    pub(super) trust: PathBuf,
    /// The leaves that scene 2 wrote, for later scenes.
    pub(super) licence: Option<LicenceLeaves>,
    pub(super) imported: bool,
}

/// The leaves of scene 2 that later scenes need.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct LicenceLeaves {
    /// The grant under which the licence may be used.
    pub(super) grant: u64,
    /// The licence's use while the grant was in force.
    pub(super) used: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(super) enum Source {
    /// Files and how they are read.
    Files {
        /// The files. They are assigned to the bureaus round-robin, starting with the last bureau.
        inputs: Vec<PathBuf>,
        /// The mapping. `None` means the built-in one for X-Road operational monitoring.
        mapping: Option<PathBuf>,
    },
    Generated {
        seed: u64,
        /// Its end, milliseconds since 1970 UTC.
        until_ms: u64,
    },
}

impl Scenario {
    pub(super) fn write(&self, demo_dir: &Path) -> anyhow::Result<()> {
        let path = demo_dir.join(FILE);
        let text = serde_json::to_string_pretty(self).context("describe the demo")? + "\n";
        fs::write(&path, text).with_context(|| format!("write {}", path.display()))
    }

    pub(super) fn read(demo_dir: &Path) -> anyhow::Result<Self> {
        let path = demo_dir.join(FILE);
        let text = fs::read(&path).map_err(|error| {
            let what = format!(
                "read {}: {error}; set --dir to the directory of an earlier `muniment demo`",
                path.display()
            );
            UsageError(what)
        })?;
        serde_json::from_slice(&text).with_context(|| format!("read {}", path.display()))
    }
}

/// Reads the mapping at `path`, or else the built-in `xroad-opmon`.
pub(super) fn mapping(path: Option<&Path>) -> anyhow::Result<Mapping> {
    Ok(path.map_or_else(|| built_in::parse(Path::new("xroad-opmon")), built_in::file_or_named)?)
}

pub(super) fn traffic(ledger_id: LedgerId, seed: u64, until: UnixMillis) -> Traffic {
    let bureaus = u32::try_from(MEMBERS).expect("three");
    Traffic::new(Options::small(seed, ledger_id, bureaus, until))
}

/// The bureau that imports the file at `position`. Each file is one stream, which belongs to one bureau.
pub(super) fn importer(position: usize) -> BureauNumber {
    let bureau = MEMBERS - position % MEMBERS;
    BureauNumber(u32::try_from(bureau).expect("1 to 3"))
}

/// The stream ID of the file at `position`, which does not depend on the file's name.
pub(super) fn stream(position: usize) -> String {
    format!("file-{}", position + 1)
}

/// Creates the demo's directory, which must be new or empty.
pub(super) fn make_dir(demo_dir: &Path) -> anyhow::Result<()> {
    fs::create_dir_all(demo_dir).with_context(|| format!("create {}", demo_dir.display()))?;
    let mut entries = fs::read_dir(demo_dir).with_context(|| format!("list {}", demo_dir.display()))?;
    if entries.next().is_some() {
        let what =
            format!("{} is not empty: choose another directory, or delete it first", demo_dir.display());
        return Err(UsageError(what).into());
    }
    Ok(())
}
