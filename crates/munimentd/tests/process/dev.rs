//! `munimentd dev`.

use std::process::Stdio;

use muniment_demo::Process;

use crate::ledger::{Ledger, copy_dir, program};

#[test]
fn a_copy_of_a_ledger_runs_on_its_own_files() {
    let original = Ledger::create();
    let copy = tempfile::tempdir().expect("a directory");
    copy_dir(original.dir.path(), copy.path());

    let mut command = program();
    command.args(["dev", "--data", "."]).current_dir(copy.path()).stdout(Stdio::piped());
    let mut dev = Process::spawn(&mut command).expect("munimentd runs");
    dev.wait_for_dev_ledger().expect("the ledger is up");
    dev.stop().expect("it stops cleanly");

    // A member that has run has a Raft log.
    assert!(copy.path().join("hefei/data/raft").exists());
    assert!(!original.data_dir(0).join("raft").exists());
}
