//! Read access to the current state or to a view, for rules that run on both.

use muniment_core::{BureauNumber, RulesVersion, Suite, UnixMillis};

use super::entities::{AdmissionKey, Certificate, Licence};
use super::names::Names;
use super::object::Entity;
use super::{LedgerState, Reading};

pub(crate) trait ReadState {
    fn object<E: Entity>(&self, key: &E::Key) -> Option<&E>;

    fn suite(&self) -> Suite;

    fn rules(&self) -> RulesVersion;

    fn names(&self) -> &Names;

    /// Whether two names are one party: equal or, from rules version 3, two names of one bureau.
    fn is_same_party(&self, one: &str, other: &str) -> bool {
        let bureau = |name| self.names().bureau(name);
        let is_same_bureau = || bureau(one).is_some() && bureau(one) == bureau(other);
        one == other || self.rules() >= RulesVersion::PARTIES && is_same_bureau()
    }

    /// A name, and then the other names of the same party.
    fn names_of_party<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        let bureau = self.names().bureau(name).filter(|_| self.rules() >= RulesVersion::PARTIES);
        let is_other = move |(other, of): &(&str, BureauNumber)| Some(*of) == bureau && *other != name;
        let others = bureau.into_iter().flat_map(|_| self.names().own_names()).filter(is_other);
        std::iter::once(name).chain(others.map(|(other, _)| other))
    }

    /// A licence's key. It uses the issuer's name under which the licence was issued, or else the given name.
    fn licence_key(&self, issuer: &str, licence: &str) -> (String, String) {
        let key = |issuer: &str| (issuer.to_owned(), licence.to_owned());
        let issued = self.names_of_party(issuer).map(key).find(|key| self.object::<Licence>(key).is_some());
        issued.unwrap_or_else(|| key(issuer))
    }
}

impl ReadState for LedgerState {
    fn suite(&self) -> Suite {
        self.suite
    }

    fn rules(&self) -> RulesVersion {
        self.head.rules
    }

    fn names(&self) -> &Names {
        &self.names
    }

    fn object<E: Entity>(&self, key: &E::Key) -> Option<&E> {
        self.get(key)
    }
}

impl ReadState for Reading<'_> {
    fn suite(&self) -> Suite {
        self.suite
    }

    fn rules(&self) -> RulesVersion {
        self.head.rules
    }

    fn names(&self) -> &Names {
        &self.names
    }

    fn object<E: Entity>(&self, key: &E::Key) -> Option<&E> {
        self.get(key)
    }
}

/// The bureau for which a key may sign admissions at `now`; `None` if unknown, retired, expired or revoked.
pub(super) fn signer(state: &impl ReadState, public_key: &[u8; 32], now: UnixMillis) -> Option<BureauNumber> {
    let key = state.object::<AdmissionKey>(public_key)?;
    let is_valid = match key.certificate {
        None => !key.retired,
        Some(fingerprint) => {
            let certificate = state.object::<Certificate>(&(key.bureau, fingerprint))?;
            certificate.valid.contains(now) && certificate.revoked_from.is_none_or(|from| now < from)
        }
    };
    is_valid.then_some(key.bureau)
}
