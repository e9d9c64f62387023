//! The comparison of two periods.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use muniment_client::LedgerRecord;
use muniment_core::v1::record::Body;
use muniment_core::{Flag, Judged, Kind, LeafIndex, Nature, UnixMillis, v1};
use muniment_io::utc;
use muniment_reader::words::meaning;
use muniment_reader::{Basis, Bureaus, Result, Source};
use serde::Serialize;
use serde_json::{Number, Value, json};

use super::delays::Delays;
use super::{cannot_tell, mark_expired};
use crate::exchanges::{By, DayTotalJson, Status, Totals, TotalsJson, hex};
use crate::figures::{Audience, Figures, FindingTotalsJson, Section, States, Subject, Table, Whose};
use crate::finding::State;
use crate::read::{Evaluator, Sink};
use crate::summed;
use crate::view::{Remark, View, Voice};

/// The default number of terminals from which a certificate counts as shared.
pub const TERMINALS: u16 = 3;
/// The figures that count flags whatever became of them, or a bureau's exchanges with itself. People would misread
/// them, so tables have the pilot's figures instead.
const ONLY_FOR_PROGRAMS: [&str; 3] = ["two_sided_percent", "flagged_refused", "flagged_served"];

/// The counts of one period. Those of its days add up.
#[derive(Default)]
pub struct Tally {
    /// How many records it has, of all kinds.
    pub records: usize,
    /// How many of those the caller may not read.
    pub withheld: usize,
    flagged: usize,
    /// How often each flag was raised, and in how many records it was judged.
    flags: BTreeMap<Flag, [usize; 2]>,
    /// The facts' delays from the end of their stated times to their acceptance.
    delays: Delays,
    cases: BTreeMap<v1::Result, usize>,
    /// For each certificate, its terminals with the first leaf from each.
    terminals: BTreeMap<String, BTreeMap<String, LeafIndex>>,
    totals: Totals,
    figures: Figures,
}

summed!(Tally { records, withheld, flagged, flags, delays, cases, terminals, totals, figures });

impl Sink for Tally {
    fn record(&mut self, found: &LedgerRecord, view: &View) {
        let stub = &found.stub;
        self.records += 1;
        self.withheld += usize::from(found.is_withheld());

        if view.voice != Some(Voice::ThirdParty) {
            self.flagged += usize::from(stub.verdict.0 != 0);
            let judged =
                Judged::of_leaf(stub, found.record.as_ref()).map_or(stub.verdict, |judged| judged.flags);
            for flag in judged.flags() {
                let [raised, judged] = self.flags.entry(flag).or_default();
                *raised += usize::from(stub.verdict.has(flag));
                *judged += 1;
            }
        }

        let Some(record) = &found.record else { return };
        let nature = Kind::from_number(stub.kind).map(|kind| kind.row().nature);
        if nature == Some(Nature::Fact) && !record.historic {
            let last = record.occurred_at.unwrap_or_default().end().0.saturating_sub(1);
            self.delays.add(stub.accepted_at.0.saturating_sub(last));
        }

        if let Some(Body::CaseClosed(closed)) = &record.body
            && !view.remarks.contains(&Remark::DecidesNothing)
        {
            *self.cases.entry(closed.result()).or_default() += 1;
        }

        if let Some(actor) =
            record.actor.as_ref().filter(|actor| !actor.certificate.is_empty() && !actor.terminal.is_empty())
        {
            let terminals = self.terminals.entry(hex(&actor.certificate)).or_default();
            let first = terminals.entry(actor.terminal.clone()).or_insert(found.leaf);
            *first = found.leaf.min(*first);
        }
    }
}

impl Tally {
    /// Adds the counts that the other reports share.
    #[must_use]
    pub fn with(self, totals: Totals, figures: Figures) -> Self {
        Self { totals, figures, ..self }
    }

    fn shared(&self, min_terminals: u16) -> impl Iterator<Item = (&String, &BTreeMap<String, LeafIndex>)> {
        self.terminals.iter().filter(move |(_, terminals)| terminals.len() >= min_terminals.into())
    }

