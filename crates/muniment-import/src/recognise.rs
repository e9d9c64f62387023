//! Which rows of a file are in the ledger already.
//!
//! A row whose exchange has an id of its own is there when an equal one is. A row without an id is there when it was read from this
//! log. A log is renamed, packed, copied and grows, so neither its file's name nor its length says which it is: a row is known by all
//! that stands in its file up to it.
//!
//! So two files are one log where one begins with all of the other. Where two begin alike and then part, the ledger has the rows that
//! they share from the other one: whether they are the same accesses is as doubtful as with other equal rows of two files
//! ([`crate::moments`]).

use std::collections::{HashMap, HashSet, VecDeque};
use std::io;
use std::path::Path;

use muniment_core::v1::{Record, Stream};
use muniment_core::{Blind, Hash, RulesVersion};
use muniment_intake::event::{self, MADE};
use muniment_intake::{Position, Row, RowError};

use crate::Job;
use crate::answers::Answers;
use crate::key::{ImportKey, Name};
use crate::known::Events;
use crate::moments::{Beside, Moments, Presence};
use crate::origin::{BEGINNING, Fingerprint, Origin, followed, seen, written};
use crate::problems::RowText;
use crate::server_name;
use crate::tally::Tally;

/// Rows without ids by which a file is told from others that begin alike: those that have more in common are one log.
const FIRST_ROWS: usize = 256;

/// What the ledger has, and what this import added.
pub(crate) struct Recogniser {
    events: Events,
    /// The catalogue entries and authorisations that other bureaus recorded in this bureau's names.
    taken_over: HashSet<Name>,
    /// Of each event without an id that was met: how often it is there by now, the last file that had it, and how often that one did.
    met: Tally<3>,
    /// The rows that this import wrote, each by what no other row has: its event if it has an id, else its place in its file; with the
    /// file that had it.
    written: Tally<1>,
    /// What it added by which files are told apart.
    firsts: Tally<1>,
    /// Of each stream that is written to, its next sequence.
    next: HashMap<String, u32>,
    answers: Answers,
    pub(crate) key: ImportKey,
    /// Tells this mapping's logs from those of other servers, which may read alike.
    server: Name,
    /// Names how this import makes records of rows: its mapping, and whether the rules take serial numbers.
    reading: Fingerprint,
    file: u32,
    /// Rows that were kept, by their place in their log.
    kept: Tally<1>,
    /// Of each event that somebody corrected, which file it came from first.
    corrected: Tally<2>,
    /// Of events with IDs that another reading wrote, the row that each stands for.
    taken: Tally<2>,
    /// Where the file's rows go.
    stream: String,
    /// Tells the file from others that begin alike.
    branch: Name,
    beside: Beside,
    /// The file's first rows, until there are enough of them to tell which file it is.
    first: Option<Vec<Found>>,
    /// Whether the file gives its exchanges ids, as far as it was read.
    has_ids: bool,
    /// Digest of the file up to its first record.
    first_record: Option<Hash>,
    /// Rows that are judged next, each with the one before it.
    unjudged: VecDeque<(Found, Fingerprint)>,
    moments: Moments,
    /// Whether `moments` is still to be told that the file has ended.
    is_at_end: bool,
    certain: VecDeque<Found>,
}

/// A row, and what was found of it.
pub(crate) struct Found {
    /// The row's record. It is large, and the row passes through many queues.
    pub(crate) record: Box<Record>,
    /// Where it begins in its file.
    pub(crate) at: Position,
    /// Its text, if rejected rows are kept.
    pub(crate) text: Option<RowText>,
    /// Whether the rest of it may still be to come.
    pub(crate) is_unfinished: bool,
    /// Why it must not be written.
    pub(crate) unwritable: Option<Box<RowError>>,
    /// Whether the ledger has it.
    pub(crate) presence: Presence,
    /// Whether it has it without an id from another file of this import.
    pub(crate) is_of_another: bool,
    event: Name,
    /// The same with its citation.
    cited: Name,
    /// The events without IDs that earlier imports may have made of the row and that the ledger has, each with both names.
    formers: Vec<(Name, Name)>,
    /// Digest of the file up to it.
    digest: Hash,
    /// Where it stands; not known before it is judged, unless it was kept.
    pub(crate) origin: Option<Origin>,
}

