//! The import key, from which a bureau derives names for its rows that nobody else can compute.

use std::path::Path;

use muniment_core::v1::{LicenceIssued, Record};
use muniment_core::{Hash, Suite};
use muniment_log_parser::event::{self, GENERATED, WITHHELD};
use prost::Message as _;

use crate::ImportError;
use crate::error::During as _;
use crate::origin::Fingerprint;

/// A keyed hash that identifies a row, a file or a stream.
pub(crate) type Name = [u8; 16];

/// A bureau's secret for recognising imported rows. Its holder can confirm guesses about records whose
/// content is withheld, so protect it like the certificate's key.
#[derive(Clone, PartialEq, Eq)]
pub struct ImportKey(pub(crate) [u8; 32]);

impl ImportKey {
    pub(crate) fn read(file: &Path) -> Result<Self, ImportError> {
        let key = muniment_io::read_small(file, 1024)
            .during(|| format!("read the import key {}", file.display()))?;
        let key = key.try_into().map_err(|_| {
            ImportError::Unusable(format!("{} is not an import key: it must have 32 bytes", file.display()))
        })?;
        Ok(Self(key))
    }

    /// Returns two names for a record's event. The first ignores its stream position, citation, tags and
    /// generated ID, so equal rows have equal names. The second includes the citation and the tags, and
    /// encrypts the blind.
    ///
    /// It changes `record`: the stream position is removed, and a generated ID is truncated to [`GENERATED`].
    pub(crate) fn event(&self, record: &mut Record) -> (Name, Name) {
        let cited = self.content(record);
        if let Some(mut untagged) = event::without_tags(record) {
            return (self.event(&mut untagged).0, cited);
        }
        let Some(citation) = event::citation(record).and_then(Option::take) else { return (cited, cited) };
        let event = self.content(record);
        if let Some(field) = event::citation(record) {
            *field = Some(citation);
        }
        (event, cited)
    }

    fn content(&self, record: &mut Record) -> Name {
        record.stream = None;
        if let Some(exchange) = event::exchange(record).filter(|exchange| exchange.starts_with(GENERATED)) {
            exchange.truncate(GENERATED.len());
        }
        self.name(b"event", &record.encode_to_vec())
    }

    /// The markers for the persons of an event with an ID: first one that means "this event has tags", then
    /// one for each tag. Empty if the record has no tags.
    pub(crate) fn persons(&self, event: &Name, record: &Record) -> Vec<Name> {
        let tags = event::subject_tags(record);
        let marked = tags.first().map(|_| &[][..]).into_iter().chain(tags.iter().map(Vec::as_slice));
        marked.map(|tag| self.person(event, tag)).collect()
    }

    /// The name that marks an event as having the person with this tag.
    pub(crate) fn person(&self, event: &Name, tag: &[u8]) -> Name {
        self.name(b"person", &[event, tag].concat())
    }

    /// Replaces an exchange ID that the ledger refuses by its keyed hash, so that only equal IDs stay equal.
    pub(crate) fn withhold_exchange(&self, record: &mut Record, refused_id: &[u8]) {
        if let Some(exchange) = event::exchange(record) {
            *exchange = self.withheld_id(refused_id);
        }
    }

    pub(crate) fn withheld_id(&self, refused_id: &[u8]) -> String {
        format!("{WITHHELD}{}", letters(&self.name(b"exchange", refused_id)))
    }

    /// Identifies a row by the digest of its file up to it. `branch` distinguishes files with the same start.
    pub(crate) fn fingerprint(&self, branch: &Name, digest: &Hash) -> Fingerprint {
        let name = self.name(b"row", &[&branch[..], &digest.0].concat());
        std::array::from_fn(|at| name[at])
    }

    /// Salts a licence's digest, so that nobody can confirm a guess of the value that it was made from.
    pub(crate) fn salt(&self, issue: &mut LicenceIssued) {
        let input = [&issue.digest, issue.licence.as_bytes()].concat();
        issue.digest = self.hash(b"licence digest", &input).0.to_vec();
    }

    fn hash(&self, label: &[u8], input: &[u8]) -> Hash {
        Suite::Blake3.hash(&[b"muniment/v1/import ", label, b"\0", &self.0, input])
    }

    pub(crate) fn name(&self, label: &[u8], input: &[u8]) -> Name {
        let digest = self.hash(label, input);
        let mut name = [0; 16];
        name.copy_from_slice(&digest.0[..16]);
        name
    }
}

/// Encodes each half byte as a letter from a to p, because digits might look like a telephone number.
pub(crate) fn letters(bytes: &[u8]) -> String {
    bytes.iter().flat_map(|byte| [byte >> 4, byte & 15]).map(|half| char::from(b'a' + half)).collect()
}
