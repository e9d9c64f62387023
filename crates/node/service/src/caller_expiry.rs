//! When the certificates of this bureau's callers expire, as far as they have called lately.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use muniment_core::Hash;
use parking_lot::Mutex;

/// How long a caller is remembered. A weekly job stays in view.
const KEPT: Duration = Duration::from_hours(8 * 24);
/// How long a certificate must be unused before a later one of the same name counts as its renewal. Several
/// machines may share a name.
const RENEWED: Duration = Duration::from_mins(10);
const CALLERS_MAX: usize = 1_000;

/// A caller's certificate.
struct Seen {
    /// In seconds since 1970.
    expires_at: i64,
    key: Hash,
    used_at: Instant,
}

/// By `ROLE/NAME`.
#[derive(Default)]
pub(crate) struct CallerExpiry(Mutex<BTreeMap<String, Seen>>);

impl CallerExpiry {
    pub(crate) fn saw(&self, caller: String, (expires_at, key): (i64, Hash), now: Instant) {
        let mut callers = self.0.lock();
        let is_news = match callers.get(&caller) {
            Some(known) => expires_at <= known.expires_at || now.duration_since(known.used_at) >= RENEWED,
            None => callers.len() < CALLERS_MAX,
        };
        if is_news {
            callers.insert(caller, Seen { expires_at, key, used_at: now });
        }
    }

    /// Forgets revoked certificates, which nobody has to renew.
    pub(crate) fn list(&self, now: Instant, is_revoked: impl Fn(Hash) -> bool) -> Vec<(String, i64)> {
        let mut callers = self.0.lock();
        callers.retain(|_, seen| now.duration_since(seen.used_at) < KEPT && !is_revoked(seen.key));
        callers.iter().map(|(caller, seen)| (caller.clone(), seen.expires_at)).collect()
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
            callers.saw("client/a".to_owned(), (expires_at, Hash([1; 32])), now);
            assert_eq!(
                callers.list(now, |_| false),
                [("client/a".to_owned(), expected)],
                "after {after} minutes"
            );
        }
        assert_eq!([KEPT, 2 * KEPT].map(|after| callers.list(start + after, |_| false).len()), [1, 0]);
    }
}
