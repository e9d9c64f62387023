//! Backups, replicas and `munimentd recover` after a deletion, using the commands in `docs/operate/`.

use std::fs;

use muniment_core::Suite;
use serde_json::json;

use super::{AgingLedger, History, NEW_MARKER, OLD_MARKER};
use crate::bureaus::{DEPLOYMENT, FOUNDERS, RECOVERY, block, wait_until};
use crate::ledger::json;
use crate::muniment::{Ended, copy_dir};
use crate::recovery::{NEW_ORIGIN, recover};

const DELETED: i32 = 8;
pub(super) const REPLICA_DATA: &str = "hefei/replica/data";
/// The segment with [`NEW_MARKER`], below `ledger` or `evidence`.
const KEPT_SEGMENT: &str = "records/3y/00000001";

pub(super) fn create(ledger: &AgingLedger, member: &str, backup: &str) -> Ended {
    ledger.bureaus.run(member, &format!("munimentd backup create {backup} --config $CODE/munimentd.toml"))
}

fn verify(ledger: &AgingLedger, arguments: &str) -> Ended {
    ledger.bureaus.run("hefei", &format!("munimentd backup verify {arguments} --trust trust.json"))
}

fn has(ledger: &AgingLedger, dir: &str, marker: &str) -> bool {
    !ledger.files_with(dir, marker).is_empty()
}

fn read_at_replica(ledger: &AgingLedger, leaf: u64) -> Ended {
    ledger.bureaus.run_at_replica(&format!("muniment --stale record get {leaf} -o json"))
}

pub(super) fn start_replica(ledger: &mut AgingLedger, options: &str) {
    ledger.bureaus.start_replica(&format!("{} {options}", block(DEPLOYMENT, "serve")));
    ledger.bureaus.wait_page("replica", "/readyz", "200 OK");
}

/// Checks that the replica serves the new reports, and says that the old ones are deleted.
fn assert_replica_has_deleted(History { ledger, old, new, .. }: &History) {
    let stub = json(&read_at_replica(ledger, old[0]).expect_code(DELETED));
    assert_eq!(stub["deleted"], true, "{stub}");

    assert!(read_at_replica(ledger, new[0]).expect_code(0).stdout.contains(NEW_MARKER));
    let prove = format!("muniment receipt get {} >r; muniment verify r --trust trust.json", ledger.grant);
    ledger.bureaus.run_at_replica(&prove).expect_code(0);
}

fn correct(ledger: &AgingLedger, leaf: u64) -> u64 {
    let correction = json!({"target": {"index": leaf}, "field": "rows", "value": "2", "reason": "late"});
    ledger.submit("hefei", json!({"corrected": correction}))
}

#[test]
fn a_backup_follows_a_deletion_and_restores_a_member() {
    // This backup ends within the segment that is deleted.
    let on_first_day = |ledger: &mut AgingLedger| {
        create(ledger, "hefei", "early").expect_code(0);
        ledger.write_reports("after-the-backup", 2);
    };
    let Some(History { mut ledger, old, new, .. }) = History::with(&["hefei", "bozhou"], on_first_day) else {
        return;
    };
    create(&ledger, "hefei", "late").expect_code(0);

    ledger.adopt_floor(3);
    ledger.pass_notice();
    wait_until("a backup during the deletion has followed it", || {
        create(&ledger, "hefei", "during").expect_code(0);
        !has(&ledger, "during", OLD_MARKER)
    });

    assert!(has(&ledger, "early", OLD_MARKER) && has(&ledger, "late", OLD_MARKER));
    for backup in ["early", "late", "during", "new"] {
        let created = create(&ledger, "hefei", backup).expect_code(0).stdout;
        assert!(created.contains("have expired and are deleted"), "{created}");
        assert!(!has(&ledger, backup, OLD_MARKER) && has(&ledger, backup, NEW_MARKER), "{backup}");

        for part in ["", "--part 1/2"] {
            let checked = json(&verify(&ledger, &format!("{backup} {part} --json")).expect_code(0));
            assert_eq!(checked["deleted_reports"], 5, "{checked}");
            assert_eq!(checked["later_backup_unfinished"], false, "{checked}");
            assert!((old[2] + 1..=new[0]).contains(&checked["kept_from"].as_u64().unwrap()), "{checked}");
        }
    }

    let restore = |backup| format!("BACKUP={backup}\n{}", block(RECOVERY, "restore"));
    ledger.bureaus.destroy("bozhou");

    fs::remove_file(ledger.bureaus.at(&format!("new/evidence/{KEPT_SEGMENT}"))).unwrap();
    for part in ["", "--part 2/2"] {
        let found = verify(&ledger, &format!("new {part}")).expect_code(1).stdout;
        assert!(found.contains(KEPT_SEGMENT) && found.contains("missing"), "{found}");
    }
    ledger.bureaus.run("bozhou", &restore("new")).expect_code(1);

    ledger.bureaus.run("bozhou", &restore("early")).expect_code(0);
    ledger.bureaus.start("bozhou");
    ledger.bureaus.wait_healthy("hefei", &["hefei", "bozhou"]);
    correct(&ledger, old[0]);
    ledger.bureaus.admin("bozhou", &format!("muniment record get {}", old[1])).expect_code(DELETED);

    ledger.bureaus.stop("bozhou");
    let checked = ledger.bureaus.run("bozhou", "munimentd fsck bozhou/data").expect_code(0).stdout;
    assert!(checked.contains("5 of the leaves are deleted reports"), "{checked}");

    fs::remove_file(ledger.bureaus.at(&format!("bozhou/data/ledger/{KEPT_SEGMENT}"))).unwrap();
    let found = ledger.bureaus.run("bozhou", "munimentd fsck bozhou/data").expect_code(1).stdout;
    assert!(found.contains(KEPT_SEGMENT) && found.contains("missing"), "{found}");
}

