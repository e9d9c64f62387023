//! Simulates the bureaus' administrators, who add, remove and replace members while faults are injected.

use std::sync::Arc;
use std::time::Duration;

use muniment_core::invitation::{Invitation, MembershipDocument};
use muniment_core::members::MemberList;
use muniment_core::roster::{Roster, Standing};
use muniment_core::v1::record::Body;
use muniment_core::v1::{MemberRemoved, Record, Time};
use muniment_core::{BureauNumber, NodeId, record};
use muniment_raft::Wait;
use muniment_state_machine::state::entities::Node;
use tokio::sync::RwLock;

use crate::ledger::CITIES;
use crate::random::Random;
use crate::swarm::history::Event;
use crate::swarm::machine::{now, sleep};
use crate::swarm::workload::{SendMode, Sender, make};

/// How long after the last fault a change may take.
const FINISHED_WITHIN: Duration = Duration::from_secs(40);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A membership change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Change {
    /// A bureau joins, for the first time or again.
    Join,
    /// A node is invited and never starts, and its invitation is cancelled.
    Cancel,
    /// A member other than the leader leaves.
    Remove,
    /// The leader leaves.
    RemoveLeader,
    /// A running member is replaced by a node with new keys.
    Replace,
    /// A member is destroyed, and replaced by a node with new keys.
    ReplaceLost,
    /// A member is destroyed, and replaced by a node with the same keys.
    ReplaceWithSameKeys,
}

impl Change {
    /// Every kind.
    pub const ALL: [Self; 7] = [
        Self::Join,
        Self::Cancel,
        Self::Remove,
        Self::RemoveLeader,
        Self::Replace,
        Self::ReplaceLost,
        Self::ReplaceWithSameKeys,
    ];
}

/// Makes one membership change after another, and keeps between three and six members.
pub struct Administrators {
    /// Sends the proposals.
    pub sender: Sender,
    /// The source of random choices.
    pub random: Random,
    /// The lock shared with [`crate::swarm::nemesis::Nemesis::fault_lock`].
    pub fault_lock: Arc<RwLock<bool>>,
    /// When the faults end. No change begins later.
    pub end: Duration,
}

impl Administrators {
    /// Runs until `end`. A change that does not finish is recorded as a stopped node.
    pub async fn run(mut self) {
        while now() < self.end {
            sleep(Duration::from_millis(self.random.within(0..600))).await;
            let Some(change) = self.random.pick(&Change::ALL).copied() else { return };
            if let Err(what) = self.carry_out(change).await {
                let reason = format!("{change:?} waits for ever until {what}");
                return self.sender.cluster.note(Event::Stopped { node: NodeId(0), reason });
            }
        }
    }

    async fn carry_out(&mut self, change: Change) -> Result<(), String> {
        let cluster = Arc::clone(&self.sender.cluster);
        let list = cluster.roster().members().clone();
        let Some(member) = self.random.pick(&list.members) else { return Ok(()) };
        let mut outsiders = (1..=CITIES).map(BureauNumber).filter(|it| list.by_number(*it).is_none());
        let leader = cluster.leaders().pop().and_then(|(node, _)| list.by_node_id(node));
        match (change, outsiders.next(), leader) {
            (Change::Join, Some(bureau), _) if list.members.len() < 6 => {
                let invitation = self.invite(&list, bureau, false).await?;
                self.admit(&invitation).await?;
            }
            (Change::Cancel, Some(bureau), _) => {
                let node = self.invite(&list, bureau, false).await?.node().node_id;
                let is_cancelled = |it: Option<&Node>| it.is_some_and(|it| it.removed);
                self.decide(removal(bureau, node), node, is_cancelled).await?;
            }
            (Change::Remove, _, _) if list.members.len() > 3 && Some(member) != leader => {
                self.remove(member.number, member.node_id).await?;
            }
            (Change::RemoveLeader, _, Some(leader)) if list.members.len() > 3 => {
                self.remove(leader.number, leader.node_id).await?;
            }
            (Change::Replace, _, _) => {
                let invitation = self.invite(&list, member.number, false).await?;
                cluster.let_leave(member.node_id);
                self.admit(&invitation).await?;
                self.wait_until_gone(member.node_id).await?;
            }
            (Change::ReplaceLost | Change::ReplaceWithSameKeys, _, _) => {
                // No second member may lose its disk or log meanwhile: it would wait for the destroyed one.
                let fault_lock = Arc::clone(&self.fault_lock);
                let _shared = fault_lock.read().await;
                if cluster.is_recovering() {
                    return Ok(());
                }
                cluster.destroy(member.node_id);
                cluster.confirm_disks(true);
                let keeps_keys = change == Change::ReplaceWithSameKeys;
                let invitation = self.invite(&list, member.number, keeps_keys).await?;
                self.admit(&invitation).await?;
                cluster.confirm_disks(false);
            }
            _ => return Ok(()),
        }
        cluster.note(Event::Changed(change));
        Ok(())
    }

