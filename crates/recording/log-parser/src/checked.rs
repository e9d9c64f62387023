//! The result of a gateway's check, as the gateway logs it: the value of the header `Muniment-Check`.
//!
//! A record that is judged from the log alone can get another verdict than its check, because the gateway has
//! its own clock and grants change in between. So the check states the grant and the time that its verdict is
//! for, and the record takes both.

use std::fmt;

use muniment_core::LeafIndex;
use muniment_core::limits::{CLAIMED_TIME_MS, FUTURE_MS};
use muniment_core::v1::record::Body;
use muniment_core::v1::{Leaf, Record, Side, Time};

use crate::event;
use crate::grant::Held;

/// How far a provider's check may be from the consumer's own time. That covers a wrong time zone.
const PROVIDER_OFFSET_MS_MAX: u64 = 24 * 60 * 60 * 1_000;
const REASON_BYTES_MAX: usize = 64;

/// What a check decided, whether or not that was enforced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decision {
    /// The access gets no flag.
    Allow,
    /// The access gets a flag, or the request is not clearly one access.
    Deny,
    /// No member gave a verdict in time.
    Undecided,
    /// The gateway got no response from the check.
    Unchecked,
}

impl Decision {
    const ALL: [Self; 4] = [Self::Allow, Self::Deny, Self::Undecided, Self::Unchecked];

    /// Its name in headers and metrics.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Allow => "allow",
            Self::Deny => "deny",
            Self::Undecided => "undecided",
            Self::Unchecked => "unchecked",
        }
    }
}

/// A check's result. Its text is `decision=deny&reason=A03&grant=17&from=MS&until=MS`.
#[derive(Clone, Debug, PartialEq)]
pub struct Checked {
    /// The decision.
    pub decision: Decision,
    /// Why it denies: flags joined by `+`, or a word. Empty for other decisions.
    pub reason: String,
    /// The authorisation that the verdict is about.
    pub grant: Option<LeafIndex>,
    /// A claimed time at which a record gets the verdict. `None` if there is no verdict.
    pub time: Option<Time>,
}

impl fmt::Display for Checked {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "decision={}", self.decision.name())?;
        if !self.reason.is_empty() {
            write!(f, "&reason={}", self.reason)?;
        }
        if let Some(grant) = self.grant {
            write!(f, "&grant={grant}")?;
        }
        self.time.map_or(Ok(()), |time| write!(f, "&from={}&until={}", time.from_ms, time.end().0))
    }
}

impl Checked {
    /// A result that was reached without a member's verdict, and so has no grant and no time.
    #[must_use]
    pub fn without_verdict(decision: Decision, reason: &str) -> Self {
        Self { decision, reason: reason.to_owned(), grant: None, time: None }
    }

    /// `None` if the text is not a check's result. Unknown keys are skipped, so that a check can add some.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let pairs: Vec<(&str, &str)> = text.split('&').filter_map(|pair| pair.split_once('=')).collect();
        let value = |wanted: &str| pairs.iter().find(|(key, _)| *key == wanted).map(|(_, value)| *value);
        let number = |key| value(key).map(str::parse::<u64>).transpose().ok();

        let decision =
            Decision::ALL.into_iter().find(|decision| Some(decision.name()) == value("decision"))?;
        let reason = value("reason").unwrap_or_default();
        let is_plain = reason.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'+');

        let time = match (number("from")?, number("until")?) {
            (Some(from_ms), Some(until_ms)) => Some(span(from_ms, until_ms)?),
            (None, None) => None,
            _ => return None,
        };
        let grant = number("grant")?.map(LeafIndex);

        (is_plain && reason.len() <= REASON_BYTES_MAX).then(|| Self {
            decision,
            reason: reason.to_owned(),
            grant,
            time,
        })
    }

    /// Replaces the logged time in a record by the time that the check states. Without a verdict, it widens
    /// the logged time by the margin that the ledger allows for clocks.
    ///
    /// In a consumer's record, the result comes from the provider, so it may only widen the logged time. The
    /// rules judge a span by its most favourable instant, so a provider cannot cause a flag this way.
    pub(crate) fn set_time(&mut self, record: &mut Record) {
        let Some(logged) = record.occurred_at else { return };
        let (from, until) = (logged.from_ms, logged.end().0);
        let is_near = |time: &Time| {
            time.from_ms.abs_diff(from).max(time.end().0.abs_diff(until)) <= PROVIDER_OFFSET_MS_MAX
        };
        self.time = self.time.filter(|time| !is_consumers(record) || is_near(time));
        let claimed = match self.time {
            Some(time) if is_consumers(record) => span(from.min(time.from_ms), until.max(time.end().0)),
            Some(time) => Some(time),
            None => span(from.saturating_sub(FUTURE_MS), until.saturating_add(FUTURE_MS)),
        };
        record.occurred_at = claimed.or(Some(logged));
    }

    /// Makes a record cite the grant that the check cited, and returns whether it did. `grants` are those of
    /// the record's consumer.
    ///
    /// A consumer's record takes the provider's citation only if no other grant fits better.
    pub(crate) fn cite(&self, record: &mut Record, grants: Option<&Held>) -> bool {
        let is_best = |leaf| grants.is_some_and(|grants| grants.fits_best(leaf, record));
        let follows = self.time.is_some() && (!is_consumers(record) || self.grant.is_some_and(is_best));
        if let Some(citation) = event::citation(record).filter(|_| follows) {
            *citation = self.grant.map(|leaf| Leaf { index: leaf.0 });
        }
        follows
    }
}

fn is_consumers(record: &Record) -> bool {
    matches!(&record.body, Some(Body::AccessExecuted(access)) if access.side() == Side::Consumer)
}

/// The claimed time for a span. `None` if the span is empty, or longer than a record may claim.
fn span(from_ms: u64, until_ms: u64) -> Option<Time> {
    match until_ms.checked_sub(from_ms)? {
        1 => Some(Time { from_ms, until_ms: 0 }),
        2..=CLAIMED_TIME_MS => Some(Time { from_ms, until_ms }),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn a_result_is_read_as_it_was_written(
            decision in 0_usize..4, reason in "[A-Za-z0-9+]{0,12}", grant: Option<u64>, from: u32, length in 0_u64..4,
        ) {
            let (decision, time) = (Decision::ALL[decision], span(from.into(), u64::from(from) + length));
            let checked = Checked { decision, reason, grant: grant.map(LeafIndex), time };
            prop_assert_eq!(Checked::parse(&format!("{checked}&later=1")), Some(checked));
        }

        #[test]
        fn any_text_gives_a_result_that_can_be_written_or_none(
            text in "(decision=(allow|deny|.)&)?((reason|grant|from|until)=([0-9]{0,21}|.{0,3})&?){0,4}",
        ) {
            let checked = Checked::parse(&text);
            prop_assert_eq!(checked.as_ref().and_then(|parsed| Checked::parse(&parsed.to_string())), checked);
        }
    }
}
