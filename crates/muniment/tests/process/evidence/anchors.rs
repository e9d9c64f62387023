//! What `anchor` refuses, and what an export makes of anchors that did not come from it.

use std::fs;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::json;

use super::{Court, MANUAL, REPLY, column};
use crate::authority;
use crate::bureaus::block;
use crate::ledger::{json, now_ms};

/// Records the files `note` and `reply` as `anchor` would, but unchecked.
fn submit_unchecked(court: &Court, context: &str) {
    let encoded = |name| STANDARD.encode(fs::read(court.at(name)).unwrap());
    let note = court.submit(context, "anchor", &json!({"checkpoint": encoded("note")}));
    let token = json!({"actor": {"system": "system:muniment-anchor"}, "occurred_at": {"from_ms": now_ms()},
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
        ("head -c 20000 /dev/zero >reply".to_owned(), 2, "reply: it is larger than 16384 bytes"),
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
    court.run("hefei", "muniment checkpoint save note; echo 'an SM2 token' >reply").expect_code(0);
    court.run("hefei", block(MANUAL, "opaque")).expect_code(0);
    let files = "cmp reply sm2-case/stamps/*.opaque; cmp note sm2-case/stamps/*.note
        echo signature >sm2-case/MANIFEST.p7s; mkfifo \"sm2-case/MANIFEST.$(printf '\\033')[2J<b>\"";
    court.run("none", files).expect_code(0);
    for (options, code, outcome) in [("", 0, "verified"), ("--tsa-ca tsa.pem", 5, "undecidable")] {
        let arguments = format!("sm2-case --trust trust.json --report report.html {options}");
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

    // A token that could be verified is not, once it is declared opaque.
    let leaf = court.access("b", &json!({}));
    let stamp = format!("muniment checkpoint save note; {REPLY}; muniment anchor note reply --opaque");
    court
        .run("hefei", &format!("{stamp}; muniment evidence export case --leaf {leaf} --opaque"))
        .expect_code(0);
    court.verify("case --trust trust.json --tsa-ca tsa.pem").expect_code(5);

    // Unless it is asked for, it does not displace a later token that can be verified.
    let again =
        format!("muniment anchor note reply --tsa-ca tsa.pem; muniment evidence export any --leaf {leaf}");
    assert!(court.run("hefei", &again).expect_code(0).stderr.contains("export with --opaque"));
    court.verify("any --trust trust.json --tsa-ca tsa.pem").expect_code(0);
}
