//! The SPIFFE ID in a certificate, and the identity that it proves.

use std::fmt;

use muniment_core::acts_for::{ActsForError, URI_SEGMENT};
use muniment_core::{ActsFor, BureauNumber};
use sha2::{Digest as _, Sha256};
use thiserror::Error;
use x509_parser::extensions::GeneralName;
use x509_parser::parse_x509_certificate;

use super::role::Role;

/// The maximum size of a SPIFFE ID (SPIFFE-ID 2.3).
const ID_BYTES_MAX: usize = 2048;
const NAME_BYTES_MAX: usize = 255;
/// What the URI of an outside certificate has in place of a role.
const OUTSIDE: &str = "outside";
/// The most characters of untrusted text that an error quotes.
const SHOWN_MAX: usize = 120;

/// A bearer's name in a certificate: `spiffe://<trust domain>/<role>/<name>`. A department's continues with
/// `/acts-for/<entry>/...`, which a node that does not know scopes refuses.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SpiffeId {
    /// The bureau's trust domain.
    pub trust_domain: String,
    /// The role: the first segment of the path.
    pub role: Role,
    /// The name: the second segment, 1 to 255 letters, digits, dots, hyphens and underscores.
    pub name: String,
    /// The scope of a department. Without one, the bearer acts for the whole bureau.
    pub acts_for: Option<ActsFor>,
}

/// The other end of a connection, after its certificate was verified.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The bureau whose CA issued the certificate, or to which the ledger pins it.
    pub bureau: BureauNumber,
    /// That bureau's trust domain.
    pub trust_domain: String,
    /// The role in the certificate.
    pub role: Role,
    /// The name in the certificate.
    pub name: String,
    /// The scope in the certificate.
    pub acts_for: Option<ActsFor>,
    /// Fingerprint: SHA-256 of the certificate's DER.
    pub certificate: [u8; 32],
    /// SHA-256 of its `SubjectPublicKeyInfo`. Anyone can change the fingerprint, by negating a part of an
    /// ECDSA signature, but not this.
    pub key: [u8; 32],
    /// When the certificate expires, in seconds since 1970.
    pub expires_at: i64,
    /// Whether only removed nodes have that CA. Such a bearer may only learn of its removal.
    pub is_former: bool,
    /// Whether the ledger pins the certificate. The role is then `Client`, and the domain is not verified.
    pub is_outside: bool,
}

/// Why a certificate has no valid identity.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum IdentityError {
    /// It is not an X.509 certificate, or its names cannot be parsed.
    #[error("the certificate cannot be parsed: {0}")]
    Malformed(String),
    /// It does not have exactly one URI name. The common name and DNS names do not count.
    #[error("the certificate has {0} URI names, not exactly one")]
    UriNames(usize),
    /// The URI is not a SPIFFE ID.
    #[error("the certificate's URI {0:?} is not spiffe://<trust domain>/<role>/<name>")]
    NotSpiffe(String),
    /// The role is unknown.
    #[error(
        "the certificate's role {0:?} is not node, admin, client, console, reader, reporter, checker or stamper"
    )]
    UnknownRole(String),
    /// The scope is invalid.
    #[error("the certificate's scope is invalid: {0}")]
    Scope(#[from] ActsForError),
    /// The role serves the whole bureau.
    #[error("a certificate with the role {0} serves the whole bureau, and cannot have a scope")]
    ScopedRole(Role),
    /// No bureau of this ledger has that trust domain.
    #[error("no bureau of this ledger has the trust domain {0:?}")]
    UnknownTrustDomain(String),
}

impl SpiffeId {
    /// The name of a node.
    #[must_use]
    pub fn node(trust_domain: &str, name: &str) -> Self {
        Self {
            trust_domain: trust_domain.to_owned(),
            role: Role::Node,
            name: name.to_owned(),
            acts_for: None,
        }
    }

