//! A small deterministic ledger for the store's tests: records, admissions and stubs that belong together.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use muniment_core::admission::{Admission, GroupRoots, KeptAdmission, Submission};
use muniment_core::digest::{Salt, content_digest, record_digest, terms_digest};
use muniment_core::keys::SigningKey;
use muniment_core::leaf::OpenLeaf;
use muniment_core::{
    Blind, BureauNumber, Hash, LedgerId, LogIndex, NodeId, RaftTerm, RequestId, RetentionClass, RulesVersion,
    Stub, Suite, UnixMillis, Verdict,
};
use muniment_storage::disk::Disk;
use muniment_storage::fsck::{Report, fsck};
use muniment_storage::ledger::{
    self, AppendBatch, AppendLeaf, EntryPosition, OpenLedger, RecoveryPoint, RecoveryPointMeta, Writer,
};
use muniment_storage::manifest::Manifest;
use muniment_storage::raft_log::{self, Frame, Options};
use muniment_storage::{DataDir, FileDisk, Identity, StorageError};

/// Checks a data directory. If the test made no Raft log, creates one purged up to the recovery point.
pub(crate) fn check_all(dir: &Path) -> Report {
    let disk: Arc<dyn Disk> = Arc::new(FileDisk);
    if !dir.join("raft").exists() {
        let (mut log, ..) = raft_log::open(Arc::clone(&disk), &dir.join("raft"), Options::default()).unwrap();
        // The check reports an unreadable recovery point.
        let point = Manifest::describe(&*disk, &dir.join("ledger")).ok().and_then(|point| point.position());
        let frame = point.map_or(Frame::Vote(b"vote"), |position| purged(position.log_index.0));
        log.write_group(&[frame]).unwrap();
        log.sync().unwrap();
    }
    fsck(&disk, dir, &check_leaves).unwrap()
}

pub(crate) const fn purged(upto: u64) -> Frame<'static> {
    Frame::Purge { upto: LogIndex(upto), log_id: b"the last one" }
}

pub(crate) const ORIGIN: &str = "anhui.example/ledger/test";

pub(crate) fn identity(suite: Suite) -> Identity {
    Identity {
        ledger_id: LedgerId([9; 32]),
        origin: ORIGIN.to_owned(),
        suite,
        bureau: BureauNumber(2),
        node_id: NodeId(2),
        incarnation: 77,
    }
}

const KEY_SEED: [u8; 32] = [5; 32];

/// The key that signs every admission.
pub(crate) fn signer() -> [u8; 32] {
    SigningKey::from_seed(&KEY_SEED).public_key().to_bytes()
}

/// The index terms' digest of a test record, which has one key made from its bytes.
pub(crate) fn terms_of(suite: Suite, record: &[u8]) -> Hash {
    terms_digest(suite, Salt([0; 16]), &[suite.hash(&[b"term", record])])
}

pub(crate) struct Batch {
    pub(crate) kept: KeptAdmission,
    pub(crate) stubs: Vec<[u8; 64]>,
    pub(crate) classes: Vec<RetentionClass>,
    pub(crate) blinds: Vec<Blind>,
    pub(crate) records: Vec<Vec<u8>>,
    /// The digests of its records. Those of records without a leaf come last.
    pub(crate) digests: Vec<Hash>,
}

/// Batch `number` with `count` leaves; a pure function. Every fifth batch holds a duplicate.
pub(crate) fn batch(suite: Suite, number: u64, count: u64) -> Batch {
    batch_of(suite, number, count, |seed| {
        let class = RetentionClass::ALL[usize::try_from(seed % 3).unwrap() + 1];
        (usize::try_from(20 + seed * 7 % 300).unwrap(), class)
    })
}

/// As [`batch`], with each record's length and class given by `shape`.
pub(crate) fn batch_of(
    suite: Suite,
    number: u64,
    count: u64,
    shape: impl Fn(u64) -> (usize, RetentionClass),
) -> Batch {
    let key = SigningKey::from_seed(&KEY_SEED);
    let (mut stubs, mut classes, mut blinds, mut records, mut digests) =
        (Vec::new(), Vec::new(), Vec::new(), Vec::new(), Vec::new());
    let every_byte = Vec::from_iter(0..=u8::MAX);
    for position in 0..count {
        let seed = number * 1_000 + position;
        let (length, class) = shape(seed);
        let first = usize::from(seed.to_be_bytes()[7]);
        let record = every_byte.repeat((first + length).div_ceil(256))[first..first + length].to_vec();
        let blind = Blind(u128::from(seed).to_be_bytes());
        let digest = record_digest(suite, &blind, &record);
        let stub = Stub {
            kind: 48,
            rules: RulesVersion(1),
            class,
            historic: false,
            confidential: false,
            imprecise: false,
            submitter: BureauNumber(2),
            accepted_at: UnixMillis(1_000 + number),
            verdict: Verdict::NONE,
            occurred_at: UnixMillis(900 + number),
            content: content_digest(suite, &digest, &terms_of(suite, &record)),
        };
        stubs.push(stub.encode());
        classes.push(class);
        blinds.push(blind);
        records.push(record);
        digests.push(digest);
    }
    let mut without_leaf = Vec::new();
    if number.is_multiple_of(5) {
        let duplicate = suite.hash(&[b"duplicate", &number.to_be_bytes()]);
        without_leaf.push((u32::try_from(count).unwrap(), duplicate));
        digests.push(duplicate);
    }
    let submission = Submission {
        request_id: RequestId(u128::from(number).to_be_bytes()),
        count: u32::try_from(digests.len()).unwrap(),
    };
    let admission =
        Admission::sign(suite, ORIGIN, &key, UnixMillis(number), vec![submission], digests.iter().copied());
    let kept = KeptAdmission::Admission {
        admission,
        absent: without_leaf,
        groups: GroupRoots::over(suite, digests.iter().copied()),
    };
    Batch { kept, stubs, classes, blinds, records, digests }
}

