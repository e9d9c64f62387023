//! Decides who may read a record's body. Get, list, watch and evidence all use this.
//!
//! The readers are the record's submitter and supervisor, the owners of the names in it, the parties of the
//! objects that it refers to, and auditors and supervisors. Decisions about the ledger itself concern every
//! bureau, and handovers show them to every verifier anyway. All others get the stub and the proof, which
//! still verify. A bureau's correction of its own earlier record also has that record's readers, unless the
//! correction is confidential. Likewise a reply has its target's readers, and the accused reads its case and
//! that case's closing. Every bureau may read an anchor that is not confidential. From rules version 5, it may
//! also read the catalogue, except confidential records and all changes to an entry that was published as one.
//!
//! A bureau can record objects alone, so two limits keep it from gaining access to others' records that way:
//!
//! - An object counts only for records that come after it.
//! - Having recorded an object gives no right to a confidential record. The bureau must be named. One
//!   exception is an authorisation: the record's submitter chose to cite it, and its grantor could name any
//!   bureau as processor. An answer to an objection is another, since it is addressed to the objector.

use std::borrow::Cow;

use muniment_core::follow_up::{CaseGround, ReplyNote};
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Kind, LeafIndex, Nature, RulesVersion, Stub, record, v1};

use crate::state::Reading;
use crate::state::entities::{
    Application, Authorisation, Bureau, CatalogueEntry, Dispute, Licence, Objection,
};
use crate::state::licence_terms::LicenceTerms;
use crate::state::names::Names;
use crate::state::object::{Case, Entity, Hold};
use crate::state::read_state::ReadState;

/// A correction can correct a correction. Read rights pass along this many records, which bounds a read's
/// cost.
pub(crate) const FOLLOWED_MAX: usize = 4;

/// Whether a bureau may read a record's body.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum MayRead<'a> {
    /// It may.
    Yes,
    /// It may not.
    No,
    /// It may if this licence was issued at an earlier leaf. The state lacks that leaf for an issue before
    /// rules version 5.
    IfIssuedBefore(&'a v1::LicenceUsed),
    /// It may if the record at this earlier leaf has the same submitter, and the bureau may read that one.
    IfMayReadTarget(LeafIndex),
    /// It may if this is a reply, and the bureau may read its target.
    IfReply,
    /// It may if the record at this leaf opens a case against the bureau, and is not confidential.
    IfAccusedIn(LeafIndex),
    /// It may if the record at this leaf, which published a catalogue entry, is not confidential.
    IfCommonEntry(LeafIndex),
}

/// The leaves on which the right to read another can depend.
pub trait Leaves {
    /// Why a leaf cannot be read.
    type Error;

    /// A leaf's stub.
    ///
    /// # Errors
    /// If it cannot be read.
    fn stub(&self, leaf: LeafIndex) -> Result<Stub, Self::Error>;

    /// A leaf's record, unless the ledger wrote it or it has expired. An expired report thus passes its readers on to
    /// no other record, whether or not its body is deleted yet.
    ///
    /// # Errors
    /// If it cannot be read.
    fn record(&self, leaf: LeafIndex, stub: &Stub) -> Result<Option<v1::Record>, Self::Error>;

    /// Whether a licence was issued before a leaf.
    ///
    /// # Errors
    /// If that cannot be read.
    fn is_issued_before(&self, used: &v1::LicenceUsed, leaf: LeafIndex) -> Result<bool, Self::Error>;
}

/// The list of a question that confines its matches to the caller's records. A search that stays within it does
/// not depend on withheld records. Members send these numbers to each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// None is needed: the caller oversees the ledger, or asks only about stubs.
    Ledger = 0,
    /// The caller is the only submitter.
    Submitters = 1,
    /// The caller owns all providers.
    Providers = 2,
    /// The caller owns all consumers.
    Consumers = 3,
    /// The caller is a party of all authorisations. It may ask only if no record that is withheld from it cited one
    /// before the grant.
    Authorisations = 4,
}

impl Scope {
    /// Every scope.
    pub const ALL: [Self; 5] =
        [Self::Ledger, Self::Submitters, Self::Providers, Self::Consumers, Self::Authorisations];
}

