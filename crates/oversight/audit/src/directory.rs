//! An audit of a stopped node's data directory.

use std::fmt::Display;
use std::io::ErrorKind;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use muniment_core::checkpoint::Checkpoint;
use muniment_core::leaf::{CHUNK_LEAVES, Content, OpenLeaf, check_each};
use muniment_core::roster::{ROSTER_BYTES_MAX, Roster};
use muniment_core::tree::Frontier;
use muniment_core::{BureauNumber, Hash, LeafIndex, Stub, Tree, TreeSize};
use muniment_io::UsageError;
use muniment_state_machine::StateView;
use muniment_state_machine::judge::Original;
use muniment_storage::disk::Disk;
use muniment_storage::fsck::{CheckLeaf, check_leaves, fsck};
use muniment_storage::ledger::{Checkpoints, View, open_to_read};
use muniment_storage::{FileDisk, Identity, SideFile, StorageError};

use crate::auditor::{Auditor, read_cleaned};
use crate::{Ending, Error, Options, Result, StateFile};

/// Replays the evidence files, and then checks every byte of the directory. `founding` is the trusted founding file.
pub fn run(dir: &Path, founding: &Path, options: Options<'_>, state: Option<&StateFile>) -> Result<Ending> {
    let usage = |what: String| UsageError(format!("{} {what}", dir.display()));
    let roster = Roster::decode(&read_cleaned(founding, ROSTER_BYTES_MAX)?);
    let mut roster = roster.map_err(|error| UsageError(format!("{}: {error}", founding.display())))?;

    let identity = Identity::load(&FileDisk, dir).map_err(Error::of_directory)?;
    let identity =
        identity.ok_or_else(|| usage("is no data directory; restore a backup first".to_owned()))?;
    if identity.ledger_id != roster.founding().ledger_id() {
        return Err(usage(format!("belongs to another ledger than {}", founding.display())).into());
    }

    // Take the ledger's identity from the trusted founding file, not from the directory.
    let identity = Identity::of_replica(roster.founding());
    let lock = FileDisk.lock(&dir.join("LOCK"));
    if lock.as_ref().is_err_and(|error| error.kind() == ErrorKind::WouldBlock) {
        return Err(usage("is in use: stop its node, or audit over the network".to_owned()).into());
    }

    let stored = SideFile::Members
        .load(&FileDisk, dir)
        .map_err(Error::of_directory)?
        .map(|text| Roster::decode(&text));
    let merged = stored.map_or(Ok(()), |stored| roster.merge(&stored?));

    let opened = open_to_read(&dir.join("ledger"), &identity);
    let size = opened.as_ref().map_or(TreeSize(0), |(files, _)| files.size());
    let mut auditor = Auditor::new(roster, size, options, state)?;
    if opened.is_ok() {
        check_continues(dir, &auditor, size)?;
    }
    if let Err(error) = merged {
        auditor.deviation(format!("MEMBERS: {error}"));
    }

    let replayed = opened.and_then(|opened| replay(&mut auditor, &identity, &opened, state.is_some()));
    let last_checkpoint = replayed.unwrap_or_else(|error| {
        auditor.stop_judging("the files cannot be read further");
        auditor.deviation(error.to_string());
        None
    });
    drop(lock);

    let is_saved =
        state.zip(last_checkpoint).map_or(Ok(false), |(state, last)| auditor.save_under(&last, state));

    let disk: Arc<dyn Disk> = Arc::new(FileDisk);
    let report = fsck(&disk, dir, &SignerCheck(auditor.state())).map_err(Error::of_directory)?;
    report.findings.iter().for_each(|finding| auditor.deviation(finding.to_string()));
    match auditor.state().fault() {
        None => auditor.verified_admissions(report.counts.admissions),
        Some(fault) => {
            auditor.stop_judging("the work directory failed");
            auditor.not_recomputed(format!("whose keys signed the admissions: {fault}"));
        }
    }

    Ok(Ending::Finished(Box::new(auditor.finish()), is_saved))
}

/// An earlier directory would look like a ledger that has lost leaves.
fn check_continues(dir: &Path, auditor: &Auditor<'_>, size: TreeSize) -> Result<(), UsageError> {
    if auditor.next() <= size.next_leaf() {
        return Ok(());
    }

    Err(UsageError(format!(
        "{} has {size} leaves, and the state already has {}: audit a later backup, or use a new --state",
        dir.display(),
        auditor.next()
    )))
}

