//! The caller's identity, taken from the connection's certificate.

use std::net::SocketAddr;

use muniment_core::v1::Record;
use muniment_core::v1::record::Body;
use muniment_core::{ActsFor, BureauNumber, Hash, Reason};
use muniment_peer::tls::{ConnectionInfo, Role};
use muniment_state_machine::Department;

use crate::request_validator::Identified;
use crate::rights::Reader;

/// An outside caller's name is this and its certificate's SHA-256. No name in a certificate has a colon.
const OUTSIDE_PREFIX: &str = "outside:";

/// An authenticated caller. Either its bureau's CA issued its certificate, or it has an outside certificate
/// that the ledger pins to that bureau.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Caller {
    pub(crate) bureau: BureauNumber,
    pub(crate) role: Role,
    /// Its name within the bureau. A replica passes it on.
    pub(crate) name: String,
    /// Set if it acts for a part of its bureau. A replica passes it on.
    pub(crate) acts_for: Option<ActsFor>,
    /// The SHA-256 of its certificate's public key. A replica passes it on, unless the caller is an outside one.
    pub(crate) key: Option<Hash>,
    /// Set if a replica calls in this caller's name. The role is then never `Admin`.
    pub(crate) forwarded: Option<Forwarded>,
}

/// The replica that has forwarded a call.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Forwarded {
    /// Replicas may share a certificate, so only this tells them apart.
    pub(crate) address: SocketAddr,
    /// The SHA-256 of its certificate's public key.
    pub(crate) key: Hash,
    /// Whether the replica says that its caller is an administrator. That only changes how a call is refused.
    pub(crate) claims_admin: bool,
}

impl Caller {
    pub(crate) fn reader(&self) -> Reader {
        Reader { bureau: self.bureau, role: self.role, department: self.department() }
    }

    pub(crate) fn department(&self) -> Option<Department> {
        self.acts_for.clone().map(|acts_for| Department { bureau: self.bureau, acts_for })
    }

    /// The SHA-256 of an outside caller's certificate.
    pub(crate) fn outside_certificate(&self) -> Option<Hash> {
        hash_of(self.name.strip_prefix(OUTSIDE_PREFIX)?)
    }

    /// Whether a record revokes this caller's outside certificate, at once. A bureau without a member has no
    /// administrator, and a thief gains nothing by this. The record must name the bureau, which makes it public.
    pub(crate) fn revokes_itself(&self, record: &Record) -> bool {
        let Some(Body::CertificateRevoked(revoked)) = &record.body else { return false };

        let is_own = self.outside_certificate().is_some_and(|own| own.0[..] == revoked.fingerprint[..]);
        let is_plain = revoked.effective_ms == 0 && record.stream.is_none();
        is_own && is_plain && revoked.bureau == self.bureau.0
    }

    /// Why this caller cannot act as an administrator: the reason, and the end of the error message.
    pub(crate) fn lacks_admin(&self) -> Option<(Reason, &'static str)> {
        if self.forwarded.as_ref().is_some_and(|forwarded| forwarded.claims_admin) {
            // With this reason, clients of every release try their next endpoint.
            let detail =
                "requires an administrator, who must call a member directly and not through a read replica";
            return Some((Reason::Halted, detail));
        }
        (self.role != Role::Admin)
            .then_some((Reason::NotPermitted, "requires an administrator's certificate"))
    }
}

/// Reads 64 hexadecimal digits.
pub(crate) fn hash_of(text: &str) -> Option<Hash> {
    let (pairs, _) = text.as_bytes().as_chunks::<2>();
    let bytes = pairs.iter().map(|pair| u8::from_str_radix(str::from_utf8(pair).ok()?, 16).ok());
    bytes.collect::<Option<Vec<u8>>>()?.try_into().ok().map(Hash)
}

impl Identified for ConnectionInfo {
    fn caller(&self) -> Option<Caller> {
        let identity = self.identity.as_ref()?;
        let name = if identity.is_outside {
            format!("{OUTSIDE_PREFIX}{}", Hash(identity.certificate))
        } else {
            identity.name.clone()
        };

        Some(Caller {
            bureau: identity.bureau,
            role: identity.role,
            name,
            acts_for: identity.acts_for.clone(),
            key: Some(Hash(identity.key)),
            forwarded: None,
        })
    }
}
