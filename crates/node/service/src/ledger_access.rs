//! Decides from the published state whether a certificate may call.
//!
//! An outside certificate must be pinned. Any other is refused once its bureau has bound and revoked the
//! SHA-256 of its public key. Every rules version accepts those two records. Revoking the certificate's own
//! fingerprint ends only its admission key, as it always has.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;

use muniment_core::members::MemberList;
use muniment_core::{BureauNumber, Hash, Reason};
use muniment_peer::tls::{Identity, NotPinned, Pins};
use muniment_state_machine::StateView;
use muniment_state_machine::state::changes::Changes;
use muniment_state_machine::state::entities::Certificate;
use parking_lot::Mutex;

use crate::caller::Caller;
use crate::caller_expiry::CallerExpiry;
use crate::node::Node;
use crate::refused::{ApiResult, Refused};
use crate::service::Service;

pub(crate) struct LedgerAccess {
    node: Node,
    /// The node's own bureau.
    pub(crate) bureau: BureauNumber,
    expiry: CallerExpiry,
    /// The bureaus of the ended epochs, and how many epochs those are. Decoding their lists is slow.
    earlier: Mutex<(usize, BTreeSet<BureauNumber>)>,
}

impl LedgerAccess {
    /// `None` if the roster lacks the node.
    pub(crate) fn new(node: Node) -> Option<Arc<Self>> {
        let bureau = node.roster().node(node.node_id())?.number;
        Some(Arc::new(Self { node, bureau, expiry: CallerExpiry::default(), earlier: Mutex::default() }))
    }

    /// Checks a caller again, before a write, and after records were read for it and before they are sent.
    /// The handshake may have seen an older state: that of a node that was starting, or of a replica.
    pub(crate) fn confirm(&self, caller: &Caller) -> ApiResult<()> {
        let Some(certificate) = caller.outside_certificate() else {
            if caller.key.map_or(Ok(false), |key| self.is_revoked(caller.bureau, key))? {
                return Err(Refused::new(Reason::Unauthenticated, "the caller's certificate is revoked"));
            }
            return Ok(());
        };

        self.check_in(&self.node.view()?.state, caller.bureau, certificate).map_err(|reason| {
            let message = format!("the outside certificate of bureau {} {reason}", caller.bureau);
            Refused::new(
                if matches!(reason, NotPinned::Undecided) {
                    Reason::Damaged
                } else {
                    Reason::Unauthenticated
                },
                message,
            )
        })
    }

    /// When the certificates of this bureau's callers expire.
    pub(crate) fn expiries(&self) -> Vec<(String, i64)> {
        self.expiry.list(Instant::now(), |key| self.is_revoked(self.bureau, key).unwrap_or(false))
    }

    /// A node that has no state yet serves no records, but must answer its administrators.
    fn is_revoked(&self, bureau: BureauNumber, key: Hash) -> ApiResult<bool> {
        let Ok(view) = self.node.view() else { return Ok(false) };
        let from = view.state.read(|state| state.get::<Certificate>(&(bureau, key.0))?.revoked_from)?;
        Ok(from.is_some_and(|from| from <= view.state.head().accepted_at.max(Service::now())))
    }

    fn check_in(&self, state: &StateView, bureau: BureauNumber, certificate: Hash) -> Result<(), NotPinned> {
        let bound = state.read(|state| state.get::<Certificate>(&(bureau, certificate.0)).cloned());
        let bound = bound.map_err(|_| NotPinned::Undecided)?.ok_or(NotPinned::NotBound)?;
        // Revocations are dated by the ledger's time, so a slow local clock must not delay them.
        let now = state.head().accepted_at.max(Service::now());

        if self.has_had_member(state, bureau) {
            Err(NotPinned::HadMember)
        } else if bound.revoked_from.is_some_and(|from| from <= now) {
            Err(NotPinned::Revoked)
        } else if bound.valid.contains(now) {
            Ok(())
        } else {
            Err(NotPinned::OutOfDate)
        }
    }

    /// The state does not say who bound a certificate. Only for other bureaus must it have been a majority.
    fn has_had_member(&self, state: &StateView, bureau: BureauNumber) -> bool {
        let ended = state.get::<Changes>(&()).map_or(&[][..], |changes| &changes.ended);
        let mut earlier = self.earlier.lock();
        let (epochs, bureaus) = &mut *earlier;
        for list in ended.iter().skip(*epochs).filter_map(|text| MemberList::decode(text.as_bytes()).ok()) {
            bureaus.extend(list.members.iter().map(|member| member.number));
        }
        *epochs = ended.len().max(*epochs);
        bureaus.contains(&bureau) || state.members().by_number(bureau).is_some()
    }
}

impl Pins for LedgerAccess {
    fn check(&self, bureau: BureauNumber, certificate: Hash) -> Result<(), NotPinned> {
        let view = self.node.view().map_err(|_| NotPinned::Undecided)?;
        self.check_in(&view.state, bureau, certificate)
    }

    /// If the state cannot be read, [`Self::confirm`] still withholds all records.
    fn admits(&self, identity: &Identity) -> bool {
        let is_revoked = self.is_revoked(identity.bureau, Hash(identity.key)).unwrap_or(false);
        if identity.bureau == self.bureau && !is_revoked {
            let caller = format!("{}/{}", identity.role, identity.name);
            self.expiry.saw(caller, (identity.expires_at, Hash(identity.key)), Instant::now());
        }
        !is_revoked
    }
}
