//! `muniment report effectiveness`.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use clap::Args;
use muniment_client::{Client, LedgerRecord};
use muniment_core::v1::record::Body;
use muniment_core::{Flag, Judged, Kind, LeafIndex, Nature, UnixMillis, v1};
use serde_json::{Map, Value, json};

use super::exchanges::{Exchanges, Status, hex, now};
use super::{period_in_words, read};
use crate::cli::RowsFormat;
use crate::console;
use crate::exit::Exit;
use crate::typed_time::{first_time, last_time};
use crate::utc::utc;
use crate::verbs::listing::print_json;
use crate::verbs::party::Parties;
use crate::verbs::sheet;

/// Arguments of `muniment report effectiveness`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The first period, such as 2026-10..2026-11 for October. A record counts where its stated time begins.
    #[arg(long, value_name = "FROM..UNTIL", value_parser = period)]
    before: Range<UnixMillis>,
    /// The second period.
    #[arg(long, value_name = "FROM..UNTIL", value_parser = period)]
    after: Range<UnixMillis>,
    /// Report certificates that were used from at least this many terminals within a period.
    #[arg(long, value_name = "COUNT", default_value_t = 3, value_parser = clap::value_parser!(u16).range(2..))]
    terminals: u16,
    /// Read from one node, without proof that no record is missing.
    #[arg(long)]
    unproven: bool,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

fn period(text: &str) -> Result<Range<UnixMillis>, String> {
    let (from, until) = text.split_once("..").ok_or("expected FROM..UNTIL, such as 2026-10..2026-11")?;
    let period = first_time(from)?..last_time(until)?;
    if period.is_empty() {
        Err("it must end after it begins; the end is not included".to_owned())
    } else {
        Ok(period)
    }
}

/// What the records of one period say.
#[derive(Default)]
struct Tally {
    records: usize,
    withheld: usize,
    flagged: usize,
    /// How often each flag was raised, and in how many records it was judged.
    flags: BTreeMap<Flag, [usize; 2]>,
    /// From the end of each fact's stated time to its acceptance.
    delays_ms: Vec<u64>,
    cases: BTreeMap<v1::Result, usize>,
    /// For each certificate, its terminals with the first leaf from each.
    terminals: BTreeMap<String, BTreeMap<String, LeafIndex>>,
}

impl Tally {
    fn add(&mut self, found: &LedgerRecord) {
        let (stub, record) = (&found.stub, found.record.as_ref());
        let nature = Kind::from_number(stub.kind).map(|kind| kind.row().nature);
        if nature == Some(Nature::Ledger) {
            return;
        }
        self.records += 1;
        self.withheld += usize::from(found.is_withheld());
        self.flagged += usize::from(stub.verdict.0 != 0);
        for flag in Judged::of_leaf(stub, record).map_or(stub.verdict, |judged| judged.flags).flags() {
            let [raised, judged] = self.flags.entry(flag).or_default();
            (*raised, *judged) = (*raised + usize::from(stub.verdict.has(flag)), *judged + 1);
        }
        let Some(record) = record else { return };
        if nature == Some(Nature::Fact) && !record.historic {
            let last = record.occurred_at.unwrap_or_default().end().0.saturating_sub(1);
            self.delays_ms.push(stub.accepted_at.0.saturating_sub(last));
        }
        if let Some(Body::CaseClosed(closed)) = &record.body {
            *self.cases.entry(closed.result()).or_default() += 1;
        }
        if let Some(actor) =
            record.actor.as_ref().filter(|it| !it.certificate.is_empty() && !it.terminal.is_empty())
        {
            let terminals = self.terminals.entry(hex(&actor.certificate)).or_default();
            terminals.entry(actor.terminal.clone()).or_insert(found.leaf);
        }
    }

    fn shared(&self, least: u16) -> impl Iterator<Item = (&String, &BTreeMap<String, LeafIndex>)> {
        self.terminals.iter().filter(move |(_, terminals)| terminals.len() >= least.into())
    }

