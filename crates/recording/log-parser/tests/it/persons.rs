//! `subject_tags` and `holder_tag`: a row's persons become tags, or the row is reported.

use std::sync::Arc;

use muniment_core::tag::{Person, TagKey, TagKeys, Year};
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Suite, UnixMillis};
use muniment_log_parser::{Import, Mapping, Row, Rows, event};
use serde_json::{Value, json};

use crate::rows::import;

const ACCESS: &str = r#"
name = "persons"
format = "json-lines"
kind = "access_executed"
refused = "text:withheld"
[record]
occurred_at = { field = "time", unit = "ms" }
actor.system = { constant = "system:a" }
[body]
side = { constant = "provider" }
exchange = { constant = "e" }
provider = { constant = "org:a" }
consumer = { constant = "org:b" }
data_set = [{ template = "http:{path}", optional = true }, { constant = "http:a" }]
"#;
const SOURCES: &str = r#"[
    { template = "ee:{one}", optional = true },
    { each = "many", template = "ee:{many}", optional = true },
    { each = "items", field = "items.id", optional = true },
    { template = "ee:{typed}", optional = true, refused = "" },
]"#;
/// 2026-01-01T00:00:00Z.
const NEW_YEAR_MS: u64 = 1_767_225_600_000;

fn keys() -> TagKeys {
    let mut keys = TagKeys::new("a.example/1", Suite::Sha256, BureauNumber(2));
    for (year, byte) in [(2024, 4), (2025, 5), (2026, 6)] {
        keys.add(Year::new(year).unwrap(), TagKey::new([byte; 32]));
    }
    keys.destroy(Year::new(2024).unwrap());
    keys
}

fn tag(identifier: &str, ms: u64) -> Vec<u8> {
    keys().tag(&Person::parse(identifier).unwrap(), UnixMillis(ms)).unwrap().to_vec()
}

fn tagging(sources: &str) -> String {
    format!("{ACCESS}subject_tags = {sources}")
}

fn open(mapping: &str, text: String) -> Result<Rows, String> {
    let mapping = Arc::new(Mapping::parse("m.toml", mapping).map_err(|error| error.to_string())?);
    let import = Arc::new(Import { tag_keys: Some(Arc::new(keys())), ..import() });
    Rows::of_bytes("log", text.into(), &mapping, import).map_err(|error| error.to_string())
}

fn row(mapping: &str, mut fields: Value) -> Row {
    fields.as_object_mut().unwrap().entry("time").or_insert(json!(NEW_YEAR_MS));
    open(mapping, fields.to_string()).unwrap().next().unwrap().unwrap()
}

#[test]
fn every_source_adds_its_persons_once() {
    for (fields, persons) in [
        (json!({"one": " a/1%\u{3000}"}), &["ee:A/1%"][..]),
        (
            json!({"one": 7, "many": ["7", "b", "-"], "items": [{"id": "fi:c"}, {}]}),
            &["ee:7", "ee:B", "fi:C"],
        ),
        (json!({"many": vec!["a"; 20]}), &["ee:A"]),
        (json!({"one": "null", "many": []}), &[]),
        (json!({"one": "a", "typed": "not one"}), &["ee:A"]),
        (json!({"one": "17", "path": "17"}), &["ee:17"]),
    ] {
        let found = row(&tagging(SOURCES), fields.clone());
        let mut expected: Vec<_> = persons.iter().map(|person| tag(person, NEW_YEAR_MS)).collect();
        expected.sort_unstable();
        assert_eq!(
            (event::subject_tags(&found.record), &found.unwritable),
            (&expected[..], &None),
            "{fields}"
        );
        assert_eq!(event::without_tags(&found.record).unwrap_or(found.record), row(ACCESS, fields).record);
    }
    let before = row(&tagging(SOURCES), json!({"one": "a", "time": NEW_YEAR_MS - 1}));
    assert_eq!(event::subject_tags(&before.record), [tag("ee:A", NEW_YEAR_MS - 1)]);
}