    async fn invite(
        &mut self,
        list: &MemberList,
        bureau: BureauNumber,
        keeps_keys: bool,
    ) -> Result<Invitation, String> {
        let replaces = list.by_number(bureau).map(|member| member.node_id);
        let invitation = self.sender.cluster.bureaus.draft(bureau, replaces, keeps_keys);
        let body = MembershipDocument::Invitation(invitation.to_string().as_bytes()).to_body();
        self.decide(body, invitation.node().node_id, |node| node.is_some()).await?;
        Ok(invitation)
    }

    /// Starts an invited node, and waits until it is a member whose bureau can write.
    async fn admit(&mut self, invitation: &Invitation) -> Result<(), String> {
        let (cluster, node) = (Arc::clone(&self.sender.cluster), invitation.node().node_id);
        cluster.add(invitation).await;
        let is_member = |roster: &Roster| {
            roster.standing(node) == Some(Standing::Member) && roster.completed() == roster.epoch()
        };
        while !is_member(&cluster.roster()) {
            self.pause(&format!("node {node} is a member")).await?;
        }
        cluster.bureaus.note_member(node);
        let first = self.sender.make_one(node, &mut self.random);
        self.sender.send(first, node, SendMode::Local, Wait::Committed).await;
        Ok(())
    }

    async fn remove(&mut self, bureau: BureauNumber, node: NodeId) -> Result<(), String> {
        self.sender.cluster.let_leave(node);
        self.decide(removal(bureau, node), node, |it| it.is_some_and(|it| it.removed)).await?;
        self.wait_until_gone(node).await
    }

    async fn wait_until_gone(&self, node: NodeId) -> Result<(), String> {
        let cluster = &self.sender.cluster;
        while cluster.nodes().contains(&node) || cluster.roster().standing(node) != Some(Standing::Removed) {
            self.pause(&format!("node {node} exits")).await?;
        }
        Ok(())
    }

    /// Has members propose or approve a record, until some node's state shows its effect on `subject`.
    async fn decide(
        &mut self,
        body: Body,
        subject: NodeId,
        is_in_effect: impl Fn(Option<&Node>) -> bool,
    ) -> Result<(), String> {
        let cluster = Arc::clone(&self.sender.cluster);
        loop {
            let nodes = cluster.nodes();
            let mut views = nodes.iter().filter_map(|node| cluster.handle(*node)?.view().ok());
            if views.any(|view| is_in_effect(view.state.get::<Node>(&subject))) {
                return Ok(());
            }
            // The gRPC service makes the same check before it submits a record.
            let agrees =
                |node: &NodeId| cluster.handle(*node).is_some_and(|it| it.objection(&body).is_none());
            if let Some(via) = self.random.pick(&nodes).copied().filter(agrees) {
                let bureau = cluster.bureaus.bureau_of(via);
                let record = Record {
                    schema_version: record::SCHEMA_VERSION,
                    ledger_id: cluster.bureaus.founding.ledger_id().0.to_vec(),
                    submitter: bureau.0,
                    occurred_at: Some(Time::at(cluster.machine(via).wall_clock())),
                    body: Some(body.clone()),
                    ..Record::default()
                };
                let id = make(&self.sender, &mut self.random, bureau, vec![record]);
                self.sender.send(id, via, SendMode::Local, Wait::Committed).await;
            }
            self.pause(&format!("the decision about node {subject} is in effect")).await?;
        }
    }

    async fn pause(&self, until: &str) -> Result<(), String> {
        sleep(POLL_INTERVAL).await;
        self.sender.cluster.observe();
        if now() < self.end + FINISHED_WITHIN {
            return Ok(());
        }
        let cluster = &self.sender.cluster;
        let reports =
            cluster.leaders().pop().and_then(|(node, _)| Some(cluster.handle(node)?.node_reports()));
        Err(format!("{until}; the leader reports {reports:?}"))
    }
}

fn removal(bureau: BureauNumber, node: NodeId) -> Body {
    Body::MemberRemoved(MemberRemoved { bureau: bureau.0, node_id: node.0, reason: String::new() })
}
