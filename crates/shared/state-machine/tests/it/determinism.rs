//! The same log gives the same leaves, outcomes and state, regardless of held views and restore points.

use muniment_core::batch::{BatchHeader, Part, SealMark, encode_batch};
use muniment_core::founding::Founding;
use muniment_core::state_digest::SnapshotStatement;
use muniment_core::v1::{self, Record, Stream};
use muniment_core::{Hash, LeafIndex, LogIndex, RaftTerm, RequestId, Suite, Tree, UnixMillis};
use muniment_state_machine::{EntryPosition, Ledger, StateView, verify_batch};
use proptest::collection::vec;
use proptest::prelude::*;

use muniment_state_machine::{Keep, StoreFault};

use crate::fixture::*;
use crate::memory_store::MemoryStore;

/// One step of a synthetic log. Its small numbers collide often, causing retries, reuses, gaps and refusals.
#[derive(Clone, Debug)]
enum Step {
    Publish { bureau: u32, data_set: u8 },
    Apply { data_set: u8 },
    Grant { bureau: u32, data_set: u8, application: Option<u64> },
    Change { bureau: u32, authorisation: u64, change: u8 },
    Access { bureau: u32, exchange: u8, authorisation: Option<u64>, rows: u64 },
    Row { stream: u8, sequence: u64, rows: u64 },
    Bureau { number: u32, by: u32 },
    Withdraw { leaf: u64, by: u32 },
    Garbage(Vec<u8>),
    Derived { signers: u8 },
    Later { ms: u64 },
}

/// A step, and which of a few request IDs it uses; `None` means a new one.
type Submitted = (Step, Option<u8>);

fn step() -> impl Strategy<Value = Step> {
    let bureau = 1_u32..=3;
    let leaf = 0_u64..24;
    prop_oneof![
        2 => (bureau.clone(), 0_u8..4).prop_map(|(bureau, data_set)| Step::Publish { bureau, data_set }),
        1 => (0_u8..4).prop_map(|data_set| Step::Apply { data_set }),
        2 => (bureau.clone(), 0_u8..4, proptest::option::of(leaf.clone()))
            .prop_map(|(bureau, data_set, application)| Step::Grant { bureau, data_set, application }),
        2 => (bureau.clone(), leaf.clone(), 0_u8..4)
            .prop_map(|(bureau, authorisation, change)| Step::Change { bureau, authorisation, change }),
        4 => (bureau.clone(), 0_u8..6, proptest::option::of(leaf.clone()), 0_u64..2)
            .prop_map(|(bureau, exchange, authorisation, rows)| Step::Access { bureau, exchange, authorisation, rows }),
        4 => (0_u8..2, 0_u64..6, 0_u64..3).prop_map(|(stream, sequence, rows)| Step::Row { stream, sequence, rows }),
        2 => (4_u32..6, bureau.clone()).prop_map(|(number, by)| Step::Bureau { number, by }),
        1 => (leaf.clone(), bureau.clone()).prop_map(|(leaf, by)| Step::Withdraw { leaf, by }),
        1 => vec(any::<u8>(), 0..40).prop_map(Step::Garbage),
        1 => (0_u8..8).prop_map(|signers| Step::Derived { signers }),
        1 => prop_oneof![Just(1), Just(60_000), Just(200_000)].prop_map(|ms| Step::Later { ms }),
    ]
}

fn data_set(number: u8) -> String {
    format!("dataset:{number}")
}

