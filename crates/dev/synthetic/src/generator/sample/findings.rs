//! A few records that tell facts from claims, and two grants for the access review.

use muniment_core::LeafIndex;
use muniment_core::v1::record::Body;
use muniment_core::v1::{
    AccessExecuted, Actor, AuthorisationAmended, AuthorisationGranted, CataloguePublished, Corrected, Leaf,
    Outcome, Period, ShareClass, Side,
};

use super::stories::{CONSUMER, PROVIDER};
use super::{DAY_MS, DAYS, Omission, Sample};
use crate::generator::Submission;

const DATA_SET: &str = "dataset:insurance-claims";
const PURPOSE: &str = "assistance-review";
/// The person whom the accesses concern.
pub(super) const PERSON: u64 = 418;
/// The days before today on which only the provider reported a use without a grant.
const CLAIMED: [u64; 3] = [26, 21, 9];

impl Sample {
    /// A data set, a grant that is unused and ends in ten days, and last a grant that is used.
    pub(super) fn review_decisions(&self) -> Vec<Submission> {
        let entry = CataloguePublished {
            data_set: DATA_SET.to_owned(),
            provider: PROVIDER.to_owned(),
            title: "Medical insurance claims".to_owned(),
            share_class: ShareClass::Conditional.into(),
            personal_data: true,
            version: 1,
            ..CataloguePublished::default()
        };

        let grants =
            [self.terms("pilot-study", 10, 0), self.terms(PURPOSE, 300, 100)].map(Body::AuthorisationGranted);
        let bodies = std::iter::once(Body::CataloguePublished(entry)).chain(grants);
        bodies.map(|body| self.days_ago(DAYS, self.traffic.submission(0, body))).collect()
    }

    fn terms(&self, purpose: &str, days_left: u64, quota_rows: u64) -> AuthorisationGranted {
        let today = self.traffic.options.until.0;
        AuthorisationGranted {
            grantor: PROVIDER.to_owned(),
            grantee: CONSUMER.to_owned(),
            data_sets: vec![DATA_SET.to_owned()],
            purposes: vec![purpose.to_owned()],
            legal_basis: "Anhui data-sharing catalogue".to_owned(),
            valid: Some(Period {
                from_ms: today.saturating_sub(DAYS * DAY_MS),
                to_ms: today + days_left * DAY_MS,
            }),
            quota_rows,
            ..AuthorisationGranted::default()
        }
    }

    /// The claims, an attempt, a third party's report, and last a report whose purpose is a typing error.
    pub(super) fn disputed_uses(&self, grant: Option<Leaf>) -> Vec<Submission> {
        let (consumer, third) = (self.second_city(), self.cities.get(2).copied());
        let report = |city, side: Side, day, (purpose, authorisation, outcome): (&str, _, Outcome)| {
            let access = AccessExecuted {
                side: side.into(),
                exchange: exchange(day),
                authorisation,
                provider: PROVIDER.to_owned(),
                consumer: CONSUMER.to_owned(),
                data_set: DATA_SET.to_owned(),
                purpose: purpose.to_owned(),
                outcome: outcome.into(),
                rows: if outcome == Outcome::Succeeded { 20 } else { 0 },
                subjects: 1,
                ..AccessExecuted::default()
            };
            self.reported(city, day, Body::AccessExecuted(access))
        };

        let (uncited, refused) =
            ((PURPOSE, None, Outcome::Succeeded), ("marketing", grant, Outcome::Refused));

        let mut all: Vec<_> = CLAIMED.map(|day| report(0, Side::Provider, day, uncited)).into();
        all.extend([report(0, Side::Provider, 7, refused), report(consumer, Side::Consumer, 7, refused)]);
        all.extend(third.map(|city| report(city, Side::Consumer, 5, uncited)));
        all.push(report(0, Side::Provider, 4, (PURPOSE, grant, Outcome::Succeeded)));
        all.push(report(consumer, Side::Consumer, 4, ("assistance-reveiw", grant, Outcome::Succeeded)));
        all
    }

    /// The correction of that typing error, and a larger quota from today.
    pub(super) fn amends(&self, grant: Option<Leaf>, mistyped: Option<&LeafIndex>) -> Vec<Submission> {
        let [field, value, reason] = ["purpose", PURPOSE, "A typing error"].map(str::to_owned);
        let corrected =
            Corrected { target: mistyped.map(|leaf| Leaf { index: leaf.0 }), field, value, reason };

        let amended = AuthorisationAmended {
            authorisation: grant,
            effective_ms: self.traffic.options.until.0,
            terms: Some(self.terms(PURPOSE, 300, 500)),
            reason: "More households are reviewed".to_owned(),
        };

        vec![
            self.reported(self.second_city(), 3, Body::Corrected(corrected)),
            self.traffic.submission(0, Body::AuthorisationAmended(amended)),
        ]
    }

    /// The consumer's reports that the claims lack.
    pub(super) fn claimed_omissions(&self) -> [Omission; 3] {
        let bureau = self.traffic.bureaus[self.second_city()];
        CLAIMED.map(|day| Omission { exchange: exchange(day), side: Side::Consumer, bureau })
    }

    fn reported(&self, city: usize, day: u64, body: Body) -> Submission {
        let mut submission = self.days_ago(day, self.traffic.submission(city, body));
        submission.record.actor =
            Some(Actor { system: "system:insurance-gateway".to_owned(), ..Actor::default() });
        submission
    }
}

fn exchange(day: u64) -> String {
    format!("claims-{:02}", DAYS - day)
}
