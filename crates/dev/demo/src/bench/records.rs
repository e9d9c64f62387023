//! Generates distinct records of a given size.

use std::sync::atomic::{AtomicU64, Ordering};

use muniment_client::Client;
use muniment_core::v1::record::Body;
use muniment_core::v1::{AccessExecuted, Actor, Outcome, Record, Side, Stream, Time};
use muniment_core::{LedgerId, record};
use muniment_io::now;

/// The length of an item, in characters.
const ITEM_LENGTH: usize = 48;
const DATA_SET: &str = "catalogue:307009001/15";
/// The data set that a query looks for. It is as long as the usual one.
pub(super) const RARE_DATA_SET: &str = "catalogue:307009001/16";

pub(super) struct Records {
    ledger_id: LedgerId,
    submitter: u32,
    region: String,
    /// Padding that brings a record to the requested size.
    items: Vec<String>,
    run: u64,
    serial: AtomicU64,
    /// The distance between records of the rare data set, and their number.
    rare: (u64, u64),
}

impl Records {
    /// Creates a generator of records of `bytes` canonical bytes for the client's bureau. `run` keeps the
    /// records of different generators distinct.
    pub(super) fn new(client: &Client, region: &str, bytes: usize, run: u64) -> anyhow::Result<Self> {
        let mut records = Self {
            ledger_id: client.trust().ledger_id,
            submitter: client.bureau().map_or(0, |bureau| bureau.0),
            region: region.to_owned(),
            items: Vec::new(),
            run,
            serial: AtomicU64::new(0),
            rare: (1, 0),
        };

        // Each added item also adds a tag and a length, so the size takes a few iterations to converge.
        let mut padding = 0;
        for _ in 0..8 {
            let length = record::encode(&records.build(None))?.len();
            padding = (padding + bytes).saturating_sub(length);
            records.items = items(padding);
        }

        Ok(records)
    }

    /// Gives `count` of the next `among` records the rare data set, evenly spread.
    pub(super) fn with_rare(self, count: u64, among: u64) -> Self {
        Self { serial: AtomicU64::new(0), rare: ((among / count).max(1), count), ..self }
    }

    /// The next record, which belongs to no stream.
    pub(super) fn next(&self) -> Record {
        self.build(None)
    }

    pub(super) fn next_in_stream(&self, id: &str, sequence: u64) -> Record {
        self.build(Some(Stream { id: id.to_owned(), sequence }))
    }

    fn build(&self, stream: Option<Stream>) -> Record {
        let serial = self.serial.fetch_add(1, Ordering::Relaxed);
        let (distance, count) = self.rare;
        let is_rare = serial.is_multiple_of(distance) && serial / distance < count;

        let body = AccessExecuted {
            side: Side::Provider.into(),
            exchange: format!("bench-{:016x}-{serial:016x}", self.run),
            provider: "uscc:91350100M000100Y43".to_owned(),
            consumer: "uscc:91350100M000100Y43".to_owned(),
            data_set: if is_rare { RARE_DATA_SET } else { DATA_SET }.to_owned(),
            outcome: Outcome::Succeeded.into(),
            rows: 1,
            items: self.items.clone(),
            request_digest: vec![0x51; 32],
            response_digest: vec![0x52; 32],
            ..AccessExecuted::default()
        };

        self.envelope(Body::AccessExecuted(body), stream)
    }

    pub(super) fn envelope(&self, body: Body, stream: Option<Stream>) -> Record {
        Record {
            schema_version: record::SCHEMA_VERSION,
            ledger_id: self.ledger_id.0.to_vec(),
            submitter: self.submitter,
            region: self.region.clone(),
            actor: Some(Actor { system: "system:muniment-bench".to_owned(), ..Actor::default() }),
            occurred_at: Some(Time::at(now())),
            stream,
            body: Some(body),
            ..Record::default()
        }
    }
}

/// Returns items with a total of `padding` characters.
fn items(padding: usize) -> Vec<String> {
    let mut items = Vec::new();
    let mut left = padding;
    while left > 0 {
        // Every item needs three characters for its number, so the last one absorbs a short remainder.
        let length = if left < ITEM_LENGTH + 8 { left.max(3) } else { ITEM_LENGTH };
        items.push(format!("{:03}{}", items.len(), "i".repeat(length.saturating_sub(3))));
        left = left.saturating_sub(length);
    }
    items
}
