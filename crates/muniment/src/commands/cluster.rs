//! `muniment cluster`: each member's own status, whether a member may be stopped, and rules upgrades.

mod upgrade;

use std::fmt;
use std::time::{Duration, Instant};

use anyhow::anyhow;
use clap::{Args, Subcommand};
use indicatif::HumanBytes;
use muniment_client::{Class, Client};
use muniment_io::console;
use muniment_proto::admin::v1::{CatchUp, GetStatusResponse, Member, NodeState, NodeStatus, QuorumLost};
use serde_json::json;

use crate::cli::RowsFormat;
use crate::exit::{Exit, Missing};
use crate::rows::Rows;
use crate::{failure, proto_json};

/// Commands of `muniment cluster`.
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

/// Arguments of `muniment cluster drain`.
#[derive(Debug, Args)]
pub(crate) struct DrainArguments {
    /// Code of the member's bureau.
    #[arg(value_name = "BUREAU")]
    code: String,
    /// How long to wait for a stop to become safe, in seconds. Useful while another member is rejoining.
    #[arg(long, value_name = "SECONDS", default_value_t = 0)]
    wait: u64,
}

/// Arguments of `muniment cluster status`.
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

async fn status(client: &Client, arguments: &StatusArguments) -> anyhow::Result<Exit> {
    let mut rows = Rows::new(COLUMNS);
    let mut failed = Vec::new();
    let (mut responded, mut writes, mut silent) = (0, 0, Vec::new());
    for (endpoint, status) in client.status().await {
        match status {
            Ok(status) => {
                responded += 1;
                writes += u64::from(status.node.as_ref().is_some_and(may_write));
                silent.extend(silent_peers_warning(&status));
                let mut json = proto_json::to_json("muniment.admin.v1.GetStatusResponse", &status)?;
                // Protobuf's JSON omits an empty string, but scripts rely on this field with any build.
                json["commit"] = status.commit.as_str().into();
                let cells = cells(&endpoint, &status);
                rows.push(cells, json!({"endpoint": endpoint, "answered": true, "status": json}));
            }
            Err(error) => {
                let mut cells = vec![endpoint.clone(), String::new(), "no answer".to_owned()];
                cells.resize(COLUMNS.len(), String::new());
                rows.push(
                    cells,
                    json!({"endpoint": endpoint, "answered": false, "error": error.to_string()}),
                );
                failed.push(error);
            }
        }
    }
    if responded > 0 {
        for error in &failed {
            console::note(format_args!("muniment: {error}; {}", error.advice()))?;
        }
        rows.print(arguments.output)?;
        for report in &silent {
            console::note(format_args!("muniment: {report}"))?;
        }
        return Ok(if writes > 0 { Exit::Ok } else { Exit::Undecidable });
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
    (!silent.is_empty()).then(|| {
        format!(
            "{} did not respond to {own}'s member: see `/readyz?verbose` on that member for the cause",
            list(&silent)
        )
    })
}

const POLL_INTERVAL: Duration = Duration::from_secs(1);

async fn drain(client: &Client, arguments: &DrainArguments) -> anyhow::Result<Exit> {
    let code = &arguments.code;
    let until = Instant::now() + Duration::from_secs(arguments.wait);
    loop {
        let (result, timed_out) = (check_drain(client, code).await, Instant::now() >= until);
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
            Err(error) if timed_out || !is_unavailable(&error) => return Err(error),
            Ok(_) | Err(_) => tokio::time::sleep(POLL_INTERVAL).await,
        }
    }
}

fn is_unavailable(error: &anyhow::Error) -> bool {
    failure::call(error).is_some_and(|error| error.class() == Class::Unavailable)
}

