//! The client's bound key, with which it signs admissions for members of other bureaus.

use std::path::{Path, PathBuf};

use bytes::Bytes;
use muniment_core::admission::{Admission, Submission};
use muniment_core::keys::SigningKey;
use muniment_core::limits::BATCH_RECORDS_MAX;
use muniment_core::{Hash, RequestId, key_file};
use parking_lot::Mutex;

use crate::call::Purpose;
use crate::client::Client;
use crate::member::Bureau;
use crate::options::OptionsError;
use crate::tls::fault;

/// A key file. It is read for every signature, so that a new key needs no restart.
pub(crate) struct Signer {
    file: PathBuf,
    last_read: Mutex<SigningKey>,
}

impl Signer {
    pub(crate) fn open(file: &Path) -> Result<Self, OptionsError> {
        Ok(Self { file: file.to_owned(), last_read: Mutex::new(read(file)?) })
    }

    fn key(&self) -> SigningKey {
        let read = read(&self.file);
        let mut key = self.last_read.lock();
        match read {
            Ok(read) => *key = read,
            Err(error) => tracing::warn!(%error, "cannot reload the admission key; keeping the current one"),
        }
        key.clone()
    }
}

fn read(file: &Path) -> Result<SigningKey, OptionsError> {
    let text = muniment_io::read_small_text(file).map_err(|error| fault(file, &error))?;
    let seed = key_file::decode(&text).ok_or_else(|| {
        fault(file, &"not an Ed25519 key in PKCS #8 PEM: create the admission key with `muniment key bind`")
    })?;
    Ok(SigningKey::from_seed(&seed))
}

impl Client {
    pub(crate) fn write_purpose(&self, request_id: RequestId) -> Purpose {
        if self.signer().is_some() { Purpose::Signed(request_id) } else { Purpose::Write(request_id) }
    }

    /// The admission that a member of `bureau` needs for these submissions, signed now. It is empty for the
    /// client's own member, which signs for it, and if the client has no key.
    pub(crate) fn admission<'a>(
        &self,
        bureau: Bureau,
        submissions: impl IntoIterator<Item = (RequestId, &'a [Hash])>,
    ) -> Bytes {
        let Some(signer) = self.signer().filter(|_| bureau == Bureau::Other) else { return Bytes::new() };

        let (mut listed, mut digests) = (Vec::new(), Vec::new());
        for (request_id, records) in submissions {
            listed.push(Submission { request_id, count: u32::try_from(records.len()).unwrap_or(u32::MAX) });
            digests.extend_from_slice(records);
        }

        // The member refuses a batch of this size before it looks for a signature.
        if !(1..=BATCH_RECORDS_MAX).contains(&digests.len()) {
            return Bytes::new();
        }

        let trust = self.trust();
        Admission::sign(trust.suite, &trust.origin, &signer.key(), self.ledger_time(), listed, digests)
            .encode()
            .into()
    }
}
