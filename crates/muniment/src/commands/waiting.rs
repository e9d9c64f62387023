//! `muniment waiting`: the replies that a bureau owes, and the news about its grants and applications.

mod row;

use std::collections::BTreeSet;

use anyhow::bail;
use chrono::Local;
use clap::{ArgGroup, Args, value_parser};
use muniment_client::Client;
use muniment_core::{BureauNumber, UnixMillis};
use muniment_findings_cache::Need;
use muniment_io::{UsageError, console};
use muniment_reader::grant::Risk;
use muniment_sharing::calendar::YearBasis;
use muniment_sharing::waiting::{
    Agenda, Deadlines, GrantAtRisk, GrantChange, RefusedApplication, ReplySelection, Task, TaskState, Urgency,
};
use muniment_sharing::{Shares, Sharing};

use self::row::{Layout, Row};
use super::long_list::LongList;
use super::sharing::{open, print_list};
use super::stale;
use super::store::{Reading, StoreArguments};
use crate::cli::{Connection, RowsFormat};
use crate::exit::Exit;
use muniment_reader::time_input::{check_zone, first_time, last_time};

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("supervised").args(["bureau", "all"])))]
pub(crate) struct WaitingArguments {
    /// List this bureau's owed and late replies instead, including those to cases.
    #[arg(long, value_name = "BUREAU")]
    bureau: Option<String>,
    /// The same for all bureaus.
    #[arg(long)]
    all: bool,
    /// List the late replies from this time on. Default: those of 31 days.
    #[arg(long, value_name = "TIME", value_parser = first_time, requires = "supervised")]
    since: Option<UnixMillis>,
    /// Give the states as they were at this time. A day or a month means its start.
    #[arg(long, value_name = "TIME", value_parser = last_time, requires = "supervised")]
    until: Option<UnixMillis>,
    #[command(flatten)]
    store: StoreArguments,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
    #[command(flatten)]
    deadlines: DeadlineArguments,
}

#[derive(Clone, Copy, Debug, Args)]
#[command(next_help_heading = "Working days for a reply")]
pub(super) struct DeadlineArguments {
    /// To an application for data that is shared unconditionally.
    #[arg(long, value_name = "DAYS", env = "MUNIMENT_UNCONDITIONAL_DAYS")]
    #[arg(default_value_t = Deadlines::DEFAULT.unconditional_days, value_parser = value_parser!(u8).range(1..))]
    unconditional_days: u8,
    /// To any other application.
    #[arg(long, value_name = "DAYS", env = "MUNIMENT_CONDITIONAL_DAYS")]
    #[arg(default_value_t = Deadlines::DEFAULT.conditional_days, value_parser = value_parser!(u8).range(1..))]
    conditional_days: u8,
    /// To an objection, whatever time it states.
    #[arg(long, value_name = "DAYS", env = "MUNIMENT_OBJECTION_DAYS")]
    #[arg(default_value_t = Deadlines::DEFAULT.objection_days, value_parser = value_parser!(u8).range(1..))]
    objection_days: u8,
}

impl From<DeadlineArguments> for Deadlines {
    fn from(arguments: DeadlineArguments) -> Self {
        let DeadlineArguments { unconditional_days, conditional_days, objection_days } = arguments;
        Self { unconditional_days, conditional_days, objection_days }
    }
}

/// The replies come first, and the changes to grants last.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Position {
    Task(Urgency),
    Risk(Risk),
    Refusal(u64),
    Change(UnixMillis),
}

struct Rows<'a> {
    sharing: &'a Sharing<'a>,
    layout: Layout,
    list: LongList<Position>,
    /// Only a table is shortened.
    shares: Shares,
}

impl Rows<'_> {
    fn add(&mut self, position: Position, bureau: BureauNumber, row: &Row) -> muniment_sharing::Result<()> {
        if self.layout.format == RowsFormat::Table && !self.shares.admit(bureau, row.sort(), row.what.len()) {
            return Ok(());
        }

        self.list.push(position, || row.cells(self.layout), || Ok(row))
    }
}

impl Agenda for Rows<'_> {
    fn add_task(&mut self, task: Task, state: TaskState) -> muniment_sharing::Result<()> {
        self.add(Position::Task(task.urgency()), task.bureau, &Row::of_task(self.sharing, task, state))
    }

    fn add_change(&mut self, change: GrantChange) -> muniment_sharing::Result<()> {
        let row = Row::of_change(&change, self.sharing.now);
        self.add(Position::Change(change.effective_at()), change.event.bureau, &row)
    }

    fn add_risk(&mut self, at_risk: GrantAtRisk<'_>) -> muniment_sharing::Result<()> {
        let grantor = at_risk.grant.dossier.first.stub.submitter;
        self.add(Position::Risk(at_risk.risk), grantor, &Row::of_risk(self.sharing, at_risk))
    }

    fn add_refusal(&mut self, refused: RefusedApplication) -> muniment_sharing::Result<()> {
        self.add(Position::Refusal(refused.event.leaf), refused.event.bureau, &Row::of_refusal(&refused))
    }
}

pub(crate) async fn run(
    connection: &Connection,
    client: &Client,
    arguments: WaitingArguments,
) -> anyhow::Result<Exit> {
    let sharing = &open_in_known_zone(client).await?;
    let layout =
        Layout { format: arguments.output, is_supervised: arguments.all || arguments.bureau.is_some() };

    super::retention::note_floor(client).await?;

    let shares = Shares::new(client.bureau());
    let mut rows = Rows { sharing, layout, list: LongList::new(layout.format), shares };
    let calendars = if layout.is_supervised {
        Box::pin(supervise(connection, &arguments, &mut rows)).await?
    } else {
        Box::pin(sharing.waiting(arguments.deadlines.into(), &mut rows)).await?
    };
    print_list(sharing, &layout.columns(), &rows.list)?;

    for (bureau, kind, count) in rows.shares.left_out() {
        let from = sharing.bureaus.name(bureau);
        console::note(format_args!("NOT SHOWN: {count} more from {from} ({kind}). To list all, add -o csv"))?;
    }
    if layout.is_supervised {
        console::note("only what your bureau may read. Auditors and supervisors read all")?;
    }
    for basis in calendars {
        console::note(format_args!("working days in {basis}"))?;
    }
    console::note(format_args!("days end at midnight, UTC{}", Local::now().offset()))?;
    Ok(Exit::Ok)
}

/// Lists the owed and the late replies of one bureau, or of all.
async fn supervise(
    connection: &Connection,
    arguments: &WaitingArguments,
    rows: &mut Rows<'_>,
) -> anyhow::Result<BTreeSet<YearBasis>> {
    let sharing = rows.sharing;
    let bureau = arguments.bureau.as_deref().map(|name| sharing.find_bureau(name)).transpose()?;
    let selection = ReplySelection::of_period(bureau, arguments.since, arguments.until, sharing.now);

    let ledger = stale::reported(sharing.client, stale::is_allowed());
    let source = Reading::open(connection, ledger, &arguments.store, Need::Current).await?;
    let cases = source.case_tasks().await?;
    source.finish();

    Ok(sharing.replies(selection, arguments.deadlines.into(), cases, rows).await?)
}

pub(super) async fn open_in_known_zone(client: &Client) -> anyhow::Result<Sharing<'_>> {
    if check_zone().is_err() {
        let zone = std::env::var("TZ").unwrap_or_default();
        let problem =
            format!("cannot count days: TZ={zone} is not a known time zone; correct it (TZ=Asia/Shanghai)");
        bail!(UsageError(problem));
    }

    open(client, false).await
}