/// Whether the bureau `caller` may read the body of `record` at `leaf`, according to `state`. Pure.
#[must_use]
pub fn may_read<'a>(
    record: &'a v1::Record,
    leaf: LeafIndex,
    caller: BureauNumber,
    state: &Reading<'_>,
) -> MayRead<'a> {
    let reader = Reader { caller, state, leaf, is_confidential: record::is_confidential(record) };
    let Some(bureau) = state.get::<Bureau>(&caller) else { return MayRead::No };
    if record.submitter == caller.0 || record.supervisor == caller.0 || is_overseer(bureau) {
        return MayRead::Yes;
    }

    match &record.body {
        Some(body) if Kind::of(body).row().nature == Nature::Governance || reader.is_party(body) => {
            MayRead::Yes
        }
        Some(Body::LicenceUsed(used)) if reader.recorded_licence(used) => match reader.first_issue(used) {
            Some(issue) if issue < leaf => MayRead::Yes,
            Some(_) => MayRead::No,
            None => MayRead::IfIssuedBefore(used),
        },
        Some(Body::Corrected(v1::Corrected { target: Some(target), .. }))
            if target.index < leaf.0 && !reader.is_confidential =>
        {
            MayRead::IfMayReadTarget(LeafIndex(target.index))
        }
        _ if reader.is_confidential => MayRead::No,
        Some(Body::CataloguePublished(_)) if has_common_catalogue(state.head().rules) => MayRead::Yes,
        Some(Body::CatalogueUpdated(v1::CatalogueUpdated { entry: Some(entry) })) => {
            may_read_change(&entry.data_set, state)
        }
        Some(Body::CatalogueWithdrawn(withdrawal)) => may_read_change(&withdrawal.data_set, state),
        Some(Body::Annotated(_)) => MayRead::IfReply,
        Some(Body::CaseOpened(_)) => MayRead::IfAccusedIn(leaf),
        Some(Body::CaseClosed(v1::CaseClosed { case: Some(case), .. })) if case.index < leaf.0 => {
            MayRead::IfAccusedIn(LeafIndex(case.index))
        }
        _ => MayRead::No,
    }
}

/// Whether every bureau may read the catalogue while these rules are in force, including its earlier entries.
#[must_use]
pub fn has_common_catalogue(rules: RulesVersion) -> bool {
    rules >= RulesVersion::LICENCE_TERMS
}

