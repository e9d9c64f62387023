//! The key of an import: what only its bureau can compute of its own rows.

use std::path::Path;

use anyhow::Context as _;
use muniment_core::v1::Record;
use muniment_core::{Hash, Suite};
use muniment_intake::event::{self, MADE, WITHHELD};
use prost::Message as _;

use crate::Unusable;
use crate::origin::Fingerprint;

/// How many streams all imports of a key share: a ledger knows some 50,000 at a time, for all its bureaus.
const STREAMS: u16 = 4_096;
/// A stream's name is this prefix, and so many bytes of a keyed hash as [`letters`]. The rules know it by that form.
const STREAM_PREFIX: &str = "import-";
const STREAM_BYTES: usize = 8;

/// What a row, a file or a stream is known by here.
pub(crate) type Name = [u8; 16];

/// A credential of the bureau, to be kept like the key of its certificate. Whoever has it can guess what withheld records say.
#[derive(Clone)]
pub(crate) struct ImportKey(pub(crate) [u8; 32]);

impl ImportKey {
    pub(crate) fn read(file: &Path) -> anyhow::Result<Self> {
        let key = muniment_io::read_small(file, 1024)
            .with_context(|| format!("read the import key {}", file.display()))?;
        let key = key.try_into().map_err(|_| {
            Unusable(format!("{} is not an import key: it must have 32 bytes", file.display()))
        })?;
        Ok(Self(key))
    }

    /// Names the event that a record reports, whatever its place, its citation and whoever made its id: equal rows have
    /// equal names. The second name includes the citation; blinds are encrypted by it.
    ///
    /// It changes `record`: its place in a stream is taken out, and an id that an importer made is cut back to [`MADE`].
    pub(crate) fn event(&self, record: &mut Record) -> (Name, Name) {
        let cited = self.content(record);
        let Some(citation) = event::citation(record).and_then(Option::take) else { return (cited, cited) };
        let event = self.content(record);
        if let Some(field) = event::citation(record) {
            *field = Some(citation);
        }
        (event, cited)
    }

    fn content(&self, record: &mut Record) -> Name {
        record.stream = None;
        if event::is_registered(record) {
            let body = Record { body: record.body.clone(), ..Record::default() };
            return self.name(b"event", &body.encode_to_vec());
        }
        if let Some(exchange) = event::exchange(record).filter(|exchange| exchange.starts_with(MADE)) {
            exchange.truncate(MADE.len());
        }
        self.name(b"event", &record.encode_to_vec())
    }

    /// Gives an exchange whose id the ledger refuses one that is made of it: rows are as equal by that as by their own.
    pub(crate) fn name_exchange(&self, record: &mut Record, refused_id: &[u8]) {
        if let Some(exchange) = event::exchange(record) {
            *exchange = format!("{WITHHELD}{}", letters(&self.name(b"exchange", refused_id)));
        }
    }

    /// The stream for the rows of a file that begins with this event.
    pub(crate) fn stream(&self, first: &Name) -> String {
        let [high, low, ..] = self.name(b"file", first);
        self.numbered_stream(u16::from_be_bytes([high, low]) % STREAMS)
    }

    /// All streams that this key can write to.
    pub(crate) fn streams(&self) -> impl Iterator<Item = String> {
        (0..STREAMS).map(|number| self.numbered_stream(number))
    }

    fn numbered_stream(&self, number: u16) -> String {
        format!("{STREAM_PREFIX}{}", letters(&self.name(b"stream", &number.to_be_bytes())[..STREAM_BYTES]))
    }

    /// Names a row by the digest of its file up to it; `branch` tells files that begin alike.
    pub(crate) fn fingerprint(&self, branch: &Name, digest: &Hash) -> Fingerprint {
        let name = self.name(b"row", &[&branch[..], &digest.0].concat());
        std::array::from_fn(|at| name[at])
    }

    /// A keyed hash.
    pub(crate) fn name(&self, label: &[u8], input: &[u8]) -> Name {
        let digest = Suite::Blake3.hash(&[b"muniment/v1/import ", label, b"\0", &self.0, input]);
        let mut name = [0; 16];
        name.copy_from_slice(&digest.0[..16]);
        name
    }
}

/// Half bytes as letters from a to p: digits might look like somebody's telephone number.
pub(crate) fn letters(bytes: &[u8]) -> String {
    bytes.iter().flat_map(|byte| [byte >> 4, byte & 15]).map(|half| char::from(b'a' + half)).collect()
}
