//! The report's first page, and the official names on it.

use std::fs;

use muniment_core::UnixMillis;
use muniment_core::trust::TrustFile;
use muniment_evidence::{Authorities, Basis, Package, report};
use serde_json::{Value, json};

use super::{Court, RECOMPUTE};
use crate::ledger::{json, now_ms};

fn propose(court: &Court, bureaus: &[&str], kind: &str, body: &Value) -> Vec<u64> {
    let record = json!({"occurred_at": {"from_ms": now_ms()}, kind: body});
    let submit =
        |bureau: &&str| court.ledger.submit(&format!("{bureau}-admin"), &record)["leaf"].as_u64().unwrap();
    bureaus.iter().map(submit).collect()
}

#[test]
fn the_first_page_lists_the_records_and_names_bureaus_only_as_a_majority_did() {
    let court = Court::new("3");
    let named = |number: u32, name: &str| json!({"number": number, "name": name, "region": "gbt2260:340100"});
    propose(&court, &["hefei", "wuhu"], "bureau_updated", &named(1, "合肥市旧名"));
    let current = propose(&court, &["bozhou", "wuhu"], "bureau_updated", &named(1, "合肥市数据资源局<b>"));
    let rivals = propose(&court, &["wuhu"], "bureau_updated", &named(1, "诈骗局"));
    let mut outside = named(100, "安徽省审计厅");
    outside["code"] = "uscc:91350100M000100Y43".into();
    propose(&court, &["hefei", "bozhou"], "bureau_registered", &outside);
    let words = json!([{"code": "org:clinic", "label": "市第一人民医院"}, {"code": "org:other", "label": "无关单位"}]);
    propose(
        &court,
        &["hefei", "wuhu"],
        "vocabulary_adopted",
        &json!({"name": "parties/2", "version": 1, "words": words}),
    );
    // A mistaken list is withdrawn, and only then approved by another bureau.
    let mistaken =
        json!({"name": "parties/2", "version": 2, "words": [{"code": "org:clinic", "label": "公安局"}]});
    let leaf = propose(&court, &["hefei"], "vocabulary_adopted", &mistaken)[0];
    court.run("hefei-admin", &format!("muniment proposal withdraw {leaf}")).expect_code(0);
    propose(&court, &["wuhu"], "vocabulary_adopted", &mistaken);
    court.access("a", &json!({}));
    court.access("c", &json!({"consumer": "org:clinic"}));
    court.access("b", &json!({"consumer": outside["code"], "outcome": "OUTCOME_REFUSED"}));
    court.stamp("hefei");

    let exported =
        court.run("hefei", "muniment evidence export case --provider hefei -o json").expect_code(0);
    assert!(exported.stderr.contains("have no official name: 2."), "{}", exported.stderr);
    let package = json(&exported);
    assert_eq!(
        package["records"].as_array().unwrap().iter().filter(|it| it["proves_name"] == false).count(),
        3
    );
    assert_eq!(package["names"][0], json!({"bureau": 1, "name": "合肥市数据资源局<b>", "leaves": current}));
    let first_page = || {
        court.verify("case --ledger-id $LEDGER_ID --tsa-ca tsa.pem --report report.html").expect_code(0);
        court.page().split_once("<h2 class=\"appendix\">").unwrap().0.to_owned()
    };
    let page = first_page();
    for text in [
        "Verified",
        "Providers",
        "These existed by",
        "the code identifies",
        "<td><bdi>合肥市数据资源局&lt;b&gt;</bdi> <small class=\"code\"><bdi>hefei",
        "→ <bdi>安徽省审计厅",
        "→ <bdi>市第一人民医院",
        ">Access refused<",
    ] {
        assert!(page.contains(text), "{text}: {page}");
    }
    assert_eq!(page.matches("<tr><td>").count(), 3);
    assert!(!page.contains("旧名") && !page.contains("bureau 100") && !court.page().contains("无关单位"));

    // The holder adds one bureau's proposal, and removes an approval of the real name.
    let (rivals, real) = (rivals[0], current[0]);
    let script = format!(
        "cd case; muniment receipt get {rivals} >receipts/{rivals}.txt; rm receipts/{real}.txt; {RECOMPUTE}"
    );
    court.run("hefei", &script).expect_code(0);
    let page = first_page();
    assert!(
        !page.contains("诈骗局")
            && !page.contains("数据资源局")
            && page.contains("<bdi>hefei</bdi></div><div>→"),
        "{page}"
    );

    // Approvals that were asked for are records like any other.
    let approvals = format!("--leaf {real} --leaf {}", current[1]);
    let selected = court.run("hefei", &format!("muniment evidence export one {approvals} -o json"));
    assert!(selected.expect_code(0).stdout.contains("proves_name"));
    assert!(
        court.verify("one --ledger-id $LEDGER_ID").expect_code(0).stdout.contains("receipts    2 records")
    );
}

