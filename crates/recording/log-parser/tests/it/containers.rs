//! Container logs are unwrapped, and their split lines are joined.

use std::fs;
use std::path::Path;
use std::sync::LazyLock;

use muniment_core::v1::record::Body;
use muniment_log_parser::{IntakeError, Mapping, RowFault, Rows};

use crate::inputs::public_data;
use crate::rows::{CSV, NGINX, XROAD, file, first, gzip, import, read, read_as, xroad_line};

/// The nginx mapping without `stream`.
static ANY_STREAM: LazyLock<String> = LazyLock::new(|| {
    let mapping = NGINX.replace("\nstream = \"stdout\"\n", "\n");
    assert_ne!(mapping, NGINX);
    mapping
});

const ACCESS: &str = r#"10.5.1.1 - - [16/Dec/2026:09:30:00 +0800] "GET /deeds HTTP/1.1" 200 17 "-" "curl""#;

/// If the log was rotated within a row, the rest of the row is not in the file.
#[test]
fn a_container_row_without_its_last_part_is_rejected() {
    let row = r#"10.5.1.1 - - [16/Dec/2026:09:30:00 +0800] "GET /deeds HTTP/1.1" 200 17"#;
    for stream in ["stdout", "stderr"] {
        let part = format!("2026-12-16T01:30:00.1Z {stream} P {row}\n");
        let fault = first(part.as_bytes(), &ANY_STREAM).unwrap_err();
        assert!(fault.to_string().contains("join it with the next file"), "{fault}");
        let whole = format!("{part}2026-12-16T01:30:00.1Z {stream} F 0\n");
        first(whole.as_bytes(), &ANY_STREAM).unwrap();
    }
}

/// The size of the parts into which Docker splits long lines.
const PART_BYTES: usize = 16 * 1024;

/// A line as Docker writes it, or a part of one.
fn docker(stream: &str, text: &str) -> String {
    let text = text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n");
    format!("{{\"log\":\"{text}\",\"stream\":\"{stream}\",\"time\":\"2026-12-16T01:30:00.1Z\"}}\n")
}

#[test]
fn lines_that_docker_wrapped_are_read_as_the_container_wrote_them() {
    let folder = tempfile::tempdir().unwrap();
    let samples = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/samples/nginx.log");
    let sample = fs::read_to_string(&samples).unwrap();
    let expected: Vec<_> = read(&samples, &ANY_STREAM).into_iter().map(|row| row.unwrap().record).collect();
    // Interleave the streams: put every second line on stderr, and split each as Docker does long lines.
    let mut log = docker("stderr", "2026/12/16 09:29:59 [notice] 1#1: start worker processes\n");
    let long = format!("{}\"", "x".repeat(2 * PART_BYTES));
    let lines: Vec<String> =
        sample.lines().map(|line| format!("{}{long}\n", line.strip_suffix('"').unwrap())).collect();
    for pair in lines.chunks(2) {
        let halves = pair.iter().map(|line| line.split_at(PART_BYTES));
        let wrapped: Vec<_> = halves.zip(["stdout", "stderr"]).collect();
        log.extend(wrapped.iter().map(|((first, _), stream)| docker(stream, first)));
        log.extend(wrapped.iter().map(|((_, rest), stream)| docker(stream, rest)));
    }
    let path = file(&folder, "docker.log", log.as_bytes());
    let mut rows = Rows::open(&path, &Mapping::parse("m", &ANY_STREAM).unwrap(), import()).unwrap();
    let found: Vec<_> = rows.by_ref().map(|row| row.unwrap().record).collect();
    assert_eq!((found, rows.remarks()), (expected, 1));

    let cut = docker("stdout", &lines[0][..PART_BYTES]);
    let fault = first(cut.as_bytes(), &ANY_STREAM).unwrap_err();
    assert!(fault.to_string().contains("join it with the next file"), "{fault}");
}

