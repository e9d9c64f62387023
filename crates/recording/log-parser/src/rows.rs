//! One file as a stream of records.

mod checks;
mod encoding;
mod header;
mod reading;
mod values;
mod zeroed;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use encoding_rs::UTF_8;
use muniment_core::tag::{Person, TagKeys};
use muniment_core::v1::{Record, Time};
use muniment_core::{BureauNumber, Hash, LeafIndex, LedgerId, RulesVersion, UnixMillis};

use self::header::Header;
use self::reading::Reading;
use self::zeroed::Zeroing;
use crate::checked::Checked;
use crate::container::{Share, unwrap_line};
use crate::digests::Digests;
use crate::error::{FileError, IntakeError, Position, RowError, RowFault};
use crate::fields::Fields;
use crate::grant::Held;
use crate::input::{self, Kept, Opened, Writing};
use crate::lines::without_end;
use crate::mapping::{Fault, Format, Mapping};
use crate::quotes::{Quotes, has_escaped_quote};
use crate::spelling::column_name;
use crate::target::Status;
use crate::texts::RowReader;

/// The parameters of an import, besides the file and the mapping.
#[derive(Clone, Debug)]
pub struct Import {
    /// The ledger that the records are for.
    pub ledger_id: LedgerId,
    /// The bureau that submits them.
    pub submitter: BureauNumber,
    /// Leaves for the names that the mapping cites.
    pub citations: BTreeMap<String, LeafIndex>,
    /// The rules version in force.
    pub rules: RulesVersion,
    /// The authorisations that rows may cite, by each name of their grantee and their processors.
    pub grants: BTreeMap<String, Held>,
    /// The names and prefixes of the grantors whose authorisations are too many to be in `grants`.
    pub unlisted_grantors: Vec<String>,
    /// Other bureaus' grants to the submitter's parties whose grantor has no owner, by grantor and party.
    pub ownerless_grants: BTreeMap<(String, String), LeafIndex>,
    /// The submitter's tag keys, if the mapping tags persons.
    pub tag_keys: Option<Arc<TagKeys>>,
    /// The importer's clock, for rejecting future times. It is read for each row, as imports may take days.
    pub now: fn() -> UnixMillis,
}

impl Import {
    /// An import under the newest rules that knows no authorisations by their grantee.
    #[must_use]
    pub fn new(
        ledger_id: LedgerId,
        submitter: BureauNumber,
        citations: BTreeMap<String, LeafIndex>,
        now: fn() -> UnixMillis,
    ) -> Self {
        let rules = RulesVersion::NEWEST;
        let grants = BTreeMap::new();
        Self {
            ledger_id,
            submitter,
            citations,
            rules,
            grants,
            unlisted_grantors: Vec::new(),
            ownerless_grants: BTreeMap::new(),
            tag_keys: None,
            now,
        }
    }
}

/// The prefix of a position line in a rejects file. 32 letters from a to p follow, which encode the next
/// row's position in its log.
pub const POSITION_PREFIX: &str = "# Where the next row stood in its log: ";

/// The prefix that a container log's rejects file gives to a row that itself looks like a runtime's line.
const WRAPPING: &[u8] = b"0000-01-01T00:00:00Z stdout F ";

