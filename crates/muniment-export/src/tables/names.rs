//! The tables `bureaus` and `parties`.

use muniment_core::BureauNumber;
use muniment_core::limits::IDENTIFIER_BYTES_MAX;
use muniment_core::parties::Entry;
use muniment_findings::Extract;

use crate::columnar::{Cell, Column, Row, Type};

pub(crate) const BUREAUS: [Column; 4] = [
    ("bureau", Type::Integer),
    ("bureau_name", Type::Text),
    ("official_name", Type::Text),
    ("tree_size", Type::Integer),
];

pub(crate) const PARTIES: [Column; 6] = [
    ("entry", Type::Text),
    ("prefix", Type::Text),
    ("precedence", Type::Integer),
    ("bureau", Type::Integer),
    ("bureau_name", Type::Text),
    ("tree_size", Type::Integer),
];

pub(crate) fn bureaus<'a>(extract: &'a Extract<'_>) -> Vec<Row<'a>> {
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

/// Entries that another bureau's have displaced are left out, so the narrowest one for a name gives its owner.
pub(crate) fn parties(extract: &Extract<'_>) -> Vec<Row<'static>> {
    let mut rows = Vec::new();

    for bureau in extract.parties().bureaus().map(|known| BureauNumber(known.bureau)) {
        for entry in extract.names_of(bureau) {
            let prefix = Entry(&entry).prefix();
            rows.push(vec![
                Cell::owned(entry.as_str()),
                prefix.map_or(Cell::Null, Cell::owned),
                Cell::Number(prefix.map_or(IDENTIFIER_BYTES_MAX, str::len) as u64),
                Cell::Number(bureau.0.into()),
                Cell::owned(extract.bureaus().name(bureau)),
                Cell::Number(extract.end().0),
            ]);
        }
    }
    rows
}
