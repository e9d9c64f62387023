//! The peers' health reports, and when a write was last known to succeed. The reports use the connections for
//! entries and forwarded writes. Clocks and signatures have their own, and either kind can fail alone.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use muniment_core::NodeId;
use muniment_core::reader::Reader;
use parking_lot::Mutex;

use crate::log::codec::CodecError;
use crate::peers::peer_clocks::Silence;

/// The age at which a report expires.
const FRESH_MS: u64 = 10_000;
/// The rounds of polling before a member says which members can be stopped now. The first responses say who
/// is healthy, the second whom each of those reaches, and the third what each concludes. A member that is cut
/// off from another has only that conclusion to go by.
pub(crate) const POLL_ROUNDS: u8 = 3;
/// On the wire: the member does not lead.
const NO_LEADER: u64 = u64::MAX;

/// The other members' reports. A member that does not respond has none.
pub(crate) type PeerReports = BTreeMap<NodeId, HealthReport>;

#[derive(Default)]
pub(crate) struct SharedPoll {
    pub(crate) at_ms: Option<u64>,
    pub(crate) reports: PeerReports,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct HealthReport {
    /// The healthy voters that it reaches, including itself if it is one.
    pub(crate) healthy_voters: Vec<NodeId>,
    /// The members that can be stopped, as far as it knows.
    pub(crate) dispensable: Vec<NodeId>,
    /// If it leads, the milliseconds since a write was last known to succeed.
    pub(crate) written_ago_ms: Option<u64>,
    pub(crate) size: u64,
}

/// The latest report of each other member. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct HealthReports {
    /// Locked only while it is read or changed.
    known: Arc<Mutex<Known>>,
    /// The last poll for each number of remaining rounds. Each is locked while its poll runs.
    pub(crate) polls: Arc<[futures::lock::Mutex<SharedPoll>; POLL_ROUNDS as usize]>,
}

/// Times are this node's uptime in milliseconds, so 0 is its start.
#[derive(Default)]
struct Known {
    peers: BTreeMap<NodeId, Seen>,
    /// When each peer last called this member.
    called_at_ms: BTreeMap<NodeId, u64>,
    /// When a write through this member was last known to succeed.
    written_at_ms: u64,
}

#[derive(Default)]
struct Seen {
    responded_at_ms: u64,
    responds_since_ms: u64,
    /// `None` if it did not respond to the last request.
    report: Option<HealthReport>,
    /// Its tree size in the previous report, which a follower has had time to reach. Needs two responses.
    size_before: Option<u64>,
    /// Why it did not respond to the last request; empty if it did.
    fault: String,
}

impl HealthReport {
    pub(crate) fn encode(&self) -> Bytes {
        let ago = self.written_ago_ms.unwrap_or(NO_LEADER);
        [ago, self.size, self.healthy_voters.len() as u64]
            .into_iter()
            .chain(self.healthy_voters.iter().chain(&self.dispensable).map(|node| node.0))
            .flat_map(u64::to_be_bytes)
            .collect()
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        let mut reader = Reader::new(bytes);
        let ago = reader.u64()?;
        let size = reader.u64()?;
        let healthy_voters = reader.u64()?;

        let all = (bytes.len() / size_of::<u64>()).saturating_sub(3) as u64;
        let mut nodes = |count: u64| (0..count).map(|_| reader.u64().map(NodeId)).collect::<Result<_, _>>();
        let (healthy_voters, dispensable) =
            (nodes(healthy_voters.min(all))?, nodes(all.saturating_sub(healthy_voters))?);
        reader.end()?;

        Ok(Self {
            healthy_voters,
            dispensable,
            written_ago_ms: Some(ago).filter(|ago| *ago != NO_LEADER),
            size,
        })
    }
}

impl HealthReports {
    pub(crate) fn note(&self, peer: NodeId, report: HealthReport, at_ms: u64) {
        let mut known = self.known.lock();
        let seen = known.peers.entry(peer).or_default();
        if !seen.fault.is_empty() || at_ms.saturating_sub(seen.responded_at_ms) > FRESH_MS {
            seen.responds_since_ms = at_ms;
        }
        seen.size_before = seen.report.as_ref().map(|before| before.size).or(seen.size_before);
        (seen.responded_at_ms, seen.report) = (at_ms, Some(report));
        seen.fault.clear();
    }

    pub(crate) fn size_before(&self, peer: NodeId) -> Option<u64> {
        self.known.lock().peers.get(&peer)?.size_before
    }

