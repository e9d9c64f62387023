//! Keeps a decision from overwriting a change that its author has not seen.

use futures::TryStreamExt as _;
use muniment_client::{Client, LedgerRecord, ListOptions};
use muniment_core::v1::Record;
use muniment_core::v1::record::Body;
use muniment_core::{Condition, LeafIndex, Reason, RequestId, RulesVersion, TreeSize, record};
use muniment_proto::header::Freshness;
use muniment_proto::v1::{ListPartiesResponse, RecordFilter};
use muniment_state_machine::{Subject, only_restricts};
use serde::{Deserialize, Serialize};

use crate::{Error, Parties, Result};

/// The ledger as it was before the reads on which a decision rests.
///
/// Read it first. Then give the decision's request ID [`Self::condition`], call [`Self::compare`] just before
/// submitting, and pass a refusal to [`Self::explain`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadPoint {
    size: u64,
    /// Whether the rules in force judge conditions.
    has_conditions: bool,
}

impl ReadPoint {
    /// Asks one member.
    pub async fn read(client: &Client, freshness: Freshness) -> Result<Self> {
        Ok(Self::of(&Box::pin(client.parties(freshness)).await?))
    }

    /// The point at which a member listed the parties.
    #[must_use]
    pub fn of(listed: &ListPartiesResponse) -> Self {
        Self {
            size: listed.header.as_ref().map_or(0, |header| header.tree_size),
            has_conditions: listed.rules >= RulesVersion::CONDITIONS.0.into(),
        }
    }

    /// The point for a further decision about the same thing, once the first has become this leaf.
    #[must_use]
    pub fn after(self, own: LeafIndex) -> Self {
        Self { size: self.size.max(TreeSize::after(own).0), ..self }
    }

    /// A request ID under which the ledger refuses a decision whose object has changed, if its rules can.
    #[must_use]
    pub fn condition(self, request_id: RequestId) -> RequestId {
        if !self.has_conditions {
            return request_id;
        }
        request_id.with_condition(Condition::UnchangedSince(TreeSize(self.size)))
    }

    /// Does what it can of the ledger's check under rules that have no conditions. Two people who act in the same
    /// instant can both pass.
    ///
    /// # Errors
    /// [`Error::Changed`], or if a read fails.
    pub async fn compare(self, client: &Client, records: &[Record]) -> Result<()> {
        let may_have_subjects =
            |record| record::kind(record).is_some_and(|kind| Subject::KINDS.contains(&kind));
        if self.has_conditions || !records.iter().any(may_have_subjects) {
            return Ok(());
        }

        // Another bureau must not be able to hold a decision up. It can close a case only once.
        let counts = |change: &Record| {
            client.bureau().is_none_or(|own| own.0 == change.submitter)
                || matches!(change.body, Some(Body::CaseClosed(_)))
        };
        let change = Box::pin(self.newest_change(client, records, counts)).await?;
        change.map_or(Ok(()), |change| Err(Error::Changed(change.into())))
    }

    /// The change that made the ledger refuse a decision, as [`Error::Changed`]. `None` if there is another cause, or
    /// the change cannot be read now.
    pub async fn explain(
        self,
        client: &Client,
        records: &[Record],
        refusal: Option<Reason>,
    ) -> Option<Error> {
        if !matches!(refusal, Some(Reason::ConditionFailed | Reason::DecisionRefused)) {
            return None;
        }

        let change = Box::pin(self.newest_change(client, records, |_| true)).await.ok()??;
        Some(Error::Changed(change.into()))
    }

    /// The newest later record that has a subject of `records`. `None` if one of them is in the ledger already.
    async fn newest_change(
        self,
        client: &Client,
        records: &[Record],
        counts: impl Fn(&Record) -> bool,
    ) -> Result<Option<LedgerRecord>> {
        let owners = Parties::read(client, Freshness::Linearizable).await?.owners;
        let guarded = records.iter().filter(|record| !record.body.as_ref().is_some_and(only_restricts));
        let subjects = Vec::from_iter(guarded.flat_map(|record| Subject::all_of(record, &owners)));
        if subjects.is_empty() {
            return Ok(None);
        }

        let kinds = Subject::KINDS.map(|kind| kind.number().into()).into();
        let filter = Some(RecordFilter { kinds, ..RecordFilter::default() });
        let options = ListOptions { from: LeafIndex(self.size), filter, ..ListOptions::default() };
        let mut later = Box::pin(client.list_readable(options));

        let mut newest = None;
        while let Some(found) = later.try_next().await? {
            let Some(record) = found.record.as_ref().filter(|record| counts(record)) else { continue };
            if records.contains(record) {
                return Ok(None);
            }

            if Subject::all_of(record, &owners).iter().any(|subject| subjects.contains(subject)) {
                newest = Some(found);
            }
        }
        Ok(newest)
    }
}

/// Says what a record has changed, for [`Error::Changed`].
pub(crate) fn describe(change: &LedgerRecord) -> String {
    let reason = match change.record.as_ref().and_then(|record| record.body.as_ref()) {
        Some(Body::CatalogueWithdrawn(body)) => &*body.reason,
        Some(Body::AuthorisationAmended(body)) => &body.reason,
        Some(Body::AuthorisationSuspended(body)) => &body.reason,
        Some(Body::AuthorisationResumed(body)) => &body.reason,
        Some(Body::AuthorisationRevoked(body)) => &body.reason,
        Some(Body::LicenceSuspended(body)) => &body.reason,
        Some(Body::LicenceRevoked(body)) => &body.reason,
        _ => "",
    };

    let kind = crate::words::kind_name(change.stub.kind);
    let time = crate::words::time(change.stub.accepted_at);
    let reason = if reason.is_empty() { String::new() } else { format!(", with the reason {reason:?}") };
    format!("leaf {} ({kind} at {time}{reason})", change.leaf)
}
