//! Replaced tables leave the disk without a restart or a further write.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{fs, thread};

use muniment_object_store::{Engine as _, Fjall, Table, TableSnapshot};
use muniment_storage::FileDisk;

const TIMEOUT: Duration = Duration::from_secs(60);

fn open(dir: &Path) -> Box<dyn Table> {
    Fjall.open(&(Arc::new(FileDisk) as _), dir).unwrap()
}

/// Replaces every row, and takes a snapshot at once, as a spill does.
fn spill(table: &dyn Table, round: u8) -> Box<dyn TableSnapshot> {
    table.ingest(&mut (0..=u8::MAX).map(|key| (vec![key], vec![round; 100]))).unwrap();
    table.snapshot()
}

#[track_caller]
fn assert_reads(snapshot: &dyn TableSnapshot, round: u8) {
    for key in 0..=u8::MAX {
        assert_eq!(snapshot.get(&[key]).unwrap(), Some(vec![round; 100]));
    }
}

/// The number of fjall's lists of tables.
fn version_count(dir: &Path) -> usize {
    let files = fs::read_dir(dir.join("keyspaces/1")).unwrap().flatten();
    files.filter(|file| file.file_name().to_string_lossy().starts_with('v')).count()
}

fn table_lengths(dir: &Path) -> Vec<u64> {
    let tables = fs::read_dir(dir.join("keyspaces/1/tables")).unwrap().flatten();
    tables.filter_map(|table| Some(table.metadata().ok()?.len())).collect()
}

#[track_caller]
fn wait_until(what: &str, is_done: impl Fn() -> bool) {
    let began = Instant::now();
    while !is_done() {
        assert!(began.elapsed() < TIMEOUT, "timed out until {what}");
        thread::sleep(Duration::from_millis(20));
    }
}

#[test]
fn replaced_tables_are_freed_under_the_newest_snapshot() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let table = open(dir);

    // fjall moves the first table to a lower level, and merges when four more have arrived.
    for round in 0..4 {
        spill(&*table, round);
    }
    let newest = spill(&*table, 4);

    wait_until("the merged tables are gone", || version_count(dir) == 1 && table_lengths(dir).len() < 5);
    assert_reads(&*newest, 4);
    wait_until("the size is current", || table.disk_bytes() == table_lengths(dir).iter().sum::<u64>());

    drop((newest, table));
    assert_reads(&*open(dir).snapshot(), 4);
}

#[test]
fn replaced_tables_stay_as_long_as_an_older_snapshot_reads_them() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let table = open(dir);
    let mut snapshots: Vec<_> = (0..12).map(|round| spill(&*table, round)).collect();

    let newest = snapshots.remove(11);
    let older = snapshots.remove(6);
    let versions_before = version_count(dir);
    drop(snapshots);
    wait_until("earlier versions are freed", || version_count(dir) < versions_before);
    assert_reads(&*older, 6);

    drop(older);
    wait_until("one version is left", || version_count(dir) == 1);
    assert_reads(&*newest, 11);
}
