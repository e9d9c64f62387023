//! Batches of the mix beside etcd's, on a new cluster and after ten million records.

use super::spread::{Spread, rounded};
use super::{Bench, ETCD_BATCHES, MIX, Pairs, RATE, number};

/// Long enough for several spills and the compactions that follow them.
const WINDOW_SECONDS: &str = "30";
const MIB: f64 = 1024.0 * 1024.0;

struct Row {
    title: &'static str,
    /// Its name in `muniment bench`.
    load: &'static str,
    /// The records that both systems get before the warm-up.
    fill: &'static str,
}

const ROWS: [Row; 4] = [
    Row { title: "The mix, on a new ledger", load: MIX, fill: "0" },
    Row { title: "The same with 10,000 grants", load: "grants-256x8", fill: "0" },
    Row { title: "The same with both sides reporting", load: "sides-256x8", fill: "0" },
    Row { title: "The mix, after 10⁷ records of it", load: MIX, fill: "10000000" },
];

/// Runs each row on new clusters in each round, and prints a table.
pub(super) fn compare(bench: &Bench, rounds: u8) -> Result<(), String> {
    let [workers, puts] = ETCD_BATCHES;
    let window = format!("{WINDOW_SECONDS}s");
    let mut results = ROWS.map(|row| (row, Pairs::new()));
    let mut peak_mib: f64 = 0.0;

    for round in 1..=rounds {
        // Rows that follow each other share a run of etcd.
        let mut etcd = (None, 0.0);

        for (Row { title, load, fill }, pairs) in &mut results {
            if etcd.0 != Some(*fill) {
                let report =
                    bench.etcd(&["-workers", workers, "-batch", puts, "-window", &window, "-fill", fill])?;
                etcd = (Some(*fill), number(&report, RATE.0)?);
            }

            let options = ["--only", load, "--leaves", "0", "--window", WINDOW_SECONDS, "--fill", fill];
            let report = bench.muniment(None, &options)?;
            let ours = number(&report, RATE.0)?;
            eprintln!("round {round} of {rounds}, {title}: Muniment {ours:.0}, etcd {:.0} records/s", etcd.1);

            pairs.push([ours, etcd.1]);
            peak_mib = peak_mib.max(number(&report, "peak_rss_bytes")? / MIB);
        }
    }

    println!("\n| Records/s | Muniment | etcd | Ratio |\n|---|---|---|---|");
    for (row, pairs) in &results {
        let [ours, theirs, ratio] = Spread::of_pairs(pairs);
        println!("| {} | {ours} | {theirs} | {ratio} |", row.title);
    }
    println!("\nThe members' peak memory was {} MiB.", rounded(peak_mib));
    Ok(())
}
