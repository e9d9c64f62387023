//! Decides which rows of a file are already in the ledger.
//!
//! A row with an exchange ID is there if an equal record is. A row without an ID is there if it was imported
//! from this log. Logs are renamed, compressed, copied and appended to, so neither a file's name nor its
//! length identifies the log. A row is identified by the file's whole content up to it.
//!
//! So two files are one log if one starts with all of the other. If two start alike and then diverge, the
//! ledger has their shared rows from the other file. Whether those are the same accesses is as ambiguous as
//! for any equal rows of two files ([`crate::neighbours`]).

use std::collections::{HashMap, VecDeque};
use std::io;
use std::path::Path;

use muniment_core::v1::{Record, Stream};
use muniment_core::{Blind, Hash};
use muniment_log_parser::event::{self, GENERATED};
use muniment_log_parser::{Allowance, Position, Row, RowError};

use crate::Job;
use crate::history::History;
use crate::key::{ImportKey, Name};
use crate::neighbours::{FileKind, Neighbours, Presence};
use crate::origin::{BEGINNING, Fingerprint, Origin, followed, seen, written};
use crate::problems::RowText;
use crate::same_rows::SameRows;
use crate::server_name;
use crate::tally::Tally;

/// How many rows without IDs distinguish files with the same start. Files that share more are one log.
const FIRST_ROWS: usize = 256;

/// Recognises rows from the ledger's records and from those that this import added.
pub(crate) struct Recogniser {
    pub(crate) history: History,
    /// For each event without an ID: how often the ledger has it so far, the number of the last file that had
    /// it, and how often that file had it.
    met: Tally<3>,
    /// The rows that this import wrote, with the number of their file. The key is the event if the row has an
    /// ID, and otherwise its position in its file.
    written: Tally<1>,
    /// The markers that this import added: positions, which distinguish files, and the persons of events.
    firsts: Tally<1>,
    /// The next sequence number of each stream that this import writes to.
    next: HashMap<String, u32>,
    same_rows: SameRows,
    pub(crate) key: ImportKey,
    /// Distinguishes this mapping's logs from those of other servers, which may have equal rows.
    server: Name,
    /// The fingerprint of this import's [`crate::Reading`].
    reading: Fingerprint,
    file: u32,
    /// The rows read from rejects files, by their position in their log.
    rejects_seen: Tally<1>,
    /// For each event from a row that the user corrected, the first log that the row came from.
    corrected: Tally<2>,
    /// For each event with an ID that was written under another `reading`, the first row that matched it. No
    /// different row may match it too.
    taken: Tally<2>,
    /// The stream for the current file's rows.
    stream: String,
    /// Distinguishes the file from others with the same start.
    branch: Name,
    file_kind: FileKind,
    /// The file's first rows, held until there are enough to identify the log.
    first: Option<Vec<Found>>,
    /// Whether any row of the file so far has an exchange ID.
    has_ids: bool,
    /// Digest of the file up to its first record.
    first_record: Option<Hash>,
    /// The rows to judge next, each with its predecessor's fingerprint.
    unjudged: VecDeque<(Found, Fingerprint)>,
    neighbours: Neighbours,
    /// Whether the file has ended and `neighbours` is not flushed yet.
    is_at_end: bool,
    decided: VecDeque<Found>,
}

pub(crate) struct Found {
    /// The row's record. It is large, and the row passes through many queues.
    pub(crate) record: Box<Record>,
    /// Where it begins in its file.
    pub(crate) at: Position,
    /// Its text, if rejected rows are saved.
    pub(crate) text: Option<RowText>,
    /// Whether the row may still be being written.
    pub(crate) is_unfinished: bool,
    /// Why it must not be written.
    pub(crate) unwritable: Option<Box<RowError>>,
    /// As [`Row::allowances`].
    pub(crate) allowances: Vec<Allowance>,
    /// Whether the ledger has the row's event, but without one of the row's persons. The row is then
    /// rejected, because skipping it would silently drop that person's tag.
    pub(crate) has_other_persons: bool,
    pub(crate) presence: Presence,
    /// Whether the row has no ID and this import wrote it from another file.
    pub(crate) is_from_other_file: bool,
    event: Name,
    /// The event's name including its citation and tags.
    cited: Name,
    /// The events without an ID that the ledger has and that earlier imports may have made of this row. Each
    /// is a pair of names, like `event` and `cited`.
    earlier_events: Vec<(Name, Name)>,
    /// Digest of the file up to it.
    digest: Hash,
    /// Its position. It is unknown until the row is judged, unless the row is from a rejects file.
    pub(crate) origin: Option<Origin>,
}