#[test]
fn a_member_whose_files_end_before_the_deleted_reports_is_told_the_way_out() {
    let on_first_day = |ledger: &mut AgingLedger| {
        create(ledger, "bozhou", "early").expect_code(0);
        ledger.bureaus.stop("bozhou");
        copy_dir(&ledger.bureaus.at("bozhou/data"), &ledger.bureaus.at("early-volume"));
        ledger.bureaus.start("bozhou");
        ledger.bureaus.wait_healthy("hefei", &FOUNDERS);

        ledger.write_reports("after-the-backup", 2);
    };
    let Some(mut history) = History::with(&FOUNDERS, on_first_day) else { return };
    history.delete();
    let History { mut ledger, new, .. } = history;
    let data = ledger.bureaus.at("bozhou/data");

    ledger.bureaus.destroy("bozhou");
    let restore = format!("BACKUP=early\n{}", block(RECOVERY, "restore"));
    let refused = ledger.bureaus.run("bozhou", &restore).expect_code(1).stderr;
    assert!(
        refused.contains("nothing was restored") && refused.contains("empty data directory"),
        "{refused}"
    );
    assert!(!data.join("ledger").exists());

    // Nothing checks a volume's snapshot before the member starts on it.
    copy_dir(&ledger.bureaus.at("early-volume"), &data);
    ledger.bureaus.start("bozhou");
    ledger.bureaus.wait_page("bozhou", "/readyz", "start it with an empty one");

    ledger.bureaus.destroy("bozhou");
    ledger.bureaus.run("bozhou", "munimentd init --config $CODE/munimentd.toml").expect_code(0);
    ledger.bureaus.start("bozhou");
    ledger.bureaus.wait_healthy("hefei", &FOUNDERS);
    ledger.bureaus.admin("bozhou", &format!("muniment record get {}", new[0])).expect_code(0);
}

#[test]
fn an_offline_replica_serves_the_expired_reports_of_a_backup() {
    let Some(History { mut ledger, old, .. }) = History::before_deletion(&["hefei", "bozhou"]) else {
        return;
    };
    ledger.bureaus.stop("hefei");
    ledger.bureaus.start_with("hefei", "--set disk.keep_expired=true");
    ledger.bureaus.wait_healthy("hefei", &["hefei", "bozhou"]);

    ledger.adopt_floor(3);
    ledger.pass_notice();
    ledger.wait_deleted("bozhou/data", 0);

    // The backup regains what its first member lacked.
    create(&ledger, "bozhou", "backup").expect_code(0);
    assert!(!has(&ledger, "backup", OLD_MARKER));
    ledger.write_reports("between-the-backups", 1);
    create(&ledger, "hefei", "backup").expect_code(0);
    assert_eq!(json(&verify(&ledger, "backup --json").expect_code(0))["kept_from"], 0);

    ledger.bureaus.set_up_replica();
    let (restore, serve) = block(RECOVERY, "history").split_once('\n').unwrap();
    ledger.bureaus.run("hefei", &format!("BACKUP=backup\n{restore}")).expect_code(0);
    ledger.bureaus.start_replica(serve);

    assert!(read_at_replica(&ledger, old[0]).expect_code(0).stdout.contains(OLD_MARKER));
    ledger.bureaus.stop("replica");
    assert_eq!(ledger.segments("history")[0], 0);
}

