//! Which replies a list has, and in which state.

use muniment_core::{BureauNumber, UnixMillis};
use muniment_reader::DAY_MS;

use super::{Task, TaskState};

/// By default, a list has the late replies of so many days.
const LATE_DAYS: u64 = 31;

/// Selects the replies that are owed, and those that were late.
#[derive(Clone, Copy, Debug)]
pub struct ReplySelection {
    /// The bureau that owes them, or else any.
    pub(super) bureau: Option<BureauNumber>,
    /// From when on those count that have ended late. Without it, none do.
    pub(super) ended_since: Option<UnixMillis>,
    /// The states are those at this time, if it has passed.
    until: Option<UnixMillis>,
    now: UnixMillis,
}

impl ReplySelection {
    /// The replies that were owed at the end of a period, and those that ended late within it. By default, that is
    /// the last 31 days.
    #[must_use]
    pub fn of_period(
        bureau: Option<BureauNumber>,
        since: Option<UnixMillis>,
        until: Option<UnixMillis>,
        now: UnixMillis,
    ) -> Self {
        let end = until.map_or(now, |until| until.min(now));
        let since = since.unwrap_or(UnixMillis(end.0.saturating_sub(LATE_DAYS * DAY_MS)));

        Self { bureau, ended_since: Some(since), until, now }
    }

    /// The replies that a bureau owes now.
    pub(super) const fn owed_by(bureau: BureauNumber, now: UnixMillis) -> Self {
        Self { bureau: Some(bureau), ended_since: None, until: None, now }
    }

    /// `None` unless the task is selected.
    pub(super) fn state_of(&self, task: &Task) -> Option<TaskState> {
        let has_happened = |time: UnixMillis| self.until.is_none_or(|until| time < until);
        let is_of_bureau = self.bureau.is_none() || task.owed_by == self.bureau;
        if !is_of_bureau || !has_happened(task.accepted_at) {
            return None;
        }

        let is_late = |time: UnixMillis| task.due.as_ref().is_some_and(|due| due.has_passed(time));
        let Some(end) = task.end.filter(|end| has_happened(end.at)) else {
            let time = self.until.map_or(self.now, |until| until.min(self.now));
            return Some(if is_late(time) { TaskState::Overdue } else { TaskState::Open });
        };

        let is_within = self.ended_since.is_some_and(|since| since <= end.at);
        let state = if end.is_reply { TaskState::AnsweredLate } else { TaskState::NeverAnswered };
        (is_within && is_late(end.at)).then_some(state)
    }
}

#[cfg(test)]
mod tests {
    use muniment_core::LeafIndex;

    use super::super::{Due, End, TaskKind, Topic};
    use super::*;

    /// The state in a period of a task that is recorded at 10 and due at 20.
    fn state(end: Option<(u64, bool)>, since: u64, until: u64) -> Option<&'static str> {
        let task = Task {
            kind: TaskKind::Case,
            leaf: LeafIndex(1),
            from: "wuhu".to_owned(),
            bureau: BureauNumber(3),
            owed_by: Some(BureauNumber(2)),
            accepted_at: UnixMillis(10),
            what: String::new(),
            topic: Topic::default(),
            due: Some(Due::at(UnixMillis(20))),
            wanted_by: None,
            end: end.map(|(at, is_reply)| End { at: UnixMillis(at), is_reply }),
        };

        let selection = ReplySelection::of_period(
            None,
            Some(UnixMillis(since)),
            Some(UnixMillis(until)),
            UnixMillis(100),
        );
        selection.state_of(&task).map(TaskState::name)
    }

    #[test]
    fn a_later_reply_does_not_change_an_earlier_period() {
        for end in [None, Some((30, true))] {
            assert_eq!([10, 15, 25].map(|until| state(end, 0, until)), [None, Some("open"), Some("overdue")]);
        }
    }

    #[test]
    fn a_late_end_counts_only_in_its_own_period() {
        assert_eq!(state(Some((30, true)), 25, 35), Some("answered late"));
        assert_eq!(state(Some((30, false)), 25, 35), Some("never answered"));
        assert_eq!(state(Some((30, true)), 35, 45), None);
        assert_eq!(state(Some((19, true)), 0, 35), None);
    }
}
