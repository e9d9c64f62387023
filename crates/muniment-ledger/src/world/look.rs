//! Reading objects of the world state, as it is or as a view has it: for rules that only look.

use muniment_core::{BureauNumber, Suite, UnixMillis};

use super::entities::{AdmissionKey, Certificate};
use super::object::Entity;
use super::{World, WorldView};

/// What has objects.
pub(crate) trait Look {
    /// The object of a key.
    fn look<E: Entity>(&self, key: &E::Key) -> Option<&E>;

    /// The ledger's hash suite.
    fn suite(&self) -> Suite;
}

impl Look for World {
    fn suite(&self) -> Suite {
        self.suite
    }

    fn look<E: Entity>(&self, key: &E::Key) -> Option<&E> {
        self.get(key)
    }
}

impl Look for WorldView {
    fn suite(&self) -> Suite {
        self.suite
    }

    fn look<E: Entity>(&self, key: &E::Key) -> Option<&E> {
        self.get(key)
    }
}

/// The bureau in whose name a key may sign admissions at `now`; none if it is unknown, retired, expired or revoked.
pub(super) fn signer(world: &impl Look, public_key: &[u8; 32], now: UnixMillis) -> Option<BureauNumber> {
    let key = world.look::<AdmissionKey>(public_key)?;
    let holds = match key.certificate {
        None => !key.retired,
        Some(fingerprint) => {
            let certificate = world.look::<Certificate>(&(key.bureau, fingerprint))?;
            certificate.valid.contains(now) && certificate.revoked_from.is_none_or(|from| now < from)
        }
    };
    holds.then_some(key.bureau)
}