/// Whether any bureau may read a change to a catalogue entry, if the change itself is not confidential.
pub(crate) fn may_read_change(data_set: &String, state: &Reading<'_>) -> MayRead<'static> {
    if !has_common_catalogue(state.head().rules) {
        return MayRead::No;
    }

    let published = state.get::<CatalogueEntry>(data_set).and_then(|entry| entry.versions.first());
    published.map_or(MayRead::No, |version| MayRead::IfCommonEntry(version.leaf))
}

/// As [`may_read`], with each condition decided.
///
/// # Errors
/// The first error of `leaves`.
pub fn may_read_among<L: Leaves>(
    leaves: &L,
    record: &v1::Record,
    mut leaf: LeafIndex,
    caller: BureauNumber,
    state: &Reading<'_>,
) -> Result<bool, L::Error> {
    let mut record = Cow::Borrowed(record);
    for _ in 0..=FOLLOWED_MAX {
        let (target, submitter) = match may_read(&record, leaf, caller, state) {
            MayRead::Yes => return Ok(true),
            MayRead::No => return Ok(false),
            MayRead::IfIssuedBefore(used) => return leaves.is_issued_before(used, leaf),
            MayRead::IfCommonEntry(published) => return Ok(!leaves.stub(published)?.confidential),
            MayRead::IfAccusedIn(case) => {
                let stub = leaves.stub(case)?;
                let ground = leaves.record(case, &stub)?.and_then(|opened| CaseGround::of(&stub, &opened));
                return Ok(!stub.confidential && ground.is_some_and(|ground| ground.bureau == caller));
            }
            MayRead::IfMayReadTarget(target) => (target, Some(record.submitter)),
            MayRead::IfReply => match ReplyNote::of(leaf, &leaves.stub(leaf)?, &record) {
                Some((_, target)) => (target, None),
                None => return Ok(false),
            },
        };

        let stub = leaves.stub(target)?;
        if submitter.is_some_and(|bureau| bureau != stub.submitter.0) {
            return Ok(false);
        }
        let Some(next) = leaves.record(target, &stub)? else { return Ok(false) };
        (leaf, record) = (target, Cow::Owned(next));
    }

    Ok(false)
}

/// Whether the bureau `caller` may see the state of an authorisation: its parties, auditors and supervisors.
#[must_use]
pub fn may_read_authorisation(
    authorisation: &Authorisation,
    caller: BureauNumber,
    state: &Reading<'_>,
) -> bool {
    may_read_grant(authorisation, caller, state)
}

/// The same, also while an entry is applied.
pub(crate) fn may_read_grant(grant: &Authorisation, caller: BureauNumber, state: &impl ReadState) -> bool {
    let Some(bureau) = state.object::<Bureau>(&caller) else { return false };
    is_overseer(bureau) || is_party_of_grant(grant, caller, state.names())
}

/// Whoever recorded a grant or its application is a party only until that name gets an owner.
fn is_party_of_grant(grant: &Authorisation, caller: BureauNumber, names: &Names) -> bool {
    let acts_for = |name: &str, recorded_by| names.owner(name).or(recorded_by) == Some(caller);

    acts_for(&grant.grantor, Some(grant.submitter))
        || acts_for(&grant.grantee, grant.applicant)
        || grant.versions.iter().any(|version| acts_for(&version.processor, None))
}

/// Whether a record reports a use of the caller's data or licence: the caller owns the provider or issuer that it first
/// stated, or the grantor of the authorisation that it cites.
///
/// Only a majority assigns a name. Having published, granted or issued in a name without an owner does not count.
pub(crate) fn owns_what_was_used(
    record: &v1::Record,
    leaf: LeafIndex,
    caller: BureauNumber,
    state: &Reading<'_>,
) -> bool {
    let (provider, cited) = match &record.body {
        Some(Body::AccessExecuted(access)) => (&access.provider, access.authorisation.as_ref()),
        Some(Body::DataDelivered(delivery)) => (&delivery.provider, delivery.authorisation.as_ref()),
        Some(Body::DeliveryAcknowledged(acknowledgement)) => (&acknowledgement.provider, None),
        Some(Body::LicenceUsed(used)) => (&used.issuer, None),
        _ => return false,
    };

    let reader = Reader { leaf, ..Reader::of_state(caller, state) };
    reader.owns(provider)
        || reader.cited(cited).is_some_and(|grant: &Authorisation| reader.owns(&grant.grantor))
}

/// The scope in which the bureau `caller` may ask a question, if it may: it may read every match, or matching looks
/// only at stubs. Verifiers rely on that, and reject any other answer with a withheld record.
#[must_use]
pub fn may_ask(question: &v1::Question, caller: BureauNumber, state: &Reading<'_>) -> Option<Scope> {
    fn only<T>(values: &[T], is_own: impl Fn(&T) -> bool) -> bool {
        !values.is_empty() && values.iter().all(is_own)
    }
    let reader = Reader::of_state(caller, state);
    let is_party = |index: &u64| reader.is_party_of_leaf(Some(&v1::Leaf { index: *index }));

    // The submitter comes first, because even an overseer's reporters may read only their own bureau's reports.
    if only(&question.submitters, |bureau| *bureau == caller.0) {
        Some(Scope::Submitters)
    } else if !question.needs_records() || state.get::<Bureau>(&caller).is_some_and(is_overseer) {
        Some(Scope::Ledger)
    } else if only(&question.providers, |name| reader.owns(name)) {
        Some(Scope::Providers)
    } else if only(&question.consumers, |name| reader.owns(name)) {
        Some(Scope::Consumers)
    } else {
        only(&question.authorisations, is_party).then_some(Scope::Authorisations)
    }
}

/// Whether the bureau has the role of an auditor or a supervisor.
#[must_use]
pub fn is_overseer(bureau: &Bureau) -> bool {
    let oversees = [v1::Role::Supervisor, v1::Role::Auditor].map(|role| u32::try_from(i32::from(role)));
    bureau.roles.iter().any(|role| oversees.contains(&Ok(*role)))
}

/// A caller, and the record that it wants to read.
#[derive(Clone, Copy)]
struct Reader<'a> {
    caller: BureauNumber,
    state: &'a Reading<'a>,
    leaf: LeafIndex,
    is_confidential: bool,
}

impl<'a> Reader<'a> {
    /// A reader of the current state, with the same rights as for a non-confidential record after all others.
    const fn of_state(caller: BureauNumber, state: &'a Reading<'a>) -> Self {
        Self { caller, state, leaf: LeafIndex(u64::MAX), is_confidential: false }
    }

