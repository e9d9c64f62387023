//! The cryptography of every TLS connection, and the words for a failed handshake.

use std::io;
use std::sync::Arc;

use muniment_core::UnixMillis;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::UnixTime;
use rustls::{CertificateError, Error, OtherError};

use crate::clock::utc;

/// How [`handshake_fault`] begins if the other side's certificate has expired, or is not valid yet.
pub const OUT_OF_DATE: &str = "its certificate is out of date";

/// The ring provider. It is named, because rustls would otherwise use whichever provider is compiled in.
#[must_use]
#[expect(deprecated, reason = "ring has no post-quantum key exchange, but aws-lc is a large C library")]
pub fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

/// Why a handshake failed. rustls would print times as seconds since 1970, and a verifier's own error in its debug form.
#[must_use]
pub fn handshake_fault(error: &io::Error) -> String {
    let Some(Error::InvalidCertificate(fault)) = error.get_ref().and_then(|error| error.downcast_ref())
    else {
        return error.to_string();
    };
    let date = |time: &UnixTime| utc(UnixMillis(time.as_secs().saturating_mul(1_000)));

    match fault {
        CertificateError::Other(OtherError(refusal)) => refusal.to_string(),
        CertificateError::ExpiredContext { time, not_after } => {
            format!(
                "{OUT_OF_DATE}: it expired at {}, and this machine's time is {}",
                date(not_after),
                date(time)
            )
        }
        CertificateError::NotValidYetContext { time, not_before } => {
            format!(
                "{OUT_OF_DATE}: it is valid from {}, and this machine's time is {}",
                date(not_before),
                date(time)
            )
        }
        _ => error.to_string(),
    }
}
