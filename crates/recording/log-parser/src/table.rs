//! Reads a CSV file that fits in memory, as a spreadsheet saves it: with any usual delimiter, and perhaps a title above.

mod rows;

use self::rows::Rows;

/// The cell delimiters that spreadsheets use.
const DELIMITERS: [u8; 3] = *b",;\t";

/// A table with a header. Its cells are trimmed and normalised.
#[derive(Debug)]
pub struct Table {
    /// The header's cells.
    pub columns: Vec<String>,
    /// Whether the file is UTF-8, or UTF-16 with a byte order mark. Otherwise only its ASCII cells are right:
    /// other encodings are not guessed, since a wrong name would be permanent.
    pub is_unicode: bool,
    /// Rows are parsed on demand, because a list of short rows takes a hundred times the memory of its text.
    text: String,
    delimiter: u8,
    header_line: usize,
}

impl Table {
    /// What to say if a cell is needed that [`Self::is_unicode`] does not vouch for.
    pub const NOT_UNICODE: &str = "it is not UTF-8 text: save it as \"CSV UTF-8\"";

    /// The header is the first line that has the first of the `expected` columns.
    ///
    /// # Errors
    /// The line at fault and the remedy.
    pub fn parse(bytes: &[u8], expected: &[&str]) -> Result<Self, String> {
        let first = expected[0];
        let (text, _, is_malformed) = encoding_rs::UTF_8.decode(bytes);
        if text.contains('\0') {
            return Err(Self::NOT_UNICODE.to_owned());
        }
        let text = text.replace("\r\n", "\n").replace('\r', "\n");

        let find_header = |delimiter| {
            let mut rows = Rows::new(&text, delimiter);
            let (line, columns) =
                rows.find(|(_, cells)| cells.iter().any(|cell| cell.eq_ignore_ascii_case(first)))?;
            Some((line, columns, delimiter, rows.finish()))
        };

        // With a wrong delimiter, a part of a later cell can look like that column.
        let headers = DELIMITERS.into_iter().filter_map(find_header);
        let best = headers.min_by_key(|(line, _, _, syntax)| (syntax.is_err(), *line));
        let Some((header_line, columns, delimiter, syntax)) = best else {
            Rows::new(&text, b',').finish()?;
            let header = expected.join(",");
            return Err(format!("no line has the column `{first}`: begin the file with the line `{header}`"));
        };
        syntax?;

        let table = Self { columns, is_unicode: !is_malformed, text, delimiter, header_line };
        for (line, cells) in table.rows() {
            if cells.iter().skip(table.columns.len()).any(|cell| !cell.is_empty()) {
                return Err(format!(
                    "line {line} has more cells than the header: put quotes around text with a comma"
                ));
            }
        }
        Ok(table)
    }

    /// The rows below the header, each with its line. Blank rows and repeated headers are left out.
    pub fn rows(&self) -> impl Iterator<Item = (usize, Vec<String>)> {
        Rows::new(&self.text, self.delimiter)
            .filter(|(line, cells)| *line > self.header_line && *cells != self.columns)
    }

    /// The position of a column, in any letter case.
    ///
    /// # Errors
    /// If the header has it twice.
    pub fn column(&self, name: &str) -> Result<Option<usize>, String> {
        let mut found = (0..self.columns.len()).filter(|at| self.columns[*at].eq_ignore_ascii_case(name));
        let first = found.next();
        found.next().map_or(Ok(first), |_| Err(format!("the column `{name}` stands twice: remove one")))
    }
}
