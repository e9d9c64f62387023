//! Batches in a ledger that has millions of records, beside etcd's in an empty cluster.

use super::spread::{Spread, rounded};
use super::{Bench, ETCD_BATCHES, MIX, Pairs, RATE, number};

const LEAVES: &str = "3000000";
/// Long enough for several spills and the compactions that follow them.
const WINDOW_SECONDS: &str = "30";
const MIB: f64 = 1024.0 * 1024.0;

/// Fills a new ledger with plain batches in each round, runs the mix on it, and prints a table.
pub(super) fn compare(bench: &Bench, rounds: u8) -> Result<(), String> {
    let mut plain = Pairs::new();
    let mut mixed = Pairs::new();
    let mut peak_mib: f64 = 0.0;

    for round in 1..=rounds {
        let [workers, puts] = ETCD_BATCHES;
        let etcd = number(&bench.etcd(&["-workers", workers, "-batch", puts])?, RATE.0)?;

        let report =
            bench.muniment(None, &["--only", MIX, "--leaves", LEAVES, "--window", WINDOW_SECONDS])?;
        let filling = number(&report, "fill_records_per_s")?;
        let mix = number(&report, RATE.0)?;
        eprintln!("round {round} of {rounds}: plain {filling:.0}, mix {mix:.0}, etcd {etcd:.0} records/s");

        plain.push([filling, etcd]);
        mixed.push([mix, etcd]);
        peak_mib = peak_mib.max(number(&report, "peak_rss_bytes")? / MIB);
    }

    println!("\n| Records/s, at {LEAVES} leaves | Muniment | etcd | Ratio |\n|---|---|---|---|");
    for (title, pairs) in [("Plain batches, the second half", &plain), ("The mix, afterwards", &mixed)] {
        let [ours, theirs, ratio] = Spread::of_pairs(pairs);
        println!("| {title} | {ours} | {theirs} | {ratio} |");
    }
    println!("\nThe members' peak memory was {} MiB.", rounded(peak_mib));
    Ok(())
}