#[test]
fn a_data_set_has_the_title_that_its_providers_bureau_had_openly_given_it() {
    let court = Court::new("3");
    let supervisor =
        json!({"number": 1, "name": "Hefei", "region": "gbt2260:340100", "roles": ["ROLE_SUPERVISOR"]});
    propose(&court, &["hefei", "wuhu"], "bureau_updated", &supervisor);

    let entry = |data_set: &str, provider: &str, title: &str, version: u32| {
        json!({"data_set": data_set, "provider": provider, "title": title, "version": version,
            "share_class": "SHARE_CLASS_CONDITIONAL"})
    };
    let rename = |data_set: &str, title: &str, version: u32| {
        let update = json!({"entry": entry(data_set, "bureau:hefei", title, version)});
        court.submit("hefei", "catalogue_updated", &update)
    };
    court.submit("hefei", "catalogue_published", &entry("dataset:births", "bureau:hefei", "旧称", 1));
    let in_force = rename("dataset:births", "出生医学证明<b>", 2);
    court.submit("hefei", "catalogue_published", &entry("dataset:other", "bureau:hefei", "无关", 1));
    let rivals =
        court.submit("wuhu", "catalogue_published", &entry("dataset:taken", "bureau:wuhu", "冒名", 1));
    let hidden = json!({"occurred_at": {"from_ms": now_ms()}, "actor": {"system": "system:t"}, "supervisor": 1,
        "visibility": "VISIBILITY_HIDDEN", "catalogue_published": entry("dataset:hidden", "bureau:hefei", "密件", 1)});
    court.ledger.submit("hefei", &hidden);
    rename("dataset:hidden", "密件二", 2);

    for data_set in ["dataset:births", "dataset:taken", "dataset:hidden"] {
        court.access(data_set, &json!({"data_set": data_set}));
    }
    rename("dataset:births", "事后改名", 3);

    let export = "muniment evidence export case --provider hefei --kind access_executed -o json";
    let package = json(&court.run("hefei", export).expect_code(0));
    let records = package["records"].as_array().unwrap();
    let added: Vec<&Value> = records.iter().filter(|record| record["matches"] == false).collect();
    assert_eq!(added.len(), 3, "two approvals of a name, and one entry: {added:?}");
    assert_eq!(added[2]["leaf"], in_force);
    assert_eq!(added[2]["proves_name"], true);

    // The holder adds the rival's entry, which is then shown as the rival's record, and gives no title.
    let script = format!("cd case; muniment receipt get {rivals} >receipts/{rivals}.txt; {RECOMPUTE}");
    court.run("hefei", &script).expect_code(0);
    court.verify("case --ledger-id $LEDGER_ID --report report.html").expect_code(0);
    let page = court.page();
    let titled = "<td><bdi>出生医学证明&lt;b&gt;</bdi> <small class=\"code\"><bdi>dataset:births</bdi>";
    assert!(page.contains(titled), "{page}");
    assert_eq!(page.matches("<td><bdi>dataset:taken</bdi></td><td>").count(), 2, "{page}");
    assert!(page.contains("<td><bdi>dataset:hidden</bdi></td><td>"), "{page}");
}

#[test]
fn the_report_says_when_the_authoritys_certificate_has_expired() {
    let stored = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/compat/releases/cbd94cdc/receipts/sha256");
    let at = |name: &str| std::path::Path::new(stored).join(name);
    let trust = TrustFile::from_json(&fs::read(at("trust.json")).unwrap()).unwrap();
    let authorities = Authorities::read(&at("tsa.pem")).unwrap();
    let package = Package::verify(&at("package"), Basis::Trust(&trust), Some(&authorities), &drop).unwrap();
    for (years, has_expired) in [(129, false), (131, true)] {
        let (mut page, time) = (Vec::new(), UnixMillis(years * 365 * 86_400_000));
        report::write(&mut page, &package, report::Verifier { program: "test", time }, &drop).unwrap();
        assert_eq!(String::from_utf8(page).unwrap().contains("but has expired"), has_expired);
    }
}

#[test]
fn only_its_owner_can_read_the_receipt_of_a_confidential_record() {
    let court = Court::new("1");
    let supervisor =
        json!({"number": 1, "name": "Hefei", "region": "gbt2260:340100", "roles": ["ROLE_SUPERVISOR"]});
    propose(&court, &["hefei"], "bureau_updated", &supervisor);
    let record = json!({"occurred_at": {"from_ms": now_ms()}, "actor": {"system": "system:t"}, "supervisor": 1,
        "visibility": "VISIBILITY_HIDDEN", "annotated": {"target": {"index": 0}, "note": "secret"}});
    let script = format!(
        "umask 022; echo '{record}' | muniment record submit - --receipt first >/dev/null
         muniment receipt get 1 --out again; muniment receipt get 0 --out open; stat -c %a first again open"
    );
    assert_eq!(court.run("hefei", &script).expect_code(0).stdout, "600\n600\n644\n");
}
