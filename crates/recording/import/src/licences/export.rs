//! Brings together the rows of each licence, with memory that does not grow with the export.
//!
//! Rows are appended to a file, each with the offset of its licence's previous row, and a table on disk has each
//! licence's last row. The file has holders' identifiers, so it has no name, and disappears with the process.

use std::fs::File;
use std::io::{self, BufReader, BufWriter, Read as _, Seek as _, Write as _};
use std::ops::ControlFlow;
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::sync::Arc;

use muniment_core::tag::Person;
use muniment_core::v1::Record;
use muniment_core::v1::record::Body;
use muniment_log_parser::{Position, Row, RowError, RowFault, Rows, Writing};
use prost::Message;

use super::fact::{halves, joined};
use super::known::Registry;
use super::nameless::NamelessRows;
use super::row::{LicenceRow, outline_of};
use crate::ImportError;
use crate::error::During as _;
use crate::key::Name;
use crate::problems::RowText;
use crate::reader::Source;
use crate::register::Origin;
use crate::spool::Text;
use crate::tally::Tally;

/// The most rows of one licence that are compared.
pub(super) const LICENCE_ROWS_MAX: u32 = 1_000;

const BUFFER_BYTES: usize = 256 * 1024;
const LENGTH_BYTES: usize = size_of::<usize>();

/// A [`LicenceRow`] in the file. Its length precedes it, and its text follows.
#[derive(Message)]
struct Stored {
    #[prost(bytes = "vec", tag = "1")]
    name: Vec<u8>,
    #[prost(uint64, optional)]
    previous: Option<u64>,
    #[prost(message, optional)]
    issue: Option<Record>,
    #[prost(message, optional)]
    end: Option<Record>,
    #[prost(string, repeated)]
    holders: Vec<String>,
    #[prost(bool)]
    is_bad: bool,
    #[prost(bool)]
    has_personal_number: bool,
    #[prost(bool)]
    is_retried: bool,
    /// An index into [`Export::sources`].
    #[prost(uint32)]
    source: u32,
    #[prost(uint64)]
    line: u64,
    #[prost(uint64)]
    events_before: u64,
    #[prost(uint32)]
    text_bytes: u32,
}

/// The rows of one licence, in the export's order.
pub(super) struct Group {
    pub(super) name: Name,
    pub(super) rows: Vec<LicenceRow>,
    /// The licence has more than [`LICENCE_ROWS_MAX`] rows, and this is just one of them.
    pub(super) has_too_many: bool,
    /// Any of these may be a row of this licence.
    pub(super) nameless: Arc<NamelessRows>,
    /// As [`Export::is_whole`].
    pub(super) is_whole: bool,
}

pub(super) struct Export {
    registry: Arc<Registry>,
    file: BufWriter<Arc<File>>,
    bytes: u64,
    /// For each licence, the number of its rows and the offset of the last.
    last_rows: Tally<3>,
    /// Each file, once for each encoding that its saved texts have.
    sources: Vec<(Arc<Source>, Option<Writing>)>,
    keeps_texts: bool,
    nameless: Arc<NamelessRows>,
    /// False if a part of it is missing that could change the meaning of the rest.
    pub(super) is_whole: bool,
}

impl Export {
    pub(super) fn new(registry: Arc<Registry>, dir: &Path, keeps_texts: bool) -> io::Result<Self> {
        Ok(Self {
            registry,
            file: BufWriter::with_capacity(BUFFER_BYTES, Arc::new(tempfile::tempfile_in(dir)?)),
            bytes: 0,
            last_rows: Tally::temporary(dir)?,
            sources: Vec::new(),
            keeps_texts,
            nameless: Arc::default(),
            is_whole: true,
        })
    }

    /// Adds the current row of `rows`.
    pub(super) fn add(&mut self, row: Row, rows: &Rows, source: &Arc<Source>) -> Result<(), ImportError> {
        let Row { mut record, end, holders, unwritable, at, .. } = row;
        let name = self.registry.name(&record);
        let mut stored = Stored {
            holders: holders.iter().map(|holder| holder.expose().to_owned()).collect(),
            has_personal_number: unwritable.is_some_and(|error| error.fault == RowFault::PersonalNumber),
            is_retried: rows.is_rejects_file(),
            line: at.line,
            events_before: at.events_before,
            ..Stored::default()
        };

        if let Some(Body::LicenceIssued(issue)) = &mut record.body {
            self.registry.key().salt(issue);
            stored.issue = Some(record);
            stored.end = end.map(|end| *end);
        } else {
            stored.end = Some(record);
        }

        let text = self.keeps_texts.then(|| rows.for_rejects());
        let writing = text.as_deref().map(|text| rows.writing().of_row(text));
        stored.source = self.source_index(source, writing)?;

        Ok(self.append(name, stored, text.as_deref().unwrap_or_default()).during(|| self.registry.using())?)
    }

