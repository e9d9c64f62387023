//! Registries as bureaus export them: with old dates, numbers that look personal, and damage.

use std::io::Write as _;
use std::os::fd::AsRawFd as _;
use std::path::Path;
use std::sync::Arc;

use muniment_core::tag::{TagKey, TagKeys, Year};
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, RulesVersion, Suite};
use muniment_log_parser::{Import, IntakeError, Mapping, Row, RowFault, Rows};

use crate::rows::{file, gzip, import};

const MAPPING: &str = r#"
name = "registry"
format = "csv"
kind = "licence_issued"
historic = true
[record]
occurred_at = { field = "issued", offset = "+08:00" }
actor.system = { constant = "system:registry" }
[body]
licence = { template = "licence:{number}" }
issuer = { constant = "bureau:hefei" }
type = { constant = "trade" }
holder_tag = { template = "cn-id:{holder}" }
digest = { field = "document" }
valid.from = { field = "issued", offset = "+08:00" }
valid.to = { field = "expires", offset = "+08:00", optional = true }
status = { field = "status", values = { "有效" = "valid" } }
"#;
const HEADER: &str = "number,holder,document,issued,expires,status";
const ROW: &str = "F-17,990100198001010018,scan-17,2024-03-05,2029-12-31,有效";
const HOLDER: &str = "990100198001010018";
/// Resident numbers that end in 000, with the right and a wrong check character.
const VALID_ZEROS: &str = "990100198001014000";
const INVALID_ZEROS: &str = "990100198001010000";
/// In a list of expected outcomes, a row that can be written.
const GOOD: &str = "good";

type Outcome = Result<Row, IntakeError>;

/// A registry with a row for each replacement in `ROW`.
fn registry(replacements: &[(&str, &str)]) -> String {
    let rows: Vec<String> = replacements.iter().map(|(from, to)| ROW.replace(from, to)).collect();
    format!("{HEADER}\n{}\n", rows.join("\n"))
}

fn read_path(path: &Path, mapping: &str, rules: RulesVersion) -> Vec<Outcome> {
    let mut keys = TagKeys::new("a.example/1", Suite::Sha256, BureauNumber(2));
    for (year, byte) in [(1970, 1), (1985, 2), (2024, 3)] {
        keys.add(Year::new(year).unwrap(), TagKey::new([byte; 32]));
    }

    let import = Import { tag_keys: Some(Arc::new(keys)), rules, ..import() };
    let mapping = Mapping::parse("m.toml", mapping).unwrap();
    Rows::open(path, &mapping, import).unwrap().growing(true).collect()
}

fn read_under(rules: RulesVersion, mapping: &str, content: impl AsRef<[u8]>) -> Vec<Outcome> {
    let folder = tempfile::tempdir().unwrap();
    read_path(&file(&folder, "registry.csv", content.as_ref()), mapping, rules)
}

fn read(mapping: &str, content: impl AsRef<[u8]>) -> Vec<Outcome> {
    read_under(RulesVersion::NEWEST, mapping, content)
}

fn describe(outcome: &Outcome) -> String {
    match outcome {
        Err(error) => error.to_string(),
        Ok(Row { is_unfinished: true, .. }) => RowFault::Unfinished.to_string(),
        Ok(Row { unwritable: Some(error), .. }) => error.to_string(),
        Ok(_) => GOOD.to_owned(),
    }
}

/// Expects each outcome's description to contain its text.
#[track_caller]
fn expect(outcomes: &[Outcome], expected: &[&str]) {
    let found: Vec<String> = outcomes.iter().map(describe).collect();
    assert_eq!(found.len(), expected.len(), "{found:#?}");
    assert!(found.iter().zip(expected).all(|(found, text)| found.contains(text)), "{found:#?}");
}

