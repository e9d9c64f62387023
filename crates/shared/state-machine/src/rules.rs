//! The rules, as one frozen set per version. A version that has judged a leaf stays in the binary
//! permanently, so that replay gives the old verdicts.

mod grant;
mod licence;
mod v1;
mod v2;
mod v3;
mod v4;
mod v5;
mod v6;

pub use grant::{Grant, Rechecked, recheck};
pub use licence::{
    Holder, LICENCE_DECISIONS, LicenceDecision, ReplayedLicence, ReplayedTerm, cleared_flags, replay_licence,
};
pub(crate) use licence::{explain, flags_today};
pub use v1::V1;
pub(crate) use v1::proposal::digest as proposal_digest;
pub use v2::{V2, draft_invitation};
pub use v3::V3;
pub use v4::V4;
pub(crate) use v4::quota::escapes_quota;
pub(crate) use v4::repeats::{is_copy, is_imported};
pub use v5::V5;
pub use v5::licence::LICENCE_HOLDERS_MAX;
pub(crate) use v5::licence::status as licence_status;
pub use v5::past_terms::is_past_term;
pub(crate) use v5::sole_report::is_exchange_taken;
pub use v5::status::LicenceStatus;
pub use v6::V6;
pub(crate) use v6::changes::last_change;
pub(crate) use v6::needed_original;
pub(crate) use v6::unstated::unstated_limits;
