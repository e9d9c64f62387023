//! A finding's standing: on whose word it rests. Programs that were written for release 0.4.0 read it.
//!
//! It is derived from the finding, and nothing else depends on it. It does not say whether anybody was at fault.

use muniment_core::follow_up::FindingType;

use super::{Duplicate, Finding, Ruling};
use crate::follow_up::CaseMark;
use crate::names::Bureaus;

/// On whose word a finding rests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Standing {
    /// On the concerned bureau's own word, or a supervisor's decision.
    Fact,
    /// On another's.
    Claim,
    /// The records no longer show it.
    CorrectedAway,
    /// It was accepted or upheld, and that was taken back.
    Retracted,
}

impl Standing {
    /// All standings.
    pub const ALL: [Self; 4] = [Self::Fact, Self::Claim, Self::CorrectedAway, Self::Retracted];

    /// Its name in JSON.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Fact => "fact",
            Self::Claim => "claim",
            Self::CorrectedAway => "corrected_away",
            Self::Retracted => "retracted",
        }
    }
}

/// Where the totals `facts` and `claims` count a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Counted {
    Upheld,
    Accepted,
    Retracted,
    OwnRecord,
    CorrectedAway,
    Claim,
}

impl Counted {
    const fn standing(self) -> Standing {
        match self {
            Self::Upheld | Self::Accepted | Self::OwnRecord => Standing::Fact,
            Self::Retracted => Standing::Retracted,
            Self::CorrectedAway => Standing::CorrectedAway,
            Self::Claim => Standing::Claim,
        }
    }
}

impl Finding {
    /// It can count once for a decision, and once for its record.
    pub(crate) fn counted(&self) -> impl Iterator<Item = Counted> + use<> {
        self.counted_decision().into_iter().chain(self.counted_record())
    }

    fn counted_decision(&self) -> Option<Counted> {
        if self.kind() == FindingType::Form {
            None
        } else if self.closing.as_ref().is_some_and(|closing| closing.ruling() == Ruling::Upheld) {
            Some(Counted::Upheld)
        } else if self.acceptance.is_some() && self.is_claim() {
            Some(Counted::Accepted)
        } else {
            self.was_established.then_some(Counted::Retracted)
        }
    }

    fn counted_record(&self) -> Option<Counted> {
        if self.is_claim() {
            let is_settled = matches!(self.counted_decision(), Some(Counted::Upheld | Counted::Accepted));
            let is_claimed = if is_settled { self.is_claimed_again() } else { self.is_in_the_records() };
            return is_claimed.then_some(Counted::Claim);
        }

        // Only findings about a use count as corrected away.
        let stands = self.is_in_the_records() || self.kind() == FindingType::Form;
        let counted = if stands { Counted::OwnRecord } else { Counted::CorrectedAway };
        // Without a flag, only a supervisor has found it.
        (self.flags != 0).then_some(counted)
    }

    /// Its standing: that of its decision, or else of its record.
    #[must_use]
    pub fn standing(&self) -> Standing {
        self.counted().next().map_or(Standing::CorrectedAway, Counted::standing)
    }

    /// Whether its decision or its record has a standing.
    pub(crate) fn has_standing(&self, standing: Standing) -> bool {
        self.standing() == standing || self.counted().any(|counted| counted.standing() == standing)
    }

    /// A duplicate with the standing of its record alone, if its decision has a standing too.
    pub(crate) fn without_decision(&self) -> Option<Self> {
        self.counted_decision().and(self.counted_record())?;
        let of_itself = Duplicate::of(self);

        Some(Self {
            duplicate: Some(self.duplicate.unwrap_or(of_itself)),
            acceptance: self.acceptance.clone().filter(|_| !self.is_claim()),
            closing: None,
            was_established: false,
            was_upheld: false,
            decided_values: None,
            is_outdated: false,
            ..self.clone()
        })
    }

    /// Whether it is a claim that the concerned bureau's own report confirms.
    pub(crate) fn is_confirmed(&self) -> bool {
        // A withdrawal is a claim in both reports.
        self.is_shown_by_both && self.kind() != FindingType::Withdrawn && self.has_standing(Standing::Claim)
    }

    /// The value of `established_by` in JSON.
    pub(super) fn rests_on(&self) -> Option<&'static str> {
        match self.counted().next()? {
            Counted::Upheld => Some("case"),
            Counted::Retracted if self.was_upheld => Some("case"),
            Counted::Accepted | Counted::Retracted => Some("acceptance"),
            Counted::OwnRecord | Counted::CorrectedAway => Some("own_record"),
            Counted::Claim => None,
        }
    }

    /// The column `standing` of a CSV file.
    #[must_use]
    pub fn standing_in_words(&self, bureaus: &Bureaus) -> String {
        let reply = self.last_reply();
        let confirmed_by = self.other_leaf.filter(|_| self.is_confirmed());
        let confirmed = confirmed_by.map(|leaf| format!("confirmed by leaf {leaf}"));

        let standing = match self.counted().next() {
            _ if self.kind() == FindingType::Form => Some("no misuse"),
            Some(Counted::Upheld) => Some("established by a supervisor"),
            Some(Counted::Accepted) => Some("established"),
            Some(Counted::OwnRecord) => Some("by its own record"),
            Some(Counted::CorrectedAway) | None => Some("corrected away"),
            Some(Counted::Retracted) => Some("retracted"),
            Some(Counted::Claim) if confirmed.is_some() => confirmed.as_deref(),
            Some(Counted::Claim) if self.is_reply_withheld => Some("no reply that you may read"),
            Some(Counted::Claim) => reply.is_none().then_some("unanswered"),
        };

        let mut parts = Vec::new();
        parts.extend(self.claimed_by(bureaus));
        parts.extend(standing.map(str::to_owned));
        parts.extend(reply.map(|reply| reply.in_words()));
        parts.extend(self.case.map(CaseMark::in_words));

        let mut words = parts.join("; ");
        words.extend(self.is_outdated.then_some(" (as stated before a correction)"));
        words.extend(self.is_not_rechecked.then_some(" (corrected; not rechecked)"));
        words
    }

    fn claimed_by(&self, bureaus: &Bureaus) -> Option<String> {
        let claimant = self.claimant.map(|claimant| bureaus.label(claimant));

        match (claimant, &self.claimed_as) {
            (Some(claimant), None) => Some(format!("claimed by {claimant}")),
            (Some(claimant), Some(name)) => Some(format!("claimed by {claimant}, on the records of {name}")),
            (None, Some(name)) => Some(format!("claimed in the name {name}")),
            (None, None) => None,
        }
    }
}
