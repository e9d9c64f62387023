//! Rows without ids that the ledger may have: an equal one is there, which came from another file.
//!
//! Where the rows of the moment before or after have equal ones there, too, this is a copy. Where a log begins or ends it is another
//! access, because a log that is rotated within a busy second goes on with rows equal to its last ones. Else nobody can tell but the
//! user.

use muniment_core::v1::Time;

use crate::recognise::Found;

/// Rows that are held back at most until the moment after them is known.
const ROWS_MAX: usize = 1_024;
/// Milliseconds of a second.
const SECOND_MS: u64 = 1_000;
/// Milliseconds of an hour.
const HOUR_MS: u64 = 3_600 * SECOND_MS;

/// Whether the ledger has a row, from least to most certain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Presence {
    /// No.
    Absent,
    /// No, but it has an equal one, as where a log was rotated within a second or two exports overlap.
    Repeated,
    /// It has an equal one that may be this one.
    Doubtful,
    /// It has an equal one, and equal ones of the rows beside it, too: this is a copy, most likely. Or the user said so.
    Copied,
    /// Yes.
    Known,
}

/// What the rows beside a row say of it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Beside {
    /// All that they can.
    #[default]
    Log,
    /// Nothing of the file's beginning and end: another file is known to begin as this one does.
    Branch,
    /// Nothing: the rows were picked out of a log.
    Kept,
}

/// The rows of a file that are held back.
#[derive(Default)]
pub(crate) struct Moments {
    beside: Beside,
    /// Rows still to come with which another file begins, too, before they part.
    shared: usize,
    /// Whether the file's first rows were handed on.
    has_begun: bool,
    /// Whether the file has no more than two moments. Each of them may equal one of another log, between which this one was written.
    is_short: bool,
    /// Whether the rows before `held` are a copy's.
    follows_copied: bool,
    held: Moment,
    current: Moment,
}

/// Whether equal rows of this time at the ends of two logs are two accesses, most likely. Of one millisecond they hardly are, and a day
/// without a time may be a whole file, exported anew.
fn is_second(at: Time) -> bool {
    let length = at.end().0.saturating_sub(at.from_ms);
    // Clocks that are put back show a second twice, an hour apart.
    let is_short = length <= SECOND_MS || (HOUR_MS..=HOUR_MS + SECOND_MS).contains(&length);
    at.from_ms.is_multiple_of(SECOND_MS) && is_short
}

/// Rows that happened at one time.
#[derive(Default)]
struct Moment {
    at: Option<Time>,
    rows: Vec<Found>,
    /// Whether another file begins with them, too, and then differs: the rows beside them are as doubtful.
    is_shared: bool,
}

impl Moment {
    fn has(&self, presence: Presence) -> bool {
        self.rows.iter().any(|row| row.presence == presence)
    }

    /// Whether the ledger has equal rows of all, and not only this file's own.
    fn is_copied(&self) -> bool {
        (self.has(Presence::Doubtful) || self.has(Presence::Copied)) && !self.has(Presence::Absent)
    }
}

impl Moments {
    pub(crate) fn new(beside: Beside, shared: usize) -> Self {
        Self { beside, shared, ..Self::default() }
    }

    /// Takes the next row, and hands on those about which it is certain now.
    pub(crate) fn take(&mut self, found: Found) -> Vec<Found> {
        let goes_on = self.current.at == found.record.occurred_at && self.current.rows.len() < ROWS_MAX;
        let certain = if goes_on { Vec::new() } else { self.turn(false) };
        self.current.at = found.record.occurred_at;
        self.current.rows.push(found);
        self.current.is_shared |= self.shared > 0;
        self.shared = self.shared.saturating_sub(1);
        certain
    }

    /// Hands on the file's last rows.
    pub(crate) fn end(&mut self) -> Vec<Found> {
        self.is_short = !self.has_begun;
        let mut rows = self.turn(false);
        rows.extend(self.turn(true));
        rows
    }

    /// The moment that was read last is whole, and says of the one before where it came from.
    fn turn(&mut self, is_last: bool) -> Vec<Found> {
        let next = std::mem::take(&mut self.current);
        let mut held = std::mem::replace(&mut self.held, next);
        if held.rows.is_empty() {
            return Vec::new();
        }
        let is_among_copied = self.follows_copied || self.held.is_copied();
        self.follows_copied = is_among_copied && held.is_copied();
        // A log of which the ledger has later rows is no new one.
        let is_first = !std::mem::replace(&mut self.has_begun, true) && !self.held.has(Presence::Known);
        let judged = match self.beside {
            Beside::Log | Beside::Branch if is_among_copied && self.is_short => Presence::Doubtful,
            Beside::Log | Beside::Branch if is_among_copied && !held.is_shared => Presence::Copied,
            // Beside known rows it may have come with them, when the file was another copy of the log.
            Beside::Log if self.is_short && held.has(Presence::Known) => Presence::Doubtful,
            Beside::Log if (is_first || is_last) && held.at.is_none_or(is_second) => Presence::Repeated,
            Beside::Log | Beside::Branch | Beside::Kept => Presence::Doubtful,
        };
        for row in held.rows.iter_mut().filter(|row| row.presence == Presence::Doubtful) {
            row.presence = judged;
        }
        held.rows
    }
}
