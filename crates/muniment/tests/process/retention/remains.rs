//! What remains after a deletion, and what does not.

use std::fs;
use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muniment_core::v1::record::Body;
use muniment_core::v1::{AccessExecuted, LicenceUse, LicenceUsed, Record, Side, SubjectsListed, Visibility};
use muniment_core::{Suite, hex};
use serde_json::{Value, json};

use super::copies::{REPLICA_DATA, create, start_replica};
use super::{AgingLedger, CONSUMER, DATA_SET, History, LICENCE, NEW_MARKER, OLD_MARKER};
use crate::bureaus::{FOUNDERS, RECOVERY, block, wait_until};
use crate::ledger::json;

/// Hefei's service reports an access through Bozhou's member, for which it must sign with its bound key.
/// Returns the flags.
fn report_with_bound_key(ledger: &AgingLedger, exchange: &str, consumer: &str) -> Value {
    let record = json!({
        "actor": {"system": "system:test"},
        "access_executed": {
            "side": "SIDE_PROVIDER", "exchange": exchange, "provider": "bureau:hefei", "consumer": consumer,
            "data_set": DATA_SET, "authorisation": {"index": ledger.grant},
        },
    });

    let foreign = ledger.bureaus.ports("bozhou")[1];
    ledger.run(&format!("muniment context set hefei --endpoint 127.0.0.1:{foreign}")).expect_code(0);

    let submit = format!("echo '{record}' | muniment --context hefei record submit - -o json");
    let submitted = json(&ledger.run(&submit).expect_code(0));
    assert_eq!(submitted["receipt_verified"], true, "{submitted}");
    submitted["flags"].clone()
}

#[test]
fn a_grant_a_licence_and_a_key_from_before_the_floor_still_judge_sign_and_give_receipts() {
    let mut key = 0;
    let bind_key = |ledger: &mut AgingLedger| {
        let bound = ledger.run("muniment key bind --for hefei -o json").expect_code(0);
        key = json(&bound)["leaf"].as_u64().unwrap();
    };
    let Some(mut history) = History::with(&FOUNDERS[..2], bind_key) else { return };
    history.delete();
    let ledger = &history.ledger;

    assert_eq!(report_with_bound_key(ledger, "covered", CONSUMER), json!([]));
    assert_ne!(report_with_bound_key(ledger, "uncovered", "org:stranger"), json!([]));
    ledger.run(&format!("muniment licence check {LICENCE} --issuer hefei")).expect_code(0);

    for leaf in [ledger.grant, history.licence, key] {
        ledger.run(&format!("muniment receipt get {leaf} --out {leaf}.receipt")).expect_code(0);
        ledger.run(&format!("muniment verify {leaf}.receipt --trust trust.json")).expect_code(0);
    }
}

#[test]
fn a_receipt_and_a_package_of_a_deleted_report_verify_offline() {
    let Some(mut history) = History::before_deletion(&FOUNDERS[..1]) else { return };
    let leaf = history.old[0];
    history.ledger.run(&format!("muniment receipt get {leaf} --out receipt")).expect_code(0);
    history.ledger.run(&format!("muniment evidence export package.zip --leaf {leaf}")).expect_code(0);

    history.delete();
    let refused = history.ledger.run(&format!("muniment receipt get {leaf}"));
    assert!(refused.code != 0 && refused.stderr.contains("PRUNED"), "{}", refused.stderr);
    history.ledger.bureaus.stop("hefei");

    let verify = |arguments| history.ledger.run(&format!("muniment verify {arguments} --trust trust.json"));
    assert!(verify("receipt").expect_code(0).stdout.contains("access_executed"));

    let package = json(&verify("package.zip -o json").expect_code(0));
    let records = package["package"]["records"].as_array().unwrap();
    assert!(records.iter().any(|record| record["leaf"] == leaf), "{package}");
}

/// Writes the reports that the state stores, a large one and a flagged one, with the marker in names and tags.
fn write_stored_reports(ledger: &mut AgingLedger) {
    let tag = format!("{OLD_MARKER:-<32}").into_bytes();
    let marked = |name: &str| AccessExecuted {
        exchange: format!("{OLD_MARKER}-{name}"),
        purpose: OLD_MARKER.to_owned(),
        items: vec![OLD_MARKER.to_owned()],
        subjects: 1,
        subject_tags: vec![tag.clone()],
        ..ledger.access()
    };

    let large = AccessExecuted { rows: 1_000_000, ..marked("large") };
    let flagged = AccessExecuted { consumer: format!("org:{OLD_MARKER}"), ..marked("flagged") };
    ledger.write(&[ledger.report(large), ledger.report(flagged)]);
}

