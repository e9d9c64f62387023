//! Records that a history lacks, and that may have changed its decisions.

use muniment_core::v1::record::Body;
use muniment_core::v1::{self, Record};
use muniment_core::{Kind, LeafIndex, RulesVersion};
use muniment_replica::Archive;

use super::proofs::ProvenLeaf;
use super::sources::Named;

/// The known facts about the records that a history lacks.
pub(super) struct MissingRecords<'a> {
    /// The decisions that another source proves.
    pub(super) lacking: Vec<&'a Named<ProvenLeaf>>,
    /// Damaged leaves, with their kind if it is known.
    damaged: Vec<(LeafIndex, Option<Kind>)>,
    /// The history's last rules version.
    rules: RulesVersion,
}

impl<'a> MissingRecords<'a> {
    /// Finds the records that an archive lacks, given all decisions that other sources prove.
    pub(super) fn about(archive: &Archive, proven: &'a [Named<ProvenLeaf>]) -> Self {
        let lacks = |(_, leaf): &&Named<ProvenLeaf>| {
            archive.stub(leaf.index) != Some(leaf.stub) || archive.record(leaf.index).is_none()
        };
        let mut lacking: Vec<_> = proven.iter().filter(lacks).collect();
        lacking.sort_by_key(|(_, leaf)| (leaf.index, leaf.stub.content.0, leaf.record.is_none()));
        lacking.dedup_by_key(|(_, leaf)| (leaf.index, leaf.stub.content));
        let damaged =
            archive.losses.not_in_state.iter().map(|(kind, leaf)| (*leaf, kind.and_then(Kind::from_number)));
        let rules = archive.view().state.head().rules;
        Self { lacking, damaged: damaged.collect(), rules }
    }

    /// Adds a damaged leaf that may have changed a licence. The state has only a part of a licence's terms.
    pub(super) fn add_licence_change(&mut self, leaf: LeafIndex) {
        self.damaged.retain(|(earlier, kind)| *kind != Some(Kind::LicenceChanged) || *earlier > leaf);
        self.damaged.push((leaf, Some(Kind::LicenceChanged)));
    }

    /// Why the decision at `leaf` may have changed since its history's version of it.
    pub(super) fn reasons(&self, leaf: LeafIndex, decision: &Record) -> Vec<String> {
        let mut reasons = Vec::new();
        for (source, ProvenLeaf { index, stub, record }) in &self.lacking {
            let kind = Kind::from_number(stub.kind);
            let effect = match record {
                Some(_) if kind == Some(Kind::LicenceIssued) && *index == leaf => continue,
                Some(record) if changes(record, leaf, decision) => "changes",
                None if *index > leaf && may_change(kind, stub.rules, decision) => {
                    "is withheld, and may change"
                }
                _ => continue,
            };
            let name = kind.map_or("record", |kind| kind.row().name);
            reasons.push(format!("the {name} at leaf {index}, which {source} proves, {effect} it"));
        }

        let damaged =
            self.damaged.iter().filter(|(at, kind)| *at > leaf && may_change(*kind, self.rules, decision));
        reasons.extend(
            damaged.map(|(at, _)| at).max().map(|at| format!("leaf {at} is damaged, and may change it")),
        );

        reasons
    }
}

/// Whether a record of a kind, or of an unknown one, can change such a decision.
fn may_change(kind: Option<Kind>, rules: RulesVersion, decision: &Record) -> bool {
    let is_licence = matches!(decision.body, Some(Body::LicenceIssued(_)));
    let is_hold = matches!(decision.body, Some(Body::LegalHoldSet(_)));

    match kind {
        None => true,
        Some(Kind::LegalHoldLifted) => is_hold,
        Some(Kind::CatalogueUpdated | Kind::CatalogueWithdrawn) => !is_licence && !is_hold,
        Some(Kind::AuthorisationAmended | Kind::AuthorisationSuspended | Kind::AuthorisationRevoked) => {
            matches!(decision.body, Some(Body::AuthorisationGranted(_)))
        }
        Some(Kind::LicenceChanged | Kind::LicenceSuspended | Kind::LicenceRevoked) => is_licence,
        Some(Kind::LicenceIssued) => is_licence && rules >= RulesVersion::LICENCE_TERMS,
        Some(_) => false,
    }
}

/// Whether a later record changes the decision at `leaf`, or a data set that it covers.
fn changes(later: &Record, leaf: LeafIndex, decision: &Record) -> bool {
    let is_about_leaf = |cited: Option<v1::Leaf>| cited.is_some_and(|cited| cited.index == leaf.0);
    let is_about_licence = |licence: &String| matches!(&decision.body, Some(Body::LicenceIssued(issued)) if issued.licence == *licence);
    let covers = |data_set: &String| match &decision.body {
        Some(Body::CataloguePublished(entry)) => entry.data_set == *data_set,
        Some(Body::AuthorisationGranted(grant)) => grant.data_sets.contains(data_set),
        _ => false,
    };

    match &later.body {
        Some(Body::AuthorisationAmended(amended)) => is_about_leaf(amended.authorisation),
        Some(Body::AuthorisationSuspended(suspended)) => is_about_leaf(suspended.authorisation),
        Some(Body::AuthorisationRevoked(revoked)) => is_about_leaf(revoked.authorisation),
        Some(Body::LegalHoldLifted(lifted)) => is_about_leaf(lifted.hold),
        Some(Body::LicenceIssued(issued)) => is_about_licence(&issued.licence),
        Some(Body::LicenceChanged(changed)) => is_about_licence(&changed.licence),
        Some(Body::LicenceSuspended(suspended)) => is_about_licence(&suspended.licence),
        Some(Body::LicenceRevoked(revoked)) => is_about_licence(&revoked.licence),
        Some(Body::CatalogueUpdated(updated)) => {
            updated.entry.as_ref().is_some_and(|entry| covers(&entry.data_set))
        }
        Some(Body::CatalogueWithdrawn(withdrawn)) => covers(&withdrawn.data_set),
        _ => false,
    }
}
