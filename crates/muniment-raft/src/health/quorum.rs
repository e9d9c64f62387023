//! Whether writes through this member get through. Raft does not say: a leader without its followers goes on leading, and waits.
//!
//! A write needs three things, and each is asked for where the write itself would go. A majority's clocks, without which nothing is
//! signed (`health/clocks.rs`). The leader, over the connection that forwarded writes take. And the leader's way to a
//! majority, over the connections that entries take, with no entry that waits for its majority, and answers that come while its lease
//! holds: without one, openraft takes no entry. So every member asks every other
//! one over these connections twice a second, and the leader's answer says since when a write gets through there.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use muniment_core::NodeId;
use openraft::async_runtime::WatchReceiver as _;
use openraft::{AsyncRuntime, Instant as _};

use crate::alarm::AlarmCode;
use crate::environment::Environment;
use crate::messages::ApplyCommand;
use crate::peers::carriers::{Account, Accounts};
use crate::peers::peer_clocks::Silence;
use crate::peers::peer_messages::Kind;
use crate::peers::transport::Lane;
use crate::shared::abstention::Abstention;
use crate::shared::core::Core;
use crate::shared::peer_health::{MISSING, SILENCE_MAX, as_ms, majority_ms};

/// Within which the last calls of all members came when a port was shut.
const MOMENT: Duration = Duration::from_secs(2);
/// Between two questions to a member, and between two looks.
const ROUND: Duration = Duration::from_millis(500);
/// How long an answer may take: it may wait behind entries.
const ANSWER_MAX: Duration = Duration::from_secs(5);
/// The same where somebody waits for it, and for each time that the answering member asks the others itself first.
const PROMPT_ANSWER_MAX: Duration = Duration::from_secs(1);

/// How long a leader may commit nothing before it looks whether that is for want of the right time.
const HELD_UP: Duration = Duration::from_secs(5);
/// How many election timeouts a held-up leader stays silent at most. A candidate that has seen its longer log waits
/// three timeouts per attempt, and an attempt can end in a split vote.
const SILENT_ELECTIONS: u32 = 20;

/// A node that did not look for so long was paused itself, by a debugger or with its machine.
const PAUSE: Duration = Duration::from_secs(2);

/// Committed entries that a member may not have applied yet and still carry the ledger.
const BEHIND_MAX: u64 = 1_000;
/// Leaves of the leader's that a member may lack some time later.
const LACKS_MAX: u64 = 1_000;

/// Nothing that is written through this member reaches a majority.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuorumLost {
    /// Since when.
    pub lasting: Duration,
    /// Who does not answer this member, ascending by node id. Empty where its leader is the one that reaches no majority.
    pub missing: Vec<Silence>,
    /// Who leads, as far as this member knows.
    pub leader: Option<NodeId>,
}

/// Since when all entries of this node's log are committed, or their number grows.
struct Progress {
    committed: Option<u64>,
    at_ms: u64,
}

/// Looks until the node is over, and asks all other members meanwhile.
pub(crate) async fn run<R: Environment>(core: Arc<Core<R>>) {
    let mut polled = BTreeSet::new();
    let mut progress = Progress { committed: None, at_ms: core.clock.now_ms() };
    let (mut was_lost, mut was_unreached, mut made_way_ms) = (false, false, 0);
    let (mut looked_at, mut leader) = (core.clock.elapsed(), None);
    while !core.lifecycle.is_over() {
        for peer in core.membership.others().into_iter().filter(|peer| polled.insert(*peer)) {
            core.spawn("peer health poll", ask(Arc::clone(&core), peer));
        }
        let since_look = core.clock.elapsed().saturating_sub(looked_at);
        looked_at += since_look;
        if since_look > PAUSE {
            core.peers.carriers.note_pause(as_ms(since_look));
        }
        let leads = core.router.leader();
        if let Some(leads) = leads.filter(|_| leads != leader) {
            tracing::info!("node {leads} is now the leader");
        }
        leader = leads;
        core.look(&mut progress);
        let lost = core.quorum_lost();
        match &lost {
            Some(lost) if !was_lost => {
                core.lifecycle.alarm(AlarmCode::QuorumLost, lost.to_string());
                if core.lifecycle.is_recovering() {
                    core.apply.send(ApplyCommand::KnownCommitted).ok();
                }
            }
            None if was_lost => tracing::info!("quorum is restored"),
            _ => {}
        }
        was_lost = lost.is_some();
        let unreached = core.unreached();
        if let (Some(unreached), false) = (&unreached, was_unreached) {
            core.lifecycle.alarm(AlarmCode::NotReached, unreached.clone());
        }
        was_unreached = unreached.is_some();
        let (is_shut, is_halted) = (core.peers.is_shut(), core.lifecycle.is_halted());
        // Its heartbeats would keep the others from electing one that they reach, and that writes.
        core.abstain(Abstention::Unreached, is_shut);
        core.abstain(Abstention::Halted, is_halted);
        if is_shut || is_halted {
            core.hand_over().await;
        }
        let now = core.clock.now_ms();
        if leader == Some(core.me) && now.saturating_sub(progress.at_ms.max(made_way_ms)) > as_ms(HELD_UP) {
            made_way_ms = now;
            core.spawn("leader step-down", make_way(Arc::clone(&core)));
        }
        R::Runtime::sleep(ROUND).await;
    }
}

