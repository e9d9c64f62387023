//! Members that reach each other through the test's proxies. Each way between two members has one connection for clocks and
//! signatures, and one for Raft and forwarded writes; a firewall, or a certificate that expired, may end one and leave the other.

use std::sync::PoisonError;
use std::sync::atomic::Ordering;
use std::time::Duration;

use muniment_client::{Client, Options, RetryPolicy};
use muniment_proto::admin::v1::RaftRole;
use muniment_proto::submission::Level;
use muniment_raft::AlarmCode;

use crate::ledger::{Ledger, until};
use crate::proxy::{Way, addresses};

/// Records of one call: about 150 KiB, far more than clocks and signatures come to meanwhile.
const BATCH: u64 = 256;
/// Records that are signed one after the other: about 15 KiB of signatures, far more than questions come to meanwhile.
const SIGNED: u64 = 50;

/// All ways between three members.
struct Ways(Vec<Way>);

/// What a connection is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Lane {
    Clocks,
    Entries,
}

impl Ways {
    /// Starts a ledger whose members reach each other in these ways alone.
    async fn begin() -> (Ledger, Self) {
        let mut ledger = Ledger::found();
        let all = Way::open_all(&ledger).await;
        (0..3).for_each(|member| ledger.start_with(member, &[&addresses(&all, member)]));
        ledger.submit(&ledger.client(0), 1, Level::Cosigned).await;
        until(async || ledger.statuses().await.iter().all(Option::is_some).then_some(())).await;
        until(async || all.iter().all(|way| way.bytes().len() >= 2).then_some(())).await;
        (ledger, Self(all))
    }

    /// Lets no new connection of some members out, and ends those of one kind. They are told apart by what they carry while much is written
    /// through every member, and signed often: to and from the leader entries are the most by far, between the others signatures.
    async fn cut(&self, ledger: &Ledger, lane: Lane, leader: usize, of: &[usize]) {
        let before: Vec<_> = self.0.iter().map(Way::bytes).collect();
        for member in 0..3 {
            let client = through(ledger, member);
            let records = (0..BATCH).map(|record| ledger.access(&client, 10_000 + record));
            let batch = client.prepare_batch(records).expect("valid records");
            until(async || client.submit_batch(&batch, Level::Cosigned).await.ok()).await;
        }
        for serial in 0..SIGNED {
            ledger.submit(&ledger.client(leader), 20_000 + serial, Level::Cosigned).await;
        }
        for (way, before) in self.0.iter().zip(before).filter(|(way, _)| of.contains(&way.from)) {
            way.shut.store(true, Ordering::Relaxed);
            let carried = way.bytes().into_iter().zip(before).map(|(now, before)| now - before).enumerate();
            let carried: Vec<_> = carried.collect();
            let most = carried.iter().max_by_key(|(_, bytes)| *bytes).expect("members are connected").0;
            let is_leaders = [way.from, way.to].contains(&leader);
            let connections = way.connections.lock().unwrap_or_else(PoisonError::into_inner);
            for (at, connection) in connections.iter().enumerate() {
                let found = if (at == most) == is_leaders { Lane::Entries } else { Lane::Clocks };
                if found == lane {
                    connection.task.abort();
                }
            }
        }
    }

    /// Lets nobody reach a member, which reaches the others.
    fn close_port(&self, member: usize) {
        self.0.iter().filter(|way| way.to == member).for_each(Way::shut);
    }

    /// Parts two members.
    fn part(&self, members: [usize; 2]) {
        for way in self.0.iter().filter(|way| members.contains(&way.from) && members.contains(&way.to)) {
            way.shut();
        }
    }

    fn open(&self) {
        self.0.iter().for_each(|way| way.shut.store(false, Ordering::Relaxed));
    }
}

/// A client that knows one member only, and gives up soon.
fn through(ledger: &Ledger, member: usize) -> Client {
    let mut options = Options { endpoints: vec![ledger.endpoint(member)], ..ledger.options(member) };
    (options.retry, options.deadline) = (RetryPolicy::ONCE, Duration::from_secs(5));
    Client::new(&options).expect("the options hold")
}

/// Whether a member takes a record.
async fn writes(ledger: &Ledger, member: usize, serial: u64) -> bool {
    let client = through(ledger, member);
    let record = client.prepare(ledger.access(&client, serial)).expect("a valid record");
    client.submit(&record, Level::Committed).await.is_ok()
}

async fn ready(ledger: &Ledger, member: usize) -> String {
    until(async || ledger.ask(member, "/readyz?verbose").await).await
}

