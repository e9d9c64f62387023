//! Decisions about the ledger itself take effect when a majority of the members' bureaus submitted the same body.
//!
//! One bureau's word is not enough: it could name itself auditor, or suspend the others. A vote with a ballot of its own would be a second
//! kind of record about the first. Here the decision itself is the vote: each bureau submits it in its own name, under its own
//! signature, and the record that completes the majority carries the effect. The state keeps a digest of the body and who submitted
//! it. Before the majority each record is judged, too, so that what is impossible is told to the first who proposes it.

use muniment_core::{BureauNumber, LeafIndex, Suite, v1};

use super::refuse;
use crate::applied::Rejection;
use crate::judge::{Candidate, Effects};
use crate::side::body_bytes;
use crate::world::World;
use crate::world::entities::{Approval, Bureau, Proposal};
use crate::world::object::Proposals;

/// Label of what a proposal's digest covers; 00 ends it.
const LABEL: &[u8] = b"muniment/v1/proposal\0";
/// Proposals of one bureau that may wait for a majority: the state has room for all of all members.
const OPEN_MAX: usize = 16;

/// Counts the submitter's word for the candidate's body. The effects are those that it has if it completes the majority.
pub(in crate::rules) fn count(
    world: &World,
    candidate: &Candidate<'_>,
    adopted: Effects,
) -> Result<Effects, Rejection> {
    let digest = digest(world.suite(), candidate.bytes);
    let mut proposals = recent(world, candidate);
    let find = |is_it: &dyn Fn(&Proposal) -> bool| {
        proposals.iter().position(|proposal| proposal.digest == digest && is_it(proposal))
    };
    // Who says it for the first time after it took effect is late, and begins nothing; who says it again wants it done again.
    let known = find(&|proposal| proposal.adopted.is_none())
        .or_else(|| find(&|proposal| word_of(proposal, candidate.submitter).is_none()));
    let position = known.unwrap_or(proposals.len());
    if known.is_none() {
        let is_own = |proposal: &&Proposal| {
            proposal.adopted.is_none()
                && proposal.approvals.first().is_some_and(|first| first.bureau == candidate.submitter)
        };
        if proposals.iter().filter(is_own).count() == OPEN_MAX {
            let detail = "has too many proposals that wait for a majority: withdraw one";
            return Err(refuse("submitter", detail));
        }
        proposals.push(Proposal { digest, approvals: Vec::new(), adopted: None });
    }
    let proposal = &mut proposals[position];
    if let Some(before) = word_of(proposal, candidate.submitter) {
        let detail = format!("was submitted by this bureau before, as leaf {}, and waits", before.leaf);
        return Err(refuse(candidate.kind.row().name, &detail));
    }
    let (bureau, leaf, accepted_at) = (candidate.submitter, candidate.leaf, candidate.accepted_at);
    proposal.approvals.push(Approval { bureau, leaf, accepted_at });
    let mut effects = Effects::none();
    if proposal.adopted.is_none() && has_majority(world, proposal) {
        proposal.adopted = Some(leaf);
        effects = adopted;
    }
    effects.put(&(), Proposals(proposals));
    Ok(effects)
}

/// What identifies a proposal: the digest of the body among a record's canonical bytes.
pub(crate) fn digest(suite: Suite, record: &[u8]) -> [u8; 32] {
    suite.hash(&[LABEL, body_bytes(record)]).0
}

/// What a bureau said to a proposal.
fn word_of(proposal: &Proposal, bureau: BureauNumber) -> Option<&Approval> {
    proposal.approvals.iter().find(|approval| approval.bureau == bureau)
}

/// Takes back what the submitter said, as long as that waits.
pub(super) fn withdrawn(
    world: &World,
    candidate: &Candidate<'_>,
    body: &v1::ProposalWithdrawn,
) -> Result<Effects, Rejection> {
    let leaf = body.proposal.as_ref().map_or(LeafIndex(u64::MAX), |leaf| LeafIndex(leaf.index));
    let is_it = |approval: &Approval| approval.leaf == leaf && approval.bureau == candidate.submitter;
    let mut proposals = recent(world, candidate);
    let waiting = proposals.iter_mut().filter(|proposal| proposal.adopted.is_none());
    let Some(proposal) = waiting.into_iter().find(|proposal| proposal.approvals.iter().any(is_it)) else {
        let detail = "is no leaf with which this bureau proposed or approved what still waits";
        return Err(refuse("proposal_withdrawn.proposal", detail));
    };
    proposal.approvals.retain(|approval| !is_it(approval));
    proposals.retain(|proposal| !proposal.approvals.is_empty());
    Ok(Effects::of(&(), Proposals(proposals)))
}

/// The proposals that count now.
fn recent(world: &World, candidate: &Candidate<'_>) -> Vec<Proposal> {
    let known = world.get::<Proposals>(&()).cloned().unwrap_or_else(Proposals::none);
    known.recent(candidate.accepted_at).0
}

/// Whether a majority of the bureaus that have a member approved, suspended ones left aside.
fn has_majority(world: &World, proposal: &Proposal) -> bool {
    let members = world.coming_members();
    let counts = |approval: &&Approval| {
        let bureau = world.get::<Bureau>(&approval.bureau);
        members.by_number(approval.bureau).is_some() && bureau.is_some_and(|bureau| !bureau.suspended)
    };
    proposal.approvals.iter().filter(counts).count() >= members.majority()
}
