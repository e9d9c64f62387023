//! Remembers for a moment which grant each sort of access cites.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use muniment_core::LeafIndex;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Leaf, Record};
use muniment_proto::header::Freshness;
use parking_lot::Mutex;
use tokio::time::timeout;

use crate::client::Client;
use crate::error::Error;

const REMEMBERED_MAX: usize = 1_024;
/// A newer grant is cited after this time.
const REMEMBERED_FOR: Duration = Duration::from_secs(1);
/// Only the own nodes search, and a client with a bound key must get permits while they are down.
const REFRESH_PATIENCE: Duration = Duration::from_secs(1);

/// What the choice of an access's grant depends on.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Search {
    side: i32,
    provider: String,
    consumer: String,
    data_set: String,
    purpose: String,
    items: Vec<String>,
}

impl Search {
    /// `None` unless the record is an access without a citation.
    pub(super) fn of(planned: &Record) -> Option<Self> {
        let Some(Body::AccessExecuted(access)) = &planned.body else { return None };

        access.authorisation.is_none().then(|| Self {
            side: access.side,
            provider: access.provider.clone(),
            consumer: access.consumer.clone(),
            data_set: access.data_set.clone(),
            purpose: access.purpose.clone(),
            items: access.items.clone(),
        })
    }
}

#[derive(Default)]
pub(super) struct Grants(Mutex<BTreeMap<Search, (LeafIndex, Instant)>>);

impl Grants {
    /// The grant, and whether it is recent enough to cite without a search.
    fn get(&self, search: &Search) -> Option<(LeafIndex, bool)> {
        let (grant, found_at) = *self.0.lock().get(search)?;
        Some((grant, found_at.elapsed() < REMEMBERED_FOR))
    }

    fn set(&self, search: &Search, grant: Option<LeafIndex>) {
        let mut grants = self.0.lock();
        grants.remove(search);

        if let Some(grant) = grant {
            if grants.len() == REMEMBERED_MAX {
                grants.clear();
            }
            grants.insert(search.clone(), (grant, Instant::now()));
        }
    }
}

impl Client {
    /// As [`Self::cite`], but with the remembered grant if that is recent, or if the search gets no answer soon.
    pub(super) async fn cite_likely(
        &self,
        planned: &Record,
        search: Option<&Search>,
    ) -> Result<Record, Error> {
        let grants = &self.permits().grants;
        let Some((sought, (grant, is_recent))) =
            search.and_then(|sought| Some((sought, grants.get(sought)?)))
        else {
            return Ok(self.cite(planned, search).await?.0);
        };

        if !is_recent {
            match timeout(REFRESH_PATIENCE, self.cite(planned, search)).await {
                Ok(Ok((record, _))) => return Ok(record),
                Ok(Err(_)) | Err(_) => grants.set(sought, Some(grant)),
            }
        }
        Ok(citing(planned, Some(grant)))
    }

    /// The record with the citation that a search finds, and any closer grant that is unconfirmed.
    pub(super) async fn cite(
        &self,
        planned: &Record,
        search: Option<&Search>,
    ) -> Result<(Record, Option<LeafIndex>), Error> {
        let Some(search) = search else { return Ok((planned.clone(), None)) };

        let found = self.find_authorisation(planned, Freshness::Linearizable).await?;
        self.permits().grants.set(search, found.leaf);
        Ok((citing(planned, found.leaf), found.unconfirmed))
    }
}

fn citing(planned: &Record, grant: Option<LeafIndex>) -> Record {
    let mut record = planned.clone();
    if let Some(Body::AccessExecuted(access)) = &mut record.body {
        access.authorisation = grant.map(|grant| Leaf { index: grant.0 });
    }
    record
}
