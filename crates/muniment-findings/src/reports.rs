//! What is computed from the records of a period.

mod effectiveness;
mod findings;
mod reconciliation;
mod review;

use std::cell::RefCell;

use prost::Message;
use serde::ser::{Error as _, SerializeSeq as _};
use serde::{Serialize, Serializer};

pub use self::effectiveness::{Effectiveness, TERMINALS};
pub(crate) use self::findings::arose_in;
pub use self::findings::{Entry, Findings, Selection};
pub use self::reconciliation::{Listed, Reconciliation};
pub use self::review::{Review, ReviewOptions, Terms, grants};
use crate::exchanges::{By, COUNTS, Status, Totals};
use crate::figures::{Figures, Table};
use crate::names::Bureaus;
use crate::spool::Spool;

/// The counts that a table by consumer leaves out, because they would add up others' claims against a party.
const BY_ACCUSED: [&str; 5] = ["missing", "late", "third_party", "flagged_exchanges", "flagged_records"];

impl Totals {
    /// The totals of each group. `is_for_programs` adds the released columns that tables leave out.
    fn table(&self, by: By, is_for_programs: bool, figures: &Figures, bureaus: &Bureaus) -> Table {
        let is_shown = |column: &str| is_for_programs || by == By::DataSet || !BY_ACCUSED.contains(&column);
        let rows = self.rows(by, bureaus).into_iter().map(|(name, total)| {
            let counts = COUNTS.into_iter().zip(total.counts()).filter(|(column, _)| is_shown(column));
            std::iter::once(name).chain(counts.map(|(_, count)| count.to_string())).collect()
        });
        let columns = std::iter::once(by.column()).chain(COUNTS.into_iter().filter(|it| is_shown(it)));
        let mut table = Table { columns: columns.collect(), rows: rows.collect() };
        if by == By::Bureau {
            let facts = figures.facts(bureaus);
            table.columns.extend(&facts.columns[1..]);
            for row in &mut table.rows {
                let own = facts.rows.iter().find(|it| it[0] == row[0]).map(|it| it[1..].to_vec());
                row.extend(own.unwrap_or_else(|| vec!["0".to_owned(); facts.columns.len() - 1]));
            }
        }
        table
    }
}

/// The warning for a caller that cannot see the other half of some exchanges.
fn cannot_tell<'a>(periods: impl IntoIterator<Item = &'a Totals>) -> Option<String> {
    let count: usize = periods.into_iter().map(|totals| totals.all.of(Status::CannotTell)).sum();
    (count > 0).then(|| {
        format!(
            "the other half of {count} exchanges may be among the records that are withheld from you: ask an auditor, or have \
             your parties assigned to your bureau with `muniment party add`"
        )
    })
}

/// Writes a spool as a JSON array, without holding it in memory.
struct Array<'a, K, M>(&'a RefCell<Spool<K, M>>, &'a Bureaus);

/// An element of such an array.
trait Element {
    fn json<'a>(&'a self, bureaus: &'a Bureaus) -> impl Serialize;
}

impl<K: Ord + Sync, M: Message + Default + Element> Serialize for Array<'_, K, M> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let (mut all, mut failure) = (serializer.serialize_seq(None)?, None);
        let read = self.0.borrow_mut().each(|message| {
            failure = all.serialize_element(&message.json(self.1)).err();
            anyhow::ensure!(failure.is_none());
            Ok(())
        });
        // The serializer's own error says whether its output was closed.
        read.map_err(|error| failure.unwrap_or_else(|| S::Error::custom(error)))?;
        all.end()
    }
}
