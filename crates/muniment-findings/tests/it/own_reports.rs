//! An ordinary bureau's inbox leaves out other bureaus' reports, and still equals the read of all.

use std::ops::Range;
use std::sync::atomic::{AtomicUsize, Ordering};

use futures::FutureExt as _;
use futures::executor::block_on;
use futures::future::BoxFuture;
use muniment_client::LedgerRecord;
use muniment_core::follow_up::Dismissal;
use muniment_core::v1::Question;
use muniment_core::{BureauNumber, Kind, LeafIndex, RulesVersion, UnixMillis};
use muniment_findings::reports::{Findings, Inbox, Selection, Shown};
use muniment_findings::{Basis, Directory, Reader, Source, Visit};
use muniment_ledger::may_ask;
use muniment_proto::v1::{CheckAccessRequest, CheckAccessResponse};
use serde_json::{Value, json};

use crate::follower::{everyday, with_rival};
use crate::invariants::list;
use crate::model::{Caller, Model};
use crate::samples::*;
use crate::situations::{THEN, granted};
use crate::{NOW, for_each_seed, histories};

const PORT: &str = DEPARTMENTS[2];

/// Counts the records that it visits, and checks that a member would answer each question.
struct Counting<'a> {
    inner: Caller<'a>,
    /// An unproven read asks for all reports.
    is_proven: bool,
    visited: AtomicUsize,
}

impl Source for Counting<'_> {
    fn scan<'a>(&'a self, question: Question, visit: Visit<'a>) -> BoxFuture<'a, anyhow::Result<Basis>> {
        // Recounts and searches by ID or licence expect refusals.
        let is_recount = question.submitters.is_empty() && !question.authorisations.is_empty();
        let may_be_refused = is_recount || !question.exchanges.is_empty() || !question.licences.is_empty();
        let scope = self.inner.state.read(|state| may_ask(&question, self.caller().unwrap(), state)).unwrap();
        assert!(may_be_refused || question.is_by_days() || scope.is_some(), "{question:?}");
        question.check().unwrap();

        async move {
            let mut count = |found: &LedgerRecord| {
                self.visited.fetch_add(1, Ordering::Relaxed);
                visit(found)
            };
            Ok(Basis { complete: self.is_proven, ..self.inner.scan(question, &mut count).await? })
        }
        .boxed()
    }

    fn confidential<'a>(&'a self, kinds: &'a [Kind], visit: Visit<'a>) -> BoxFuture<'a, anyhow::Result<()>> {
        self.inner.confidential(kinds, visit)
    }

    fn get(&self, leaf: LeafIndex) -> BoxFuture<'_, anyhow::Result<LedgerRecord>> {
        self.inner.get(leaf)
    }

    fn check(
        &self,
        request: CheckAccessRequest,
    ) -> BoxFuture<'_, anyhow::Result<Option<CheckAccessResponse>>> {
        self.inner.check(request)
    }

    fn dismissal(&self, closing: LeafIndex) -> BoxFuture<'_, anyhow::Result<Option<Dismissal>>> {
        self.inner.dismissal(closing)
    }

    fn directory(&self) -> BoxFuture<'_, anyhow::Result<Directory>> {
        self.inner.directory()
    }

    fn caller(&self) -> Option<BureauNumber> {
        self.inner.caller()
    }

    fn now(&self) -> UnixMillis {
        self.inner.now()
    }

    fn may_be_stale(&self) -> bool {
        self.inner.may_be_stale()
    }
}

const fn since(from_ms: u64) -> Range<UnixMillis> {
    UnixMillis(from_ms)..UnixMillis(u64::MAX)
}

/// The findings in a fixed order, their figures, and how many readable records they rest on.
fn comparable(found: &Findings) -> Value {
    let mut json = json!(found);
    json["findings"].as_array_mut().unwrap().sort_by_cached_key(Value::to_string);
    json["basis"] = json!(found.basis.records - found.basis.withheld);
    json["notes"] = json!(format!("{:?} {:?}", found.summary(), found.attention));
    json
}

/// An inbox, and how many records were visited for it.
fn inbox(model: &Model, bureau: u32, from_ms: u64, is_proven: bool) -> (Value, usize) {
    let source = Counting { inner: model.caller(bureau), is_proven, visited: AtomicUsize::new(0) };
    let read = block_on(Inbox::read(&source, &since(from_ms), |_| Ok(Selection::default()), Shown::All));

    (comparable(&read.unwrap().findings), source.visited.into_inner())
}

/// A bureau's inbox, which must equal the read of all reports.
fn checked(model: &Model, bureau: u32) -> Value {
    for from_ms in [model.now - 10, model.now + DAY - 10] {
        let [own, whole] = [true, false].map(|is_proven| inbox(model, bureau, from_ms, is_proven).0);
        assert_eq!(own, whole, "bureau {bureau} since {from_ms}");
    }

    let whole =
        block_on(Findings::of_period(&model.caller(bureau), &since(0), &Selection::default(), usize::MAX));
    let (own, _) = inbox(model, bureau, 0, true);
    assert_eq!(own, comparable(&whole.unwrap()), "bureau {bureau}");
    own
}

