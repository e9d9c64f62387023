//! The output and exit codes of `munimentd fsck`.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use muniment_core::{BureauNumber, LedgerId, NodeId, Suite};
use muniment_storage::{DataDir, FileDisk, Identity, SideFile, ledger};

fn data_dir() -> (tempfile::TempDir, DataDir) {
    let dir = tempfile::tempdir().expect("a temporary directory");
    let identity = Identity {
        ledger_id: LedgerId([1; 32]),
        origin: "anhui.example/ledger/test".to_owned(),
        suite: Suite::Sha256,
        bureau: BureauNumber(1),
        node_id: NodeId(1),
        incarnation: 1,
    };
    let data = DataDir::open(Arc::new(FileDisk), dir.path(), &identity).expect("a new data directory opens");
    ledger::open(data.disk(), &data.ledger_dir(), &identity).expect("an empty ledger opens");
    (dir, data)
}

fn check(arguments: &[&str], dir: &Path, code: i32, expected: &str) {
    let output = Command::new(env!("CARGO_BIN_EXE_munimentd"))
        .arg("fsck")
        .arg(dir)
        .args(arguments)
        .output()
        .expect("the binary under test runs");
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert_eq!(output.status.code(), Some(code), "{text}");
    assert!(text.contains(expected), "{text}");
}

#[test]
fn a_sound_directory_exits_0_a_damaged_one_1_and_one_that_can_not_be_checked_2() {
    let (dir, data) = data_dir();
    check(&[], dir.path(), 2, "in use by another process");
    data.store(SideFile::Vote, b"node 2 in term 7").expect("it can be written");
    drop(data);
    check(&[], dir.path(), 0, "sound: 0 leaves");
    check(&["--json"], dir.path(), 0, "\"sound\": true");
    check(&["-o", "json"], dir.path(), 0, "\"sound\": true");
    check(&[], &dir.path().join("nothing"), 2, "is not a directory");
    let above = tempfile::tempdir().expect("a temporary directory");
    check(&[], above.path(), 2, "has neither an `identity` file nor a ledger");
    assert_eq!(fs::read_dir(above.path()).expect("it is there").count(), 0, "nothing is made there");
    let vote = fs::read(dir.path().join("VOTE")).expect("it was kept");
    fs::write(dir.path().join("VOTE"), &vote[1..]).expect("it can be written");
    check(
        &[],
        dir.path(),
        1,
        "damaged: VOTE at byte 0: its digest does not match; the next start restores it from its copy",
    );
    fs::write(dir.path().join("VOTE"), vote).expect("it can be written");
    let current = dir.path().join("ledger/CURRENT");
    let mut bytes = fs::read(&current).expect("CURRENT is there");
    bytes[60] ^= 1;
    fs::write(&current, bytes).expect("CURRENT can be written");
    check(&[], dir.path(), 1, "damaged: ledger/CURRENT at byte 0");
    check(&["--json"], dir.path(), 1, "\"file\": \"ledger/CURRENT\"");
}

/// A new member's directory must not be reported as damaged.
#[test]
fn a_directory_in_which_no_member_has_run_is_sound() {
    let (dir, data) = data_dir();
    drop(data);
    fs::remove_dir_all(dir.path().join("ledger")).expect("it is there");
    check(&[], dir.path(), 0, "nothing was ever written here");
    fs::write(dir.path().join("VOTE"), "a member that had voted").expect("the directory can be written");
    check(&[], dir.path(), 1, "damaged: ledger/CURRENT");
}
