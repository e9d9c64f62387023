//! Lists of findings: by claimed time for an overview, and by acceptance for a bureau's inbox.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use muniment_client::LedgerRecord;
use muniment_core::limits::LATE_REPORT_MS;
use muniment_core::v1::{Period, Question};
use muniment_core::{BureauNumber, Kind, UnixMillis, Verdict};
use serde::ser::SerializeMap as _;
use serde::{Serialize, Serializer};
use serde_json::{Value, json};

use super::{Array, Element};
use crate::exchanges::{Exchange, Status, is_due, margin_ms};
use crate::figures::Figures;
use crate::finding::{Finding, FindingType, Standing};
use crate::names::Bureaus;
use crate::read::{Basis, Reader, Sink, Source, of_kinds, scan_until};
use crate::spool::Spool;
use crate::statement::Statement;
use crate::words::{flags, kind_name, time};

/// A row of the inbox with more findings does not name their records.
const ROW_LEAVES_MAX: usize = 10_000;

/// Which findings are listed. An empty list selects all.
#[derive(Clone, Debug, Default)]
pub struct Selection {
    /// The bureau that they concern.
    pub bureau: Option<BureauNumber>,
    /// The source of a claim. 0 selects the findings that have none.
    pub claimant: Option<BureauNumber>,
    /// Their types.
    pub types: Vec<FindingType>,
    /// Their standings.
    pub standings: Vec<Standing>,
    /// Whether only those that await a reply are selected.
    pub unanswered: bool,
    /// Their records.
    pub leaves: BTreeSet<u64>,
}

impl Selection {
    pub(crate) fn has(&self, finding: &Finding) -> bool {
        self.bureau.is_none_or(|it| finding.bureau == Some(it.0))
            && self.claimant.is_none_or(|it| finding.claimant.unwrap_or(0) == it.0)
            && (self.types.is_empty() || self.types.contains(&finding.kind()))
            && (self.standings.is_empty()
                || self.standings.iter().any(|standing| finding.has_standing(*standing)))
            && (!self.unanswered || finding.awaits_reply())
            && (self.leaves.is_empty() || self.leaves.contains(&finding.leaf))
    }
}

/// A finding with the corrected values of its record.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Entry {
    /// The finding.
    #[prost(message, required, tag = "1")]
    pub finding: Finding,
    #[prost(string, tag = "2")]
    kind: String,
    #[prost(uint32, tag = "3")]
    pub(crate) submitter: u32,
    #[prost(string, tag = "4")]
    exchange: String,
    #[prost(string, tag = "5")]
    provider: String,
    #[prost(string, tag = "6")]
    consumer: String,
    #[prost(string, tag = "7")]
    what: String,
    #[prost(uint64, tag = "8")]
    rows: u64,
}

impl Entry {
    /// The headings of [`Self::cells`].
    pub const COLUMNS: &'static [&'static str] = &[
        "leaf",
        "accepted_at",
        "occurred_at",
        "type",
        "concerns",
        "standing",
        "flags",
        "name",
        "what",
        "exchange",
        "other_leaf",
        "rows",
        "reply",
    ];

    /// Its row in a table or a CSV file.
    #[must_use]
    pub fn cells(&self, bureaus: &Bureaus) -> Vec<String> {
        let finding = &self.finding;
        vec![
            finding.leaf.to_string(),
            time(UnixMillis(finding.accepted_ms)),
            time(UnixMillis(finding.occurred_ms)),
            finding.kind().label(),
            finding.bureau.map_or_else(|| "(no bureau)".to_owned(), |it| bureaus.name(BureauNumber(it))),
            finding.standing_in_words(bureaus),
            flags(Verdict(finding.flags)).join(" "),
            finding.name.clone(),
            if self.what.is_empty() { self.kind.clone() } else { self.what.clone() },
            self.exchange.clone(),
            finding.other_leaf.map(|leaf| leaf.to_string()).unwrap_or_default(),
            Some(self.rows).filter(|rows| *rows > 0).map(|rows| rows.to_string()).unwrap_or_default(),
            finding.last_reply().map(|reply| reply.text).unwrap_or_default(),
        ]
    }
}

impl Element for Entry {
    fn json<'a>(&'a self, bureaus: &'a Bureaus) -> impl Serialize {
        #[derive(Serialize)]
        struct Json<'a, F> {
            #[serde(flatten)]
            finding: F,
            kind: &'a str,
            submitter: u32,
            exchange: &'a str,
            provider: &'a str,
            consumer: &'a str,
            what: &'a str,
            rows: u64,
        }
        let Self { finding, kind, submitter, exchange, provider, consumer, what, rows } = self;
        Json {
            finding: finding.json(bureaus),
            kind,
            submitter: *submitter,
            exchange,
            provider,
            consumer,
            what,
            rows: *rows,
        }
    }
}

