//! An audit of a stopped node's data directory.

use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;

use anyhow::Context as _;
use muniment_core::checkpoint::Checkpoint;
use muniment_core::leaf::{CHUNK_LEAVES, Content, OpenLeaf, check_each};
use muniment_core::roster::{ROSTER_BYTES_MAX, Roster};
use muniment_core::{BureauNumber, Hash, LeafIndex, TreeSize};
use muniment_io::UsageError;
use muniment_state_machine::StateView;
use muniment_storage::disk::Disk;
use muniment_storage::fsck::{CheckLeaf, check_leaves, fsck};
use muniment_storage::ledger::{Checkpoints, View, open_to_read};
use muniment_storage::{FileDisk, Identity, SideFile, StorageError};

use super::AuditArguments;
use super::auditor::Auditor;
use crate::exit::Exit;
use crate::verify::read_cleaned;

/// Replays the evidence files, and then checks every byte of the directory.
pub(in crate::commands) fn run(dir: &Path, arguments: &AuditArguments) -> anyhow::Result<Exit> {
    let usage = |what: String| UsageError(format!("{} {what}", dir.display()));
    let founding = arguments.founding.as_deref().context("--dir needs --founding")?;
    let roster = Roster::decode(&read_cleaned(founding, ROSTER_BYTES_MAX)?);
    let mut roster = roster.map_err(|error| UsageError(format!("{}: {error}", founding.display())))?;
    let identity = Identity::load(&FileDisk, dir)?;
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
    let stored = SideFile::Members.load(&FileDisk, dir)?.map(|text| Roster::decode(&text));
    let merged = stored.map_or(Ok(()), |stored| roster.merge(&stored?));
    let opened = open_to_read(&dir.join("ledger"), &identity);
    let size = opened.as_ref().map_or(TreeSize(0), |(files, _)| files.size());
    let mut auditor = Auditor::new(roster, size, arguments, None)?;
    if let Err(error) = merged {
        auditor.deviation(format!("MEMBERS: {error}"));
    }
    if let Err(error) = opened.and_then(|(files, notes)| replay(&mut auditor, &identity, &files, &notes)) {
        auditor.stop_judging("the files cannot be read further");
        auditor.deviation(error.to_string());
    }
    drop(lock);
    let report = fsck(&(Arc::new(FileDisk) as Arc<dyn Disk>), dir, &SignerCheck(auditor.state()))?;
    report.findings.iter().for_each(|finding| auditor.deviation(finding.to_string()));
    match auditor.state().fault() {
        None => auditor.verified_admissions(report.counts.admissions),
        Some(fault) => {
            auditor.stop_judging("the work directory failed");
            auditor.not_recomputed(format!("whose keys signed the admissions: {fault}"));
        }
    }
    auditor.finish(arguments.output)
}

fn replay(
    auditor: &mut Auditor,
    identity: &Identity,
    files: &View,
    notes: &Checkpoints,
) -> Result<(), StorageError> {
    let (size, sizes) = (files.size(), notes.sizes());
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
        let (stubs, mut bodies) = (files.stubs(range.clone())?, Vec::new());
        files.each_record(range, |blind, record| bodies.push((blind, record.to_vec())))?;
        let open = stubs.iter().zip(&bodies).map(|(stub, (blind, record))| OpenLeaf { stub, blind, record });
        let checked = check_each(identity.suite, &identity.ledger_id, &open.collect::<Vec<_>>(), |it| it);
        for ((stub, (blind, record)), checked) in stubs.iter().zip(bodies).zip(checked) {
            match checked {
                Ok(it) => auditor.leaf(
                    &it.stub,
                    &Content::Open { blind, record },
                    it.record.as_ref(),
                    &it.record_digest,
                ),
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
