//! A valid, a suspended and an expired licence from each of the sample's bureaus.

use muniment_core::tag::TagKeys;
use muniment_core::v1::record::Body;
use muniment_core::v1::{LicenceIssued, LicenceSuspended, Period};

use super::tags::tagged;
use super::{DAY_MS, Sample};
use crate::generator::Submission;

/// The number of the department for market regulation.
const ISSUER: usize = 18;
/// The person who holds all of them.
const HOLDER: u64 = 100;
const YEAR_MS: u64 = 365 * DAY_MS;

impl Sample {
    pub(super) fn licences(&self, keys: &[TagKeys]) -> Vec<Submission> {
        let positions = 0..self.cities.len();
        positions
            .flat_map(|position| self.licences_of(position))
            .map(|licence| tagged(keys, licence, &[HOLDER]))
            .collect()
    }

    /// The first bureau's numbers are `F-101` to `F-103`, and the second's begin with `F-201`.
    fn licences_of(&self, position: usize) -> [Submission; 4] {
        let issuer = self.department((position, ISSUER));
        let now_ms = self.traffic.options.until.0;
        let number = |serial: u8| format!("licence:F-{}0{serial}", position + 1);

        let issue = |serial, to_ms| {
            Body::LicenceIssued(LicenceIssued {
                licence: number(serial),
                r#type: "食品经营许可证".to_owned(),
                issuer: issuer.identifier(),
                valid: Some(Period { from_ms: now_ms.saturating_sub(YEAR_MS), to_ms }),
                digest: vec![serial; 32],
                ..LicenceIssued::default()
            })
        };
        let suspension = Body::LicenceSuspended(LicenceSuspended {
            licence: number(2),
            issuer: issuer.identifier(),
            period: Some(Period { from_ms: now_ms, to_ms: 0 }),
            reason: "检查不合格，停业整顿".to_owned(),
        });

        [
            issue(1, now_ms + YEAR_MS),
            issue(2, now_ms + YEAR_MS),
            suspension,
            issue(3, now_ms.saturating_sub(DAY_MS)),
        ]
        .map(|body| self.traffic.submission(issuer.city, body))
    }
}
