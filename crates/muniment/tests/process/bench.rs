//! `muniment bench`: plausible figures, and a clear error where it cannot measure.

use std::fs;
use std::path::Path;

use serde_json::Value;

use crate::ledger::{json, munimentd};
use crate::muniment::{Ended, muniment, print_note};

/// The number of attempts, because the machine may be too busy to measure.
const TRIES: usize = 3;

fn bench(arguments: &[&str]) -> Ended {
    let program = munimentd();
    let fixed = ["bench", "--munimentd", program.to_str().expect("UTF-8"), "--window", "1", "--warm-up", "0"];
    muniment(fixed.iter().chain(arguments))
}

fn number(of: &Value, name: &str) -> f64 {
    of[name].as_f64().unwrap_or_else(|| panic!("{name}: {of}"))
}

#[test]
fn a_short_run_gives_consistent_figures_and_leaves_nothing_behind() {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("a directory beside the build");
    let path = dir.path().to_str().expect("UTF-8");
    let parts = ["--only", "single-1", "--leaves", "3000", "--copies", "--queries", "--reports", "500"];
    let run = || bench(&[&["--dir", path, "-o", "json"], &parts[..]].concat());
    let mut runs = (0..TRIES).map(|_| run());
    let ended = runs.find(|ended| !ended.stderr.contains("too busy to measure"));
    let report = json(&ended.expect("a run on a quiet machine").expect_code(0));

    assert_eq!(report["record_bytes"], 512);
    let memory = report["idle_rss_bytes"].as_array().expect("of each member");
    assert_eq!(memory.len(), 3);
    for bytes in memory.iter().map(|bytes| bytes.as_u64().expect("a number")) {
        assert!((4 << 20..512 << 20).contains(&bytes), "{bytes} bytes of an idle member");
    }
    for flush in ["flush_before", "flush_after"] {
        let flush = &report[flush];
        assert!(
            number(flush, "p50_ms") > 0.0 && number(flush, "p50_ms") <= number(flush, "p99_ms"),
            "{flush}"
        );
    }
    let [load] = &report["loads"].as_array().expect("loads")[..] else { panic!("one load: {report}") };
    assert_eq!((&load["name"], &load["workers"]), (&"single-1".into(), &1.into()));
    // One record a call, in a window of one second.
    let calls = number(load, "calls");
    assert!(calls >= 5.0 && number(load, "records_per_s") == calls, "{load}");
    let times = ["p50_ms", "p99_ms", "max_ms"].map(|name| number(load, name));
    assert!(times[0] > 0.0 && times.is_sorted() && times[2] <= 1_000.0, "{load}");
    // One worker, one call at a time: its calls fill the second.
    assert!(calls * times[0] <= 2_000.0 && calls * times[2] >= 500.0, "{load}");
    assert!(number(load, "node_cpu_us") > 1.0 && number(load, "load_cpu_us") > 1.0, "{load}");
    assert!(number(load, "written_ratio") >= 1.0, "every byte is written at least once: {load}");
    assert!((4e6..512e6).contains(&number(load, "peak_rss_bytes")), "{load}");
    let tree = &report["tree"];
    assert!(number(tree, "leaves") >= 3_000.0, "{tree}");
    // A receipt is built within its call, so building it takes less time than the call.
    let times = ["receipt_making_us", "receipt_call_us"].map(|name| number(tree, name));
    assert!(times[0] > 0.0 && times.is_sorted(), "{tree}");
    assert!(number(tree, "receipt_p99_ms") >= number(tree, "receipt_p50_ms"), "{tree}");
    assert!(number(tree, "receipt_remaking_us") > 0.0, "{tree}");
    assert!(number(tree, "restart_ms") > 0.0, "{tree}");
    let reports = &report["reports"];
    assert!(reports["exchanges"] == 500 && reports["day_ms"][1].as_f64() > Some(0.0), "{reports}");
    assert!((4e6..512e6).contains(&number(reports, "peak_rss_bytes")), "{reports}");
    let queries = &report["queries"];
    assert_eq!(queries["matches"], 100);
    assert!(number(queries, "p50_ms") > 0.0 && number(queries, "p50_ms") <= number(queries, "max_ms"));
    for name in ["filling_peak_rss_bytes", "rebuild_peak_rss_bytes"] {
        assert!((4e6..512e6).contains(&number(queries, name)), "{name}: {queries}");
    }
    let copies = &report["copies"];
    assert!(number(copies, "bytes") > 3_000.0 * 512.0, "{copies}");
    for name in ["copy_and_hash_s", "create_s", "verify_s", "restore_s", "lag_records"] {
        assert!(number(copies, name) > 0.0, "{name}: {copies}");
    }
    assert!(
        ["lag_p50_ms", "lag_p99_ms", "lag_max_ms"].map(|name| number(copies, name)).is_sorted(),
        "{copies}"
    );
    assert_eq!(fs::read_dir(dir.path()).expect("listed").count(), 0, "nothing is left behind");
}

