//! The consumer's replies to its findings, and the last bureau's cases against it.

use muniment_core::follow_up::{Answer, CaseGround, FindingType, ReplyNote};
use muniment_core::v1::record::Body;
use muniment_core::v1::{self, Actor, CaseClosed, Leaf, Time};
use muniment_core::{LeafIndex, UnixMillis};

use super::{DAY_MS, Sample};
use crate::generator::Submission;

impl Sample {
    /// A case to be upheld, one to be answered, an open one, and one that is overdue at once. `disputed`
    /// are the leaves of [`Self::disputed_uses`], and `misuse` is a use after a revocation.
    pub(super) fn opened_cases(
        &self,
        disputed: &[LeafIndex],
        misuse: LeafIndex,
        now: UnixMillis,
    ) -> Vec<Submission> {
        let bureau = self.traffic.bureaus[self.second_city()];
        let cases = [
            (
                disputed[0],
                FindingType::OutsideGrant,
                10 * DAY_MS,
                "Insurance claims were read without a grant",
            ),
            (disputed[4], FindingType::Attempt, 10 * DAY_MS, "Insurance claims were requested for marketing"),
            (
                disputed[1],
                FindingType::OutsideGrant,
                10 * DAY_MS,
                "The provider reports a use that the consumer denies",
            ),
            (misuse, FindingType::OutsideGrant, 0, "Data was used after the grant had been revoked"),
        ];

        let open = |(leaf, kind, within_ms, text): (LeafIndex, _, u64, &str)| {
            let ground =
                CaseGround { bureau, kind, answer_by: UnixMillis(now.0 + within_ms), text: text.to_owned() };
            self.by_staff(self.supervising_city(), ground.about(vec![leaf.0]), now)
        };
        cases.map(open).into()
    }

    /// A denial, an acceptance, and the explanations of two cases.
    pub(super) fn replies(
        &self,
        disputed: &[LeafIndex],
        cases: &[LeafIndex],
        now: UnixMillis,
    ) -> Vec<Submission> {
        let replies = [
            (disputed[1], Answer::Deny, FindingType::OutsideGrant, "Our gateway has no such request"),
            (disputed[2], Answer::Accept, FindingType::OutsideGrant, "An old client did not cite the grant"),
            (
                cases[0],
                Answer::Explain,
                FindingType::OutsideGrant,
                "A contractor ran a test against the live service",
            ),
            (
                cases[1],
                Answer::Explain,
                FindingType::Attempt,
                "A clerk chose the wrong purpose, and was refused",
            ),
        ];

        let reply = |(target, answer, kind, text): (_, _, _, &str)| {
            let note = ReplyNote { answer, is_for_all: false, kind, text: text.to_owned() };
            self.by_staff(self.second_city(), note.about(target), now)
        };
        replies.map(reply).into()
    }

    pub(super) fn closing(&self, case: LeafIndex, now: UnixMillis) -> Submission {
        let finding = "A test is no purpose that the grant covers".to_owned();
        let closed =
            CaseClosed { case: Some(Leaf { index: case.0 }), result: v1::Result::Upheld.into(), finding };
        self.by_staff(self.supervising_city(), Body::CaseClosed(closed), now)
    }

    fn supervising_city(&self) -> usize {
        self.cities[self.cities.len() - 1]
    }

    fn by_staff(&self, city: usize, body: Body, now: UnixMillis) -> Submission {
        let mut submission = self.traffic.submission(city, body);
        submission.record.actor = Some(Actor { system: "system:muniment".to_owned(), ..Actor::default() });
        submission.record.occurred_at = Some(Time::at(now));
        submission
    }
}
