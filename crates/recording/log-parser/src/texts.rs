//! Splits a file into row texts with their starting lines. The raw bytes are kept for rejects files.

use std::borrow::Cow;
use std::io::{self, BufRead};

use encoding_rs::{Decoder, Encoding, UTF_8};
use regex::bytes::Regex;

use crate::container::{Part, Share, Stream, bytes, docker, unwrap_line};
use crate::csv_parser::CsvParser;
use crate::envelope::Envelope;
use crate::error::{Position, RowFault};
use crate::input::{FileLayout, MARK};
use crate::lines::{Line, Lines, TEXT_BYTES_MAX, without_end};
use crate::mapping::{Format, Mapping};
use crate::objects::Objects;
use crate::quotes::QuoteState;

/// The most rows above a CSV header.
pub(crate) const TITLE_ROWS_MAX: usize = 20;

/// The parts read so far of a container's line.
#[derive(Default)]
struct PartialLine {
    /// The line number of the first part.
    line: u64,
    text: Vec<u8>,
    /// Whether a complete line came earlier in this stream.
    follows_whole: bool,
}

/// The state for unwrapping a container log.
struct Container {
    /// The unfinished lines of stdout and stderr.
    partial: [PartialLine; 2],
    /// Whether an unwrapped line followed, so that the unfinished lines will not continue.
    is_interrupted: bool,
    /// The share of the file's lines that the runtime wrote.
    share: Share,
    /// Whether the log's own rows are objects with a `log` string, like Docker's lines.
    has_log_field: bool,
    /// Whether the mapping reads only fields that Docker's lines have too, so that such a line may be a row.
    may_look_like_docker: bool,
    /// The row pattern and the encoding, for a text log.
    row: Option<(Regex, &'static Encoding)>,
}

impl Container {
    fn of(mapping: &Mapping, encoding: &'static Encoding, share: Share) -> Self {
        let is_docker_field = |field: &String| matches!(field.as_str(), "log" | "stream" | "time");
        let (may_look_like_docker, row) = match &mapping.format {
            Format::Text(row) => (false, Some((row.clone(), encoding))),
            Format::JsonLines | Format::Json => (mapping.fields().iter().all(is_docker_field), None),
            Format::Csv => (false, None),
        };
        let has_log_field = mapping.have_log();
        Self {
            partial: Default::default(),
            is_interrupted: false,
            share,
            has_log_field,
            may_look_like_docker,
            row,
        }
    }

    /// Whether a line is a valid row without being unwrapped.
    fn is_row(&self, line: &[u8]) -> bool {
        self.may_look_like_docker && docker(line).is_some()
            || self.row.as_ref().is_some_and(|(row, encoding)| row.is_match(&decode(encoding, line)))
    }

    /// Removes the runtime's wrapping from a line, or returns `None` if there is none.
    fn part<'a>(&self, line: &'a [u8]) -> Option<Part<'a>> {
        match self.share {
            Share::None => None,
            // The later parts of an object do not start with a brace.
            Share::Some => unwrap_line(
                line,
                self.has_log_field && self.partial.iter().all(|partial| partial.text.is_empty()),
            ),
            Share::All => unwrap_line(line, false),
        }
    }

    /// Moves a line whose last parts are missing into `text`, and returns its number.
    fn take_incomplete(&mut self, text: &mut Vec<u8>, origin: &mut LineOrigin) -> Option<(u64, End)> {
        for (partial, stream) in self.partial.iter_mut().zip([Stream::Stdout, Stream::Stderr]) {
            let parts = std::mem::take(&mut partial.text);
            if !parts.trim_ascii().is_empty() {
                *text = parts;
                *origin = LineOrigin { stream: Some(stream), is_incomplete: true, ..LineOrigin::default() };
                return Some((partial.line, End::File));
            }
        }
        text.clear();
        None
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum End {
    /// With a line ending.
    Line,
    /// At the end of the file, without a line ending.
    File,
    /// With an unclosed quote.
    Quote,
    /// After this many lines, with an overlong cell. Only the row's start is kept.
    TooLong(u64),
    /// At the end of the file, inside a quote.
    FileInQuote,
    /// Inside another row whose start is missing.
    Part,
}

impl End {
    fn of(text: &[u8]) -> Self {
        if without_end(text).len() < text.len() { Self::Line } else { Self::File }
    }
}

pub(crate) struct RowReader {
    layout: Layout,
    pub(crate) encoding: &'static Encoding,
    bytes_max: usize,
    /// The path of the list of rows in an envelope, and the envelope that is being read.
    rows: Option<String>,
    envelope: Envelope,
    /// Whether the mapping sets `quotes`, so that quotes alone decide where a cell ends.
    has_declared_quotes: bool,
    /// The current row as it is in the file.
    pub(crate) raw: Vec<u8>,
    /// The current row in UTF-8, if that differs from `raw`.
    decoded: Option<Vec<u8>>,
    /// Whether the row has bytes that are invalid in its encoding.
    pub(crate) is_garbled: bool,
    pub(crate) at: Position,
    /// Whether the file ends before the row does.
    pub(crate) is_open: bool,
    /// How a container wrote the row, if one did.
    pub(crate) origin: LineOrigin,
    /// The points since the previous row at which the log may have been rotated within a line.
    pub(crate) splits: Vec<SplitPoint>,
    /// The runs of NUL bytes so far, which a crash leaves in place of rows.
    pub(crate) holes: Holes,
}

/// Runs of NUL bytes at the start of rows.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Holes {
    pub(crate) count: u64,
    /// Whether a run precedes the current text on its line, so that the text's start may be lost.
    pub(crate) is_before: bool,
}

