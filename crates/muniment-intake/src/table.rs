//! Reads a small CSV file as a spreadsheet saves it: with any usual delimiter, and perhaps a title above.

use muniment_core::spelling;

/// The cell delimiters that spreadsheets use.
const DELIMITERS: [char; 3] = [',', ';', '\t'];

/// A table with a header. Its cells are trimmed and normalised.
#[derive(Debug)]
pub struct Table {
    /// The header's cells.
    pub columns: Vec<String>,
    /// The rows below it, each with its line. Blank rows and repeated headers are left out.
    pub rows: Vec<(usize, Vec<String>)>,
    /// Whether the file is UTF-8, or UTF-16 with a byte order mark. Otherwise only its ASCII cells are right:
    /// other encodings are not guessed, since a wrong name would be permanent.
    pub is_unicode: bool,
}

impl Table {
    /// What to say if a cell is needed that [`Self::is_unicode`] does not vouch for.
    pub const NOT_UNICODE: &str = "it is not UTF-8 text: save it as \"CSV UTF-8\"";

    /// The header is the first line that has the first of the `expected` columns.
    ///
    /// # Errors
    /// The line at fault and the remedy.
    pub fn parse(bytes: &[u8], expected: &[&str]) -> Result<Self, String> {
        let (text, _, is_malformed) = encoding_rs::UTF_8.decode(bytes);
        if text.contains('\0') {
            return Err(Self::NOT_UNICODE.to_owned());
        }
        let (text, first) = (text.replace("\r\n", "\n").replace('\r', "\n"), expected[0]);
        let with_header = |delimiter| {
            let mut rows = rows(&text, delimiter).ok()?;
            let header =
                rows.iter().position(|(_, cells)| cells.iter().any(|it| it.eq_ignore_ascii_case(first)))?;
            Some(rows.split_off(header))
        };
        // With a wrong delimiter, a part of a later cell can look like that column.
        let Some(mut found) = DELIMITERS.into_iter().filter_map(with_header).min_by_key(|rows| rows[0].0)
        else {
            rows(&text, ',')?;
            let header = expected.join(",");
            return Err(format!("no line has the column `{first}`: begin the file with the line `{header}`"));
        };
        let (_, columns) = found.remove(0);
        found.retain(|(_, cells)| *cells != columns);
        if let Some((line, _)) =
            found.iter().find(|(_, it)| it.iter().skip(columns.len()).any(|it| !it.is_empty()))
        {
            return Err(format!(
                "line {line} has more cells than the header: put quotes around text with a comma"
            ));
        }
        Ok(Self { columns, rows: found, is_unicode: !is_malformed })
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

/// The non-blank rows, each with its first line's number. Unlike in RFC 4180, space may precede a quote.
fn rows(text: &str, delimiter: char) -> Result<Vec<(usize, Vec<String>)>, String> {
    let (mut rows, mut cells, mut cell) = (Vec::new(), Vec::new(), String::new());
    let (mut line, mut first_line, mut is_quoted) = (1, 1, false);
    let mut characters = text.chars().chain(['\n']).peekable();
    while let Some(character) = characters.next() {
        line += usize::from(character == '\n');
        match character {
            '"' if is_quoted && characters.next_if_eq(&'"').is_some() => cell.push('"'),
            '"' if is_quoted || cell.trim().is_empty() => is_quoted = !is_quoted,
            _ if is_quoted || character != delimiter && character != '\n' => cell.push(character),
            _ => cells.push(spelling::text(&std::mem::take(&mut cell)).into_owned()),
        }
        if character == '\n' && !is_quoted {
            rows.push((std::mem::replace(&mut first_line, line), std::mem::take(&mut cells)));
        }
    }
    if is_quoted {
        return Err(format!("line {first_line} has a quote that is never closed"));
    }
    rows.retain(|(_, cells)| cells.iter().any(|cell| !cell.is_empty()));
    Ok(rows)
}
