//! The calls that give the page the results of `muniment-findings`, as JSON.

use std::ops::Range;

use axum::Extension;
use axum::response::Response;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use muniment_core::v1::{Period, Question, Side};
use muniment_core::{BureauNumber, LeafIndex, UnixMillis};
use muniment_findings::json::{CaseJson, ReconciliationJson, ViewJson};
use muniment_findings::reports::{Cases, Listed, ReviewOptions, Selection, Shown, TERMINALS};
use muniment_findings::search::corrected_since;
use muniment_findings::{Evaluator, FindingType, Reason};
use muniment_findings_cache::WithStore;
use muniment_io::{UsageError, now};
use muniment_reader::search::BureauNames;
use muniment_reader::{Basis, Ledger, Parties, Source};
use prost::Message as _;
use serde::{Deserialize, Serialize};

use crate::api::{Api, Shared, respond, respond_sorted};
use crate::failure::{Failure, invalid};

/// How many exchanges or findings of each sort are listed, by default and at most.
const LISTED: usize = 200;
const LISTED_MAX: usize = 100_000;
const VIEWS_MAX: usize = 1_000;
/// A store only counts matched exchanges. To list them, up to so many reports are read from the ledger.
const DIRECT_REPORTS_MAX: usize = 5_000;

/// The fields of all requests. Each call uses some of them.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Request {
    unproven: bool,
    since_ms: Option<u64>,
    until_ms: Option<u64>,
    accepted: bool,
    before: [u64; 2],
    after: [u64; 2],
    bureau: Option<u32>,
    claimant: Option<u32>,
    data_of: Option<u32>,
    late_by: Option<u32>,
    types: Vec<String>,
    states: Vec<muniment_findings::State>,
    reason: Option<Reason>,
    unanswered: bool,
    side: String,
    listed: Option<usize>,
    leaves: Vec<u64>,
    /// In base64.
    questions: Vec<String>,
    at_ms: Option<u64>,
    unused_days: Option<u32>,
    expiring_days: Option<u32>,
}

impl Request {
    fn parse<'a>(api: &'a Api, body: &[u8]) -> Result<(Self, Ledger<'a>), UsageError> {
        let request: Self = serde_json::from_slice(body).map_err(invalid)?;
        let ledger = api.ledger(request.unproven);
        Ok((request, ledger))
    }

    fn period(&self) -> Result<Range<UnixMillis>, UsageError> {
        period([self.since_ms.unwrap_or(0), self.until_ms.unwrap_or(u64::MAX)])
    }

    /// The findings that a count on a page stands for.
    fn selection(&self) -> Result<Selection, UsageError> {
        let finding_type = |name: &String| {
            FindingType::ALL
                .into_iter()
                .find(|kind| kind.name() == name)
                .ok_or_else(|| invalid("unknown type"))
        };

        Ok(Selection {
            bureau: self.bureau.map(BureauNumber),
            claimant: self.claimant.map(BureauNumber),
            data_of: self.data_of.map(BureauNumber),
            late_by: self.late_by.map(BureauNumber),
            types: self.types.iter().map(finding_type).collect::<Result<_, _>>()?,
            states: self.states.clone(),
            reason: self.reason,
            once: true,
            unanswered: self.unanswered,
            ..Selection::default()
        })
    }

    fn count(&self) -> usize {
        self.listed.unwrap_or(LISTED).min(LISTED_MAX)
    }
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "Reconciliation"))]
pub(crate) struct Reconciled<'a> {
    #[serde(flatten)]
    report: ReconciliationJson<'a>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    matched_only_counted: bool,
}

