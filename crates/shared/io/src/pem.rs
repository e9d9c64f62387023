//! Reads certificates and keys from PEM files. Errors are messages for the operator.

use std::path::Path;

use muniment_core::pem::{Wanted, fault};
use rustls_pki_types::pem::PemObject as _;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};

const BYTES_MAX: usize = 16 * 1024 * 1024;

/// Reads the certificates of a file, at least one.
///
/// # Errors
/// If the file cannot be read or has no valid certificate. The message says what it contains instead.
pub fn certificates(file: &Path) -> Result<Vec<CertificateDer<'static>>, String> {
    let text = read(file)?;
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&text).collect();
    found.ok().filter(|found| !found.is_empty()).ok_or_else(|| fault(&text, Wanted::Certificate))
}

/// Reads the first private key of a file.
///
/// # Errors
/// If the file cannot be read or has no valid key. The message says what it contains instead.
pub fn private_key(file: &Path) -> Result<PrivateKeyDer<'static>, String> {
    let text = read(file)?;
    PrivateKeyDer::from_pem_slice(&text).map_err(|_| fault(&text, Wanted::PrivateKey))
}

/// The text without byte order marks. Files that were concatenated have one at each start.
fn read(file: &Path) -> Result<Vec<u8>, String> {
    let bytes = crate::read_small(file, BYTES_MAX).map_err(|error| error.to_string())?;
    Ok(String::from_utf8_lossy(&bytes).replace('\u{feff}', "").into_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_from_a_windows_editor_are_read_also_when_concatenated() {
        let made = rcgen::generate_simple_self_signed(["a.example".to_owned()]).unwrap();
        let parts = [made.cert.pem(), made.cert.pem(), made.signing_key.serialize_pem()];
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, parts.map(|text| format!("\u{feff}{}", text.replace('\n', "\r\n"))).concat())
            .unwrap();
        assert_eq!(certificates(file.path()).unwrap(), [made.cert.der().clone(), made.cert.der().clone()]);
        assert_eq!(private_key(file.path()).unwrap().secret_der(), made.signing_key.serialize_der());
        assert!(certificates(Path::new("/dev/zero")).unwrap_err().contains("larger than 16777216 bytes"));
    }
}
