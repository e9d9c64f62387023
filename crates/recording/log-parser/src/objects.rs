//! JSON objects however they are laid out: over several lines, one after another, or in a list.

use std::io::{self, BufRead, Cursor, Read};

use encoding_rs::Decoder;
use serde::de::IgnoredAny;

use crate::input::MARK;
use crate::lines::TEXT_BYTES_MAX;

/// An input to which bytes can be given back.
struct Again {
    first: Cursor<Vec<u8>>,
    input: Box<dyn BufRead + Send>,
}

impl Again {
    /// Gives back what was read last.
    fn give_back(&mut self, mut rest: Vec<u8>) {
        rest.extend_from_slice(self.first.fill_buf().unwrap_or_default());
        self.first = Cursor::new(rest);
    }
}

impl Read for Again {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.fill_buf()?.read(buffer)?;
        self.consume(read);
        Ok(read)
    }
}

impl BufRead for Again {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        match self.first.fill_buf()?.is_empty() {
            true => self.input.fill_buf(),
            false => self.first.fill_buf(),
        }
    }

    fn consume(&mut self, bytes: usize) {
        match self.first.fill_buf().is_ok_and(<[u8]>::is_empty) {
            true => self.input.consume(bytes),
            false => self.first.consume(bytes),
        }
    }
}

/// Objects one after another.
///
/// Where one is damaged, the next one has to be found. An object within it is none: whoever may put a list into an event's data would
/// write events. But no text in JSON has a line end, so that lines are the program's own, and of those that begin or end objects its events' stand
/// furthest to the left.
pub(crate) struct Objects {
    input: Again,
    /// Line ends up to now.
    pub(crate) line_ends: u64,
    /// Reads what is not UTF-8, and tells an object's signs from halves of other ones.
    decoder: Option<Decoder>,
    margin: Margin,
    /// Whether the text read last begins like an object, and may be a part of such a one.
    pub(crate) was_part: bool,
    /// Whether nothing was read yet.
    is_first: bool,
}

/// Tells events from objects within damaged ones, by where they stand.
struct Margin {
    /// Blanks before the lines that begin objects, at least.
    column: usize,
    /// The same in the list at hand, at most; none before its first one.
    list_column: Option<usize>,
    /// What stands in the line at hand, up to [`LINE_BYTES`].
    line: Vec<u8>,
    /// Whether what follows may belong to an object of which a part is lost: the first one of the file, too.
    is_rest: bool,
}

/// Bytes of a line by which it is told whether an object begins there, at most, and of what is longer than a text may be those at its end.
const LINE_BYTES: usize = 64;

impl Objects {
    /// The objects of an input, before which the file has so many lines; `column` is the smallest [`column`] of its lines.
    pub(crate) fn new(
        input: Box<dyn BufRead + Send>,
        line_ends: u64,
        decoder: Option<Decoder>,
        column: usize,
    ) -> Self {
        let input = Again { first: Cursor::default(), input };
        let margin = Margin { column, list_column: Some(column), line: Vec::new(), is_rest: true };
        Self { input, line_ends, decoder, margin, was_part: false, is_first: true }
    }

