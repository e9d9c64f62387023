//! Packages of release 0.3.0, as programs copy them and with other authorities' tokens.

use std::fs;
use std::process::Command;

use serde_json::{Value, json};

use super::RECOMPUTE;
use crate::ledger::json;
use crate::muniment::{Ended, ended};

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

/// Runs a script in `dir`. `verify` checks a package of the stored `sm3` ledger, which is in `$STORED`.
fn run(dir: &tempfile::TempDir, script: &str) -> Ended {
    let stored = format!("{ROOT}/tests/compat/releases/cbd94cdc/receipts/sm3");
    let verify = r#"verify() { "$MUNIMENT" verify --trust "$STORED/trust.json" "$@"; }"#;
    let mut shell = Command::new("sh");
    shell.args(["-ec", &format!("{verify}\n{script}")]).current_dir(dir);
    ended(shell.env("MUNIMENT", env!("CARGO_BIN_EXE_muniment")).env("STORED", stored).env("ROOT", ROOT))
}

fn verified(dir: &tempfile::TempDir, package: &str) -> Value {
    let script = format!("verify {package} --tsa-ca \"$STORED/tsa.pem\" --report report.html -o json");
    json(&run(dir, &script).expect_code(0))["package"].take()
}

#[test]
fn a_zip_file_verifies_however_it_was_packed_and_a_hostile_or_forged_one_does_not() {
    let dir = tempfile::tempdir().unwrap();
    run(&dir, r#"python3 -B "$ROOT/tests/support/evidence/transfers.py" "$STORED/package" zips"#)
        .expect_code(0);
    let original = verified(&dir, "\"$STORED/package\"");
    let mut codes = Vec::new();
    for file in fs::read_dir(dir.path().join("zips")).unwrap() {
        let name = file.unwrap().file_name().into_string().unwrap();
        let code: i32 = name[..1].parse().unwrap();
        let result = run(&dir, &format!("verify zips/{name} --tsa-ca \"$STORED/tsa.pem\" -o json"));
        assert_eq!(result.code, code, "{name}: {}", result.stdout);
        for field in ["manifest", "answer", "records", "stamps"].into_iter().filter(|_| code == 0) {
            assert_eq!(json(&result)["package"][field], original[field], "{name}");
        }
        codes.push(code);
    }
    assert!([0, 2, 3].iter().all(|code| codes.contains(code)));
    run(&dir, "cp zips/0-plain.zip attachment.bin; verify attachment.bin").expect_code(0);
    run(&dir, "mkfifo pipe.zip; verify pipe.zip").expect_code(2);
}

#[test]
fn a_directory_verifies_after_ordinary_copying_and_the_result_names_what_changed() {
    let dir = tempfile::tempdir().unwrap();
    let git = r#"cp -r "$STORED/package" source; git init -q source; git -C source add .
        git -C source -c core.autocrlf=true checkout-index -a --prefix=../checkout/"#;
    run(&dir, git).expect_code(0);
    assert_eq!(verified(&dir, "checkout")["line_ends_changed"], true);
    assert!(fs::read_to_string(dir.path().join("report.html")).unwrap().contains("换行符"));

    let copied = r#"mkdir flat; cd "$STORED/package"
        for file in $(find * -type f); do cp $file "$OLDPWD/flat/$(echo case/$file | tr / '\\')"; done; cd "$OLDPWD/flat"
        mkdir @eaDir; touch @eaDir/MANIFEST "$(printf 'Icon\r')" "$(printf 'cover\033[2J.pdf')""#;
    run(&dir, copied).expect_code(0);
    let package = verified(&dir, "flat");
    assert_eq!(
        (&package["other_files"], &package["line_ends_changed"]),
        (&json!([r"cover\u{1b}[2J.pdf"]), &json!(false))
    );
    assert!(run(&dir, "verify flat").stdout.contains("[2J.pdf: NOT VERIFIED"));

    run(&dir, r#"tr '\n' '\r' <"$STORED/answer.txt" >answer; verify answer"#).expect_code(0);
}

#[test]
fn an_sm2_stamp_verifies_also_if_it_was_recorded_as_opaque() {
    let dir = tempfile::tempdir().unwrap();
    for name in ["7.tst", "7.opaque"] {
        let script = format!(
            r#"rm -rf case; cp -r "$STORED/package" case; cd case; rm stamps/7.tst
            cp "$ROOT/tests/support/evidence/bouncy-castle/sm2.tsr" stamps/{name}; {RECOMPUTE}
            verify . --tsa-ca "$ROOT/tests/support/evidence/bouncy-castle/sm2.pem" -o json"#
        );
        let result = json(&run(&dir, &script).expect_code(0));
        assert_eq!(result["package"]["stamps"][0]["time"], "2026-12-29T08:13:12.000Z");
        run(&dir, r#"verify case --tsa-ca "$STORED/tsa.pem""#).expect_code(5);
    }
}
