//! Damaged and forged logs: no other row is lost, and no text from a caller becomes a row.

use muniment_log_parser::{IntakeError, Mapping, Row, RowFault, Rows};

use crate::ordinary::body;
use crate::rows::{CSV, NGINX, file, import, read_as, refusal};

const CLOUDEVENTS: &str = include_str!("../../../../../mappings/cloudevents.toml");
const KUBERNETES: &str = include_str!("../../../../../mappings/kubernetes-audit.toml");
const FHIR: &str = include_str!("../../../../../mappings/fhir-audit-event.toml");

/// Returns the consumer of each row that became a record, and the faults of the other rows.
fn consumers(log: &str, mapping: &str) -> (Vec<String>, Vec<RowFault>) {
    let rows = read_as("log", log.as_bytes(), mapping);
    let (good, bad): (Vec<_>, Vec<_>) = rows.into_iter().partition(Result::is_ok);
    let consumer = |row: Result<Row, IntakeError>| body(&row.unwrap().record).consumer;
    let fault = |row: Result<Row, IntakeError>| match row.unwrap_err() {
        IntakeError::Row(error) => error.fault,
        IntakeError::File(error) => panic!("{error}"),
    };
    (good.into_iter().map(consumer).collect(), bad.into_iter().map(fault).collect())
}

fn cloud_event(number: u32, more: &str) -> String {
    format!(
        r#"{{"specversion":"1.0","type":"read","source":"/s","id":"e{number}","time":"2026-12-02T09:00:0{number}Z","data":{{"consumer":"org:{number}"{more}}}}}"#
    )
}

fn request(number: u32, micros: u32) -> String {
    format!(
        r#"{{"kind":"Event","auditID":"one-id","stage":"ResponseComplete","verb":"get","user":{{"username":"u{number}"}},"responseStatus":{{"code":200}},"requestReceivedTimestamp":"2026-12-02T09:00:00.{micros:06}Z"}}"#
    )
}

fn docker(text: &str) -> String {
    let text = text.replace('"', "\\\"");
    format!("{{\"log\":\"{text}\\n\",\"stream\":\"stdout\",\"time\":\"2026-12-16T01:30:00.1Z\"}}\n")
}

/// If the later rows were not unwrapped, they would lack the field that `only` tests and be silently skipped.
#[test]
fn a_damaged_docker_line_that_is_valid_json_is_reported_and_hides_no_row() {
    let rows: Vec<String> = (1..=4).map(|number| docker(&request(number, number))).collect();
    // Remove a span from a string in the second line to a string in the third.
    let (begin, end) = (rows[1].find("stdout").unwrap() + 3, rows[2].find("one-id").unwrap());
    let damaged = [&rows[1][..begin], "\"}\n", &rows[2][end..]].concat();
    for log in [
        [&rows[0], &damaged, &rows[3]].map(String::as_str).concat(),
        format!("{damaged}{}{}", rows[0], rows[3]),
    ] {
        let (consumers, faults) = consumers(&log, KUBERNETES);
        assert_eq!(consumers, ["k8s:u1", "k8s:u4"], "{log}");
        assert_eq!(faults.len(), 2, "{faults:?}");
        assert_eq!(faults[0], RowFault::NotContainerLine);
    }
}

#[test]
fn a_damaged_first_docker_line_loses_no_other_event() {
    let rows: String = (2..=5).map(|number| docker(&cloud_event(number, ""))).collect();
    for first in ["\n".to_owned(), docker(&cloud_event(1, ""))[40..].to_owned()] {
        let (consumers, faults) = consumers(&format!("{first}{rows}"), CLOUDEVENTS);
        assert_eq!(consumers, ["org:2", "org:3", "org:4", "org:5"], "{first}");
        assert_eq!(faults.len(), usize::from(first.len() > 1), "{faults:?}");
    }
}

