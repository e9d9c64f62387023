//! A realistic mix of records: of every five, three are accesses that cite grants with quotas, one issues a
//! licence, and one uses a licence.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use anyhow::ensure;
use muniment_client::Client;
use muniment_core::v1::record::Body;
use muniment_core::v1::{self, Record};
use muniment_core::{LeafIndex, Suite, Verdict};
use muniment_proto::submission::Level;

use super::records::Records;

const GRANTS: u64 = 64;
const ISSUERS: u64 = 16;

/// Generates the mix for one connection. No record of it is refused or flagged.
pub(super) struct Mix {
    records: Arc<Records>,
    run: u64,
    grants: Vec<LeafIndex>,
    serial: AtomicU64,
}

impl Mix {
    /// Publishes a data set, and grants it. `run` keeps the names of different generators distinct.
    pub(super) async fn prepare(client: &Client, records: Arc<Records>, run: u64) -> anyhow::Result<Self> {
        let mut mix = Self { records, run, grants: Vec::new(), serial: AtomicU64::new(0) };
        let published = v1::CataloguePublished {
            data_set: mix.data_set(),
            provider: mix.party("provider", 0),
            title: "Benchmark".to_owned(),
            share_class: v1::ShareClass::Conditional.into(),
            version: 1,
            ..Default::default()
        };
        submit(client, [mix.with(Body::CataloguePublished(published))]).await?;

        let granted = |grant| v1::AuthorisationGranted {
            grantor: mix.party("provider", 0),
            grantee: mix.party("consumer", grant),
            data_sets: vec![mix.data_set()],
            valid: Some(v1::Period { from_ms: 1, to_ms: 0 }),
            quota_rows: 1 << 40,
            ..Default::default()
        };

        let grants: Vec<Record> =
            (0..GRANTS).map(|grant| mix.with(Body::AuthorisationGranted(granted(grant)))).collect();
        mix.grants = submit(client, grants).await?;
        Ok(mix)
    }

    pub(super) fn next(&self) -> Record {
        let serial = self.serial.fetch_add(1, Ordering::Relaxed);
        let round = serial / 5;
        let random = Suite::Blake3.hash(&[&serial.to_be_bytes()]).0;
        let pick = |among: u64| random[..7].iter().fold(0, |sum, byte| sum << 8 | u64::from(*byte)) % among;

        match serial % 5 {
            0 => {
                let (issuer, licence) = self.licence(round);
                self.with(Body::LicenceIssued(v1::LicenceIssued {
                    licence,
                    issuer,
                    r#type: "food-business".to_owned(),
                    holder_tag: random.to_vec(),
                    digest: random.iter().rev().copied().collect(),
                    valid: Some(v1::Period { from_ms: 1 + pick(1 << 40), to_ms: 0 }),
                    consent_required: false,
                }))
            }
            // Any licence so far, so that most are not in memory once the state has spilled.
            1 => {
                let (issuer, licence) = self.licence(pick(round + 1));
                let mode = v1::LicenceUse::Shown.into();
                let relying = self.party("consumer", pick(GRANTS));
                self.with(Body::LicenceUsed(v1::LicenceUsed {
                    licence,
                    issuer,
                    relying,
                    mode,
                    ..Default::default()
                }))
            }
            _ => self.access(pick(GRANTS)),
        }
    }

    pub(super) fn access(&self, grant: u64) -> Record {
        let mut record = self.records.next();
        if let Some(Body::AccessExecuted(access)) = &mut record.body {
            let leaf = usize::try_from(grant).ok().and_then(|grant| self.grants.get(grant));
            access.authorisation = leaf.map(|leaf| v1::Leaf { index: leaf.0 });
            (access.provider, access.consumer) = (self.party("provider", 0), self.party("consumer", grant));
            access.data_set = self.data_set();
        }
        record
    }

    fn with(&self, body: Body) -> Record {
        self.records.envelope(body, None)
    }

    fn party(&self, role: &str, number: u64) -> String {
        format!("org:{role}-{:08x}-{number}", self.run % (1 << 32))
    }

    fn data_set(&self) -> String {
        format!("dataset:bench/{:08x}", self.run % (1 << 32))
    }

    fn licence(&self, number: u64) -> (String, String) {
        (self.party("issuer", number % ISSUERS), format!("licence:food/{number:x}"))
    }
}

/// Fails if a record was flagged. The mix would then measure other code than it says.
pub(super) fn ensure_unflagged(verdict: Option<Verdict>) -> anyhow::Result<()> {
    ensure!(
        verdict.is_none_or(|given| given == Verdict::NONE),
        "a record of the mix was flagged {verdict:?}"
    );
    Ok(())
}

async fn submit(
    client: &Client,
    records: impl IntoIterator<Item = Record>,
) -> anyhow::Result<Vec<LeafIndex>> {
    let results = client.submit_batch(&client.prepare_batch(records)?, Level::Committed).await?;
    results
        .into_iter()
        .map(|result| anyhow::Context::context(result?.place.map(|place| place.leaf), "a record has no leaf"))
        .collect()
}
