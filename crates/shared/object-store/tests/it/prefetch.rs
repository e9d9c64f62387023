//! Reads that wait for the disk are spread over threads.

use std::collections::HashSet;
use std::sync::Mutex;
use std::thread;
use std::time::Duration;

use crate::member::state_dir;

#[test]
fn slow_reads_are_shared_among_threads_and_each_is_made_once() {
    const READS: usize = 400;
    const DISK_LATENCY: Duration = Duration::from_millis(10);
    let dir = tempfile::tempdir().unwrap();
    let store = state_dir(dir.path()).storage().store;
    let snapshot = store.ingest(&mut [(vec![0, 0, 1], vec![2])].into_iter(), None).unwrap();

    let reads = Mutex::new(Vec::new());
    snapshot.in_parallel(READS, &|number| {
        thread::sleep(DISK_LATENCY);
        reads.lock().unwrap().push((number, thread::current().id()));
    });

    let (mut numbers, threads): (Vec<_>, HashSet<_>) = reads.into_inner().unwrap().into_iter().unzip();
    numbers.sort_unstable();
    assert_eq!(numbers, Vec::from_iter(0..READS));
    assert!((2..=16).contains(&threads.len()), "{} threads", threads.len());
}
