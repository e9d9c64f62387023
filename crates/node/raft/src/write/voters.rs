//! Lets a follower accept a change of Raft's voters only to a member list that a handover proves.

use std::collections::BTreeSet;

use muniment_core::members::MemberList;

use crate::log::type_config::RaftMembership;

/// Whether every voter set of `proposed` is a `proven` member list, and it does not lead back to a list from
/// before `current`. Two epochs can have the same voters, so each doubt is settled in the leader's favour.
pub(crate) fn is_proven(
    proven: &[MemberList],
    current: Option<&RaftMembership>,
    proposed: &RaftMembership,
) -> bool {
    let epochs_of = |voters: &BTreeSet<u64>| -> Vec<u64> {
        let has_them =
            |list: &&MemberList| list.node_ids().map(|node| node.0).collect::<BTreeSet<_>>() == *voters;
        proven.iter().filter(has_them).map(|list| list.epoch).collect()
    };

    let sets = proposed.get_joint_config();
    let from =
        current.and_then(|current| current.get_joint_config().first()).map(epochs_of).unwrap_or_default();
    let to = sets.last().map(epochs_of).unwrap_or_default();
    sets.iter().all(|voters| !epochs_of(voters).is_empty()) && !to.is_empty() && from.first() <= to.last()
}

#[cfg(test)]
mod tests {
    use muniment_core::cosignature::CosigningKey;
    use muniment_core::members::Member;
    use muniment_core::{BureauNumber, NodeId, Suite, TreeSize};

    use super::*;

    fn lists(epochs: &[&[u64]]) -> Vec<MemberList> {
        let key = CosigningKey::from_seed(Suite::Blake3, "origin/code", &[1; 32]).unwrap();
        let member = |node: &u64| Member {
            number: BureauNumber(1),
            code: String::new(),
            node_id: NodeId(*node),
            cosigning_key: key.verifier_key().clone(),
            admission_key: [0; 32],
            log_key: None,
        };
        let list = |(nodes, epoch): (&&[u64], u64)| {
            let members = nodes.iter().map(member).collect();
            MemberList { origin: String::new(), epoch, from: TreeSize(epoch), q: 1, f: 0, members }
        };
        epochs.iter().zip(0..).map(list).collect()
    }

    fn config(sets: &[&[u64]]) -> RaftMembership {
        RaftMembership::new_with_defaults(sets.iter().map(|set| set.iter().copied().collect()).collect(), [9])
    }

    #[test]
    fn voters_change_only_forwards_and_only_to_proven_lists() {
        let (first, second): (&[u64], &[u64]) = (&[1, 2, 3], &[1, 2, 3, 4]);
        let accepts = |proven: &[&[u64]], current: &[&[u64]], proposed: &[&[u64]]| {
            is_proven(&lists(proven), Some(&config(current)), &config(proposed))
        };
        assert!(accepts(&[first], &[first], &[first]), "with a learner");
        assert!(!accepts(&[first], &[first], &[&[3]]), "one bureau for itself");
        assert!(!accepts(&[first], &[first], &[first, second]), "not proven yet");
        assert!(accepts(&[first, second], &[first], &[first, second]));
        assert!(accepts(&[first, second], &[first, second], &[second]));
        assert!(accepts(&[first, second], &[first, second], &[first]), "the joint entry was truncated");
        assert!(!accepts(&[first, second], &[second], &[second, first]), "backwards");
        assert!(accepts(&[first, second, first], &[second], &[second, first]), "node 4 has left again");
    }
}
