//! When the bridge's certificates expire.

use std::path::PathBuf;

use muniment_io::pem;

pub(crate) const INTAKE: &str = "intake";
pub(crate) const PERMITS: &str = "permits";
pub(crate) const CLIENT: &str = "client";

/// The files of the bridge's certificates, each with the name of its use: `intake`, `permits`, `client`, or
/// `client:NAME` for a source's own context.
pub(crate) struct Certificates(pub(crate) Vec<(String, PathBuf)>);

impl Certificates {
    /// When each expires, in seconds since 1970. It reads the files, as new connections do. One that cannot
    /// be read is left out, because the previous certificate then stays in use.
    pub(crate) fn expiries(&self) -> impl Iterator<Item = (&String, i64)> {
        self.0.iter().filter_map(|(name, file)| {
            let chain = pem::certificates(file).ok()?;
            let (_, certificate) = x509_parser::parse_x509_certificate(chain.first()?).ok()?;
            Some((name, certificate.validity().not_after.timestamp()))
        })
    }

    /// The name of an expired certificate that makes the bridge unready: a listener's, or a client's if all
    /// of those have expired. One bureau's expired certificate must not stop the other bureaus' routes.
    pub(crate) fn disabling(&self, now: i64) -> Option<&String> {
        let expired: Vec<&String> =
            self.expiries().filter(|(_, expiry)| *expiry < now).map(|(name, _)| name).collect();
        let is_any_valid =
            self.0.iter().any(|(name, _)| name.starts_with(CLIENT) && !expired.contains(&name));
        expired.into_iter().find(|name| !name.starts_with(CLIENT) || !is_any_valid)
    }
}
