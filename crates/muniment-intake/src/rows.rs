//! One file as a stream of records.

mod doubts;
mod header;
mod reading;
mod values;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use encoding_rs::Encoding;
use muniment_core::v1::Record;
use muniment_core::{BureauNumber, Hash, LeafIndex, LedgerId, RulesVersion, UnixMillis};

use self::header::Header;
use self::reading::Reading;
use crate::container::{Share, unwrapped};
use crate::digests::Digests;
use crate::error::{FileError, IntakeError, Position, RowError, RowFault};
use crate::fields::Fields;
use crate::grant::Grant;
use crate::input::{self, Kept, Opened, Writing};
use crate::lines::without_end;
use crate::mapping::{Fault, Format, Mapping};
use crate::spelling::column_name;
use crate::texts::Texts;

/// What an import is told besides the file and the mapping.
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
    /// The authorisations that rows may cite, by each name of their grantee.
    pub grants: BTreeMap<String, Vec<Grant>>,
    /// The importer's clock: what lies ahead of it is questioned. It is read for each row, since an import may run for days.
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
        Self { ledger_id, submitter, citations, rules: RulesVersion::NEWEST, grants: BTreeMap::new(), now }
    }
}

/// How a line begins that is no row, in a file of kept rows: 32 letters from a to p follow, which say where the next row stood.
pub const PLACE: &str = "# Where the next row stood in its log: ";

/// What stands before a row that looks like a runtime's line itself, in a file of rows that a container's log had.
const WRAPPING: &[u8] = b"0000-01-01T00:00:00Z stdout F ";

/// One row's record, which passed every check that needs no ledger state. It has no place in a stream yet.
#[derive(Clone, Debug, PartialEq)]
pub struct Row {
    /// Number of the row, from 1.
    pub number: u64,
    /// Where it begins in the file.
    pub at: Position,
    /// Whether the rest of it may still be to come.
    pub is_unfinished: bool,
    /// The record.
    pub record: Record,
    /// The id that the log gives its exchange, if the ledger refuses it, or if it might pass for one that an importer made. What the record has is not to be
    /// used then.
    pub refused_id: Option<Vec<u8>>,
    /// What earlier imports may have made of the row instead, newest first.
    pub formers: Vec<Former>,
    /// Why it must not be written, if it is unknown what it should cite. It can still be recognised in the ledger.
    pub unwritable: Option<Box<RowError>>,
}

/// A row as read with a release's spelling, an earlier rules version or the mapping's `former` sources. A ledger that
/// has this record has the row.
#[derive(Clone, Debug, PartialEq)]
pub struct Former {
    /// The record.
    pub record: Record,
    /// As [`Row::refused_id`].
    pub refused_id: Option<Vec<u8>>,
}

/// The records of one file, in its order, with bounded memory.
///
/// After an [`IntakeError::Row`] the next rows follow; after an [`IntakeError::File`] the iterator ends.
pub struct Rows {
    file: String,
    import: Import,
    mapping: Mapping,
    texts: Texts,
    /// Whether nothing told how a table's quotes are written.
    quotes_are_guessed: bool,
    header: Header,
    digests: Digests,
    bytes_read: Arc<AtomicU64>,
    /// Whether it was made UTF-8 of UTF-16.
    was_utf16: bool,
    /// Whether some of its lines can't be UTF-8.
    has_others: bool,
    /// What it is written in, most likely, instead of what the mapping says.
    other: Option<&'static Encoding>,
    /// Whether enough of its lines are in the encoding that it is read in to tell that all of it is.
    is_settled: bool,
    writing: Writing,
    /// The first line by which its rows were kept for another try, if they were.
    kept: Option<Kept>,
    /// Whether it is a container's log.
    is_container_s: bool,
    /// What the file says of the row read last.
    remark: Vec<u8>,
    /// Whether somebody may still write it.
    may_grow: bool,
    /// Whether rows come with [`Row::formers`].
    has_formers: bool,
    /// Number of the row read last; 0 before the first.
    number: u64,
    passed_over: u64,
    untold: u64,
    remarks: u64,
    /// Passed over because the mapping's `remark` matches.
    told: u64,
    /// Like rows, and not in the mapping's `stream`.
    strays: u64,
    withheld: u64,
    fallbacks: u64,
    serials: u64,
    /// The further records of the row read last, if the mapping has `each`.
    further: std::vec::IntoIter<Reading>,
    ended: bool,
}

