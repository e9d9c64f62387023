//! The access records that one member returns.

use std::collections::BTreeMap;

use anyhow::Context as _;
use futures::TryStreamExt as _;
use muniment_client::{LedgerRecord, ListOptions};
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Flag, Kind, LeafIndex, Verdict};

use super::stage::Stage;

const PAGE_SIZE: u32 = 1_000;

/// A record's submitter, stream and sequence number.
pub(super) type StreamPosition = (BureauNumber, String, u64);

/// One access as a member holds it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Access {
    pub(super) leaf: LeafIndex,
    pub(super) verdict: Verdict,
    /// Whether it cites an authorisation.
    pub(super) cites: bool,
    /// Exchange and side.
    pub(super) exchange: (String, i32),
}

/// A ledger's accesses by stream position. A position may be used more than once (flag S02).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Accesses {
    by_position: BTreeMap<StreamPosition, Vec<Access>>,
}

impl Access {
    /// Flags that deny the authorisation: A01 to A11.
    const AUTHORISATION_FLAGS: [Flag; 11] = [
        Flag::A01,
        Flag::A02,
        Flag::A03,
        Flag::A04,
        Flag::A05,
        Flag::A06,
        Flag::A07,
        Flag::A08,
        Flag::A09,
        Flag::A10,
        Flag::A11,
    ];

    /// Whether the authorisation that it cites was in force and covers it.
    pub(super) fn is_in_force(&self) -> bool {
        self.cites && !Self::AUTHORISATION_FLAGS.iter().any(|flag| self.verdict.has(*flag))
    }
}

impl Accesses {
    /// Fetches from one member all accesses and licence uses that belong to a stream. Each bureau's client
    /// reads its own. Fails if a record does not match its stub.
    pub(super) async fn fetch(stage: &Stage, member: usize) -> anyhow::Result<Self> {
        let mut accesses = Self::default();
        for bureau in 0..stage.processes.len() {
            let client = stage.processes.client(bureau, &[member])?;
            // Another bureau's member serves only lists that are proven complete, so this one has no filter.
            let options = ListOptions { page_size: Some(PAGE_SIZE), ..ListOptions::default() };
            let mut records = std::pin::pin!(client.list(options));
            while let Some(LedgerRecord { leaf, stub, record, .. }) = records.try_next().await? {
                let is_use = [Kind::AccessExecuted, Kind::LicenceUsed].map(Kind::number).contains(&stub.kind);
                if !is_use || stub.submitter != stage.processes.bureau(bureau) {
                    continue;
                }

                let record = record.with_context(|| format!("leaf {leaf} is withheld from its submitter"))?;
                let Some(stream) = record.stream else { continue };
                let (cites, exchange) = match record.body {
                    Some(Body::AccessExecuted(access)) => {
                        (access.authorisation.is_some(), (access.exchange, access.side))
                    }
                    // A licence use has no exchange ID, so use its leaf index as one.
                    _ => (false, (leaf.to_string(), 0)),
                };
                let position = (BureauNumber(record.submitter), stream.id, stream.sequence);
                accesses.by_position.entry(position).or_default().push(Access {
                    leaf,
                    verdict: stub.verdict,
                    cites,
                    exchange,
                });
            }
        }
        Ok(accesses)
    }

    pub(super) fn at(&self, position: &StreamPosition) -> &[Access] {
        self.by_position.get(position).map_or(&[], Vec::as_slice)
    }
}
