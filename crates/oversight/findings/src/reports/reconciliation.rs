//! The exchanges of a period, each with its two halves.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;

use muniment_core::UnixMillis;
use muniment_reader::{Basis, Bureaus, Error, Result, Source, Spool};
use serde::{Serialize, Serializer};

use super::{Array, Element, cannot_tell, mark_expired};
use crate::exchanges::{By, Exchange, Line, Status, Totals, TotalsJson, TrafficJson};
use crate::figures::{Audience, Figures, FindingTotalsJson, Section, Table};
use crate::json::sorted;
use crate::read::{Evaluator, Sink};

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
    /// Sorted by time and first leaf.
    listed: RefCell<Spool<(u64, u64), Exchange>>,
}

/// Collects the exchanges that a reconciliation lists.
pub struct ExchangeLister<'a> {
    wanted: Listed<'a>,
    bureau: Option<u32>,
    spool: Spool<(u64, u64), Exchange>,
}

impl<'a> ExchangeLister<'a> {
    /// An empty list. It fails if `wanted` names an unknown bureau.
    pub fn new(wanted: Listed<'a>, bureaus: &Bureaus) -> Result<Self> {
        let bureau = wanted.involving.map(|name| bureaus.find(name)).transpose()?;
        Ok(Self { wanted, bureau: bureau.map(|bureau| bureau.0), spool: Spool::new() })
    }

    /// Whether an exchange is wanted, provided that it is among the latest.
    pub fn is_listed(&self, exchange: &Exchange) -> bool {
        self.wanted.count > 0
            && (self.wanted.matched || exchange.is_notable())
            && (self.bureau.is_none() || exchange.bureaus().contains(&self.bureau))
    }

    /// The reconciliation that lists these exchanges.
    pub fn finish(
        self,
        basis: Basis,
        bureaus: Bureaus,
        audience: Audience,
        figures: Figures,
        totals: Totals,
    ) -> Result<Reconciliation> {
        let listed = self.spool.latest(self.wanted.count, Exchange::status, Exchange::sort_key)?.into();
        Ok(Reconciliation { basis, bureaus, audience, figures, totals, listed })
    }
}

impl Sink for ExchangeLister<'_> {
    fn exchange(&mut self, exchange: &Exchange) -> Result<()> {
        if self.is_listed(exchange) { self.spool.push(exchange.sort_key(), exchange) } else { Ok(()) }
    }
}

impl Exchange {
    /// Its place in a list: its time, and its first leaf.
    pub fn sort_key(&self) -> (u64, u64) {
        (self.counted_at().0, self.first().leaf)
    }
}

impl Reconciliation {
    /// Reconciles the exchanges that [count](Exchange::counted_at) in a period.
    ///
    /// # Errors
    /// If a call fails, or `wanted` names no bureau.
    pub async fn read(source: &dyn Source, period: &Range<UnixMillis>, wanted: Listed<'_>) -> Result<Self> {
        let mut evaluator = Evaluator::for_periods(source).await?;
        let mut lister = ExchangeLister::new(wanted, &evaluator.bureaus)?;
        let (totals, figures) = Box::pin(evaluator.period(period, &[], &mut lister)).await?;

        let audience = evaluator.audience();
        lister.finish(evaluator.basis, evaluator.bureaus, audience, figures, totals)
    }

    /// Says what a floor has taken out of its period.
    ///
    /// # Errors
    /// If the period ends before the floor, and has no exchange.
    pub fn under_floor(mut self, floor: UnixMillis, period: &Range<UnixMillis>) -> Result<Self> {
        mark_expired(&mut self.basis, floor, period, self.totals.all.exchanges() == 0)?;
        Ok(self)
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
    pub fn each<E: From<Error>>(&self, mut visit: impl FnMut(Line<'_>) -> Result<(), E>) -> Result<(), E> {
        let mut listed = self.listed.borrow_mut();
        listed.each(|exchange| visit(Line { exchange: &exchange, bureaus: &self.bureaus }))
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

    /// The fields of its JSON.
    #[must_use]
    pub fn json(&self) -> ReconciliationJson<'_> {
        ReconciliationJson {
            basis: &self.basis,
            counts: self.totals.all.by_status(),
            not_independent: self.totals.dependent,
            figures: self.figures.json(self.audience, &self.bureaus),
            totals: self.totals.json(&self.bureaus),
            traffic: self.totals.traffic.json(self.audience, &self.bureaus),
            exchanges: Array(&self.listed, &self.bureaus),
        }
    }

    /// The counts, the states of the findings, and what the report covers.
    #[must_use]
    pub fn summary(&self) -> Vec<String> {
        let Totals { all, dependent, .. } = &self.totals;
        let is_shown = |status: &Status| *status <= Status::Ambiguous || all.of(*status) > 0;
        let counts = Status::ALL
            .into_iter()
            .filter(is_shown)
            .map(|status| format!("{} {}", all.of(status), status.label()));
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
        self.json().serialize(serializer)
    }
}

/// The JSON of a [`Reconciliation`].
#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub struct ReconciliationJson<'a> {
    basis: &'a Basis,
    #[serde(serialize_with = "sorted")]
    counts: BTreeMap<Status, usize>,
    not_independent: usize,
    #[serde(flatten, serialize_with = "sorted")]
    figures: FindingTotalsJson,
    #[serde(serialize_with = "sorted")]
    totals: TotalsJson<'a>,
    #[serde(serialize_with = "sorted")]
    traffic: TrafficJson<'a>,
    /// The latest of each status, ascending by time.
    #[cfg_attr(feature = "typescript", ts(as = "Vec<crate::exchanges::ExchangeJson<'a>>"))]
    exchanges: Array<'a, (u64, u64), Exchange>,
}
