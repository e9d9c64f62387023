//! `muniment cluster status`: how each member fares, by its own word.

mod upgrade;

use std::fmt;
use std::time::{Duration, Instant};

use anyhow::anyhow;
use clap::{Args, Subcommand};
use indicatif::HumanBytes;
use muniment_client::{Class, Client};
use muniment_proto::admin::v1::{CatchUp, GetStatusResponse, Member, NodeState, NodeStatus, QuorumLost};
use serde_json::json;

use crate::cli::RowsFormat;
use crate::console;
use crate::exit::{Exit, Missing};
use crate::proto_json;
use crate::rows::Rows;

/// Verbs of a ledger's members.
#[derive(Debug, Subcommand)]
pub(crate) enum ClusterVerb {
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
    /// Every bureau runs this. It records what the member's build knows, and approves the version once all members
    /// know it. A majority of approvals puts it in force. After that, older builds cannot run the ledger.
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

/// Runs a verb.
pub(crate) async fn run(client: &Client, verb: ClusterVerb) -> anyhow::Result<Exit> {
    match verb {
        ClusterVerb::Status(arguments) => status(client, &arguments).await,
        ClusterVerb::Drain(arguments) => drain(client, &arguments).await,
        ClusterVerb::Upgrade(arguments) => Box::pin(upgrade::run(client, &arguments)).await,
    }
}

async fn status(client: &Client, arguments: &StatusArguments) -> anyhow::Result<Exit> {
    let mut rows = Rows::new(COLUMNS);
    let mut failed = Vec::new();
    let (mut answered, mut writes, mut silent) = (0, 0, Vec::new());
    for (endpoint, status) in client.status().await {
        match status {
            Ok(status) => {
                answered += 1;
                writes += u64::from(status.node.as_ref().is_some_and(may_write));
                silent.extend(silent_to(&status));
                let json = proto_json::to_json("muniment.admin.v1.GetStatusResponse", &status)?;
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
    if answered > 0 {
        for error in &failed {
            console::note(format_args!("muniment: {error}; {}", error.advice()))?;
        }
        rows.print(arguments.output)?;
        for told in &silent {
            console::note(format_args!("muniment: {told}"))?;
        }
        return Ok(if writes > 0 { Exit::Ok } else { Exit::Undecidable });
    }
    // The first says it for all: no certificate of an administrator, or nobody there.
    match failed.into_iter().next() {
        Some(error) => Err(error.into()),
        None => Ok(Exit::Ok),
    }
}

/// Whether writes through this member get through, or will when it has caught up.
fn may_write(node: &NodeStatus) -> bool {
    node.quorum_lost.is_none() && matches!(node.state(), NodeState::Running | NodeState::Recovering)
}

/// Who does not answer this member. A context often names only the own one, whose row says nothing of the others.
fn silent_to(status: &GetStatusResponse) -> Option<String> {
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

/// Between two looks at the members.
const LOOK: Duration = Duration::from_secs(1);

async fn drain(client: &Client, arguments: &DrainArguments) -> anyhow::Result<Exit> {
    let code = &arguments.code;
    let until = Instant::now() + Duration::from_secs(arguments.wait);
    loop {
        let (answer, is_over) = (ask(client, code).await, Instant::now() >= until);
        match answer {
            Ok(without) if without.may_be_stopped() => {
                console::result(format_args!("{code} may be stopped: {without}"))?;
                return Ok(Exit::Ok);
            }
            Ok(without) if is_over => {
                console::note(format_args!("muniment: {code} must not be stopped now: {without}"))?;
                return Ok(Exit::Conflict);
            }
            // The only member that the context names may be the one that is about to come back.
            Err(error) if is_over || !is_unavailable(&error) => return Err(error),
            Ok(_) | Err(_) => tokio::time::sleep(LOOK).await,
        }
    }
}

fn is_unavailable(error: &anyhow::Error) -> bool {
    error.downcast_ref::<muniment_client::Error>().is_some_and(|error| error.class() == Class::Unavailable)
}

/// Asks all members that the context names, which ask the others: any finds out who carries the ledger, but one that is cut off learns less
/// than the others, and often an administrator reaches the own one only.
async fn ask(client: &Client, code: &str) -> anyhow::Result<Without> {
    let (mut best, mut hindrances, mut fault) = (None::<Without>, None, None);
    let mut apart = Vec::new();
    for (_, status) in client.status_now().await {
        match status.map_err(anyhow::Error::from).and_then(|status| Without::of(code, &status)) {
            Ok(mut without) => {
                hindrances = hindrances.or(without.hindrances.take());
                apart.append(&mut without.apart);
                // One that is cut off would name the others as missing.
                let knows = |without: &Without| (without.goes_on, without.able.len());
                if best.as_ref().is_none_or(|best| knows(best) < knows(&without)) {
                    best = Some(without);
                }
            }
            Err(error) => drop(fault.get_or_insert(error)),
        }
    }
    apart.sort_unstable();
    apart.dedup();
    let Some(best) = best else {
        return Err(fault.unwrap_or_else(|| anyhow!("the context has no endpoints")));
    };
    match fault {
        // Only it can tell whether it would come back, and it may be the one that was asked in vain.
        Some(fault) if best.goes_on && best.is_up && hindrances.is_none() => Err(fault),
        _ => Ok(Without { hindrances, apart, ..best }),
    }
}

/// A ledger without one of its members.
#[derive(Debug, PartialEq, Eq)]
struct Without {
    /// The others that carry it, by code.
    able: Vec<String>,
    /// Those that answered and don't.
    unable: Vec<String>,
    /// Those that did not answer.
    silent: Vec<String>,
    /// Whether those that do reach each other and are a majority.
    goes_on: bool,
    /// For how many seconds nothing has been written through the member that says all this.
    stands_still: Option<u64>,
    /// What would keep the one from coming back, as it says itself. None if it was not asked.
    hindrances: Option<Vec<String>>,
    /// Whether it answers the others.
    is_up: bool,
    /// The others that could open no new connection to it, by code.
    apart: Vec<String>,
}

impl Without {
    /// What one of the members knows.
    fn of(code: &str, status: &GetStatusResponse) -> anyhow::Result<Self> {
        let members = status.members.as_ref().map_or(&[][..], |list| &list.members);
        if !members.iter().any(|member| member.code == code) {
            let codes: Vec<&str> = members.iter().map(|member| member.code.as_str()).collect();
            return Err(
                Missing(format!("no member bureau {code}; the members are {}", codes.join(", "))).into()
            );
        }
        let node = status.node.clone().unwrap_or_default();
        let goes_on = members
            .iter()
            .any(|member| member.code == code && node.dispensable_node_ids.contains(&member.node_id));
        let others = members.iter().filter(|member| member.code != code);
        let (able, rest): (Vec<_>, Vec<_>) =
            others.partition(|member| node.carrier_node_ids.contains(&member.node_id));
        let (silent, unable): (Vec<_>, Vec<_>) =
            rest.into_iter().partition(|member| node.silent_node_ids.contains(&member.node_id));
        let codes = |members: Vec<&Member>| members.into_iter().map(|member| member.code.clone()).collect();
        let it = members.iter().find(|member| member.code == code).map_or(0, |member| member.node_id);
        let own =
            members.iter().find(|member| member.node_id == node.node_id).map(|member| member.code.clone());
        // One that is down already is no reason.
        let is_up = !node.silent_node_ids.contains(&it);
        let is_apart = status.unconnected_node_ids.contains(&it) && is_up;
        Ok(Self {
            able: codes(able),
            unable: codes(unable),
            silent: codes(silent),
            goes_on,
            stands_still: node.quorum_lost.map(|lost| lost.seconds),
            hindrances: (it == node.node_id).then(|| status.restart_hindrances.clone()),
            is_up,
            apart: own.filter(|_| is_apart).into_iter().collect(),
        })
    }

    /// Names the others that don't carry the ledger.
    fn name_the_rest(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.silent.is_empty() {
            write!(f, "; {} did not respond", list(&self.silent))?;
        }
        if !self.unable.is_empty() {
            let unable = list(&self.unable);
            write!(
                f,
                "; {unable} responded as unhealthy (lagging, halted, damaged, stopping, wrong clock or full \
                 disk): see `/readyz?verbose` there"
            )?;
        }
        Ok(())
    }

    /// Whether the ledger goes on without it, and it would be back after a restart. One that is down already has nothing to say.
    fn may_be_stopped(&self) -> bool {
        let would_be_back = self.hindrances.as_ref().map_or(!self.is_up, Vec::is_empty);
        self.goes_on && would_be_back && !self.is_cut_off()
    }

    /// Whether those that would open a connection to it are no majority with it.
    fn is_cut_off(&self) -> bool {
        let others = self.able.len() + self.unable.len() + self.silent.len();
        !self.apart.is_empty() && 2 * (others - self.apart.len().min(others) + 1) <= others + 1
    }
}

impl fmt::Display for Without {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let others = self.able.len() + self.unable.len() + self.silent.len();
        let is_majority = self.able.len() > others.div_ceil(2);
        let able = list(&self.able);
        match (self.goes_on, is_majority, &self.hindrances) {
            (true, _, Some(hindrances)) if !hindrances.is_empty() => {
                return write!(f, "it could not rejoin: {}", hindrances.join("; "));
            }
            (true, _, _) if self.is_cut_off() => {
                return write!(
                    f,
                    "it could not rejoin: {} cannot open a new connection to it",
                    list(&self.apart)
                );
            }
            (true, true, _) => {
                write!(f, "{able} would keep a quorum without it")?;
                self.name_the_rest(f)?;
            }
            (true, false, _) => {
                f.write_str(
                    "the others would keep a quorum, according to a peer of the member that responded",
                )?;
            }
            (false, true, _) => {
                write!(f, "{able} would remain, ")?;
                return match self.stands_still {
                    Some(seconds) => write!(f, "but the ledger has accepted no record for {seconds} s"),
                    None => f.write_str("but cannot all reach each other"),
                };
            }
            (false, false, _) => {
                write!(f, "{able} would remain, which is not a majority")?;
                self.name_the_rest(f)?;
                return f.write_str(
                    ". If the member that responded is partitioned, its view is incomplete: also check \
                     through another member",
                );
            }
        }
        match self.hindrances {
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

/// How far a member is that fetches and checks files.
fn how_far(progress: CatchUp) -> String {
    let CatchUp { fetched_bytes, bytes, checked_leaves, leaves, seconds_left, .. } = progress;
    let (here, all) = (HumanBytes(fetched_bytes), HumanBytes(bytes));
    match seconds_left {
        Some(left) if leaves > 0 => format!("verified {checked_leaves} of {leaves} leaves, {left} s left"),
        None if leaves > 0 => format!("verifying {leaves} leaves"),
        _ if fetched_bytes == bytes => format!("verifying a snapshot of {all}"),
        Some(left) => format!("fetched {here} of a snapshot of {all}, {left} s left"),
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
        state = format!("{state}: {}", how_far(progress));
    }
    if let Some(QuorumLost { seconds, missing_node_ids }) = &node.quorum_lost {
        let missing: Vec<String> = missing_node_ids.iter().map(ToString::to_string).collect();
        state = match &missing[..] {
            [] => format!("{state}: no majority for {seconds} s"),
            // The others may well go on.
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
    fn a_member_that_does_not_answer_the_others_is_named_where_only_theirs_is_asked() {
        let member = |code: &str, node_id| Member { code: code.to_owned(), node_id, ..Member::default() };
        let members = MemberList {
            members: vec![member("hefei", 1), member("bozhou", 2), member("wuhu", 3)],
            ..MemberList::default()
        };
        let told = |silent: &[u64]| {
            let node = NodeStatus { node_id: 1, silent_node_ids: silent.to_vec(), ..NodeStatus::default() };
            let (node, members) = (Some(node), Some(members.clone()));
            silent_to(&GetStatusResponse { node, members, ..GetStatusResponse::default() })
        };
        assert_eq!(told(&[]), None);
        let both = told(&[2, 3]).expect("two are silent");
        assert!(both.starts_with("bozhou, wuhu did not respond to hefei's member"), "{both}");
    }

    #[test]
    fn a_member_that_fetches_files_says_how_far_it_is() {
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
    fn a_member_may_be_stopped_only_when_the_ledger_goes_on_without_it() {
        let members = |count: u64| {
            let member = |id| Member { code: format!("bureau-{id}"), node_id: id, ..Member::default() };
            Some(MemberList { members: (1..=count).map(member).collect(), ..MemberList::default() })
        };
        let status = |carriers: &[u64], silent: &[u64], dispensable: &[u64]| {
            let node = NodeStatus {
                node_id: 1,
                carrier_node_ids: carriers.to_vec(),
                silent_node_ids: silent.to_vec(),
                dispensable_node_ids: dispensable.to_vec(),
                ..NodeStatus::default()
            };
            GetStatusResponse { node: Some(node), members: members(3), ..GetStatusResponse::default() }
        };
        let without = |carriers, silent, dispensable| {
            let without =
                Without::of("bureau-1", &status(carriers, silent, dispensable)).expect("it is a member");
            (without.goes_on, without.to_string())
        };
        let (may, told) = without(&[1, 2, 3], &[], &[1, 2, 3]);
        assert!(may && told == "bureau-2, bureau-3 would keep a quorum without it", "{told}");
        let (may, told) = without(&[1, 2], &[3], &[3]);
        let expected = "bureau-2 would remain, which is not a majority; bureau-3 did not respond. ";
        assert!(!may && told.starts_with(expected), "{told}");
        let (may, told) = without(&[1, 2], &[], &[3]);
        assert!(!may && told.contains("; bureau-3 responded as unhealthy (lagging"), "{told}");
        let (may, told) = without(&[1, 2], &[3], &[1]);
        assert!(may && told.starts_with("the others would keep a quorum, according to a peer"), "{told}");
        let (may, told) = without(&[1], &[2, 3], &[]);
        assert!(
            !may && told.starts_with("no member would remain")
                && told.ends_with("also check through another member"),
            "{told}"
        );
        let (may, told) = without(&[1, 2, 3], &[], &[2]);
        assert!(!may && told == "bureau-2, bureau-3 would remain, but cannot all reach each other", "{told}");
        let mut lost = status(&[1, 2, 3], &[], &[]);
        let node = lost.node.as_mut().expect("it has one");
        node.quorum_lost = Some(QuorumLost { seconds: 12, missing_node_ids: vec![] });
        let told = Without::of("bureau-1", &lost).expect("it is a member").to_string();
        assert_eq!(told, "bureau-2, bureau-3 would remain, but the ledger has accepted no record for 12 s");
        let mut refused = status(&[1, 2, 3], &[], &[1, 2, 3]);
        refused.restart_hindrances = vec!["node 2 refuses its certificate".to_owned()];
        let told = Without::of("bureau-1", &refused).expect("it is a member");
        assert!(!told.may_be_stopped());
        assert_eq!(told.to_string(), "it could not rejoin: node 2 refuses its certificate");
        let mut apart = Without::of("bureau-3", &refused).expect("it is a member");
        apart.apart = vec!["bureau-1".to_owned(), "bureau-2".to_owned()];
        assert!(!apart.may_be_stopped());
        let told = apart.to_string();
        assert_eq!(told, "it could not rejoin: bureau-1, bureau-2 cannot open a new connection to it");
        apart.apart.truncate(1);
        assert!(
            !apart.may_be_stopped() && apart.to_string().ends_with("use a context of its bureau"),
            "it was not asked"
        );
        apart.hindrances = Some(Vec::new());
        assert!(apart.may_be_stopped(), "it would be back with the other one");
        let told = Without::of("bureau-2", &refused).expect("it is a member");
        assert!(
            !told.may_be_stopped() && told.to_string().ends_with("use a context of its bureau"),
            "{told}"
        );
        let unknown = Without::of("hefei", &status(&[1, 2, 3], &[], &[])).expect_err("no such bureau");
        assert!(unknown.to_string().contains("bureau-1, bureau-2, bureau-3"), "{unknown}");
    }
}
