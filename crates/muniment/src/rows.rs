//! Rows on stdout: as a table, as JSON, or as CSV.

use muniment_core::LeafIndex;
use muniment_io::console;
use serde::Serialize;
use serde_json::to_value;
use unicode_width::UnicodeWidthStr as _;

use crate::cli::RowsFormat;
use crate::options::OutputFormat;

/// The rows of a table without `--limit`.
const TABLE_ROWS: usize = 100;
/// These start a spreadsheet formula, also after white space.
const FORMULA_STARTS: [char; 8] = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];
/// Besides commas, spreadsheets may start a new cell after these.
const SPLITS: [char; 4] = [';', '\t', '\r', '\n'];

/// How many rows a list may have. Only a table is cut short by default: a script would not notice.
pub(crate) fn row_limit(limit: Option<usize>, format: RowsFormat) -> usize {
    limit.unwrap_or(if format == RowsFormat::Table { TABLE_ROWS } else { usize::MAX })
}

/// Rows that are all known before the first is printed.
pub(crate) struct Rows<J> {
    columns: Vec<&'static str>,
    rows: Vec<(Vec<String>, J)>,
}

impl<J: Serialize> Rows<J> {
    pub(crate) fn new(columns: &[&'static str]) -> Self {
        Self { columns: columns.to_vec(), rows: Vec::new() }
    }

    pub(crate) fn push(&mut self, cells: Vec<String>, json: J) {
        self.rows.push((cells, json));
    }

    pub(crate) fn print(&self, format: RowsFormat) -> anyhow::Result<()> {
        match format {
            RowsFormat::Json => print_sorted(&Vec::from_iter(self.rows.iter().map(|(_, json)| json)))?,
            RowsFormat::Csv => {
                console::result(csv_line(&self.columns))?;
                for (cells, _) in &self.rows {
                    console::result(csv_line(cells))?;
                }
            }
            RowsFormat::Table => self.print_table()?,
        }
        Ok(())
    }

    fn print_table(&self) -> anyhow::Result<()> {
        let mut table = Table::new(&self.columns);
        self.rows.iter().for_each(|(cells, _)| table.widen(cells));
        console::result(table.head())?;
        for (cells, _) in &self.rows {
            console::result(table.line(cells))?;
        }
        Ok(())
    }
}

/// The columns of a table, as wide as their widest cell.
pub(crate) struct Table {
    columns: Vec<&'static str>,
    widths: Vec<usize>,
}

impl Table {
    pub(crate) fn new(columns: &[&'static str]) -> Self {
        Self { columns: columns.to_vec(), widths: columns.iter().map(|name| name.len()).collect() }
    }

    /// Widens the columns to fit a row.
    pub(crate) fn widen(&mut self, cells: &[String]) {
        for (width, cell) in self.widths.iter_mut().zip(cells) {
            *width = cell.width().max(*width);
        }
    }

    pub(crate) fn head(&self) -> String {
        let heads = self.columns.iter().map(|name| name.to_uppercase().replace('_', " "));
        self.line(&heads.collect::<Vec<_>>())
    }

    pub(crate) fn line(&self, cells: &[String]) -> String {
        let pad =
            |(cell, width): (&String, &usize)| cell.clone() + &" ".repeat(width.saturating_sub(cell.width()));
        Vec::from_iter(cells.iter().zip(&self.widths).map(pad)).join("  ").trim_end().to_owned()
    }
}

/// Formats a line of CSV (RFC 4180), without a line ending. No cell is read as a formula, because another bureau
/// may have written it. The console's `csv/file.ts` follows the same rules.
pub(crate) fn csv_line(cells: &[impl AsRef<str>]) -> String {
    Vec::from_iter(cells.iter().map(|cell| csv_cell(cell.as_ref()))).join(",")
}

fn csv_cell(text: &str) -> String {
    let is_formula = text.starts_with(['\t', '\r', '\n']) || text.trim_start().starts_with(FORMULA_STARTS);
    let mut cell = String::from(if is_formula { "'" } else { "" });

    // A spreadsheet that splits at one of these does not see the quotes around the cell.
    for (position, character) in text.char_indices() {
        cell.push(character);

        if SPLITS.contains(&character) && starts_formula(&text[position + 1..]) {
            cell.push('\'');
        }
    }

    let needs_quotes = text.contains(['"', ',']) || text.contains(SPLITS);
    if needs_quotes { format!("\"{}\"", cell.replace('"', "\"\"")) } else { cell }
}

fn starts_formula(text: &str) -> bool {
    let is_skipped =
        |character: char| character == '"' || character.is_whitespace() && !SPLITS.contains(&character);
    text.trim_start_matches(is_skipped).starts_with(FORMULA_STARTS)
}

/// Prints one item, as lines of names and values or as JSON.
pub(crate) fn print_one(
    format: OutputFormat,
    lines: &[(&str, String)],
    json: &impl Serialize,
) -> anyhow::Result<()> {
    match format {
        OutputFormat::Json => print_sorted(json),
        OutputFormat::Table => print_lines(lines),
    }
}

pub(crate) fn print_lines(lines: &[(&str, String)]) -> anyhow::Result<()> {
    let width = lines.iter().map(|(name, _)| name.len()).max().unwrap_or(0);
    for (name, value) in lines {
        console::result(format!("{name:<width$}  {value}").trim_end())?;
    }
    Ok(())
}

/// Prints indented JSON, with the keys of each object in alphabetical order.
pub(crate) fn print_sorted(json: &impl Serialize) -> anyhow::Result<()> {
    Ok(console::result(serde_json::to_string_pretty(&to_value(json)?)?)?)
}

/// Prints the leaf that a command has written.
pub(crate) fn print_leaf(format: OutputFormat, LeafIndex(leaf): LeafIndex) -> anyhow::Result<()> {
    #[derive(Serialize)]
    struct Written {
        leaf: u64,
    }

    print_one(format, &[("leaf", leaf.to_string())], &Written { leaf })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chinese_takes_two_columns_and_an_accent_none() {
        let rows = [["合肥市", "1"], ["Zu\u{308}rich", "2"], ["wuhu", "3"]].map(|row| row.map(str::to_owned));
        let mut table = Table::new(&["name", "leaf"]);
        rows.iter().for_each(|row| table.widen(row));

        assert_eq!(table.head(), "NAME    LEAF");
        assert_eq!(rows.map(|row| table.line(&row)), ["合肥市  1", "Zu\u{308}rich  2", "wuhu    3"]);
    }

    #[test]
    fn cells_with_commas_quotes_and_line_ends_are_quoted() {
        assert_eq!(csv_line(&["a", "b"]), "a,b");
        assert_eq!(
            csv_line(&["a,b", "say \"x\"", "", "two\nlines"]),
            "\"a,b\",\"say \"\"x\"\"\",,\"two\nlines\""
        );
    }

    #[test]
    fn no_cell_is_a_formula() {
        assert_eq!(csv_line(&["=1", " +1", "\u{3000}＠a", "1-1"]), "'=1,' +1,'\u{3000}＠a,1-1");
        assert_eq!(csv_line(&["\t1", "\r=1", "a\t=1", "-1;2"]), "\"'\t1\",\"'\r'=1\",\"a\t'=1\",\"'-1;2\"");
        assert_eq!(csv_line(&["a;=1;b", "a; \"@b", "a\r\n+1"]), "\"a;'=1;b\",\"a;' \"\"@b\",\"a\r\n'+1\"");
    }
}
