//! Records to be printed in order. They are spooled to a file, because they may not fit in memory. Memory
//! keeps only their positions, about 50 bytes a record.

mod selection;

use std::borrow::Cow;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io::{self, BufWriter, Read as _, Seek as _, SeekFrom, Write as _};

use muniment_client::LedgerRecord;
use muniment_core::v1::Question;
use muniment_core::{UnixMillis, Verdict};
use muniment_findings::{Evaluator, View};
use muniment_io::console;
use muniment_reader::corrections::Corrected;
use muniment_reader::{Bureaus, Corrections, OnFile as _, Result, Spooled};
use prost::Message as _;
use serde::ser::{Error as _, Serialize, SerializeSeq as _, Serializer};
use serde_json::{Value, to_value};
use tempfile::SpooledTempFile;

pub(super) use self::selection::Selection;
use super::view::meaning;
use super::{sheet, view};
use crate::cli::RowsFormat;
use crate::rows::Table;

/// How many bytes of records stay in memory before they spill to a file.
const IN_MEMORY_BYTES: usize = 4 * 1024 * 1024;

/// The matching records, in the order in which they will be printed.
pub(crate) struct Listing {
    file: RefCell<SpooledTempFile>,
    /// The length of the file.
    end: u64,
    /// Keyed by occurrence time (0 when sorting by leaf) and leaf index.
    records: BTreeMap<(u64, u64), Entry>,
}

/// How corrections have changed an answer.
pub(super) struct Reselected {
    /// The records that match only after correction.
    pub(super) gained: Vec<LedgerRecord>,
    /// The records that matched only before.
    pub(super) lost: Vec<LedgerRecord>,
}

/// A record's location in the file, with its flags.
struct Entry {
    offset: u64,
    bytes: usize,
    verdict: Verdict,
    is_proven: bool,
}

impl Listing {
    pub(crate) fn new() -> Self {
        Self { file: RefCell::new(SpooledTempFile::new(IN_MEMORY_BYTES)), end: 0, records: BTreeMap::new() }
    }

    /// Adds a record, to be printed in the order of occurrence or of leaves.
    pub(crate) fn push(&mut self, record: &LedgerRecord, is_by_time: bool) -> Result<()> {
        self.add(sort_key(record, is_by_time), record)
    }

    /// Adds a record at the place of its corrected time.
    pub(super) fn push_corrected(
        &mut self,
        record: &LedgerRecord,
        corrections: &Corrections,
        is_by_time: bool,
    ) -> Result<()> {
        self.add(sort_key(&corrections.in_effect(record), is_by_time), record)
    }

    /// Turns the members' answer to some questions into the records that match them with their corrected values.
    pub(super) async fn apply_corrections(
        &mut self,
        evaluator: &mut Evaluator<'_>,
        questions: &[Question],
        is_by_time: bool,
    ) -> anyhow::Result<Reselected> {
        if let Some(since) = self.since()? {
            evaluator.cover_corrections(since).await?;
        }
        let gained = Box::pin(evaluator.corrected_matches(questions)).await?;
        let corrections = evaluator.corrections();

        let mut lost = Vec::new();
        let mut moved = Vec::new();
        self.each(|record| {
            let stated_key = sort_key(record, is_by_time);
            let corrected_key = sort_key(&corrections.in_effect(record), is_by_time);
            if !corrections.matches(questions, record, true) {
                lost.push(record.clone());
            } else if stated_key != corrected_key {
                moved.push((stated_key, corrected_key));
            }
            Ok(())
        })?;

        for record in &lost {
            self.records.remove(&sort_key(record, is_by_time));
        }
        for (stated_key, corrected_key) in moved {
            let entry = self.records.remove(&stated_key);
            self.records.extend(entry.map(|entry| (corrected_key, entry)));
        }
        for record in &gained {
            self.push_corrected(record, corrections, is_by_time)?;
        }
        Ok(Reselected { gained, lost })
    }

