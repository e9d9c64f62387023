//! What `anchor` refuses, and what an export makes of anchors that did not come from it.

use std::fs;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::json;

use super::{Court, MANUAL, RECOMPUTE, REPLY, column};
use crate::authority;
use crate::bureaus::block;
use crate::ledger::{json, now_ms};
use crate::muniment::print_note;

/// Writes a certificate that makes a token too large for a record.
const LARGE: &str = "openssl req -x509 -key tsa/ca.key -subj /CN=large -out large.pem \
    -addext nsComment=$(head -c 18000 /dev/zero | tr '\\0' x); cat tsa/intermediate.pem >>large.pem";
/// Writes a token of an unknown format for the file `note`.
const FOREIGN: &str = "(openssl dgst -sm3 -binary note; head -c 300 /dev/zero) >reply";

/// Records the files `note` and `reply` as `anchor` would, but unchecked.
fn submit_unchecked(court: &Court, context: &str) {
    submit_as(court, context, "system:muniment-anchor");
}

fn submit_as(court: &Court, context: &str, system: &str) {
    let encoded = |name| STANDARD.encode(fs::read(court.at(name)).unwrap());
    let note = court.submit(context, "anchor", &json!({"checkpoint": encoded("note")}));
    let token = json!({"actor": {"system": system}, "occurred_at": {"from_ms": now_ms()},
        "references": [note], "anchor": {"timestamp_token": encoded("reply")}});
    court.ledger.submit(context, &token);
}

#[test]
fn anchor_records_nothing_unless_both_files_verify() {
    let (court, other) = (Court::new("2"), Court::new("1"));
    court.access("a", &json!({}));
    other.access("a", &json!({}));
    other.run("hefei", "muniment checkpoint save note").expect_code(0);
    let foreign = other.dir.path().display();
    for (change, code, text) in [
        ("echo '<html>' >reply".to_owned(), 2, "reply: not an RFC 3161 time stamp"),
        ("head -c 500 reply >cut; mv cut reply".to_owned(), 2, "reply: not an RFC 3161 time stamp"),
        ("head -c 2M /dev/zero >reply".to_owned(), 2, "reply: it is larger than"),
        (format!("{LARGE}; {REPLY} -chain large.pem"), 2, "but a record holds only 16384"),
        ("rm reply".to_owned(), 2, "reply: No such file"),
        (format!("mv note saved; echo other >note; {REPLY}; mv saved note"), 3, "stamps other bytes"),
        (format!("TSA='{foreign}/tsa'; {REPLY}"), 5, "does not chain to --tsa-ca"),
        (format!("echo junk >note; {REPLY}"), 2, "muniment checkpoint save"),
        (format!("sed -i '2s/.*/7/' note; {REPLY}"), 3, "note: checkpoint"),
        (format!("cp '{foreign}/note' note; {REPLY}"), 5, "note: "),
    ] {
        court
            .run("hefei", &format!("rm -f note; muniment checkpoint save note; {REPLY}; {change}"))
            .expect_code(0);
        let refused = court.run("hefei", "muniment anchor note reply --tsa-ca tsa.pem");
        assert!(
            refused.code == code && refused.stderr.contains(text),
            "{change}: {} {}",
            refused.code,
            refused.stderr
        );
    }
    court.run("hefei", "muniment anchor note reply").expect_code(2);
    court.run("hefei", "muniment checkpoint save trust.json").expect_code(2);
    assert_eq!(json(&court.run("hefei", "muniment query --kind anchor -o json")), json!([]));

    let bare =
        format!("muniment checkpoint save note; {REPLY}; openssl ts -reply -in reply -token_out -out token");
    court.run("hefei", &format!("{bare}; muniment anchor note token --tsa-ca tsa.pem")).expect_code(0);
}

#[test]
fn junk_anchors_neither_break_an_export_nor_count_as_stamps() {
    let court = Court::new("2");
    authority::create(&court.at("rogue"), "p256");
    let leaf = court.access("a", &json!({}));
    for change in [
        "echo junk >note; echo junk >reply".to_owned(),
        "echo junk >reply".to_owned(),
        format!("mv note saved; echo other >note; {REPLY}; mv saved note"),
        format!("sed -i '3s/.*/{}/' note; {REPLY}", STANDARD.encode([0; 32])),
        format!("sed -i '2s/.*/999999/' note; {REPLY}"),
    ] {
        court.run("hefei", &format!("rm -f note; muniment checkpoint save note; {change}")).expect_code(0);
        submit_unchecked(&court, "hefei");
        submit_unchecked(&court, "bozhou");
    }
    let export = |name: &str, options: &str| {
        court
            .run("hefei", &format!("muniment evidence export {name} --leaf {leaf} {options} -o json"))
            .expect_code(0)
    };
    for (name, options) in [("own", ""), ("theirs", "--stamps-by bozhou")] {
        let exported = export(name, options);
        assert_eq!(json(&exported)["stamps"], json!([]));
        assert!(exported.stderr.contains("were skipped: 3. The first is leaf"), "{}", exported.stderr);
    }

    // A token of a self-made authority fits its note, and is recorded before the real one.
    court
        .run("hefei", &format!("rm note; muniment checkpoint save note; cp note old; TSA=rogue; {REPLY}"))
        .expect_code(0);
    submit_unchecked(&court, "hefei");
    let real = court.stamp("hefei");
    // A late stamp of an older checkpoint does not displace it.
    court
        .run("hefei", &format!("cp old note; {REPLY}; muniment anchor note reply --tsa-ca tsa.pem"))
        .expect_code(0);
    assert_eq!(column(&json(&export("any", "")), "stamps", "verified"), json!([false]));
    court.verify("any --trust trust.json --tsa-ca tsa.pem").expect_code(5);
    assert_eq!(
        column(&json(&export("real", "--tsa-ca tsa.pem")), "stamps", "checkpoint_size"),
        json!([real])
    );
    court.verify("real --trust trust.json --tsa-ca tsa.pem").expect_code(0);
}

