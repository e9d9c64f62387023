//! A member without a majority must report that, because it otherwise looks healthy.

use std::time::{Duration, Instant};

use muniment_client::{Class, Client, Options};
use muniment_proto::submission::Level;
use muniment_raft::AlarmCode;

use crate::ledger::{Ledger, leaf, program, until};

#[tokio::test(flavor = "multi_thread")]
async fn a_member_without_a_majority_says_since_when_and_who_is_missing() {
    let mut ledger = Ledger::bootstrap().await;
    let left = ledger.leader().await;
    let others = [(left + 1) % 3, (left + 2) % 3];
    others.iter().for_each(|other| ledger.kill(*other));
    let mut missing: Vec<u64> = others.iter().map(|other| *other as u64 + 1).collect();
    missing.sort_unstable();

    let ready =
        async |ledger: &Ledger| ledger.get_internal(left, "/readyz?verbose").await.expect("it answers");
    let text = until(async || Some(ready(&ledger).await).filter(|text| text.contains("[-]quorum"))).await;
    assert!(text.starts_with("HTTP/1.1 503"), "{text}");
    assert!(text.contains(&format!("nodes {}, {} do not respond", missing[0], missing[1])), "{text}");
    let why = format!("; node {}: ", missing[1]);
    assert!(text.contains(&why) && text.contains("refused"), "and what became of the calls to them: {text}");
    assert!(ledger.get_internal(left, "/livez").await.expect("it answers").starts_with("HTTP/1.1 200"));
    assert!(ledger.metric(left, "muniment_quorum_lost_seconds").await >= 10.0);
    let status = ledger.wait_alarm(left, AlarmCode::QuorumLost).await;
    assert_eq!(status.quorum_lost.expect("it is lost").missing_node_ids, missing);
    assert_eq!(status.carrier_node_ids, [left as u64 + 1]);
    assert_eq!(status.alarms.iter().filter_map(|alarm| AlarmCode::QuorumLost.text_of(alarm)).count(), 1);
    let options = Options { endpoints: vec![ledger.endpoint(left)], ..ledger.options(left) };
    let alone = Client::new(&options).expect("the options hold");
    let record = alone.prepare(ledger.access(&alone, 9)).expect("a valid record");
    let refused = alone.submit(&record, Level::Committed).await;
    assert_eq!(refused.expect_err("nobody acknowledges it").class(), Class::Unavailable);

    ledger.start(others[0]);
    ledger.confirm_disk(others[0]);
    until(async || ready(&ledger).await.starts_with("HTTP/1.1 200").then_some(())).await;
    assert!(ledger.metric(left, "muniment_quorum_lost_seconds").await == 0.0);
    ledger.submit(&ledger.client(left), 10, Level::Cosigned).await;

    // `doctor` fails for each alarm that the metrics list.
    let metrics = async || ledger.get_internal(left, "/metrics").await.expect("it answers");
    until(async || (!metrics().await.contains("QUORUM_LOST")).then_some(())).await;

    let mut healthy_voters = [left as u64 + 1, others[0] as u64 + 1];
    healthy_voters.sort_unstable();
    let status = async || ledger.statuses().await[left].take().expect("it answers");
    until(async || (status().await.carrier_node_ids == healthy_voters).then_some(())).await;
}

/// After a member freezes, its last health report must not make either of the other two look safe to stop.
#[tokio::test(flavor = "multi_thread")]
async fn no_member_may_be_stopped_from_the_moment_at_which_another_one_freezes() {
    let mut ledger = Ledger::bootstrap().await;
    let leader = ledger.leader().await;
    for frozen in [leader, (leader + 1) % 3] {
        let others = [(frozen + 1) % 3, (frozen + 2) % 3];
        for member in others {
            until(async || (ledger.status_now(member).await.dispensable_node_ids == [1, 2, 3]).then_some(()))
                .await;
            ledger.signal(frozen, rustix::process::Signal::STOP);
            let status = ledger.status_now(member).await;
            ledger.signal(frozen, rustix::process::Signal::CONT);
            let only = [frozen as u64 + 1];
            assert_eq!(status.dispensable_node_ids, only, "node {} was asked", member + 1);
            assert_eq!(status.silent_node_ids, only);
        }
    }
}