impl Step {
    fn record(&self, scene: &Scene) -> Option<(u32, Record)> {
        let authorised = |leaf: Option<u64>| leaf.map(LeafIndex);
        let (bureau, body): (u32, BodyOf) = match self {
            Self::Publish { bureau, data_set: number } => (*bureau, published(&data_set(*number)).into()),
            Self::Apply { data_set: number } => (BOZHOU, application(&[&data_set(*number)]).into()),
            Self::Grant { bureau, data_set: number, application } => {
                let application = authorised(*application).and_then(at);
                let terms = grant(&[&data_set(*number)], 0, 0);
                (*bureau, v1::AuthorisationGranted { application, ..terms }.into())
            }
            Self::Change { bureau, authorisation, change } => {
                (*bureau, change_of(at(LeafIndex(*authorisation)), *change, scene.now))
            }
            Self::Access { bureau, exchange, authorisation, rows } => {
                let body = access(&format!("exchange {exchange}"), authorised(*authorisation));
                (*bureau, v1::AccessExecuted { rows: *rows, ..body }.into())
            }
            Self::Row { stream, sequence, rows } => {
                let body = v1::AccessExecuted { rows: *rows, ..access(&format!("row {sequence}"), None) };
                let stream = Some(Stream { id: format!("file {stream}"), sequence: *sequence });
                return Some((BOZHOU, Record { stream, ..scene.record(BOZHOU, body) }));
            }
            Self::Bureau { number, by } => {
                let body = v1::BureauRegistered {
                    number: *number,
                    code: format!("org:{number}"),
                    name: "Bureau".to_owned(),
                    region: "gbt2260:340400".to_owned(),
                    ..v1::BureauRegistered::default()
                };
                (*by, body.into())
            }
            Self::Withdraw { leaf, by } => {
                let proposal = at(LeafIndex(*leaf));
                (*by, v1::ProposalWithdrawn { proposal, reason: String::new() }.into())
            }
            Self::Garbage(_) | Self::Derived { .. } | Self::Later { .. } => return None,
        };
        Some((bureau, scene.record(bureau, body)))
    }
}

fn change_of(authorisation: Option<v1::Leaf>, change: u8, effective_ms: u64) -> BodyOf {
    let reason = String::new();
    match change {
        0 => v1::AuthorisationSuspended { authorisation, effective_ms, reason }.into(),
        1 => v1::AuthorisationResumed { authorisation, effective_ms, reason }.into(),
        2 => v1::AuthorisationRevoked { authorisation, effective_ms, reason }.into(),
        _ => {
            let terms = Some(grant(&[&data_set(0)], 0, 0));
            v1::AuthorisationAmended { authorisation, effective_ms, terms, reason }.into()
        }
    }
}

/// The entries of a synthetic log, each a batch of steps. `guide` tracks the state for snapshot statements.
fn entries(suite: Suite, log: &[Vec<Submitted>]) -> (Founding, Vec<bytes::Bytes>) {
    let mut guide = Scene::new(suite);
    let mut entries = Vec::new();
    for (number, batch) in (0_u32..).zip(log) {
        let mut parts = Vec::new();
        for (step, id) in batch {
            match step {
                Step::Later { ms } => guide.now += ms,
                Step::Garbage(bytes) => parts.push(bytes.clone()),
                Step::Derived { signers } => parts.push(derived(&guide, *signers)),
                step => {
                    let id = match id {
                        Some(id) => RequestId::new(UnixMillis(guide.now), [*id; 10]),
                        None => guide.id(),
                    };
                    let (bureau, record) = step.record(&guide).expect("the other steps submit records");
                    parts.push(guide.part(&admission_key(bureau), &[(id, &[record])]));
                }
            }
        }
        let header = BatchHeader {
            seal: if number % 3 == 0 { SealMark::Derive } else { SealMark::None },
            ..guide.header()
        };
        let bytes = encode_batch(&header, &parts);
        guide.apply_bytes(bytes.clone());
        entries.push(bytes.into());
    }
    (guide.founding, entries)
}

fn derived(guide: &Scene, signers: u8) -> Vec<u8> {
    let derived = state_digest_of(&guide.ledger, guide.founding.suite.empty(Tree::Runs));
    let signers = (1..=3_u32).filter(|bureau| signers >> (bureau - 1) & 1 == 1);
    let mut signatures: Vec<_> = signers.map(|bureau| derived.sign(ORIGIN, &admission_key(bureau))).collect();
    signatures.sort_unstable_by_key(|signature| signature.public_key);
    Part::Derived(SnapshotStatement { state_digest: derived, signatures }).encode()
}

