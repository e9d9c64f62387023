//! Services that submit records continuously, and remember which were acknowledged.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use muniment_client::{Class, Client, Prepared, RetryPolicy};
use muniment_core::verify::{Outcome, verify};
use muniment_core::{BureauNumber, LeafIndex};
use muniment_proto::submission::Level;
use tokio::task::JoinSet;

use crate::ledger::{Ledger, until};

const CALL_INTERVAL: Duration = Duration::from_millis(10);
/// Serial numbers that one caller may use up.
const SERIALS: u64 = 1_000_000;

pub(crate) struct Acknowledged {
    pub(crate) submitter: BureauNumber,
    pub(crate) prepared: Prepared,
    pub(crate) leaf: LeafIndex,
}

/// Callers of every bureau, each at its own member. Every second record waits for its receipt.
pub(crate) struct Load {
    shared: Arc<Shared>,
    callers: JoinSet<Vec<Acknowledged>>,
}

#[derive(Default)]
struct Shared {
    is_over: AtomicBool,
    /// Acknowledgements by bureau.
    acknowledged: [AtomicU64; 3],
    /// Receipts that came with an acknowledgement.
    receipts: AtomicU64,
    /// Calls that failed and were retried.
    retries: AtomicU64,
}

impl Load {
    /// Starts `callers` callers per bureau.
    pub(crate) fn start(ledger: &Ledger, callers: u64) -> Self {
        let shared = Arc::new(Shared::default());
        let mut running = JoinSet::new();
        for bureau in 0..3 {
            for caller in 0..callers {
                let mut options = ledger.options(bureau);
                // Pins do not matter here, and each one costs a flush on the disk that the members use.
                options.state_dir = None;
                // Retry in this test and not in the client, so that failures are counted.
                options.retry = RetryPolicy::ONCE;
                let client = Client::new(&options).expect("the options hold");
                let first = (1 + caller) * SERIALS;
                let template = ledger.access(&client, first);
                let make = move |serial: u64| numbered(&template, first + serial);
                running.spawn(call(client, bureau, make, Arc::clone(&shared)));
            }
        }
        Self { shared, callers: running }
    }

    /// Waits until each of these bureaus has had `further` more acknowledgements.
    pub(crate) async fn wait(&self, bureaus: &[usize], further: u64) {
        let count = |bureau: usize| self.shared.acknowledged[bureau].load(Ordering::SeqCst);
        let due: Vec<u64> = bureaus.iter().map(|bureau| count(*bureau) + further).collect();
        until(async || bureaus.iter().zip(&due).all(|(bureau, due)| count(*bureau) >= *due).then_some(()))
            .await;
    }

    /// The numbers of receipts and of retried calls so far.
    pub(crate) fn receipts_and_retries(&self) -> (u64, u64) {
        let Shared { receipts, retries, .. } = &*self.shared;
        (receipts.load(Ordering::SeqCst), retries.load(Ordering::SeqCst))
    }

    /// Lets every caller finish its current record, so that nothing is in flight afterwards.
    pub(crate) async fn end(mut self) -> Vec<Acknowledged> {
        self.shared.is_over.store(true, Ordering::SeqCst);
        let mut all = Vec::new();
        while let Some(caller) = self.callers.join_next().await {
            all.extend(caller.expect("no caller failed"));
        }
        all
    }
}

/// The template's record with this serial number.
fn numbered(template: &muniment_core::v1::Record, serial: u64) -> muniment_core::v1::Record {
    let mut record = template.clone();
    if let Some(muniment_core::v1::record::Body::AccessExecuted(access)) = &mut record.body {
        access.exchange = format!("load-{}-{serial}", record.submitter);
        access.rows = serial;
    }
    record
}

async fn call(
    client: Client,
    bureau: usize,
    record: impl Fn(u64) -> muniment_core::v1::Record,
    shared: Arc<Shared>,
) -> Vec<Acknowledged> {
    let mut acknowledged = Vec::new();
    for serial in 0..SERIALS {
        if shared.is_over.load(Ordering::SeqCst) {
            break;
        }
        let level = if serial % 2 == 0 { Level::Committed } else { Level::Cosigned };
        let prepared = client.prepare(record(serial)).expect("a valid record");
        let submitted = loop {
            match client.submit(&prepared, level).await {
                Ok(submitted) => break submitted,
                Err(error) => assert_eq!(error.class(), Class::Unavailable, "{error}"),
            }
            shared.retries.fetch_add(1, Ordering::SeqCst);
            tokio::time::sleep(CALL_INTERVAL).await;
        };
        if let Some(receipt) = submitted.receipt {
            assert_eq!(verify(&receipt.text, client.trust()).outcome, Outcome::Verified);
            shared.receipts.fetch_add(1, Ordering::SeqCst);
        }
        let leaf = submitted.place.expect("an acknowledgement names its leaf").leaf;
        let submitter = client.bureau().expect("it has one");
        acknowledged.push(Acknowledged { submitter, prepared, leaf });
        shared.acknowledged[bureau].fetch_add(1, Ordering::SeqCst);
        tokio::time::sleep(CALL_INTERVAL).await;
    }
    acknowledged
}
