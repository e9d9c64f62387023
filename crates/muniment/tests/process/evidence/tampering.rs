//! Packages that were altered, with a manifest to match, or made to harm the verifier.

use std::fs;

use muniment_core::leaf::Content;
use muniment_core::receipt::Receipt;
use muniment_core::trust::TrustFile;
use serde_json::json;

use super::{Court, RECOMPUTE};
use crate::ledger::json;

/// A package `case` of two accesses, at leaves 0 and 3, with stamps of the sizes 1 and 4.
fn exported() -> Court {
    let court = Court::new("1");
    assert_eq!((court.access("first", &json!({})), court.stamp("hefei")), (0, 1));
    assert_eq!((court.access("second", &json!({})), court.stamp("hefei")), (3, 4));
    court.run("hefei", "muniment evidence export case --provider hefei").expect_code(0);
    court
}

/// Runs `change` in a copy of the package, and checks the verifier's result with and without a CA.
#[track_caller]
fn assert_fails(court: &Court, change: &str, code: i32, text: &str) {
    court.run("none", &format!("rm -rf copy; cp -r case copy; cd copy; {change}")).expect_code(0);
    for options in ["--ledger-id $LEDGER_ID --tsa-ca tsa.pem", "--trust trust.json"] {
        let result =
            court.run("none", &format!("timeout 60 muniment verify copy {options} --report report.html"));
        assert!(
            result.code == code && result.stdout.contains(text),
            "{change}: {} {}",
            result.code,
            result.stdout
        );
        let findings = result.stdout.lines().filter(|line| !line.starts_with("trust file  SHA-256 "));
        assert_eq!(findings.count(), 1, "nothing is shown as proven: {}", result.stdout);
        assert!(court.page().contains("NOT VERIFIED: ") && !court.page().contains("<section"));
    }
}

#[test]
fn an_altered_package_fails_even_with_a_recomputed_manifest() {
    let (court, other) = (exported(), exported());
    let original = Receipt::decode(&fs::read(court.at("case/receipts/0.txt")).unwrap()).unwrap();
    let (mut changed, mut withheld) = (original.clone(), original);
    let Content::Open { record, .. } = &mut changed.leaf.content else { panic!("it is open") };
    let at = record.windows(5).rposition(|bytes| bytes == b"first").unwrap();
    record[at] = b'F';
    fs::write(court.at("changed"), changed.encode()).unwrap();
    let trust = TrustFile::from_json(&fs::read(court.at("trust.json")).unwrap()).unwrap();
    withheld.leaf.withhold(&withheld.leaf.check(trust.suite, &trust.ledger_id).unwrap());
    fs::write(court.at("withheld"), withheld.encode()).unwrap();
    let foreign = other.at("case").display().to_string();

    let added = "mkdir __MACOSX; touch .DS_Store .directory Desktop.ini receipts/0.txt:Zone.Identifier";
    court.run("none", &format!("cp -r case same; cd same; {RECOMPUTE}; {added}")).expect_code(0);
    court.verify("same --ledger-id $LEDGER_ID --tsa-ca tsa.pem --report report.html").expect_code(0);
    for (change, code, text) in [
        ("cp ../changed receipts/0.txt", 3, "receipts/0.txt: step content"),
        ("cp ../withheld receipts/0.txt", 3, "receipts/0.txt: it withholds"),
        ("rm receipts/3.txt stamps/4.*", 3, "receipts/3.txt: it is missing, but the answer has"),
        ("cp receipts/0.txt receipts/3.txt", 3, "receipts/3.txt: it is the receipt of leaf 0"),
        ("echo junk >receipts/3.txt", 2, "receipts/3.txt: step format"),
        ("sed -i '$d' answer", 3, "answer: step range"),
        ("cp stamps/1.tst stamps/4.tst", 3, "stamps/4.tst: the token stamps other bytes"),
        (
            "cp stamps/1.tst stamps/4.opaque; rm stamps/4.tst",
            3,
            "stamps/4.opaque: the token stamps other bytes",
        ),
        ("cp stamps/1.tst stamps/4.tst; cp stamps/1.note stamps/4.note", 3, "stamps/4.note: no receipt"),
        ("rm stamps/4.tst", 3, "stamps/4.note: it must have exactly one token"),
        ("rm stamps/4.note", 3, "stamps/4.tst: its note is missing"),
        ("echo junk >stamps/4.tst", 2, "stamps/4.tst: not an RFC 3161 time stamp"),
        (&format!("cp '{foreign}/roster' ."), 5, "roster: it belongs to ledger"),
        (&format!("cp '{foreign}/receipts/0.txt' receipts"), 5, "receipts/0.txt: step ledger"),
        ("echo junk >roster", 2, "malformed: roster: "),
        ("rm roster", 3, "roster: it is missing"),
        ("rm -r answer receipts stamps", 2, "neither an answer nor a receipt"),
    ] {
        assert_fails(&court, &format!("{change}; {RECOMPUTE}"), code, text);
    }

    // A trust file with the real ledger's ID and a forger's keys.
    let forged =
        fs::read_to_string(other.at("trust.json")).unwrap().replace(&other.ledger_id, &court.ledger_id);
    fs::write(court.at("forged.json"), forged).unwrap();
    let result = json(&court.verify("case --trust forged.json -o json").expect_code(3));
    assert_eq!((&result["outcome"], &result["package"]), (&json!("tampered"), &json!(null)));
    let sha256 =
        court.run("none", "sha256sum <forged.json | cut -c-64").expect_code(0).last_line().to_owned();
    assert_eq!(result["trust_file_sha256"], sha256);
    assert!(court.verify("case --trust forged.json").expect_code(3).stdout.contains(&sha256));
}