    /// Prints which records lack a checkpoint.
    pub(super) fn note_unproven(&self) -> anyhow::Result<()> {
        let unproven = self.records.iter().filter(|(_, entry)| !entry.is_proven);
        if let Some(first) = unproven.map(|((_, leaf), _)| leaf).min() {
            console::note(format_args!(
                "records from leaf {first} onwards are not proven: no checkpoint covers them yet"
            ))?;
        }
        Ok(())
    }

    fn add(&mut self, key: (u64, u64), record: &LedgerRecord) -> Result<()> {
        let bytes = Spooled::from(record).encode_to_vec();
        self.append(&bytes).on_file("buffer the results in a temporary file (see TMPDIR)")?;

        let is_proven = record.included_in.is_some();
        self.records.insert(
            key,
            Entry { offset: self.end, bytes: bytes.len(), verdict: record.stub.verdict, is_proven },
        );
        self.end += bytes.len() as u64;
        Ok(())
    }

    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        let file = self.file.get_mut();

        // A read leaves the position behind the record that it has read.
        file.seek(SeekFrom::Start(self.end))?;
        file.write_all(bytes)
    }

    pub(super) fn len(&self) -> usize {
        self.records.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    /// When the earliest record was accepted.
    pub(super) fn since(&self) -> anyhow::Result<Option<UnixMillis>> {
        let mut since = None;
        self.each(|record| {
            since = since.into_iter().chain([record.stub.accepted_at]).min();
            Ok(())
        })?;
        Ok(since)
    }

    /// Returns a printer for the records.
    pub(crate) const fn printer<'a, 'b>(
        &'a self,
        bureaus: &'a Bureaus,
        beside: Beside<'a, 'b>,
    ) -> Printer<'a, 'b> {
        Printer { listing: self, bureaus, beside }
    }

    pub(crate) fn each(&self, mut visit: impl FnMut(&LedgerRecord) -> Result<()>) -> Result<()> {
        self.iter().try_for_each(|record| visit(&record?))
    }

    pub(super) fn print_each(
        &self,
        mut print: impl FnMut(&LedgerRecord) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        self.iter().try_for_each(|record| print(&record?))
    }

    /// Reads the records back, in order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = Result<LedgerRecord>> {
        self.records
            .values()
            .map(|entry| self.read(entry).on_file("read the results back from a temporary file")?.try_into())
    }

    fn read(&self, entry: &Entry) -> io::Result<Spooled> {
        let mut file = self.file.borrow_mut();
        let mut bytes = vec![0; entry.bytes];

        file.seek(SeekFrom::Start(entry.offset))?;
        file.read_exact(&mut bytes)?;
        Ok(Spooled::decode(&bytes[..])?)
    }
}

/// What is printed beside each record.
#[derive(Clone, Copy)]
pub(crate) enum Beside<'a, 'b> {
    Nothing,
    /// Offline, the owners of names are not known.
    Corrections(&'a Corrections),
    /// The evaluator must be prepared for the records.
    View(&'a RefCell<Evaluator<'b>>),
}

#[derive(serde::Serialize)]
struct ListedJson {
    #[serde(flatten)]
    record: view::RecordJson,
    #[serde(skip_serializing_if = "Option::is_none")]
    corrections: Option<Vec<Corrected>>,
    /// A corrected report with its corrected values.
    #[serde(skip_serializing_if = "Option::is_none")]
    current: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    view: Option<Value>,
}

/// A listing with the names of its bureaus.
pub(crate) struct Printer<'a, 'b> {
    listing: &'a Listing,
    bureaus: &'a Bureaus,
    beside: Beside<'a, 'b>,
}

impl Printer<'_, '_> {
    /// Prints the records. A table is followed by the meanings of its flags.
    pub(crate) fn print(&self, output: RowsFormat) -> anyhow::Result<()> {
        let listing = self.listing;
        match output {
            RowsFormat::Json => print_json(self)?,
            RowsFormat::Csv => {
                let mut sheet = sheet::Sheet::new();
                listing.print_each(|record| self.row(record).map(|row| sheet.widen(row)))?;
                sheet.move_last("findings");
                console::result(sheet::head(&sheet.columns))?;
                listing.print_each(|record| Ok(console::result(sheet.line(self.row(record)?))?))?;
            }
            RowsFormat::Table => {
                let mut table = Table::new(view::COLUMNS);

                listing.print_each(|record| {
                    table.widen(&self.cells(record));
                    Ok(())
                })?;
                console::result(table.head())?;
                listing.print_each(|record| Ok(console::result(table.line(&self.cells(record)))?))?;

                let raised = listing.records.values().fold(0, |bits, entry| bits | entry.verdict.0);
                for flag in Verdict(raised).flags() {
                    console::note(format_args!("{}: {}", flag.code(), meaning(flag)))?;
                }
            }
        }
        Ok(())
    }

