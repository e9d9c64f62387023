//! Decides what a record means, and whom it concerns (`docs/findings.md`).
//!
//! Owns: a record's [`View`], with its voice, corrections, [`Finding`]s, replies and cases; the pairing of
//! exchanges; the reports, the access review and a citizen's list. Programs only print these results. A
//! [`Reader`] feeds the records of a [`Source`] to a core that has no network and no clock. A [`Follower`] keeps
//! that core's results in a [`Store`].
//!
//! Guarantees: only a bureau's acceptance or a supervisor's decision establishes a misuse. A finding names its
//! source, and the bureau concerned can read it. No later record makes a finding about a use vanish: it is
//! cleared, with the reason. What cannot be read or rechecked is said.
//!
//! Must never: rank bureaus, sum claims by accused, write to a ledger, or print.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]

mod cases;
pub mod citizen;
mod context;
mod corrections;
mod editions;
mod exchanges;
mod extract;
mod figures;
mod finding;
mod follow_up;
mod follower;
mod grants;
pub mod licences;
mod local_days;
mod names;
mod packed;
mod read;
mod recount;
mod refusal;
mod replying;
pub mod reports;
mod rules_gate;
pub mod search;
mod spool;
pub mod spooled;
mod statement;
mod store;
mod sum;
mod view;
mod waiting;
mod withholding;
pub mod words;

use std::ops::Range;

use muniment_core::UnixMillis;

pub use cases::AwaitingCase;
pub use corrections::{CorrectableField, Corrected, Corrections, FieldType, KnownReport, repetition_key};
pub use exchanges::{By, Line};
pub use extract::{CurrentRecord, Extract, ReadRights};
pub use figures::{Audience, Figures, Section, Table};
pub use finding::{Decided, Duplicate, Finding, FindingType, LatePaperwork, Reason, Ruling, ShownBy, State};
pub use follow_up::{Case, CaseMark, CaseState, Closing, Doubt, Replied, Reply};
pub use follower::{Cause, Follower, Progress, Round};
pub use grants::{state_at, stated_state_at};
pub use names::{Bureau, Bureaus, Parties};
pub use read::{
    Basis, Directory, Ledger, NewerRules, Proof, Reader, Source, Visit, adopted_calendars, failure,
    is_not_permitted,
};
pub use refusal::Refusal;
pub use replying::{Draft, Replying};
pub use rules_gate::{compare_rules, require_rules};
pub use store::{DayList, DayRow, Followed, Lag, Need, Notify, Store, WithStore};
pub use view::{Remark, View, Voice};
pub use waiting::{RECENT_DAYS, Waiting};
pub use withholding::{Withholding, WronglyWithheld};

/// A day, in milliseconds.
const DAY_MS: u64 = 24 * 60 * 60 * 1_000;
const ALWAYS: Range<UnixMillis> = UnixMillis(0)..UnixMillis(u64::MAX);
