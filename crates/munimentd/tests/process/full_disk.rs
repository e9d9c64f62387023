//! File systems that fill up while records arrive, and later have space again.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::process::Command;

use muniment_client::{Class, Client, Error, RetryPolicy, Submitted};
use muniment_core::v1::record::Body;
use muniment_core::verify::{Outcome, verify};
use muniment_core::{Reason, v1};
use muniment_proto::admin::v1::NodeStatus;
use muniment_proto::header::Freshness;
use muniment_proto::submission::Level;
use muniment_proto::v1::CheckAccessRequest;
use muniment_proto::v1::check_access_request::Access;
use muniment_raft::AlarmCode;
use muniment_storage::FileDisk;
use muniment_storage::disk::Disk as _;

use crate::ledger::{Ledger, leaf, now, print_notice, until};
use crate::volume::{VOLUME_BYTES, Volume};

/// The bytes that members keep free on a volume.
const RESERVE: u64 = 16 << 20;
/// The space left for records, above the reserve.
const ROOM: u64 = 4 << 20;
/// Records of one call: about 150 KiB.
const BATCH: u64 = 256;
/// Enough calls to fill that space many times over.
const CALLS_MAX: u64 = 400;

/// Copies a stopped member's directory to a volume, and starts it there.
fn move_to(ledger: &mut Ledger, member: usize, volume: &Volume) {
    let copied = Command::new("cp").arg("-a").args([ledger.data_dir(member), volume.data()]).status();
    assert!(copied.expect("cp runs").success());
    start_on(ledger, member, volume);
}

/// Starts a member whose directory is on a volume.
fn start_on(ledger: &mut Ledger, member: usize, volume: &Volume) {
    let data = format!("data={}", volume.data().display());
    let reserve = format!("disk.reserve_bytes={RESERVE}");
    ledger.start_with(member, &[&data, &reserve, "disk.log_segment_bytes=4194304"]);
}

/// After a failed allocation, ext4 keeps the blocks that it has found. A segment must not use up in this way
/// the reserve that a member needs to stop cleanly.
#[test]
fn an_allocation_that_fails_takes_no_room() {
    let Some(volume) = Volume::mount() else {
        return print_notice(
            "SKIPPED: FULL DISKS ARE NOT TESTED, SINCE THIS PROCESS MAY NOT MOUNT A FILE SYSTEM",
        );
    };
    let path = volume.root().join("segment");
    let segment = FileDisk.create(&path).expect("there is room");
    segment.write_at(b"before", 0).expect("there is room");
    segment.allocate(4 * VOLUME_BYTES).expect_err("the volume is smaller");
    let left = fs::metadata(&path).expect("it is there");
    assert_eq!(left.len(), 6);
    assert!(left.blocks() * 512 <= 4096, "{} blocks", left.blocks());
}

/// A leader refuses records that it has no space for, whatever the others have. Unless it steps down, one
/// full disk stops the whole ledger.
#[tokio::test(flavor = "multi_thread")]
async fn a_leader_without_room_makes_way_for_a_member_that_has_some() {
    let Some(volume) = Volume::mount() else {
        return print_notice(
            "SKIPPED: FULL DISKS ARE NOT TESTED, SINCE THIS PROCESS MAY NOT MOUNT A FILE SYSTEM",
        );
    };
    let mut ledger = Ledger::bootstrap().await;
    ledger.stop(&[0]).await;
    move_to(&mut ledger, 0, &volume);
    while ledger.leader().await != 0 {
        // A member that has just started first has its durable state confirmed, and so campaigns later.
        ledger.stop(&[1, 2]).await;
        [1, 2].iter().for_each(|other| ledger.start(*other));
    }
    volume.fill_up_to(RESERVE / 2);
    let client = ledger.client(1);
    let record = client.prepare(ledger.access(&client, 80)).expect("a valid record");
    until(async || client.submit(&record, Level::Cosigned).await.ok()).await;
    assert_ne!(ledger.leader().await, 0);
    // The full member must accept its bureau's writes: no other signs for it, and the ledger has space.
    let client = ledger.client(0);
    let record = client.prepare(ledger.access(&client, 81)).expect("a valid record");
    client.submit(&record, Level::Committed).await.expect("the leader has room");
    // Neither of the others is safe to stop now: the remaining one and the full member could write nothing.
    for member in 0..3 {
        let healthy_voters =
            async || ledger.statuses().await[member].take().map(|status| status.carrier_node_ids);
        until(async || healthy_voters().await.filter(|healthy_voters| *healthy_voters == [2, 3])).await;
    }
    // The full member's copy falls behind. It reports that to readers, and in its status after a restart.
    let mut options = ledger.options(0);
    options.endpoints.truncate(1);
    options.retry = RetryPolicy::ONCE;
    let alone = Client::new(&options).expect("the options hold");
    let error = alone.statistics(Freshness::Linearizable).await.expect_err("it lacks the newest records");
    assert_eq!(error.reason(), Some(Reason::MemberNotCaughtUp), "{error}");
    assert!(error.to_string().contains("free space or grow the disk"), "{error}");
    ledger.stop(&[0]).await;
    start_on(&mut ledger, 0, &volume);
    let reports_full = async || {
        let status = ledger.statuses().await[0].take()?;
        Some(status).filter(|status| status.state_reason.contains("free space or grow the disk"))
    };
    until(reports_full).await;
    drop(ledger);
}