/// The benchmark fails if a record of the mix is refused or flagged.
#[test]
fn the_realistic_mix_runs_without_a_flag() {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("a directory beside the build");
    let run = || {
        bench(&["--dir", dir.path().to_str().expect("UTF-8"), "-o", "json", "--only", "mix", "--leaves", "0"])
    };
    // On a busy machine, a window of one second may end before a call does.
    let is_measured = |ended: &Ended| {
        !ended.stderr.contains("too busy to measure") && !ended.stdout.contains("\"calls\": 0")
    };
    let report =
        json(&(0..TRIES).map(|_| run()).find(is_measured).expect("a run on a quiet machine").expect_code(0));
    let [load] = &report["loads"].as_array().expect("loads")[..] else { panic!("one load: {report}") };
    assert!(
        load["name"] == "mix-256x8" && number(load, "records_per_s") == 256.0 * number(load, "calls"),
        "{load}"
    );
}

#[test]
fn callers_at_five_distant_members_wait_at_least_the_round_trips_they_need() {
    let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("a directory beside the build");
    let path = dir.path().to_str().expect("UTF-8");
    let run = || bench(&["--dir", path, "-o", "json", "--round-trip", "30", "--members", "5"]);
    // On a busy machine, a window of one second may end before a call does.
    let has_calls = |ended: &Ended| {
        ended.stdout.matches("at_leader").count() == 4 && ended.stdout.matches("at_followers").count() == 4
    };
    let mut ended = run();
    for _ in 1..TRIES {
        if !has_calls(&ended) {
            ended = run();
        }
    }
    let report = json(&ended.expect_code(0));

    assert_eq!(report["idle_rss_bytes"].as_array().expect("of each member").len(), 5);
    assert!(report["members"] == 5 && report["tree"].is_null(), "{report}");
    let round_trip_ms = number(&report["round_trip"], "measured_ms");
    assert!(report["round_trip"]["set_ms"] == 30 && round_trip_ms >= 30.0, "{report}");
    let expected = [
        ("cities-commit", 80, &["at_leader", "at_followers"][..]),
        ("cities-receipt", 80, &["at_leader", "at_followers"]),
        ("leader-commit", 1, &["at_leader"]),
        ("leader-receipt", 1, &["at_leader"]),
        ("follower-commit", 1, &["at_followers"]),
        ("follower-receipt", 1, &["at_followers"]),
    ];
    let loads = report["loads"].as_array().expect("loads");
    assert_eq!(loads.len(), expected.len(), "{report}");
    for (load, (name, workers, places)) in loads.iter().zip(expected) {
        assert!(load["name"] == name && load["workers"] == workers, "{load}");
        let calls: f64 = places.iter().map(|place| number(&load[place], "calls")).sum();
        assert_eq!(calls, number(load, "calls"), "{load}");
        for place in places {
            // A commit takes a round trip to a quorum. A follower adds one to the leader.
            let least_ms = if *place == "at_leader" { 30.0 } else { 60.0 };
            let [p50_ms, p99_ms] = ["p50_ms", "p99_ms"].map(|name| number(&load[place], name));
            assert!([least_ms, p50_ms, p99_ms].is_sorted(), "{load}");
            assert!(
                (number(&load[place], "p50_round_trips") - p50_ms / round_trip_ms).abs() < 0.01,
                "{load}"
            );
        }
    }
}

#[test]
fn an_in_memory_disk_and_an_unknown_workload_are_refused_with_a_remedy() {
    if Path::new("/dev/shm").is_dir() {
        let refused = bench(&["--dir", "/dev/shm", "--only", "single-1", "--leaves", "0"]).expect_code(2);
        let expected = "/dev/shm is in memory: set --dir to a directory on a disk";
        assert!(refused.stderr.contains(expected) && refused.stdout.is_empty(), "{}", refused.stderr);
    } else {
        print_note("SKIPPED: THERE IS NO /dev/shm TO REFUSE");
    }
    let dir = env!("CARGO_TARGET_TMPDIR");
    for rest in [&["--leaves", "0"][..], &[], &["--only", "single-1"]] {
        let refused = bench(&[&["--dir", dir, "--only", "singel-1"], rest].concat()).expect_code(2);
        assert!(refused.stderr.contains("singel-1"), "it names what it does not know: {}", refused.stderr);
        assert!(refused.stderr.contains("single-64, cosigned-64"), "and what there is: {}", refused.stderr);
    }
    let refused = bench(&["--dir", dir, "--only", "cities"]).expect_code(2);
    assert!(refused.stderr.contains("with --round-trip also cities-commit"), "{}", refused.stderr);
}
