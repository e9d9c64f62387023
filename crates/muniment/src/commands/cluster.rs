//! `muniment cluster`: each member's own status, whether a member may be stopped, and rules upgrades.

mod upgrade;

use std::time::{Duration, Instant};

use clap::{Args, Subcommand};
use indicatif::HumanBytes;
use muniment_admin::DrainCheck;
use muniment_client::{Class, Client};
use muniment_io::console;
use muniment_proto::admin::v1::{CatchUp, GetStatusResponse, NodeState, NodeStatus, QuorumLost};
use serde::Serialize;
use serde_json::Value;

use crate::cli::RowsFormat;
use crate::exit::Exit;
use crate::proto_json;
use crate::rows::Rows;

#[derive(Debug, Subcommand)]
pub(crate) enum ClusterCommand {
    /// Show the status of every endpoint.
    ///
    /// Exits with code 5 if no endpoint responds, or if none that responds can accept writes.
    Status(StatusArguments),
    /// Check whether a member can be stopped safely.
    ///
    /// Exits with code 7 if the other members would have no majority, or if the member could not rejoin after
    /// a restart, for example because its certificate is refused. This command changes nothing: a leader
    /// transfers leadership by itself when it is stopped.
    Drain(DrainArguments),
    /// Adopt the newest rules version, after this bureau's member has been upgraded.
    ///
    /// Every bureau runs this. It records what the member's build knows, and approves the version once all
    /// members know it. A majority of approvals puts it in force. After that, older builds cannot run the
    /// ledger.
    ///
    /// From version 5, every bureau can read all catalogue entries that are not confidential, including earlier
    /// ones.
    Upgrade(upgrade::UpgradeArguments),
}

#[derive(Debug, Args)]
pub(crate) struct DrainArguments {
    /// Code of the member's bureau.
    #[arg(value_name = "BUREAU")]
    code: String,
    /// How long to wait for a stop to become safe, in seconds. Useful while another member is rejoining.
    #[arg(long, value_name = "SECONDS", default_value_t = 0)]
    wait: u64,
}

