//! Gets a member's verdict on a request, and chooses the time that the request's record will claim, so that
//! the record gets the same verdict.
//!
//! A change to a grant, such as a revocation, applies from when the leader accepted it, which is before any
//! check can see it. So an allowed request claims a settled instant, which precedes every change that the
//! check has missed. If a stale check has no recent one, it claims the span since the last, which the rules judge
//! by its most favourable instant. A denied request claims the earliest recent instant that gets the same verdict, so
//! that a missed change cannot clear its flags.

use std::sync::Arc;
use std::time::Duration;

use futures::future::try_join;
use muniment_client::Client;
use muniment_core::v1::record::Body;
use muniment_core::v1::{AccessExecuted, Time};
use muniment_core::{LeafIndex, UnixMillis, Verdict};
use muniment_import::Quotas;
use muniment_log_parser::{Checked, Decision, Import, IntakeError, Mapping, Row, Rows};
use muniment_proto::header::Freshness;
use muniment_proto::v1::CheckAccessRequest;
use muniment_proto::v1::check_access_request::Access;
use serde_json::{Map, Value};
use tokio::time::timeout;

use super::Finding;
use crate::grants::Grants;
use crate::source::{Source, SourceCheck};

/// How long before a check the leader may have accepted a change that the check did not see. Members raise an
/// alarm if the leader's timestamps are further from their clocks.
const CLOCK_MARGIN_MS: u64 = 10_000;
/// How long a denial from a member's own copy waits for the latest grants, which need a majority.
const REFRESH_TIMEOUT: Duration = Duration::from_millis(200);

pub(crate) struct Judge {
    pub(crate) client: Client,
    pub(crate) grants: Grants,
    pub(crate) freshness: Freshness,
}

/// An access before it happens.
struct Plan {
    access: AccessExecuted,
    visibility: i32,
}

/// A member's verdict.
struct Judged {
    verdict: Verdict,
    at: UnixMillis,
    /// For a stale check that is not settled, the last instant that precedes every change which the member has not seen.
    last_settled_ms: Option<u64>,
}

impl Judged {
    /// The time for the record of an allowed request. The client refuses a verdict without a settled instant.
    fn allowed_time(&self) -> Time {
        match self.last_settled_ms {
            Some(from_ms) => Time { from_ms, until_ms: self.at.0.saturating_add(1) },
            None => Time::at(self.at),
        }
    }
}

impl Judge {
    /// If there is no verdict, the error is the `Finding` to respond with.
    pub(super) async fn decide(
        &self,
        source: &Source,
        check: &SourceCheck,
        mut row: Map<String, Value>,
    ) -> Result<Finding, Finding> {
        let latest =
            self.grants.latest().await.ok_or_else(|| Finding::undecided("the bridge is stopping"))?;
        let plan = self.plan(check, &row, source.import(&latest)).await?;
        let first = self.ask(&plan, None).await?;
        if first.verdict == Verdict::NONE {
            return Ok(plan.finding(Verdict::NONE, first.allowed_time()));
        }

        // Another grant may cover the request: one recorded since the last refresh, or one that is in force
        // by the member's clock but not by this machine's. So choose again, at the member's time.
        let current = match self.freshness {
            Freshness::Linearizable => {
                self.grants.current().await.map_err(|refusal| Finding::undecided(refusal.message))?
            }
            Freshness::StaleOk { .. } => match timeout(REFRESH_TIMEOUT, self.grants.current()).await {
                Ok(Ok(current)) => current,
                _ => latest,
            },
        };
        row.insert(Mapping::PLANNED_AT.to_owned(), first.at.0.into());
        let plan = self.plan(check, &row, source.import(&current)).await?;

        let grants = current.grants.get(&plan.access.consumer).into_iter().flatten();
        let since = grants.map(|grant| grant.last_change(first.at)).max().unwrap_or(first.at);
        let since = since.max(UnixMillis(first.at.0.saturating_sub(CLOCK_MARGIN_MS)));
        let ask_at = |at| Box::pin(self.ask(&plan, Some(at)));
        let (now, before) = try_join(ask_at(first.at), ask_at(since)).await?;

        if now.verdict == Verdict::NONE {
            // A verdict for a given time is not settled.
            let last = self.ask(&plan, None).await?;
            if last.verdict == Verdict::NONE {
                return Ok(plan.finding(Verdict::NONE, last.allowed_time()));
            }
            return Ok(plan.finding(last.verdict, Time::at(last.at)));
        }

        let time = Time::at(if before.verdict == now.verdict { before.at } else { now.at });
        Ok(plan.finding(now.verdict, time))
    }

    /// Maps the row as the log's rows are mapped.
    async fn plan(
        &self,
        check: &SourceCheck,
        row: &Map<String, Value>,
        import: Arc<Import>,
    ) -> Result<Plan, Finding> {
        let invalid = |why: String| Finding::invalid("mapping", why);
        let text = Value::Object(row.clone()).to_string();
        let rows = Rows::of_bytes("request", text.into(), &check.mapping, import).map_err(IntakeError::from);
        let row =
            rows.and_then(|mut rows| rows.next().transpose()).map_err(|error| invalid(error.to_string()))?;

        let no_record = || invalid("the mapping makes no record of the request".to_owned());
        let Row { mut record, allowances, unwritable, .. } = row.ok_or_else(no_record)?;
        if let Some(error) = unwritable {
            return Err(invalid(error.to_string()));
        }

        if allowances.len() > 1 {
            let mut quotas = Quotas::default();
            quotas
                .load(&self.client, &allowances, self.freshness)
                .await
                .map_err(|error| unanswered(&error))?;
            quotas.charge(&mut record, &allowances);
        }

        let Some(Body::AccessExecuted(access)) = record.body else { return Err(no_record()) };
        Ok(Plan { access, visibility: record.visibility })
    }

    /// Without `at`, the member judges at its present time, or at a settled instant that stands for it.
    async fn ask(&self, plan: &Plan, at: Option<UnixMillis>) -> Result<Judged, Finding> {
        let request = CheckAccessRequest {
            access: Some(Access::AccessExecuted(plan.access.clone())),
            occurred_at: at.map(Time::at),
            settle: at.is_none(),
            visibility: plan.visibility,
            stale_ok: self.freshness.into(),
            ..CheckAccessRequest::default()
        };

        let response = self.client.check_access(request).await.map_err(|error| unanswered(&error))?;
        let verdict =
            response.verdict.ok_or_else(|| Finding::undecided("the member's response has no verdict"))?;

        Ok(Judged {
            verdict: Verdict(verdict.bits),
            at: UnixMillis(response.judged_at_ms),
            last_settled_ms: response.last_settled_ms,
        })
    }
}

impl Plan {
    fn finding(&self, verdict: Verdict, time: Time) -> Finding {
        let checked = Checked {
            decision: if verdict == Verdict::NONE { Decision::Allow } else { Decision::Deny },
            reason: Vec::from_iter(verdict.flags().map(|flag| flag.code())).join("+"),
            grant: self.access.authorisation.map(|leaf| LeafIndex(leaf.index)),
            time: Some(time),
        };
        Finding { checked, verdict, why: None }
    }
}

fn unanswered(error: &muniment_client::Error) -> Finding {
    Finding::undecided(format_args!("{error}; {}", error.advice()))
}
