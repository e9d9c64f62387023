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

pub use claims::{Claims, deadlines, is_due};
pub use days::{DaySet, Days, SPAN_DAYS_MAX, is_possible_day, margin_ms};
pub use exchange::{Exchange, Status};
pub use lines::Line;
pub use other_ids::applies_to as may_have_other_id;
pub use pairing::{Pairing, Reporters, Surroundings, Viewpoint, Withheld, is_near};
pub use report::{Report, hex};
pub use totals::By;
pub use totals::{COUNTS, Totals};