/// Lets another member lead if this one, which leads, commits nothing because others refuse an entry of its log for its time. It is silent until
/// another leads. If no majority has the entry, one without it may lead, and it was never written; else it is committed with the next leader's first one.
async fn make_way<R: Environment>(core: Arc<Core<R>>) {
    let Some(index) = core.refused_for_its_time(core.positions().1) else { return };
    // Without this one they must be a majority.
    let can_elect = 2 * core.peers.present().len() > core.membership.voters();
    let what = match can_elect {
        true => "pausing heartbeats so that another node can be elected",
        false => "commits resume at that time, or when more members are reachable",
    };
    core.lifecycle.alarm(
        AlarmCode::FutureTimestamp,
        format!("entry {index} blocks commits because most clocks were ahead when it was written; {what}"),
    );
    if !can_elect {
        return;
    }
    let be_silent = |is_silent: bool| {
        core.abstain(Abstention::HeldUp, is_silent);
        core.raft.runtime_config().heartbeat(!is_silent);
    };
    be_silent(true);
    let another_leads = async {
        while core.router.leader().is_none_or(|leader| leader == core.me) {
            R::Runtime::sleep(core.timings.heartbeat).await;
        }
    };
    // After a timeout this node leads on, and tries again later.
    R::Runtime::timeout(SILENT_ELECTIONS * core.timings.election_max, another_leads).await.ok();
    be_silent(false);
}

/// Asks one member until the node is over: one that is slow holds up no question to another.
async fn ask<R: Environment>(core: Arc<Core<R>>, peer: NodeId) {
    while !core.lifecycle.is_over() {
        if !core.membership.others().contains(&peer) {
            core.peers.carriers.note_fault(peer, "it has left the ledger".to_owned());
            R::Runtime::sleep(ROUND).await;
            continue;
        }
        let asked = core.clock.now_ms();
        match core.account_of(peer, 0, ANSWER_MAX).await {
            Ok(account) => {
                let written = account.written_ago_ms.filter(|_| core.router.leader() == Some(peer));
                core.peers.carriers.note(peer, account, asked);
                if let Some(ago) = written {
                    core.peers
                        .carriers
                        .note_written(core.peers.clocks_heard_ms().min(asked.saturating_sub(ago)));
                }
            }
            Err(fault) => core.peers.carriers.note_fault(peer, fault),
        }
        R::Runtime::sleep(ROUND).await;
    }
}

/// Each member with those that carry the ledger as far as it reaches them: answers who may be missing.
fn dispensable(members: &[(NodeId, Vec<NodeId>)]) -> Vec<NodeId> {
    let majority = members.len() / 2 + 1;
    let goes_on_without = |gone: NodeId| {
        let able = members.iter().filter(|(node, reached)| {
            let left = reached.iter().filter(|other| **other != gone).count();
            *node != gone && reached.contains(node) && left >= majority
        });
        able.count() >= majority
    };
    members.iter().map(|(node, _)| *node).filter(|node| goes_on_without(*node)).collect()
}

