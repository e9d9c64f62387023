//! Pairs the two sides' reports of each exchange.

mod both_sides;
mod claims;
mod days;
mod decided_uses;
mod exchange;
mod lines;
mod other_ids;
mod pairing;
mod providers_cover;
mod report;
mod said;
mod totals;
mod traffic;

pub(crate) use claims::{Claims, deadlines, is_due};
pub(crate) use days::{DaySet, Days, SPAN_DAYS_MAX, is_possible_day, margin_ms};
pub(crate) use exchange::{Exchange, Status};
pub use lines::Line;
pub(crate) use other_ids::applies_to as may_have_other_id;
pub(crate) use pairing::{Pairing, Reporters, Surroundings, Viewpoint, Withheld, is_near};
pub(crate) use report::{Report, hex};
pub use totals::By;
pub(crate) use totals::{COUNTS, Totals};
