//! Where a row without an id stood in its file. The blind of its record says so, to whoever has the import key.

use std::array::from_fn;
use std::io;

use muniment_core::Blind;
use muniment_intake::PLACE;

use crate::key::{ImportKey, Name, letters};
use crate::tally::Tally;

/// A keyed hash of a file up to a row.
pub(crate) type Fingerprint = [u8; 8];

/// A row, and the one before it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Origin {
    /// Zeros but for a file's first rows: only of these it matters what follows them. Before the very first one stands [`BEGINNING`].
    pub(crate) before: Fingerprint,
    /// The row itself.
    pub(crate) row: Fingerprint,
}

impl Origin {
    /// Of a row with an ID, whose place does not matter: it names how the row was read instead. Release 0.1.0 wrote
    /// zeros there, and 0.2.0 twos.
    pub(crate) const fn with_id(reading: Fingerprint) -> Self {
        Self { before: [0; 8], row: reading }
    }

    /// The blind of the row's record: as hard to guess as a random one, and the same in every import of the file.
    pub(crate) fn blind(self, key: &ImportKey, event: &Name) -> Blind {
        let (plain, pad) = (join(self.before, self.row), key.name(b"blind", event));
        Blind(from_fn(|at| plain[at] ^ pad[at]))
    }

    /// What the blind of a record says; noise where no import drew it.
    pub(crate) fn read(blind: &Blind, key: &ImportKey, event: &Name) -> Self {
        let pad = key.name(b"blind", event);
        let byte = |at: usize| blind.0[at] ^ pad[at];
        Self { before: from_fn(byte), row: from_fn(|at| byte(8 + at)) }
    }

    /// What a file of kept rows says of one: whatever is written of it is known when its log comes again. Only the mapping of the same
    /// `server` can read it.
    pub(crate) fn remark(self, server: &Name) -> Vec<u8> {
        let plain = join(self.before, self.row);
        let name: Name = from_fn(|at| plain[at] ^ server[at]);
        format!("{PLACE}{}", letters(&name)).into_bytes()
    }

    /// What such a remark says; nothing where it is another one.
    pub(crate) fn of_remark(remark: &[u8], server: &Name) -> Option<Self> {
        let halves = remark.strip_prefix(PLACE.as_bytes())?.as_chunks::<2>().0;
        let halves: &[[u8; 2]; 16] = halves.try_into().ok()?;
        let half = |letter: u8| letter.wrapping_sub(b'a') & 15;
        let byte = |at: usize| (half(halves[at][0]) << 4 | half(halves[at][1])) ^ server[at];
        Some(Self { before: from_fn(byte), row: from_fn(|at| byte(8 + at)) })
    }

    /// A row that was no record before somebody corrected it, of a file whose first record tells it from others that have the same text up
    /// to there.
    pub(crate) const fn mended(row: Fingerprint, [a, b, c, d, ..]: Name) -> Self {
        Self { before: [MENDED, MENDED, MENDED, MENDED, a, b, c, d], row }
    }

    /// Whether it was no record before somebody corrected it. Only of such rows with ids it matters where they stood.
    pub(crate) fn was_mended(self) -> bool {
        self.before.starts_with(&[MENDED; 4])
    }

    /// Names a row that was no record, and is one since somebody corrected it.
    pub(crate) fn of_mended(self) -> Name {
        join(self.row, self.before)
    }

    /// Notes what the place tells besides the row.
    pub(crate) fn note(self, names: &mut Tally<1>) -> io::Result<()> {
        self.names().try_for_each(|name| names.set(&name, [1]))
    }

    /// Of one of a file's first rows, that it is there, and what it follows; of a corrected one, that it was corrected.
    fn names(self) -> impl Iterator<Item = Name> {
        let names = match self.before {
            [0, 0, 0, 0, 0, 0, 0, 0] => [None; 2],
            _ if self.was_mended() => [Some(self.of_mended()), None],
            before => [Some(seen(self.row)), Some(followed(before))],
        };
        names.into_iter().flatten()
    }
}

/// Stands before a file's very first row.
pub(crate) const BEGINNING: Fingerprint = [1; 8];
/// Stands four times before what tells the file of a row that was corrected.
const MENDED: u8 = u8::MAX;

/// Names a row that is in the ledger as this event.
pub(crate) fn written(row: Fingerprint, event: &Name) -> Name {
    join(row, from_fn(|at| event[at]))
}

/// Names one of a file's first rows, whatever event it became by whatever mapping.
pub(crate) fn seen(row: Fingerprint) -> Name {
    join(row, [0; 8])
}

/// Names what follows one of a file's first rows.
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
    fn a_blind_tells_where_a_row_stood_to_whoever_has_the_key() {
        let [key, other] = [1, 2].map(|byte| ImportKey([byte; 32]));
        let origin = Origin { before: [1; 8], row: [2; 8] };
        assert_eq!(Origin::of_remark(&origin.remark(&[4; 16]), &[4; 16]), Some(origin));
        assert_ne!(Origin::of_remark(&origin.remark(&[4; 16]), &[5; 16]), Some(origin), "another server's");
        let blind = origin.blind(&key, &[3; 16]);
        assert_eq!(Origin::read(&blind, &key, &[3; 16]), origin);
        assert_ne!(Origin::read(&blind, &key, &[4; 16]), origin);
        assert_ne!(Origin::read(&blind, &other, &[3; 16]), origin);
    }

    #[test]
    fn only_of_a_file_s_first_rows_it_matters_what_follows_them() {
        let behind = |before| Origin { before, row: [2; 8] }.names().collect::<Vec<_>>();
        assert_eq!(behind([3; 8]), [seen([2; 8]), followed([3; 8])]);
        assert!(behind([0; 8]).is_empty());
        let mended = Origin::mended([2; 8], [4; 16]);
        assert_eq!(mended.names().collect::<Vec<_>>(), [mended.of_mended()]);
    }
}