impl<R: Environment> Core<R> {
    /// What this node answers when others ask over the connection that carries entries, by what they said of themselves.
    pub(crate) fn account(&self, others: &Accounts) -> Account {
        let leads = self.router.leader() == Some(self.me);
        let ago = self.clock.now_ms().saturating_sub(self.peers.carriers.written_at_ms());
        let carriers = self.carriers(others);
        let reached_by = |node: NodeId| match others.get(&node) {
            _ if node == self.me => carriers.clone(),
            other => other.map(|other| other.carriers.clone()).unwrap_or_default(),
        };
        let members = self.membership.now();
        let reached: Vec<_> = members.list().node_ids().map(|node| (node, reached_by(node))).collect();
        // A ledger that stands still would not go on without one either.
        let dispensable = if self.quorum_lost().is_some() { Vec::new() } else { dispensable(&reached) };
        let size = self.published.view().size.0;
        Account { carriers, dispensable, written_ago_ms: leads.then_some(ago), size }
    }

    /// What the other members say of themselves: when they were last asked, or asked now, if `rounds` are left. They ask each other in
    /// turn, with one round less. Questions that come while the others are being asked share the answers: else each would become as many as
    /// there are members, in each round again.
    pub(crate) async fn accounts(&self, rounds: u8) -> Accounts {
        let Some(left) = rounds.checked_sub(1) else {
            return self.peers.carriers.accounts(self.clock.now_ms());
        };
        let began_ms = self.clock.now_ms();
        let mut answers = self.peers.carriers.asked[usize::from(left)].lock().await;
        if answers.at_ms.is_some_and(|at_ms| at_ms >= began_ms) {
            return answers.accounts.clone();
        }
        let limit = PROMPT_ANSWER_MAX * u32::from(rounds);
        let ask = async |peer: &NodeId| Some((*peer, self.account_of(*peer, left, limit).await.ok()?));
        answers.accounts =
            join_all(self.membership.peers().iter().map(ask)).await.into_iter().flatten().collect();
        answers.at_ms = Some(self.clock.now_ms());
        answers.accounts.clone()
    }

    /// Asks a member what it says of itself, or why it does not answer.
    async fn account_of(&self, peer: NodeId, rounds: u8, limit: Duration) -> Result<Account, String> {
        let mut question = Kind::Account.message();
        question.push(rounds);
        let call = self.transport.call(peer, Lane::Bulk, question.into());
        let answer = R::Runtime::timeout(limit, call).await;
        let answer = answer.map_err(|_| format!("no response within {} ms", limit.as_millis()))?;
        Account::decode(&answer.map_err(|error| error.reason)?).map_err(|error| error.to_string())
    }

    /// Notes when a write would have got through, if this node leads and may write. Followers hear it from their leader. Before a
    /// ledger begins nobody leads, and a majority that answers is all that can be asked for.
    fn look(&self, progress: &mut Progress) {
        let now = self.clock.now_ms();
        let (last, committed) = self.positions();
        if last <= committed || committed != progress.committed {
            *progress = Progress { committed, at_ms: now };
        }
        if (self.router.leader() == Some(self.me) && self.holds_lease()) || last.is_none() {
            let answered =
                |peer: &NodeId| now.saturating_sub(as_ms(self.peers.carriers.silence(*peer, now).lasting));
            let reached = majority_ms(self.membership.peers().iter().map(answered).collect(), now);
            self.peers.carriers.note_written(reached.min(progress.at_ms).min(self.peers.clocks_heard_ms()));
        }
    }

    /// Whether a majority has answered this node, which leads, within its lease. Where answers always take longer, its heartbeats still
    /// keep the others from an election.
    fn holds_lease(&self) -> bool {
        // Cloned at once: a watch that is held blocks openraft's core.
        let metrics = self.raft.metrics().borrow_watched().clone();
        let lease = self.timings.election_max;
        self.membership.peers().is_empty()
            || metrics.last_quorum_acked.is_some_and(|acked| acked.elapsed() < lease)
    }

    /// The last entry of the log, and the last that is known to be committed.
    fn positions(&self) -> (Option<u64>, Option<u64>) {
        // Cloned at once: a watch that is held blocks openraft's core.
        let metrics = self.raft.metrics().borrow_watched().clone();
        (metrics.last_log_index, metrics.local_committed.map(|log_id| log_id.index))
    }

