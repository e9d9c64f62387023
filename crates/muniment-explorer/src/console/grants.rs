//! Suspending, resuming and revoking a grant. Each takes effect when the ledger accepts it.

use muniment_core::v1::record::Body;
use muniment_core::v1::{AuthorisationResumed, AuthorisationRevoked, AuthorisationSuspended, Leaf, Record};
use muniment_core::{BureauNumber, LeafIndex, Reason};
use muniment_findings::{Parties, stated_state_at};
use muniment_io::now;
use muniment_proto::v1::AuthorisationState;
use serde::Deserialize;

use super::Console;
use super::prepare::{Action, Plan, Readers, words};
use super::settings::Role;
use crate::failure::Failure;

/// The grant, if the bureau may change it. The ledger checks that again, but only in English.
async fn own_grant(console: &Console, grant: u64) -> Result<AuthorisationState, Failure> {
    let (client, freshness) = (&console.api.client, console.api.freshness);
    let other = || Failure::refused("not_own_grant", "only the bureau that granted it can change it");
    let state = match Box::pin(client.authorisation(LeafIndex(grant), freshness)).await {
        Err(error) if error.reason() == Some(Reason::NotFound) => {
            return Err(Failure::refused("no_grant", format!("leaf {grant} is no grant that you may read")));
        }
        Err(error) if error.reason() == Some(Reason::NotPermitted) => return Err(other()),
        state => state?,
    };
    let owner = Parties::read(client, freshness).await?.owner(&state.grantor);
    if owner.unwrap_or(BureauNumber(state.submitter)) != console.bureau {
        return Err(other());
    }
    if stated_state_at(&state, now()) == "revoked" {
        return Err(Failure::refused("revoked", "the grant is revoked, which is final"));
    }
    Ok(state)
}

/// When the suspension without an end begins, if the grant has one.
fn suspended_from_ms(state: &AuthorisationState) -> Option<u64> {
    state.suspensions.last()?.period.filter(|it| it.to_ms == 0).map(|it| it.from_ms)
}

fn plan(grant: u64, body: Body) -> Plan {
    let records = vec![Record { body: Some(body), ..Record::default() }];
    Plan {
        records,
        about: [LeafIndex(grant)].into(),
        readers: Readers::Grant,
        notes: Vec::new(),
        history: None,
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Suspend {
    grant: u64,
    text: String,
}

impl Action for Suspend {
    const ROUTE: &'static str = "suspend";
    const ROLE: Role = Role::Grantor;

    async fn plan(self, console: &Console) -> Result<Plan, Failure> {
        let (authorisation, reason) = (Some(Leaf { index: self.grant }), words(&self.text, true)?);
        // A planned suspension can be brought forward.
        if suspended_from_ms(&own_grant(console, self.grant).await?).is_some_and(|from_ms| from_ms <= now().0)
        {
            return Err(Failure::refused("suspended", "the grant is suspended already"));
        }
        let body = AuthorisationSuspended { authorisation, effective_ms: 0, reason };
        Ok(plan(self.grant, Body::AuthorisationSuspended(body)))
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Resume {
    grant: u64,
    text: String,
}

impl Action for Resume {
    const ROUTE: &'static str = "resume";
    const ROLE: Role = Role::Grantor;

    async fn plan(self, console: &Console) -> Result<Plan, Failure> {
        let (authorisation, reason) = (Some(Leaf { index: self.grant }), words(&self.text, true)?);
        if suspended_from_ms(&own_grant(console, self.grant).await?).is_none() {
            return Err(Failure::refused(
                "not_suspended",
                "the grant is not suspended, or its resumption is recorded",
            ));
        }
        let body = AuthorisationResumed { authorisation, effective_ms: 0, reason };
        Ok(plan(self.grant, Body::AuthorisationResumed(body)))
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Revoke {
    grant: u64,
    text: String,
    /// The grant's number, as the person typed it.
    number: String,
}

impl Action for Revoke {
    const ROUTE: &'static str = "revoke";
    const ROLE: Role = Role::Grantor;

    async fn plan(self, console: &Console) -> Result<Plan, Failure> {
        let (authorisation, reason) = (Some(Leaf { index: self.grant }), words(&self.text, true)?);
        if typed_number(&self.number) != Some(self.grant) {
            return Err(Failure::refused("wrong_number", "revoking is final: type the grant's number"));
        }
        own_grant(console, self.grant).await?;
        let body = AuthorisationRevoked { authorisation, effective_ms: 0, reason };
        Ok(plan(self.grant, Body::AuthorisationRevoked(body)))
    }
}

/// Chinese input methods type full-width digits.
fn typed_number(text: &str) -> Option<u64> {
    let digit = |typed: char| ('０'..='９').zip('0'..='9').find(|it| it.0 == typed).map_or(typed, |it| it.1);
    text.trim().chars().map(digit).collect::<String>().parse().ok()
}
