//! Small accesses under a quota, and corrections for which a member reads them back from its evidence files.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use muniment_core::v1::record::Body;
use muniment_core::{LeafIndex, NodeId, v1};

use crate::random::Random;
use crate::swarm::machine::sleep;
use crate::swarm::workload::{Sender, client_time, make};

const PROVIDER: &str = "bureau:hefei";
const CONSUMER: &str = "org:clinic";
const DATA_SET: &str = "dataset:small-accesses";
/// An access of up to 9 rows is small.
const QUOTA_ROWS: u64 = 40_000;
/// Few enough that some IDs are used again.
const EXCHANGES: u64 = 400;

/// Grants a data set as bureau 1, reports accesses and deliveries, and corrects them.
pub(crate) async fn run(sender: Sender, mut random: Random, stop: Arc<AtomicBool>) {
    submit(&sender, &mut random, vec![Body::CataloguePublished(published())]).await;
    let granted = submit(&sender, &mut random, vec![Body::AuthorisationGranted(granted())]).await;
    let Some(&grant) = granted.first() else { return };

    let mut written = Vec::new();
    while !stop.load(Ordering::Relaxed) {
        sleep(Duration::from_millis(random.within(1..200))).await;

        let bodies = (0..random.within(1..6)).map(|_| body(&mut random, grant, &written)).collect();
        written.extend(submit(&sender, &mut random, bodies).await);
    }
}

async fn submit(sender: &Sender, random: &mut Random, bodies: Vec<Body>) -> Vec<LeafIndex> {
    let bureaus = &sender.cluster.bureaus;
    let bureau = bureaus.bureau_of(NodeId(1));
    let envelope = crate::ledger::access(&bureaus.founding.ledger_id(), bureau.0, 0, client_time());

    let records = bodies.into_iter().map(|body| v1::Record { body: Some(body), ..envelope.clone() });
    let id = make(sender, random, bureau, records.collect());
    sender.send_with_retries(id, bureau).await
}

fn published() -> v1::CataloguePublished {
    v1::CataloguePublished {
        data_set: DATA_SET.to_owned(),
        provider: PROVIDER.to_owned(),
        title: "Small accesses".to_owned(),
        share_class: v1::ShareClass::Conditional.into(),
        version: 1,
        ..Default::default()
    }
}

fn granted() -> v1::AuthorisationGranted {
    v1::AuthorisationGranted {
        grantor: PROVIDER.to_owned(),
        grantee: CONSUMER.to_owned(),
        data_sets: vec![DATA_SET.to_owned()],
        valid: Some(v1::Period { from_ms: 1, to_ms: 0 }),
        quota_rows: QUOTA_ROWS,
        ..Default::default()
    }
}

fn body(random: &mut Random, grant: LeafIndex, written: &[LeafIndex]) -> Body {
    let authorisation = Some(v1::Leaf { index: grant.0 });
    let exchange = format!("small-{}", random.below(EXCHANGES));
    let rows = random.within(1..10);
    let [provider, consumer, data_set] = [PROVIDER, CONSUMER, DATA_SET].map(str::to_owned);

    match (random.below(10), random.pick(written)) {
        (0..3, Some(target)) => Body::Corrected(v1::Corrected {
            target: Some(v1::Leaf { index: target.0 }),
            field: "rows".to_owned(),
            value: rows.to_string(),
            reason: String::new(),
        }),
        (3, _) => Body::DataDelivered(v1::DataDelivered {
            exchange,
            authorisation,
            provider,
            consumer,
            data_set,
            rows,
            ..Default::default()
        }),
        _ => Body::AccessExecuted(v1::AccessExecuted {
            side: v1::Side::Provider.into(),
            exchange,
            authorisation,
            provider,
            consumer,
            data_set,
            outcome: v1::Outcome::Succeeded.into(),
            rows,
            ..Default::default()
        }),
    }
}