    /// Reads the next object into `text`. Answers how many line ends came before it; none after the last. Where something else stands, `text`
    /// is the rest of that line. It ends where an object is longer than `bytes_max` and a line begins an event within it. Of what is
    /// longer than [`TEXT_BYTES_MAX`] `text` has the beginning, and a line end.
    pub(crate) fn next(&mut self, text: &mut Vec<u8>, bytes_max: usize) -> io::Result<Option<u64>> {
        text.clear();
        let (mut begun, mut is_object, mut depth, mut quoted, mut escaped) =
            (None, false, 0_u32, false, false);
        loop {
            let chunk = match self.input.fill_buf() {
                Ok(chunk) => chunk,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                Err(error) => return Err(error),
            };
            let (mut used, mut is_whole, mut is_cut) = (0, false, chunk.is_empty());
            for byte in chunk {
                used += 1;
                let sign = self.decoder.as_mut().map_or(*byte, |decoder| sign(decoder, *byte));
                // Zeros stand in place of what was lost.
                if *byte != 0 {
                    self.margin.note(sign);
                }
                // The mark of UTF-8 stands where files were joined.
                let is_between = sign.is_ascii_whitespace() || b",[]\xef\xbb\xbf".contains(&sign);
                if begun.is_some() || !is_between {
                    begun.get_or_insert(self.line_ends);
                    if sign == b'{' && !is_object && text.iter().all(|byte| *byte == 0) {
                        // Zeros stand where a log was emptied while it was written. Two are enough to tell of them.
                        text.truncate(2);
                        is_object = self.margin.begins_event();
                    }
                    push(text, *byte);
                }
                self.line_ends += u64::from(sign == b'\n');
                match sign {
                    _ if escaped => escaped = false,
                    b'\\' if quoted => escaped = true,
                    b'"' => quoted = !quoted,
                    b'{' if !quoted => depth += 1,
                    b'}' if !quoted => depth = depth.saturating_sub(1),
                    _ => {}
                }
                is_whole = match is_object {
                    true => depth == 0 && matches!(sign, b'}' | b'\n'),
                    false => begun.is_some() && sign == b'\n',
                };
                is_cut = sign == b'{' && text.len() > bytes_max && self.margin.begins_next(text);
                if is_whole || is_cut {
                    break;
                }
            }
            self.input.consume(used);
            if is_whole && is_object {
                let is_sound = self.is_sound(without_zeros(text).trim_ascii());
                if !is_sound && self.go_on_behind_damage(text) {
                    return Ok(begun);
                }
                let rest = self.input.fill_buf()?;
                // A file may begin just where an object within another one does.
                let is_part = std::mem::take(&mut self.is_first) && closes_more(rest);
                is_object = is_sound && !is_part && !self.margin.goes_on(rest);
                is_whole = is_object;
            }
            if is_whole {
                let signs = without_zeros(text).trim_ascii();
                self.margin.is_rest = !is_object && !signs.is_empty();
                self.was_part = !is_object && signs.starts_with(b"{");
                self.is_first = false;
                if text.len() == TEXT_BYTES_MAX {
                    // Else it would seem to go on where the file ends.
                    text[TEXT_BYTES_MAX - 1] = b'\n';
                }
                return Ok(begun);
            }
            if is_cut {
                self.go_on_behind_damage(text);
                return Ok(begun);
            }
        }
    }

    /// Whether a text is one object, and not what is left of one or of several.
    fn is_sound(&self, text: &[u8]) -> bool {
        let is_one = |text: &[u8]| serde_json::from_slice::<IgnoredAny>(text).is_ok();
        match &self.decoder {
            None => is_one(text),
            Some(decoder) => is_one(decoder.encoding().decode_without_bom_handling(text).0.as_bytes()),
        }
    }

    /// Of an object that is not whole, or longer than it may be: what follows from where a line begins another one comes again, so that it
    /// costs no other object. Says whether there is one.
    fn go_on_behind_damage(&mut self, text: &mut Vec<u8>) -> bool {
        let line_ends = text.iter().enumerate().filter(|(_, byte)| **byte == b'\n');
        let begins = |end: &usize| {
            let line = without_zeros(&text[end + 1..]);
            let brace = line.iter().take(LINE_BYTES).position(|byte| *byte == b'{');
            brace.is_some_and(|brace| self.margin.is_event(&line[..=brace]))
        };
        let found = line_ends.map(|(end, _)| end).find(begins);
        if let Some(end) = found {
            let rest = text.split_off(end + 1);
            self.line_ends -= rest.iter().filter(|byte| **byte == b'\n').count() as u64;
            self.input.give_back(rest);
            self.margin.line.clear();
            (self.was_part, self.is_first) = (false, false);
            if let Some(decoder) = &mut self.decoder {
                *decoder = decoder.encoding().new_decoder_without_bom_handling();
            }
        }
        found.is_some()
    }
}