/// The result of reading back the rows that an import wrote.
#[derive(Default)]
pub(crate) struct ReadBack {
    /// Rows that the ledger does not have.
    pub(crate) missing: u64,
    /// Rows that the ledger has more often than expected, because a concurrent import wrote them too.
    pub(crate) written_twice: u64,
}

impl Recogniser {
    pub(crate) fn new(history: History, key: ImportKey, job: &Job, dir: &Path) -> io::Result<Self> {
        Ok(Self {
            history,
            met: Tally::temporary(dir)?,
            written: Tally::temporary(dir)?,
            firsts: Tally::temporary(dir)?,
            next: HashMap::new(),
            same_rows: SameRows::open(dir)?,
            server: key.name(b"server", &server_name::encode(&job.mapping.constants())),
            reading: key.reading(&job.mapping, job.import.rules).0,
            key,
            file: 0,
            rejects_seen: Tally::temporary(dir)?,
            corrected: Tally::temporary(dir)?,
            taken: Tally::temporary(dir)?,
            stream: String::new(),
            branch: Name::default(),
            file_kind: FileKind::Log,
            first: None,
            has_ids: false,
            first_record: None,
            unjudged: VecDeque::new(),
            neighbours: Neighbours::default(),
            is_at_end: false,
            decided: VecDeque::new(),
        })
    }

    pub(crate) fn begin(&mut self, is_rejects_file: bool) {
        self.file += 1;
        self.stream.clear();
        self.branch = self.key.name(b"branch", &[&self.server[..], &[u8::from(is_rejects_file)]].concat());
        self.file_kind = if is_rejects_file { FileKind::Rejects } else { FileKind::Log };
        (self.first, self.has_ids, self.first_record) = (Some(Vec::new()), false, None);
    }

    /// Records that the file starts within a row, so that the next row is not the first of its log.
    pub(crate) fn begins_within_row(&mut self) {
        self.file_kind = self.file_kind.max(FileKind::Branch);
    }

    /// Whether the positions of the file's rows are known, or do not matter.
    pub(crate) const fn knows_positions(&self) -> bool {
        self.has_ids || self.first.is_none()
    }

    /// The position line for a bad row, given the digest of its file up to it. It lets a later import of the
    /// log recognise the corrected row.
    pub(crate) fn bad_row_position_line(&self, digest: &Hash) -> Vec<u8> {
        let origin = self.knows_positions().then(|| self.bad_row_origin(digest, self.first_record));
        self.position_line(origin)
    }

    pub(crate) fn position_line(&self, origin: Option<Origin>) -> Vec<u8> {
        origin.map(|origin| origin.position_line(&self.server)).unwrap_or_default()
    }

