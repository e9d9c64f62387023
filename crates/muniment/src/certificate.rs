//! The fields of a client certificate that the command line needs.

use std::path::Path;

use muniment_core::{BureauNumber, Hash, Suite, v1};
use muniment_io::UsageError;
use muniment_io::pem;
use x509_parser::extensions::GeneralName;
use x509_parser::time::ASN1Time;

/// The first certificate of a PEM file.
pub(crate) struct Certificate {
    /// SHA-256 of its DER form.
    pub(crate) fingerprint: Hash,
    /// SHA-256 of its `SubjectPublicKeyInfo`.
    pub(crate) key: Hash,
    /// The role and the name in its SPIFFE name.
    pub(crate) role: String,
    pub(crate) name: String,
    /// The trust domain in its SPIFFE name, which identifies its bureau.
    pub(crate) trust_domain: String,
    /// The bureau that it names, if it is an outside certificate.
    pub(crate) outside: Option<BureauNumber>,
    pub(crate) valid: v1::Period,
}

impl Certificate {
    pub(crate) fn read(file: &Path) -> Result<Self, UsageError> {
        let invalid = |reason: String| UsageError(format!("{}: {reason}", file.display()));
        Self::parse(&pem::certificates(file).map_err(invalid)?[0]).map_err(invalid)
    }

    pub(crate) fn parse(der: &[u8]) -> Result<Self, String> {
        let (_, parsed) = x509_parser::parse_x509_certificate(der)
            .map_err(|error| format!("cannot parse the certificate: {error}"))?;
        let names = parsed.subject_alternative_name().ok().flatten();
        let id = names.iter().flat_map(|names| &names.value.general_names).find_map(|name| match name {
            GeneralName::URI(uri) => uri.strip_prefix("spiffe://")?.split_once('/'),
            _ => None,
        });
        let (trust_domain, path) =
            id.ok_or("the first certificate has no URI of the form spiffe://<trust domain>/client/<name>")?;
        let outside = path
            .strip_prefix("outside/")
            .and_then(|name| name.parse().ok().map(BureauNumber).filter(|bureau| bureau.to_string() == name));
        let millis = |time: ASN1Time| u64::try_from(time.timestamp()).unwrap_or(0) * 1_000;
        let validity = parsed.validity();
        // X.509 includes the last second. One more millisecond would exceed the year 9999 ("no expiry").
        let valid =
            v1::Period { from_ms: millis(validity.not_before), to_ms: millis(validity.not_after) + 999 };
        let (role, name) = path.split_once('/').unwrap_or((path, ""));
        Ok(Self {
            fingerprint: Suite::Sha256.hash(&[der]),
            key: Suite::Sha256.hash(&[parsed.public_key().raw]),
            role: role.to_owned(),
            name: name.to_owned(),
            trust_domain: trust_domain.to_owned(),
            outside,
            valid,
        })
    }
}