    /// The name that a bureau's read replicas share. Clients accept it as a node's. Peers do not, because a
    /// member's name is its bureau's code.
    #[must_use]
    pub fn replica(trust_domain: &str, code: &str) -> Self {
        Self::node(trust_domain, &format!("{code}-replica"))
    }

    /// The name of a bureau's backup job. Its member serves it the feed, and nothing else.
    #[must_use]
    pub fn backup(trust_domain: &str, code: &str) -> Self {
        Self::node(trust_domain, &format!("{code}-backup"))
    }

    /// Parses an ID in its canonical form: no other letter case, query or port, and no further segment but a scope's.
    ///
    /// # Errors
    /// If it is no such ID, or its role or scope is invalid.
    pub fn parse(uri: &str) -> Result<Self, IdentityError> {
        if uri.len() > ID_BYTES_MAX {
            return Err(IdentityError::NotSpiffe(shown(uri)));
        }

        let (id, acts_for) = ActsFor::split_uri(uri)?;
        let [trust_domain, segment, name] = segments(id)?;
        let role = Role::of_segment(segment).ok_or_else(|| IdentityError::UnknownRole(shown(segment)))?;

        if acts_for.is_some() && !role.may_have_scope() {
            return Err(IdentityError::ScopedRole(role));
        }
        Ok(Self { trust_domain: trust_domain.to_owned(), role, name: name.to_owned(), acts_for })
    }

    /// Reads the one URI name of a certificate. Nothing is verified here: [`super::Trust::verify`] does that.
    ///
    /// # Errors
    /// [`IdentityError`], except for an unknown trust domain, which is not checked here.
    pub fn of_certificate(der: &[u8]) -> Result<Self, IdentityError> {
        Self::parse(&only_uri(der)?)
    }
}

impl fmt::Display for SpiffeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "spiffe://{}/{}/{}", self.trust_domain, self.role, self.name)?;
        self.acts_for.iter().try_for_each(|scope| write!(f, "/{URI_SEGMENT}/{}", scope.encode()))
    }
}

impl Identity {
    pub(super) fn new(bureau: BureauNumber, id: SpiffeId, der: &[u8], is_former: bool) -> Self {
        let SpiffeId { trust_domain, role, name, acts_for } = id;
        let certificate = Sha256::digest(der).into();
        let (key, expires_at) = parse_x509_certificate(der)
            .map(|(_, parsed)| {
                (Sha256::digest(parsed.public_key().raw).into(), parsed.validity().not_after.timestamp())
            })
            .expect("its name was read from it");
        Self {
            bureau,
            trust_domain,
            role,
            name,
            acts_for,
            certificate,
            key,
            expires_at,
            is_former,
            is_outside: false,
        }
    }

    /// The identity that a certificate claims, if its URI is `spiffe://<domain>/outside/<bureau number>`.
    pub(super) fn of_outsider(der: &[u8]) -> Option<Self> {
        let uri = only_uri(der).ok()?;
        let [trust_domain, OUTSIDE, name] = segments(&uri).ok()? else { return None };
        let bureau = name.parse().ok().map(BureauNumber).filter(|bureau| bureau.to_string() == name)?;
        let id = SpiffeId {
            trust_domain: trust_domain.to_owned(),
            role: Role::Client,
            name: name.to_owned(),
            acts_for: None,
        };
        Some(Self { is_outside: true, ..Self::new(bureau, id, der, false) })
    }

    /// The name as it is written in the certificate, unless that is an outside one.
    #[must_use]
    pub fn spiffe_id(&self) -> SpiffeId {
        let Self { trust_domain, role, name, acts_for, .. } = self;
        SpiffeId {
            trust_domain: trust_domain.clone(),
            role: *role,
            name: name.clone(),
            acts_for: acts_for.clone(),
        }
    }
}

impl fmt::Display for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.spiffe_id().fmt(f)
    }
}