/// One row's record, which passed all checks that need no ledger state. It has no stream position yet.
#[derive(Clone, Debug, PartialEq)]
pub struct Row {
    /// Number of the row, from 1.
    pub number: u64,
    /// Where it begins in the file.
    pub at: Position,
    /// Whether the row may still be being written.
    pub is_unfinished: bool,
    /// The record.
    pub record: Record,
    /// The suspension or revocation of the licence that `record` issues. Submit both together.
    pub end: Option<Box<Record>>,
    /// The holders of the licence that `record` issues. It has the tag of the first.
    pub holders: Vec<Person>,
    /// What a register says about the state of the licence or the grant.
    pub status: Option<Status>,
    /// Why a grant is changed, suspended or revoked.
    pub reason: String,
    /// The tags that the row's persons had before the year's tag key was replaced.
    pub earlier_tags: EarlierTags,
    /// The log's exchange ID, if the ledger refuses it or it starts like one of the importer's own, such as
    /// `import-row:7`. The caller must then replace the ID in `record` by a keyed hash of these bytes.
    pub refused_id: Option<Vec<u8>>,
    /// The row's former records: those that earlier imports may have made of it, newest first.
    pub formers: Vec<Former>,
    /// Why the row must not be written: its citation or its tags could not be determined, or its licence has a
    /// disability card's number. That is no error if the ledger already has the row.
    pub unwritable: Option<Box<RowError>>,
    /// The authorisations that cover it, if quotas decide which to cite. The record cites the first.
    pub allowances: Vec<crate::Allowance>,
    /// The result of the gateway's check, if the row has one.
    pub checked: Option<Checked>,
    /// The log's own time, if the record claims another because of that result.
    pub logged_at: Option<Time>,
}

/// Pairs of a record's tag, and the same person's tag under one of that year's keys.
pub type EarlierTags = Vec<(Vec<u8>, [u8; 32])>;

/// A former record of a row: what the row gives with an earlier release's spelling, an earlier rules version
/// or the mapping's `former` sources. If the ledger has this record, the row was already imported.
#[derive(Clone, Debug, PartialEq)]
pub struct Former {
    /// The record.
    pub record: Record,
    /// As [`Row::refused_id`].
    pub refused_id: Option<Vec<u8>>,
    /// Whether the current mapping may also have made this record of the row, under other grants or in an
    /// earlier release. If not, an equal record that the current mapping wrote came from a different row.
    pub is_variant: bool,
}

