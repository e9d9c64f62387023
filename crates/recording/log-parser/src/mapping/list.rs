//! Lists whose columns are known, so that they need no mapping file.

use std::collections::BTreeSet;

use muniment_core::{Kind, Suite};

use super::{Format, Mapping, ROW_BYTES_MAX};
use crate::quotes::Quotes;
use crate::spelling::column_name;
use crate::workbook::unmarked;

/// The columns of a list of catalogue entries or grants.
#[derive(Debug, PartialEq, Eq)]
pub struct List {
    /// All of them, in lower case.
    pub columns: &'static [&'static str],
    /// The columns that a file may lack.
    pub optional: &'static [&'static str],
    /// The columns that allow nothing, so that a workbook may hide them.
    pub bookkeeping: &'static [&'static str],
    /// The columns of numbers and times, whose digits may be full-width.
    pub numeric: &'static [&'static str],
    /// The column of a row's state.
    pub state: &'static str,
    /// The state that ends an entry or a grant permanently.
    pub final_state: &'static str,
    /// The column whose value two rows cannot share.
    pub quota: Option<&'static str>,
}

impl Mapping {
    /// A mapping that reads the columns of any of these lists. It has no rules, and makes no record.
    pub(crate) fn of_lists(lists: &'static [List]) -> Self {
        let columns = BTreeSet::from_iter(lists.iter().flat_map(|list| list.columns));

        Self {
            name: String::new(),
            digest: Suite::Blake3.hash(&[]),
            format: Format::Csv,
            kind: Kind::AuthorisationGranted,
            historic: false,
            needs_terminal: false,
            row_bytes_max: ROW_BYTES_MAX,
            encoding: None,
            encoding_is_certain: false,
            container: None,
            stream: None,
            quotes: Some(Quotes::Doubled),
            remark: None,
            joined: None,
            only: Vec::new(),
            rows: None,
            numbered_list: None,
            each: None,
            rules: Vec::new(),
            ends: Vec::new(),
            persons: None,
            fields: columns.into_iter().map(|column| (*column).to_owned()).collect(),
            lists,
            refused: None,
            compares_plain_texts: true,
            compared_fields: Vec::new(),
            former_versions: Vec::new(),
            changed: Vec::new(),
            is_planned: false,
        }
    }

    pub(crate) const fn reads_list(&self) -> bool {
        !self.lists.is_empty()
    }

    /// The list of which a header has the most columns. `None` for an ordinary mapping.
    pub(crate) fn list_in(&self, header: &[Vec<u8>]) -> Option<&'static List> {
        let names = BTreeSet::from_iter(header.iter().map(|cell| unmarked(&column_name(cell)).to_owned()));
        self.lists
            .iter()
            .max_by_key(|list| list.columns.iter().filter(|column| names.contains(**column)).count())
    }
}