/// The one URI among a certificate's names.
fn only_uri(der: &[u8]) -> Result<String, IdentityError> {
    let (rest, certificate) =
        parse_x509_certificate(der).map_err(|error| IdentityError::Malformed(error.to_string()))?;
    if !rest.is_empty() {
        return Err(IdentityError::Malformed(format!("{} trailing bytes", rest.len())));
    }

    // This also fails if the extension occurs twice.
    let names = certificate
        .subject_alternative_name()
        .map_err(|error| IdentityError::Malformed(error.to_string()))?
        .map_or(&[][..], |extension| &extension.value.general_names);

    let mut uris = Vec::new();
    for name in names {
        match name {
            GeneralName::URI(uri) => uris.push(*uri),
            // It might be a URI that another parser reads differently.
            GeneralName::Invalid(..) => {
                return Err(IdentityError::Malformed("one of its names cannot be parsed".to_owned()));
            }
            _ => {}
        }
    }

    let [uri] = uris[..] else { return Err(IdentityError::UriNames(uris.len())) };
    Ok(uri.to_owned())
}

/// The trust domain, the role and the name of a canonical ID.
fn segments(uri: &str) -> Result<[&str; 3], IdentityError> {
    let not_spiffe = || IdentityError::NotSpiffe(shown(uri));
    let rest = uri.strip_prefix("spiffe://").ok_or_else(not_spiffe)?;
    match rest.split('/').collect::<Vec<_>>()[..] {
        [trust_domain, role, name] if is_segment(trust_domain) && is_segment(name) => {
            Ok([trust_domain, role, name])
        }
        _ => Err(not_spiffe()),
    }
}

fn is_segment(text: &str) -> bool {
    let allowed = |byte: u8| byte.is_ascii_alphanumeric() || b".-_".contains(&byte);
    (1..=NAME_BYTES_MAX).contains(&text.len()) && text.bytes().all(allowed) && !matches!(text, "." | "..")
}

fn shown(text: &str) -> String {
    text.chars().take(SHOWN_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_round_trips_through_its_text() {
        for role in Role::ALL {
            let id = SpiffeId {
                trust_domain: "hefei.example".to_owned(),
                role,
                name: "erp-1".to_owned(),
                acts_for: None,
            };
            assert_eq!(SpiffeId::parse(&id.to_string()), Ok(id.clone()));

            let scoped = SpiffeId { acts_for: ActsFor::new(["org:health", "org:cdc-*"]).ok(), ..id };
            let is_bureau_wide = matches!(role, Role::Node | Role::Admin | Role::Stamper);
            let expected =
                if is_bureau_wide { Err(IdentityError::ScopedRole(role)) } else { Ok(scoped.clone()) };
            assert_eq!(SpiffeId::parse(&scoped.to_string()), expected);
        }
    }

    #[test]
    fn any_other_form_is_refused() {
        let not_spiffe = [
            "",
            "https://hefei.example/node/1",
            "SPIFFE://hefei.example/node/1",
            "spiffe://hefei.example/node",
            "spiffe://hefei.example/node/",
            "spiffe://hefei.example/node/1/",
            "spiffe://hefei.example/node/1/2",
            "spiffe://hefei.example//node/1",
            "spiffe:///node/1",
            "spiffe://hefei.example:443/node/1",
            "spiffe://x@hefei.example/node/1",
            "spiffe://hefei.example/node/..",
            "spiffe://hefei.example/node/1?x",
            "spiffe://hefei.example/node/1#x",
            "spiffe://hefei.example/node/%31",
            "spiffe://hefei.example/node/\u{4e00}",
        ];
        for uri in not_spiffe {
            assert_eq!(SpiffeId::parse(uri), Err(IdentityError::NotSpiffe(uri.to_owned())), "{uri:?}");
        }
        for role in ["Node", "nodes", "root"] {
            let found = SpiffeId::parse(&format!("spiffe://hefei.example/{role}/1"));
            assert_eq!(found, Err(IdentityError::UnknownRole(role.to_owned())));
        }
        let long = format!("spiffe://hefei.example/node/{}", "n".repeat(NAME_BYTES_MAX + 1));
        assert!(SpiffeId::parse(&long).is_err(), "a name of 256 bytes");
    }
}
