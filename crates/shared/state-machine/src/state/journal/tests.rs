use std::collections::BTreeMap;
use std::sync::mpsc;

use muniment_core::{BureauNumber, LeafIndex, UnixMillis};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;
use crate::state::counted::FirstReport;
use crate::state::entities::{Authorisation, AuthorisationVersion};
use crate::state::period::Period;

const SUITE: Suite = Suite::Blake3;

type Model = BTreeMap<Vec<u8>, Object>;

fn key(number: u64) -> Vec<u8> {
    number.to_be_bytes().to_vec()
}

fn object(number: u64) -> Object {
    Object::FirstReport(FirstReport { leaf: LeafIndex(number) })
}

fn assert_equal(journal: &Journal, model: &Model, keys: u64) {
    for key in (0..keys).map(key) {
        assert_eq!(journal.get(&key), model.get(&key), "{key:?}");
    }

    let mut expected: Vec<_> =
        model.iter().map(|(key, object)| (bucket_of(SUITE, key), key.as_slice(), object)).collect();
    expected.sort_by_key(|(bucket, ..)| *bucket);
    let of_bucket =
        |bucket| journal.bucket(bucket).into_iter().map(move |(key, object)| (bucket, key, object));
    assert_eq!((0..BUCKETS).flat_map(of_bucket).collect::<Vec<_>>(), expected);

    let bytes: u64 = model.iter().map(|(key, object)| memory_bytes(key, Some(object))).sum();
    assert_eq!(journal.bytes(), bytes);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 16, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn each_clone_has_only_its_own_changes(
        keys in 1..300_u64,
        steps in prop::collection::vec((0..40_usize, any::<u64>()), 0..1_500),
    ) {
        let mut clones = vec![(Journal::new(SUITE), Model::new()); 4];

        for (value, (choice, number)) in (0..).zip(steps) {
            if let 1..4 = choice {
                clones[choice] = clones[0].clone();
                continue;
            }

            // The first clone writes most, so that the others are often its views.
            let (journal, model) = &mut clones[if choice < 7 { choice % 4 } else { 0 }];
            journal.put(&key(number % keys), object(value));
            model.insert(key(number % keys), object(value));
        }

        for (journal, model) in &clones {
            assert_equal(journal, model, keys);
        }
    }
}

#[test]
fn a_view_does_not_make_a_change_copy_anything() {
    let mut journal = Journal::new(SUITE);
    (0..600).for_each(|number| journal.put(&key(number), object(number)));

    let view = journal.clone();
    (500..700).for_each(|number| journal.put(&key(number), object(0)));

    assert!(Arc::ptr_eq(&view.list, &journal.list));
    assert_eq!([view.get(&key(599)), view.get(&key(600))], [Some(&object(599)), None]);
}

#[test]
fn replaced_versions_are_freed_even_if_the_list_has_room() {
    let mut journal = Journal::with_list(SUITE, List::new(100_000, RandomState::new(), None));
    (0..50_000).for_each(|value| journal.put(&key(0), object(value)));

    let version_bytes = memory_bytes(&key(0), Some(&object(0)));
    assert!(journal.length as u64 * version_bytes <= REPLACED_BYTES_ALLOWED + version_bytes);
    assert_eq!(journal.get(&key(0)), Some(&object(49_999)));
}

#[test]
fn changing_a_large_grant_does_not_move_the_list() {
    let version = AuthorisationVersion {
        leaf: LeafIndex(1),
        accepted_at: UnixMillis(1),
        effective: UnixMillis(1),
        valid: Period::ALWAYS,
        processor: String::new(),
        data_sets: Vec::new(),
        items: vec!["x".repeat(100_000)],
        purposes: Vec::new(),
        quota_rows: 0,
        onward_allowed: false,
    };
    let version = Arc::new(version);
    let grant = Object::Authorisation(Authorisation {
        submitter: BureauNumber(1),
        grantor: "org:a".to_owned(),
        grantee: "org:b".to_owned(),
        applicant: None,
        versions: vec![version; 50],
        suspensions: Vec::new(),
        revoked_from: None,
    });

    let mut journal = Journal::new(SUITE);
    let view = journal.clone();
    (0..100).for_each(|_| journal.put(&key(0), grant.clone()));

    assert!(Arc::ptr_eq(&view.list, &journal.list));
}

#[test]
fn a_view_on_another_thread_sees_no_later_change() {
    const KEYS: u64 = 2_000;
    let (views, received) = mpsc::sync_channel::<(Journal, Model)>(0);

    std::thread::scope(|scope| {
        scope.spawn(move || received.iter().for_each(|(view, model)| assert_equal(&view, &model, KEYS)));

        let mut journal = Journal::new(SUITE);
        let mut model = Model::new();
        for value in 0..20_000 {
            let key = key(value * value % KEYS);
            journal.put(&key, object(value));
            model.insert(key, object(value));

            if value % 1_000 == 0 {
                views.send((journal.clone(), model.clone())).unwrap();
            }
        }
        drop(views);
    });
}