/// Changes the list of closed segments of reports in a manifest, and gives it a valid checksum.
fn forge(manifest: &[u8], change: impl Fn(&mut Vec<u32>), suffix: &[u8]) -> Vec<u8> {
    let content = &manifest[..manifest.len() - 32];
    let name = KEPT_SEGMENT.as_bytes();
    let count_at = content.windows(name.len()).position(|window| window == name).unwrap() + name.len() + 8;

    let (before, closed) = content.split_at(count_at);
    let (count, rest) = closed.split_first_chunk().unwrap();
    assert_eq!(u32::from_be_bytes(*count), 1);
    let (length, after) = rest.split_first_chunk().unwrap();

    let mut lengths = vec![u32::from_be_bytes(*length)];
    change(&mut lengths);
    lengths.insert(0, lengths.len().try_into().unwrap());

    let closed: Vec<u8> = lengths.into_iter().flat_map(u32::to_be_bytes).collect();
    with_checksum([before, &closed, after, suffix].concat())
}

fn with_checksum(mut bytes: Vec<u8>) -> Vec<u8> {
    bytes.extend(Suite::Blake3.hash(&[&bytes]).0);
    bytes
}

#[test]
fn a_member_cannot_make_a_backup_drop_reports_that_have_not_expired() {
    let Some(History { mut ledger, old, .. }) = History::before_deletion(&["hefei"]) else { return };
    ledger.adopt_floor(3);
    create(&ledger, "hefei", "backup").expect_code(0);
    refuses_a_shorter_segment(&ledger);

    // The floor is only pending, but the member's files claim that it has deleted the first segment under it.
    ledger.bureaus.stop("hefei");
    let claim =
        [&1_u32.to_be_bytes()[..], &(old[2] + 1).to_be_bytes(), &ledger.now_ms().to_be_bytes()].concat();
    for entry in fs::read_dir(ledger.bureaus.at("hefei/data/ledger")).unwrap() {
        let path = entry.unwrap().path();
        if path.is_file() {
            fs::write(&path, forge(&fs::read(&path).unwrap(), Vec::clear, &claim)).unwrap();
        }
    }
    ledger.bureaus.start("hefei");
    ledger.bureaus.wait_healthy("hefei", &["hefei"]);

    for backup in ["backup", "new"] {
        let refused = create(&ledger, "hefei", backup).expect_code(1).stderr;
        assert!(refused.contains("the floor does not cover"), "{refused}");
    }
    verify(&ledger, "backup").expect_code(0);
    assert!(has(&ledger, "backup", OLD_MARKER));
}

/// A backup that lists one more byte of a segment gets the offer of a member that has cut that segment.
fn refuses_a_shorter_segment(ledger: &AgingLedger) {
    copy_dir(&ledger.bureaus.at("backup"), &ledger.bureaus.at("longer"));
    let file = ledger.bureaus.at("longer/BACKUP");
    let mut bytes = fs::read(&file).unwrap();

    // The title and the time, the roster's block, and the offer's block, which begins with the manifest's.
    let length_at = |at: usize| u32::from_be_bytes(*bytes[at..].first_chunk().unwrap()) as usize;
    let start = 18 + 4 + length_at(18) + 4 + 4;
    let manifest = start..start + length_at(start - 4);

    let forged = forge(&bytes[manifest.clone()], |lengths| lengths[0] += 1, &[]);
    bytes[manifest].copy_from_slice(&forged);
    bytes.truncate(bytes.len() - 32);
    fs::write(&file, with_checksum(bytes)).unwrap();

    let refused = create(ledger, "hefei", "longer").expect_code(1).stderr;
    assert!(refused.contains("bytes of records/3y/00000000, but the backup has"), "{refused}");
}

