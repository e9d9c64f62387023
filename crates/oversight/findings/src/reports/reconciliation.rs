//! The exchanges of a period, each with its two halves.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;

use anyhow::ensure;
use muniment_core::UnixMillis;
use serde::ser::SerializeMap as _;
use serde::{Serialize, Serializer};

use super::{Array, Element, cannot_tell};
use crate::exchanges::{By, Exchange, Line, Report, Status, Totals};
use crate::figures::{Audience, Figures, Section, Table};
use crate::names::Bureaus;
use crate::packed::Packed as _;
use crate::read::{Basis, Reader, Sink, Source};
use crate::spool::Spool;
use crate::store::{Group, Item, Store, Summary, from_store};

/// Which exchanges are listed. The totals cover all.
#[derive(Clone, Copy, Debug)]
pub struct Listed<'a> {
    /// Whether matched ones are, if they were not corrected.
    pub matched: bool,
    /// Only those in which this bureau, by name or number, reported a side or answers for one.
    pub involving: Option<&'a str>,
    /// The most of each status. The latest are kept.
    pub count: usize,
}

/// A reconciliation. Its JSON is written without holding the exchanges in memory.
pub struct Reconciliation {
    basis: Basis,
    /// The bureaus' names.
    pub bureaus: Bureaus,
    audience: Audience,
    figures: Figures,
    totals: Totals,
    /// Sorted by start and first leaf.
    listed: RefCell<Spool<(u64, u64), Exchange>>,
}

struct Lister<'a> {
    wanted: Listed<'a>,
    bureau: Option<u32>,
    spool: Spool<(u64, u64), Exchange>,
}

impl<'a> Lister<'a> {
    fn new(wanted: Listed<'a>, bureaus: &Bureaus) -> anyhow::Result<Self> {
        let bureau = wanted.involving.map(|name| bureaus.find(name)).transpose()?;
        Ok(Self { wanted, bureau: bureau.map(|bureau| bureau.0), spool: Spool::new() })
    }

    fn is_listed(&self, exchange: &Exchange) -> bool {
        self.wanted.count > 0
            && (self.wanted.matched || exchange.is_notable())
            && (self.bureau.is_none() || exchange.bureaus().contains(&self.bureau))
    }

    fn finish(self) -> anyhow::Result<RefCell<Spool<(u64, u64), Exchange>>> {
        Ok(self.spool.latest(self.wanted.count, Exchange::status, sort_key)?.into())
    }
}

impl Sink for Lister<'_> {
    fn exchange(&mut self, exchange: &Exchange) -> anyhow::Result<()> {
        if self.is_listed(exchange) { self.spool.push(sort_key(exchange), exchange) } else { Ok(()) }
    }
}

impl Item for Exchange {
    fn summary(&self) -> Summary {
        Summary::of_one((self.counted_at().0, self.first().leaf), sort_key(self))
    }

    fn likeness(&self) -> Vec<u8> {
        (self.status() as usize, self.bureaus()).to_packed()
    }

    fn is_whole(&self) -> bool {
        !self.reports.is_empty() && self.reports.iter().all(Report::is_whole)
    }
}

fn sort_key(exchange: &Exchange) -> (u64, u64) {
    (exchange.start().0, exchange.first().leaf)
}

impl Reconciliation {
    /// Reconciles the exchanges with a report that begins in a period.
    ///
    /// # Errors
    /// If a call fails, or `wanted` names no bureau.
    pub async fn read(
        source: &dyn Source,
        period: &Range<UnixMillis>,
        wanted: Listed<'_>,
    ) -> anyhow::Result<Self> {
        if let Some(store) = source.store() {
            let lister = Lister::new(wanted, &store.bureaus)?;
            if let Some(stored) = from_store(source, |store| Self::stored(store, period, lister)) {
                return Ok(stored);
            }
        }

        let mut reader = Reader::for_periods(source).await?;
        let mut lister = Lister::new(wanted, &reader.bureaus)?;
        let (totals, figures) = Box::pin(reader.period(period, &[], &mut lister)).await?;
        let listed = lister.finish()?;

        let audience = reader.audience();
        Ok(Self { basis: reader.basis, bureaus: reader.bureaus, audience, figures, totals, listed })
    }

