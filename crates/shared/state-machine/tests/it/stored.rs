//! A state with an object store gives the results of one in memory, or an error.

use std::sync::atomic::Ordering::Relaxed;

use muniment_core::batch::encode_batch;
use muniment_core::v1::{self, Record};
use muniment_core::{BureauNumber, Flag, LeafIndex, LogIndex, RaftTerm, Suite, UnixMillis};
use muniment_state_machine::replay::{Replay, Submitted};
use muniment_state_machine::state::entities::{AdmissionKey, Licence};
use muniment_state_machine::{
    Applied, EntryPosition, Halt, Keep, Ledger, LedgerState, StoreFault, check_access, verify_batch,
};

use crate::fixture::*;
use crate::memory_store::MemoryStore;
use crate::misuse::{issued, used};
use crate::parties::held_by;

/// A name with an owner, so that its licences raise flags.
const ISSUER: &str = "bureau:hefei";

/// A ledger in memory, with its entries and their results.
struct Log {
    scene: Scene,
    entries: Vec<(Vec<u8>, Applied)>,
}

impl Log {
    fn new() -> Self {
        Self { scene: Scene::newest(Suite::Blake3), entries: Vec::new() }
    }

    fn submit<B: Into<BodyOf>>(&mut self, bureau: u32, bodies: impl IntoIterator<Item = B>) -> &Applied {
        let records: Vec<Record> = bodies.into_iter().map(|body| self.scene.record(bureau, body)).collect();
        let id = self.scene.id();
        let part = self.scene.part(&admission_key(bureau), &[(id, &records)]);
        let bytes = encode_batch(&self.scene.header(), &[part]);
        let applied = self.scene.apply_bytes(bytes.clone());
        self.scene.now += 1;
        self.entries.push((bytes, applied));
        &self.entries.last().unwrap().1
    }

    /// Applies the entries to a ledger with a store, and compares every result.
    fn follow(&self, store: &MemoryStore, spill_bytes: u64) -> (Ledger, Result<(), Halt>) {
        let mut ledger =
            Ledger::found(&self.scene.founding).with_storage(store.spilling_at(spill_bytes), None);
        let result = (1..).zip(&self.entries).try_for_each(|(index, (bytes, expected))| {
            assert_eq!(apply(&mut ledger, index, bytes)?, *expected, "entry {index}");
            Ok(())
        });
        (ledger, result)
    }
}

fn apply(ledger: &mut Ledger, index: u64, bytes: &[u8]) -> Result<Applied, Halt> {
    let at = EntryPosition { log_index: LogIndex(index), raft_term: RaftTerm(1) };
    ledger.apply(at, &verify_batch(&ledger.context(), bytes.to_vec().into()), no_original)
}

fn number(licence: u32) -> String {
    format!("licence:food/{licence}")
}

fn issue(licence: u32) -> v1::LicenceIssued {
    let valid = Some(v1::Period { from_ms: START, to_ms: 0 });
    v1::LicenceIssued { licence: number(licence), issuer: ISSUER.to_owned(), ..issued(valid, false) }
}

fn use_of(licence: u32) -> v1::LicenceUsed {
    v1::LicenceUsed { licence: number(licence), issuer: ISSUER.to_owned(), ..used() }
}

/// Twelve licences, of which the even ones are revoked, and then a use and a second issue of each.
fn registry() -> Log {
    let mut log = Log::new();
    log.submit(HEFEI, [published(DATA_SET)]);
    log.submit(HEFEI, [v1::AuthorisationGranted { quota_rows: 2, ..grant(&[DATA_SET], 0, 0) }]);
    log.submit(HEFEI, (0..12).map(issue));
    let revoked = |licence| v1::LicenceRevoked {
        licence: number(licence),
        issuer: ISSUER.to_owned(),
        ..Default::default()
    };
    log.submit(HEFEI, (0..12).step_by(2).map(revoked));
    let uses = log.submit(BOZHOU, (0..12).map(use_of));
    assert_eq!(uses.leaves.iter().filter(|leaf| leaf.stub.verdict.has(Flag::L01)).count(), 6);
    assert_eq!(log.submit(HEFEI, (0..12).map(issue)).leaves, []);
    let accesses = log.submit(HEFEI, ["a", "b", "c"].map(|exchange| access(exchange, Some(LeafIndex(1)))));
    assert!(accesses.leaves[2].stub.verdict.has(Flag::A09));
    log
}

fn dump(log: &Log, ledger: &Ledger) -> Result<Vec<u8>, StoreFault> {
    let mut dump = Vec::new();
    let digest = ledger.view().dump::<StoreFault>(&ledger.ledger_id(), &mut |bytes| {
        dump.extend_from_slice(bytes);
        Ok(())
    })?;
    assert_eq!(LedgerState::digest_of_dump(&log.scene.founding, &mut &dump[..]), Ok(digest));
    Ok(dump)
}