    fn figures(&self, flags: &BTreeSet<Flag>, min_terminals: u16) -> Vec<Figure> {
        let all = &self.totals.all;
        let two_sided = self.totals.independent + self.totals.dependent;
        let decided = all.exchanges() - all.of(Status::Pending) - all.of(Status::CannotTell);
        let stream_gaps = self.flags.get(&Flag::S01).map_or(0, |[raised, _]| *raised);
        let shared_certificates = self.shared(min_terminals).count();

        let delay = |percent| self.delays.percentile(percent).map(Number::from);
        let cases = |result| count(self.cases.get(&result).copied().unwrap_or(0));
        let status = |status: Status, meaning| (status.name(), count(all.of(status)), meaning);
        let fixed = [
            ("records", count(self.records), "records of all kinds"),
            ("withheld", count(self.withheld), "records that you may not read"),
            ("exchanges", count(all.exchanges()), "accesses and deliveries"),
            ("two_sided_percent", percent(two_sided, decided), "exchanges that both sides reported"),
            ("independent_pairs", count(self.totals.independent), "exchanges reported by two bureaus"),
            status(Status::Mismatched, "exchanges whose sides differ"),
            status(Status::OneSided, "exchanges that lack a report"),
            status(Status::Pending, "exchanges whose other report is not due yet"),
            status(Status::Ambiguous, "exchanges whose ID was used more than once"),
            status(Status::CannotTell, "exchanges whose other report may be withheld"),
            status(Status::ThirdParty, "reports in a name that another bureau owns"),
            ("late", count(all.late), "reports of exchanges that came over 24 hours late"),
            ("stream_gaps", count(stream_gaps), "gaps in streams"),
            ("delay_median_ms", delay(50), "half of the facts were recorded within this time"),
            ("delay_p95_ms", delay(95), "95 % of the facts were recorded within this time"),
            ("cases_upheld", cases(v1::Result::Upheld), "closed cases"),
            ("cases_partly_upheld", cases(v1::Result::PartlyUpheld), "closed cases"),
            ("cases_dismissed", cases(v1::Result::Dismissed), "closed cases"),
            ("shared_certificates", count(shared_certificates), "certificates used from many terminals"),
            ("flagged", count(self.flagged), "records with a flag"),
            ("flagged_percent", percent(self.flagged, self.records), "records with a flag"),
            ("flagged_exchanges", count(all.flagged_exchanges), "exchanges with a flag on either side"),
            ("flagged_refused", count(self.totals.flagged_refused), "flagged accesses that were refused"),
            ("flagged_served", count(self.totals.flagged_served), "flagged accesses that were served"),
        ];

        let fixed = fixed.map(|(name, value, meaning)| Figure::new(name, value, meaning));
        fixed.into_iter().chain(flags.iter().flat_map(|flag| self.figures_of(*flag))).collect()
    }

    fn figures_of(&self, flag: Flag) -> [Figure; 3] {
        let code = flag.code();
        let [raised, judged] = self.flags.get(&flag).copied().unwrap_or_default();
        let exchanges = self.totals.flags.get(&flag).copied().unwrap_or(0);

        [
            Figure::new(code, count(raised), format!("records: {}", meaning(flag))),
            Figure::new(format!("{code}_exchanges"), count(exchanges), "exchanges with that flag"),
            Figure::new(
                format!("{code}_percent_of_judged"),
                percent(raised, judged),
                "of the records checked for it",
            ),
        ]
    }
}

/// One figure of one period.
struct Figure {
    name: String,
    value: Option<Number>,
    meaning: String,
}

impl Figure {
    fn new(name: impl Into<String>, value: Option<Number>, meaning: impl Into<String>) -> Self {
        Self { name: name.into(), value, meaning: meaning.into() }
    }

    /// Its row in a table, with the same figure of the later period.
    fn row(self, after: Self, is_for_programs: bool) -> Vec<String> {
        let duration = self.name.strip_suffix("_ms").filter(|_| !is_for_programs);
        let text = |value: Number| match value.as_u64() {
            Some(ms) if duration.is_some() => duration_in_words(ms),
            _ => value.to_string(),
        };

        let [before, after] = [self.value, after.value].map(|value| value.map(text).unwrap_or_default());
        vec![duration.unwrap_or(&self.name).to_owned(), before, after, self.meaning]
    }
}

