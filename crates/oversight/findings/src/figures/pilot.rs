//! The counts of the pilot as a whole. They are complete only for a bureau that reads all records.

use muniment_core::UnixMillis;
use serde::Serialize;

use crate::exchanges::{Exchange, Status, is_due};
use crate::finding::{Finding, FindingType, State};
use crate::sum::{Sign, Sum as _};
use crate::summed;

#[derive(Clone, Copy)]
enum Figure {
    Exchanges,
    BothReported,
    ServedEstablished,
    ServedUndecided,
    RefusedEstablished,
    RefusedUndecided,
    NotDue,
    Findings,
    Answered,
}

/// The name and the meaning of each [`Figure`], in its order.
const FIGURES: [(&str, &str); 9] = [
    ("exchanges", "exchanges between bureaus that both sides should have reported"),
    ("both_reported", "of those, reported by two bureaus"),
    ("served_established", "findings about served uses that the bureau accepted or a supervisor upheld"),
    ("served_claimed", "findings about served uses that are open or answered"),
    (
        "refused_established",
        "findings about refused requests that the bureau accepted or a supervisor upheld",
    ),
    ("refused_claimed", "findings about refused requests that are open or answered"),
    ("not_due", "single reports whose other half is not due yet"),
    ("findings", "findings that a bureau is expected to answer"),
    ("findings_answered", "of those, answered or decided"),
];

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Pilot {
    counts: [usize; FIGURES.len()],
    /// All exchanges and uses. A day that has any is listed, even if no figure counts them.
    uses: usize,
}

summed!(Pilot { counts, uses });

impl Pilot {
    fn count(&mut self, figure: Figure, applies: bool) {
        self.counts[figure as usize] += usize::from(applies);
    }

    /// Counts a finding as the totals by state do, so that both have the same number of misuses.
    pub(super) fn add_finding(&mut self, finding: &Finding) {
        self.count(Figure::Findings, finding.needs_reply());
        self.count(Figure::Answered, finding.needs_reply() && !finding.awaits_reply());

        let (established, undecided) = match finding.kind() {
            FindingType::OutsideGrant | FindingType::OverQuota | FindingType::Withdrawn => {
                (Figure::ServedEstablished, Figure::ServedUndecided)
            }
            FindingType::Attempt => (Figure::RefusedEstablished, Figure::RefusedUndecided),
            FindingType::Missing | FindingType::Differs | FindingType::Form => return,
        };
        self.count(established, finding.state() == State::Established);
        self.count(undecided, matches!(finding.state(), State::Open | State::Answered));
    }

    pub(super) fn add_exchange(&mut self, exchange: &Exchange, now: UnixMillis) {
        self.add_use();
        if exchange.only_bureau().is_some() || exchange.is_lone_failure() {
            return;
        }

        let status = exchange.status();
        let lacks_half = status == Status::OneSided || exchange.is_claim;
        let has_both = matches!(status, Status::Matched | Status::Mismatched) && exchange.is_independent();
        let is_early = status == Status::OneSided && !is_due(exchange.first(), now);

        self.count(Figure::Exchanges, lacks_half || has_both);
        self.count(Figure::BothReported, has_both);
        self.count(Figure::NotDue, status == Status::Pending || is_early);
    }

    /// Counts one exchange or one use of a licence.
    pub(super) const fn add_use(&mut self) {
        self.uses += 1;
    }

    pub(super) fn plus(mut self, other: &Self) -> Self {
        self.merge(*other, Sign::Plus);
        self
    }

    pub(super) const fn not_due(self) -> usize {
        self.counts[Figure::NotDue as usize]
    }

    /// Each figure's name, count and meaning.
    pub(crate) fn figures(self) -> impl Iterator<Item = (&'static str, usize, &'static str)> {
        FIGURES.into_iter().zip(self.counts).map(|((name, meaning), count)| (name, count, meaning))
    }

    pub(crate) fn json(self) -> PilotJson {
        let count = |figure: Figure| self.counts[figure as usize];
        PilotJson {
            exchanges: count(Figure::Exchanges),
            both_reported: count(Figure::BothReported),
            served_established: count(Figure::ServedEstablished),
            served_claimed: count(Figure::ServedUndecided),
            refused_established: count(Figure::RefusedEstablished),
            refused_claimed: count(Figure::RefusedUndecided),
            not_due: count(Figure::NotDue),
            findings: count(Figure::Findings),
            findings_answered: count(Figure::Answered),
        }
    }
}

/// The figures of all bureaus together.
#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub(crate) struct PilotJson {
    exchanges: usize,
    both_reported: usize,
    served_established: usize,
    served_claimed: usize,
    refused_established: usize,
    refused_claimed: usize,
    not_due: usize,
    findings: usize,
    findings_answered: usize,
}