/// What became of the rows that an import wrote.
#[derive(Default)]
pub(crate) struct ReadBack {
    /// Those that the ledger does not have.
    pub(crate) missing: u64,
    /// Those that it has once more than this import knows of: another one wrote them at the same time.
    pub(crate) doubled: u64,
}

impl Recogniser {
    pub(crate) fn new(
        events: Events,
        taken_over: HashSet<Name>,
        key: ImportKey,
        job: &Job,
        dir: &Path,
    ) -> io::Result<Self> {
        let takes_serials = job.import.rules >= RulesVersion::PARTIES;
        Ok(Self {
            events,
            taken_over,
            met: Tally::temporary(dir)?,
            written: Tally::temporary(dir)?,
            firsts: Tally::temporary(dir)?,
            next: HashMap::new(),
            answers: Answers::open(dir)?,
            server: key.name(b"server", &server_name::encode(&job.mapping.constants())),
            reading: key
                .fingerprint(&key.name(b"reading", &[u8::from(takes_serials)]), &job.mapping.digest()),
            key,
            file: 0,
            kept: Tally::temporary(dir)?,
            corrected: Tally::temporary(dir)?,
            taken: Tally::temporary(dir)?,
            stream: String::new(),
            branch: Name::default(),
            beside: Beside::Log,
            first: None,
            has_ids: false,
            first_record: None,
            unjudged: VecDeque::new(),
            moments: Moments::default(),
            is_at_end: false,
            certain: VecDeque::new(),
        })
    }

    /// Begins with another file; `is_kept` says that its rows were kept because the ledger did not have them.
    pub(crate) fn begin(&mut self, is_kept: bool) {
        self.file += 1;
        self.stream.clear();
        self.branch = self.key.name(b"branch", &[&self.server[..], &[u8::from(is_kept)]].concat());
        self.beside = if is_kept { Beside::Kept } else { Beside::Log };
        (self.first, self.has_ids, self.first_record) = (Some(Vec::new()), false, None);
    }

    /// The file begins within a row: the one behind that is not the first of its log.
    pub(crate) fn begins_within_row(&mut self) {
        self.beside = self.beside.max(Beside::Branch);
    }

    /// Whether it is certain where the file's rows stand, or of no matter.
    pub(crate) const fn knows_places(&self) -> bool {
        self.has_ids || self.first.is_none()
    }

    /// What a file of kept rows says of one that is no record yet, with the digest of its own file up to it: what it becomes is known when
    /// its log comes again.
    pub(crate) fn remark(&self, digest: &Hash) -> Vec<u8> {
        let origin = self.knows_places().then(|| self.mended(digest, self.first_record));
        self.remark_of(origin)
    }

    /// What a file of kept rows says of one that stood there.
    pub(crate) fn remark_of(&self, origin: Option<Origin>) -> Vec<u8> {
        origin.map(|origin| origin.remark(&self.server)).unwrap_or_default()
    }

