//! Licences that a clerk enters, and their present state (`docs/licences.md`).

mod ends;
mod issue;
mod lookup;
mod number;
mod renewal;
mod state;

use muniment_client::LedgerRecord;
use muniment_core::v1::record::Body;
use muniment_core::{RulesVersion, UnixMillis, v1};
use muniment_reader::words::time;
use muniment_state_machine::rules::{ReplayedLicence, ReplayedTerm};
use muniment_state_machine::state::period::Period;

pub use self::issue::Issue;
pub use self::number::Number;
pub use self::renewal::Renewal;
pub use self::state::{Checked, LicenceState, State, Terms, UNNAMED_PARTY};
use crate::RefusalKind::{Conflict, Invalid};
use crate::{Draft, Error, Result, Sharing};

/// A licence after its issuer's decisions.
#[derive(Clone, Debug)]
pub struct Licence {
    /// Its number, as its records spell it.
    pub number: String,
    /// Its issuer's name.
    pub issuer: String,
    /// The ledger's time when it was read. This machine's clock could delay a suspension.
    pub now: UnixMillis,
    replayed: ReplayedLicence,
    /// In the order of their leaves.
    decisions: Vec<LedgerRecord>,
}

impl Licence {
    /// The current term, and then the future ones.
    pub fn terms(&self) -> impl Iterator<Item = &ReplayedTerm> {
        self.replayed.terms.iter().filter(|term| term.held.until > self.now)
    }

    /// The term that a renewal changes.
    #[must_use]
    pub fn newest(&self) -> &ReplayedTerm {
        self.replayed.term_at(Period::ALWAYS.until)
    }

    /// A term's running and scheduled suspensions.
    pub fn suspensions<'a>(&'a self, term: &'a ReplayedTerm) -> impl Iterator<Item = &'a Period> {
        term.suspensions.iter().filter(|period| period.until > self.now && !is_cancelled(period))
    }

    fn conflict(&self, problem: &str) -> Error {
        Conflict.because(format!("{} {problem}", self.number))
    }

    fn ensure_unrevoked(&self) -> Result<()> {
        let Some(from) = self.newest().revoked_from.filter(|from| *from <= self.now) else { return Ok(()) };

        Err(self.conflict(&format!(
            "is revoked already, from {}. Only `muniment licence issue --new-term` makes it valid again",
            time(from)
        )))
    }
}

impl Sharing<'_> {
    fn draft_about(&self, licence: &Licence, body: Body) -> Draft {
        self.draft(body).following(self, &licence.decisions)
    }

    /// A revocation is drafted under any rules, so that a licence can always be ended.
    async fn require_licence_rules(&self) -> Result<()> {
        Ok(muniment_reader::require_rules(self.client, RulesVersion::LICENCE_TERMS).await?)
    }
}

/// A period as a record states it.
#[must_use]
pub fn stated(period: &Period) -> v1::Period {
    let is_open = period.until == Period::ALWAYS.until;
    v1::Period { from_ms: period.from.0, to_ms: if is_open { 0 } else { period.until.0 } }
}

fn typed_period(from: UnixMillis, until: Option<UnixMillis>) -> Result<Period> {
    let until = until.unwrap_or(Period::ALWAYS.until);
    if until <= from {
        return Err(Invalid.because(format!("--until must be after the start, which is {}", time(from))));
    }
    Ok(Period { from, until })
}

/// No record can state an empty period, so a cancelled suspension keeps its first millisecond.
const fn is_cancelled(suspension: &Period) -> bool {
    suspension.until.0 <= suspension.from.0 + 1
}

const EXPIRED: &str = "its last day is in the past, so it is expired";
