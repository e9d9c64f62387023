//! What a record decides about. The condition [`UnchangedSince`] compares records by that.
//!
//! [`UnchangedSince`]: muniment_core::Condition::UnchangedSince

use muniment_core::follow_up::ReplyNote;
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Kind, LeafIndex, v1};

use crate::Owners;
use crate::state::names::Names;

/// A thing that two people can decide about at the same time.
///
/// An application is none, because the rules accept only one answer to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject<'a> {
    /// A grant, a case, or a record that has findings.
    Leaf(LeafIndex),
    /// The catalogue's entry for a data set.
    Entry(&'a str),
    /// An issuer's licence, by its number.
    Licence(Party<'a>, &'a str),
    /// Which grants a grantor has given a grantee.
    Grants(Party<'a>, Party<'a>),
}

/// A party, whichever of its names a record uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Party<'a> {
    /// A bureau, which can have several names.
    Bureau(BureauNumber),
    /// Any other party.
    Named(&'a str),
}

impl<'a> Subject<'a> {
    /// The kinds of record that can have subjects.
    pub const KINDS: [Kind; 15] = [
        Kind::CataloguePublished,
        Kind::CatalogueUpdated,
        Kind::CatalogueWithdrawn,
        Kind::AuthorisationGranted,
        Kind::AuthorisationAmended,
        Kind::AuthorisationSuspended,
        Kind::AuthorisationResumed,
        Kind::AuthorisationRevoked,
        Kind::LicenceIssued,
        Kind::LicenceChanged,
        Kind::LicenceSuspended,
        Kind::LicenceRevoked,
        Kind::Annotated,
        Kind::CaseOpened,
        Kind::CaseClosed,
    ];

    /// What a record changes.
    #[must_use]
    pub fn all_of(record: &'a v1::Record, owners: &Owners) -> Vec<Self> {
        Self::changed_by(record, owners.names())
    }

    pub(crate) fn changed_by(record: &'a v1::Record, names: &Names) -> Vec<Self> {
        let Some(body) = &record.body else { return Vec::new() };
        let party = |name: &'a str| names.bureau(name).map_or(Party::Named(name), Party::Bureau);
        let cited = |leaf: Option<v1::Leaf>| leaf.map(|leaf| Self::Leaf(LeafIndex(leaf.index)));

        if let Some((issuer, number)) = decided_licence(body) {
            return vec![Self::Licence(party(issuer), number)];
        }

        let subject = match body {
            Body::CataloguePublished(entry) => Some(Self::Entry(&entry.data_set)),
            Body::CatalogueUpdated(update) => update.entry.as_ref().map(|entry| Self::Entry(&entry.data_set)),
            Body::CatalogueWithdrawn(withdrawal) => Some(Self::Entry(&withdrawal.data_set)),
            Body::AuthorisationGranted(grant) => {
                Some(Self::Grants(party(&grant.grantor), party(&grant.grantee)))
            }
            Body::AuthorisationAmended(change) => cited(change.authorisation),
            Body::AuthorisationSuspended(change) => cited(change.authorisation),
            Body::AuthorisationResumed(change) => cited(change.authorisation),
            Body::AuthorisationRevoked(change) => cited(change.authorisation),
            // A reply also answers the records that it refers to.
            Body::Annotated(annotation) if ReplyNote::parse(&annotation.note).is_some() => {
                let referred = record.references.iter().map(|leaf| Self::Leaf(LeafIndex(*leaf)));
                return cited(annotation.target).into_iter().chain(referred).collect();
            }
            Body::CaseOpened(case) => {
                return case.leaves.iter().map(|leaf| Self::Leaf(LeafIndex(*leaf))).collect();
            }
            Body::CaseClosed(closing) => cited(closing.case),
            _ => None,
        };
        Vec::from_iter(subject)
    }
}

/// Whether a record can only restrict a grant or a licence. It is appended whatever has changed, because a leak must
/// not wait. A licence's suspension with an end does not count, since it can shorten another.
#[must_use]
pub fn only_restricts(body: &Body) -> bool {
    match body {
        Body::AuthorisationSuspended(_) | Body::AuthorisationRevoked(_) | Body::LicenceRevoked(_) => true,
        Body::LicenceSuspended(suspension) => suspension.period.is_none_or(|period| period.to_ms == 0),
        _ => false,
    }
}

/// The issuer and the number in a decision about a licence.
pub(crate) fn decided_licence(body: &Body) -> Option<(&str, &str)> {
    match body {
        Body::LicenceIssued(v1::LicenceIssued { issuer, licence, .. })
        | Body::LicenceChanged(v1::LicenceChanged { issuer, licence, .. })
        | Body::LicenceSuspended(v1::LicenceSuspended { issuer, licence, .. })
        | Body::LicenceRevoked(v1::LicenceRevoked { issuer, licence, .. }) => Some((issuer, licence)),
        _ => None,
    }
}
