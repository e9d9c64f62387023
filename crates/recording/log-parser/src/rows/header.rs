//! Finds a CSV file's header, and the mapping's columns in it.

use serde_json::Value;

use super::{Import, read_error};
use crate::csv_parser::CsvParser;
use crate::error::{FileError, RowFault};
use crate::fields::Fields;
use crate::lines::without_end;
use crate::mapping::{List, Mapping};
use crate::spelling::{Spelling, column_name};
use crate::texts::{RowReader, TITLE_ROWS_MAX};
use crate::workbook::unmarked;

/// The most characters of a header that an error shows.
const SHOWN_MAX: usize = 200;
/// The most further rows to search for a header, in order to report its line.
const SEARCHED_MAX: usize = 1_000;

/// A CSV header. Other formats and empty files have the default.
#[derive(Default)]
pub(super) struct Header {
    /// The header as it is in the file.
    pub(super) text: Vec<u8>,
    /// Each column's name in the mapping; empty if it is not mapped.
    pub(super) names: Vec<String>,
    /// Like `names`, but only the columns that release 0.1.0 found: those spelled exactly as in the mapping.
    pub(super) exact_names: Vec<String>,
    /// The list that has these columns, if the file needs no mapping.
    pub(super) list: Option<&'static List>,
    pub(super) warnings: Vec<String>,
}

impl Header {
    /// Reads up to the first row that has all required columns. Rows above it are titles.
    pub(super) fn read(
        file: &str,
        texts: &mut RowReader,
        mapping: &Mapping,
        import: &Import,
    ) -> Result<Self, FileError> {
        let mut titles: Vec<(Vec<Vec<u8>>, RowFault)> = Vec::new();
        while titles.len() <= TITLE_ROWS_MAX {
            let Some(found) = texts.advance().map_err(|source| read_error(file.to_owned(), 0, source))?
            else {
                break;
            };
            if mapping.is_remark(texts.text()) {
                continue;
            }

            let cells: Vec<Vec<u8>> = texts.columns().into_iter().flatten().map(<[u8]>::to_vec).collect();
            match found.and_then(|()| Self::of(&cells, texts, mapping, import)) {
                // A data row above the header is not a title, and skipping it would lose it.
                Ok(header) if titles.iter().any(|(title, _)| header.is_row(title, mapping, import)) => break,
                Ok(header) => return Ok(header.with_titles(titles.len())),
                Err(what) if what.is_lack_of_columns() => titles.push((cells, what)),
                Err(_) if titles.iter().any(|(_, what)| *what != RowFault::NoColumn) => break,
                Err(what) if titles.is_empty() || texts.columns().is_some() => {
                    return Err(faulty(file, mapping, &cells, what));
                }
                Err(_) => break,
            }
        }

        if titles.len() > TITLE_ROWS_MAX {
            Self::refuse_further_down(file, texts, mapping, import)?;
        }
        let closest = titles.iter().find(|(_, what)| *what != RowFault::NoColumn).or(titles.first());
        closest.map_or(Ok(Self::default()), |(cells, what)| Err(faulty(file, mapping, cells, what.clone())))
    }

    /// Fails with the header's line, if one of the next rows is a header with any separator.
    fn refuse_further_down(
        file: &str,
        texts: &mut RowReader,
        mapping: &Mapping,
        import: &Import,
    ) -> Result<(), FileError> {
        for _ in 0..SEARCHED_MAX {
            let Ok(Some(_)) = texts.advance() else { break };
            let cells: Vec<Vec<u8>> =
                CsvParser::from_row(texts.text()).columns().map(<[u8]>::to_vec).collect();
            if Self::of(&cells, texts, mapping, import).is_ok() {
                return Err(faulty(file, mapping, &cells, RowFault::ManyTitles { line: texts.at.line }));
            }
        }
        Ok(())
    }

