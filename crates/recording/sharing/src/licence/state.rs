//! A licence's present state. It is the result of the ledger's own check, so no output can call a licence usable that
//! the check turns down.

use std::fmt;

use muniment_client::{LicenceCheck, LicenceCheckOptions, LicenceStatus};
use muniment_core::v1::record::Body;
use muniment_core::v1::{LicenceUsed, Record};

use super::Licence;
use crate::RefusalKind::Invalid;
use crate::{Result, Sharing};

/// The relying party in a check that is not recorded.
pub const UNNAMED_PARTY: &str = "org:unnamed";

/// Whether a licence may be relied on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// It may. This is the only such state.
    Valid,
    /// It is in force, but needs its holder's consent, and the check stated none.
    ConsentMissing,
    /// Its validity has not begun.
    NotYetValid,
    /// Its validity has ended.
    Expired,
    /// It is suspended, by a clerk or as an import's precaution.
    Suspended,
    /// It is revoked.
    Revoked,
    /// The ledger has no such licence, or the issuer's name has no owner.
    Unknown,
    /// The member gave a status or a flag of a later release.
    CannotTell,
}

impl State {
    /// All states.
    pub const ALL: [Self; 8] = [
        Self::Valid,
        Self::ConsentMissing,
        Self::NotYetValid,
        Self::Expired,
        Self::Suspended,
        Self::Revoked,
        Self::Unknown,
        Self::CannotTell,
    ];

    fn of(check: &LicenceCheck) -> Self {
        match check.status {
            _ if check.is_allowed() => Self::Valid,
            LicenceStatus::Valid if check.is_consent_missing => Self::ConsentMissing,
            LicenceStatus::NotYetValid => Self::NotYetValid,
            LicenceStatus::Expired => Self::Expired,
            LicenceStatus::Suspended => Self::Suspended,
            LicenceStatus::Revoked => Self::Revoked,
            LicenceStatus::Unknown => Self::Unknown,
            _ => Self::CannotTell,
        }
    }

    /// Its name in JSON.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Valid => "valid",
            Self::ConsentMissing => "consent_missing",
            Self::NotYetValid => "not_yet_valid",
            Self::Expired => "expired",
            Self::Suspended => "suspended",
            Self::Revoked => "revoked",
            Self::Unknown => "unknown",
            Self::CannotTell => "cannot_tell",
        }
    }
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Valid => LicenceStatus::Valid.fmt(f),
            Self::ConsentMissing => f.write_str("valid, but consent is missing"),
            Self::NotYetValid => LicenceStatus::NotYetValid.fmt(f),
            Self::Expired => LicenceStatus::Expired.fmt(f),
            Self::Suspended => LicenceStatus::Suspended.fmt(f),
            Self::Revoked => LicenceStatus::Revoked.fmt(f),
            Self::Unknown => LicenceStatus::Unknown.fmt(f),
            Self::CannotTell => LicenceStatus::CannotTell.fmt(f),
        }
    }
}

/// The check of one licence.
#[derive(Clone, Debug)]
pub struct Checked {
    /// Its number, as records spell it.
    pub number: String,
    /// Its issuer's name, as records spell it.
    pub issuer: String,
    /// Otherwise any bureau can record licences in the issuer's name.
    pub has_owner: bool,
    /// One member's word, which also covers the records that the caller may not read.
    pub state: State,
    /// The member's response, and the record of the use.
    pub check: LicenceCheck,
}

/// What the caller can learn about a licence.
#[derive(Clone, Debug)]
pub struct LicenceState {
    /// The check of a use that states no consent.
    pub checked: Checked,
    /// Its terms and scheduled changes.
    pub terms: Terms,
}

/// A licence's terms, as far as the caller knows them.
#[derive(Clone, Debug)]
pub enum Terms {
    /// The licence is unknown.
    None,
    /// The caller may not read the issuer's decisions, and so cannot see a scheduled change.
    Withheld,
    /// As the check applies them. A correction of a decision does not change them.
    Readable(Box<Licence>),
}

impl Sharing<'_> {
    /// The relying party of a check that is not recorded. A department's check must have one of its names.
    #[must_use]
    pub fn unnamed_party(&self) -> String {
        self.any_department_name().unwrap_or_else(|| UNNAMED_PARTY.to_owned())
    }

    /// Checks a use under each spelling of its issuer and number, and records nothing. Returns the first that the
    /// ledger knows, or else the first of all. `planned` completes the record of the use.
    pub async fn check_licence(
        &self,
        issuers: &[String],
        numbers: &[String],
        planned: impl Fn(LicenceUsed) -> Record,
    ) -> Result<Checked> {
        let options = LicenceCheckOptions { record: false, freshness: self.freshness };
        let relying = self.unnamed_party();
        let mut likeliest = None;

        for issuer in issuers {
            for number in numbers {
                let used = LicenceUsed {
                    licence: number.clone(),
                    issuer: issuer.clone(),
                    relying: relying.clone(),
                    ..LicenceUsed::default()
                };
                let check = Box::pin(self.client.check_licence(planned(used), options)).await?;

                let checked = Checked {
                    number: number.clone(),
                    issuer: issuer.clone(),
                    has_owner: self.parties.owner(issuer).is_some(),
                    state: State::of(&check),
                    check,
                };
                if checked.state != State::Unknown {
                    return Ok(checked);
                }
                likeliest.get_or_insert(checked);
            }
        }
        likeliest.ok_or_else(|| Invalid.because("the licence has no spelling"))
    }

    /// The present state of any bureau's licence, by the spellings of its number.
    pub async fn licence_state(&self, issuer: &String, numbers: &[String]) -> Result<LicenceState> {
        let plain = |used| Record { body: Some(Body::LicenceUsed(used)), ..Record::default() };
        let checked = self.check_licence(std::slice::from_ref(issuer), numbers, plain).await?;

        // An unknown licence can have records, if another bureau made them before the name had an owner.
        if checked.state == State::Unknown {
            return Ok(LicenceState { checked, terms: Terms::None });
        }

        let readable = self.readable_licence(issuer, &checked.number, checked.check.judged_at).await?;
        let terms = readable.map_or(Terms::Withheld, |licence| Terms::Readable(Box::new(licence)));
        Ok(LicenceState { checked, terms })
    }
}
