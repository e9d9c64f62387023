//! One row of `muniment waiting`.

use muniment_core::UnixMillis;
use muniment_reader::grant::Risk;
use muniment_reader::words::time;
use muniment_sharing::Sharing;
use muniment_sharing::calendar::YearBasis;
use muniment_sharing::waiting::{GrantAtRisk, GrantChange, RefusedApplication, Task, TaskKind, TaskState};
use serde::Serialize;

use crate::cli::RowsFormat;
use crate::commands::sharing::words;

/// Which columns a list has.
#[derive(Clone, Copy)]
pub(super) struct Layout {
    pub(super) format: RowsFormat,
    /// Whether it has other bureaus' replies.
    pub(super) is_supervised: bool,
}

impl Layout {
    pub(super) fn columns(self) -> Vec<&'static str> {
        let mut columns = vec!["due", "state", "kind", "number", "from", "what", "next"];
        if self.is_supervised {
            columns.splice(..0, ["owed_by", "ended"]);
        }

        // A saved sheet lacks the notes about the calendars.
        columns.extend((self.format == RowsFormat::Csv).then_some("calendars"));
        columns
    }
}

#[derive(Default, Serialize)]
pub(super) struct Row {
    kind: &'static str,
    leaf: u64,
    state: &'static str,
    from: String,
    owed_by: Option<String>,
    accepted_at_ms: u64,
    due_day: Option<String>,
    /// Only for a time that a recall or a case states.
    due_ms: Option<u64>,
    wanted_by_ms: Option<u64>,
    ended_at_ms: Option<u64>,
    calendars: Vec<YearBasis>,
    action: Option<&'static str>,
    effective_ms: Option<u64>,
    risk: Option<Risk>,
    pub(super) what: String,
    next: String,
}

impl Row {
    pub(super) fn of_task(sharing: &Sharing<'_>, task: Task, state: TaskState) -> Self {
        let leaf = task.leaf.0;
        let can_reply = task.end.is_none() && task.owed_by == sharing.client.bureau();
        let next = match (task.kind, can_reply) {
            (TaskKind::Application, true) => format!("application show {leaf}, then approve or refuse"),
            (TaskKind::Application, false) => format!("application show {leaf}"),
            (TaskKind::Objection, true) => format!("objection answer {leaf} --outcome OUTCOME --text TEXT"),
            (TaskKind::Recall, true) => format!("recall confirm {leaf} --evidence FILE"),
            (TaskKind::Objection | TaskKind::Recall, false) => format!("record get {leaf}"),
            (TaskKind::Case, _) => format!("case show {leaf}"),
        };

        let wanted_by_ms = task.wanted_by.map(|time| time.0);
        let wish = wanted_by_ms.map(|ms| format!(" (wanted by {})", words::end(ms))).unwrap_or_default();

        Self {
            kind: task.kind.name(),
            leaf,
            state: state.name(),
            from: task.from,
            owed_by: task.owed_by.map(|bureau| sharing.bureaus.name(bureau)),
            accepted_at_ms: task.accepted_at.0,
            due_day: task.due.as_ref().map(|due| due.day.to_string()),
            due_ms: task.due.as_ref().and_then(|due| due.time).map(|time| time.0),
            wanted_by_ms,
            ended_at_ms: task.end.map(|end| end.at.0),
            calendars: task.due.map(|due| due.calendars).unwrap_or_default(),
            what: task.what + &wish,
            next: format!("muniment {next}"),
            ..Self::default()
        }
    }

    pub(super) fn of_change(change: &GrantChange, now: UnixMillis) -> Self {
        let GrantChange { grant, data_sets, event } = change;
        let effective_ms = change.effective_at().0;

        Self {
            kind: "grant",
            leaf: grant.0,
            state: if change.is_scheduled(now) { "scheduled" } else { "recent" },
            from: event.by.clone(),
            accepted_at_ms: event.accepted_at_ms,
            action: Some(event.action),
            effective_ms: Some(effective_ms),
            what: format!("{}: {} {}", data_sets.join(", "), event.action, words::start(effective_ms)),
            next: format!("muniment authorisation show {grant}"),
            ..Self::default()
        }
    }

    pub(super) fn of_refusal(
        RefusedApplication { application, data_sets, event }: &RefusedApplication,
    ) -> Self {
        Self {
            kind: "refusal",
            leaf: application.0,
            state: "recent",
            from: event.by.clone(),
            accepted_at_ms: event.accepted_at_ms,
            what: format!("{}: refused {}", data_sets.join(", "), words::start(event.accepted_at_ms)),
            next: format!("muniment application show {application}"),
            ..Self::default()
        }
    }

    pub(super) fn of_risk(
        sharing: &Sharing<'_>,
        GrantAtRisk { grant, present, risk }: GrantAtRisk<'_>,
    ) -> Self {
        let granted = &grant.dossier.first.stub;
        let terms = grant.terms();

        Self {
            kind: "grant",
            leaf: grant.leaf().0,
            state: "at risk",
            from: sharing.bureaus.name(grant.dossier.provider_bureau.unwrap_or(granted.submitter)),
            accepted_at_ms: granted.accepted_at.0,
            risk: Some(risk),
            what: format!("{}: {}", terms.data_sets.join(", "), words::risk(risk, present, terms)),
            next: format!("muniment authorisation show {}", grant.leaf()),
            ..Self::default()
        }
    }

    /// A table has only so many rows of each sort from one bureau.
    pub(super) fn sort(&self) -> &'static str {
        self.action.or(self.risk.map(Risk::name)).unwrap_or(self.kind)
    }

    pub(super) fn cells(&self, layout: Layout) -> Vec<String> {
        let mut cells = Vec::new();
        if layout.is_supervised {
            cells.push(self.owed_by.clone().unwrap_or_default());
            cells.push(self.ended_at_ms.map(|ms| time(UnixMillis(ms))).unwrap_or_default());
        }

        cells.extend([
            self.due_ms.map(words::end).or_else(|| self.due_day.clone()).unwrap_or_default(),
            self.state.to_owned(),
            self.kind.to_owned(),
            self.leaf.to_string(),
            self.from.clone(),
            self.what.clone(),
            self.next.clone(),
        ]);

        if layout.format == RowsFormat::Csv {
            cells.push(Vec::from_iter(self.calendars.iter().map(ToString::to_string)).join("; "));
        }
        cells
    }
}
