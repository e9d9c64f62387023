//! Pairs the two sides' reports of each exchange.

mod both_sides;
mod claims;
mod days;
mod decided_uses;
mod exchange;
mod lines;
mod other_ids;
mod pairing;
mod report;
mod said;
mod totals;

pub(crate) use claims::{Claims, is_due};
pub(crate) use days::{DaySet, Days, SPAN_DAYS_MAX, margin_ms};
pub(crate) use exchange::{Exchange, Status};
pub use lines::Line;
pub(crate) use pairing::{Pairing, Viewpoint, Withheld};
pub(crate) use report::{Report, hex};
pub use totals::By;
pub(crate) use totals::{COUNTS, Totals};
