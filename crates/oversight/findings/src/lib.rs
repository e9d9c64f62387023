//! Decides what a record means, and whom it concerns (`docs/findings.md`).
//!
//! Owns: a record's [`View`], with its voice, corrections, [`Finding`]s, replies and cases; the pairing of
//! exchanges; the reports, the access review and a citizen's list. Programs only print these results. An
//! [`Evaluator`] feeds the records of a [`Source`](muniment_reader::Source) to a core that has no network and
//! no clock. `muniment-findings-cache` keeps that core's results on disk.
//!
//! Guarantees: only a bureau's acceptance or a supervisor's decision establishes a misuse. A finding names its
//! source, and the bureau concerned can read it. No later record makes a finding about a use vanish: it is
//! cleared, with the reason. What cannot be read or rechecked is said.
//!
//! Must never: rank bureaus, sum claims by accused, write to a ledger, or print.
//!
//! Findings are computed by the client, from proven records. Released verifiers therefore need no new record kind, flag or index term.
//!
//! # States and rechecks
//!
//! - One table, in `finding/state.rs`, gives a finding its state. The grantor's later records can clear it,
//!   but never establish it.
//! - Provider and consumer both report an exchange, and a decision about either report applies to both. The view
//!   of a single record therefore looks up the other reports with its exchange ID. It pairs them in the same way
//!   as a report for a period does, so that both show the same state (`read/paired.rs`).
//! - A use is not compared with each of its consumer's grants. An index (`records/grant_index.rs` in `muniment-core`)
//!   skips those that lack its data set, purpose, items or time. Imports choose their citations with the same index.
//! - The owner of a name decides whose report counts and who owes one. So the client recomputes the owners by
//!   replaying the governance records, instead of asking a member.
//! - A *recheck* judges a record again, for example after a correction. It runs the rules' own code on the one
//!   grant or licence concerned.
//! - There are two exceptions to the use of proven records. A provider has a member's word on the closings that
//!   are withheld from it (`follow_up/told.rs`). And if a licence's records are withheld or confidential,
//!   the client asks a member with `CheckAccess`. That response is not signed, so it can only clear a finding
//!   (`licences/checks.rs`).
//! - A bureau must be able to read a finding in order to answer it. So if a finding comes from another bureau's
//!   corrected record, it is checked again with only what the bureau concerned can read.
//!
//! # Retries
//!
//! A retry of a report must not count as a second misuse, and a correction or a reply that names it normally
//! applies to the first report. [`muniment_reader`] describes how retries are recognised. Those without flag
//! S04 cost a call each, so they are sought only where the result can matter: for periods, packages, replies
//! and cases, and for flagged uses and quotas from before rules version 4.
//!
//! # Periods
//!
//! - The client asks for a period in whole UTC days. The secondary index serves such questions, and any bureau
//!   may ask them.
//! - A record's result does not depend on the period that was asked for. The follower (`muniment-findings-cache`)
//!   can therefore store each day's results, and use them for any period. Members do not store results, because every
//!   fix to the computation would then need all members to be upgraded.
//! - Without a store, the watcher remembers when the oldest unanswered finding was recorded, and reads from
//!   there.
//! - Some records cannot be judged until their grant has been read, their quota recounted or their exchange
//!   paired. They wait in temporary files, which bounds the memory that a period needs.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]
#![expect(clippy::missing_errors_doc, reason = "the error types list the causes")]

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
pub mod json;
mod known;
pub mod licences;
mod local_days;
pub mod packing;
mod prospect;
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

pub use cases::{AwaitingCase, Opening};
pub use error::{Refusal, RefusalCode, RequestError};
pub use exchanges::{By, Line};
pub use figures::{Audience, Figures, Section, Table, is_counted};
pub use finding::{Decided, Duplicate, Finding, FindingType, LatePaperwork, Reason, Ruling, State};
pub use follow_up::{Case, CaseMark, CaseState, Closing, Doubt, Effect, Replied, Reply};
pub use known::Known;
pub use read::Evaluator;
pub use replying::{Draft, Replying};
pub use view::{Remark, View, Voice};
pub use waiting::{Waiting, WaitingCounter};

/// All time.
pub const ALWAYS: Range<UnixMillis> = UnixMillis(0)..UnixMillis(u64::MAX);
