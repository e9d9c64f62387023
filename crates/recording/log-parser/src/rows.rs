//! One file as a stream of records.

mod checks;
mod encoding;
mod header;
mod import;
mod iterator;
mod list;
mod reading;
mod row;
mod totals;
mod values;
mod workbook;
mod zeroed;

use std::borrow::Cow;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use encoding_rs::UTF_8;
use muniment_core::Hash;

use self::header::Header;
pub use self::import::Import;
pub use self::list::{ListRow, ListRows};
use self::reading::Reading;
pub use self::row::{EarlierTags, Former, Row};
pub use self::workbook::Hidden;
use self::zeroed::Zeroing;
use crate::container::{Share, unwrap_line};
use crate::digests::Digests;
use crate::error::{FileError, Position, RowFault};
use crate::input::{self, Kept, Opened, Writing};
use crate::lines::without_end;
use crate::mapping::{Format, Mapping};
use crate::texts::RowReader;
use crate::workbook::{Arrangement, file_at};

/// The prefix of a position line in a rejects file. 32 letters from a to p follow, which encode the next
/// row's position in its log.
pub const POSITION_PREFIX: &str = "# Where the next row stood in its log: ";

/// The prefix that a container log's rejects file gives to a row that itself looks like a runtime's line.
const WRAPPING: &[u8] = b"0000-01-01T00:00:00Z stdout F ";

/// The records of one file, in its order, with bounded memory.
///
/// After an [`IntakeError::Row`](crate::IntakeError::Row) the next rows follow; after an
/// [`IntakeError::File`](crate::IntakeError::File) the iterator ends.
pub struct Rows {
    file: String,
    import: Arc<Import>,
    mapping: Arc<Mapping>,
    texts: RowReader,
    header: Header,
    arrangement: Arrangement,
    digests: Digests,
    bytes_read: Arc<AtomicU64>,
    /// Whether the rows come from a file or a pipe, which [`FileError::Encoding`] can end.
    is_file: bool,
    /// The first line that marks a rejects file, parsed into a `Kept`. `None` for an ordinary log.
    rejects_marker: Option<Kept>,
    is_container_log: bool,
    /// The position line before the current row, in a rejects file.
    position_line: Vec<u8>,
    may_grow: bool,
    /// The length of the previous CSV row's last cell.
    last_cell_bytes: usize,
    zeroing: Zeroing,
    /// The first row whose licence number may have been formatted for display.
    formatted_licence: Option<Position>,
    /// The first row whose reason was left out.
    lost_reason: Option<Position>,
    /// The first licence's row that a workbook hides, wholly or in part. A sheet's plan marks each such row.
    hidden_licence: Option<Position>,
    /// Whether rows come with [`Row::formers`].
    has_formers: bool,
    /// The number of the current row, or 0 before the first.
    number: u64,
    skipped: u64,
    without_selector: u64,
    /// The number of lines skipped as a container's other output: see [`Self::remarks`].
    other_output: u64,
    /// The number of lines skipped because the mapping's `remark` matches.
    remark_lines: u64,
    /// The number of lines that look like rows but are not in the mapping's `stream`.
    rows_in_other_stream: u64,
    replaced_values: u64,
    fallbacks: u64,
    /// The remaining records of the current row, if the mapping has `each`.
    further: std::vec::IntoIter<Reading>,
    ended: bool,
}

impl Rows {
    /// Opens a file. Gzip is detected from its first bytes, and so is a register's workbook.
    ///
    /// # Errors
    /// [`FileError::Open`], [`FileError::Citation`], [`FileError::Encoding`], and for CSV any error in the
    /// header.
    pub fn open(path: &Path, mapping: &Mapping, import: Import) -> Result<Self, FileError> {
        let file = path.display().to_string();
        check_citations(&file, mapping, &import)?;

        let bytes_read = Arc::new(AtomicU64::new(0));
        let unreadable = |source| open_error(&file, source);
        if mapping.is_register()
            && mapping.reads_csv()
            && let Some(workbook) = file_at(path).map_err(unreadable)?
        {
            return Self::of_workbook(&file, &workbook, mapping, import);
        }
        if import.sheet.is_some() {
            let what = "--sheet needs an .xlsx workbook of entries, grants or licences; remove the option";
            return Err(unreadable(io::Error::new(io::ErrorKind::Unsupported, what)));
        }

        let (mut opened, garbled) = input::open(path, mapping, &bytes_read).map_err(unreadable)?;
        // A text pattern may be meant to match lines of markup.
        if !matches!(mapping.format, Format::Text(_)) {
            opened.refuse_markup().map_err(unreadable)?;
        }

        let mapping = Arc::new(mapping.clone());
        let import = Arc::new(import);
        let rows_of = |opened| Self::new(&file, opened, Arc::clone(&mapping), Arc::clone(&import));
        let rows = rows_of(opened)?;
        // The start of a pipe may lack the header.
        if let Some(Ok(garbled)) = garbled.map(rows_of) {
            garbled.check_file_encoding()?;
        }

        let zeroing = if path.is_file() { Zeroing::Unsearched(path.to_owned()) } else { Zeroing::Unknown };
        Ok(Self { bytes_read, is_file: true, zeroing, ..rows })
    }

