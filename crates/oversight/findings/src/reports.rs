//! What is computed from the records of a period.

mod cases;
mod delays;
pub(crate) mod effectiveness;
pub(crate) mod findings;
pub(crate) mod reconciliation;
mod review;

use std::cell::RefCell;
use std::ops::Range;

use muniment_core::{BureauNumber, UnixMillis};
use muniment_reader::words::time;
use muniment_reader::{Basis, Bureaus, Error, Spool};
use prost::Message;
use serde::ser::{Error as _, SerializeSeq as _};
use serde::{Serialize, Serializer};

pub use self::cases::Cases;
pub use self::effectiveness::{Effectiveness, TERMINALS, Tally};
pub use self::findings::{
    Attention, Entry, Findings, Inbox, Lister, Selection, Shown, accepted_to_arise_in, shared_line,
};
pub(crate) use self::findings::{arose_in, earliest_claimed};
pub use self::reconciliation::{ExchangeLister, Listed, Reconciliation};
pub use self::review::{Omissions, Review, ReviewOptions, Terms, USES, Uses};
use crate::exchanges::{By, COUNTS, Status, Totals};
use crate::figures::{Figures, Table};
pub use crate::grants::each_grant;

/// The counts that a table by consumer leaves out, because they would add up others' claims against a party.
const BY_ACCUSED: [&str; 5] = ["missing", "late", "third_party", "flagged_exchanges", "flagged_records"];

impl Totals {
    /// The totals of each group. `is_for_programs` adds the columns that tables leave out.
    fn table(&self, by: By, is_for_programs: bool, figures: &Figures, bureaus: &Bureaus) -> Table {
        let is_shown = |column: &str| is_for_programs || by == By::DataSet || !BY_ACCUSED.contains(&column);
        let rows = self.rows(by, bureaus).into_iter().map(|(name, total)| {
            let counts = COUNTS.into_iter().zip(total.counts()).filter(|(column, _)| is_shown(column));
            std::iter::once(name).chain(counts.map(|(_, count)| count.to_string())).collect()
        });
        let columns =
            std::iter::once(by.column()).chain(COUNTS.into_iter().filter(|column| is_shown(column)));
        let mut table = Table { columns: columns.collect(), rows: rows.collect() };

        if by == By::Bureau {
            table.columns.extend(figures.csv_cells(None, bureaus).into_iter().map(|(column, _)| column));
            for row in &mut table.rows {
                let bureau =
                    bureaus.0.keys().copied().find(|number| bureaus.name(BureauNumber(*number)) == row[0]);
                row.extend(figures.csv_cells(bureau, bureaus).into_iter().map(|(_, cell)| cell));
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
            "the other half of {count} exchanges may be among the records that are withheld from you or have expired: ask \
             an auditor, or have your parties assigned to your bureau with `muniment party add`"
        )
    })
}

/// Marks the basis of a result whose period begins before the floor.
///
/// An empty result for a period that also ends before the floor is refused, because it would say that nothing happened.
/// Such a period need not be empty: it keeps its established findings, and any log that was imported after the floor.
fn mark_expired(
    basis: &mut Basis,
    floor: UnixMillis,
    period: &Range<UnixMillis>,
    is_empty: bool,
) -> Result<(), Error> {
    if is_empty && period.end <= floor {
        return Err(Error::Expired(format!(
            "the period ends at {}, and the reports accepted before {} have expired: choose a later period, or see \
             `muniment case list` for its cases",
            time(period.end),
            time(floor)
        )));
    }

    if period.start < floor {
        basis.expired_before_ms = Some(floor.0);
    }
    Ok(())
}

/// Writes a spool as a JSON array, without holding it in memory.
struct Array<'a, K, M>(&'a RefCell<Spool<K, M>>, &'a Bureaus);

/// An element of such an array.
pub trait Element {
    /// Its JSON, with the bureaus' names.
    fn json<'a>(&'a self, bureaus: &'a Bureaus) -> impl Serialize;
}

impl<K: Ord + Sync, M: Message + Default + Element> Serialize for Array<'_, K, M> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut all = serializer.serialize_seq(None)?;

        let mut failure = None;
        let read = self.0.borrow_mut().each::<Option<Error>>(|message| {
            failure = all.serialize_element(&message.json(self.1)).err();
            if failure.is_some() { Err(None) } else { Ok(()) }
        });

        // The serializer's own error says whether its output was closed.
        read.map_err(|error| {
            failure.unwrap_or_else(|| {
                S::Error::custom(error.map_or_else(String::new, |error| error.to_string()))
            })
        })?;
        all.end()
    }
}