fn count(count: usize) -> Option<Number> {
    Some(count.into())
}

/// A percentage to two decimals. `None` if `whole` is 0.
fn percent(part: usize, whole: usize) -> Option<Number> {
    let hundredths = u32::try_from((part * 10_000 + whole / 2).checked_div(whole)?).ok()?;
    Number::from_f64(f64::from(hundredths) / 100.0)
}

/// A duration in its two largest units.
fn duration_in_words(ms: u64) -> String {
    let (seconds, minutes, hours) = (ms / 1_000, ms / 60_000, ms / 3_600_000);
    match seconds {
        0 => format!("{ms} ms"),
        1..60 => format!("{seconds}.{} s", ms % 1_000 / 100),
        60..3_600 => format!("{minutes} min {} s", seconds % 60),
        3_600..86_400 => format!("{hours} h {} min", minutes % 60),
        _ => format!("{} d {} h", hours / 24, hours % 24),
    }
}

/// The comparison of two periods.
pub struct Effectiveness {
    periods: [Range<UnixMillis>; 2],
    tallies: [Tally; 2],
    /// The least number of terminals of a shared certificate.
    terminals: u16,
    bureaus: Bureaus,
    audience: Audience,
    basis: Basis,
}

impl Effectiveness {
    /// Reads both periods. A certificate counts as shared from `terminals` terminals.
    pub async fn read(source: &dyn Source, periods: [Range<UnixMillis>; 2], terminals: u16) -> Result<Self> {
        let mut evaluator = Evaluator::for_periods(source).await?.by_whole_days();
        let kinds: Vec<Kind> = Kind::TABLE.iter().map(|row| row.kind).collect();
        let mut tallies = [Tally::default(), Tally::default()];
        for (tally, period) in tallies.iter_mut().zip(&periods) {
            (tally.totals, tally.figures) = Box::pin(evaluator.period(period, &kinds, tally)).await?;
        }

        let audience = evaluator.audience();
        Ok(Self::new(periods, tallies, terminals, evaluator.bureaus, audience, evaluator.basis))
    }

    /// The comparison of two periods that are counted already.
    #[must_use]
    pub const fn new(
        periods: [Range<UnixMillis>; 2],
        tallies: [Tally; 2],
        terminals: u16,
        bureaus: Bureaus,
        audience: Audience,
        basis: Basis,
    ) -> Self {
        Self { periods, tallies, terminals, bureaus, audience, basis }
    }

    /// Says what a floor has taken out of its periods.
    ///
    /// # Errors
    /// If a period ends before the floor, and has no exchange.
    pub fn under_floor(mut self, floor: UnixMillis) -> Result<Self> {
        for (period, tally) in self.periods.iter().zip(&self.tallies) {
            mark_expired(&mut self.basis, floor, period, tally.totals.all.exchanges() == 0)?;
        }
        Ok(self)
    }

    /// What it covers.
    #[must_use]
    pub const fn basis(&self) -> &Basis {
        &self.basis
    }

    /// Returns each period's figures. A flag that was raised in either period appears in both.
    fn figures(&self) -> [Vec<Figure>; 2] {
        let raised =
            self.tallies.iter().flat_map(|tally| &tally.flags).filter(|(_, [raised, _])| *raised > 0);
        let flags: BTreeSet<Flag> = raised.map(|(flag, _)| *flag).collect();
        self.tallies.each_ref().map(|tally| tally.figures(&flags, self.terminals))
    }

    /// The comparison as JSON.
    #[must_use]
    pub fn to_json(&self) -> Value {
        let [before, after] = self.figures();
        json!(EffectivenessJson {
            basis: &self.basis,
            before: self.period_json(0, before),
            after: self.period_json(1, after)
        })
    }

    fn period_json(&self, index: usize, figures: Vec<Figure>) -> PeriodReportJson<'_> {
        let tally = &self.tallies[index];
        let shared = tally.shared(self.terminals).map(|(certificate, terminals)| SharedCertificateJson {
            certificate,
            first_leaf_by_terminal: terminals.iter().map(|(name, leaf)| (name.as_str(), leaf.0)).collect(),
        });

