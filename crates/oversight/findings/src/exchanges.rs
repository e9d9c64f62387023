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

pub(crate) use claims::is_due;
pub use claims::{Claims, deadlines};
pub(crate) use days::margin_ms;
pub use days::{DaySet, Days, SPAN_DAYS_MAX, is_possible_day};
pub use exchange::{Exchange, Status};
#[cfg(feature = "typescript")]
pub(crate) use lines::ExchangeJson;
pub use lines::Line;
pub use other_ids::applies_to as may_have_other_id;
pub(crate) use pairing::{Pairing, Viewpoint};
pub use pairing::{Reporters, Surroundings, Withheld, is_near};
pub use report::Report;
pub(crate) use report::hex;
pub use totals::{By, Totals};
pub(crate) use totals::{COUNTS, DayTotalJson, TotalsJson};
pub(crate) use traffic::TrafficJson;
