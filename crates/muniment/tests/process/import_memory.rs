//! An import takes at most 40 MiB besides its code, however many or long a file's rows are, and however many are rejected.

use std::fs;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use serde_json::Value;

use crate::import::{Logs, MAPPING, rejected_rows, row};

const MEMORY_KIB_MAX: u64 = 40 * 1024;

/// Imports a file with `--rejects`, checks the memory bound, and returns the counts.
fn import(logs: &Logs, file: &Path) -> Value {
    let rejects = logs.dir.path().join("rejects");
    let mut command = logs.command(&[file], &["--complete", "--rejects", rejects.to_str().unwrap()]);
    let mut process = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    let mut peak_kib = 0;
    while process.try_wait().unwrap().is_none() {
        // This is the kernel's own high-water mark, so no peak between two polls is missed.
        let status = fs::read_to_string(format!("/proc/{}/status", process.id())).unwrap_or_default();
        let kib = |name: &str| {
            let value = status.lines().find_map(|line| line.strip_prefix(name)?.strip_suffix("kB"))?;
            Some(value.trim().parse::<u64>().unwrap())
        };

        // How much of the program's own file is mapped depends on the kernel and on the build.
        if let Some((mark, code)) = kib("VmHWM:").zip(kib("RssFile:")) {
            peak_kib = peak_kib.max(mark.saturating_sub(code));
        }
        std::thread::sleep(Duration::from_millis(5));
    }
    assert!((1..=MEMORY_KIB_MAX).contains(&peak_kib), "{}: {peak_kib} KiB", file.display());
    serde_json::from_slice(&process.wait_with_output().unwrap().stdout).unwrap()
}

#[test]
fn long_rows_that_wait_to_be_judged_take_no_memory() {
    let logs = Logs::new(MAPPING.replace("exchange = { field = \"id\" }", "").leak());
    let long = "x".repeat(500_000);
    let rows: String = (0..150).map(|at| row(&long, at).replace("clinic", "long-rows")).collect();
    assert_eq!(import(&logs, &logs.write("long.jsonl", rows))["appended"], 150);
}

#[test]
fn rows_that_are_too_long_are_saved_whole_as_rejects() {
    let logs = Logs::new(MAPPING);
    let rows = ["a", "b", "c"].map(|letter| row(&letter.repeat(15_000_000), 0)).concat();
    assert_eq!(import(&logs, &logs.write("too-long.jsonl", &rows))["bad_rows"], 3);
    assert!(rejected_rows(&logs.dir.path().join("rejects")) == rows);
}

#[test]
fn half_a_million_rejected_rows_take_no_more_memory_than_few() {
    let logs = Logs::new(MAPPING);
    let rows = row("before-many-bad", 0) + &"bad\n".repeat(500_000);
    assert_eq!(import(&logs, &logs.write("bad.jsonl", rows))["bad_rows"], 500_000);
}

#[test]
fn no_csv_row_takes_many_times_its_size_in_memory() {
    let logs = Logs::new(MAPPING.replace("json-lines", "csv").leak());
    for (name, bad) in [
        ("columns", vec![b','; 15_000_000]),
        ("no-text", vec![0xff; 15_000_000]),
        ("open-quote", [&b"\"open"[..], &vec![b'\n'; 2_000_000]].concat()),
    ] {
        let good = format!("\nbehind-{name},1600000000000,org:clinic\n");
        let table = [b"id,at,consumer\n", &bad[..], good.as_bytes()].concat();
        let counts = import(&logs, &logs.write(name, table));
        assert!(counts["bad_rows"] == 1 && counts["appended"] == 1, "{name}: {counts}");
    }
}

#[test]
fn a_line_that_looks_wrapped_by_thousands_of_containers_is_one_bad_row() {
    let logs = Logs::new(MAPPING);
    let wrapped = "2026-01-01T00:00:00Z stdout F ".repeat(4_000) + "x\n" + &row("behind-wrapped", 0);
    let counts = import(&logs, &logs.write("wrapped.log", wrapped));
    assert!(counts["bad_rows"] == 1 && counts["appended"] == 1, "{counts}");
}
