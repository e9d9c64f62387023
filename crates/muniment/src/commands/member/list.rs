//! `muniment member list`.

use std::time::{Duration, Instant};

use clap::Args;
use muniment_admin::{Pending, member_lists};
use muniment_client::{Class, Client};
use muniment_core::invitation::Invitation;
use muniment_io::console;
use muniment_proto::admin::v1::{ListMembersResponse, ListedNode, Member, Standing};
use muniment_proto::header::Freshness;
use prost::Message as _;
use serde::Serialize;

use crate::cli::RowsFormat;
use crate::exit::Exit;
use crate::rows::Rows;

const COLUMNS: &[&str] =
    &["node", "bureau", "state", "health", "records", "peer_address", "client_address", "waits_for"];
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How long reading the proposals may delay the list.
const PROPOSALS_TIMEOUT: Duration = Duration::from_secs(10);
const ROSTER_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Debug, Args)]
pub(crate) struct ListArguments {
    /// First wait until no change is proposed or under way, and show the progress. Exits with code 5 if that
    /// takes longer.
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(..=604_800))]
    wait: Option<u64>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

pub(super) async fn run(client: &Client, arguments: &ListArguments) -> anyhow::Result<Exit> {
    let until = arguments.wait.map(|seconds| Instant::now() + Duration::from_secs(seconds));
    let mut printed = Vec::new();

    loop {
        let may_wait = until.is_some_and(|until| Instant::now() < until);
        match member_lists(client).await.map(|mut member_lists| member_lists.swap_remove(0)) {
            Ok(response) => {
                let (pending, unread) = pending(client, &response).await;
                let rows = rows(&response, &pending);
                let waiting: Vec<String> =
                    rows.iter().filter_map(Row::progress).chain(unread.clone()).collect();

                if waiting.is_empty() || !may_wait {
                    print(&response, rows, arguments.output)?;
                    cost_of_changes(client, response.epoch).await.iter().try_for_each(console::note)?;
                    unread.iter().try_for_each(console::note)?;
                    return Ok(if waiting.is_empty() || until.is_none() {
                        Exit::Ok
                    } else {
                        Exit::Undecidable
                    });
                }

                waiting.iter().filter(|line| !printed.contains(*line)).try_for_each(console::note)?;
                printed = waiting;
            }
            Err(error) if may_wait && error.class() == Class::Unavailable => {}
            Err(error) => return Err(error.into()),
        }

        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// The proposed changes, or why they cannot be read. That must not hide the nodes, which operators need then.
async fn pending(client: &Client, response: &ListMembersResponse) -> (Vec<Pending>, Option<String>) {
    let why = match tokio::time::timeout(PROPOSALS_TIMEOUT, Box::pin(Pending::read(client, response))).await {
        Ok(Ok(pending)) => return (pending, None),
        Ok(Err(error)) => console::describe(&error),
        Err(_) => format!("no response within {PROPOSALS_TIMEOUT:?}"),
    };
    (Vec::new(), Some(format!("cannot read the proposed changes: {why}")))
}

/// What the membership changes so far take. `None` if there were none, or no node tells in time.
async fn cost_of_changes(client: &Client, epoch: u64) -> Option<String> {
    let roster = (epoch > 0).then(|| Box::pin(client.roster_with(Freshness::StaleOk { max_lag: None })))?;
    let roster = tokio::time::timeout(ROSTER_TIMEOUT, roster).await.ok()?.ok()?;

    let handovers = roster.handovers_to(roster.epoch()).iter();
    // A receipt has them in base64.
    let in_receipts = handovers.map(|handover| handover.to_message().encoded_len()).sum::<usize>() * 4 / 3;
    let stored = roster.encode().len().saturating_sub(roster.founding().encode().len());

    Some(format!(
        "membership changes add about {} kB to each new receipt, and use about {} of the 2,097 kB that they may",
        in_receipts.div_ceil(1_000),
        stored.div_ceil(1_000)
    ))
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Proposed,
    Listed(Standing),
}

impl State {
    const fn name(self) -> &'static str {
        match self {
            Self::Proposed => "proposed",
            Self::Listed(Standing::Invited) => "invited",
            Self::Listed(Standing::Member) => "member",
            Self::Listed(Standing::Leaving) => "leaving",
            Self::Listed(Standing::Unspecified) => "unknown",
        }
    }
}

struct Row<'a> {
    node: ListedNode,
    state: State,
    proposals: Vec<&'a Pending>,
}

