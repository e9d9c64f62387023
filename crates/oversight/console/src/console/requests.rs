//! Answering another bureau's objection or recall. `muniment-sharing` drafts the answers.

use muniment_core::{Hash, LeafIndex};
use serde::Deserialize;

use super::Console;
use super::follow_up::Decision;
use super::prepare::{Action, Plan, Readers, words};
use super::settings::Role;
use crate::failure::Failure;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct AnswerObjection {
    objection: u64,
    outcome: Decision,
    text: String,
}

impl Action for AnswerObjection {
    const ROUTE: &'static str = "answer-objection";
    const ROLE: Role = Role::Approver;

    async fn plan(self, console: &Console) -> Result<Plan, Failure> {
        let answer = words(&self.text, true)?;
        let leaf = LeafIndex(self.objection);

        let sharing = console.api.sharing().await?;
        let objection = sharing.objection(leaf).await?;
        let draft = sharing.answer_objection(&objection, self.outcome.into(), answer)?;
        Ok(Plan::of_draft(draft, Readers::Parties))
    }
}

/// The browser computes the digest, so the destruction certificate never leaves the person's computer.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ConfirmRecall {
    recall: u64,
    digest: [u8; 32],
}

impl Action for ConfirmRecall {
    const ROUTE: &'static str = "confirm-recall";
    const ROLE: Role = Role::Applicant;

    async fn plan(self, console: &Console) -> Result<Plan, Failure> {
        let leaf = LeafIndex(self.recall);
        let sharing = console.api.sharing().await?;

        let (draft, _) = Box::pin(sharing.confirm_recall(leaf, Hash(self.digest))).await?;
        Ok(Plan::of_draft(draft, Readers::Grant))
    }
}
