//! What can go wrong while a file is read: one row, or the file itself.

use std::{fmt, io};

use thiserror::Error;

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
    #[error("longer than {bytes_max} bytes; split the row or raise `row_bytes_max` in the mapping")]
    TooLarge {
        /// The bound.
        bytes_max: usize,
    },
    /// More bytes than any mapping lets a row have; those behind them were dropped.
    #[error(
        "longer than 16 MiB, which no mapping takes: import a copy of the log without what the mapping does not read, such as `jq -c \
         'del(.requestObject, .responseObject)' LOG` makes of a Kubernetes audit log, and have its program log less, as by `level: Metadata` there"
    )]
    FarTooLarge,
    /// The last row of a file that somebody may still write.
    #[error(
        "the file ends without a line end: import it again when its writer has gone on, or say --complete if this is all"
    )]
    Unfinished,
    /// A row that a container wrote in parts, without its last ones.
    #[error(
        "the container's line goes on, and the rest of it is not in the file: import it again when its writer has gone on. Where the log was rotated within the line, join this file and the next one of the same run of the container, and import that; where the run ended there (`0.log`, and `1.log` has the next run), the rest was never written: import a copy without that line"
    )]
    Cut,
    /// What a container wrote first in a file, where it may be the last part of a row.
    #[error(
        "may be the end of a row that the file before begins, as where a log is rotated within a line: join that file and this one, and import that"
    )]
    Rest,
    /// Zeros within a row: other rows may stand behind them.
    #[error(
        "holds zeros, as a power cut leaves them in place of what was written, or a text in UTF-16 has them: other rows may stand behind them; put each on a line of its own, without zeros"
    )]
    Zeros,
    /// A row behind zeros on the same line, whose beginning may be lost.
    #[error(
        "follows zeros on its line, as a power cut leaves them in place of what was written: its beginning may be lost; compare it with the rows \
         around, and import it from the file of `--rejects` if it is whole"
    )]
    BehindZeros,
    /// A table that reads differently by doubled quotes and by such behind backslashes, and nothing tells which is right.
    #[error(
        "it can't be told whether a backslash before a quote makes it text here, and rows may be texts that somebody wrote; say `quotes = \"escaped\"` in the \
         mapping if it does, and backslashes that are text stand there twice, or `quotes = \"doubled\"` if quotes do; else have its program write it so"
    )]
    UnclearQuotes,
    /// Lines in ASCII in a file that is in UTF-16, which are one row there.
    #[error(
        "holds lines in ASCII, and the file is in UTF-16: the rows from here on may have become one; make two files of it, and import both"
    )]
    AsciiInUtf16,
    /// Bytes that are no text.
    #[error(
        "not UTF-8; say what it is by `encoding` in the mapping, \"gb18030\" for files of a Chinese Excel, or `encoding_is_certain = true` and `refused` \
         if it is UTF-8 in which people may send other bytes"
    )]
    NotUtf8,
    /// Bytes that the encoding which the mapping names does not have.
    #[error(
        "not in {encoding}, which the mapping names; correct `encoding` there, or say `encoding_is_certain = true` if only columns are \
         damaged that nobody maps"
    )]
    NotIn {
        /// The encoding.
        encoding: &'static str,
    },
    /// Text that would become other text in the encoding which the mapping names.
    #[error(
        "looks like UTF-8, and the mapping names {encoding}; take `encoding` out there, or say `encoding_is_certain = true` if it is right"
    )]
    LooksLikeUtf8 {
        /// The encoding.
        encoding: &'static str,
    },
    /// Text in a file that is in another encoding than the mapping names, though it can be read in that.
    #[error(
        "the file looks like {other}, and the mapping names {encoding}; correct `encoding` there, or say `encoding_is_certain = true` if it is right"
    )]
    LooksLikeOther {
        /// What it is written in, most likely.
        other: &'static str,
        /// The encoding that the mapping names.
        encoding: &'static str,
    },
    /// Text that would become other text in UTF-8.
    #[error(
        "can be read as UTF-8, and is something else, most likely; say what it is by `encoding` in the mapping, or `encoding_is_certain = true` if it is UTF-8"
    )]
    LooksUnlikeUtf8,
    /// A character that a conversion did not know.
    #[error("holds U+FFFD, which stands for a lost character; check `encoding` in the mapping")]
    LostCharacter,
    /// A quote in a CSV file that nobody closes.
    #[error(
        "a quote opens here that is not closed; double the quotes within a cell, or raise `row_bytes_max` in the mapping for longer ones"
    )]
    OpenQuote,
    /// A row that is longer than people write, of which nothing is read.
    #[error(
        "a row of more than 4 MiB begins here and takes {lines} lines, of which none was read: if a quote was never closed, close it in the log, and import \
         that again"
    )]
    LongRow {
        /// Lines from this one on.
        lines: u64,
    },
    /// A quote that is not closed up to the end of a file that somebody may still write.
    #[error(
        "a quote opens here that is not closed yet: this row and the lines behind it wait; import the file again when its writer has gone on, \
         close the quote if it is one by mistake, or say --complete if this is all"
    )]
    OpenQuoteAtEnd,
    /// A cell over several lines, of which one may be a row.
    #[error(
        "a quoted cell goes on from here over a line that reads as a row of its own, as where a quote is not closed; close it, or say `quotes` in \
         the mapping where the table's program closes all of them"
    )]
    RowInCell,
    /// A quoted cell that is closed before its end.
    #[error(
        "text stands behind the quote that closes a cell, as where a program died while it wrote a row and went on with the next one on its line, or does not \
         double quotes that are text: put rows on lines of their own, and double the quotes within cells"
    )]
    TextBehindQuote,
    /// Two rows on one line, of which the first has no end.
    #[error(
        "half a row and the next one on its line, as where a program died while it wrote: put them on lines of their own, and complete the first if you can"
    )]
    Joined,
    /// A line that may be a row with a caller's text in it, or what the runtime of a container made of another row.
    #[error(
        "can be read in two ways: as a row in which somebody sent text that looks like a container's log, or as a line of such a log, which has another \
         row in it. The file does not show which, because it has lines of both kinds, or few: say `container = true` or `container = false` in the mapping. If \
         two logs were joined in it, take them apart and import each"
    )]
    EitherLine,
    /// A line that is not what the mapping's `row` describes.
    #[error(
        "not as `row` in the mapping describes a whole line; let the part of it that differs take more, as `.*?` does, or end it with `.*` where \
         the rest does not matter"
    )]
    NoMatch,
    /// A line that is no JSON object.
    #[error("no JSON object: {what} at column {column}")]
    NotAnObject {
        /// The parser's finding; shows no value.
        what: &'static str,
        /// Column, from 1; 0 where there is none.
        column: usize,
    },
    /// An object that may lie within another one, whose beginning is lost.
    #[error("may be a part of an event whose beginning is missing; import the log that has all of it")]
    PartOfAnother,
    /// A line that a container's runtime did not write, of a log that it wrote.
    #[error("not as the container's runtime wrote the other lines; a part of it may be lost")]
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
        "has none of the columns that the mapping reads; is it the header, in the mapping's words and encoding?"
    )]
    NoColumn,
    /// A CSV header without a column that the mapping needs for every row.
    #[error(
        "has no column `{name}`, which the mapping needs; check the name and `encoding` there or, if the column may be left out, say `optional = true`, \
         and behind it another source if the record needs one"
    )]
    MissingColumn {
        /// The column's name in the mapping.
        name: String,
    },
    /// A field that the mapping needs.
    #[error(
        "missing; complete the row in the file of `--rejects` or, where rows may lack it, say `optional = true` in the mapping, and behind it another \
         source if the record needs one, as in `[{{ field = \"time\", optional = true }}, {{ field = \"received\" }}]`"
    )]
    Missing,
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
    #[error("a number; say what it counts by `unit` in the mapping (s, ms, us or ns)")]
    NoUnit,
    /// A time that could be meant in any zone.
    #[error(
        "a time without a zone; say whose clocks it is by `offset` in the mapping, as in \"+08:00\" or \"Europe/Tallinn\""
    )]
    NoZone,
    /// A number of which a spreadsheet kept the first digits only.
    #[error(
        "a time of which a spreadsheet kept the first digits only: import the log as its program wrote it, or format the column as a number without decimals there, if \
         it still has all digits, and save it again"
    )]
    CutTime,
    /// A local time that no clock showed.
    #[error(
        "a time that the clocks of the mapping's `offset` skipped when summer began: is it another zone's?"
    )]
    SkippedTime,
    /// Words that are no time.
    #[error(
        "no time that is known without help; say how it is written by `pattern` in the mapping, as in \"%d.%m.%Y %H:%M\""
    )]
    NoTime,
    /// A time before any log that is likely, by far the most often a wrong unit.
    #[error(
        "would be in the year {year}; check `unit` in the mapping, or say `unlikely = true` there if it is meant"
    )]
    LongAgo {
        /// The year in UTC.
        year: i32,
    },
    /// A time that is still to come, most often of another zone.
    #[error(
        "would be {minutes} minutes from now; check `offset` and `unit` in the mapping and this machine's clock, or say `unlikely = true` if it is meant"
    )]
    StillToCome {
        /// Minutes after the importer's time.
        minutes: u64,
    },
    /// A value that the mapping's table does not list.
    #[error("a value that the table `values` in the mapping does not list")]
    NotListed,
    /// A mapped record that the ledger's own checks refuse.
    #[error("the ledger would refuse it: {0}")]
    Refused(String),
}