/// Asks every member in the context, each of which polls its peers. Any member can report the healthy voters,
/// but a partitioned one learns less, and an administrator can often reach only their own.
async fn check_drain(client: &Client, code: &str) -> anyhow::Result<DrainCheck> {
    let (mut best, mut blockers, mut first_error) = (None::<DrainCheck>, None, None);
    let mut unconnected = Vec::new();
    for (_, status) in client.status_now().await {
        match status.map_err(anyhow::Error::from).and_then(|status| DrainCheck::of(code, &status)) {
            Ok(mut check) => {
                blockers = blockers.or(check.blockers.take());
                unconnected.append(&mut check.unconnected);
                // Prefer the most complete view: a partitioned member would report the others as missing.
                let rank = |check: &DrainCheck| (check.keeps_quorum, check.healthy.len());
                if best.as_ref().is_none_or(|best| rank(best) < rank(&check)) {
                    best = Some(check);
                }
            }
            Err(error) => drop(first_error.get_or_insert(error)),
        }
    }
    unconnected.sort_unstable();
    unconnected.dedup();
    let Some(best) = best else {
        return Err(first_error.unwrap_or_else(|| anyhow!("the context has no endpoints")));
    };
    match first_error {
        // Only the target knows whether it could rejoin, and it may be the member whose request failed.
        Some(first_error) if best.keeps_quorum && best.is_up && blockers.is_none() => Err(first_error),
        _ => Ok(DrainCheck { blockers, unconnected, ..best }),
    }
}

/// What would happen if one member, the target, were stopped.
#[derive(Debug, PartialEq, Eq)]
struct DrainCheck {
    /// The codes of the other members that are healthy voters.
    healthy: Vec<String>,
    /// The other members that responded but are unhealthy.
    unhealthy: Vec<String>,
    /// The other members that did not respond.
    silent: Vec<String>,
    /// Whether the healthy others can reach each other and form a majority.
    keeps_quorum: bool,
    /// For how many seconds the reporting member has been without a quorum, and so unable to write.
    stalled_seconds: Option<u64>,
    /// What would stop the target from rejoining, by its own report. `None` if it was not asked.
    blockers: Option<Vec<String>>,
    /// Whether the target responds to the others.
    is_up: bool,
    /// The codes of the other members that could not open a new connection to the target.
    unconnected: Vec<String>,
}

impl DrainCheck {
    /// Builds the check for the target `code` from one member's status.
    fn of(code: &str, status: &GetStatusResponse) -> anyhow::Result<Self> {
        let members = status.members.as_ref().map_or(&[][..], |list| &list.members);
        if !members.iter().any(|member| member.code == code) {
            let codes: Vec<&str> = members.iter().map(|member| member.code.as_str()).collect();
            return Err(
                Missing(format!("no member bureau {code}; the members are {}", codes.join(", "))).into()
            );
        }
        let node = status.node.clone().unwrap_or_default();
        let keeps_quorum = members
            .iter()
            .any(|member| member.code == code && node.dispensable_node_ids.contains(&member.node_id));
        let others = members.iter().filter(|member| member.code != code);
        let (healthy, rest): (Vec<_>, Vec<_>) =
            others.partition(|member| node.carrier_node_ids.contains(&member.node_id));
        let (silent, unhealthy): (Vec<_>, Vec<_>) =
            rest.into_iter().partition(|member| node.silent_node_ids.contains(&member.node_id));
        let codes = |members: Vec<&Member>| members.into_iter().map(|member| member.code.clone()).collect();
        let target = members.iter().find(|member| member.code == code).map_or(0, |member| member.node_id);
        let own =
            members.iter().find(|member| member.node_id == node.node_id).map(|member| member.code.clone());
        // A failed connection is no obstacle if the target is already down.
        let is_up = !node.silent_node_ids.contains(&target);
        let is_unconnected = status.unconnected_node_ids.contains(&target) && is_up;
        Ok(Self {
            healthy: codes(healthy),
            unhealthy: codes(unhealthy),
            silent: codes(silent),
            keeps_quorum,
            stalled_seconds: node.quorum_lost.map(|lost| lost.seconds),
            blockers: (target == node.node_id).then(|| status.restart_hindrances.clone()),
            is_up,
            unconnected: own.filter(|_| is_unconnected).into_iter().collect(),
        })
    }

    /// Writes which other members are silent or unhealthy.
    fn write_unhealthy(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.silent.is_empty() {
            write!(f, "; {} did not respond", list(&self.silent))?;
        }
        if !self.unhealthy.is_empty() {
            let unhealthy = list(&self.unhealthy);
            write!(
                f,
                "; {unhealthy} responded as unhealthy (lagging, halted, damaged, stopping, wrong clock or full \
                 disk): see `/readyz?verbose` there"
            )?;
        }
        Ok(())
    }

