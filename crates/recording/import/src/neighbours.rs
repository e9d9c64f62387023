//! Judges rows without IDs that equal a record from another file, by their neighbouring rows.
//!
//! If the rows of the previous or next timestamp also have equals in the ledger, the row is a copy. At the
//! start or end of a log it is another access, because a log that is rotated within a busy second continues
//! with rows equal to its last ones. Otherwise only the user can decide.

use muniment_core::v1::Time;

use crate::recognise::Found;

/// The most rows in one group, which is held back until the next group is known.
const ROWS_MAX: usize = 1_024;
const SECOND_MS: u64 = 1_000;
const HOUR_MS: u64 = 3_600 * SECOND_MS;

/// Whether the ledger has a row, from least to most certain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Presence {
    /// The ledger does not have it.
    Absent,
    /// The ledger has an equal row that is another access: a log rotated within a second, or exports overlap.
    Repeated,
    /// The ledger has an equal row that may be this one.
    Ambiguous,
    /// Probably a copy: the ledger has equals of the row and its neighbours, or the user said so.
    Copied,
    /// The ledger has it.
    Known,
}

/// The kind of file, which decides whether a row's neighbours and position show that it is a copy.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum FileKind {
    /// An ordinary log, whose neighbours and ends all count.
    #[default]
    Log,
    /// The file's start and end are no evidence, because another file is known to start the same way.
    Branch,
    /// A rejects file. Its rows were picked out of a log, so neighbours are no evidence.
    Rejects,
}

/// Holds back a file's rows until their neighbours are known.
#[derive(Default)]
pub(crate) struct Neighbours {
    file_kind: FileKind,
    /// The number of rows still to come that are also the start of another file, before the two diverge.
    shared: usize,
    /// Whether the file's first rows were returned.
    has_begun: bool,
    /// Whether the file has at most two timestamps. Each one's rows may equal those of an adjacent log.
    is_short: bool,
    /// Whether the rows before `held` are copies.
    follows_copied: bool,
    held: TimeGroup,
    current: TimeGroup,
}

/// Whether a time has whole seconds, so that equal rows at the ends of two logs are probably separate
/// accesses. With milliseconds they hardly are, and a whole day may be one file that was exported again.
fn has_second_precision(at: Time) -> bool {
    let length = at.end().0.saturating_sub(at.from_ms);
    // When clocks are put back, a second occurs twice, an hour apart.
    let is_short = length <= SECOND_MS || (HOUR_MS..=HOUR_MS + SECOND_MS).contains(&length);
    at.from_ms.is_multiple_of(SECOND_MS) && is_short
}

#[derive(Default)]
struct TimeGroup {
    at: Option<Time>,
    rows: Vec<Found>,
    /// Whether another file starts with these rows and then differs, making their neighbours as ambiguous.
    is_shared: bool,
}

impl TimeGroup {
    fn has(&self, presence: Presence) -> bool {
        self.rows.iter().any(|row| row.presence == presence)
    }

    /// Whether the ledger has an equal of every row, and some of them are from another file.
    fn is_copied(&self) -> bool {
        (self.has(Presence::Ambiguous) || self.has(Presence::Copied)) && !self.has(Presence::Absent)
    }
}

impl Neighbours {
    pub(crate) fn new(file_kind: FileKind, shared: usize) -> Self {
        Self { file_kind, shared, ..Self::default() }
    }

    /// Adds the next row, and returns the rows that are now decided.
    pub(crate) fn push(&mut self, found: Found) -> Vec<Found> {
        let is_same_group = self.current.at == found.record.occurred_at && self.current.rows.len() < ROWS_MAX;
        let decided = if is_same_group { Vec::new() } else { self.advance(false) };
        self.current.at = found.record.occurred_at;
        self.current.rows.push(found);
        self.current.is_shared |= self.shared > 0;
        self.shared = self.shared.saturating_sub(1);
        decided
    }

    pub(crate) fn end(&mut self) -> Vec<Found> {
        self.is_short = !self.has_begun;
        let mut rows = self.advance(false);
        rows.extend(self.advance(true));
        rows
    }

    /// Closes the current group, and uses it to decide and return the previous one.
    fn advance(&mut self, is_last: bool) -> Vec<Found> {
        let next = std::mem::take(&mut self.current);
        let mut held = std::mem::replace(&mut self.held, next);
        if held.rows.is_empty() {
            return Vec::new();
        }

        let is_among_copied = self.follows_copied || self.held.is_copied();
        self.follows_copied = is_among_copied && held.is_copied();

        // If the ledger has later rows of this log, the log is not new.
        let is_first = !std::mem::replace(&mut self.has_begun, true) && !self.held.has(Presence::Known);
        let judged = match self.file_kind {
            FileKind::Log | FileKind::Branch if is_among_copied && self.is_short => Presence::Ambiguous,
            FileKind::Log | FileKind::Branch if is_among_copied && !held.is_shared => Presence::Copied,
            // Beside known rows, the row may have been imported with them from another copy of the log.
            FileKind::Log if self.is_short && held.has(Presence::Known) => Presence::Ambiguous,
            FileKind::Log if (is_first || is_last) && held.at.is_none_or(has_second_precision) => {
                Presence::Repeated
            }
            FileKind::Log | FileKind::Branch | FileKind::Rejects => Presence::Ambiguous,
        };

        for row in held.rows.iter_mut().filter(|row| row.presence == Presence::Ambiguous) {
            row.presence = judged;
        }
        held.rows
    }
}
