//! Whether a node can serve its role, and if not, why.

use crate::metrics::lag_entries;
use crate::options::ServiceLimits;
use crate::status_cache::{LAG_MAX, StatusSample};
use muniment_peer::tls::Credentials;
use muniment_raft::{CatchUpProgress, NodeState, Status, off_by};
use muniment_replica::Following;

pub(crate) struct Check {
    /// The name that the probe prints.
    pub(crate) name: &'static str,
    /// Why the check failed; `None` if it passed.
    pub(crate) fault: Option<String>,
    /// A warning that does not fail the check.
    pub(crate) remark: Option<String>,
}

impl Check {
    const fn new(name: &'static str, fault: Option<String>) -> Self {
        Self { name, fault, remark: None }
    }
}

/// Checks that the process and its disk work. It ignores the quorum, whose loss would restart the survivors.
pub(crate) fn liveness(state: &NodeState) -> Check {
    let fault = match state {
        NodeState::Failed(reason) => Some(reason.clone()),
        NodeState::Recovering
        | NodeState::Running
        | NodeState::Halted(_)
        | NodeState::RolledBack(_)
        | NodeState::Stopped => None,
    };
    Check::new("node", fault)
}

/// The checks that must pass for calls to be routed here. `credentials` are those of the client port.
pub(crate) fn readiness(
    sample: &StatusSample,
    limits: &ServiceLimits,
    credentials: &Credentials,
    draining: bool,
) -> Vec<Check> {
    let mut checks = match &sample.following {
        Some(following) => replica_checks(sample, following, limits),
        None => member_checks(sample, limits),
    };

    checks.push(Check {
        name: "certificate",
        fault: certificate_fault(credentials),
        remark: remark(credentials),
    });
    checks.push(Check::new("draining", draining.then(|| "this node is about to stop".to_owned())));
    checks
}

/// A replica stays ready for a while without its member. All replicas lose the member together when it
/// restarts, and they can still serve receipts and stale reads.
fn replica_checks(sample: &StatusSample, following: &Following, limits: &ServiceLimits) -> Vec<Check> {
    let Following { lag, has_caught_up, is_offline, fault } = following;
    let status = &sample.status;

    let fetching = status.catching_up.map(|work| {
        let CatchUpProgress { fetched_bytes, bytes, checked_leaves, leaves, .. } = work;
        format!("fetched {fetched_bytes} of {bytes} bytes, checked {checked_leaves} of {leaves} leaves")
    });
    let behind = || {
        let why = fault.clone().or(fetching).unwrap_or_else(|| "it is applying its member's log".to_owned());
        format!("this replica has not been current for {} s: {why}", lag.as_secs())
    };

    let lost_member = !is_offline && limits.ready_without_member.is_some_and(|limit| *lag > limit);
    let lags_without_fault = *lag > LAG_MAX && fault.is_none();
    let is_behind = !has_caught_up || lost_member || lags_without_fault;

    vec![
        Check::new("running", (status.state != NodeState::Running).then(|| status.state.to_string())),
        Check { name: "lag", fault: is_behind.then(behind), remark: sample.cut_off() },
        Check::new("evidence", status.damaged.first().map(ToString::to_string)),
    ]
}

fn member_checks(sample: &StatusSample, limits: &ServiceLimits) -> Vec<Check> {
    let status = &sample.status;
    let running = match &status.state {
        NodeState::Running => None,
        NodeState::Recovering if status.not_bootstrapped.is_some() => status.not_bootstrapped.clone(),
        NodeState::Recovering if status.awaited.is_some() => status.awaited.clone(),
        state => Some(state.to_string()),
    };

    let leaderless = sample.leaderless_since.map(|since| since.elapsed());
    let leader = leaderless.filter(|time| *time > limits.ready_grace);
    let entries = lag_entries(status);
    let lag = (entries > limits.ready_lag_entries)
        .then(|| format!("{entries} entries are not applied"))
        .or_else(|| status.missing_leaves.map(|lacks| format!("the leader has {lacks} more records")));

    vec![
        Check::new("running", running),
        Check::new("leader", leader.map(|time| format!("no leader is known for {} ms", time.as_millis()))),
        Check::new("quorum", status.quorum_lost.as_ref().map(ToString::to_string)),
        Check::new("reached", status.unreached.clone()),
        Check::new("lag", status.catch_up_fault.clone().or(lag)),
        Check {
            name: "disk",
            fault: status.full.clone().filter(|_| status.is_stalled),
            remark: status.full.clone(),
        },
        Check::new("evidence", damage(status)),
        Check {
            name: "clock",
            fault: status
                .clock_unsynced
                .then(|| format!("its clock is {}", off_by(status.clock_ahead_ms.unwrap_or_default()))),
            remark: status.ledger_ahead.clone(),
        },
    ]
}

/// Why no client can connect: the port's certificate or this bureau's revocation list has expired.
fn certificate_fault(credentials: &Credentials) -> Option<String> {
    let file = credentials.files().0.display();
    let expired =
        || format!("the client port's certificate has expired, so every client refuses it; replace {file}");
    let list_expired = "a revocation list of this bureau has expired, so all its clients are refused; get a new list from \
         its CA";
    credentials
        .has_expired()
        .then(expired)
        .or_else(|| credentials.has_expired_crl().then(|| list_expired.to_owned()))
}

/// A warning about the port's certificate or callers' certificates that does not stop all calls.
fn remark(credentials: &Credentials) -> Option<String> {
    let revoked = || {
        format!(
            "it is revoked, and clients that have the revocation list refuse it; replace {}",
            credentials.files().0.display()
        )
    };
    let refused = |refusal| format!("callers are refused: {refusal}");
    credentials.is_revoked().then(revoked).or_else(|| credentials.undecided_caller().map(refused))
}

/// Describes any damage to the evidence files. Calls should go to other members until it is repaired.
fn damage(status: &Status) -> Option<String> {
    let first = status.damaged.first()?;
    let more = status.damaged.len() - 1;
    Some(format!("{first}; {more} more damaged ranges; signing is suspended during repair from a peer"))
}

pub(crate) fn all_pass(checks: &[Check]) -> bool {
    checks.iter().all(|check| check.fault.is_none())
}