#[test]
fn a_permit_that_looks_like_a_resident_number_needs_a_serial_scheme_and_rules_version_5() {
    let permit = registry(&[("F-17", "340104202612150101")]);
    let serial = MAPPING.replace("licence:", "permit-serial:");

    expect(&read(MAPPING, &permit), &["a scheme that ends in -serial"]);
    expect(&read(&serial, &permit), &[GOOD]);
    expect(&read_under(RulesVersion::FOLLOW_UP, &serial, &permit), &["adopt rules version 5"]);
    expect(&read(&serial, registry(&[("F-17", HOLDER)])), &["would record a person's identifier"]);
}

#[test]
fn a_disability_card_can_be_recognised_but_not_written_under_any_rules() {
    for rules in [RulesVersion::FOLLOW_UP, RulesVersion::NEWEST] {
        let row = read_under(rules, MAPPING, registry(&[("F-17", "34010419900101001762")])).remove(0);
        assert_eq!(row.unwrap().unwritable.unwrap().fault, RowFault::PersonalNumber);
    }
}

#[test]
fn a_date_in_digits_is_told_its_pattern() {
    let with = |option: &str| MAPPING.replace("\"issued\",", &format!("\"issued\", {option},"));

    for (date, advice) in [
        ("20240305", r#"pattern = "%Y%m%d""#),
        ("202403050930", r#"pattern = "%Y%m%d%H%M""#),
        ("20240305093000", r#"pattern = "%Y%m%d%H%M%S""#),
    ] {
        let content = registry(&[("2024-03-05", date)]);
        expect(&read(MAPPING, &content), &[advice]);
        expect(&read(&with(advice), &content), &[GOOD]);
    }
    expect(&read(&with("unit = \"s\""), registry(&[("2024-03-05", "20240305")])), &["and no `unit`"]);
}

#[test]
fn an_old_licence_is_accepted_and_a_placeholder_date_is_not() {
    let dates = ["1968-05-01", "1970-06-01", "1985-06-01", "1970-01-01", "1900-01-01", "24-03-05"];
    let mut rows = read(MAPPING, registry(&dates.map(|date| ("2024-03-05", date))));
    expect(&rows, &[GOOD, GOOD, GOOD, "placeholder", "placeholder", "short year"]);

    let record = rows.remove(0).unwrap().record;
    let Some(Body::LicenceIssued(issue)) = record.body else { panic!("not an issue") };
    assert_eq!(issue.valid.unwrap().from_ms, 1);
    assert_eq!(record.occurred_at.unwrap().from_ms, 1);
}

#[test]
fn nul_bytes_in_place_of_rows_are_an_error() {
    let hole = "\0".repeat(4_096);
    expect(&read(MAPPING, &hole), &["NUL bytes"]);
    expect(&read(&MAPPING.replace("csv", "json-lines"), &hole), &["NUL bytes"]);
    expect(&read(MAPPING, format!("{HEADER}\n{ROW}\n{hole}")), &[GOOD, "NUL bytes"]);
}

#[test]
fn a_last_row_needs_no_line_ending_but_a_cut_one_is_never_accepted() {
    for shift in 0..HEADER.split(',').count() {
        for quote in ["", "\""] {
            let [header, row] = [HEADER, ROW].map(|line| {
                let mut cells: Vec<String> =
                    line.split(',').map(|cell| [quote, cell, quote].concat()).collect();
                cells.rotate_left(shift);
                cells.join(",")
            });
            let content = format!("{header}\n{row}\n{row}").into_bytes();

            let whole = if header.ends_with("number") { "--complete" } else { GOOD };
            expect(&read(MAPPING, &content), &[GOOD, whole]);

            for lost in 1..row.len() {
                let rows = read(MAPPING, &content[..content.len() - lost]);
                assert_ne!(describe(&rows[1]), GOOD, "{row} without {lost} bytes");
            }
        }
    }
}

#[test]
fn numbers_that_end_in_zeros_are_rejected_throughout_a_file_that_shows_the_damage() {
    let mapping = MAPPING.replace("licence:", "permit-serial:");
    let doubtful = [(HOLDER, VALID_ZEROS), ("F-17", INVALID_ZEROS), (HOLDER, HOLDER)];
    expect(&read(&mapping, registry(&doubtful)), &[GOOD; 3]);

    let damaged = registry(&[&doubtful[..], &[(HOLDER, INVALID_ZEROS)], &doubtful].concat());
    let cut = "15 digits";
    for content in [gzip(damaged.as_bytes()), damaged.into_bytes()] {
        expect(&read(&mapping, content), &[cut, cut, GOOD, cut, cut, cut, GOOD]);
    }
}

#[test]
fn in_a_pipe_the_rows_so_far_decide_about_a_number_that_ends_in_zeros() {
    let holders = [VALID_ZEROS, HOLDER, VALID_ZEROS, INVALID_ZEROS, VALID_ZEROS];
    let (reader, mut writer) = std::io::pipe().unwrap();
    writer.write_all(registry(&holders.map(|holder| (HOLDER, holder))).as_bytes()).unwrap();
    drop(writer);

    let path = format!("/dev/fd/{}", reader.as_raw_fd());
    let rows = read_path(Path::new(&path), MAPPING, RulesVersion::NEWEST);
    expect(&rows, &["from a file", GOOD, GOOD, "15 digits", "15 digits"]);
}

#[test]
fn a_number_that_may_be_formatted_gets_a_warning() {
    let mapping = Arc::new(Mapping::parse("m.toml", MAPPING).unwrap());

    for (number, warnings) in
        [("7 712 345", 1), ("7.712.345", 1), ("７７１", 1), ("7712345", 0), ("F 017", 0)]
    {
        let content = registry(&[("F-17", number); 2]);
        let mut rows = Rows::of_bytes("registry", content.into(), &mapping, Arc::new(import())).unwrap();

        assert_eq!(rows.by_ref().flatten().count(), 2);
        assert_eq!(rows.warnings().len(), warnings, "{number}");
    }
}

/// Reads one permit in the national layout, whose cells are replaced by column.
fn permit(changes: &[(&str, &str)]) -> Outcome {
    let mut lines = include_str!("../../../../../tests/support/synthetic/cn-permits.csv").lines();
    let header = lines.next().unwrap();
    let usual = [("许可决定日期", "2024/03/05"), ("当前状态", "有效")];

    let cells = header.split(',').zip(lines.next().unwrap().split(',')).map(|(column, cell)| {
        let changed = changes.iter().chain(&usual).find(|(name, _)| *name == column);
        changed.map_or(cell, |(_, value)| value)
    });
    let row = Vec::from_iter(cells).join(",");
    read(include_str!("../../../../../mappings/cn-permits.toml"), format!("{header}\n{row}\n")).remove(0)
}

#[test]
fn a_permit_needs_only_one_of_its_two_numbers() {
    for (own, of_decision) in [("A1", "无"), ("A1", "/"), ("无", "A1"), ("", "A1")] {
        let row = permit(&[("许可编号", own), ("行政许可决定文书号", of_decision)]).unwrap();

        let Some(Body::LicenceIssued(issue)) = row.record.body else { panic!("not an issue") };
        assert_eq!(issue.licence, "permit-serial:A1");
    }
    assert!(permit(&[("许可编号", ""), ("行政许可决定文书号", "无")]).is_err());
}

#[test]
fn a_permit_s_holder_may_have_any_document_but_no_placeholder() {
    const CODE: &str = "行政相对人代码_1(统一社会信用代码)";

    for document in ["护照号", "港澳居民来往内地通行证", "台湾居民来往大陆通行证", "外国人永久居留身份证"]
    {
        expect(&[permit(&[(CODE, ""), ("证件类型", document), ("证件号码", "H12345678")])], &[GOOD]);
    }
    expect(&[permit(&[(CODE, "00000000000000000X"), ("证件类型", "")])], &[CODE]);
}
