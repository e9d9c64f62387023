//! Pairs the two sides of each exchange: both reports of an access, or a delivery and its acknowledgement.

use std::collections::BTreeMap;
use std::time::{SystemTime, UNIX_EPOCH};

use muniment_client::LedgerRecord;
use muniment_core::limits::LATE_REPORT_MS;
use muniment_core::v1::record::Body;
use muniment_core::v1::{AccessExecuted, Outcome, Side};
use muniment_core::{BureauNumber, Flag, Kind, LeafIndex, UnixMillis};

use crate::verbs::party::Parties;

/// The kinds that report a side.
pub(super) const KINDS: [Kind; 3] = [Kind::AccessExecuted, Kind::DataDelivered, Kind::DeliveryAcknowledged];

/// How the two sides relate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Status {
    Matched,
    Mismatched,
    OneSided,
    Pending,
    Ambiguous,
}

impl Status {
    pub(super) const ALL: [Self; 5] =
        [Self::Matched, Self::Mismatched, Self::OneSided, Self::Pending, Self::Ambiguous];

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Matched => "matched",
            Self::Mismatched => "mismatched",
            Self::OneSided => "one_sided",
            Self::Pending => "pending",
            Self::Ambiguous => "ambiguous",
        }
    }
}

/// What both sides must name alike to be paired.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Name {
    pub(super) exchange: String,
    pub(super) provider: String,
    pub(super) consumer: String,
    pub(super) is_delivery: bool,
}

