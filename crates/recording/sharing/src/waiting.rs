//! What waits for a bureau: the replies that it owes, and the changes to the grants that it holds.

mod changes;
mod due;
mod replies;

use std::collections::BTreeSet;

use chrono::{Datelike as _, NaiveDate};
use muniment_core::{BureauNumber, LeafIndex, UnixMillis};

pub use self::changes::GrantChange;
pub use self::due::Due;
use crate::calendar::YearBasis;
use crate::{Result, Sharing};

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

/// Receives what waits for a bureau, one by one, since other bureaus choose how much that is.
pub trait Agenda: Send {
    /// Takes a reply that the bureau owes. Those of one kind come oldest first.
    ///
    /// # Errors
    /// Any error ends the read.
    fn add_task(&mut self, task: Task) -> Result<()>;

    /// Takes a recent or scheduled change to one of its grants.
    ///
    /// # Errors
    /// Any error ends the read.
    fn add_change(&mut self, change: GrantChange) -> Result<()>;
}

/// A task's place in a list: the earliest due comes first, and those without a deadline last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Urgency {
    day: NaiveDate,
    time: UnixMillis,
    leaf: LeafIndex,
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
    /// Its place in a list.
    #[must_use]
    pub fn urgency(&self) -> Urgency {
        let day = self.due.as_ref().map_or(NaiveDate::MAX, |due| due.day);
        let time = self.due.as_ref().and_then(|due| due.time).unwrap_or(UnixMillis(u64::MAX));

        Urgency { day, time, leaf: self.leaf }
    }

    /// `open` or `overdue`.
    #[must_use]
    pub fn state(&self, now: UnixMillis) -> &'static str {
        if self.due.as_ref().is_some_and(|due| due.has_passed(now)) { "overdue" } else { "open" }
    }
}

impl Sharing<'_> {
    /// Reads what waits for the caller's bureau. Days are those of this machine's time zone. Returns the calendars
    /// of this year, and of each other year in which days were counted.
    pub async fn waiting(
        &self,
        deadlines: Deadlines,
        agenda: &mut dyn Agenda,
    ) -> Result<BTreeSet<YearBasis>> {
        self.grant_changes(agenda).await?;

        let calendar = self.calendar().await?;
        let mut calendars = BTreeSet::from([calendar.basis(due::local_day(self.now).year())]);
        let mut add = |task: Task| {
            calendars.extend(task.due.iter().flat_map(|due| &due.calendars));
            agenda.add_task(task)
        };

        self.applications_to_decide(&calendar, deadlines, &mut add).await?;
        self.objections_to_answer(&calendar, deadlines, &mut add).await?;
        self.recalls_to_confirm(&calendar, &mut add).await?;
        Ok(calendars)
    }
}
