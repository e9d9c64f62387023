//! The votes, acknowledgements and signatures that this node has seen from each peer. A member whose disk was
//! rolled back or wiped has lost this durable state. Its peers still know it, and report it before that
//! member takes part again (`health/rollback_check.rs`, `docs/internals/consensus.md`, "Rollback detection").

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use muniment_core::checkpoint::CheckpointBody;
use muniment_core::cosignature;
use muniment_core::note::VerifierKey;
use muniment_core::reader::Reader;
use muniment_core::{NodeId, TreeSize};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;

use crate::log::codec::{
    CodecError, put_count, put_log_id, put_optional_log_id, put_vote, read_bool, read_count, read_log_id,
    read_optional_log_id, read_vote,
};
use crate::log::type_config::{RaftLogId, RaftVote};
use crate::log::vote_file::NOBODY;
use crate::peers::membership::Members;
use crate::peers::peer_messages::{SignedBody, put_signed_body, read_signed_body};

/// The most members whose durable state is stored.
const MEMBERS_MAX: u32 = 1_024;

/// An acknowledgement to a leader. During that Raft term the member's log has everything up to `log_id`, and
/// its vote is of that Raft term. A later leader may have truncated the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Acknowledged {
    pub(crate) leader_term: u64,
    pub(crate) log_id: RaftLogId,
}

/// One member's durable state, as far as this node has seen it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct DurableState {
    /// The newest Raft term in which it requested or granted a vote; 0 if there is none.
    pub(crate) vote_term: u64,
    pub(crate) acknowledged: Option<Acknowledged>,
    /// The checkpoint body of the largest size that it signed, with its signature.
    pub(crate) signed: Option<(TreeSize, SignedBody)>,
}

/// A peer's response in a starting member's rollback check. It reports that member's durable state, and the
/// log that the member may have helped to commit.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct RollbackResponse {
    pub(crate) durable: DurableState,
    /// The last entry of the responder's log.
    pub(crate) last: Option<RaftLogId>,
    /// The last entry that the responder knows to be committed.
    pub(crate) committed: Option<RaftLogId>,
    /// The responder's newest vote. No member has voted for it in a later Raft term.
    pub(crate) vote: Option<RaftVote>,
    /// Whether the responder's own durable state is intact, as every other member has confirmed.
    pub(crate) is_intact: bool,
    /// The latest epoch of the responder's roster.
    pub(crate) epoch: u64,
}

/// A member's durable state according to its own disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OwnDurableState {
    pub(crate) vote_term: u64,
    pub(crate) last: Option<RaftLogId>,
    /// The largest size that it ever signed; 0 = none.
    pub(crate) signed: TreeSize,
}

/// The durable state that this node has seen of every other member. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct DurableStates {
    known: Arc<Mutex<Known>>,
}

#[derive(Default)]
struct Known {
    peers: BTreeMap<NodeId, DurableState>,
    /// Whether something has changed since it was last stored.
    is_dirty: bool,
}

impl DurableStates {
    /// Starts from the stored bytes. Bytes that cannot be decoded are ignored.
    pub(crate) fn restore(kept: Option<&[u8]>) -> Self {
        let peers = kept.and_then(|bytes| read_all(bytes).ok()).unwrap_or_default();
        Self { known: Arc::new(Mutex::new(Known { peers, is_dirty: false })) }
    }

    /// Records that `peer` requested or granted a vote in this Raft term, which it had first made durable.
    pub(crate) fn note_vote(&self, peer: NodeId, term: u64) {
        self.update(peer, |durable| {
            let is_newer = term > durable.vote_term;
            durable.vote_term = durable.vote_term.max(term);
            is_newer
        });
    }

    /// Records that `peer` acknowledged all entries up to `log_id` to this node, the leader of `leader_term`.
    pub(crate) fn note_acknowledged(&self, peer: NodeId, leader_term: u64, log_id: RaftLogId) {
        self.update(peer, |durable| {
            let acknowledged = Some(Acknowledged { leader_term, log_id });
            let is_newer = acknowledged > durable.acknowledged;
            durable.acknowledged = durable.acknowledged.max(acknowledged);
            is_newer
        });
    }

    /// Records a verified signature of `peer` over a body of `size` leaves.
    pub(crate) fn note_signed(&self, peer: NodeId, size: TreeSize, signed: SignedBody) {
        self.update(peer, |durable| {
            let is_newer = durable.signed.as_ref().is_none_or(|(known, _)| *known < size);
            if is_newer {
                durable.signed = Some((size, signed));
            }
            is_newer
        });
    }

