//! Who calls, as the connection's certificate says.

use std::net::SocketAddr;

use muniment_core::{BureauNumber, Hash, Reason};
use muniment_peer::tls::{ConnectionInfo, Role};

use crate::gate::Identified;

/// A caller whose certificate was issued by the CA of its bureau, as that bureau's trust domain names it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Caller {
    /// The bureau that it speaks for.
    pub(crate) bureau: BureauNumber,
    /// Its role.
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
    /// Why this caller cannot do what needs an administrator: the reason, and the end of a sentence.
    pub(crate) fn lacks_admin(&self) -> Option<(Reason, &'static str)> {
        if self.forwarded.as_ref().is_some_and(|forwarded| forwarded.claims_admin) {
            // Clients of every release go on to their next endpoint for this reason.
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
