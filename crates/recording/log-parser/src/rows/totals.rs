//! Recognises the row of totals that people put below a table.

use muniment_core::cells;

use super::Rows;
use crate::Misshown;

/// How the first cell of such a row begins, in lower case and without spaces.
const LABELS: [&str; 10] =
    ["合计", "总计", "小计", "共计", "总数", "totals", "total", "subtotal", "grandtotal", "sum"];

impl Rows {
    /// Whether the current CSV row has such a label, and otherwise only numbers.
    pub(super) fn is_totals(&self) -> bool {
        let cells = self.texts.columns().into_iter().flatten().map(String::from_utf8_lossy);
        let mut filled = cells.filter(|cell| !cell.trim().is_empty());

        filled.next().is_some_and(|first| is_label(&first)) && filled.all(|cell| is_figure(cell.trim()))
    }
}

/// A label may go on with a count, as in `合计：3条`.
fn is_label(cell: &str) -> bool {
    let cell = String::from_iter(cell.split_whitespace()).to_lowercase();
    let mut rests = LABELS.iter().filter_map(|label| cell.strip_prefix(label));

    rests
        .any(|rest| !rest.starts_with(|next: char| next.is_ascii_alphanumeric() || matches!(next, '-' | '_')))
}

/// A sum may be an uncomputed formula, and the label may be merged over the cells beside it.
fn is_figure(cell: &str) -> bool {
    let is_number = cells::whole_number(cell).is_some() || cell.parse::<f64>().is_ok();
    is_number || ["-", "—", "/"].contains(&cell) || Misshown::of(cell).is_some()
}
