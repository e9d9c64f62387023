//! Verifies an export offline: its files' digests, the tree of its stubs, and the checkpoints' signatures.

use std::fs::File;
use std::path::Path;

use anyhow::{Context as _, bail, ensure};
use muniment_core::roster::Roster;
use muniment_core::trust::TrustFile;
use muniment_core::verify::{Outcome, verify_checkpoint};
use muniment_core::{LeafIndex, Stub, UnixMillis, retention};
use muniment_io::UsageError;
use muniment_reader::DAY_MS;

use crate::appending::GrowingTree;
use crate::columnar::Cell;
use crate::deriving::CorrectedRows;
use crate::directory::{ExportDir, changed, damaged, read_strictly};
use crate::manifest::{Part, VIEWS};
use crate::tables::records::{COLUMNS, OCCURRED_AT, STUB, WITHHELD, stub_row};
use crate::tables::views;
use crate::{Fault, Observer};

/// An export that is being verified. No run changes it meanwhile.
pub struct Verifier<'a> {
    pub(crate) dir: ExportDir,
    pub(crate) observer: &'a dyn Observer,
}

/// What a valid export covers.
#[derive(Clone, Debug, Default, serde::Serialize)]
pub struct Verified {
    /// The ledger's ID.
    pub ledger_id: String,
    /// The bureau that exported it.
    pub bureau: u32,
    /// The export has every leaf before this one.
    pub tree_size: u64,
    /// How many of those are withheld.
    pub withheld: u64,
    /// How many of them are in files before the floor that have been removed. They are not verified.
    pub removed: u64,
    /// When the ledger accepted the last one.
    pub last_accepted_at_ms: u64,
    /// How many withheld leaves an amendment or new rules have since made readable. It is counted only online.
    pub readable_since: u64,
    /// Whether the last checkpoint's epoch is not the trust file's latest. Keys that have since left the
    /// ledger could then have forged it.
    pub rests_on_old_keys: bool,
}

impl<'a> Verifier<'a> {
    /// Reads the manifests.
    ///
    /// # Errors
    /// If the directory is no export, or with a [`Fault`].
    pub fn open(dir: &Path, observer: &'a dyn Observer) -> anyhow::Result<Self> {
        Ok(Self { dir: ExportDir::open(dir)?, observer })
    }

    pub(crate) fn last_part(&self) -> Result<&Part, Fault> {
        self.dir
            .parts
            .last()
            .ok_or_else(|| Fault::Undecidable("it has no leaves yet: run the export".to_owned()))
    }

    /// Proves that `records` has every leaf once, and the columns that follow from its stub.
    ///
    /// # Errors
    /// If a file cannot be read, or with a [`Fault`].
    pub fn offline(&self, trust: &TrustFile) -> anyhow::Result<Verified> {
        let identity = &self.last_part()?.identity;
        if identity.ledger_id != trust.ledger_id.to_string() {
            bail!(UsageError(format!(
                "it is an export of another ledger, {}: use its trust file",
                identity.ledger_id
            )));
        }

        let mut verified = Verified {
            ledger_id: identity.ledger_id.clone(),
            bureau: identity.bureau,
            ..Verified::default()
        };
        self.check_derived()?;

        let corrected = self.dir.all_corrected()?;
        let roster = self.dir.roster()?;
        let mut previous = None;
        for part in &self.dir.parts {
            let path = part.path();
            verified.rests_on_old_keys = check_signatures(part, &roster, trust)?;

            let tree = GrowingTree::after(trust.suite, previous.replace(part))?;
            if self.dir.is_removed(part) {
                skip_removed(part, &mut verified)?;
            } else {
                let file = self.dir.open_file(&path, &part.file)?;
                check_rows(file, part, tree, &corrected, &mut verified)
                    .map_err(|error| damaged(&path, error))?;
            }

            self.observer.progress("leaves verified", part.tree_size, self.dir.tree_size());
        }

        let covered = self.dir.derived.tree_size;
        if covered < verified.tree_size {
            let whole = format!("its {} leaves are whole", verified.tree_size);
            bail!(Fault::Undecidable(format!(
                "{whole}, but corrections from leaf {covered} on are missing: run the export again"
            )));
        }

        // No signature shows the floor. But none can be younger than this.
        if self.dir.floor().0 > verified.last_accepted_at_ms.saturating_sub(retention::AGE_MIN_MS) {
            return Err(changed("_manifest", "states a floor that is less than three years old"));
        }
        Ok(verified)
    }