/// Some findings, and the figures of all that were examined.
pub struct Findings {
    /// What they cover.
    pub basis: Basis,
    /// The bureaus' names.
    pub bureaus: Bureaus,
    /// The figures, whatever was selected.
    pub figures: Figures,
    /// How many of the selected findings await a reply, by type and claimant.
    pub awaiting: BTreeMap<(FindingType, Option<u32>), usize>,
    /// The earliest acceptance of those, and of the reports that may still become one.
    pub awaiting_since: Option<UnixMillis>,
    listed: RefCell<Spool<(u64, u64, i32), Entry>>,
}

struct Lister<'a> {
    selection: &'a Selection,
    /// With this period, findings are selected and sorted by acceptance.
    accepted: Option<&'a Range<UnixMillis>>,
    spool: Spool<(u64, u64, i32), Entry>,
    awaiting: BTreeMap<(FindingType, Option<u32>), usize>,
    awaiting_since_ms: u64,
    now: UnixMillis,
}

impl Sink for Lister<'_> {
    fn counts_findings(&self) -> bool {
        true
    }

    fn exchange(&mut self, exchange: &Exchange) -> anyhow::Result<()> {
        let (report, bureau) = (exchange.first(), self.selection.bureau.map(|it| it.0));
        if exchange.status() != Status::Matched
            && !is_due(report, self.now)
            && report.other().accused() == bureau
        {
            self.awaiting_since_ms = self.awaiting_since_ms.min(report.changed_ms);
        }
        Ok(())
    }
    fn finding(&mut self, finding: &Finding, kind: Kind, about: &Statement<'_>) -> anyhow::Result<()> {
        if !self.selection.has(finding) || self.accepted.is_some_and(|it| !arose_in(finding, it)) {
            return Ok(());
        }
        if finding.awaits_reply() {
            *self.awaiting.entry((finding.kind(), finding.claimant)).or_default() += 1;
            self.awaiting_since_ms = self.awaiting_since_ms.min(finding.accepted_ms);
        }
        let [provider, consumer] = about.parties.map(str::to_owned);
        let [kind, exchange, what] =
            [kind_name(kind.number()), about.exchange, about.what].map(str::to_owned);
        let at_ms = if self.accepted.is_some() { finding.accepted_ms } else { finding.occurred_ms };
        let entry = Entry {
            finding: finding.clone(),
            kind,
            submitter: finding.submitter,
            exchange,
            provider,
            consumer,
            what,
            rows: about.rows,
        };
        self.spool.push((at_ms, finding.leaf, finding.kind), &entry)
    }
}

/// A half goes missing a day after its report, and must still reach those who ask since their last look.
pub(crate) fn arose_in(finding: &Finding, period: &Range<UnixMillis>) -> bool {
    let is_missing = finding.kind() == FindingType::Missing && finding.decision().is_none();
    let arose_ms = finding.accepted_ms + if is_missing { LATE_REPORT_MS } else { 0 };
    period.start.0 <= arose_ms && finding.accepted_ms < period.end.0
}

impl Findings {
    /// The findings whose claimed time begins in a period. It lists the latest `count` of each standing and
    /// type.
    ///
    /// # Errors
    /// If a call fails.
    pub async fn of_period(
        source: &dyn Source,
        period: &Range<UnixMillis>,
        selection: &Selection,
        count: usize,
    ) -> anyhow::Result<Self> {
        let mut reader = Reader::for_periods(source, period.start).await?;
        let found = Self::read(&mut reader, period, None, selection).await?;
        found.latest(count, |it| it.occurred_ms)
    }

    /// The findings whose claimed time begins in `claimed`.
    async fn read(
        reader: &mut Reader<'_>,
        claimed: &Range<UnixMillis>,
        accepted: Option<&Range<UnixMillis>>,
        selection: &Selection,
    ) -> anyhow::Result<Self> {
        let (spool, awaiting, now) = (Spool::new(), BTreeMap::new(), reader.now);
        let mut lister = Lister { selection, accepted, spool, awaiting, awaiting_since_ms: u64::MAX, now };
        let (_, figures) = Box::pin(reader.period(claimed, &[], &mut lister)).await?;
        Ok(Self {
            basis: reader.basis.clone(),
            bureaus: reader.bureaus.clone(),
            figures,
            awaiting: lister.awaiting,
            awaiting_since: Some(UnixMillis(lister.awaiting_since_ms)).filter(|it| it.0 < u64::MAX),
            listed: lister.spool.into(),
        })
    }

    /// The findings in some records, which must ascend, with those that only the other half shows.
    pub(crate) async fn of_records(
        reader: &mut Reader<'_>,
        records: &[LedgerRecord],
        selection: &Selection,
    ) -> anyhow::Result<Vec<Entry>> {
        if let Some(first) = records.first() {
            reader.fetch_targets(first.stub.accepted_at).await?;
        }
        let corrected =
            records.iter().flat_map(|it| reader.corrections().of(it)).filter_map(|it| it.new_start());
        let times: BTreeSet<UnixMillis> =
            records.iter().map(|it| it.stub.occurred_at).chain(corrected).collect();
        let mut found = Vec::new();
        if let Some((first, last)) = times.first().zip(times.last()) {
            Self::read(reader, &(*first..UnixMillis(last.0 + 1)), None, selection).await?.each(|entry| {
                let is_wanted = records.binary_search_by_key(&entry.finding.leaf, |it| it.leaf.0).is_ok();
                found.extend(is_wanted.then_some(entry));
                Ok(())
            })?;
        }
        Ok(found)
    }