pub(crate) fn append(writer: &mut Writer, batch: &Batch) -> Result<(), StorageError> {
    let kept = batch.kept.encode();
    // An admission without leaves is not stored.
    let kept: &[&[u8]] = if batch.records.is_empty() { &[] } else { &[&kept] };
    let leaves: Vec<AppendLeaf<'_>> = (0..batch.records.len())
        .map(|at| AppendLeaf {
            stub: batch.stubs[at],
            class: batch.classes[at],
            blind: batch.blinds[at],
            record: &batch.records[at],
            record_digest: batch.digests[at],
            admission: Some(0),
            position: u32::try_from(at).unwrap(),
        })
        .collect();
    let appended = writer.append(&AppendBatch { admissions: kept, leaves: &leaves })?;
    if let Some(job) = appended.background_sync {
        job.run()?;
    }
    writer.publish();
    Ok(())
}

pub(crate) fn meta(number: u64) -> RecoveryPointMeta {
    let position = EntryPosition { log_index: LogIndex(number), raft_term: RaftTerm(1) };
    RecoveryPointMeta { position, membership: b"members".to_vec() }
}

/// Writes a recovery point after batch `number`, with a state dump if `dump` is set.
pub(crate) fn recovery_point(
    writer: &Writer,
    number: u64,
    dump: bool,
) -> Result<RecoveryPoint, StorageError> {
    let state = move |sink: &mut dyn FnMut(&[u8])| sink(&state_after(number));
    let dump = dump.then(|| Box::new(state) as ledger::StateDump);
    writer.prepare_recovery_point(meta(number), dump)?.run()
}

/// Writes a recovery point after batch `number`, and makes it the pending snapshot.
pub(crate) fn snapshot(writer: &Writer, number: u64, dump: bool) {
    let state = move |sink: &mut dyn FnMut(&[u8])| sink(&state_after(number));
    let dump = dump.then(|| Box::new(state) as ledger::StateDump);
    let mut point = writer.prepare_recovery_point(meta(number), dump).unwrap();
    let snapshot = point.snapshot();
    point.run().unwrap();
    let mut dump = snapshot.begin(0).unwrap();
    dump.write(&state_after(number)).unwrap();
    dump.keep_pending().unwrap();
}

pub(crate) fn content(dumped: &ledger::DumpedState) -> Vec<u8> {
    let mut bytes = Vec::new();
    std::io::Read::read_to_end(&mut dumped.reader(), &mut bytes).unwrap();
    bytes
}

/// The stand-in for the state after batch `number`.
pub(crate) fn state_after(number: u64) -> Vec<u8> {
    [b"world after ".as_slice(), &number.to_be_bytes()].concat()
}

pub(crate) fn open(dir: &Path, suite: Suite) -> OpenLedger {
    let disk: Arc<dyn Disk> = Arc::new(FileDisk);
    ledger::open(disk, dir, &identity(suite)).unwrap()
}

/// Opens the data directory of a node of a BLAKE3 ledger.
pub(crate) fn node(dir: &Path, number: u64) -> DataDir {
    let identity = Identity { node_id: NodeId(number), ..identity(Suite::Blake3) };
    DataDir::open(Arc::new(FileDisk), dir, &identity).unwrap()
}

/// Opens the data directory of the node that [`identity`] describes.
pub(crate) fn data_dir(dir: &Path) -> DataDir {
    node(dir, 2)
}

pub(crate) fn open_ledger(data: &DataDir) -> Result<OpenLedger, StorageError> {
    ledger::open(data.disk(), &data.ledger_dir(), data.identity())
}

pub(crate) fn files_below(dir: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let mut files: Vec<_> =
        paths.flat_map(|path| if path.is_dir() { files_below(&path) } else { vec![path] }).collect();
    files.sort();
    files
}

/// Changes one byte of a file. A second call restores it.
pub(crate) fn flip(path: &Path, at: usize) {
    let mut bytes = fs::read(path).unwrap();
    bytes[at] ^= 0x10;
    fs::write(path, bytes).unwrap();
}

/// A stand-in for the check of real records, which are opaque to the store.
pub(crate) fn check_leaves(identity: &Identity, leaves: &[OpenLeaf<'_>]) -> Vec<Result<Hash, String>> {
    let suite = identity.suite;
    let check = |&OpenLeaf { stub, blind, record }: &OpenLeaf<'_>| {
        let digest = record_digest(suite, blind, record);
        let content = content_digest(suite, &digest, &terms_of(suite, record));
        if content.0 == stub[32..] { Ok(digest) } else { Err("content".to_owned()) }
    };
    leaves.iter().map(check).collect()
}