    /// The largest size that `peer` is known to have signed; 0 = none.
    pub(crate) fn signed_size(&self, peer: NodeId) -> TreeSize {
        self.known
            .lock()
            .peers
            .get(&peer)
            .and_then(|durable| Some(durable.signed.as_ref()?.0))
            .unwrap_or(TreeSize(0))
    }

    pub(crate) fn of(&self, peer: NodeId) -> DurableState {
        self.known.lock().peers.get(&peer).cloned().unwrap_or_default()
    }

    /// The bytes to store, once after each change.
    pub(crate) fn take_if_changed(&self) -> Option<Vec<u8>> {
        let mut known = self.known.lock();
        if !std::mem::take(&mut known.is_dirty) {
            return None;
        }
        let mut bytes = Vec::new();
        put_count(&mut bytes, known.peers.len());
        for (peer, durable) in &known.peers {
            bytes.extend_from_slice(&peer.0.to_be_bytes());
            durable.put(&mut bytes);
        }
        Some(bytes)
    }

    fn update(&self, peer: NodeId, change: impl FnOnce(&mut DurableState) -> bool) {
        let mut known = self.known.lock();
        let changed = change(known.peers.entry(peer).or_default());
        known.is_dirty |= changed;
    }
}

fn read_all(bytes: &[u8]) -> Result<BTreeMap<NodeId, DurableState>, CodecError> {
    let mut reader = Reader::new(bytes);
    let count = read_count(&mut reader, "members with promises", MEMBERS_MAX)?;
    let mut peers = BTreeMap::new();
    for _ in 0..count {
        peers.insert(NodeId(reader.u64()?), DurableState::read(&mut reader)?);
    }
    reader.end()?;
    Ok(peers)
}

impl DurableState {
    fn put(&self, bytes: &mut Vec<u8>) {
        bytes.extend_from_slice(&self.vote_term.to_be_bytes());
        bytes.push(u8::from(self.acknowledged.is_some()));
        if let Some(acknowledged) = &self.acknowledged {
            bytes.extend_from_slice(&acknowledged.leader_term.to_be_bytes());
            put_log_id(bytes, &acknowledged.log_id);
        }
        bytes.push(u8::from(self.signed.is_some()));
        if let Some((size, signed)) = &self.signed {
            bytes.extend_from_slice(&size.0.to_be_bytes());
            put_signed_body(bytes, signed);
        }
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, CodecError> {
        let vote_term = reader.u64()?;
        let acknowledged = if read_bool(reader, "acknowledgement mark")? {
            Some(Acknowledged { leader_term: reader.u64()?, log_id: read_log_id(reader)? })
        } else {
            None
        };
        let signed = if read_bool(reader, "signature mark")? {
            Some((TreeSize(reader.u64()?), read_signed_body(reader)?))
        } else {
            None
        };
        Ok(Self { vote_term, acknowledged, signed })
    }

    /// The body that the holder of `key` signed, and when, in seconds since 1970. A signature is the only
    /// durable state that can be proven, so it must verify.
    pub(crate) fn signed_by(&self, key: &VerifierKey) -> Option<(CheckpointBody, u64)> {
        let (_, signed) = self.signed.as_ref()?;
        let body = CheckpointBody::parse(&signed.body).ok()?;
        let time_s = signed.signatures.iter().find_map(|line| cosignature::verify(&body, line, key).ok())?;
        Some((body, time_s))
    }
}

impl RollbackResponse {
    pub(crate) fn newest_term(&self) -> u64 {
        let acknowledged = self.durable.acknowledged.map_or(0, |acknowledged| acknowledged.leader_term);
        let vote = self.vote.map_or(0, |vote| vote.leader_id.term);
        vote.max(self.durable.vote_term).max(acknowledged)
    }