#[test]
fn opaque_tokens_and_detached_signatures_are_carried_and_never_shown_as_verified() {
    let court = Court::new("1 --suite sm3");
    court.access("a", &json!({}));
    court.stamp("hefei");
    court.run("hefei", "muniment checkpoint save note; echo 'Please log in' >reply").expect_code(0);
    submit_as(&court, "hefei", "system:muniment-anchor-opaque");
    court.run("hefei", FOREIGN).expect_code(0);
    court.run("hefei", block(MANUAL, "opaque")).expect_code(0);
    let files = "cmp reply opaque-case/stamps/*.opaque; cmp note opaque-case/stamps/*.note
        echo signature >opaque-case/MANIFEST.p7s; mkfifo \"opaque-case/MANIFEST.$(printf '\\033')[2J<b>\"";
    court.run("none", files).expect_code(0);
    for (options, code, outcome) in [("", 0, "verified"), ("--tsa-ca tsa.pem", 5, "undecidable")] {
        let arguments = format!("opaque-case --trust trust.json --report report.html {options}");
        let result = json(&court.verify(&format!("{arguments} -o json")).expect_code(code));
        assert_eq!(result["outcome"], outcome);
        assert_eq!(column(&result["package"], "stamps", "verified"), json!([false]));
        assert_eq!(column(&result["package"], "stamps", "time"), json!([null]));
        assert_eq!(column(&result["package"], "signatures", "verified"), json!([false, false]));
        let table = court.verify(&arguments).expect_code(code).stdout;
        for text in [
            "NOT VERIFIED: it is opaque",
            "MANIFEST.p7s: NOT VERIFIED",
            r"MANIFEST.\u{1b}[2J",
            "0 under a verified",
        ] {
            assert!(table.contains(text), "{text}: {table}");
        }
        let page = court.page();
        assert!(page.contains("it needs the authority's own tools") && page.contains(r"\u{1b}[2J&lt;b&gt;"));
        assert!(!page.contains(">verified<") && page.contains("Undecidable") == (code == 5), "{page}");
    }

    // One that was declared opaque is verified after all, if its CA is given.
    let leaf = court.access("b", &json!({}));
    let stamp = format!("muniment checkpoint save note; {REPLY}; muniment anchor note reply --opaque");
    court.run("hefei", &stamp).expect_code(0);
    for (name, options) in [("carried", "--opaque"), ("checked", "--tsa-ca tsa.pem")] {
        court
            .run("hefei", &format!("muniment evidence export {name} --leaf {leaf} {options}"))
            .expect_code(0);
        let verified = court.verify(&format!("{name} --trust trust.json --tsa-ca tsa.pem")).expect_code(0);
        assert!(verified.stdout.contains("1 under a verified time stamp"), "{}", verified.stdout);
    }

    // Unless it is asked for, it does not displace a later token that can be verified.
    let again =
        format!("muniment anchor note reply --tsa-ca tsa.pem; muniment evidence export any --leaf {leaf}");
    assert!(court.run("hefei", &again).expect_code(0).stderr.contains("or else with --opaque"));
    court.verify("any --trust trust.json --tsa-ca tsa.pem").expect_code(0);
}

#[test]
fn a_stamp_with_a_wrong_date_is_not_recorded_exported_or_endorsed() {
    let court = Court::new("1");
    if court.run("none", "faketime --version").code != 0 {
        return print_note("SKIPPED: faketime IS NOT INSTALLED");
    }
    court.access("a", &json!({}));
    court.run("hefei", "muniment checkpoint save note").expect_code(0);
    let dated =
        |offset: &str| REPLY.replace("openssl ts -reply", &format!("faketime -f {offset} openssl ts -reply"));
    for (offset, text) in [("+60y", "but it is now"), ("-5y", "but it is now"), ("-1h", "contradiction")] {
        court.run("hefei", &dated(offset)).expect_code(0);
        for option in ["--tsa-ca tsa.pem", "--opaque"] {
            let refused = court.run("hefei", &format!("muniment anchor note reply {option}")).expect_code(5);
            assert!(refused.stderr.contains(text), "{offset}: {}", refused.stderr);
        }
        submit_unchecked(&court, "hefei");
    }
    court.run("hefei", "openssl ts -reply -in reply -token_out -out early").expect_code(0);
    court
        .run("hefei", &format!("{}; muniment anchor note reply --tsa-ca tsa.pem", dated("-3m")))
        .expect_code(0);
    let exported =
        court.run("hefei", "muniment evidence export case --leaf 0 --tsa-ca tsa.pem").expect_code(0);
    assert!(exported.stderr.contains("skipped: 3") && exported.stdout.contains("1 under a verified"));

    court.run("none", &format!("cp early case/stamps/1.tst; cd case; {RECOMPUTE}")).expect_code(0);
    let result = court.verify("case --trust trust.json --tsa-ca tsa.pem --report report.html -o json");
    let stamp = &json(&result.expect_code(5))["package"]["stamps"][0];
    assert!(
        stamp["time"].is_null() && stamp["refusal"].as_str().unwrap().contains("contradiction"),
        "{stamp}"
    );
    assert!(court.page().contains("NOT ACCEPTED") && !court.page().contains("These existed by"));
}