    /// Whether the ledger has a row that is no record, because somebody corrected it.
    pub(crate) fn was_mended(&self, digest: &Hash) -> io::Result<bool> {
        // It may have been named when the file had no record yet.
        for first in [self.first_record, None] {
            let place = self.mended(digest, first).of_mended();
            if self.knows_places() && (self.tells(&place)? || self.answers.has(&place)?) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Where a row stands that is no record, in a file that has this digest up to its first one.
    fn mended(&self, digest: &Hash, first_record: Option<Hash>) -> Origin {
        let first = first_record.map_or_else(Vec::new, |first| first.0.to_vec());
        Origin::mended(
            self.fingerprint(digest),
            self.key.name(b"begins", &[&self.branch[..], &first].concat()),
        )
    }

    /// Whether the ledger has a row without an id from a file that has this digest up to it.
    pub(crate) fn has_at(&self, digest: &Hash, row: &Row) -> io::Result<bool> {
        for record in row.formers.iter().map(|former| &former.record).chain([&row.record]) {
            if self.has(&written(self.fingerprint(digest), &self.key.event(&mut record.clone()).0))? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Takes a row with the digest of its file up to it and, if it was kept, what its file says of it.
    pub(crate) fn take(
        &mut self,
        row: Row,
        digest: Hash,
        text: Option<RowText>,
        remark: &[u8],
    ) -> io::Result<()> {
        let origin = Origin::of_remark(remark, &self.server);
        let Row { record, at, is_unfinished, formers: earlier, unwritable, .. } = row;
        let mut record = Box::new(record);
        let (event, cited) = self.key.event(&mut record);
        if self.stream.is_empty() {
            self.stream = self.key.stream(&event);
        }
        self.first_record.get_or_insert(digest);
        let has_id = event::has_id(&mut record);
        self.has_ids |= has_id;
        let presence = Presence::Absent;
        let is_of_another = false;
        let mut is_known_by_id = has_id && (self.has(&event)? || self.taken_over.contains(&event));
        if is_known_by_id {
            self.stands_for(&event, &event)?;
        }
        let mut formers = Vec::new();
        for mut former in earlier {
            let (name, cited) = self.key.event(&mut former.record);
            if event::has_id(&mut former.record) {
                is_known_by_id = is_known_by_id || self.stands_for(&name, &event)?;
            } else if name != event
                && formers.iter().all(|(other, _)| *other != name)
                && self.events.get(&name)? != [0]
            {
                formers.push((name, cited));
            }
        }
        let mut found = Found {
            record,
            at,
            text,
            is_unfinished,
            unwritable,
            presence,
            is_of_another,
            event,
            cited,
            formers,
            digest,
            origin,
        };
        if found.formers.is_empty() && (has_id || is_known_by_id) {
            found.presence = if is_known_by_id { Presence::Known } else { Presence::Absent };
            self.certain.push_back(found);
        } else if let Some(first) = &mut self.first {
            first.push(found);
            if first.len() == FIRST_ROWS {
                self.settle()?;
            }
        } else {
            self.unjudged.push_back((found, Fingerprint::default()));
        }
        Ok(())
    }

    /// Whether another release, mapping or rules version wrote the event `former`, and it stands for the row that is
    /// `event` now. It stands for one row only, the first that asks: rows that differ now are different accesses.
    fn stands_for(&mut self, former: &Name, event: &Name) -> io::Result<bool> {
        let is_there = self.events.get(former)? != [0] || self.taken_over.contains(former);
        if !is_there || self.events.get(&written(self.reading, former))? != [0] {
            return Ok(false);
        }
        let row = std::array::from_fn(|half| u32::from_be_bytes(event.as_chunks().0[half]));
        Ok(self.taken.set_once(former, row)?.is_none_or(|first| first == row))
    }

    /// Ends a file: no row is held back any longer.
    pub(crate) fn end(&mut self) -> io::Result<()> {
        self.is_at_end = true;
        self.settle()
    }

    /// The next row about which it is certain, in their order among those with ids and those without. None is judged sooner than it has to
    /// be: it counts whether the equal ones before it were written.
    pub(crate) fn next_certain(&mut self) -> io::Result<Option<Found>> {
        while self.certain.is_empty() {
            let certain = match self.unjudged.pop_front() {
                Some((found, before)) => self.judge(found, before)?,
                None if std::mem::take(&mut self.is_at_end) => self.moments.end(),
                None => break,
            };
            self.certain.extend(certain);
        }
        Ok(self.certain.pop_front())
    }

    /// Finds out which log it is, so that its first rows can be judged.
    fn settle(&mut self) -> io::Result<()> {
        let Some(first) = self.first.take() else { return Ok(()) };
        let mut shared = 0;
        while let Some(next) = self.parting(&first)? {
            self.branch = self.key.name(b"branch", &[&self.branch[..], &first[next].digest.0].concat());
            self.beside = self.beside.max(Beside::Branch);
            shared = next;
        }
        self.moments = Moments::new(self.beside, shared);
        let mut before = BEGINNING;
        for found in first {
            let row = self.fingerprint(&found.digest);
            self.unjudged.push_back((found, before));
            before = row;
        }
        Ok(())
    }

    /// The row by which a file parts from another one that the ledger has: after the last one that they share, that one goes on, too.
    fn parting(&self, first: &[Found]) -> io::Result<Option<usize>> {
        let Some(last) = self.last_seen(first)? else { return Ok(None) };
        // What there is of an unfinished row is no other row.
        let goes_on = first.get(last + 1).is_some_and(|next| !next.is_unfinished);
        let parts = goes_on && self.tells(&followed(self.fingerprint(&first[last].digest)))?;
        Ok(parts.then_some(last + 1))
    }

    /// The last of a file's first rows that the ledger has from it.
    fn last_seen(&self, first: &[Found]) -> io::Result<Option<usize>> {
        for (position, found) in first.iter().enumerate().rev() {
            if self.tells(&seen(self.fingerprint(&found.digest)))? {
                return Ok(Some(position));
            }
        }
        Ok(None)
    }

    /// Whether the ledger has a row without an id, as far as it can be told without the rows beside it.
    fn judge(&mut self, mut found: Found, before: Fingerprint) -> io::Result<Vec<Found>> {
        let was_kept = found.origin.is_some();
        let origin = Origin { before, row: self.fingerprint(&found.digest) };
        let origin = *found.origin.get_or_insert(origin);
        let name = written(origin.row, &found.event);
        let (place, is_there) = if origin.was_mended() {
            (origin.of_mended(), self.tells(&origin.of_mended())?)
        } else {
            (name, self.has(&name)?)
        };
        found.is_of_another = ![0, self.file].contains(&self.written.get(&name)?[0]);
        // Of two nights' rejects that were joined, or came beside each other.
        let is_repeated = was_kept && self.kept.set_once(&place, [1])?.is_some();
        if is_repeated {
            // Whether the ledger takes the first one is not known yet: nothing is remembered of its place.
            found.origin = None;
        }
        // Of a log and of an export of it.
        let source = std::array::from_fn(|half| u32::from_be_bytes(origin.before.as_chunks().0[half]));
        let is_of_another = origin.was_mended()
            && self.corrected.set_once(&found.event, source)?.is_some_and(|first| first != source);
        let [count, file, nth] = self.met(&found.event)?;
        let nth = if file == self.file { nth + 1 } else { 1 };
        self.met.set(&found.event, [count, self.file, nth])?;
        // No file has it otherwise.
        let is_known = count > 0;
        // Of a file of rejects that has it twice the ledger may have both.
        let was_asked = was_kept && !origin.was_mended();
        let presence = if is_repeated || is_known && (is_there || event::has_id(&mut found.record)) {
            Presence::Known
        } else if is_known && self.was_answered(origin, (found.event, found.cited))? {
            Presence::Copied
        } else if is_known && (nth <= count || was_asked) || is_of_another {
            Presence::Doubtful
        } else {
            Presence::Absent
        };
        found.presence = presence;
        for former in std::mem::take(&mut found.formers) {
            found.presence = found.presence.max(self.former_presence(former, origin)?);
        }
        Ok(self.moments.take(found))
    }

    /// Whether the user said that a row is the same as another one. Releases noted that under the name with the citation.
    fn was_answered(&self, origin: Origin, (event, cited): (Name, Name)) -> io::Result<bool> {
        Ok(self.answers.has(&written(origin.row, &event))?
            || self.answers.has(&written(origin.row, &cited))?)
    }

    /// Whether the ledger has a row as an event that an earlier import made of it.
    fn former_presence(&mut self, names: (Name, Name), origin: Origin) -> io::Result<Presence> {
        let event = &names.0;
        // Counted under a name of its own, because other rows of the file may be that event now.
        let counted = self.key.name(b"former", event);
        let [_, file, nth] = self.met.get(&counted)?;
        let nth = if file == self.file { nth + 1 } else { 1 };
        self.met.set(&counted, [0, self.file, nth])?;
        Ok(if self.has(&written(origin.row, event))? {
            Presence::Known
        } else if self.was_answered(origin, names)? {
            Presence::Copied
        } else if nth <= self.events.get(event)?[0] {
            Presence::Doubtful
        } else {
            Presence::Absent
        })
    }

    /// Gives an event that the ledger does not have its place in a stream, an id if its exchange has none, and a blind.
    pub(crate) fn place(&mut self, found: &mut Found) -> io::Result<Blind> {
        let (id, origin) = (self.stream.clone(), found.origin.unwrap_or(Origin::with_id(self.reading)));
        let sequence = match self.next.get(&id) {
            Some(next) => *next,
            None => self.events.get(&self.key.name(b"next", id.as_bytes()))?[0],
        };
        self.next.insert(id.clone(), sequence + 1);
        origin.note(&mut self.firsts)?;
        if event::has_id(&mut found.record) {
            self.written.set(&found.event, [self.file])?;
        } else {
            let [count, file, nth] = self.met(&found.event)?;
            self.met.set(&found.event, [count + 1, file, nth])?;
            self.written.set(&written(origin.row, &found.event), [self.file])?;
            // There is one record at each place of a stream.
            if let Some(exchange) = event::exchange(&mut found.record) {
                *exchange = format!("{MADE}{id}-{sequence}");
            }
        }
        found.record.stream = Some(Stream { id, sequence: sequence.into() });
        Ok(origin.blind(&self.key, &found.cited))
    }

    /// Remembers that a row is the same as another one that the ledger has.
    pub(crate) fn is_same(&mut self, found: &Found) -> io::Result<()> {
        let origin = found.origin.unwrap_or_default();
        if origin.was_mended() {
            self.answers.add(&origin.of_mended())?;
        }
        self.answers.add(&written(origin.row, &found.event))
    }

    fn fingerprint(&self, digest: &Hash) -> Fingerprint {
        self.key.fingerprint(&self.branch, digest)
    }

    /// Whether the ledger has what is named so in `written`.
    fn has(&self, name: &Name) -> io::Result<bool> {
        Ok(self.events.get(name)? != [0] || self.written.get(name)? != [0])
    }

    /// Whether the ledger has what is named so in `firsts`.
    fn tells(&self, name: &Name) -> io::Result<bool> {
        Ok(self.events.get(name)? != [0] || self.firsts.get(name)? != [0])
    }

    /// What `met` has of an event, or would have.
    fn met(&self, event: &Name) -> io::Result<[u32; 3]> {
        match self.met.get(event)? {
            [0, 0, 0] => self.events.get(event).map(|[count]| [count, 0, 0]),
            met => Ok(met),
        }
    }

    /// Ends the import: what became of its rows by what the ledger has now.
    pub(crate) fn end_import(&mut self, events: &Events) -> io::Result<ReadBack> {
        self.answers.finish()?;
        let mut found = ReadBack::default();
        self.written.each(|name, _| {
            let [count] = events.get(name)?;
            found.missing += u64::from(count == 0);
            // Only events with ids are counted by these names.
            found.doubled += u64::from(count > 1);
            Ok(())
        })?;
        self.met.each(|event, [expected, ..]| {
            let [count] = events.get(event)?;
            found.doubled += u64::from(count.saturating_sub(expected));
            Ok(())
        })?;
        Ok(found)
    }
}
