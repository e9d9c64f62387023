//! Who may connect, and which methods each role may call.

use muniment_core::LedgerId;
use muniment_core::v1::MemberRemoved;
use muniment_core::v1::record::Body;
use muniment_peer::tls::Role;
use muniment_proto::admin::v1::GetStatusRequest;
use muniment_proto::admin::v1::cluster_service_client::ClusterServiceClient;
use muniment_proto::peer::v1::FetchRequest;
use muniment_proto::peer::v1::feed_service_client::FeedServiceClient;
use muniment_proto::v1;
use muniment_proto::v1::ledger_service_client::LedgerServiceClient;
use tonic::Request;
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_client::HealthClient;

use crate::cluster::Cluster;
use crate::synthetic::{access, batch, of, reason, submit};

#[tokio::test(flavor = "multi_thread")]
async fn clients_use_the_ledger_and_administrators_the_cluster_too() {
    let cluster = Cluster::start().await;
    let mut admin = cluster.admin(2, 1).await;
    let status = admin.get_status(GetStatusRequest::default()).await.expect("an administrator").into_inner();
    let node = status.node.expect("it is there");
    assert_eq!((node.node_id, status.members.expect("three").members.len()), (1, 3));
    assert_eq!(status.suite, "blake3");
    let credentials = cluster.authorities[1].issue(Role::Client, "gateway");
    let channel = cluster.channel(credentials, 1).await.expect("it connects");
    let refused = ClusterServiceClient::new(channel).get_status(GetStatusRequest::default()).await;
    assert_eq!(reason(refused), "NOT_PERMITTED");
    let credentials = cluster.authorities[0].issue(Role::Admin, "operator");
    let channel = cluster.channel(credentials, 1).await.expect("it connects");
    let request = submit(&access(&cluster.ledger_id(), 1));
    LedgerServiceClient::new(channel).submit(request).await.expect("an administrator is a client, too");
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn foreign_nodes_unknown_domains_and_forged_names_cannot_connect() {
    let cluster = Cluster::start().await;
    let checks = [
        ("a node", cluster.authorities[0].issue(Role::Node, "9")),
        ("another bureau's CA", cluster.authorities[0].issue_for("bozhou.example", Role::Client, "gateway")),
        (
            "no bureau's trust domain",
            cluster.authorities[0].issue_for("evil.example", Role::Client, "gateway"),
        ),
    ];
    for (who, credentials) in checks {
        // In TLS 1.3 the client's certificate is refused after the client's side of the handshake is done.
        let Ok(channel) = cluster.channel(credentials, 1).await else { continue };
        let response = HealthClient::new(channel).check(HealthCheckRequest::default()).await;
        assert!(response.is_err(), "{who}: not even health");
    }
    let credentials = cluster.authorities[1].issue(Role::Client, "gateway");
    let channel = cluster.channel(credentials, 1).await.expect("it connects");
    let mut health = HealthClient::new(channel.clone());
    let service = "muniment.v1.LedgerService".to_owned();
    let watch = health.watch(HealthCheckRequest { service }).await.expect("it answers");
    let mut watch = watch.into_inner();
    while watch.message().await.expect("it goes on").expect("it goes on").status
        != i32::from(tonic_health::pb::health_check_response::ServingStatus::Serving)
    {}
    drop(watch);
    let request = v1::GetCheckpointRequest { min_size: 0 };
    let none = LedgerServiceClient::new(channel).get_checkpoint(request).await;
    assert_eq!(reason(none), "NOT_FOUND", "nothing is cosigned yet");
    cluster.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_own_replicas_may_fetch_the_feed_and_forward_calls() {
    let cluster = Cluster::start().await;
    let connect = async |bureau: usize, role, name| {
        cluster.channel(cluster.authorities[bureau - 1].issue(role, name), 1).await
    };
    let fetch = async |channel, ledger_id: LedgerId| {
        let request = FetchRequest { ledger_id: ledger_id.0.to_vec().into(), payload: vec![4].into() };
        FeedServiceClient::new(channel).fetch(request).await
    };
    fn as_admin<T>(message: T) -> Request<T> {
        let mut request = Request::new(message);
        request.metadata_mut().insert("muniment-forwarded-for", "1/admin/operator".parse().unwrap());
        request
    }
    let status = async |channel| {
        ClusterServiceClient::new(channel).get_status(as_admin(GetStatusRequest::default())).await
    };

    let replica = connect(1, Role::Node, "hefei-replica").await.unwrap();
    fetch(replica.clone(), cluster.ledger_id()).await.expect("its own replica");
    assert_eq!(reason(fetch(replica.clone(), LedgerId([0; 32])).await), "LEDGER_ID_MISMATCH");
    assert_eq!(reason(status(replica.clone()).await), "HALTED", "an administrator is sent on to a member");
    let mut ledger = LedgerServiceClient::new(replica);
    let record = access(&cluster.ledger_id(), 1);
    assert_eq!(reason(ledger.submit(submit(&record)).await), "NOT_PERMITTED", "not in its own name");
    assert_eq!(reason(ledger.get_members(as_admin(v1::GetMembersRequest::default())).await), "NOT_PERMITTED");
    ledger.submit(as_admin(submit(&record))).await.expect("a forwarded write");
    let removed = MemberRemoved { bureau: 3, node_id: 3, reason: "test".to_owned() };
    let vote = of(&cluster.ledger_id(), 1, Body::MemberRemoved(removed));
    assert_eq!(reason(ledger.submit(as_admin(submit(&vote))).await), "HALTED");
    assert_eq!(reason(ledger.submit_batch(as_admin(batch(&[record, vote]))).await), "HALTED");

    let backup = connect(1, Role::Node, "hefei-backup").await.unwrap();
    fetch(backup.clone(), cluster.ledger_id()).await.expect("its own backup");
    let write = as_admin(submit(&access(&cluster.ledger_id(), 1)));
    assert_eq!(reason(LedgerServiceClient::new(backup).submit(write).await), "NOT_PERMITTED");
    assert_eq!(cluster.node(1).status().size.0, 1, "only the forwarded access was written");

    for (role, name) in [(Role::Client, "hefei-replica"), (Role::Node, "hefei"), (Role::Node, "hefei-backup")]
    {
        assert_eq!(reason(status(connect(1, role, name).await.unwrap()).await), "NOT_PERMITTED", "{name}");
    }
    let admin = connect(1, Role::Admin, "operator").await.unwrap();
    assert_eq!(reason(fetch(admin, cluster.ledger_id()).await), "NOT_PERMITTED");
    for name in ["bozhou", "bozhou-replica", "hefei-replica", "bozhou-backup", "hefei-backup"] {
        let Ok(channel) = connect(2, Role::Node, name).await else { continue };
        assert!(fetch(channel, cluster.ledger_id()).await.is_err(), "another bureau's {name}");
    }
    cluster.stop().await;
}
