//! An access that is allowed at a settled instant keeps its verdict, whatever the check did not see.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::future::{join, join_all};
use harness::network::{Links, Message, Transit};
use muniment_core::v1::record::Body;
use muniment_core::{Flag, LedgerId, NodeId, UnixMillis, Verdict, v1 as records};
use muniment_proto::v1;
use muniment_proto::v1::check_access_request::Access;
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};
use tonic::Status;

use crate::cluster::{Cluster, Ledger, now};
use crate::scans::grant_records;
use crate::synthetic::{of, serial, submit};

/// How old a settled instant may be.
const LAG_MS: u64 = 1_000;
const GRANT: Option<records::Leaf> = Some(records::Leaf { index: 1 });
/// The actor of a record that [`HoldingLinks`] do not replicate.
const HELD_ACTOR: &str = "system:held-back";
/// The kind of the peer message with entries.
const APPEND: u8 = 1;

/// Keeps one entry from being committed, while heartbeats and reads go on.
#[derive(Default)]
struct HoldingLinks {
    held: Notify,
    is_released: AtomicBool,
}

impl Links for HoldingLinks {
    fn transit(&self, _: NodeId, _: NodeId, message: Message<'_>) -> Transit {
        if let Message::Request([APPEND, entries @ ..]) = message
            && String::from_utf8_lossy(entries).contains(HELD_ACTOR)
            && !self.is_released.load(Ordering::SeqCst)
        {
            self.held.notify_one();
            return Transit::Lost;
        }
        Transit::After(Duration::ZERO)
    }
}

/// The provider's gateway, with a connection to each member.
struct Gateway {
    ledger_id: LedgerId,
    members: Vec<Ledger>,
    terms: records::AuthorisationGranted,
}

impl Gateway {
    async fn with_grant(cluster: &Cluster, begins_in_ms: u64) -> Self {
        let ledger_id = cluster.ledger_id();
        let members = join_all((1..=3).map(|member| cluster.client(1, member))).await;
        let [entry, grant] = grant_records(&ledger_id);
        let Some(Body::AuthorisationGranted(terms)) = grant.body else { panic!("not a grant") };
        let mut gateway = Self { ledger_id, members, terms };
        gateway.record(&entry).await;

        gateway.terms.valid = Some(records::Period { from_ms: now().0 + begins_in_ms, to_ms: 0 });
        gateway.decide(Body::AuthorisationGranted(gateway.terms.clone())).await;
        gateway
    }

    async fn record(&self, record: &records::Record) -> Verdict {
        let request = submit(record);
        let mut member = self.members[0].clone();

        // A held record may time out.
        let mut result = member.submit(request.clone()).await;
        if result.is_err() {
            result = member.submit(request).await;
        }

        let submitted = result.expect("it is appended").into_inner().submitted.expect("a leaf");
        Verdict(submitted.verdict.expect("a verdict").bits)
    }

    async fn decide(&self, body: Body) {
        self.record(&of(&self.ledger_id, 1, body)).await;
    }

    fn access(&self) -> records::AccessExecuted {
        records::AccessExecuted {
            side: records::Side::Provider.into(),
            exchange: format!("exchange-{}", serial()),
            authorisation: GRANT,
            provider: self.terms.grantor.clone(),
            consumer: self.terms.grantee.clone(),
            data_set: self.terms.data_sets[0].clone(),
            rows: 1,
            ..Default::default()
        }
    }

    async fn check(&self, member: usize) -> Result<v1::CheckAccessResponse, Status> {
        let access = Some(Access::AccessExecuted(self.access()));
        let request = v1::CheckAccessRequest { access, settle: true, ..Default::default() };

        let earliest_ms = now().0 - LAG_MS;
        let checked = self.members[member].clone().check_access(request).await?.into_inner();
        assert!((earliest_ms..=now().0).contains(&checked.judged_at_ms), "not recent: {checked:?}");
        Ok(checked)
    }

    async fn assert_recorded_without_flags(&self, checked: &v1::CheckAccessResponse) {
        let mut record = of(&self.ledger_id, 1, Body::AccessExecuted(self.access()));
        record.occurred_at = Some(records::Time::at(UnixMillis(checked.judged_at_ms)));

        assert_eq!(self.record(&record).await, Verdict::NONE, "{checked:?}");
        assert!(checked.settled && verdict(checked) == Verdict::NONE, "{checked:?}");
    }
}

fn verdict(checked: &v1::CheckAccessResponse) -> Verdict {
    Verdict(checked.verdict.as_ref().expect("a verdict").bits)
}

async fn wait_until_idle(cluster: &Cluster) {
    let ledger_time = || cluster.node(1).view().expect("it runs").state.head().accepted_at;
    while now().0 <= ledger_time().0 + LAG_MS {
        sleep(Duration::from_millis(50)).await;
    }
}

