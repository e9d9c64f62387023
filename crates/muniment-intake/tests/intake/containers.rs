//! Logs as container runtimes write them: joined, and read as the container wrote them.

use std::fs;
use std::path::Path;
use std::sync::LazyLock;

use muniment_core::v1::record::Body;
use muniment_intake::{IntakeError, Mapping, RowFault, Rows};

use crate::inputs::public_data;
use crate::rows::{CSV, NGINX, XROAD, file, first, gzip, import, read, xroad_line};

/// nginx's log wherever a container writes it.
static ANYWHERE: LazyLock<String> = LazyLock::new(|| {
    let mapping = NGINX.replace("\nstream = \"stdout\"\n", "\n");
    assert_ne!(mapping, NGINX);
    mapping
});

/// A row of nginx's.
const ACCESS: &str = r#"10.5.1.1 - - [16/Dec/2026:09:30:00 +0800] "GET /deeds HTTP/1.1" 200 17 "-" "curl""#;

/// Where the log was rotated within a row, the rest of it never came into the file.
#[test]
fn a_container_s_row_without_its_last_part_is_no_record() {
    let folder = tempfile::tempdir().unwrap();
    let row = r#"10.5.1.1 - - [16/Dec/2026:09:30:00 +0800] "GET /deeds HTTP/1.1" 200 17"#;
    for stream in ["stdout", "stderr"] {
        let part = format!("2026-12-16T01:30:00.1Z {stream} P {row}\n");
        let fault = first(&folder, part.as_bytes(), &ANYWHERE).unwrap_err();
        assert!(fault.to_string().contains("join it with the next file"), "{fault}");
        let whole = format!("{part}2026-12-16T01:30:00.1Z {stream} F 0\n");
        first(&folder, whole.as_bytes(), &ANYWHERE).unwrap();
    }
}

/// Bytes of the parts in which Docker writes long lines.
const PART_BYTES: usize = 16 * 1024;

/// A line as Docker writes it, or a part of one.
fn docker(stream: &str, text: &str) -> String {
    let text = text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n");
    format!("{{\"log\":\"{text}\",\"stream\":\"{stream}\",\"time\":\"2026-12-16T01:30:00.1Z\"}}\n")
}

/// No line of nginx's log in a container was understood.
#[test]
fn lines_that_docker_wrapped_are_read_as_the_container_wrote_them() {
    let folder = tempfile::tempdir().unwrap();
    let samples = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/samples/nginx.log");
    let sample = fs::read_to_string(&samples).unwrap();
    let expected: Vec<_> = read(&samples, &ANYWHERE).into_iter().map(|row| row.unwrap().record).collect();
    // Every second line on stderr, and each in parts, as Docker does with long ones. Both streams go on at the same time.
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
    let mut rows = Rows::open(&path, &Mapping::parse("m", &ANYWHERE).unwrap(), import()).unwrap();
    let found: Vec<_> = rows.by_ref().map(|row| row.unwrap().record).collect();
    assert_eq!((found, rows.remarks()), (expected, 1));

    let cut = docker("stdout", &lines[0][..PART_BYTES]);
    let fault = first(&folder, cut.as_bytes(), &ANYWHERE).unwrap_err();
    assert!(fault.to_string().contains("join it with the next file"), "{fault}");
}

