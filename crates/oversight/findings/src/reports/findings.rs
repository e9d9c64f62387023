//! Lists of findings: by claimed time for an overview, and by acceptance for a bureau's inbox.

mod entry;
pub(crate) mod inbox;
mod lister;
mod order;
mod selection;
mod since;
mod table;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use muniment_client::LedgerRecord;
use muniment_core::{Kind, UnixMillis};
use muniment_reader::statement::Statement;
use muniment_reader::{Basis, Bureaus, Error, Result, Source, Spool};
use serde::{Serialize, Serializer};

pub use self::entry::Entry;
use self::inbox::AwaitingRows;
pub use self::inbox::Inbox;
pub use self::lister::Lister;
pub use self::selection::Selection;
pub use self::since::accepted_to_arise_in;
pub(crate) use self::since::{arose_in, earliest_claimed};
use self::table::SharedLine;
pub use self::table::shared_line;
use super::{Array, mark_expired};
use crate::figures::{Audience, Figures, FindingTotalsJson, PilotDayJson, Span, States};
use crate::json::sorted;
use crate::read::Evaluator;

/// The numbers by which a list is sorted, the most significant first.
type SortKey = [u64; 4];

/// How much of a list will be shown. A store leaves the rest unread.
#[derive(Clone, Copy, Debug)]
pub enum Shown {
    /// Every finding.
    All,
    /// What [`Findings::each_line`] shows.
    Lines,
    /// What [`Findings::inbox`] shows with this count.
    Latest(usize),
}

/// Some findings, and the figures of all that were examined.
pub struct Findings {
    /// What they cover.
    pub basis: Basis,
    /// The bureaus' names.
    pub bureaus: Bureaus,
    /// The bureau that reads.
    pub audience: Audience,
    /// What needs that bureau's attention, whatever was selected.
    pub attention: Attention,
    /// The figures, whatever was selected.
    figures: Figures,
    /// Whether any finding was selected.
    has_selected: bool,
    /// The states of what was selected.
    selected: States,
    awaiting: AwaitingRows,
    /// The selected findings that share a line of a table.
    shared: BTreeMap<SharedLine, Span>,
    listed: RefCell<Spool<SortKey, Entry>>,
}

/// Counts of findings that a bureau should know of, although they need not concern it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Attention {
    /// Those about its data that was served to others, unless they are cleared.
    pub served: usize,
    /// Those that have changed since it decided them.
    pub returned: usize,
    /// The open ones, whomever they concern.
    pub open: usize,
}

impl Findings {
    /// The findings whose claimed time begins in a period. It lists the latest `count` of each state, type and
    /// pair of bureaus, and as many of the oldest open ones.
    pub async fn of_period(
        source: &dyn Source,
        period: &Range<UnixMillis>,
        selection: &Selection,
        count: usize,
    ) -> Result<Self> {
        let mut evaluator = Evaluator::for_periods(source).await?;
        Self::read(&mut evaluator, period, None, selection).await?.shortened(count)
    }

    /// The findings that arose in a period of the ledger's time, whatever time their records claim. The
    /// evaluator must have been opened for all time.
    pub async fn of_acceptance(
        evaluator: &mut Evaluator<'_>,
        accepted: &Range<UnixMillis>,
        selection: &Selection,
    ) -> Result<Self> {
        if let Some(known) =
            evaluator.known.and_then(|known| known.findings_of_acceptance(accepted, selection))
        {
            return Ok(known);
        }
        Self::read_accepted(evaluator, accepted, selection).await
    }

    async fn read_accepted(
        evaluator: &mut Evaluator<'_>,
        accepted: &Range<UnixMillis>,
        selection: &Selection,
    ) -> Result<Self> {
        // What has returned to the caller is counted even in another bureau's inbox.
        let deciders = selection.inbox_of.into_iter().chain(evaluator.source.caller()).collect();
        let start = earliest_claimed(evaluator, accepted.start, deciders).await?;

        Self::read(evaluator, &(start..UnixMillis(u64::MAX)), Some(accepted), selection).await
    }

