//! Ledgers of 15 to 32 members, in virtual time.

#![expect(clippy::print_stdout, reason = "the figures are part of the result")]

use std::sync::Arc;
use std::time::Duration;

use harness::ledger::submission;
use harness::random::Random;
use harness::swarm::bounded::bounded_by;
use harness::swarm::cluster::{SimCluster, SimHandle};
use harness::swarm::machine::{now, sleep};
use harness::swarm::setup::Setup;
use muniment_core::invitation::{Invitation, MembershipDocument};
use muniment_core::record::{self, NewRecord};
use muniment_core::roster::Standing;
use muniment_core::trust::TrustFile;
use muniment_core::v1::record::Body;
use muniment_core::v1::{MemberCapabilities, MemberRemoved, Record, RuleSetAdopted, Time};
use muniment_core::verify::verify;
use muniment_core::{Blind, BureauNumber, LeafIndex, NodeId, RequestId, RulesVersion, TreeSize};
use muniment_raft::{Submission, Timings, Wait};
use muniment_state_machine::Outcome;

/// In virtual time.
const TIMEOUT: Duration = Duration::from_secs(60);
const ELECTIONS: u64 = 6;

struct Province {
    cluster: Arc<SimCluster>,
    serial: u64,
}

impl Province {
    async fn found(setup: Setup) -> Self {
        let cluster = SimCluster::new(setup, &Random::new(1));
        assert!(cluster.bootstrap().await, "the ledger begins");

        let province = Self { cluster, serial: 0 };
        province.settle().await;
        province
    }

    fn node(&self, node: NodeId) -> SimHandle {
        self.cluster.handle(node).expect("it is on")
    }

    fn members(&self) -> Vec<NodeId> {
        self.cluster.roster().members().node_ids().collect()
    }

    async fn until(&self, what: &str, holds: impl Fn() -> bool) {
        let deadline = now() + TIMEOUT;
        while !holds() {
            assert!(now() < deadline, "{what}: {:?}", self.node(self.members()[0]).node_reports());
            sleep(Duration::from_millis(50)).await;
            self.cluster.observe();
        }
    }

    /// Waits until no change is under way, and every member sees all as healthy.
    async fn settle(&self) {
        let is_settled = |node: &NodeId| {
            let mut reports = self.node(*node).node_reports();
            reports.retain(|report| report.state != Standing::Invited);
            reports.iter().all(|report| report.is_healthy && report.waits_for.is_none())
        };
        self.until("all are healthy", || self.members().iter().all(is_settled)).await;
    }

    /// Submits a body at a node, without asking it for its objection. Returns the rules' refusal.
    async fn submit(&mut self, node: NodeId, body: &Body) -> Result<(), String> {
        self.serial += 1;
        let at = self.cluster.machine(node).wall_clock();
        let record = Record {
            schema_version: record::SCHEMA_VERSION,
            ledger_id: self.cluster.bureaus.founding.ledger_id().0.to_vec(),
            submitter: self.cluster.bureaus.bureau_of(node).0,
            occurred_at: Some(Time::at(at)),
            body: Some(body.clone()),
            ..Record::default()
        };

        let mut random = [0; 10];
        random[2..].copy_from_slice(&self.serial.to_be_bytes());
        let records =
            vec![NewRecord { blind: Blind([1; 16]), bytes: record::encode(&record).unwrap().into() }];
        let submission =
            Submission { request_id: RequestId::new(at, random), records, wait: Wait::Committed };

        match self.node(node).submit_local(submission).await.unwrap().outcomes.remove(0) {
            Outcome::Rejected(rejection) => Err(rejection.to_string()),
            _ => Ok(()),
        }
    }

    async fn adopt(&mut self, body: &Body) -> Result<(), String> {
        let majority = self.cluster.roster().members().majority();
        for node in self.members().into_iter().take(majority) {
            self.submit(node, body).await?;
        }
        Ok(())
    }

    fn draft(&self, bureau: u32) -> Invitation {
        let bureau = BureauNumber(bureau);
        let replaces = self.cluster.roster().members().by_number(bureau).map(|member| member.node_id);
        self.cluster.bureaus.draft(bureau, replaces, false)
    }

    /// Starts invited nodes, and waits until they are members.
    async fn admit(&self, invitations: &[Invitation]) {
        for invitation in invitations {
            invitation.replaces().into_iter().for_each(|old| self.cluster.let_leave(old));
            self.cluster.add(invitation).await;
        }
        for invitation in invitations {
            self.until("it is a member", || self.members().contains(&invitation.node().node_id)).await;
        }
        self.settle().await;
    }

    async fn invite(&mut self, bureau: u32) -> Invitation {
        let invitation = self.draft(bureau);
        self.adopt(&proposal(&invitation)).await.unwrap();
        invitation
    }

    /// Writes a record, and waits until that node has cosigned it. Returns the tree's size.
    async fn write(&mut self, node: NodeId) -> TreeSize {
        self.serial += 1;
        let (bureau, at) = (self.cluster.bureaus.bureau_of(node).0, self.cluster.machine(node).wall_clock());
        let one = submission(
            &self.cluster.bureaus.founding.ledger_id(),
            bureau,
            self.serial,
            1,
            at,
            Wait::Cosigned,
        );

        let size = self.node(node).submit_local(one).await.unwrap().size;
        self.node(node).wait_cosigned(size).await.unwrap();
        size
    }

    /// Cuts the leader's power, and returns how many Raft terms it takes until another leads.
    async fn terms_of_election(&self) -> u64 {
        let (old, old_term) = self.cluster.leaders()[0];
        self.cluster.cut_power(old);
        self.until("another leads", || !self.cluster.leaders().is_empty()).await;
        let (_, new_term) = self.cluster.leaders()[0];

        self.cluster.start(old).await;
        self.settle().await;
        new_term - old_term
    }
}