/// Otherwise every import of every pod's log would report bad rows.
#[test]
fn startup_messages_of_the_nginx_image_are_skipped() {
    let folder = tempfile::tempdir().unwrap();
    let line = |text: &str| format!("2026-12-20T10:00:00.000000001Z stdout F {text}\n");
    let log = [
        "/docker-entrypoint.sh: /docker-entrypoint.d/ is not empty, will attempt to perform configuration",
        "10-listen-on-ipv6-by-default.sh: info: Enabled listen on IPv6 in /etc/nginx/conf.d/default.conf",
        "/docker-entrypoint.sh: Configuration complete; ready for start up",
        r#"10.0.0.1 - - [20/Dec/2026:10:00:10 +0000] "GET /a HTTP/1.1" 200 5 "-" "c" "-""#,
    ];
    let path = file(&folder, "pod.log", log.map(line).concat().as_bytes());
    let mut rows = Rows::open(&path, &Mapping::parse("m", NGINX).unwrap(), import()).unwrap();
    assert_eq!(rows.by_ref().filter(Result::is_ok).count(), 1);
    assert_eq!((rows.rows(), rows.skipped()), (1, 3));
    // A server that logs its accesses to stderr, and one that has had no requests.
    let lacks_rows = |text: &str| {
        let stderr = line(text).replace("stdout", "stderr");
        let path = file(
            &folder,
            "other.log",
            [log[..3].iter().copied().map(line).collect(), stderr].concat().as_bytes(),
        );
        let mut rows = Rows::open(&path, &Mapping::parse("m", NGINX).unwrap(), import()).unwrap();
        (rows.by_ref().count(), rows.lacks_rows())
    };
    assert_eq!(lacks_rows(log[3]), (0, true));
    assert_eq!(lacks_rows("2026/12/20 10:00:00 [notice] 1#1: start worker processes"), (0, false));
}

/// A row must not be joined to a program's last message and then silently skipped.
#[test]
fn rows_on_container_stderr_are_read_or_reported() {
    let count = |log: &[u8], mapping: &str| {
        let found = read_as("log", log, mapping);
        (found.iter().filter(|row| row.is_ok()).count(), found.iter().filter(|row| row.is_err()).count())
    };
    for stream in ["stdout", "stderr"] {
        // Neither the program's last message nor the last row has a line ending.
        let ended = docker("stderr", "panic: half")
            + &docker(stream, &format!("{ACCESS}\n"))
            + &docker(stream, ACCESS);
        assert_eq!(count(ended.as_bytes(), &ANY_STREAM), (2, 0), "{stream}");
        let mut foreign =
            format!("2026-12-16T01:30:00.1Z {stream} F {}", ACCESS.replace("curl", "")).into_bytes();
        foreign.truncate(foreign.len() - 1);
        foreign.extend_from_slice(b"\xcb\xd1\xb9\xb7\"\n");
        // The invalid bytes are in an unmapped part of the line.
        assert_eq!(count(&foreign, &ANY_STREAM), (1, 0), "{stream}");
        let object = format!("  {}\n", xroad_line("Client", "RestTest", ""));
        assert_eq!(count(docker(stream, &object).as_bytes(), XROAD), (1, 0), "{stream}");
    }
}

#[test]
fn container_logs_are_read_as_json_and_as_json_lines() {
    let folder = tempfile::tempdir().unwrap();
    let object = xroad_line("Client", "RestTest", "") + "\n";
    let (begins, ends) = object.split_at(100);
    let kubernetes = |tag: &str, text: &str| format!("2026-12-16T01:30:00.1Z stdout {tag} {text}");
    let in_kubernetes = kubernetes("F", &object) + &kubernetes("P", begins) + "\n" + &kubernetes("F", ends);
    let any_layout = XROAD.replace("json-lines", "json");
    assert_ne!(any_layout, XROAD);
    for log in [in_kubernetes, docker("stderr", "ready\n") + &docker("stdout", &object).repeat(2)] {
        for content in [log.as_bytes(), &gzip(log.as_bytes())] {
            let path = file(&folder, "log", content);
            let [lines, any_layout] = [XROAD, &any_layout]
                .map(|mapping| read(&path, mapping).into_iter().map(Result::unwrap).collect::<Vec<_>>());
            assert_eq!((lines.len(), &lines), (2, &any_layout));
        }
    }
}