    /// The object at a leaf that the record cites, if that leaf is earlier. A fact can cite any leaf.
    fn cited<T: Entity<Key = LeafIndex>>(&self, leaf: Option<&v1::Leaf>) -> Option<&'a T> {
        self.state.get(&leaf.map(|leaf| LeafIndex(leaf.index)).filter(|leaf| *leaf < self.leaf)?)
    }

    /// Whether the caller has a right as the `submitter` of an object.
    fn recorded(&self, submitter: BureauNumber) -> bool {
        submitter == self.caller && !self.is_confidential
    }

    /// As `recorded`, for an object in another party's name. The right ends when that name gets an owner.
    fn recorded_for(&self, name: &str, submitter: BureauNumber) -> bool {
        self.recorded(submitter) && self.state.names().owner(name).is_none()
    }

    /// Whether the caller owns a name: as its own, or by its party list.
    fn owns(&self, identifier: &str) -> bool {
        self.state.names().owner(identifier) == Some(self.caller)
    }

    fn owns_any(&self, identifiers: &[&String]) -> bool {
        identifiers.iter().any(|identifier| self.owns(identifier))
    }

    /// Whether the body names the caller as a party, by itself or through what it refers to.
    fn is_party(&self, body: &Body) -> bool {
        match body {
            Body::CataloguePublished(body) => self.owns(&body.provider),
            Body::CatalogueUpdated(body) => {
                body.entry.as_ref().is_some_and(|entry| self.owns(&entry.provider))
            }
            Body::CatalogueWithdrawn(body) => self.provides(&body.data_set),
            Body::SharingApplied(body) => {
                self.owns(&body.applicant) || body.data_sets.iter().any(|data_set| self.provides(data_set))
            }
            Body::ApplicationWithdrawn(body) => self.is_party_of_application(body.application.as_ref()),
            Body::AuthorisationGranted(body) => {
                self.is_party_of_terms(body) || self.is_party_of_application(body.application.as_ref())
            }
            Body::AuthorisationDenied(body) => {
                self.owns(&body.grantor) || self.is_party_of_application(body.application.as_ref())
            }
            Body::AuthorisationAmended(body) => {
                let terms = body.terms.as_ref();
                terms.is_some_and(|terms| self.is_party_of_terms(terms))
                    || self.is_party_of_leaf(body.authorisation.as_ref())
            }
            Body::AuthorisationSuspended(body) => self.is_party_of_leaf(body.authorisation.as_ref()),
            Body::AuthorisationResumed(body) => self.is_party_of_leaf(body.authorisation.as_ref()),
            Body::AuthorisationRevoked(body) => self.is_party_of_leaf(body.authorisation.as_ref()),
            body => self.is_party_of_fact(body),
        }
    }

    /// As [`Reader::is_party`], for facts, licences and oversight. Each new kind must be matched explicitly.
    fn is_party_of_fact(&self, body: &Body) -> bool {
        let under = |leaf: Option<&v1::Leaf>| self.is_party_of_leaf(leaf);

        match body {
            Body::AccessExecuted(body) => {
                self.owns_any(&[&body.provider, &body.consumer]) || under(body.authorisation.as_ref())
            }
            Body::DataDelivered(body) => {
                self.owns_any(&[&body.provider, &body.consumer]) || under(body.authorisation.as_ref())
            }
            Body::DeliveryAcknowledged(body) => self.owns_any(&[&body.provider, &body.consumer]),
            Body::LicenceIssued(body) => self.owns(&body.issuer),
            Body::LicenceChanged(body) => self.owns(&body.issuer),
            Body::LicenceSuspended(body) => self.owns(&body.issuer),
            Body::LicenceRevoked(body) => self.owns(&body.issuer),
            Body::LicenceUsed(body) => {
                self.owns_any(&[&body.issuer, &body.relying]) || under(body.authorisation.as_ref())
            }
            Body::UsageReported(body) => self.owns(&body.consumer) || under(body.authorisation.as_ref()),
            Body::OnwardTransferConsented(body) => {
                self.owns_any(&[&body.provider, &body.recipient]) || under(body.authorisation.as_ref())
            }
            Body::DataRecalled(body) => self.owns(&body.provider) || under(body.authorisation.as_ref()),
            Body::DataDestroyed(body) => self.owns(&body.consumer) || under(body.authorisation.as_ref()),
            Body::ObjectionRaised(body) => self.owns(&body.provider),
            Body::ObjectionAnswered(body) => {
                Self { is_confidential: false, ..*self }.is_party_of_objection(body.objection.as_ref())
            }
            Body::DisputeOpened(body) => self.is_party_of_objection(body.objection.as_ref()),
            Body::DisputeEscalated(body) => self.is_party_of_dispute(body.dispute.as_ref()),
            Body::DisputeDecided(body) => self.is_party_of_dispute(body.dispute.as_ref()),
            Body::CaseClosed(body) => {
                self.cited(body.case.as_ref()).is_some_and(|Case(case)| self.recorded(case.submitter))
            }
            // A hold is not addressed to the provider, and any bureau can publish a data set's code.
            Body::LegalHoldSet(body) => {
                under(body.authorisation.as_ref()) || (!self.is_confidential && self.provides(&body.data_set))
            }
            Body::LegalHoldLifted(body) => {
                self.cited(body.hold.as_ref()).is_some_and(|Hold(hold)| self.recorded(hold.submitter))
            }
            Body::LedgerRead(body) => self.owns(&body.reader),
            // Receipts for records that its key signed show it to everybody.
            Body::CertificateBound(_) => true,
            // This revokes for a bureau without a member, so the member bureaus must read it to approve it.
            Body::CertificateRevoked(body) => body.bureau != 0,
            // Any bureau may put another's time stamps into an evidence package.
            Body::Anchor(_) => !self.is_confidential,
            // They name nobody but their submitter.
            Body::SubjectsListed(_)
            | Body::CaseOpened(_)
            | Body::Corrected(_)
            | Body::Annotated(_)
            | Body::SubjectKeyDestroyed(_)
            | Body::Disclosed(_) => false,
            // These are governance records, which `may_read` allows first.
            Body::BureauRegistered(_)
            | Body::BureauUpdated(_)
            | Body::BureauSuspended(_)
            | Body::PolicyAdopted(_)
            | Body::CalendarAdopted(_)
            | Body::VocabularyAdopted(_)
            | Body::RuleSetAdopted(_)
            | Body::MemberAdmitted(_)
            | Body::MemberCapabilities(_)
            | Body::MemberRemoved(_)
            | Body::Recovery(_)
            | Body::ProposalWithdrawn(_) => false,
            // Decided by `is_party`.
            Body::CataloguePublished(_)
            | Body::CatalogueUpdated(_)
            | Body::CatalogueWithdrawn(_)
            | Body::SharingApplied(_)
            | Body::ApplicationWithdrawn(_)
            | Body::AuthorisationGranted(_)
            | Body::AuthorisationDenied(_)
            | Body::AuthorisationAmended(_)
            | Body::AuthorisationSuspended(_)
            | Body::AuthorisationResumed(_)
            | Body::AuthorisationRevoked(_) => false,
        }
    }

    fn is_party_of_terms(&self, terms: &v1::AuthorisationGranted) -> bool {
        self.owns_any(&[&terms.grantor, &terms.grantee, &terms.processor])
    }

    /// Whether the caller is a party of the authorisation at a leaf.
    fn is_party_of_leaf(&self, leaf: Option<&v1::Leaf>) -> bool {
        self.cited(leaf).is_some_and(|grant| is_party_of_grant(grant, self.caller, self.state.names()))
    }

    /// An application's parties are the applicant and the providers of its data sets, who decide on it.
    fn is_party_of_application(&self, leaf: Option<&v1::Leaf>) -> bool {
        self.cited(leaf).is_some_and(|application: &Application| {
            self.owns(&application.applicant)
                || self.recorded_for(&application.applicant, application.submitter)
                || application.data_sets.iter().any(|data_set| self.provides(data_set))
        })
    }

    /// Whether the caller provides a data set catalogued by then, or published it for its provider.
    fn provides(&self, data_set: &String) -> bool {
        let is_earlier =
            |entry: &&CatalogueEntry| entry.versions.first().is_some_and(|first| first.leaf < self.leaf);
        let entry = self.state.get::<CatalogueEntry>(data_set).filter(is_earlier);
        entry.is_some_and(|entry| {
            self.owns(&entry.provider) || self.recorded_for(&entry.provider, entry.submitter)
        })
    }

    /// Whether the caller recorded the issue of a licence, at any time.
    fn recorded_licence(&self, used: &v1::LicenceUsed) -> bool {
        let licence = self.state.get::<Licence>(&(used.issuer.clone(), used.licence.clone()));
        licence.is_some_and(|licence| self.recorded_for(&licence.issuer, licence.submitter))
    }

    fn first_issue(&self, used: &v1::LicenceUsed) -> Option<LeafIndex> {
        self.state.get::<LicenceTerms>(&(used.issuer.clone(), used.licence.clone()))?.first_issue()
    }

    fn is_party_of_objection(&self, leaf: Option<&v1::Leaf>) -> bool {
        self.cited(leaf).is_some_and(|objection: &Objection| {
            self.recorded(objection.submitter) || self.owns(&objection.provider)
        })
    }

    fn is_party_of_dispute(&self, leaf: Option<&v1::Leaf>) -> bool {
        self.cited(leaf).is_some_and(|dispute: &Dispute| {
            self.recorded(dispute.submitter)
                || self.is_party_of_objection(Some(&v1::Leaf { index: dispute.objection.0 }))
        })
    }
}

#[cfg(test)]
mod tests;