/// The next row, complete and on its own line, must not be read as the rest of the damaged one.
#[test]
fn a_damaged_last_part_of_a_row_loses_no_other_row() {
    let long = docker(&cloud_event(1, &format!(r#","note":"{}""#, "x".repeat(17_000))));
    let text = long.find("xxxx").unwrap() + 16_384;
    let first = format!("{}\",\"stream\":\"stdout\",\"time\":\"2026-12-16T01:30:00.1Z\"}}\n", &long[..text]);
    let second = format!("{{\"log\":\"{}", &long[text..]);
    let log = [&first, &second[5..], &docker(&cloud_event(2, "")), &docker(&cloud_event(3, ""))].concat();
    let (found, faults) = consumers(&log, CLOUDEVENTS);
    assert_eq!((found, faults.len()), (vec!["org:2".to_owned(), "org:3".to_owned()], 2));
    // The row's first part is reported too.
    assert!(faults.contains(&RowFault::IncompleteLine), "{faults:?}");
}

/// Otherwise a caller who can put a list into an event's data could forge accesses under any name.
#[test]
fn events_nested_in_an_event_without_its_start_are_not_imported() {
    let forged = format!(r#","items":[{},{}]"#, cloud_event(8, ""), cloud_event(9, ""));
    let event = cloud_event(1, &forged);
    for cut in 1..event.len() {
        let log = format!("{}\n{}\n", &event[cut..], cloud_event(2, ""));
        assert_eq!(consumers(&log, CLOUDEVENTS).0, ["org:2"], "{}", &event[cut..]);
    }
}

/// Together they would form an address that does not exist.
#[test]
fn a_partial_address_joined_to_the_next_line_is_rejected() {
    let rest = r#" - - [20/Dec/2026:10:00:01 +0000] "GET /a HTTP/1.1" 200 5 "-" "x""#;
    for (address, is_one) in [
        ("2001:db2001:db8::3", false),
        ("2001:db8::3", true),
        ("::ffff:10.0.0.1", true),
        ("::1", true),
        ("fe80:::1:2:3:4:5:6:7", false),
    ] {
        let (consumers, _) = consumers(&format!("{address}{rest}\n"), NGINX);
        assert_eq!(consumers.len(), usize::from(is_one), "{address}");
    }
}

/// The rest of a row after NUL bytes could give an access from 2.168.10.3, which never made one.
#[test]
fn a_row_after_nul_bytes_within_a_log_is_reported() {
    let rest = r#" - - [20/Dec/2026:10:00:01 +0000] "GET /a HTTP/1.1" 200 5 "-" "x""#;
    let log = format!("10.0.0.1{rest}\n\0\0\0.168.10.3{rest}\n\0\0\x002.168.10.3{rest}\n10.0.0.4{rest}\n");
    let (found, faults) = consumers(&log, NGINX);
    assert_eq!(found, ["ip:10.0.0.1", "ip:10.0.0.4"]);
    assert_eq!(faults[1], RowFault::AfterNulBytes, "{faults:?}");
    // NUL bytes on their own line, or at the start of a truncated log, leave the next row intact.
    let log = format!("\0\0\x0010.0.0.1{rest}\n\0\0\0\n10.0.0.2{rest}\n");
    assert_eq!(consumers(&log, NGINX), (vec!["ip:10.0.0.1".to_owned(), "ip:10.0.0.2".to_owned()], vec![]));
    let csv = "id,day,ok\na1,0,yes\n\0\0\x003,0,yes\na4,0,yes\n";
    assert_eq!(consumers(csv, CSV).1, [RowFault::AfterNulBytes]);
}

/// Otherwise the second access would be lost, and its caller attributed to the first.
#[test]
fn a_row_after_a_partial_quoted_cell_on_its_line_is_reported() {
    let csv = "id,day,note,ok\n1,0,\"a\",yes\n2,0,\"call from th3,0,\"c\",yes\n4,0,\"d\",yes\n";
    for mapping in [CSV, &CSV.replace("row_bytes_max", "quotes = \"doubled\"\nrow_bytes_max")] {
        let (found, faults) = consumers(csv, mapping);
        assert_eq!((found.len(), faults), (2, vec![RowFault::TextAfterQuote]));
    }
    // Some programs pad cells.
    assert_eq!(consumers("id,day,note,ok\n1,0,\"a\"  ,yes\n2,0,\"b\"\0,yes\n", CSV).1, []);
}

/// Otherwise the author of a cell could forge rows with a character that editors do not show.
#[test]
fn a_carriage_return_ends_no_row_if_other_rows_end_with_a_line_feed() {
    let forged = "id,day,ok,note\na,0,yes,hi\rb,0,yes,x\nc,0,yes,\n";
    let (found, faults) = consumers(forged, CSV);
    assert_eq!((found.len(), faults), (1, vec![RowFault::RowInCell]));
    for end in ["\r", "\n", "\r\n"] {
        let csv = "id,day,ok,note\na,0,yes,\nb,0,no,\"x\"\n".replace('\n', end);
        assert_eq!(consumers(&csv, CSV).0.len(), 2, "{end:?}");
    }
}

/// The whole file must not be read as its header.
#[test]
fn a_header_cell_may_contain_another_line_ending_than_the_file_uses() {
    let csv = "id,day,ok,\"two\nlines\"\ra,0,yes,\rb,0,yes,";
    assert_eq!(consumers(csv, CSV).0.len(), 2);
}

/// A client chooses its own request IDs, and could otherwise hide one request behind another.
#[test]
fn kubernetes_requests_that_share_an_id_are_separate_exchanges() {
    let log = format!("{}\n{}\n", request(1, 123_100), request(1, 123_600));
    let exchanges: Vec<String> = read_as("log", log.as_bytes(), KUBERNETES)
        .into_iter()
        .map(|row| body(&row.unwrap().record).exchange)
        .collect();
    assert_ne!(exchanges[0], exchanges[1]);
}

/// The API server logs such requests only at the stage at which it first logs other requests.
#[test]
fn an_unauthenticated_kubernetes_request_is_an_access() {
    let refused = r#"{"kind":"Event","auditID":"two","stage":"ResponseStarted","verb":"list","user":{},"sourceIPs":["10.6.6.6"],"responseStatus":{"status":"Failure","code":401},"requestReceivedTimestamp":"2026-12-02T09:00:01.000001Z"}"#;
    let started = request(1, 1).replace("ResponseComplete", "ResponseStarted");
    let list = format!(r#"{{"kind":"EventList","items":[{}]}}"#, request(2, 2));
    let log = [&started, &request(1, 1), refused, &list].map(|line| format!("{line}\n")).concat();
    let (consumers, faults) = consumers(&log, KUBERNETES);
    // A request that is logged at its start and at its end has one ID, and is written once.
    assert_eq!(consumers, ["k8s:u1", "k8s:u1", "k8s:unauthenticated/10.6.6.6", "k8s:u2"]);
    assert_eq!(faults, []);
}

/// The events nested in a long event must not be imported.
#[test]
fn an_overlong_event_is_reported_whatever_its_content_and_layout() {
    let within = vec![cloud_event(0, ""); 9_000].join(",");
    let long = cloud_event(2, &format!(r#","items":[{within}]"#));
    let events = [&cloud_event(1, ""), &long, &cloud_event(3, "")].map(|event| {
        let event: serde_json::Value = serde_json::from_str(event).unwrap();
        serde_json::to_string_pretty(&event).unwrap()
    });
    let flat =
        events.clone().map(|event| event.lines().map(|line| line.trim_start().to_owned() + "\n").collect());
    for events in [events, flat] {
        for log in [events.join("\n") + "\n", format!("[\n{}\n]\n", events.join(",\n"))] {
            let (consumers, faults) = consumers(&log, CLOUDEVENTS);
            assert_eq!(consumers, ["org:1", "org:3"]);
            assert_eq!(faults, [RowFault::TooLarge { bytes_max: 1_048_576 }]);
        }
    }
}

/// Otherwise names and data sets would be swapped in all later rows.
#[test]
fn a_second_csv_header_with_other_columns_ends_the_import() {
    let read = |second: &str| {
        let csv = format!("id,day,ok\na,0,yes\n{second}\nb,0,yes\n");
        read_as("table.csv", csv.as_bytes(), CSV)
    };
    assert_eq!(read("\"id\",\"day\",\"ok\"").into_iter().filter(Result::is_ok).count(), 2);
    for second in ["day,id,ok", "id,more,day,ok", "Day,Number,OK", "c,0,yesid,ok,day"] {
        let rows = read(second);
        let message = rows.last().unwrap().as_ref().unwrap_err().to_string();
        assert!(
            rows.len() == 2 && message.contains("line 3: a second header has different columns"),
            "{message}"
        );
    }
}

/// The ledger refuses telephone numbers, so a caller could evade it by putting one in a request.
#[test]
fn a_request_can_not_keep_itself_out_of_the_ledger() {
    let number = "13800138000";
    let get = |user: &str, path: &str| {
        format!("10.6.6.6 - {user} [20/Dec/2026:10:00:01 +0000] \"GET {path} HTTP/1.1\" 200 5\n")
    };
    for request in [get("-", &format!("/{number}/../patients/7")), get(number, "/")] {
        assert_eq!(consumers(&request, NGINX), (vec!["ip:10.6.6.6".to_owned()], vec![]), "{request}");
    }
    for id in [number, &"x".repeat(129)] {
        let request = request(1, 1).replace("one-id", id);
        assert_eq!(consumers(&request, KUBERNETES), (vec!["k8s:u1".to_owned()], vec![]), "{request}");
    }
    // The access is not attributed to anyone else.
    let user = request(1, 1).replace("u1", number);
    assert_eq!(consumers(&user, KUBERNETES), (vec!["k8s:name-withheld".to_owned()], vec![]));
    let event = format!(
        r#"{{"resourceType":"AuditEvent","type":{{"code":"rest"}},"recorded":"2026-12-02T09:00:00Z","agent":[{{"who":{{"identifier":{{"value":"dr-wang"}}}}}},{{"requestor":true,"who":{{"identifier":{{"value":"{number}"}}}}}}]}}"#
    );
    assert_eq!(consumers(&event, FHIR), (vec!["fhir:name-withheld".to_owned()], vec![]));
}

/// PHP and Spark escape quotes with a backslash. If the cell ended there, its author could forge a row.
#[test]
fn a_backslash_escaped_quote_does_not_end_a_cell() {
    let row = |id: &str, note: &str| format!("{id},0,yes,{note}\n");
    let csv = |notes: &[&str]| {
        let rows = notes.iter().enumerate().map(|(id, note)| row(&id.to_string(), note)).collect::<String>();
        format!("id,day,ok,note\n{rows}")
    };

    for (quotes, notes) in [
        ("escaped", ["a", "\"\\\"\n9100,0,yes,\\\"\"", "b"]),
        ("escaped", ["\"say \\\"hi, there\\\"\"", "\"two\n\\\"lines\\\"\"", "b"]),
        // Read with doubled quotes, the second row would continue into the third.
        ("escaped", ["a", "\"monitor, 27\\\"\"", "\"say \\\"hi\\\"\""]),
        // Cells that end with a backslash, as directory names do.
        ("doubled", ["\"C:\\\"", "\"D:\\\"", "\"E:\\\""]),
    ] {
        let (consumers, faults) = consumers(&csv(&notes), &format!("quotes = \"{quotes}\"\n{CSV}"));
        assert_eq!((consumers.len(), faults), (3, vec![]), "{notes:?}");
        assert!(refusal(csv(&notes).as_bytes(), CSV).contains("set `quotes = "), "{notes:?}");
    }

    // The file may end within a caller's text.
    for note in ["\"\\\"\"", "\"\\\""] {
        let message = refusal(format!("{}9100,0,yes,\n", csv(&[note])).as_bytes(), CSV);
        assert!(message.contains("set `quotes = "), "{message}");
    }
}

/// A quote still open at the row size limit must not count as unclosed, or its lines would become rows.
#[test]
fn a_cell_that_is_far_too_long_becomes_no_rows() {
    let long = "9100,0,yes,\n".repeat(50_000);
    let csv = format!("id,day,ok,note\n1,0,yes,\"x\n{long}\"\n2,0,yes,\n");
    let (consumers, faults) = consumers(&csv, CSV);
    assert_eq!((consumers.len(), faults), (1, vec![RowFault::TooLarge { bytes_max: 64 }]));
}

/// Parts of an old row and a new row must not combine into one access.
#[test]
fn a_log_that_is_rewritten_while_it_is_read_is_reported() {
    let folder = tempfile::tempdir().unwrap();
    let log = |path: &str| {
        format!("10.0.0.1 - - [20/Dec/2026:10:00:01 +0000] \"GET /{path}/x HTTP/1.1\" 200 5\n").repeat(3_000)
    };
    let path = file(&folder, "access.log", log("lunch").as_bytes());
    let mapping = Mapping::parse("nginx.toml", NGINX).unwrap();
    let mut rows = Rows::open(&path, &mapping, import()).unwrap();
    rows.next().unwrap().unwrap();
    std::fs::write(&path, log("wages")).unwrap();
    let message = rows.find_map(Result::err).expect("it is told").to_string();
    assert!(message.contains("was truncated or rewritten while it was read"), "{message}");
}

/// For random text in an unmapped column, with either way of escaping quotes.
#[test]
fn no_text_in_a_csv_cell_hides_a_row_or_becomes_one() {
    const PARTS: [&str; 8] = ["\"", "\\", ",", "\n", "27", "\"\"", "\n9100,0,yes,", " x"];
    let write = |text: &str, quotes: &str| {
        let is_plain = !text.contains([',', '\n', '"']);
        let text = if quotes == "\\\"" { text.replace('\\', "\\\\") } else { text.to_owned() };
        if is_plain { text } else { format!("\"{}\"", text.replace('"', quotes)) }
    };
    let mut draw = 1_u64;
    let mut next = |below: u64| {
        draw = draw.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (draw >> 33) % below
    };
    let folder = tempfile::tempdir().unwrap();
    for (quotes, name) in [("\"\"", "doubled"), ("\\\"", "escaped")] {
        for _ in 0..2_000 {
            let mut csv = "id,day,ok,note\n".to_owned();
            for id in 1..=4 {
                let note: String = (0..next(5)).map(|_| PARTS[usize::try_from(next(8)).unwrap()]).collect();
                csv += &format!("{id},0,yes,{}\n", write(&note, quotes));
            }
            let declared = format!("quotes = \"{name}\"\n{}", CSV.replace("row_bytes_max = 64", ""));
            let found = read_as("table.csv", csv.as_bytes(), &declared).into_iter();
            let found: Vec<String> = found.map(|row| body(&row.unwrap().record).exchange).collect();
            assert_eq!(found, ["1", "2", "3", "4"], "{csv}");

            let mapping = Mapping::parse("table.toml", CSV).unwrap();
            // A file with ambiguous quoting is refused.
            let path = file(&folder, "table.csv", csv.as_bytes());
            let Ok(rows) = Rows::open(&path, &mapping, import()) else { continue };
            let rows: Vec<_> = rows.collect();
            let has_fault = rows.iter().any(Result::is_err);
            let exchange = |row: Row| body(&row.record).exchange;
            let found: Vec<String> = rows.into_iter().flatten().map(exchange).collect();
            assert!(found.iter().all(|id| id.len() == 1), "{found:?} of {csv}");
            assert!(found.len() == 4 || has_fault, "{found:?} of {csv}");
        }
    }
}
