//! `munimentd dev`.

use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

use rustix::process::{Pid, Signal, kill_process};

use crate::ledger::{Ledger, copy_dir, program};

#[test]
fn a_copy_of_a_ledger_runs_on_its_own_files() {
    let original = Ledger::create();
    let copy = tempfile::tempdir().expect("a directory");
    copy_dir(original.dir.path(), copy.path());
    let mut dev = program();
    dev.args(["dev", "--data", "."]).current_dir(copy.path()).stdout(Stdio::piped());
    let mut dev = dev.spawn().expect("munimentd runs");
    let mut lines = BufReader::new(dev.stdout.take().expect("its output")).lines().map_while(Result::ok);
    let is_up = lines.any(|line| line == "Ctrl-C ends it.");
    kill_process(Pid::from_child(&dev), Signal::TERM).expect("it is ours");
    assert!(dev.wait().expect("it ends").success() && is_up);
    // A member that has run has a Raft log.
    assert!(copy.path().join("hefei/data/raft").exists());
    assert!(!original.data_dir(0).join("raft").exists());
}
