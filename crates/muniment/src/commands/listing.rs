//! Records to be printed in order. They are spooled to a file, because they may not fit in memory. Memory
//! keeps only their positions, about 50 bytes a record.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io::{self, BufWriter, Read as _, Seek as _, SeekFrom, Write as _};

use anyhow::Context as _;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use muniment_client::{Client, LedgerRecord, ListOptions};
use muniment_core::{UnixMillis, Verdict};
use muniment_findings::spooled::Spooled;
use muniment_findings::{Bureaus, Corrected, Corrections, Reader, View};
use muniment_io::console;
use prost::Message as _;
use serde::ser::{Error as _, Serialize, SerializeSeq as _, Serializer};
use serde_json::Value;
use tempfile::SpooledTempFile;

use super::period::Period;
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
    pub(crate) fn push(&mut self, record: &LedgerRecord, is_by_time: bool) -> anyhow::Result<()> {
        let added = self.add(sort_key(record, is_by_time), record);
        added.context("buffer the results in a temporary file (see TMPDIR)")
    }

    /// Reads at most `limit` records, in leaf order, or by occurrence if the period selects by it or there is
    /// no limit. Prints where to continue, and which records lack a checkpoint and rest on one member's word.
    pub(super) async fn read(
        client: &Client,
        options: ListOptions,
        (period, limit): (&Period, usize),
        mut is_match: impl FnMut(&LedgerRecord) -> bool,
    ) -> anyhow::Result<Self> {
        // Without a limit there is no need to continue from a leaf, so the order can be by time.
        let is_by_time = period.sorts_by_occurrence(limit == usize::MAX);
        let page_size = if is_by_time { None } else { u32::try_from(limit.saturating_add(1)).ok() };
        let flags = options.filter.as_ref().map_or(0, |filter| filter.flags_any);
        let has_flag = |record: &LedgerRecord| flags == 0 || record.stub.verdict.0 & flags != 0;
        let lists = period.filters(options.filter.clone())?.into_iter().map(|filter| {
            let page_size = page_size.or(Some(1_000));
            client.list(ListOptions { filter, page_size, ..options.clone() })
        });
        let mut found = std::pin::pin!(stream::iter(lists).flatten());
        let mut listing = Self::new();
        let (mut left_out, mut unclear) = (0_u64, 0_u64);
        while let Some(record) = found.try_next().await? {
            if !has_flag(&record) || !period.overlaps(&record) || !is_match(&record) {
                unclear += u64::from(has_flag(&record) && period.may_overlap(&record));
                continue;
            }
            let key = sort_key(&record, is_by_time);
            if listing.records.len() == limit {
                if !is_by_time {
                    let leaf = record.leaf;
                    console::note(format_args!(
                        "more records match: continue with --from {leaf}, or raise --limit"
                    ))?;
                    break;
                }
                left_out += 1;
                if listing.records.last_key_value().is_none_or(|(last, _)| *last < key) {
                    continue;
                }
                listing.records.pop_last();
            }
            listing.push(&record, is_by_time)?;
        }
        if left_out > 0 {
            console::note(format_args!("{left_out} later records also match: raise --limit to see them"))?;
        }
        if unclear > 0 {
            console::note(format_args!(
                "{unclear} withheld records have a time range that starts before --since and may overlap \
                 the period: ask their bureaus"
            ))?;
        }
        listing.note_unproven()?;
        Ok(listing)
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

    fn add(&mut self, key: (u64, u64), record: &LedgerRecord) -> anyhow::Result<()> {
        let bytes = Spooled::from(record).encode_to_vec();
        self.file.get_mut().write_all(&bytes)?;
        let (verdict, is_proven) = (record.stub.verdict, record.included_in.is_some());
        self.records.insert(key, Entry { offset: self.end, bytes: bytes.len(), verdict, is_proven });
        self.end += bytes.len() as u64;
        Ok(())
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

    /// Reads the records back, in order.
    pub(crate) fn each(
        &self,
        mut visit: impl FnMut(&LedgerRecord) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let (mut bytes, mut file) = (Vec::new(), self.file.borrow_mut());
        for entry in self.records.values() {
            bytes.resize(entry.bytes, 0);
            file.seek(SeekFrom::Start(entry.offset))?;
            file.read_exact(&mut bytes)?;
            visit(&Spooled::decode(&bytes[..])?.try_into()?)?;
        }
        Ok(())
    }
}

/// What is printed beside each record.
#[derive(Clone, Copy)]
pub(crate) enum Beside<'a, 'b> {
    Nothing,
    /// Offline, the owners of names are not known.
    Corrections(&'a Corrections),
    /// The reader must be prepared for the records.
    View(&'a RefCell<Reader<'b>>),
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
                listing.each(|record| self.row(record).map(|row| sheet.widen(row)))?;
                sheet.move_last("findings");
                console::result(sheet::head(&sheet.columns))?;
                listing.each(|record| Ok(console::result(sheet.line(self.row(record)?))?))?;
            }
            RowsFormat::Table => {
                let mut table = Table::new(view::COLUMNS);
                listing.each(|record| {
                    table.widen(&self.cells(record));
                    Ok(())
                })?;
                console::result(table.head())?;
                listing.each(|record| Ok(console::result(table.line(&self.cells(record)))?))?;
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
            Beside::View(reader) => {
                let view = reader.borrow_mut().view(record);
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

    fn cells(&self, record: &LedgerRecord) -> Vec<String> {
        let (mut cells, [corrected, meaning]) = (view::cells(record, self.bureaus), self.remarks(record));
        if let Some(what) = cells.last_mut() {
            what.extend((!corrected.is_empty()).then(|| format!(" (corrected {corrected})")));
            what.extend((!meaning.is_empty()).then(|| format!(" [{meaning}]")));
        }
        cells
    }

    fn row(&self, record: &LedgerRecord) -> anyhow::Result<sheet::Row> {
        let remarks = ["corrections", "findings"].map(str::to_owned).into_iter().zip(self.remarks(record));
        Ok(sheet::row(record, self.bureaus)?
            .into_iter()
            .chain(remarks.filter(|(_, cell)| !cell.is_empty()))
            .collect())
    }

    fn json(&self, record: &LedgerRecord) -> anyhow::Result<Value> {
        let (mut json, (corrected, view)) = (view::json(record)?, self.beside(record));
        if !matches!(self.beside, Beside::Nothing) {
            json["corrections"] = serde_json::to_value(corrected)?;
        }
        if let Some(view) = view {
            json["view"] = view.to_json(self.bureaus);
        }
        Ok(json)
    }
}

/// A JSON listing is an array, whose records are read back one at a time.
impl Serialize for Printer<'_, '_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let (mut all, mut failure) = (serializer.serialize_seq(None)?, None);
        let read = self.listing.each(|record| {
            failure = all.serialize_element(&self.json(record)?).err();
            anyhow::ensure!(failure.is_none());
            Ok(())
        });
        // The serializer's own error says whether stdout was closed.
        read.map_err(|error| failure.unwrap_or_else(|| S::Error::custom(error)))?;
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
