//! What can go wrong while a file is read: one row, or the file itself.

use std::{fmt, io};

use thiserror::Error;

use crate::texts::TITLE_ROWS_MAX;

/// Why a row, or the rest of a file, became no record. Nothing is written by reading.
#[derive(Debug, Error)]
pub enum IntakeError {
    /// One row is bad; the rows after it follow.
    #[error(transparent)]
    Row(#[from] RowError),
    /// The file can't be read on; no row follows.
    #[error(transparent)]
    File(#[from] FileError),
}

/// Where a row begins in its file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Position {
    /// Its first line, from 1.
    pub line: u64,
    /// Events that begin on that line before it: a whole JSON list may be one line.
    pub events_before: u64,
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.events_before {
            0 => write!(f, "line {}", self.line),
            before => write!(f, "line {}, event {}", self.line, before + 1),
        }
    }
}

/// One row that became no record.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{file}: {at}{}: {fault}", .field.as_ref().map(|field| format!(", field `{field}`")).unwrap_or_default())]
pub struct RowError {
    /// The file, as it was named.
    pub file: String,
    /// Where the row begins in it.
    pub at: Position,
    /// The row's field, or the record's when the record is refused. `None` when the whole row can't be read.
    pub field: Option<String>,
    /// What is wrong.
    pub fault: RowFault,
}

impl RowError {
    /// Says that the rest of a row may still be to come.
    #[must_use]
    pub fn unfinished(file: &str, at: Position) -> Self {
        Self { file: file.to_owned(), at, field: None, fault: RowFault::Unfinished }
    }
}

