//! Cell names such as `AB12`, and sets of ranges such as `A2:C9 F2`.

use std::ops::RangeInclusive;

use calamine::Dimensions;

/// A row and a column, from 0.
pub(crate) type Place = (u32, u32);

pub(super) const COLUMNS_MAX: u32 = 256;
const LETTERS: u32 = 26;

/// A cell's name in a spreadsheet.
pub(crate) fn name_of((row, column): Place) -> String {
    let mut name = (u64::from(row) + 1).to_string();

    for left in std::iter::successors(Some(column), |left| (left / LETTERS).checked_sub(1)) {
        name.insert(0, char::from(b'A' + (left % 26) as u8));
    }
    name
}

fn place_of(name: &str) -> Option<Place> {
    let (letters, digits) = name.split_at(name.find(|character: char| !character.is_ascii_uppercase())?);
    let add_letter =
        |column: u32, letter: u8| column.checked_mul(LETTERS)?.checked_add(u32::from(letter - b'A') + 1);

    let column = letters.bytes().try_fold(0, add_letter)?;
    Some((digits.parse::<u32>().ok()?.checked_sub(1)?, column.checked_sub(1)?))
}

/// Covers ranges of cells, and perhaps more: it keeps only the first and the last row of each column. So its size and
/// the time of a lookup do not grow with the number of ranges.
pub(super) struct Cover(Vec<Option<RangeInclusive<u32>>>);

impl Default for Cover {
    fn default() -> Self {
        Self(vec![None; COLUMNS_MAX as usize])
    }
}

impl Cover {
    /// Adds ranges with spaces between them. One that cannot be read, or is empty, stands for the whole sheet.
    pub(super) fn add(&mut self, ranges: &str) {
        for range in ranges.split(' ') {
            let (start, end) = range.split_once(':').unwrap_or((range, range));
            let (start, end) = place_of(start).zip(place_of(end)).unwrap_or(((0, 0), (u32::MAX, u32::MAX)));
            let Dimensions { start: (top, left), end: (bottom, right) } = Dimensions::new(start, end);

            for rows in self.0.iter_mut().take((right as usize).saturating_add(1)).skip(left as usize) {
                let (first, last) = rows.take().map_or((top, bottom), RangeInclusive::into_inner);
                *rows = Some(first.min(top)..=last.max(bottom));
            }
        }
    }

    pub(super) fn contains(&self, (row, column): Place) -> bool {
        self.0.get(column as usize).and_then(Option::as_ref).is_some_and(|rows| rows.contains(&row))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn a_range_covers_its_own_cells_whatever_else_is_added(
            [one, other, cell] in prop::array::uniform3((0..40_u32, 0..40_u32)),
            further in "[A-Z0-9:$ 合]{0,24}",
        ) {
            let is_inside = Dimensions::new(one, other).contains(cell.0, cell.1);
            let mut cover = Cover::default();

            cover.add(&format!("{}:{}", name_of(one), name_of(other)));
            prop_assert_eq!(cover.contains(cell), is_inside);

            cover.add(&further);
            prop_assert!(cover.contains(cell) || !is_inside);
        }
    }
}
