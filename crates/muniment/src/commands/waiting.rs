//! `muniment waiting`: the replies that a bureau owes, and the changes to its grants.

use anyhow::bail;
use chrono::Local;
use clap::{Args, value_parser};
use muniment_client::Client;
use muniment_core::{BureauNumber, UnixMillis};
use muniment_io::{UsageError, console};
use muniment_sharing::calendar::YearBasis;
use muniment_sharing::waiting::{Agenda, Deadlines, GrantChange, Task, TaskKind, Urgency};
use muniment_sharing::{Shares, Sharing};
use serde::Serialize;

use super::long_list::LongList;
use super::sharing::{open, print_list, words};
use super::zone;
use crate::cli::RowsFormat;
use crate::exit::Exit;

const COLUMNS: &[&str] = &["due", "state", "kind", "number", "from", "what", "next"];

#[derive(Debug, Args)]
pub(crate) struct WaitingArguments {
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

#[derive(Serialize)]
struct Row {
    kind: &'static str,
    leaf: u64,
    state: &'static str,
    from: String,
    accepted_at_ms: u64,
    due_day: Option<String>,
    /// Only for a time that a recall states.
    due_ms: Option<u64>,
    wanted_by_ms: Option<u64>,
    calendars: Vec<YearBasis>,
    action: Option<&'static str>,
    effective_ms: Option<u64>,
    what: String,
    next: String,
}

impl Row {
    fn of_task(task: Task, now: UnixMillis) -> Self {
        let leaf = task.leaf.0;
        let next = match task.kind {
            TaskKind::Application => format!("muniment application show {leaf}, then approve or refuse"),
            TaskKind::Objection => format!("muniment objection answer {leaf} --outcome OUTCOME --text TEXT"),
            TaskKind::Recall => format!("muniment recall confirm {leaf} --evidence FILE"),
        };

        let wanted_by_ms = task.wanted_by.map(|time| time.0);
        let wish = wanted_by_ms.map(|ms| format!(" (wanted by {})", words::end(ms))).unwrap_or_default();

        Self {
            kind: task.kind.name(),
            leaf,
            state: task.state(now),
            from: task.from,
            accepted_at_ms: task.accepted_at.0,
            due_day: task.due.as_ref().map(|due| due.day.to_string()),
            due_ms: task.due.as_ref().and_then(|due| due.time).map(|time| time.0),
            wanted_by_ms,
            calendars: task.due.map(|due| due.calendars).unwrap_or_default(),
            action: None,
            effective_ms: None,
            what: task.what + &wish,
            next,
        }
    }

    fn of_change(change: &GrantChange, now: UnixMillis) -> Self {
        let GrantChange { grant, data_sets, event } = change;
        let effective_ms = change.effective_at().0;

        Self {
            kind: "grant",
            leaf: grant.0,
            state: if change.is_scheduled(now) { "scheduled" } else { "recent" },
            from: event.by.clone(),
            accepted_at_ms: event.accepted_at_ms,
            due_day: None,
            due_ms: None,
            wanted_by_ms: None,
            calendars: Vec::new(),
            action: Some(event.action),
            effective_ms: Some(effective_ms),
            what: format!("{}: {} {}", data_sets.join(", "), event.action, words::start(effective_ms)),
            next: format!("muniment authorisation show {grant}"),
        }
    }

    fn cells(&self, with_calendars: bool) -> Vec<String> {
        let mut cells = vec![
            self.due_ms.map(words::end).or_else(|| self.due_day.clone()).unwrap_or_default(),
            self.state.to_owned(),
            self.kind.to_owned(),
            self.leaf.to_string(),
            self.from.clone(),
            self.what.clone(),
            self.next.clone(),
        ];

        if with_calendars {
            cells.push(Vec::from_iter(self.calendars.iter().map(ToString::to_string)).join("; "));
        }
        cells
    }
}

/// The replies come before the changes to grants.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Position {
    Task(Urgency),
    Change(UnixMillis),
}

struct Rows {
    format: RowsFormat,
    now: UnixMillis,
    list: LongList<Position>,
    /// Only a table is shortened.
    shares: Shares,
}

impl Rows {
    fn add(&mut self, position: Position, bureau: BureauNumber, row: &Row) -> muniment_sharing::Result<()> {
        let kind = row.action.unwrap_or(row.kind);
        if self.format == RowsFormat::Table && !self.shares.admit(bureau, kind, row.what.len()) {
            return Ok(());
        }

        let cells = || row.cells(self.format == RowsFormat::Csv);
        self.list.push(position, cells, || Ok(row))
    }
}

impl Agenda for Rows {
    fn add_task(&mut self, task: Task) -> muniment_sharing::Result<()> {
        self.add(Position::Task(task.urgency()), task.bureau, &Row::of_task(task, self.now))
    }

    fn add_change(&mut self, change: GrantChange) -> muniment_sharing::Result<()> {
        let row = Row::of_change(&change, self.now);
        self.add(Position::Change(change.effective_at()), change.event.bureau, &row)
    }
}

pub(crate) async fn run(client: &Client, arguments: WaitingArguments) -> anyhow::Result<Exit> {
    let sharing = open_in_known_zone(client).await?;
    let format = arguments.output;

    let shares = Shares::new(client.bureau());
    let mut rows = Rows { format, now: sharing.now, list: LongList::new(format), shares };
    let calendars = Box::pin(sharing.waiting(arguments.deadlines.into(), &mut rows)).await?;

    // A saved sheet lacks the notes below.
    let is_csv = format == RowsFormat::Csv;
    let columns = Vec::from_iter(COLUMNS.iter().copied().chain(is_csv.then_some("calendars")));
    print_list(&sharing, &columns, &rows.list)?;

    for (bureau, kind, count) in rows.shares.left_out() {
        let from = sharing.bureaus.name(bureau);
        console::note(format_args!("NOT SHOWN: {count} more from {from} ({kind}). To list all, add -o csv"))?;
    }
    for basis in calendars {
        console::note(format_args!("working days in {basis}"))?;
    }
    console::note(format_args!("days end at midnight, UTC{}", Local::now().offset()))?;
    Ok(Exit::Ok)
}

pub(super) async fn open_in_known_zone(client: &Client) -> anyhow::Result<Sharing<'_>> {
    if zone::check_known().is_err() {
        let zone = std::env::var("TZ").unwrap_or_default();
        let problem =
            format!("cannot count days: TZ={zone} is not a known time zone; correct it (TZ=Asia/Shanghai)");
        bail!(UsageError(problem));
    }

    open(client, false).await
}