impl Rows {
    /// Opens a file, plain or gzip by its first bytes.
    ///
    /// # Errors
    /// [`FileError::Open`], [`FileError::Citation`], and for CSV whatever its header shows.
    pub fn open(path: &Path, mapping: &Mapping, import: Import) -> Result<Self, FileError> {
        let file = path.display().to_string();
        if let Some(name) = mapping.required_citations().find(|name| !import.citations.contains_key(*name)) {
            return Err(FileError::Citation { file, name: name.to_owned() });
        }
        let bytes_read = Arc::new(AtomicU64::new(0));
        let opened = input::open(path, mapping, &bytes_read).and_then(|mut opened| match mapping.format {
            // Its pattern may describe lines of markup.
            Format::Text(_) => Ok(opened),
            _ => opened.refuse_markup().map(|()| opened),
        });
        let Opened { was_utf16, has_others, other, is_settled, layout, text, encoding, writing, kept } =
            opened.map_err(|source| match source.kind() {
                io::ErrorKind::InvalidInput => FileError::Corrupt { file: file.clone(), source },
                _ => FileError::Open { file: file.clone(), source },
            })?;
        let texts = Texts::new(text, u64::from(kept.is_some()), (encoding, layout), mapping);
        let mut texts = texts.map_err(|source| read_error(file.clone(), 0, source))?;
        let header = match &mapping.format {
            Format::Csv if layout.quotes.is_none() => {
                return Err(unclear_quotes(file));
            }
            Format::Csv => Header::read(&file, &mut texts, mapping, &import)?,
            Format::JsonLines | Format::Json | Format::Text(_) => Header::default(),
        };
        let quotes_are_guessed = layout.is_guess && matches!(mapping.format, Format::Csv);
        let mapping = mapping.clone();
        Ok(Self {
            file,
            import,
            mapping,
            texts,
            quotes_are_guessed,
            header,
            digests: Digests::new(),
            bytes_read,
            was_utf16,
            has_others,
            other,
            is_settled,
            writing,
            kept,
            is_container_s: layout.container == Share::All,
            remark: Vec::new(),
            may_grow: false,
            has_formers: true,
            number: 0,
            passed_over: 0,
            untold: 0,
            remarks: 0,
            told: 0,
            strays: 0,
            withheld: 0,
            fallbacks: 0,
            serials: 0,
            further: Vec::new().into_iter(),
            ended: false,
        })
    }

    /// Takes the file for a log that grows, or was copied or packed while it did: where it ends within a line, the rest may still be to come,
    /// and the row is unfinished. Files of kept rows don't grow.
    #[must_use]
    pub fn growing(mut self, may_grow: bool) -> Self {
        self.may_grow = may_grow && self.kept.is_none();
        self
    }

    /// Saves the work for [`Row::formers`], where rows are not compared with a ledger.
    #[must_use]
    pub const fn without_formers(mut self) -> Self {
        self.has_formers = false;
        self
    }

    /// Whether the file says by its first line, [`KEPT`](crate::KEPT) or [`KEPT_AS_IS`](crate::KEPT_AS_IS), that its rows were kept for
    /// another try: the ledger did not have them.
    #[must_use]
    pub const fn were_kept(&self) -> bool {
        self.kept.is_some()
    }

    /// Whether it is a container's log, or has rows of one: a file that keeps its rows must say so
    /// ([`KEPT_OF_CONTAINER`](crate::KEPT_OF_CONTAINER)).
    #[must_use]
    pub const fn is_container_s(&self) -> bool {
        self.is_container_s
    }

    /// What the file's rows are written in.
    #[must_use]
    pub const fn writing(&self) -> Writing {
        self.writing
    }

    /// Rows up to now, bad ones included.
    #[must_use]
    pub const fn rows(&self) -> u64 {
        self.number
    }

    /// Rows up to now that the mapping does not mean.
    #[must_use]
    pub const fn passed_over(&self) -> u64 {
        self.passed_over
    }

    /// Those among them that lack the field by which the mapping tells.
    #[must_use]
    pub const fn untold(&self) -> u64 {
        self.untold
    }