    fn check_derived(&self) -> anyhow::Result<()> {
        let size = self.dir.tree_size();
        let had = self.dir.derived.tree_size;
        ensure!(
            size >= had,
            Fault::Changed(format!("it has only {size} of its {had} leaves: run the export again"))
        );

        for (path, digest) in &self.dir.derived.files {
            let file = self.dir.open_file(path, digest)?;

            // Analysts run these statements.
            if path == VIEWS && std::io::read_to_string(file).ok() != Some(views()) {
                return Err(changed(VIEWS, "has changed"));
            }
        }
        Ok(())
    }
}

/// Returns whether they rest on old keys.
fn check_signatures(part: &Part, roster: &Roster, trust: &TrustFile) -> anyhow::Result<bool> {
    let checkpoint = part.checkpoint()?;
    let handovers = roster.handovers_to(checkpoint.body.members_epoch);

    let valid = verify_checkpoint(checkpoint, handovers, trust).map_err(|failure| {
        let what = format!("the checkpoint of {}: {}", part.path(), failure.reason);
        if failure.outcome == Outcome::Undecidable { Fault::Undecidable(what) } else { Fault::Changed(what) }
    })?;
    Ok(valid.rests_on_old_keys)
}

/// The next file's tree continues from the manifest's, which its checkpoint covers.
fn skip_removed(part: &Part, verified: &mut Verified) -> anyhow::Result<()> {
    if part.accepted_day < verified.last_accepted_at_ms / DAY_MS {
        return Err(changed(&part.path(), "is missing"));
    }

    verified.removed += part.tree_size - part.first_leaf;
    verified.tree_size = part.tree_size;
    Ok(())
}

fn check_rows(
    file: File,
    part: &Part,
    mut tree: GrowingTree,
    corrected: &CorrectedRows,
    verified: &mut Verified,
) -> anyhow::Result<()> {
    read_strictly(file, &part.file, &COLUMNS, |row| {
        let leaf = LeafIndex(verified.tree_size);

        let Cell::Bytes(bytes) = &row[STUB] else { bail!("leaf {leaf} has no stub") };
        let bytes = bytes.as_ref().try_into().with_context(|| format!("the stub of leaf {leaf}"))?;
        let stub = Stub::decode(&bytes)?;
        let is_withheld = row[WITHHELD] == Cell::Boolean(true);

        let from_stub = if is_withheld { &row[..] } else { &row[..=WITHHELD] };
        check_columns(leaf, from_stub, &stub_row(leaf, &stub, is_withheld)?)?;
        ensure!(stub.accepted_at.0 / DAY_MS == part.accepted_day, "leaf {leaf} belongs to another day");

        let is_own = stub.submitter.0 == part.identity.bureau && part.identity.acts_for.is_empty();
        let is_expired = retention::is_expired(&stub, UnixMillis(part.floor_ms));
        let is_readable = (part.reads_all || is_own) && !is_expired;
        ensure!(!is_withheld || !is_readable, "leaf {leaf} is withheld, although the bureau may read it");

        if let Some(current) = corrected.get(&leaf.0) {
            check_corrected(leaf, current, &stub).map_err(|error| damaged("corrected", error))?;
        }

        tree.push(bytes);
        verified.tree_size += 1;
        verified.withheld += u64::from(is_withheld);
        verified.last_accepted_at_ms = stub.accepted_at.0;
        Ok(())
    })?;

    let cosigned = part.tree(part.checkpoint()?.body.suite)?;
    ensure!(tree.finish() == cosigned, "its stubs do not give the cosigned root");
    Ok(())
}

/// Of the stub's columns, a correction changes only the claimed time.
fn check_corrected(leaf: LeafIndex, row: &[Cell<'_>], stub: &Stub) -> anyhow::Result<()> {
    let mut expected = stub_row(leaf, stub, false)?;
    expected[OCCURRED_AT] = row[OCCURRED_AT].clone();

    ensure!(row[COLUMNS.len()] == Cell::Number(stub.accepted_at.0 / DAY_MS), "leaf {leaf} has another day");
    check_columns(leaf, &row[..=WITHHELD], &expected)
}

/// Compares the columns that both rows have.
pub(crate) fn check_columns(
    leaf: LeafIndex,
    found: &[Cell<'_>],
    expected: &[Cell<'_>],
) -> anyhow::Result<()> {
    for ((found, expected), (name, _)) in found.iter().zip(expected).zip(COLUMNS) {
        ensure!(found == expected, "leaf {leaf} has a wrong value in the column {name}");
    }
    Ok(())
}
