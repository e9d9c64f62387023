//! What `muniment waiting` lists, as metrics. It is read apart from the findings, so that each can fail alone.

use std::collections::{BTreeMap, BTreeSet};

use chrono::Local;
use muniment_client::Client;
use muniment_core::UnixMillis;
use muniment_reader::RECENT_DAYS;
use muniment_reader::grant::Risk;
use muniment_sharing::calendar::YearBasis;
use muniment_sharing::waiting::{Agenda, GrantAtRisk, GrantChange, Task, TaskKind, TaskState};

use super::gauge;
use crate::commands::waiting::{self, DeadlineArguments};
use crate::failure;

pub(super) enum WaitingMetrics {
    Unread,
    Read(String),
}

impl WaitingMetrics {
    /// Reads again. Returns what to log.
    pub(super) async fn poll(&mut self, client: &Client, deadlines: DeadlineArguments) -> Option<String> {
        let read = self.read(client, deadlines).await;
        read.unwrap_or_else(|error| {
            Some(format!("what waits for a reply was not read: {}", failure::message(&error)))
        })
    }

    async fn read(
        &mut self,
        client: &Client,
        deadlines: DeadlineArguments,
    ) -> anyhow::Result<Option<String>> {
        let sharing = waiting::open_in_known_zone(client).await?;

        let mut counts = Counts { now: sharing.now, ..Counts::default() };
        let calendars = Box::pin(sharing.waiting(deadlines.into(), &mut counts)).await?;

        *self = Self::Read(exposition(&sharing.bureaus.name(sharing.bureau()?), &counts, &calendars));
        Ok(sharing.caveat())
    }

    pub(super) fn page(&self, bureau: &str) -> String {
        match self {
            Self::Unread => last_success(bureau, UnixMillis(0)),
            Self::Read(page) => page.clone(),
        }
    }
}

#[derive(Default)]
struct Counts {
    now: UnixMillis,
    /// By kind and state.
    tasks: BTreeMap<[&'static str; 2], u64>,
    /// By action.
    changes: BTreeMap<&'static str, u64>,
    risks: BTreeMap<Risk, u64>,
}

impl Agenda for Counts {
    fn add_task(&mut self, task: Task, state: TaskState) -> muniment_sharing::Result<()> {
        *self.tasks.entry([task.kind.name(), state.name()]).or_default() += 1;
        Ok(())
    }

    fn add_change(&mut self, change: GrantChange) -> muniment_sharing::Result<()> {
        *self.changes.entry(change.event.action).or_default() += u64::from(change.is_near(self.now));
        Ok(())
    }

    fn add_risk(&mut self, at_risk: GrantAtRisk<'_>) -> muniment_sharing::Result<()> {
        *self.risks.entry(at_risk.risk).or_default() += 1;
        Ok(())
    }

    /// A refusal takes no data away from a running service, so nobody needs an alert.
    fn add_refusal(
        &mut self,
        _: muniment_sharing::waiting::RefusedApplication,
    ) -> muniment_sharing::Result<()> {
        Ok(())
    }
}

fn exposition(bureau: &str, counts: &Counts, calendars: &BTreeSet<YearBasis>) -> String {
    let tasks = |state: &'static str| {
        TaskKind::OF_DOSSIERS.map(|kind| {
            let count = counts.tasks.get(&[kind.name(), state]).copied().unwrap_or(0);
            (vec![("concerns", bureau), ("kind", kind.name())], count)
        })
    };

    let changes = ["granted", "amended", "suspended", "resumed", "revoked"].map(|action| {
        (vec![("concerns", bureau), ("action", action)], counts.changes.get(action).copied().unwrap_or(0))
    });
    let changes_help =
        format!("Changes to held grants that are recorded or take effect within {RECENT_DAYS} days of now.");

    let risks = Risk::ALL.map(|risk| {
        (vec![("concerns", bureau), ("risk", risk.name())], counts.risks.get(&risk).copied().unwrap_or(0))
    });

    let offset = Local::now().offset().to_string();
    let years = Vec::from_iter(calendars.iter().map(|basis| (basis.year.to_string(), basis.version)));
    let calendars = years.iter().map(|(year, version)| {
        (vec![("concerns", bureau), ("year", year), ("utc_offset", &offset)], version.map_or(0, u64::from))
    });

    [
        gauge("muniment_waiting_open", "Replies that the bureau owes, before their deadline.", tasks("open")),
        gauge(
            "muniment_waiting_overdue",
            "Replies that the bureau owes, after their deadline.",
            tasks("overdue"),
        ),
        gauge("muniment_waiting_grant_changes", &changes_help, changes),
        gauge("muniment_waiting_grants_at_risk", "Held grants that are unusable, or will be soon.", risks),
        gauge("muniment_waiting_calendar_version", "The calendar in use; 0 for Monday to Friday.", calendars),
        last_success(bureau, counts.now),
    ]
    .concat()
}

fn last_success(bureau: &str, at: UnixMillis) -> String {
    let sample = (vec![("concerns", bureau)], at.0 / 1_000);
    gauge(
        "muniment_waiting_last_success_timestamp_seconds",
        "When these were last read; 0 if never.",
        [sample],
    )
}

#[cfg(test)]
mod tests {
    use chrono::NaiveDate;
    use muniment_core::LeafIndex;
    use muniment_sharing::waiting::Due;

    use super::*;

    #[test]
    fn an_agenda_that_was_never_read_raises_the_alert() {
        assert!(WaitingMetrics::Unread.page("hefei").ends_with("timestamp_seconds{concerns=\"hefei\"} 0\n"));
    }

    #[test]
    fn a_missed_deadline_counts_only_as_overdue() {
        let task = Task {
            bureau: muniment_core::BureauNumber(1),
            topic: muniment_sharing::waiting::Topic::default(),
            kind: TaskKind::Recall,
            leaf: LeafIndex(1),
            from: "wuhu".to_owned(),
            accepted_at: UnixMillis(0),
            what: String::new(),
            owed_by: None,
            wanted_by: None,
            end: None,
            due: Some(Due { day: NaiveDate::MIN, time: None, calendars: Vec::new() }),
        };
        let mut counts = Counts::default();
        counts.add_task(task, TaskState::Overdue).unwrap();

        let page = exposition("hefei", &counts, &BTreeSet::new());
        let counted = Vec::from_iter(page.lines().filter(|line| line.ends_with(" 1")));
        assert_eq!(counted, ["muniment_waiting_overdue{concerns=\"hefei\",kind=\"recall\"} 1"]);
    }
}