    fn stored(store: &Store, period: &Range<UnixMillis>, mut lister: Lister<'_>) -> anyhow::Result<Self> {
        let Listed { matched, count, .. } = lister.wanted;
        ensure!(!matched || count == 0, "the store only counts the matched exchanges");
        let parts = store.parts(period)?;

        let groups = if count == 0 { Vec::new() } else { store.exchanges(period)? };
        let mut by_status = BTreeMap::<_, Vec<_>>::new();
        for Group { sample, nodes } in groups.into_iter().filter(|group| lister.is_listed(&group.sample)) {
            by_status.entry(sample.status()).or_default().extend(nodes);
        }
        for mut nodes in by_status.into_values() {
            let latest = store.take_greatest(&mut nodes, count, |all| all.listed.last)?;
            store.each(&latest, &mut |single| lister.exchange(&store.item(single)?))?;
        }

        Ok(Self {
            basis: store.basis(parts.records().reports()),
            bureaus: store.bureaus.clone(),
            audience: store.audience,
            figures: parts.figures()?,
            totals: parts.totals()?,
            listed: lister.finish()?,
        })
    }

    /// What it covers.
    #[must_use]
    pub const fn basis(&self) -> &Basis {
        &self.basis
    }

    /// The number of matched exchanges.
    #[must_use]
    pub const fn matched(&self) -> usize {
        self.totals.all.of(Status::Matched)
    }

    /// Visits the listed exchanges in the order of time.
    ///
    /// # Errors
    /// The first error of `visit`, or of the temporary file.
    pub fn each(&self, mut visit: impl FnMut(Line<'_>) -> anyhow::Result<()>) -> anyhow::Result<()> {
        let mut listed = self.listed.borrow_mut();
        listed.each(|it| visit(Line { exchange: &it, bureaus: &self.bureaus }))
    }

    /// The totals of each group. `is_for_programs` adds the columns that tables leave out.
    #[must_use]
    pub fn totals(&self, by: By, is_for_programs: bool) -> Table {
        self.totals.table(by, is_for_programs, &self.figures, &self.bureaus)
    }

    /// The exchanges of each pair of bureaus and data set.
    #[must_use]
    pub fn traffic(&self) -> Table {
        self.totals.traffic.table(&self.bureaus)
    }

    /// The tables by bureau, for people.
    #[must_use]
    pub fn sections(&self) -> Vec<Section> {
        self.figures.sections(self.audience, &self.bureaus)
    }

    /// The states of the findings, for each pair of bureaus and type.
    #[must_use]
    pub fn states(&self) -> Table {
        self.figures.states.table(&self.bureaus, |_| true)
    }

    /// The counts, the states of the findings, and what the report covers.
    #[must_use]
    pub fn summary(&self) -> Vec<String> {
        let Totals { all, dependent, .. } = &self.totals;
        let is_shown = |status: &Status| *status <= Status::Ambiguous || all.of(*status) > 0;
        let counts =
            Status::ALL.into_iter().filter(is_shown).map(|it| format!("{} {}", all.of(it), it.label()));
        let mut lines = vec![counts.collect::<Vec<_>>().join(", ")];
        lines.extend(self.figures.in_words(self.audience, &self.bureaus));
        lines.extend(cannot_tell([&self.totals]));
        if *dependent > 0 {
            lines.push(format!("{dependent} pairs are not independent: one bureau submitted both sides"));
        }
        lines.push(format!("from {}", self.basis));
        lines
    }
}

impl Element for Exchange {
    fn json<'a>(&'a self, bureaus: &'a Bureaus) -> impl Serialize {
        Line { exchange: self, bureaus }.json()
    }
}

impl Serialize for Reconciliation {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(None)?;
        map.serialize_entry("basis", &self.basis)?;
        map.serialize_entry("counts", &self.totals.counts_to_json())?;
        map.serialize_entry("not_independent", &self.totals.dependent)?;
        self.figures
            .to_json(self.audience, &self.bureaus)
            .iter()
            .try_for_each(|(key, value)| map.serialize_entry(key, value))?;
        map.serialize_entry("totals", &self.totals.to_json(&self.bureaus))?;
        map.serialize_entry("traffic", &self.totals.traffic.to_json(&self.bureaus))?;
        map.serialize_entry("exchanges", &Array(&self.listed, &self.bureaus))?;
        map.end()
    }
}