fn apply(ledger: &mut Ledger, log_index: u64, entry: &bytes::Bytes) -> muniment_state_machine::Applied {
    let at = EntryPosition { log_index: LogIndex(log_index), raft_term: RaftTerm(1) };
    ledger.apply(at, &verify_batch(&ledger.context(), entry.clone()), no_original).unwrap()
}

fn dump(founding: &Founding, view: &StateView) -> Vec<u8> {
    let mut dump = Vec::new();
    view.dump::<StoreFault>(&founding.ledger_id(), &mut |bytes| {
        dump.extend_from_slice(bytes);
        Ok(())
    })
    .unwrap();
    dump
}

fn suites() -> impl Strategy<Value = Suite> {
    prop_oneof![Just(Suite::Blake3), Just(Suite::Sha256), Just(Suite::Sm3)]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, ..ProptestConfig::default() })]

    #[test]
    fn views_spills_and_restores_change_nothing(
        suite in suites(),
        log in vec(vec((step(), proptest::option::of(0_u8..4)), 0..5), 1..16),
    ) {
        let (founding, entries) = entries(suite, &log);
        let mut plain = Ledger::found(&founding);
        let mut viewed = Ledger::found(&founding).with_storage(MemoryStore::storage(500), None);
        let mut restored = Ledger::found(&founding);
        let mut views = Vec::new();
        for (log_index, entry) in (1..).zip(&entries) {
            let expected = apply(&mut plain, log_index, entry);
            prop_assert_eq!(&apply(&mut viewed, log_index, entry), &expected);
            // A spill that nobody runs stays between the changed objects and the store.
            if viewed.is_spill_due() {
                viewed.begin_spill(LogIndex(log_index)).unwrap();
            }
            let view = viewed.view();
            let bytes = dump(&founding, &view);
            views.push((view, bytes));
            let before = dump(&founding, &restored.view());
            let derived = state_digest_of(&restored, Hash([0; 32]));
            restored = Ledger::restore_certified(&founding, || &before[..], &derived, Keep::InStore(MemoryStore::storage(1_000))).unwrap();
            prop_assert_eq!(dump(&founding, &restored.view()), before, "a dump restores to itself");
            prop_assert_eq!(&apply(&mut restored, log_index, entry), &expected);
        }
        prop_assert_eq!(plain.view().digest(), restored.view().digest());
        prop_assert_eq!(plain.view().digest(), viewed.view().digest());
        let last = dump(&founding, &plain.view());
        prop_assert_eq!(&last, &dump(&founding, &restored.view()));
        prop_assert_eq!(&last, &dump(&founding, &viewed.view()));
        for (view, bytes) in views {
            prop_assert_eq!(dump(&founding, &view), bytes, "a view keeps what it saw");
        }
    }

    #[test]
    fn a_damaged_dump_is_refused_or_is_another_state(
        place in any::<prop::sample::Index>(),
        flip in 1_u8..,
        cut in any::<prop::sample::Index>(),
    ) {
        let mut scene = Scene::new(Suite::Blake3);
        let authorisation = scene.granted();
        let row = Record {
            stream: Some(Stream { id: "file".to_owned(), sequence: 0 }),
            ..scene.record(BOZHOU, access("a", Some(authorisation)))
        };
        scene.submit(BOZHOU, &[row]);
        let good = scene.dump();
        let end = cut.index(good.len());
        prop_assert!(restored_from(&scene.founding, &good[..end]).is_err(), "cut at {}", end);
        let mut bad = good.clone();
        let place = place.index(bad.len());
        bad[place] ^= flip;
        let derived = state_digest_of(&scene.ledger, Hash([0; 32]));
        let certified = Ledger::restore_certified(&scene.founding, || &bad[..], &derived, Keep::InMemory);
        prop_assert!(certified.is_err(), "byte {}", place);
        if let Ok(other) = restored_from(&scene.founding, &bad) {
            prop_assert_eq!(dump(&scene.founding, &other.view()), bad, "byte {}: one dump a state", place);
            prop_assert_ne!(other.view().digest(), scene.ledger.view().digest());
        }
    }
}