    /// Whether the others keep a quorum and the target, unless already down, confirms that it could rejoin.
    fn may_be_stopped(&self) -> bool {
        let can_rejoin = self.blockers.as_ref().map_or(!self.is_up, Vec::is_empty);
        self.keeps_quorum && can_rejoin && !self.is_cut_off()
    }

    /// Whether the target and the members that can connect to it fall short of a majority.
    fn is_cut_off(&self) -> bool {
        let others = self.healthy.len() + self.unhealthy.len() + self.silent.len();
        !self.unconnected.is_empty() && 2 * (others - self.unconnected.len().min(others) + 1) <= others + 1
    }
}

impl fmt::Display for DrainCheck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let others = self.healthy.len() + self.unhealthy.len() + self.silent.len();
        let is_majority = self.healthy.len() > others.div_ceil(2);
        let healthy = list(&self.healthy);
        match (self.keeps_quorum, is_majority, &self.blockers) {
            (true, _, Some(blockers)) if !blockers.is_empty() => {
                return write!(f, "it could not rejoin: {}", blockers.join("; "));
            }
            (true, _, _) if self.is_cut_off() => {
                return write!(
                    f,
                    "it could not rejoin: {} cannot open a new connection to it",
                    list(&self.unconnected)
                );
            }
            (true, true, _) => {
                write!(f, "{healthy} would keep a quorum without it")?;
                self.write_unhealthy(f)?;
            }
            (true, false, _) => {
                f.write_str(
                    "the others would keep a quorum, according to a peer of the member that responded",
                )?;
            }
            (false, true, _) => {
                write!(f, "{healthy} would remain, ")?;
                return match self.stalled_seconds {
                    Some(seconds) => write!(f, "but the ledger has accepted no record for {seconds} s"),
                    None => f.write_str("but cannot all reach each other"),
                };
            }
            (false, false, _) => {
                write!(f, "{healthy} would remain, which is not a majority")?;
                self.write_unhealthy(f)?;
                return f.write_str(
                    ". If the member that responded is partitioned, its view is incomplete: also check \
                     through another member",
                );
            }
        }
        match self.blockers {
            None if self.is_up => f.write_str(
                "; only that member can confirm that it could rejoin after a restart: use a context of its \
                 bureau",
            ),
            _ => Ok(()),
        }
    }
}

fn list(codes: &[String]) -> String {
    if codes.is_empty() { "no member".to_owned() } else { codes.join(", ") }
}

/// Describes the progress of a member that is fetching and verifying a snapshot.
fn describe_progress(progress: CatchUp) -> String {
    let CatchUp { fetched_bytes, bytes, checked_leaves, leaves, seconds_left, .. } = progress;
    let (fetched, all) = (HumanBytes(fetched_bytes), HumanBytes(bytes));
    match seconds_left {
        Some(left) if leaves > 0 => format!("verified {checked_leaves} of {leaves} leaves, {left} s left"),
        None if leaves > 0 => format!("verifying {leaves} leaves"),
        _ if fetched_bytes == bytes => format!("verifying a snapshot of {all}"),
        Some(left) => format!("fetched {fetched} of a snapshot of {all}, {left} s left"),
        None => format!("fetching a snapshot of {all}"),
    }
}