    /// The findings in some records, which must ascend, with those that only the other half shows. The mark
    /// that a corrected time leaves on another day is not among them.
    pub(crate) async fn of_records(
        evaluator: &mut Evaluator<'_>,
        records: &[LedgerRecord],
        selection: &Selection,
    ) -> Result<Vec<Entry>> {
        if let Some(first) = records.first() {
            evaluator.fetch_targets(first.stub.accepted_at).await?;
        }

        let (expired, current): (Vec<_>, Vec<_>) =
            records.iter().cloned().partition(|found| evaluator.context.is_expired(found));
        let mut entries = Box::pin(Self::of_expired(evaluator, &expired, selection)).await?;

        let mut positions = BTreeSet::new();
        for found in &current {
            let corrected = evaluator.corrections().of(found).filter_map(|correction| correction.new_start());
            positions.extend(corrected.chain([found.stub.occurred_at]).map(|start| (start.0, found.leaf.0)));
        }
        let positions = Vec::from_iter(positions);
        let Some(((first_ms, _), (last_ms, _))) = positions.first().zip(positions.last()) else {
            return Ok(entries);
        };
        let claimed = UnixMillis(*first_ms)..UnixMillis(last_ms + 1);

        let found = match evaluator.known.and_then(|known| known.findings_at(&claimed, &positions, selection))
        {
            Some(known) => known,
            None => Self::read(evaluator, &claimed, None, selection).await?,
        };

        found.each::<Error>(|entry| {
            let is_named = current.binary_search_by_key(&entry.finding.leaf, |found| found.leaf.0).is_ok();
            if is_named && !entry.finding.is_moved {
                entries.push(entry);
            }
            Ok(())
        })?;
        Ok(entries)
    }

    /// No period has expired reports. But members keep those of an open case, which still needs their findings.
    async fn of_expired(
        evaluator: &mut Evaluator<'_>,
        records: &[LedgerRecord],
        selection: &Selection,
    ) -> Result<Vec<Entry>> {
        let mut entries = Vec::new();
        if records.is_empty() {
            return Ok(entries);
        }

        for (found, view) in records.iter().zip(evaluator.views(records).await?) {
            let Some(kind) = Kind::from_number(found.stub.kind) else { continue };
            let statement = view.current(found).and_then(Statement::of).unwrap_or_default();

            let selected = view.findings.iter().filter(|finding| selection.has(finding) && !finding.is_moved);
            entries.extend(selected.map(|finding| Entry::new(finding, kind, &statement)));
        }
        Ok(entries)
    }

    /// The findings whose claimed time begins in `claimed`.
    async fn read(
        evaluator: &mut Evaluator<'_>,
        claimed: &Range<UnixMillis>,
        accepted: Option<&Range<UnixMillis>>,
        selection: &Selection,
    ) -> Result<Self> {
        let mut lister = Lister::new(selection, accepted, evaluator.audience());
        let (_, figures) = Box::pin(evaluator.period(claimed, &[], &mut lister)).await?;

        Ok(lister.finish(evaluator.basis.clone(), evaluator.bureaus.clone(), figures))
    }

    /// Says what a floor has taken out of the list for a period.
    ///
    /// # Errors
    /// If the period ends before the floor, and the list is empty.
    pub fn under_floor(mut self, floor: UnixMillis, period: &Range<UnixMillis>) -> Result<Self> {
        mark_expired(&mut self.basis, floor, period, !self.has_selected)?;
        Ok(self)
    }

    /// The states of the selected findings: a line for each pair of bureaus and type.
    #[must_use]
    pub fn summary(&self) -> Vec<String> {
        self.selected.in_words(self.audience, &self.bureaus)
    }

    /// Visits the listed findings in order.
    pub fn each<E: From<Error>>(&self, visit: impl FnMut(Entry) -> Result<(), E>) -> Result<(), E> {
        self.listed.borrow_mut().each(visit)
    }

    /// The listed findings alone, for JSON.
    pub fn list(&self) -> impl Serialize {
        Array(&self.listed, &self.bureaus)
    }
}

impl Serialize for Findings {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let report = FindingsReportJson {
            basis: &self.basis,
            figures: self.figures.json(self.audience, &self.bureaus),
            days: self.figures.days_json(),
            findings: Array(&self.listed, &self.bureaus),
        };
        report.serialize(serializer)
    }
}

/// The JSON of [`Findings`].
#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub struct FindingsReportJson<'a> {
    basis: &'a Basis,
    #[serde(flatten, serialize_with = "sorted")]
    figures: FindingTotalsJson,
    #[serde(serialize_with = "sorted")]
    days: Vec<PilotDayJson>,
    /// The latest of each group, ascending by time.
    #[cfg_attr(feature = "typescript", ts(as = "Vec<entry::ListedFindingJson<'a>>"))]
    findings: Array<'a, SortKey, Entry>,
}