    fn of(
        cells: &[Vec<u8>],
        texts: &RowReader,
        mapping: &Mapping,
        import: &Import,
    ) -> Result<Self, RowFault> {
        let list = mapping.list_in(cells);
        let is_wanted = |name: &&String| list.is_none_or(|list| list.columns.contains(&name.as_str()));
        let wanted = Vec::from_iter(mapping.fields().iter().filter(is_wanted).cloned());
        let exact =
            |cell: &[u8]| wanted.iter().find(|name| name.as_bytes() == cell).cloned().unwrap_or_default();

        let exact_names: Vec<String> = cells.iter().map(|cell| exact(cell)).collect();
        let mut names = exact_names.clone();

        // A sheet with both `to` and `To` is refused, since the limit may be in either.
        for name in wanted.iter().filter(|name| mapping.is_sheet() || !exact_names.contains(name)) {
            for (unnamed, cell) in names.iter_mut().zip(cells).filter(|(found, _)| found.is_empty()) {
                if comparable(cell, mapping) == comparable(name, mapping) {
                    unnamed.clone_from(name);
                }
            }
        }

        if wanted.iter().any(|name| names.iter().filter(|found| *found == name).count() > 1) {
            return Err(RowFault::WrongType { expected: "a header with unique column names" });
        }

        let lacking: Vec<&String> = wanted.iter().filter(|name| !names.contains(name)).collect();
        // ASCII is the same in almost every encoding, so a wrong encoding can hide only other column names.
        if texts.is_garbled && lacking.iter().any(|name| !name.is_ascii()) {
            return Err(RowFault::NotUtf8);
        }
        if lacking.len() == wanted.len() {
            return Err(RowFault::NoColumn);
        }

        // A misspelled column of end dates would make every licence or grant valid permanently.
        if let Some(name) = lacking.iter().find(|name| mapping.needs_column(name, &names)) {
            return Err(RowFault::MissingRegisterColumn { name: (*name).clone() });
        }

        let filled =
            names.iter().filter(|name| !name.is_empty()).map(|name| (name.clone(), Value::from("1")));
        if let Some(name) = mapping.missing(&filled.collect(), import) {
            return Err(RowFault::MissingColumn { name });
        }

        let warn =
            |name: &String| format!("the header has no column `{name}`, so that is absent from every row");
        let warnings = lacking.into_iter().filter(|_| list.is_none()).map(warn).collect();

        let legacy = texts.table().and_then(|table| table.as_legacy(texts.text()));
        let exact_names = legacy.map_or(exact_names, |table| table.columns().map(exact).collect());
        Ok(Self { text: without_end(&texts.raw).to_vec(), names, exact_names, list, warnings })
    }

    fn with_titles(mut self, titles: usize) -> Self {
        self.warnings.extend((titles > 0).then(|| format!("skipped {titles} title rows above the header")));
        self
    }

    /// Whether the cells have a valid time in this header's time column. A title or header never does.
    pub(super) fn is_row(&self, cells: &[impl AsRef<[u8]>], mapping: &Mapping, import: &Import) -> bool {
        let value = |(name, cell): (&String, &[u8])| {
            let text = str::from_utf8(super::without_padding(cell)).ok()?;
            Some((name.clone(), Value::from(Spelling::Current.value(text))))
        };
        let fields: Fields =
            self.names.iter().zip(cells.iter().map(AsRef::as_ref)).filter_map(value).collect();
        cells.len() == self.names.len() && mapping.has_time(&fields, import)
    }
}

/// A column's name as it is compared. Registries write brackets in either width. For a log, finding a further
/// column would change the records of rows that were imported before. A column whose name is struck out still has
/// the values that a person sees.
fn comparable(name: impl AsRef<[u8]>, mapping: &Mapping) -> String {
    let name = column_name(name);
    if mapping.is_register() { unmarked(&name).replace('（', "(").replace('）', ")") } else { name }
}

fn faulty(file: &str, mapping: &Mapping, cells: &[Vec<u8>], what: RowFault) -> FileError {
    // If the file has no header, these cells are a row, with a person's identifier.
    let cells = if mapping.needs_tag_keys() { &[] } else { cells };
    let found: String = String::from_utf8_lossy(&cells.join(&b", "[..])).chars().take(SHOWN_MAX).collect();

    let what = match what {
        RowFault::NoColumn if mapping.reads_list() => RowFault::NoListColumn,
        RowFault::MissingRegisterColumn { name } if mapping.reads_list() => {
            RowFault::MissingListColumn { name }
        }
        what => what,
    };
    FileError::Header { file: file.to_owned(), what, found }
}
