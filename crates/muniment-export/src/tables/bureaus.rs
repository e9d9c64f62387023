//! The table `bureaus`.

use muniment_core::BureauNumber;

use crate::columnar::{Cell, Column, Row, Type};
use crate::extract::Extract;

pub(crate) const COLUMNS: [Column; 4] = [
    ("bureau", Type::Integer),
    ("bureau_name", Type::Text),
    ("official_name", Type::Text),
    ("tree_size", Type::Integer),
];

pub(crate) fn rows<'a>(extract: &'a Extract<'_>) -> Vec<Row<'a>> {
    let bureaus = extract.bureaus();
    let mut rows = Vec::new();

    for (number, bureau) in &bureaus.0 {
        let official_name = &bureau.state.name;
        rows.push(vec![
            Cell::Number((*number).into()),
            Cell::owned(bureaus.name(BureauNumber(*number))),
            if official_name.is_empty() { Cell::Null } else { Cell::text(official_name) },
            Cell::Number(extract.end().0),
        ]);
    }
    rows
}