fn rows<'a>(response: &ListMembersResponse, pending: &'a [Pending]) -> Vec<Row<'a>> {
    let listed = response.nodes.iter().map(|node| {
        let is_about =
            |change: &&Pending| node.member.as_ref().is_some_and(|member| member.node_id == change.node_id);
        let proposals = pending.iter().filter(is_about).collect();
        Row { node: node.clone(), state: State::Listed(node.standing()), proposals }
    });
    let proposed = pending.iter().filter_map(|change| {
        let node = proposed_node(change.invitation.as_ref()?);
        Some(Row { node, state: State::Proposed, proposals: vec![change] })
    });

    listed.chain(proposed).collect()
}

fn proposed_node(invitation: &Invitation) -> ListedNode {
    let node = invitation.node();
    let member = Member {
        number: node.number.0,
        code: node.code.clone(),
        node_id: node.node_id.0,
        client_address: node.contact.client_address.clone(),
        peer_address: node.contact.peer_address.clone(),
        ..Member::default()
    };
    let replaces_node_id = invitation.replaces().map_or(0, |node| node.0);
    ListedNode { member: Some(member), replaces_node_id, ..ListedNode::default() }
}

impl Row<'_> {
    const fn health(&self) -> &'static str {
        match (self.state, self.node.healthy, self.node.tree_size) {
            (State::Proposed, ..) => "unknown",
            (_, true, _) => "healthy",
            (_, false, Some(_)) => "unhealthy",
            (_, false, None) => "unreachable",
        }
    }

    /// Everything that the node waits for, including approvals.
    fn waits_for(&self) -> String {
        let own = Some(self.node.waits_for.clone()).filter(|text| !text.is_empty());
        let all: Vec<String> =
            own.into_iter().chain(self.proposals.iter().map(|change| change.waits_for())).collect();
        all.join("; ")
    }

    fn progress(&self) -> Option<String> {
        let member = self.node.member.clone().unwrap_or_default();
        let waits_for = self.waits_for();
        (!waits_for.is_empty()).then(|| format!("{}, node {}: {waits_for}", member.code, member.node_id))
    }
}

#[derive(Serialize)]
struct NodeJson<'a> {
    node: u64,
    bureau: String,
    bureau_number: u32,
    state: &'static str,
    replaces_node: Option<u64>,
    health: &'static str,
    records: Option<u64>,
    peer_address: String,
    client_address: String,
    /// For a listed node, this covers only a change that is under way, not one that is proposed.
    waits_for: String,
    proposals: Vec<&'a Pending>,
}

fn print(response: &ListMembersResponse, listed: Vec<Row<'_>>, output: RowsFormat) -> anyhow::Result<()> {
    let mut rows = Rows::new(COLUMNS);
    for row in listed {
        let waits_for = row.waits_for();
        let health = row.health();
        let state = row.state.name();
        let node = row.node;
        let member = node.member.unwrap_or_default();
        let replaces = Some(node.replaces_node_id).filter(|node| *node != 0);

        let json = NodeJson {
            node: member.node_id,
            bureau: member.code.clone(),
            bureau_number: member.number,
            state,
            replaces_node: replaces,
            health,
            records: node.tree_size,
            peer_address: member.peer_address.clone(),
            client_address: member.client_address.clone(),
            waits_for: if row.state == State::Proposed { waits_for.clone() } else { node.waits_for },
            proposals: row.proposals,
        };
        let cells = vec![
            member.node_id.to_string(),
            member.code,
            replaces.map_or_else(|| state.to_owned(), |old| format!("{state}, replaces {old}")),
            health.to_owned(),
            node.tree_size.map_or_else(String::new, |size| size.to_string()),
            member.peer_address,
            member.client_address,
            waits_for,
        ];
        rows.push(cells, json);
    }

    rows.print(output)?;
    let ListMembersResponse { epoch, q, rules, .. } = response;
    Ok(console::note(format_args!(
        "epoch {epoch}, rules version {rules}; a checkpoint needs {q} signatures"
    ))?)
}