    /// The figures by name. `statuses` has each exchange of the period, and whether its sides are independent.
    fn figures(
        &mut self,
        statuses: &[(Status, bool)],
        flags: &BTreeSet<Flag>,
        least: u16,
    ) -> Vec<(String, Value)> {
        let count = |status| statuses.iter().filter(|it| it.0 == status).count();
        let two_sided = count(Status::Matched) + count(Status::Mismatched);
        self.delays_ms.sort_unstable();
        let delay = |percent: usize| {
            json!(self.delays_ms.get((self.delays_ms.len() * percent).div_ceil(100).max(1) - 1))
        };
        let cases = |result| json!(self.cases.get(&result).unwrap_or(&0));
        let fixed = [
            ("records", json!(self.records)),
            ("withheld", json!(self.withheld)),
            ("exchanges", json!(statuses.len())),
            ("two_sided_percent", percent(two_sided, statuses.len() - count(Status::Pending))),
            ("independent_pairs", json!(statuses.iter().filter(|it| it.1).count())),
            ("mismatched", json!(count(Status::Mismatched))),
            ("one_sided", json!(count(Status::OneSided))),
            ("pending", json!(count(Status::Pending))),
            ("ambiguous", json!(count(Status::Ambiguous))),
            ("stream_gaps", json!(self.flags.get(&Flag::S01).map_or(0, |[raised, _]| *raised))),
            ("delay_median_ms", delay(50)),
            ("delay_p95_ms", delay(95)),
            ("cases_upheld", cases(v1::Result::Upheld)),
            ("cases_partly_upheld", cases(v1::Result::PartlyUpheld)),
            ("cases_dismissed", cases(v1::Result::Dismissed)),
            ("shared_certificates", json!(self.shared(least).count())),
            ("flagged", json!(self.flagged)),
            ("flagged_percent", percent(self.flagged, self.records)),
        ];
        let of_flag = |flag: &Flag| {
            let ([raised, judged], code) = (self.flags.get(flag).copied().unwrap_or_default(), flag.code());
            [(code.to_owned(), json!(raised)), (format!("{code}_percent_of_judged"), percent(raised, judged))]
        };
        fixed
            .map(|(name, value)| (name.to_owned(), value))
            .into_iter()
            .chain(flags.iter().flat_map(of_flag))
            .collect()
    }
}

/// To two decimals; null if there is no whole.
fn percent(part: usize, whole: usize) -> Value {
    let hundredths = (part * 10_000 + whole / 2).checked_div(whole).and_then(|it| u32::try_from(it).ok());
    json!(hundredths.map(|hundredths| f64::from(hundredths) / 100.0))
}

pub(super) async fn run(client: &Client, arguments: &Arguments) -> anyhow::Result<Exit> {
    let (periods, least) = ([&arguments.before, &arguments.after], arguments.terminals);
    let (mut tallies, mut exchanges) = ([Tally::default(), Tally::default()], Exchanges::default());
    let parties = Parties::read(client).await?;
    let visit = |record: &LedgerRecord| {
        exchanges.add(record, &parties);
        let within = tallies.iter_mut().zip(periods).filter(|(_, it)| it.contains(&record.stub.occurred_at));
        within.for_each(|(tally, _)| tally.add(record));
    };
    let basis =
        read(client, (&[], periods[0].start.min(periods[1].start)), arguments.unproven, visit).await?;
    let raised = tallies.iter().flat_map(|tally| &tally.flags).filter(|(_, [raised, _])| *raised > 0);
    let (flags, now): (BTreeSet<Flag>, _) = (raised.map(|(flag, _)| *flag).collect(), now());
    let [before, after] = [0, 1].map(|at| {
        let within = exchanges.0.values().filter(|exchange| periods[at].contains(&exchange.from));
        let statuses: Vec<_> = within.map(|it| (it.status(now), it.is_independent())).collect();
        tallies[at].figures(&statuses, &flags, least)
    });
    if arguments.output == RowsFormat::Json {
        let of_period = |at: usize, figures: Vec<(String, Value)>| {
            let shared = tallies[at].shared(least).map(|(certificate, terminals)| {
                let leaves: Map<_, _> =
                    terminals.iter().map(|(name, leaf)| (name.clone(), json!(leaf.0))).collect();
                json!({"certificate": certificate, "first_leaf_by_terminal": leaves})
            });
            let (from, until, figures) =
                (utc(periods[at].start), utc(periods[at].end), Map::from_iter(figures));
            json!({"from": from, "until": until, "figures": figures, "shared_certificates": shared.collect::<Vec<_>>()})
        };
        print_json(&json!({"basis": basis, "before": of_period(0, before), "after": of_period(1, after)}))?;
        return Ok(Exit::Ok);
    }
    let cell = |value: Value| if value.is_null() { String::new() } else { value.to_string() };
    let figures =
        before.into_iter().zip(after).map(|((name, one), (_, other))| vec![name, cell(one), cell(other)]);
    let shared: BTreeSet<&String> =
        tallies.iter().flat_map(|it| it.shared(least)).map(|(it, _)| it).collect();
    let shared = shared.into_iter().map(|certificate| {
        let counts =
            tallies.iter().map(|it| it.terminals.get(certificate).map_or(0, BTreeMap::len).to_string());
        std::iter::once(format!("terminals_of_{certificate}")).chain(counts).collect()
    });
    sheet::print(&["figure", "before", "after"], figures.chain(shared), arguments.output)?;
    let [before, after] = periods.map(period_in_words);
    console::note(format_args!("question: records {before}, against those {after}"))?;
    console::note(format_args!("from {basis}"))?;
    Ok(Exit::Ok)
}
