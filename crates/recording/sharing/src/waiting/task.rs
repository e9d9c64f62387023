//! A reply that a bureau owes, or owed.

use chrono::NaiveDate;
use muniment_core::{BureauNumber, LeafIndex, UnixMillis};

use super::Due;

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
    /// A supervisor's case to answer.
    Case,
}

impl TaskKind {
    /// The kinds that [`Sharing::waiting`](crate::Sharing::waiting) gives.
    pub const OF_DOSSIERS: [Self; 3] = [Self::Application, Self::Objection, Self::Recall];

    /// Its name in tables, JSON and metrics.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Application => "application",
            Self::Objection => "objection",
            Self::Recall => "recall",
            Self::Case => "case",
        }
    }
}

/// A reply that a bureau owes, or owed.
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
    /// The bureau that must reply. A name without an owner has none.
    pub owed_by: Option<BureauNumber>,
    /// When the ledger accepted it.
    pub accepted_at: UnixMillis,
    /// What it is about, for people.
    pub what: String,
    /// The same in parts, for a program that words it itself.
    pub topic: Topic,
    /// The deadline. A recall may state none. There is none either if the duty rests on the sender's word alone.
    pub due: Option<Due>,
    /// A time that the other bureau has stated, but that is not the deadline.
    pub wanted_by: Option<UnixMillis>,
    /// Set once the reply is no longer owed.
    pub end: Option<End>,
}

/// What a task is about.
#[derive(Clone, Debug, Default)]
pub struct Topic {
    /// The codes of its data sets, as far as they are known.
    pub data_sets: Vec<String>,
    /// An application's purposes, the ground of an objection or a case, or a recall's reason.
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
}

/// How and when a reply stopped being owed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct End {
    /// When the ledger accepted the record that ended it.
    pub at: UnixMillis,
    /// Whether that is the reply. Otherwise the application was withdrawn or has lapsed, or the case was closed.
    pub is_reply: bool,
}

/// How a bureau stands with a reply. One that came in time is not listed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TaskState {
    /// It can still come in time.
    Open,
    /// Its deadline has passed.
    Overdue,
    /// It came after its deadline.
    AnsweredLate,
    /// It was overdue when it stopped being owed.
    NeverAnswered,
}

impl TaskState {
    /// Its name in tables and JSON.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Open => "open",
            Self::Overdue => "overdue",
            Self::AnsweredLate => "answered late",
            Self::NeverAnswered => "never answered",
        }
    }
}
