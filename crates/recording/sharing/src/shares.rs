//! Shortens a list that people read. Each other bureau has its own share, so that one's flood hides no other's rows.

use std::collections::BTreeMap;

use muniment_core::BureauNumber;

const ROWS_MAX: usize = 1_000;
const BYTES_MAX: usize = 1024 * 1024;

/// How much of a list each bureau has filled, for each kind of row.
#[derive(Debug)]
pub struct Shares {
    own: Option<BureauNumber>,
    filled: BTreeMap<(BureauNumber, &'static str), Share>,
}

#[derive(Debug, Default)]
struct Share {
    rows: usize,
    bytes: usize,
    left_out: usize,
}

impl Shares {
    /// The rows of the `own` bureau are never left out.
    #[must_use]
    pub const fn new(own: Option<BureauNumber>) -> Self {
        Self { own, filled: BTreeMap::new() }
    }

    /// Whether to show a row of some size, about a record of `bureau`.
    pub fn admit(&mut self, bureau: BureauNumber, kind: &'static str, bytes: usize) -> bool {
        let share = self.filled.entry((bureau, kind)).or_default();
        let has_room = share.rows < ROWS_MAX && share.bytes < BYTES_MAX;

        if !has_room && Some(bureau) != self.own {
            share.left_out += 1;
            return false;
        }

        share.rows += 1;
        share.bytes += bytes;
        true
    }

    /// How many rows of each bureau and kind were left out, where any were.
    pub fn left_out(&self) -> impl Iterator<Item = (BureauNumber, &'static str, usize)> {
        let cut = self.filled.iter().filter(|(_, share)| share.left_out > 0);
        cut.map(|((bureau, kind), share)| (*bureau, *kind, share.left_out))
    }
}