    /// Keeps the latest `count` of each standing and type, and as many of those that await a reply.
    fn latest(self, count: usize, time_ms: fn(&Finding) -> u64) -> anyhow::Result<Self> {
        let group = |Entry { finding, .. }: &Entry| (finding.state(), finding.kind, finding.awaits_reply());
        let key = |Entry { finding, .. }: &Entry| (time_ms(finding), finding.leaf, finding.kind);
        Ok(Self { listed: self.listed.into_inner().latest(count, group, key)?.into(), ..self })
    }

    /// The JSON of a list by acceptance, with the latest `count` of each sort.
    ///
    /// # Errors
    /// If the temporary file fails.
    pub fn inbox(self, count: usize) -> anyhow::Result<Value> {
        // A reply to a whole row names its records and ends at its time, so that it covers nothing else.
        let mut shown = BTreeMap::<_, (Vec<u64>, u64)>::new();
        self.each(|Entry { finding, .. }| {
            if finding.awaits_reply() {
                let (leaves, until_ms) = shown.entry((finding.kind(), finding.claimant)).or_default();
                leaves.extend((leaves.len() <= ROW_LEAVES_MAX).then_some(finding.leaf));
                *until_ms = finding.accepted_ms.saturating_add(1).max(*until_ms);
            }
            Ok(())
        })?;
        let found = self.latest(count, |it| it.accepted_ms)?;
        let row = |(group @ (kind, claimant), count): (&(FindingType, Option<u32>), &usize)| {
            let (leaves, until_ms) = shown.get(group).map(|(leaves, until_ms)| (leaves, until_ms)).unzip();
            let leaves = leaves.filter(|it| it.len() <= ROW_LEAVES_MAX);
            json!({"type": kind.name(), "claimant": claimant, "count": count, "leaves": leaves, "until_ms": until_ms})
        };
        let (awaiting, findings) =
            (found.awaiting.iter().map(row).collect::<Value>(), serde_json::to_value(found.list())?);
        Ok(json!({"basis": found.basis, "awaiting": awaiting, "findings": findings}))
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
        let claimed = earliest_claimed(reader, accepted.start).await?..UnixMillis(u64::MAX);
        Self::read(reader, &claimed, Some(accepted), selection).await
    }

    /// The findings that arose at or after a time, and the older ones that a record since then may have
    /// changed.
    pub(crate) async fn touched_since(
        reader: &mut Reader<'_>,
        since: UnixMillis,
        selection: &Selection,
    ) -> anyhow::Result<Self> {
        let claimed = earliest_claimed(reader, since).await?..UnixMillis(u64::MAX);
        Self::read(reader, &claimed, None, selection).await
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

/// The earliest claimed time that a finding can have if it arose at or after `since`.
async fn earliest_claimed(reader: &Reader<'_>, since: UnixMillis) -> anyhow::Result<UnixMillis> {
    let from_ms = since.0.saturating_sub(LATE_REPORT_MS);
    if from_ms == 0 {
        return Ok(UnixMillis(0));
    }
    let (mut earliest_ms, corrections) = (from_ms, reader.corrections());
    let mut visit = |found: &LedgerRecord| {
        if found.record.is_some() {
            let starts =
                corrections.of(found).filter_map(|it| it.new_start()).chain([found.stub.occurred_at]);
            // The other half may be that much older, and differs only now.
            let margin = margin_ms(
                [Kind::DataDelivered, Kind::DeliveryAcknowledged]
                    .map(Kind::number)
                    .contains(&found.stub.kind),
            );
            earliest_ms = starts.map(|start| start.0.saturating_sub(margin)).fold(earliest_ms, u64::min);
        }
        Ok(())
    };
    let kinds: Vec<Kind> =
        Kind::TABLE.iter().map(|row| row.kind).filter(|kind| kind.is_submitted()).collect();
    let question = Question { accepted: Some(Period { from_ms, to_ms: 0 }), ..of_kinds(&kinds) };
    scan_until(reader.source, question, reader.basis.end, &mut visit).await?;
    let corrected: BTreeSet<_> = corrections
        .all()
        .filter(|(_, it)| it.accepted_at.0 >= from_ms)
        .map(|(leaf, _)| leaf)
        .chain(reader.context.follow_up.decided_since(since))
        .collect();
    Reader::get_each(reader.source, corrected, &mut visit).await?;
    Ok(UnixMillis(earliest_ms))
}

impl Serialize for Findings {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(None)?;
        map.serialize_entry("basis", &self.basis)?;
        self.figures
            .to_json(&self.bureaus)
            .iter()
            .try_for_each(|(key, value)| map.serialize_entry(key, value))?;
        map.serialize_entry("days", &self.figures.days_to_json())?;
        map.serialize_entry("findings", &self.list())?;
        map.end()
    }
}
