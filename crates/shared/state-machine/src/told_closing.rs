//! What a bureau may know of a case that it cannot read.
//!
//! Every reader of a record learns of a dismissal. From rules version 6, the owner of the data or the licence learns
//! of any outcome. Neither gets the case or the closing itself: those name other records, and their texts may repeat
//! what the accused has said.

use muniment_core::follow_up::{CaseGround, ToldClosing};
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Kind, LeafIndex, RulesVersion, v1};

use crate::may_read::{Leaves, may_read_among, owns_what_was_used};
use crate::state::Reading;

/// What the leaf `closing` decides, as far as `caller` may know. `None` for any other leaf, and for a case that is
/// private or confidential.
///
/// # Errors
/// The first error of `leaves`.
pub fn told_closing<L: Leaves>(
    leaves: &L,
    closing: LeafIndex,
    caller: BureauNumber,
    state: &Reading<'_>,
) -> Result<Option<ToldClosing>, L::Error> {
    let Some(Closing { case, outcome, references }) = Closing::at(leaves, closing)? else { return Ok(None) };
    let stub = leaves.stub(case)?;
    let Some(opening) = leaves.record(case, &stub)?.filter(|_| !stub.confidential) else { return Ok(None) };
    let Some(ground) = CaseGround::of(&stub, &opening) else { return Ok(None) };
    let Some(Body::CaseOpened(opened)) = opening.body else { return Ok(None) };

    let is_dismissal = outcome == v1::Result::Dismissed;
    if !is_dismissal && stub.rules < RulesVersion::TOLD_OUTCOMES {
        return Ok(None);
    }

    let mut told = Vec::new();
    for leaf in opened.leaves.into_iter().map(LeafIndex).filter(|leaf| *leaf < case) {
        let Some(record) = readable(leaves, leaf, caller, state)? else { continue };
        if is_dismissal || owns_what_was_used(&record, leaf, caller, state) {
            told.push(leaf);
        }
    }
    if told.is_empty() {
        return Ok(None);
    }

    let mut corrections = Vec::new();
    for leaf in references.into_iter().map(LeafIndex).filter(|leaf| !is_dismissal && *leaf < closing) {
        let record = readable(leaves, leaf, caller, state)?;
        if matches!(record.and_then(|record| record.body), Some(Body::Corrected(_))) {
            corrections.push(leaf);
        }
    }

    Ok(Some(ToldClosing { bureau: ground.bureau, kind: ground.kind, outcome, leaves: told, corrections }))
}

/// A leaf's record, if the caller may read it.
fn readable<L: Leaves>(
    leaves: &L,
    leaf: LeafIndex,
    caller: BureauNumber,
    state: &Reading<'_>,
) -> Result<Option<v1::Record>, L::Error> {
    let Some(record) = leaves.record(leaf, &leaves.stub(leaf)?)? else { return Ok(None) };
    Ok(may_read_among(leaves, &record, leaf, caller, state)?.then_some(record))
}

struct Closing {
    case: LeafIndex,
    outcome: v1::Result,
    references: Vec<u64>,
}

impl Closing {
    /// `None` unless the leaf is a closing that is not confidential.
    fn at<L: Leaves>(leaves: &L, leaf: LeafIndex) -> Result<Option<Self>, L::Error> {
        let stub = leaves.stub(leaf)?;
        if stub.kind != Kind::CaseClosed.number() || stub.confidential {
            return Ok(None);
        }

        let Some(record) = leaves.record(leaf, &stub)? else { return Ok(None) };
        let Some(Body::CaseClosed(closed)) = record.body else { return Ok(None) };

        let case = closed.case.map(|case| LeafIndex(case.index)).filter(|case| *case < leaf);
        Ok(case.map(|case| Self { case, outcome: closed.result(), references: record.references }))
    }
}
