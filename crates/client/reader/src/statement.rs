//! The fields of a fact that say who used what, under one set of names for all kinds.

use muniment_core::LeafIndex;
use muniment_core::terms::cited;
use muniment_core::v1::record::Body;
use muniment_core::v1::{LicenceUse, Outcome, Record, Side};

/// The positions of the two parties.
pub const PROVIDER: usize = 0;
pub const CONSUMER: usize = 1;

/// The party for which a record speaks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Speaker {
    Provider,
    #[default]
    Consumer,
    /// Either party may report the use of a licence.
    Either,
}

/// An empty text is not stated.
#[derive(Clone, Copy, Debug, Default)]
pub struct Statement<'a> {
    /// The provider or issuer, and the consumer or relying party.
    pub parties: [&'a str; 2],
    pub speaker: Speaker,
    pub exchange: &'a str,
    /// The data set or the licence.
    pub what: &'a str,
    pub cited: Option<LeafIndex>,
    pub outcome: Outcome,
    pub rows: u64,
    /// Whether it reports a use of data, which an authorisation may or may not cover.
    pub is_use: bool,
    /// Whether it only asked if a licence is valid.
    pub is_check: bool,
}

impl<'a> Statement<'a> {
    /// `None` unless the record is a fact that speaks for a party.
    pub fn of(record: &'a Record) -> Option<Self> {
        let by_consumer = |parties| Self { parties, speaker: Speaker::Consumer, ..Self::default() };
        let used = |parties, speaker, what| Self { parties, speaker, what, is_use: true, ..Self::default() };
        let statement = match record.body.as_ref()? {
            Body::AccessExecuted(it) => {
                let speaker = if it.side() == Side::Consumer { Speaker::Consumer } else { Speaker::Provider };
                let used = used([&it.provider, &it.consumer], speaker, &it.data_set);
                Self { exchange: &it.exchange, outcome: it.outcome(), rows: it.rows, ..used }
            }
            Body::DataDelivered(it) => {
                let used = used([&it.provider, &it.consumer], Speaker::Provider, &it.data_set);
                Self { exchange: &it.exchange, rows: it.rows, ..used }
            }
            Body::LicenceUsed(it) => Self {
                is_check: it.mode() == LicenceUse::Checked,
                ..used([&it.issuer, &it.relying], Speaker::Either, &it.licence)
            },
            Body::DeliveryAcknowledged(it) => {
                Self { exchange: &it.exchange, ..by_consumer([&it.provider, &it.consumer]) }
            }
            Body::UsageReported(it) => by_consumer(["", &it.consumer]),
            Body::DataDestroyed(it) => by_consumer(["", &it.consumer]),
            Body::LedgerRead(it) => by_consumer(["", &it.reader]),
            _ => return None,
        };
        Some(Self { cited: cited(record), ..statement })
    }

    pub fn is_of_licence(&self) -> bool {
        self.speaker == Speaker::Either
    }

    /// Whether data was used: it was neither refused, nor did the call fail.
    pub const fn is_served(&self) -> bool {
        self.is_use && !matches!(self.outcome, Outcome::Refused | Outcome::Failed)
    }
}

/// An exchange ID as both sides must share it. Hexadecimal parts, such as a UUID, are in lower case.
pub fn folded_id(id: &str) -> String {
    let mut folded = String::with_capacity(id.len());
    for part in id.split_inclusive(['/', ':', '#']) {
        let start = folded.len();
        folded.push_str(part);
        if part.bytes().all(|byte| byte.is_ascii_hexdigit() || b"-{}/:#".contains(&byte)) {
            folded[start..].make_ascii_lowercase();
        }
    }
    folded
}