#[derive(Debug, Args)]
pub(crate) struct StatusArguments {
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

const COLUMNS: &[&str] = &[
    "endpoint",
    "node",
    "state",
    "role",
    "leader",
    "raft_term",
    "leaves",
    "sealed",
    "cosigned",
    "alarms",
    "version",
];

pub(crate) async fn run(client: &Client, command: ClusterCommand) -> anyhow::Result<Exit> {
    match command {
        ClusterCommand::Status(arguments) => status(client, &arguments).await,
        ClusterCommand::Drain(arguments) => drain(client, &arguments).await,
        ClusterCommand::Upgrade(arguments) => Box::pin(upgrade::run(client, &arguments)).await,
    }
}

#[derive(Serialize)]
struct StatusJson {
    endpoint: String,
    answered: bool,
    #[serde(flatten)]
    response: Response,
}

#[derive(Serialize)]
#[serde(rename_all = "snake_case")]
enum Response {
    Status(Value),
    Error(String),
}

async fn status(client: &Client, arguments: &StatusArguments) -> anyhow::Result<Exit> {
    let mut rows = Rows::new(COLUMNS);
    let mut failed = Vec::new();
    let mut notes = Vec::new();
    let mut has_responded = false;
    let mut accepts_writes = false;

    for (endpoint, status) in client.status().await {
        match status {
            Ok(status) => {
                has_responded = true;
                accepts_writes |= status.node.as_ref().is_some_and(may_write);
                notes.extend(silent_peers_warning(&status));

                // A reason ends with its remedy, which is too long for a table's column.
                let mut reason = status.node.as_ref().map(|node| node.state_reason.as_str());
                reason.take_if(|reason| reason.is_empty());
                if arguments.output == RowsFormat::Table {
                    notes.extend(reason.take().map(|reason| format!("{endpoint}: {reason}")));
                }

                let mut json = proto_json::to_json("muniment.admin.v1.GetStatusResponse", &status)?;
                // Protobuf's JSON omits an empty string, but scripts rely on this field with any build.
                json["commit"] = status.commit.as_str().into();
                let cells = cells(&endpoint, &status, reason);
                rows.push(cells, StatusJson { endpoint, answered: true, response: Response::Status(json) });
            }
            Err(error) => {
                let mut cells = vec![endpoint.clone(), String::new(), "no answer".to_owned()];
                cells.resize(COLUMNS.len(), String::new());
                rows.push(
                    cells,
                    StatusJson { endpoint, answered: false, response: Response::Error(error.to_string()) },
                );
                failed.push(error);
            }
        }
    }

    if has_responded {
        for error in &failed {
            console::note(format_args!("muniment: {error}; {}", error.advice()))?;
        }
        rows.print(arguments.output)?;
        for note in &notes {
            console::note(format_args!("muniment: {note}"))?;
        }
        return Ok(if accepts_writes { Exit::Ok } else { Exit::Undecidable });
    }

    // Report only the first error. The cause is usually shared: no administrator's certificate, or no
    // reachable member.
    match failed.into_iter().next() {
        Some(error) => Err(error.into()),
        None => Ok(Exit::Ok),
    }
}

/// Whether this member accepts writes, or will once it has caught up.
fn may_write(node: &NodeStatus) -> bool {
    node.quorum_lost.is_none() && matches!(node.state(), NodeState::Running | NodeState::Recovering)
}

/// A warning about the peers that do not respond to this member. A context often lists only its own member,
/// whose row does not show them.
fn silent_peers_warning(status: &GetStatusResponse) -> Option<String> {
    let node = status.node.as_ref()?;
    let members = &status.members.as_ref()?.members;
    let code = |id: u64| members.iter().find(|member| member.node_id == id).map(|member| member.code.clone());
    let silent: Vec<String> = node.silent_node_ids.iter().filter_map(|id| code(*id)).collect();
    let own = code(node.node_id)?;
    let silent = silent.join(", ");
    (!silent.is_empty()).then(|| {
        format!(
            "{silent} did not respond to {own}'s member: see `/readyz?verbose` on that member for the cause"
        )
    })
}

const POLL_INTERVAL: Duration = Duration::from_secs(1);

async fn drain(client: &Client, arguments: &DrainArguments) -> anyhow::Result<Exit> {
    let code = &arguments.code;
    let until = Instant::now() + Duration::from_secs(arguments.wait);
    loop {
        let result = DrainCheck::ask(client, code).await;
        let timed_out = Instant::now() >= until;

        match result {
            Ok(check) if check.may_be_stopped() => {
                console::result(format_args!("{code} may be stopped: {check}"))?;
                return Ok(Exit::Ok);
            }
            Ok(check) if timed_out => {
                console::note(format_args!("muniment: {code} must not be stopped now: {check}"))?;
                return Ok(Exit::Conflict);
            }
            // Keep waiting while it is unavailable: the context's only member may be the one rejoining.
            Err(error) if timed_out || error.class() != Class::Unavailable => return Err(error.into()),
            Ok(_) | Err(_) => tokio::time::sleep(POLL_INTERVAL).await,
        }
    }
}

/// Describes the progress of a member that is fetching and verifying a snapshot.
fn describe_progress(progress: CatchUp) -> String {
    let CatchUp { fetched_bytes, bytes, checked_leaves, leaves, seconds_left, .. } = progress;
    let [fetched, all] = [fetched_bytes, bytes].map(HumanBytes);
    match seconds_left {
        Some(left) if leaves > 0 => format!("verified {checked_leaves} of {leaves} leaves, {left} s left"),
        None if leaves > 0 => format!("verifying {leaves} leaves"),
        _ if fetched_bytes == bytes => format!("verifying a snapshot of {all}"),
        Some(left) => format!("fetched {fetched} of a snapshot of {all}, {left} s left"),
        None => format!("fetching a snapshot of {all}"),
    }
}

fn cells(endpoint: &str, status: &GetStatusResponse, reason: Option<&str>) -> Vec<String> {
    let node = status.node.clone().unwrap_or_default();
    let short = |name: &str, prefix: &str| name.strip_prefix(prefix).unwrap_or(name).to_lowercase();

    let mut state = short(node.state().as_str_name(), "NODE_STATE_");
    if let Some(reason) = reason {
        state = format!("{state}: {reason}");
    }
    if let Some(progress) = node.catch_up {
        state = format!("{state}: {}", describe_progress(progress));
    }
    if let Some(QuorumLost { seconds, missing_node_ids }) = &node.quorum_lost {
        let missing: Vec<String> = missing_node_ids.iter().map(ToString::to_string).collect();
        state = match &missing[..] {
            [] => format!("{state}: no majority for {seconds} s"),
            // Only the leader is missing, so the others may still have a majority.
            [only] if *missing_node_ids == [node.leader_id] => {
                format!("{state}: no response from the leader, node {only}, for {seconds} s")
            }
            _ => format!("{state}: no majority for {seconds} s, nodes {} missing", missing.join(", ")),
        };
    }

    vec![
        endpoint.to_owned(),
        node.node_id.to_string(),
        state,
        short(node.role().as_str_name(), "RAFT_ROLE_"),
        node.leader_id.to_string(),
        node.raft_term.to_string(),
        node.tree_size.to_string(),
        node.sealed_size.to_string(),
        node.cosigned_size.to_string(),
        node.alarms.len().to_string(),
        if status.commit.is_empty() {
            status.version.clone()
        } else {
            format!("{} ({})", status.version, status.commit)
        },
    ]
}

#[cfg(test)]
mod tests {
    use muniment_proto::admin::v1::{Member, MemberList};

