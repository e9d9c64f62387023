//! Call deadlines.

use std::time::Duration;

use http::HeaderMap;
use tokio::time::Instant;

/// The header with which a client states its deadline (gRPC over HTTP/2, "Timeout").
const HEADER: &str = "grpc-timeout";

/// The time by which a call must have its response.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Deadline {
    /// 90 % of the way to the deadline, when the node sends what it has so that it arrives in time.
    pub(crate) soft: Instant,
}

/// The call's timeout is zero or malformed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct InvalidDeadline;

impl Deadline {
    /// The deadline that a call's headers state, at most `longest` from now.
    pub(crate) fn of(headers: &HeaderMap, longest: Duration) -> Result<Self, InvalidDeadline> {
        let stated = match headers.get(HEADER) {
            None => None,
            Some(value) => Some(value.to_str().ok().and_then(parse_timeout).ok_or(InvalidDeadline)?),
        };
        let whole = stated.map_or(longest, |stated| stated.min(longest));
        if whole.is_zero() {
            return Err(InvalidDeadline);
        }
        Ok(Self { soft: Instant::now() + whole * 9 / 10 })
    }

    /// A deadline whose `soft` limit is `time` from now. For waits within a stream.
    pub(crate) fn after(time: Duration) -> Self {
        Self { soft: Instant::now() + time }
    }

    /// The earlier of this deadline and one whose `soft` limit is `time` from now.
    pub(crate) fn within(&self, time: Duration) -> Self {
        Self { soft: self.soft.min(Instant::now() + time) }
    }

    pub(crate) fn left(&self) -> Duration {
        self.soft.saturating_duration_since(Instant::now())
    }
}

/// Parses a timeout such as "1500m": at most eight digits and a unit.
fn parse_timeout(text: &str) -> Option<Duration> {
    let (digits, unit) = text.split_at_checked(text.len().checked_sub(1)?)?;
    if digits.is_empty() || digits.len() > 8 || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }

    let number: u64 = digits.parse().ok()?;
    match unit {
        "H" => Some(Duration::from_secs(number * 3_600)),
        "M" => Some(Duration::from_secs(number * 60)),
        "S" => Some(Duration::from_secs(number)),
        "m" => Some(Duration::from_millis(number)),
        "u" => Some(Duration::from_micros(number)),
        "n" => Some(Duration::from_nanos(number)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timeouts_parse_in_every_unit_and_malformed_ones_do_not() {
        let read =
            ["1H", "2M", "3S", "1500m", "7u", "99999999n"].map(|text| parse_timeout(text).expect(text));
        let expected = [3_600_000_000_000, 120_000_000_000, 3_000_000_000, 1_500_000_000, 7_000, 99_999_999];
        assert_eq!(read, expected.map(Duration::from_nanos));
        for text in ["", "S", "1", "-1S", "+1S", "1.5S", "123456789n", "1s", "1h", "S1", "1\u{e9}"] {
            assert_eq!(parse_timeout(text), None, "{text:?}");
        }
    }

    #[test]
    fn a_deadline_is_bounded_and_never_zero() {
        let of = |text: &str| {
            let mut headers = HeaderMap::new();
            headers.insert(HEADER, text.parse().expect("a header"));
            Deadline::of(&headers, Duration::from_secs(30))
        };
        assert!(of("1H").expect("it is long").left() <= Duration::from_secs(27));
        assert!(of("10S").expect("it is stated").left() <= Duration::from_secs(9));
        let default = Deadline::of(&HeaderMap::new(), Duration::from_secs(1)).expect("the default");
        assert!(default.left() <= Duration::from_millis(900));
        for text in ["0S", "0n", "nonsense"] {
            assert_eq!(of(text).map(|_| ()), Err(InvalidDeadline), "{text}");
        }
    }
}