    pub(crate) fn encode(&self) -> Bytes {
        let mut bytes = Vec::new();
        self.durable.put(&mut bytes);
        put_optional_log_id(&mut bytes, self.last.as_ref());
        put_optional_log_id(&mut bytes, self.committed.as_ref());
        put_vote(&mut bytes, &self.vote.unwrap_or(RaftVote::new(0, NOBODY)));
        bytes.push(u8::from(self.is_intact));
        bytes.extend_from_slice(&self.epoch.to_be_bytes());
        bytes.into()
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        let mut reader = Reader::new(bytes);
        let durable = DurableState::read(&mut reader)?;
        let last = read_optional_log_id(&mut reader)?;
        let committed = read_optional_log_id(&mut reader)?;
        let vote = Some(read_vote(&mut reader)?).filter(|vote| vote.leader_id.term > 0);
        let is_intact = read_bool(&mut reader, "mark of a whole member")?;
        let epoch = reader.u64()?;
        reader.end()?;
        Ok(Self { durable, last, committed, vote, is_intact, epoch })
    }
}

impl OwnDurableState {
    /// Describes what a peer has seen of this node (`durable`) and its disk lacks, with both values. `key` is
    /// this node's cosigning key. `None` if the disk has it all.
    pub(crate) fn find_loss(&self, durable: &DurableState, key: &VerifierKey) -> Option<String> {
        let acknowledged_term = durable.acknowledged.map_or(0, |acknowledged| acknowledged.leader_term);
        let voted = durable.vote_term.max(acknowledged_term);
        if self.vote_term < voted {
            return Some(format!(
                "it voted in Raft term {voted}, but its disk has no term after {}",
                self.vote_term
            ));
        }

        if let Some(Acknowledged { leader_term, log_id }) = durable.acknowledged
            // A later Raft term's leader may have truncated the log, and then has the acknowledgement.
            && leader_term == self.vote_term
            && self.last < Some(log_id)
        {
            let ends =
                self.last.map_or("is empty".to_owned(), |last| format!("ends at log index {}", last.index));
            return Some(format!(
                "it acknowledged log index {} of Raft term {leader_term}, but its log {ends}",
                log_id.index
            ));
        }

        let (body, _) = durable.signed_by(key)?;
        let signed = Some(body.size).filter(|size| *size > self.signed)?;
        Some(format!(
            "it signed a tree of {signed} leaves, but its disk has no signature beyond {}",
            self.signed
        ))
    }
}

#[derive(Default)]
pub(crate) struct RollbackCheck {
    responses: Mutex<Responses>,
    /// Notified when a member that has not responded yet sends a request.
    pub(crate) peer_seen: Notify,
    /// Whether this node bootstraps the ledger as soon as all have responded.
    pub(crate) bootstraps: AtomicBool,
    /// Whether all have responded, and this node has all of its durable state.
    pub(crate) is_intact: AtomicBool,
    /// Whether this node's log is known to have every entry that it helped to commit before this start. The
    /// responses have shown that, or an operator has confirmed the disk.
    is_log_trusted: AtomicBool,
}

#[derive(Default)]
pub(crate) struct Responses {
    /// The members that have responded, and whether the durable state of each is intact.
    pub(crate) from: BTreeMap<NodeId, bool>,
    /// The last entry of each of them. Of several responses the shortest log counts: a member can lose a last
    /// entry that it had not flushed, and nobody must go on waiting for that one.
    pub(crate) logs: BTreeMap<NodeId, Option<RaftLogId>>,
    /// The members that followed another leader in this node's Raft term.
    pub(crate) rivals: BTreeSet<NodeId>,
    /// The durable state that this node has lost, as described by the last member to report a loss.
    pub(crate) lost_state: Option<String>,
    /// The newest Raft term in which any of them granted or requested a vote.
    pub(crate) vote_term: u64,
    /// The last entry that any of them knows to be committed.
    pub(crate) committed: Option<RaftLogId>,
    /// The last entry that any of them holds.
    pub(crate) last: Option<RaftLogId>,
}

impl RollbackCheck {
    pub(crate) fn note(&self, from: NodeId, response: &RollbackResponse) {
        let mut responses = self.lock();
        responses.from.insert(from, response.is_intact);
        responses.vote_term = responses.vote_term.max(response.newest_term());
        responses.committed = responses.committed.max(response.committed);
        responses.last = responses.last.max(response.last);

        let log = responses.logs.entry(from).or_insert(response.last);
        *log = response.last.min(*log);
    }

    pub(crate) fn is_log_trusted(&self) -> bool {
        self.is_log_trusted.load(Ordering::SeqCst)
    }

    pub(crate) fn trust_log(&self) {
        self.is_log_trusted.store(true, Ordering::SeqCst);
    }