/// The records of one file, in its order, with bounded memory.
///
/// After an [`IntakeError::Row`] the next rows follow; after an [`IntakeError::File`] the iterator ends.
pub struct Rows {
    file: String,
    import: Arc<Import>,
    mapping: Arc<Mapping>,
    texts: RowReader,
    header: Header,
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
            && let Some(opened) = input::open_workbook(path).map_err(unreadable)?
        {
            let mut mapping = mapping.clone();
            mapping.quotes = Some(Quotes::Doubled);
            return Self::new(&file, opened, Arc::new(mapping), Arc::new(import));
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
    /// ending is then an unfinished row, in a registry only if it looks cut off. Rejects files never grow.
    #[must_use]
    pub fn growing(mut self, may_grow: bool) -> Self {
        self.may_grow = may_grow && self.rejects_marker.is_none();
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

        let warnings = self
            .header
            .warnings
            .iter()
            .chain(&formatted)
            .chain(&lost)
            .map(String::as_str)
            .chain(is_empty.then_some("it has no rows"));
        warnings.map(|warning| format!("{}: warning: {warning}", self.file)).collect()
    }

    /// If the current CSV row is another header, with most of the mapped columns, returns whether its columns
    /// are as before. An empty row gives `Some(true)` too.
    fn repeated_header(&self) -> Option<bool> {
        if self.is_empty() || !self.header.text.is_empty() && self.header.text == self.raw() {
            return Some(true);
        }

        let cells: Vec<&[u8]> = self.texts.columns()?.collect();
        let names = self.header.names.iter().enumerate().filter(|(_, name)| !name.is_empty());
        let is_present = |name: &str| {
            cells.iter().any(|cell| cell.trim_ascii().eq_ignore_ascii_case(name.as_bytes().trim_ascii()))
        };
        let found = names.clone().filter(|(_, name)| is_present(name)).count();

        // Some columns may have been renamed, or the header may follow an unfinished row on its line.
        let is_header =
            2 * found > names.clone().count() && !self.header.is_row(&cells, &self.mapping, &self.import);
        let has_moved = |(column, name): (usize, &String)| column_name(cells[column]) != column_name(name);
        is_header.then(|| cells.len() == self.header.names.len() && !names.clone().any(has_moved))
    }

    /// Ends reading with an error about the current line.
    fn stop(&mut self, fault: impl FnOnce(String, u64) -> FileError) -> IntakeError {
        self.ended = true;
        fault(self.file.clone(), self.texts.at.line).into()
    }

    /// Whether the current row is a CSV row of empty cells.
    fn is_empty(&self) -> bool {
        let is_empty = |cell: &[u8]| cell.trim_ascii().is_empty();
        !self.texts.is_open && self.texts.columns().is_some_and(|mut cells| cells.all(is_empty))
    }

    /// Counts the current line as skipped and returns true, if it is other server output and not a row.
    fn skip_if_not_row(&mut self, may_be_tail: bool) -> bool {
        let is_declared = self.matches_remark();
        let is_elsewhere = !is_declared && self.is_in_other_stream();
        if !(is_declared || is_elsewhere || !may_be_tail && self.is_stderr_output()) {
            return false;
        }

        self.skipped += 1;
        self.remark_lines += u64::from(is_declared);
        self.other_output += u64::from(!is_declared);
        self.rows_in_other_stream += u64::from(is_elsewhere && self.looks_like_row());
        true
    }

    /// Returns the row's record, or `None` if the mapping does not select the row.
    fn record(&mut self) -> Result<Option<Reading>, Fault> {
        if self.texts.is_garbled {
            return self.garbled_record();
        }

        let fields = self.fields().map_err(|fault| (None, fault))?;
        self.record_of(&fields, false)
    }

    /// Returns the record for these possibly garbled values, or `None` if the mapping skips the row.
    fn record_of(&mut self, fields: &Fields, is_garbled: bool) -> Result<Option<Reading>, Fault> {
        self.mapping.check_shown(fields)?;

        if !self.mapping.selects(fields) {
            let lacks_selector = !self.mapping.has_selector(fields);
            if lacks_selector && self.texts.origin.is_unwrapped {
                return Err((None, RowFault::NotContainerLine));
            }
            if lacks_selector {
                self.check_not_envelope().map_err(|fault| (None, fault))?;
            }

            self.without_selector += u64::from(lacks_selector);
            return Ok(None);
        }

        if let Some(path) = &self.mapping.numbered_list
            && fields.get(path).is_some_and(|list| list.get(1).is_some())
        {
            return Err((None, RowFault::Envelope { path: path.clone() }));
        }

        if self.formatted_licence.is_none() && self.mapping.has_formatted_licence(fields) {
            self.formatted_licence = Some(self.texts.at);
        }

        let zeroed = self.zeroed_fault(fields);
        let readings = self.readings(fields, is_garbled).map_err(|fault| match fault.1 {
            RowFault::Missing | RowFault::MissingTime => {
                self.check_not_envelope().err().map_or(fault, |envelope| (None, envelope))
            }
            _ => fault,
        });

        let mut readings = readings.map_err(|fault| self.mapping.without_fallback(fault))?;
        self.fallbacks += u64::from(readings.iter().any(|reading| reading.notes.is_fallback));
        for reading in &mut readings {
            if zeroed.is_some() {
                reading.untagged.clone_from(&zeroed);
            }
            self.replaced_values += reading.replaced_values;
            if reading.notes.has_lost_reason {
                self.lost_reason.get_or_insert(self.texts.at);
            }
        }

        self.further = readings.into_iter();
        Ok(self.further.next())
    }
}

impl Iterator for Rows {
    type Item = Result<Row, IntakeError>;