    /// Reads uncompressed rows from memory. The last one needs no line ending. `name` stands for a file's
    /// name in errors. Invalid bytes affect only their row, because a sender cannot correct its text.
    ///
    /// # Errors
    /// As [`Self::open`].
    pub fn of_bytes(
        name: &str,
        text: Bytes,
        mapping: &Arc<Mapping>,
        import: Arc<Import>,
    ) -> Result<Self, FileError> {
        check_citations(name, mapping, &import)?;

        let opened = input::of_bytes(text, mapping).map_err(|source| open_error(name, source))?;
        Self::new(name, opened, Arc::clone(mapping), import)
    }

    fn new(
        file: &str,
        opened: Opened,
        mapping: Arc<Mapping>,
        import: Arc<Import>,
    ) -> Result<Self, FileError> {
        let Opened { layout, text, encoding, kept } = opened;
        let file = file.to_owned();
        if layout.needs_quotes {
            return Err(ambiguous_quotes(file));
        }

        let texts = RowReader::new(text, u64::from(kept.is_some()), (encoding, layout), &mapping);
        let mut texts = texts.map_err(|source| read_error(file.clone(), 0, source))?;
        let header = match &mapping.format {
            Format::Csv => Header::read(&file, &mut texts, &mapping, &import)?,
            Format::JsonLines | Format::Json | Format::Text(_) => Header::default(),
        };

        Ok(Self {
            file,
            import,
            mapping,
            texts,
            header,
            arrangement: Arrangement::default(),
            digests: Digests::new(),
            bytes_read: Arc::default(),
            is_file: false,
            rejects_marker: kept,
            is_container_log: layout.container == Share::All,
            position_line: Vec::new(),
            may_grow: false,
            last_cell_bytes: 0,
            zeroing: Zeroing::NotFound,
            formatted_licence: None,
            lost_reason: None,
            hidden_licence: None,
            has_formers: true,
            number: 0,
            skipped: 0,
            without_selector: 0,
            other_output: 0,
            remark_lines: 0,
            rows_in_other_stream: 0,
            replaced_values: 0,
            fallbacks: 0,
            further: Vec::new().into_iter(),
            ended: false,
        })
    }

    /// Sets whether the log may still grow, or was copied or compressed while it did. A last line without an
    /// ending is then an unfinished row, in a registry only if it looks cut off. Rejects files never grow,
    /// nor does a sheet in CSV: a spreadsheet saves it at once, and a person reads its plan.
    #[must_use]
    pub fn growing(mut self, may_grow: bool) -> Self {
        let is_saved_whole = self.is_rejects_file() || self.mapping.is_sheet() && self.mapping.reads_csv();
        self.may_grow = may_grow && !is_saved_whole;
        self
    }

    /// Skips computing [`Row::formers`], for callers that do not compare rows with a ledger.
    #[must_use]
    pub const fn without_formers(mut self) -> Self {
        self.has_formers = false;
        self
    }

    /// Whether the first line, [`KEPT`](crate::KEPT) or [`KEPT_AS_IS`](crate::KEPT_AS_IS), marks this as a
    /// rejects file, whose rows the ledger did not have.
    #[must_use]
    pub const fn is_rejects_file(&self) -> bool {
        self.rejects_marker.is_some()
    }

    /// Whether this is a container log, or has rows from one. Its rejects file must then be marked with
    /// [`KEPT_OF_CONTAINER`](crate::KEPT_OF_CONTAINER).
    #[must_use]
    pub const fn is_container_log(&self) -> bool {
        self.is_container_log
    }

    /// The encoding of the file's rows.
    #[must_use]
    pub fn writing(&self) -> Writing {
        if self.texts.encoding == UTF_8 { Writing::Utf8 } else { Writing::Mapped }
    }

    /// The number of rows so far, including bad ones.
    #[must_use]
    pub const fn rows(&self) -> u64 {
        self.number
    }

    /// The number of lines skipped so far because they are not rows or the mapping does not select them.
    #[must_use]
    pub const fn skipped(&self) -> u64 {
        self.skipped
    }

    /// The number of skipped rows that lack the field that `only` tests.
    #[must_use]
    pub const fn without_selector(&self) -> u64 {
        self.without_selector
    }

    /// The number of "remarks": lines skipped as a container's other output, on stderr or outside the
    /// mapping's `stream`. Lines that match the mapping's `remark` pattern are not included.
    #[must_use]
    pub const fn remarks(&self) -> u64 {
        self.other_output
    }

    /// Whether no row was found and the skipped lines do not explain that, so the mapping is probably wrong.
    /// In a quiet hour it is normal that no row has the value that `only` selects, or all match `remark`.
    #[must_use]
    pub const fn lacks_rows(&self) -> bool {
        let suspect = self.without_selector + self.other_output;
        self.number == 0
            && suspect > 0
            && suspect + self.remark_lines == self.skipped
            && (self.remark_lines == 0 || self.without_selector > 0 || self.rows_in_other_stream > 0)
    }