    /// Whether a log that ends at `last` has every entry that this node helped to commit, even if its own disk
    /// has lost some unnoticed. Another member of that majority still has the entry, so each majority must
    /// have a member that reported no newer log.
    pub(crate) fn covers_own_commits(&self, last: Option<RaftLogId>, members: &Members) -> bool {
        let responses = self.lock();
        let has_no_newer_log = |node| responses.logs.get(&node).is_some_and(|log| *log <= last);
        members.meets_own_majorities(has_no_newer_log)
    }

    /// Whether a log that ends at `last` has all that the others reported as committed. Members with intact
    /// state would never elect a log that does not, but this node may have an undetected loss.
    pub(crate) fn reaches_committed(&self, last: Option<RaftLogId>) -> bool {
        last >= self.lock().committed
    }

    /// Whether a log that ends at `last` certainly has all that this node may have lost. All other members
    /// must have responded with intact durable state, and none may have a newer log. One of them has every
    /// entry that this node helped to commit.
    pub(crate) fn reaches_all(&self, last: Option<RaftLogId>, members: &Members) -> bool {
        let responses = self.lock();
        responses.are_intact(members) && last >= responses.last
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, Responses> {
        self.responses.lock()
    }
}

impl Responses {
    /// Whether all other voters have responded. A node that is only invited has never been a voter, and may
    /// be replacing a dead one, so for it a majority is enough.
    pub(crate) fn are_complete(&self, members: &Members) -> bool {
        let has_responded = |node: NodeId| self.from.contains_key(&node);
        if members.is_invited() {
            return members.is_majority(has_responded);
        }
        members.other_voters().into_iter().all(has_responded)
    }

    /// Whether a member has responded from every majority that this node may have been part of. Of n members
    /// with a majority of Q, that takes n - Q + 1 others, or all.
    pub(crate) fn meet_own_majorities(&self, members: &Members) -> bool {
        members.meets_own_majorities(|node| self.from.contains_key(&node))
    }

    /// Whether all other voters have responded, and none has a newer log than one that ends at `last`. That log then
    /// has every entry whose acknowledgement by this node a leader may count.
    pub(crate) fn are_all_covered_by(&self, last: Option<RaftLogId>, members: &Members) -> bool {
        let has_newer_log = |node| self.has_newer_log(node, last);
        self.are_complete(members) && !members.other_voters().into_iter().any(has_newer_log)
    }

    /// Whether a member has reported a log that is newer than one that ends at `last`.
    pub(crate) fn has_newer_log(&self, node: NodeId, last: Option<RaftLogId>) -> bool {
        self.logs.get(&node).is_some_and(|log| *log > last)
    }

    /// Whether [`Self::are_complete`] is true and the responders' own durable state is intact. An invited
    /// node needs only the former.
    pub(crate) fn are_intact(&self, members: &Members) -> bool {
        let is_intact = |node: &NodeId| self.from.get(node) == Some(&true);
        self.are_complete(members) && (members.is_invited() || members.other_voters().iter().all(is_intact))
    }
}

#[cfg(test)]
mod tests {
    use muniment_core::cosignature::CosigningKey;
    use muniment_core::{Hash, Suite};

    use super::*;
    use crate::log::type_config::RaftLogLeader;

    const ORIGIN: &str = "anhui.example/ledger/test";

    fn log_id(term: u64, index: u64) -> RaftLogId {
        RaftLogId { leader_id: RaftLogLeader::new(term), index }
    }

    fn key(seed: u8) -> CosigningKey {
        let name = format!("{ORIGIN}/hefei");
        CosigningKey::from_seed(Suite::Blake3, &name, &[seed; 32]).expect("a key name")
    }

    fn signed(size: u64, seed: u8) -> SignedBody {
        let hash = Hash([7; 32]);
        let body = CheckpointBody {
            origin: ORIGIN.to_owned(),
            size: TreeSize(size),
            root: hash,
            suite: Suite::Blake3,
            members_epoch: 0,
            members_digest: hash,
        };
        SignedBody { body: body.to_text(), signatures: vec![key(seed).sign(&body, 5)] }
    }

    fn durable(vote_term: u64, acknowledged: Option<(u64, RaftLogId)>, size: u64) -> DurableState {
        let acknowledged = acknowledged.map(|(leader_term, log_id)| Acknowledged { leader_term, log_id });
        DurableState { vote_term, acknowledged, signed: Some((TreeSize(size), signed(size, 1))) }
    }

