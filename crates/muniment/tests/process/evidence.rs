//! Time stamps and packages, by the commands of `docs/evidence.md`.

mod anchors;
mod paperwork;
mod report;
mod tampering;
mod transfers;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value, json};

use crate::authority;
use crate::bureaus::block;
use crate::ledger::{Ledger, json, now_ms};
use crate::muniment::{Ended, ended};
use crate::queries::report;

const MANUAL: &str = include_str!("../../../../docs/evidence.md");
const DEPLOY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../deploy/timestamp");
/// Stamps the file `note` without HTTP, by the authority in `$TSA`.
const REPLY: &str = r#"openssl ts -query -data note -sha256 -cert -out request
    openssl ts -reply -config "${TSA:-tsa}/tsa.cnf" -queryfile request -out reply"#;
/// Writes the manifest of the current directory again.
const RECOMPUTE: &str = "find . -type f ! -name MANIFEST -printf '%P\\n' | xargs cksum -a sha256 >MANIFEST";

/// A ledger, an authority whose CA is `tsa.pem`, and a directory to work in.
struct Court {
    ledger: Ledger,
    dir: tempfile::TempDir,
    url: String,
    ledger_id: String,
}

impl Court {
    /// `options` are the number of members, and other options of `munimentd dev`.
    fn new(options: &str) -> Self {
        let (ledger, dir) = (Ledger::of_members(options), tempfile::tempdir().unwrap());
        authority::create(&dir.path().join("tsa"), "p256");
        fs::copy(dir.path().join("tsa/ca.pem"), dir.path().join("tsa.pem")).unwrap();
        let trust = fs::read(ledger.dir.join("trust.json")).unwrap();
        fs::write(dir.path().join("trust.json"), &trust).unwrap();
        let ledger_id =
            serde_json::from_slice::<Value>(&trust).unwrap()["ledger_id"].as_str().unwrap().to_owned();
        Self { url: authority::serve(&dir.path().join("tsa")), ledger, dir, ledger_id }
    }

