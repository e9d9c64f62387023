//! Reads what records mean, for commands that show the records even if that fails.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use muniment_client::{Class, Client, LedgerRecord};
use muniment_core::v1::Question;
use muniment_core::{Kind, UnixMillis};
use muniment_findings::{Evaluator, Finding, View};
use muniment_io::console;
use muniment_reader::corrections::{Corrected, is_report};
use muniment_reader::reads::{from_day_of, of_kinds};
use muniment_reader::words::MAY_BE_DECIDED;
use muniment_reader::{Bureaus, Corrections, Ledger, Proof};
use serde::Serialize;
use serde_json::Value;

use super::listing::{Beside, Listing};
use super::stale;
use crate::cli::RowsFormat;

/// How long a command about one record waits for a quorum's answer, before it takes one node's word.
const QUERY_WAIT: Duration = Duration::from_secs(2);
/// How many other reports of an exchange ID are shown. A gateway may reuse one ID for all its calls.
const OTHER_REPORTS_MAX: usize = 20;

/// One record's view, and the names that it refers to. `None` if it cannot be read, as on a damaged copy.
pub(super) async fn of_record(
    client: &Client,
    record: &LedgerRecord,
) -> anyhow::Result<Option<(View, Bureaus)>> {
    let read = async |proof, wait| {
        let ledger = stale::ledger(client, proof);
        let Ok(evaluator) =
            tokio::time::timeout(wait, Evaluator::open(&ledger, record.stub.accepted_at)).await
        else {
            return Err(muniment_reader::Error::Unanswered("no quorum answered in time".to_owned()));
        };
        let mut evaluator = evaluator?;
        let view = evaluator.views(std::slice::from_ref(record)).await?.pop();
        Ok(view.map(|view| (view, evaluator.bureaus)))
    };

    // A proven answer needs a quorum, and reading the record does not.
    if record.included_in.is_some() && !stale::is_allowed() {
        match Box::pin(read(Proof::Quorum, QUERY_WAIT)).await {
            Err(error) if error.class() != Class::Tampered => {}
            proven => return Ok(proven?),
        }
    }
    Ok(or_warn(Box::pin(read(Proof::List, Duration::MAX)).await)?.flatten())
}

/// The latest few of the other reports that have a record's exchange ID, and the number of all. They are one node's
/// word.
pub(super) async fn other_reports(
    client: &Client,
    record: &LedgerRecord,
) -> anyhow::Result<(Vec<LedgerRecord>, usize)> {
    let mut latest = BTreeMap::new();
    let mut count = 0;
    let mut add = |other: &LedgerRecord| {
        count += 1;
        latest.insert(other.leaf, other.clone());
        if latest.len() > OTHER_REPORTS_MAX {
            latest.pop_first();
        }
        Ok(())
    };

    let ledger = stale::ledger(client, Proof::List);
    let read = async {
        Evaluator::open(&ledger, record.stub.accepted_at).await?.other_reports(record, &mut add).await
    };
    or_warn(Box::pin(read).await)?;

    Ok((latest.into_values().collect(), count))
}

/// Prints records that one node has listed, each with its view by that node's records.
pub(super) async fn print(
    client: &Client,
    records: &Listing,
    bureaus: &Bureaus,
    output: RowsFormat,
) -> anyhow::Result<()> {
    let ledger = stale::ledger(client, Proof::List);
    let read = async |since| {
        let mut evaluator = Evaluator::open(&ledger, since).await?;
        evaluator.prepare_paired(|visit| records.each(visit)).await?;
        Ok(RefCell::new(evaluator))
    };
    let evaluator = match records.since()? {
        Some(since) => or_warn(Box::pin(read(since)).await)?,
        None => None,
    };
    records.printer(bureaus, evaluator.as_ref().map_or(Beside::Nothing, Beside::View)).print(output)
}

/// Reads the corrections that a list's reports may have. `None` if it shows no report, or they cannot be read.
pub(super) async fn corrections_of(
    ledger: &Ledger<'_>,
    records: &Listing,
) -> anyhow::Result<Option<Corrections>> {
    let mut has_report = false;
    records.each(|record| {
        has_report |= is_report(record) && !record.is_withheld();
        Ok(())
    })?;
    let Some(since) = records.since()?.filter(|_| has_report) else { return Ok(None) };

    let question = Question { accepted: from_day_of(since), ..of_kinds(&[Kind::Corrected]) };
    let read = or_warn(Box::pin(Corrections::scan(ledger, &question, None)).await)?;
    Ok(read.map(|(corrections, _)| corrections))
}

/// Reads the corrections by which records are selected. Only `--stale` goes on without them, because the last copy
/// of a ledger may be damaged.
pub(super) async fn selecting_evaluator<'a>(
    ledger: &'a Ledger<'_>,
    since: UnixMillis,
) -> anyhow::Result<Option<Evaluator<'a>>> {
    let opened = Box::pin(Evaluator::open(ledger, since)).await;
    if stale::is_allowed() { or_warn(opened) } else { Ok(Some(opened?)) }
}

/// Turns a failure to read into a warning, unless it is tampering.
fn or_warn<T>(read: muniment_reader::Result<T>) -> anyhow::Result<Option<T>> {
    match read {
        Err(error) if error.class() != Class::Tampered => {
            console::note(format_args!(
                "CORRECTIONS NOT READ, so a record may have some, and its findings are unknown: {}",
                console::describe(&error)
            ))?;
            Ok(None)
        }
        read => Ok(Some(read?)),
    }
}

/// Both are null if the record's view could not be read.
#[derive(Default, Serialize)]
pub(super) struct MeaningJson<'a> {
    corrections: Option<&'a [Corrected]>,
    view: Option<Value>,
}

/// Adds a record's meaning to the lines of `record get` and `record explain`, and returns it for their JSON.
pub(super) fn describe<'a>(
    view: Option<&'a (View, Bureaus)>,
    lines: &mut Vec<(&'static str, String)>,
) -> MeaningJson<'a> {
    let Some((view, bureaus)) = view else { return MeaningJson::default() };

    lines.extend(view.corrections.iter().map(|correction| ("corrected", correction.to_string())));
    lines.extend(view.in_words(bureaus).into_iter().map(|text| ("meaning", text)));
    if view.findings.iter().any(Finding::is_uncertain) {
        lines.push(("uncertain", MAY_BE_DECIDED.to_owned()));
    }
    MeaningJson { corrections: Some(&view.corrections), view: Some(view.to_json(bureaus)) }
}