    fn next(&mut self) -> Option<Self::Item> {
        if let Some(reading) = self.further.next() {
            // Reading ends at an unfinished row, so `ended` shows whether this row is one.
            return Some(Ok(self.row(reading, self.number, self.ended)));
        }

        let mut position_line = Vec::new();
        while !self.ended {
            let found = match self.texts.advance() {
                Ok(Some(found)) => found,
                // A log may be allocated ahead of its rows, but an export is written at once.
                Ok(None) if self.mapping.is_register() && self.holes() > 0 => {
                    return Some(Err(self.stop(|file, _| FileError::NulBytes { file })));
                }
                Ok(None) => break,
                Err(source) => {
                    self.ended = true;
                    return Some(Err(read_error(self.file.clone(), self.number, source).into()));
                }
            };

            // The initial scan misses what was written later, or lies further on in a pipe.
            if self.mapping.lacks_quotes() && has_escaped_quote(self.texts.text()) {
                return Some(Err(self.stop(|file, _| ambiguous_quotes(file))));
            }
            if self.is_file
                && found.is_ok()
                && let Err(error) = self.check_encoding()
            {
                self.ended = true;
                return Some(Err(error.into()));
            }

            // Rejects files may have been concatenated.
            match Kept::of(self.raw()).filter(|_| self.is_rejects_file()) {
                None => {}
                same if same == self.rejects_marker => continue,
                Some(_) => return Some(Err(self.stop(|file, line| FileError::Joined { file, line }))),
            }

            // Concatenated CSV files repeat their headers, and spreadsheets leave empty rows.
            match found.is_ok().then(|| self.repeated_header()).flatten() {
                None => {}
                Some(true) => continue,
                Some(false) => {
                    return Some(Err(self.stop(|file, line| FileError::OtherHeader { file, line })));
                }
            }

            if self.is_rejects_file() && is_position_line(self.raw()) {
                position_line = self.raw().to_vec();
                continue;
            }

            self.position_line = std::mem::take(&mut position_line);
            self.digests.add_row(&self.texts);
            let number = self.number + 1;
            let at = self.texts.at;
            let is_unfinished = self.is_unfinished();

            // Stop here, because anything written meanwhile is the rest of this row and not a new one.
            self.ended = is_unfinished;
            self.last_cell_bytes = self.last_cell().len();
            let may_be_tail = self.may_be_tail();
            if !is_unfinished && self.skip_if_not_row(may_be_tail) {
                continue;
            }

            let found = match self.texts.origin.is_incomplete {
                // A complete JSON object can lack only its line ending, because the program crashed.
                true if !self.is_whole_object() => Err(RowFault::IncompleteLine),
                _ if self.texts.origin.is_ambiguous => Err(RowFault::AmbiguousLine),
                _ if may_be_tail => Err(RowFault::MayBeTail),
                _ if found.is_ok() && self.may_lack_beginning() => Err(RowFault::AfterNulBytes),
                _ if is_unfinished && found == Err(RowFault::OpenQuote) => Err(RowFault::OpenQuoteAtEnd),
                _ => found.and_then(|()| self.check_one_row()),
            };

            let row = match found.map_err(|fault| (None, fault)).and_then(|()| self.record()) {
                Ok(Some(reading)) => Ok(self.row(reading, number, is_unfinished)),
                Err((field, fault @ RowFault::OpenQuoteAtEnd)) => {
                    Err(RowError { file: self.file.clone(), at, field, fault }.into())
                }
                _ if is_unfinished => Err(RowError::unfinished(&self.file, at).into()),
                Ok(None) => {
                    self.skipped += 1;
                    continue;
                }
                Err((field, fault)) => Err(RowError { file: self.file.clone(), at, field, fault }.into()),
            };

            self.number = number;
            return Some(row);
        }

        self.ended = true;
        None
    }
}

fn without_padding(text: &[u8]) -> &[u8] {
    let end = text.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
    &text[..end]
}

const fn ambiguous_quotes(file: String) -> FileError {
    FileError::Header { file, what: RowFault::AmbiguousQuotes, found: String::new() }
}

fn is_position_line(line: &[u8]) -> bool {
    let letters = line.strip_prefix(POSITION_PREFIX.as_bytes()).unwrap_or_default();
    letters.len() == 32 && letters.iter().all(|letter| (b'a'..=b'p').contains(letter))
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
