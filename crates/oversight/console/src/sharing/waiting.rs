//! The calls for what `muniment waiting` lists.

use std::collections::BTreeSet;

use axum::Extension;
use axum::response::Response;
use bytes::Bytes;
use muniment_core::{BureauNumber, UnixMillis};
use muniment_proto::header::Freshness;
use muniment_reader::grant::Risk;
use muniment_sharing::calendar::YearBasis;
use muniment_sharing::waiting::{
    Agenda, GrantAtRisk, GrantChange, RefusedApplication, ReplySelection, Task, TaskState, Urgency,
};
use muniment_sharing::{Event, Sharing};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::json::{DutyJson, GrantAtRiskJson, GrantChangeJson, RefusedApplicationJson};
use super::open;
use super::rows::Rows;
use crate::api::{Shared, respond};
use crate::failure::{Failure, invalid};

struct AgendaRows {
    tasks: Rows<Urgency>,
    changes: Rows<UnixMillis>,
    risks: Rows<Risk>,
    refusals: Rows<u64>,
}

impl AgendaRows {
    fn new(sharing: &Sharing<'_>) -> Self {
        Self {
            tasks: Rows::new(sharing),
            changes: Rows::new(sharing),
            risks: Rows::new(sharing),
            refusals: Rows::new(sharing),
        }
    }

    fn respond(self, sharing: &Sharing<'_>, calendars: BTreeSet<YearBasis>) -> Result<Response, Failure> {
        let Self { tasks, changes, risks, refusals } = self;
        let incomplete = tasks.is_incomplete(sharing)
            || changes.is_incomplete(sharing)
            || risks.is_incomplete(sharing)
            || refusals.is_incomplete(sharing);

        respond(&Waiting {
            incomplete,
            tasks: tasks.sorted(),
            changes: changes.sorted(),
            risks: risks.sorted(),
            refusals: refusals.sorted(),
            calendars,
        })
    }
}

impl Agenda for AgendaRows {
    fn add_task(&mut self, task: Task, state: TaskState) -> muniment_sharing::Result<()> {
        self.tasks.push(task.urgency(), task.bureau, task.kind.name(), &DutyJson::of(&task, state))
    }

    fn add_change(&mut self, change: GrantChange) -> muniment_sharing::Result<()> {
        let Event { bureau, action, .. } = change.event;
        self.changes.push(change.effective_at(), bureau, action, &GrantChangeJson::of(&change))
    }

    fn add_risk(&mut self, at_risk: GrantAtRisk<'_>) -> muniment_sharing::Result<()> {
        let grantor = at_risk.grant.dossier.first.stub.submitter;
        self.risks.push(at_risk.risk, grantor, at_risk.risk.name(), &GrantAtRiskJson::of(at_risk))
    }

    fn add_refusal(&mut self, refused: RefusedApplication) -> muniment_sharing::Result<()> {
        let Event { leaf, bureau, action, .. } = refused.event;
        self.refusals.push(leaf, bureau, action, &RefusedApplicationJson::of(&refused))
    }
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(rename = "Agenda"))]
pub(crate) struct Waiting {
    incomplete: bool,
    /// The earliest due first.
    #[cfg_attr(test, ts(as = "Vec<DutyJson<'static>>"))]
    tasks: Vec<Box<RawValue>>,
    #[cfg_attr(test, ts(as = "Vec<GrantChangeJson<'static>>"))]
    changes: Vec<Box<RawValue>>,
    /// The gravest first.
    #[cfg_attr(test, ts(as = "Vec<GrantAtRiskJson<'static>>"))]
    risks: Vec<Box<RawValue>>,
    /// The oldest first.
    #[cfg_attr(test, ts(as = "Vec<RefusedApplicationJson<'static>>"))]
    refusals: Vec<Box<RawValue>>,
    calendars: BTreeSet<YearBasis>,
}

/// What waits for the console's own bureau.
pub(super) async fn waiting(Extension(api): Shared, body: Bytes) -> Result<Response, Failure> {
    let (_, sharing) = open(&api, &body).await?;

    let mut rows = AgendaRows::new(&sharing);
    let calendars = Box::pin(sharing.waiting(api.deadlines, &mut rows)).await?;
    rows.respond(&sharing, calendars)
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct RepliesRequest {
    bureau: Option<u32>,
    since_ms: Option<u64>,
    until_ms: Option<u64>,
}

/// The owed and the late replies of one bureau or of all, with those to cases.
pub(super) async fn replies(Extension(api): Shared, body: Bytes) -> Result<Response, Failure> {
    let request: RepliesRequest = serde_json::from_slice(&body).map_err(invalid)?;
    let sharing = api.sharing().await?;
    let selection = ReplySelection::of_period(
        request.bureau.map(BureauNumber),
        request.since_ms.map(UnixMillis),
        request.until_ms.map(UnixMillis),
        sharing.now,
    );

    let cases = api.for_cases(api.freshness != Freshness::Linearizable).await?.case_tasks().await?;

    let mut rows = AgendaRows::new(&sharing);
    let calendars = Box::pin(sharing.replies(selection, api.deadlines, cases, &mut rows)).await?;
    rows.respond(&sharing, calendars)
}