    fn beside(&self, record: &LedgerRecord) -> (Vec<Corrected>, Option<View>) {
        match self.beside {
            Beside::Nothing => (Vec::new(), None),
            Beside::Corrections(corrections) => (corrections.printed(record), None),
            Beside::View(evaluator) => {
                let view = evaluator.borrow_mut().view(record);
                (view.corrections.clone(), Some(view))
            }
        }
    }

    /// The record's corrections and its meaning. Each may be empty.
    fn remarks(&self, record: &LedgerRecord) -> [String; 2] {
        let (corrected, view) = self.beside(record);
        let meaning = view.map(|view| view.in_words(self.bureaus)).unwrap_or_default();
        [corrected.iter().map(Corrected::to_string).collect(), meaning].map(|all: Vec<String>| all.join("; "))
    }

    /// A report with the corrections that are known. Any other record is borrowed.
    fn in_effect<'r>(&self, record: &'r LedgerRecord) -> Cow<'r, LedgerRecord> {
        match self.beside {
            Beside::Nothing => Cow::Borrowed(record),
            Beside::Corrections(corrections) => corrections.in_effect(record),
            Beside::View(evaluator) => evaluator.borrow().corrections().in_effect(record),
        }
    }

    fn cells(&self, record: &LedgerRecord) -> Vec<String> {
        let mut cells = view::cells(&self.in_effect(record), self.bureaus);
        let [corrected, meaning] = self.remarks(record);

        if let Some(what) = cells.last_mut() {
            what.extend((!corrected.is_empty()).then(|| format!(" (corrected {corrected})")));
            what.extend((!meaning.is_empty()).then(|| format!(" [{meaning}]")));
        }
        cells
    }

    fn row(&self, record: &LedgerRecord) -> anyhow::Result<sheet::Row> {
        let remarks = ["corrections", "findings"].map(str::to_owned).into_iter().zip(self.remarks(record));

        let mut row = sheet::row(&self.in_effect(record), self.bureaus)?;
        row.extend(remarks.filter(|(_, cell)| !cell.is_empty()));
        Ok(row)
    }

    fn json(&self, record: &LedgerRecord) -> anyhow::Result<Value> {
        let (corrected, view) = self.beside(record);
        let current = match self.in_effect(record) {
            Cow::Owned(current) => Some(view::json(&current)?.record),
            Cow::Borrowed(_) => None,
        };

        Ok(to_value(ListedJson {
            record: view::json(record)?,
            corrections: (!matches!(self.beside, Beside::Nothing)).then_some(corrected),
            current,
            view: view.map(|view| view.to_json(self.bureaus)),
        })?)
    }
}

/// A JSON listing is an array, whose records are read back one at a time.
impl Serialize for Printer<'_, '_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut all = serializer.serialize_seq(None)?;
        for record in self.listing.iter() {
            let record = record.map_err(S::Error::custom)?;
            all.serialize_element(&self.json(&record).map_err(S::Error::custom)?)?;
        }
        all.end()
    }
}

const fn sort_key(record: &LedgerRecord, is_by_time: bool) -> (u64, u64) {
    (if is_by_time { record.stub.occurred_at.0 } else { 0 }, record.leaf.0)
}

/// Prints a value as indented JSON, without holding its text in memory.
pub(crate) fn print_json(value: &impl Serialize) -> io::Result<()> {
    let mut output = BufWriter::with_capacity(64 * 1024, io::stdout().lock());
    serde_json::to_writer_pretty(&mut output, value)?;
    writeln!(output)?;
    output.flush()
}
