//! The files in `_manifest/`, which say what the export's other files must be.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, ensure};
use data_encoding::HEXLOWER;
use muniment_core::checkpoint::Checkpoint;
use muniment_core::tree::{Frontier, TreeAt};
use muniment_core::{Hash, Suite, Tree, TreeSize, UnixMillis};
use muniment_reader::DAY_MS;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::Fault;
use crate::extract::ReadRights;
use crate::sensitive::Included;
use crate::tables::{TABLES, date};

/// Of the manifests and of the tables' columns.
const SCHEMA_VERSION: u64 = 1;
pub(crate) const VIEWS: &str = "views.sql";

/// A JSON file with a schema version and a checksum. The checksum detects accidents, and ignores white space.
pub trait Manifest: Serialize + DeserializeOwned {
    /// # Errors
    /// If its fields contradict each other.
    fn check(&self) -> anyhow::Result<()>;

    /// # Errors
    /// If it cannot be written as JSON.
    fn encode(&self) -> anyhow::Result<Vec<u8>> {
        let file = json!({"schema_version": SCHEMA_VERSION, "checksum": checksum(self)?, "content": self});
        Ok(format!("{file:#}\n").into_bytes())
    }

    /// # Errors
    /// If it is damaged, or from a later release.
    fn decode(bytes: &[u8]) -> anyhow::Result<Self> {
        let file: Value = serde_json::from_slice(bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes))?;
        let version = file["schema_version"].as_u64().context("it has no schema version")?;
        ensure!(
            version == SCHEMA_VERSION,
            Fault::Undecidable(format!("schema version {version} needs another release of muniment-export"))
        );

        let content = Self::deserialize(&file["content"])?;
        ensure!(file["checksum"] == checksum(&content)?, "its checksum is wrong");
        content.check()?;
        Ok(content)
    }
}

fn checksum(content: &impl Serialize) -> anyhow::Result<String> {
    let mut sorted = serde_json::to_value(content)?;
    sorted.sort_all_objects();
    Ok(HEXLOWER.encode(&Suite::Sha256.hash(&[sorted.to_string().as_bytes()]).0))
}

/// What all files of one export have in common.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Identity {
    pub(crate) ledger_id: String,
    pub(crate) bureau: u32,
    /// The scope of a department. Empty for a whole bureau.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) acts_for: Vec<String>,
    pub(crate) include: Included,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct FileDigest {
    pub(crate) bytes: u64,
    pub(crate) sha256: String,
}

/// Counts of records, which spare later steps a search for them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Counts {
    pub(crate) corrections: u64,
    pub(crate) confidential_corrections: u64,
    pub(crate) confidential: u64,
}

/// The manifest of one file of `records`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Part {
    pub(crate) identity: Identity,
    /// Whether the bureau was an auditor or a supervisor.
    pub(crate) reads_all: bool,
    /// The ledger's floor when it was written. Earlier reports are withheld rows.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(crate) floor_ms: u64,
    pub(crate) first_leaf: u64,
    pub(crate) tree_size: u64,
    /// In days since 1970.
    pub(crate) accepted_day: u64,
    pub(crate) file: FileDigest,
    pub(crate) counts: Counts,
    pub(crate) frontier: Vec<String>,
    pub(crate) checkpoint: String,
    /// From `tree_size` to the checkpoint.
    pub(crate) consistency_proof: Vec<String>,
}

impl Part {
    /// Its file's path in the export.
    pub(crate) fn path(&self) -> String {
        records_path(self.accepted_day, self.first_leaf)
    }

    /// Whether the ledger accepted all its leaves before a floor. Its owner may then remove its file.
    pub(crate) const fn is_before(&self, floor: UnixMillis) -> bool {
        self.accepted_day < floor.0 / DAY_MS
    }

    pub(crate) fn checkpoint(&self) -> anyhow::Result<Checkpoint> {
        Ok(Checkpoint::parse(self.checkpoint.as_bytes())?)
    }

    /// The tree after its last leaf.
    pub(crate) fn tree(&self, suite: Suite) -> anyhow::Result<Frontier> {
        let tree =
            Frontier::from_peaks(suite, Tree::Ledger, TreeSize(self.tree_size), from_hex(&self.frontier)?);
        tree.context("its frontier does not fit its tree size")
    }
}

impl Manifest for Part {
    fn check(&self) -> anyhow::Result<()> {
        ensure!(self.first_leaf < self.tree_size, "it has no leaves");

        let cosigned = self.checkpoint()?.body;
        let own = self.tree(cosigned.suite)?;
        let proof = from_hex(&self.consistency_proof)?;

        let whole = TreeAt { suite: cosigned.suite, tree: Tree::Ledger, size: cosigned.size };
        let proven = whole.verify_consistency(own.size(), own.root(), &proof, cosigned.root);
        proven.context("its checkpoint does not cover its leaves")
    }
}

/// The manifest of the files that later runs replace.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Derived {
    /// The table `corrected` has the corrections before this leaf.
    pub(crate) tree_size: u64,
    /// The ledger's floor at the last run. The table `corrected` has no earlier report.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(crate) floor_ms: u64,
    pub(crate) rights: ReadRights,
    /// Some of the bureau's names that have been seen in reports. They stand for its prefixes in questions.
    pub(crate) seen_names: BTreeSet<String>,
    pub(crate) store_tree_size: Option<u64>,
    /// The store's checksum of each day, when its findings were written.
    pub(crate) store_days: BTreeMap<u64, String>,
    /// By their paths in the export.
    pub(crate) files: BTreeMap<String, FileDigest>,
}

impl Manifest for Derived {
    fn check(&self) -> anyhow::Result<()> {
        for path in self.files.keys() {
            let table = path.split('/').next().unwrap_or_default();
            let is_in_table = table != "records" && TABLES.contains(&table) && !path.contains("..");
            ensure!(is_in_table || path == VIEWS, "{path:?} cannot be a derived file");
        }
        Ok(())
    }
}

/// An export of a ledger without a floor does not mention one.
#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
const fn is_zero(number: &u64) -> bool {
    *number == 0
}

pub(crate) fn records_path(accepted_day: u64, first_leaf: u64) -> String {
    format!("records/accepted_day={}/{first_leaf:012}.parquet", date(accepted_day))
}

pub(crate) fn to_hex(hashes: &[Hash]) -> Vec<String> {
    hashes.iter().map(|hash| HEXLOWER.encode(&hash.0)).collect()
}

fn from_hex(texts: &[String]) -> anyhow::Result<Vec<Hash>> {
    texts.iter().map(|text| Ok(Hash(HEXLOWER.decode(text.as_bytes())?.as_slice().try_into()?))).collect()
}
