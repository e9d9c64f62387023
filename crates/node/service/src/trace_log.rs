//! Logs a caller's trace ID with a call that was refused or slow, so that its service can find the member's
//! side.

use std::time::{Duration, Instant};

use http::HeaderMap;
use parking_lot::Mutex;
use tonic::Code;

const SLOW: Duration = Duration::from_secs(1);
/// Callers decide how often this happens, and must not crowd out other lines.
const LINES_PER_SECOND: u32 = 20;

/// The start of the current second, and its lines so far.
#[derive(Default)]
pub(crate) struct TraceLog(Mutex<Option<(Instant, u32)>>);

/// The trace ID of a W3C `traceparent`. Nothing else of the caller's text is logged.
pub(crate) fn trace_id(headers: &HeaderMap) -> Option<u128> {
    let id = headers.get("traceparent")?.to_str().ok()?.split('-').nth(1)?;
    let is_id = id.len() == 32 && id.bytes().all(|byte| byte.is_ascii_hexdigit());
    u128::from_str_radix(id, 16).ok().filter(|id| is_id && *id != 0)
}

impl TraceLog {
    /// NOT_FOUND is the ordinary answer to a lookup.
    pub(crate) fn ended(&self, trace: u128, method: Option<&str>, (code, took): (Code, Duration)) {
        let is_notable = !matches!(code, Code::Ok | Code::NotFound) || took >= SLOW;
        if is_notable && self.has_room(Instant::now()) {
            let trace_id = format!("{trace:032x}");
            let ms = took.as_millis();
            tracing::info!(%trace_id, method, ?code, ms, "a call was refused or slow");
        }
    }

    fn has_room(&self, now: Instant) -> bool {
        let mut second = self.0.lock();
        second.take_if(|(start, _)| now.duration_since(*start) >= Duration::from_secs(1));
        let (_, lines) = second.get_or_insert((now, 0));
        *lines = lines.saturating_add(1);
        *lines <= LINES_PER_SECOND
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_well_formed_id_is_taken_and_lines_are_limited() {
        let id = |id: &str| {
            trace_id(&HeaderMap::from_iter([(
                "traceparent".parse().unwrap(),
                format!("00-{id}-01-01").parse().unwrap(),
            )]))
        };
        assert_eq!(id(&format!("{:032x}", 7)), Some(7));
        assert_eq!([id(&"0".repeat(32)), id("7"), id(&format!("+{:031x}", 7))], [None; 3]);
        let (log, now) = (TraceLog::default(), Instant::now());
        assert_eq!((0..100).filter(|_| log.has_room(now)).count(), 20);
        assert!(log.has_room(now + Duration::from_secs(1)));
    }
}
