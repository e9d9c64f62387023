//! Synthetic evidence for storage tests: consistent stubs and signed admissions of meaningless record bytes.

use std::path::Path;
use std::sync::Arc;

use muniment_core::admission::{Admission, GroupRoots, KeptAdmission, Submission};
use muniment_core::checkpoint::{Checkpoint, CheckpointBody};
use muniment_core::cosignature::CosigningKey;
use muniment_core::digest::{content_digest, record_digest};
use muniment_core::keys::SigningKey;
use muniment_core::leaf::OpenLeaf;
use muniment_core::{
    Blind, BureauNumber, Hash, RequestId, RetentionClass, RulesVersion, Stub, Suite, TreeSize, UnixMillis,
    Verdict,
};
use muniment_storage::disk::Disk;
use muniment_storage::ledger::{AppendBatch, AppendLeaf, EntryPosition, Writer};
use muniment_storage::manifest::Manifest;
use muniment_storage::raft_log::{self, Frame, Options};
use muniment_storage::{Identity, StorageError};

/// Origin that the admissions are signed for.
pub const ORIGIN: &str = "anhui.example/ledger/made-up";

/// What one entry adds to the evidence files, and the entry's bytes.
#[derive(Clone, Debug)]
pub struct SyntheticEntry {
    /// A stand-in for the Raft entry's bytes.
    pub bytes: Vec<u8>,
    kept: Vec<u8>,
    stubs: Vec<[u8; Stub::LENGTH]>,
    class: RetentionClass,
    blinds: Vec<Blind>,
    records: Vec<Vec<u8>>,
    digests: Vec<Hash>,
}

impl SyntheticEntry {
    /// Builds entry `number` deterministically. `leaves` must be at least 1.
    #[must_use]
    pub fn new(suite: Suite, number: u32, leaves: u32) -> Self {
        let class = [RetentionClass::ThreeYears, RetentionClass::Permanent][number as usize % 2];
        let numbers = (0..leaves).map(|leaf| (number << 8) | leaf);
        let blinds: Vec<Blind> = numbers.clone().map(|seed| Blind(u128::from(seed).to_be_bytes())).collect();
        let records: Vec<Vec<u8>> = numbers
            .map(|seed| seed.to_be_bytes().repeat(5 + usize::try_from(seed % 40).expect("below 40")))
            .collect();
        let digests: Vec<Hash> =
            blinds.iter().zip(&records).map(|(blind, record)| record_digest(suite, blind, record)).collect();
        let stub = |digest: &Hash| Stub {
            kind: 48,
            rules: RulesVersion(1),
            class,
            historic: false,
            confidential: false,
            imprecise: false,
            submitter: BureauNumber(1),
            accepted_at: UnixMillis(u64::from(number)),
            verdict: Verdict::NONE,
            occurred_at: UnixMillis(u64::from(number)),
            content: content_digest(suite, digest, &Hash([0; 32])),
        };
        let stubs = digests.iter().map(|digest| stub(digest).encode()).collect();
        let key = SigningKey::from_seed(&[7; 32]);
        let request_id = RequestId(u128::from(number).to_be_bytes());
        let submissions = vec![Submission { request_id, count: leaves }];
        let admission = Admission::sign(
            suite,
            ORIGIN,
            &key,
            UnixMillis(u64::from(number)),
            submissions,
            digests.iter().copied(),
        );
        let groups = GroupRoots::over(suite, digests.iter().copied());
        let kept = KeptAdmission::Admission { admission, absent: Vec::new(), groups }.encode();
        let bytes = [number.to_be_bytes().to_vec(), records.concat()].concat();
        Self { bytes, kept, stubs, class, blinds, records, digests }
    }

    /// The same entry, accepted at another time and under other rules.
    #[must_use]
    pub fn accepted(mut self, accepted_at: UnixMillis, rules: RulesVersion) -> Self {
        for bytes in &mut self.stubs {
            *bytes = Stub::decode(bytes).map_or(*bytes, |stub| Stub { rules, accepted_at, ..stub }.encode());
        }
        self
    }

    /// Leaves that it adds.
    #[must_use]
    pub const fn leaves(&self) -> usize {
        self.stubs.len()
    }

    /// Its records' bytes.
    #[must_use]
    pub fn records(&self) -> &[Vec<u8>] {
        &self.records
    }

    /// Its stubs.
    #[must_use]
    pub fn stubs(&self) -> &[[u8; Stub::LENGTH]] {
        &self.stubs
    }

    /// Appends the entry and publishes it.
    ///
    /// # Errors
    /// If [`Writer::append`] or the background sync that it returns fails.
    pub fn append_to(&self, writer: &mut Writer) -> Result<(), StorageError> {
        let leaf = |(position, at): (u32, usize)| AppendLeaf {
            stub: self.stubs[at],
            class: self.class,
            blind: self.blinds[at],
            record: &self.records[at],
            record_digest: self.digests[at],
            admission: Some(0),
            position,
        };
        let leaves: Vec<AppendLeaf<'_>> = (0..).zip(0..self.leaves()).map(leaf).collect();
        let appended = writer.append(&AppendBatch { admissions: &[&self.kept], leaves: &leaves })?;
        if let Some(job) = appended.background_sync {
            job.run()?;
        }
        writer.publish();
        Ok(())
    }
}

/// A deterministic checkpoint note with one signer and synthetic roots.
///
/// # Panics
/// Never: the origin is a valid key name.
#[must_use]
pub fn note(suite: Suite, size: TreeSize, members_epoch: u64, time_s: u64) -> Vec<u8> {
    let key = CosigningKey::from_seed(suite, &format!("{ORIGIN}/bureau"), &[9; 32]).expect("a key name");
    let body = CheckpointBody {
        origin: ORIGIN.to_owned(),
        size,
        root: Hash([1; 32]),
        suite,
        members_epoch,
        members_digest: Hash([3; 32]),
    };
    let lines = vec![key.sign(&body, time_s)];
    Checkpoint { body, lines }.to_note().into_bytes()
}

/// Creates a Raft log for a test with only evidence files. Entries up to the recovery point count as purged.
///
/// # Errors
/// If a disk operation fails.
pub fn make_log(disk: &Arc<dyn Disk>, data_dir: &Path) -> Result<(), StorageError> {
    let options = Options { segment_bytes: 1 << 16, ..Options::default() };
    let (mut log, ..) = raft_log::open(Arc::clone(disk), &data_dir.join("raft"), options)?;
    // Ignore an unreadable recovery point here: `fsck` reports it.
    let point = Manifest::describe(&**disk, &data_dir.join("ledger")).ok().and_then(|point| point.position());
    let purged = |position: EntryPosition| Frame::Purge { upto: position.log_index, log_id: b"the last one" };
    log.write_group(&[point.map_or(Frame::Vote(b"vote"), purged)])?;
    log.sync()
}

/// Checks synthetic records against their stubs, as `muniment_storage::fsck::check_leaves` checks real ones.
#[must_use]
pub fn check_leaves(identity: &Identity, leaves: &[OpenLeaf<'_>]) -> Vec<Result<Hash, String>> {
    let check = |&OpenLeaf { stub, blind, record }: &OpenLeaf<'_>| {
        let digest = record_digest(identity.suite, blind, record);
        let content = content_digest(identity.suite, &digest, &Hash([0; 32]));
        if content.0 == stub[32..] { Ok(digest) } else { Err("its content digest differs".to_owned()) }
    };
    leaves.iter().map(check).collect()
}