    /// Those among them that are no rows, but what a container wrote besides, to stderr or elsewhere than its rows.
    #[must_use]
    pub const fn remarks(&self) -> u64 {
        self.remarks
    }

    /// Whether there is no row up to now, and what was passed over is no reason for it: most likely the mapping is not for this file. That no row had the value
    /// that `only` asks for, or that a server said nothing but what `remark` names, is what a quiet hour looks like.
    #[must_use]
    pub const fn lacks_rows(&self) -> bool {
        let suspect = self.untold + self.remarks;
        self.number == 0
            && suspect > 0
            && suspect + self.told == self.passed_over
            && (self.told == 0 || self.untold > 0 || self.strays > 0)
    }

    /// Values up to now that the ledger refuses, and in whose place the mapping says something else.
    #[must_use]
    pub const fn withheld(&self) -> u64 {
        self.withheld
    }

    /// Rows up to now of which a field took a constant, because they lack its optional source.
    #[must_use]
    pub const fn fallbacks(&self) -> u64 {
        self.fallbacks
    }

    /// Exchange IDs up to now that were withheld, and that rules version 3 would take as they are.
    #[must_use]
    pub const fn serials(&self) -> u64 {
        self.serials
    }

    /// Stretches of zeros up to now that stand in place of rows.
    #[must_use]
    pub const fn holes(&self) -> u64 {
        self.texts.holes.count
    }

    /// Bytes of the file read up to now, as they lie on disk: for a progress bar.
    #[must_use]
    pub fn bytes_read(&self) -> u64 {
        self.bytes_read.load(Ordering::Relaxed)
    }

    /// The row that came last as the file has it, without its line end.
    #[must_use]
    pub fn raw(&self) -> &[u8] {
        without_end(&self.texts.raw)
    }

