//! `muniment cluster upgrade`: this bureau's part in adopting the next rules version.

use std::time::{Duration, Instant};

use anyhow::Context as _;
use clap::Args;
use muniment_admin::member_lists;
use muniment_client::Client;
use muniment_core::v1::record::Body;
use muniment_core::v1::{MemberCapabilities, RuleSetAdopted};
use muniment_core::{LeafIndex, Reason};
use muniment_io::{UsageError, console};
use muniment_proto::admin::v1::{ListMembersResponse, Standing};
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordName;
use muniment_proto::submission::Level;

use crate::commands::proposal::submit_body;
use crate::commands::rules_notice::{self, Consent};
use crate::exit::Exit;

const POLL_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Debug, Args)]
pub(crate) struct UpgradeArguments {
    /// How long to wait for the other bureaus, in seconds. Exits with code 5 if the version is not in force
    /// by then.
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(..=604_800))]
    wait: Option<u64>,
    /// Say which version would be approved, and what bureaus could then read. It submits nothing.
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    consent: Consent,
}

pub(super) async fn run(client: &Client, arguments: &UpgradeArguments) -> anyhow::Result<Exit> {
    let (_, own) = own_member(client).await?;
    let notice = rules_notice::between(own.rules, own.rules_known);
    if arguments.dry_run {
        return preview(&own, notice);
    }

    // Ask at the start, because the vote itself may follow a long wait.
    if let Some(notice) = notice
        && !has_consented(client, &own).await?
    {
        arguments.consent.obtain(notice)?;
    }

    let until = arguments.wait.map(|seconds| Instant::now() + Duration::from_secs(seconds));
    loop {
        let (is_done, state) = advance(client).await?;
        if is_done || until.is_none_or(|until| Instant::now() >= until) {
            console::result(state)?;
            return Ok(if is_done || until.is_none() { Exit::Ok } else { Exit::Undecidable });
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Whether this bureau has approved the next version, and no later one lets bureaus read more.
async fn has_consented(client: &Client, own: &ListMembersResponse) -> anyhow::Result<bool> {
    let next = own.rules + 1;
    let has_later_notice = rules_notice::between(next, own.rules_known).is_some();

    Ok(!has_later_notice && own_approval(client, next).await?.is_some())
}

fn preview(own: &ListMembersResponse, notice: Option<&str>) -> anyhow::Result<Exit> {
    let ListMembersResponse { rules, rules_known, .. } = own;
    let plan = if rules < rules_known {
        format!("without --dry-run, this approves each version up to {rules_known}")
    } else {
        "this bureau's member knows no later one".to_owned()
    };

    console::result(format_args!("rules version {rules} is in force; {plan}"))?;
    if let Some(notice) = notice {
        console::result(format_args!("notice: {notice}"))?;
    }
    Ok(Exit::Ok)
}

/// Submits what this bureau can submit now. Returns whether the newest version is in force, and the state.
async fn advance(client: &Client) -> anyhow::Result<(bool, String)> {
    loop {
        let (node_id, own) = own_member(client).await?;
        let ListMembersResponse { rules, rules_known: known, .. } = own;
        if rules >= known {
            let state =
                format!("rules version {rules} is in force, the newest that this bureau's member knows");
            return Ok((true, state));
        }

        let next = rules + 1;
        let members = own.nodes.iter().filter(|node| node.standing() == Standing::Member);
        let behind = members.filter(|node| node.rules_recorded <= rules);
        let behind = Vec::from_iter(behind.filter_map(|node| node.member.as_ref()));

        let body = if behind.iter().any(|member| member.node_id == node_id) {
            Body::MemberCapabilities(MemberCapabilities { node_id, rules_max: known, build: String::new() })
        } else if !behind.is_empty() {
            let codes = Vec::from_iter(behind.iter().map(|member| member.code.as_str())).join(", ");
            let advice = "when all have, run it again to approve";
            let state = format!("version {next} waits for {codes} to upgrade and run this command; {advice}");
            return Ok((false, state));
        } else if let Some(state) = own_approval(client, next).await? {
            return Ok((false, state));
        } else {
            console::note(format_args!(
                "approving rules version {next}: replicas, backup jobs and `audit run` of releases that do not know \
                 it will stop"
            ))?;
            Body::RuleSetAdopted(RuleSetAdopted { rules: next })
        };

        match submit_body(client, body, Level::Committed).await {
            // Another bureau's approval came first.
            Err(error)
                if error.reason() == Some(Reason::DecisionRefused)
                    && own_member(client).await?.1.rules > rules => {}
            submitted => drop(submitted?),
        }
    }
}

/// The node ID and current response of this bureau's own member. Only it can tell what its build knows.
async fn own_member(client: &Client) -> anyhow::Result<(u64, ListMembersResponse)> {
    let bureau = client.bureau().context(UsageError("the context needs --bureau".to_owned()))?;
    let size = client.statistics(Freshness::Linearizable).await?.header.map_or(0, |header| header.tree_size);

    loop {
        let is_own = |response: &ListMembersResponse| {
            let header = response.header.as_ref()?;
            let mut members = response.nodes.iter().filter_map(|node| node.member.as_ref());
            let own = members.find(|member| member.node_id == header.node_id && member.number == bureau.0);
            own.map(|member| (member.node_id, header.tree_size))
        };
        let found =
            member_lists(client).await?.into_iter().find_map(|response| Some((is_own(&response)?, response)));
        let ((node_id, applied), response) = found
            .context("this bureau's own member did not respond: start it, and list it in the context")?;
        if applied >= size {
            return Ok((node_id, response));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Describes the proposal for version `rules`, if this bureau has approved it.
async fn own_approval(client: &Client, rules: u32) -> anyhow::Result<Option<String>> {
    let known = client.proposals(Freshness::Linearizable).await?;
    for proposal in known.proposals.iter().filter(|proposal| proposal.adopted_leaf_index.is_none()) {
        let own = proposal
            .approvals
            .iter()
            .find(|approval| Some(approval.bureau) == client.bureau().map(|own| own.0));
        let Some(own) = own else { continue };
        let record = client.get(RecordName::Leaf(LeafIndex(own.leaf_index)), Freshness::Linearizable).await?;
        if record.record.and_then(|record| record.body)
            == Some(Body::RuleSetAdopted(RuleSetAdopted { rules }))
        {
            return Ok(Some(format!(
                "version {rules} has {} of {} approvals; other bureaus approve by running this command",
                proposal.approvals.len(),
                known.needed
            )));
        }
    }
    Ok(None)
}
