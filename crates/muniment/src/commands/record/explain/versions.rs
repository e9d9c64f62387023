//! The versions of an authorisation's terms that the rules compared a record with.

use muniment_client::{Client, Error, LedgerRecord};
use muniment_core::{LeafIndex, UnixMillis};
use muniment_io::utc;
use muniment_proto::record_filter::RecordName;
use muniment_proto::v1::{AuthorisationState, AuthorisationVersion};
use serde::Serialize;

use crate::commands::{stale, view};

/// The time that a record claims.
pub(super) struct Claim {
    leaf: LeafIndex,
    pub(super) first_instant: UnixMillis,
    pub(super) last_instant: UnixMillis,
}

pub(super) struct InForce<'a> {
    version: &'a AuthorisationVersion,
    /// When the next version replaced it.
    until: Option<UnixMillis>,
}

#[derive(Serialize)]
pub(super) struct VersionJson {
    leaf: u64,
    effective_ms: u64,
    until_ms: Option<u64>,
    valid_from_ms: Option<u64>,
    valid_to_ms: Option<u64>,
}

impl Claim {
    pub(super) fn of(record: &LedgerRecord) -> Self {
        let first_instant = record.stub.occurred_at;
        let time = record.record.as_ref().and_then(|record| record.occurred_at).unwrap_or_default();
        let last_instant = first_instant.max(UnixMillis(time.until_ms.saturating_sub(1)));

        Self { leaf: record.leaf, first_instant, last_instant }
    }

    /// The versions that the ledger had by this record, and that were in force at some claimed instant. The
    /// newest comes first.
    pub(super) async fn versions<'a>(
        &self,
        client: &Client,
        state: &'a AuthorisationState,
    ) -> Result<Vec<InForce<'a>>, Error> {
        let mut found = Vec::new();

        for (position, version) in state.versions.iter().enumerate().rev() {
            if version.leaf_index > self.leaf.0 || version.effective_ms > self.last_instant.0 {
                continue;
            }

            let until = match state.versions.get(position + 1) {
                Some(next) => Some(replaces_from(client, next).await?),
                None => None,
            };
            if !found.is_empty() && until.is_some_and(|until| until <= self.first_instant) {
                break;
            }
            found.push(InForce { version, until });
        }

        Ok(found)
    }
}

/// A version does not replace the previous one before it is recorded, because nobody could have known it.
async fn replaces_from(client: &Client, version: &AuthorisationVersion) -> Result<UnixMillis, Error> {
    let amendment = client.get(RecordName::Leaf(LeafIndex(version.leaf_index)), stale::freshness()).await?;
    Ok(amendment.stub.accepted_at.max(UnixMillis(version.effective_ms)))
}

impl InForce<'_> {
    pub(super) fn lines(&self) -> [(&'static str, String); 3] {
        let effective = match self.version.effective_ms {
            0 => "the beginning".to_owned(),
            time => utc(UnixMillis(time)),
        };
        let until = self.until.map_or_else(|| "further notice".to_owned(), utc);
        let valid = self.version.valid.unwrap_or_default();

        [
            ("version", format!("by leaf {}, from {effective} to {until}", self.version.leaf_index)),
            ("valid", format!("[{}, {})", utc(UnixMillis(valid.from_ms)), view::end(valid.to_ms))),
            ("covers", covers(self.version)),
        ]
    }

    pub(super) fn json(&self) -> VersionJson {
        VersionJson {
            leaf: self.version.leaf_index,
            effective_ms: self.version.effective_ms,
            until_ms: self.until.map(|until| until.0),
            valid_from_ms: self.version.valid.map(|valid| valid.from_ms),
            valid_to_ms: self.version.valid.map(|valid| valid.to_ms),
        }
    }
}

fn covers(version: &AuthorisationVersion) -> String {
    let list = |what: &str, values: &[String], none: &str| {
        if values.is_empty() { format!("{none} {what}") } else { format!("{what} {}", values.join(" ")) }
    };
    let quota = if version.quota_rows == 0 {
        "no row limit".to_owned()
    } else {
        format!("{} rows", version.quota_rows)
    };
    let parts = [
        list("data sets", &version.data_sets, "no"),
        list("items", &version.items, "all"),
        list("purposes", &version.purposes, "any"),
        quota,
    ];
    parts.join("; ")
}