/// The JSON of `muniment report reconcile --all`, with the latest exchanges of each status.
pub(crate) async fn reconcile(Extension(api): Shared, body: Bytes) -> Result<Response, Failure> {
    let (request, _) = Request::parse(&api, &body)?;
    let bureau = request.bureau.map(|number| number.to_string());
    let period = request.period()?;
    let source = api.for_reading(request.unproven).await?;

    // A damaged store is not used, and so limits nothing.
    let reports = source.store.as_ref().and_then(|store| store.reports_around(&period).ok());
    let matched_only_counted = reports.is_some_and(|reports| reports > DIRECT_REPORTS_MAX);
    let listed =
        Listed { matched: !matched_only_counted, involving: bureau.as_deref(), count: request.count() };

    let is_stored = matched_only_counted || listed.count == 0;
    let chosen = if is_stored { source } else { WithStore::direct(source.ledger) };
    let report = chosen.reconciliation(&period, listed).await?;
    respond(&Reconciled { report: report.json(), matched_only_counted })
}

/// The JSON of `muniment report effectiveness`.
pub(crate) async fn effectiveness(Extension(api): Shared, body: Bytes) -> Result<Response, Failure> {
    let (request, _) = Request::parse(&api, &body)?;
    let periods = [period(request.before)?, period(request.after)?];
    let source = api.for_reading(request.unproven).await?;
    respond(&source.effectiveness(periods, TERMINALS).await?.to_json())
}

/// A period's totals, with some of the selected findings of each sort.
pub(crate) async fn findings(Extension(api): Shared, body: Bytes) -> Result<Response, Failure> {
    let (request, _) = Request::parse(&api, &body)?;
    let selection = request.selection()?;

    let source = api.for_reading(request.unproven).await?;
    respond(&source.findings(&request.period()?, &selection, request.count()).await?)
}

/// What concerns a bureau or has returned to it, or the findings about its data, by the time of acceptance.
pub(crate) async fn inbox(Extension(api): Shared, body: Bytes) -> Result<Response, Failure> {
    let (request, _) = Request::parse(&api, &body)?;
    if request.bureau.is_none() && request.data_of.is_none() {
        return Err(invalid("it needs a bureau").into());
    }

    let period = request.period()?;
    let selected = request.selection()?;
    // What has returned to a supervisor awaits the reply of another bureau.
    let bureau = selected.bureau.filter(|_| selected.unanswered);
    let selection = Selection { inbox_of: selected.bureau, bureau, ..selected };

    let source = api.for_reading(request.unproven).await?;
    let shown = Shown::Latest(request.count());
    let inbox = source.inbox(&period, |_| Ok(selection.clone()), shown).await?;
    respond(&inbox.findings.inbox(request.count())?)
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct CasesJson<'a> {
    basis: Basis,
    /// Ascending by leaf.
    cases: Vec<CaseJson<'a>>,
}

/// The JSON of `muniment case list`.
pub(crate) async fn cases(Extension(api): Shared, body: Bytes) -> Result<Response, Failure> {
    let (request, _) = Request::parse(&api, &body)?;
    let bureau = request.bureau.map(BureauNumber);

    let source = api.for_cases(request.unproven).await?;
    let Cases { mut list, bureaus, basis, .. } = source.cases().await?;
    list.retain(|case| bureau.is_none() || case.accused() == bureau);

    let basis = Basis { records: list.len(), ..basis };
    respond_sorted(&CasesJson { basis, cases: list.iter().map(|case| case.json(&bureaus)).collect() })
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "ViewList"))]
pub(crate) struct ViewsJson<'a> {
    views: Vec<ViewJson<'a>>,
}

/// The views of some leaves.
pub(crate) async fn views(Extension(api): Shared, body: Bytes) -> Result<Response, Failure> {
    let (Request { leaves, .. }, ledger) = Request::parse(&api, &body)?;
    if leaves.len() > VIEWS_MAX {
        return Err(invalid(format_args!("it has over {VIEWS_MAX} leaves")).into());
    }

    let records: Vec<_> = stream::iter(leaves)
        .map(|leaf| ledger.get(LeafIndex(leaf)))
        .buffered(32)
        .boxed()
        .try_collect()
        .await?;

    let since = records.iter().map(|record| record.stub.accepted_at).min().unwrap_or_else(now);
    let mut evaluator = Evaluator::open(&ledger, since).await?;
    let views = evaluator.views(&records).await?;
    respond_sorted(&ViewsJson { views: views.iter().map(|view| view.json(&evaluator.bureaus)).collect() })
}

