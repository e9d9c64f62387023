//! A file as the texts of its rows, with the line where each begins: they are kept for whoever wants to try a row again.

use std::borrow::Cow;
use std::io::{self, BufRead};

use encoding_rs::{Decoder, Encoding, UTF_8};
use regex::bytes::Regex;

use crate::container::{Part, Share, Stream, bytes, docker, unwrapped};
use crate::envelope::Envelope;
use crate::error::{Position, RowFault};
use crate::input::{FileLayout, MARK};
use crate::lines::{Line, Lines, TEXT_BYTES_MAX, without_end};
use crate::mapping::{Format, Mapping};
use crate::objects::Objects;
use crate::quotes::At;
use crate::table::Table;

/// The most rows above a table's header.
pub(crate) const TITLE_ROWS_MAX: usize = 20;

/// The parts of a line that goes on.
#[derive(Default)]
struct Begun {
    /// Number of the line where the first one is.
    line: u64,
    text: Vec<u8>,
    /// Whether another line was whole before.
    follows_whole: bool,
}

/// The container whose log it may be.
struct Container {
    /// What it wrote of lines that go on, to stdout and to stderr.
    begun: [Begun; 2],
    /// Whether a line followed that is none of these lines' next part.
    is_cut: bool,
    /// How many of the file's lines its runtime wrote.
    share: Share,
    /// Whether the log's own rows are objects with a text `log`, as those are that Docker makes of lines.
    have_log: bool,
    /// Whether nothing but these objects' fields is read of the log's own rows, so that they may be such.
    may_be_alike: bool,
    /// What describes the log's own rows, if it is text, and what they are written in.
    row: Option<(Regex, &'static Encoding)>,
}

impl Container {
    fn of(mapping: &Mapping, encoding: &'static Encoding, share: Share) -> Self {
        let is_dockers = |field: &String| matches!(field.as_str(), "log" | "stream" | "time");
        let (may_be_alike, row) = match &mapping.format {
            Format::Text(row) => (false, Some((row.clone(), encoding))),
            Format::JsonLines | Format::Json => (mapping.fields().iter().all(is_dockers), None),
            Format::Csv => (false, None),
        };
        let have_log = mapping.have_log();
        Self { begun: Default::default(), is_cut: false, share, have_log, may_be_alike, row }
    }

    /// Whether a line is a row of the log's own as it stands.
    fn is_row(&self, line: &[u8]) -> bool {
        self.may_be_alike && docker(line).is_some()
            || self.row.as_ref().is_some_and(|(row, encoding)| row.is_match(&decode(encoding, line)))
    }

    /// Takes off what a runtime added to a line; none where the line is no runtime's.
    fn part<'a>(&self, line: &'a [u8]) -> Option<Part<'a>> {
        match self.share {
            Share::None => None,
            // An object that goes on does not begin again.
            Share::Some => {
                unwrapped(line, self.have_log && self.begun.iter().all(|begun| begun.text.is_empty()))
            }
            Share::All => unwrapped(line, false),
        }
    }

    /// The number of a line of which the last parts are not in the file. Its text is what there is.
    fn cut(&mut self, text: &mut Vec<u8>, written: &mut Written) -> Option<(u64, End)> {
        for (begun, stream) in self.begun.iter_mut().zip([Stream::Stdout, Stream::Stderr]) {
            let parts = std::mem::take(&mut begun.text);
            if !parts.trim_ascii().is_empty() {
                *text = parts;
                *written = Written { stream: Some(stream), is_cut: true, ..Written::default() };
                return Some((begun.line, End::File));
            }
        }
        text.clear();
        None
    }
}

/// How a row ended.
#[derive(Clone, Copy, PartialEq, Eq)]
enum End {
    /// With its line.
    Line,
    /// With the file, in the middle of a line.
    File,
    /// Not: a quote is open.
    Quote,
    /// After so many lines, with a cell that is longer than any may be: of these only the beginning is kept.
    TooLong(u64),
    /// Not: a quote is open where the file ends.
    FileInQuote,
    /// Within another row, whose beginning is lost.
    Part,
}

impl End {
    fn of(text: &[u8]) -> Self {
        if without_end(text).len() < text.len() { Self::Line } else { Self::File }
    }
}