    /// The same for a file that keeps it for another try. Of a container's log it is what stood in its runtime's line: where somebody sent
    /// what looks like such a line itself, it gets another one around it, which is taken off when it is read.
    #[must_use]
    pub fn to_keep(&self) -> Cow<'_, [u8]> {
        let looks_wrapped = self.is_container_s && unwrapped(self.raw(), false).is_some();
        if looks_wrapped { [WRAPPING, self.raw()].concat().into() } else { self.raw().into() }
    }

    /// The line in which a file of kept rows says where the row that came last stood ([`PLACE`]). Empty where there is none.
    #[must_use]
    pub fn remark(&self) -> &[u8] {
        &self.remark
    }

    /// Digest of the texts of all rows up to the one that came last, whatever the mapping makes of them.
    #[must_use]
    pub const fn digest(&self) -> Hash {
        self.digests.digest()
    }

    /// The same digest in each file that may begin within a row that a container wrote in parts a few rows ago: there is one, where the
    /// log was rotated there and its files were joined here.
    pub fn digests_if_rotated(&self) -> impl Iterator<Item = Hash> {
        self.digests.if_rotated()
    }

    /// Goes on as the file that has this digest, from the row that came last.
    pub fn go_on_as_rotated(&mut self, digest: Hash) {
        self.digests.go_on_as(digest);
    }

    /// The text of a CSV file's header, which its rows mean nothing without; empty for others.
    #[must_use]
    pub fn header(&self) -> &[u8] {
        &self.header.text
    }

    /// What the user should know about a file that was read to its end, although no row was lost.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        let is_empty = self.number + self.passed_over == 0 && !self.were_kept();
        let warnings =
            self.header.warnings.iter().map(String::as_str).chain(is_empty.then_some("it has no rows"));
        warnings.map(|warning| format!("{}: warning: {warning}", self.file)).collect()
    }

    /// Of a table's row that names most columns which the mapping reads, and so says how those behind it are to be read: whether that is as
    /// before. Of an empty one, too.
    fn header_again(&self) -> Option<bool> {
        if self.is_empty() || !self.header.text.is_empty() && self.header.text == self.raw() {
            return Some(true);
        }
        let cells: Vec<&[u8]> = self.texts.columns()?.collect();
        let names = self.header.names.iter().enumerate().filter(|(_, name)| !name.is_empty());
        let is_there = |name: &str| {
            cells.iter().any(|cell| cell.trim_ascii().eq_ignore_ascii_case(name.as_bytes().trim_ascii()))
        };
        let found = names.clone().filter(|(_, name)| is_there(name)).count();
        // Some names may be others by now, or stand behind a row without its end.
        let is_header =
            2 * found > names.clone().count() && !self.header.is_row(&cells, &self.mapping, &self.import);
        let has_moved = |(column, name): (usize, &String)| column_name(cells[column]) != column_name(name);
        is_header.then(|| cells.len() == self.header.names.len() && !names.clone().any(has_moved))
    }

    /// Reads no further, because of what stands at this line.
    fn stop(&mut self, fault: impl FnOnce(String, u64) -> FileError) -> IntakeError {
        self.ended = true;
        fault(self.file.clone(), self.texts.at.line).into()
    }

    /// Whether it is a table's row of empty cells.
    fn is_empty(&self) -> bool {
        let is_empty = |cell: &[u8]| cell.trim_ascii().is_empty();
        !self.texts.is_open && self.texts.columns().is_some_and(|mut cells| cells.all(is_empty))
    }

    /// Whether it is no row, but what a server says besides: then it is counted as that.
    fn is_no_row(&mut self, is_rest: bool) -> bool {
        let is_told = self.is_told_remark();
        let is_elsewhere = !is_told && self.is_elsewhere();
        if !(is_told || is_elsewhere || !is_rest && self.is_remark()) {
            return false;
        }
        self.passed_over += 1;
        self.told += u64::from(is_told);
        self.remarks += u64::from(!is_told);
        self.strays += u64::from(is_elsewhere && self.is_like_row());
        true
    }

    /// The row's record; none where the mapping passes it over.
    fn record(&mut self) -> Result<Option<Reading>, Fault> {
        let (fields, misread) = (self.fields(), self.misread());
        let is_sound = |fields: &Fields| {
            let paths = self.mapping.fields();
            // Behind a byte that is none of UTF-8 the next sign is found again; in others it may be made of halves. Some words in GBK are
            // UTF-8, too, so that the rest of the file must tell.
            let is_certain =
                self.mapping.encoding_is_certain || self.is_settled && misread == Some(RowFault::NotUtf8);
            fields.are_ascii(paths) || is_certain && fields.are_whole(paths)
        };
        let Some(fault) = misread.clone().filter(|_| !fields.as_ref().is_ok_and(is_sound)) else {
            return self.record_of(&fields.map_err(|fault| (None, fault))?, false);
        };
        match fields {
            Ok(fields) if self.may_be_sent(&fault, &fields) => {
                let is_certain = self.mapping.encoding_is_certain;
                self.record_of(&fields, true).map_err(|found| match found.1 {
                    // Where there is no doubt of the encoding, something else is wrong, too.
                    ref other if is_certain && *other != RowFault::LostCharacter => found,
                    _ => (None, fault),
                })
            }
            _ => Err((None, fault)),
        }
    }

    /// The record of a row with these values; none where the mapping passes it over. Some may be garbled.
    fn record_of(&mut self, fields: &Fields, is_garbled: bool) -> Result<Option<Reading>, Fault> {
        if !self.mapping.is_meant(fields) {
            let is_untold = !self.mapping.can_tell(fields);
            if is_untold && self.texts.written.is_of_none {
                return Err((None, RowFault::UnlikeOthers));
            }
            if is_untold {
                self.is_no_envelope().map_err(|fault| (None, fault))?;
            }
            self.untold += u64::from(is_untold);
            return Ok(None);
        }
        if let Some(path) = &self.mapping.numbered_list
            && fields.get(path).is_some_and(|list| list.get(1).is_some())
        {
            return Err((None, RowFault::Envelope { path: path.clone() }));
        }
        let readings = self.readings(fields, is_garbled).map_err(|fault| match fault.1 {
            RowFault::Missing | RowFault::MissingTime => {
                self.is_no_envelope().err().map_or(fault, |it| (None, it))
            }
            _ => fault,
        })?;
        self.fallbacks += u64::from(readings.iter().any(|reading| reading.notes.is_fallback));
        for reading in &readings {
            self.withheld += reading.withheld;
            self.serials += u64::from(reading.is_serial && self.import.rules < RulesVersion::PARTIES);
        }
        self.further = readings.into_iter();
        Ok(self.further.next())
    }
}

