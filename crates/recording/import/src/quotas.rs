//! Lets a row cite an older authorisation when the quota of a newer one is spent.

use std::collections::{BTreeSet, HashMap};

use futures::{StreamExt as _, TryStreamExt as _, stream};
use muniment_client::{Client, Error};
use muniment_core::v1::record::Body;
use muniment_core::v1::{Leaf, Record, Side};
use muniment_core::{LeafIndex, Reason};
use muniment_log_parser::{Allowance, event};
use muniment_proto::header::Freshness;

use crate::grants::CONCURRENT_REQUESTS;

/// The rows used under authorisations: those that the ledger had counted, and those charged since.
#[derive(Debug, Default)]
pub struct Quotas {
    /// For each authorisation, the rows that providers have reported, and those that consumers have.
    used: HashMap<LeafIndex, [u64; 2]>,
}

impl Quotas {
    /// Reads the ledger's counts for the authorisations that are not known yet.
    pub async fn load(
        &mut self,
        client: &Client,
        allowances: &[Allowance],
        freshness: Freshness,
    ) -> Result<(), Error> {
        let leaves = allowances.iter().map(|allowance| allowance.leaf);
        let unknown: BTreeSet<LeafIndex> = leaves.filter(|leaf| !self.used.contains_key(leaf)).collect();

        let read = |leaf| async move {
            match client.authorisation(leaf, freshness).await {
                Ok(state) => Ok((leaf, [state.provider_rows, state.consumer_rows])),
                // This bureau is not a party to the authorisation, so its reports are not added to the
                // totals.
                Err(error) if error.reason() == Some(Reason::NotPermitted) => Ok((leaf, [0, 0])),
                Err(error) => Err(error),
            }
        };

        let counts: Vec<_> =
            stream::iter(unknown).map(read).buffered(CONCURRENT_REQUESTS).try_collect().await?;
        self.used.extend(counts);
        Ok(())
    }

    /// Makes a record cite the first of its loaded allowances that has room for its rows, and counts them
    /// there. If none has, it keeps the first. Returns whether the citation changed.
    pub fn charge(&mut self, record: &mut Record, allowances: &[Allowance]) -> bool {
        let side = match &record.body {
            Some(Body::AccessExecuted(access)) => usize::from(access.side() == Side::Consumer),
            Some(Body::DataDelivered(_)) => 0,
            _ => return false,
        };
        let total = |allowance: &Allowance| {
            self.used.get(&allowance.leaf).map_or(0, |used| used[side]).saturating_add(allowance.taken_rows)
        };

        let position =
            allowances.iter().position(|allowance| total(allowance) <= allowance.rows).unwrap_or(0);
        let (Some(chosen), Some(citation)) = (allowances.get(position), event::citation(record)) else {
            return false;
        };
        let total = total(chosen);
        if chosen.is_counted {
            self.used.entry(chosen.leaf).or_default()[side] = total;
        }
        *citation = Some(Leaf { index: chosen.leaf.0 });
        position > 0
    }
}