#[tokio::test(flavor = "multi_thread")]
async fn members_whose_disks_fill_up_refuse_what_they_can_t_keep_and_go_on_when_there_is_room() {
    let Some(volumes) = (0..3).map(|_| Volume::mount()).collect::<Option<Vec<_>>>() else {
        return print_notice(
            "SKIPPED: FULL DISKS ARE NOT TESTED, SINCE THIS PROCESS MAY NOT MOUNT A FILE SYSTEM",
        );
    };
    let mut ledger = Ledger::bootstrap().await;
    ledger.stop(&[0, 1, 2]).await;
    volumes.iter().enumerate().for_each(|(member, volume)| move_to(&mut ledger, member, volume));
    let mut acknowledged = vec![leaf(&ledger.submit(&ledger.client(0), 70, Level::Cosigned).await)];
    volumes.iter().for_each(|volume| volume.fill_up_to(RESERVE + ROOM));

    let mut options = ledger.options(0);
    // By default, a write refused for lack of space would be retried after 5 s, in vain.
    options.retry = RetryPolicy::ONCE;
    let client = Client::new(&options).expect("the options hold");
    let mut refused = None;
    for call in 0..CALLS_MAX {
        let records = (0..BATCH).map(|record| ledger.access(&client, 1_000 + call * BATCH + record));
        let batch = client.prepare_batch(records).expect("valid records");
        match client.submit_batch(&batch, Level::Committed).await {
            Ok(taken) => {
                acknowledged.extend(taken.iter().map(|record| leaf(record.as_ref().expect("accepted"))))
            }
            Err(error) => {
                refused = Some((error, batch));
                break;
            }
        }
    }
    let (error, batch) = refused.expect("the disks have room for ever");
    assert_eq!((error.reason(), error.class()), (Some(Reason::StorageFull), Class::Unavailable), "{error}");
    assert!(acknowledged.len() > 1, "nothing was taken before");
    let counted = client.statistics(Freshness::Linearizable).await.expect("reads go on");
    let size = counted.header.expect("a header").tree_size;
    let last = *acknowledged.last().expect("there is one");
    assert_eq!(size, last.0 + 1, "all that was acknowledged and nothing else");
    let receipt = client.receipt(last).await.expect("proofs are read, too");
    assert_eq!(verify(&receipt.text, &ledger.trust()).outcome, Outcome::Verified);
    assert!(ledger.statuses().await.iter().all(Option::is_some), "no member has ended");

    // The only member with space leads but cannot commit. It must alert its own bureau too.
    volumes[1..].iter().for_each(|volume| volume.fill_up_to(RESERVE / 2));
    volumes[0].make_room();
    let crowded_out = "writes are refused because other members' disks are full (nodes 2, 3)";
    let raised = |status: &NodeStatus| {
        let mut texts = status.alarms.iter().filter_map(|alarm| AlarmCode::StorageFull.text_of(alarm));
        texts.any(|text| text.starts_with(crowded_out))
    };
    let status = until(async || ledger.statuses().await[0].clone().filter(raised)).await;
    assert!(status.state_reason.starts_with(crowded_out), "{}", status.state_reason);
    let error = client.submit_batch(&batch, Level::Committed).await.expect_err("a majority has no room");
    assert!(error.to_string().contains("2, 3"), "{error}");

    volumes[1..].iter().for_each(Volume::make_room);
    let taken = until(async || client.submit_batch(&batch, Level::Committed).await.ok()).await;
    let first = taken.first().expect("as many as were sent").as_ref().expect("accepted");
    assert_eq!(leaf(first).0, size, "what was refused is taken now");
    drop(ledger);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_grant_is_revoked_while_two_disks_are_at_their_reserve() {
    let Some(volumes) = (0..2).map(|_| Volume::mount()).collect::<Option<Vec<_>>>() else {
        return print_notice(
            "SKIPPED: FULL DISKS ARE NOT TESTED, SINCE THIS PROCESS MAY NOT MOUNT A FILE SYSTEM",
        );
    };
    let mut ledger = Ledger::bootstrap().await;
    ledger.stop(&[1, 2]).await;
    volumes.iter().zip(1..).for_each(|(volume, member)| move_to(&mut ledger, member, volume));
    let mut options = ledger.options(1);
    options.retry = RetryPolicy::ONCE;
    let client = Client::new(&options).expect("the options hold");
    let submit = async |body: Body| {
        let (actor, occurred_at) = (ledger.access(&client, 1).actor, ledger.access(&client, 1).occurred_at);
        let record = v1::Record { actor, occurred_at, body: Some(body), ..Default::default() };
        client.submit(&client.prepare(record).expect("a valid record"), Level::Cosigned).await
    };
    let (grant, mut access) = grant_and_access(&submit).await;
    let flags = async |access: &v1::AccessExecuted| {
        let request =
            CheckAccessRequest { access: Some(Access::AccessExecuted(access.clone())), ..Default::default() };
        client.check_access(request).await.expect("reads go on").verdict.expect("a verdict").flags
    };
    assert_eq!(flags(&access).await, [0; 0]);

    volumes.iter().for_each(|volume| volume.fill_up_to(RESERVE / 16 * 15));
    // A full leader steps down, and that must not interrupt the single attempts below.
    until(async || (ledger.leader().await == 0).then_some(())).await;
    let is_full = |result: Result<_, Error>| result.is_err_and(|it| it.reason() == Some(Reason::StorageFull));
    until(async || is_full(submit(Body::AccessExecuted(access.clone())).await).then_some(())).await;
    assert!(
        ledger.metric(1, r#"muniment_submissions_total{role="client",result="STORAGE_FULL"}"#).await > 0.0
    );
    until(async || (ledger.metric(1, "muniment_storage_full").await > 0.0).then_some(())).await;
    assert!(ledger.metric(1, r#"muniment_listed_alarms{code="STORAGE_FULL"}"#).await > 0.0);
    let revocation =
        v1::AuthorisationRevoked { authorisation: Some(grant), effective_ms: 1, ..Default::default() };
    assert!(is_full(with_unbound_key(&ledger, Body::AuthorisationRevoked(revocation.clone())).await));
    let revoked = until(async || submit(Body::AuthorisationRevoked(revocation.clone())).await.ok()).await;
    assert_eq!(revoked.level, Level::Cosigned);
    access.exchange = "later".to_owned();
    until(async || (!flags(&access).await.is_empty()).then_some(())).await;
    assert!(is_full(submit(Body::AccessExecuted(access.clone())).await));

    // Followers would not take the entry any more.
    volumes.iter().for_each(|volume| volume.fill_up_to(RESERVE / 32 * 17));
    until(async || is_full(submit(Body::AuthorisationRevoked(revocation.clone())).await).then_some(())).await;
    drop(ledger);
}

/// Submits as another bureau through member 1, which must not pay for it from its share of the reserve.
async fn with_unbound_key(ledger: &Ledger, body: Body) -> Result<Submitted, Error> {
    let key = ledger.dir.path().join("unbound.key");
    fs::write(&key, muniment_core::key_file::encode(&[1; 32])).expect("there is room");
    let mut options = ledger.options(2);
    (options.endpoints, options.retry) = (vec![ledger.endpoint(1)], RetryPolicy::ONCE);
    let client = Client::with_admission_key(&options, &key).expect("the options hold");
    let record =
        v1::Record { occurred_at: Some(v1::Time::at(now())), body: Some(body), ..Default::default() };
    client.submit(&client.prepare(record).expect("a valid record"), Level::Committed).await
}

/// Publishes a data set and grants it. Returns the grant, and an access that it covers.
async fn grant_and_access(
    submit: &impl AsyncFn(Body) -> Result<Submitted, Error>,
) -> (v1::Leaf, v1::AccessExecuted) {
    let [data_set, provider, consumer] = ["dataset:c", "org:a", "org:b"].map(str::to_owned);
    let entry = v1::CataloguePublished {
        data_set: data_set.clone(),
        provider: provider.clone(),
        title: "Deeds".to_owned(),
        share_class: v1::ShareClass::Conditional.into(),
        version: 1,
        ..Default::default()
    };
    until(async || submit(Body::CataloguePublished(entry.clone())).await.ok()).await;
    let terms = v1::AuthorisationGranted {
        grantor: provider.clone(),
        grantee: consumer.clone(),
        data_sets: vec![data_set.clone()],
        valid: Some(v1::Period { from_ms: 1, ..Default::default() }),
        ..Default::default()
    };
    let granted = until(async || submit(Body::AuthorisationGranted(terms.clone())).await.ok()).await;
    let authorisation = v1::Leaf { index: leaf(&granted).0 };
    let access = v1::AccessExecuted {
        side: v1::Side::Provider.into(),
        exchange: "first".to_owned(),
        authorisation: Some(authorisation),
        provider,
        consumer,
        data_set,
        ..Default::default()
    };
    (authorisation, access)
}