impl Margin {
    fn note(&mut self, sign: u8) {
        if sign == b'\n' {
            self.line.clear();
        } else if self.line.len() < LINE_BYTES {
            self.line.push(sign);
        }
        if sign == b'[' && blanks(&self.line, sign) == Some(0) {
            (self.list_column, self.is_rest) = (None, false);
        }
    }

    /// Whether what follows belongs to the object that seems to be over: between objects there are but commas and brackets, and the next one
    /// stands as far to the left.
    fn goes_on(&self, text: &[u8]) -> bool {
        let is_between = |sign: &u8| *sign == 0 || sign.is_ascii_whitespace() || b",[]".contains(sign);
        let Some(next) = text.iter().position(|sign| !is_between(sign)) else { return false };
        let line = text[..next].iter().rposition(|sign| *sign == b'\n').map(|end| &text[end + 1..=next]);
        match text[next] {
            b'}' | b':' => true,
            // Within an object a comma stands before each further field.
            b'"' => text[..next].contains(&b','),
            b'{' if !text[..next].contains(&b'[') => {
                line.is_some_and(|line| !self.is_event(without_zeros(line)))
            }
            _ => false,
        }
    }

    /// Whether the object that begins here is an event, and none within one that is damaged.
    fn begins_event(&mut self) -> bool {
        let column = blanks(&self.line, b'{');
        let is_event = column.map_or(!self.is_rest, |_| self.is_event(&self.line));
        if is_event {
            let own = column.unwrap_or(self.line.len().saturating_sub(1));
            let before = self.list_column.unwrap_or(own);
            self.list_column = Some(own.min(before).max(self.column));
            self.is_rest = false;
        }
        is_event
    }

    /// Whether an event begins here though the one before, which is too long, is not over. Without indentation nothing tells that from an object
    /// within it, until there is no more room.
    fn begins_next(&self, text: &[u8]) -> bool {
        let is_flat = || text.split(|byte| *byte == b'\n').nth(1).is_some_and(|line| line.starts_with(b"\""));
        self.is_event(&self.line) && (text.len() == TEXT_BYTES_MAX || !is_flat())
    }

    /// Whether a line that goes up to a brace begins an object which stands as far to the left as others do.
    fn is_event(&self, line: &[u8]) -> bool {
        blanks(line, b'{').is_some_and(|blanks| self.list_column.is_none_or(|column| blanks <= column))
    }
}

/// Adds a byte to a text that has room for it; else to its last ones, which may be the beginning of another object.
fn push(text: &mut Vec<u8>, byte: u8) {
    if text.len() == TEXT_BYTES_MAX {
        let tail = TEXT_BYTES_MAX - LINE_BYTES;
        text.copy_within(tail + 1.., tail);
        text.pop();
    }
    text.push(byte);
}

/// Blanks before a line's first sign, if the line goes up to this one, before which only a comma may stand.
fn blanks(line: &[u8], sign: u8) -> Option<usize> {
    let line = without_marks(line);
    let signs = line.trim_ascii_start();
    let own = signs.strip_prefix(b",").unwrap_or(signs).trim_ascii_start();
    (own == [sign]).then_some(line.len() - signs.len())
}

/// Whether the line at hand ends more objects than it begins.
fn closes_more(text: &[u8]) -> bool {
    let (mut depth, mut quoted, mut escaped) = (0_u32, false, false);
    for sign in text.iter().take_while(|sign| **sign != b'\n') {
        match sign {
            _ if escaped => escaped = false,
            b'\\' if quoted => escaped = true,
            b'"' => quoted = !quoted,
            b'{' if !quoted => depth += 1,
            b'}' if !quoted && depth == 0 => return true,
            b'}' if !quoted => depth -= 1,
            _ => {}
        }
    }
    false
}

/// A line without the marks of files that were joined.
fn without_marks(line: &[u8]) -> &[u8] {
    line.strip_prefix(MARK).map_or(line, without_marks)
}

fn without_zeros(text: &[u8]) -> &[u8] {
    &text[text.iter().take_while(|byte| **byte == 0).count()..]
}

