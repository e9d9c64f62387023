//! Submitting, withdrawing, approving and refusing an application. `muniment-sharing` drafts them.

use muniment_core::LeafIndex;
use muniment_sharing::Sharing;
use muniment_sharing::application::{Application, ApplicationFilter, Request};
use serde::Deserialize;

use super::Console;
use super::other_change::{check_seen, last_change};
use super::prepare::{Action, Plan, Readers, words};
use super::settings::Role;
use super::terms::Terms;
use crate::failure::{Code, Failure};

/// A page offers a decision only about an application that has none.
pub(super) async fn undecided(sharing: &Sharing<'_>, leaf: u64) -> Result<Application, Failure> {
    let filter = ApplicationFilter { leaf: Some(LeafIndex(leaf)), ..ApplicationFilter::default() };
    let application = Box::pin(sharing.application(filter)).await?;

    check_seen(last_change(&application.dossier), None)?;
    Ok(application)
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Apply {
    data_set: String,
    seen: u64,
    applicant: Option<String>,
    terms: Terms,
    /// The scenario.
    text: String,
}

impl Action for Apply {
    const ROUTE: &'static str = "apply";
    const ROLE: Role = Role::Applicant;

    async fn plan(self, console: &Console) -> Result<Plan, Failure> {
        let sharing = console.api.sharing().await?;
        let terms = self.terms.into_changes(sharing.now)?;
        let request = Request {
            applicant: self.applicant,
            data_sets: vec![self.data_set],
            items: terms.items.unwrap_or_default(),
            purposes: terms.purposes.unwrap_or_default(),
            basis: terms.basis.unwrap_or_default(),
            scenario: words(&self.text, false)?,
            from: terms.from,
            until: terms.until.flatten(),
            ..Request::default()
        };
        if request.purposes.is_empty() {
            return Err(Failure::refused(Code::NoPurpose, "an application needs a purpose"));
        }

        let (draft, entries) = Box::pin(sharing.apply(request)).await?;
        check_seen(entries.iter().filter_map(|entry| last_change(&entry.dossier)), Some(self.seen))?;
        Ok(Plan::of_draft(draft, Readers::Parties))
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Withdraw {
    application: u64,
    text: String,
}

impl Action for Withdraw {
    const ROUTE: &'static str = "withdraw-application";
    const ROLE: Role = Role::Applicant;

    async fn plan(self, console: &Console) -> Result<Plan, Failure> {
        let reason = words(&self.text, false)?;
        let sharing = console.api.sharing().await?;
        let application = undecided(&sharing, self.application).await?;

        let draft = sharing.withdraw_application(&application, reason)?;
        Ok(Plan::of_draft(draft, Readers::Parties))
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Approve {
    application: u64,
    terms: Terms,
}

impl Action for Approve {
    const ROUTE: &'static str = "approve";
    const ROLE: Role = Role::Approver;

    async fn plan(self, console: &Console) -> Result<Plan, Failure> {
        let sharing = console.api.sharing().await?;
        let changes = self.terms.into_changes(sharing.now)?;
        let application = undecided(&sharing, self.application).await?;

        let draft = Box::pin(sharing.approve(&application, changes)).await?;
        Ok(Plan::of_draft(draft, Readers::Grant))
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Refuse {
    application: u64,
    text: String,
}

impl Action for Refuse {
    const ROUTE: &'static str = "refuse";
    const ROLE: Role = Role::Approver;

    async fn plan(self, console: &Console) -> Result<Plan, Failure> {
        let reason = words(&self.text, true)?;
        let sharing = console.api.sharing().await?;
        let application = undecided(&sharing, self.application).await?;

        let draft = sharing.refuse(&application, reason)?;
        Ok(Plan::of_draft(draft, Readers::Parties))
    }
}
