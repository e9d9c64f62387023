//! The fields of a fact that say who used what, under one set of names for all kinds.

use muniment_core::LeafIndex;
use muniment_core::terms::cited;
use muniment_core::v1::record::Body;
use muniment_core::v1::{LicenceUse, Outcome, Record, Side};

/// The position of the provider in [`Statement::parties`].
pub const PROVIDER: usize = 0;
/// The position of the consumer in [`Statement::parties`].
pub const CONSUMER: usize = 1;

/// The party for which a record speaks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Speaker {
    /// The party that gave the data.
    Provider,
    /// The party that received it.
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
    /// The party for which it speaks.
    pub speaker: Speaker,
    /// The ID that both sides know.
    pub exchange: &'a str,
    /// The data set or the licence.
    pub what: &'a str,
    /// The leaf that it names as its grant, which may be any leaf.
    pub cited: Option<LeafIndex>,
    /// How an access ended. Other kinds do not say.
    pub outcome: Outcome,
    /// The rows that were returned or delivered, or 0.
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
            Body::AccessExecuted(access) => {
                let speaker =
                    if access.side() == Side::Consumer { Speaker::Consumer } else { Speaker::Provider };
                let used = used([&access.provider, &access.consumer], speaker, &access.data_set);
                Self { exchange: &access.exchange, outcome: access.outcome(), rows: access.rows, ..used }
            }
            Body::DataDelivered(delivery) => {
                let used =
                    used([&delivery.provider, &delivery.consumer], Speaker::Provider, &delivery.data_set);
                Self { exchange: &delivery.exchange, rows: delivery.rows, ..used }
            }
            Body::LicenceUsed(licence_use) => Self {
                is_check: licence_use.mode() == LicenceUse::Checked,
                ..used([&licence_use.issuer, &licence_use.relying], Speaker::Either, &licence_use.licence)
            },
            Body::DeliveryAcknowledged(acknowledgement) => Self {
                exchange: &acknowledgement.exchange,
                ..by_consumer([&acknowledgement.provider, &acknowledgement.consumer])
            },
            Body::UsageReported(usage) => by_consumer(["", &usage.consumer]),
            Body::DataDestroyed(destruction) => by_consumer(["", &destruction.consumer]),
            Body::LedgerRead(read) => by_consumer(["", &read.reader]),
            _ => return None,
        };
        Some(Self { cited: cited(record), ..statement })
    }

    /// Whether it reports the use of a licence.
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