    fn at(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn run(&self, context: &str, script: &str) -> Ended {
        let programs = Path::new(env!("CARGO_BIN_EXE_muniment")).parent().unwrap().display().to_string();
        let mut shell = Command::new("sh");
        shell.args(["-ec", script]).current_dir(&self.dir);
        shell.env("PATH", format!("{programs}:{}", std::env::var("PATH").unwrap()));
        shell.env("MUNIMENT_CONFIG", self.ledger.config()).env("MUNIMENT_CONTEXT", context);
        shell.env("TSA_URL", &self.url).env("no_proxy", "127.0.0.1").env("LEDGER_ID", &self.ledger_id);
        ended(shell.env("TZ", "CST-8"))
    }

    /// Stamps the latest checkpoint as a bureau, and returns its size.
    fn stamp(&self, context: &str) -> u64 {
        let stamped = self.run(context, &format!("{} -o json", block(MANUAL, "stamp")));
        json(&stamped.expect_code(0))["size"].as_u64().unwrap()
    }

    /// Appends a record with this kind and body, and returns its leaf.
    fn submit(&self, context: &str, kind: &str, body: &Value) -> u64 {
        let record =
            json!({"actor": {"system": "system:t"}, "occurred_at": {"from_ms": now_ms()}, kind: body});
        self.ledger.submit(context, &record)["leaf"].as_u64().unwrap()
    }

    fn access(&self, exchange: &str, more: &Value) -> u64 {
        report(&self.ledger, "hefei", (exchange, now_ms()), more)
    }

    fn verify(&self, arguments: &str) -> Ended {
        self.run("none", &format!("muniment verify {arguments}"))
    }

    fn page(&self) -> String {
        fs::read_to_string(self.at("report.html")).unwrap()
    }
}

/// One field of each record or stamp of a package.
fn column(package: &Value, list: &str, field: &str) -> Value {
    package[list].as_array().unwrap().iter().map(|item| item[field].clone()).collect()
}

#[test]
fn a_package_has_the_matches_with_their_grants_and_corrections_under_the_first_stamps() {
    let court = Court::new("3 --suite sm3");
    let entry = json!({"data_set": "dataset:a", "provider": "bureau:hefei", "title": "A", "version": 1,
        "share_class": "SHARE_CLASS_CONDITIONAL"});
    let entry = court.submit("hefei", "catalogue_published", &entry);
    let terms = json!({"grantor": "bureau:hefei", "grantee": "bureau:bozhou", "data_sets": ["dataset:a"],
        "purposes": ["care"], "valid": {"from_ms": now_ms()}});
    let grant = court.submit("hefei", "authorisation_granted", &terms);
    let unrelated = court.submit("hefei", "authorisation_granted", &terms);
    let cites = |leaf| json!({"authorisation": {"index": leaf}, "purpose": "care", "rows": 9});
    let used = court.access("<img src=x>", &cites(grant));
    let first = court.stamp("hefei");
    let revoke =
        |leaf| court.submit("hefei", "authorisation_revoked", &json!({"authorisation": {"index": leaf}}));
    let (revoked, _) = (revoke(grant), revoke(unrelated));
    let correction = json!({"target": {"index": used}, "field": "rows", "value": "4",
        "reason": "行数有误</td><script>alert(1)</script>&amp;"});
    let corrected = court.submit("hefei", "corrected", &correction);
    let foreign = court.submit("wuhu", "corrected", &correction);
    let misused = court.access("later", &cites(grant));
    let second = court.stamp("hefei");
    court.stamp("hefei");
    let recent = court.access("cites-no-grant", &cites(1_000_000));

    let exported = court.run("hefei", block(MANUAL, "export")).expect_code(0);
    assert!(
        exported.stdout.contains("5 under a verified time stamp, 0 under an unverified token, 1 not stamped")
    );
    assert!(exported.stderr.contains("no usable time stamp") && !exported.stderr.contains("receipts"));
    court.run("hefei", block(MANUAL, "export")).expect_code(2);
    let verified = court.run("none", &format!("{} -o json", block(MANUAL, "verify"))).expect_code(0);
    let package = &json(&verified)["package"];
    assert_eq!(
        column(package, "records", "leaf"),
        json!([entry, grant, used, revoked, corrected, misused, recent])
    );
    assert_eq!(column(package, "records", "matches"), json!([false, false, true, false, false, true, true]));
    let sizes = column(package, "records", "checkpoint_size");
    assert_eq!(sizes.as_array().unwrap()[..6], [first, first, first, second, second, second]);
    assert_eq!(column(package, "stamps", "checkpoint_size"), json!([first, second]));
    assert_eq!(package["records"][2]["corrected_by"], json!([corrected]));
    assert!(package["manifest"].as_str().unwrap().starts_with("SM3 "));
    court
        .run("none", &format!("unzip() {{ python3 -m zipfile -e $2 $4; }}\n{}", block(MANUAL, "others")))
        .expect_code(0);
    court
        .run("none", "for f in case/answer case/receipts/*; do muniment verify $f --trust trust.json; done")
        .expect_code(0);

    assert_report_is_bilingual_and_names_stay_text(&court);
    assert_eq!(court.run("none", "stat -c %a case.zip; ls -d unfinished-* || true").stdout, "600\n");

    court.run("bozhou", block(MANUAL, "leaves")).expect_code(0);
    court
        .run("wuhu", &format!("muniment evidence export other --leaf {used} --leaf {foreign} --stamps-by 1"))
        .expect_code(0);
    let other = court.verify("other --trust trust.json --report report.html").expect_code(0).stdout;
    assert!(
        other.contains("2 records (1 withheld)") && other.contains("NOT VERIFIED without --tsa-ca"),
        "{other}"
    );
    let page = court.page();
    assert!(page.contains("There is no question") && page.contains("not an earlier record of this bureau"));
    assert!(!page.contains("Corrected by") && !page.contains("Authority:"), "{page}");
}

fn assert_report_is_bilingual_and_names_stay_text(court: &Court) {
    let page = court.page();
    for text in [
        "核验通过",
        "Verified: the records",
        &court.ledger_id,
        "A03",
        "行为发生时授权不在有效状态",
        "Not stamped",
        "That all events were reported",
        " +08:00",
        "&lt;img src=x&gt;",
        "行数有误&lt;/td&gt;&lt;script&gt;alert(1)&lt;/script&gt;&amp;amp;",
        "CN=测试时间戳机构 &lt;Test&gt;",
        "1.2.3.4.1",
    ] {
        assert!(page.contains(text), "{text}: {page}");
    }
    assert!(!page.contains("<script") && !page.contains("<img"));
}

#[test]
fn an_export_refuses_what_it_cannot_do_and_leaves_nothing() {
    let court = Court::new("1");
    let leaf = court.access("a", &json!({}));
    let export = |options: &str| court.run("hefei", &format!("muniment evidence export case {options}"));
    export("--leaf 999").expect_code(4);
    export(&format!("--leaf {leaf} --flagged")).expect_code(2);
    export("--data-set dataset:a").expect_code(6);
    export("--tsa-ca trust.json").expect_code(2);
    let rows: String = (0..10_001).map(|row| format!("r{row}x,2026-01-01 09:30,clinic,d\n")).collect();
    fs::write(court.at("log.csv"), format!("id,time,consumer,dataset\n{rows}")).unwrap();
    let mapping = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/compat/logs/gateway.toml");
    court.run("hefei", &format!("muniment record import log.csv --mapping '{mapping}'")).expect_code(0);
    assert!(
        export("--kind access_executed").expect_code(2).stderr.contains("over 10000 records are selected")
    );
    assert_eq!(court.run("none", "ls -d case unfinished-* 2>/dev/null || true").stdout, "");

    export("--kind case_opened").expect_code(0);
    let empty = court.verify("case --trust trust.json").expect_code(0).stdout;
    assert!(empty.contains("0 records by first values, complete up to tree size"), "{empty}");
}

#[test]
fn both_commands_show_progress_on_a_terminal() {
    let court = Court::new("1");
    court.access("a", &json!({}));
    let on_terminal = |command: &str| {
        let script =
            format!("TERM=xterm script --quiet --return --command 'muniment {command}' /dev/null </dev/null");
        court.run("hefei", &script).expect_code(0).stdout
    };
    assert!(on_terminal("evidence export case").contains("reading records"));
    assert!(on_terminal("verify case --trust trust.json").contains("verifying receipts"));
}

#[test]
fn the_hourly_script_stamps_with_the_shipped_settings() {
    let court = Court::new("1");
    let contexts: toml::Table = fs::read_to_string(court.ledger.config()).unwrap().parse().unwrap();
    let endpoint = contexts["contexts"]["hefei"]["endpoints"][0].as_str().unwrap();
    let (ledger, home) = (court.ledger.dir.display(), court.dir.path().display());
    let install = format!(
        "cp '{ledger}/hefei/stamper.pem' client.pem; cp '{ledger}/hefei/stamper.key' client.key; cp '{ledger}/hefei/ca.pem' .
         sed 's/muniment.hefei.example:7443/{endpoint}/' '{DEPLOY}/contexts.toml' >contexts.toml
         sed -e 's|/etc/muniment-timestamp|{home}|' -e \"s|^TSA_URL=.*|TSA_URL=$TSA_URL|\" '{DEPLOY}/settings.env' >settings.env
         mkdir tmp"
    );
    court.run("none", &install).expect_code(0);
    let job = |settings: &str| {
        let environment =
            "unset MUNIMENT_CONTEXT; set -a; . ./settings.env; XDG_STATE_HOME=$PWD/state TMPDIR=$PWD/tmp";
        court.run("none", &format!("{environment}; {settings} '{DEPLOY}/muniment-timestamp.sh'"))
    };
    assert!(job("").expect_code(0).stderr.contains("no records yet"));
    let compared = json(&court.run("hefei", "muniment checkpoint compare -o json").expect_code(0));
    assert_eq!((&compared[0]["holds"], &compared[0]["checkpoint"]), (&json!(true), &json!(null)));
    let leaf = court.access("a", &json!({}));
    for (status, page) in [
        ("301 Moved Permanently", "Moved"),
        ("200 OK", "<!DOCTYPE html><title>Log in</title>"),
        ("200 OK", r#"{"error": "the account has no credit"}"#),
    ] {
        let refused = job(&format!("TSA_CA=opaque TSA_URL={}", authority::serve_page(status, page)));
        assert!(refused.expect_code(2).stderr.contains("it is no time stamp"), "{page}");
    }
    assert!(job("").expect_code(0).stdout.contains("by CN=测试时间戳机构"));
    job("TSA_DIGEST=sm3").expect_code(0);
    assert!(job("TSA_CA=opaque").expect_code(0).stdout.contains("NOT VERIFIED"));
    assert!(job("TSA_DIGEST=sha512").expect_code(2).stderr.contains("the authority refused the request"));
    assert_eq!(fs::read_dir(court.at("tmp")).unwrap().count(), 0);
    let anchors = json(&court.run("hefei", "muniment query --kind anchor -o json").expect_code(0));
    assert_eq!(anchors.as_array().unwrap().len(), 6);
    let exported =
        court.run("hefei", &format!("muniment evidence export case --leaf {leaf} --tsa-ca tsa.pem"));
    assert!(exported.expect_code(0).stdout.contains("1 under a verified time stamp"));
}

#[test]
fn a_package_of_flagged_licence_uses_has_the_issue_and_the_revocation() {
    let court = Court::new("3 --auditor");
    let submit = |context, kind, issuer, more| {
        let record = crate::samples::licence(kind, now_ms() + 1_000, issuer, more);
        court.ledger.submit(context, &record)["leaf"].as_u64().unwrap()
    };
    let issued = submit("hefei", "licence_issued", "bureau:hefei", json!({}));
    submit("bozhou", "licence_issued", "bureau:bozhou", json!({}));
    let revoked = submit("hefei", "licence_revoked", "bureau:hefei", json!({}));
    let used = submit("bozhou", "licence_used", "bureau:hefei", json!({"relying": "bureau:bozhou"}));
    let first = court.submit(
        "bozhou",
        "corrected",
        &json!({"target": {"index": used}, "field": "matter", "value": "a"}),
    );
    let second = court.submit(
        "bozhou",
        "corrected",
        &json!({"target": {"index": first}, "field": "value", "value": "b"}),
    );
    for (context, expected) in
        [("auditor", vec![issued, revoked]), ("hefei", vec![issued, revoked]), ("bozhou", vec![])]
    {
        let ended = court
            .run(context, &format!("muniment evidence export {context} --flag L01 -o json"))
            .expect_code(0);
        let mut package = json(&ended);
        package["records"].as_array_mut().unwrap().retain(|it| it["proves_name"] == false);
        assert_eq!(
            column(&package, "records", "leaf"),
            json!([expected.clone(), vec![used, first, second]].concat()),
            "{context}"
        );
        assert_eq!(package["records"][expected.len()]["corrected_by"], json!([first, second]));
        assert_eq!(ended.stderr.contains("lacks the issue"), expected.is_empty(), "{}", ended.stderr);
    }
    let renamed = court.submit(
        "bozhou",
        "corrected",
        &json!({"target": {"index": used}, "field": "licence", "value": "licence:food/2"}),
    );
    let package = json(
        &court
            .run("auditor", "muniment evidence export moved --licence licence:food/2 -o json")
            .expect_code(0),
    );
    let leaves = column(&package, "records", "leaf");
    assert!(
        [used, renamed].iter().all(|leaf| leaves.as_array().unwrap().contains(&json!(leaf))),
        "it matches after correction"
    );
    court.verify("auditor --trust trust.json --report report.html").expect_code(0);
    assert!(court.page().contains(">states<"));
}