    /// Whether the ledger has a bad row because the user corrected it.
    pub(crate) fn was_corrected(&self, digest: &Hash) -> io::Result<bool> {
        // The row may have been reported before the file had any record.
        for first in [self.first_record, None] {
            let position = self.bad_row_origin(digest, first).corrected_name();
            if self.knows_positions() && (self.has_marker(&position)? || self.same_rows.has(&position)?) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The origin of a bad row in a file that has the digest `first_record` up to its first record.
    fn bad_row_origin(&self, digest: &Hash, first_record: Option<Hash>) -> Origin {
        let first = first_record.map_or_else(Vec::new, |first| first.0.to_vec());
        Origin::corrected(
            self.fingerprint(digest),
            self.key.name(b"begins", &[&self.branch[..], &first].concat()),
        )
    }

    /// Whether the ledger has this row, which has no ID, from a file whose digest up to the row is `digest`.
    pub(crate) fn has_at(&self, digest: &Hash, row: &Row) -> io::Result<bool> {
        for record in row.formers.iter().map(|former| &former.record).chain([&row.record]) {
            if self.has(&written(self.fingerprint(digest), &self.key.event(&mut record.clone()).0))? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Adds a row, with the digest of its file up to it, and its position line if it is from a rejects file.
    pub(crate) fn add_row(
        &mut self,
        row: Row,
        digest: Hash,
        text: Option<RowText>,
        position_line: &[u8],
    ) -> io::Result<()> {
        let origin = Origin::from_position_line(position_line, &self.server);
        let Row { record, at, is_unfinished, formers: earlier, unwritable, allowances, earlier_tags, .. } =
            row;
        let mut record = Box::new(record);
        let (event, cited) = self.key.event(&mut record);

        if self.stream.is_empty() {
            self.stream = self.history.streams.for_file(&event);
        }
        self.first_record.get_or_insert(digest);
        let has_id = event::has_id(&mut record);
        self.has_ids |= has_id;

        let mut is_known_by_id = has_id && self.has(&event)?;
        if is_known_by_id {
            self.stands_for(&event, &event, false)?;
        }
        let mut has_other_persons = is_known_by_id && self.lacks_persons(&event, &record, &earlier_tags)?;

        let mut earlier_events = Vec::new();
        for mut former in earlier {
            let (name, cited) = self.key.event(&mut former.record);
            if event::has_id(&mut former.record) {
                if !is_known_by_id && self.stands_for(&name, &event, former.is_variant)? {
                    (is_known_by_id, has_other_persons) =
                        (true, self.lacks_persons(&name, &record, &earlier_tags)?);
                }
            } else if name != event
                && earlier_events.iter().all(|(other, _)| *other != name)
                && self.history.get(&name)? != [0]
            {
                earlier_events.push((name, cited));
            }
        }

        let mut found = Found {
            record,
            at,
            text,
            is_unfinished,
            unwritable,
            allowances,
            has_other_persons,
            presence: Presence::Absent,
            is_from_other_file: false,
            event,
            cited,
            earlier_events,
            digest,
            origin,
        };

        if found.earlier_events.is_empty() && (has_id || is_known_by_id) {
            found.presence = if is_known_by_id { Presence::Known } else { Presence::Absent };
            self.decided.push_back(found);
        } else if let Some(first) = &mut self.first {
            first.push(found);
            if first.len() == FIRST_ROWS {
                self.identify_log()?;
            }
        } else {
            self.unjudged.push_back((found, Fingerprint::default()));
        }
        Ok(())
    }

    /// Whether the ledger's record of an event lacks one of the tags of `record`. False if the ledger's
    /// record was written before the mapping had tags.
    fn lacks_persons(
        &self,
        event: &Name,
        record: &Record,
        earlier: &muniment_log_parser::EarlierTags,
    ) -> io::Result<bool> {
        let names = self.key.persons(event, record);
        let mut known = names.iter().map(|name| self.has_marker(name)).collect::<io::Result<Vec<_>>>()?;
        for (is_known, tag) in known.iter_mut().skip(1).zip(event::subject_tags(record)) {
            for (_, earlier) in earlier.iter().filter(|(current, _)| current == tag) {
                *is_known |= self.has_marker(&self.key.person(event, earlier))?;
            }
        }
        let [is_tagged, tags @ ..] = &known[..] else { return Ok(false) };
        let is_current =
            self.written.get(event)? != [0] || self.history.get(&written(self.reading, event))? != [0];
        Ok((*is_tagged || is_current) && tags.contains(&false))
    }

    /// Whether the ledger's event `former` is the record of the row that now maps to `event`. Another
    /// release, mapping or rules version must have written `former`; with `is_variant`, this mapping may have
    /// too. It matches only the first such row, because rows that differ now are different accesses.
    fn stands_for(&mut self, former: &Name, event: &Name, is_variant: bool) -> io::Result<bool> {
        let is_present = self.history.get(former)? != [0];
        if !is_present || !is_variant && self.history.get(&written(self.reading, former))? != [0] {
            return Ok(false);
        }
        let row = std::array::from_fn(|half| u32::from_be_bytes(event.as_chunks().0[half]));
        Ok(self.taken.set_once(former, row)?.is_none_or(|first| first == row))
    }

    /// Ends a file, and releases all rows that are held back.
    pub(crate) fn end(&mut self) -> io::Result<()> {
        self.is_at_end = true;
        self.identify_log()
    }

    /// Returns the next decided row. Rows with IDs keep their order, as do rows without. A row is judged as
    /// late as possible, because it matters whether equal rows before it were written.
    pub(crate) fn next_decided(&mut self) -> io::Result<Option<Found>> {
        while self.decided.is_empty() {
            let decided = match self.unjudged.pop_front() {
                Some((found, before)) => self.judge(found, before)?,
                None if std::mem::take(&mut self.is_at_end) => self.neighbours.end(),
                None => break,
            };
            self.decided.extend(decided);
        }
        Ok(self.decided.pop_front())
    }

    /// Identifies the log, so that its first rows can be judged.
    fn identify_log(&mut self) -> io::Result<()> {
        let Some(first) = self.first.take() else { return Ok(()) };

        let mut shared = 0;
        while let Some(next) = self.divergence(&first)? {
            self.branch = self.key.name(b"branch", &[&self.branch[..], &first[next].digest.0].concat());
            self.file_kind = self.file_kind.max(FileKind::Branch);
            shared = next;
        }
        self.neighbours = Neighbours::new(self.file_kind, shared);

        let mut before = BEGINNING;
        for found in first {
            let row = self.fingerprint(&found.digest);
            self.unjudged.push_back((found, before));
            before = row;
        }
        Ok(())
    }

    /// The index of the row at which the file diverges from another one in the ledger, if both continue after
    /// their last shared row.
    fn divergence(&self, first: &[Found]) -> io::Result<Option<usize>> {
        let Some(last) = self.last_seen(first)? else { return Ok(None) };
        // An unfinished row does not count as a different row.
        let continues = first.get(last + 1).is_some_and(|next| !next.is_unfinished);
        let diverges = continues && self.has_marker(&followed(self.fingerprint(&first[last].digest)))?;
        Ok(diverges.then_some(last + 1))
    }

    /// The index of the last row in `first` that the ledger has from a file with the same start.
    fn last_seen(&self, first: &[Found]) -> io::Result<Option<usize>> {
        for (position, found) in first.iter().enumerate().rev() {
            if self.has_marker(&seen(self.fingerprint(&found.digest)))? {
                return Ok(Some(position));
            }
        }
        Ok(None)
    }

    /// Judges whether the ledger has a row without an ID, as far as possible without its neighbours.
    fn judge(&mut self, mut found: Found, before: Fingerprint) -> io::Result<Vec<Found>> {
        let is_from_rejects = found.origin.is_some();
        let origin = Origin { before, row: self.fingerprint(&found.digest) };
        let origin = *found.origin.get_or_insert(origin);
        let name = written(origin.row, &found.event);

        let (position, is_present) = if origin.was_corrected() {
            (origin.corrected_name(), self.has_marker(&origin.corrected_name())?)
        } else {
            (name, self.has(&name)?)
        };
        found.is_from_other_file = ![0, self.file].contains(&self.written.get(&name)?[0]);

        // The row may be in the rejects files of two imports, concatenated or imported together.
        let is_repeated = is_from_rejects && self.rejects_seen.set_once(&position, [1])?.is_some();
        if is_repeated {
            // The ledger may still refuse the first copy, so store nothing about this position.
            found.origin = None;
        }

        // The same row may have been corrected for a log and for an export of it.
        let source = std::array::from_fn(|half| u32::from_be_bytes(origin.before.as_chunks().0[half]));
        let is_from_other_file = origin.was_corrected()
            && self.corrected.set_once(&found.event, source)?.is_some_and(|first| first != source);

        let [count, file, nth] = self.met(&found.event)?;
        let nth = if file == self.file { nth + 1 } else { 1 };
        self.met.set(&found.event, [count, self.file, nth])?;

        // If the event is not in the ledger, no file's row can be.
        let is_known = count > 0;
        // If a rejects file has the row twice, the ledger may have both.
        let was_ambiguous = is_from_rejects && !origin.was_corrected();
        let presence = if is_repeated || is_known && (is_present || event::has_id(&mut found.record)) {
            Presence::Known
        } else if is_known && self.was_declared_same(origin, (found.event, found.cited))? {
            Presence::Copied
        } else if is_known && (nth <= count || was_ambiguous) || is_from_other_file {
            Presence::Ambiguous
        } else {
            Presence::Absent
        };

        found.presence = presence;
        for former in std::mem::take(&mut found.earlier_events) {
            found.presence = found.presence.max(self.former_presence(former, origin)?);
        }
        Ok(self.neighbours.push(found))
    }

    /// Whether the user declared a row the same as another. Earlier releases stored that under `cited`.
    fn was_declared_same(&self, origin: Origin, (event, cited): (Name, Name)) -> io::Result<bool> {
        Ok(self.same_rows.has(&written(origin.row, &event))?
            || self.same_rows.has(&written(origin.row, &cited))?)
    }

    /// Whether the ledger has a row as an event that an earlier import made of it.
    fn former_presence(&mut self, names: (Name, Name), origin: Origin) -> io::Result<Presence> {
        let event = &names.0;
        // Count it under a separate name, because other rows of the file may map to that event now.
        let counted = self.key.name(b"former", event);
        let [_, file, nth] = self.met.get(&counted)?;
        let nth = if file == self.file { nth + 1 } else { 1 };
        self.met.set(&counted, [0, self.file, nth])?;

        Ok(if self.has(&written(origin.row, event))? {
            Presence::Known
        } else if self.was_declared_same(origin, names)? {
            Presence::Copied
        } else if nth <= self.history.get(event)?[0] {
            Presence::Ambiguous
        } else {
            Presence::Absent
        })
    }

    /// Names a row's event again after its citation has changed.
    pub(crate) fn rename(&self, found: &mut Found) {
        found.cited = self.key.event(&mut found.record).1;
    }

    /// Takes the next position of the current stream. If the stream has none left, for example
    /// because a record used a very high one, it switches to another stream.
    fn next_position(&mut self) -> io::Result<Stream> {
        if let Some(position) = self.history.next_lookup_position() {
            return Ok(position);
        }

        for id in std::iter::once(self.stream.clone()).chain(self.history.streams.for_files()) {
            let sequence = match self.next.get(&id) {
                Some(next) => *next,
                None => self.history.get(&self.key.name(b"next", id.as_bytes()))?[0],
            };
            if sequence < u32::MAX {
                self.stream.clone_from(&id);
                self.next.insert(id.clone(), sequence + 1);
                return Ok(Stream { id, sequence: sequence.into() });
            }
        }
        Err(io::Error::other("all streams of the import key are used up: import new logs with a new key"))
    }

    /// Gives a new event its stream position, an exchange ID if it has none, and a blind.
    pub(crate) fn assign_position(&mut self, found: &mut Found) -> io::Result<Blind> {
        let Stream { id, sequence } = self.next_position()?;
        let origin = found.origin.unwrap_or(Origin::with_id(self.reading));

        origin.record_in(&mut self.firsts)?;
        if event::has_id(&mut found.record) {
            self.written.set(&found.event, [self.file])?;
            for person in self.key.persons(&found.event, &found.record) {
                self.firsts.set(&person, [1])?;
            }
        } else {
            let [count, file, nth] = self.met(&found.event)?;
            self.met.set(&found.event, [count + 1, file, nth])?;
            self.written.set(&written(origin.row, &found.event), [self.file])?;
            // The ID is unique because each stream position has one record.
            if let Some(exchange) = event::exchange(&mut found.record) {
                *exchange = format!("{GENERATED}{id}-{sequence}");
            }
        }

        found.record.stream = Some(Stream { id, sequence });
        Ok(origin.blind(&self.key, &found.cited))
    }

    /// Remembers that a row is the same as another one that the ledger has.
    pub(crate) fn mark_same(&mut self, found: &Found) -> io::Result<()> {
        let origin = found.origin.unwrap_or_default();
        if origin.was_corrected() {
            self.same_rows.add(&origin.corrected_name())?;
        }
        self.same_rows.add(&written(origin.row, &found.event))
    }

    fn fingerprint(&self, digest: &Hash) -> Fingerprint {
        self.key.fingerprint(&self.branch, digest)
    }

    /// Whether the ledger has this name, from earlier imports or in `written`.
    fn has(&self, name: &Name) -> io::Result<bool> {
        Ok(self.history.get(name)? != [0] || self.written.get(name)? != [0])
    }

    /// Whether the ledger has this marker, from earlier imports or in `firsts`.
    fn has_marker(&self, name: &Name) -> io::Result<bool> {
        Ok(self.history.get(name)? != [0] || self.firsts.get(name)? != [0])
    }

    /// The entry of `met` for an event, or its initial value.
    fn met(&self, event: &Name) -> io::Result<[u32; 3]> {
        match self.met.get(event)? {
            [0, 0, 0] => self.history.get(event).map(|[count]| [count, 0, 0]),
            met => Ok(met),
        }
    }

    /// Ends the import, and compares the rows that it wrote with what [`History::read_back`] found.
    pub(crate) fn end_import(&mut self) -> io::Result<ReadBack> {
        self.same_rows.finish()?;

        let mut found = ReadBack::default();
        self.written.each(|name, _| {
            let [count] = self.history.get(name)?;
            found.missing += u64::from(count == 0);
            // A row without an ID has a marker here, which is at most 1. Its copies are counted below.
            found.written_twice += u64::from(count > 1);
            Ok(())
        })?;

        self.met.each(|event, [expected, ..]| {
            let [count] = self.history.get(event)?;
            found.written_twice += u64::from(count.saturating_sub(expected));
            Ok(())
        })?;
        Ok(found)
    }
}