    #[test]
    fn a_disk_with_less_than_a_peer_has_seen_is_detected() {
        let disk = OwnDurableState { vote_term: 4, last: Some(log_id(4, 20)), signed: TreeSize(60) };
        let cases = [
            (DurableState::default(), None),
            (durable(4, Some((4, log_id(4, 20))), 60), None),
            (durable(5, None, 60), Some("voted in Raft term 5, but its disk has no term after 4")),
            (durable(0, Some((5, log_id(2, 3))), 60), Some("Raft term 5, but its disk has no term after 4")),
            (
                durable(4, Some((4, log_id(4, 21))), 60),
                Some("log index 21 of Raft term 4, but its log ends at log index 20"),
            ),
            (durable(4, None, 61), Some("a tree of 61 leaves, but its disk has no signature beyond 60")),
            // The leader of Raft term 4 truncated what was acknowledged in Raft term 3, so nothing is lost.
            (durable(4, Some((3, log_id(3, 25))), 60), None),
        ];
        for (durable, expected) in cases {
            let found = disk.find_loss(&durable, key(1).verifier_key());
            match expected {
                None => assert_eq!(found, None, "{durable:?}"),
                Some(part) => assert!(found.as_ref().is_some_and(|text| text.contains(part)), "{found:?}"),
            }
        }
        let empty = OwnDurableState { vote_term: 0, last: None, signed: TreeSize(0) };
        assert!(empty.find_loss(&durable(1, None, 0), key(1).verifier_key()).is_some());
        assert_eq!(empty.find_loss(&DurableState::default(), key(1).verifier_key()), None);
    }

    #[test]
    fn a_signature_of_another_key_proves_nothing_about_this_node() {
        let disk = OwnDurableState { vote_term: 4, last: None, signed: TreeSize(60) };
        let forged = DurableState { signed: Some((TreeSize(90), signed(90, 2))), ..DurableState::default() };
        assert_eq!(disk.find_loss(&forged, key(1).verifier_key()), None);
        assert!(disk.find_loss(&forged, key(2).verifier_key()).is_some());
    }

    #[test]
    fn durable_states_only_grow_and_round_trip() {
        let states = DurableStates::default();
        assert_eq!(states.take_if_changed(), None);
        let peer = NodeId(2);
        states.note_vote(peer, 3);
        states.note_vote(peer, 2);
        states.note_acknowledged(peer, 3, log_id(2, 9));
        states.note_acknowledged(peer, 2, log_id(2, 30));
        states.note_acknowledged(peer, 3, log_id(2, 8));
        states.note_signed(peer, TreeSize(60), signed(60, 1));
        states.note_signed(peer, TreeSize(50), signed(50, 1));
        let expected = durable(3, Some((3, log_id(2, 9))), 60);
        assert_eq!(states.of(peer), expected);
        let kept = states.take_if_changed().expect("there is something new");
        assert_eq!(states.take_if_changed(), None, "it is handed out once");
        assert_eq!(DurableStates::restore(Some(&kept)).of(peer), expected);
        let cut = DurableStates::restore(Some(&kept[..kept.len() - 1]));
        assert_eq!(cut.of(peer), DurableState::default(), "what can't be read says nothing");
        let last = Some(log_id(3, 11));
        let response = RollbackResponse {
            epoch: 3,
            durable: expected,
            last,
            committed: None,
            vote: Some(RaftVote::new(4, 2)),
            is_intact: true,
        };
        assert_eq!(RollbackResponse::decode(&response.encode()), Ok(response.clone()));
        assert!(RollbackResponse::decode(&response.encode()[1..]).is_err());
    }

    #[test]
    fn a_log_that_lacks_an_entry_reported_as_committed_is_behind() {
        let log_id = |term, index| RaftLogId { leader_id: RaftLogLeader::new(term), index };
        let check = RollbackCheck::default();
        assert!(check.reaches_committed(None), "nobody said anything");
        for (from, committed) in [(2, Some(log_id(3, 9))), (3, Some(log_id(2, 12))), (4, None)] {
            check.note(NodeId(from), &RollbackResponse { committed, ..RollbackResponse::default() });
        }
        assert!(!check.reaches_committed(None));
        assert!(!check.reaches_committed(Some(log_id(2, 12))));
        assert!(!check.reaches_committed(Some(log_id(3, 8))));
        assert!(check.reaches_committed(Some(log_id(3, 9))));
        assert!(check.reaches_committed(Some(log_id(4, 1))));
    }
}