#[test]
fn a_failed_read_ends_the_state_and_never_gives_a_result() {
    let (log, counting) = (registry(), MemoryStore::default());
    let (ledger, result) = log.follow(&counting, 300);
    let reads = counting.0.reads.load(Relaxed);
    assert!(result.is_ok() && reads > 50, "{result:?} after {reads} reads");
    assert_eq!(dump(&log, &ledger), Ok(log.scene.dump()));
    for failing in 1..=reads {
        let store = MemoryStore::default();
        store.0.failing_read.store(failing, Relaxed);
        let (mut ledger, result) = log.follow(&store, 300);
        assert!(matches!(result, Err(Halt::Store(_))), "read {failing}: {result:?}");
        assert!(matches!(apply(&mut ledger, 99, b"not a batch"), Err(Halt::Store(_))), "read {failing}");
        assert!(ledger.poll_store().is_err() && ledger.view().digest().is_err());
    }
}

#[test]
fn a_check_whose_read_fails_does_not_permit_a_revoked_licence() {
    let (log, store) = (registry(), MemoryStore::default());
    let view = log.follow(&store, 1).0.view();
    let check = |licence| {
        let record = log.scene.record(BOZHOU, use_of(licence));
        let (body, now) = (record.body.as_ref().unwrap(), UnixMillis(log.scene.now));
        view.read(|state| {
            check_access(state, &record, body, BureauNumber(BOZHOU), now).unwrap().verdict.has(Flag::L01)
        })
    };
    assert_eq!([check(0), check(1)], [Ok(true), Ok(false)]);
    store.0.failing_read.store(store.0.reads.load(Relaxed) + 1, Relaxed);
    assert!(check(2).is_err());
    assert!(check(0).is_err(), "the cache is not used after a fault");
}

#[test]
fn an_audit_whose_read_fails_reports_no_deviation() {
    let log = registry();
    let audit = |store: &MemoryStore| {
        let mut replay = Replay::new(&log.scene.founding.clone().into()).with_storage(store.spilling_at(300));
        log.entries.iter().flat_map(|(_, applied)| &applied.leaves).try_for_each(|leaf| {
            let record = muniment_core::record::decode(&leaf.record, None).unwrap();
            let submitted = Submitted {
                record: &record,
                bytes: &leaf.record,
                digest: &leaf.record_digest,
                original: None,
            };
            replay.leaf(&leaf.stub, Some(submitted)).map(|judged| assert_eq!(judged, Ok(())))
        })
    };
    let counting = MemoryStore::default();
    assert_eq!(audit(&counting), Ok(()));
    assert!(counting.0.reads.load(Relaxed) > 20);
    for failing in 1..=counting.0.reads.load(Relaxed) {
        let store = MemoryStore::default();
        store.0.failing_read.store(failing, Relaxed);
        assert!(audit(&store).is_err(), "read {failing}");
    }
}

#[test]
fn one_large_entry_spills_as_it_goes() {
    let (mut log, store) = (Log::new(), MemoryStore::default());
    log.submit(HEFEI, (0..1_000).map(issue));
    let (ledger, result) = log.follow(&store, 10_000);
    assert_eq!((result, dump(&log, &ledger)), (Ok(()), Ok(log.scene.dump())));
    assert!(ledger.view().unspilled_bytes() < 30_000 && store.0.ingested_max.load(Relaxed) < 30_000);
    assert!(log.scene.ledger.view().unspilled_bytes() > 500_000);
}

#[test]
fn the_objects_that_a_batch_names_are_all_prefetched() {
    let (mut log, store) = (Log::new(), MemoryStore::default());
    log.submit(HEFEI, [published(DATA_SET)]);
    log.submit(HEFEI, [grant(&[DATA_SET], 0, 0)]);
    log.submit(HEFEI, (0..100).map(issue));
    let (mut ledger, _) = log.follow(&store, u64::MAX);
    ledger.begin_spill(LogIndex(3)).unwrap().unwrap().run();
    assert_eq!(ledger.poll_store(), Ok(true));
    let accesses = [BodyOf::from(access("a", Some(LeafIndex(1))))];
    let expected = log.submit(BOZHOU, (0..100).map(|licence| use_of(licence).into()).chain(accesses)).clone();
    assert_eq!(apply(&mut ledger, 4, &log.entries[3].0), Ok(expected));
    // Each licence without its terms, the grant with its three objects for counting, and the data set. Only the
    // signer's key is late.
    assert_eq!([&store.0.prefetched, &store.0.reads].map(|count| count.load(Relaxed)), [105, 106]);
}

#[test]
fn the_last_view_of_a_spill_leaves_freeing_it_to_the_store() {
    let (mut log, store) = (Log::new(), MemoryStore::default());
    log.submit(HEFEI, (0..100).map(issue));
    let (mut ledger, _) = log.follow(&store, u64::MAX);
    ledger.begin_spill(LogIndex(1)).unwrap().unwrap().run();
    let view = ledger.view();
    let bytes = view.unspilled_bytes();
    assert_eq!((ledger.poll_store(), store.0.freed_bytes.load(Relaxed)), (Ok(true), 0));
    drop(view);
    assert!(bytes > 0 && store.0.freed_bytes.load(Relaxed) == bytes);
}

