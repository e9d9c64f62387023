//! A prepared write, and the ID that carries it from the review to the confirmation.
//!
//! The console keeps nothing between the two steps. The ID has the whole write, and a tag that only this console's
//! keys can make. So a confirmation can be repeated after a restart, and the ledger recognises it.

use std::io::{self, Write as _};

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use flate2::Compression;
use flate2::read::DeflateDecoder;
use flate2::write::DeflateEncoder;
use muniment_client::Batch;
use muniment_core::digest::record_digest;
use muniment_core::record::NewRecord;
use muniment_core::tag::{Person, TagKeys};
use muniment_core::v1::Record;
use muniment_core::{Blind, LeafIndex, RequestId, Suite, UnixMillis};
use muniment_reader::ReadPoint;
use prost::Message as _;
use serde::{Deserialize, Serialize};

use super::prepare::WarningJson;
use super::settings::Role;
use crate::Error;
use crate::failure::{Code, Failure};

/// The records of one write, under one request ID.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Write {
    pub(super) role: Role,
    pub(super) route: String,
    pub(super) read_point: ReadPoint,
    /// The time that "now" stood for in its terms.
    #[serde(default)]
    pub(super) drafted_ms: u64,
    /// Whether its review said that it would wait for a second person.
    #[serde(default)]
    pub(super) waits: bool,
    /// The warnings of that review, for the second person.
    #[serde(default)]
    pub(super) warnings: Vec<WarningJson>,
    /// The pending write of which it is the second confirmation.
    pub(super) releases: Option<String>,
    request_id: [u8; 16],
    /// Each record's blind and bytes.
    records: Vec<([u8; 16], Vec<u8>)>,
}

impl Write {
    /// The ledger will refuse its records if their objects have changed since `read_point`.
    pub(super) fn new(role: Role, route: &str, read_point: ReadPoint, batch: &Batch) -> Self {
        Self {
            role,
            route: route.to_owned(),
            read_point,
            drafted_ms: 0,
            waits: false,
            warnings: Vec::new(),
            releases: None,
            request_id: read_point.condition(batch.request_id).0,
            records: batch.records.iter().map(|record| (record.blind.0, record.bytes.to_vec())).collect(),
        }
    }

    pub(super) fn drafted_at(self, drafted_ms: u64) -> Self {
        Self { drafted_ms, ..self }
    }

    pub(super) fn reviewed_as(self, waits: bool, warnings: Vec<WarningJson>) -> Self {
        Self { waits, warnings, ..self }
    }

    pub(super) fn releasing(self, pending: String) -> Self {
        Self { releases: Some(pending), ..self }
    }

    /// Whether a leaf was in the ledger at the review.
    pub(super) fn has_seen(&self, leaf: LeafIndex) -> bool {
        self.read_point.after(leaf) == self.read_point
    }

    pub(super) fn batch(&self, suite: Suite) -> Batch {
        let mut batch =
            Batch { request_id: RequestId(self.request_id), records: Vec::new(), digests: Vec::new() };

        for (blind, bytes) in &self.records {
            batch.digests.push(record_digest(suite, &Blind(*blind), bytes));
            batch.records.push(NewRecord { blind: Blind(*blind), bytes: bytes.clone().into() });
        }
        batch
    }

    pub(super) fn records(&self) -> io::Result<Vec<Record>> {
        self.records.iter().map(|(_, bytes)| Record::decode(&bytes[..]).map_err(io::Error::other)).collect()
    }

    /// The ID with which this person, and nobody else, can confirm it.
    pub(super) fn to_id(&self, keys: &TagKeys, subject: &str, at: UnixMillis) -> Result<String, Failure> {
        // The records of one write repeat its text, and the ID must fit into a request.
        let mut encoder = DeflateEncoder::new(Vec::new(), Compression::default());
        encoder.write_all(&serde_json::to_vec(self)?)?;
        let content = encoder.finish()?;

        let tag = keys.tag(&tagged(subject, &content)?, at).map_err(Error::of_keys)?;
        Ok(URL_SAFE_NO_PAD.encode([&tag[..], &content].concat()))
    }

