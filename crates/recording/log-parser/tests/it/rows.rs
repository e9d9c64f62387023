//! Data files: every row gives a record or a typed error.

use std::collections::BTreeMap;
use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicU64, Ordering};

use flate2::Compression;
use flate2::write::GzEncoder;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Leaf, Outcome, Side, Time};
use muniment_core::{BureauNumber, LeafIndex, LedgerId, UnixMillis, record};
use muniment_log_parser::{FileError, Import, IntakeError, Mapping, Position, Row, RowError, RowFault, Rows};

use crate::inputs::{public_data, synthetic};

pub(crate) const XROAD: &str = include_str!("../../../../../mappings/xroad-opmon.toml");

pub(crate) const NGINX: &str = include_str!("../../../../../mappings/nginx.toml");

pub(crate) const CSV: &str = r#"
name = "access"
format = "csv"
kind = "access_executed"
row_bytes_max = 64
[record]
occurred_at = { field = "day", unit = "s", precision = "day", unlikely = true }
actor.system = { constant = "xroad:DEV/ORG/1" }
[body]
provider = { constant = "xroad:DEV/ORG/1" }
consumer = { constant = "xroad:DEV/ORG/2" }
data_set = { constant = "catalogue:307009001/15" }
side = { constant = "provider" }
exchange = { field = "id" }
rows = [{ field = "rows", optional = true }, { constant = 1 }]
outcome = { field = "ok", values = { yes = "succeeded", no = "refused" } }
"#;

pub(crate) fn import() -> Import {
    let citations = BTreeMap::from([("resttest".to_owned(), LeafIndex(3))]);
    Import::new(LedgerId([9; 32]), BureauNumber(2), citations, || UnixMillis(1_797_800_000_000))
}

pub(crate) fn file(folder: &tempfile::TempDir, name: &str, content: &[u8]) -> PathBuf {
    let path = folder.path().join(name);
    fs::write(&path, content).unwrap();
    path
}

pub(crate) fn gzip(content: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(content).unwrap();
    encoder.finish().unwrap()
}

pub(crate) fn read(path: &Path, mapping: &str) -> Vec<Result<Row, IntakeError>> {
    let mapping = Mapping::parse("mapping.toml", mapping).unwrap();
    Rows::open(path, &mapping, import()).unwrap().collect()
}

/// The message with which a file is refused before any of its rows.
#[track_caller]
pub(crate) fn refusal(content: &[u8], mapping: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    let mapping = Mapping::parse("mapping.toml", mapping).unwrap();

    let opened = Rows::open(&file(&folder, "log", content), &mapping, import());
    opened.err().expect("the file is refused").to_string()
}

/// Reads a temporary file with this name and content.
pub(crate) fn read_as(name: &str, content: &[u8], mapping: &str) -> Vec<Result<Row, IntakeError>> {
    read(&file(&tempfile::tempdir().unwrap(), name, content), mapping)
}

pub(crate) fn xroad_line(kind: &str, service: &str, more: &str) -> String {
    format!(
        r#"{{"securityServerType":"{kind}","requestInTs":1603802102192,"clientXRoadInstance":"DEV","clientMemberClass":"ORG","clientMemberCode":"1234567-8","clientSubsystemCode":"TEST","serviceXRoadInstance":"DEV","serviceMemberClass":"ORG","serviceMemberCode":"1234567-8","serviceCode":"{service}","messageId":"54ae525b","clientSecurityServerAddress":"ss1","serviceSecurityServerAddress":"ss2","succeeded":true{more}}}"#
    )
}

/// Otherwise an import from a pipe would reject each new row after ten minutes, as being in the future.
#[test]
fn a_row_is_compared_with_the_time_at_which_it_is_read() {
    static NOW_MS: AtomicU64 = AtomicU64::new(1_603_800_000_000);
    let folder = tempfile::tempdir().unwrap();
    let path = file(&folder, "live", (xroad_line("Producer", "RestTest", "") + "\n").repeat(2).as_bytes());
    let import = Import { now: || UnixMillis(NOW_MS.load(Ordering::Relaxed)), ..import() };
    let mut rows = Rows::open(&path, &Mapping::parse("m", XROAD).unwrap(), import).unwrap();
    let early = rows.next().unwrap().unwrap_err();
    assert!(matches!(early, IntakeError::Row(RowError { fault: RowFault::InFuture { .. }, .. })), "{early}");
    NOW_MS.fetch_add(3_600_000, Ordering::Relaxed);
    rows.next().unwrap().unwrap();
}

/// The mapping's placeholder for an unknown party must be an identifier that the ledger accepts.
#[test]
fn an_xroad_row_of_a_request_that_was_refused_early_becomes_an_access() {
    let folder = tempfile::tempdir().unwrap();
    let whole = xroad_line("Producer", "RestTest", "");
    let without = |kind: &str| {
        let mut row: serde_json::Map<String, serde_json::Value> = serde_json::from_str(&whole).unwrap();
        row.retain(|name, _| !name.starts_with(kind) || name.ends_with("Address"));
        serde_json::Value::from(row).to_string()
    };
    let path = file(&folder, "opmon.jsonl", [without("client"), without("service")].join("\n").as_bytes());
    let rows: Vec<_> = read(&path, XROAD).into_iter().map(Result::unwrap).collect();
    let parties = rows.iter().map(|row| match &row.record.body {
        Some(Body::AccessExecuted(access)) => (access.consumer.as_str(), access.provider.as_str()),
        other => panic!("{other:?}"),
    });
    assert_eq!(
        parties.collect::<Vec<_>>(),
        [("org:unknown", "xroad:DEV/ORG/1234567-8"), ("xroad:DEV/ORG/1234567-8/TEST", "org:unknown")]
    );
    // A client's report is not attributed to the provider either.
    let half = without("client").replace("Producer", "Client");
    let path = file(&folder, "half.jsonl", half.as_bytes());
    let record = read(&path, XROAD).remove(0).unwrap().record;
    assert_eq!(record.actor.unwrap().system, "system:unknown");
    let wrong = XROAD.replace("\"org:unknown\"", "\"xroad:unknown\"");
    let message = Mapping::parse("wrong.toml", &wrong).unwrap_err().to_string();
    assert!(message.contains("the ledger never takes `xroad:unknown`"), "{message}");
}

