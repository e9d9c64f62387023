//! Whether a registry that ends without a line ending may have been cut off in its last cell.
//!
//! Many programs export without that ending. But an interrupted copy can leave `F-1` of `F-17`, and that row would
//! revoke another licence.

use super::Mapping;
use super::source::Rule;
use crate::target::Slot;

/// The digits of a date such as 2029-12-31. With fewer, it still reads as a day or a month.
const DATE_DIGITS: usize = 8;

impl Mapping {
    /// Whether a cell may be the start of a longer value, and would then give a wrong record. `bytes_above` is the
    /// length of the cell above it.
    pub(crate) fn may_be_cut(&self, column: &str, cell: &[u8], bytes_above: usize) -> bool {
        let digits = cell.iter().filter(|byte| byte.is_ascii_digit()).count();
        let is_shorter = cell.len() < bytes_above;

        let is_doubtful = |rule: &Rule| match (rule.target.path, &rule.target.slot) {
            ("licence", _) => true,
            // Nothing is judged by a reason, and half a word is no status.
            ("reason", _) => false,
            (_, Slot::Status) => digits > 0 && is_shorter,
            ("valid.to", _) if cell.is_empty() => is_shorter,
            (_, Slot::Time(_) | Slot::Start(_) | Slot::End(_)) => (1..DATE_DIGITS).contains(&digits),
            _ => is_shorter,
        };

        let rules = self.rules.iter().chain(self.ends.iter().flat_map(|(_, rules)| rules));
        rules.filter(|rule| rule.reads(column)).any(is_doubtful)
    }
}
