//! What a record's readers may know of a case that they cannot read: that it was dismissed.

use muniment_core::follow_up::{CaseGround, Dismissal};
use muniment_core::v1::record::Body;
use muniment_core::{Kind, LeafIndex, v1};

use crate::may_read::Leaves;

/// What the leaf `closing` dismisses among the records that a caller may read. `None` for any other leaf or
/// outcome, and for a case that is private or confidential.
///
/// # Errors
/// The first error of `leaves` or `may_read`.
pub fn dismissal<L: Leaves>(
    leaves: &L,
    closing: LeafIndex,
    may_read: impl Fn(LeafIndex, &v1::Record) -> Result<bool, L::Error>,
) -> Result<Option<Dismissal>, L::Error> {
    let Some(case) = dismissed_case(leaves, closing)? else { return Ok(None) };
    let stub = leaves.stub(case)?;
    let Some(opening) = leaves.record(case, &stub)?.filter(|_| !stub.confidential) else { return Ok(None) };
    let Some(ground) = CaseGround::of(&stub, &opening) else { return Ok(None) };
    let Some(Body::CaseOpened(opened)) = opening.body else { return Ok(None) };

    let mut readable = Vec::new();
    for leaf in opened.leaves.into_iter().map(LeafIndex).filter(|leaf| *leaf < case) {
        let Some(record) = leaves.record(leaf, &leaves.stub(leaf)?)? else { continue };
        if may_read(leaf, &record)? {
            readable.push(leaf);
        }
    }

    let concerns_caller = !readable.is_empty();
    Ok(concerns_caller.then_some(Dismissal { bureau: ground.bureau, kind: ground.kind, leaves: readable }))
}

fn dismissed_case<L: Leaves>(leaves: &L, closing: LeafIndex) -> Result<Option<LeafIndex>, L::Error> {
    let stub = leaves.stub(closing)?;
    if stub.kind != Kind::CaseClosed.number() || stub.confidential {
        return Ok(None);
    }

    let body = leaves.record(closing, &stub)?.and_then(|record| record.body);
    let Some(Body::CaseClosed(closed)) = body else { return Ok(None) };

    let case = closed.case.map(|case| LeafIndex(case.index));
    Ok(case.filter(|case| *case < closing && closed.result() == v1::Result::Dismissed))
}