fn proposal(invitation: &Invitation) -> Body {
    MembershipDocument::Invitation(invitation.to_string().as_bytes()).to_body()
}

fn simulate<F: Future<Output = ()> + 'static>(scenario: fn() -> F) {
    let ended = bounded_by(Duration::from_mins(15), 1, scenario);
    assert_eq!((ended.panics, ended.result), (Vec::new(), Ok(())));
}

#[test]
fn a_ledger_reaches_32_members_replaces_one_and_refuses_the_33rd() {
    simulate(|| async {
        let distant =
            Setup { network_delay: Duration::from_millis(15), timings: Timings::wan(), ..Setup::honest(16) };
        let mut province = Province::found(distant).await;

        let mut invitations = Vec::new();
        for bureau in 17..=32 {
            invitations.push(province.invite(bureau).await);
        }
        province.admit(&invitations).await;

        let replacement = province.invite(5).await;
        province.admit(&[replacement]).await;

        let refusal = province.adopt(&proposal(&province.draft(33))).await.unwrap_err();
        assert!(refusal.contains("rules version 6 allows 32 members"), "{refusal}");

        let mut terms = Vec::new();
        for _ in 0..ELECTIONS {
            terms.push(province.terms_of_election().await);
        }
        println!("Raft terms per election, with 32 members and a round trip of 30 ms: {terms:?}");

        let last = NodeId(32);
        let leaf = LeafIndex(province.write(last).await.0 - 1);
        let receipt = province.node(last).receipt(leaf).await.unwrap().text;
        let trust = TrustFile::of_founding(&province.cluster.bureaus.founding);
        let signers = verify(&receipt, &trust).proven.expect("it verifies").members;
        assert_eq!((signers.epoch, signers.members.len(), signers.q), (17, 32, 22));
        province.cluster.stop().await;
    });
}

#[test]
fn a_surplus_invitation_delays_no_replacement_and_must_go_before_the_limit_rises() {
    simulate(|| async {
        let first_rules = RulesVersion::FOLLOW_UP;
        let mut province = Province::found(Setup { first_rules, ..Setup::honest(15) }).await;
        let hefei = province.node(NodeId(1));

        // Members of release 0.4.0 do not object to the second.
        let (sixteenth, surplus) = (province.invite(16).await, province.draft(17));
        let objection = hefei.objection(&proposal(&surplus)).unwrap();
        assert!(objection.contains("the last places are for bureau-16"), "{objection}");
        province.adopt(&proposal(&surplus)).await.unwrap();

        province.admit(&[sixteenth]).await;
        province.cluster.add(&surplus).await;
        let is_ready = || hefei.node_reports().last().is_some_and(|report| report.is_healthy);
        province.until("the surplus node has caught up", is_ready).await;

        let replacement = province.invite(9).await;
        province.admit(&[replacement]).await;
        let waits_for = hefei.node_reports().into_iter().find_map(|report| report.waits_for).unwrap();
        assert!(waits_for.contains("the list is full"), "{waits_for}");

        let refusal = province.adopt(&proposal(&province.draft(18))).await.unwrap_err();
        assert!(refusal.contains("rules version 4 allows 16 members"), "{refusal}");

        for node in province.members() {
            let capabilities = MemberCapabilities { node_id: node.0, rules_max: 5, build: String::new() };
            province.submit(node, &Body::MemberCapabilities(capabilities)).await.unwrap();
        }
        let adoption = Body::RuleSetAdopted(RuleSetAdopted { rules: 5 });
        assert!(hefei.objection(&adoption).unwrap().contains("bureau-17"));

        let node_id = surplus.node().node_id;
        province.cluster.destroy(node_id);
        let cancellation = MemberRemoved { bureau: 17, node_id: node_id.0, reason: String::new() };
        province.adopt(&Body::MemberRemoved(cancellation)).await.unwrap();
        province.until("the objection ends", || hefei.objection(&adoption).is_none()).await;

        province.adopt(&adoption).await.unwrap();
        let seventeenth = province.invite(18).await;
        province.admit(&[seventeenth]).await;
        assert_eq!(province.members().len(), 17);
        province.cluster.stop().await;
    });
}

#[test]
fn a_lone_receipt_costs_16_members_little_traffic() {
    simulate(|| async {
        let mut province = Province::found(Setup::honest(16)).await;
        let links = Arc::clone(&province.cluster.links);
        let window = Duration::from_secs(2);
        province.write(NodeId(2)).await;
        sleep(window).await;

        let before = links.sent_bytes();
        sleep(window).await;
        let idle = links.sent_bytes() - before;

        let (before, began) = (links.sent_bytes(), now());
        province.write(NodeId(2)).await;
        sleep(window - (now() - began)).await;
        let cost = links.sent_bytes() - before - idle;

        println!("a lone receipt at 16 members: {cost} bytes, beside {idle} of an idle ledger in {window:?}");
        assert!((50_000..200_000).contains(&cost), "{cost}");
        province.cluster.stop().await;
    });
}

#[test]
fn a_member_that_missed_all_signatures_gets_the_checkpoint() {
    simulate(|| async {
        let mut province = Province::found(Setup::honest(16)).await;
        province.cluster.links.change(|faults| faults.misses_signatures = Some(NodeId(7)));

        for _ in 0..3 {
            let began = now();
            province.write(NodeId(7)).await;
            assert!(now() - began < Duration::from_secs(1), "{:?}", now() - began);
        }

        assert!(province.cluster.links.lost() >= 3 * 15);
        province.cluster.stop().await;
    });
}
