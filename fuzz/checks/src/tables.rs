//! CSV tables as spreadsheets save them, and the bridge's look-up tables of routes and accounts.

use std::collections::BTreeSet;

use muniment_bridge::{ACCOUNTS, ROUTES, Shape};
use muniment_core::identifier::Identifier;
use muniment_core::spelling;
use muniment_log_parser::Table;

use crate::Target;
use crate::fixtures::{choose, chosen};

const SHAPES: [Shape; 2] = [ACCOUNTS, ROUTES];
const DELIMITERS: [&str; 3] = [",", ";", "\t"];

/// The first byte chooses a kind of table, and its file follows.
pub struct Tables;

impl Target for Tables {
    fn new() -> Self {
        Self
    }

    fn valid_seeds(&self) -> Vec<Vec<u8>> {
        let routes = "route,provider,data_set\n疫苗,org:合肥,dataset:a%2Fb c\n007, org:a ,dataset:b\n";
        vec![
            chosen(0, b"account,party\ntax,org:tax\naccount,party\ntax,org:tax"),
            chosen(0, b"Title\r\rnote;Party; ACCOUNT\r\xba\xcf;org:a;a \r;;\r \"a;\r\"\"b\";org:b;\"b\""),
            chosen(1, routes.as_bytes()),
            chosen(1, &utf16(&routes.replace(',', "\t"))),
        ]
    }

    fn invalid_seeds(&self) -> Vec<Vec<u8>> {
        let rows = [&b"a,org:\xba\xcf"[..], b"a,", b"a,b", b"a,org:a\na,org:b", b"a,org:a,b", b"\"a,org:a"];
        rows.map(|rows| chosen(0, &[b"account,party\n", rows].concat())).into()
    }

    fn words(&self) -> Vec<String> {
        let special = ["\r\n", "\"\"", "\u{feff}", "\u{200b}", "\u{3000}", "\u{a0}", "e\u{301}", "org:"];
        [ACCOUNTS.columns, ROUTES.columns, &special].concat().into_iter().map(str::to_owned).collect()
    }

    fn check(&self, input: &[u8]) -> bool {
        let (shape, bytes) = choose(&SHAPES, input);
        let Ok(table) = Table::parse(bytes, shape.columns) else { return false };
        check_saved_again(&table, shape);
        if let Some(text) = str::from_utf8(bytes).ok().filter(|it| !it.contains(['"', '\r'])) {
            assert!(DELIMITERS.iter().any(|it| is_split_at(it, text, &table)), "{table:?}");
        }
        let Ok(entries) = shape.parse(bytes) else { return false };
        let position = |name: &&str| table.column(name).ok().flatten().expect("the column is there once");
        let mut keys = BTreeSet::new();
        for (_, cells) in table.rows() {
            let cells: Vec<&String> = shape.columns.iter().map(|name| &cells[position(name)]).collect();
            assert!(table.is_unicode || cells.iter().all(|it| it.is_ascii()), "an encoding was guessed");
            // A request's key is normalised before it is looked up.
            let names = &entries[&*spelling::text(cells[0])];
            assert_eq!(*names, Vec::from_iter(cells[1..].iter().flat_map(|it| spelling::identifier(it))));
            assert!(names.iter().all(|it| Identifier::parse(it).is_ok()), "the ledger refuses {names:?}");
            keys.insert(cells[0].clone());
        }
        assert!(entries.keys().eq(&keys));
        true
    }
}

/// Whether a text without quotes, split at a delimiter, has the table's rows on their lines.
fn is_split_at(delimiter: &str, text: &str, table: &Table) -> bool {
    let cells = |line: &str| Vec::from_iter(line.split(delimiter).map(|it| spelling::text(it).into_owned()));
    let rows = (1..).zip(text.split('\n').map(cells)).skip_while(|(_, it)| *it != table.columns);
    rows.filter(|(_, it)| *it != table.columns && !it.concat().is_empty()).eq(table.rows())
}

/// A table keeps its cells, whichever delimiter and encoding it is saved with.
fn check_saved_again(table: &Table, shape: &Shape) {
    let is_plain = |cell: &String| !cell.is_empty() && !cell.contains([',', ';', '\t', '\n', '"']);
    // Any other header does not show its delimiter.
    if table.columns.len() < 2 || !table.columns.iter().all(is_plain) {
        return;
    }
    for delimiter in DELIMITERS {
        let quoted = |cell: &String| match cell.contains(delimiter) || cell.contains(['\n', '"']) {
            true => format!("\"{}\"", cell.replace('"', "\"\"")),
            false => cell.clone(),
        };
        let line = |cells: Vec<String>| Vec::from_iter(cells.iter().map(quoted)).join(delimiter) + "\r\n";
        let text: String = lines(table).map(line).collect();
        let bytes = if delimiter == "\t" { utf16(&text) } else { text.clone().into() };
        let again = Table::parse(&bytes, shape.columns);
        assert!(again.as_ref().is_ok_and(|it| lines(it).eq(lines(table))), "{text:?} gives {again:?}");
    }
}

fn lines(table: &Table) -> impl Iterator<Item = Vec<String>> {
    std::iter::once(table.columns.clone()).chain(table.rows().map(|(_, cells)| cells))
}

fn utf16(text: &str) -> Vec<u8> {
    format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_be_bytes).collect()
}