/// What is wrong with a row.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum RowFault {
    /// More bytes than a row may have.
    #[error(
        "longer than {bytes_max} bytes; split the row or raise `row_bytes_max` in the mapping (or set `rows`, for a \
         JSON object with a list of rows)"
    )]
    TooLarge {
        /// The bound.
        bytes_max: usize,
    },
    /// More bytes than any mapping lets a row have; those behind them were dropped.
    #[error(
        "longer than 16 MiB, the limit for any mapping; import a copy without the unmapped fields (for a \
         Kubernetes audit log: `jq -c 'del(.requestObject, .responseObject)' LOG`, and log at `level: \
         Metadata`), or with the rows of an envelope on lines of their own"
    )]
    FarTooLarge,
    /// The last row of a file that somebody may still write.
    #[error(
        "the last row has no line ending; import the file again once the row is finished, or pass \
         --complete if the file is complete"
    )]
    Unfinished,
    /// A row that a container wrote in parts, without its last ones.
    #[error(
        "the container's line is incomplete; import the file again once the line is finished. If the log \
         was rotated within the line, join it with the next file of the same container run. If the run \
         ended there (`0.log`, with the next run in `1.log`), the rest was never written: import a copy \
         without that line"
    )]
    Cut,
    /// What a container wrote first in a file, where it may be the last part of a row.
    #[error(
        "may be the end of a row that starts in the previous log file; join the two files and import the \
         result"
    )]
    Rest,
    /// Zeros within a row: other rows may stand behind them.
    #[error(
        "contains NUL bytes, from a power failure or UTF-16 text, and more rows may follow them; remove the \
         NUL bytes and put each row on its own line"
    )]
    Zeros,
    /// A row behind zeros on the same line, whose beginning may be lost.
    #[error(
        "follows NUL bytes on its line, so a power failure may have cut off its start; compare it with the \
         neighbouring rows, and import it from the `--rejects` file if it is complete"
    )]
    BehindZeros,
    /// A table that reads differently by doubled quotes and by such behind backslashes, and nothing tells which is right.
    #[error(
        "ambiguous quoting: a backslash may or may not escape a quote here, so text inside a cell could be \
         read as rows; in the mapping, set `quotes = \"escaped\"` if the writer escapes quotes and \
         backslashes, or `quotes = \"doubled\"` if it doubles quotes. Otherwise, configure the writer to do \
         one of these"
    )]
    UnclearQuotes,
    /// Lines in ASCII in a file that is in UTF-16, which are one row there.
    #[error(
        "contains ASCII lines in a UTF-16 file, so the following rows may have been merged; split the file \
         here and import both parts"
    )]
    AsciiInUtf16,
    /// Bytes that are no text.
    #[error(
        "not UTF-8; set `encoding` in the mapping (\"gb18030\" for Chinese Excel files), or set \
         `encoding_is_certain = true` and `refused` if it is UTF-8 with invalid bytes from user input"
    )]
    NotUtf8,
    /// Bytes that the encoding which the mapping names does not have.
    #[error(
        "not valid {encoding}, the mapping's encoding; correct `encoding`, or set `encoding_is_certain = \
         true` if only unmapped columns are damaged"
    )]
    NotIn {
        /// The encoding.
        encoding: &'static str,
    },
    /// Text that would become other text in the encoding which the mapping names.
    #[error(
        "looks like UTF-8, but the mapping specifies {encoding}; remove `encoding`, or set \
         `encoding_is_certain = true` if it is correct"
    )]
    LooksLikeUtf8 {
        /// The encoding.
        encoding: &'static str,
    },
    /// Text in a file that is in another encoding than the mapping names, though it can be read in that.
    #[error(
        "the file looks like {other}, but the mapping specifies {encoding}; correct `encoding`, or set \
         `encoding_is_certain = true` if it is correct"
    )]
    LooksLikeOther {
        /// What it is written in, most likely.
        other: &'static str,
        /// The encoding that the mapping names.
        encoding: &'static str,
    },
    /// Text that would become other text in UTF-8.
    #[error(
        "valid as UTF-8, but probably in another encoding; set `encoding` in the mapping, or \
         `encoding_is_certain = true` if it is UTF-8"
    )]
    LooksUnlikeUtf8,
    /// A character that a conversion did not know.
    #[error("contains U+FFFD, which marks a lost character; check `encoding` in the mapping")]
    LostCharacter,
    /// A quote in a CSV file that nobody closes.
    #[error(
        "unclosed quote; double the quotes within a cell, or raise `row_bytes_max` in the mapping for \
         longer cells"
    )]
    OpenQuote,
    /// A row that is longer than people write, of which nothing is read.
    #[error(
        "a row of more than 4 MiB starts here and spans {lines} lines, none of which was read; if a quote \
         is unclosed, close it and import the log again"
    )]
    LongRow {
        /// Lines from this one on.
        lines: u64,
    },
    /// A quote that is not closed up to the end of a file that somebody may still write.
    #[error(
        "a quote is still open at the end of the file, so this row and the following lines were not \
         imported; import the file again once the row is finished, close the quote if it is a mistake, or \
         pass --complete if the file is complete"
    )]
    OpenQuoteAtEnd,
    /// A cell over several lines, of which one may be a row.
    #[error(
        "a quoted cell spans a line that looks like a separate row; close the quote, or set `quotes` in the \
         mapping if the writer always closes its quotes"
    )]
    RowInCell,
    /// A quoted cell that is closed before its end.
    #[error(
        "text follows a cell's closing quote, from an interrupted write or undoubled quotes; put each row \
         on its own line, and double the quotes within cells"
    )]
    TextBehindQuote,
    /// Two rows on one line, of which the first has no end.
    #[error(
        "a partial row and the next row share a line, probably from an interrupted write; put each on its \
         own line, and complete the first if you can"
    )]
    Joined,
    /// A line that may be a row with a caller's text in it, or what the runtime of a container made of another row.
    #[error(
        "ambiguous line: either a container log line, or a row with text that looks like one; set \
         `container = true` or `container = false` in the mapping. If the file joins two logs, split it and \
         import each"
    )]
    EitherLine,
    /// A line that is not what the mapping's `row` describes.
    #[error(
        "the mapping's `row` pattern does not match the whole line; widen the part that differs, for \
         example to `.*?`, or end the pattern with `.*`"
    )]
    NoMatch,
    /// A line that is no JSON object.
    #[error("not a JSON object: {what} at column {column}")]
    NotAnObject {
        /// The parser's finding; shows no value.
        what: &'static str,
        /// Column, from 1; 0 where there is none.
        column: usize,
    },
    /// An object that may lie within another one, whose beginning is lost.
    #[error("may be part of an event whose start is missing; import a log that has the whole event")]
    PartOfAnother,
    /// A line that a container's runtime did not write, of a log that it wrote.
    #[error("not in the container log format of the other lines; part of it may be lost")]
    UnlikeOthers,
    /// A CSV row with more or fewer columns than the header.
    #[error("{found} columns where the header has {expected}")]
    ColumnCount {
        /// Columns of the header.
        expected: usize,
        /// Columns of the row.
        found: usize,
    },
    /// A CSV header that is none, or of other files.
    #[error(
        "has none of the mapping's columns; check that the file has a header, and the mapping's column \
         names and `encoding`"
    )]
    NoColumn,
    /// A CSV header below more title rows than are skipped.
    #[error("is on line {line}, below more than {TITLE_ROWS_MAX} title rows; remove the rows above it")]
    ManyTitles {
        /// The header's line.
        line: u64,
    },
    /// A JSON object that holds rows, and is not one.
    #[error(
        "holds a list of rows; set `rows = {path:?}` in the mapping, and name the fields as they are in one row"
    )]
    Envelope {
        /// The path of the list.
        path: String,
    },
    /// A field that the mapping needs, with only white space in it.
    #[error("only white space; complete the row in the `--rejects` file, or set `refused` in the mapping")]
    Blank,
    /// A CSV header without a column that the mapping needs for every row.
    #[error(
        "has no column `{name}`, which the mapping requires; check the name and `encoding`, or set \
         `optional = true` and add a fallback source if the record needs one"
    )]
    MissingColumn {
        /// The column's name in the mapping.
        name: String,
    },
    /// A field that the mapping needs.
    #[error(
        "missing; complete the row in the `--rejects` file, or set `optional = true` in the mapping and add \
         a fallback source if the record needs one, as in `[{{ field = \"user\", optional = true }}, {{ \
         constant = \"org:unknown\" }}]`"
    )]
    Missing,
    /// A row whose grantee has no authorisation that the row may cite.
    #[error(
        "that grantee has no authorisation from this bureau, and none that this bureau can read from the \
         owner of the row's provider; import it first, or set `optional = true` in the mapping to record \
         the row without one"
    )]
    NoGrant,
    /// A row whose citation depends on an authorisation whose state the bureau may not read.
    #[error(
        "the authorisation at leaf {leaf} has changed hands, and this bureau cannot read whether it is in \
         force; have the grantor's owner import the row (see `muniment party list`), or ask it for the \
         leaf and map that with `cite`"
    )]
    ChangedHands {
        /// The one that fits the row best, as far as is known.
        leaf: muniment_core::LeafIndex,
    },
    /// A row without the time of its event.
    #[error(
        "missing, and a record needs a time; add it in the `--rejects` file, or give `occurred_at` in the \
         mapping a second source, as in `[{{ field = \"time\", optional = true }}, {{ field = \"received\" \
         }}]`, which may be a known day: `{{ constant = \"2026-12-16\", offset = \"+08:00\" }}`"
    )]
    MissingTime,
    /// A value of another type.
    #[error("not {expected}")]
    WrongType {
        /// What the record takes.
        expected: &'static str,
    },
    /// A number that the record can't hold.
    #[error("out of range; {expected}")]
    OutOfRange {
        /// What the record takes.
        expected: &'static str,
    },
    /// A number that may count anything.
    #[error("a number without a unit; set `unit` in the mapping (s, ms, us or ns)")]
    NoUnit,
    /// A time that could be meant in any zone.
    #[error("a time without a zone; set `offset` in the mapping, such as \"+08:00\" or \"Europe/Tallinn\"")]
    NoZone,
    /// A number of which a spreadsheet kept the first digits only.
    #[error(
        "a time that a spreadsheet rounded to its first digits; import the original log, or format the \
         column as a number without decimals and save it again if the spreadsheet still has all digits"
    )]
    CutTime,
    /// A local time that no clock showed.
    #[error("a local time that a daylight saving change skipped; check `offset` in the mapping")]
    SkippedTime,
    /// Words that are no time.
    #[error("unrecognised time format; set `pattern` in the mapping, such as \"%d.%m.%Y %H:%M\"")]
    NoTime,
    /// A time before any log that is likely, by far the most often a wrong unit.
    #[error(
        "would be in the year {year}; check `unit` in the mapping, or set `unlikely = true` if this is \
         correct"
    )]
    LongAgo {
        /// The year in UTC.
        year: i32,
    },
    /// A time that is still to come, most often of another zone.
    #[error(
        "would be {minutes} minutes from now; check this machine's clock and the mapping's `offset` and \
         `unit`, or set `unlikely = true` if this is correct"
    )]
    StillToCome {
        /// Minutes after the importer's time.
        minutes: u64,
    },
    /// A value that the mapping's table does not list.
    #[error("a value that is not in the mapping's `values` table")]
    NotListed,
    /// A mapped record that the ledger's own checks refuse.
    #[error("the ledger would refuse it: {0}")]
    Refused(String),
}