#[test]
fn the_last_view_of_an_outgrown_list_of_changes_leaves_freeing_it_to_the_store() {
    let mut log = Log::new();
    let store = MemoryStore::default();
    log.submit(HEFEI, (0..100).map(issue));
    let (mut ledger, _) = log.follow(&store, u64::MAX);
    let view = ledger.view();
    let bytes = view.unspilled_bytes();

    log.submit(HEFEI, (100..200).map(issue));
    apply(&mut ledger, 2, &log.entries[1].0).unwrap();
    assert_eq!(store.0.freed_bytes.load(Relaxed), 0);

    drop(view);
    assert!(store.0.freed_bytes.load(Relaxed) >= bytes);
}

#[test]
fn small_accesses_read_no_object_of_their_own() {
    let (mut log, store) = (Log::new(), MemoryStore::default());
    log.submit(HEFEI, [published(DATA_SET)]);
    log.submit(HEFEI, [v1::AuthorisationGranted { quota_rows: 1 << 20, ..grant(&[DATA_SET], 0, 0) }]);
    let (mut ledger, _) = log.follow(&store, u64::MAX);
    ledger.begin_spill(LogIndex(2)).unwrap().unwrap().run();
    assert_eq!(ledger.poll_store(), Ok(true));

    let accesses = (0..100).map(|id| v1::AccessExecuted {
        side: v1::Side::Provider.into(),
        ..access(&format!("e{id}"), Some(LeafIndex(1)))
    });
    let expected = log.submit(HEFEI, accesses).clone();
    assert_eq!(apply(&mut ledger, 3, &log.entries[2].0), Ok(expected));
    // The grant with its three objects for counting, the data set, and the signer's key.
    assert_eq!([&store.0.prefetched, &store.0.reads].map(|count| count.load(Relaxed)), [5, 6]);
}

#[test]
fn a_bucket_that_is_too_large_to_buffer_is_dumped_alike() {
    let (mut log, store) = (Log::new(), MemoryStore::default());
    let names: Vec<String> = (0..60).map(|item| format!("item-{item:02}-{}", "x".repeat(50))).collect();
    let purposes: Vec<String> = names.iter().take(8).cloned().collect();
    let terms = v1::AuthorisationGranted { items: names, purposes, ..grant(&[DATA_SET], 0, 0) };
    log.submit(HEFEI, [published(DATA_SET)]);
    // Choose grants whose keys are in one bucket. A licence takes each other leaf.
    let bucket = |leaf: u64| {
        u16::from_be_bytes(*Suite::Blake3.hash(&[&[0x0a], &leaf.to_be_bytes()]).0.first_chunk().unwrap()) >> 4
    };
    let of_bucket = |first: u64| (first..1_500).filter(move |leaf| bucket(*leaf) == bucket(first));
    let grants: Vec<u64> =
        of_bucket((1..1_500).find(|first| of_bucket(*first).count() >= 3).unwrap()).collect();
    for leaves in (1..=grants[2]).collect::<Vec<_>>().chunks(500) {
        let body = |leaf: &u64| {
            if grants.contains(leaf) {
                BodyOf::from(terms.clone())
            } else {
                issue(u32::try_from(*leaf).unwrap()).into()
            }
        };
        log.submit(HEFEI, leaves.iter().map(body));
    }
    for grant in grants.iter().take(3).flat_map(|grant| [grant; 7]) {
        let amended = v1::AuthorisationAmended {
            authorisation: at(LeafIndex(*grant)),
            effective_ms: START,
            terms: Some(terms.clone()),
            reason: String::new(),
        };
        assert_eq!(log.submit(HEFEI, vec![amended; 100]).leaves.len(), 100);
    }
    let (ledger, result) = log.follow(&store, 1_500_000);
    let before = store.0.reads.load(Relaxed);
    assert!(result.is_ok() && dump(&log, &ledger).unwrap() == log.scene.dump());
    assert_eq!(store.0.reads.load(Relaxed) - before, 4_096 + 1, "one bucket is read twice");
}

#[test]
fn holdings_count_each_object_once_in_its_newest_version() {
    let (log, now) = (registry(), UnixMillis(START + MINUTE));
    let expected = held_by(&log.scene.ledger, HEFEI, now);
    assert_eq!((expected.0.licences, expected.0.authorisations), (6, 1));
    for spill_bytes in [1, 1_000, 2_500] {
        assert_eq!(held_by(&log.follow(&MemoryStore::default(), spill_bytes).0, HEFEI, now), expected);
    }
}

#[test]
fn a_backup_check_keeps_only_the_admission_keys() {
    let log = registry();
    let view =
        Ledger::restore(&log.scene.founding, &log.scene.dump()[..], Keep::AdmissionKeys).unwrap().view();
    let (key, licence) = (admission_key(HEFEI).public_key().to_bytes(), (ISSUER.to_owned(), number(1)));
    let kept = view
        .read(|state| [state.get::<AdmissionKey>(&key).is_some(), state.get::<Licence>(&licence).is_some()]);
    assert_eq!(kept, Ok([true, false]));
}
