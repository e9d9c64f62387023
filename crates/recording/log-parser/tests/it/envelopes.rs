//! JSON objects that hold a list of rows.

use muniment_log_parser::{IntakeError, Mapping, RowFault, Rows};
use serde_json::{Value, json};

use crate::ordinary::{FHIR, body, imported};
use crate::rows::{file, import, read};

const TRAIL: &str = r#"
name = "trail"
format = "json"
kind = "access_executed"
row_bytes_max = 256
[record]
occurred_at = { field = "eventTime" }
actor.system = { constant = "system:trail" }
[body]
side = { constant = "provider" }
exchange = { field = "eventID" }
provider = { constant = "org:health" }
consumer = { template = "org:{user}" }
data_set = { constant = "dataset:deeds" }
"#;

fn events(count: usize) -> Vec<Value> {
    let event =
        |id| json!({"eventID": format!("e-{id}"), "eventTime": "2026-12-03T01:30:00Z", "user": "clinic"});
    (1..=count).map(event).collect()
}

fn with_rows(path: &str) -> String {
    format!("rows = {path:?}\n{TRAIL}")
}

fn exchanges(mapping: &str, text: &str) -> Vec<String> {
    imported(mapping, text).unwrap().0.iter().map(|row| body(&row.record).exchange).collect()
}

#[test]
fn each_item_of_the_list_is_a_row_in_any_layout() {
    let (all, expected) = (events(300), (1..=300).map(|id| format!("e-{id}")).collect::<Vec<_>>());
    let (whole, mapping) = (json!({"Records": all}), with_rows("Records"));
    let parts = format!(
        "{}\n{{\"Records\":[]}}\n{}\n{}",
        json!({"Records": all[..2]}),
        all[2],
        json!({"Records": all[3..]})
    );
    let flat: Vec<String> = all.iter().map(Value::to_string).collect();
    let flat = format!("{{\"Records\":[\n{}\n]}}\n", flat.join(",\n"));
    for text in [&whole.to_string(), &format!("{whole:#}"), &parts, &flat] {
        assert_eq!(exchanges(&mapping, text), expected);
    }
    assert_eq!(exchanges(&mapping.replace("\"json\"", "\"json-lines\""), &parts), expected);
    assert_eq!(exchanges(&with_rows("data.list"), &json!({"data": {"list": all}}).to_string()), expected);
}

#[test]
fn a_bad_item_is_reported_by_its_line_and_kept_alone() {
    let mut events = events(3);
    events[1]["user"] = Value::Null;
    let folder = tempfile::tempdir().unwrap();
    let path = file(&folder, "log", format!("{:#}", json!({"Records": events})).as_bytes());
    let mut rows = Rows::open(&path, &Mapping::parse("m", &with_rows("Records")).unwrap(), import()).unwrap();
    rows.next().unwrap().unwrap();
    let Some(Err(IntakeError::Row(error))) = rows.next() else { panic!("the second has no user") };
    assert_eq!((error.at.line, error.fault), (8, RowFault::Missing));
    assert_eq!(serde_json::from_slice::<Value>(&rows.for_rejects()).unwrap(), events[1]);
    assert_eq!(rows.next().unwrap().unwrap().number, 3);
}

#[test]
fn items_are_read_in_the_encoding_of_the_mapping() {
    let mut events = events(2);
    // In GBK, the second byte of the last character is a backslash.
    events[0]["user"] = "醫院運".into();
    let text = json!({"Records": events}).to_string();
    let folder = tempfile::tempdir().unwrap();
    let path = file(&folder, "log", &encoding_rs::GBK.encode(&text).0);
    let rows = read(&path, &format!("encoding = \"gbk\"\n{}", with_rows("Records")));
    let consumers: Vec<_> = rows.into_iter().map(|row| body(&row.unwrap().record).consumer).collect();
    assert_eq!(consumers, ["org:醫院運", "org:clinic"]);
    assert!(matches!(&read(&path, &with_rows("Records"))[..], [Err(_), ..]), "it is not UTF-8");
}

#[test]
fn without_the_key_an_envelope_is_refused_and_the_key_is_suggested() {
    let text = json!({"Records": events(3)}).to_string();
    let roomy = TRAIL.replace("row_bytes_max = 256", "");
    let first_only = roomy.replace("\"event", "\"Records.0.event").replace("{user}", "{Records.0.user}");
    let selecting = format!("only = {{ field = \"user\", equals = \"clinic\" }}{roomy}");
    for mapping in [&roomy, &first_only, &selecting, &format!("rows = \"records\"{roomy}")] {
        let error = imported(mapping, &text).unwrap_err();
        assert!(error.contains("set `rows = \"Records\"` in the mapping"), "{error}");
    }
    assert!(imported(TRAIL, &json!({"Records": events(9)}).to_string()).unwrap_err().contains("set `rows`"));
    assert_eq!(exchanges(&first_only, &json!({"Records": events(1)}).to_string()), ["e-1"]);
    assert!(Mapping::parse("m", &with_rows("Records").replace("\"json\"", "\"csv\"")).is_err());
}

#[test]
fn a_fhir_bundle_gives_its_audit_events() {
    let entry = |id: &str| json!({"resource": {"resourceType": "AuditEvent", "id": id, "type": {"code": "rest"}, "recorded": "2026-12-03T01:30:00Z"}});
    let entries = [entry("a"), json!({"resource": {"resourceType": "Patient"}}), entry("b")];
    let bundle = json!({"resourceType": "Bundle", "entry": entries}).to_string();
    assert_eq!(exchanges(FHIR, &bundle), ["a", "b"]);
    let error = imported(&FHIR.replace("rows = ", "# "), &bundle).unwrap_err();
    assert!(error.contains("`rows = \"entry.resource\"`"), "{error}");
}
