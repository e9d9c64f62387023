//! Decisions about the ledger itself take effect once a majority of member bureaus submits the same body.
//!
//! One bureau must not decide alone: it could make itself auditor or suspend the others. A separate ballot
//! would need a second kind of record that refers to the first. So the decision itself is the vote: each
//! bureau submits it in its own name and under its own signature, and the record that completes the majority
//! has the effect. The state keeps the body's digest and its submitters. The earlier records are judged too,
//! so that an impossible proposal is refused at its first submission.

use muniment_core::{BureauNumber, LeafIndex, Suite, v1};

use super::refuse;
use crate::applied::Rejection;
use crate::judge::{Candidate, Effects};
use crate::side::body_bytes;
use crate::state::LedgerState;
use crate::state::entities::{Approval, Bureau, Proposal};
use crate::state::object::Proposals;

const LABEL: &[u8] = b"muniment/v1/proposal\0";
/// The most pending proposals of one bureau. The state has room for this many from every member.
const OPEN_MAX: usize = 16;

/// Counts the submitter's approval of the candidate's body. `adopted` takes effect if it makes a majority.
pub(in crate::rules) fn count(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    adopted: Effects,
) -> Result<Effects, Rejection> {
    let digest = digest(state.suite(), candidate.bytes);
    let mut proposals = recent(state, candidate);

    let find = |is_match: &dyn Fn(&Proposal) -> bool| {
        proposals.iter().position(|proposal| proposal.digest == digest && is_match(proposal))
    };
    // After adoption, a bureau's first approval is merely late. Only a repeated one starts a new proposal.
    let known = find(&|proposal| proposal.adopted.is_none())
        .or_else(|| find(&|proposal| approval_of(proposal, candidate.submitter).is_none()));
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
    if let Some(before) = approval_of(proposal, candidate.submitter) {
        let detail = format!("was submitted by this bureau before, as leaf {}, and waits", before.leaf);
        return Err(refuse(candidate.kind.row().name, &detail));
    }

    let bureau = candidate.submitter;
    let leaf = candidate.leaf;
    let accepted_at = candidate.accepted_at;
    proposal.approvals.push(Approval { bureau, leaf, accepted_at });

    let mut effects = Effects::none();
    if proposal.adopted.is_none() && has_majority(state, proposal) {
        proposal.adopted = Some(leaf);
        effects = adopted;
    }

    effects.put(&(), Proposals(proposals));
    Ok(effects)
}

/// A proposal's identity: the digest of the body in a record's canonical bytes.
pub(crate) fn digest(suite: Suite, record: &[u8]) -> [u8; 32] {
    suite.hash(&[LABEL, body_bytes(record)]).0
}

fn approval_of(proposal: &Proposal, bureau: BureauNumber) -> Option<&Approval> {
    proposal.approvals.iter().find(|approval| approval.bureau == bureau)
}

/// Withdraws the submitter's approval of a pending proposal.
pub(super) fn withdrawn(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    body: &v1::ProposalWithdrawn,
) -> Result<Effects, Rejection> {
    let leaf = body.proposal.as_ref().map_or(LeafIndex(u64::MAX), |leaf| LeafIndex(leaf.index));
    let is_match = |approval: &Approval| approval.leaf == leaf && approval.bureau == candidate.submitter;

    let mut proposals = recent(state, candidate);
    let waiting = proposals.iter_mut().filter(|proposal| proposal.adopted.is_none());
    let Some(proposal) = waiting.into_iter().find(|proposal| proposal.approvals.iter().any(is_match)) else {
        let detail = "is no leaf with which this bureau proposed or approved what still waits";
        return Err(refuse("proposal_withdrawn.proposal", detail));
    };

    proposal.approvals.retain(|approval| !is_match(approval));
    proposals.retain(|proposal| !proposal.approvals.is_empty());
    Ok(Effects::of(&(), Proposals(proposals)))
}

fn recent(state: &LedgerState, candidate: &Candidate<'_>) -> Vec<Proposal> {
    let known = state.get::<Proposals>(&()).cloned().unwrap_or_else(Proposals::none);
    known.recent(candidate.accepted_at).0
}

/// Whether a majority of the member bureaus approved. Approvals of suspended bureaus do not count.
fn has_majority(state: &LedgerState, proposal: &Proposal) -> bool {
    let members = state.upcoming_members();
    let counts = |approval: &&Approval| {
        let bureau = state.get::<Bureau>(&approval.bureau);
        members.by_number(approval.bureau).is_some() && bureau.is_some_and(|bureau| !bureau.suspended)
    };
    proposal.approvals.iter().filter(counts).count() >= members.majority()
}
