//! One authorisation and one licence, each followed from its start to a use after its revocation.

use muniment_core::v1::record::Body;
use muniment_core::v1::{
    AccessExecuted, Actor, AuthorisationGranted, AuthorisationRevoked, CataloguePublished, Leaf,
    LicenceIssued, LicenceRevoked, LicenceUse, LicenceUsed, Outcome, Period, ShareClass, Side,
};

use super::{DAY_MS, DAYS, Sample};
use crate::generator::Submission;

pub(super) const PROVIDER: &str = "org:medical-insurance";
pub(super) const CONSUMER: &str = "org:social-assistance";
const DATA_SET: &str = "dataset:insurance-status";
const PURPOSE: &str = "assistance-review";
pub(super) const ISSUER: &str = "org:market-regulation";
const LICENCE: &str = "licence:food-business/0417";
/// The person whom the accesses concern, and who holds the licence.
pub(super) const PERSON: u64 = 417;
/// The days before today on which the authorisation and the licence were used.
pub(super) const USED: [u64; 5] = [24, 18, 11, 6, 2];

impl Sample {
    /// The data set, the licence, and last the grant.
    pub(super) fn story_decisions(&self) -> Vec<Submission> {
        let from_ms = self.traffic.options.until.0.saturating_sub(DAYS * DAY_MS);
        let valid = Some(Period { from_ms, to_ms: from_ms + 365 * DAY_MS });

        let entry = CataloguePublished {
            data_set: DATA_SET.to_owned(),
            provider: PROVIDER.to_owned(),
            title: "Medical insurance status".to_owned(),
            share_class: ShareClass::Conditional.into(),
            personal_data: true,
            version: 1,
            ..CataloguePublished::default()
        };

        let licence = LicenceIssued {
            licence: LICENCE.to_owned(),
            r#type: "food-business".to_owned(),
            issuer: ISSUER.to_owned(),
            holder_tag: Vec::new(),
            valid,
            digest: vec![6; 32],
            consent_required: false,
        };

        let grant = AuthorisationGranted {
            grantor: PROVIDER.to_owned(),
            grantee: CONSUMER.to_owned(),
            data_sets: vec![DATA_SET.to_owned()],
            purposes: vec![PURPOSE.to_owned()],
            legal_basis: "Anhui data-sharing catalogue".to_owned(),
            valid,
            ..AuthorisationGranted::default()
        };

        [Body::CataloguePublished(entry), Body::LicenceIssued(licence), Body::AuthorisationGranted(grant)]
            .map(|body| self.days_ago(DAYS, self.traffic.submission(0, body)))
            .into()
    }

    /// Both sides of one access, and a use of the licence. On one day the sides disagree.
    pub(super) fn story_uses(&self, authorisation: Option<Leaf>, day: u64) -> [Submission; 3] {
        let access = |side: Side, rows| {
            Body::AccessExecuted(AccessExecuted {
                side: side.into(),
                exchange: format!("review-{:02}", DAYS - day),
                authorisation,
                provider: PROVIDER.to_owned(),
                consumer: CONSUMER.to_owned(),
                data_set: DATA_SET.to_owned(),
                purpose: PURPOSE.to_owned(),
                outcome: Outcome::Succeeded.into(),
                rows,
                subjects: 1,
                ..AccessExecuted::default()
            })
        };

        let used = Body::LicenceUsed(LicenceUsed {
            licence: LICENCE.to_owned(),
            issuer: ISSUER.to_owned(),
            relying: CONSUMER.to_owned(),
            mode: LicenceUse::Fetched.into(),
            ..LicenceUsed::default()
        });

        let (sent, received) = (40 + day, if day == USED[3] { 12 } else { 40 + day });
        let reports = [
            (0, PROVIDER, access(Side::Provider, sent)),
            (self.second_city(), CONSUMER, access(Side::Consumer, received)),
            (self.second_city(), CONSUMER, used),
        ];

        reports.map(|(city, system, body)| {
            let mut submission = self.traffic.submission(city, body);
            submission.record.actor = Some(Actor { system: system.to_owned(), ..Actor::default() });
            submission
        })
    }

    pub(super) fn story_revocations(&self, authorisation: Option<Leaf>) -> Vec<Submission> {
        let effective_ms = self.traffic.options.until.0;
        let reason = "The review has ended".to_owned();
        let grant = Body::AuthorisationRevoked(AuthorisationRevoked { authorisation, effective_ms, reason });
        let [licence, issuer, reason] = [LICENCE, ISSUER, "The business has closed"].map(str::to_owned);
        let licence = Body::LicenceRevoked(LicenceRevoked { licence, issuer, effective_ms, reason });
        [grant, licence].map(|body| self.traffic.submission(0, body)).into()
    }
}
