//! The peers' apply backlog and free disk space, as reported in each response to an append.
//!
//! A majority that acknowledges entries faster than it applies them would fall ever further behind, and one
//! without space would leave entries uncommitted. So the leader holds back before it proposes, according to
//! the worst-off member that a quorum needs.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use muniment_core::NodeId;
use parking_lot::Mutex;

use crate::log::codec::CodecError;

const REPORT_LENGTH: usize = 16;
/// The spare bytes of a node that is below its reserve, but has room for urgent records. No part is this small.
pub(crate) const ONLY_URGENT: u64 = 1;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Capacity {
    pub(crate) unapplied_bytes: u64,
    /// Free bytes on its disk above the reserve, or [`ONLY_URGENT`].
    pub(crate) spare_bytes: u64,
}

/// The peers' latest reports. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct PeerCapacities {
    reports: Arc<Mutex<BTreeMap<NodeId, Capacity>>>,
}

impl PeerCapacities {
    pub(crate) fn note(&self, peer: NodeId, report: Capacity) {
        self.reports.lock().insert(peer, report);
    }

    /// The one of `members` that last reported the most spare bytes, with that number.
    pub(crate) fn most_spare(&self, members: &[NodeId]) -> Option<(NodeId, u64)> {
        let reports = self.reports.lock();
        let rooms = members.iter().filter_map(|member| Some((*member, reports.get(member)?.spare_bytes)));
        rooms.max_by_key(|(_, room)| *room)
    }

    /// The `present` members that have fewer than `bytes` to spare.
    pub(crate) fn without_space(&self, present: &[NodeId], bytes: u64) -> Vec<NodeId> {
        let reports = self.reports.lock();
        let lacks = |node: &&NodeId| reports.get(node).is_some_and(|report| report.spare_bytes < bytes);
        present.iter().filter(lacks).copied().collect()
    }

    /// The capacity that a majority of `members` has at least, from `own` and the `present` peers' reports.
    /// The two numbers are computed separately. A peer that has not reported yet counts as idle and empty.
    /// Without a majority the result sets no limit, because a lost majority is reported elsewhere.
    pub(crate) fn of_quorum(&self, own: Capacity, present: &[NodeId], members: usize) -> Capacity {
        let reports = self.reports.lock();
        let worst_needed = |burden: fn(&Capacity) -> u64| {
            let others = present.iter().map(|peer| reports.get(peer).map_or(0, burden));
            let mut burdens: Vec<u64> = others.chain([burden(&own)]).collect();
            burdens.sort_unstable();
            burdens.get(members / 2).copied().unwrap_or_default()
        };
        Capacity {
            unapplied_bytes: worst_needed(|report| report.unapplied_bytes),
            // Invert the bits, because less space is a greater burden.
            spare_bytes: !worst_needed(|report| !report.spare_bytes),
        }
    }
}

impl Capacity {
    pub(crate) fn append_to(self, response: &Bytes) -> Bytes {
        let mut bytes = Vec::with_capacity(response.len() + REPORT_LENGTH);
        bytes.extend_from_slice(response);
        bytes.extend_from_slice(&self.unapplied_bytes.to_be_bytes());
        bytes.extend_from_slice(&self.spare_bytes.to_be_bytes());
        bytes.into()
    }

    /// Splits a response from the report appended to it.
    pub(crate) fn split(bytes: &[u8]) -> Result<(&[u8], Self), CodecError> {
        let missing = || CodecError::NoReport(bytes.len());
        let (response, room) = bytes.split_last_chunk().ok_or_else(missing)?;
        let (response, unapplied) = response.split_last_chunk().ok_or_else(missing)?;
        let report =
            Self { unapplied_bytes: u64::from_be_bytes(*unapplied), spare_bytes: u64::from_be_bytes(*room) };
        Ok((response, report))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn report(unapplied_bytes: u64, spare_bytes: u64) -> Capacity {
        Capacity { unapplied_bytes, spare_bytes }
    }

    #[test]
    fn the_worst_member_that_a_quorum_needs_decides_its_capacity() {
        let capacities = PeerCapacities::default();
        let both = [NodeId(2), NodeId(3)];
        assert_eq!(capacities.of_quorum(report(7, 70), &[], 1), report(7, 70));
        assert_eq!(capacities.of_quorum(report(7, 0), &both, 3), report(0, u64::MAX), "nobody has reported");
        capacities.note(NodeId(2), report(50, 500));
        capacities.note(NodeId(3), report(900, 0));
        assert_eq!(capacities.of_quorum(report(10, 100), &both, 3), report(50, 100));
        assert_eq!(capacities.of_quorum(report(80, 800), &both, 3), report(80, 500));
        assert_eq!(capacities.of_quorum(report(1000, 0), &both, 3), report(900, 0));
        assert_eq!(capacities.without_space(&both, 1), [NodeId(3)]);
        assert_eq!(capacities.of_quorum(report(10, 100), &both[1..], 3), report(900, 0), "2 is down");
        assert_eq!(
            capacities.of_quorum(report(10, 100), &[], 3),
            report(0, u64::MAX),
            "there is no majority"
        );
        capacities.note(NodeId(3), report(0, 900));
        assert_eq!(capacities.of_quorum(report(10, 100), &both, 3), report(10, 500));
        let four = [2, 3, 4, 5].map(NodeId);
        assert_eq!(capacities.of_quorum(report(10, 100), &four, 5), report(0, 900), "two have not reported");
    }

    #[test]
    fn most_spare_considers_only_the_given_members() {
        let capacities = PeerCapacities::default();
        capacities.note(NodeId(2), report(0, 900));
        capacities.note(NodeId(3), report(0, 100));
        assert_eq!(capacities.most_spare(&[NodeId(2), NodeId(3)]), Some((NodeId(2), 900)));
        assert_eq!(capacities.most_spare(&[NodeId(1), NodeId(3)]), Some((NodeId(3), 100)));
        assert_eq!(capacities.most_spare(&[NodeId(1)]), None);
    }

    #[test]
    fn a_report_appended_to_a_response_round_trips() {
        let bytes = report(513, 514).append_to(&Bytes::from_static(b"answer"));
        assert_eq!(Capacity::split(&bytes), Ok((&b"answer"[..], report(513, 514))));
        assert!(Capacity::split(&bytes[..REPORT_LENGTH - 1]).is_err());
    }
}
