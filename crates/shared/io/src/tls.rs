//! The cryptography of every TLS connection.

use std::sync::Arc;

use rustls::crypto::CryptoProvider;

/// The ring provider. It is named, because rustls would otherwise use whichever provider is compiled in.
#[must_use]
#[expect(deprecated, reason = "ring has no post-quantum key exchange, but aws-lc is a large C library")]
pub fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}