    /// Notes that the current row of `rows` is bad. Fails if that puts the meaning of the other rows in doubt.
    pub(super) fn add_bad(
        &mut self,
        error: Option<&RowError>,
        rows: &Rows,
        source: &Arc<Source>,
    ) -> Result<(), ImportError> {
        if let Some(error) = error.filter(|error| error.fault == RowFault::AmbiguousStatus) {
            return Err(ImportError::Unusable(error.to_string()));
        }

        let issue = outline_of(rows, error);
        let is_nameless = issue.licence.is_empty() || issue.issuer.is_empty();
        if is_nameless {
            Arc::make_mut(&mut self.nameless).add(issue.clone(), &rows.for_rejects());
        }

        let (outline, end) = match rows.ended_licence_outline() {
            Some((outline, end)) => (outline, Some(end)),
            None if is_nameless => return Ok(()),
            None => (Some(Record { body: Some(Body::LicenceIssued(issue)), ..Record::default() }), None),
        };
        let name =
            outline.iter().chain(&end).map(|record| self.registry.name(record)).next().unwrap_or_default();
        let source = self.source_index(source, None)?;

        let stored = Stored {
            issue: outline,
            end,
            is_bad: true,
            source,
            line: error.map_or(0, |error| error.at.line),
            ..Stored::default()
        };
        Ok(self.append(name, stored, b"").during(|| self.registry.using())?)
    }

    fn source_index(&mut self, source: &Arc<Source>, writing: Option<Writing>) -> io::Result<u32> {
        let found = self.sources.iter().rposition(|(file, its)| Arc::ptr_eq(file, source) && *its == writing);
        let index = found.unwrap_or_else(|| {
            self.sources.push((Arc::clone(source), writing));
            self.sources.len() - 1
        });
        index.try_into().map_err(io::Error::other)
    }

    fn append(&mut self, name: Name, mut stored: Stored, text: &[u8]) -> io::Result<()> {
        let [count, last @ ..] = self.last_rows.get(&name)?;
        let [high, low] = halves(self.bytes);
        self.last_rows.set(&name, [count.saturating_add(1), high, low])?;

        stored.name = name.to_vec();
        stored.previous = (count > 0).then(|| joined(last));
        stored.text_bytes = text.len().try_into().map_err(io::Error::other)?;

        let encoded = stored.encode_to_vec();
        for part in [&encoded.len().to_be_bytes()[..], &encoded, text] {
            self.file.write_all(part)?;
            self.bytes += part.len() as u64;
        }
        Ok(())
    }

    /// Calls `visit` with each licence, in the order of their first rows.
    pub(super) fn each(
        mut self,
        mut visit: impl FnMut(Group) -> io::Result<ControlFlow<()>>,
    ) -> io::Result<()> {
        self.file.rewind().during(|| self.registry.using())?;
        let mut reader = BufReader::with_capacity(BUFFER_BYTES, Arc::clone(self.file.get_ref()));

        let mut offset = 0;
        while offset < self.bytes {
            let group = self.next_group(&mut reader, &mut offset).during(|| self.registry.using())?;
            if let Some(group) = group
                && visit(group)?.is_break()
            {
                break;
            }
        }
        Ok(())
    }

    /// Reads the row at `offset`, and moves past it. Returns `None` if an earlier group had that row.
    fn next_group(&self, reader: &mut BufReader<Arc<File>>, offset: &mut u64) -> io::Result<Option<Group>> {
        let (first, first_text_at) = read(*offset, |buffer, _| reader.read_exact(buffer))?;
        reader.seek_relative(first.text_bytes.into())?;
        *offset = first_text_at + u64::from(first.text_bytes);

        let nameless = Arc::clone(&self.nameless);
        let name = Name::try_from(&first.name[..]).map_err(io::Error::other)?;
        let [count, last @ ..] = self.last_rows.get(&name)?;

        if count > LICENCE_ROWS_MAX {
            return Ok(Some(Group {
                name,
                rows: vec![self.row(first, first_text_at)?],
                has_too_many: true,
                nameless,
                is_whole: self.is_whole,
            }));
        }
        if first.previous.is_some() {
            return Ok(None);
        }

        let mut rows = Vec::with_capacity(count as usize);
        let mut next = joined(last);
        for _ in 1..count {
            let (stored, text_at) = read(next, |buffer, at| self.file.get_ref().read_exact_at(buffer, at))?;
            next = stored.previous.unwrap_or_default();
            rows.push(self.row(stored, text_at)?);
        }
        rows.push(self.row(first, first_text_at)?);
        rows.reverse();

        Ok(Some(Group { name, rows, has_too_many: false, nameless, is_whole: self.is_whole }))
    }

    fn row(&self, stored: Stored, text_at: u64) -> io::Result<LicenceRow> {
        let (source, writing) = &self.sources[stored.source as usize];
        let range = text_at..text_at + u64::from(stored.text_bytes);
        let text = writing
            .map(|writing| RowText { writing, text: Text::Long(Arc::clone(self.file.get_ref()), range) });
        let holders = stored.holders.iter().map(|holder| Person::parse(holder).map_err(io::Error::other));
        let at = Position { line: stored.line, events_before: stored.events_before };

        Ok(LicenceRow {
            issue: stored.issue,
            end: stored.end,
            holders: holders.collect::<io::Result<_>>()?,
            is_bad: stored.is_bad,
            has_personal_number: stored.has_personal_number,
            is_retried: stored.is_retried,
            origin: Origin { source: Arc::clone(source), at, text },
        })
    }
}

/// Reads the row at an offset. Also returns the offset of its text.
fn read(offset: u64, mut fill: impl FnMut(&mut [u8], u64) -> io::Result<()>) -> io::Result<(Stored, u64)> {
    let mut length = [0; LENGTH_BYTES];
    fill(&mut length, offset)?;

    let start = offset + LENGTH_BYTES as u64;
    let mut encoded = vec![0; usize::from_be_bytes(length)];
    fill(&mut encoded, start)?;

    Ok((Stored::decode(&encoded[..])?, start + encoded.len() as u64))
}