    /// That nothing that is written through this member reaches a majority, if it is so.
    pub(crate) fn quorum_lost(&self) -> Option<QuorumLost> {
        let lasting = self.clock.now_ms().saturating_sub(self.peers.carriers.written_at_ms());
        let lasting = Duration::from_millis(lasting);
        let missing =
            || self.peers.silences().into_iter().filter(|silence| silence.lasting > MISSING).collect();
        let leader = self.router.leader();
        (lasting > SILENCE_MAX).then(|| QuorumLost { lasting, missing: missing(), leader })
    }

    /// That nobody calls this member though others answer it, or not the one that leads, and what to do.
    pub(crate) fn unreached(&self) -> Option<String> {
        const REMEDY: &str = "open its peer port, or correct its address on the other members";
        let answering = self.peers.answering();
        if self.peers.is_shut() {
            let shortest =
                self.membership.peers().iter().filter_map(|peer| self.peers.uncalled_by(*peer)).min()?;
            let answering: Vec<String> = answering.iter().map(ToString::to_string).collect();
            return Some(format!(
                "no member has reached this member for {} s, although it reaches nodes {}: {REMEDY}",
                shortest.as_secs(),
                answering.join(", ")
            ));
        }
        let leader = self.router.leader().filter(|leader| answering.contains(leader))?;
        // The others' last calls may have come a moment later.
        let lasting =
            self.peers.uncalled_by(leader).filter(|lasting| *lasting > SILENCE_MAX + MOMENT)?.as_secs();
        Some(format!(
            "the leader, node {leader}, responds but has not reached this member for {lasting} s, so \
             replication is stalled; {REMEDY}"
        ))
    }

    /// Leaves that this member still lacks of those that the leader had some time ago, where it lacks many: one that was frozen, or has a slow
    /// line, does not know what is committed before it arrives.
    pub(crate) fn lacks(&self) -> Option<u64> {
        let leader = self.router.leader().filter(|leader| *leader != self.me)?;
        let lacks = self.peers.carriers.size_before(leader)?.saturating_sub(self.published.view().size.0);
        (lacks > LACKS_MAX).then_some(lacks)
    }

    /// Whether this member knows what it lacks: one that was paused believes for a moment that it has everything.
    fn knows_size(&self) -> bool {
        let leader = self.router.leader().filter(|leader| *leader != self.me);
        leader.is_none_or(|leader| self.peers.carriers.size_before(leader).is_some())
    }

    /// Whether this member carries the ledger: it runs, signs, has the right time and room on its disk, and has applied all but the
    /// newest entries. Only then can another one do without its own.
    pub(crate) fn carries(&self) -> bool {
        let committed = self.positions().1.map_or(0, |index| index + 1);
        let view = self.published.view();
        let behind = committed.saturating_sub(view.log_index.map_or(0, |index| index.0 + 1));
        let signs = self.lifecycle.may_sign() && !view.files.is_damaged();
        self.lifecycle.is_running()
            && !self.lifecycle.is_leaving()
            && signs
            && behind <= BEHIND_MAX
            && self.knows_size()
            && self.lacks().is_none()
            && self.unsynced_ms().is_none()
            && self.report().room_bytes > 0
    }

    /// The members without which the ledger goes on, as far as this one or any that it reaches can tell, ascending: one that is cut off from
    /// some knows less than the others.
    pub(crate) fn dispensable(&self, others: &Accounts) -> Vec<NodeId> {
        let own = self.account(others).dispensable;
        let known: BTreeSet<NodeId> =
            others.values().flat_map(|other| &other.dispensable).copied().chain(own).collect();
        known.into_iter().collect()
    }

    /// Whether a member is near enough to lead it or follow it: its answer to an entry comes within the lease, also when the entry had to
    /// wait for the answers to two others.
    fn is_near(&self, peer: NodeId) -> bool {
        self.peers.clocks.round_trip(peer).is_none_or(|taken| 3 * taken < self.timings.election_max)
    }