/// The exact names that stand for a bureau as provider or consumer.
pub(crate) async fn bureau_names(Extension(api): Shared, body: Bytes) -> Result<Response, Failure> {
    let (request, ledger) = Request::parse(&api, &body)?;
    let side = Side::from_str_name(&format!("SIDE_{}", request.side.to_uppercase()));
    let wanted =
        request.bureau.map(BureauNumber).zip(side).ok_or_else(|| invalid("it needs a bureau and a side"))?;

    let period = Some(Period { from_ms: request.period()?.start.0, to_ms: request.until_ms.unwrap_or(0) });
    let within = Question {
        occurred: period.filter(|_| !request.accepted),
        accepted: period.filter(|_| request.accepted),
        ..Question::default()
    };

    let parties = Parties::read(&api.client, ledger.freshness).await?;
    respond(&BureauNames::read(&ledger, &parties, wanted, &within).await?)
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct CorrectedMatchesJson {
    corrected_away: Vec<u64>,
    leaves: Vec<u64>,
    // The matches whose time is corrected, each as its leaf and its new start.
    moved: Vec<(u64, u64)>,
}

/// The leaves that match the questions of a search only after correction. Of the request's `leaves`, which are the
/// answer's, it also gives those that match only before. `since_ms` is when the first of those was accepted.
pub(crate) async fn corrected_matches(Extension(api): Shared, body: Bytes) -> Result<Response, Failure> {
    let (request, ledger) = Request::parse(&api, &body)?;
    let questions = request.questions.iter().map(|text| question(text)).collect::<Result<Vec<_>, _>>()?;

    let since = questions.iter().map(corrected_since).chain(request.since_ms.map(UnixMillis)).min();
    let since = since.unwrap_or_else(now);

    // A search still works under rules that are too new to recompute the owners of names.
    let unproven = api.ledger(true);
    let mut evaluator = match Box::pin(Evaluator::open(&ledger, since)).await {
        Err(muniment_reader::Error::NewerRules(..)) => Box::pin(Evaluator::open(&unproven, since)).await?,
        opened => opened?,
    };

    let gained = evaluator.corrected_matches(&questions).await?;
    let corrected = evaluator.corrected_among(&request.leaves.into_iter().map(LeafIndex).collect()).await?;

    let corrections = evaluator.corrections();
    let (kept, lost): (Vec<_>, Vec<_>) =
        corrected.into_iter().partition(|record| corrections.matches(&questions, record, true));
    let moved = kept.iter().chain(&gained).filter_map(|record| {
        let start = corrections.in_effect(record).stub.occurred_at;
        (start != record.stub.occurred_at).then_some((record.leaf.0, start.0))
    });

    respond(&CorrectedMatchesJson {
        corrected_away: lost.iter().map(|record| record.leaf.0).collect(),
        leaves: gained.iter().map(|record| record.leaf.0).collect(),
        moved: moved.collect(),
    })
}

/// The JSON of `muniment authorisation review`.
pub(crate) async fn review(Extension(api): Shared, body: Bytes) -> Result<Response, Failure> {
    let (request, ledger) = Request::parse(&api, &body)?;
    let options = ReviewOptions {
        at_ms: request.at_ms.unwrap_or_else(|| now().0),
        unused_days: request.unused_days.unwrap_or(ReviewOptions::UNUSED_DAYS),
        expiring_days: request.expiring_days.unwrap_or(ReviewOptions::EXPIRING_DAYS),
    };

    let source = api.for_reading(request.unproven).await?;
    respond(&source.review(options).await?.checked(ledger, request.at_ms.map(UnixMillis)).await?)
}

pub(crate) fn question(base64: &str) -> Result<Question, UsageError> {
    Question::decode(&STANDARD.decode(base64).map_err(invalid)?[..]).map_err(invalid)
}

fn period([from_ms, until_ms]: [u64; 2]) -> Result<Range<UnixMillis>, UsageError> {
    let period = Some(UnixMillis(from_ms)..UnixMillis(until_ms)).filter(|period| !period.is_empty());
    period.ok_or_else(|| UsageError("a period must end after it begins".to_owned()))
}