/// On stderr, the tail must not be skipped as other program output.
#[test]
fn the_tail_of_a_row_at_the_start_of_a_container_log_is_reported() {
    let object = xroad_line("Client", "RestTest", r#","more":{"a":[1]}"#);
    let notices = [
        "2026/12/16 09:29:59 [notice] 1#1: start worker processes",
        r#"2026/12/16 09:29:59 [error] 7#7: *1 open() failed, request: "GET /a HTTP/1.1", host: "a""#,
        "I1216 09:29:59 7 server.go:17] listening with options{port:80}",
    ];
    // A pattern that accepts any ending.
    let open = ANY_STREAM.replace(r#"(?<status>\d{3})\x20(?<bytes>\d+|-)(?:\x20"(?:[^"\\]|\\.)*")*"#, ".*");
    let open = open
        .replace("field = \"status\"", "field = \"user\"")
        .replace("field = \"bytes\"", "field = \"user\"");
    assert_ne!(open, *ANY_STREAM);
    for (row, mapping) in [(ACCESS, ANY_STREAM.as_str()), (&object, XROAD)] {
        for stream in ["stderr", "stdout"] {
            for at in [row.len() / 4, row.len() / 2, row.len() - 9, row.len() - 1] {
                let log = docker(stream, &format!("{}\n", &row[at..])) + &docker(stream, &format!("{row}\n"));
                let rows = read_as("log", log.as_bytes(), mapping);
                let Err(IntakeError::Row(error)) = &rows[0] else { panic!("{stream} {at}: {rows:?}") };
                assert_eq!((error.at.line, &error.fault), (1, &RowFault::MayBeTail), "{stream} {at}");
                assert!(rows.len() == 2 && rows[1].is_ok(), "{rows:?}");
            }
        }
        for notice in notices {
            let log = docker("stderr", &format!("{notice}\n")) + &docker("stderr", &format!("{row}\n"));
            assert_eq!(read_as("log", log.as_bytes(), mapping).len(), 1, "{notice}");
        }
    }
    let log = docker("stderr", &format!("{}\n", notices[0]));
    assert_eq!(read_as("log", log.as_bytes(), &open).len(), 0);
}

/// Truncating a live log puts NUL bytes before the next row. They must not join the caller's address.
#[test]
fn nul_bytes_before_a_row_are_stripped() {
    let plain = first(ACCESS.as_bytes(), &ANY_STREAM).unwrap();
    let emptied = first(format!("{}{ACCESS}", "\0".repeat(50)).as_bytes(), &ANY_STREAM).unwrap();
    assert_eq!(plain.record, emptied.record);
}

/// A power failure can replace the boundary of two rows with NUL bytes. They must not become one access.
#[test]
fn nul_bytes_within_a_row_are_reported() {
    let cut = &ACCESS[..ACCESS.len() - 10];
    for before in ["", "2026-07-14T05:50:05.1Z stdout F ", "2026-07-14T05:50:05.1Z stderr F "] {
        let log =
            format!("{before}{ACCESS}\n{before}{cut}{}{before}{ACCESS}\n{before}{ACCESS}\n", "\0".repeat(7));
        let rows = read_as("log", log.as_bytes(), &ANY_STREAM);
        let fault = rows[1].as_ref().unwrap_err().to_string();
        assert!(fault.contains("line 2: contains NUL bytes"), "{fault}");
        assert!(rows.len() == 3 && rows[0].is_ok() && rows[2].is_ok(), "{rows:?}");
    }
}

/// Objects with the same fields as Docker's may be rows themselves.
#[test]
fn rows_with_the_same_fields_as_docker_lines_are_not_unwrapped() {
    let mapping = XROAD.replace(r#"field = "messageId""#, r#"field = "log""#);
    assert_ne!(mapping, XROAD);
    let exchange = |content: &str, mapping: &str| {
        let row = first(content.as_bytes(), mapping).unwrap();
        let Some(Body::AccessExecuted(access)) = row.record.body else { panic!("{row:?}") };
        access.exchange
    };
    let note = "x".repeat(PART_BYTES);
    let inner = xroad_line("Client", "RestTest", &format!(r#","log":"inner","note":"{note}""#));
    let (begins, ends) = inner.split_at(PART_BYTES);
    let wrapped = docker("stdout", begins) + &docker("stdout", &format!("{ends}\n"));
    assert_eq!(exchange(&wrapped, &mapping), "inner");
    assert_eq!(exchange(&wrapped, XROAD), "54ae525b");
    // The row has only these three fields, and its `log` need not end with a newline.
    let own = r#"
name = "own"
format = "json-lines"
kind = "access_executed"
[record]
occurred_at = { field = "time" }
actor.system = { constant = "system:portal" }
[body]
provider = { constant = "org:a" }
consumer = { constant = "org:b" }
data_set = { constant = "dataset:c" }
side = { constant = "provider" }
exchange = { field = "log" }
"#;
    for stream in ["stdout", "stderr"] {
        assert_eq!(exchange(&docker(stream, "own-1"), own), "own-1");
    }
    // A row with a further field shows that the others are not Docker's either.
    let other = own.replace(r#"exchange = { field = "log" }"#, "");
    let log = docker("stderr", "read").replace("}", r#","user":"bob"}"#) + &docker("stderr", "read\n");
    assert_eq!(read_as("log", log.as_bytes(), &other).len(), 2);
}

#[test]
fn the_parts_of_a_row_are_joined_across_a_line_on_stderr() {
    let row = xroad_line("Client", "RestTest", "");
    let (start, end) = row.split_at(100);
    let log = [
        ("stdout F", &*row),
        ("stdout P", start),
        ("stderr F", "slow"),
        ("stdout F", end),
        ("stdout F", &row),
    ]
    .map(|(marks, text)| format!("2026-06-16T01:30:00.1Z {marks} {text}\n"))
    .concat();
    let rows: Vec<_> = read_as("log", log.as_bytes(), XROAD).into_iter().map(Result::unwrap).collect();
    assert_eq!(rows.iter().map(|row| row.at.line).collect::<Vec<_>>(), [1, 2, 5]);
    assert_eq!(rows[1].record.body, rows[0].record.body);
}

#[test]
fn the_parts_in_a_real_container_log_are_joined() {
    let Some(path) = public_data("field/23-container.log") else { return };
    let mapping = fs::read_to_string(public_data("field/access.toml").unwrap()).unwrap();
    let rows: Vec<_> = read(&path, &mapping.replace(r#"unit = "ms""#, r#"unit = "ms", unlikely = true"#))
        .into_iter()
        .map(|row| row.unwrap().at.line)
        .collect();
    assert_eq!(rows, [1, 2, 5]);
}

/// Otherwise all lines would be read without unwrapping, and give records without a caller.
#[test]
fn a_docker_log_is_detected_despite_a_damaged_first_line() {
    let row = xroad_line("Client", "RestTest", "");
    let whole = docker("stdout", &format!("{row}\n"));
    for damaged in [whole.replace("\n", &format!("\0\0{whole}")), format!("{}{whole}", &whole[..40])] {
        let log = format!("{damaged}{whole}{whole}");
        let rows = read_as("log", log.as_bytes(), XROAD);
        assert!(rows.len() == 3 && rows[0].is_err() && rows[1].is_ok() && rows[2].is_ok(), "{rows:?}");
    }
}

/// If a program crashes within a line, the next row continues it. That would give an access from `1.1.1.1` by
/// a user named `5.5.5.5 - -`.
#[test]
fn a_partial_nginx_line_joined_to_the_next_is_rejected() {
    let rest = r#" [20/Dec/2026:10:00:01 +0000] "GET /a HTTP/1.1" 200 5 "-" "x""#;
    for line in
        ["1.1.1.1 - 5.5.5.5 - -", "1.1.1.1 - li5.5.5.5 - -", "1.1.1.5.5.5.5 - -", "1.1.1.1 5.5.5.5 - ann"]
    {
        let found = first(format!("{line}{rest}").as_bytes(), &ANY_STREAM);
        assert!(matches!(found, Err(RowFault::NoMatch | RowFault::Joined)), "{line}");
    }
    for line in ["1.1.1.1 - ann lee", "::ffff:1.2.3.4 - -", "2001:db8::1 - o'neil", "unix: - -x y-"] {
        first(format!("{line}{rest}").as_bytes(), &ANY_STREAM).expect(line);
    }
}

/// A row that a power failure cut off must not be read as a complete one with half a name.
#[test]
fn nul_bytes_that_end_a_csv_row_are_reported_unless_other_cells_are_padded() {
    for (row, is_read) in
        [("a,0,yes,zh\0\0\0", false), ("a\0\0,0,yes,zh\0\0", true), ("a\0\0,0,yes,zh", true)]
    {
        let log = format!("id,day,ok,note\n{row}\nb,0,yes,\n");
        let rows = read_as("log", log.as_bytes(), CSV);
        assert!(rows.len() == 2 && rows[0].is_ok() == is_read && rows[1].is_ok(), "{row:?}: {rows:?}");
    }
}

/// An error message that quotes a caller's text, with its newline, must not become another user's access. If
/// the rows are on stderr, a malformed one there must be reported.
#[test]
fn container_rows_are_read_only_from_the_configured_stream() {
    let folder = tempfile::tempdir().unwrap();
    let forged = docker("stdout", &format!("{ACCESS}\n"))
        + &docker("stderr", "no such deed: x\n")
        + &docker("stderr", &format!("{}\n", ACCESS.replace("- -", "- victim")));
    let path = file(&folder, "log", forged.as_bytes());
    let mut rows = Rows::open(&path, &Mapping::parse("m", NGINX).unwrap(), import()).unwrap();
    assert_eq!((rows.by_ref().map(Result::unwrap).count(), rows.skipped()), (1, 2));
    let elsewhere = Mapping::parse("m", &NGINX.replace("\"stdout\"", "\"stderr\"")).unwrap();
    let mut rows = Rows::open(&path, &elsewhere, import()).unwrap();
    let found: Vec<bool> = rows.by_ref().map(|row| row.is_ok()).collect();
    assert_eq!((found, rows.skipped()), (vec![false, true], 1));
}

/// containerd marks the last line of a program that crashed within it as continued.
#[test]
fn a_whole_object_needs_no_line_end() {
    let object = xroad_line("Client", "RestTest", "");
    let log = format!("2026-12-16T01:30:00.1Z stdout P {object}\n");
    first(log.as_bytes(), XROAD).unwrap();
}
