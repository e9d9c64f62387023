//! A month of traffic for a new ledger, with one authorisation and one licence followed to their revocation.

use muniment_core::v1::record::Body;
use muniment_core::v1::{
    AccessExecuted, Actor, AuthorisationGranted, AuthorisationRevoked, CataloguePublished, Leaf,
    LicenceIssued, LicenceRevoked, LicenceUse, LicenceUsed, Outcome, Period, ShareClass, Side, Time,
};
use muniment_core::{LeafIndex, LedgerId, UnixMillis};

use super::{Options, Submission, Traffic};

const DAY_MS: u64 = 86_400_000;
const DAYS: u64 = 30;
/// The province's data sets and grants are dated this many days back, before its traffic.
const SET_UP_DAYS: u64 = 60;
/// Cases of rules version 2: one round of them, since all have today's date.
const CASES: usize = 12;

const PROVIDER: &str = "org:medical-insurance";
const CONSUMER: &str = "org:social-assistance";
const DATA_SET: &str = "dataset:insurance-status";
const PURPOSE: &str = "assistance-review";
const ISSUER: &str = "org:market-regulation";
const LICENCE: &str = "licence:food-business/0417";
/// The days before today on which the authorisation and the licence were used.
const USED: [u64; 5] = [24, 18, 11, 6, 2];

/// Fills a ledger. `submit` appends records, each bureau's in order, and returns their leaves.
///
/// # Errors
/// The first error of `submit`.
pub async fn sample<E>(
    ledger_id: LedgerId,
    bureaus: u32,
    now: impl Fn() -> UnixMillis,
    mut submit: impl AsyncFnMut(Vec<Submission>) -> Result<Vec<LeafIndex>, E>,
) -> Result<(), E> {
    let options = Options { exchanges: 2_400, violations: 9, ..Options::small(1, ledger_id, bureaus, now()) };
    let traffic = Traffic::over(DAYS * 24, options);
    let early = |submission| traffic.days_ago(SET_UP_DAYS, submission);
    submit(traffic.catalogue().map(early).collect()).await?;
    let applications = submit(traffic.applications().map(early).collect()).await?;
    let grants = submit(traffic.grants(&applications).map(early).collect()).await?;
    let decisions = submit(traffic.case_decisions().map(early).collect()).await?;
    let granted = submit(traffic.story_decisions()).await?.last().map(|leaf| Leaf { index: leaf.0 });
    submit(traffic.accesses(&grants).collect()).await?;
    submit(traffic.cases(&decisions).take(CASES).map(|case| case.submission).collect()).await?;
    let uses = USED.into_iter().flat_map(|day| traffic.story_uses(granted, day).map(|it| (day, it)));
    submit(uses.map(|(day, it)| traffic.days_ago(day, it)).collect()).await?;
    submit(traffic.story_revocations(granted)).await?;
    // A revocation takes effect no earlier than the ledger accepts it.
    let later = Some(Time::at(now()));
    let mut misuses = traffic.story_uses(granted, 0);
    for misuse in &mut misuses {
        misuse.record.occurred_at = later;
    }
    submit(misuses.into()).await.map(drop)
}

impl Traffic {
    fn days_ago(&self, days: u64, mut submission: Submission) -> Submission {
        let time = UnixMillis(self.options.until.0.saturating_sub(days * DAY_MS));
        (submission.record.occurred_at, submission.record.historic) = (Some(Time::at(time)), true);
        submission
    }

    /// The data set, the licence, and last the grant.
    fn story_decisions(&self) -> Vec<Submission> {
        let from_ms = self.options.until.0.saturating_sub(DAYS * DAY_MS);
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
            holder_tag: vec![5; 32],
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
            .map(|body| self.days_ago(DAYS, self.submission(0, body)))
            .into()
    }

    /// Both sides of one access, and a use of the licence. On one day the sides disagree.
    fn story_uses(&self, authorisation: Option<Leaf>, day: u64) -> [Submission; 3] {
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
            (1, CONSUMER, access(Side::Consumer, received)),
            (1, CONSUMER, used),
        ];
        reports.map(|(city, system, body)| {
            let mut submission = self.submission(city, body);
            submission.record.actor = Some(Actor { system: system.to_owned(), ..Actor::default() });
            submission
        })
    }

    fn story_revocations(&self, authorisation: Option<Leaf>) -> Vec<Submission> {
        let effective_ms = self.options.until.0;
        let reason = "The review has ended".to_owned();
        let grant = Body::AuthorisationRevoked(AuthorisationRevoked { authorisation, effective_ms, reason });
        let [licence, issuer, reason] = [LICENCE, ISSUER, "The business has closed"].map(str::to_owned);
        let licence = Body::LicenceRevoked(LicenceRevoked { licence, issuer, effective_ms, reason });
        [grant, licence].map(|body| self.submission(0, body)).into()
    }
}