/// The number of bytes of the unfinished stdout and stderr lines before a possible rotation.
pub(crate) type SplitPoint = [usize; 2];

/// How a container wrote a row.
#[derive(Clone, Copy, Default)]
pub(crate) struct LineOrigin {
    /// The stream, if a container wrote the row. Lines on stderr may be other output and not rows.
    pub(crate) stream: Option<Stream>,
    /// The row was written in parts, and the last ones are not in the file.
    pub(crate) is_incomplete: bool,
    /// The line lacks the wrapping of the file's other lines, so part of it may be lost.
    pub(crate) is_unwrapped: bool,
    /// The line is valid both as a runtime's line and as a row, so a caller may have forged it.
    pub(crate) is_ambiguous: bool,
    /// The line is the first of its stream in this file, so its first parts may be in the previous file.
    pub(crate) is_first: bool,
}

/// The bytes of a long text that are decoded at once, and the buffer capacity kept between rows.
const PIECE_BYTES: usize = 64 * 1024;
/// The most lines of a CSV header that are read to detect the file's line ending.
const HEADER_LINES_MAX: usize = 64;

enum Layout {
    Lines { lines: Lines, container: Container },
    Table { lines: Lines, table: Box<CsvParser> },
    Objects(Box<Objects>),
}

impl RowReader {
    /// Creates a reader for an input in this encoding, which follows `lines_before` other lines of the file.
    /// In CSV, the first row is the header.
    pub(crate) fn new(
        input: Box<dyn BufRead + Send>,
        lines_before: u64,
        (encoding, file): (&'static Encoding, FileLayout),
        mapping: &Mapping,
    ) -> io::Result<Self> {
        let mut holes = Holes::default();
        let layout = match &mapping.format {
            Format::Json if file.container == Share::None => {
                let decoder = (encoding != UTF_8).then(|| encoding.new_decoder_without_bom_handling());
                Layout::Objects(Box::new(Objects::new(input, lines_before, decoder, file.object_column)))
            }
            Format::JsonLines | Format::Json | Format::Text(_) => {
                let container = Container::of(mapping, encoding, file.container);
                Layout::Lines { lines: Lines::new(input, lines_before, false), container }
            }
            Format::Csv => {
                let mut lines = Lines::new(input, lines_before, true);
                let mut read = Vec::new();
                let mut header = Vec::new();

                // The header is the first row that names a column. If none does, the first row is reported.
                for number in 0..=TITLE_ROWS_MAX {
                    let row = first_csv_row(&mut lines, &mut read, &mut holes)?;
                    let text = decode(encoding, &row[..row.len().min(mapping.row_bytes_max)]);
                    let is_header = CsvParser::names_any(&text, mapping.fields());
                    let is_last =
                        is_header || row.is_empty() || read.len() > mapping.row_bytes_max.max(PIECE_BYTES);
                    if number == 0 || is_header {
                        header = row;
                    }
                    if is_last {
                        break;
                    }
                }

                // A lone carriage return ends rows only if it ends the header. Otherwise it is cell text.
                let cr_ends_row = header.ends_with(b"\r");
                let table = Box::new(CsvParser::new(
                    &decode(encoding, &header[..header.len().min(mapping.row_bytes_max)]),
                    cr_ends_row,
                    mapping.quotes.unwrap_or_default(),
                ));

                lines.push_back(&read);
                (lines.cr_ends_line, lines.in_parts) = (cr_ends_row, mapping.quotes.is_some());
                Layout::Table { lines, table }
            }
        };

        Ok(Self {
            layout,
            encoding,
            bytes_max: mapping.row_bytes_max,
            rows: mapping.rows.clone(),
            envelope: Envelope::default(),
            has_declared_quotes: mapping.quotes.is_some(),
            raw: Vec::new(),
            decoded: None,
            is_garbled: false,
            at: Position::default(),
            is_open: false,
            origin: LineOrigin::default(),
            splits: Vec::new(),
            holes,
        })
    }

    /// Advances to the next row, or returns `None` after the last. Reading can continue after a fault.
    pub(crate) fn advance(&mut self) -> io::Result<Option<Result<(), RowFault>>> {
        self.raw.clear();
        // This buffer is swapped with the container's, so each would keep the longest row's capacity.
        self.raw.shrink_to(PIECE_BYTES);
        self.splits.clear();

        let Some((line, end)) = self.next_row()? else { return Ok(None) };
        let bytes_max = self.bytes_max;
        let events_before = if line == self.at.line { self.at.events_before + 1 } else { 0 };
        self.at = Position { line, events_before };
        self.is_open = matches!(end, End::File | End::FileInQuote);

        (self.decoded, self.is_garbled) = (None, false);
        let is_too_large = without_end(&self.raw).len() > bytes_max;
        // Do not decode an overlong row. It is never parsed, and may be three times as large in UTF-8.
        if !is_too_large {
            let (text, is_garbled) = self.encoding.decode_without_bom_handling(&self.raw);
            self.is_garbled = is_garbled;
            if let Cow::Owned(text) = text {
                self.decoded = Some(text.into_bytes());
            }
        }

        Ok(Some(match end {
            End::TooLong(lines) => Err(RowFault::LongRow { lines }),
            // The bytes beyond `TEXT_BYTES_MAX` were dropped.
            _ if self.raw.len() >= TEXT_BYTES_MAX => Err(RowFault::FarTooLarge),
            _ if is_too_large => Err(RowFault::TooLarge { bytes_max }),
            End::Line | End::File => Ok(()),
            End::Quote | End::FileInQuote => Err(RowFault::OpenQuote),
            End::Part => Err(RowFault::PartOfAnother),
        }))
    }

    /// Reads the next row into `raw`, from an envelope or from the file. Returns its line and how it ended.
    fn next_row(&mut self) -> io::Result<Option<(u64, End)>> {
        loop {
            if let Some(line) = self.envelope.next(&mut self.raw) {
                return Ok(Some((line, End::Line)));
            }

            let found = self.next_text()?;
            let (Some(path), Some((line, End::Line | End::File))) = (&self.rows, found) else {
                return Ok(found);
            };
            let Some(envelope) = Envelope::open(&mut self.raw, line, path, self.encoding) else {
                return Ok(found);
            };
            self.envelope = envelope;
        }
    }

    fn next_text(&mut self) -> io::Result<Option<(u64, End)>> {
        let raw = &mut self.raw;
        let holes = &mut self.holes;

        // The limit of a row does not apply to an envelope.
        let bytes_max = if self.rows.is_some() { TEXT_BYTES_MAX - 1 } else { self.bytes_max };
        match &mut self.layout {
            Layout::Lines { lines, container } => {
                next_line(lines, container, raw, holes, &mut self.origin, &mut self.splits)
            }
            Layout::Objects(objects) => loop {
                let found = objects.next(raw, bytes_max)?;
                take_marks_off(raw, holes);
                if found.is_none() || !raw.trim_ascii().is_empty() {
                    let end = if objects.was_part { End::Part } else { End::of(raw) };
                    break Ok(found.map(|before| (before + 1, end)));
                }
            },
            Layout::Table { lines, table } => {
                next_csv_row(lines, table, raw, holes, (self.encoding, self.has_declared_quotes, bytes_max))
            }
        }
    }

    /// The current row in UTF-8, without its line ending.
    pub(crate) fn text(&self) -> &[u8] {
        without_end(self.decoded.as_ref().unwrap_or(&self.raw))
    }

    /// The cells of the current row, for CSV.
    pub(crate) fn columns(&self) -> Option<impl ExactSizeIterator<Item = &[u8]>> {
        self.table().map(CsvParser::columns)
    }

    /// The parser, for CSV.
    pub(crate) fn table(&self) -> Option<&CsvParser> {
        match &self.layout {
            Layout::Table { table, .. } => Some(table),
            Layout::Lines { .. } | Layout::Objects(_) => None,
        }
    }
}

fn decode<'a>(encoding: &'static Encoding, text: &'a [u8]) -> Cow<'a, [u8]> {
    bytes(encoding.decode_without_bom_handling(text).0)
}

/// Decodes a long text to UTF-8 in pieces, because the whole result may be three times as large.
fn pieces(decoder: &mut Decoder, text: &[u8]) -> impl Iterator<Item = Vec<u8>> {
    text.chunks(PIECE_BYTES).map(|piece| {
        let mut decoded =
            String::with_capacity(decoder.max_utf8_buffer_length(piece.len()).unwrap_or_default());
        let (_, read, _) = decoder.decode_to_string(piece, &mut decoded, false);
        debug_assert_eq!(read, piece.len(), "there is room for all of it");
        decoded.into_bytes()
    })
}

/// Strips byte order marks and NUL bytes from the start of a row. Each of several concatenated files may
/// start with a mark. NUL bytes come from truncation during writing, a crash, or preallocation. They count as
/// a hole, except a single one, with which some programs end a text.
pub(crate) fn take_marks_off(text: &mut Vec<u8>, holes: &mut Holes) {
    let marks = text.chunks(MARK.len()).take_while(|chunk| *chunk == MARK).count();
    text.drain(..marks * MARK.len());

    let is_padding = |byte: &u8| *byte == 0 || byte.is_ascii_whitespace();
    let padding = text.iter().position(|byte| !is_padding(byte)).unwrap_or(text.len());
    holes.is_before = false;
    if let Some(last) = text[..padding].iter().rposition(|byte| *byte == 0) {
        holes.is_before = text[..last].contains(&0);
        holes.count += u64::from(holes.is_before);
        text.drain(..=last);
    }
}

/// Reads the next CSV row before the separator is known. It is empty at the end of the file. The lines to
/// read again are appended to `read`.
fn first_csv_row(lines: &mut Lines, read: &mut Vec<u8>, holes: &mut Holes) -> io::Result<Vec<u8>> {
    let mut row = Vec::new();
    while row.trim_ascii().is_empty() && lines.append(&mut row)? != Line::End {
        take_marks_off(&mut row, holes);
    }

    if read.is_empty() && row.starts_with(b"sep=") {
        // Skip Excel's separator hint. The header follows.
        row.clear();
        lines.append(&mut row)?;
    }

    // A quoted cell may span lines.
    for _ in 0..HEADER_LINES_MAX {
        let is_open = row.iter().filter(|byte| **byte == b'"').count() % 2 == 1;
        if !is_open || lines.append(&mut row)? == Line::End {
            break;
        }
    }

    read.extend(&row);
    Ok(row)
}

/// Reads the next line that is not blank, joining a container's parts. Returns its number and how it ended.
fn next_line(
    lines: &mut Lines,
    container: &mut Container,
    text: &mut Vec<u8>,
    holes: &mut Holes,
    origin: &mut LineOrigin,
    splits: &mut Vec<SplitPoint>,
) -> io::Result<Option<(u64, End)>> {
    if std::mem::take(&mut container.is_interrupted)
        && let Some(cut) = container.take_incomplete(text, origin)
    {
        // The other stream may have an incomplete line too.
        container.is_interrupted = true;
        return Ok(Some(cut));
    }

    while lines.append(text)? != Line::End {
        *origin = LineOrigin { is_unwrapped: container.share != Share::None, ..LineOrigin::default() };
        take_marks_off(text, holes);
        let mut line = lines.count;
        let end = End::of(text);

        let part = container.part(without_end(text));
        origin.is_ambiguous =
            part.is_some() && container.share == Share::Some && container.is_row(without_end(text));
        if let Some(part) = part.filter(|_| !origin.is_ambiguous) {
            let partial = &mut container.partial[part.stream as usize];
            if partial.text.is_empty() {
                partial.line = line;
            }

            let room = TEXT_BYTES_MAX.saturating_sub(partial.text.len());
            partial.text.extend_from_slice(&part.text[..part.text.len().min(room)]);
            let continues = part.continues;
            *origin = LineOrigin { stream: Some(part.stream), ..LineOrigin::default() };
            text.clear();
            if continues {
                splits.push(container.partial.each_ref().map(|partial| partial.text.len()));
                continue;
            }

            line = partial.line;
            origin.is_first = !std::mem::replace(&mut partial.follows_whole, true);
            std::mem::swap(text, &mut partial.text);
            take_marks_off(text, holes);
        } else if !text.trim_ascii().is_empty() {
            // A container's unfinished line cannot continue after an unwrapped one, so report it next.
            container.is_interrupted = true;
        }

        if !text.trim_ascii().is_empty() {
            return Ok(Some((line, end)));
        }
        text.clear();
    }

    // The log may end in the middle of a container's line.
    Ok(container.take_incomplete(text, origin))
}

/// Skips the rest of an overlong row, however many lines it spans, and keeps its start.
fn skip_row(
    lines: &mut Lines,
    table: &CsvParser,
    text: &mut Vec<u8>,
    encoding: &'static Encoding,
    mut is_part: bool,
) -> io::Result<()> {
    // A character may be split across two parts of a line.
    let mut at = QuoteState::default();
    let mut decoder = encoding.new_decoder_without_bom_handling();
    let beginning = text[..text.len().min(BEGINNING_BYTES)].to_vec();
    let mut next = std::mem::replace(text, beginning);
    let mut is_open = false;

    loop {
        for piece in pieces(&mut decoder, &next) {
            is_open = table.is_open_after(&mut at, &piece);
        }
        next.clear();
        if !is_open && !is_part {
            return Ok(());
        }
        match lines.append(&mut next)? {
            Line::End => return Ok(()),
            found => is_part = found == Line::Part,
        }
    }
}

/// The number of bytes kept of an overlong row, by which it is recognised.
const BEGINNING_BYTES: usize = 1024;
/// The most bytes to read of a row with an open quote. It is more than callers can send, because giving up
/// earlier would read their text as rows.
const CELL_BYTES_MAX: usize = 4 * 1024 * 1024;

/// Reads the next CSV row, and returns its first line's number and how it ended. An unclosed quote loses only
/// its own line. Another row's quote may seem to close it, but the text after that quote is invalid.
fn next_csv_row(
    lines: &mut Lines,
    table: &mut CsvParser,
    text: &mut Vec<u8>,
    holes: &mut Holes,
    (encoding, has_declared_quotes, bytes_max): (&'static Encoding, bool, usize),
) -> io::Result<Option<(u64, End)>> {
    let mut found = Line::Whole;
    while text.trim_ascii().is_empty() {
        text.clear();
        found = lines.append(text)?;
        if found == Line::End {
            return Ok(None);
        }
        take_marks_off(text, holes);
    }

    let line = lines.count;
    let first = text.len();
    table.begin();
    let mut taken = 0;
    loop {
        if found == Line::Part {
            skip_row(lines, table, text, encoding, true)?;
            return Ok(Some((line, End::TooLong(1 + lines.count - line))));
        }

        let end = End::of(text);
        let decoder = || encoding.new_decoder_without_bom_handling();
        let mut take = |line: &[u8]| match without_end(text).len() > bytes_max {
            true => pieces(&mut decoder(), line).any(|piece| table.skip(&piece)),
            false => table.feed(&decode(encoding, line)),
        };
        let is_whole = take(&text[taken..]) || end == End::File && take(b"\n");
        if is_whole && (taken == 0 || table.closes_quotes(pieces(&mut decoder(), text).flatten())) {
            return Ok(Some((line, end)));
        }

        taken = text.len();
        if !is_whole && taken > CELL_BYTES_MAX && has_declared_quotes {
            skip_row(lines, table, text, encoding, false)?;
            return Ok(Some((line, End::TooLong(1 + lines.count - line))));
        }

        let is_quote = is_whole || taken > CELL_BYTES_MAX;
        if !is_quote {
            found = lines.append(text)?;
        }
        if is_quote || found == Line::End {
            lines.push_back(&text[first..]);
            text.truncate(first);
            return Ok(Some((line, if is_quote { End::Quote } else { End::FileInQuote })));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Decoding a row of 16 MiB could take three times as much memory again.
    #[test]
    fn a_row_that_is_too_long_is_not_decoded() {
        let mapping = include_str!("../../../../mappings/nginx.toml");
        let mapping = Mapping::parse("m", &format!("row_bytes_max = 64\n{mapping}")).unwrap();
        let input = Box::new(io::Cursor::new(b"\xbc\xd7".repeat(40)));
        let mut texts =
            RowReader::new(input, 0, (encoding_rs::GBK, FileLayout::default()), &mapping).unwrap();
        assert_eq!(texts.advance().unwrap(), Some(Err(RowFault::TooLarge { bytes_max: 64 })));
        assert!(texts.decoded.is_none());
    }
}
