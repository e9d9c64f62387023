//! The time of an event. A correction states only its start, and readers keep its length.

use muniment_core::UnixMillis;
use muniment_core::limits::FUTURE_MS;
use muniment_core::v1::Time;
use muniment_reader::words::time;

use super::Request;
use crate::RefusalKind::Invalid;
use crate::{Result, Sharing};

/// The field's path.
pub(super) const OCCURRED_AT: &str = "occurred_at";
const MINUTE_MS: u64 = 60_000;

impl Sharing<'_> {
    /// The start that moves `old` to the typed time. Fails if readers would then judge another span.
    pub(super) fn right_start(&self, request: &Request, typed: &str, old: Time) -> Result<u64> {
        let wanted = (request.read_span)(typed)
            .map_err(|why| Invalid.because(format!("{OCCURRED_AT} cannot be {typed:?}: {why}")))?;
        if wanted.from_ms > self.now.0 + FUTURE_MS {
            return Err(Invalid.because(format!("{typed:?} is in the future: say when the event occurred")));
        }

        // "09:30" is also how people type the instant 09:30:00.
        let is_within_minute = (length_ms(old)..=MINUTE_MS).contains(&length_ms(wanted));
        if length_ms(wanted) == length_ms(old) || is_within_minute || request.keeps_length {
            return Ok(wanted.from_ms);
        }

        let until_ms = if old.until_ms == 0 { 0 } else { wanted.from_ms + length_ms(old) };
        let remedy = if length_ms(old) <= MINUTE_MS {
            "Give the day with the hour and minute"
        } else {
            "If the event lies in that span, add --keep-length. A grant that covers any part of it then covers the event"
        };
        Err(Invalid.because(format!(
            "a correction can move a time, but cannot change its length. The record says {}, so it would say {}, \
             not {typed:?}. {remedy}",
            span_in_words(old),
            span_in_words(Time { until_ms, ..wanted })
        )))
    }
}

fn length_ms(span: Time) -> u64 {
    span.end().0.saturating_sub(span.from_ms)
}

/// An event's time in the local zone, with its end unless it is exact.
#[must_use]
pub fn span_in_words(span: Time) -> String {
    let start = time(UnixMillis(span.from_ms));
    if span.until_ms == 0 {
        start
    } else {
        format!("between {start} and {}", time(UnixMillis(span.until_ms)))
    }
}
