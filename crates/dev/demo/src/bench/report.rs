//! The benchmark's report, as text or JSON.

use std::fmt::Write as _;
use std::path::Path;

use serde::Serialize;

use super::copies::CopiesRow;
use super::disk::{self, FlushTime};
use super::distance::{Latency, RoundTrip};
use super::load::Row;
use super::queries::QueriesRow;
use super::reports::ReportsRow;
use super::tree::{TreeRow, mib};

/// The results of one run. It serialises as the JSON output.
#[derive(Clone, Debug, Serialize)]
pub struct Report {
    version: &'static str,
    device: String,
    record_bytes: u64,
    members: u8,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) round_trip: Option<RoundTrip>,
    /// The latency of a durable 4 KiB write, before the run.
    flush_before: FlushTime,
    /// The same latency after the run.
    pub(super) flush_after: Option<FlushTime>,
    pub(super) idle_rss_bytes: Vec<u64>,
    pub(super) loads: Vec<Row>,
    pub(super) tree: Option<TreeRow>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) copies: Option<CopiesRow>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) queries: Option<QueriesRow>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) reports: Option<ReportsRow>,
}

impl Report {
    pub(super) fn new(device: String, record_bytes: u64, members: u8, dir: &Path) -> anyhow::Result<Self> {
        Ok(Self {
            version: env!("CARGO_PKG_VERSION"),
            device,
            record_bytes,
            members,
            round_trip: None,
            flush_before: disk::probe(dir)?,
            flush_after: None,
            idle_rss_bytes: Vec::new(),
            loads: Vec::new(),
            tree: None,
            copies: None,
            queries: None,
            reports: None,
        })
    }

    /// The results as text for people.
    pub fn to_table(&self) -> String {
        let mut text = format!(
            "muniment {}, {} byte records, {} members and the load on this machine, mutual TLS\ndisk {}\n",
            self.version, self.record_bytes, self.members, self.device
        );
        for (when, time) in [("before", Some(self.flush_before)), ("after", self.flush_after)] {
            if let Some(FlushTime { p50_ms, p99_ms }) = time {
                line(
                    &mut text,
                    format_args!("fdatasync of 4 KiB {when}: p50 {p50_ms:.3} ms, p99 {p99_ms:.3} ms"),
                );
            }
        }
        line(&mut text, format_args!("memory of an idle member: {}", mebibytes(&self.idle_rss_bytes)));

        if !self.loads.is_empty() {
            put_loads(&mut text, &self.loads);
        }
        if let Some(round_trip) = self.round_trip {
            line(&mut text, format_args!("\n{round_trip}"));
            put_latencies(&mut text, &self.loads);
        }

        if let Some(tree) = &self.tree {
            put_tree(&mut text, tree);
        }
        if let Some(queries) = &self.queries {
            line(&mut text, format_args!("\n{queries}"));
        }
        if let Some(reports) = &self.reports {
            line(&mut text, format_args!("\n{reports}"));
        }
        if let Some(copies) = &self.copies {
            line(&mut text, format_args!("\n{copies}"));
        }

        text.truncate(text.trim_end().len());
        text
    }
}

fn put_loads(text: &mut String, loads: &[Row]) {
    line(
        text,
        format_args!(
            "\n{:<16} {:>7} {:>10} {:>9} {:>9} {:>9} {:>12} {:>12} {:>8}",
            "load",
            "workers",
            "records/s",
            "p50 ms",
            "p99 ms",
            "max ms",
            "us/rec/node",
            "us/rec load",
            "written"
        ),
    );

    for row in loads {
        line(
            text,
            format_args!(
                "{:<16} {:>7} {:>10.0} {:>9.3} {:>9.3} {:>9.3} {:>12.1} {:>12.1} {:>7.1}x",
                row.name,
                row.workers,
                row.records_per_s,
                row.p50_ms,
                row.p99_ms,
                row.max_ms,
                row.node_cpu_us,
                row.load_cpu_us,
                row.written_ratio
            ),
        );
    }

    for row in loads {
        if let Some(records) = row.records_per_checkpoint {
            line(text, format_args!("{}: {records:.1} records per checkpoint", row.name));
        }
    }
}

fn put_latencies(text: &mut String, loads: &[Row]) {
    line(
        text,
        format_args!(
            "{:<16} {:<10} {:>7} {:>9} {:>9} {:>16} {:>16}",
            "load", "callers at", "calls", "p50 ms", "p99 ms", "p50 round trips", "p99 round trips"
        ),
    );

    for row in loads {
        for (place, latency) in [("leader", row.at_leader), ("followers", row.at_followers)] {
            let Some(Latency { calls, p50_ms, p99_ms, p50_round_trips, p99_round_trips }) = latency else {
                continue;
            };
            line(
                text,
                format_args!(
                    "{:<16} {place:<10} {calls:>7} {p50_ms:>9.3} {p99_ms:>9.3} {p50_round_trips:>16.2} \
                     {p99_round_trips:>16.2}",
                    row.name
                ),
            );
        }
    }
}

fn put_tree(text: &mut String, tree: &TreeRow) {
    line(text, format_args!("\nat {} leaves", tree.leaves));
    if tree.fill_records_per_s > 0.0 {
        line(text, format_args!("second half of the fill: {:.0} records/s", tree.fill_records_per_s));
    }
    line(text, format_args!("memory of a member: {}", mebibytes(&tree.rss_bytes)));

    line(
        text,
        format_args!(
            "receipt: p50 {:.3} ms, p99 {:.3} ms with its verification",
            tree.receipt_p50_ms, tree.receipt_p99_ms
        ),
    );
    line(
        text,
        format_args!(
            "receipt at the member: p50 below {:.0} us, mean {:.1} us to build it; mean {:.1} us from \
             request headers to response headers",
            tree.receipt_making_p50_us, tree.receipt_making_us, tree.receipt_call_us
        ),
    );
    line(text, format_args!("the same receipts again: mean {:.1} us to build one", tree.receipt_remaking_us));

    line(
        text,
        format_args!(
            "restart of a member to its first linearizable read: {:.0} ms, then {} MiB",
            tree.restart_ms,
            mib(tree.restarted_rss_bytes)
        ),
    );
}

fn line(text: &mut String, line: std::fmt::Arguments<'_>) {
    writeln!(text, "{line}").expect("a string takes everything");
}

fn mebibytes(bytes: &[u64]) -> String {
    let each: Vec<String> = bytes.iter().map(|bytes| format!("{}", mib(*bytes))).collect();
    format!("{} MiB", each.join(", "))
}
