//! What a node answers about the reports that it has deleted, with its old index and with a new one.

use std::fs;

use futures::{StreamExt as _, TryStreamExt as _};
use muniment_client::{Client, Error, LedgerRecord, ListOptions, WatchOptions, Watched};
use muniment_core::v1::record::Body;
use muniment_core::v1::{AccessExecuted, Corrected, Leaf, Record};
use muniment_core::{ActsFor, BureauNumber, Kind, LeafIndex, Reason};
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordName;
use muniment_proto::submission::Level;
use muniment_proto::v1::RecordFilter;

use super::holds::ask;
use super::{AgingLedger, History};
use crate::bureaus::{block_on, wait_until};

fn get(client: &Client, name: RecordName) -> Result<LedgerRecord, Error> {
    block_on(client.get(name, Freshness::Linearizable))
}

#[track_caller]
fn assert_pruned<T>(result: Result<T, Error>, leaf: u64) {
    let error = result.err().expect("it is refused");
    assert_eq!(error.reason(), Some(Reason::Pruned), "{error}");
    assert!(error.to_string().contains(&format!("leaf {leaf} is deleted")), "{error}");
}

fn correction(ledger: &AgingLedger, index: u64) -> Record {
    let corrected = Corrected {
        target: Some(Leaf { index }),
        field: "rows".to_owned(),
        value: "2".to_owned(),
        reason: "Miscounted".to_owned(),
    };
    Record { body: Some(Body::Corrected(corrected)), ..ledger.report(ledger.access()) }
}

/// Returns the leaf of a record of Hefei, and its name by submission.
fn submit(client: &Client, record: &Record) -> (u64, RecordName) {
    let prepared = client.prepare(record.clone()).unwrap();
    let submitted = block_on(client.submit(&prepared, Level::Committed)).unwrap();

    // The client's clock is not the ledger's, so it may have taken a new ID.
    let request_id = submitted.renewed.unwrap_or(prepared.request_id);
    let name = RecordName::Submission { submitter: BureauNumber(1), request_id, position: 0 };
    (submitted.place.unwrap().leaf.0, name)
}

/// Waits until Hefei's only index is one that was built after the deletion.
fn wait_index_replaced(ledger: &AgingLedger) {
    wait_until("only the new index is left", || {
        let entries = fs::read_dir(ledger.bureaus.at("hefei/data/lookup")).into_iter().flatten();
        let names: Vec<_> = entries.flatten().map(|entry| entry.file_name()).collect();
        let metric = |name| ledger.bureaus.metric("hefei", name).unwrap_or_default();
        let is_current = metric("muniment_indexed_leaves") >= metric("muniment_tree_size").max(1.0);

        is_current && matches!(&names[..], [only] if only.to_string_lossy().starts_with("from-"))
    });
}

fn assert_lists_and_watches(history: &History) {
    let client = || history.ledger.bureaus.client("hefei");
    let first = history.old[0];
    let filter = RecordFilter { kinds: vec![Kind::AccessExecuted.number().into()], ..Default::default() };

    let list = |from, filter, with_expired| {
        let options = ListOptions { from: LeafIndex(from), filter, with_expired, ..Default::default() };
        block_on(async { client().list(options).take(2).collect::<Vec<_>>().await })
    };

    // A list gets as far as the first deleted report.
    let mut plain = list(first - 1, None, false).into_iter();
    assert_eq!(plain.next().unwrap().unwrap().leaf.0, first - 1);
    assert_pruned(plain.next().unwrap(), first);
    assert_pruned(list(0, Some(filter.clone()), false).remove(0), first);

    let mixed = list(first - 1, None, true).into_iter().map(|record| record.unwrap().is_deleted());
    assert_eq!(Vec::from_iter(mixed), [false, true]);
    assert_eq!(list(0, Some(filter), true).remove(0).unwrap().leaf.0, first);

    let options = || WatchOptions { from: LeafIndex(first), filter: None };
    assert_pruned(block_on(async { Box::pin(client().watch(options())).try_next().await }), first);
    let watched = block_on(async { Box::pin(client().watch_with_expired(options())).try_next().await });
    assert!(matches!(watched.unwrap(), Some(Watched::Record(record)) if record.is_deleted()));
}

#[test]
fn a_deleted_report_is_pruned_by_every_name_also_after_the_index_is_rebuilt() {
    let mut first_day = None;
    let write_shared = |ledger: &mut AgingLedger| {
        let consumer = "bureau:bozhou".to_owned();
        let access = AccessExecuted { exchange: "shared".to_owned(), consumer, ..ledger.access() };
        first_day = Some(submit(&ledger.bureaus.client("hefei"), &ledger.report(access)));
    };
    let Some(mut history) = History::with(&["hefei", "bozhou"], write_shared) else { return };
    let (old, submission) = first_day.unwrap();

    let client = |history: &History, code| history.ledger.bureaus.client(code);
    let corrected = RecordName::Leaf(LeafIndex(history.ledger.write(&[correction(&history.ledger, old)])[0]));
    assert!(!get(&client(&history, "bozhou"), corrected).unwrap().is_withheld());

    let kept = get(&client(&history, "hefei"), RecordName::Leaf(LeafIndex(old))).unwrap();
    let names = [RecordName::Leaf(kept.leaf), RecordName::Digest(kept.record_digest), submission];
    history.delete();

    // The correction has lost its target's readers, and only the whole bureau may write another.
    assert!(get(&client(&history, "bozhou"), corrected).unwrap().is_withheld());
    assert!(!get(&client(&history, "hefei"), corrected).unwrap().is_withheld());
    let department = client(&history, "hefei").narrowed_to(ActsFor::new(["bureau:hefei"]).unwrap());
    let prepared = department.prepare_batch([correction(&history.ledger, old)]).unwrap();
    let refusal = block_on(department.submit_batch(&prepared, Level::Committed)).unwrap_err();
    assert!(refusal.to_string().contains("refers to an expired report"), "{refusal}");
    history.ledger.write(&[correction(&history.ledger, old)]);

    for is_rebuilt in [false, true] {
        if is_rebuilt {
            history.ledger.bureaus.stop("hefei");
            fs::remove_dir_all(history.ledger.bureaus.at("hefei/data/lookup")).unwrap();
            history.ledger.bureaus.start("hefei");
            history.ledger.bureaus.wait_healthy("hefei", &history.ledger.codes);
        }
        wait_index_replaced(&history.ledger);

        for name in names {
            assert_pruned(get(&client(&history, "hefei"), name), old);
        }
        assert_pruned(block_on(client(&history, "hefei").receipt(kept.leaf)), old);
        assert_lists_and_watches(&history);

        let retention = block_on(client(&history, "hefei").retention(Freshness::Linearizable)).unwrap();
        let first_new = get(&client(&history, "hefei"), RecordName::Leaf(LeafIndex(history.new[0]))).unwrap();
        assert_eq!(retention.oldest_report_ms, first_new.stub.accepted_at.0);
        assert!(kept.stub.accepted_at.0 < retention.kept_from_ms);
        assert!(retention.kept_from_ms <= retention.floor.unwrap().before_ms);

        assert_eq!(ask(&history.ledger, "hefei", retention.kept_from_ms - 1, true), Err(Reason::Pruned));
        assert_eq!(ask(&history.ledger, "hefei", retention.kept_from_ms, false), Ok(vec![history.new[0]]));
    }
}