#[test]
fn the_text_of_a_deleted_report_is_in_no_file_of_a_member_or_its_backup() {
    let Some(mut history) = History::with(&FOUNDERS, write_stored_reports) else { return };
    let back_up = format!("BACKUP=backup\n{}", block(RECOVERY, "backup"));

    history.ledger.run(&back_up).expect_code(0);
    for dir in ["hefei/data/raft", "hefei/data/ledger", "backup"] {
        assert!(!history.ledger.files_with(dir, OLD_MARKER).is_empty(), "{dir}");
    }

    history.delete();
    let ledger = &history.ledger;
    for code in FOUNDERS {
        ledger.wait_erased(code, OLD_MARKER);
        assert!(!ledger.files_with(code, NEW_MARKER).is_empty(), "{code}");

        let log = fs::read_to_string(ledger.bureaus.at(&format!("{code}.log"))).unwrap();
        assert!(!log.contains(OLD_MARKER), "{log}");
    }

    ledger.run(&back_up).expect_code(0);
    assert_eq!(ledger.files_with("backup", OLD_MARKER), [""; 0]);
    assert!(!ledger.files_with("backup", NEW_MARKER).is_empty());
}

fn tag_of(person: &str) -> Vec<u8> {
    Suite::Blake3.hash(&[person.as_bytes()]).0.to_vec()
}

/// Writes each kind of report that can have a tag, all about one person. Returns their leaves.
fn write_tagged_reports(ledger: &AgingLedger, person: &str) -> Vec<u64> {
    let tag = tag_of(person);
    let access = |name: &str| AccessExecuted {
        exchange: format!("{person}-{name}"),
        subjects: 1,
        subject_tags: vec![tag.clone()],
        ..ledger.access()
    };
    let with_body = |body| Record { body: Some(body), ..ledger.report(ledger.access()) };

    let listed = SubjectsListed {
        exchange: format!("{person}-plain"),
        side: Side::Provider.into(),
        subject_set: vec![7; 32],
        subject_tags: vec![tag.clone()],
    };
    let used = LicenceUsed {
        licence: LICENCE.to_owned(),
        issuer: "bureau:hefei".to_owned(),
        relying: CONSUMER.to_owned(),
        holder_tag: tag.clone(),
        mode: LicenceUse::Shown.into(),
        ..LicenceUsed::default()
    };

    ledger.write(&[
        ledger.report(access("plain")),
        ledger.report(AccessExecuted { rows: 1_000_000, ..access("large") }),
        ledger.report(AccessExecuted { consumer: "org:stranger".to_owned(), ..access("flagged") }),
        Record { visibility: Visibility::Hidden.into(), supervisor: 1, ..ledger.report(access("hidden")) },
        with_body(Body::SubjectsListed(listed)),
        with_body(Body::LicenceUsed(used)),
    ])
}

/// The files at or below a path that have a person's tag: raw, in hexadecimal or in base64.
fn files_with_tag(path: &Path, person: &str) -> Vec<PathBuf> {
    if let Ok(entries) = fs::read_dir(path) {
        return entries.flatten().flat_map(|entry| files_with_tag(&entry.path(), person)).collect();
    }

    let tag = tag_of(person);
    let mut forms = vec![hex(&tag).into_bytes(), hex(&tag).to_uppercase().into_bytes(), tag.clone()];
    // Within a longer value, the tag may begin at any byte of a group of three.
    forms.extend((0..3).map(|skipped| STANDARD.encode(&tag[skipped..][..30]).into_bytes()));

    // A running node may remove a file between its listing and its search.
    let bytes = fs::read(path).unwrap_or_default();
    let has_tag = forms.iter().any(|form| memchr::memmem::find(&bytes, form).is_some());
    Vec::from_iter(has_tag.then(|| path.to_owned()))
}

#[test]
fn the_tag_of_a_deleted_report_is_in_no_file_of_a_node_or_a_backup_though_a_case_named_it() {
    let mut case = 0;
    let on_first_day = |ledger: &mut AgingLedger| {
        ledger.appoint("hefei", &["ROLE_SUPERVISOR"]);
        let leaves = write_tagged_reports(ledger, "old");
        ledger.run(&format!("muniment record correct {} rows 2", leaves[0])).expect_code(0);

        case = ledger.submit("hefei", json!({"case_opened": {"leaves": leaves, "ground": "Misuse"}}));
        ledger.run(&format!("muniment query --subject-tag {}", hex(&tag_of("old")))).expect_code(0);
    };
    let Some(mut history) = History::with(&FOUNDERS[..1], on_first_day) else { return };
    let ledger = &mut history.ledger;
    ledger.submit("hefei", json!({"case_closed": {"case": {"index": case}, "result": "RESULT_UPHELD"}}));
    write_tagged_reports(ledger, "new");

    ledger.bureaus.set_up_replica();
    start_replica(ledger, "--set state.spill_bytes=4096");
    create(ledger, "hefei", "backup").expect_code(0);

    let root = ledger.bureaus.root.path().to_owned();
    let copies = ["hefei/data", REPLICA_DATA, "backup"];
    for copy in copies {
        assert!(!files_with_tag(&root.join(copy), "old").is_empty(), "{copy}");
    }

    history.delete();
    history.ledger.wait_deleted(REPLICA_DATA, 0);
    wait_until("the deletion has ended", || history.ledger.status("hefei")["obstacle"].is_null());
    create(&history.ledger, "hefei", "backup").expect_code(0);

    // The root also has the nodes' logs, and the commands' own files.
    assert_eq!(files_with_tag(&root, "old"), Vec::<PathBuf>::new());
    for copy in copies {
        assert!(!files_with_tag(&root.join(copy), "new").is_empty(), "{copy}");
    }
}
