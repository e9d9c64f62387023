//! `muniment retention`: the floor below which members delete reports.

mod preview;

use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context as _, bail};
use chrono::{DateTime, Months};
use clap::{Args, Subcommand, value_parser};
use muniment_client::Client;
use muniment_core::retention::{self, AGE_MIN_MS, Proposed};
use muniment_core::v1::record::Body;
use muniment_core::{LeafIndex, RulesVersion, UnixMillis};
use muniment_io::{console, now, utc};
use muniment_proto::header::Freshness;
use muniment_proto::v1::{Floor, GetRetentionResponse};
use muniment_reader::{DAY_MS, floor, require_rules};
use serde::Serialize;

use self::preview::FloorPreview;
use super::{proposal, stale};
use crate::exit::{Exit, Missing};
use crate::options::OutputFormat;
use crate::rows::print_one;

#[derive(Debug, Subcommand)]
pub(crate) enum RetentionCommand {
    /// Propose that older reports are deleted permanently. Requires an administrator's certificate.
    ///
    /// The floor takes effect 30 days after a majority has approved it with `muniment proposal approve`. It does
    /// not move by itself: propose a new one each year. The command shows what your member would delete, and the
    /// holds and cases that keep reports.
    Propose(ProposeArguments),
    /// Propose to cancel the floor whose notice has not ended. Requires an administrator's certificate.
    Cancel(Output),
    /// Show the floors, what the member has deleted and will delete, and the holds and cases that keep reports.
    Status(Output),
}

#[derive(Debug, Args)]
pub(crate) struct ProposeArguments {
    /// Keep the reports of so many years before today. At least 3.
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(3..=50))]
    years: u32,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

#[derive(Debug, Args)]
pub(crate) struct Output {
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

pub(crate) async fn run(client: &Client, command: RetentionCommand) -> anyhow::Result<Exit> {
    match command {
        RetentionCommand::Propose(arguments) => propose(client, &arguments).await,
        RetentionCommand::Cancel(Output { output }) => cancel(client, output).await,
        RetentionCommand::Status(Output { output }) => status(client, output).await,
    }
}

async fn propose(client: &Client, arguments: &ProposeArguments) -> anyhow::Result<Exit> {
    require_rules(client, RulesVersion::RETENTION).await?;

    let before = floor_for(arguments.years, now()).context("this machine's clock is wrong: correct it")?;
    let floors = client.retention(Freshness::Linearizable).await?;

    let body = retention::proposal(before, LeafIndex(floors.last_decision_leaf));
    if let Some(notice) = notice(client, &body).await? {
        console::note(format_args!("notice: {notice}"))?;
    }

    proposal::submit(client, body, arguments.output).await
}

/// The start of a UTC day, so that bureaus which propose on the same day agree.
fn floor_for(years: u32, now: UnixMillis) -> Option<UnixMillis> {
    let today_ms = now.0 - now.0 % DAY_MS;
    let today = DateTime::from_timestamp_millis(today_ms.try_into().ok()?)?;
    let years_ago = today.checked_sub_months(Months::new(12 * years))?;
    let years_ago_ms = u64::try_from(years_ago.timestamp_millis()).ok()?;

    // Three years without a leap day are a day too short.
    Some(UnixMillis(years_ago_ms.min(today_ms.checked_sub(AGE_MIN_MS)?)))
}

async fn cancel(client: &Client, output: OutputFormat) -> anyhow::Result<Exit> {
    require_rules(client, RulesVersion::RETENTION).await?;

    let floors = client.retention(Freshness::Linearizable).await?;
    if floors.pending.is_none() {
        let remedy = "To take back a proposal that is not adopted yet, use `muniment proposal withdraw`";
        bail!(Missing(format!("nothing was submitted: no floor is in its notice period. {remedy}")));
    }

    let in_force = UnixMillis(floors.floor.map_or(0, |floor| floor.before_ms));
    let body = retention::proposal(in_force, LeafIndex(floors.last_decision_leaf));
    proposal::submit(client, body, output).await
}

/// What a proposed floor says, whether or not it is the one in force.
pub(super) fn in_words(before: UnixMillis) -> String {
    if before.0 == 0 {
        return "delete no reports".to_owned();
    }
    format!("delete the reports accepted before {}, and no others", utc(before))
}

/// If a proposal lets more reports expire, prints what it would delete, and returns what an approver must consent
/// to. A cancellation needs neither.
pub(super) async fn notice(client: &Client, body: &Body) -> anyhow::Result<Option<String>> {
    let Some(Proposed { before, .. }) = retention::proposed(body) else { return Ok(None) };
    if before <= client.floor(Freshness::Linearizable).await? {
        return Ok(None);
    }

    let preview = Box::pin(FloorPreview::read(client, before)).await?;
    for (name, text) in preview.lines() {
        console::note(format_args!("{name}: {text}"))?;
    }
    preview.note_warnings()?;

    Ok(Some(format!(
        "30 days after a majority has approved this, members PERMANENTLY DELETE the reports that were accepted \
         before {}. Clients' queries for reports must then name an accepted period from that time on, or they \
         fail with PRUNED",
        utc(before)
    )))
}

/// Says that a command leaves out the expired reports, if there are any.
pub(super) async fn note_floor(client: &Client) -> anyhow::Result<()> {
    /// A command may read more than once.
    static IS_NOTED: AtomicBool = AtomicBool::new(false);

    let before = client.floor(stale::freshness()).await?;
    if before.0 != 0 && !IS_NOTED.swap(true, Ordering::Relaxed) {
        console::note(format_args!("this is {}", floor::in_words(before)))?;
    }
    Ok(())
}

#[derive(Serialize)]
struct StatusJson {
    floor: Option<FloorJson>,
    pending: Option<FloorJson>,
    /// Null if the node has deleted nothing.
    kept_from: Option<String>,
    kept_from_ms: u64,
    oldest_report: Option<String>,
    oldest_report_ms: u64,
    obstacle: Option<String>,
    /// Under the pending floor, or else the one in force.
    #[serde(flatten)]
    preview: FloorPreview,
}

#[derive(Serialize)]
struct FloorJson {
    before: String,
    before_ms: u64,
    effective: String,
    effective_ms: u64,
    leaf: u64,
}

impl FloorJson {
    fn of(Floor { before_ms, effective_ms, leaf_index }: Floor) -> Self {
        let before = utc(UnixMillis(before_ms));
        let effective = utc(UnixMillis(effective_ms));
        Self { before, before_ms, effective, effective_ms, leaf: leaf_index }
    }

