//! Lists of findings: by claimed time for an overview, and by acceptance for a bureau's inbox.

mod entry;
mod inbox;
mod order;
mod selection;
mod since;
mod table;

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::ops::Range;

use muniment_client::LedgerRecord;
use muniment_core::{BureauNumber, Kind, UnixMillis};
use serde::ser::SerializeMap as _;
use serde::{Serialize, Serializer};

pub use self::entry::Entry;
pub use self::selection::Selection;
pub(crate) use self::since::{arose_in, earliest_claimed};
use super::Array;
use crate::figures::{Audience, Figures, States, Subject, Whose, is_counted};
use crate::finding::{Finding, FindingType, State};
use crate::names::Bureaus;
use crate::read::{Basis, Reader, Sink, Source};
use crate::spool::Spool;
use crate::statement::Statement;

/// The numbers by which a list is sorted, the most significant first.
type SortKey = [u64; 3];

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
    /// The states of what was selected.
    selected: States,
    inbox_of: Option<BureauNumber>,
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

struct Lister<'a> {
    selection: &'a Selection,
    /// With this period, findings are selected and sorted by acceptance.
    accepted: Option<&'a Range<UnixMillis>>,
    audience: Audience,
    attention: Attention,
    selected: States,
    listed: Spool<SortKey, Entry>,
}

impl Lister<'_> {
    fn count_attention(&mut self, finding: &Finding, is_in_period: bool) {
        let has_returned = self.audience.bureau.is_some_and(|us| finding.returns_to() == Some(us));
        self.attention.returned += usize::from(has_returned);

        if is_in_period && is_counted(finding) {
            let is_of_our_data = self.audience.whose(&Subject::of(finding)) == Whose::OfOurData;
            let was_served = is_of_our_data && finding.kind() != FindingType::Attempt;

            self.attention.served += usize::from(was_served && finding.state() != State::Cleared);
            self.attention.open += usize::from(finding.state() == State::Open);
        }
    }
}

impl Sink for Lister<'_> {
    fn counts_findings(&self) -> bool {
        true
    }

    fn finding(&mut self, finding: &Finding, kind: Kind, about: &Statement<'_>) -> anyhow::Result<()> {
        let is_in_period = self.accepted.is_none_or(|period| arose_in(finding, period));
        self.count_attention(finding, is_in_period);

        let is_timely = is_in_period || self.selection.has_returned(finding);
        if !is_timely || !self.selection.has(finding) {
            return Ok(());
        }

        self.selected.add(finding);
        let at_ms = if self.accepted.is_some() { finding.accepted_ms } else { finding.occurred_ms };
        let key = [at_ms, finding.leaf, finding.kind() as u64];
        self.selection
            .rows(finding)
            .iter()
            .try_for_each(|row| self.listed.push(key, &Entry::new(row, kind, about)))
    }
}

impl Findings {
    /// The findings whose claimed time begins in a period. It lists the latest `count` of each state, type and
    /// pair of bureaus, and as many of the oldest open ones.
    ///
    /// # Errors
    /// If a call fails.
    pub async fn of_period(
        source: &dyn Source,
        period: &Range<UnixMillis>,
        selection: &Selection,
        count: usize,
    ) -> anyhow::Result<Self> {
        let mut reader = Reader::for_periods(source).await?;
        Self::read(&mut reader, period, None, selection).await?.shortened(count)
    }

    /// The findings that arose in a period of the ledger's time, whatever time their records claim. The
    /// reader must have been opened for all time.
    ///
    /// # Errors
    /// If a call fails.
    pub async fn of_acceptance(
        reader: &mut Reader<'_>,
        accepted: &Range<UnixMillis>,
        selection: &Selection,
    ) -> anyhow::Result<Self> {
        let decider = selection.inbox_of.or_else(|| reader.source.caller());
        let claimed = earliest_claimed(reader, accepted.start, decider).await?..UnixMillis(u64::MAX);
        Self::read(reader, &claimed, Some(accepted), selection).await
    }

    /// The findings in some records, which must ascend, with those that only the other half shows. The mark
    /// that a corrected time leaves on another day is not among them.
    pub(crate) async fn of_records(
        reader: &mut Reader<'_>,
        records: &[LedgerRecord],
        selection: &Selection,
    ) -> anyhow::Result<Vec<Entry>> {
        if let Some(first) = records.first() {
            reader.fetch_targets(first.stub.accepted_at).await?;
        }

        let mut times = BTreeSet::new();
        for found in records {
            times.insert(found.stub.occurred_at);
            times.extend(reader.corrections().of(found).filter_map(|correction| correction.new_start()));
        }
        let Some((first, last)) = times.first().zip(times.last()) else { return Ok(Vec::new()) };

        let mut entries = Vec::new();
        Self::read(reader, &(*first..UnixMillis(last.0 + 1)), None, selection).await?.each(|entry| {
            let is_named = records.binary_search_by_key(&entry.finding.leaf, |found| found.leaf.0).is_ok();
            if is_named && !entry.finding.is_moved {
                entries.push(entry);
            }
            Ok(())
        })?;
        Ok(entries)
    }

    /// The findings whose claimed time begins in `claimed`.
    async fn read(
        reader: &mut Reader<'_>,
        claimed: &Range<UnixMillis>,
        accepted: Option<&Range<UnixMillis>>,
        selection: &Selection,
    ) -> anyhow::Result<Self> {
        let mut lister = Lister {
            selection,
            accepted,
            audience: reader.audience(),
            attention: Attention::default(),
            selected: States::default(),
            listed: Spool::new(),
        };
        let (_, figures) = Box::pin(reader.period(claimed, &[], &mut lister)).await?;

        Ok(Self {
            basis: reader.basis.clone(),
            bureaus: reader.bureaus.clone(),
            audience: lister.audience,
            attention: lister.attention,
            figures,
            selected: lister.selected,
            inbox_of: selection.inbox_of,
            listed: lister.listed.into(),
        })
    }

    /// The states of the selected findings: a line for each pair of bureaus and type.
    #[must_use]
    pub fn summary(&self) -> Vec<String> {
        self.selected.in_words(self.audience, &self.bureaus)
    }

    /// Visits the listed findings in order.
    ///
    /// # Errors
    /// The first error of `visit`, or of the temporary file.
    pub fn each(&self, visit: impl FnMut(Entry) -> anyhow::Result<()>) -> anyhow::Result<()> {
        self.listed.borrow_mut().each(visit)
    }

    /// The listed findings alone, for JSON.
    pub fn list(&self) -> impl Serialize {
        Array(&self.listed, &self.bureaus)
    }
}

impl Serialize for Findings {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(None)?;
        map.serialize_entry("basis", &self.basis)?;
        self.figures
            .to_json(self.audience, &self.bureaus)
            .iter()
            .try_for_each(|(key, value)| map.serialize_entry(key, value))?;
        map.serialize_entry("days", &self.figures.days_to_json())?;
        map.serialize_entry("findings", &self.list())?;
        map.end()
    }
}
