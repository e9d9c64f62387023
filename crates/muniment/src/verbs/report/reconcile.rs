//! `muniment report reconcile`.

use std::collections::BTreeMap;
use std::ops::Range;

use clap::Args;
use muniment_client::Client;
use muniment_core::UnixMillis;
use serde_json::{Map, Value, json};

use super::exchanges::{Exchange, Exchanges, KINDS, Name, Status, now};
use super::{Basis, period_in_words, read};
use crate::cli::RowsFormat;
use crate::console;
use crate::exit::{Exit, UsageError};
use crate::typed_time::{first_time, last_time};
use crate::utc::utc;
use crate::verbs::listing::print_json;
use crate::verbs::party::Parties;
use crate::verbs::sheet;

const COLUMNS: &[&str] = &[
    "status",
    "occurred_at",
    "exchange",
    "provider",
    "consumer",
    "provider_leaves",
    "consumer_leaves",
    "independent",
    "differences",
];

/// Arguments of `muniment report reconcile`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// Select exchanges that began at or after TIME, such as 2026-12 or 2026-12-16T09:30:00+08:00.
    #[arg(long, value_name = "TIME", value_parser = first_time)]
    since: Option<UnixMillis>,
    /// Select exchanges that began before TIME.
    #[arg(long, value_name = "TIME", value_parser = last_time)]
    until: Option<UnixMillis>,
    /// List matched exchanges too.
    #[arg(long)]
    all: bool,
    /// Read from one node, without proof that no record is missing.
    #[arg(long)]
    unproven: bool,
    /// Output format. For a table and CSV, the totals go to stderr.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

pub(super) async fn run(client: &Client, arguments: &Arguments) -> anyhow::Result<Exit> {
    let period = arguments.since.unwrap_or(UnixMillis(0))..arguments.until.unwrap_or(UnixMillis(u64::MAX));
    if period.is_empty() {
        return Err(UsageError("--until must be later than --since".to_owned()).into());
    }
    let mut report = Reconciliation::of(client, period.clone(), arguments.unproven).await?;
    report.listed.retain(|(status, ..)| arguments.all || *status != Status::Matched);
    if arguments.output == RowsFormat::Json {
        print_json(&report.to_json())?;
        return Ok(Exit::Ok);
    }
    let Reconciliation { basis, counts, dependent, listed } = report;
    sheet::print(
        COLUMNS,
        listed.iter().map(|(status, name, it)| cells(*status, name, it)),
        arguments.output,
    )?;
    let counts = counts.map(|(name, count)| format!("{count} {}", name.replace('_', "-")));
    console::note(format_args!("question: exchanges that began {}", period_in_words(&period)))?;
    console::note(counts.join(", "))?;
    if dependent > 0 {
        console::note(format_args!(
            "{dependent} pairs are not independent: one bureau submitted both sides"
        ))?;
    }
    console::note(format_args!("from {basis}"))?;
    Ok(Exit::Ok)
}

/// The exchanges that began in a period.
pub(crate) struct Reconciliation {
    basis: Basis,
    /// Exchanges by the name of their status.
    counts: [(&'static str, usize); Status::ALL.len()],
    /// Pairs of which one bureau submitted both sides.
    dependent: usize,
    /// Ascending by time.
    listed: Vec<(Status, Name, Exchange)>,
}

impl Reconciliation {
    pub(crate) async fn of(
        client: &Client,
        period: Range<UnixMillis>,
        unproven: bool,
    ) -> anyhow::Result<Self> {
        let (mut exchanges, now) = (Exchanges::default(), now());
        let parties = Parties::read(client).await?;
        let basis = read(client, (&KINDS, period.start), unproven, |it| exchanges.add(it, &parties)).await?;
        let selected = exchanges.0.into_iter().filter(|(_, exchange)| period.contains(&exchange.from));
        let mut all: Vec<_> =
            selected.map(|(name, exchange)| (exchange.status(now), name, exchange)).collect();
        all.sort_by_key(|(.., exchange)| exchange.from);
        let counts =
            Status::ALL.map(|status| (status.name(), all.iter().filter(|it| it.0 == status).count()));
        let is_paired = |status| matches!(status, Status::Matched | Status::Mismatched);
        let dependent =
            all.iter().filter(|(status, _, it)| is_paired(*status) && !it.is_independent()).count();
        Ok(Self { basis, counts, dependent, listed: all })
    }

    /// Lists only the latest `count` exchanges of each status. The totals stay.
    pub(crate) fn keep_latest(&mut self, count: usize) {
        let mut surplus = BTreeMap::from(self.counts.map(|(name, all)| (name, all.saturating_sub(count))));
        self.listed.retain(|(status, ..)| match surplus.get_mut(status.name()) {
            Some(left @ 1..) => {
                *left -= 1;
                false
            }
            _ => true,
        });
    }

    pub(crate) fn to_json(&self) -> Value {
        let Self { basis, counts, dependent, listed } = self;
        let counts: Map<String, Value> =
            counts.iter().map(|(name, count)| ((*name).into(), json!(count))).collect();
        let listed: Vec<Value> = listed.iter().map(|(status, name, it)| to_json(*status, name, it)).collect();
        json!({"basis": basis, "counts": counts, "not_independent": dependent, "exchanges": listed})
    }
}

fn leaves(exchange: &Exchange) -> [Vec<u64>; 2] {
    exchange.sides.each_ref().map(|side| side.iter().map(|(leaf, _)| leaf.0).collect())
}

fn cells(status: Status, name: &Name, exchange: &Exchange) -> Vec<String> {
    let [of_provider, of_consumer] =
        leaves(exchange).map(|leaves| leaves.iter().map(u64::to_string).collect::<Vec<_>>().join(" "));
    let differences = exchange.differences.iter();
    let differences = differences.map(|(field, [one, other])| format!("{field}: {one} against {other}"));
    vec![
        status.name().replace('_', "-"),
        utc(exchange.from),
        name.exchange.clone(),
        name.provider.clone(),
        name.consumer.clone(),
        of_provider,
        of_consumer,
        if exchange.is_independent() { "yes" } else { "no" }.to_owned(),
        differences.collect::<Vec<_>>().join("; "),
    ]
}

fn to_json(status: Status, name: &Name, exchange: &Exchange) -> Value {
    let [of_provider, of_consumer] = leaves(exchange);
    let difference = |(field, [one, other]): &(_, [String; 2])| json!({"field": field, "provider": one, "consumer": other});
    json!({
        "status": status.name(),
        "kind": if name.is_delivery { "delivery" } else { "access" },
        "occurred_at": utc(exchange.from),
        "exchange": name.exchange,
        "provider": name.provider,
        "consumer": name.consumer,
        "provider_leaves": of_provider,
        "consumer_leaves": of_consumer,
        "independent": exchange.is_independent(),
        "differences": exchange.differences.iter().map(difference).collect::<Vec<_>>(),
    })
}
