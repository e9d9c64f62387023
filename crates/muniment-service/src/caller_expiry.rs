//! When the certificates of this bureau's callers expire, as far as they have called lately.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

/// How long a caller is remembered. A weekly job stays in view.
const KEPT: Duration = Duration::from_hours(8 * 24);
/// How long a certificate must be unused before a later one of the same name counts as its renewal. Several
/// machines may share a name.
const RENEWED: Duration = Duration::from_mins(10);
const CALLERS_MAX: usize = 1_000;

/// By `ROLE/NAME`: an expiry in seconds since 1970, and when that certificate was last in use.
#[derive(Default)]
pub(crate) struct CallerExpiry(Mutex<BTreeMap<String, (i64, Instant)>>);

impl CallerExpiry {
    pub(crate) fn saw(&self, caller: String, expires_at: i64, now: Instant) {
        let mut callers = self.0.lock();
        let is_news = match callers.get(&caller) {
            Some((known, seen)) => expires_at <= *known || now.duration_since(*seen) >= RENEWED,
            None => callers.len() < CALLERS_MAX,
        };
        if is_news {
            callers.insert(caller, (expires_at, now));
        }
    }

    /// Forgets a revoked certificate, which nobody has to renew.
    pub(crate) fn forget(&self, caller: &str, expires_at: i64) {
        self.0.lock().retain(|name, (known, _)| name != caller || *known != expires_at);
    }

    pub(crate) fn list(&self, now: Instant) -> Vec<(String, i64)> {
        let mut callers = self.0.lock();
        callers.retain(|_, (_, seen)| now.duration_since(*seen) < KEPT);
        callers.iter().map(|(caller, (expires_at, _))| (caller.clone(), *expires_at)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_has_its_earliest_certificate_that_is_still_in_use() {
        let (callers, start) = (CallerExpiry::default(), Instant::now());
        for (after, expires_at, expected) in
            [(0, 5, 5), (1, 9, 5), (9, 5, 5), (18, 9, 5), (19, 9, 9), (20, 5, 5)]
        {
            let now = start + Duration::from_mins(after);
            callers.saw("client/a".to_owned(), expires_at, now);
            assert_eq!(callers.list(now), [("client/a".to_owned(), expected)], "after {after} minutes");
        }
        callers.forget("client/a", 9);
        assert_eq!([KEPT, 2 * KEPT].map(|after| callers.list(start + after).len()), [1, 0]);
    }
}
