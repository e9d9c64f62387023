//! A finding in words. Until a person has decided, they only say what the records show.

use muniment_core::follow_up::FindingType;
use muniment_core::{Flag, Verdict};
use muniment_reader::Bureaus;
use muniment_reader::words::delay;

use super::{Finding, LatePaperwork, Reason, ShownBy, State};
use crate::follow_up::CaseMark;

impl Finding {
    /// The finding in one line, such as `outside-grant concerning bozhou, in hefei's record: open; no grant covers
    /// this use`.
    #[must_use]
    pub fn in_words(&self, bureaus: &Bureaus) -> String {
        let kind = self.kind().label();
        let whom = match self.bureau {
            Some(bureau) => bureaus.label(bureau),
            None => format!("{}, for which no bureau answers", self.name),
        };

        let source = self.source_in_words(bureaus);
        format!("{kind} concerning {whom}, in {source}: {}; {}", self.state().name(), self.details(bureaus))
    }

    /// Whether a record that the caller may not read could give it another state. Every output must say so.
    #[must_use]
    pub const fn is_uncertain(&self) -> bool {
        self.is_reply_withheld || self.is_state_uncertain
    }

    /// Whose records show it.
    #[must_use]
    pub(crate) fn source_in_words(&self, bureaus: &Bureaus) -> String {
        match self.shown_by() {
            ShownBy::Both => "both sides' records".to_owned(),
            ShownBy::Own => "its own record".to_owned(),
            ShownBy::Other => format!("{}'s record", bureaus.label(self.submitter)),
        }
    }

    /// What the software has noticed.
    #[must_use]
    pub(crate) fn observation(&self) -> &'static str {
        let flags = Verdict(self.flags);

        match self.kind() {
            FindingType::Missing => "no report within a day of this time",
            FindingType::Differs => "the two reports differ",
            FindingType::Form => "a flag about how it was recorded",
            _ if flags == Verdict::NONE => "a supervisor questioned this use",
            FindingType::OutsideGrant if flags.has(Flag::A01) => "this use cites no grant",
            FindingType::OutsideGrant if flags.has(Flag::A02) => "what this use cites is no grant",
            FindingType::OutsideGrant => "no grant covers this use",
            FindingType::Attempt => "this refused request cites no grant that covers it",
            FindingType::OverQuota => "the reported rows exceed the quota",
            FindingType::Withdrawn if flags.has(Flag::L01) => "the licence was not recorded as valid",
            FindingType::Withdrawn if flags.has(Flag::L02) => "this use states no consent",
            FindingType::Withdrawn => "the catalogue did not offer the data set",
        }
    }

    /// Why it has its state, and what has happened to it.
    #[must_use]
    pub fn details(&self, bureaus: &Bureaus) -> String {
        let mut parts = Vec::new();

        if matches!(self.state(), State::Open | State::Answered) {
            parts.push(self.observation().to_owned());
        }
        if self.is_moved {
            parts.push("corrected, and counted on another day".to_owned());
        } else if self.reason() == Some(Reason::Corrected) {
            parts.push("corrected".to_owned());
        }

        if self.is_covered_by_withheld {
            parts.push("covered afterwards by the issuer, on one member's word".to_owned());
        }
        parts.extend(self.late_paperwork.map(|paperwork| paperwork.in_words(bureaus)));
        parts.extend(self.last_reply().map(|reply| reply.in_words()));
        parts.extend(self.case.map(CaseMark::in_words));
        if self.is_closing_withheld {
            parts.push("a supervisor has closed a withheld case, on one member's word".to_owned());
        }

        parts.extend(self.changed_by().map(|leaf| format!("changed since the decision, by leaf {leaf}")));
        parts.extend(self.duplicate.map(|duplicate| format!("counted with leaf {}", duplicate.of)));

        if self.is_not_rechecked {
            parts.push("a correction was not rechecked".to_owned());
        }
        if self.is_expired {
            parts.push("the report has expired, so only the decision is known".to_owned());
        } else if self.is_uncertain() {
            parts.push("as far as you may read".to_owned());
        }
        parts.join("; ")
    }
}

impl LatePaperwork {
    fn in_words(self, bureaus: &Bureaus) -> String {
        if self.delay_ms == 0 {
            return format!("covered afterwards by leaf {}", self.leaf);
        }

        let bureau = bureaus.label(self.bureau);
        format!(
            "covered afterwards by leaf {}, which {bureau} recorded {} late",
            self.leaf,
            delay(self.delay_ms)
        )
    }
}