/// Checks at every member while a revocation is accepted but not committed, and records what was allowed.
async fn check_during_held_revocation(grant_begins_in_ms: u64) {
    let links = Arc::new(HoldingLinks::default());
    let cluster = Cluster::with_links(Arc::<HoldingLinks>::clone(&links)).await;
    let gateway = Gateway::with_grant(&cluster, grant_begins_in_ms).await;
    // Settle a time after the grant, so that the next checks need no commit.
    gateway.check(0).await.expect("a verdict");

    let revoked =
        records::AuthorisationRevoked { authorisation: GRANT, effective_ms: 1, ..Default::default() };
    let mut revocation = of(&gateway.ledger_id, 1, Body::AuthorisationRevoked(revoked));
    revocation.actor = Some(records::Actor { system: HELD_ACTOR.to_owned(), ..Default::default() });

    let check_until_denied = async |member| {
        let mut last_allowed = None;
        loop {
            let was_released = links.is_released.load(Ordering::SeqCst);
            match gateway.check(member).await {
                Ok(checked) if verdict(&checked) == Verdict::NONE => last_allowed = Some(checked),
                Ok(_) if was_released => return last_allowed,
                _ => {}
            }
        }
    };
    // Once the settled instant is too old, checks wait for the commit. A longer delay changes nothing.
    let release = async {
        sleep(Duration::from_millis(2 * LAG_MS)).await;
        links.is_released.store(true, Ordering::SeqCst);
    };
    let checks = async {
        links.held.notified().await;
        join(join_all((0..3).map(&check_until_denied)), release).await.0
    };
    let both = Box::pin(join(gateway.record(&revocation), checks));
    let (_, allowed) = timeout(Duration::from_secs(120), both).await.expect("the revocation applies");

    for checked in allowed.iter().flatten() {
        gateway.assert_recorded_without_flags(checked).await;
    }
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_revocation_whose_commit_is_delayed_flags_no_allowed_access() {
    check_during_held_revocation(0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_revocation_just_before_its_grant_begins_flags_no_allowed_access() {
    check_during_held_revocation(LAG_MS / 2).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_idle_ledger_settles_a_recent_time_without_a_leaf() {
    let cluster = Cluster::start().await;
    let gateway = Gateway::with_grant(&cluster, 0).await;

    for member in 0..3 {
        wait_until_idle(&cluster).await;
        let size = cluster.node(1).read_index().await.expect("a majority").size;
        let checked = gateway.check(member).await.expect("a verdict");

        let view = cluster.node(1).read_index().await.expect("a majority");
        assert_eq!(view.size, size);
        assert!(checked.judged_at_ms < view.state.head().accepted_at.0);
        gateway.assert_recorded_without_flags(&checked).await;
    }
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_access_right_after_its_grant_is_allowed_and_counts_against_a_first_quota() {
    let cluster = Cluster::start().await;
    let gateway = Gateway::with_grant(&cluster, 0).await;
    gateway.assert_recorded_without_flags(&gateway.check(1).await.expect("a verdict")).await;

    let terms = Some(records::AuthorisationGranted { quota_rows: 1, ..gateway.terms.clone() });
    let amended = records::AuthorisationAmended {
        authorisation: GRANT,
        terms,
        effective_ms: now().0,
        ..Default::default()
    };
    gateway.decide(Body::AuthorisationAmended(amended)).await;
    gateway.assert_recorded_without_flags(&gateway.check(2).await.expect("a verdict")).await;

    let beyond_quota = gateway.check(0).await.expect("a verdict");
    assert_eq!(verdict(&beyond_quota), Verdict::NONE.with(Flag::A09));
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stale_check_without_a_majority_names_the_last_settled_instant() {
    let mut cluster = Cluster::start().await;
    let gateway = Gateway::with_grant(&cluster, 0).await;
    gateway.check(0).await.expect("a verdict");
    cluster.stop_member(2).await;
    cluster.stop_member(3).await;
    wait_until_idle(&cluster).await;

    let access = Some(Access::AccessExecuted(gateway.access()));
    let stale_ok = Some(v1::StaleOk::default());
    let request = v1::CheckAccessRequest { access, stale_ok, settle: true, ..Default::default() };
    let checked = gateway.members[0].clone().check_access(request).await.expect("a verdict").into_inner();

    let ledger_time = cluster.node(1).view().expect("it runs").state.head().accepted_at;
    assert_eq!((verdict(&checked), checked.settled), (Verdict::NONE, false));
    assert_eq!(checked.last_settled_ms, Some(ledger_time.0 - 1));
    cluster.stop().await;
}