    /// The number of values so far that the ledger would refuse, and that were replaced or left out.
    #[must_use]
    pub const fn withheld(&self) -> u64 {
        self.replaced_values
    }

    /// The number of rows so far in which a field took a constant, because they lack its optional source.
    #[must_use]
    pub const fn fallbacks(&self) -> u64 {
        self.fallbacks
    }

    /// The number of runs of NUL bytes found so far in place of rows.
    #[must_use]
    pub const fn holes(&self) -> u64 {
        self.texts.holes.count
    }

    /// The number of bytes read so far, before decompression, for a progress bar.
    #[must_use]
    pub fn bytes_read(&self) -> u64 {
        self.bytes_read.load(Ordering::Relaxed)
    }

    /// The current row as it is in the file, without its line ending.
    #[must_use]
    pub fn raw(&self) -> &[u8] {
        without_end(&self.texts.raw)
    }

    /// The current row as a rejects file stores it, without a container runtime's wrapping. If a row of a
    /// container log itself looks wrapped, it is wrapped once more, because reading it removes one layer.
    #[must_use]
    pub fn for_rejects(&self) -> Cow<'_, [u8]> {
        let looks_wrapped = self.is_container_log && unwrap_line(self.raw(), false).is_some();
        if looks_wrapped { [WRAPPING, self.raw()].concat().into() } else { self.raw().into() }
    }

    /// The rejects file's line ([`POSITION_PREFIX`]) with the current row's position in its log, or empty.
    #[must_use]
    pub fn position_line(&self) -> &[u8] {
        &self.position_line
    }

    /// The digest of the text of all rows up to the current one. It does not depend on their records.
    #[must_use]
    pub const fn digest(&self) -> Hash {
        self.digests.digest()
    }

    /// Alternatives to [`Self::digest`] for a container log that was concatenated from rotated files. A
    /// runtime writes a long row in parts, and a rotation can fall between two of them. For each such point
    /// in the recent rows, this gives the digest that the current row has in a file that starts there.
    pub fn digests_if_rotated(&self) -> impl Iterator<Item = Hash> {
        self.digests.if_rotated()
    }

    /// Continues from the current row as the rotated file that has this digest.
    pub fn continue_as_rotated(&mut self, digest: Hash) {
        self.digests.continue_as(digest);
    }

    /// The header of a CSV file, which is needed to read its rows. Empty for other formats.
    #[must_use]
    pub fn header(&self) -> &[u8] {
        &self.header.text
    }

    /// What the user should know about a file that was read to its end, although no row was lost.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        let is_empty = self.number + self.skipped == 0 && !self.is_rejects_file();
        let formatted = self.formatted_licence.map(|at| {
            format!(
                "licence numbers have thousands separators or full-width digits, first on {at}; they are recorded \
                 as written, so correct them unless they were issued that way"
            )
        });

        let lost = self.lost_reason.map(|at| {
            format!("reasons that the ledger would refuse, such as those with personal data, were left out, first on {at}")
        });

        let hidden =
            self.hidden_licence.map(|at| format!("hidden rows and columns count too, first on {at}"));

        let warnings = self
            .header
            .warnings
            .iter()
            .chain(&formatted)
            .chain(&lost)
            .chain(&hidden)
            .map(String::as_str)
            .chain(is_empty.then_some("it has no rows"));
        warnings.map(|warning| format!("{}: warning: {warning}", self.file)).collect()
    }
}

fn without_padding(text: &[u8]) -> &[u8] {
    let end = text.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
    &text[..end]
}

const fn ambiguous_quotes(file: String) -> FileError {
    FileError::Header { file, what: RowFault::AmbiguousQuotes, found: String::new() }
}

fn check_citations(file: &str, mapping: &Mapping, import: &Import) -> Result<(), FileError> {
    match mapping.required_citations().find(|name| !import.citations.contains_key(*name)) {
        Some(name) => Err(FileError::Citation { file: file.to_owned(), name: name.to_owned() }),
        None => Ok(()),
    }
}

fn open_error(file: &str, source: io::Error) -> FileError {
    let file = file.to_owned();
    match source.kind() {
        io::ErrorKind::UnexpectedEof => FileError::TruncatedGzip { file, after_row: 0 },
        io::ErrorKind::InvalidInput => FileError::Corrupt { file, source },
        _ => FileError::Open { file, source },
    }
}

fn read_error(file: String, after_row: u64, source: io::Error) -> FileError {
    // Only flate2 returns these kinds of error. Reading a plain file never does.
    match source.kind() {
        io::ErrorKind::UnexpectedEof => FileError::TruncatedGzip { file, after_row },
        io::ErrorKind::InvalidInput | io::ErrorKind::InvalidData => {
            FileError::DamagedGzip { file, after_row, source }
        }
        _ => FileError::Read { file, after_row, source },
    }
}