fn cells(endpoint: &str, status: &GetStatusResponse) -> Vec<String> {
    let node = status.node.clone().unwrap_or_default();
    let short = |name: &str, prefix: &str| name.strip_prefix(prefix).unwrap_or(name).to_lowercase();
    let mut state = short(node.state().as_str_name(), "NODE_STATE_");
    if !node.state_reason.is_empty() {
        state = format!("{state}: {}", node.state_reason);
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
    use muniment_proto::admin::v1::MemberList;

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
            cells("localhost:7443", &status).swap_remove(2)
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

    #[test]
    fn a_member_may_be_stopped_only_if_the_others_keep_a_quorum_and_it_can_rejoin() {
        let members = |count: u64| {
            let member = |id| Member { code: format!("bureau-{id}"), node_id: id, ..Member::default() };
            Some(MemberList { members: (1..=count).map(member).collect(), ..MemberList::default() })
        };
        let status = |healthy_voters: &[u64], silent: &[u64], dispensable: &[u64]| {
            let node = NodeStatus {
                node_id: 1,
                carrier_node_ids: healthy_voters.to_vec(),
                silent_node_ids: silent.to_vec(),
                dispensable_node_ids: dispensable.to_vec(),
                ..NodeStatus::default()
            };
            GetStatusResponse { node: Some(node), members: members(3), ..GetStatusResponse::default() }
        };
        let check = |healthy_voters, silent, dispensable| {
            let check = DrainCheck::of("bureau-1", &status(healthy_voters, silent, dispensable))
                .expect("it is a member");
            (check.keeps_quorum, check.to_string())
        };
        let (may_stop, report) = check(&[1, 2, 3], &[], &[1, 2, 3]);
        assert!(may_stop && report == "bureau-2, bureau-3 would keep a quorum without it", "{report}");
        let (may_stop, report) = check(&[1, 2], &[3], &[3]);
        let expected = "bureau-2 would remain, which is not a majority; bureau-3 did not respond. ";
        assert!(!may_stop && report.starts_with(expected), "{report}");
        let (may_stop, report) = check(&[1, 2], &[], &[3]);
        assert!(!may_stop && report.contains("; bureau-3 responded as unhealthy (lagging"), "{report}");
        let (may_stop, report) = check(&[1, 2], &[3], &[1]);
        let expected = "the others would keep a quorum, according to a peer";
        assert!(may_stop && report.starts_with(expected), "{report}");
        let (may_stop, report) = check(&[1], &[2, 3], &[]);
        assert!(
            !may_stop
                && report.starts_with("no member would remain")
                && report.ends_with("also check through another member"),
            "{report}"
        );
        let (may_stop, report) = check(&[1, 2, 3], &[], &[2]);
        let expected = "bureau-2, bureau-3 would remain, but cannot all reach each other";
        assert!(!may_stop && report == expected, "{report}");
        let mut lost = status(&[1, 2, 3], &[], &[]);
        let node = lost.node.as_mut().expect("it has one");
        node.quorum_lost = Some(QuorumLost { seconds: 12, missing_node_ids: vec![] });
        let report = DrainCheck::of("bureau-1", &lost).expect("it is a member").to_string();
        assert_eq!(report, "bureau-2, bureau-3 would remain, but the ledger has accepted no record for 12 s");
        let mut refused = status(&[1, 2, 3], &[], &[1, 2, 3]);
        refused.restart_hindrances = vec!["node 2 refuses its certificate".to_owned()];
        let report = DrainCheck::of("bureau-1", &refused).expect("it is a member");
        assert!(!report.may_be_stopped());
        assert_eq!(report.to_string(), "it could not rejoin: node 2 refuses its certificate");
        let mut unconnected = DrainCheck::of("bureau-3", &refused).expect("it is a member");
        unconnected.unconnected = vec!["bureau-1".to_owned(), "bureau-2".to_owned()];
        assert!(!unconnected.may_be_stopped());
        let report = unconnected.to_string();
        assert_eq!(report, "it could not rejoin: bureau-1, bureau-2 cannot open a new connection to it");
        unconnected.unconnected.truncate(1);
        assert!(
            !unconnected.may_be_stopped() && unconnected.to_string().ends_with("use a context of its bureau"),
            "it was not asked"
        );
        unconnected.blockers = Some(Vec::new());
        assert!(unconnected.may_be_stopped(), "it would be back with the other one");
        let report = DrainCheck::of("bureau-2", &refused).expect("it is a member");
        assert!(
            !report.may_be_stopped() && report.to_string().ends_with("use a context of its bureau"),
            "{report}"
        );
        let unknown = DrainCheck::of("hefei", &status(&[1, 2, 3], &[], &[])).expect_err("no such bureau");
        assert!(unknown.to_string().contains("bureau-1, bureau-2, bureau-3"), "{unknown}");
    }
}
