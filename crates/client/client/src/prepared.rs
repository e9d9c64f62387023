//! Prepared submissions, whose bytes, blind and request ID stay the same in every retry.

use bytes::Bytes;
use muniment_core::digest::{record_digest, record_digests};
use muniment_core::record::NewRecord;
use muniment_core::record::SCHEMA_VERSION;
use muniment_core::{Blind, Condition, Hash, RequestId, TreeSize, record, v1};

use crate::client::Client;
use crate::error::Error;

/// One record, ready to be submitted. Keep it until its outcome is known.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Prepared {
    /// The submission's id.
    pub request_id: RequestId,
    /// The record's bytes and blind.
    pub record: NewRecord,
    /// The record's digest, by which it can be found later.
    pub digest: Hash,
}

/// Several records under one request id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Batch {
    /// The submission's id.
    pub request_id: RequestId,
    /// The records, in order.
    pub records: Vec<NewRecord>,
    /// Their digests.
    pub digests: Vec<Hash>,
}

impl Prepared {
    /// Makes a decision conditional: the ledger refuses it with `CONDITION_FAILED` if a record beyond `size` has
    /// changed its grant, entry, licence or case. Take `size` from the header of the read on which it rests.
    #[must_use]
    pub fn if_unchanged_since(self, size: TreeSize) -> Self {
        Self { request_id: self.request_id.with_condition(Condition::UnchangedSince(size)), ..self }
    }
}

impl Batch {
    /// As [`Prepared::if_unchanged_since`], for each record. They do not count as changes for each other.
    #[must_use]
    pub fn if_unchanged_since(self, size: TreeSize) -> Self {
        Self { request_id: self.request_id.with_condition(Condition::UnchangedSince(size)), ..self }
    }
}

impl Client {
    /// Encodes a record canonically, and generates its blind and request ID. Fills in the schema version,
    /// ledger ID and submitter if they are absent. Nothing is sent.
    ///
    /// # Errors
    /// [`Error::Record`] if the record is invalid, or [`Error::Random`].
    pub fn prepare(&self, record: v1::Record) -> Result<Prepared, Error> {
        self.prepare_with(record, self.blind()?)
    }

    /// As [`Self::prepare`], with a blind that the caller can reproduce: a resubmitted record of a stream is
    /// a duplicate only if it has the same blind. The blind must be as hard to guess as a random one.
    ///
    /// # Errors
    /// As [`Self::prepare`].
    pub fn prepare_with(&self, record: v1::Record, blind: Blind) -> Result<Prepared, Error> {
        let record = NewRecord { blind, bytes: self.encode(record)? };
        let digest = record_digest(self.trust().suite, &blind, &record.bytes);
        Ok(Prepared { request_id: self.request_id()?, record, digest })
    }

    /// As [`Self::prepare`], for several records under one request ID.
    ///
    /// # Errors
    /// As [`Self::prepare`], for the first invalid record.
    pub fn prepare_batch(&self, records: impl IntoIterator<Item = v1::Record>) -> Result<Batch, Error> {
        let encoded = records.into_iter().map(|record| self.encode(record)).collect::<Result<Vec<_>, _>>()?;
        let mut blinds = vec![[0; 16]; encoded.len()];
        getrandom::fill(blinds.as_flattened_mut()).map_err(Error::Random)?;
        let records: Vec<NewRecord> = encoded
            .into_iter()
            .zip(blinds)
            .map(|(bytes, blind)| NewRecord { blind: Blind(blind), bytes })
            .collect();
        let digests = record_digests(
            self.trust().suite,
            records.iter().map(|record| (&record.blind, &record.bytes[..])),
        );
        Ok(Batch { request_id: self.request_id()?, records, digests })
    }

    fn encode(&self, mut record: v1::Record) -> Result<Bytes, Error> {
        if record.schema_version == 0 {
            record.schema_version = SCHEMA_VERSION;
        }
        if record.ledger_id.is_empty() {
            record.ledger_id = self.trust().ledger_id.0.to_vec();
        }
        if record.submitter == 0 {
            record.submitter = self.bureau().map_or(0, |bureau| bureau.0);
        }
        Ok(record::encode_for(&record, Some(&self.trust().ledger_id))?.into())
    }

    fn blind(&self) -> Result<Blind, Error> {
        let mut blind = [0; 16];
        getrandom::fill(&mut blind).map_err(Error::Random)?;
        Ok(Blind(blind))
    }

    /// A new request ID with this machine's time, corrected by the ledger's.
    pub(crate) fn request_id(&self) -> Result<RequestId, Error> {
        let mut random = [0; 10];
        getrandom::fill(&mut random).map_err(Error::Random)?;
        Ok(RequestId::new(self.ledger_time(), random))
    }
}
