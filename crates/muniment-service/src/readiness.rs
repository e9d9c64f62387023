//! Whether a node can serve its role, and if not, why.

use crate::metrics::lag_entries;
use crate::options::ServiceLimits;
use crate::pulse::{Beat, LAG_MAX};
use muniment_peer::tls::Credentials;
use muniment_raft::{CatchUpProgress, Following, NodeState, Status, off_by};

/// One thing that must hold.
pub(crate) struct Check {
    /// What it is about.
    pub(crate) name: &'static str,
    /// Why it does not hold; none if it does.
    pub(crate) fault: Option<String>,
    /// What should be looked at though it holds.
    pub(crate) remark: Option<String>,
}

impl Check {
    const fn new(name: &'static str, fault: Option<String>) -> Self {
        Self { name, fault, remark: None }
    }
}

/// Whether the process and its disk work: never whether there is a quorum, else a lost majority would restart its members.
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

/// Everything that must hold for calls to be sent here. `shown`: what the port for clients shows them.
pub(crate) fn readiness(
    beat: &Beat,
    limits: &ServiceLimits,
    shown: &Credentials,
    draining: bool,
) -> Vec<Check> {
    let mut checks = match &beat.following {
        Some(following) => of_replica(beat, following, limits),
        None => of_member(beat, limits),
    };
    checks.push(Check { name: "certificate", fault: expiry(shown), remark: remark(shown) });
    checks.push(Check::new("draining", draining.then(|| "this node is about to stop".to_owned())));
    checks
}

/// A replica stays ready for a while without its member: all replicas lose that together when it restarts, and can
/// still serve receipts and stale reads.
fn of_replica(beat: &Beat, following: &Following, limits: &ServiceLimits) -> Vec<Check> {
    let Following { lag, has_caught_up, is_offline, fault } = following;
    let status = &beat.status;
    let fetching = status.catching_up.map(|work| {
        let CatchUpProgress { fetched_bytes, bytes, checked_leaves, leaves, .. } = work;
        format!("fetched {fetched_bytes} of {bytes} bytes, checked {checked_leaves} of {leaves} leaves")
    });
    let behind = || {
        let why = fault.clone().or(fetching).unwrap_or_else(|| "it is applying its member's log".to_owned());
        format!("this replica has not been current for {} s: {why}", lag.as_secs())
    };
    let is_abandoned = !is_offline && limits.ready_without_member.is_some_and(|limit| *lag > limit);
    let is_behind = !has_caught_up || is_abandoned || *lag > LAG_MAX && fault.is_none();
    vec![
        Check::new("running", (status.state != NodeState::Running).then(|| status.state.to_string())),
        Check { name: "lag", fault: is_behind.then(behind), remark: beat.cut_off() },
        Check::new("evidence", status.damaged.first().map(ToString::to_string)),
    ]
}

fn of_member(beat: &Beat, limits: &ServiceLimits) -> Vec<Check> {
    let status = &beat.status;
    let running = match &status.state {
        NodeState::Running => None,
        NodeState::Recovering if status.unbegun.is_some() => status.unbegun.clone(),
        NodeState::Recovering if status.awaited.is_some() => status.awaited.clone(),
        state => Some(state.to_string()),
    };
    let leaderless = beat.leaderless_since.map(|since| since.elapsed());
    let leader = leaderless.filter(|time| *time > limits.ready_grace);
    let lag = lag_entries(status);
    vec![
        Check::new("running", running),
        Check::new("leader", leader.map(|time| format!("no leader is known for {} ms", time.as_millis()))),
        Check::new("quorum", status.quorum_lost.as_ref().map(ToString::to_string)),
        Check::new("reached", status.unreached.clone()),
        Check::new(
            "lag",
            (lag > limits.ready_lag_entries)
                .then(|| format!("{lag} entries are not applied"))
                .or_else(|| status.lacks.map(|lacks| format!("the leader has {lacks} more records"))),
        ),
        Check {
            name: "disk",
            fault: status.full.clone().filter(|_| status.stands_still),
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

/// Whether every client refuses the certificate, which has expired, or is refused itself.
fn expiry(shown: &Credentials) -> Option<String> {
    let file = shown.files().0.display();
    let expired =
        || format!("the client port's certificate has expired, so every client refuses it; replace {file}");
    let ended = "a revocation list of this bureau has expired, so all its clients are refused; get a new list from \
         its CA";
    shown.has_expired().then(expired).or_else(|| shown.has_ended_list().then(|| ended.to_owned()))
}

/// What is to be done about the certificate, or about callers' ones, though calls get through.
fn remark(shown: &Credentials) -> Option<String> {
    let revoked = || {
        format!(
            "it is revoked, and clients that have the revocation list refuse it; replace {}",
            shown.files().0.display()
        )
    };
    let refused = |refusal| format!("callers are refused: {refusal}");
    shown.is_revoked().then(revoked).or_else(|| shown.undecided_caller().map(refused))
}

/// What is damaged: calls fare better elsewhere until it is repaired.
fn damage(status: &Status) -> Option<String> {
    let first = status.damaged.first()?;
    let more = status.damaged.len() - 1;
    Some(format!("{first}; {more} more damaged ranges; signing is suspended during repair from a peer"))
}

/// Whether all of it holds.
pub(crate) fn holds(checks: &[Check]) -> bool {
    checks.iter().all(|check| check.fault.is_none())
}