    /// The members that carry the ledger, ascending: this one, and those that say so and are near enough.
    pub(crate) fn carriers(&self, others: &Accounts) -> Vec<NodeId> {
        let peers = self.membership.peers();
        let is_carrier = |(peer, other): &(&NodeId, &Account)| {
            peers.contains(peer) && other.carriers.contains(peer) && self.is_near(**peer)
        };
        let others = others.iter().filter(is_carrier).map(|(peer, _)| *peer);
        let mut carriers: Vec<NodeId> = others.chain(self.carries().then_some(self.me)).collect();
        carriers.sort_unstable();
        carriers
    }
}

impl fmt::Display for QuorumLost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let lasting = self.lasting.as_secs();
        let missing: Vec<NodeId> = self.missing.iter().map(|silence| silence.node).collect();
        match (self.leader, &missing[..]) {
            (None, []) => write!(f, "no majority for {lasting} s, there is no leader")?,
            (Some(leader), []) => {
                write!(f, "no majority for {lasting} s, node {leader} leads but cannot commit")?;
            }
            // The others may well go on.
            (Some(leader), [only]) if leader == *only => {
                write!(f, "the leader, node {leader}, has not responded to this member for {lasting} s")?;
            }
            (_, missing) => {
                let missing: Vec<String> = missing.iter().map(ToString::to_string).collect();
                write!(f, "no majority for {lasting} s, nodes {} do not respond", missing.join(", "))?;
            }
        }
        f.write_str(": writes through this member fail, and reads of the latest state may fail")?;
        let mut faults = self.missing.iter().filter(|silence| !silence.fault.is_empty());
        faults.try_for_each(|silence| write!(f, "; node {}: {}", silence.node, silence.fault))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_majority_was_heard_when_enough_others_had_been() {
        let cases: [(&[u64], u64); 7] = [
            (&[], 99),
            (&[10], 10),
            (&[0, 98], 98),
            (&[0, 20], 20),
            (&[0, 20, 98], 20),
            (&[0, 20, 97, 98], 97),
            (&[0, 40, 20, 30], 30),
        ];
        for (heard, expected) in cases {
            assert_eq!(majority_ms(heard.to_vec(), 99), expected, "{heard:?}");
        }
    }

    #[test]
    fn a_member_is_dispensable_when_those_that_are_left_reach_each_other() {
        let may_go = |reached: &[&[u64]]| -> Vec<u64> {
            let reached = reached.iter().map(|nodes| nodes.iter().copied().map(NodeId).collect());
            dispensable(&(1..).map(NodeId).zip(reached).collect::<Vec<_>>())
                .iter()
                .map(|node| node.0)
                .collect()
        };
        let all: &[u64] = &[1, 2, 3];
        assert_eq!(may_go(&[all, all, all]), [1, 2, 3]);
        assert_eq!(may_go(&[all, all, &[]]), [3], "3 is down, or has not said anything");
        assert_eq!(may_go(&[&[1, 2], all, &[2, 3]]), [1, 3], "1 and 3 do not reach each other");
        assert_eq!(may_go(&[&[1, 2], &[1, 2], all]), [3], "nobody reaches 3");
        assert_eq!(may_go(&[&[1, 2], &[1, 2], &[1, 2]]), [3], "3 does not carry the ledger");
        assert_eq!(may_go(&[&[1, 2], &[1, 2]]), [0; 0]);
        assert_eq!(may_go(&[&[1]]), [0; 0]);
        let four: &[u64] = &[1, 2, 3, 4];
        assert_eq!(may_go(&[four, four, four, four, &[5]]), [1, 2, 3, 4, 5]);
    }

    #[test]
    fn who_is_missing_is_named_and_else_who_leads() {
        let silence =
            |node, fault: &str| Silence { node: NodeId(node), lasting: MISSING, fault: fault.to_owned() };
        let told = |missing, leader: Option<u64>| {
            QuorumLost { lasting: Duration::from_secs(12), missing, leader: leader.map(NodeId) }.to_string()
        };
        let both = told(vec![silence(1, "refused"), silence(3, "")], Some(2));
        assert!(
            both.contains("for 12 s, nodes 1, 3 do not respond") && both.ends_with("; node 1: refused"),
            "{both}"
        );
        assert!(told(vec![], Some(2)).contains("node 2 leads but cannot commit"));
        assert!(told(vec![silence(2, "")], Some(2)).starts_with("the leader, node 2, has not responded"));
        assert!(told(vec![], None).contains("there is no leader"));
    }
}