    fn in_words(&self) -> String {
        format!("{}, in force from {} (leaf {})", self.before, self.effective, self.leaf)
    }
}

async fn status(client: &Client, output: OutputFormat) -> anyhow::Result<Exit> {
    let GetRetentionResponse { floor, pending, kept_from_ms, oldest_report_ms, obstacle, .. } =
        client.retention(stale::freshness()).await?;

    let latest_floor = UnixMillis(pending.or(floor).map_or(0, |floor| floor.before_ms));
    let preview = Box::pin(FloorPreview::read(client, latest_floor)).await?;

    let time = |ms| (ms != 0).then(|| utc(UnixMillis(ms)));
    let status = StatusJson {
        floor: floor.map(FloorJson::of),
        pending: pending.map(FloorJson::of),
        kept_from: time(kept_from_ms),
        kept_from_ms,
        oldest_report: time(oldest_report_ms),
        oldest_report_ms,
        obstacle: (!obstacle.is_empty()).then_some(obstacle),
        preview,
    };

    let or_none = |text: Option<String>| text.unwrap_or_else(|| "none".to_owned());
    let mut lines = vec![
        ("floor", or_none(status.floor.as_ref().map(FloorJson::in_words))),
        ("pending floor", or_none(status.pending.as_ref().map(FloorJson::in_words))),
        ("deleted", or_none(status.kept_from.as_ref().map(|time| format!("reports before {time}")))),
        ("oldest report", or_none(status.oldest_report.clone())),
    ];
    lines.extend(status.obstacle.clone().map(|obstacle| ("obstacle", obstacle)));
    lines.extend(status.preview.lines());

    print_one(output, &lines, &status)?;
    status.preview.note_warnings()?;
    Ok(Exit::Ok)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_floor_is_whole_years_ago_and_never_younger_than_the_rules_allow() {
        let time =
            |text| UnixMillis(DateTime::parse_from_rfc3339(text).unwrap().timestamp_millis().cast_unsigned());

        for (now, years, floor) in [
            ("2030-06-15T12:00:00Z", 3, "2027-06-15T00:00:00Z"),
            ("2031-06-15T12:00:00Z", 3, "2028-06-14T00:00:00Z"),
            ("2032-02-29T00:00:00Z", 5, "2027-02-28T00:00:00Z"),
        ] {
            assert_eq!(floor_for(years, time(now)), Some(time(floor)), "{now}");
        }
    }
}