/// Why a file can't be read, or not any further. Rows before it were handed out.
#[derive(Debug, Error)]
pub enum FileError {
    /// The file can't be opened.
    #[error("{file}: can't be opened: {source}")]
    Open {
        /// The file, as it was named.
        file: String,
        /// The system's reason.
        source: io::Error,
    },
    /// A read failed.
    #[error("{file}: can't be read on after row {after_row}: {source}")]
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
        "{file}: gzip data ends after row {after_row} without its trailer; fetch the file again and import it: rows already in the ledger are not doubled"
    )]
    TruncatedGzip {
        /// The file, as it was named.
        file: String,
        /// Last row that was handed out; 0 for none.
        after_row: u64,
    },
    /// A gzip file with damaged content or checksum, of which no row was handed out.
    #[error("{file}: gzip data is damaged, so none of its rows is taken: {source}; fetch the file again")]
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
        "{file}: line {line}: rows in another encoding begin here, or some of a container's log beside others, as where files of rejects were joined; make two files of it again, and import both"
    )]
    Joined {
        /// The file, as it was named.
        file: String,
        /// Where the others begin, from 1.
        line: u64,
    },
    /// Tables were joined whose columns stand in different orders.
    #[error(
        "{file}: line {line}: another header begins here, with other columns or in another order; make a file of its own of what follows, and import that"
    )]
    OtherHeader {
        /// The file, as it was named.
        file: String,
        /// Where the header is, from 1.
        line: u64,
    },
    /// A CSV file without a header, or with a header that can't be used.
    #[error("{file}: header: {what}")]
    Header {
        /// The file, as it was named.
        file: String,
        /// What is wrong with it.
        what: RowFault,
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
