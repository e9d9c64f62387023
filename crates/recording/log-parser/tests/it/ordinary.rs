//! Ordinary variants of a file give the clean file's records, and the shipped mappings read today's logs.

use muniment_core::v1::record::Body;
use muniment_core::v1::{AccessExecuted, Outcome, Record};
use muniment_log_parser::{Import, Mapping, Row, Rows};

use crate::rows::{XROAD, file, import, read_as, xroad_line};

pub(crate) const GATEWAY: &str = include_str!("../../../../../tests/compat/logs/gateway.toml");
const KUBERNETES: &str = include_str!("../../../../../mappings/kubernetes-audit.toml");
pub(crate) const FHIR: &str = include_str!("../../../../../mappings/fhir-audit-event.toml");
const CLOUDEVENTS: &str = include_str!("../../../../../mappings/cloudevents.toml");
const CLEAN: &str = "id,time,consumer,dataset,purpose,rows\na,2026-12-03 09:30,Café,d,marketing,3\n";

/// The rows of a file and the warnings about it, or the first error.
pub(crate) fn imported(mapping: &str, text: &str) -> Result<(Vec<Row>, Vec<String>), String> {
    let folder = tempfile::tempdir().unwrap();
    let (path, mapping) = (file(&folder, "log", text.as_bytes()), Mapping::parse("m", mapping).unwrap());
    let without_citations = Import { citations: Default::default(), ..import() };
    let mut rows = Rows::open(&path, &mapping, without_citations).map_err(|error| error.to_string())?;
    let read = rows.by_ref().collect::<Result<_, _>>().map_err(|error| error.to_string())?;
    Ok((read, rows.warnings()))
}

pub(crate) fn body(record: &Record) -> AccessExecuted {
    let Some(Body::AccessExecuted(access)) = &record.body else { panic!("{record:?}") };
    access.clone()
}

pub(crate) fn access(mapping: &str, text: &str) -> AccessExecuted {
    let (rows, _) = imported(mapping, text).unwrap();
    assert_eq!(rows.len(), 1, "{text}");
    body(&rows[0].record)
}

#[test]
fn variants_of_a_csv_file_give_the_same_record() {
    let (clean, warnings) = imported(&GATEWAY.replace(r"e\u0301", "é"), CLEAN).unwrap();
    let expected = body(&clean[0].record);
    assert_eq!((&*expected.consumer, &*expected.purpose, expected.rows), ("org:Café", "marketing", 3));
    assert_eq!((clean[0].formers.len(), warnings), (0, Vec::new()));
    for text in [
        CLEAN.replace("purpose", "Purpose"),
        CLEAN.replace("id,time,consumer,dataset", "ID,Time , Consumer,Dataset"),
        CLEAN.replace("Café", "Café "),
        CLEAN.replace("Café", "\"\u{a0}Cafe\u{301}\u{200b}\""),
        CLEAN.replace(",3", ",3.0"),
        CLEAN.replace(",3", ",３").replace("2026", "２０２６"),
        CLEAN.replace(',', ", "),
        CLEAN.replace(",Café,d,", ", \"Café\", \"d\",").replace(",consumer", ", \"consumer\""),
        format!("Gateway accesses\nExported,2026-12-04\n,,,,,\n\n{CLEAN}"),
        format!(
            "\u{feff}Accesses, all of them, of December\r\n{}",
            CLEAN.replace(',', ";").replace('\n', "\r\n")
        ),
        format!("time,2026-12-04\n{CLEAN}"),
        format!("{CLEAN}ID,Time,Consumer,Dataset,Purpose,Rows\n"),
    ] {
        assert_eq!(access(GATEWAY, &text), expected, "{text}");
    }
}

#[test]
fn likely_mistakes_give_a_warning_or_an_error_that_shows_the_header() {
    let warning = |text: &str| imported(GATEWAY, text).unwrap().1.join("\n");
    assert!(warning(&CLEAN.replace("purpose", "why")).contains("no column `purpose`"));
    assert!(warning(&format!("Accesses\n{CLEAN}")).contains("skipped 1 title rows"));
    assert!(warning("").contains("warning: it has no rows"));
    let row = CLEAN.lines().last().unwrap();
    for (text, message) in [
        (
            CLEAN.replace("consumer", "who"),
            "header \"id, time, who, dataset, purpose, rows\": has no column `consumer`",
        ),
        (CLEAN.replace("purpose,rows", "Purpose,PURPOSE"), "unique column names"),
        (format!("{row}\n{CLEAN}"), "none of the mapping's columns"),
        (CLEAN.replace(",3", ",3.000"), "not a whole number"),
        (CLEAN.replace(",3", ",3.5"), "not a whole number"),
        (CLEAN.replace(",3", ",\"3,5\""), "not a whole number"),
        (CLEAN.replace(",3", ",\"0,250\""), "not a whole number"),
        (format!("{CLEAN}合 计,,,,,3\n"), "line 3: a row of totals"),
        (format!("{CLEAN}Total:,\"1,250\"\n"), "line 3: a row of totals"),
    ] {
        let error = imported(GATEWAY, &text).unwrap_err();
        assert!(error.contains(message), "{text}: {error}");
    }
}

#[test]
fn a_number_may_have_thousands_separators() {
    for rows in ["\"1,250\"", "1 250", "１，２５０"] {
        assert_eq!(access(GATEWAY, &CLEAN.replace(",3", &format!(",{rows}"))).rows, 1_250, "{rows}");
    }
}

