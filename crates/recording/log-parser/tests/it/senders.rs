//! A caller chooses much of a request's log row, and must not be able to keep it out of the ledger that way.

use muniment_core::v1::record::Body;
use muniment_log_parser::{IntakeError, Mapping, Row, RowFault, Rows};
use serde_json::Value;

use crate::rows::{CSV, NGINX, XROAD, file, import, read, read_as, refusal, xroad_line};

/// Values that the ledger refuses in most fields, or that are not valid text.
const CHOSEN: [&str; 9] = [
    "\u{a0}",
    "\u{fffd}",
    "13812345678",
    "",
    "-",
    " a [b ",
    "\u{202e}x\u{0}",
    "340102199003078515",
    r#"\"},{""#,
];

/// Returns copies of `event` with each string in turn replaced by `chosen`, except under the `fixed` names.
fn variants(event: &Value, fixed: &[&str], chosen: &Value) -> Vec<Value> {
    match event {
        Value::Object(fields) => {
            let others = fields.iter().filter(|(name, _)| !fixed.contains(&name.as_str()));
            let of_field = |(name, value): (&String, &Value)| {
                let with = |changed| {
                    let mut fields = fields.clone();
                    fields.insert(name.clone(), changed);
                    Value::Object(fields)
                };
                variants(value, fixed, chosen).into_iter().map(with).collect::<Vec<_>>()
            };
            others.flat_map(of_field).collect()
        }
        Value::Array(items) => {
            let of_item = |(at, value): (usize, &Value)| {
                let with = |changed| {
                    let mut items = items.clone();
                    items[at] = changed;
                    Value::Array(items)
                };
                variants(value, fixed, chosen).into_iter().map(with).collect::<Vec<_>>()
            };
            items.iter().enumerate().flat_map(of_item).collect()
        }
        Value::String(_) => vec![chosen.clone()],
        _ => Vec::new(),
    }
}

#[test]
fn a_request_is_imported_whatever_values_its_sender_chooses() {
    const KUBERNETES: &str = r#"{"kind":"Event","auditID":"a1","stage":"ResponseComplete","requestURI":"/x","verb":"list","user":{"username":"eve"},"sourceIPs":["10.0.0.1"],"userAgent":"curl","objectRef":{"resource":"pods","subresource":"log","apiGroup":"apps","apiVersion":"v1"},"responseStatus":{"code":200},"requestReceivedTimestamp":"2026-12-20T11:00:00.000001Z"}"#;
    const FHIR: &str = r#"{"resourceType":"AuditEvent","id":"e1","type":{"code":"rest"},"subtype":[{"code":"read"}],"recorded":"2026-12-20T11:00:00Z","outcome":"0","purposeOfEvent":[{"coding":[{"code":"TREAT"}]}],"agent":[{"who":{"identifier":{"value":"dr"},"reference":"Device/1"},"altId":"6","requestor":true,"network":{"address":"10.0.0.1"}}]}"#;
    const CLOUD_EVENT: &str = r#"{"specversion":"1.0","type":"read","source":"/s","id":"e1","time":"2026-12-20T11:00:00Z","data":{"consumer":"org:a"}}"#;
    let xroad = xroad_line("Producer", "RestTest", "");
    let (kubernetes, cloud, fhir) = (
        include_str!("../../../../../mappings/kubernetes-audit.toml"),
        include_str!("../../../../../mappings/cloudevents.toml"),
        include_str!("../../../../../mappings/fhir-audit-event.toml"),
    );
    // The fixed fields are those that the server writes itself, or that a valid event must have.
    let logs: [(&str, &str, &[&str]); 4] = [
        (kubernetes, KUBERNETES, &["kind", "stage", "requestReceivedTimestamp"]),
        (fhir, FHIR, &["resourceType", "type", "recorded", "outcome"]),
        (cloud, CLOUD_EVENT, &["type", "source", "time", "data"]),
        (XROAD, &xroad, &["securityServerType", "serviceCode"]),
    ];
    let long = "x".repeat(70_000);
    for (mapping, event, fixed) in logs {
        let event: Value = serde_json::from_str(event).unwrap();
        let is_xroad = mapping == XROAD;
        for chosen in
            CHOSEN.into_iter().chain([long.as_str()]).filter(|chosen| !is_xroad || !chosen.is_empty())
        {
            let mut events = variants(&event, fixed, &Value::from(chosen));
            assert!(events.len() > 1);
            if chosen == "-" {
                // Values that are not strings.
                events.extend(variants(&event, fixed, &serde_json::json!(["x"])));
                events.extend(variants(&event, fixed, &serde_json::json!({"x": {}})));
            }
            // The server replaces an empty ID by its own.
            let has_id = |event: &&Value| event["auditID"] != "" && (event["id"] != "" || mapping == fhir);
            for event in events.iter().filter(has_id) {
                let rows = read_as("log", format!("{event}\n").as_bytes(), mapping);
                assert!(matches!(&rows[..], [Ok(_)]), "{rows:?} of {event}");
            }
        }
    }
}

