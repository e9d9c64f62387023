//! `muniment proposal approve`.

use anyhow::Context as _;
use clap::Args;
use muniment_client::Client;
use serde::Serialize;

use super::{ProposalDetails, Vote, state, vote};
use crate::cli::RowsFormat;
use crate::commands::retention;
use crate::commands::rules_notice::{self, Consent};
use crate::exit::{Exit, Settled};
use crate::failure;
use crate::options::OutputFormat;
use crate::rows::Rows;

#[derive(Debug, Args)]
pub(crate) struct ApproveArguments {
    /// Leaf index of each proposal, or of any of its approvals.
    #[arg(value_name = "LEAF", required = true)]
    leaves: Vec<u64>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
    #[command(flatten)]
    consent: Consent,
}

#[derive(Serialize)]
struct AttemptJson {
    #[serde(flatten)]
    vote: Vote,
    argument: u64,
    failed: bool,
}

pub(super) async fn run(client: &Client, arguments: &ApproveArguments) -> anyhow::Result<Exit> {
    if let [leaf] = arguments.leaves[..] {
        return Box::pin(approve(client, leaf, arguments)).await?.print(arguments.output);
    }

    let mut rows = Rows::new(&["proposal", "approval", "state"]);
    let mut first_failure = None;

    for &leaf in &arguments.leaves {
        let approved = Box::pin(approve(client, leaf, arguments)).await;
        let exit = approved.as_ref().err().filter(|error| !error.is::<Settled>()).map(Exit::of);
        first_failure = first_failure.or(exit);

        let vote =
            approved.unwrap_or_else(|error| Vote { leaf: None, state: unsubmitted(&error), proposal: None });
        let cells = vec![leaf.to_string(), vote.leaf_text(), vote.state.clone()];
        rows.push(cells, AttemptJson { vote, argument: leaf, failed: exit.is_some() });
    }

    rows.print(match arguments.output {
        OutputFormat::Table => RowsFormat::Table,
        OutputFormat::Json => RowsFormat::Json,
    })?;
    Ok(first_failure.unwrap_or(Exit::Ok))
}

/// The state of a proposal that got no approval.
fn unsubmitted(error: &anyhow::Error) -> String {
    match error.downcast_ref() {
        Some(Settled(state)) => state.clone(),
        None => format!("failed: {}", failure::message(error)),
    }
}

async fn approve(client: &Client, leaf: u64, arguments: &ApproveArguments) -> anyhow::Result<Vote> {
    let found = ProposalDetails::of(client, leaf).await?;
    if found.proposal.adopted_leaf_index.is_some() {
        return Err(Settled(state(&found.proposal, found.needed)).into());
    }
    found.note_changed_days(client).await?;

    let body = found.record.record.and_then(|record| record.body).context("the proposal has no body")?;
    if let Some(notice) = rules_notice::of_proposal(&body) {
        arguments.consent.obtain(notice)?;
    }
    if let Some(notice) = retention::notice(client, &body).await? {
        arguments.consent.obtain(&notice)?;
    }

    vote(client, body).await
}
