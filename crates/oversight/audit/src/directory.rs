//! An audit of a stopped node's data directory.

use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;

use muniment_core::checkpoint::Checkpoint;
use muniment_core::leaf::{CHUNK_LEAVES, Content, OpenLeaf, check_each};
use muniment_core::roster::{ROSTER_BYTES_MAX, Roster};
use muniment_core::{BureauNumber, Hash, LeafIndex, TreeSize};
use muniment_io::UsageError;
use muniment_state_machine::StateView;
use muniment_state_machine::judge::Original;
use muniment_storage::disk::Disk;
use muniment_storage::fsck::{CheckLeaf, check_leaves, fsck};
use muniment_storage::ledger::{Checkpoints, View, open_to_read};
use muniment_storage::{FileDisk, Identity, SideFile, StorageError};

use crate::auditor::{Auditor, read_cleaned};
use crate::{Error, Options, Report, Result};

/// Replays the evidence files, and then checks every byte of the directory. `founding` is the trusted founding file.
pub fn run(dir: &Path, founding: &Path, options: Options<'_>) -> Result<Report> {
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
    let mut auditor = Auditor::new(roster, size, options, None)?;
    if let Err(error) = merged {
        auditor.deviation(format!("MEMBERS: {error}"));
    }
    if let Err(error) = opened.and_then(|(files, notes)| replay(&mut auditor, &identity, &files, &notes)) {
        auditor.stop_judging("the files cannot be read further");
        auditor.deviation(error.to_string());
    }
    drop(lock);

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

    Ok(auditor.finish())
}

fn replay(
    auditor: &mut Auditor<'_>,
    identity: &Identity,
    files: &View,
    notes: &Checkpoints,
) -> Result<(), StorageError> {
    let size = files.size();
    let sizes = notes.sizes();
    if sizes.last() > Some(&size) {
        auditor.not_recomputed(format!(
            "leaves from {size} on: only the Raft log has them; start and stop the node"
        ));
    }

    for stored in sizes.into_iter().filter(|stored| *stored <= size) {
        match Checkpoint::parse(&notes.at_or_above(stored)?.unwrap_or_default().1) {
            Ok(checkpoint) => {
                auditor.add_checkpoint("a stored checkpoint", &checkpoint);
            }
            Err(error) => auditor.deviation(format!("the stored checkpoint of {stored} leaves: {error}")),
        }
    }

    while auditor.next().0 < size.0 {
        let range = auditor.next()..LeafIndex(size.0.min(auditor.next().0 + CHUNK_LEAVES as u64));
        let stubs = files.stubs(range.clone())?;
        let mut bodies = Vec::new();
        files.each_record(range, |blind, record| bodies.push((blind, record.to_vec())))?;

        let open = stubs.iter().zip(&bodies).map(|(stub, (blind, record))| OpenLeaf { stub, blind, record });
        let checked = check_each(identity.suite, &identity.ledger_id, &open.collect::<Vec<_>>(), |leaf| leaf);
        for ((stub, (blind, record)), checked) in stubs.iter().zip(bodies).zip(checked) {
            match checked {
                Ok(open) => {
                    let needed = auditor.needed_original(&open.stub, open.record.as_ref());
                    let original =
                        needed.map(|leaf| files.checked_leaf(leaf)).transpose()?.and_then(Original::of);

                    let content = Content::Open { blind, record };
                    auditor.leaf(
                        &open.stub,
                        &content,
                        open.record.as_ref(),
                        &open.record_digest,
                        original.as_ref(),
                    );
                }
                Err(error) => {
                    auditor.deviation(format!("leaf {}: {error}", auditor.next()));
                    auditor.stop_judging("it does not match its stub");
                    auditor.push(stub);
                }
            }
        }
    }
    Ok(())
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