#[test]
fn a_row_that_cannot_be_tagged_is_reported_without_its_identifier() {
    let many = |count| json!({"many": (0..count).map(|at| format!("SECRET{at}")).collect::<Vec<_>>()});
    assert_eq!(event::subject_tags(&row(&tagging(SOURCES), many(8)).record).len(), 8);
    for (fields, expected) in [
        (many(9), "more than 8 persons"),
        (many(300), "more than 8 persons"),
        (json!({"one": "SECRET 1"}), "field `one`: a person's identifier has a space"),
        (json!({"one": "SECRET１"}), "position 7"),
        (json!({"one": ["SECRET"]}), "read a list with `each`"),
        (json!({"one": "SECRET****01"}), "masked"),
        (json!({"one": "3.40104E+17"}), "rounded"),
        (json!({"one": "'SECRET"}), "quoted"),
        (json!({"one": "=\"SECRET\""}), "quoted"),
        (json!({"items": [{"id": "SECRET"}]}), "has no scheme"),
        (json!({"one": "SECRET/01", "path": "of-secret/01"}), "field `data_set`: would record"),
        (json!({"one": "SECRET", "time": 1_720_000_000_000_u64}), "2024 was destroyed"),
        (json!({"one": "SECRET", "time": 1_690_000_000_000_u64}), "no tag key for 2023"),
    ] {
        let error = row(&tagging(SOURCES), fields).unwritable.expect(expected).to_string();
        assert!(error.contains(expected) && !error.to_uppercase().contains("SECRET"), "{error}");
    }
    for (source, expected) in [
        (r#"{ template = "ee:{other}" }"#, "field `other`: missing"),
        (r#"{ field = "one", refused = "" }"#, "has no scheme"),
    ] {
        let error = row(&tagging(source), json!({"one": "a"})).unwritable.expect(expected).to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn nothing_that_a_caller_sends_about_persons_keeps_its_row_out() {
    let sources = r#"[
        { template = "ee:{one}", optional = true },
        { each = "typed", template = "ee:{typed}", optional = true, refused = "" },
    ]"#;
    let plain = format!("{ACCESS}purpose = {{ field = 'purpose', optional = true }}\n");
    let mapping = format!("{plain}subject_tags = {sources}");
    let many = |count| (0..count).map(|at| format!("SECRET{at}")).collect::<Vec<_>>();
    for (fields, tags) in [
        (json!({"one": "SECRET-01", "purpose": "of-secret-01"}), 1),
        (json!({"typed": "SECRET 01", "path": "SECRET 01", "purpose": "SECRET 01"}), 0),
        (json!({"typed": ["withheld", "system:a"], "purpose": "withheld"}), 2),
        (json!({"typed": many(9)}), 8),
        (json!({"typed": many(300), "one": "a"}), 1),
    ] {
        let found = row(&mapping, fields.clone());
        assert_eq!((event::subject_tags(&found.record).len(), &found.unwritable), (tags, &None), "{fields}");
        assert!(!format!("{:?}", found.record).to_uppercase().contains("SECRET"), "{:?}", found.record);
        // A row that was recorded before the mapping had tags is recognised.
        let records = found.formers.into_iter().map(|former| former.record).chain([found.record]);
        let untagged = row(&plain, fields).record;
        assert!(
            records
                .map(|record| event::without_tags(&record).unwrap_or(record))
                .any(|record| record == untagged)
        );
    }
}

#[test]
fn a_file_without_its_header_does_not_show_its_first_person() {
    let mapping = tagging(r#"{ template = "ee:{one}" }"#).replace("json-lines", "csv");
    let error = open(&mapping, format!("{NEW_YEAR_MS},SECRET\n")).err().unwrap();
    assert!(error.contains("has none of the mapping's columns") && !error.contains("SECRET"), "{error}");
    assert!(open(&mapping, "time\n1\n".to_owned()).err().unwrap().contains("has no column `one`"));
}

#[test]
fn a_holder_is_the_first_person_that_applies() {
    let head = ACCESS.split("side =").next().unwrap().replace("access_executed", "licence_used");
    let mapping = head
        + "licence = { constant = 'licence:1' }\nissuer = { constant = 'org:a' }\nrelying = { constant = 'org:b' }\n\
           mode = { constant = 'shown' }\n\
           holder_tag = [{ field = 'a', optional = true }, { field = 'b' }, { field = 'c' }]";
    let Some(Body::LicenceUsed(used)) = row(&mapping, json!({"b": "ee:b", "c": "ee:c"})).record.body else {
        panic!()
    };
    assert_eq!(used.holder_tag, tag("ee:B", NEW_YEAR_MS));
    let listed = mapping.replace("field = 'c'", "field = 'c', each = 'c'");
    assert!(open(&listed, String::new()).err().unwrap().contains("`each` belongs to lists"));
}

#[test]
fn the_sources_of_tags_come_from_the_row_and_do_not_name_the_log() {
    for source in [r#"{ constant = "ee:1" }"#, r#"{ field = "one", refused = "ee:1" }"#] {
        assert!(open(&tagging(source), String::new()).err().unwrap().contains("use `field` or `template`"));
    }
    let constants = |text: &str| Mapping::parse("m.toml", text).unwrap().constants();
    let former = "\n[former.body]\nsubject_tags = { template = 'fi:{one}' }";
    assert_eq!(constants(&(tagging(SOURCES) + former)), constants(ACCESS));
}