        PeriodReportJson {
            from: utc(self.periods[index].start),
            until: utc(self.periods[index].end),
            figures: figures.into_iter().map(|figure| (figure.name, figure.value)).collect(),
            shared_certificates: shared.collect(),
            totals: tally.totals.json(&self.bureaus),
            days: tally.totals.days_json(&tally.figures, &self.bureaus),
            of_findings: tally.figures.json(self.audience, &self.bureaus),
        }
    }

    /// Each figure in both periods. `is_for_programs` gives the counts of records and exchanges first, with
    /// times in milliseconds.
    #[must_use]
    pub fn table(&self, is_for_programs: bool) -> Table {
        let [before, after] = self.figures();
        let is_shown =
            |figure: &Figure| is_for_programs || !ONLY_FOR_PROGRAMS.contains(&figure.name.as_str());
        let shown = before.into_iter().zip(after).filter(|(before, _)| is_shown(before));

        let mut counted: Vec<_> = shown.map(|(before, after)| before.row(after, is_for_programs)).collect();
        counted.extend(self.certificate_rows());

        let pilot = self.pilot_rows(is_for_programs);
        let expiry = Vec::from_iter(self.expiry_row());
        let parts = if is_for_programs {
            [counted, pilot, self.state_rows(), expiry]
        } else {
            [expiry, pilot, self.state_rows(), counted]
        };
        Table { columns: vec!["figure", "before", "after", "meaning"], rows: parts.concat() }
    }

    /// A row with the floor, under each period that begins before it.
    fn expiry_row(&self) -> Option<Vec<String>> {
        let floor = UnixMillis(self.basis.expired_before_ms?);
        let cell = |period: &Range<UnixMillis>| if period.start < floor { utc(floor) } else { String::new() };

        let [before, after] = self.periods.each_ref().map(cell);
        let meaning = "INCOMPLETE: reports accepted before this time have expired, and are not counted";
        Some(vec!["expired_before".to_owned(), before, after, meaning.to_owned()])
    }

    /// A row for each certificate that is shared in either period.
    fn certificate_rows(&self) -> impl Iterator<Item = Vec<String>> {
        let shared = self.tallies.iter().flat_map(|tally| tally.shared(self.terminals));
        let certificates: BTreeSet<&String> = shared.map(|(certificate, _)| certificate).collect();

        certificates.into_iter().map(|certificate| {
            let terminals =
                |tally: &Tally| tally.terminals.get(certificate).map_or(0, BTreeMap::len).to_string();
            let [before, after] = self.tallies.each_ref().map(terminals);
            vec![
                format!("terminals_of_{certificate}"),
                before,
                after,
                "terminals of this certificate".to_owned(),
            ]
        })
    }

    /// A person who reads only some records would take their counts for the whole pilot's, and so gets none.
    fn pilot_rows(&self, is_for_programs: bool) -> Vec<Vec<String>> {
        if !is_for_programs && !self.audience.reads_all {
            return Vec::new();
        }

        let [before, after] = self.tallies.each_ref().map(|tally| tally.figures.pilot().figures());
        let rows = before.zip(after).map(|((name, before, meaning), (_, after, _))| {
            let name = if is_for_programs { name.to_owned() } else { name.replace("claimed", "undecided") };
            vec![format!("pilot_{name}"), before.to_string(), after.to_string(), meaning.to_owned()]
        });
        rows.collect()
    }

    fn state_rows(&self) -> Vec<Vec<String>> {
        let periods = self.tallies.each_ref().map(|tally| &tally.figures.states);
        let mut rows = Vec::new();

        for (whose, prefix, meaning) in [
            (Whose::ByUs, "by_us", "findings that concern our bureau"),
            (Whose::OfOurData, "of_our_data", "findings about other bureaus' uses of our data"),
        ] {
            let is_wanted = |subject: &Subject| self.audience.whose(subject) == whose;
            let uncertain = periods.map(|states| states.uncertain(is_wanted));
            let caveat = if uncertain == [0, 0] { "" } else { ", as far as you may read" };

            for state in State::ALL {
                let [before, after] = periods.map(|states| states.total(state, is_wanted).to_string());
                let word = self.word_in_words(state, is_wanted);
                rows.push(vec![
                    format!("{prefix}_{}", state.name()),
                    before,
                    after,
                    format!("{meaning}{word}{caveat}"),
                ]);
            }

            let [before, after] = uncertain.map(|count| count.to_string());
            let meaning = "of those, findings whose state a withheld record may have changed";
            rows.push(vec![format!("{prefix}_uncertain"), before, after, meaning.to_owned()]);
        }
        rows
    }

    /// On whose word the wanted findings in a state rest, in either period. Empty if there are none.
    fn word_in_words(&self, state: State, is_wanted: impl Fn(&Subject) -> bool) -> String {
        let mut bureaus = BTreeSet::new();
        for tally in &self.tallies {
            bureaus.extend(tally.figures.states.word_of(&[state], &is_wanted).into_keys());
        }

        let names = Vec::from_iter(bureaus.into_iter().map(|bureau: u32| self.bureaus.label(bureau)));
        if names.is_empty() { String::new() } else { format!(", on the word of {}", names.join(" and ")) }
    }

    /// The totals of each group. `is_for_programs` adds the columns that tables leave out.
    #[must_use]
    pub fn totals(&self, by: By, is_for_programs: bool) -> Table {
        let table = |tally: &Tally| tally.totals.table(by, is_for_programs, &tally.figures, &self.bureaus);
        self.side_by_side(1, self.tallies.each_ref().map(table))
    }

    /// The tables by bureau, for people.
    #[must_use]
    pub fn sections(&self) -> Vec<Section> {
        let [before, after] =
            self.tallies.each_ref().map(|tally| tally.figures.sections(self.audience, &self.bureaus));
        let merged = before.into_iter().zip(after).map(|(before, after)| Section {
            table: self.side_by_side(before.keys, [before.table, after.table]),
            ..before
        });
        merged.collect()
    }

    /// The states of the findings, for each pair of bureaus and type.
    #[must_use]
    pub fn states(&self) -> Table {
        let table = |tally: &Tally| tally.figures.states.table(&self.bureaus, |_| true);
        self.side_by_side(States::KEYS, self.tallies.each_ref().map(table))
    }

    /// Merges both periods' tables, so that rows with the same first `keys` cells are adjacent.
    fn side_by_side(&self, keys: usize, [mut before, mut after]: [Table; 2]) -> Table {
        before.columns.insert(keys, "period");
        before.rows.iter_mut().for_each(|row| row.insert(keys, "before".to_owned()));
        after.rows.iter_mut().for_each(|row| row.insert(keys, "after".to_owned()));
        before.rows.append(&mut after.rows);

        // Bureaus are in the order of their numbers, as in the other tables.
        before.rows.sort_by_cached_key(|row| {
            Vec::from_iter(row[..keys].iter().map(|cell| (self.bureaus.find(cell).ok(), cell.clone())))
        });
        before
    }

    /// What the comparison covers.
    #[must_use]
    pub fn summary(&self) -> Vec<String> {
        let unseen = cannot_tell(self.tallies.iter().map(|tally| &tally.totals));
        let caveat = self.tallies.iter().find_map(|tally| tally.figures.states.caveat());
        unseen.into_iter().chain(caveat).chain([format!("from {}", self.basis)]).collect()
    }
}

/// The JSON of an [`Effectiveness`].
#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub struct EffectivenessJson<'a> {
    basis: &'a Basis,
    before: PeriodReportJson<'a>,
    after: PeriodReportJson<'a>,
}

#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
struct PeriodReportJson<'a> {
    from: String,
    until: String,
    #[cfg_attr(feature = "typescript", ts(as = "BTreeMap<String, Option<f64>>"))]
    figures: BTreeMap<String, Option<Number>>,
    shared_certificates: Vec<SharedCertificateJson<'a>>,
    totals: TotalsJson<'a>,
    days: Vec<DayTotalJson>,
    #[serde(flatten)]
    of_findings: FindingTotalsJson,
}

#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
struct SharedCertificateJson<'a> {
    certificate: &'a str,
    first_leaf_by_terminal: BTreeMap<&'a str, u64>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_written_for_people() {
        let written = [999, 1_050, 61_000, 3_660_000, 1_636_849_838].map(duration_in_words);
        assert_eq!(written, ["999 ms", "1.0 s", "1 min 1 s", "1 h 1 min", "18 d 22 h"]);
    }
}
