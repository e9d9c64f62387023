//! No member can hide a record by calling it deleted.

use futures::{StreamExt as _, TryStreamExt as _};
use muniment_client::{Class, Client, ListOptions, Options, WatchOptions};
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordName;
use muniment_proto::submission::Level;
use muniment_proto::v1::StoredRecord;

use crate::ledger::{Ledger, leaf};
use crate::liar::{Intercepted, liar};

fn delete(record: &mut StoredRecord) {
    *record = StoredRecord { content: None, ..record.clone() }.deleted();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_report_that_has_not_expired_is_refused_as_a_stub_alone() {
    let ledger = Ledger::bootstrap().await;
    let report = leaf(&ledger.submit(&ledger.client(0), 1, Level::Cosigned).await);

    let lie = |intercepted: Intercepted<'_>| match intercepted {
        Intercepted::Page(page) => page.records.iter_mut().for_each(delete),
        Intercepted::Watch(message) => message.records.iter_mut().for_each(delete),
        Intercepted::Record(response) => response.record.iter_mut().for_each(delete),
        _ => {}
    };
    let endpoints = vec![liar(&ledger, lie).await];
    let client = Client::new(&Options { endpoints, state_dir: None, ..ledger.options(0) }).unwrap();

    let listed = client.list(ListOptions { from: report, with_expired: true, ..ListOptions::default() });
    let watched = client.watch_with_expired(WatchOptions { from: report, filter: None });
    let watch_errors = watched.filter_map(|watched| std::future::ready(watched.err()));

    let errors = [
        listed.try_collect::<Vec<_>>().await.unwrap_err(),
        Box::pin(watch_errors).next().await.unwrap(),
        client.get(RecordName::Leaf(report), Freshness::Linearizable).await.unwrap_err(),
    ];
    for error in errors {
        assert_eq!(error.class(), Class::Tampered, "{error}");
    }
}