/// The texts of a file's rows, one after another.
pub(crate) struct Texts {
    layout: Layout,
    pub(crate) encoding: &'static Encoding,
    bytes_max: usize,
    /// The path of the list of rows in an envelope, and the envelope that is being read.
    rows: Option<String>,
    envelope: Envelope,
    /// Whether the mapping says how a table's quotes are written: then a cell ends where they say.
    has_sure_quotes: bool,
    /// The row read last, as the file has it.
    pub(crate) raw: Vec<u8>,
    /// The row read last, where it is no UTF-8 as it stands.
    decoded: Option<Vec<u8>>,
    /// Whether some of its bytes are no signs in its encoding.
    pub(crate) is_garbled: bool,
    /// Where it begins.
    pub(crate) at: Position,
    /// Whether the file ends before the row does.
    pub(crate) is_open: bool,
    /// How a container wrote it, if one did.
    pub(crate) written: Written,
    /// Where the log may have been rotated within a line since the row before: what there was by then of the lines that go on.
    pub(crate) cuts: Vec<Cut>,
    /// Stretches of zeros up to now, which a crash leaves in place of rows.
    pub(crate) holes: Holes,
}

/// Stretches of zeros that stand where rows begin.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Holes {
    pub(crate) count: u64,
    /// Whether one stands before the text read last, on its line: the beginning of that may be lost with what stood there.
    pub(crate) is_before: bool,
}

/// Bytes of a line that stand before a cut, to stdout and to stderr.
pub(crate) type Cut = [usize; 2];

/// How a container wrote a row.
#[derive(Clone, Copy, Default)]
pub(crate) struct Written {
    /// Where, if a container did. What goes to stderr may be no row but a remark.
    pub(crate) stream: Option<Stream>,
    /// In parts, of which the last ones are not in the file.
    pub(crate) is_cut: bool,
    /// Not as the other lines of its file, which a runtime wrote: it may have lost a part.
    pub(crate) is_of_none: bool,
    /// As its runtime's lines are, and as a row is by itself: people may have sent it so.
    pub(crate) is_either: bool,
    /// First of all to stdout or stderr, as far as the file tells: the one before may have its first parts.
    pub(crate) is_first: bool,
}

/// Bytes of a long text that are decoded at once, and of room that is kept from one row to the next.
const PIECE_BYTES: usize = 64 * 1024;
/// Lines of a table's header by which its line ends are told, at most.
const HEADER_LINES_MAX: usize = 64;

enum Layout {
    Lines { lines: Lines, container: Container },
    Table { lines: Lines, table: Box<Table> },
    Objects(Box<Objects>),
}