/// The story of this test: a firewall let no new connections in, those for entries were gone, and those for clocks stood. All
/// members were ready, and nothing was written.
#[tokio::test(flavor = "multi_thread")]
async fn members_whose_entries_get_nowhere_say_so_though_they_answer_each_other() {
    let (ledger, ways) = Ways::begin().await;
    ways.cut(&ledger, Lane::Entries, ledger.leader().await, &[0, 1, 2]).await;
    assert!(!writes(&ledger, 0, 20).await && !writes(&ledger, 1, 21).await && !writes(&ledger, 2, 22).await);
    for member in 0..3 {
        let told =
            until(async || Some(ready(&ledger, member).await).filter(|told| told.contains("[-]quorum")));
        let told = told.await;
        assert!(told.starts_with("HTTP/1.1 503"), "{told}");
        assert!(ledger.metric(member, "muniment_quorum_lost_seconds").await >= 10.0);
    }
    for member in 0..3 {
        let status = ledger.alarmed(member, AlarmCode::QuorumLost).await;
        assert_eq!(status.carrier_node_ids, [member as u64 + 1], "none may be drained");
    }
    ways.open();
    for member in 0..3 {
        until(async || ready(&ledger, member).await.starts_with("HTTP/1.1 200").then_some(())).await;
        assert!(writes(&ledger, member, 30 + member as u64).await, "it says that it is ready");
    }
}

/// Who can't deliver entries loses the lead, and then can't forward what it is given; it hears the new leader all the same.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_that_can_t_forward_writes_says_so_while_the_others_go_on() {
    let (ledger, ways) = Ways::begin().await;
    let cut_off = ledger.leader().await;
    ways.cut(&ledger, Lane::Entries, cut_off, &[cut_off]).await;
    let told = until(async || Some(ready(&ledger, cut_off).await).filter(|told| told.contains("[-]quorum")));
    let told = told.await;
    assert!(told.contains("it responds, but not on the replication connection"), "{told}");
    assert!(!writes(&ledger, cut_off, 51).await, "{told}");
    for other in [(cut_off + 1) % 3, (cut_off + 2) % 3] {
        assert!(writes(&ledger, other, 52 + other as u64).await);
        assert!(ready(&ledger, other).await.starts_with("HTTP/1.1 200"));
    }
}

/// The reverse: entries could travel, and without the others' clocks nobody signs any.
#[tokio::test(flavor = "multi_thread")]
async fn members_without_each_other_s_clocks_are_ready_only_if_they_write() {
    let (ledger, ways) = Ways::begin().await;
    ways.cut(&ledger, Lane::Clocks, ledger.leader().await, &[0, 1, 2]).await;
    // Longer than members wait before they say anything.
    tokio::time::sleep(Duration::from_secs(15)).await;
    for member in 0..3 {
        let told = ready(&ledger, member).await;
        let writes = writes(&ledger, member, 40 + member as u64).await;
        assert_eq!(writes, told.starts_with("HTTP/1.1 200"), "{told}");
    }
}

/// A firewall that lets a member out and nobody in: its own probes found nothing wrong.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_whose_port_nobody_reaches_says_so() {
    let (ledger, ways) = Ways::begin().await;
    ways.close_port(2);
    let told = until(async || Some(ready(&ledger, 2).await).filter(|told| told.contains("[-]reached"))).await;
    assert!(told.contains("although it reaches nodes 1, 2: open its peer port"), "{told}");
    let status = ledger.alarmed(2, AlarmCode::NotReached).await;
    assert!(status.state_reason.contains("open its peer port"), "{}", status.state_reason);
    assert_eq!(status.leader_id, 0, "it can't know who leads");
    assert!(ready(&ledger, 0).await.contains("[+]reached"));
    ways.open();
    until(async || ready(&ledger, 2).await.starts_with("HTTP/1.1 200").then_some(())).await;
}

/// It answered no current read, and every signal said that it was well: its leader's entries did not come, and nobody missed them.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_that_only_the_leader_does_not_reach_says_so() {
    let (ledger, ways) = Ways::begin().await;
    let leader = ledger.leader().await;
    let cut_off = (leader + 1) % 3;
    ways.0.iter().filter(|way| (way.from, way.to) == (leader, cut_off)).for_each(Way::shut);
    let told = until(async || Some(ready(&ledger, cut_off).await).filter(|told| told.contains("[-]reached")));
    let told = told.await;
    assert!(
        told.contains(&format!("the leader, node {}, responds but has not reached this member", leader + 1)),
        "{told}"
    );
    assert_eq!(ledger.leader().await, leader, "the others go on");
    ways.open();
    until(async || ready(&ledger, cut_off).await.starts_with("HTTP/1.1 200").then_some(())).await;
}

