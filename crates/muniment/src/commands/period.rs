//! Selects records by time, and formats times in this machine's zone, always with its offset.

use chrono::{DateTime, Local};
use clap::Args;
use muniment_client::LedgerRecord;
use muniment_core::v1::{self, Question};
use muniment_core::{Flag, UnixMillis};
use muniment_io::UsageError;
use muniment_proto::v1::RecordFilter;
pub(super) use muniment_reader::words::local;

use muniment_reader::time_input::{first_time, last_time};

/// How far a record's time may be ahead of the ledger's without a flag: twice what any rules version allows.
const FUTURE_MARGIN_MS: u64 = 10 * 60 * 1000;
/// A record whose time is further ahead has one of these flags. X01 means that no rule has judged it.
const FUTURE_FLAGS: u64 = 1 << Flag::T02.bit() | 1 << Flag::X01.bit();

/// The options that select records by time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Args)]
pub(super) struct Period {
    /// Select records whose event occurred at or after TIME, and sort them by that time.
    ///
    /// TIME is local (2026-12, 2026-12-16 or "2026-12-16 09:30") or has an offset
    /// (2026-12-16T09:30:00+08:00). A month or a day means its start. A local time that occurs twice selects
    /// the longer period.
    ///
    /// The time of the event is the one that the submitter stated or corrected it to, even if it is in the future. A
    /// record that states a time range matches if any part of the range does, up to ten minutes after the ledger
    /// accepted it. A withheld record shows only the start of its range; those that might match are counted on stderr.
    #[arg(long, value_name = "TIME", value_parser = first_time)]
    since: Option<UnixMillis>,
    /// Select records whose event occurred before TIME. Same format as --since.
    #[arg(long, value_name = "TIME", value_parser = last_time)]
    until: Option<UnixMillis>,
    /// Apply --since and --until to the time at which the ledger accepted a record. Faster on a large ledger.
    #[arg(long)]
    accepted: bool,
}

impl Period {
    /// Whether records are sorted by occurrence: if they are selected by that time, or if `all` are listed.
    pub(super) const fn sorts_by_occurrence(&self, all: bool) -> bool {
        !self.accepted && (all || self.since.is_some() || self.until.is_some())
    }

    /// The question that selects only by this period.
    pub(super) fn question(&self) -> Question {
        let period = self.since.or(self.until).map(|_| v1::Period {
            from_ms: self.since.map_or(0, |since| since.0),
            to_ms: self.until.map_or(0, |until| until.0),
        });
        Question {
            occurred: period.filter(|_| !self.accepted),
            accepted: period.filter(|_| self.accepted),
            ..Question::default()
        }
    }

    /// Fails if the period ends before it begins.
    pub(super) fn check(&self) -> Result<(), UsageError> {
        between(self.since, self.until).map(drop)
    }

    /// Returns the filters with which the ledger can preselect records, to be run in turn. No record passes
    /// more than one. Fails if the period ends before it begins.
    pub(super) fn filters(
        &self,
        filter: Option<RecordFilter>,
    ) -> Result<Vec<Option<RecordFilter>>, UsageError> {
        self.check()?;

        let since = self.since.map_or(0, |since| since.0);
        let (accepted_from_ms, accepted_until_ms) = if self.accepted {
            (since, self.until.map_or(0, |until| until.0))
        } else {
            // A record is accepted after its event, unless the submitter's clock is ahead.
            (since.saturating_sub(FUTURE_MARGIN_MS), 0)
        };
        if accepted_from_ms == 0 && self.until.is_none() {
            return Ok(vec![filter]);
        }

        let occurred_until_ms = self.until.filter(|_| !self.accepted).map_or(0, |until| until.0);
        let filter = RecordFilter { occurred_until_ms, ..filter.unwrap_or_default() };
        // A record that was accepted even earlier is dated in the future, and so is flagged.
        let ahead =
            RecordFilter { flags_any: FUTURE_FLAGS, accepted_until_ms: accepted_from_ms, ..filter.clone() };
        let ahead = (!self.accepted && accepted_from_ms > 0).then_some(ahead);
        let rest = RecordFilter { accepted_from_ms, accepted_until_ms, ..filter };
        Ok(ahead.into_iter().chain([rest]).map(Some).collect())
    }

    /// Whether a withheld record's time range starts before the period and may extend into it.
    pub(super) fn may_overlap(&self, record: &LedgerRecord) -> bool {
        let latest = record.stub.accepted_at.0.saturating_add(FUTURE_MARGIN_MS);
        let is_between = |since: UnixMillis| record.stub.occurred_at < since && since.0 < latest;
        !self.accepted && is_open_ended(record) && self.since.is_some_and(is_between)
    }

    /// Whether the period selects a record that the ledger has not preselected.
    pub(super) fn admits(&self, record: &LedgerRecord) -> bool {
        let accepted_at = record.stub.accepted_at;
        let is_early = self.since.is_some_and(|since| accepted_at < since);
        let is_late = self.until.is_some_and(|until| until <= accepted_at);

        if self.accepted { !is_early && !is_late } else { self.overlaps(record) }
    }

    /// Whether a record's stated time overlaps the period.
    pub(super) fn overlaps(&self, record: &LedgerRecord) -> bool {
        if self.accepted {
            return true;
        }
        let from = record.stub.occurred_at;
        let span = record.record.as_ref().and_then(|record| record.occurred_at);
        // The event had happened by the time it was accepted, however long its stated range is.
        let latest = record.stub.accepted_at.0.saturating_add(FUTURE_MARGIN_MS);
        let last = span.map_or(from.0, |span| span.end().0.min(latest)).max(from.0.saturating_add(1));
        let last = UnixMillis(last);
        self.since.is_none_or(|since| since < last) && self.until.is_none_or(|until| from < until)
    }
}

/// The period of the options `--since` and `--until`.
pub(super) fn between(
    since: Option<UnixMillis>,
    until: Option<UnixMillis>,
) -> Result<std::ops::Range<UnixMillis>, UsageError> {
    let period = since.unwrap_or(UnixMillis(0))..until.unwrap_or(UnixMillis(u64::MAX));
    Some(period)
        .filter(|period| !period.is_empty())
        .ok_or_else(|| UsageError("--until must be later than --since".to_owned()))
}

/// Whether a record states a time range whose end the caller cannot see, because the record is withheld.
pub(super) const fn is_open_ended(record: &LedgerRecord) -> bool {
    record.stub.imprecise && record.is_withheld()
}

/// The start and end of a record's stated time, in local time. There is no end if the time is known to the
/// second, or the record is withheld.
pub(super) fn span(record: &LedgerRecord) -> (Option<DateTime<Local>>, Option<DateTime<Local>>) {
    let span = record.record.as_ref().and_then(|record| record.occurred_at);
    let end = span.filter(|span| span.end().0 > span.from_ms.saturating_add(1_000));
    let end = end.and_then(|span| local(span.end()));
    (local(record.stub.occurred_at), end)
}

/// Formats a time in the local zone, with its offset from UTC.
pub(super) fn in_words(time: UnixMillis) -> String {
    local(time)
        .map_or_else(|| format!("{time} ms"), |time| time.format("%Y-%m-%d %H:%M:%S%.f %:z").to_string())
}
