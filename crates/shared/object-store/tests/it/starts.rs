//! A start uses a store only with a partial dump that fits it.

use std::fs;

use muniment_object_store::{discard, is_dump_due};

use crate::member::{Member, copy_dir, files_below, state_dir};

#[test]
fn a_state_that_never_spills_has_no_directory() {
    let mut member = Member::new();
    member.apply();
    member.dump();
    assert!(member.resume().unwrap().is_none() && !member.dir.path().join("state").exists());
    assert_eq!(files_below(&member.dir.path().join("ledger/world")).len(), 1);
}

#[test]
fn a_crash_at_each_step_of_a_spill_leaves_the_state() {
    let mut member = Member::new();
    let crash = |member: &mut Member, ingests| {
        member.apply();
        member.spill(true, ingests);
        member.restart();
        let ledger = member.ledger.as_ref().unwrap();
        assert!(!is_dump_due(ledger));
        ledger.view().unspilled_bytes() == 0
    };
    // The partial dump of the first spill has the whole state, so its table is not used.
    assert!(!crash(&mut member, false) && !crash(&mut member, true));
    member.apply();
    member.spill(true, true);
    for ingests in [true, false, true] {
        assert_eq!(crash(&mut member, ingests), ingests);
    }
    member.apply();
    member.dump();
    member.restart();
    assert_eq!(files_below(&member.dir.path().join("state/1/dumps")).len(), 1);
    assert_eq!(files_below(&member.dir.path().join("ledger/world")), [] as [std::path::PathBuf; 0]);
}

fn spilled_twice() -> Member {
    let mut member = Member::new();
    for _ in 0..2 {
        member.apply();
        member.spill(true, true);
    }
    member
}

#[test]
fn a_store_that_is_ahead_of_its_dump_is_not_used() {
    let mut member = spilled_twice();
    member.apply();
    member.spill(false, true);
    assert!(is_dump_due(member.ledger.as_ref().unwrap()));
    assert!(member.resume().unwrap_err().contains("between a spill and its partial dump"));
}

#[test]
fn a_dump_under_the_name_of_an_earlier_one_is_not_used() {
    let mut member = spilled_twice();
    let dump = files_below(&member.dir.path().join("state/1/dumps")).remove(0);
    fs::rename(&dump, dump.with_file_name(format!("{:016x}-{:016x}", 0, 1))).unwrap();
    assert!(member.resume().unwrap_err().contains("not the state dump that its name says"));
}

#[test]
fn a_store_that_is_behind_its_dump_or_missing_is_not_used() {
    let mut member = spilled_twice();
    let (objects, old) = (member.dir.path().join("state/1/objects"), member.dir.path().join("old"));
    copy_dir(&objects, &old);
    member.apply();
    member.spill(true, true);
    member.dump();
    member.ledger = None;
    fs::remove_dir_all(&objects).unwrap();
    assert!(member.resume().unwrap_err().contains("older than its partial dump"));
    fs::remove_dir_all(&objects).unwrap();
    fs::rename(&old, &objects).unwrap();
    assert!(member.resume().unwrap_err().contains("older than its partial dump"));
}

#[test]
fn a_newer_full_dump_replaces_the_store() {
    let mut member = spilled_twice();
    member.apply();
    // A release without object stores writes this after a downgrade.
    muniment_object_store::with_dump(&member.files.writer, member.meta(), &member.scene.ledger)
        .unwrap()
        .run()
        .unwrap();
    assert!(member.resume().unwrap().is_none());
    state_dir(member.dir.path()).clear();
    assert_eq!(files_below(&member.dir.path().join("state")).len(), 0);
}

#[test]
fn a_discarded_store_is_removed_with_its_last_view() {
    let mut member = spilled_twice();
    let view = member.ledger.take().unwrap().view();
    discard(&view);
    assert!(member.resume().unwrap().is_none());
    assert_eq!(view.digest(), Ok(member.digest()));
    drop(view);
    assert!(!member.dir.path().join("state/1").exists());
}

#[test]
fn a_view_keeps_its_objects_through_later_spills_and_compactions() {
    let mut member = spilled_twice();
    let (view, digest) = (member.ledger.as_ref().unwrap().view(), member.digest());
    for _ in 0..25 {
        member.apply();
        member.spill(false, true);
    }
    assert_eq!(view.digest(), Ok(digest));
    assert_eq!(member.ledger.as_ref().unwrap().view().digest(), Ok(member.digest()));
}
