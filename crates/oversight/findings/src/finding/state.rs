//! The state of a finding. The software notices; only a person's recorded decision establishes a misuse.

use muniment_core::follow_up::{Answer, FindingType};
use serde::{Deserialize, Serialize};

use super::{Decided, Finding, LatePaperwork, Ruling};
use crate::follow_up::Replied;

/// How far a finding has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub enum State {
    /// The software has noticed it, and nobody has answered.
    Open,
    /// The bureau has explained or denied it, or a case was partly upheld.
    Answered,
    /// The bureau has accepted it, or a supervisor has upheld it.
    Established,
    /// The records now show nothing wrong, or a supervisor has dismissed it.
    Cleared,
}

impl State {
    /// All states.
    pub const ALL: [Self; 4] = [Self::Open, Self::Answered, Self::Established, Self::Cleared];

    /// Its name in JSON and tables.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Open => "open",
            Self::Answered => "answered",
            Self::Established => "established",
            Self::Cleared => "cleared",
        }
    }
}

/// Why a finding is not open.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, prost::Enumeration, Serialize, Deserialize,
)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
#[repr(i32)]
pub enum Reason {
    /// A supervisor upheld a case about it.
    Upheld = 0,
    /// A supervisor dismissed such a case.
    Dismissed = 1,
    /// The bureau accepted it.
    Accepted = 2,
    /// The reports no longer show it.
    Corrected = 3,
    /// A later record of the grantor or issuer covers the use.
    CoveredAfterwards = 4,
    /// A supervisor partly upheld a case about it.
    PartlyUpheld = 5,
    /// The bureau explained it.
    Explained = 6,
    /// The bureau denied it.
    Denied = 7,
}

impl Reason {
    /// The state that it gives a finding.
    #[must_use]
    pub const fn state(self) -> State {
        match self {
            Self::Upheld | Self::Accepted => State::Established,
            Self::Dismissed | Self::Corrected | Self::CoveredAfterwards => State::Cleared,
            Self::PartlyUpheld | Self::Explained | Self::Denied => State::Answered,
        }
    }

    /// Its name in JSON.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Upheld => "upheld",
            Self::Dismissed => "dismissed",
            Self::Accepted => "accepted",
            Self::Corrected => "corrected",
            Self::CoveredAfterwards => "covered_afterwards",
            Self::PartlyUpheld => "partly_upheld",
            Self::Explained => "explained",
            Self::Denied => "denied",
        }
    }
}

impl Finding {
    /// Its state.
    #[must_use]
    pub fn state(&self) -> State {
        self.reason().map_or(State::Open, Reason::state)
    }

    /// Why it is not open. This is the table in `docs/reference/findings.md`: the first row that applies counts.
    #[must_use]
    pub fn reason(&self) -> Option<Reason> {
        if let Some(duplicate) = self.duplicate {
            return duplicate.reason.map(|_| duplicate.reason());
        }

        let closing = self.closing.as_ref().map(Decided::ruling);
        let answer = self.reply.as_ref().map(Replied::answer);

        match closing {
            Some(Ruling::Upheld) => Some(Reason::Upheld),
            Some(Ruling::Dismissed) => Some(Reason::Dismissed),
            _ if self.acceptance.is_some() => Some(Reason::Accepted),
            _ if self.is_corrected => Some(Reason::Corrected),
            _ if self.is_covered_afterwards() => Some(Reason::CoveredAfterwards),
            Some(Ruling::PartlyUpheld) => Some(Reason::PartlyUpheld),
            _ if answer == Some(Answer::Explain) => Some(Reason::Explained),
            _ if answer == Some(Answer::Deny) => Some(Reason::Denied),
            _ => None,
        }
    }

    /// Whether a closing gives it its state, whatever the bureau replies.
    pub(crate) fn is_settled_by_closing(&self) -> bool {
        matches!(self.reason(), Some(Reason::Upheld | Reason::Dismissed))
    }

    /// Whether the concerned bureau can reply to it. After a closing, only another bureau's new claim asks for that.
    pub(crate) fn takes_reply(&self) -> bool {
        !self.is_settled_by_closing() || self.awaits_reply()
    }

    /// Whether the records still show it as they stand today, whatever people have said.
    pub(crate) const fn is_in_the_records(&self) -> bool {
        !self.is_corrected && !self.is_covered_afterwards()
    }

    const fn is_covered_afterwards(&self) -> bool {
        self.late_paperwork.is_some() || self.is_covered_by_withheld
    }

    /// The record that covered it afterwards, if its submitter was late with it.
    #[must_use]
    pub fn delayed_paperwork(&self) -> Option<LatePaperwork> {
        self.late_paperwork.filter(|paperwork| paperwork.delay_ms > 0)
    }

    /// The decision that gives it its state.
    #[must_use]
    pub fn decision(&self) -> Option<&Decided> {
        match self.reason()? {
            _ if self.duplicate.is_some() => None,
            Reason::Upheld | Reason::Dismissed | Reason::PartlyUpheld => self.closing.as_ref(),
            Reason::Accepted => self.acceptance.as_ref(),
            Reason::Corrected | Reason::CoveredAfterwards | Reason::Explained | Reason::Denied => None,
        }
    }

    /// Whether its records have changed since that decision.
    #[must_use]
    pub fn is_changed(&self) -> bool {
        self.decision().is_some_and(|decision| decision.changed_by.is_some())
    }

    /// The latest record that has changed it, or the finding that it duplicates, since the decision.
    pub(crate) fn changed_by(&self) -> Option<u64> {
        match self.duplicate {
            Some(duplicate) => duplicate.changed_by,
            None => self.decision()?.changed_by,
        }
    }

    /// The decider in whose inbox it is because of such a change.
    #[must_use]
    pub fn returns_to(&self) -> Option<u32> {
        let decision = self.decision()?;
        let since = decision.changed_by?.max(decision.leaf);

        // A bureau can dispute the change, and leave its acceptance standing.
        let has_replied = self.reply.as_ref().is_some_and(|reply| reply.leaf > since);
        let is_disputed = decision.ruling() == Ruling::Accepted && has_replied;
        let is_for_sibling = self.is_of_sibling && Some(decision.decider) == self.bureau;
        (!is_disputed && !is_for_sibling).then_some(decision.decider)
    }

    /// Whether another bureau now claims it with other values than those that were established.
    fn is_claimed_again(&self) -> bool {
        self.is_outdated && self.is_claim() && !self.is_in_own_record() && self.is_in_the_records()
    }

    /// Whether a bureau is expected to answer it, or has.
    pub(crate) fn needs_reply(&self) -> bool {
        let can_be_answered = self.bureau.is_some() && self.duplicate.is_none();
        let matters = self.is_in_the_records() || self.state() == State::Established;
        can_be_answered && matters && self.kind() != FindingType::Form
    }

    /// Whether the concerned bureau has yet to answer it.
    #[must_use]
    pub fn awaits_reply(&self) -> bool {
        let is_unanswered = match self.state() {
            State::Open => true,
            State::Established => self.is_claimed_again() && self.reply.is_none(),
            State::Answered | State::Cleared => false,
        };
        is_unanswered && self.needs_reply()
    }

    /// The bureau's acceptance if that stands, or else its last explanation or denial.
    #[must_use]
    pub fn last_reply(&self) -> Option<Replied> {
        let accepted = self.acceptance.as_ref().map(|acceptance| Replied {
            leaf: acceptance.leaf,
            answer: Answer::Accept.into(),
            text: acceptance.text.clone(),
        });
        accepted.or_else(|| self.reply.clone())
    }
}