#[test]
fn a_replica_deletes_as_its_member_does_and_a_new_one_installs_the_rest() {
    let Some(mut history) = History::before_deletion(&["hefei"]) else { return };
    let old = history.old.clone();
    history.ledger.bureaus.set_up_replica();

    // This one is absent during the deletion, and keeps what it has.
    let keeping = "--set data=keeping --set disk.keep_expired=true";
    start_replica(&mut history.ledger, keeping);
    history.ledger.bureaus.stop("replica");

    let spilling = "--set state.spill_bytes=4096";
    start_replica(&mut history.ledger, spilling);
    assert!(has(&history.ledger, REPLICA_DATA, OLD_MARKER));
    history.delete();
    history.ledger.wait_deleted(REPLICA_DATA, 0);
    assert_replica_has_deleted(&history);
    wait_until("no file has an old report", || !has(&history.ledger, REPLICA_DATA, OLD_MARKER));

    history.ledger.bureaus.kill("replica");
    let checked = history.ledger.run(&format!("munimentd fsck {REPLICA_DATA} --json")).expect_code(0);
    assert_eq!(json(&checked)["deleted_reports"], 3);

    let read_correction = format!("muniment record get {}", correct(&history.ledger, old[1]));
    for options in [spilling, "--set data=new"] {
        start_replica(&mut history.ledger, options);
        history.ledger.bureaus.run_at_replica(&read_correction).expect_code(0);
        assert_replica_has_deleted(&history);
        history.ledger.bureaus.stop("replica");
    }

    start_replica(&mut history.ledger, keeping);
    history.ledger.bureaus.run_at_replica(&read_correction).expect_code(0);
    assert!(read_at_replica(&history.ledger, old[0]).expect_code(0).stdout.contains(OLD_MARKER));
    assert!(!history.ledger.bureaus.log("replica").contains("damaged/"));
}

/// Recovers from a copy of Hefei's data directory that lacks some of its files.
fn recover_without(ledger: &AgingLedger, lost: &[&str]) -> Ended {
    for earlier in ["source", "recovered"] {
        fs::remove_dir_all(ledger.bureaus.at(earlier)).ok();
    }
    copy_dir(&ledger.bureaus.at("hefei/data"), &ledger.bureaus.at("source"));

    for name in lost {
        let path = ledger.bureaus.at("source").join(name);
        if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) }.unwrap();
    }
    recover(&ledger.bureaus, "source", NEW_ORIGIN)
}

#[test]
fn recover_counts_no_deleted_report_as_lost() {
    let on_first_day = |ledger: &mut AgingLedger| {
        correct(ledger, ledger.write_reports("corrected", 1)[0]);
    };
    let Some(mut history) = History::with(&["hefei"], on_first_day) else { return };
    history.delete();
    create(&history.ledger, "hefei", "backup").expect_code(0);

    // The log after the last state dump needs a deleted report.
    correct(&history.ledger, history.old[1]);
    history.ledger.write_reports("last", 1);
    history.ledger.bureaus.set_up_replica();
    history.ledger.bureaus.stop("hefei");

    let report = recover(&history.ledger.bureaus, "backup hefei/data", NEW_ORIGIN).expect_code(0).stdout;
    assert!(report.contains("have expired and are deleted") && !report.contains("DAMAGED"), "{report}");

    // Without its state too, all leaves are judged again. The exit code is then for the lost log.
    for (lost, code) in [(&["ledger/tree"][..], 0), (&["ledger/world", "raft"][..], 3)] {
        let report = recover_without(&history.ledger, lost).expect_code(code).stdout;
        assert!(report.contains("have expired and are deleted") && !report.contains("have lost"), "{report}");

        let checked =
            json(&history.ledger.run("munimentd fsck recovered/history-1/data --json").expect_code(0));
        assert_eq!(checked["deleted_reports"], 4, "{checked}");

        history.ledger.bureaus.start_replica(block(RECOVERY, "archive"));
        assert_replica_has_deleted(&history);
        history.ledger.bureaus.stop("replica");
    }

    // The floor does not cover this segment, although it follows the deleted one.
    let segment = format!("ledger/{KEPT_SEGMENT}");
    let loss = format!("leaves {} to {} have lost the records", history.new[0], history.new[2]);
    for lost in [&[&*segment][..], &[&segment, "ledger/world", "raft"][..]] {
        let report = recover_without(&history.ledger, lost).expect_code(3).stdout;
        assert!(report.contains(&loss) && report.matches("have lost the records").count() == 1, "{report}");
    }
}
