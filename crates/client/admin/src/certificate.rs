//! The fields of a client certificate that administration needs.

use std::path::Path;

use muniment_core::{ActsFor, BureauNumber, Hash, Suite, v1};
use muniment_io::UsageError;
use muniment_io::pem;
use x509_parser::extensions::GeneralName;
use x509_parser::time::ASN1Time;

const SCHEME: &str = "spiffe://";

/// What a certificate's holder may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// A member, a replica or a backup job.
    Node,
    /// An administrator, who casts the bureau's votes.
    Admin,
    /// A service with all of the bureau's rights to read and write.
    Client,
    /// A bureau without a member.
    Outside,
    /// A service behind which staff sign in: `console`, `clerk` or `reader`.
    Staff,
    /// A service with one automatic job: `reporter`, `checker` or `stamper`.
    SingleJob,
    /// Members refuse it.
    Unknown,
}

impl Role {
    fn of(name: &str) -> Self {
        match name {
            "node" => Self::Node,
            "admin" => Self::Admin,
            "client" => Self::Client,
            "outside" => Self::Outside,
            "console" | "clerk" | "reader" => Self::Staff,
            "reporter" | "checker" | "stamper" => Self::SingleJob,
            _ => Self::Unknown,
        }
    }
}

/// The first certificate of a PEM file.
pub struct Certificate {
    /// SHA-256 of its DER form.
    pub fingerprint: Hash,
    /// SHA-256 of its `SubjectPublicKeyInfo`.
    pub key: Hash,
    /// The role in its SPIFFE name, as it is spelled there.
    pub role_name: String,
    /// The holder's name, which follows the role.
    pub name: String,
    /// The scope of a department. Without one, its holder acts for the whole bureau.
    pub acts_for: Option<ActsFor>,
    /// The trust domain in its SPIFFE name, which identifies its bureau.
    pub trust_domain: String,
    /// The bureau that it names, if it is an outside certificate.
    pub outside: Option<BureauNumber>,
    /// When it is valid.
    pub valid: v1::Period,
}

impl Certificate {
    /// What its holder may do.
    #[must_use]
    pub fn role(&self) -> Role {
        Role::of(&self.role_name)
    }

    /// Reads the first certificate of a PEM file.
    pub fn read(file: &Path) -> Result<Self, UsageError> {
        let invalid = |reason: String| UsageError(format!("{}: {reason}", file.display()));
        Self::parse(&pem::certificates(file).map_err(invalid)?[0]).map_err(invalid)
    }

    pub(crate) fn parse(der: &[u8]) -> Result<Self, String> {
        let (_, parsed) = x509_parser::parse_x509_certificate(der)
            .map_err(|error| format!("cannot parse the certificate: {error}"))?;

        let names = parsed.subject_alternative_name().ok().flatten();
        let mut uris =
            names.iter().flat_map(|names| &names.value.general_names).filter_map(|name| match name {
                GeneralName::URI(uri) => Some(*uri),
                _ => None,
            });
        let uri = uris.next().filter(|_| uris.next().is_none());
        let (id, acts_for) = ActsFor::split_uri(uri.unwrap_or_default())
            .map_err(|error| format!("the certificate's scope is invalid: {error}"))?;

        let (trust_domain, path) = id
            .strip_prefix(SCHEME)
            .and_then(|id| id.split_once('/'))
            .filter(|(_, path)| path.matches('/').count() <= 1)
            .ok_or("the first certificate has no URI of the form spiffe://<trust domain>/client/<name>")?;
        let outside = path
            .strip_prefix("outside/")
            .filter(|_| acts_for.is_none())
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
            role_name: role.to_owned(),
            name: name.to_owned(),
            acts_for,
            trust_domain: trust_domain.to_owned(),
            outside,
            valid,
        })
    }
}
