//! The file `VOTE`, which records that this node lost its Raft log, and the restrictions that follow.
//!
//! A node that lost its log, or only its end, has lost votes that it gave and entries that it acknowledged. A
//! majority may have counted them. Continuing with what is left looks harmless, since the leader resends the
//! rest. But until then the node could elect a leader that lacks an entry which it helped to commit, or
//! accept entries from a leader that it had voted out. Staying away permanently is safe, but costs the ledger
//! a member for one bad sector.
//!
//! Once its last vote is known, only entries are in doubt. The node starts a new Raft term, in which it votes
//! for nobody. Until its log has an entry of that Raft term or a later one, it votes only for a member that
//! certainly has all that it acknowledged: the only other member, or one whose log is as up to date as every
//! other member's. So the leader that wrote that entry has all that was ever committed, and this log matches
//! it up to there. Voting for the last leader would not be safe: it may lack an entry that it wrote itself,
//! which was committed because its followers had flushed it.
//!
//! The file exists only during a loss, because replacing it with every vote takes four more flushes, and slow
//! disks then elect no leader. Without it, the other members report the newest Raft term
//! (`health/rejoin.rs`). While it exists it must have the newest vote: with a stale one, the node could vote
//! twice in a Raft term after the next loss.

use muniment_core::reader::Reader;
use muniment_storage::{DataDir, SideFile, StorageError};

use crate::log::codec::{CodecError, put_vote, read_bool, read_vote};
use crate::log::type_config::RaftVote;

/// The candidate of a vote for nobody. No member has this ID.
pub(crate) const NOBODY: u64 = 0;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct VoteFile {
    pub(crate) vote: RaftVote,
    pub(crate) loss: Option<Loss>,
}

/// A loss of this node's log, or of its end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Loss {
    /// The newest vote before the loss.
    last_vote: RaftVote,
    lacks: Lacks,
}

/// The part of this node's durable state that its disk lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lacks {
    /// Possibly votes. Some durable state is lost, and not all members have responded yet.
    Votes = 2,
    /// Entries, until the log has one of a later Raft term than the last vote before the loss.
    Entries = 0,
    /// Only signatures, which the other members have.
    Signatures = 1,
}

impl VoteFile {
    /// The content that `VOTE` must have; `None` unless there is a loss.
    pub(crate) fn during(loss: Option<Loss>, vote: Option<RaftVote>) -> Option<Self> {
        loss.and(vote).map(|vote| Self { vote, loss })
    }

    /// Replaces or removes `VOTE`. Durable on return.
    pub(crate) fn store(file: Option<Self>, data_dir: &DataDir) -> Result<(), StorageError> {
        match file {
            Some(file) => data_dir.store(SideFile::Vote, &file.encode()),
            None => data_dir.remove(SideFile::Vote),
        }
    }

    /// The content after losing durable state. `term` is the newest Raft term this node may have voted in.
    pub(crate) fn after_term(term: u64, lacks: Lacks) -> Self {
        let loss = Loss { last_vote: RaftVote::new(term, NOBODY), lacks };
        Self { vote: loss.first_vote(), loss: Some(loss) }
    }

    /// The content once a lost log is noticed. Noticing it again after a crash gives the same result.
    pub(crate) fn after_loss(self) -> Self {
        // If the vote is still the one that began the last loss, no durable state has been added since.
        let known = self.loss.filter(|loss| loss.begins_with(&self.vote));
        let lacks = if self.loss.is_some_and(|loss| loss.lacks == Lacks::Votes) {
            Lacks::Votes
        } else {
            Lacks::Entries
        };
        let loss = known.unwrap_or(Loss { last_vote: self.vote, lacks });
        Self { vote: loss.first_vote(), loss: Some(loss) }
    }