/// Its heartbeats went out, and the others, who could write through each other, waited for it for ever.
#[tokio::test(flavor = "multi_thread")]
async fn a_leader_whose_port_nobody_reaches_makes_way() {
    let (ledger, ways) = Ways::begin().await;
    let shut = ledger.leader().await;
    ways.close_port(shut);
    for other in [(shut + 1) % 3, (shut + 2) % 3] {
        until(async || writes(&ledger, other, 60 + other as u64).await.then_some(())).await;
        until(async || ready(&ledger, other).await.starts_with("HTTP/1.1 200").then_some(())).await;
        let status = ledger.statuses().await[other].take().expect("it answers");
        assert_ne!(status.leader_id, shut as u64 + 1);
    }
    until(async || (ledger.metric(shut, "muniment_unreached").await == 1.0).then_some(())).await;
    leads_no_more(&ledger, shut).await;
}

/// Whoever looked for the leader found two.
#[tokio::test(flavor = "multi_thread")]
async fn a_leader_that_is_cut_off_does_not_say_that_it_leads() {
    let (ledger, ways) = Ways::begin().await;
    let cut_off = ledger.leader().await;
    ways.0.iter().filter(|way| way.from == cut_off || way.to == cut_off).for_each(Way::shut);
    leads_no_more(&ledger, cut_off).await;
    until(async || (ledger.metric(cut_off, "muniment_quorum_lost_seconds").await >= 10.0).then_some(()))
        .await;
}

/// Waits until another member leads, and this one says so of itself no longer.
async fn leads_no_more(ledger: &Ledger, member: usize) {
    until(async || {
        let statuses = ledger.statuses().await.map(|status| status.expect("it answers"));
        let leaders: Vec<u64> = statuses
            .iter()
            .filter(|status| status.role() == RaftRole::Leader)
            .map(|status| status.node_id)
            .collect();
        let leads_alone = leaders.len() == 1 && leaders[0] != member as u64 + 1;
        (leads_alone && statuses[member].leader_id != member as u64 + 1).then_some(())
    })
    .await;
    until(async || (ledger.metric(member, "muniment_leads").await == 0.0).then_some(())).await;
}

/// Each of the two that would be left reaches the third, which is the one that is to be stopped.
#[tokio::test(flavor = "multi_thread")]
async fn no_member_may_be_stopped_that_the_others_need_to_reach_each_other() {
    let (ledger, ways) = Ways::begin().await;
    let told = async |asked| {
        let status = ledger.status_now(asked).await;
        (status.carrier_node_ids, status.dispensable_node_ids)
    };
    until(async || (told(1).await == (vec![1, 2, 3], vec![1, 2, 3])).then_some(())).await;
    ways.part([0, 2]);
    assert_eq!(told(1).await, (vec![1, 2, 3], vec![1, 3]), "each carries the ledger");
    assert_eq!(
        told(0).await,
        (vec![1, 2], vec![1, 3]),
        "it hears from the one in between who can't be missed"
    );
}

/// It had applied all that had arrived, and so it was ready, and the others might be stopped: the ledger then took no record for a minute.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_on_a_slow_line_is_not_ready_and_carries_no_ledger_while_it_lacks_records() {
    let (ledger, ways) = Ways::begin().await;
    let leader = ledger.leader().await;
    let (slow, other) = ((leader + 1) % 3, (leader + 2) % 3);
    let way = ways.0.iter().find(|way| (way.from, way.to) == (leader, slow)).expect("there is one");
    way.line.slow.store(true, Ordering::Relaxed);
    let client = ledger.client(leader);
    for batch in 0..20 {
        let records = (0..BATCH).map(|record| ledger.access(&client, 30_000 + batch * BATCH + record));
        let batch = client.prepare_batch(records).expect("valid records");
        until(async || client.submit_batch(&batch, Level::Committed).await.ok()).await;
    }
    let told = until(async || Some(ready(&ledger, slow).await).filter(|told| told.contains("[-]lag"))).await;
    assert!(told.contains("more records"), "{told}");
    assert!(ledger.metric(slow, "muniment_lag_entries").await > 1_000.0, "the alert goes by it");
    let status = ledger.status_now(leader).await;
    assert_eq!(status.dispensable_node_ids, [slow as u64 + 1], "{:?}", status.carrier_node_ids);
    assert!(ready(&ledger, other).await.starts_with("HTTP/1.1 200"));
    way.line.slow.store(false, Ordering::Relaxed);
    until(async || ready(&ledger, slow).await.starts_with("HTTP/1.1 200").then_some(())).await;
}

