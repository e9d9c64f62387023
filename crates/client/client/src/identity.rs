//! The client's certificate and key, reloaded for each connection because services outlive certificates.

use std::sync::Arc;

use muniment_core::ActsFor;
use muniment_io::pem;
use parking_lot::Mutex;
use rustls::client::ResolvesClientCert;
use rustls::crypto::CryptoProvider;
use rustls::sign::CertifiedKey;
use rustls::{InconsistentKeys, SignatureScheme};
use rustls_pki_types::CertificateDer;

use crate::options::{IdentityFiles, OptionsError};
use crate::tls::{certificates, fault, trust_domain, uri_of};

/// The certificate that the client presents to members.
#[derive(Debug)]
pub(crate) struct Identity {
    files: IdentityFiles,
    provider: Arc<CryptoProvider>,
    /// The client's trust domain. It never changes during the client's lifetime.
    pub(crate) trust_domain: String,
    /// The name and the scope of a department's certificate. They never change either.
    pub(crate) department: Option<(String, ActsFor)>,
    /// Locked only to read or replace the value, never while reading files.
    current: Mutex<Arc<CertifiedKey>>,
}

impl Identity {
    pub(crate) fn read(
        files: &IdentityFiles,
        provider: &Arc<CryptoProvider>,
    ) -> Result<Arc<Self>, OptionsError> {
        let (key, trust_domain) = read(files, provider)?;
        let department = department_of(&key);
        let files = files.clone();
        let provider = Arc::clone(provider);
        let current = Mutex::new(Arc::new(key));
        Ok(Arc::new(Self { files, provider, trust_domain, department, current }))
    }

    /// Reloads the files. If they are unusable, as during a rotation, warns and keeps the old certificate.
    pub(crate) fn refresh(&self) {
        match self.read_again() {
            Ok(key) => *self.current.lock() = Arc::new(key),
            Err(error) => {
                tracing::warn!(%error, "cannot reload the client certificate; keeping the current one")
            }
        }
    }

    pub(crate) fn is_outside(&self) -> bool {
        let key = Arc::clone(&self.current.lock());
        uri_of(&key.cert[0]).and_then(|uri| trust_domain(&uri, Some("outside"))).is_ok()
    }

    fn read_again(&self) -> Result<CertifiedKey, OptionsError> {
        let (key, found) = read(&self.files, &self.provider)?;
        if found != self.trust_domain {
            let reason = format!("its trust domain is {found}, expected {}", self.trust_domain);
            return Err(fault(&self.files.certificate, &reason));
        }
        if department_of(&key) != self.department {
            return Err(fault(
                &self.files.certificate,
                &"its scope has changed: restart this program to use it",
            ));
        }
        Ok(key)
    }
}

fn department_of(key: &CertifiedKey) -> Option<(String, ActsFor)> {
    let uri = uri_of(&key.cert[0]).ok()?;
    let (id, acts_for) = ActsFor::split_uri(&uri).ok()?;

    Some((id.rsplit_once('/')?.1.to_owned(), acts_for?))
}

/// Reads the certificate chain and key, and returns them with their trust domain.
fn read(files: &IdentityFiles, provider: &CryptoProvider) -> Result<(CertifiedKey, String), OptionsError> {
    let IdentityFiles { certificate, key: key_file } = files;
    let chain = certificates(certificate)?;
    let key = pem::private_key(key_file).map_err(|reason| fault(key_file, &reason))?;
    let key = provider.key_provider.load_private_key(key).map_err(|error| fault(key_file, &error))?;

    let belongs = |certificate: &CertificateDer<'static>| {
        let pair = CertifiedKey::new(vec![certificate.clone()], Arc::clone(&key)).keys_match();
        // Kinds of keys that can't be compared fail at the first handshake.
        matches!(pair, Ok(()) | Err(rustls::Error::InconsistentKeys(InconsistentKeys::Unknown)))
    };
    match chain.iter().position(belongs) {
        Some(0) => {}
        Some(position) => {
            let reason = format!(
                "the key matches certificate number {} in the file: put that certificate first, followed by \
                 its issuers",
                position + 1
            );
            return Err(fault(certificate, &reason));
        }
        None => {
            let reason = format!("the key does not match the certificate in {}", certificate.display());
            return Err(fault(key_file, &reason));
        }
    }

    let domain = uri_of(&chain[0]).and_then(|uri| trust_domain(&uri, None));
    let domain = domain.map_err(|error| fault(certificate, &error))?;
    Ok((CertifiedKey::new(chain, key), domain))
}

impl ResolvesClientCert for Identity {
    fn resolve(&self, _: &[&[u8]], _: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        Some(Arc::clone(&self.current.lock()))
    }

    fn has_certs(&self) -> bool {
        true
    }
}