/// Blanks before a line's first sign, if that begins or ends an object; a comma may stand before it.
pub(crate) fn column(line: &[u8]) -> Option<usize> {
    let line = without_marks(line);
    let signs = line.trim_ascii_start();
    let first = signs.strip_prefix(b",").unwrap_or(signs).trim_ascii_start().first();
    matches!(first, Some(b'{' | b'}')).then_some(line.len() - signs.len())
}

/// What a byte is in JSON: itself, or 0 where it is a part of another sign.
pub(crate) fn sign(decoder: &mut Decoder, byte: u8) -> u8 {
    let mut text = [0; 16];
    let (_, _, written, _) = decoder.decode_to_utf8(&[byte], &mut text, false);
    if byte.is_ascii() && text[..written].last() == Some(&byte) { byte } else { 0 }
}

#[cfg(test)]
mod tests {
    use std::io::BufReader;

    use super::*;

    fn objects(input: impl BufRead + Send + 'static, column: usize) -> Objects {
        Objects::new(Box::new(input), 0, None, column)
    }

    #[test]
    fn objects_are_found_in_any_layout_with_their_line() {
        let input =
            "[{\"a\": \"}\\\"{\"},\n \u{feff}{\"b\":\n {\"c\": 1}}]\noops\n{\"d\": 1}{\"e\": 2} {\"cut\"";
        let expected = [
            (0, "{\"a\": \"}\\\"{\"}"),
            (1, "{\"b\":\n {\"c\": 1}}"),
            (3, "oops\n"),
            (4, "{\"d\": 1}"),
            (4, "{\"e\": 2}"),
            (4, "{\"cut\""),
        ];
        for capacity in 1..9 {
            let mut objects = objects(BufReader::with_capacity(capacity, input.as_bytes()), 0);
            let mut text = Vec::new();
            for (line, object) in expected {
                let found = objects.next(&mut text, 99).unwrap();
                assert_eq!((found, str::from_utf8(&text)), (Some(line), Ok(object)), "capacity {capacity}");
            }
            assert_eq!(objects.next(&mut text, 99).unwrap(), None);
        }
    }

    #[test]
    fn of_many_zeros_before_an_object_two_are_left_to_tell_of_them() {
        let rows = "\0\0\0\0{\"a\": 1}\n\0{\"b\": 2}\0\0\n";
        let (mut objects, mut text) = (objects(BufReader::new(rows.as_bytes()), 0), Vec::new());
        for expected in ["\0\0{\"a\": 1}", "\0{\"b\": 2}", "\0\0\n"] {
            objects.next(&mut text, 99).unwrap().expect("one follows");
            assert_eq!(str::from_utf8(&text), Ok(expected));
        }
    }

    /// Those behind it seemed to be the rest of it, as long as the file might grow.
    #[test]
    fn an_object_that_is_far_too_long_costs_no_other_one() {
        for end in ["\"}", ""] {
            let long = io::repeat(b'x').take(TEXT_BYTES_MAX as u64 + 7);
            let (begin, rest) = (&b"{\"a\": \""[..], format!("{end}\n{{\"b\": 2}}\n"));
            let input = begin.chain(long).chain(Cursor::new(rest));
            let (mut objects, mut text) = (objects(BufReader::new(input), 0), Vec::new());
            objects.next(&mut text, 1_024).unwrap().expect("one follows");
            assert!(text.len() == TEXT_BYTES_MAX - usize::from(end.is_empty()) && text.ends_with(b"\n"));
            objects.next(&mut text, 1_024).unwrap().expect("one follows");
            assert_eq!((str::from_utf8(&text), objects.line_ends), (Ok("{\"b\": 2}"), 1));
        }
    }

    #[test]
    fn an_object_that_was_cut_off_costs_no_other_one() {
        let rows = "{\"a\": \"cut\n{\"b\": 1}\n{\"c\": [\n{\"d\": 2}\n{\"e\": 3";
        for bytes_max in [5, 20, 999] {
            let mut objects = objects(BufReader::with_capacity(7, rows.as_bytes()), 0);
            let (mut text, mut found) = (Vec::new(), Vec::new());
            while let Some(line) = objects.next(&mut text, bytes_max).unwrap() {
                found.push((line, String::from_utf8(text.clone()).unwrap()));
            }
            let expected = ["{\"a\": \"cut\n", "{\"b\": 1}", "{\"c\": [\n", "{\"d\": 2}", "{\"e\": 3"];
            let expected = (0..).zip(expected.map(str::to_owned)).collect::<Vec<_>>();
            assert_eq!(found, expected, "{bytes_max}");
        }
    }