/// What a member lacks begins with a message of 1 MiB. It was sent anew again and again, because the connection was given up before it had
/// arrived; and the leader was accused of dating records back.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_that_was_away_comes_back_over_a_slow_line_and_accuses_nobody() {
    let (ledger, ways) = Ways::begin().await;
    let leader = ledger.leader().await;
    let slow = (leader + 1) % 3;
    let way = ways.0.iter().find(|way| (way.from, way.to) == (leader, slow)).expect("there is one");
    way.shut();
    let client = ledger.client(leader);
    for batch in 0..5 {
        let records =
            (0..6 * BATCH).map(|record| ledger.access(&client, 60_000 + batch * 6 * BATCH + record));
        let batch = client.prepare_batch(records).expect("valid records");
        let taken = client.submit_batch(&batch, Level::Committed).await.expect("the others take it");
        assert!(taken.iter().all(Result::is_ok));
    }
    let size = async |member| ledger.metric(member, "muniment_tree_size").await;
    let whole = until(async || Some(size(leader).await).filter(|size| *size >= 7_600.0)).await;
    way.line.slow.store(true, Ordering::Relaxed);
    way.shut.store(false, Ordering::Relaxed);
    assert!(size(slow).await < whole, "it lacks them");
    until(async || (size(slow).await >= whole).then_some(())).await;
    let alarms = ledger.status_now(slow).await.alarms;
    assert!(!alarms.iter().any(|alarm| blames_a_clock(alarm)), "{alarms:?}");
}

/// The others had long elected another leader, and accused it of dating records back.
#[tokio::test(flavor = "multi_thread")]
async fn a_leader_whose_last_entries_come_late_is_not_accused() {
    let (ledger, ways) = Ways::begin().await;
    let late = ledger.leader().await;
    let around = ways.0.iter().filter(|way| way.from == late || way.to == late);
    let hold = |latency_ms| {
        around.clone().for_each(|way| way.line.latency_ms.store(latency_ms, Ordering::Relaxed));
    };
    let load = (0..20).map(|serial| writes(&ledger, late, 80 + serial));
    let silence = async {
        tokio::time::sleep(Duration::from_millis(20)).await;
        hold(14_000);
        tokio::time::sleep(Duration::from_secs(13)).await;
        hold(0);
    };
    tokio::join!(futures::future::join_all(load), silence);
    until(async || ready(&ledger, late).await.starts_with("HTTP/1.1 200").then_some(())).await;
    for member in 0..3 {
        let alarms = ledger.status_now(member).await.alarms;
        assert!(!alarms.iter().any(|alarm| blames_a_clock(alarm)), "{alarms:?}");
    }
}

/// Answers took longer than a leader's lease: it was never allowed to write, its heartbeats kept the others from an election, and all but
/// it said that they were ready, and that one of them might be stopped.
#[tokio::test(flavor = "multi_thread")]
async fn members_too_far_apart_to_write_say_so() {
    let (ledger, ways) = Ways::begin().await;
    let far =
        |latency_ms| ways.0.iter().for_each(|way| way.line.latency_ms.store(latency_ms, Ordering::Relaxed));
    far(400);
    for member in 0..3 {
        let told =
            until(async || Some(ready(&ledger, member).await).filter(|told| told.contains("[-]quorum")));
        assert!(told.await.starts_with("HTTP/1.1 503"));
    }
    assert!(!writes(&ledger, 0, 70).await);
    for member in 0..3 {
        assert_eq!(ledger.status_now(member).await.dispensable_node_ids, [0; 0]);
    }
    far(0);
    for member in 0..3 {
        until(async || ready(&ledger, member).await.starts_with("HTTP/1.1 200").then_some(())).await;
        assert!(writes(&ledger, member, 71 + member as u64).await, "it says that it is ready");
    }
    // Two that are near each other can do without the third one, and it without none of them.
    let of_last = ways.0.iter().filter(|way| way.from == 2 || way.to == 2);
    of_last.for_each(|way| way.line.latency_ms.store(250, Ordering::Relaxed));
    for member in 0..3 {
        until(async || (ledger.status_now(member).await.dispensable_node_ids == [3]).then_some(())).await;
    }
}

/// Whether an alarm is about the timestamps of the leader's entries.
fn blames_a_clock(alarm: &str) -> bool {
    [AlarmCode::LeaderClockAhead, AlarmCode::LeaderClockBehind]
        .iter()
        .any(|code| code.text_of(alarm).is_some())
}
