//! Decides what a record means, and whom it concerns (`docs/findings.md`).
//!
//! Owns: a record's [`View`], with its voice, corrections, [`Finding`]s, replies and cases; the pairing of
//! exchanges; the reports, the access review and a citizen's list. Programs only print these results. A
//! [`Evaluator`] feeds the records of a [`Source`](muniment_reader::Source) to a core that has no network and no clock. `muniment-findings-cache`
//! keeps that core's results on disk.
//!
//! Guarantees: only a bureau's acceptance or a supervisor's decision establishes a misuse. A finding names its
//! source, and the bureau concerned can read it. No later record makes a finding about a use vanish: it is
//! cleared, with the reason. What cannot be read or rechecked is said.
//!
//! Must never: rank bureaus, sum claims by accused, write to a ledger, or print.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]

mod cases;
pub mod citizen;
pub mod context;
mod editions;
mod error;
pub mod exchanges;
mod figures;
mod finding;
pub mod follow_up;
pub mod grants;
mod known;
pub mod licences;
mod local_days;
pub mod packing;
pub mod read;
mod recount;
mod replying;
pub mod reports;
mod reused_ids;
pub mod search;
pub mod sum;
pub mod summary;
mod view;
mod waiting;

use std::ops::Range;

use muniment_core::UnixMillis;

pub use cases::AwaitingCase;
pub use error::{Refusal, RequestError};
pub use exchanges::{By, Line};
pub use figures::{Audience, Figures, Section, Table, is_counted};
pub use finding::{Decided, Duplicate, Finding, FindingType, LatePaperwork, Reason, Ruling, ShownBy, State};
pub use follow_up::{Case, CaseMark, CaseState, Closing, Doubt, Replied, Reply};
pub use known::Known;
pub use read::Evaluator;
pub use replying::{Draft, Replying};
pub use view::{Remark, View, Voice};
pub use waiting::{Waiting, WaitingCounter};

/// All time.
pub const ALWAYS: Range<UnixMillis> = UnixMillis(0)..UnixMillis(u64::MAX);