    /// Whether this vote is newer than `vote`, the newest in the log. If so, the log has lost one.
    pub(crate) fn is_newer_than(&self, vote: Option<RaftVote>) -> bool {
        let rank = |vote: &RaftVote| (vote.leader_id.term, vote.committed);
        vote.as_ref().map(rank) < Some(rank(&self.vote))
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        put_vote(&mut bytes, &self.vote);
        bytes.push(u8::from(self.loss.is_some()));
        if let Some(loss) = &self.loss {
            put_vote(&mut bytes, &loss.last_vote);
            bytes.push(loss.lacks as u8);
        }
        bytes
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        let mut reader = Reader::new(bytes);
        let vote = read_vote(&mut reader)?;

        let loss = if read_bool(&mut reader, "mark of a loss")? {
            let last_vote = read_vote(&mut reader)?;
            let lacks = match reader.u8()? {
                0 => Lacks::Entries,
                1 => Lacks::Signatures,
                2 => Lacks::Votes,
                found => return Err(CodecError::Unknown { what: "extent of a loss", found }),
            };
            Some(Loss { last_vote, lacks })
        } else {
            None
        };

        reader.end()?;
        Ok(Self { vote, loss })
    }
}

impl Loss {
    /// The vote that keeps this node out of all Raft terms in which it may have voted before.
    fn first_vote(&self) -> RaftVote {
        RaftVote::new(self.last_vote.leader_id.term + 1, NOBODY)
    }

    /// Whether this is the vote with which the loss begins.
    pub(crate) fn begins_with(&self, vote: &RaftVote) -> bool {
        self.lacks != Lacks::Signatures && self.first_vote() == *vote
    }

    /// Whether a log that ends in this Raft term may still lack entries acknowledged before the loss.
    pub(crate) fn lasts(&self, last_term: Option<u64>) -> bool {
        match self.lacks {
            Lacks::Votes => true,
            Lacks::Entries => last_term.is_none_or(|term| term <= self.last_vote.leader_id.term),
            Lacks::Signatures => false,
        }
    }

    /// Whether this node may have given votes that are not on its disk.
    pub(crate) fn lacks_votes(&self) -> bool {
        self.lacks == Lacks::Votes
    }

    /// The same loss, after its entries are restored.
    pub(crate) const fn restored(self) -> Self {
        Self { lacks: Lacks::Signatures, ..self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loss_lasts_until_the_log_has_an_entry_of_a_later_term() {
        let file = VoteFile { vote: RaftVote::new_committed(4, 2), loss: None };
        let after = file.after_loss();
        assert_eq!(after.vote, RaftVote::new(5, NOBODY));
        assert_eq!(after.after_loss(), after, "a crash before the log begins anew changes nothing");
        let loss = after.loss.expect("it is lost");
        assert!(
            loss.lasts(None) && loss.lasts(Some(4)) && !loss.lasts(Some(5)) && !loss.restored().lasts(None)
        );
        let followed = VoteFile { vote: RaftVote::new(7, 2), ..after };
        let again = followed.after_loss();
        assert_eq!(again.vote, RaftVote::new(8, NOBODY));
        // The log was restored before the next loss.
        let restored = VoteFile { loss: Some(loss.restored()), ..after };
        assert_eq!(restored.after_loss().vote, RaftVote::new(6, NOBODY));
        // A loss that peers reported lasts until all have responded, however long the log grows.
        let reported = VoteFile::after_term(7, Lacks::Votes);
        assert_eq!(reported.vote, RaftVote::new(8, NOBODY));
        assert!(reported.loss.expect("it is lost").lasts(Some(9)));
        assert!(reported.after_loss().loss.expect("the log is lost, too").lacks_votes());
        for file in [file, after, again, restored, reported] {
            assert_eq!(VoteFile::decode(&file.encode()), Ok(file));
        }
    }

    #[test]
    fn only_a_log_with_an_older_vote_has_lost_one() {
        let file = VoteFile { vote: RaftVote::new_committed(4, 2), loss: None };
        let older = [None, Some(RaftVote::new_committed(3, 3)), Some(RaftVote::new(4, 2))];
        assert!(older.into_iter().all(|vote| file.is_newer_than(vote)));
        let others = [RaftVote::new_committed(4, 2), RaftVote::new(5, 3)];
        assert!(others.into_iter().all(|vote| !file.is_newer_than(Some(vote))));
    }
}
