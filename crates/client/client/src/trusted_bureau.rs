//! The one bureau whose word the client takes.
//!
//! Most responses have no proof: a verdict, a state, a filtered list, or that a record does not exist. A
//! rival could falsify them, so only the own bureau's nodes are asked. A bureau without a member names one in
//! their place.

use std::sync::OnceLock;

use crate::member::Member;
use crate::options::OptionsError;

#[derive(Clone)]
pub(crate) enum TrustedBureau {
    /// The client's own, with this trust domain.
    Own(String),
    /// The one that a bureau without a member has named, by its trust domain or by having no other endpoint.
    Named { domain: OnceLock<String>, has_one_endpoint: bool },
}

impl TrustedBureau {
    /// Whether a member is of this bureau. `None` until the member has shown its certificate.
    pub(crate) fn has(&self, member: &Member) -> Option<bool> {
        let trusted = match self {
            Self::Own(domain) => domain,
            Self::Named { domain, has_one_endpoint } => match domain.get() {
                Some(domain) => domain,
                None => return Some(*has_one_endpoint),
            },
        };
        member.is_in(trusted)
    }

    /// Fails if a bureau without a member has named none.
    pub(crate) fn check_named(&self) -> Result<(), OptionsError> {
        match self {
            Self::Named { domain, has_one_endpoint: false } if domain.get().is_none() => {
                Err(OptionsError::NoTrustedMember)
            }
            Self::Own(_) | Self::Named { .. } => Ok(()),
        }
    }

    /// Names the member of a bureau that has none.
    pub(crate) fn name(&self, trusted: &str) -> Result<(), OptionsError> {
        match self {
            Self::Named { domain, .. } if domain.get_or_init(|| trusted.to_owned()) == trusted => Ok(()),
            Self::Own(_) | Self::Named { .. } => Err(OptionsError::SecondTrustedMember(trusted.to_owned())),
        }
    }

    /// Why no other member's response counts, and what to do.
    pub(crate) const fn explanation(&self) -> &'static str {
        match self {
            Self::Own(_) => {
                "Another bureau could falsify this response or learn from the request, so only your own \
                 bureau's nodes may give it: start your member, or add it to the endpoints"
            }
            Self::Named { .. } => {
                "This response has no proof, so only the member that you trust may give it: wait for that \
                 member, or name another with `muniment context set NAME --trusted-member DOMAIN`"
            }
        }
    }
}