/// Why a file can't be read, or not any further. Rows before it were handed out.
#[derive(Debug, Error)]
pub enum FileError {
    /// The file can't be opened.
    #[error("{file}: cannot open: {source}")]
    Open {
        /// The file, as it was named.
        file: String,
        /// The system's reason.
        source: io::Error,
    },
    /// A read failed.
    #[error("{file}: read failed after row {after_row}: {source}")]
    Read {
        /// The file, as it was named.
        file: String,
        /// Last row that was handed out; 0 for none.
        after_row: u64,
        /// The system's reason.
        source: io::Error,
    },
    /// A gzip file that ends before its trailer.
    #[error(
        "{file}: gzip data ends after row {after_row} without its trailer; fetch the file again and import \
         it: rows already in the ledger are skipped"
    )]
    TruncatedGzip {
        /// The file, as it was named.
        file: String,
        /// Last row that was handed out; 0 for none.
        after_row: u64,
    },
    /// A gzip file with damaged content or checksum, of which no row was handed out.
    #[error("{file}: gzip data is damaged, so no row was imported: {source}; fetch the file again")]
    Corrupt {
        /// The file, as it was named.
        file: String,
        /// The decoder's reason.
        source: io::Error,
    },
    /// Gzip data that can be read only once, with damaged content or checksum; or gzip data that something else follows.
    #[error("{file}: gzip data is damaged after row {after_row}: {source}; fetch the file again")]
    DamagedGzip {
        /// The file, as it was named.
        file: String,
        /// Last row that was handed out; 0 for none.
        after_row: u64,
        /// The decoder's reason.
        source: io::Error,
    },
    /// Files of kept rows that were joined, though their first lines say different things of how to read them.
    #[error(
        "{file}: line {line}: the encoding or container log format changes here, probably because rejects \
         files were joined; split the file here and import both parts"
    )]
    Joined {
        /// The file, as it was named.
        file: String,
        /// Where the others begin, from 1.
        line: u64,
    },
    /// Tables were joined whose columns stand in different orders.
    #[error(
        "{file}: line {line}: a second header has different columns or a different order; move the rest to \
         its own file and import that"
    )]
    OtherHeader {
        /// The file, as it was named.
        file: String,
        /// Where the header is, from 1.
        line: u64,
    },
    /// A CSV file without a header, or with a header that can't be used.
    #[error("{file}: header{}: {what}", if found.is_empty() { String::new() } else { format!(" {found:?}") })]
    Header {
        /// The file, as it was named.
        file: String,
        /// What is wrong with it.
        what: RowFault,
        /// The start of the header that was found; empty if the fault is not in one row.
        found: String,
    },
    /// The mapping cites an authorisation that the caller did not name.
    #[error("{file}: the mapping cites `{name}`, but no leaf was given for it")]
    Citation {
        /// The file, as it was named.
        file: String,
        /// Name of the citation.
        name: String,
    },
}
