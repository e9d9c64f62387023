//! The present state of a grant. Commands, pages and the access review only format a [`PresentGrant`].
//!
//! Three things decide whether the access check allows a use:
//!
//! | What | Flag | Known from |
//! |---|---|---|
//! | the grant's validity, suspensions and revocation | A03 | its records, replayed by the rules |
//! | whether its data sets are shared | A10 | a member's check, once for each data set |
//! | whether its quota has rows left | A09 | a member's counters |
//!
//! A check of each grant would give all three, but a list can have many thousands. So [`GrantFacts`] asks a member
//! only for what the records cannot tell.

mod facts;
mod present;
mod state;
mod timeline;

pub use self::facts::GrantFacts;
pub use self::present::{ENDING_DAYS, PresentGrant, Risk, RowsUsed};
pub use self::state::GrantState;
pub use self::timeline::{ScheduledChange, has_ended, terms_at};
