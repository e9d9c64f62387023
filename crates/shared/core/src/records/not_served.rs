//! The correction which says that a recorded access or licence's use was not served after all.

use crate::v1::record::Body;
use crate::{BureauNumber, Flag, Kind, LeafIndex, Stub, Verdict, v1};

/// For each kind, the field that is corrected, and its value.
const CORRECTIONS: [(Kind, &str, &str); 2] =
    [(Kind::AccessExecuted, "outcome", "OUTCOME_FAILED"), (Kind::LicenceUsed, "mode", "LICENCE_USE_CHECKED")];

/// That correction for the record at a leaf, without a time. `None` for a record of another kind.
#[must_use]
pub fn correction(original: &v1::Record, leaf: LeafIndex, reason: &str) -> Option<v1::Record> {
    let kind = Kind::of(original.body.as_ref()?);
    let (_, field, value) = CORRECTIONS.into_iter().find(|(corrected, ..)| *corrected == kind)?;

    let corrected = v1::Corrected {
        target: Some(v1::Leaf { index: leaf.0 }),
        field: field.to_owned(),
        value: value.to_owned(),
        reason: reason.to_owned(),
    };
    Some(v1::Record {
        region: original.region.clone(),
        actor: original.actor.clone(),
        visibility: original.visibility,
        supervisor: original.supervisor,
        body: Some(Body::Corrected(corrected)),
        ..v1::Record::default()
    })
}

/// The kind that its target must have, if a correction is that one.
#[must_use]
pub fn kind_of(corrected: &v1::Corrected) -> Option<Kind> {
    let found = CORRECTIONS
        .into_iter()
        .find(|(_, field, value)| corrected.field == *field && corrected.value == *value);
    found.map(|(kind, ..)| kind)
}

/// Whether a leaf could be a bureau's permit: its report without a flag other than S03. The correction is only for
/// those, so that a service's leaked certificate or token cannot explain a misuse away.
#[must_use]
pub fn may_be_permit(stub: &Stub, bureau: BureauNumber) -> bool {
    let is_report = CORRECTIONS.iter().any(|(kind, ..)| kind.number() == stub.kind);
    let is_unflagged = stub.verdict.with(Flag::S03) == Verdict::NONE.with(Flag::S03);

    stub.submitter == bureau && is_report && is_unflagged
}
