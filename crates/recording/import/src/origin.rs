//! Where a row without an ID is in its file. The record's blind stores this, encrypted with the import key.

use std::array::from_fn;
use std::io;

use muniment_core::Blind;
use muniment_log_parser::POSITION_PREFIX;

use crate::key::{ImportKey, Name, letters};
use crate::tally::Tally;

/// A keyed hash of a file up to a row.
pub(crate) type Fingerprint = [u8; 8];

/// The fingerprints of a row and of the row before it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Origin {
    /// The previous row, or [`BEGINNING`] for the very first. It is zero beyond a file's first rows, because
    /// only those are used to detect where two files diverge.
    pub(crate) before: Fingerprint,
    /// The row itself.
    pub(crate) row: Fingerprint,
}

impl Origin {
    /// The origin of a row with an ID. Its position does not matter, so `row` holds the fingerprint of the
    /// [`crate::Reading`] instead. Release 0.1.0 filled it with the byte 0, and 0.2.0 with the byte 2.
    pub(crate) const fn with_id(reading: Fingerprint) -> Self {
        Self { before: [0; 8], row: reading }
    }

    /// The record's blind: as hard to guess as a random one, and the same in every import of the file.
    pub(crate) fn blind(self, key: &ImportKey, event: &Name) -> Blind {
        let plain = join(self.before, self.row);
        let pad = key.name(b"blind", event);
        Blind(from_fn(|at| plain[at] ^ pad[at]))
    }

    /// Decrypts a record's blind. The result is random if no import with this key made the blind.
    pub(crate) fn read(blind: &Blind, key: &ImportKey, event: &Name) -> Self {
        let pad = key.name(b"blind", event);
        let byte = |at: usize| blind.0[at] ^ pad[at];
        Self { before: from_fn(byte), row: from_fn(|at| byte(8 + at)) }
    }

    /// Encodes the position line that precedes the row in a rejects file. A record written from that row is
    /// then recognised when its log is imported again. Only a mapping with the same `server` can decode it.
    pub(crate) fn position_line(self, server: &Name) -> Vec<u8> {
        let plain = join(self.before, self.row);
        let name: Name = from_fn(|at| plain[at] ^ server[at]);
        format!("{POSITION_PREFIX}{}", letters(&name)).into_bytes()
    }

    /// Decodes a position line, or returns `None` for any other line.
    pub(crate) fn from_position_line(position_line: &[u8], server: &Name) -> Option<Self> {
        let halves = position_line.strip_prefix(POSITION_PREFIX.as_bytes())?.as_chunks::<2>().0;
        let halves: &[[u8; 2]; 16] = halves.try_into().ok()?;
        let half = |letter: u8| letter.wrapping_sub(b'a') & 15;
        let byte = |at: usize| (half(halves[at][0]) << 4 | half(halves[at][1])) ^ server[at];
        Some(Self { before: from_fn(byte), row: from_fn(|at| byte(8 + at)) })
    }

    /// The origin of a bad row that the user corrects in a rejects file. The name comes from the log's first
    /// record, and distinguishes logs that have the same text up to the row.
    pub(crate) const fn corrected(row: Fingerprint, [a, b, c, d, ..]: Name) -> Self {
        Self { before: [CORRECTED, CORRECTED, CORRECTED, CORRECTED, a, b, c, d], row }
    }

    /// Whether it was certainly read with the key that made the blind. A file's second to 256th rows cannot tell.
    pub(crate) fn is_genuine(self) -> bool {
        self.before == BEGINNING || self.before == Fingerprint::default()
    }

    /// Whether the row was bad until the user corrected it. For rows with IDs, position matters only then.
    pub(crate) fn was_corrected(self) -> bool {
        self.before.starts_with(&[CORRECTED; 4])
    }

    /// The name that marks this bad row as corrected.
    pub(crate) fn corrected_name(self) -> Name {
        join(self.row, self.before)
    }

    /// Stores the names that this position implies.
    pub(crate) fn record_in(self, names: &mut Tally<1>) -> io::Result<()> {
        self.names().try_for_each(|name| names.set(&name, [1]))
    }

    /// For one of a file's first rows, returns the names that mark it as seen and its predecessor as
    /// followed. For a corrected row, returns the name that marks it as corrected.
    fn names(self) -> impl Iterator<Item = Name> {
        let names = match self.before {
            [0, 0, 0, 0, 0, 0, 0, 0] => [None; 2],
            _ if self.was_corrected() => [Some(self.corrected_name()), None],
            before => [Some(seen(self.row)), Some(followed(before))],
        };
        names.into_iter().flatten()
    }
}

/// The predecessor of a file's very first row.
pub(crate) const BEGINNING: Fingerprint = [1; 8];
/// The byte that starts `before` four times in a corrected row. The other four bytes identify the file.
const CORRECTED: u8 = u8::MAX;

/// The name that marks a row as written as this event.
pub(crate) fn written(row: Fingerprint, event: &Name) -> Name {
    join(row, from_fn(|at| event[at]))
}

/// The name that marks one of a file's first rows as seen, whatever event a mapping made of it.
pub(crate) fn seen(row: Fingerprint) -> Name {
    join(row, [0; 8])
}

/// The name that marks one of a file's first rows as having a successor.
pub(crate) fn followed(row: Fingerprint) -> Name {
    join(row, [1; 8])
}

fn join(first: Fingerprint, second: Fingerprint) -> Name {
    from_fn(|at| if at < 8 { first[at] } else { second[at - 8] })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_blind_reveals_the_position_of_a_row_only_with_the_key() {
        let [key, other] = [1, 2].map(|byte| ImportKey([byte; 32]));
        let origin = Origin { before: [1; 8], row: [2; 8] };
        assert_eq!(Origin::from_position_line(&origin.position_line(&[4; 16]), &[4; 16]), Some(origin));
        assert_ne!(
            Origin::from_position_line(&origin.position_line(&[4; 16]), &[5; 16]),
            Some(origin),
            "another server's"
        );
        let blind = origin.blind(&key, &[3; 16]);
        assert_eq!(Origin::read(&blind, &key, &[3; 16]), origin);
        assert_ne!(Origin::read(&blind, &key, &[4; 16]), origin);
        assert_ne!(Origin::read(&blind, &other, &[3; 16]), origin);
    }

    #[test]
    fn only_the_first_rows_of_a_file_record_their_predecessor() {
        let names_after = |before| Origin { before, row: [2; 8] }.names().collect::<Vec<_>>();
        assert_eq!(names_after([3; 8]), [seen([2; 8]), followed([3; 8])]);
        assert!(names_after([0; 8]).is_empty());
        let corrected = Origin::corrected([2; 8], [4; 16]);
        assert_eq!(corrected.names().collect::<Vec<_>>(), [corrected.corrected_name()]);
    }
}
