//! What a read without a store visits, and what it makes of the reports that are withheld.

use std::sync::atomic::{AtomicUsize, Ordering};

use futures::FutureExt as _;
use futures::executor::block_on;
use futures::future::BoxFuture;
use muniment_client::LedgerRecord;
use muniment_core::follow_up::ToldClosing;
use muniment_core::v1::Question;
use muniment_core::{ActsFor, BureauNumber, Kind, LeafIndex, UnixMillis};
use muniment_findings::Evaluator;
use muniment_findings::reports::{Inbox, Selection};
use muniment_proto::v1::{CheckAccessRequest, CheckAccessResponse};
use muniment_reader::{Basis, Directory, Source, Visit, VisitWhile};
use serde_json::json;

use crate::NOW;
use crate::invariants::Run as _;
use crate::model::{Caller, Model};
use crate::samples::*;
use crate::situations::{THEN, granted};

const PORT: &str = DEPARTMENTS[2];

/// Counts the records that it visits.
struct Counting<'a> {
    inner: Caller<'a>,
    visited: AtomicUsize,
}

impl Source for Counting<'_> {
    fn scan_while<'a>(
        &'a self,
        question: Question,
        visit: VisitWhile<'a>,
    ) -> BoxFuture<'a, muniment_reader::Result<Basis>> {
        async move {
            let mut count = |found: &LedgerRecord| {
                self.visited.fetch_add(1, Ordering::Relaxed);
                visit(found)
            };
            self.inner.scan_while(question, &mut count).await
        }
        .boxed()
    }

    fn confidential<'a>(
        &'a self,
        kinds: &'a [Kind],
        visit: Visit<'a>,
    ) -> BoxFuture<'a, muniment_reader::Result<()>> {
        self.inner.confidential(kinds, visit)
    }

    fn get(&self, leaf: LeafIndex) -> BoxFuture<'_, muniment_reader::Result<LedgerRecord>> {
        self.inner.get(leaf)
    }

    fn check(
        &self,
        request: CheckAccessRequest,
    ) -> BoxFuture<'_, muniment_reader::Result<Option<CheckAccessResponse>>> {
        self.inner.check(request)
    }

    fn told_closing(
        &self,
        closing: LeafIndex,
    ) -> BoxFuture<'_, muniment_reader::Result<Option<ToldClosing>>> {
        self.inner.told_closing(closing)
    }

    fn directory(&self) -> BoxFuture<'_, muniment_reader::Result<Directory>> {
        self.inner.directory()
    }

    fn caller(&self) -> Option<BureauNumber> {
        self.inner.caller()
    }

    fn acts_for(&self) -> Option<&ActsFor> {
        self.inner.acts_for()
    }

    fn now(&self) -> UnixMillis {
        self.inner.now()
    }

    fn may_be_stale(&self) -> bool {
        self.inner.may_be_stale()
    }
}

fn missing(model: &Model, bureau: u32) -> usize {
    model.findings(bureau, None).iter().filter(|finding| finding["type"] == "missing").count()
}

#[test]
fn a_withheld_report_may_be_the_other_half_once_it_is_corrected() {
    let (mut model, grant) = granted(json!({}));
    model.add(WUHU, &access("consumer", "alone", THEN, json!({"consumer": PORT})));
    let withheld = model.add(HEFEI, &access("provider", "other", THEN, cites(grant)));
    assert_eq!(missing(&model, WUHU), 1);

    model.add(HEFEI, &correction(NOW, withheld, "rows", 2));
    assert_eq!(missing(&model, WUHU), 0);
}

#[test]
fn a_reader_finds_a_named_retry_without_reading_all_retries() {
    let visited_with = |other_retries: usize| {
        let (mut model, _) = granted(json!({}));
        let use_without_grant = |id: &str| access("consumer", id, THEN, json!({}));
        for _ in 0..=other_retries {
            model.add(BOZHOU, &use_without_grant("other"));
        }

        let first = model.add(BOZHOU, &use_without_grant("named"));
        let retry = model.add(BOZHOU, &use_without_grant("named"));
        model.add(BOZHOU, &correction(NOW, retry, "rows", 2));
        model.add(BOZHOU, &reply(NOW, "deny outside-grant", retry, &[]));

        let source = Counting { inner: model.caller(BOZHOU), visited: AtomicUsize::new(0) };
        let evaluator = block_on(Evaluator::open(&source, UnixMillis(0))).unwrap();
        assert_eq!(Vec::from_iter(evaluator.linked_copies(LeafIndex(first))), [LeafIndex(retry)]);
        assert_eq!(Vec::from_iter(evaluator.corrections().reports().map(|report| report.leaf.0)), [retry]);

        source.visited.load(Ordering::Relaxed)
    };

    assert!(visited_with(0) < visited_with(10));
    assert_eq!(visited_with(10), visited_with(40));
}

#[test]
fn a_later_processor_reads_by_the_grant_and_allows_for_a_withheld_span() {
    let (mut model, grant) = granted(json!({}));
    model.add(HEFEI, &access("provider", "a", THEN, cites(grant)));
    let amended = with(cites(grant), json!({"terms": terms(json!({"processor": PORT}))}));
    model.add(HEFEI, &record("authorisation_amended", NOW, amended));

    for (until_ms, expected) in [(THEN - 3 * DAY, 1), (THEN, 0)] {
        let span = json!({"occurred_at": {"from_ms": THEN - 5 * DAY, "until_ms": until_ms}});
        model.add(BOZHOU, &with(access("consumer", "b", THEN, json!({})), span));
        assert_eq!(missing(&model, WUHU), expected);
    }
}

#[test]
fn a_departments_inbox_costs_what_its_own_records_cost() {
    const EXCHANGES: u64 = 40;

    let (mut model, _) = granted(json!({}));
    let names = Vec::from_iter((10..60).map(|number| format!("org:hefei-{number}")));
    model.adopt(&party_list(NOW, HEFEI, 2, &Vec::from_iter(names.iter().map(String::as_str))));
    model.add(BOZHOU, &published(NOW, "dataset:births", CLINIC));

    for name in &names {
        let terms = terms(json!({"grantor": CLINIC, "grantee": name, "data_sets": ["dataset:births"]}));
        let grant = model.add(BOZHOU, &record("authorisation_granted", NOW, terms));
        let used =
            with(cites(grant), json!({"provider": CLINIC, "consumer": name, "data_set": "dataset:births"}));

        // Hefei omits each department's first half.
        for number in 0..EXCHANGES {
            let id = format!("{grant}-{number}");
            model.add(BOZHOU, &access("provider", &id, NOW, used.clone()));
            if number > 0 {
                model.add(HEFEI, &access("consumer", &id, NOW, used.clone()));
            }
        }
    }

    let read = |scope: &[&str]| {
        let source = Counting { inner: model.acting_for(HEFEI, scope), visited: AtomicUsize::new(0) };
        let own = |_: &_| Ok(Selection { inbox_of: Some(BureauNumber(HEFEI)), ..Selection::default() });
        let inbox = block_on(Inbox::read(&source, &(UnixMillis(NOW)..UnixMillis(u64::MAX)), own)).unwrap();

        (json!(inbox.findings.list()).as_array().unwrap().len(), source.visited.load(Ordering::Relaxed))
    };
    let (of_bureau, bureau_reads) = read(&[]);
    let (of_department, department_reads) = read(&[&names[7]]);

    assert_eq!((of_bureau, of_department), (50, 1));
    // A report comes once by its name and once by its grant, which makes two fiftieths. The rest is mostly grants.
    assert!(department_reads * 50 < bureau_reads * 3, "{department_reads} of {bureau_reads}");
}