/// They were bad rows at each import, of every pod.
#[test]
fn what_the_official_image_of_nginx_says_at_its_start_is_no_row() {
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
    assert_eq!((rows.rows(), rows.passed_over()), (1, 3));
    // A server that writes its accesses to stderr, and one that nobody has asked anything.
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

/// Rows were glued to what a program said when it ended, and passed over as unreadable, without a word.
#[test]
fn rows_on_a_container_s_stderr_are_read_or_named() {
    let folder = tempfile::tempdir().unwrap();
    let count = |log: &[u8], mapping: &str| {
        let found = read(&file(&folder, "log", log), mapping);
        (found.iter().filter(|row| row.is_ok()).count(), found.iter().filter(|row| row.is_err()).count())
    };
    for stream in ["stdout", "stderr"] {
        // The program's last words have no line end, nor has the last row.
        let ended = docker("stderr", "panic: half")
            + &docker(stream, &format!("{ACCESS}\n"))
            + &docker(stream, ACCESS);
        assert_eq!(count(ended.as_bytes(), &ANYWHERE), (2, 0), "{stream}");
        let mut foreign =
            format!("2026-12-16T01:30:00.1Z {stream} F {}", ACCESS.replace("curl", "")).into_bytes();
        foreign.truncate(foreign.len() - 1);
        foreign.extend_from_slice(b"\xcb\xd1\xb9\xb7\"\n");
        // In a part of the line that nobody maps.
        assert_eq!(count(&foreign, &ANYWHERE), (1, 0), "{stream}");
        let object = format!("  {}\n", xroad_line("Client", "RestTest", ""));
        assert_eq!(count(docker(stream, &object).as_bytes(), XROAD), (1, 0), "{stream}");
    }
}

/// Each line was named as an object without the mapping's fields.
#[test]
fn a_container_s_objects_are_read_whether_the_mapping_expects_them_on_lines_or_anyhow() {
    let folder = tempfile::tempdir().unwrap();
    let object = xroad_line("Client", "RestTest", "") + "\n";
    let (begins, ends) = object.split_at(100);
    let kubernetes = |tag: &str, text: &str| format!("2026-12-16T01:30:00.1Z stdout {tag} {text}");
    let in_kubernetes = kubernetes("F", &object) + &kubernetes("P", begins) + "\n" + &kubernetes("F", ends);
    let anyhow = XROAD.replace("json-lines", "json");
    assert_ne!(anyhow, XROAD);
    for log in [in_kubernetes, docker("stderr", "ready\n") + &docker("stdout", &object).repeat(2)] {
        for content in [log.as_bytes(), &gzip(log.as_bytes())] {
            let path = file(&folder, "log", content);
            let [lines, anyhow] = [XROAD, &anyhow]
                .map(|mapping| read(&path, mapping).into_iter().map(Result::unwrap).collect::<Vec<_>>());
            assert_eq!((lines.len(), &lines), (2, &anyhow));
        }
    }
}

/// On stderr it passed for something that a program says besides.
#[test]
fn the_end_of_a_row_at_the_beginning_of_a_container_s_log_is_named() {
    let folder = tempfile::tempdir().unwrap();
    let object = xroad_line("Client", "RestTest", r#","more":{"a":[1]}"#);
    let notices = [
        "2026/12/16 09:29:59 [notice] 1#1: start worker processes",
        r#"2026/12/16 09:29:59 [error] 7#7: *1 open() failed, request: "GET /a HTTP/1.1", host: "a""#,
        "I1216 09:29:59 7 server.go:17] listening with options{port:80}",
    ];
    // Whatever follows the address may be a row's.
    let open = ANYWHERE.replace(r#"(?<status>\d{3})\x20(?<bytes>\d+|-)(?:\x20"(?:[^"\\]|\\.)*")*"#, ".*");
    let open = open
        .replace("field = \"status\"", "field = \"user\"")
        .replace("field = \"bytes\"", "field = \"user\"");
    assert_ne!(open, *ANYWHERE);
    for (row, mapping) in [(ACCESS, ANYWHERE.as_str()), (&object, XROAD)] {
        for stream in ["stderr", "stdout"] {
            for at in [row.len() / 4, row.len() / 2, row.len() - 9, row.len() - 1] {
                let log = docker(stream, &format!("{}\n", &row[at..])) + &docker(stream, &format!("{row}\n"));
                let rows = read(&file(&folder, "log", log.as_bytes()), mapping);
                let Err(IntakeError::Row(error)) = &rows[0] else { panic!("{stream} {at}: {rows:?}") };
                assert_eq!((error.at.line, &error.fault), (1, &RowFault::Rest), "{stream} {at}");
                assert!(rows.len() == 2 && rows[1].is_ok(), "{rows:?}");
            }
        }
        for notice in notices {
            let log = docker("stderr", &format!("{notice}\n")) + &docker("stderr", &format!("{row}\n"));
            assert_eq!(read(&file(&folder, "log", log.as_bytes()), mapping).len(), 1, "{notice}");
        }
    }
    let log = docker("stderr", &format!("{}\n", notices[0]));
    assert_eq!(read(&file(&folder, "log", log.as_bytes()), &open).len(), 0);
}

/// Where a log is emptied while a program writes it, zeros stand before the next row: they became part of who had asked.
#[test]
fn zeros_before_a_row_are_none_of_it() {
    let folder = tempfile::tempdir().unwrap();
    let plain = first(&folder, ACCESS.as_bytes(), &ANYWHERE).unwrap();
    let emptied = first(&folder, format!("{}{ACCESS}", "\0".repeat(50)).as_bytes(), &ANYWHERE).unwrap();
    assert_eq!(plain.record, emptied.record);
}

/// After a power cut zeros stand in place of a row's end and the next one's beginning: two accesses were written as one.
#[test]
fn zeros_within_a_row_are_told_because_another_one_may_stand_behind_them() {
    let folder = tempfile::tempdir().unwrap();
    let cut = &ACCESS[..ACCESS.len() - 10];
    for before in ["", "2026-07-14T05:50:05.1Z stdout F ", "2026-07-14T05:50:05.1Z stderr F "] {
        let log =
            format!("{before}{ACCESS}\n{before}{cut}{}{before}{ACCESS}\n{before}{ACCESS}\n", "\0".repeat(7));
        let rows = read(&file(&folder, "log", log.as_bytes()), &ANYWHERE);
        let fault = rows[1].as_ref().unwrap_err().to_string();
        assert!(fault.contains("line 2: contains NUL bytes"), "{fault}");
        assert!(rows.len() == 3 && rows[0].is_ok() && rows[2].is_ok(), "{rows:?}");
    }
}

/// Objects with the same fields as Docker's may be rows themselves.
#[test]
fn rows_with_a_log_a_stream_and_a_time_of_their_own_are_no_container_s() {
    let folder = tempfile::tempdir().unwrap();
    let mapping = XROAD.replace(r#"field = "messageId""#, r#"field = "log""#);
    assert_ne!(mapping, XROAD);
    let exchange = |content: &str, mapping: &str| {
        let row = first(&folder, content.as_bytes(), mapping).unwrap();
        let Some(Body::AccessExecuted(access)) = row.record.body else { panic!("{row:?}") };
        access.exchange
    };
    let note = "x".repeat(PART_BYTES);
    let inner = xroad_line("Client", "RestTest", &format!(r#","log":"inner","note":"{note}""#));
    let (begins, ends) = inner.split_at(PART_BYTES);
    let wrapped = docker("stdout", begins) + &docker("stdout", &format!("{ends}\n"));
    assert_eq!(exchange(&wrapped, &mapping), "inner");
    assert_eq!(exchange(&wrapped, XROAD), "54ae525b");
    // All that the row says is in these three fields, and a `log` may well have no line end.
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
    // One that says more shows whose the others are.
    let other = own.replace(r#"exchange = { field = "log" }"#, "");
    let log = docker("stderr", "read").replace("}", r#","user":"bob"}"#) + &docker("stderr", "read\n");
    assert_eq!(read(&file(&folder, "log", log.as_bytes()), &other).len(), 2);
}

#[test]
fn the_parts_of_a_row_are_joined_across_a_line_on_stderr() {
    let folder = tempfile::tempdir().unwrap();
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
    let rows: Vec<_> =
        read(&file(&folder, "log", log.as_bytes()), XROAD).into_iter().map(Result::unwrap).collect();
    assert_eq!(rows.iter().map(|row| row.at.line).collect::<Vec<_>>(), [1, 2, 5]);
    assert_eq!(rows[1].record.body, rows[0].record.body);
}

#[test]
fn the_log_of_a_container_is_joined() {
    let Some(path) = public_data("field/23-container.log") else { return };
    let mapping = fs::read_to_string(public_data("field/access.toml").unwrap()).unwrap();
    let rows: Vec<_> = read(&path, &mapping.replace(r#"unit = "ms""#, r#"unit = "ms", unlikely = true"#))
        .into_iter()
        .map(|row| row.unwrap().at.line)
        .collect();
    assert_eq!(rows, [1, 2, 5]);
}

/// The first line was taken for a row of the log's own, and all others with it: records of accesses by nobody.
#[test]
fn a_damaged_first_line_of_docker_s_hides_no_container() {
    let folder = tempfile::tempdir().unwrap();
    let row = xroad_line("Client", "RestTest", "");
    let whole = docker("stdout", &format!("{row}\n"));
    for damaged in [whole.replace("\n", &format!("\0\0{whole}")), format!("{}{whole}", &whole[..40])] {
        let log = format!("{damaged}{whole}{whole}");
        let rows = read(&file(&folder, "log", log.as_bytes()), XROAD);
        assert!(rows.len() == 3 && rows[0].is_err() && rows[1].is_ok() && rows[2].is_ok(), "{rows:?}");
    }
}

/// Where a program died within a line, the next one follows on the same: an access of `1.1.1.1` by somebody called `5.5.5.5 - -`.
#[test]
fn half_a_line_of_nginx_and_the_next_one_are_no_access() {
    let folder = tempfile::tempdir().unwrap();
    let rest = r#" [20/Dec/2026:10:00:01 +0000] "GET /a HTTP/1.1" 200 5 "-" "x""#;
    for line in
        ["1.1.1.1 - 5.5.5.5 - -", "1.1.1.1 - li5.5.5.5 - -", "1.1.1.5.5.5.5 - -", "1.1.1.1 5.5.5.5 - ann"]
    {
        let found = first(&folder, format!("{line}{rest}").as_bytes(), &ANYWHERE);
        assert!(matches!(found, Err(RowFault::NoMatch | RowFault::Joined)), "{line}");
    }
    for line in ["1.1.1.1 - ann lee", "::ffff:1.2.3.4 - -", "2001:db8::1 - o'neil", "unix: - -x y-"] {
        first(&folder, format!("{line}{rest}").as_bytes(), &ANYWHERE).expect(line);
    }
}

/// Half a row that a power cut left in front of zeros was a whole one, by somebody with half a name.
#[test]
fn zeros_at_the_end_of_a_table_s_row_are_told_where_no_other_cell_has_any() {
    let folder = tempfile::tempdir().unwrap();
    for (row, is_read) in
        [("a,0,yes,zh\0\0\0", false), ("a\0\0,0,yes,zh\0\0", true), ("a\0\0,0,yes,zh", true)]
    {
        let log = format!("id,day,ok,note\n{row}\nb,0,yes,\n");
        let rows = read(&file(&folder, "log", log.as_bytes()), CSV);
        assert!(rows.len() == 2 && rows[0].is_ok() == is_read && rows[1].is_ok(), "{row:?}: {rows:?}");
    }
}

/// An error message that repeats what a caller sent, with its line end, was an access of somebody else. A caller whose row is not as others went unnoticed where the rows go to stderr.
#[test]
fn a_container_s_rows_are_where_the_mapping_says() {
    let folder = tempfile::tempdir().unwrap();
    let forged = docker("stdout", &format!("{ACCESS}\n"))
        + &docker("stderr", "no such deed: x\n")
        + &docker("stderr", &format!("{}\n", ACCESS.replace("- -", "- victim")));
    let path = file(&folder, "log", forged.as_bytes());
    let mut rows = Rows::open(&path, &Mapping::parse("m", NGINX).unwrap(), import()).unwrap();
    assert_eq!((rows.by_ref().map(Result::unwrap).count(), rows.passed_over()), (1, 2));
    let elsewhere = Mapping::parse("m", &NGINX.replace("\"stdout\"", "\"stderr\"")).unwrap();
    let mut rows = Rows::open(&path, &elsewhere, import()).unwrap();
    let found: Vec<bool> = rows.by_ref().map(|row| row.is_ok()).collect();
    assert_eq!((found, rows.passed_over()), (vec![false, true], 1));
}

/// containerd marks the last line of a program that died within it as one that goes on. No import took it.
#[test]
fn a_whole_object_needs_no_line_end() {
    let folder = tempfile::tempdir().unwrap();
    let object = xroad_line("Client", "RestTest", "");
    let log = format!("2026-12-16T01:30:00.1Z stdout P {object}\n");
    first(&folder, log.as_bytes(), XROAD).unwrap();
}