impl Iterator for Rows {
    type Item = Result<Row, IntakeError>;

    fn next(&mut self) -> Option<Self::Item> {
        if let Some(reading) = self.further.next() {
            // No row is read behind an unfinished one.
            return Some(Ok(self.row(reading, self.number, self.ended)));
        }
        let mut remark = Vec::new();
        while !self.ended {
            let found = match self.texts.advance() {
                Ok(Some(found)) => found,
                Ok(None) => break,
                Err(source) => {
                    self.ended = true;
                    return Some(Err(read_error(self.file.clone(), self.number, source).into()));
                }
            };
            // Written since the file was looked at, or behind the beginning of what comes through a pipe.
            if self.quotes_are_guessed && self.texts.text().windows(2).any(|pair| pair == br#"\""#) {
                return Some(Err(self.stop(|file, _| unclear_quotes(file))));
            }
            // Files of kept rows may have been joined.
            match Kept::of(self.raw()).filter(|_| self.were_kept()) {
                None => {}
                same if same == self.kept => continue,
                Some(_) => return Some(Err(self.stop(|file, line| FileError::Joined { file, line }))),
            }
            // Tables were joined with their headers; spreadsheets leave empty rows behind.
            match found.is_ok().then(|| self.header_again()).flatten() {
                None => {}
                Some(true) => continue,
                Some(false) => {
                    return Some(Err(self.stop(|file, line| FileError::OtherHeader { file, line })));
                }
            }
            if self.were_kept() && is_place(self.raw()) {
                remark = self.raw().to_vec();
                continue;
            }
            self.remark = std::mem::take(&mut remark);
            self.digests.take(&self.texts);
            let (number, at, is_unfinished) = (self.number + 1, self.texts.at, self.is_unfinished());
            // What is written meanwhile is the rest of this row, and not another one.
            self.ended = is_unfinished;
            let is_rest = self.is_rest();
            if !is_unfinished && self.is_no_row(is_rest) {
                continue;
            }
            let found = match self.texts.written.is_cut {
                // Of an object nothing can follow but the line's end, which a program that died did not write.
                true if !self.is_whole_object() => Err(RowFault::Cut),
                _ if self.texts.written.is_either => Err(RowFault::EitherLine),
                _ if is_rest => Err(RowFault::Rest),
                _ if found.is_ok() && self.may_lack_beginning() => Err(RowFault::BehindZeros),
                _ if is_unfinished && found == Err(RowFault::OpenQuote) => Err(RowFault::OpenQuoteAtEnd),
                _ => found.and_then(|()| self.is_one_row()),
            };
            let row = match found.map_err(|fault| (None, fault)).and_then(|()| self.record()) {
                Ok(Some(reading)) => Ok(self.row(reading, number, is_unfinished)),
                Err((field, fault @ RowFault::OpenQuoteAtEnd)) => {
                    Err(RowError { file: self.file.clone(), at, field, fault }.into())
                }
                _ if is_unfinished => Err(RowError::unfinished(&self.file, at).into()),
                Ok(None) => {
                    self.passed_over += 1;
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

/// A text without the zeros behind it.
fn without_padding(text: &[u8]) -> &[u8] {
    let end = text.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
    &text[..end]
}

const fn unclear_quotes(file: String) -> FileError {
    FileError::Header { file, what: RowFault::UnclearQuotes, found: String::new() }
}

fn is_place(line: &[u8]) -> bool {
    let letters = line.strip_prefix(PLACE.as_bytes()).unwrap_or_default();
    letters.len() == 32 && letters.iter().all(|letter| (b'a'..=b'p').contains(letter))
}

fn read_error(file: String, after_row: u64, source: io::Error) -> FileError {
    // flate2 answers these two; a plain file's read never does.
    match source.kind() {
        io::ErrorKind::UnexpectedEof => FileError::TruncatedGzip { file, after_row },
        io::ErrorKind::InvalidInput | io::ErrorKind::InvalidData => {
            FileError::DamagedGzip { file, after_row, source }
        }
        _ => FileError::Read { file, after_row, source },
    }
}