impl Texts {
    /// The rows of an input in this encoding, before which the file has so many other lines. Of a table the first is the header.
    ///
    /// # Errors
    /// Whatever the input answers.
    pub(crate) fn new(
        input: Box<dyn BufRead + Send>,
        lines_before: u64,
        (encoding, file): (&'static Encoding, FileLayout),
        mapping: &Mapping,
    ) -> io::Result<Self> {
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
                let (mut read, mut header) = (Vec::new(), Vec::new());
                // The header is the first row that names a column. If none does, the first row is reported.
                for number in 0..=TITLE_ROWS_MAX {
                    let row = first_table_row(&mut lines, &mut read)?;
                    let text = decode(encoding, &row[..row.len().min(mapping.row_bytes_max)]);
                    let is_header = Table::names_any(&text, mapping.fields());
                    let is_last =
                        is_header || row.is_empty() || read.len() > mapping.row_bytes_max.max(PIECE_BYTES);
                    if number == 0 || is_header {
                        header = row;
                    }
                    if is_last {
                        break;
                    }
                }
                // A carriage return alone ends rows where it ends the header. Elsewhere somebody wrote it into a cell.
                let return_ends = header.ends_with(b"\r");
                let table = Box::new(Table::new(
                    &decode(encoding, &header[..header.len().min(mapping.row_bytes_max)]),
                    return_ends,
                    file.quotes.unwrap_or_default(),
                ));
                lines.give_back(&read);
                (lines.return_ends, lines.in_parts) = (return_ends, mapping.quotes.is_some());
                Layout::Table { lines, table }
            }
        };
        Ok(Self {
            layout,
            encoding,
            bytes_max: mapping.row_bytes_max,
            rows: mapping.rows.clone(),
            envelope: Envelope::default(),
            has_sure_quotes: mapping.quotes.is_some(),
            raw: Vec::new(),
            decoded: None,
            is_garbled: false,
            at: Position::default(),
            is_open: false,
            written: Written::default(),
            cuts: Vec::new(),
            holes: Holes::default(),
        })
    }

    /// Goes to the next row; none after the last. After a fault the next row follows.
    ///
    /// # Errors
    /// Whatever the input answers.
    pub(crate) fn advance(&mut self) -> io::Result<Option<Result<(), RowFault>>> {
        self.raw.clear();
        // It takes turns with a container's texts, each of which would keep the room of the longest row.
        self.raw.shrink_to(PIECE_BYTES);
        self.cuts.clear();
        let Some((line, end)) = self.next_row()? else { return Ok(None) };
        let bytes_max = self.bytes_max;
        let events_before = if line == self.at.line { self.at.events_before + 1 } else { 0 };
        self.at = Position { line, events_before };
        self.is_open = matches!(end, End::File | End::FileInQuote);
        (self.decoded, self.is_garbled) = (None, false);
        let is_too_large = without_end(&self.raw).len() > bytes_max;
        // In UTF-8 a row may take three times the room, and nobody reads one that is too long.
        if !is_too_large {
            let (text, is_garbled) = self.encoding.decode_without_bom_handling(&self.raw);
            self.is_garbled = is_garbled;
            if let Cow::Owned(text) = text {
                self.decoded = Some(text.into_bytes());
            }
        }
        Ok(Some(match end {
            End::TooLong(lines) => Err(RowFault::LongRow { lines }),
            // The rest of it was dropped.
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
        let (raw, holes) = (&mut self.raw, &mut self.holes);
        // The limit of a row does not apply to an envelope.
        let bytes_max = if self.rows.is_some() { TEXT_BYTES_MAX - 1 } else { self.bytes_max };
        match &mut self.layout {
            Layout::Lines { lines, container } => {
                next_line(lines, container, raw, holes, &mut self.written, &mut self.cuts)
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
                next_table_row(lines, table, raw, holes, (self.encoding, self.has_sure_quotes, bytes_max))
            }
        }
    }

    /// The row read last in UTF-8, without its line end.
    pub(crate) fn text(&self) -> &[u8] {
        without_end(self.decoded.as_ref().unwrap_or(&self.raw))
    }

    /// The columns of the row read last, of a table.
    pub(crate) fn columns(&self) -> Option<impl ExactSizeIterator<Item = &[u8]>> {
        self.table().map(Table::columns)
    }

    /// What takes a table's rows apart.
    pub(crate) fn table(&self) -> Option<&Table> {
        match &self.layout {
            Layout::Table { table, .. } => Some(table),
            Layout::Lines { .. } | Layout::Objects(_) => None,
        }
    }
}

/// A text in UTF-8.
fn decode<'a>(encoding: &'static Encoding, text: &'a [u8]) -> Cow<'a, [u8]> {
    bytes(encoding.decode_without_bom_handling(text).0)
}

/// A long text in UTF-8, piece by piece: at once it may take three times its room.
fn pieces(decoder: &mut Decoder, text: &[u8]) -> impl Iterator<Item = Vec<u8>> {
    text.chunks(PIECE_BYTES).map(|piece| {
        let mut decoded =
            String::with_capacity(decoder.max_utf8_buffer_length(piece.len()).unwrap_or_default());
        let (_, read, _) = decoder.decode_to_string(piece, &mut decoded, false);
        debug_assert_eq!(read, piece.len(), "there is room for all of it");
        decoded.into_bytes()
    })
}

/// Takes off a row what is none of it: the mark of UTF-8, which stands before the first one of each file that was joined to others, and
/// zeros, which stand where a log was emptied while it was written, where a crash left them in place of rows, and where a program took
/// room ahead. They are counted as a hole, except a single one, which ends the texts of some programs.
pub(crate) fn take_marks_off(text: &mut Vec<u8>, holes: &mut Holes) {
    let marks = text.chunks(MARK.len()).take_while(|chunk| *chunk == MARK).count();
    text.drain(..marks * MARK.len());
    let is_nothing = |byte: &u8| *byte == 0 || byte.is_ascii_whitespace();
    let nothing = text.iter().position(|byte| !is_nothing(byte)).unwrap_or(text.len());
    holes.is_before = false;
    if let Some(last) = text[..nothing].iter().rposition(|byte| *byte == 0) {
        holes.is_before = text[..last].contains(&0);
        holes.count += u64::from(holes.is_before);
        text.drain(..=last);
    }
}

/// The next row of a table whose separator is not known yet; empty at the file's end. `read` gets the lines that
/// are to be read again.
fn first_table_row(lines: &mut Lines, read: &mut Vec<u8>) -> io::Result<Vec<u8>> {
    let mut row = Vec::new();
    while row.trim_ascii().is_empty() && lines.append(&mut row)? != Line::End {
        take_marks_off(&mut row, &mut Holes::default());
    }
    if read.is_empty() && row.starts_with(b"sep=") {
        // What Excel says to itself; the header follows.
        row.clear();
        lines.append(&mut row)?;
    }
    // A quoted cell may go on over lines.
    for _ in 0..HEADER_LINES_MAX {
        let is_open = row.iter().filter(|byte| **byte == b'"').count() % 2 == 1;
        if !is_open || lines.append(&mut row)? == Line::End {
            break;
        }
    }
    read.extend(&row);
    Ok(row)
}

/// The next line that is not blank, its number, and how it ended. What a container wrote in parts is joined.
fn next_line(
    lines: &mut Lines,
    container: &mut Container,
    text: &mut Vec<u8>,
    holes: &mut Holes,
    written: &mut Written,
    cuts: &mut Vec<Cut>,
) -> io::Result<Option<(u64, End)>> {
    if std::mem::take(&mut container.is_cut)
        && let Some(cut) = container.cut(text, written)
    {
        // The other stream may have one, too.
        container.is_cut = true;
        return Ok(Some(cut));
    }
    while lines.append(text)? != Line::End {
        *written = Written { is_of_none: container.share != Share::None, ..Written::default() };
        take_marks_off(text, holes);
        let (mut line, end) = (lines.count, End::of(text));
        let part = container.part(without_end(text));
        written.is_either =
            part.is_some() && container.share == Share::Some && container.is_row(without_end(text));
        if let Some(part) = part.filter(|_| !written.is_either) {
            let begun = &mut container.begun[part.stream as usize];
            if begun.text.is_empty() {
                begun.line = line;
            }
            let room = TEXT_BYTES_MAX.saturating_sub(begun.text.len());
            begun.text.extend_from_slice(&part.text[..part.text.len().min(room)]);
            let goes_on = part.goes_on;
            *written = Written { stream: Some(part.stream), ..Written::default() };
            text.clear();
            if goes_on {
                cuts.push(container.begun.each_ref().map(|begun| begun.text.len()));
                continue;
            }
            line = begun.line;
            written.is_first = !std::mem::replace(&mut begun.follows_whole, true);
            std::mem::swap(text, &mut begun.text);
            take_marks_off(text, holes);
        } else if !text.trim_ascii().is_empty() {
            // What a container began to write does not go on behind another line: it is named next.
            container.is_cut = true;
        }
        if !text.trim_ascii().is_empty() {
            return Ok(Some((line, end)));
        }
        text.clear();
    }
    // A log that was cut in the middle of a line.
    Ok(container.cut(text, written))
}

/// Passes over the rest of a row that is too long, however many lines it takes, and keeps its beginning.
fn skip_row(
    lines: &mut Lines,
    table: &Table,
    text: &mut Vec<u8>,
    encoding: &'static Encoding,
    mut is_part: bool,
) -> io::Result<()> {
    // A sign may stand in two parts of a line.
    let (mut at, mut decoder) = (At::default(), encoding.new_decoder_without_bom_handling());
    let beginning = text[..text.len().min(BEGINNING_BYTES)].to_vec();
    let (mut next, mut is_open) = (std::mem::replace(text, beginning), false);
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

/// Bytes of a row that is too long by which it is known again.
const BEGINNING_BYTES: usize = 1024;
/// Bytes of a row whose quote is open, at most: more than people send. Who gave up earlier would read what they sent as rows.
const CELL_BYTES_MAX: usize = 4 * 1024 * 1024;

/// The next row of a table, the number of its first line, and how it ended. A quote that nobody closes costs its own
/// line only. Another row's quote may seem to close it: then text follows that, which no cell allows.
fn next_table_row(
    lines: &mut Lines,
    table: &mut Table,
    text: &mut Vec<u8>,
    holes: &mut Holes,
    (encoding, has_sure_quotes, bytes_max): (&'static Encoding, bool, usize),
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
    let (line, first) = (lines.count, text.len());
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
            true => pieces(&mut decoder(), line).any(|piece| table.pass_over(&piece)),
            false => table.take(&decode(encoding, line)),
        };
        let is_whole = take(&text[taken..]) || end == End::File && take(b"\n");
        if is_whole && (taken == 0 || table.closes_quotes(pieces(&mut decoder(), text).flatten())) {
            return Ok(Some((line, end)));
        }
        taken = text.len();
        if !is_whole && taken > CELL_BYTES_MAX && has_sure_quotes {
            skip_row(lines, table, text, encoding, false)?;
            return Ok(Some((line, End::TooLong(1 + lines.count - line))));
        }
        let is_quote = is_whole || taken > CELL_BYTES_MAX;
        if !is_quote {
            found = lines.append(text)?;
        }
        if is_quote || found == Line::End {
            lines.give_back(&text[first..]);
            text.truncate(first);
            return Ok(Some((line, if is_quote { End::Quote } else { End::FileInQuote })));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Rows of 16 MiB took thrice as much again in UTF-8.
    #[test]
    fn a_row_that_is_too_long_is_not_decoded() {
        let mapping = include_str!("../../../mappings/nginx.toml");
        let mapping = Mapping::parse("m", &format!("row_bytes_max = 64\n{mapping}")).unwrap();
        let input = Box::new(io::Cursor::new(b"\xbc\xd7".repeat(40)));
        let mut texts = Texts::new(input, 0, (encoding_rs::GBK, FileLayout::default()), &mapping).unwrap();
        assert_eq!(texts.advance().unwrap(), Some(Err(RowFault::TooLarge { bytes_max: 64 })));
        assert!(texts.decoded.is_none());
    }
}
