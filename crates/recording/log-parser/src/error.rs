//! Errors in a row or in a whole file.

use std::{fmt, io};

use muniment_core::tag::{Damage, KeyError, PersonError};
use thiserror::Error;

use crate::texts::TITLE_ROWS_MAX;

const NOT_A_LIST: &str = "Without --mapping, the file must have the columns that `muniment catalogue list -o csv` or \
     `muniment authorisation list -o csv` writes";

/// Why a row, or the rest of a file, produced no record. Reading writes nothing.
#[derive(Debug, Error)]
pub enum IntakeError {
    /// One row is bad. Reading continues with the next.
    #[error(transparent)]
    Row(#[from] RowError),
    /// The rest of the file cannot be read.
    #[error(transparent)]
    File(#[from] FileError),
}

/// Where a row begins in its file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Position {
    /// Its first line, from 1.
    pub line: u64,
    /// The number of earlier events that begin on that line. A whole JSON list may be on one line.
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

/// A row that produced no record.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{file}: {at}{}: {fault}", .field.as_ref().map(|field| format!(", field `{field}`")).unwrap_or_default())]
pub struct RowError {
    /// The file's path, as given.
    pub file: String,
    /// Where the row begins.
    pub at: Position,
    /// The row's field, or the record's if the record is refused. `None` if the whole row is unreadable.
    pub field: Option<String>,
    /// What is wrong.
    pub fault: RowFault,
}

impl RowError {
    /// The error for a row that may still be being written.
    #[must_use]
    pub fn unfinished(file: &str, at: Position) -> Self {
        Self { file: file.to_owned(), at, field: None, fault: RowFault::Unfinished }
    }
}

/// What is wrong with a row.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum RowFault {
    /// The row is longer than the mapping allows.
    #[error(
        "longer than {bytes_max} bytes; split the row or raise `row_bytes_max` in the mapping (or set `rows`, for a \
         JSON object with a list of rows)"
    )]
    TooLarge {
        /// The limit.
        bytes_max: usize,
    },
    /// The row is longer than any mapping allows. The excess bytes were dropped.
    #[error(
        "longer than 16 MiB, the limit for any mapping; import a copy without the unmapped fields (for a \
         Kubernetes audit log: `jq -c 'del(.requestObject, .responseObject)' LOG`, and log at `level: \
         Metadata`), or with the rows of an envelope on lines of their own"
    )]
    FarTooLarge,
    /// The last row of a file that may still be being written.
    #[error(
        "the last row has no line ending; import the file again once the row is finished, or pass \
         --complete if the file is complete"
    )]
    Unfinished,
    /// A container wrote the row in parts, and the last parts are missing.
    #[error(
        "the container's line is incomplete; import the file again once the line is finished. If the log \
         was rotated within the line, join it with the next file of the same container run. If the run \
         ended there (`0.log`, with the next run in `1.log`), the rest was never written: import a copy \
         without that line"
    )]
    IncompleteLine,
    /// The first line of a container's stream in this file may be the last part of a row.
    #[error(
        "may be the end of a row that starts in the previous log file; join the two files and import the \
         result"
    )]
    MayBeTail,
    /// The row contains NUL bytes, which other rows may follow.
    #[error(
        "contains NUL bytes, and more rows may follow them; if the file is UTF-16, set `encoding = \"utf-16le\"` \
         or \"utf-16be\" in the mapping. After a power failure, remove the NUL bytes and put each row on its \
         own line"
    )]
    NulBytes,
    /// The row follows NUL bytes on its line, so its start may be lost.
    #[error(
        "follows NUL bytes on its line, so a power failure may have cut off its start; compare it with the \
         neighbouring rows, and import it from the `--rejects` file if it is complete"
    )]
    AfterNulBytes,
    /// A quote follows a backslash in a CSV file, and the mapping does not say whether that escapes it.
    #[error(
        "ambiguous quoting: a backslash may or may not escape a quote here, so text inside a cell could be \
         read as rows; in the mapping, set `quotes = \"escaped\"` if the writer escapes quotes and \
         backslashes, or `quotes = \"doubled\"` if it doubles quotes. Otherwise, configure the writer to do \
         one of these"
    )]
    AmbiguousQuotes,
    /// The row is not valid UTF-8.
    #[error(
        "not UTF-8; set `encoding` in the mapping (\"gb18030\" for Chinese Excel files), or set \
         `encoding_is_certain = true` and `refused` if it is a log in UTF-8 with invalid bytes from user input"
    )]
    NotUtf8,
    /// A list's row is not valid UTF-8, and there is no mapping to name another encoding.
    #[error("not UTF-8; save the sheet as \"CSV UTF-8\", or as .xlsx")]
    ListNotUtf8,
    /// The row is not valid in the mapping's encoding.
    #[error(
        "not valid {encoding}, the mapping's encoding; correct `encoding`, or set `encoding_is_certain = \
         true` if only unmapped columns are damaged"
    )]
    InvalidEncoding {
        /// The encoding.
        encoding: &'static str,
    },
    /// The row contains U+FFFD, the mark of a character that a conversion lost.
    #[error("contains U+FFFD, which marks a lost character; check `encoding` in the mapping")]
    LostCharacter,
    /// A quote in a CSV file is never closed.
    #[error(
        "unclosed quote; double the quotes within a cell, or raise `row_bytes_max` in the mapping for \
         longer cells"
    )]
    OpenQuote,
    /// A CSV row is implausibly long, and none of it is read.
    #[error(
        "a row of more than 4 MiB starts here and spans {lines} lines, none of which was read; if a quote \
         is unclosed, close it and import the log again"
    )]
    LongRow {
        /// The number of lines that the row spans.
        lines: u64,
    },
    /// A quote is still open at the end of a file that may still be being written.
    #[error(
        "a quote is still open at the end of the file, so this row and the following lines were not \
         imported; import the file again once the row is finished, close the quote if it is a mistake, or \
         pass --complete if the file is complete"
    )]
    OpenQuoteAtEnd,
    /// A cell spans several lines, and one of them may be a row.
    #[error(
        "a quoted cell spans a line that looks like a separate row; close the quote, or set `quotes` in the \
         mapping if the writer always closes its quotes"
    )]
    RowInCell,
    /// Text follows a cell's closing quote.
    #[error(
        "text follows a cell's closing quote, from an interrupted write or undoubled quotes; put each row \
         on its own line, and double the quotes within cells"
    )]
    TextAfterQuote,
    /// A partial row and the next row are on one line.
    #[error(
        "a partial row and the next row share a line, probably from an interrupted write; put each on its \
         own line, and complete the first if you can"
    )]
    Joined,
    /// The line may be a row that contains a caller's text, or another row wrapped by a container runtime.
    #[error(
        "ambiguous line: either a container log line, or a row with text that looks like one; set \
         `container = true` or `container = false` in the mapping. If the file joins two logs, split it and \
         import each"
    )]
    AmbiguousLine,
    /// The line does not match the mapping's `row` pattern.
    #[error(
        "the mapping's `row` pattern does not match the whole line; widen the part that differs, for \
         example to `.*?`, or end the pattern with `.*`"
    )]
    NoMatch,
    /// The line is not a JSON object.
    #[error("not a JSON object: {what} at column {column}")]
    NotAnObject {
        /// The kind of parse error. It contains no value.
        what: &'static str,
        /// The column, from 1, or 0 if it is unknown.
        column: usize,
    },
    /// The object may be nested in another one whose start is missing.
    #[error("may be part of an event whose start is missing; import a log that has the whole event")]
    PartOfAnother,
    /// A line of a container log is not in the runtime's format.
    #[error("not in the container log format of the other lines; part of it may be lost")]
    NotContainerLine,
    /// A CSV row with more or fewer columns than the header.
    #[error("{found} columns where the header has {expected}")]
    ColumnCount {
        /// Columns of the header.
        expected: usize,
        /// Columns of the row.
        found: usize,
    },
    /// The CSV header has none of the mapping's columns.
    #[error(
        "has none of the mapping's columns; check that the file has a header, and the mapping's column \
         names and `encoding`"
    )]
    NoColumn,
    /// The header of a file without a mapping has none of a list's columns.
    #[error("has none of a list's columns. {NOT_A_LIST}")]
    NoListColumn,
    /// A column of a list is not in the header. A renamed one would lose a limit or a revocation.
    #[error("has no column `{name}`. {NOT_A_LIST}")]
    MissingListColumn {
        /// The column's name in the list.
        name: String,
    },
    /// The row sums up the others.
    #[error("a row of totals; remove it")]
    Totals,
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
    /// A required field contains only white space.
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
    /// A required field is missing.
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
        /// The authorisation that fits the row best, as far as is known.
        leaf: muniment_core::LeafIndex,
    },
    /// The provider's bureau has more authorisations than are kept.
    #[error(
        "its provider's bureau has recorded more than 100,000 grants and changes, or 64 MiB of them, so \
         `granted_to` cannot choose among them; map the authorisation's leaf with `cite`, or from a column"
    )]
    TooManyGrants,
    /// Another bureau has granted in the provider's name, which has no owner.
    #[error(
        "its provider has no owner, so the grant at leaf {leaf} is not cited, and the row would be flagged; have the \
     provider assigned with `muniment party add`, or map that leaf with `cite`"
    )]
    NoOwner {
        /// The grant.
        leaf: muniment_core::LeafIndex,
    },
    /// A value is not a person's identifier.
    #[error("{0}")]
    Person(PersonError),
    /// A value is a damaged identifier, or several.
    #[error("{0}")]
    DamagedPerson(Damage),
    /// A person's identifier was masked, rounded or quoted, so its tag would match nobody.
    #[error(
        "a person's identifier that was masked with `*`, or rounded or quoted by a spreadsheet; import a log that has it unchanged"
    )]
    AlteredPerson,
    /// A long number ends in zeros, in a file in which a spreadsheet has damaged such numbers.
    #[error(
        "a long number that ends in zeros, and wrong check characters show that a spreadsheet has cut this file's \
         numbers to 15 digits; export it again without opening it in a spreadsheet"
    )]
    ZeroedNumber,
    /// A resident number ends in zeros, before a pipe has shown whether its numbers are intact.
    #[error(
        "a resident number that ends in 000, as a spreadsheet leaves it, and a pipe cannot be searched for that \
         damage; import the rows from a file"
    )]
    MayBeZeroed,
    /// A row has more persons than a record has tags.
    #[error(
        "more than 8 persons, the most in a record; in the rejected row, leave 8 and put the others in rows with \
         their own IDs, or remove the persons to record the access without tags"
    )]
    TooManyPersons,
    /// A row differs from a recorded one only by its persons.
    #[error(
        "the ledger has this exchange with other persons; list all persons of an exchange in one row, or give \
         each row its own ID"
    )]
    OtherPersons,
    /// A report is so old that the ledger may have deleted an earlier copy.
    #[error(
        "is dated before the ledger's floor, so an earlier import of it may be deleted and cannot be recognised; \
         leave out the rows that are older than `muniment retention status` shows"
    )]
    BeforeFloor,
    /// A record's text has the identifier of one of its persons.
    #[error("would record a person's identifier as text; map this field from a source that does not have it")]
    ExposesPerson,
    /// The mapping tags persons, and the import has no keys.
    #[error("needs the bureau's tag keys; name their directory with --tag-keys")]
    NoTagKeys,
    /// The row's year has no usable key.
    #[error("{0}")]
    TagKey(KeyError),
    /// A row without the time of its event.
    #[error(
        "missing, and a record needs a time; add it in the `--rejects` file, or give `occurred_at` in the \
         mapping a second source, as in `[{{ field = \"time\", optional = true }}, {{ field = \"received\" \
         }}]`, which may be a known day: `{{ constant = \"2026-12-16\", offset = \"+08:00\" }}`"
    )]
    MissingTime,
    /// A value has the wrong type.
    #[error("not {expected}")]
    WrongType {
        /// The expected type.
        expected: &'static str,
    },
    /// A number is outside the range of the record's field.
    #[error("out of range; {expected}")]
    OutOfRange {
        /// The allowed range.
        expected: &'static str,
    },
    /// A time is a number, and the mapping gives no unit.
    #[error(
        "a number without a unit; set `unit` in the mapping (s, ms, us or ns), or `pattern` if it is a date"
    )]
    NoUnit,
    /// A date has no separators, and would be read as a number.
    #[error("a date without separators; set `pattern = {pattern:?}` in the mapping, and no `unit`")]
    DateInDigits {
        /// The pattern that reads it.
        pattern: &'static str,
    },
    /// A licence's date is one that databases write for "unknown", or has lost its century.
    #[error(
        "would be in the year {year}, and looks like a placeholder or a short year; correct the date or \
         `pattern`, or set `unlikely = true` if this is correct"
    )]
    UnlikelyDate {
        /// The year as it was read.
        year: i32,
    },
    /// A time has no zone, and the mapping gives none.
    #[error("a time without a zone; set `offset` in the mapping, such as \"+08:00\" or \"Europe/Tallinn\"")]
    NoZone,
    /// A time is a number that a spreadsheet rounded to its first digits.
    #[error(
        "a time that a spreadsheet rounded to its first digits; import the original log, or format the \
         column as a number without decimals and save it again if the spreadsheet still has all digits"
    )]
    RoundedTime,
    /// A local time that a daylight saving change skipped.
    #[error("a local time that a daylight saving change skipped; check `offset` in the mapping")]
    SkippedTime,
    /// A time is in no recognised format.
    #[error("unrecognised time format; set `pattern` in the mapping, such as \"%d.%m.%Y %H:%M\"")]
    NoTime,
    /// A time is implausibly old, nearly always because of a wrong unit.
    #[error(
        "would be in the year {year}; check `unit` in the mapping, or set `unlikely = true` if this is \
         correct"
    )]
    LongAgo {
        /// The year in UTC.
        year: i32,
    },
    /// A time is in the future, usually because of a wrong zone.
    #[error(
        "would be {minutes} minutes from now; check this machine's clock and the mapping's `offset` and \
         `unit`, or set `unlikely = true` if this is correct"
    )]
    InFuture {
        /// The minutes by which it is ahead of the importer's clock.
        minutes: u64,
    },
    /// A grant's quota is 0, which a record would take for no limit.
    #[error("a quota of 0; leave it empty for no limit, or suspend the grant to allow nothing")]
    ZeroQuota,
    /// A value that the mapping's table does not list.
    #[error("a value that is not in the mapping's `values` table")]
    NotListed,
    /// A column of a register's mapping is not in the header.
    #[error("has no column `{name}`; check the name and `encoding`, or remove the column from the mapping")]
    MissingRegisterColumn {
        /// The column's name in the mapping.
        name: String,
    },
    /// No source gave a value that a licence needs.
    #[error(
        "missing; complete the row, or correct the field's source in the mapping. If an empty end date means \
         that there is no end, set `optional = true` for it"
    )]
    Required,
    /// The mapping does not know a licence's status.
    #[error("an unknown status; add it to `values` in the mapping as valid, expired, suspended or revoked")]
    UnknownStatus,
    /// A licence's status is a code that registries use in different ways. No row of its export may be imported.
    #[error(
        "the mapping does not say what this status code means, so nothing was written; ask the registry's keeper. \
         Use `--mapping cn-permits-1-valid` for 1 有效 and 2 无效, or `--mapping cn-permits-0-valid` for 0 正常, \
         1 撤销 and 2 异议. In a mapping file, replace `ambiguous`"
    )]
    AmbiguousStatus,
    /// A licence's status contradicts its validity.
    #[error(
        "the licence has expired, but `valid.to` is empty or in the future; correct the date, or map this \
         status to `revoked`"
    )]
    NotExpired,
    /// A period is empty.
    #[error(
        "is not after the period's start; correct the dates, or check `pattern` and `no_end` in the mapping"
    )]
    EndsBeforeStart,
    /// The end of a period is not a time.
    #[error(
        "not a time; if it means that there is no end, list it in the mapping, as in `no_end = [\"permanent\"]`. \
         Otherwise set `pattern`, such as \"%d.%m.%Y\""
    )]
    UnknownEnd,
    /// The end of a period may mean an instant or a whole day.
    #[error(
        "an end with a time of day; in the mapping, set `precision = \"day\"` if the period includes that \
         whole day, \"second\" if it includes that second, or \"millisecond\" if it ends at that instant"
    )]
    AmbiguousEnd,
    /// A workbook's cell shows something other than its value.
    #[error(transparent)]
    Misshown(crate::Misshown),
    /// A value that identifies a licence is not the registry's.
    #[error(
        "a placeholder, or a number that has a control character or was masked, rounded or reformatted, as \
         spreadsheets do (1.23E+17); correct it, or export the registry again without opening it in a spreadsheet"
    )]
    AlteredNumber,
    /// A licence's number identifies a person.
    #[error(
        "the number appears to contain a resident identity number or other personal data, which the ledger \
         refuses; map `licence` from another ID, such as the registry's record ID, and report uses under it. \
         If it is a public serial number, use a scheme that ends in -serial, such as permit-serial"
    )]
    PersonalNumber,
    /// A mapped record that the ledger's own checks refuse.
    #[error("the ledger would refuse it: {0}")]
    Refused(String),
}