    /// One cost all others behind it, because only a line without blanks began another one.
    #[test]
    fn an_object_that_was_cut_off_in_an_indented_list_costs_no_other_one() {
        let cut = r#"{ "a": [
      { "b": "cut"#;
        for (before, between, column) in [("[\n  ", "\n  ", 2), ("[", ",\n ", 1), ("[\n", "\n, ", 0)] {
            let rows = [before, cut, between, "{\"c\": 1}", between, "{\"d\": 1}\n]"].concat();
            for bytes_max in [5, 999] {
                let mut objects = objects(BufReader::with_capacity(7, Cursor::new(rows.clone())), column);
                let (mut text, mut found) = (Vec::new(), Vec::new());
                while objects.next(&mut text, bytes_max).unwrap().is_some() {
                    found.push(String::from_utf8(text.clone()).unwrap());
                }
                assert_eq!(found[1..], ["{\"c\": 1}", "{\"d\": 1}"], "{rows} {bytes_max}");
            }
        }
    }

    /// Whoever might put a list into an event's data wrote events, where the log was cut before it.
    #[test]
    fn what_may_be_a_part_of_an_object_whose_beginning_is_lost_is_none() {
        let within = r#"{"a": "}", "b": [{"c": 1}, {"d": 1}]}"#;
        for cut in 1..within.len() {
            let rows = [&within[cut..], "\n{\"e\": 1}\n"].concat();
            let (mut objects, mut text, mut found) = (objects(Cursor::new(rows), 0), Vec::new(), Vec::new());
            while objects.next(&mut text, 999).unwrap().is_some() {
                if text.starts_with(b"{") && !objects.was_part {
                    found.push(String::from_utf8(text.clone()).unwrap());
                }
            }
            assert_eq!(found, ["{\"e\": 1}"], "{}", &within[cut..]);
        }
        let indented = "  \"b\": [\n    {\"c\": 1},\n    {\"d\": 1}\n  ]\n}\n{\"e\": 1}\n";
        let (mut objects, mut text, mut parts) = (objects(Cursor::new(indented), 0), Vec::new(), 0);
        while objects.next(&mut text, 999).unwrap().is_some() {
            parts += u64::from(objects.was_part);
        }
        assert_eq!((parts, str::from_utf8(&text)), (2, Ok("")));
    }

    /// What was left of a damaged event ended before the event did, and objects within it became events.
    #[test]
    fn an_object_within_a_damaged_or_headless_one_is_none() {
        let event = |name: &str| {
            format!(
                "  {{\n    \"id\": \"{name}\",\n    \"data\": {{\n      \"list\": [\n        {{\"in\": 1}},\n        {{\"in\": 2}}\n      ]\n    }}\n  }}"
            )
        };
        let list = format!("[\n{},\n{},\n{}\n]\n", event("a"), event("b"), event("c"));
        let read = |log: &[u8]| {
            let (mut objects, mut text, mut found) =
                (objects(Cursor::new(log.to_vec()), 2), Vec::new(), Vec::new());
            while objects.next(&mut text, 99_999).unwrap().is_some() {
                if !objects.was_part
                    && let Ok(serde_json::Value::Object(event)) = serde_json::from_slice(&text)
                {
                    let name = if event.contains_key("in") {
                        Some("in")
                    } else {
                        event.get("id").and_then(|id| id.as_str())
                    };
                    found.extend(name.map(str::to_owned));
                }
            }
            found
        };
        assert_eq!(read(list.as_bytes()), ["a", "b", "c"]);
        let (begin, end) =
            (list.find("  {\n    \"id\": \"b\"").unwrap(), list.find("  {\n    \"id\": \"c\"").unwrap());
        for from in begin + 3..end - 12 {
            for to in (from + 1..end - 8).step_by(5) {
                let cut = [&list.as_bytes()[..from], &list.as_bytes()[to..]].concat();
                let zeros = [&list.as_bytes()[..from], &vec![0; to - from], &list.as_bytes()[to..]].concat();
                for log in [cut, zeros] {
                    let found = read(&log);
                    assert!(
                        !found.contains(&"in".to_owned()),
                        "{found:?} of {}",
                        String::from_utf8_lossy(&log)
                    );
                    assert!(
                        found.starts_with(&["a".to_owned()]) && found.ends_with(&["c".to_owned()]),
                        "{found:?}"
                    );
                }
            }
        }
        // Just before the list within an event the file would look like one of its own.
        for at in (1..end).filter(|at| list.as_bytes()[*at] != b'[') {
            let found = read(&list.as_bytes()[at..]);
            assert!(
                !found.contains(&"in".to_owned()) && found.ends_with(&["c".to_owned()]),
                "{found:?} of {}",
                &list[at..]
            );
        }
    }

    #[test]
    fn sound_objects_are_found_in_all_layouts_and_behind_each_other() {
        let event = |id: usize| serde_json::json!({"id": id, "text": "}\\\" {[", "data": {"list": [{"in": [1]}, {"in": []}]}});
        let events: Vec<serde_json::Value> = (0..3).map(event).collect();
        let [compact, pretty] = [serde_json::to_string, serde_json::to_string_pretty]
            .map(|write| events.iter().map(|event| write(event).unwrap()).collect::<Vec<String>>());
        let indented = |by: &str| {
            let lines = pretty.join(",\n").replace('\n', &format!("\n{by}"));
            format!("[\n{by}{lines}\n]\n")
        };
        let layouts = [
            compact.join("\n") + "\n",
            compact.join(""),
            format!("[{}]", compact.join(",")),
            format!("[{}]\n", compact.join(", \n ")),
            format!("[\n{}\n]\n", compact.join("\n, ")),
            format!("[ {} ]\r\n", compact.join(",\r\n  ")),
            pretty.join("\n") + "\n",
            format!("[{}]\n", pretty.join(", ")),
            indented(" "),
            indented("  "),
            indented("    "),
            indented("\t"),
        ];
        for first in &layouts {
            for second in &layouts {
                let log = format!("\u{feff}{first}\n\u{feff}{second}");
                let margin =
                    log.lines().filter_map(|line| column(line.as_bytes())).min().unwrap_or(usize::MAX);
                for capacity in [7, 9_999] {
                    let input = BufReader::with_capacity(capacity, Cursor::new(log.clone()));
                    let (mut objects, mut text, mut found) = (objects(input, margin), Vec::new(), Vec::new());
                    while objects.next(&mut text, 99_999).unwrap().is_some() {
                        assert!(!objects.was_part, "{log}");
                        let text = text.strip_prefix(MARK).unwrap_or(&text);
                        found.push(serde_json::from_slice::<serde_json::Value>(text).expect(&log));
                    }
                    assert_eq!(found, [&events[..], &events[..]].concat(), "{log}");
                }
            }
        }
    }

    #[test]
    fn a_row_that_was_cut_within_a_text_costs_no_other_one() {
        for text in ["plain", r#"a \"quoted\" word"#, "a }", "a {", r#"{\"json\": 1}"#] {
            let rows = [1, 2, 3].map(|id| format!("{{\"id\": {id}, \"text\": \"{text}\"}}\n"));
            let log = [&rows[0], "{\"id\": 9, \"text\": \"cu\n", &rows[1], &rows[2]].concat();
            let (mut objects, mut read, mut found) =
                (objects(Cursor::new(log.clone()), 0), Vec::new(), Vec::new());
            while objects.next(&mut read, 999).unwrap().is_some() {
                found.extend(
                    serde_json::from_slice::<serde_json::Value>(&read).ok().map(|row| row["id"].clone()),
                );
            }
            assert_eq!(found, [1, 2, 3], "{log}");
        }
    }
}