    use super::*;

    #[test]
    fn a_members_status_reports_the_peers_that_do_not_respond_to_it() {
        let member = |code: &str, node_id| Member { code: code.to_owned(), node_id, ..Member::default() };
        let members = MemberList {
            members: vec![member("hefei", 1), member("bozhou", 2), member("wuhu", 3)],
            ..MemberList::default()
        };
        let report = |silent: &[u64]| {
            let node = NodeStatus { node_id: 1, silent_node_ids: silent.to_vec(), ..NodeStatus::default() };
            let (node, members) = (Some(node), Some(members.clone()));
            silent_peers_warning(&GetStatusResponse { node, members, ..GetStatusResponse::default() })
        };
        assert_eq!(report(&[]), None);
        let both = report(&[2, 3]).expect("two are silent");
        assert!(both.starts_with("bozhou, wuhu did not respond to hefei's member"), "{both}");
    }

    #[test]
    fn a_member_that_installs_a_snapshot_reports_its_progress() {
        let shown = |fetched_bytes, (checked_leaves, leaves), seconds_left| {
            let bytes = 3 << 20;
            let catch_up =
                Some(CatchUp { tree_size: 9, fetched_bytes, bytes, seconds_left, checked_leaves, leaves });
            let node = NodeStatus { state: NodeState::Recovering.into(), catch_up, ..NodeStatus::default() };
            let status = GetStatusResponse { node: Some(node), ..GetStatusResponse::default() };
            cells("localhost:7443", &status, None).swap_remove(2)
        };
        assert_eq!(shown(0, (0, 0), None), "recovering: fetching a snapshot of 3.00 MiB");
        assert_eq!(
            shown(1 << 20, (0, 0), Some(40)),
            "recovering: fetched 1.00 MiB of a snapshot of 3.00 MiB, 40 s left"
        );
        assert_eq!(shown(3 << 20, (0, 0), Some(0)), "recovering: verifying a snapshot of 3.00 MiB");
        assert_eq!(shown(3 << 20, (0, 9), None), "recovering: verifying 9 leaves");
        assert_eq!(shown(3 << 20, (3, 9), Some(2)), "recovering: verified 3 of 9 leaves, 2 s left");
    }
}
