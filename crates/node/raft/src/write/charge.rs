//! Decides which bureau's rate limit a part counts against at the leader.

use muniment_core::admission::Admission;
use muniment_core::batch::Part;
use muniment_core::{BureauNumber, NodeId, Suite};
use muniment_state_machine::StateView;
use muniment_state_machine::state::entities::Node;

use crate::messages::Payer;
use crate::submission::SignedPart;

/// Returns the payer and the number of records. `None` for a part that no bureau submits, such as the
/// leader's own snapshot statement.
///
/// A signer pays only for its own valid signatures. Otherwise a member could use up another bureau's rate
/// with forged admissions that apply refuses. The sending member pays for those. The signature is verified
/// only if the sender and the signer are different bureaus, which is rare: it takes a client's own admission
/// sent through another bureau's node.
pub(crate) fn charge(
    state: &StateView,
    (suite, origin): (Suite, &str),
    me: NodeId,
    from: NodeId,
    part: &SignedPart,
) -> Option<(Payer, usize)> {
    let sender = state.get::<Node>(&from).map(|node| node.bureau);
    let Ok(admission) = Part::read_admission(&part.bytes) else {
        let records = usize::try_from(part.records).unwrap_or(usize::MAX);
        let sender = sender.filter(|_| from != me);
        return sender.map(|bureau| (Payer { bureau, is_relayed: false }, records));
    };

    // If the key cannot be read, the sender pays.
    let signer = state.signer(&admission.public_key, state.head().accepted_at).ok().flatten();
    // A part from this node itself was already verified by its request validation.
    let is_genuine = |signer: &BureauNumber| {
        from == me || sender == Some(*signer) || admission.verify_signature(suite, origin).is_ok()
    };
    let bureau = signer.filter(is_genuine).or(sender)?;
    Some((Payer { bureau, is_relayed: sender != Some(bureau) }, records_of(&admission)))
}

/// The signed record count, not the one that the sender claims.
fn records_of(admission: &Admission) -> usize {
    usize::try_from(admission.record_count()).unwrap_or(usize::MAX)
}