    /// Another person's ID gets the same refusal as an invented one.
    pub(super) fn from_id(id: &str, keys: &TagKeys, subject: &str) -> Result<Self, Failure> {
        let unknown = || Failure::refused(Code::UnknownId, "the console knows no such write of yours");
        let bytes = URL_SAFE_NO_PAD.decode(id).map_err(|_| unknown())?;
        let (tag, content) = bytes.split_first_chunk::<32>().ok_or_else(unknown)?;

        // The year may have ended since the review, or its key been replaced.
        let name = tagged(subject, content)?;
        let mut valid_tags = keys.years().filter_map(|year| keys.tags_in(&name, year).ok()).flatten();

        // Hashes are compared, so that the time of a comparison says nothing about a valid tag.
        let hash = |tag: &[u8; 32]| Suite::Sha256.hash(&[tag]);
        if !valid_tags.any(|valid| hash(&valid) == hash(tag)) {
            return Err(unknown());
        }
        serde_json::from_reader(DeflateDecoder::new(content)).map_err(|_| unknown())
    }
}

/// What the keys tag. No person's identifier has this scheme, so no record shows such a tag.
fn tagged(subject: &str, content: &[u8]) -> Result<Person, Error> {
    let digest = Suite::Sha256.hash(&[&Suite::Sha256.hash(&[subject.as_bytes()]).0, content]);
    Person::parse(&format!("console-write:{digest}")).map_err(Error::of_keys)
}

#[cfg(test)]
mod tests {
    use muniment_core::tag::{TagKey, Year};
    use muniment_core::v1::Annotated;
    use muniment_core::v1::record::Body;
    use muniment_core::{BureauNumber, Hash};
    use muniment_proto::v1::ListPartiesResponse;

    use super::*;
    use crate::console::prepare::{ID_BYTES_MAX, RECORDS_MAX};

    const IN_2026: UnixMillis = UnixMillis(1_797_379_200_000);

    fn keys(secret: u8) -> TagKeys {
        let mut keys = TagKeys::new("anhui.example/ledger/2026", Suite::Sm3, BureauNumber(1));
        keys.add(Year::new(2026).unwrap(), TagKey::new([secret; 32]));
        keys
    }

    fn noise(number: u64) -> Hash {
        Suite::Sha256.hash(&[&number.to_be_bytes()])
    }

    /// Replies with the longest text, each to 64 records that are far apart.
    fn replies(count: usize) -> Write {
        let note: String = (0..30).map(|number| noise(number).to_string()).collect();
        let reply = |number: u64| {
            let gap = |at: u64| u64::from(noise(at).0[0]) << 8 | u64::from(noise(at).0[1]);
            let references = (number * 64..).take(64).map(|at| (at << 16) + gap(at)).collect();
            let body = Some(Body::Annotated(Annotated { target: None, note: note.clone() }));

            let bytes = Record { body, references, ..Record::default() }.encode_to_vec().into();
            NewRecord { blind: Blind(*noise(number).0.first_chunk().unwrap()), bytes }
        };

        let records = (0..).take(count).map(reply).collect();
        let batch = Batch { request_id: RequestId([7; 16]), records, digests: Vec::new() };
        Write::new(Role::Responder, "reply-all", ReadPoint::of(&ListPartiesResponse::default()), &batch)
    }

    fn refusal(id: &str, keys: &TagKeys, subject: &str) -> Option<Code> {
        Write::from_id(id, keys, subject).unwrap_err().0.code
    }

    #[test]
    fn an_id_is_valid_only_unchanged_for_its_person_and_with_its_keys() {
        let id = replies(1).to_id(&keys(1), "Li", IN_2026).unwrap();
        assert_eq!(Write::from_id(&id, &keys(1), "Li").unwrap(), replies(1));

        assert_eq!(refusal(&id, &keys(1), "li"), Some(Code::UnknownId));
        assert_eq!(refusal(&id, &keys(2), "Li"), Some(Code::UnknownId));
        assert_eq!(refusal("", &keys(1), "Li"), Some(Code::UnknownId));

        for position in [0, 50, id.len() - 2] {
            let mut changed = id.clone();
            changed
                .replace_range(position..=position, if id[position..].starts_with('A') { "B" } else { "A" });
            assert_eq!(refusal(&changed, &keys(1), "Li"), Some(Code::UnknownId), "{position}");
        }
    }

    #[test]
    fn an_id_outlasts_its_year_and_a_new_key() {
        let mut keys = keys(1);
        let id = replies(1).to_id(&keys, "Li", IN_2026).unwrap();

        keys.replace(Year::new(2026).unwrap(), TagKey::new([2; 32]));
        keys.add(Year::new(2027).unwrap(), TagKey::new([3; 32]));
        assert_eq!(Write::from_id(&id, &keys, "Li").unwrap(), replies(1));
    }

    #[test]
    fn the_id_of_the_largest_write_fits_into_a_request() {
        let id = replies(RECORDS_MAX).to_id(&keys(1), "Li", IN_2026).unwrap();
        assert!(id.len() <= ID_BYTES_MAX, "{}", id.len());
    }
}