#[test]
fn a_quoted_cell_after_a_space_is_one_cell() {
    let header = "id,time,consumer,dataset,purpose\n";
    for (cell, data_set) in [
        (r#" "Hall, North""#, "dataset:Hall,%20North"),
        (r#"   "a,""b"" c" "#, r#"dataset:a,"b"%20c"#),
        (" \"two\nlines\"", "dataset:two%0Alines"),
        (" 5\" disk", "dataset:5\"%20disk"),
    ] {
        let found = access(GATEWAY, &format!("{header}a, 2026-12-03 09:30, clinic,{cell}, care\n"));
        assert_eq!((&*found.data_set, &*found.purpose), (data_set, "care"));
    }
    let short = imported(GATEWAY, &format!("{header}a, 2026-12-03 09:30, clinic, \"Hall, North\"\n"));
    assert!(short.unwrap_err().contains("4 columns where the header has 5"));
}

#[test]
fn a_file_that_is_not_csv_is_reported_with_its_type() {
    let folder = tempfile::tempdir().unwrap();
    let titles = |count: usize| "Accesses of December\n".repeat(count) + &CLEAN.replace(',', ";");
    let html =
        "\r\n<HTML xmlns:x=\"urn:schemas-microsoft-com:office:excel\"><table><tr><td>id</td></tr></table>";
    let utf16: Vec<u8> = format!("\u{feff}{html}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert_eq!(access(GATEWAY, &titles(20)).consumer, "org:Café");
    for (content, message) in [
        (&b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1\0\0\0\0"[..], "Excel 97-2003 workbook"),
        (html.as_bytes(), "an HTML or XML document"),
        (&utf16, "an HTML or XML document"),
        (b"\xef\xbb\xbf<?xml version=\"1.0\"?>\n<Workbook>", "an HTML or XML document"),
        (titles(21).as_bytes(), "is on line 22, below more than 20 title rows"),
        (titles(300).as_bytes(), "is on line 301, below more than 20 title rows"),
    ] {
        let mapping = Mapping::parse("m", GATEWAY).unwrap();
        let error =
            Rows::open(&file(&folder, "log.xls", content), &mapping, import()).err().unwrap().to_string();
        assert!(error.contains(message) && !error.contains("encoding"), "{error}");
    }
}

#[test]
fn a_mapping_that_compares_with_padded_cells_still_matches() {
    let padded = GATEWAY.replace("[record]", "only = { field = \"dataset\", equals = \"d  \" }\n[record]");
    let (rows, _) = imported(&padded, &CLEAN.replace(",d,", ",d  ,")).unwrap();
    let former = body(&rows[0].formers.last().unwrap().record);
    assert_eq!((&*body(&rows[0].record).data_set, &*former.data_set), ("dataset:d", "dataset:d%20%20"));
}

#[test]
fn a_log_is_refused_as_a_mapping_without_being_read_whole() {
    let error = Mapping::read("/dev/zero".as_ref()).unwrap_err().to_string();
    assert!(error.contains("over 1 MiB"), "{error}");
}

#[test]
fn only_an_empty_api_group_is_core() {
    let log = include_str!("../../../../../tests/compat/logs/kubernetes-audit.log");
    let (rows, _) = imported(KUBERNETES, log).unwrap();
    let data_sets: Vec<String> = rows.iter().map(|row| body(&row.record).data_set).collect();
    assert_eq!(data_sets, ["k8s:list/apps/deployments", "k8s:list/core/pods"]);
}

#[test]
fn xroad_rows_have_sizes_by_either_name_and_denials_and_need_no_citation() {
    let found = access(XROAD, &xroad_line("Producer", "RestTest", r#","requestSize":7,"responseSize":9"#));
    assert_eq!((found.request_bytes, found.response_bytes, found.authorisation), (7, 9, None));
    for (fault, outcome) in [
        (r#","faultCode":"Server.ServerProxy.AccessDenied""#, Outcome::Refused),
        (r#","faultCode":"server.serverproxy.access_denied""#, Outcome::Refused),
        (r#","soapFaultCode":"Server.ServerProxy.AccessDenied""#, Outcome::Refused),
        (r#","faultCode":"Server.ClientProxy.NetworkError""#, Outcome::Failed),
    ] {
        let line = xroad_line("Client", "get", fault).replace("true", "false");
        assert_eq!(access(XROAD, &line).outcome(), outcome, "{fault}");
    }
}

#[test]
fn only_the_requestor_is_the_consumer_of_a_fhir_event() {
    let log = include_str!("../../../../../tests/compat/logs/fhir-audit-event.log");
    let (rows, _) = imported(FHIR, log).unwrap();
    let parties =
        rows.iter().map(|row| (body(&row.record).consumer, row.record.actor.clone().unwrap().terminal));
    let expected =
        [("fhir:unknown", ""), ("fhir:portal", "")].map(|(who, place)| (who.to_owned(), place.to_owned()));
    assert_eq!(parties.collect::<Vec<_>>(), expected);
}

#[test]
fn the_advice_for_a_cloud_event_without_a_time_works() {
    let event = r#"{"specversion":"1.0","id":"1","source":"a","type":"read"}"#;
    let message = read_as("events", event.as_bytes(), CLOUDEVENTS).remove(0).unwrap_err().to_string();
    let source = r#"{ constant = "2026-12-16", offset = "+08:00" }"#;
    assert!(message.contains("`occurred_at`") && message.contains(source), "{message}");
    let sources = format!(r#"[{{ field = "time", optional = true }}, {source}]"#);
    assert_eq!(access(&CLOUDEVENTS.replace(r#"{ field = "time" }"#, &sources), event).data_set, "ce:read");
}
