//! `muniment member list`.

use std::time::{Duration, Instant};

use anyhow::anyhow;
use clap::Args;
use muniment_client::{Class, Client};
use muniment_proto::admin::v1::{ListMembersResponse, ListedNode, Standing};
use serde_json::json;

use crate::cli::RowsFormat;
use crate::console;
use crate::exit::Exit;
use crate::rows::Rows;

const COLUMNS: &[&str] =
    &["node", "bureau", "state", "health", "records", "peer_address", "client_address", "waits_for"];
/// The pause between two requests while waiting.
const POLL: Duration = Duration::from_millis(500);

/// Arguments of `muniment member list`.
#[derive(Debug, Args)]
pub(crate) struct ListArguments {
    /// First wait until no node is joining or leaving, and show the progress. Exits with code 5 if that takes longer.
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(..=604_800))]
    wait: Option<u64>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

/// The responses of all endpoints that respond, that of the most advanced node first.
///
/// # Errors
/// The first endpoint's, if none responds.
pub(in crate::verbs) async fn answers(client: &Client) -> anyhow::Result<Vec<ListMembersResponse>> {
    let (mut answers, mut fault) = (Vec::new(), None);
    for (_, answer) in client.list_members().await {
        match answer {
            Ok(answer) => answers.push(answer),
            Err(error) => drop(fault.get_or_insert(error)),
        }
    }
    if answers.is_empty() {
        return Err(fault.map_or_else(|| anyhow!("the context has no endpoints"), Into::into));
    }
    answers.sort_by_key(|answer| std::cmp::Reverse(answer.header.as_ref().map(|header| header.tree_size)));
    Ok(answers)
}

pub(super) async fn run(client: &Client, arguments: &ListArguments) -> anyhow::Result<Exit> {
    let until = arguments.wait.map(|seconds| Instant::now() + Duration::from_secs(seconds));
    let mut said = Vec::new();
    loop {
        let may_wait = until.is_some_and(|until| Instant::now() < until);
        match answers(client).await.map(|mut answers| answers.swap_remove(0)) {
            Ok(answer) => {
                let waiting = answer.nodes.iter().filter(|node| !node.waits_for.is_empty());
                let waiting: Vec<String> = waiting.map(progress).collect();
                if waiting.is_empty() || !may_wait {
                    print(&answer, arguments.output)?;
                    return Ok(if waiting.is_empty() || until.is_none() {
                        Exit::Ok
                    } else {
                        Exit::Undecidable
                    });
                }
                waiting.iter().filter(|line| !said.contains(*line)).try_for_each(console::note)?;
                said = waiting;
            }
            Err(error) if may_wait && is_unavailable(&error) => {}
            Err(error) => return Err(error),
        }
        tokio::time::sleep(POLL).await;
    }
}

fn is_unavailable(error: &anyhow::Error) -> bool {
    error.downcast_ref::<muniment_client::Error>().is_some_and(|error| error.class() == Class::Unavailable)
}

fn progress(node: &ListedNode) -> String {
    let member = node.member.clone().unwrap_or_default();
    format!("{}, node {}: {}", member.code, member.node_id, node.waits_for)
}

fn print(answer: &ListMembersResponse, output: RowsFormat) -> anyhow::Result<()> {
    let mut rows = Rows::new(COLUMNS);
    for node in &answer.nodes {
        let member = node.member.clone().unwrap_or_default();
        let state = match node.standing() {
            Standing::Invited => "invited",
            Standing::Member => "member",
            Standing::Leaving => "leaving",
            Standing::Unspecified => "unknown",
        };
        let health = match (node.healthy, node.tree_size) {
            (true, _) => "healthy",
            (false, Some(_)) => "unhealthy",
            (false, None) => "unreachable",
        };
        let replaces = Some(node.replaces_node_id).filter(|node| *node != 0);
        let json = json!({
            "node": member.node_id,
            "bureau": member.code,
            "bureau_number": member.number,
            "state": state,
            "replaces_node": replaces,
            "health": health,
            "records": node.tree_size,
            "peer_address": member.peer_address,
            "client_address": member.client_address,
            "waits_for": node.waits_for,
        });
        let cells = vec![
            member.node_id.to_string(),
            member.code,
            replaces.map_or_else(|| state.to_owned(), |old| format!("{state}, replaces {old}")),
            health.to_owned(),
            node.tree_size.map_or_else(String::new, |size| size.to_string()),
            member.peer_address,
            member.client_address,
            node.waits_for.clone(),
        ];
        rows.push(cells, json);
    }
    rows.print(output)?;
    let ListMembersResponse { epoch, q, rules, .. } = answer;
    Ok(console::note(format_args!(
        "epoch {epoch}, rules version {rules}; a checkpoint needs {q} signatures"
    ))?)
}
