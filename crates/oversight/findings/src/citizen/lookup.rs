//! The record that somebody has looked a person up.
//!
//! Its digest is a tag of the person's identifier together with the record's random blind. So it matches no other tag
//! and no other lookup, and only the bureau's keys can test whom it is about.

use muniment_client::{Batch, Client, LedgerRecord};
use muniment_core::identifier::Identifier;
use muniment_core::leaf::Content;
use muniment_core::tag::{Person, TagKeys, Year};
use muniment_core::v1::record::Body;
use muniment_core::v1::{Actor, LedgerRead, Period, Record, Time};
use muniment_core::{ActsFor, Blind, Suite, UnixMillis};
use muniment_proto::submission::Level;
use muniment_reader::{Ledger, Parties};

use super::Usage;
use super::search::body;
use crate::RequestError;
use crate::error::{Refusal, RefusalCode};

/// One search for a person.
#[derive(Debug)]
pub struct Lookup<'a> {
    /// The bureau's keys.
    pub keys: &'a TagKeys,
    /// Who is looked up.
    pub person: &'a Person,
    /// Who looks.
    pub actor: Actor,
    /// When.
    pub at: UnixMillis,
}

impl Lookup<'_> {
    /// Records the lookup as a `ledger_read`, and then searches.
    ///
    /// # Errors
    /// As [`Usage::read`]. If the record is not known to be committed, there is no search.
    pub async fn record_and_search(&self, ledger: &Ledger<'_>) -> Result<Usage, RequestError> {
        let tags = self.keys.tags(self.person).map_err(unusable_keys)?;
        let tags = Vec::from_iter(tags.iter().map(|(_, tag)| tag.to_vec()));

        let batch = self.prepare(ledger.client, self.reader(ledger).await?)?;
        Box::pin(commit(ledger.client, &batch)).await.map_err(muniment_reader::Error::from)?;

        Box::pin(Usage::read(ledger, self.keys, &tags)).await
    }

    /// Whether a record is a lookup of a person. It is false if the key of its year is gone.
    ///
    /// # Errors
    /// If a key is missing that is not destroyed.
    pub fn is_about(found: &LedgerRecord, keys: &TagKeys, person: &Person) -> Result<bool, Refusal> {
        let (Some(Body::LedgerRead(read)), Content::Open { blind, .. }) = (body(found), &found.content)
        else {
            return Ok(false);
        };

        let digests = keys.tags(&salted(person, blind)).map_err(unusable_keys)?;
        Ok(digests.iter().any(|(_, digest)| digest[..] == read.digest))
    }

    /// A department's first name or prefix, or else the bureau's name.
    async fn reader(&self, ledger: &Ledger<'_>) -> muniment_reader::Result<String> {
        let bureau = self.keys.bureau();
        let parties = Parties::read(ledger.client, ledger.freshness).await?;

        let entries = ledger.client.acts_for().into_iter().flat_map(ActsFor::entries);
        let is_name = |name: &&str| Identifier::parse(name).is_ok() && parties.owner(name) == Some(bureau);
        let department = entries.map(|entry| entry.trim_end_matches('*')).find(is_name);

        let name = department.or_else(|| Some(parties.of(bureau)?.own_names.first()?.as_str()));
        Ok(name.map_or_else(|| format!("bureau:{bureau}"), str::to_owned))
    }

    fn prepare(&self, client: &Client, reader: String) -> Result<Batch, RequestError> {
        let record = |digest: [u8; 32]| {
            let period = Some(Period { from_ms: self.at.0, to_ms: self.at.0 + 1 });
            let read =
                LedgerRead { period, reads: 1, leaves: 0, digest: digest.into(), reader: reader.clone() };
            Record {
                actor: Some(self.actor.clone()),
                occurred_at: Some(Time::at(self.at)),
                body: Some(Body::LedgerRead(read)),
                ..Record::default()
            }
        };

        // The digest depends on the blind, which a first preparation draws.
        let blind = client.prepare(record([1; 32])).map_err(muniment_reader::Error::from)?.record.blind;
        let prepared =
            client.prepare_with(record(self.digest(&blind)?), blind).map_err(muniment_reader::Error::from)?;
        Ok(Batch {
            request_id: prepared.request_id,
            records: vec![prepared.record],
            digests: vec![prepared.digest],
        })
    }

    /// Under this year's newest key. A directory without this year can still search, so it uses its nearest.
    fn digest(&self, blind: &Blind) -> Result<[u8; 32], Refusal> {
        let digests = self.keys.tags(&salted(self.person, blind)).map_err(unusable_keys)?;
        let newest = digests.iter().rfind(|(year, _)| Some(*year) <= Year::of(self.at));

        let (_, digest) = newest.or(digests.first()).ok_or_else(|| {
            unusable_keys("all tag keys are destroyed: create this year's with `muniment tag keys`")
        })?;
        Ok(*digest)
    }
}

/// It does not wait for a receipt, because a department may be unable to read the record.
async fn commit(client: &Client, batch: &Batch) -> Result<(), muniment_client::Error> {
    client.submit_batch(batch, Level::Committed).await?.into_iter().try_for_each(|result| result.map(drop))
}

/// What the keys tag. No person's identifier has this scheme.
fn salted(person: &Person, blind: &Blind) -> Person {
    let digest = Suite::Sha256.hash(&[&blind.0, person.expose().as_bytes()]);
    Person::parse(&format!("muniment-lookup:{digest}"))
        .expect("a scheme and hexadecimal digits are an identifier")
}

fn unusable_keys(why: impl std::fmt::Display) -> Refusal {
    Refusal::new(RefusalCode::NoSubjectKeys, &[], why.to_string())
}