impl RowFault {
    /// Whether a row is no header only because columns are missing.
    pub(crate) const fn is_lack_of_columns(&self) -> bool {
        matches!(
            self,
            Self::NoColumn
                | Self::NoListColumn
                | Self::MissingColumn { .. }
                | Self::MissingListColumn { .. }
                | Self::MissingRegisterColumn { .. }
        )
    }
}

/// Why a file cannot be read, or not any further. The rows before the error were returned.
#[derive(Debug, Error)]
pub enum FileError {
    /// The file can't be opened.
    #[error("{file}: cannot open: {source}")]
    Open {
        /// The file's path, as given.
        file: String,
        /// The operating system's error.
        source: io::Error,
    },
    /// A read failed.
    #[error("{file}: read failed after row {after_row}: {source}")]
    Read {
        /// The file's path, as given.
        file: String,
        /// The number of the last row returned, or 0.
        after_row: u64,
        /// The operating system's error.
        source: io::Error,
    },
    /// A registry has NUL bytes in place of rows.
    #[error(
        "{file}: has NUL bytes in place of rows, as an interrupted copy leaves them; fetch the file again"
    )]
    NulBytes {
        /// The file's path, as given.
        file: String,
    },
    /// A register's file is empty, or a registry has only a header.
    #[error("{file}: has no rows, as a failed export leaves it; export it again, or leave the file out")]
    NoRows {
        /// The file's path, as given.
        file: String,
    },
    /// A gzip file that ends before its trailer.
    #[error(
        "{file}: gzip data ends after row {after_row} without its trailer; fetch the file again and import \
         it: rows already in the ledger are skipped"
    )]
    TruncatedGzip {
        /// The file's path, as given.
        file: String,
        /// The number of the last row returned, or 0.
        after_row: u64,
    },
    /// A gzip file with damaged content or a wrong checksum. No row was returned.
    #[error("{file}: gzip data is damaged, so no row was imported: {source}; fetch the file again")]
    Corrupt {
        /// The file's path, as given.
        file: String,
        /// The decoder's error.
        source: io::Error,
    },
    /// Piped gzip data has damaged content or a wrong checksum.
    #[error("{file}: gzip data is damaged after row {after_row}: {source}; fetch the file again")]
    DamagedGzip {
        /// The file's path, as given.
        file: String,
        /// The number of the last row returned, or 0.
        after_row: u64,
        /// The decoder's error.
        source: io::Error,
    },
    /// A row shows that the file may be in another encoding. Only a pipe or a growing log has returned rows.
    #[error("{file}: refused at {at}: {what}")]
    Encoding {
        /// The file's path, as given.
        file: String,
        /// Where the row begins.
        at: Position,
        /// What is wrong with it.
        what: RowFault,
    },
    /// Rejects files were concatenated although their first lines specify different formats.
    #[error(
        "{file}: line {line}: the encoding or container log format changes here, probably because rejects \
         files were joined; split the file here and import both parts"
    )]
    Joined {
        /// The file's path, as given.
        file: String,
        /// The line where the second file begins, from 1.
        line: u64,
    },
    /// CSV files with different column orders were concatenated.
    #[error(
        "{file}: line {line}: a second header has different columns or a different order; move the rest to \
         its own file and import that"
    )]
    OtherHeader {
        /// The file's path, as given.
        file: String,
        /// The line of the second header, from 1.
        line: u64,
    },
    /// A CSV file without a header, or with a header that can't be used.
    #[error("{file}: header{}: {what}", if found.is_empty() { String::new() } else { format!(" {found:?}") })]
    Header {
        /// The file's path, as given.
        file: String,
        /// What is wrong with it.
        what: RowFault,
        /// The start of the header that was found; empty if the fault is not in one row.
        found: String,
    },
    /// The mapping cites an authorisation that the caller did not name.
    #[error("{file}: the mapping cites `{name}`, but no leaf was given for it")]
    Citation {
        /// The file's path, as given.
        file: String,
        /// Name of the citation.
        name: String,
    },
}

impl FileError {
    /// Whether the file or the mapping was a wrong choice, as opposed to damaged or unreadable.
    #[must_use]
    pub const fn is_unusable(&self) -> bool {
        matches!(
            self,
            Self::Open { .. }
                | Self::NoRows { .. }
                | Self::Header { .. }
                | Self::Encoding { .. }
                | Self::Citation { .. }
        )
    }
}
