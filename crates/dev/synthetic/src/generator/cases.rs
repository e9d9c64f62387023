//! Scripted cases for the flags of rules version 2, each beside a valid record.

use muniment_core::v1::record::Body;
use muniment_core::v1::{
    AccessExecuted, Actor, AuthorisationGranted, CataloguePublished, Leaf, LicenceIssued, LicenceUse,
    LicenceUsed, Period, Record, ShareClass, Side, Stream, Time, Visibility,
};
use muniment_core::{Flag, LeafIndex, UnixMillis, Verdict};

use super::{Submission, Traffic};

pub(super) const PROVIDER: &str = "org:civil-affairs";
pub(super) const CONSUMER: &str = "org:housing-fund";
pub(super) const THIRD_PARTY: &str = "org:lender";
/// A licence raises flags only if its issuer has an owner. This is the first bureau's own name.
const ISSUER: &str = "bureau:hefei";
const SHARED: &str = "dataset:marriages";
const NOT_SHARED: &str = "dataset:adoptions";
const VALID: &str = "licence:valid";
const EXPIRED: &str = "licence:expired";
const CONSENTING: &str = "licence:with-consent";
const QUOTA_ROWS: u64 = 10;
const MINUTE_MS: u64 = 60_000;

/// A scripted fact, with the flags that the ledger must raise for it.
#[derive(Clone, Debug, PartialEq)]
pub struct Case {
    /// The record. No other record has the same stream and sequence number.
    pub submission: Submission,
    /// Its flags, if any.
    pub verdict: Verdict,
}

impl Traffic {
    /// Step 5: the data sets, licences and grants of [`Traffic::cases`], to be submitted in order.
    pub fn case_decisions(&self) -> impl Iterator<Item = Submission> {
        let entries = [
            (SHARED, "Marriage register", ShareClass::Conditional),
            (NOT_SHARED, "Adoption register", ShareClass::NotShared),
        ]
        .map(|(code, title, class)| {
            let [data_set, provider, title] = [code, PROVIDER, title].map(str::to_owned);
            let entry = CataloguePublished { data_set, provider, title, version: 1, ..Default::default() };
            Body::CataloguePublished(CataloguePublished { share_class: class.into(), ..entry })
        });

        let licences = [VALID, EXPIRED, CONSENTING].map(|licence| {
            Body::LicenceIssued(LicenceIssued {
                licence: licence.to_owned(),
                r#type: "certificate".to_owned(),
                issuer: ISSUER.to_owned(),
                holder_tag: vec![1; 32],
                valid: Some(Period {
                    from_ms: 0,
                    to_ms: if licence == EXPIRED { self.options.until.0 } else { 0 },
                }),
                digest: vec![2; 32],
                consent_required: licence == CONSENTING,
            })
        });

        let grants = (0..self.options.violations).map(|_| {
            Body::AuthorisationGranted(AuthorisationGranted {
                grantor: PROVIDER.to_owned(),
                grantee: CONSUMER.to_owned(),
                data_sets: vec![NOT_SHARED.to_owned(), SHARED.to_owned()],
                valid: Some(Period::default()),
                quota_rows: QUOTA_ROWS,
                ..AuthorisationGranted::default()
            })
        });

        entries.into_iter().chain(licences).chain(grants).map(|body| self.submission(0, body))
    }

    /// Step 6: facts that break each rule of version 2, as often as the options ask. `decisions` are the
    /// leaves of step 5, in order.
    pub fn cases(&self, decisions: &[LeafIndex]) -> impl Iterator<Item = Case> {
        (0..self.options.violations).flat_map(move |round| {
            let grant = decisions.iter().rev().nth(round as usize).map(|leaf| Leaf { index: leaf.0 });
            let id = format!("cases/{round}/{:016x}", self.options.seed);
            (0..).zip(self.round(grant)).map(move |(sequence, (mut submission, flag))| {
                submission.record.stream = Some(Stream { id: id.clone(), sequence });
                if let Some(Body::AccessExecuted(access)) = &mut submission.record.body {
                    access.exchange = format!("case-{round}-{sequence}");
                }
                Case { submission, verdict: flag.map_or(Verdict::NONE, |flag| Verdict::NONE.with(flag)) }
            })
        })
    }

    fn round(&self, authorisation: Option<Leaf>) -> [(Submission, Option<Flag>); 12] {
        let fact = |body, change: &dyn Fn(&mut Record)| {
            let mut submission = self.submission(0, body);
            submission.record.actor = Some(Actor { system: CONSUMER.to_owned(), ..Actor::default() });
            change(&mut submission.record);
            submission
        };

        let read = |[provider, consumer, data_set]: [&str; 3], rows| {
            let [provider, consumer, data_set] = [provider, consumer, data_set].map(str::to_owned);
            let side = Side::Provider.into();
            let access = AccessExecuted {
                side,
                authorisation,
                provider,
                consumer,
                data_set,
                rows,
                ..Default::default()
            };
            // It occurred before its grant is recorded.
            fact(Body::AccessExecuted(access), &|record| record.historic = true)
        };

        let used = |licence: &str, consent_digest: &[u8]| {
            let [licence, issuer, relying] = [licence, ISSUER, CONSUMER].map(str::to_owned);
            let mode = LicenceUse::Shown.into();
            let consent_digest = consent_digest.to_vec();
            Body::LicenceUsed(LicenceUsed {
                licence,
                issuer,
                relying,
                mode,
                consent_digest,
                ..Default::default()
            })
        };

        let earlier = |minutes: u64| {
            let time = Time::at(UnixMillis(self.options.until.0.saturating_sub(minutes * MINUTE_MS)));
            fact(used(VALID, &[]), &|record| record.occurred_at = Some(time))
        };
        let unbound = |record: &mut Record| record.actor.get_or_insert_default().certificate = vec![3; 32];
        let hidden =
            |record: &mut Record| (record.visibility, record.supervisor) = (Visibility::Hidden.into(), 1);

        [
            (read([PROVIDER, CONSUMER, NOT_SHARED], 1), Some(Flag::A10)),
            (read([PROVIDER, CONSUMER, SHARED], QUOTA_ROWS - 1), None),
            (read([PROVIDER, CONSUMER, SHARED], 1), Some(Flag::A09)),
            (read([CONSUMER, THIRD_PARTY, SHARED], 1), Some(Flag::A11)),
            (fact(used(VALID, &[]), &|_| {}), None),
            (fact(used(EXPIRED, &[]), &|_| {}), Some(Flag::L01)),
            (fact(used(CONSENTING, &[4; 32]), &|_| {}), None),
            (fact(used(CONSENTING, &[]), &|_| {}), Some(Flag::L02)),
            (fact(used(VALID, &[]), &unbound), Some(Flag::C01)),
            (fact(used(VALID, &[]), &hidden), Some(Flag::V01)),
            (earlier(5), None),
            (earlier(11), Some(Flag::T03)),
        ]
    }
}
