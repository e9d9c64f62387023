//! CSV tables that map a request's route to its provider and data set, and its account to its consumer.
//!
//! The gateway logs the names that the check returns, and the record is made from that row alone. So a later
//! edit of a table changes no record, and cannot make a redelivered row look new.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use muniment_core::spelling;
use muniment_log_parser::Table;
use parking_lot::RwLock;
use serde_json::{Map, Value};
use tokio::task::block_in_place;

const FILE_BYTES_MAX: usize = 4 * 1024 * 1024;
const RELOAD_INTERVAL: Duration = Duration::from_millis(500);

/// A kind of table.
pub struct Shape {
    /// The column headings. The first column has the key, and the others the names that it maps to.
    pub columns: &'static [&'static str],
    /// The fields of the log row that are filled with those names.
    pub(crate) fields: &'static [&'static str],
}

/// The table of routes.
pub const ROUTES: Shape =
    Shape { columns: &["route", "provider", "data_set"], fields: &["provider", "data_set"] };
/// The table of accounts.
pub const ACCOUNTS: Shape = Shape { columns: &["account", "party"], fields: &["consumer"] };

/// What the tables give for a request, by field: `provider`, `data_set` and `consumer`.
pub(crate) type Names = BTreeMap<&'static str, String>;
type Entries = BTreeMap<String, Vec<String>>;

/// A table in a file.
pub(crate) struct Lookup {
    pub(crate) shape: &'static Shape,
    /// The row's field that has the key.
    pub(crate) key: String,
    file: PathBuf,
    entries: RwLock<Entries>,
}

impl Lookup {
    pub(crate) fn open(shape: &'static Shape, key: &str, file: PathBuf) -> Result<Self, String> {
        let lookup = Self { shape, key: key.to_owned(), file, entries: RwLock::default() };
        lookup.load(&lookup.read()).map(|()| lookup)
    }

    /// The names for a row. The error does not quote the row.
    pub(crate) fn find(&self, row: &Map<String, Value>) -> Result<Names, String> {
        let key = spelling::text(row.get(&self.key).and_then(Value::as_str).unwrap_or_default());
        let found = self.entries.read().get(&*key).cloned();
        let lacking =
            || format!("{} lacks a request's {}: add it", self.file.display(), self.shape.columns[0]);
        Ok(self.shape.fields.iter().copied().zip(found.ok_or_else(lacking)?).collect())
    }

    /// Reloads the table whenever the file changes. New content is used only after two equal reads, because a
    /// half-written file could end in a truncated name.
    pub(crate) async fn reload(&self) {
        let (mut last, mut loaded) = (None, None);
        loop {
            tokio::time::sleep(RELOAD_INTERVAL).await;
            let read = block_in_place(|| self.read());
            if last.as_ref() == Some(&read) && loaded != last {
                match block_in_place(|| self.load(&read)) {
                    Ok(()) => tracing::info!("{} is in use", self.file.display()),
                    Err(error) => tracing::warn!("the previous table stays in use: {error}"),
                }
                loaded.clone_from(&last);
            }
            last = Some(read);
        }
    }

    fn read(&self) -> Result<Vec<u8>, String> {
        muniment_io::read_small(&self.file, FILE_BYTES_MAX).map_err(|error| error.to_string())
    }

    fn load(&self, read: &Result<Vec<u8>, String>) -> Result<(), String> {
        let entries = read.as_ref().map_err(String::clone).and_then(|bytes| self.shape.parse(bytes));
        *self.entries.write() = entries.map_err(|error| format!("{}: {error}", self.file.display()))?;
        Ok(())
    }
}

impl Shape {
    /// The names for each key in a table's file.
    ///
    /// # Errors
    /// The line at fault and the remedy.
    pub fn parse(&self, bytes: &[u8]) -> Result<Entries, String> {
        let columns = self.columns;
        let table = Table::parse(bytes, columns)?;
        let mut entries = Entries::new();

        let position =
            |name: &&str| table.column(name)?.ok_or_else(|| format!("no column is called `{name}`: add it"));
        let positions = columns.iter().map(position).collect::<Result<Vec<_>, String>>()?;

        for (line, cells) in table.rows() {
            let cell = |column: usize| match cells.get(positions[column]).filter(|cell| !cell.is_empty()) {
                Some(cell) if table.is_unicode || cell.is_ascii() => Ok(cell),
                Some(_) => Err(format!("line {line}: {}", Table::NOT_UNICODE)),
                None => {
                    Err(format!("line {line}: `{}` is empty: fill it, or remove the line", columns[column]))
                }
            };
            let name = |column: usize| {
                let invalid = |error| {
                    format!("line {line}: `{}` is no name such as org:example: {error}", columns[column])
                };
                spelling::identifier(cell(column)?).map_err(invalid)
            };

            let key = cell(0)?;
            let names = (1..columns.len()).map(name).collect::<Result<Vec<_>, _>>()?;
            if entries.insert(key.clone(), names.clone()).is_some_and(|earlier| earlier != names) {
                return Err(format!("line {line}: {key} has other names further up: keep one line"));
            }
        }

        Ok(entries)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    const CLEAN: &str = "account,party\ntax,org:bozhou-tax\n007,org:bank\n";

    #[test]
    fn ordinary_variants_give_the_clean_result() {
        let expected = ACCOUNTS.parse(CLEAN.as_bytes()).unwrap();
        assert_eq!(expected["007"], ["org:bank"]);
        #[expect(clippy::little_endian_bytes, reason = "Windows writes UTF-16 so")]
        let utf16: Vec<u8> = format!("\u{feff}{CLEAN}").encode_utf16().flat_map(u16::to_le_bytes).collect();
        for variant in [
            format!("\u{feff}{}", CLEAN.replace('\n', "\r\n")).as_bytes(),
            &utf16,
            b"account;party;note\ntax;org:bozhou-tax;payroll, account\n007;org:bank",
            b"Accounts\n\nnote;Party; ACCOUNT\n\xba\xcf\xb7\xca;org:bozhou-tax;tax \n;;\n\"a;b\";org:bank;\"007\"",
            format!("{CLEAN}{CLEAN}").replace(',', "\t").as_bytes(),
        ] {
            assert_eq!(ACCOUNTS.parse(variant).as_ref(), Ok(&expected));
        }
    }

    #[test]
    fn a_bad_table_is_refused_with_its_line_and_a_remedy() {
        for (bytes, expected) in [
            (&b"account,party\ntax,org:\xba\xcf"[..], "line 2: it is not UTF-8"),
            (b"tax,org:a", "begin the file with the line `account,party`"),
            (b"account,name\ntax,org:a", "no column is called `party`"),
            (format!("account;party\n{}", ";".repeat(16_384)).as_bytes(), "line 2 has more than 16384 cells"),
            (b"account,party\ntax,", "line 2: `party` is empty"),
            (b"account,party\ntax,bozhou", "line 2: `party` is no name"),
            (b"account,party\ntax,org:a\n\ntax,org:b", "line 4: tax has other names"),
        ] {
            let error = ACCOUNTS.parse(bytes).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { failure_persistence: None, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn further_lines_never_change_an_entry(noise in "[a-z:,;\"\n\t ]{0,40}") {
            if let Ok(entries) = ACCOUNTS.parse(format!("{CLEAN}{noise}").as_bytes()) {
                prop_assert_eq!(&entries["tax"], &["org:bozhou-tax"]);
            }
        }
    }
}
