//! Records callers refused for an unknown revocation status, though their certificates may be valid.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::trust::Refusal;

/// How long such a refusal is reported. Callers retry much sooner.
const REPORT_PERIOD: Duration = Duration::from_mins(5);

/// The last such refusal for each trust domain.
#[derive(Debug, Default)]
pub(super) struct Undecided(Mutex<BTreeMap<String, (Refusal, Instant)>>);

impl Undecided {
    /// Records a refusal if its cause is an unknown revocation status.
    pub(super) fn record(&self, refusal: &Refusal) {
        if let Some(trust_domain) = refusal.undecided_domain() {
            let mut last = self.0.lock();
            last.insert(trust_domain.to_owned(), (refusal.clone(), Instant::now()));
        }
    }

    /// Describes the last such refusal in a trust domain, if it is recent.
    pub(super) fn of(&self, trust_domain: &str) -> Option<String> {
        let last = self.0.lock();
        let (refusal, since) = last.get(trust_domain)?;
        (since.elapsed() < REPORT_PERIOD).then(|| refusal.to_string())
    }
}