fn missing(model: &Model, bureau: u32) -> usize {
    list(&checked(model, bureau)["findings"]).iter().filter(|finding| finding["type"] == "missing").count()
}

fn add_exchanges(model: &mut Model, numbers: Range<usize>, grant: u64) {
    for number in numbers {
        model.exchange(&format!("x-{number}"), &cites(grant));
    }
}

#[test]
fn it_equals_the_whole_read_in_seeded_histories() {
    for_each_seed(300, |seed| {
        let mut model = match seed % 3 {
            0 => histories::played(seed),
            1 => with_rival(seed),
            _ => everyday::played(seed),
        };
        model.later = 2 * DAY;

        for bureau in [HEFEI, BOZHOU, WUHU] {
            checked(&model, bureau);
        }
    });
}

#[test]
fn its_cost_does_not_grow_with_the_traffic_of_others() {
    let (mut model, grant) = granted(json!({}));
    model.add(WUHU, &access("consumer", "alone", THEN, json!({"consumer": PORT})));
    let withheld = model.add(HEFEI, &access("provider", "other", THEN, cites(grant)));
    assert_eq!(missing(&model, WUHU), 1);

    // For all that Wuhu can tell, this makes the withheld report its other half.
    model.add(HEFEI, &correction(NOW, withheld, "rows", 2));
    assert_eq!(missing(&model, WUHU), 0);

    // The first report of a corrected one is searched among its submitter's of that day.
    let moved = model.add(HEFEI, &access("provider", "moved", THEN, json!({"consumer": PORT})));
    model.add(HEFEI, &correction(NOW, moved, "authorisation", grant));

    let read = |model: &Model| [0, NOW].map(|from_ms| inbox(model, WUHU, from_ms, true));
    let before = read(&model);
    add_exchanges(&mut model, 0..20, grant);
    assert_eq!(read(&model), before);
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

        let source = Counting { inner: model.caller(BOZHOU), is_proven: true, visited: AtomicUsize::new(0) };
        let reader = block_on(Reader::open(&source, UnixMillis(0))).unwrap();
        assert_eq!(Vec::from_iter(reader.linked_copies(LeafIndex(first))), [LeafIndex(retry)]);
        assert_eq!(Vec::from_iter(reader.corrections().reports().map(|report| report.leaf.0)), [retry]);

        source.visited.load(Ordering::Relaxed)
    };

    assert!(visited_with(0) < visited_with(10));
    assert_eq!(visited_with(10), visited_with(40));
}

#[test]
fn a_party_to_everything_visits_three_reports_for_each_exchange() {
    let (mut model, grant) = granted(json!({}));
    let visited = |model: &Model| [HEFEI, BOZHOU, AUDITOR].map(|bureau| inbox(model, bureau, 0, true).1);

    let [provider, consumer, auditor] = visited(&model);
    add_exchanges(&mut model, 0..10, grant);
    assert_eq!(visited(&model), [provider + 30, consumer + 30, auditor + 20]);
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
fn an_applicant_for_a_name_without_an_owner_reads_by_the_grant() {
    for is_confidential in [false, true] {
        let (mut model, _) = granted(json!({}));
        let applied = json!({"applicant": "org:school", "data_sets": [DATA_SET], "purposes": ["care"]});
        let application = model.add(WUHU, &record("sharing_applied", NOW, applied));

        let decided = terms(json!({"grantee": "org:school", "application": {"index": application}}));
        let decision = record("authorisation_granted", NOW, decided);
        let grant = model.add(HEFEI, &if is_confidential { confidential(decision) } else { decision });

        model.add(HEFEI, &access("provider", "a", THEN, cites(grant)));
        assert_eq!(missing(&model, WUHU), 1);
    }
}

#[test]
fn a_prefix_and_a_long_party_list_lose_no_report() {
    let offices = Vec::from_iter((0..70).map(|number| format!("org:office-{number:02}")));

    for entries in [vec!["org:office-*"], offices.iter().map(String::as_str).collect()] {
        let (mut model, _) = granted(json!({}));
        model.adopt(&party_list(NOW, WUHU, 2, &entries));

        model.add(HEFEI, &access("provider", "a", THEN, json!({"consumer": "org:office-69"})));
        assert_eq!(missing(&model, WUHU), 1);
    }
}

#[test]
fn a_bureau_that_is_named_as_supervisor_reads_the_report() {
    let report = |supervisor: u32| {
        let open = access("provider", &format!("x-{supervisor}"), THEN, json!({}));
        with(confidential(open), json!({"supervisor": supervisor}))
    };

    for rules in [RulesVersion::FIRST, RulesVersion::NEWEST] {
        let mut model = Model::under(rules, NOW);
        model.add(HEFEI, &report(WUHU));
        model.add(HEFEI, &report(AUDITOR));
        model.adopt(&roles(NOW, AUDITOR, &[]));

        for bureau in [WUHU, AUDITOR] {
            assert_eq!(checked(&model, bureau)["basis"], 1, "bureau {bureau}, rules {rules}");
        }
    }
}
