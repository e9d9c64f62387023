//! The caller's identity, taken from the connection's certificate.

use std::net::SocketAddr;

use muniment_core::{BureauNumber, Hash, Reason};
use muniment_peer::tls::{ConnectionInfo, Role};

use crate::request_validator::Identified;

/// A caller whose certificate was issued by its bureau's CA, for that bureau's trust domain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Caller {
    pub(crate) bureau: BureauNumber,
    pub(crate) role: Role,
    /// Its name within the bureau; for logs.
    pub(crate) name: String,
    /// Set if a replica calls in this caller's name. The role is then never `Admin`.
    pub(crate) forwarded: Option<Forwarded>,
}

/// The replica that has forwarded a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Forwarded {
    /// Replicas may share a certificate, so only this tells them apart.
    pub(crate) address: SocketAddr,
    /// The SHA-256 of its certificate.
    pub(crate) certificate: Hash,
    /// Whether the replica says that its caller is an administrator. That only changes how a call is refused.
    pub(crate) claims_admin: bool,
}

impl Caller {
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

impl Identified for ConnectionInfo {
    fn caller(&self) -> Option<Caller> {
        let identity = self.identity.as_ref()?;
        Some(Caller {
            bureau: identity.bureau,
            role: identity.role,
            name: identity.name.clone(),
            forwarded: None,
        })
    }
}
