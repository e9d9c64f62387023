//! What waits for a bureau: the replies that it owes, and the news about its grants and applications. A
//! supervisor reads the same replies of other bureaus, and those that were late.

mod changes;
mod due;
mod owed;
mod refusals;
mod replies;
mod selection;
mod task;

use std::collections::BTreeSet;

use chrono::Datelike as _;

pub use self::changes::{GrantAtRisk, GrantChange};
pub use self::due::Due;
pub use self::refusals::RefusedApplication;
pub use self::selection::ReplySelection;
pub use self::task::{End, Task, TaskKind, TaskState, Topic, Urgency};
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

/// Receives what waits for a bureau, one by one, since other bureaus choose how much that is. Any error ends the
/// read.
pub trait Agenda: Send {
    /// Takes a reply. The owed ones of one kind come oldest first.
    fn add_task(&mut self, task: Task, state: TaskState) -> Result<()>;

    /// Takes a recent or scheduled change to one of its grants.
    fn add_change(&mut self, change: GrantChange) -> Result<()>;

    /// Takes something else that makes one of its grants unusable, now or soon.
    fn add_risk(&mut self, at_risk: GrantAtRisk<'_>) -> Result<()>;

    /// Takes the recent refusal of one of its applications.
    fn add_refusal(&mut self, refused: RefusedApplication) -> Result<()>;
}

impl Sharing<'_> {
    /// Reads what waits for the caller's bureau. Returns the same calendars as [`Self::replies`].
    pub async fn waiting(
        &self,
        deadlines: Deadlines,
        agenda: &mut dyn Agenda,
    ) -> Result<BTreeSet<YearBasis>> {
        self.grant_news(agenda).await?;
        self.refusal_news(agenda).await?;

        let own = ReplySelection::owed_by(self.bureau()?, self.now);
        self.replies(own, deadlines, Vec::new(), agenda).await
    }

    /// Reads the selected replies that the caller may read, and selects from the tasks of `cases` likewise.
    ///
    /// Days are those of this machine's time zone. Returns the calendars of this year, and of each other year in
    /// which days were counted.
    pub async fn replies(
        &self,
        selection: ReplySelection,
        deadlines: Deadlines,
        cases: Vec<Task>,
        agenda: &mut dyn Agenda,
    ) -> Result<BTreeSet<YearBasis>> {
        let owners = &self.owners().await?;
        let calendar = self.calendar().await?;
        let mut calendars = BTreeSet::from([calendar.basis(due::local_day(self.now).year())]);
        let mut add = |task: Task| {
            let Some(state) = selection.state_of(&task) else { return Ok(()) };

            calendars.extend(task.due.iter().flat_map(|due| &due.calendars));
            agenda.add_task(task, state)
        };

        Box::pin(self.applications_to_decide(selection, &calendar, deadlines, owners, &mut add)).await?;
        Box::pin(self.objections_to_answer(selection, &calendar, deadlines, owners, &mut add)).await?;
        Box::pin(self.recalls_to_confirm(selection, &calendar, &mut add)).await?;
        cases.into_iter().try_for_each(add)?;
        Ok(calendars)
    }
}
