//! A department reads what concerns one of its names, and what is common to all.

use muniment_core::terms::cited;
use muniment_core::v1::record::Body;
use muniment_core::{Kind, LeafIndex, Nature, record, spelling, v1};

use super::{Department, Target, index_of};
use crate::may_read::{FOLLOWED_MAX, Leaves, MayRead, has_common_catalogue, may_read_change};
use crate::state::Reading;
use crate::state::entities::{Application, Authorisation};

impl Department {
    /// Whether it may read a record that its bureau may read.
    ///
    /// # Errors
    /// The first error of `leaves`.
    pub fn may_read<L: Leaves>(
        &self,
        leaves: &L,
        record: &v1::Record,
        leaf: LeafIndex,
        state: &Reading<'_>,
    ) -> Result<bool, L::Error> {
        Ok(is_common(leaves, record, leaf, state, FOLLOWED_MAX)?
            || self.is_concerned(leaves, record, leaf, state, FOLLOWED_MAX)?)
    }

    /// Whether a record names it, itself or through at most `steps` records that it is about.
    pub(super) fn is_concerned<L: Leaves>(
        &self,
        leaves: &L,
        record: &v1::Record,
        leaf: LeafIndex,
        state: &Reading<'_>,
        steps: usize,
    ) -> Result<bool, L::Error> {
        if self.is_party(record, leaf, state) {
            return Ok(true);
        }

        // A case's words may be about any of its records, so all must concern the department.
        let targets = targets_of(record);
        if targets.is_empty() || steps == 0 {
            return Ok(false);
        }
        for &index in &targets {
            let Some(target) = Target::read(leaves, Some(index), leaf)? else { return Ok(false) };

            // Cases about cases would otherwise multiply the reads.
            let steps_left = if targets.len() == 1 { steps - 1 } else { 0 };
            if !self.is_concerned(leaves, &target.record, target.leaf, state, steps_left)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Whether a record names it, or names an earlier grant, an application or a data set of its own.
    fn is_party(&self, record: &v1::Record, leaf: LeafIndex, state: &Reading<'_>) -> bool {
        let names = state.names();
        let grant =
            cited(record).filter(|cited| *cited < leaf).and_then(|cited| state.get::<Authorisation>(&cited));
        if self.is_named_in(record, names) || grant.is_some_and(|grant| self.is_party_of(grant, names)) {
            return true;
        }

        let provides_any =
            |data_sets: &[String]| data_sets.iter().any(|data_set| self.provides(data_set, state));
        let is_party_of_application = |application: Option<v1::Leaf>| {
            let known = application.and_then(|leaf| state.get::<Application>(&LeafIndex(leaf.index)));
            known.is_some_and(|known| self.has(&known.applicant, names) || provides_any(&known.data_sets))
        };

        match &record.body {
            Some(Body::CatalogueWithdrawn(body)) => self.provides(&body.data_set, state),
            Some(Body::SharingApplied(body)) => provides_any(&body.data_sets),
            Some(Body::ApplicationWithdrawn(body)) => is_party_of_application(body.application),
            Some(Body::AuthorisationDenied(body)) => is_party_of_application(body.application),
            Some(Body::AuthorisationGranted(body)) => {
                self.has(&body.processor, names) || is_party_of_application(body.application)
            }
            Some(Body::LegalHoldSet(body)) => self.provides(&body.data_set, state),
            // The department must know that a record which it cannot read has become its own.
            Some(Body::Corrected(body)) => {
                spelling::identifier(&spelling::text(&body.value)).is_ok_and(|name| self.has(&name, names))
            }
            Some(Body::LedgerRead(body)) => self.has(&body.reader, names),
            _ => false,
        }
    }
}

/// The leaves that a record without parties is about.
pub(super) fn targets_of(record: &v1::Record) -> Vec<u64> {
    let target = match &record.body {
        Some(Body::CaseOpened(body)) => return body.leaves.clone(),
        Some(Body::SubjectsListed(_)) => return record.references.clone(),
        Some(Body::Corrected(body)) => body.target,
        Some(Body::Annotated(body)) => body.target,
        Some(Body::Disclosed(body)) => body.target,
        Some(Body::CaseClosed(body)) => body.case,
        Some(Body::LegalHoldLifted(body)) => body.hold,
        Some(Body::ObjectionAnswered(body)) => body.objection,
        Some(Body::DisputeOpened(body)) => body.objection,
        Some(Body::DisputeEscalated(body)) => body.dispute,
        Some(Body::DisputeDecided(body)) => body.dispute,
        _ => None,
    };
    Vec::from_iter(index_of(target))
}

/// Whether a record is about the ledger, the bureau's keys or the common catalogue.
fn is_common<L: Leaves>(
    leaves: &L,
    record: &v1::Record,
    leaf: LeafIndex,
    state: &Reading<'_>,
    steps: usize,
) -> Result<bool, L::Error> {
    let Some(body) = &record.body else { return Ok(false) };
    let is_common_entry = |data_set: &String| match may_read_change(data_set, state) {
        MayRead::IfCommonEntry(published) => Ok(!leaves.stub(published)?.confidential),
        _ => Ok(false),
    };

    match body {
        _ if Kind::of(body).row().nature == Nature::Governance => Ok(true),
        Body::CertificateBound(_) | Body::CertificateRevoked(_) | Body::SubjectKeyDestroyed(_) => Ok(true),
        _ if record::is_confidential(record) => Ok(false),
        Body::Anchor(_) => Ok(true),
        Body::CataloguePublished(_) => Ok(has_common_catalogue(state.head().rules)),
        Body::CatalogueUpdated(v1::CatalogueUpdated { entry: Some(entry) }) => {
            is_common_entry(&entry.data_set)
        }
        Body::CatalogueWithdrawn(withdrawal) => is_common_entry(&withdrawal.data_set),
        Body::Corrected(correction) if steps > 0 => {
            match Target::read(leaves, index_of(correction.target), leaf)? {
                Some(target) => is_common(leaves, &target.record, target.leaf, state, steps - 1),
                None => Ok(false),
            }
        }
        _ => Ok(false),
    }
}
