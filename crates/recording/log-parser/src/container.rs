//! Parses the log lines of container runtimes: Kubernetes (`<time> <stdout|stderr> <P|F> <part of a line>`)
//! and Docker's `json-file` (`{"log":"<part of a line>","stream":"<stdout|stderr>","time":"<time>"}`).

use std::borrow::Cow;
use std::sync::LazyLock;

use memchr::memmem::Finder;
use serde::Deserialize;
use serde::de::IgnoredAny;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Stream {
    Stdout,
    Stderr,
}

/// One line of a container log: all or part of a line that the container wrote.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Part<'a> {
    pub(crate) stream: Stream,
    /// Whether the line continues in the next part of the same stream.
    pub(crate) continues: bool,
    /// The container's output.
    pub(crate) text: Cow<'a, [u8]>,
}

/// The share of a log's lines that a container runtime wrote.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Share {
    /// None, or so few that they may be text from callers that looks like a runtime's line.
    #[default]
    None,
    /// Some, for example because two logs were concatenated.
    Some,
    /// All except damaged lines.
    All,
}

/// Counts the lines of a log that look like a runtime's.
#[derive(Default)]
pub(crate) struct Count {
    wrapped: u64,
    others: u64,
}

impl Count {
    pub(crate) fn take(&mut self, line: &[u8], has_log_field: bool) {
        match unwrap_line(line, has_log_field) {
            Some(_) => self.wrapped += 1,
            None if line.trim_ascii().is_empty() => {}
            None => self.others += 1,
        }
    }

    /// The threshold for [`Share::All`] counts one extra ordinary line, so that a log of fewer than ten lines
    /// never reaches it: one caller may have sent all of those.
    pub(crate) const fn share(&self) -> Share {
        match (self.wrapped, self.others) {
            (0, _) => Share::None,
            (wrapped, others) if 9 * wrapped < others => Share::None,
            (wrapped, others) if wrapped > 9 * (others + 1) => Share::All,
            _ => Share::Some,
        }
    }
}

/// Removes a container runtime's wrapping from a line; `None` if it has none. If the log's own rows have a
/// `log` string (`has_log_field`), a line is Docker's only if that string starts a JSON object or continues.
pub(crate) fn unwrap_line(line: &[u8], has_log_field: bool) -> Option<Part<'_>> {
    let is_docker = |part: &Part<'_>| !has_log_field || part.continues || part.text.starts_with(b"{");
    kubernetes(line).or_else(|| docker(line).filter(is_docker))
}

/// Removes the prefix that a Kubernetes runtime adds to a line, or returns `None` if there is none.
pub(crate) fn kubernetes(line: &[u8]) -> Option<Part<'_>> {
    let mut words = line.splitn(4, |byte| *byte == b' ');
    let (time, stream, tag) = (words.next()?, words.next()?, words.next()?);

    let stream = match stream {
        b"stdout" => Stream::Stdout,
        b"stderr" => Stream::Stderr,
        _ => return None,
    };
    let continues = match tag.split(|byte| *byte == b':').next()? {
        b"P" => true,
        b"F" => false,
        _ => return None,
    };

    is_time(time).then_some(Part { stream, continues, text: words.next().unwrap_or_default().into() })
}

/// A line of Docker's `json-file` log. An object with other fields does not match.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct DockerLine<'a> {
    #[serde(borrow)]
    log: Cow<'a, str>,
    stream: Stream,
    time: &'a str,
    /// The container's labels, if Docker is configured to log them.
    #[serde(default, rename = "attrs")]
    _attrs: IgnoredAny,
}

/// Every line of Docker's has this, unless it is written with escapes.
static STREAM_KEY: LazyLock<Finder<'_>> = LazyLock::new(|| Finder::new(br#""stream""#));

/// The minimum size of the parts into which Docker splits a long line.
const DOCKER_PART_BYTES: usize = 16 * 1024;

/// Extracts a line from Docker's JSON object, or returns `None` if the line is not such an object.
pub(crate) fn docker(line: &[u8]) -> Option<Part<'_>> {
    // Return early, so that the parser does not build an error for every line of other logs.
    let may_name_stream = || STREAM_KEY.find(line).is_some() || memchr::memchr(b'\\', line).is_some();
    if !line.trim_ascii_start().starts_with(b"{") || !may_name_stream() {
        return None;
    }

    let DockerLine { log, stream, time, .. } = serde_json::from_slice(line).ok()?;
    let text = bytes(log);
    // Only the last part has the line ending. A short part without one is the last line of a program that
    // exited, and the next line belongs to another program.
    let continues = !text.ends_with(b"\n") && text.len() >= DOCKER_PART_BYTES;
    is_time(time.as_bytes()).then_some(Part { stream, continues, text })
}

pub(crate) fn bytes(text: Cow<'_, str>) -> Cow<'_, [u8]> {
    match text {
        Cow::Borrowed(text) => Cow::Borrowed(text.as_bytes()),
        Cow::Owned(text) => Cow::Owned(text.into_bytes()),
    }
}

fn is_time(text: &[u8]) -> bool {
    text.len() >= 20 && text[0].is_ascii_digit() && text[4] == b'-' && text[10] == b'T'
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(found: Option<Part<'_>>, stream: Stream, continues: bool, text: &str) {
        assert_eq!(found, Some(Part { stream, continues, text: text.as_bytes().into() }));
    }

    #[test]
    fn only_kubernetes_lines_are_unwrapped() {
        let line = b"2026-12-16T01:30:01.200000002Z stdout P {\"id\": 1";
        check(kubernetes(line), Stream::Stdout, true, "{\"id\": 1");
        check(kubernetes(b"2026-12-16T01:30:01.2+08:00 stderr F"), Stream::Stderr, false, "");
        for other in ["{\"a\": 1}", "2026-12-16 stdout F x", "2026-12-16T01:30:01.2Z GET F x", ""] {
            assert_eq!(kubernetes(other.as_bytes()), None, "{other}");
        }
    }

    #[test]
    fn only_docker_objects_are_unwrapped() {
        let line = |log: &str, more: &str| {
            format!(r#"{{"log":"{log}","stream":"stderr"{more},"time":"2026-12-16T01:30:01.2Z"}}"#)
        };
        check(docker(line("GET /a", "").as_bytes()), Stream::Stderr, false, "GET /a");
        let escaped = line("GET /a", "").replace("stream", r"\u0073tream");
        check(docker(escaped.as_bytes()), Stream::Stderr, false, "GET /a");
        let long = "a".repeat(DOCKER_PART_BYTES);
        check(docker(line(&long, "").as_bytes()), Stream::Stderr, true, &long);
        check(
            docker(line(&format!("{long}\\n"), "").as_bytes()),
            Stream::Stderr,
            false,
            &format!("{long}\n"),
        );
        let labelled = line(r#"\u003ca\u003e \"b\"\n"#, r#","attrs":{"tag":"web"}"#);
        check(docker(labelled.as_bytes()), Stream::Stderr, false, "<a> \"b\"\n");
        for other in [
            line("a", r#","id":1"#),
            line("a", "").replace("stderr", "audit"),
            line("a", "").replace("2026-12-16T01:30:01.2Z", "noon"),
            line("a", "").replace(r#""a""#, r#"{"level":"info"}"#),
            line("a", "").replace("}", ""),
        ] {
            assert_eq!(docker(other.as_bytes()), None, "{other}");
        }
    }
}