/// After a pause it must report neither a lost majority nor a leader that backdates records.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_that_was_paused_accuses_nobody() {
    let mut ledger = Ledger::bootstrap().await;
    let leader = ledger.leader().await;
    let paused = (leader + 1) % 3;
    ledger.signal(paused, rustix::process::Signal::STOP);
    let client = ledger.client(leader);
    let end = Instant::now() + Duration::from_secs(14);
    for serial in 100.. {
        if Instant::now() > end {
            break;
        }
        ledger.submit(&client, serial, Level::Committed).await;
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    ledger.signal(paused, rustix::process::Signal::CONT);
    let last = leaf(&ledger.submit(&client, 99, Level::Cosigned).await);
    let status = until(async || ledger.statuses().await[paused].take().filter(|own| own.tree_size > last.0));
    status.await;
    tokio::time::sleep(Duration::from_secs(2)).await;
    let status = ledger.statuses().await[paused].take().expect("it answers");
    assert_eq!(status.alarms, Vec::<String>::new());
}

/// Members that wait for the bootstrap must not report that they are recovering.
#[tokio::test(flavor = "multi_thread")]
async fn members_report_what_they_wait_for_before_bootstrap() {
    let mut ledger = Ledger::create();
    let readyz = async |ledger: &Ledger, member, what: &str| {
        until(async || {
            ledger.get_internal(member, "/readyz?verbose").await.filter(|readyz| readyz.contains(what))
        })
        .await
    };
    ledger.start(1);
    ledger.start(2);
    readyz(&ledger, 1, "all members must be running, and nodes 1 (").await;
    let status = ledger.statuses().await[1].take().expect("it answers");
    assert!(status.state_reason.starts_with("the ledger is not bootstrapped"), "{}", status.state_reason);
    assert_eq!(status.quorum_lost, None, "nobody is missing whom it could reach");
    ledger.signal(2, rustix::process::Signal::STOP);
    ledger.start(0);
    readyz(&ledger, 0, "will bootstrap it once all members respond; waiting for nodes 3").await;
    ledger.signal(2, rustix::process::Signal::CONT);
    for member in 0..3 {
        readyz(&ledger, member, "HTTP/1.1 200").await;
    }
}

/// Two administrators who each create a founding file get two ledgers. Without this report, each member would
/// see only silent peers.
#[tokio::test(flavor = "multi_thread")]
async fn a_member_with_another_founding_file_than_the_others_says_so() {
    let mut ledger = Ledger::create();
    let mut other = ledger.founding.clone();
    other.founders[0].region = "gbt2260:340200".to_owned();
    let file = ledger.dir.path().join("other-founding");
    std::fs::write(&file, other.encode()).expect("written");
    (0..2).for_each(|member| ledger.start(member));
    let settings =
        [format!("founding={}", file.display()), format!("data={}/other", ledger.dir.path().display())];
    let mut init = program();
    init.args(["init", "--config"]).arg(ledger.bureau_dir(2).join("munimentd.toml"));
    for setting in &settings {
        init.args(["--set", setting]);
    }
    assert!(init.status().expect("munimentd runs").success());
    ledger.start_with(2, &settings.each_ref().map(String::as_str));
    let ready =
        async || ledger.get_internal(2, "/readyz?verbose").await.filter(|text| text.contains("[-]quorum"));
    let text = until(ready).await;
    assert!(text.contains("node 1: ") && text.contains("the sender has a different founding file"), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_call_waits_for_a_member_that_restarts() {
    let mut ledger = Ledger::bootstrap().await;
    let options = Options { endpoints: vec![ledger.endpoint(1)], ..ledger.options(1) };
    let client = Client::new(&options).expect("the options hold");
    let record = client.prepare(ledger.access(&client, 9)).expect("a valid record");
    ledger.stop(&[1]).await;
    let restart = async {
        // Longer than the sum of the retry policy's delays.
        tokio::time::sleep(Duration::from_secs(6)).await;
        ledger.start(1);
    };
    let (submitted, ()) = tokio::join!(client.submit(&record, Level::Cosigned), restart);
    submitted.expect("the member is back long before the deadline");
}
