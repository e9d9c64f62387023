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

/// The most grants in one call.
const GRANTS_PER_BATCH: usize = 256;

/// The bureaus' own names in a mix.
pub(super) struct Parties {
    /// The submitter's. It issues the licences, because those of a name without an owner are not judged.
    pub(super) own: String,
    /// That of the bureau which reports the other side. Without one, each grant has a grantee that reports nothing.
    pub(super) grantee: Option<String>,
}

/// Generates the mix for one connection. No record of it is refused or flagged.
pub(super) struct Mix {
    records: Arc<Records>,
    run: u64,
    issuer: String,
    side: v1::Side,
    provider: String,
    data_set: String,
    /// Each grant with its grantee.
    grants: Vec<(LeafIndex, String)>,
    serial: AtomicU64,
}

impl Mix {
    /// Publishes a data set, and grants it. `run` keeps the names of different generators distinct.
    pub(super) async fn prepare(
        client: &Client,
        records: Arc<Records>,
        run: u64,
        parties: Parties,
        grant_count: usize,
    ) -> anyhow::Result<Self> {
        let name = format!("{:08x}", run % (1 << 32));
        let provider = format!("org:provider-{name}");
        let data_set = format!("dataset:bench/{name}");

        let published = v1::CataloguePublished {
            data_set: data_set.clone(),
            provider: provider.clone(),
            title: "Benchmark".to_owned(),
            share_class: v1::ShareClass::Conditional.into(),
            version: 1,
            ..Default::default()
        };
        submit(client, [records.envelope(Body::CataloguePublished(published), None)]).await?;

        let grantee =
            |number| parties.grantee.clone().unwrap_or_else(|| format!("org:consumer-{name}-{number}"));
        let grantees: Vec<String> = (0..grant_count).map(grantee).collect();
        let granted = |grantee: &String| {
            let terms = v1::AuthorisationGranted {
                grantor: provider.clone(),
                grantee: grantee.clone(),
                data_sets: vec![data_set.clone()],
                valid: Some(v1::Period { from_ms: 1, to_ms: 0 }),
                quota_rows: 1 << 40,
                ..Default::default()
            };
            records.envelope(Body::AuthorisationGranted(terms), None)
        };

        let mut leaves = Vec::new();
        for batch in grantees.chunks(GRANTS_PER_BATCH) {
            leaves.extend(submit(client, batch.iter().map(granted).collect::<Vec<_>>()).await?);
        }

        let grants = leaves.into_iter().zip(grantees).collect();
        let side = v1::Side::Provider;
        Ok(Self {
            records,
            run,
            issuer: parties.own,
            side,
            provider,
            data_set,
            grants,
            serial: AtomicU64::new(0),
        })
    }

    /// The mix of the bureau that holds this one's grants.
    pub(super) fn of_consumer(&self, records: Arc<Records>, run: u64, issuer: String) -> Self {
        Self {
            records,
            run,
            issuer,
            side: v1::Side::Consumer,
            provider: self.provider.clone(),
            data_set: self.data_set.clone(),
            grants: self.grants.clone(),
            serial: AtomicU64::new(0),
        }
    }

    pub(super) fn next(&self) -> Record {
        let serial = self.serial.fetch_add(1, Ordering::Relaxed);
        let round = serial / 5;
        let random = Suite::Blake3.hash(&[&serial.to_be_bytes()]).0;
        let pick = |among: u64| random[..7].iter().fold(0, |sum, byte| sum << 8 | u64::from(*byte)) % among;
        let grant = usize::from(u16::from_be_bytes([random[7], random[8]])) % self.grants.len();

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
                let relying = self.grants[grant].1.clone();
                self.with(Body::LicenceUsed(v1::LicenceUsed {
                    licence,
                    issuer,
                    relying,
                    mode,
                    ..Default::default()
                }))
            }
            _ => self.access(grant),
        }
    }

    /// An access under the grant at this position.
    pub(super) fn access(&self, grant: usize) -> Record {
        let (leaf, grantee) = &self.grants[grant];

        let mut record = self.records.next();
        if let Some(Body::AccessExecuted(access)) = &mut record.body {
            access.authorisation = Some(v1::Leaf { index: leaf.0 });
            access.side = self.side.into();
            access.provider.clone_from(&self.provider);
            access.consumer.clone_from(grantee);
            access.data_set.clone_from(&self.data_set);
        }
        record
    }

    /// An access as a service passes it for a permit: without a time or a citation.
    pub(super) fn planned(&self) -> Record {
        let mut record = Record { occurred_at: None, ..self.access(0) };
        if let Some(Body::AccessExecuted(access)) = &mut record.body {
            access.authorisation = None;
        }
        record
    }

    fn with(&self, body: Body) -> Record {
        self.records.envelope(body, None)
    }

    fn licence(&self, number: u64) -> (String, String) {
        (self.issuer.clone(), format!("licence:food/{:08x}-{number:x}", self.run % (1 << 32)))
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