#[test]
fn a_package_cannot_make_the_verifier_leave_it_block_or_fill_memory() {
    let court = exported();
    let listed = "echo \"SHA256 (../trust.json) = $(sha256sum <../trust.json | cut -c-64)\" >>MANIFEST";
    for (change, code, text) in [
        (listed, 2, "\"../trust.json\" is not a file that a package lists"),
        ("ln -sf ../case/roster roster", 2, "roster: it is a link"),
        ("ln -sf ../case/MANIFEST MANIFEST", 2, "MANIFEST: it is a link"),
        ("rm -r receipts; ln -s ../case/receipts receipts", 2, "receipts: it is a link"),
        ("rm -r stamps; mkfifo stamps", 2, "stamps: it is a link or a file"),
        ("rm MANIFEST; mkfifo MANIFEST", 2, "MANIFEST: it is a link, a pipe"),
        ("rm answer; mkfifo answer", 2, "answer: it is a link, a pipe"),
        ("rm receipts/3.txt; mkdir receipts/3.txt", 2, "not a regular file"),
        ("truncate -s 2G answer", 2, "answer: it has over"),
        ("truncate -s 2G MANIFEST", 2, "MANIFEST: it has over"),
        ("truncate -s 2G receipts/0.txt", 2, "receipts/0.txt: it has over"),
        (&format!("truncate -s 20M answer; {RECOMPUTE}"), 2, "bytes"),
        ("for i in $(seq 17); do touch MANIFEST.$i; done", 2, "over 16 MANIFEST.* files"),
        ("rm MANIFEST", 2, "it has no MANIFEST"),
        ("rm receipts/3.txt", 3, "receipts/3.txt: it is missing"),
        ("echo 'Trust me.' >>README.txt", 3, "README.txt: its digest"),
        ("cp receipts/0.txt receipts/1.txt", 3, "receipts/1.txt: MANIFEST does not list it"),
    ] {
        assert_fails(&court, change, code, text);
    }
    for arguments in [
        "case",
        "case --ledger-id 12",
        "case --trust absent.json",
        "case --trust trust.json --report case/receipts/../report.html",
        "case --trust trust.json --report tsa.pem",
        "case/answer --ledger-id $LEDGER_ID",
        "case/answer --trust trust.json --report report.html",
    ] {
        court.verify(arguments).expect_code(2);
    }
    court.verify("case --trust trust.json --tsa-ca tsa.pem").expect_code(0);
}