#[test]
fn an_xroad_row_becomes_an_access() {
    let folder = tempfile::tempdir().unwrap();
    let rest = xroad_line("Producer", "RestTest", r#","serviceSubsystemCode":"TEST","requestRestSize":12"#);
    let soap = xroad_line("Client", "getData", r#","requestSoapSize":1847"#);
    let path = file(&folder, "opmon.jsonl", format!("{rest}\n\n{soap}").as_bytes());
    let rows: Vec<_> = read(&path, XROAD).into_iter().map(Result::unwrap).collect();

    assert_eq!(rows.iter().map(|row| (row.number, row.at.line)).collect::<Vec<_>>(), [(1, 1), (2, 3)]);
    let record = &rows[0].record;
    assert_eq!((record.schema_version, record.submitter, record.historic), (1, 2, true));
    assert_eq!(record.ledger_id, [9; 32]);
    assert_eq!(record.occurred_at, Some(Time { from_ms: 1_603_802_102_192, until_ms: 0 }));
    assert_eq!(record.stream, None);
    let actor = record.actor.as_ref().unwrap();
    assert_eq!((actor.system.as_str(), actor.terminal.as_str()), ("xroad:DEV/ORG/1234567-8/TEST", "ss2"));
    let Some(Body::AccessExecuted(access)) = &record.body else { panic!("{record:?}") };
    assert_eq!(access.side(), Side::Provider);
    assert_eq!(access.outcome(), Outcome::Succeeded);
    assert_eq!(access.exchange, "54ae525b");
    assert_eq!(access.provider, "xroad:DEV/ORG/1234567-8");
    assert_eq!(access.consumer, "xroad:DEV/ORG/1234567-8/TEST");
    assert_eq!(access.data_set, "xroad:DEV/ORG/1234567-8/TEST/RestTest");
    assert_eq!(access.authorisation, Some(Leaf { index: 3 }));
    assert_eq!((access.request_bytes, access.response_bytes), (12, 0));

    let Some(Body::AccessExecuted(access)) = &rows[1].record.body else { panic!("{rows:?}") };
    assert_eq!(access.side(), Side::Consumer);
    assert_eq!(access.data_set, "xroad:DEV/ORG/1234567-8//getData");
    assert_eq!(access.authorisation, None);
    assert_eq!(access.request_bytes, 1847);
}

#[test]
fn files_from_windows_are_read_like_others() {
    let folder = tempfile::tempdir().unwrap();
    let good = xroad_line("Client", "RestTest", "");
    let path = file(&folder, "windows.jsonl", format!("\u{feff}{good}\r\n\r\n{good}\r\n").as_bytes());
    let rows: Vec<_> = read(&path, XROAD).into_iter().map(|row| row.unwrap().number).collect();
    assert_eq!(rows, [1, 2]);
    let path = file(&folder, "windows.csv", "\u{feff}id,day,ok\r\na,0,yes\r\n".as_bytes());
    assert!(read(&path, CSV).into_iter().all(|row| row.is_ok()));
}

#[test]
fn a_csv_row_is_mapped_by_its_header() {
    let folder = tempfile::tempdir().unwrap();
    let path = file(&folder, "a.csv", b"id,day,rows,ok\r\n\"x,1\",86400,,no\r\ny,0,7,yes\r\n");
    let rows: Vec<_> = read(&path, CSV).into_iter().map(Result::unwrap).collect();
    let Some(Body::AccessExecuted(first)) = &rows[0].record.body else { panic!("{rows:?}") };
    assert_eq!((first.exchange.as_str(), first.rows, first.outcome()), ("x,1", 1, Outcome::Refused));
    let day = Time { from_ms: 86_400_000, until_ms: 2 * 86_400_000 };
    assert_eq!(rows[0].record.occurred_at, Some(day));
    let Some(Body::AccessExecuted(second)) = &rows[1].record.body else { panic!("{rows:?}") };
    assert_eq!((second.exchange.as_str(), second.rows, second.outcome()), ("y", 7, Outcome::Succeeded));
}

/// The first of March begins in Beijing while it is still February in Greenwich.
#[test]
fn days_and_months_follow_the_time_zone_of_the_log() {
    let folder = tempfile::tempdir().unwrap();
    let march_in_beijing = 1_772_294_400_i64;
    let path = file(&folder, "a.csv", format!("id,day,ok\na,{},yes\n", march_in_beijing + 5).as_bytes());
    let day = 86_400_000;
    let cases = [
        ("day", "", -16 * 3_600_000, day),
        ("day", r#", offset = "+08:00""#, 0, day),
        ("month", r#", offset = "+08:00""#, 0, 31 * day),
        ("month", r#", offset = "-03:30""#, -27 * day + 11 * 3_600_000 + 1_800_000 - day, 28 * day),
    ];
    for (precision, offset, from, length) in cases {
        let mapping = CSV.replace(r#"precision = "day""#, &format!(r#"precision = "{precision}"{offset}"#));
        let record = read(&path, &mapping).remove(0).unwrap().record;
        let from_ms = u64::try_from(march_in_beijing * 1_000 + from).unwrap();
        let until_ms = from_ms + u64::try_from(length).unwrap();
        assert_eq!(record.occurred_at, Some(Time { from_ms, until_ms }), "{precision}{offset}");
    }
}

#[test]
fn gzip_is_known_by_its_first_bytes_and_gives_the_same_records() {
    let folder = tempfile::tempdir().unwrap();
    let text = format!("{}\n", xroad_line("Client", "RestTest", "")).repeat(500);
    let plain = file(&folder, "same.jsonl", text.as_bytes());
    let plain_rows: Vec<_> = read(&plain, XROAD).into_iter().map(Result::unwrap).collect();
    // Two members, as `cat a.gz b.gz` gives them.
    let (head, tail) = text.split_at(text.len() / 3);
    let zipped = [gzip(head.as_bytes()), gzip(tail.as_bytes())].concat();
    assert_eq!(plain_rows.len(), 500);
    let zipped_rows: Vec<_> =
        read(&file(&folder, "same.jsonl", &zipped), XROAD).into_iter().map(Result::unwrap).collect();
    assert_eq!(plain_rows, zipped_rows);

    assert!(refusal(&gzip(&zipped), XROAD).contains("compressed with gzip twice; decompress it first"));
}

/// Further members may follow those bytes.
#[test]
fn bytes_after_gzip_data_are_reported() {
    let member = gzip(format!("{}\n", xroad_line("Client", "RestTest", "")).as_bytes());

    for rest in [&[0; 512][..], b"much more rubbish"] {
        let message = refusal(&[&member, rest, &member].concat(), XROAD);
        assert!(message.contains("gzip data is damaged, so no row was imported"), "{message}");
    }

    let rows = read_as("log.gz", &[&member[..], b"rubbish"].concat(), XROAD);
    assert!(matches!(&rows[..], [Ok(_), Err(IntakeError::File(_))]), "{rows:?}");
}

#[test]
fn a_bad_row_is_a_typed_error_and_loses_no_other_row() {
    let folder = tempfile::tempdir().unwrap();
    let good = xroad_line("Client", "RestTest", "");
    let long = xroad_line("Client", "RestTest", &format!(r#","note":"{}""#, "x".repeat(1_100_000)));
    let bad: [(Vec<u8>, Option<&str>, RowFault); 10] = [
        (b"{\"a\":1".to_vec(), None, RowFault::NotAnObject { what: "unexpected end of the row", column: 6 }),
        (b"{\"a\":tru}".to_vec(), None, RowFault::NotAnObject { what: "syntax error", column: 9 }),
        (
            b"[1,2]".to_vec(),
            None,
            RowFault::NotAnObject { what: "another type of JSON value, or a duplicate field", column: 0 },
        ),
        (
            b"{\"messageId\":1,\"messageId\":2}".to_vec(),
            None,
            RowFault::NotAnObject { what: "another type of JSON value, or a duplicate field", column: 29 },
        ),
        (b"{\"messageId\":\xff}".to_vec(), None, RowFault::NotUtf8),
        (long.into_bytes(), None, RowFault::TooLarge { bytes_max: 1_048_576 }),
        (good.replace("1603802102192", "null").into_bytes(), Some("requestInTs"), RowFault::MissingTime),
        (good.replace("1603802102192", "\"noon\"").into_bytes(), Some("requestInTs"), RowFault::NoTime),
        (
            good.replace("1603802102192", "-5").into_bytes(),
            Some("requestInTs"),
            RowFault::OutOfRange {
                expected: "a time from 1970 to the year 9999; check `unit` in the mapping",
            },
        ),
        (
            good.replace("\"Client\"", "\"Proxy\"").into_bytes(),
            Some("securityServerType"),
            RowFault::NotListed,
        ),
    ];
    let mut content = Vec::new();
    for (line, _, _) in &bad {
        content.extend_from_slice(line);
        content.extend_from_slice(format!("\n{good}\n").as_bytes());
    }
    let path = file(&folder, "bad.jsonl", &content);
    let rows = read(&path, XROAD);
    assert_eq!(rows.len(), 2 * bad.len());
    for (position, ((_, field, fault), pair)) in bad.into_iter().zip(rows.chunks(2)).enumerate() {
        let line = 2 * position as u64 + 1;
        let Err(IntakeError::Row(error)) = &pair[0] else { panic!("line {line}: {:?}", pair[0]) };
        let file = path.display().to_string();
        let expected =
            RowError { file, at: Position { line, events_before: 0 }, field: field.map(Into::into), fault };
        assert_eq!(*error, expected);
        assert!(error.to_string().starts_with(&format!("{}: line {line}", path.display())), "{error}");
        assert_eq!(pair[1].as_ref().unwrap().at.line, line + 1);
    }
}

#[test]
fn a_csv_row_of_the_wrong_width_or_size_loses_no_other_row() {
    let folder = tempfile::tempdir().unwrap();
    let long = "x".repeat(99);
    let text = format!("id,day,ok\na,0,yes\nb,0\nc,0,yes,1\n{long},0,yes\nd,0,perhaps\ne,0,no");
    let path = file(&folder, "a.csv", text.as_bytes());
    let faults: Vec<_> = read(&path, CSV)
        .into_iter()
        .map(|row| match row {
            Ok(_) => None,
            Err(IntakeError::Row(error)) => Some((error.at.line, error.fault)),
            Err(error) => panic!("{error}"),
        })
        .collect();
    let expected = [
        None,
        Some((3, RowFault::ColumnCount { expected: 3, found: 2 })),
        Some((4, RowFault::ColumnCount { expected: 3, found: 4 })),
        Some((5, RowFault::TooLarge { bytes_max: 64 })),
        Some((6, RowFault::NotListed)),
        None,
    ];
    assert_eq!(faults, expected);
}

#[test]
fn truncated_gzip_says_after_which_row_at_every_length() {
    let folder = tempfile::tempdir().unwrap();
    let text: String =
        (0..40).map(|n| xroad_line("Client", &format!("service{}", n * 7919), "") + "\n").collect();
    let zipped = gzip(text.as_bytes());
    let mapping = Mapping::parse("m", XROAD).unwrap();
    let mut most = 0;
    for length in 2..zipped.len() {
        let path = file(&folder, "cut.jsonl.gz", &zipped[..length]);
        let opened = Rows::open(&path, &mapping, import());
        let mut rows: Vec<_> = opened.map_or_else(|error| vec![Err(error.into())], Iterator::collect);
        let last = rows.pop().expect("an error at least");
        let whole = rows.len() as u64;
        assert!(rows.iter().all(Result::is_ok), "length {length}");
        match last {
            Err(IntakeError::File(FileError::TruncatedGzip { file, after_row })) => {
                assert!(file.ends_with("cut.jsonl.gz"), "{file}");
                assert_eq!(after_row, whole, "length {length}");
            }
            other => panic!("length {length}: {other:?}"),
        }
        most = most.max(whole);
    }
    assert_eq!(most, 40, "with only the trailer missing every row is there");
}

/// Rows must not reach the ledger before the checksum is verified.
#[test]
fn damaged_gzip_data_gives_no_row_unless_it_can_be_read_only_once() {
    let folder = tempfile::tempdir().unwrap();
    let row = format!("{}\n", xroad_line("Client", "RestTest", ""));
    let (member, mapping) = (gzip(row.as_bytes()), Mapping::parse("m", XROAD).unwrap());
    // Damage the last member's checksum, length, content and header.
    for at in [8, 4, member.len() / 2, member.len() - 2] {
        let mut damaged = member.repeat(3);
        let at = damaged.len() - at;
        damaged[at] ^= 1;
        let path = file(&folder, "damaged.gz", &damaged);
        let error = Rows::open(&path, &mapping, import()).err();
        assert!(matches!(error, Some(FileError::Corrupt { .. })), "{at}: {error:?}");

        let pipe = folder.path().join("pipe");
        assert!(Command::new("mkfifo").arg(&pipe).status().unwrap().success());
        let writing = std::thread::spawn({
            let pipe = pipe.clone();
            move || fs::write(pipe, damaged)
        });
        let rows = read(&pipe, XROAD);
        writing.join().unwrap().unwrap();
        fs::remove_file(pipe).unwrap();
        let last = rows.last().unwrap();
        assert!(matches!(last, Err(IntakeError::File(FileError::DamagedGzip { .. }))), "{at}: {last:?}");
        assert!(rows.len() > 2 && rows[..2].iter().all(Result::is_ok), "{at}: {rows:?}");
    }
}

#[test]
fn bad_headers_are_typed_errors() {
    let folder = tempfile::tempdir().unwrap();
    let csv = Mapping::parse("m", CSV).unwrap();
    let too_long = format!("id,day,{}\n", "x".repeat(99));
    for header in ["id,day,id\n", too_long.as_str()] {
        let path = file(&folder, "header.csv", header.as_bytes());
        let error = Rows::open(&path, &csv, import()).err();
        assert!(matches!(error, Some(FileError::Header { .. })), "{header}: {error:?}");
    }
}

#[test]
fn a_file_that_can_not_be_imported_is_refused_before_any_row() {
    let folder = tempfile::tempdir().unwrap();
    let mapping = Mapping::parse("m", XROAD).unwrap();
    let open = |path: &Path, import: Import| Rows::open(path, &mapping, import).err();
    let missing = open(&folder.path().join("none.jsonl"), import());
    assert!(matches!(missing, Some(FileError::Open { .. })), "{missing:?}");
    let directory = open(folder.path(), import());
    assert!(matches!(directory, Some(FileError::Open { .. })), "{directory:?}");
    let path = file(&folder, "empty.jsonl", b"");
    let citing =
        Mapping::parse("m", &XROAD.replace(r#""resttest", optional = true"#, r#""resttest""#)).unwrap();
    let uncited = Rows::open(&path, &citing, Import { citations: BTreeMap::new(), ..import() }).err();
    assert!(matches!(&uncited, Some(FileError::Citation { name, .. }) if name == "resttest"), "{uncited:?}");
    assert!(read(&path, XROAD).is_empty());
}

#[test]
fn every_row_of_the_real_xroad_file_is_mapped() {
    let Some(path) = public_data("xroad_opmon_records.jsonl.gz") else { return };
    check_xroad_rows(&path, 5_230, 3_810);
}

#[test]
fn every_row_of_a_synthetic_xroad_file_is_mapped() {
    let folder = tempfile::tempdir().unwrap();
    let compressed = gzip(&fs::read(synthetic("xroad-opmon.jsonl")).unwrap());
    check_xroad_rows(&file(&folder, "opmon.jsonl.gz", &compressed), 18, 14);
}

fn check_xroad_rows(path: &Path, records: usize, citing: usize) {
    let rows: Vec<_> = read(path, XROAD).into_iter().map(Result::unwrap).collect();
    assert_eq!(rows.len(), records);
    for row in &rows {
        assert_eq!(record::check(&row.record, Some(&import().ledger_id)), Ok(()));
    }
    let cited = rows.iter().filter(|row| match &row.record.body {
        Some(Body::AccessExecuted(access)) => access.authorisation.is_some(),
        _ => false,
    });
    assert_eq!(cited.count(), citing);
}

/// The first record of a text in a file, or what is wrong with its first row.
pub(crate) fn first(content: &[u8], mapping: &str) -> Result<Row, RowFault> {
    read_as("first", content, mapping).remove(0).map_err(|error| match error {
        IntakeError::Row(error) => error.fault,
        IntakeError::File(error) => RowFault::Refused(error.to_string()),
    })
}

/// A mapping that reads `time` as this source says.
fn timed(source: &str) -> String {
    XROAD.replace(r#"field = "requestInTs", unit = "ms""#, &format!(r#"field = "requestInTs"{source}"#))
}

#[test]
fn times_are_read_from_numbers_and_text() {
    let good = xroad_line("Client", "RestTest", "");
    let at = 1_781_573_400_000; // 2026-06-16T01:30:00Z
    let (minute, day) = (60_000, 86_400_000);
    let here = r#", offset = "+08:00""#;
    let cases = [
        ("1781573400", r#", unit = "s""#, at, 0),
        ("1781573400.125", r#", unit = "s""#, at + 125, 0),
        (r#""1781573400.125""#, r#", unit = "s""#, at + 125, 0),
        ("1781573400000250", r#", unit = "us""#, at, 0),
        ("1781573400001000000", r#", unit = "ns""#, at + 1, 0),
        (r#""2026-06-16T01:30:00Z""#, r#", unit = "ms""#, at, 0),
        (r#""2026-06-16T09:30:00.250+08:00""#, "", at + 250, 0),
        (r#""16/Jun/2026:09:30:00 +0800""#, "", at, 0),
        (r#""2026-06-16 09:30:00""#, here, at, 0),
        (r#""2026-06-16 09:30:00,250""#, here, at + 250, 0),
        (r#""2026/06/16 9:30""#, here, at, minute),
        (r#""2026-06-16T09:30""#, here, at, minute),
        (r#""2026-06-16T09:30+08:00""#, "", at, minute),
        (r#""2026-06-16T01:30Z""#, "", at, minute),
        (r#""2026-06-16 09:30 +0800""#, "", at, minute),
        (r#""2026-06-16""#, here, at - 9 * 60 * minute - 30 * minute, day),
        (r#""2026-06""#, here, at - 9 * 60 * minute - 30 * minute - 15 * day, 30 * day),
        (r#""16.06.2026 09.30""#, r#", offset = "+08:00", pattern = "%d.%m.%Y %H.%M""#, at, minute),
        (r#""16.06.2026 09.30.00""#, r#", offset = "+08:00", pattern = "%d.%m.%Y %H.%M.%S""#, at, 0),
        (r#""16.06.2026 09.30 +0800""#, r#", pattern = "%d.%m.%Y %H.%M %z""#, at, minute),
        // As PostgreSQL writes them.
        (r#""2026-06-16 09:30:00.25+08""#, "", at + 250, 0),
        (r#""2026-06-16 01:30:00+00""#, "", at, 0),
        (r#""16.06.2026 09.30+08""#, r#", pattern = "%d.%m.%Y %H.%M%z""#, at, minute),
        (r#""09:30:00 on 06/16/26""#, r#", offset = "+08:00", pattern = "%T on %D""#, at, 0),
        ("1.781573400125e9", r#", unit = "s""#, at + 125, 0),
        // Tallinn is an hour further ahead from March to October.
        (r#""2026-06-16 04:30:00""#, r#", offset = "Europe/Tallinn""#, at, 0),
        (r#""2026-01-15 12:00""#, r#", offset = "Europe/Tallinn""#, 1_768_471_200_000, minute),
        (r#""2026-03-29""#, r#", offset = "Europe/Tallinn""#, 1_774_735_200_000, 23 * 60 * minute),
        // Vancouver has not put its clocks back since March 2026.
        (r#""2026-12-01 12:00:00""#, r#", offset = "America/Vancouver""#, 1_796_151_600_000, 0),
        // In Cairo this day began at one o'clock.
        (r#""2026-04-24""#, r#", offset = "Africa/Cairo""#, 1_776_981_600_000, 23 * 60 * minute),
        (
            r#""2025-10-26 03:30""#,
            r#", offset = "Europe/Tallinn", precision = "day""#,
            1_761_426_000_000,
            25 * 60 * minute,
        ),
        (
            r#""2026-06-16 04h EEST""#,
            r#", offset = "Europe/Tallinn", pattern = "%Y-%m-%d %Hh %Z", precision = "day""#,
            at - 270 * minute,
            day,
        ),
        (r#""2026-06-16 04:30:00 +0300 EEST""#, r#", pattern = "%Y-%m-%d %H:%M:%S %z %Z""#, at, 0),
        // This local time occurred twice, so it may have been an hour later.
        (r#""2025-10-26 03:30:00""#, r#", offset = "Europe/Tallinn""#, 1_761_438_600_000, 60 * minute + 1),
        (r#""2025-10-26 03:30""#, r#", offset = "Europe/Tallinn""#, 1_761_438_600_000, 61 * minute),
        // As Java writes a floating-point number.
        (r#""1.7815734E12""#, r#", unit = "ms""#, at, 0),
        (r#""1.78157E9""#, r#", unit = "s""#, 1_781_570_000_000, 0),
        (r#""16/06/26 09h30 CST""#, r#", offset = "+08:00", pattern = "%d/%m/%y %Hh%M CST""#, at, minute),
        (r#""16/06/2026 01:30 PM""#, r#", offset = "+12:00", pattern = "%d/%m/%Y %I:%M %p""#, at, minute),
        (r#""2026-06-16 01:30:07""#, r#", offset = "+00:00", precision = "minute""#, at, minute),
    ];
    for (time, source, from_ms, length) in cases {
        let row = first(good.replace("1603802102192", time).as_bytes(), &timed(source)).unwrap();
        let until_ms = if length == 0 { 0 } else { from_ms + length };
        assert_eq!(row.record.occurred_at, Some(Time { from_ms, until_ms }), "{time}{source}");
    }
}

/// A record is permanent, so a time that suggests a wrong unit or zone is rejected.
#[test]
fn an_unlikely_time_is_rejected() {
    let good = xroad_line("Client", "RestTest", "");
    let cases = [
        ("1781573400", r#", unit = "ms""#, RowFault::LongAgo { year: 1970 }),
        ("1797803600000", r#", unit = "ms""#, RowFault::InFuture { minutes: 60 }),
        ("1781573400", "", RowFault::NoUnit),
        (r#""2026-06-16 09:30:00""#, "", RowFault::NoZone),
        (r#""yesterday""#, "", RowFault::NoTime),
        (r#""2026-03-29 03:30:00""#, r#", offset = "Europe/Tallinn""#, RowFault::SkippedTime),
        // As Excel saves a number of 13 digits.
        (r#""1.79738E+12""#, r#", unit = "ms""#, RowFault::RoundedTime),
    ];
    for (time, source, fault) in cases {
        let line = good.replace("1603802102192", time);
        assert_eq!(first(line.as_bytes(), &timed(source)), Err(fault), "{time}{source}");
    }
    let meant = timed(r#", unit = "ms", unlikely = true"#);
    first(good.replace("1603802102192", "1781573400").as_bytes(), &meant).unwrap();
}

/// IDs of 24 digits would be equal as floating-point numbers.
#[test]
fn a_number_keeps_every_digit_at_any_depth() {
    let good = xroad_line("Client", "RestTest", "");
    let id = good.split(r#""messageId":"#).nth(1).unwrap().split(['}', ',']).next().unwrap();
    let exchange = |id_now: &str, mapping: &str| {
        let row = first(good.replace(id, id_now).as_bytes(), mapping).unwrap();
        let Some(Body::AccessExecuted(access)) = row.record.body else { panic!("{row:?}") };
        access.exchange
    };
    let nested = XROAD.replace("messageId", "messageId.0.id");
    for number in ["202612160930000000000001", "1.10", "-7", "0.12345678901234567890", "1e3"] {
        assert_eq!(exchange(number, XROAD), number);
        assert_eq!(exchange(&format!(r#"[{{"id": {number}}}]"#), &nested), number);
    }
    let deep = good.replace(id, &("[".repeat(20_000) + &"]".repeat(20_000)));
    let fault = first(deep.as_bytes(), XROAD).unwrap_err();
    assert!(matches!(fault, RowFault::NotAnObject { .. }), "{fault:?}");
}

/// Excel's "CSV (Macintosh)" ends lines with a carriage return alone.
#[test]
fn csv_is_read_with_any_line_ending() {
    let folder = tempfile::tempdir().unwrap();
    let text = "id,day,ok,note\na,0,yes,\"two\nlines\"\n\nb,0,yes,\nc,0,yes,\"open\nd,0,yes,";
    for (end, quoted_lines) in [("\n", 2), ("\r\n", 2), ("\r", 2)] {
        let path = file(&folder, "a.csv", text.replace('\n', end).as_bytes());
        let found: Vec<_> = read(&path, CSV)
            .into_iter()
            .map(|row| match row {
                Ok(row) => row.at.line,
                Err(IntakeError::Row(error)) => 100 + error.at.line,
                Err(error) => panic!("{error}"),
            })
            .collect();
        assert_eq!(found, [2, 3 + quoted_lines, 104 + quoted_lines, 5 + quoted_lines], "{end:?}");
    }
}

/// None of these may look like a successful import with no rows or too few.
#[test]
fn a_wholly_unreadable_file_is_reported() {
    let folder = tempfile::tempdir().unwrap();
    let csv = Mapping::parse("m", CSV).unwrap();
    for (content, advice) in [
        (&b"a,0,yes\n"[..], "none of the mapping's columns"),
        (b"time;who;what\r\n", "none of the mapping's columns"),
        (b"\xfd7zXZ\0rest", "compressed with xz; decompress it first: `xz -dk"),
        (b"\x28\xb5\x2f\xfdrest", "compressed with zstd; decompress it first: `zstd -dk"),
        (b"BZh91AY&SYrest", "compressed with bzip2; decompress it first: `bzip2 -dk"),
        (b"PK\x03\x04rest", "a zip archive or a workbook"),
    ] {
        let path = file(&folder, "log", content);
        let error = Rows::open(&path, &csv, import()).err().map(|error| error.to_string());
        assert!(error.as_ref().is_some_and(|error| error.contains(advice)), "{advice}: {error:?}");
    }
    // The disk was full when it was copied.
    let error =
        Rows::open(&file(&folder, "log.gz", b""), &csv, import()).err().map(|error| error.to_string());
    assert!(error.as_ref().is_some_and(|error| error.contains("copy it again")), "{error:?}");
}

#[test]
fn a_text_line_that_does_not_match_whole_is_reported() {
    let samples = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/samples/nginx.log");
    let sample = fs::read_to_string(samples).unwrap();
    let lines: Vec<&str> = sample.lines().collect();
    for glued in [format!("{}{}\n", lines[0], lines[1]), format!("{}\r{}\r", lines[0], lines[1])] {
        let fault = first(glued.as_bytes(), NGINX).unwrap_err();
        assert!(matches!(fault, RowFault::NoMatch | RowFault::Joined), "{glued:?}");
    }
    let common = lines[0].rsplitn(5, '"').last().unwrap().trim_end();
    first(common.as_bytes(), NGINX).unwrap();
    // User names from a company directory contain spaces.
    let (address, rest) = common.split_once(" - - ").unwrap();
    first(format!("{address} - John Smith {rest}").as_bytes(), NGINX).unwrap();
    assert_eq!(first(format!("x {}", lines[0]).as_bytes(), NGINX), Err(RowFault::Joined));
}

/// Otherwise every import of a public server's log would end with an error that the user cannot fix.
#[test]
fn whatever_comes_to_a_public_port_is_an_access() {
    let folder = tempfile::tempdir().unwrap();
    let requests = [
        "\\x16\\x03\\x01\\xEE",
        "",
        "-",
        "OPTIONS * HTTP/1.0",
        "CONNECT a.example:443 HTTP/1.1",
        "GET http://a.example/ HTTP/1.1",
        "GET /%B0%B2%BB%D5.docx HTTP/1.1",
        &format!("GET /{} HTTP/1.1", "A".repeat(300)),
    ];
    let line = |user: &str, request: &str| {
        format!("203.0.113.9 - {user} [18/Dec/2026:10:00:02 +0000] \"{request}\" 400 157 \"-\" \"-\"\n")
    };
    let lines: String = requests.iter().map(|request| line("-", request)).collect();
    let path = file(&folder, "access.log", (lines + &line("john", "GET /a HTTP/1.1")).as_bytes());
    let rows: Vec<Row> = read(&path, NGINX).into_iter().map(|row| row.unwrap()).collect();
    let consumer_and_data_set = |row: &Row| match &row.record.body {
        Some(Body::AccessExecuted(access)) => (access.consumer.clone(), access.data_set.clone()),
        other => panic!("{other:?}"),
    };
    assert_eq!(rows.len(), 9);
    assert!(
        rows[..8]
            .iter()
            .all(|row| consumer_and_data_set(row) == ("ip:203.0.113.9".to_owned(), "http:other".to_owned()))
    );
    assert_eq!(consumer_and_data_set(&rows[8]), ("user:john".to_owned(), "http:GET/a".to_owned()));
}

/// If a log is imported while it is written, the second half of a row must not become an access.
#[test]
fn the_rest_of_an_unfinished_row_is_not_a_row() {
    let folder = tempfile::tempdir().unwrap();
    let row = |address: &str| {
        format!("{address} - - [18/Dec/2026:10:00:02 +0000] \"GET /a HTTP/1.1\" 200 157 \"-\" \"-\"\n")
    };
    let path = file(&folder, "access.log", (row("10.0.0.1") + "10.0.").as_bytes());
    let mapping = Mapping::parse("mapping.toml", NGINX).unwrap();
    let mut rows = Rows::open(&path, &mapping, import()).unwrap().growing(true);
    rows.next().unwrap().unwrap();
    let Some(Err(IntakeError::Row(half))) = rows.next() else { panic!("the row has no end yet") };
    assert_eq!(half.fault, RowFault::Unfinished);
    let mut log = fs::OpenOptions::new().append(true).open(&path).unwrap();
    log.write_all(row("0.2").as_bytes()).unwrap();
    assert!(rows.next().is_none(), "the rest comes with the next import");
}

/// The missing column is reported once, not for each of a million rows.
#[test]
fn a_header_is_refused_if_it_lacks_a_column_that_every_row_needs() {
    let folder = tempfile::tempdir().unwrap();
    let path = file(&folder, "a.csv", b"id,day\na,0\n");
    let outcome = "outcome = { field = \"ok\", values = { yes = \"succeeded\", no = \"refused\" } }";
    for (source, missing) in [
        ("{ field = \"ok\" }", Some("ok")),
        ("{ field = \"ok\", optional = true }", None),
        ("[{ field = \"ok\", optional = true }, { template = \"{why}[{ok}]\" }]", Some("why")),
        ("[{ when = { field = \"id\", equals = \"a\" }, constant = \"failed\" }, { field = \"ok\" }]", None),
        (
            "[{ when = { field = \"why\", equals = \"a\" }, constant = \"failed\" }, { field = \"ok\" }]",
            Some("ok"),
        ),
        ("{ when = { field = \"id\", equals = \"b\" }, field = \"ok\" }", None),
    ] {
        let mapping = CSV.replace(outcome, &format!("outcome = {source}"));
        let mapping = Mapping::parse("mapping.toml", &mapping).unwrap();
        let found = match Rows::open(&path, &mapping, import()) {
            Ok(rows) => {
                assert!(rows.map(Result::unwrap).count() == 1, "{source}");
                None
            }
            Err(FileError::Header { what: RowFault::MissingColumn { name }, .. }) => Some(name),
            Err(error) => panic!("{source}: {error}"),
        };
        assert_eq!(found.as_deref(), missing, "{source}");
    }
}

#[test]
fn multi_line_cells_are_read_and_an_open_quote_loses_only_its_line() {
    let folder = tempfile::tempdir().unwrap();
    let check = |text: &str, expected: &[(u64, Option<RowFault>)]| {
        let found = read_as("a.csv", text.as_bytes(), CSV);
        let found = found.into_iter().map(|row| match row {
            Ok(row) => (row.at.line, None),
            Err(IntakeError::Row(error)) => (error.at.line, Some(error.fault)),
            Err(error) => panic!("{error}"),
        });
        assert_eq!(found.collect::<Vec<_>>(), expected, "{text}");
    };
    let (open, hides) = (Some(RowFault::OpenQuote), Some(RowFault::RowInCell));
    check(
        "id,day,ok,note\na,0,yes,\"two\nlines\"\nb,0,yes,\"open\nc,0,yes,\nd,0,yes,\n",
        &[(2, None), (4, open.clone()), (5, None), (6, None)],
    );
    // The quotes of later rows seem to close the cell. Those rows must not be silently lost.
    for quoted in ["\"x\"", "\"x, \"\"y\"\"\"", "\"cut"] {
        let text = format!("id,day,ok,note\na,0,yes,\"cut\nb,0,yes,\nc,0,yes,{quoted}\nd,0,yes,\"z\"\n");
        let last = open.clone().filter(|_| quoted == "\"cut");
        check(&text, &[(2, open.clone()), (3, None), (4, last), (5, None)]);
    }
    // The writer may still be within the cell, so its lines are not rows.
    let path = file(&folder, "a.csv", b"id,day,ok,note\na,0,yes,\"cell\nb,0,yes,\n");
    let rows = Rows::open(&path, &Mapping::parse("mapping.toml", CSV).unwrap(), import()).unwrap();
    let rows: Vec<_> = rows.growing(true).collect();
    let is_unfinished = |row: &Result<Row, _>| {
        matches!(
            row,
            Err(IntakeError::Row(RowError {
                at: Position { line: 2, .. },
                fault: RowFault::OpenQuoteAtEnd,
                ..
            }))
        )
    };
    assert!(rows.len() == 1 && rows.iter().all(is_unfinished), "{rows:?}");
    // Nothing precedes the quote, but these are not empty rows.
    for cut in ["\"a,0,yes,", ",,\"yes,"] {
        check(&format!("id,day,ok,note\n{cut}\nb,0,yes,\n"), &[(2, open.clone()), (3, None)]);
    }
    check("id,day,ok,note\na,0,yes,\"cut\nb,0,yes,5\"\nc,0,yes,\n", &[(2, hides.clone()), (4, None)]);
    // The author of a cell must not be able to forge rows.
    check("id,day,ok,note\na,0,yes,\"cell\nb,0,yes,\nend\"\nc,0,yes,\n", &[(2, hides), (5, None)]);
    check("note,id,day,ok\n\"two\nlines, \"\"b\"\"\",a,0,yes\n\"c\nd\",b,0,yes\n", &[(2, None), (4, None)]);
    check("day,note,id,ok\n0,\"Dear all, thanks, yes\nbye\",a,yes\n", &[(2, None)]);
    check("id,note,day,ok\na,\"Dear\nall, bye\",0,yes\n", &[(2, None)]);
    // The start of one row and the end of the next must not combine into a row.
    let hides = Some(RowFault::RowInCell);
    check("day,note,id,ok\n0,\",a,yes\n0,\",b,yes\n0,,c,yes\n", &[(2, hides.clone()), (4, None)]);
    check("note,id,day,ok\n\",a,0,yes\n\",b,0,yes\n,c,0,yes\n", &[(2, hides.clone()), (4, None)]);
    check("id,day,ok,note\na,0,yes,\"\nb,0,yes,\"\nc,0,yes,\n", &[(2, hides.clone()), (4, None)]);
    check("day,note,id,ok\n0,\"died\n0,\",b,yes\n0,,c,yes\n", &[(2, hides), (4, None)]);
}

#[test]
fn a_time_that_the_mapping_misreads_names_the_setting_to_change() {
    for (time, advice) in [
        (r#""2026-06-16 09:30:00""#, "without a zone; set `offset`"),
        ("1781573400", "check `unit`"),
        ("1781573400000000000", "check `unit`"),
    ] {
        let line = xroad_line("Client", "RestTest", "").replace("1603802102192", time);
        let fault = first(line.as_bytes(), XROAD).unwrap_err();
        assert!(fault.to_string().contains(advice), "{time}: {fault}");
    }
}

/// Inputs that are easy to misread without an error.
#[test]
fn real_state_samples_are_read_or_the_error_gives_a_remedy() {
    let Some(folder) = public_data("field") else { return };
    let as_is = |text: String| text;
    let here = |text: String| text.replace(r#"unit = "s""#, r#"offset = "+08:00""#);
    let in_gbk = |text: String| format!("encoding = \"gbk\"\n{text}");
    let seconds = |text: String| text.replace(r#"unit = "ms""#, r#"unit = "s""#);
    let nanoseconds = |text: String| text.replace(r#"unit = "ms""#, r#"unit = "ns""#);
    type Change<'a> = &'a dyn Fn(String) -> String;
    let cases: [(&str, &str, Change, Result<usize, &str>); 11] = [
        ("06-iso.jsonl", "06-iso.toml", &as_is, Ok(3)),
        ("06-local.csv", "06-local.toml", &as_is, Err("without a zone; set `offset`")),
        ("06-local.csv", "06-local.toml", &here, Ok(2)),
        ("07-fraction.jsonl", "access.toml", &seconds, Ok(2)),
        ("07-nanoseconds.jsonl", "access.toml", &as_is, Err("check `unit`")),
        ("07-nanoseconds.jsonl", "access.toml", &nanoseconds, Ok(1)),
        ("07-seconds.jsonl", "access.toml", &as_is, Err("check `unit`")),
        ("08-header.csv", "08-header.toml", &as_is, Err("set `encoding` in the mapping")),
        ("08-header.csv", "08-header.toml", &in_gbk, Ok(2)),
        ("08-remark.csv", "08-remark.toml", &as_is, Ok(2)),
        ("09-audit.jsonl", "09-audit.toml", &as_is, Ok(2)),
    ];
    for (input, mapping, change, expected) in cases {
        let mapping = Mapping::parse(mapping, &change(fs::read_to_string(folder.join(mapping)).unwrap()));
        let rows = Rows::open(&folder.join(input), &mapping.unwrap(), import()).map_err(IntakeError::from);
        let rows = rows.and_then(|rows| rows.collect::<Result<Vec<_>, _>>());
        match (rows, expected) {
            (Ok(rows), Ok(count)) => assert_eq!(rows.len(), count, "{input}"),
            (Err(error), Err(advice)) => assert!(error.to_string().contains(advice), "{input}: {error}"),
            (found, expected) => panic!("{input}: {found:?}, not {expected:?}"),
        }
    }
}

#[test]
fn a_row_without_an_id_gets_the_prefix_of_generated_ids() {
    let mapping = CSV.replace(r#"exchange = { field = "id" }"#, "");
    // Tracers write an all-zero ID if there is no trace. Equal rows must not count as one access then.
    let no_trace = "00000000-0000-0000-0000-000000000000";
    let joined = CSV.replace(r#"exchange = { field = "id" }"#, r#"exchange = { template = "here/{id}" }"#);
    let none = ["-", "--", "?", "0", no_trace, "NULL", "<nil>", "N/A", "unknown", "not set"];
    // Spreadsheets write these for long numbers and deleted cells.
    let none = none.into_iter().chain([
        "2.02612E+17",
        "2E+17",
        "2.026122E17",
        "NaT",
        "<no value>",
        "#REF!",
        "########",
    ]);
    let none =
        none.chain(["$request_id", "${id}", "%{id}", "{{ id }}", "[object Object]", "(blank)", "N.A."]);
    let none = none.map(|id| (CSV, id)).chain([(&*joined, "null"), (&*joined, "-"), (&*joined, no_trace)]);
    for (mapping, id) in none.chain([(&*mapping, "a")]) {
        let row = first(format!("id,day,ok\n{id},0,yes\n").as_bytes(), mapping).unwrap();
        let Some(Body::AccessExecuted(access)) = row.record.body else { panic!("{row:?}") };
        assert_eq!(access.exchange, muniment_log_parser::event::GENERATED, "{id}");
    }
    for id in [
        "10",
        "00a",
        "here/0",
        "here/",
        "\u{4e2d}",
        "1E5",
        "1.5E+1",
        "2E+x",
        "REF!",
        "{F9619FF8-8B86}",
        "$Rqnc",
    ] {
        let row = first(format!("id,day,ok\n{id},0,yes\n").as_bytes(), CSV).unwrap();
        let Some(Body::AccessExecuted(access)) = row.record.body else { panic!("{row:?}") };
        assert_eq!(access.exchange, id);
    }
}

/// Counts records by outcome, to detect a mapping that maps every row to the same one.
fn check_shipped(name: &str, paths: &[PathBuf], records: usize, outcomes: &[(Outcome, usize)]) -> Vec<Row> {
    let mapping = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../mappings").join(name);
    let mapping = fs::read_to_string(mapping).unwrap();
    let rows: Vec<Row> = paths.iter().flat_map(|path| read(path, &mapping)).map(|row| row.unwrap()).collect();
    assert_eq!(rows.len(), records, "{name}");
    for (outcome, expected) in outcomes {
        let has =
            |row: &&Row| matches!(&row.record.body, Some(Body::AccessExecuted(a)) if a.outcome() == *outcome);
        assert_eq!(rows.iter().filter(has).count(), *expected, "{name}: {outcome:?}");
    }
    rows
}

#[test]
fn the_shipped_mappings_read_synthetic_nhs_and_fhir_files() {
    let rows = check_shipped("nhs-register.toml", &[synthetic("nhs-register.jsonl")], 2, &[]);
    let Some(Body::DataDelivered(first)) = &rows[0].record.body else { panic!("{:?}", rows[0]) };
    let values = [&first.exchange, &first.provider, &first.consumer, &first.data_set];
    assert_eq!(values, ["FILE-1", "org:nhs-england", "dars:EXAMPLE-1-v1.0", "nhs:Ward%20Visits%20(WV)"]);

    let outcomes = [(Outcome::Succeeded, 1), (Outcome::Failed, 1)];
    let rows = check_shipped("fhir-audit-event.toml", &[synthetic("fhir-audit-events.json")], 2, &outcomes);
    let Some(Body::AccessExecuted(failed)) = &rows[1].record.body else { panic!("{:?}", rows[1]) };
    assert_eq!([&failed.consumer, &failed.data_set], ["fhir:Device%2F7", "fhir:rest/search"]);
}

#[test]
fn the_shipped_mappings_read_the_logs_of_real_systems() {
    let samples = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/samples");
    check_shipped(
        "nginx.toml",
        &[samples.join("nginx.log")],
        10,
        &[(Outcome::Succeeded, 5), (Outcome::Refused, 2), (Outcome::Failed, 3)],
    );
    check_shipped(
        "kubernetes-audit.toml",
        &[samples.join("kubernetes-audit.log")],
        7,
        &[(Outcome::Succeeded, 4), (Outcome::Refused, 1), (Outcome::Failed, 2)],
    );
    check_shipped("cloudevents.toml", &[samples.join("cloudevents.json")], 3, &[]);
    if let Some(path) = public_data("nhs_data_uses_register_sample.jsonl") {
        let rows = check_shipped("nhs-register.toml", &[path], 140, &[]);
        let Some(Body::DataDelivered(first)) = &rows[0].record.body else { panic!("{:?}", rows[0]) };
        let values = [&first.exchange, &first.provider, &first.consumer, &first.data_set];
        let data_set =
            "nhs:Hospital%20Episode%20Statistics%20Accident%20and%20Emergency%20(HES%20A%20and%20E)";
        assert_eq!(values, ["FILE0074357", "org:nhs-england", "dars:DARS-NIC-00574-V2H1F-v4.2", data_set]);
    }
    if let Some(folder) = public_data("fhir-audit-events") {
        let files: Vec<PathBuf> = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect();
        check_shipped("fhir-audit-event.toml", &files, 9, &[(Outcome::Succeeded, 8), (Outcome::Failed, 1)]);
    }
}
