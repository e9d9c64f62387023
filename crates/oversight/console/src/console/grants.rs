//! Giving, amending, suspending, resuming and revoking a grant. `muniment-sharing` drafts them.

use muniment_core::{Kind, LeafIndex, UnixMillis};
use muniment_reader::Source as _;
use muniment_sharing::grant::{Changes, Grant, GrantFilter, Step};
use muniment_sharing::{RefusalCode, Sharing};
use serde::Deserialize;

use super::Console;
use super::other_change::{check_seen, last_change};
use super::prepare::{Action, Plan, Readers, words};
use super::settings::Role;
use super::terms::Terms;
use crate::failure::{Code, Failure};

/// The grant, if the bureau may change it.
pub(super) async fn own_grant(console: &Console, sharing: &Sharing<'_>, leaf: u64) -> Result<Grant, Failure> {
    let filter = GrantFilter { leaf: Some(LeafIndex(leaf)), ..GrantFilter::default() };
    let grant = sharing.grants(filter).await?.pop();

    let is_grant = match grant {
        Some(grant) if grant.dossier.provider_bureau == Some(console.bureau) => return Ok(grant),
        Some(_) => true,
        None => {
            let withheld = console.api.ledger(false).get(LeafIndex(leaf)).await;
            withheld.is_ok_and(|found| found.stub.kind == Kind::AuthorisationGranted.number())
        }
    };

    Err(if is_grant {
        Failure::refused(Code::NotOwnGrant, "only the bureau that granted it can change it")
    } else {
        Failure::refused(
            Code::Sharing(RefusalCode::NoGrant),
            format!("leaf {leaf} is no grant that you may read"),
        )
    })
}

/// A suspension or a revocation. A leak must not wait, so it is planned whatever the person has seen.
async fn plan_stop(console: &Console, leaf: u64, step: Step, reason: String) -> Result<Plan, Failure> {
    let sharing = console.api.sharing().await?;
    let grant = own_grant(console, &sharing, leaf).await?;

    let draft = Box::pin(sharing.change_grant(&grant, step, None, reason)).await?;
    Ok(Plan::of_draft(draft, Readers::Grant))
}

/// A grant that answers no application.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Give {
    data_set: String,
    seen: u64,
    grantee: String,
    terms: Terms,
}

impl Action for Give {
    const ROUTE: &'static str = "grant";
    const ROLE: Role = Role::Approver;

    async fn plan(self, console: &Console) -> Result<Plan, Failure> {
        let sharing = console.api.sharing().await?;
        let changes = self.terms.into_changes(sharing.now)?;
        let entry = sharing.entry(&self.data_set, None).await?;
        check_seen(last_change(&entry.dossier), Some(self.seen))?;

        let changes = Changes { added_data_sets: vec![entry.current.data_set], ..changes };
        let draft = Box::pin(sharing.grant(&self.grantee, changes)).await?;
        Ok(Plan::of_draft(draft, Readers::Grant))
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Amend {
    grant: u64,
    seen: u64,
    terms: Terms,
    effective_ms: Option<u64>,
    text: String,
}

impl Action for Amend {
    const ROUTE: &'static str = "amend";
    const ROLE: Role = Role::Approver;

    async fn plan(self, console: &Console) -> Result<Plan, Failure> {
        let sharing = console.api.sharing().await?;
        let changes = self.terms.into_changes(sharing.now)?;
        let reason = words(&self.text, true)?;

        let grant = own_grant(console, &sharing, self.grant).await?;
        check_seen(last_change(&grant.dossier), Some(self.seen))?;

        let effective = self.effective_ms.map(UnixMillis);
        let draft = Box::pin(sharing.amend(&grant, changes, effective, reason)).await?;
        Ok(Plan::of_draft(draft, Readers::Grant))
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
        plan_stop(console, self.grant, Step::Suspend, words(&self.text, true)?).await
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Resume {
    grant: u64,
    seen: u64,
    text: String,
}

impl Action for Resume {
    const ROUTE: &'static str = "resume";
    const ROLE: Role = Role::Grantor;

    async fn plan(self, console: &Console) -> Result<Plan, Failure> {
        let reason = words(&self.text, true)?;

        let sharing = console.api.sharing().await?;
        let grant = own_grant(console, &sharing, self.grant).await?;
        check_seen(last_change(&grant.dossier), Some(self.seen))?;

        let draft = Box::pin(sharing.change_grant(&grant, Step::Resume, None, reason)).await?;
        Ok(Plan::of_draft(draft, Readers::Grant))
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
        let reason = words(&self.text, true)?;
        if typed_number(&self.number) != Some(self.grant) {
            return Err(Failure::refused(Code::WrongNumber, "revoking is final: type the grant's number"));
        }

        plan_stop(console, self.grant, Step::Revoke, reason).await
    }
}

/// Chinese input methods type full-width digits.
fn typed_number(text: &str) -> Option<u64> {
    let digit = |typed: char| {
        ('０'..='９').zip('0'..='9').find(|(wide, _)| *wide == typed).map_or(typed, |(_, plain)| plain)
    };
    text.trim().chars().map(digit).collect::<String>().parse().ok()
}
