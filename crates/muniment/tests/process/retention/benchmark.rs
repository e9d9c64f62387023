//! Measures what the deletion of a year costs a writer, and how much it frees.
//!
//! ```sh
//! cargo test --workspace --profile long --test process -- retention::benchmark --ignored
//! ```
//!
//! `REPORTS` sets the number of reports in each month.

use std::fs;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use muniment_client::Client;
use muniment_core::v1::record::Body;
use muniment_core::v1::{AccessExecuted, Record};
use muniment_proto::submission::Level;
use serde_json::json;

use super::{AgingLedger, DATA_SET};
use crate::bureaus::{FOUNDERS, block_on};
use crate::muniment::print_note;

const BATCH: usize = 1_000;
const MONTHLY_REPORTS: usize = 6_000;
/// How long writes are timed after an action, so that the work that it leaves in the background counts too.
const AFTERMATH: Duration = Duration::from_secs(5);

/// Writes twelve months of reports, each about one person. Returns their number.
fn write_year(ledger: &mut AgingLedger) -> usize {
    let monthly = std::env::var("REPORTS").map_or(MONTHLY_REPORTS, |number| number.parse().unwrap());
    let batches = monthly.div_ceil(BATCH);

    for month in 0..12 {
        for batch in 0..batches {
            let report = |number| {
                let exchange = format!("year-{month:x}-{batch:x}-{number:x}");
                let subject_tags = vec![format!("{exchange:-<32}").into_bytes()];
                ledger.report(AccessExecuted { exchange, subjects: 1, subject_tags, ..ledger.access() })
            };
            ledger.write(&(0..BATCH).map(report).collect::<Vec<_>>());
        }
        ledger.advance(30);
    }
    12 * batches * BATCH
}

/// Writes one record, and returns how long its commit took.
async fn timed_write(client: &Client, record: &Record) -> Duration {
    let prepared = client.prepare(record.clone()).unwrap();
    let began = Instant::now();

    client.submit(&prepared, Level::Committed).await.unwrap();
    began.elapsed()
}

/// Writes one record after another during an action, and prints the longest write.
fn measure(ledger: &mut AgingLedger, name: &str, action: impl FnOnce(&mut AgingLedger) + Send) {
    let client = ledger.bureaus.client("hefei");
    let access = ledger.access();
    let mut record = ledger.report(access.clone());

    let mut times = Vec::new();
    thread::scope(|scope| {
        let acting = scope.spawn(|| {
            action(ledger);
            thread::sleep(AFTERMATH);
        });

        block_on(async {
            while !acting.is_finished() {
                let exchange = format!("{name}-{:x}", times.len());
                record.body = Some(Body::AccessExecuted(AccessExecuted { exchange, ..access.clone() }));
                times.push(timed_write(&client, &record).await);
            }
        });
    });

    times.sort_unstable();
    let median = times[times.len() / 2];
    let longest = times[times.len() - 1];
    print_note(&format!("{name}: {} writes, median {median:.1?}, longest {longest:.1?}", times.len()));
}

fn size_of(path: &Path) -> usize {
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().map(|entry| size_of(&entry.path())).sum(),
        Err(_) => fs::metadata(path).map_or(0, |file| file.len().try_into().unwrap()),
    }
}

fn print_sizes(ledger: &AgingLedger, reports: usize) {
    for part in ["ledger/records/3y", "ledger/admissions", "ledger/world", "ledger", "lookup"] {
        let bytes = size_of(&ledger.bureaus.at("hefei/data").join(part));
        print_note(&format!("{part}: {bytes} bytes, {} for each of {reports} reports", bytes / reports));
    }
}

#[test]
#[ignore = "a benchmark"]
fn the_longest_write_during_a_snapshot_and_during_the_deletion_of_a_year() {
    let Some(mut ledger) = AgingLedger::bootstrap(&FOUNDERS, 360 + 1_100 + 31) else { return };
    let reports = write_year(&mut ledger);
    let last_segment = ledger.segments("hefei/data").pop().unwrap();

    // A backup requests a snapshot. The first one also copies the year, so it is not timed.
    let back_up = "munimentd backup create backup --config hefei/munimentd.toml";
    ledger.run(back_up).expect_code(0);
    print_sizes(&ledger, reports);

    ledger.advance(1_100);
    ledger.adopt_floor(3);

    // A move of the clock delays a write too. So a hold keeps the reports until the clock has settled.
    ledger.appoint("wuhu", &["ROLE_SUPERVISOR"]);
    let hold = ledger.submit("wuhu", json!({"legal_hold_set": {"data_set": DATA_SET, "ground": "Audit"}}));
    ledger.pass_notice();

    measure(&mut ledger, "idle", |_| ());
    // A deletion takes up to three snapshots.
    measure(&mut ledger, "snapshots", |ledger| {
        for _ in 0..3 {
            ledger.run(back_up).expect_code(0);
        }
    });
    measure(&mut ledger, "deletion", |ledger| {
        ledger.submit("wuhu", json!({"legal_hold_lifted": {"hold": {"index": hold}}}));
        for code in FOUNDERS {
            ledger.wait_deleted(&format!("{code}/data"), last_segment);
        }
    });
    print_sizes(&ledger, reports);
}