    /// Records why a peer did not respond. Its last report no longer counts.
    pub(crate) fn note_fault(&self, peer: NodeId, fault: String) {
        let mut known = self.known.lock();
        let seen = known.peers.entry(peer).or_default();
        (seen.report, seen.fault) = (None, fault);
    }

    pub(crate) fn note_call(&self, peer: NodeId, at_ms: u64) {
        self.known.lock().called_at_ms.insert(peer, at_ms);
    }

    /// Records that a write through this member would have succeeded at that time.
    pub(crate) fn note_written(&self, at_ms: u64) {
        let mut known = self.known.lock();
        known.written_at_ms = known.written_at_ms.max(at_ms);
    }

    /// Records that this node was paused. The silence of the others meanwhile says nothing about them.
    pub(crate) fn note_pause(&self, lasted_ms: u64) {
        let mut known = self.known.lock();
        known.written_at_ms += lasted_ms;
        known.called_at_ms.values_mut().for_each(|called| *called += lasted_ms);
        known.peers.values_mut().for_each(|seen| (seen.report, seen.size_before) = (None, None));
    }

    pub(crate) fn called_at_ms(&self, peer: NodeId) -> u64 {
        self.known.lock().called_at_ms.get(&peer).copied().unwrap_or_default()
    }

    pub(crate) fn responds_since_ms(&self, peer: NodeId) -> u64 {
        self.known.lock().peers.get(&peer).map_or(0, |seen| seen.responds_since_ms)
    }

    /// When a write through this member was last known to succeed.
    pub(crate) fn written_at_ms(&self) -> u64 {
        self.known.lock().written_at_ms
    }

    /// Whether a peer is a healthy voter, according to its last report.
    pub(crate) fn is_healthy(&self, peer: NodeId, now_ms: u64) -> bool {
        self.reports(now_ms).get(&peer).is_some_and(|report| report.healthy_voters.contains(&peer))
    }

    /// The latest reports that have not expired.
    pub(crate) fn reports(&self, now_ms: u64) -> PeerReports {
        let known = self.known.lock();
        let fresh =
            known.peers.iter().filter(|(_, seen)| now_ms.saturating_sub(seen.responded_at_ms) <= FRESH_MS);
        fresh.filter_map(|(peer, seen)| Some((*peer, seen.report.clone()?))).collect()
    }

    pub(crate) fn silence(&self, node: NodeId, now_ms: u64) -> Silence {
        let known = self.known.lock();
        let (responded_at_ms, fault) =
            known.peers.get(&node).map_or((0, ""), |seen| (seen.responded_at_ms, &seen.fault));
        let lasting = Duration::from_millis(now_ms.saturating_sub(responded_at_ms));
        Silence { node, lasting, fault: fault.to_owned() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_round_trips_and_counts_until_it_expires_or_a_request_fails() {
        for written_ago_ms in [None, Some(0), Some(70_000)] {
            for health in [vec![], vec![NodeId(1), NodeId(3)]] {
                for dispensable in [vec![], vec![NodeId(2)]] {
                    let report =
                        HealthReport { healthy_voters: health.clone(), dispensable, written_ago_ms, size: 7 };
                    assert_eq!(HealthReport::decode(&report.encode()), Ok(report));
                }
            }
        }
        assert!(HealthReport::decode(&[1]).is_err() && HealthReport::decode(&[2; 9]).is_err());

        let (health, peer) = (HealthReports::default(), NodeId(2));
        assert!(!health.is_healthy(peer, 0), "it was never heard");
        let report = || HealthReport {
            healthy_voters: vec![peer],
            dispensable: vec![peer],
            written_ago_ms: None,
            size: 7,
        };
        health.note(peer, report(), 5_000);
        assert!(health.is_healthy(peer, 15_000) && !health.is_healthy(peer, 15_001));
        health.note_fault(peer, "refused".to_owned());
        assert!(!health.is_healthy(peer, 5_001) && health.reports(5_001).is_empty());
        let silence = health.silence(peer, 7_000);
        assert_eq!((silence.lasting, silence.fault.as_str()), (Duration::from_secs(2), "refused"));
        assert_eq!((health.responds_since_ms(peer), health.size_before(peer)), (0, None));
        health.note(peer, report(), 8_000);
        health.note(peer, report(), 9_000);
        assert_eq!(health.responds_since_ms(peer), 8_000, "since it answers again");
        assert_eq!(health.size_before(peer), Some(7));
        assert_eq!(health.reports(9_000), PeerReports::from([(peer, report())]));
        health.note_pause(60_000);
        assert_eq!(health.size_before(peer), None, "it may have grown meanwhile");
    }
}
