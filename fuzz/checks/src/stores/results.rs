//! Reads each sort of result through a store, and compares it with a direct read.

use std::hint::black_box;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use futures::executor::block_on;
use muniment_core::{BureauNumber, UnixMillis};
use muniment_findings::Waiting;
use muniment_findings::reports::{Cases, Listed, ReviewOptions, Selection, Shown};
use muniment_findings_cache::{DayList, Need, Store, WithStore};
use muniment_reader::Source;
use serde_json::{Value, json};

use crate::history::THEN;
use crate::model::{Caller, Model};
use crate::samples::{BOZHOU, DAY};

/// The bureau that keeps the store. Some records are withheld from it.
pub(crate) const READER: u32 = BOZHOU;
const ALWAYS: Range<UnixMillis> = UnixMillis(0)..UnixMillis(u64::MAX);
/// A store sums up hours for this period, and whole days for the other.
const HOURS: Range<UnixMillis> = UnixMillis(THEN)..UnixMillis(THEN + DAY / 2);

type Read = fn(&WithStore<Caller<'_>>) -> anyhow::Result<Value>;

/// Each gives a result without its basis, which says where it comes from. It also formats that for people.
const READS: [Read; 7] = [findings, reconciliation, effectiveness, inbox, cases, review, waiting];

/// A ledger, and the results of reading it directly.
pub(crate) struct Results {
    pub(crate) model: Model,
    direct: Vec<Value>,
}

/// What a reader has got from a store.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Reading {
    /// Whether the store gave every result.
    pub(crate) is_stored: bool,
    /// Whether the results were those of a direct read.
    pub(crate) is_right: bool,
}

impl Results {
    pub(crate) fn of(model: Model) -> Self {
        let direct = READS
            .map(|read| read(&WithStore::direct(model.caller(READER))).expect("the ledger is readable"))
            .into();
        Self { model, direct }
    }

    /// Reads until the store is refused. The result for which that happens must be right.
    pub(crate) fn read(&self, dir: &Path) -> Reading {
        let is_refused = Arc::new(AtomicBool::new(false));
        let notified = Arc::clone(&is_refused);
        let notify = Arc::new(move |_: &str| notified.store(true, Ordering::Relaxed));

        let opened = WithStore::open(self.model.caller(READER), Some(dir), Need::Recent, notify);
        let source = block_on(opened).expect("a bad store is no error");

        let mut is_right = true;
        for (read, direct) in READS.iter().zip(&self.direct) {
            let result = read(&source).expect("a bad store is no error");

            if is_refused.load(Ordering::Relaxed) {
                assert_eq!(result, *direct, "a refused store has changed a result");
                return Reading { is_stored: false, is_right };
            }
            is_right &= result == *direct;
        }

        let is_stored = source.store.as_ref().is_some_and(|store| exported_rows(store).is_ok());
        Reading { is_stored, is_right }
    }
}

fn findings(source: &WithStore<Caller<'_>>) -> anyhow::Result<Value> {
    let findings = block_on(source.findings(&HOURS, &Selection::default(), 1))?;

    black_box(findings.summary());
    Ok(without_basis(serde_json::to_value(findings)?))
}

fn reconciliation(source: &WithStore<Caller<'_>>) -> anyhow::Result<Value> {
    let listed = Listed { matched: false, involving: None, count: usize::MAX };
    let report = block_on(source.reconciliation(&ALWAYS, listed))?;

    black_box((report.summary(), report.sections(), report.states(), report.traffic()));
    report.each(|line| {
        black_box((line.table_cells(), line.csv_cells()));
        anyhow::Ok(())
    })?;
    Ok(without_basis(serde_json::to_value(report)?))
}

fn effectiveness(source: &WithStore<Caller<'_>>) -> anyhow::Result<Value> {
    let report = block_on(source.effectiveness([HOURS, ALWAYS], 1))?;

    black_box((report.summary(), report.sections(), report.table(false)));
    Ok(without_basis(report.to_json()))
}

fn inbox(source: &WithStore<Caller<'_>>) -> anyhow::Result<Value> {
    let selection = Selection { inbox_of: Some(BureauNumber(READER)), ..Selection::default() };
    let inbox = block_on(source.inbox(&ALWAYS, |_| Ok(selection.clone()), Shown::Lines))?;

    let mut lines = Vec::new();
    inbox.findings.each_line(|line| {
        lines.push(line);
        anyhow::Ok(())
    })?;
    Ok(json!({"lines": lines, "cases": format!("{:?}", inbox.cases)}))
}

fn cases(source: &WithStore<Caller<'_>>) -> anyhow::Result<Value> {
    let Cases { list, has_withheld, bureaus, .. } = block_on(source.cases())?;

    let list: Value = list.iter().map(|case| case.to_json(&bureaus)).collect();
    Ok(json!({"list": list, "has_withheld": has_withheld}))
}

fn review(source: &WithStore<Caller<'_>>) -> anyhow::Result<Value> {
    let options = ReviewOptions { at_ms: source.ledger.now().0, unused_days: 7, expiring_days: 30 };
    let review = block_on(source.review(options))?;

    black_box(review.table());
    Ok(without_basis(serde_json::to_value(review)?))
}

fn waiting(source: &WithStore<Caller<'_>>) -> anyhow::Result<Value> {
    let waiting = block_on(source.waiting(BureauNumber(READER)))?;

    // Only a direct read needs a cursor.
    Ok(json!(format!("{:?}", Waiting { cursor: UnixMillis(0), ..waiting })))
}

/// Reads the rows that the Parquet export copies. It cannot read the ledger instead.
fn exported_rows(store: &Store) -> anyhow::Result<()> {
    for (day, _) in store.day_checksums() {
        for list in [DayList::Findings, DayList::Unmatched] {
            store.each_row(list, day, &mut |_| anyhow::Ok(()))?;
        }
    }
    Ok(())
}

fn without_basis(mut result: Value) -> Value {
    result["basis"] = Value::Null;
    result
}
