//! Rules version 2: version 1, and members can join, leave and be replaced.

mod membership;

use muniment_core::RulesVersion;
use muniment_core::founding::{Founder, Founding};
use muniment_core::invitation::MembershipDocument;
use muniment_core::v1::record::Body;

pub use self::membership::draft_invitation;
use super::v1::governance::check_member;
use super::v1::{V1, proposal, time};
use crate::applied::Rejection;
use crate::judge::{Accepted, Candidate, Effects, Judgement, Rules};
use crate::world::World;

/// Rules version 2.
#[derive(Clone, Debug)]
pub struct V2 {
    /// The state has their keys, but not their trust domains and CAs.
    founders: Vec<Founder>,
}

impl V2 {
    /// The rules for the ledger of a founding file.
    #[must_use]
    pub fn new(founding: &Founding) -> Self {
        Self { founders: founding.founders.clone() }
    }
}

impl Rules for V2 {
    fn version(&self) -> RulesVersion {
        RulesVersion::MEMBERSHIP
    }

    fn judge(&self, world: &World, candidate: &Candidate<'_>) -> Judgement {
        let governed = |decide: &dyn Fn() -> Result<Effects, Rejection>| {
            let verdict = time::judge(candidate)?;
            check_member(world, candidate)?;
            Ok(Accepted { verdict, effects: decide()? })
        };
        let by_majority = |effects: Effects| proposal::count(world, candidate, effects);
        // A majority decides who joins and leaves. Any member may record the steps that follow from that.
        match (candidate.body, MembershipDocument::of(candidate.body)) {
            (_, Some(MembershipDocument::Invitation(text))) => {
                governed(&|| by_majority(membership::invited(world, &self.founders, text)?))
            }
            (Body::MemberRemoved(body), _) => governed(&|| by_majority(membership::removed(world, body)?)),
            (Body::MemberAdmitted(body), _) => governed(&|| membership::admitted(world, body)),
            (_, Some(MembershipDocument::Completion(note))) => {
                governed(&|| membership::completed(world, note))
            }
            (_, None) => V1.judge(world, candidate),
        }
    }
}
