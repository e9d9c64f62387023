//! One bureau's services exceed their rate, and the test measures the throughput left to the others.
//!
//! In production each bureau has its own machines. Here all share one, and even a refused flood would take
//! the others' CPU time. So the flood and its member run at the lowest priority.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use muniment_core::{RequestId, record, v1 as records};
use muniment_proto::v1;
use muniment_proto::v1::ledger_service_client::LedgerServiceClient;
use rustix::process::{Pid, setpriority_process};

use crate::dialler::Dialler;
use crate::honest::{HonestLoad, check_memory, raft_terms};
use crate::ledger::{Ledger, now, until};

/// The records per second that a bureau may write through its member. The honest bureaus stay below it.
const RATE: &str = "rate.records_per_second=400";
/// The interval between the others' calls. It is longer than a call takes beside a limited flood, and shorter
/// than beside an unlimited one. At 50 ms, even an unlimited flood would cost them nothing.
const PACE: Duration = Duration::from_millis(20);
const CONNECTIONS: u64 = 8;
/// Calls in flight on each connection at all times, alternately batches and streams.
const CALLS: u64 = 8;
/// Records of one batch, and of one message of a stream.
const RECORDS: u64 = 50;
/// The length of one measurement of the others' throughput. `ROUNDS` alternate with and without the flood.
const WINDOW: Duration = Duration::from_secs(3);
const ROUNDS: usize = 4;
/// Other work on the machine can spoil a window. Further rounds average that out, but not a real loss.
const ROUNDS_MAX: usize = 20;
/// With fewer refusals, there was no flood.
const REFUSALS_MIN: f64 = 100.0;
/// The lowest scheduling priority, as a nice value.
const LOWEST_PRIORITY: i32 = 19;

/// A flood on its own thread. It runs until `end` is called.
struct Flood {
    is_over: Arc<AtomicBool>,
    thread: JoinHandle<()>,
}

impl Flood {
    fn begin(dialler: Dialler, template: records::Record, sent: Arc<AtomicU64>) -> Self {
        let is_over = Arc::new(AtomicBool::new(false));
        let stop = Arc::clone(&is_over);
        let thread = std::thread::spawn(move || {
            setpriority_process(None, LOWEST_PRIORITY).expect("anybody may give way");
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            let connections = (0..CONNECTIONS).map(|_| connection(&dialler, &template, &stop, &sent));
            runtime.expect("threads").block_on(join_all(connections));
        });
        Self { is_over, thread }
    }

    fn end(self) {
        self.is_over.store(true, Ordering::SeqCst);
        self.thread.join().expect("it did not fail");
    }
}

/// Floods over one connection, and ignores the responses.
async fn connection(dialler: &Dialler, template: &records::Record, is_over: &AtomicBool, sent: &AtomicU64) {
    let Ok(channel) = dialler.channel().await else { return };
    let calls = (0..CALLS).map(|call| {
        let mut service = LedgerServiceClient::new(channel.clone());
        async move {
            while !is_over.load(Ordering::SeqCst) {
                let first = sent.fetch_add(RECORDS, Ordering::SeqCst);
                let records = (first..first + RECORDS).map(|serial| new_record(template, serial));
                if call % 2 == 0 {
                    let records = records.collect();
                    let request_id = request_id(first);
                    let batch = v1::SubmitBatchRequest { request_id, records, ..Default::default() };
                    drop(service.submit_batch(batch).await);
                } else {
                    let item = |(serial, record)| v1::StreamItem {
                        request_id: request_id(serial),
                        record: Some(record),
                    };
                    let items = (first..).zip(records).map(item).collect();
                    let message = v1::SubmitStreamRequest { items, ..Default::default() };
                    let responses = service.submit_stream(futures::stream::iter([message])).await;
                    // One result is enough to send the next.
                    if let Ok(responses) = responses {
                        drop(responses.into_inner().message().await);
                    }
                }
            }
        }
    });
    join_all(calls).await;
}

/// Lowers the priority of every thread of a process. Threads that it starts later inherit that.
fn lower_priority(process: u32) {
    let threads = std::fs::read_dir(format!("/proc/{process}/task")).expect("it runs");
    for thread in threads {
        let id = thread.expect("a thread").file_name().into_string().ok().and_then(|id| id.parse().ok());
        // A thread that has exited meanwhile can be ignored.
        setpriority_process(Pid::from_raw(id.expect("a number")), LOWEST_PRIORITY).unwrap_or_default();
    }
}

fn request_id(serial: u64) -> Bytes {
    let mut random = [0x66; 10];
    random[..8].copy_from_slice(&serial.to_be_bytes());
    Bytes::copy_from_slice(&RequestId::new(now(), random).0)
}

fn new_record(template: &records::Record, serial: u64) -> v1::NewRecord {
    let mut access = template.clone();
    if let Some(records::record::Body::AccessExecuted(access)) = &mut access.body {
        access.exchange = format!("flood-{serial}");
    }
    let record = Bytes::from(record::encode(&access).expect("a valid record"));
    v1::NewRecord { blind: Bytes::from_static(&[7; 16]), record }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bureau_that_floods_its_member_leaves_the_others_nine_tenths_of_their_throughput() {
    let ledger = Ledger::bootstrap_alone(&[RATE]).await;
    let leader = ledger.leader().await;
    let (bad, other) = ((leader + 1) % 3, (leader + 2) % 3);
    lower_priority(ledger.pid(bad));
    // More callers would keep a slow machine so busy that the flood never runs.
    let mut honest = HonestLoad::start_at(&ledger, &[leader, other], 1, PACE).await;
    let terms = raft_terms(&ledger).await;
    let sent = Arc::new(AtomicU64::new(0));
    let (mut without, mut with) = (Vec::new(), Vec::new());
    let sum = |rates: &[f64]| rates.iter().sum::<f64>();
    let is_kept = |with: &[f64], without: &[f64]| sum(with) >= 0.9 * sum(without);
    let (refusals, mut refused) = (format!("muniment_rate_limited_total{{bureau=\"{}\"}}", bad + 1), 0.0);
    while with.len() < ROUNDS
        || with.len() < ROUNDS_MAX && !(is_kept(&with, &without) && refused > REFUSALS_MIN)
    {
        without.push(honest.throughput(WINDOW).await);
        let template = ledger.access(&ledger.client(bad), 1);
        let flood = Flood::begin(ledger.dialler(bad, bad), template, Arc::clone(&sent));
        with.push(honest.throughput(WINDOW).await);
        // This blocks until the calls in flight have finished.
        tokio::task::spawn_blocking(|| flood.end()).await.expect("it ends");
        let metrics = until(async || ledger.try_metrics(bad).await).await;
        refused = metrics.get(&refusals).copied().unwrap_or_default();
    }
    let sent = sent.load(Ordering::SeqCst);
    let summary = format!(
        "calls a second without {without:.0?}, with {with:.0?}; {sent} records sent by the flood, {refused} refusals"
    );
    assert!(refused > REFUSALS_MIN, "no flood: {summary}");
    assert!(is_kept(&with, &without), "{summary}");
    assert_eq!(raft_terms(&ledger).await, terms, "an election");
    check_memory(&ledger);
}
