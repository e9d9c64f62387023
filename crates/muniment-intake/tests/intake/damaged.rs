//! Logs of which a part was lost or forged: it costs no other row, and no text that somebody sent becomes a row.

use muniment_core::v1::record::Body;
use muniment_intake::{IntakeError, Mapping, Row, RowFault, Rows};

use crate::rows::{CSV, NGINX, file, import, read};

const CLOUDEVENTS: &str = include_str!("../../../../mappings/cloudevents.toml");
const KUBERNETES: &str = include_str!("../../../../mappings/kubernetes-audit.toml");
const FHIR: &str = include_str!("../../../../mappings/fhir-audit-event.toml");

/// Who accessed, by each row that became a record, and the faults of the others.
fn consumers(log: &str, mapping: &str) -> (Vec<String>, Vec<RowFault>) {
    let folder = tempfile::tempdir().unwrap();
    let rows = read(&file(&folder, "log", log.as_bytes()), mapping);
    let (good, bad): (Vec<_>, Vec<_>) = rows.into_iter().partition(Result::is_ok);
    let consumer = |row: Result<Row, IntakeError>| match row.unwrap().record.body {
        Some(Body::AccessExecuted(access)) => access.consumer,
        other => panic!("{other:?}"),
    };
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

/// All rows behind the line were objects without the field that `only` names: passed over, and nobody was told.
#[test]
fn a_damaged_line_of_docker_s_that_is_an_object_is_told_and_hides_no_other_one() {
    let rows: Vec<String> = (1..=4).map(|number| docker(&request(number, number))).collect();
    // Of the second and the third line a part is missing that begins in one text and ends in another.
    let (begin, end) = (rows[1].find("stdout").unwrap() + 3, rows[2].find("one-id").unwrap());
    let damaged = [&rows[1][..begin], "\"}\n", &rows[2][end..]].concat();
    for log in [
        [&rows[0], &damaged, &rows[3]].map(String::as_str).concat(),
        format!("{damaged}{}{}", rows[0], rows[3]),
    ] {
        let (consumers, faults) = consumers(&log, KUBERNETES);
        assert_eq!(consumers, ["k8s:u1", "k8s:u4"], "{log}");
        assert_eq!(faults.len(), 2, "{faults:?}");
        assert_eq!(faults[0], RowFault::UnlikeOthers);
    }
}

#[test]
fn a_damaged_first_line_of_docker_s_costs_no_other_event() {
    let rows: String = (2..=5).map(|number| docker(&cloud_event(number, ""))).collect();
    for first in ["\n".to_owned(), docker(&cloud_event(1, ""))[40..].to_owned()] {
        let (consumers, faults) = consumers(&format!("{first}{rows}"), CLOUDEVENTS);
        assert_eq!(consumers, ["org:2", "org:3", "org:4", "org:5"], "{first}");
        assert_eq!(faults.len(), usize::from(first.len() > 1), "{faults:?}");
    }
}

/// The next row, whole and on a line of its own, was taken for the rest of the one whose last part was damaged.
#[test]
fn a_damaged_last_part_of_a_row_costs_no_other_row() {
    let long = docker(&cloud_event(1, &format!(r#","note":"{}""#, "x".repeat(17_000))));
    let text = long.find("xxxx").unwrap() + 16_384;
    let first = format!("{}\",\"stream\":\"stdout\",\"time\":\"2026-12-16T01:30:00.1Z\"}}\n", &long[..text]);
    let second = format!("{{\"log\":\"{}", &long[text..]);
    let log = [&first, &second[5..], &docker(&cloud_event(2, "")), &docker(&cloud_event(3, ""))].concat();
    let (found, faults) = consumers(&log, CLOUDEVENTS);
    assert_eq!((found, faults.len()), (vec!["org:2".to_owned(), "org:3".to_owned()], 2));
    // Its beginning was dropped without a word.
    assert!(faults.contains(&RowFault::Cut), "{faults:?}");
}

/// Whoever might put a list into an event's data wrote accesses, under any name.
#[test]
fn an_event_within_an_event_whose_beginning_is_lost_is_none() {
    let forged = format!(r#","items":[{},{}]"#, cloud_event(8, ""), cloud_event(9, ""));
    let event = cloud_event(1, &forged);
    for cut in 1..event.len() {
        let log = format!("{}\n{}\n", &event[cut..], cloud_event(2, ""));
        assert_eq!(consumers(&log, CLOUDEVENTS).0, ["org:2"], "{}", &event[cut..]);
    }
}

/// Half an address and a whole one behind it were an address that nobody has.
#[test]
fn half_an_address_and_the_next_line_are_no_address() {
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

/// What was left of a row behind zeros was a row: by 2.168.10.3, an address that was never there.
#[test]
fn what_follows_zeros_within_a_log_may_lack_its_beginning() {
    let rest = r#" - - [20/Dec/2026:10:00:01 +0000] "GET /a HTTP/1.1" 200 5 "-" "x""#;
    let log = format!("10.0.0.1{rest}\n\0\0\0.168.10.3{rest}\n\0\0\x002.168.10.3{rest}\n10.0.0.4{rest}\n");
    let (found, faults) = consumers(&log, NGINX);
    assert_eq!(found, ["ip:10.0.0.1", "ip:10.0.0.4"]);
    assert_eq!(faults[1], RowFault::BehindZeros, "{faults:?}");
    // Zeros on a line of their own, and those that begin a log which was emptied, leave the next row whole.
    let log = format!("\0\0\x0010.0.0.1{rest}\n\0\0\0\n10.0.0.2{rest}\n");
    assert_eq!(consumers(&log, NGINX), (vec!["ip:10.0.0.1".to_owned(), "ip:10.0.0.2".to_owned()], vec![]));
    let table = "id,day,ok\na1,0,yes\n\0\0\x003,0,yes\na4,0,yes\n";
    assert_eq!(consumers(table, CSV).1, [RowFault::BehindZeros]);
}

/// The access behind it was lost, and its caller stood in the one before.
#[test]
fn a_row_that_follows_half_a_quoted_cell_on_its_line_is_named() {
    let table = "id,day,note,ok\n1,0,\"a\",yes\n2,0,\"call from th3,0,\"c\",yes\n4,0,\"d\",yes\n";
    for said in [CSV, &CSV.replace("row_bytes_max", "quotes = \"doubled\"\nrow_bytes_max")] {
        let (found, faults) = consumers(table, said);
        assert_eq!((found.len(), faults), (2, vec![RowFault::TextBehindQuote]));
    }
    // Some programs fill cells up.
    assert_eq!(consumers("id,day,note,ok\n1,0,\"a\"  ,yes\n2,0,\"b\"\0,yes\n", CSV).1, []);
}

/// Who may write a cell wrote rows, by a sign that no editor shows.
#[test]
fn a_carriage_return_in_a_cell_ends_no_row_where_others_end_with_their_line() {
    let forged = "id,day,ok,note\na,0,yes,hi\rb,0,yes,x\nc,0,yes,\n";
    let (found, faults) = consumers(forged, CSV);
    assert_eq!((found.len(), faults), (1, vec![RowFault::RowInCell]));
    for end in ["\r", "\n", "\r\n"] {
        let table = "id,day,ok,note\na,0,yes,\nb,0,no,\"x\"\n".replace('\n', end);
        assert_eq!(consumers(&table, CSV).0.len(), 2, "{end:?}");
    }
}

/// The whole table passed for its header, with exit code 0.
#[test]
fn a_header_s_cell_may_have_a_line_end_that_is_not_the_table_s() {
    let table = "id,day,ok,\"two\nlines\"\ra,0,yes,\rb,0,yes,";
    assert_eq!(consumers(table, CSV).0.len(), 2);
}

/// A client names its requests itself, and hid one behind another.
#[test]
fn requests_of_a_kubernetes_client_that_share_an_id_are_two() {
    let folder = tempfile::tempdir().unwrap();
    let log = format!("{}\n{}\n", request(1, 123_100), request(1, 123_600));
    let exchanges: Vec<String> = read(&file(&folder, "log", log.as_bytes()), KUBERNETES)
        .into_iter()
        .map(|row| match row.unwrap().record.body {
            Some(Body::AccessExecuted(access)) => access.exchange,
            other => panic!("{other:?}"),
        })
        .collect();
    assert_ne!(exchanges[0], exchanges[1]);
}

/// An API server logs these at one stage only, at which it logs other requests for the first time.
#[test]
fn a_request_of_somebody_whom_kubernetes_does_not_know_is_an_access() {
    let refused = r#"{"kind":"Event","auditID":"two","stage":"ResponseStarted","verb":"list","user":{},"sourceIPs":["10.6.6.6"],"responseStatus":{"status":"Failure","code":401},"requestReceivedTimestamp":"2026-12-02T09:00:01.000001Z"}"#;
    let started = request(1, 1).replace("ResponseComplete", "ResponseStarted");
    let list = format!(r#"{{"kind":"EventList","items":[{}]}}"#, request(2, 2));
    let log = [&started, &request(1, 1), refused, &list].map(|line| format!("{line}\n")).concat();
    let (consumers, faults) = consumers(&log, KUBERNETES);
    // What is logged when it begins and when it ends has one id, and is written once.
    assert_eq!(consumers, ["k8s:u1", "k8s:u1", "k8s:unauthenticated/10.6.6.6", "k8s:u2"]);
    assert_eq!(faults, []);
}

/// Whoever sent a long event wrote as many others as stood in it.
#[test]
fn an_event_that_is_too_long_is_told_whatever_stands_in_it_and_however_it_is_laid_out() {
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

/// Names and data sets were exchanged in all rows behind it.
#[test]
fn another_header_in_a_table_ends_the_import_where_its_columns_stand_elsewhere() {
    let folder = tempfile::tempdir().unwrap();
    let read = |second: &str| {
        let table = format!("id,day,ok\na,0,yes\n{second}\nb,0,yes\n");
        read(&file(&folder, "table.csv", table.as_bytes()), CSV)
    };
    assert_eq!(read("\"id\",\"day\",\"ok\"").into_iter().filter(Result::is_ok).count(), 2);
    for second in ["day,id,ok", "id,more,day,ok", "Day,Number,OK", "c,0,yesid,ok,day"] {
        let rows = read(second);
        let told = rows.last().unwrap().as_ref().unwrap_err().to_string();
        assert!(rows.len() == 2 && told.contains("line 3: a second header has different columns"), "{told}");
    }
}

/// The ledger takes no telephone number, and whoever put one into a request stayed out of it.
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
    // Nobody else is named instead.
    let user = request(1, 1).replace("u1", number);
    assert_eq!(consumers(&user, KUBERNETES), (vec!["k8s:name-withheld".to_owned()], vec![]));
    let event = format!(
        r#"{{"resourceType":"AuditEvent","type":{{"code":"rest"}},"recorded":"2026-12-02T09:00:00Z","agent":[{{"who":{{"identifier":{{"value":"dr-wang"}}}}}},{{"requestor":true,"who":{{"identifier":{{"value":"{number}"}}}}}}]}}"#
    );
    assert_eq!(consumers(&event, FHIR), (vec!["fhir:name-withheld".to_owned()], vec![]));
}

/// PHP, Spark and others write a backslash before quotes that are text: the cell seemed to end there, and whoever wrote it the next row.
#[test]
fn a_cell_with_quotes_behind_backslashes_ends_no_row() {
    let row = |id: &str, note: &str| format!("{id},0,yes,{note}\n");
    let table = |notes: &[&str]| {
        let rows = notes.iter().enumerate().map(|(id, note)| row(&id.to_string(), note)).collect::<String>();
        let (consumers, faults) = consumers(&format!("id,day,ok,note\n{rows}"), CSV);
        (consumers.len(), faults)
    };
    let forged = "\"\\\"\n9100,0,yes,\\\"\"";
    assert_eq!(table(&["a", forged, "b"]), (2, vec![RowFault::RowInCell]));
    for notes in [
        ["\"say \\\"hi, there\\\"\"", "\"two\n\\\"lines\\\"\"", "b"],
        // By doubled quotes the second row would go on in the third.
        ["a", "\"monitor, 27\\\"\"", "\"say \\\"hi\\\"\""],
        // Cells that end with a backslash, as names of directories do.
        ["\"C:\\\"", "\"D:\\\"", "\"E:\\\""],
    ] {
        assert_eq!(table(&notes), (3, vec![]), "{notes:?}");
    }
    // The file may end within what somebody wrote.
    let folder = tempfile::tempdir().unwrap();
    let mapping = Mapping::parse("table.toml", CSV).unwrap();
    for note in ["\"\\\"\"", "\"\\\""] {
        let table = format!("id,day,ok,note\n{}9100,0,yes,\n", row("1", note));
        let opened = Rows::open(&file(&folder, "t.csv", table.as_bytes()), &mapping, import());
        let told = opened.err().expect("nothing tells how it was written").to_string();
        assert!(told.contains("set `quotes = "), "{told}");
    }
}

/// A quote that was open for longer than a row may be passed for one that nobody closed, and the text behind it for rows.
#[test]
fn a_cell_that_is_far_too_long_becomes_no_rows() {
    let long = "9100,0,yes,\n".repeat(50_000);
    let table = format!("id,day,ok,note\n1,0,yes,\"x\n{long}\"\n2,0,yes,\n");
    let (consumers, faults) = consumers(&table, CSV);
    assert_eq!((consumers.len(), faults), (1, vec![RowFault::TooLarge { bytes_max: 64 }]));
}

/// The end of an old row and the beginning of a new one were an access.
#[test]
fn a_log_that_is_emptied_while_it_is_read_is_told() {
    let folder = tempfile::tempdir().unwrap();
    let log = |path: &str| {
        format!("10.0.0.1 - - [20/Dec/2026:10:00:01 +0000] \"GET /{path}/x HTTP/1.1\" 200 5\n").repeat(3_000)
    };
    let path = file(&folder, "access.log", log("lunch").as_bytes());
    let mapping = Mapping::parse("nginx.toml", NGINX).unwrap();
    let mut rows = Rows::open(&path, &mapping, import()).unwrap();
    rows.next().unwrap().unwrap();
    std::fs::write(&path, log("wages")).unwrap();
    let told = rows.find_map(Result::err).expect("it is told").to_string();
    assert!(told.contains("was truncated or rewritten while it was read"), "{told}");
}

/// Whatever people write into a column that nobody maps, and however their program writes quotes.
#[test]
fn no_text_in_a_table_hides_a_row_or_becomes_one() {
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
    for quotes in ["\"\"", "\\\""] {
        for _ in 0..2_000 {
            let mut table = "id,day,ok,note\n".to_owned();
            for id in 1..=4 {
                let note: String = (0..next(5)).map(|_| PARTS[usize::try_from(next(8)).unwrap()]).collect();
                table += &format!("{id},0,yes,{}\n", write(&note, quotes));
            }
            let mapping = Mapping::parse("table.toml", CSV).unwrap();
            // One of which nothing tells how it was written is refused.
            let path = file(&folder, "table.csv", table.as_bytes());
            let Ok(rows) = Rows::open(&path, &mapping, import()) else { continue };
            let rows: Vec<_> = rows.collect();
            let has_fault = rows.iter().any(Result::is_err);
            let exchange = |row: Row| match row.record.body {
                Some(Body::AccessExecuted(access)) => access.exchange,
                other => panic!("{other:?}"),
            };
            let found: Vec<String> = rows.into_iter().flatten().map(exchange).collect();
            assert!(found.iter().all(|id| id.len() == 1), "{found:?} of {table}");
            assert!(found.len() == 4 || has_fault, "{found:?} of {table}");
        }
    }
}
