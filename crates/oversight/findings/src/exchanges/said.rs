//! What a report has said about its use over time. A decision is about what it said then.

use muniment_reader::statement::{Statement, folded_id};

use super::days::{Days, margin_ms};
use super::report::Report;

/// The values that identify a use and measure it, in one version of a report.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Said {
    /// The leaf of the correction that ended this version.
    #[prost(uint64, tag = "1")]
    until: u64,
    #[prost(string, tag = "2")]
    exchange: String,
    #[prost(string, tag = "3")]
    provider: String,
    #[prost(string, tag = "4")]
    consumer: String,
    #[prost(string, tag = "5")]
    data_set: String,
    #[prost(uint64, tag = "6")]
    rows: u64,
    #[prost(uint64, tag = "7")]
    from_ms: u64,
    #[prost(uint64, tag = "8")]
    last_ms: u64,
}

impl Said {
    /// A report as it stands, with this ID, provider and consumer.
    pub(super) fn until(until: u64, report: &Report, [exchange, provider, consumer]: [String; 3]) -> Self {
        Self {
            until,
            exchange,
            provider,
            consumer,
            data_set: report.data_set().to_owned(),
            rows: report.statement().rows,
            from_ms: report.from_ms,
            last_ms: report.last_ms,
        }
    }

    pub(super) fn id(&self) -> String {
        folded_id(&self.exchange)
    }

    pub(crate) fn days(&self) -> Days {
        Days::between(self.from_ms, self.last_ms)
    }

    pub(super) fn statement(&self) -> Statement<'_> {
        Statement {
            parties: [&self.provider, &self.consumer],
            exchange: &self.exchange,
            what: &self.data_set,
            rows: self.rows,
            ..Statement::default()
        }
    }

    /// The time between the two claimed times. `None` if they are too far apart for one access.
    pub(super) fn distance_ms(&self, other: &Self) -> Option<u64> {
        let distance_ms = self.from_ms.max(other.from_ms).saturating_sub(self.last_ms.min(other.last_ms));
        (distance_ms <= margin_ms(false)).then_some(distance_ms)
    }
}

impl Report {
    /// Its version before a leaf. For a later report, that is its first.
    pub(super) fn said_before(&self, leaf: u64) -> Said {
        let earlier = self.earlier.iter().find(|said| said.until > leaf);
        earlier.cloned().unwrap_or_else(|| self.said_today())
    }

    pub(super) fn said_today(&self) -> Said {
        let Statement { exchange, parties: [provider, consumer], .. } = self.statement();
        Said::until(u64::MAX, self, [exchange, provider, consumer].map(str::to_owned))
    }
}
