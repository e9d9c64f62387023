//! What waits for a bureau: the replies that it owes, and the changes to the grants that it holds.

mod changes;
mod due;
mod replies;

use std::collections::BTreeSet;

use chrono::Datelike as _;
use muniment_core::{BureauNumber, LeafIndex, UnixMillis};

pub use self::changes::GrantChange;
pub use self::due::Due;
use crate::Sharing;
use crate::calendar::YearBasis;

/// How many working days a bureau has for a reply.
#[derive(Clone, Copy, Debug)]
pub struct Deadlines {
    /// For an application whose data sets were all shared unconditionally when it was made.
    pub unconditional_days: u8,
    /// For any other application.
    pub conditional_days: u8,
    /// For an objection, whatever time it states.
    pub objection_days: u8,
}

impl Deadlines {
    /// What applies unless a province has its own deadlines.
    pub const DEFAULT: Self = Self { unconditional_days: 1, conditional_days: 10, objection_days: 10 };
}

/// All that waits for a bureau.
#[derive(Clone, Debug)]
pub struct Agenda {
    /// The replies that it owes, the earliest due first.
    pub tasks: Vec<Task>,
    /// The recent and scheduled changes to its grants, in the order in which they take effect.
    pub changes: Vec<GrantChange>,
    /// The calendars of this year, and of each other year in which days were counted.
    pub calendars: BTreeSet<YearBasis>,
}

/// What needs a reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TaskKind {
    /// An application to decide.
    Application,
    /// An objection to answer.
    Objection,
    /// A recall to confirm.
    Recall,
}

impl TaskKind {
    /// Every kind.
    pub const ALL: [Self; 3] = [Self::Application, Self::Objection, Self::Recall];

    /// Its name in tables, JSON and metrics.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Application => "application",
            Self::Objection => "objection",
            Self::Recall => "recall",
        }
    }
}

/// A reply that a bureau owes.
#[derive(Clone, Debug)]
pub struct Task {
    /// What needs the reply.
    pub kind: TaskKind,
    /// Its number.
    pub leaf: LeafIndex,
    /// The name of the bureau that recorded it.
    pub from: String,
    /// That bureau's number.
    pub bureau: BureauNumber,
    /// When the ledger accepted it.
    pub accepted_at: UnixMillis,
    /// What it is about, for people.
    pub what: String,
    /// The same in parts, for a program that words it itself.
    pub topic: Topic,
    /// The deadline. A recall may state none, and an objection that may be unanswerable has none.
    pub due: Option<Due>,
    /// A time that the other bureau has stated, but that is not the deadline.
    pub wanted_by: Option<UnixMillis>,
}

/// What a task is about.
#[derive(Clone, Debug, Default)]
pub struct Topic {
    /// The codes of its data sets, as far as they are known.
    pub data_sets: Vec<String>,
    /// An application's purposes, an objection's ground, or a recall's reason.
    pub text: String,
    /// The grant whose data is recalled.
    pub grant: Option<LeafIndex>,
}

impl Task {
    /// `open` or `overdue`.
    #[must_use]
    pub fn state(&self, now: UnixMillis) -> &'static str {
        if self.due.as_ref().is_some_and(|due| due.has_passed(now)) { "overdue" } else { "open" }
    }
}

impl Sharing<'_> {
    /// What waits for the caller's bureau. Days are those of this machine's time zone.
    ///
    /// # Errors
    /// If a call fails, or with [`crate::OldMember`].
    pub async fn waiting(&self, deadlines: Deadlines) -> anyhow::Result<Agenda> {
        let changes = self.grant_changes().await?;
        let calendar = self.calendar().await?;

        let mut tasks = self.applications_to_decide(&calendar, deadlines).await?;
        tasks.extend(self.objections_to_answer(&calendar, deadlines).await?);
        tasks.extend(self.recalls_to_confirm(&calendar).await?);

        let end = |due: &Due| (due.day, due.time.unwrap_or(UnixMillis(u64::MAX)));
        tasks.sort_by_key(|task| (task.due.is_none(), task.due.as_ref().map(end), task.leaf));

        let mut calendars = BTreeSet::from([calendar.basis(due::local_day(self.now).year())]);
        calendars.extend(tasks.iter().flat_map(|task| &task.due).flat_map(|due| &due.calendars));

        Ok(Agenda { tasks, changes, calendars })
    }
}
