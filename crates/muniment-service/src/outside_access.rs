//! Decides from the published state whether an outside certificate may call.

use std::collections::BTreeSet;
use std::sync::Arc;

use muniment_core::members::MemberList;
use muniment_core::{BureauNumber, Hash, Reason};
use muniment_ledger::StateView;
use muniment_ledger::state::changes::Changes;
use muniment_ledger::state::entities::Certificate;
use muniment_peer::tls::{NotPinned, Pins};
use parking_lot::Mutex;

use crate::caller::Caller;
use crate::node::Node;
use crate::refused::{ApiResult, Refused};
use crate::service::Service;

pub(crate) struct OutsideAccess {
    node: Node,
    /// The bureaus of the ended epochs, and how many epochs those are. Decoding their lists is slow.
    earlier: Mutex<(usize, BTreeSet<BureauNumber>)>,
}

impl OutsideAccess {
    pub(crate) fn new(node: Node) -> Arc<Self> {
        Arc::new(Self { node, earlier: Mutex::default() })
    }

    /// Checks an outside caller again, after records were read for it and before they are sent. The handshake
    /// may have seen an older state: that of a node that was catching up, or of a replica that forwards.
    pub(crate) fn confirm(&self, caller: &Caller) -> ApiResult<()> {
        let Some(certificate) = caller.outside_certificate() else { return Ok(()) };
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

impl Pins for OutsideAccess {
    fn check(&self, bureau: BureauNumber, certificate: Hash) -> Result<(), NotPinned> {
        let view = self.node.view().map_err(|_| NotPinned::Undecided)?;
        self.check_in(&view.state, bureau, certificate)
    }
}