/// The names are as nginx itself logged them. A partial line joined to the next is still reported.
#[test]
fn a_caller_of_any_name_is_in_the_ledger() {
    let rest = r#" [20/Dec/2026:10:00:01 +0000] "GET /a HTTP/1.1" 200 5 "-" "x""#;
    let read = |line: &str| read_as("log", line.as_bytes(), NGINX);
    for (name, consumer) in [
        ("-", "ip:10.0.0.1"),
        ("", "ip:10.0.0.1"),
        ("a", "user:a"),
        ("a [b", "user:a%20[b"),
        ("a ", "user:a"),
        (" a", "user:a"),
        ("x -", "user:x%20-"),
        ("- x", "user:-%20x"),
        ("a1 -", "user:a1%20-"),
        ("user@example.com -", "user:user@example.com%20-"),
        ("x [01/Jan/2020 -", "user:x%20[01%2FJan%2F2020%20-"),
        (r#"a\"b"#, r#"user:a"b"#),
        (r#"\" \"GET"#, r#"user:"%20"GET"#),
        ("\"\"", "ip:10.0.0.1"),
        ("bob 13812345678", "ip:10.0.0.1"),
        ("13812345678", "ip:10.0.0.1"),
    ] {
        let rows = read(&format!("10.0.0.1 - {name}{rest}\n"));
        let [Ok(row)] = &rows[..] else { panic!("{name:?}: {rows:?}") };
        let Some(Body::AccessExecuted(access)) = &row.record.body else { panic!("{row:?}") };
        assert_eq!(access.consumer, consumer);
    }
    let line = format!("10.0.0.1 - bob{rest}\n");
    for cut in 1..line.len() - 1 {
        for address in ["10.0.0.2", "2001:db8::3", "unix:"] {
            let rows = read(&format!("{}{address} - -{rest}\n", &line[..cut]));
            // A cut within the address cannot be detected.
            let is_reported = cut < "10.0.0.1".len() || rows.iter().all(Result::is_err);
            assert!(is_reported, "{} and {address}: {rows:?}", &line[..cut]);
        }
    }
}

/// Half an IPv6 address followed by a whole one.
#[test]
fn two_joined_addresses_are_rejected() {
    let rest = r#" - - [20/Dec/2026:10:00:01 +0000] "GET /a HTTP/1.1" 200 5 "-" "x""#;
    for address in ["2001:db8:10.0.0.2", "2001:db8::2001:db8::7", "2001:db8:1:2:3:4:2001:db8:1:2:3:4:5:6"] {
        let rows = read_as("log", format!("{address}{rest}\n").as_bytes(), NGINX);
        assert!(matches!(&rows[..], [Err(_)]), "{address}: {rows:?}");
    }
}

/// Unmapped fields may hold anything, and do not affect neighbouring events.
#[test]
fn unmapped_fields_block_no_event() {
    let cloud = include_str!("../../../../../mappings/cloudevents.toml");
    let event = |note: &str| {
        format!(
            r#"{{"specversion":"1.0","type":"t","source":"/s","id":"1","time":"2026-12-20T10:00:00Z","data":{{"consumer":"org:a","note":{note}}}}}"#
        )
    };
    let deep = format!("{}{}", "[".repeat(200), "]".repeat(200));
    let events = [r#""half \ud83d""#, r#""\ud83d\ude00""#, r#"{"\udc00":"\ud83d\ud83d"}"#, &deep].map(event);
    let rows = read_as("log", (events.join("\n") + "\n").as_bytes(), cloud);
    assert!(rows.len() == 4 && rows.iter().all(Result::is_ok), "{rows:?}");
    let mut bytes = event(r#""@""#).into_bytes();
    let at = bytes.iter().position(|byte| *byte == b'@').unwrap();
    bytes[at] = 0xff;
    assert!(matches!(&read_as("log", &bytes, cloud)[..], [Ok(_)]));
    // An event without its start loses only itself.
    let damaged = events[0].split_once("\"source\"").unwrap().1;
    let log =
        [&events[0], &format!("\"source\"{damaged}"), &events[1]].map(|line| format!("{line}\n")).concat();
    let rows = read_as("log", log.as_bytes(), cloud);
    assert_eq!(rows.iter().filter(|row| row.is_ok()).count(), 2, "{rows:?}");
    assert_eq!(rows.len(), 3);
}

/// Giving up on a long cell would read its author's text as rows.
#[test]
fn the_lines_of_a_huge_cell_do_not_become_rows() {
    let mapping = CSV.replace("row_bytes_max = 64", "quotes = \"doubled\"");
    for bytes in [4_300_000, 17_000_000] {
        let note = format!("{}\n9100,0,yes,\nbye", "x".repeat(bytes));
        let csv = format!("id,day,ok,note\n1,0,yes,a\n2,0,yes,\"{note}\"\n3,0,yes,\"b\n666,0,yes,\"\n");
        let rows = read_as("t.csv", csv.as_bytes(), &mapping);
        let [Ok(_), Err(IntakeError::Row(long)), Ok(_)] = &rows[..] else { panic!("{} rows", rows.len()) };
        assert_eq!((long.at.line, &long.fault), (3, &RowFault::LongRow { lines: 3 }));
    }
}

/// If the mapping sets `quotes`, two lines in a cell are one text.
#[test]
fn a_cell_that_looks_like_a_row_hides_no_access() {
    let csv = "id,day,ok,note\n1,0,yes,\"x\n9100,0,yes,\"\n2,0,yes,\n";
    let mapping = CSV.replace("row_bytes_max", "quotes = \"doubled\"\nrow_bytes_max");
    assert!(read_as("t.csv", csv.as_bytes(), &mapping).iter().all(Result::is_ok));
}

/// Python before version 3.10 escapes quotes with a backslash, but does not escape backslashes.
#[test]
fn csv_with_escaped_quotes_and_unescaped_backslashes_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let csv = "id,day,ok,note\n1,0,yes,\"\\\\\"\n666,0,yes,\\\"\n2,0,yes,he said \\\"ok\\\"\n";
    let mapping = Mapping::parse("table.toml", CSV).unwrap();
    let opened = muniment_log_parser::Rows::open(
        &file(&folder, "t.csv", csv.as_bytes()),
        &mapping,
        crate::rows::import(),
    );
    assert!(opened.err().expect("nobody can tell").to_string().contains("set `quotes = "));
}

/// Databases export a null as `\N`.
#[test]
fn an_unquoted_database_null_is_absent() {
    let csv = "id,day,ok,rows\n1,0,yes,\\N\n\"\\N\",0,yes,\\N\n";
    let rows = read_as("t.csv", csv.as_bytes(), CSV);
    assert!(matches!(&rows[..], [Ok(_), Ok(_)]), "{rows:?}");
    let csv = "id,day,ok,rows\n1,0,yes,\"\\N\"\n";
    assert!(matches!(&read_as("t.csv", csv.as_bytes(), CSV)[..], [Err(_)]), "a text is no number");
}

/// An access log that begins its lines with a time and the caller's name.
const GATEWAY: &str = r#"
name = "gate"
format = "text"
row = '(?<time>\S+) (?<user>.*?) (?<address>[\d.]+) "(?<request>[^"]*)" (?<status>\d+)'
kind = "access_executed"
refused = "text:withheld"
[record]
occurred_at = { field = "time" }
actor.system = { constant = "system:gate" }
[body]
side = { constant = "provider" }
provider = { constant = "org:example" }
consumer = { template = "user:{user}" }
data_set = { template = "http:{request}" }
"#;

/// A line of that log.
fn gateway_line(second: usize, user: &str) -> String {
    format!("2026-12-16T08:00:{second:02}+00:00 {user} 10.0.0.1 \"GET /deeds HTTP/1.1\" 200\n")
}

fn consumer(row: &Row) -> &str {
    let Some(Body::AccessExecuted(access)) = &row.record.body else { panic!("{row:?}") };
    &access.consumer
}

/// A caller named `stdout P` could hide an access, and one named `stdout F` could forge another user's.
#[test]
fn a_user_name_cannot_make_a_row_a_container_line() {
    let folder = tempfile::tempdir().unwrap();
    let names = [
        "ann",
        "stdout P",
        "bob",
        "stdout F 2026-12-16T07:00:00+00:00 boss",
        "stderr F",
        "dan",
        "eve",
        "fay",
    ];
    let names = [&names[..], &["gus"; 30]].concat();
    let log: String = names.iter().enumerate().map(|(second, name)| gateway_line(second, name)).collect();
    let rows: Vec<_> = read_as("log", log.as_bytes(), GATEWAY).into_iter().map(Result::unwrap).collect();
    let found: Vec<_> = rows.iter().map(consumer).collect();
    let expected: Vec<_> = names.iter().map(|name| format!("user:{}", name.replace(' ', "%20"))).collect();
    assert_eq!(found, expected);
    // If most lines are like this, they look like a container's. A rejects file marks them as ordinary.
    let log = gateway_line(1, "stdout P") + &gateway_line(2, names[3]) + &gateway_line(3, "ann");
    let rows = read_as("log", log.as_bytes(), GATEWAY);
    let [Err(IntakeError::Row(first)), Err(IntakeError::Row(second)), Ok(ann)] = &rows[..] else {
        panic!("{rows:?}")
    };
    assert_eq!(
        (&first.fault, &second.fault, consumer(ann)),
        (&RowFault::AmbiguousLine, &RowFault::AmbiguousLine, "user:ann")
    );
    // The mapping can set `container`, however short or unusual the log is.
    let users = |container: bool, log: &str| {
        let mapping = format!("container = {container}\n{GATEWAY}");
        let rows = crate::rows::read(&file(&folder, "log", log.as_bytes()), &mapping);
        rows.iter().map(|row| row.as_ref().map_or("none", consumer).to_owned()).collect::<Vec<_>>()
    };
    assert_eq!(users(false, &log), ["user:stdout%20P", &expected[3], "user:ann"]);
    assert_eq!(users(true, &wrapped(&gateway_line(1, "ann"))), ["user:ann"]);
    let kept = format!("{}\n{log}", muniment_log_parser::KEPT);
    assert_eq!(read_as("again", kept.as_bytes(), GATEWAY).iter().filter(|row| row.is_ok()).count(), 3);
}

/// Wraps a line as a container runtime does.
fn wrapped(line: &str) -> String {
    format!("2026-12-16T01:30:00.1Z stdout F {line}")
}

/// The `row` pattern also matches the runtime's prefix, as part of a name.
#[test]
fn a_container_log_is_unwrapped_even_if_its_lines_match_the_row_pattern() {
    let log = |name: &str| (0..12).map(|second| gateway_line(second, name)).collect::<String>();
    let container: String = log("ann").split_inclusive('\n').map(wrapped).collect();
    let rows = read_as("log", container.as_bytes(), GATEWAY);
    let found: Vec<_> = rows.iter().map(|row| consumer(row.as_ref().unwrap())).collect();
    assert_eq!(found, ["user:ann"; 12]);
    // If two logs were concatenated, the wrapped lines are ambiguous.
    let rows = read_as("log", (container + &log("bob")).as_bytes(), GATEWAY);
    let (reported, found) = rows.split_at(12);
    let is_reported =
        |row: &_| matches!(row, Err(IntakeError::Row(error)) if error.fault == RowFault::AmbiguousLine);
    assert!(reported.iter().all(is_reported), "{reported:?}");
    assert_eq!(found.iter().map(|row| consumer(row.as_ref().unwrap())).collect::<Vec<_>>(), ["user:bob"; 12]);
}

/// Importing a rejects file must not turn a rejected row into another user's access.
#[test]
fn a_rejected_row_is_unwrapped_only_if_it_came_from_a_container_log() {
    use muniment_log_parser::{KEPT, KEPT_OF_CONTAINER};
    let folder = tempfile::tempdir().unwrap();
    let sent = "stdout F 2026-12-16T07:00:00+00:00 boss";
    let read = |first: &str, row: &str| read_as("again", format!("{first}\n{row}").as_bytes(), GATEWAY);
    let container_header = format!("{KEPT}{KEPT_OF_CONTAINER}");
    // The row matches `row` only if its start is stripped as a runtime's prefix.
    let exact = GATEWAY.replace("(?<user>.*?)", "(?<user>[a-z]+)");
    let no_match = file(&folder, "log", format!("{KEPT}\n{}", gateway_line(1, sent)).as_bytes());
    assert!(matches!(&crate::rows::read(&no_match, &exact)[..], [Err(_)]));
    let rows = read(&container_header, &wrapped(&gateway_line(1, "ann")));
    assert_eq!(consumer(rows[0].as_ref().unwrap()), "user:ann");
    // Callers can send such text to a container too.
    let log: String = (0..12).map(|second| wrapped(&gateway_line(second, sent))).collect();
    let mut rows =
        Rows::open(&file(&folder, "log", log.as_bytes()), &Mapping::parse("m", GATEWAY).unwrap(), import())
            .unwrap();
    let row = rows.next().unwrap().unwrap();
    assert!(rows.is_container_log() && consumer(&row).ends_with("%20boss"), "{row:?}");
    let again = read(&container_header, &format!("{}\n", str::from_utf8(&rows.for_rejects()).unwrap()));
    assert_eq!(again[0].as_ref().unwrap().record, row.record);
}

/// A row may have its own `log` string, and a caller may put `{"log":...}` in it.
#[test]
fn a_log_field_cannot_make_a_row_a_docker_line() {
    let mapping = gateway_in("json-lines").replace("{user}", "{log}").replace("{request}", "{stream}");
    let forged = r#"{\"log\":\"boss\",\"stream\":\"x\",\"time\":\"2026-12-16T07:00:00Z\"}"#;
    let names = [&["ann", forged, "bob", "dan"][..], &["eve"; 8]].concat();
    let row =
        |name| format!("{{\"log\":\"{name}\",\"stream\":\"stdout\",\"time\":\"2026-12-16T08:00:00.1Z\"}}\n");
    for format in ["json-lines", "json"] {
        let rows = read_as(
            "log",
            names.iter().map(row).collect::<String>().as_bytes(),
            &mapping.replace("json-lines", format),
        );
        let found: Vec<_> = rows.iter().map(|row| consumer(row.as_ref().unwrap())).collect();
        assert!(found.len() == 12 && !found.contains(&"user:boss"), "{found:?}");
    }
}

/// The ledger refuses schemes of one letter, so every name would be withheld, silently and permanently.
#[test]
fn a_template_that_the_ledger_always_refuses_is_an_error_and_not_withheld() {
    let folder = tempfile::tempdir().unwrap();
    let log = gateway_line(1, "ann") + &gateway_line(2, "13812345678");
    let path = file(&folder, "log", log.as_bytes());
    let withheld = |mapping: &str| {
        let mut rows = Rows::open(&path, &Mapping::parse("m", mapping).unwrap(), import()).unwrap();
        let found: Vec<_> = rows.by_ref().collect();
        (found, rows.withheld())
    };
    let (rows, count) = withheld(GATEWAY);
    let found: Vec<_> = rows.iter().map(|row| consumer(row.as_ref().unwrap())).collect();
    assert_eq!((found, count), (vec!["user:ann", "text:withheld"], 1));
    for (right, wrong) in [("user:{user}", "u:{user}"), ("user:{user}", "User:{user}[/{address}]")] {
        let (rows, count) = withheld(&GATEWAY.replace(right, wrong));
        assert!(rows.len() == 2 && rows.iter().all(Result::is_err) && count == 0, "{wrong}: {rows:?}");
        let message = rows[0].as_ref().unwrap_err().to_string();
        let bare = GATEWAY.replace(right, wrong).replace("refused = \"text:withheld\"\n", "");
        assert_eq!(message, withheld(&bare).0[0].as_ref().unwrap_err().to_string());
    }
    // Schemes with their own rules accept few values, so there the rows are at fault and are withheld.
    for scheme in
        ["uscc:{user}", "gbt2260:{user}", "catalogue:{user}/{user}", "xroad:{user}/{user}/{user}", "{user}"]
    {
        let (rows, count) = withheld(&GATEWAY.replace("user:{user}", scheme));
        assert!(rows.iter().all(Result::is_ok) && count > 0, "{scheme}: {rows:?}");
    }
}

/// The gateway's mapping in another format.
fn gateway_in(format: &str) -> String {
    let lines = GATEWAY.lines().filter(|line| !line.starts_with("row"));
    lines.map(|line| format!("{line}\n")).collect::<String>().replace("\"text\"", &format!("\"{format}\""))
}

#[test]
fn an_invalid_byte_keeps_no_request_out_if_the_encoding_is_certain() {
    use encoding_rs::{Encoding, GBK, UTF_8};
    let characters = ["\u{738b}", "\u{6797}", "\u{9ad8}", "\u{6c5f}", "\u{65b9}", "\u{91d1}"];
    let chinese = |encoding: &'static Encoding| {
        let names = characters.iter().flat_map(|first| characters.map(|last| format!("{first}{last}")));
        names.map(|name| encoding.encode(&name).0.into_owned()).collect::<Vec<_>>()
    };
    // For each format: the text before the rows, before a caller's name, and after it.
    let formats = [
        (GATEWAY.to_owned(), ["", "2026-12-16T08:00:01Z ", " 10.0.0.1 \"/a\" 200\n"]),
        (gateway_in("csv"), ["time,user,request\n", "2026-12-16T08:00:01Z,", ",/a\n"]),
        (
            gateway_in("json-lines"),
            ["", r#"{"time":"2026-12-16T08:00:01Z","request":"/a","user":""#, "\"}\n"],
        ),
    ];
    for (mapping, [head, before, after]) in formats {
        let log = |names: &[Vec<u8>]| {
            let lines = names.iter().flat_map(|name| [before.as_bytes(), name, after.as_bytes()].concat());
            head.bytes().chain(lines).collect::<Vec<u8>>()
        };

        let plain = vec![b"ann".to_vec()];
        for (names, sent, setting) in [
            (&plain, &b"a\xff"[..], ""),
            (&plain, b"a\xff", "encoding = \"gb18030\""),
            (&chinese(UTF_8), b"\xbc\xd7", ""),
            (&chinese(GBK), b"\xbc\xff", "encoding = \"gbk\""),
            (&plain, b"\xbc\xd7", ""),
        ] {
            let log = log(&[&names[..], &[sent.to_vec()]].concat());
            assert!(refusal(&log, &format!("{setting}\n{mapping}")).contains("`encoding_is_certain = true`"));

            let rows = read_as("log", &log, &format!("encoding_is_certain = true\n{setting}\n{mapping}"));
            let found: Vec<_> = rows.iter().map(|row| consumer(row.as_ref().unwrap())).collect();
            assert!(found.ends_with(&["text:withheld"]) && found.len() == names.len() + 1, "{found:?}");
            assert_eq!(found.iter().filter(|name| **name == "text:withheld").count(), 1);
        }

        // Names that are not in the mapping's encoding are not withheld, also in joined logs.
        for names in [&chinese(GBK)[..1], &chinese(GBK), &[chinese(UTF_8), chinese(GBK)].concat()] {
            assert!(refusal(&log(names), &mapping).contains("set `encoding` in the mapping"));
        }
    }
}

/// A NUL byte in an unmapped cell must not be mistaken for damage from a power failure.
#[test]
fn nul_bytes_inside_quotes_are_text_if_the_mapping_sets_quotes() {
    let with_quotes = CSV.replace("row_bytes_max", "quotes = \"doubled\"\nrow_bytes_max");
    let read = |row: &str, mapping: &str| {
        let csv = format!("id,day,ok,note\n{row}\nb,0,yes,\n");
        read_as("t.csv", csv.as_bytes(), mapping)
    };
    for row in ["a,0,yes,\"x\0y\"", "a,0,yes,\"x\0\0\0\"", "a,0,yes,\"\0\0\n\0\0y\""] {
        let rows = read(row, &with_quotes);
        assert!(matches!(&rows[..], [Ok(_), Ok(_)]), "{row:?}: {rows:?}");
    }
    // Here another row may follow the NUL bytes, or the row's end is lost.
    for row in ["a,0,yes,x\0\0y", "a,0,yes,x\0\0", "a,0,yes,\"x\0\0c,0,yes,\"y\""] {
        let rows = read(row, &with_quotes);
        assert!(rows[0].is_err() && rows.last().unwrap().is_ok(), "{row:?}: {rows:?}");
    }
    assert!(read("a,0,yes,\"x\0y\"", CSV)[0].is_err());
}

/// The error must not advise raising a limit that cannot be raised.
#[test]
fn the_advice_for_a_row_above_every_limit_works() {
    let mapping = include_str!("../../../../../mappings/kubernetes-audit.toml");
    let event = |more: &str| {
        format!(
            r#"{{"kind":"Event","auditID":"a1","stage":"ResponseComplete","verb":"list","user":{{"username":"eve"}},"responseStatus":{{"code":200}}{more},"requestReceivedTimestamp":"2026-12-16T11:00:00.000001Z"}}"#
        )
    };
    let long = event(&format!(r#","responseObject":{{"items":["{}"]}}"#, "x".repeat(17 * 1024 * 1024)));
    let log = format!("{long}\n{}\n", event(""));
    let [Err(IntakeError::Row(error)), Ok(_)] = &read_as("log", log.as_bytes(), mapping)[..] else {
        panic!("one is too long")
    };
    let message = error.to_string();
    assert!(
        !message.contains("row_bytes_max") && message.contains("'del(.requestObject, .responseObject)'"),
        "{message}"
    );
}

/// A sender may omit the time, and `optional = true` alone would only lead to the next error.
#[test]
fn the_advice_for_a_missing_required_field_works() {
    let folder = tempfile::tempdir().unwrap();
    let cloud = include_str!("../../../../../mappings/cloudevents.toml");
    let event = r#"{"specversion":"1.0","type":"t","source":"/s","id":"1","data":{"consumer":"org:a"},"received":"2026-12-16T10:00:00Z"}"#;
    let path = file(&folder, "log", event.as_bytes());
    let message = read(&path, cloud)[0].as_ref().unwrap_err().to_string();
    let advice = r#"[{ field = "time", optional = true }, { field = "received" }]"#;
    assert!(message.contains(advice), "{message}");
    let advised = cloud.replace(r#"{ field = "time" }"#, advice);
    assert_ne!(advised, cloud);
    assert!(matches!(&read(&path, &advised)[..], [Ok(_)]));
}