/// The fields that a side states and the other can contradict.
type Stated = Vec<(&'static str, String)>;

/// All reports of one exchange.
#[derive(Debug)]
pub(super) struct Exchange {
    /// The provider's reports, then the consumer's.
    pub(super) sides: [Vec<(LeafIndex, BureauNumber)>; 2],
    /// The earliest start that a side claims.
    pub(super) from: UnixMillis,
    /// The latest end.
    until: UnixMillis,
    /// The first report's fields, until the second is compared with them.
    waiting: Stated,
    /// Each field that differs, with the provider's and the consumer's value.
    pub(super) differences: Vec<(&'static str, [String; 2])>,
}

impl Exchange {
    pub(super) fn status(&self, now: UnixMillis) -> Status {
        match self.sides.each_ref().map(Vec::len) {
            [1, 1] if self.differences.is_empty() => Status::Matched,
            [1, 1] => Status::Mismatched,
            [0, 1] | [1, 0] if now.0 < self.until.0.saturating_add(LATE_REPORT_MS) => Status::Pending,
            [0, 1] | [1, 0] => Status::OneSided,
            _ => Status::Ambiguous,
        }
    }

    /// Whether each side has a report, and no bureau submitted both.
    pub(super) fn is_independent(&self) -> bool {
        let [provider, consumer] = &self.sides;
        let is_other = |(_, bureau): &(_, BureauNumber)| consumer.iter().all(|(_, other)| other != bureau);
        !provider.is_empty() && !consumer.is_empty() && provider.iter().all(is_other)
    }
}

/// The exchanges of the records so far.
#[derive(Debug, Default)]
pub(super) struct Exchanges(pub(super) BTreeMap<Name, Exchange>);

impl Exchanges {
    /// Adds a record if it reports a side. An exact repetition (S04) says nothing new.
    pub(super) fn add(&mut self, found: &LedgerRecord, parties: &Parties) {
        let record = found.record.as_ref().filter(|_| !found.stub.verdict.has(Flag::S04));
        let Some((record, (name, side, stated))) =
            record.and_then(|it| Some((it, side_of(it.body.as_ref()?)?)))
        else {
            return;
        };
        let (from, until) = (found.stub.occurred_at, record.occurred_at.unwrap_or_default().end());
        let new = || Exchange {
            sides: Default::default(),
            from,
            until,
            waiting: Vec::new(),
            differences: Vec::new(),
        };
        let exchange = self.0.entry(self.as_first_reported(name, parties)).or_insert_with(new);
        (exchange.from, exchange.until) = (exchange.from.min(from), exchange.until.max(until));
        exchange.sides[usize::from(side == Side::Consumer)].push((found.leaf, found.stub.submitter));
        let first = std::mem::take(&mut exchange.waiting);
        exchange.differences = match exchange.sides.each_ref().map(Vec::len) {
            [1, 1] if side == Side::Consumer => differences(&first, &stated),
            [1, 1] => differences(&stated, &first),
            _ => Vec::new(),
        };
        if exchange.sides.iter().map(Vec::len).sum::<usize>() == 1 {
            exchange.waiting = stated;
        }
    }

    /// The name under which an exchange is known already, if the other side used another name of a bureau.
    fn as_first_reported(&self, name: Name, parties: &Parties) -> Name {
        let (providers, consumers) = (parties.names_of(&name.provider), parties.names_of(&name.consumer));
        let pairs =
            providers.iter().flat_map(|provider| consumers.iter().map(move |consumer| (provider, consumer)));
        let mut names = pairs.map(|(provider, consumer)| Name {
            provider: provider.clone(),
            consumer: consumer.clone(),
            ..name.clone()
        });
        let known = names.find(|other| self.0.contains_key(other));
        known.unwrap_or(name)
    }
}

pub(super) fn now() -> UnixMillis {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    UnixMillis(u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
}

/// Only what both sides state is compared.
fn differences(provider: &Stated, consumer: &Stated) -> Vec<(&'static str, [String; 2])> {
    let differs = |(field, value): &(&'static str, String)| {
        let (_, other) = consumer.iter().find(|(name, other)| name == field && other != value)?;
        Some((*field, [value.clone(), other.clone()]))
    };
    provider.iter().filter_map(differs).collect()
}

fn side_of(body: &Body) -> Option<(Name, Side, Stated)> {
    let delivered = |rows: u64, bytes, digest: &[u8]| {
        vec![("rows", rows.to_string()), ("bytes", nonzero(bytes)), ("digest", hex(digest))]
    };
    let (names, side, mut stated) = match body {
        Body::AccessExecuted(it) => ([&it.exchange, &it.provider, &it.consumer], it.side(), accessed(it)),
        Body::DataDelivered(it) => (
            [&it.exchange, &it.provider, &it.consumer],
            Side::Provider,
            delivered(it.rows, it.bytes, &it.digest),
        ),
        Body::DeliveryAcknowledged(it) => (
            [&it.exchange, &it.provider, &it.consumer],
            Side::Consumer,
            delivered(it.rows, it.bytes, &it.digest),
        ),
        _ => return None,
    };
    stated.retain(|(_, value)| !value.is_empty());
    stated.shrink_to_fit();
    let [exchange, provider, consumer] = names.map(String::clone);
    let is_delivery = !matches!(body, Body::AccessExecuted(_));
    Some((Name { exchange, provider, consumer, is_delivery }, side, stated))
}

/// An empty value is not stated.
fn accessed(access: &AccessExecuted) -> Stated {
    let outcome = match access.outcome() {
        Outcome::Unspecified => String::new(),
        stated => stated.as_str_name().trim_start_matches("OUTCOME_").to_lowercase(),
    };
    vec![
        ("data_set", access.data_set.clone()),
        ("authorisation", access.authorisation.map(|leaf| leaf.index.to_string()).unwrap_or_default()),
        ("items", access.items.join(" ")),
        ("purpose", access.purpose.clone()),
        ("outcome", outcome),
        ("rows", access.rows.to_string()),
        ("subjects", nonzero(access.subjects)),
        ("request_bytes", nonzero(access.request_bytes)),
        ("response_bytes", nonzero(access.response_bytes)),
        ("request_digest", hex(&access.request_digest)),
        ("response_digest", hex(&access.response_digest)),
    ]
}

fn nonzero(number: u64) -> String {
    if number == 0 { String::new() } else { number.to_string() }
}

pub(super) fn hex(digest: &[u8]) -> String {
    digest.try_into().map(|digest| muniment_core::Hash(digest).to_string()).unwrap_or_default()
}