/// Returns the last valid checkpoint. A state must be covered by one, so with `is_for_state` the replay ends there.
fn replay(
    auditor: &mut Auditor<'_>,
    identity: &Identity,
    (files, notes): &(View, Checkpoints),
    is_for_state: bool,
) -> Result<Option<Checkpoint>, StorageError> {
    let size = files.size();
    let last = add_checkpoints(auditor, notes, size)?;

    auditor.compare_stored_history(|size| {
        let tree =
            Frontier::open(identity.suite, Tree::Ledger, size, |level, index| files.node(level, index));
        tree.map(|tree| tree.root())
    })?;

    let cosigned = last.as_ref().map_or(TreeSize(0), |last| last.body.size);
    let end = if is_for_state { cosigned.next_leaf().max(auditor.next()) } else { size.next_leaf() };
    if end < size.next_leaf() {
        auditor.not_recomputed(format!(
            "leaves from {end} on: no checkpoint covers them, so the next run reads them"
        ));
    }

    while auditor.next() < end {
        let chunk = auditor.next()..LeafIndex(end.0.min(auditor.next().0 + CHUNK_LEAVES as u64));
        replay_chunk(auditor, identity, files, chunk)?;
    }

    auditor.check_floor();
    Ok(last)
}

/// Adds the stored checkpoints of up to `size` leaves, and returns the last valid one.
fn add_checkpoints(
    auditor: &mut Auditor<'_>,
    notes: &Checkpoints,
    size: TreeSize,
) -> Result<Option<Checkpoint>, StorageError> {
    let sizes = notes.sizes();
    if sizes.last() > Some(&size) {
        auditor.not_recomputed(format!(
            "leaves from {size} on: only the Raft log has them; start and stop the node"
        ));
    }

    let mut last = None;
    for stored in sizes.into_iter().filter(|stored| *stored <= size) {
        match Checkpoint::parse(&notes.at_or_above(stored)?.unwrap_or_default().1) {
            Ok(checkpoint) => {
                if auditor.add_checkpoint("a stored checkpoint", &checkpoint) && checkpoint.body.size <= size
                {
                    last = Some(checkpoint);
                }
            }
            Err(error) => auditor.deviation(format!("the stored checkpoint of {stored} leaves: {error}")),
        }
    }
    Ok(last)
}

fn replay_chunk(
    auditor: &mut Auditor<'_>,
    identity: &Identity,
    files: &View,
    chunk: Range<LeafIndex>,
) -> Result<(), StorageError> {
    let stubs = files.stubs(chunk.clone())?;
    let mut bodies = Vec::new();
    files.each_record_or_deleted(chunk, |body| {
        bodies.push(body.map(|(blind, record)| (blind, record.to_vec())))
    })?;

    let open = stubs.iter().zip(&bodies).filter_map(|(stub, body)| {
        let (blind, record) = body.as_ref()?;
        Some(OpenLeaf { stub, blind, record })
    });
    let checked = check_each(identity.suite, &identity.ledger_id, &open.collect::<Vec<_>>(), |leaf| leaf);
    let mut checked = checked.into_iter();

    for (stub, body) in stubs.iter().zip(bodies) {
        let Some((blind, record)) = body else {
            match Stub::decode(stub) {
                Ok(stub) => auditor.leaf(&stub, &Content::DELETED, None, &Hash([0; 32]), None),
                Err(error) => skip_invalid(auditor, stub, &error),
            }
            continue;
        };

        match checked.next().expect("each open leaf is checked") {
            Ok(open) => {
                let needed = auditor.needed_original(&open.stub, open.record.as_ref());
                let original = needed.map(|leaf| original(files, leaf)).transpose()?.flatten();

                let content = Content::Open { blind, record };
                auditor.leaf(
                    &open.stub,
                    &content,
                    open.record.as_ref(),
                    &open.record_digest,
                    original.as_ref(),
                );
            }
            Err(error) => skip_invalid(auditor, stub, &error),
        }
    }
    Ok(())
}

fn skip_invalid(auditor: &mut Auditor<'_>, stub: &[u8; Stub::LENGTH], error: &dyn Display) {
    auditor.deviation(format!("leaf {}: {error}", auditor.next()));
    auditor.stop_judging("it does not match its stub");
    auditor.push(stub);
}

/// The record that a correction is about.
fn original(files: &View, leaf: LeafIndex) -> Result<Option<Original>, StorageError> {
    match files.checked_leaf(leaf) {
        Err(StorageError::Pruned { .. }) => Ok(Stub::decode(&files.stub(leaf)?).ok().map(Original::deleted)),
        checked => checked.map(Original::of),
    }
}

/// Checks against the replayed state that each admission's key belongs to its submitter.
struct SignerCheck(StateView);

impl CheckLeaf for SignerCheck {
    fn records(&self, identity: &Identity, leaves: &[OpenLeaf<'_>]) -> Vec<Result<Hash, String>> {
        check_leaves(identity, leaves)
    }

    fn signer(&self, leaf: LeafIndex, submitter: BureauNumber, public_key: &[u8; 32]) -> Result<(), String> {
        // A failed read is no deviation. The caller reports it.
        self.0.check_signer(leaf, submitter, public_key).unwrap_or(Ok(()))
    }
}
