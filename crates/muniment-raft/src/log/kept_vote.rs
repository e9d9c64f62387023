//! `VOTE`: the record that this node lost its Raft log, and what follows from a loss.
//!
//! A node that lost its log, or only its end, has forgotten votes that it gave and entries that it acknowledged. A majority may have counted
//! them. To go on with what is left looks harmless, since the leader sends the rest again; but until then this node could elect somebody who
//! lacks an entry that it had helped to commit, or take entries from a leader whom it had voted out. To stay away for good is safe, and costs the
//! ledger a member for one bad sector.
//!
//! Once its last vote is known, only entries are in doubt. The node begins a new Raft term with the loss, in which it votes for nobody. Until its log holds an entry
//! of that term or a later one, it votes only for a member that surely has all that it acknowledged: the only other one, or whoever has as much as every
//! other one. So whoever wrote that entry has all that was ever committed, and this log is the same up to there. The leader that it followed last may lack
//! an entry that it wrote itself: followers had flushed it, and that was enough to commit it.
//!
//! The file exists only during a loss, because replacing it with every vote takes four more flushes, and slow disks then
//! elect no leader. Without it, the other members report the newest Raft term (`health/forgotten.rs`). While it exists it
//! must have the newest vote: with a stale one, the node could vote twice in a term after the next loss.

use muniment_core::reader::Reader;
use muniment_store::{DataDir, SideFile, StorageError};

use crate::log::codec::{CodecError, put_vote, read_bool, read_vote};
use crate::log::type_config::RaftVote;

/// Who is voted for where nobody is. No member has this id.
pub(crate) const NOBODY: u64 = 0;

/// What `VOTE` says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct KeptVote {
    /// The newest vote.
    pub(crate) vote: RaftVote,
    /// Set where the log was lost.
    pub(crate) loss: Option<Loss>,
}

/// That this node lost its log, or its end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Loss {
    /// The newest vote before.
    last_vote: RaftVote,
    lacks: Lacks,
}

/// What is not on this node's disk of what it promised.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lacks {
    /// Votes, perhaps: others said that it had promised more, and not all have answered.
    Votes = 2,
    /// Entries, until the log has one of a later Raft term than the last vote before.
    Entries = 0,
    /// Nothing but signatures, which others have.
    Signatures = 1,
}

impl KeptVote {
    /// What `VOTE` must say: nothing, unless there is a loss.
    pub(crate) fn during(loss: Option<Loss>, vote: Option<RaftVote>) -> Option<Self> {
        loss.and(vote).map(|vote| Self { vote, loss })
    }

    /// Replaces or removes `VOTE`. Durable on return.
    pub(crate) fn store(kept: Option<Self>, data_dir: &DataDir) -> Result<(), StorageError> {
        match kept {
            Some(kept) => data_dir.keep(SideFile::Vote, &kept.encode()),
            None => data_dir.discard(SideFile::Vote),
        }
    }

    /// What is kept when others say that this node has promised more than its disk holds, `term` being the newest Raft term that it may have voted in.
    pub(crate) fn after_term(term: u64, lacks: Lacks) -> Self {
        let loss = Loss { last_vote: RaftVote::new(term, NOBODY), lacks };
        Self { vote: loss.first_vote(), loss: Some(loss) }
    }

    /// What is kept from the moment on in which the loss of the log is noticed. Noticed again after a crash, it is the same.
    pub(crate) fn after_loss(self) -> Self {
        // With the vote of the last loss nothing was promised since.
        let known = self.loss.filter(|loss| loss.begins_with(&self.vote));
        let lacks = if self.loss.is_some_and(|loss| loss.lacks == Lacks::Votes) {
            Lacks::Votes
        } else {
            Lacks::Entries
        };
        let loss = known.unwrap_or(Loss { last_vote: self.vote, lacks });
        Self { vote: loss.first_vote(), loss: Some(loss) }
    }

    /// Whether a log with this newest vote has lost one.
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

    /// Whether a log that ends with an entry of this term may still lack what was acknowledged before.
    pub(crate) fn lasts(&self, last_term: Option<u64>) -> bool {
        match self.lacks {
            Lacks::Votes => true,
            Lacks::Entries => last_term.is_none_or(|term| term <= self.last_vote.leader_id.term),
            Lacks::Signatures => false,
        }
    }

    /// Whether this node may have given votes that its disk does not know of.
    pub(crate) fn lacks_votes(&self) -> bool {
        self.lacks == Lacks::Votes
    }

    /// The same loss, made good.
    pub(crate) const fn over(self) -> Self {
        Self { lacks: Lacks::Signatures, ..self }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_loss_lasts_until_the_log_has_an_entry_of_a_later_term() {
        let kept = KeptVote { vote: RaftVote::new_committed(4, 2), loss: None };
        let after = kept.after_loss();
        assert_eq!(after.vote, RaftVote::new(5, NOBODY));
        assert_eq!(after.after_loss(), after, "a crash before the log begins anew changes nothing");
        let loss = after.loss.expect("it is lost");
        assert!(loss.lasts(None) && loss.lasts(Some(4)) && !loss.lasts(Some(5)) && !loss.over().lasts(None));
        let followed = KeptVote { vote: RaftVote::new(7, 2), ..after };
        let again = followed.after_loss();
        assert_eq!(again.vote, RaftVote::new(8, NOBODY));
        // It was whole again before the next loss.
        let whole = KeptVote { loss: Some(loss.over()), ..after };
        assert_eq!(whole.after_loss().vote, RaftVote::new(6, NOBODY));
        // Told by others, it lasts however long the log grows, until all have answered.
        let told = KeptVote::after_term(7, Lacks::Votes);
        assert_eq!(told.vote, RaftVote::new(8, NOBODY));
        assert!(told.loss.expect("it is lost").lasts(Some(9)));
        assert!(told.after_loss().loss.expect("the log is lost, too").lacks_votes());
        for kept in [kept, after, again, whole, told] {
            assert_eq!(KeptVote::decode(&kept.encode()), Ok(kept));
        }
    }

    #[test]
    fn a_log_that_lacks_the_newest_vote_is_told_from_one_that_is_ahead() {
        let kept = KeptVote { vote: RaftVote::new_committed(4, 2), loss: None };
        let older = [None, Some(RaftVote::new_committed(3, 3)), Some(RaftVote::new(4, 2))];
        assert!(older.into_iter().all(|vote| kept.is_newer_than(vote)));
        let others = [RaftVote::new_committed(4, 2), RaftVote::new(5, 3)];
        assert!(others.into_iter().all(|vote| !kept.is_newer_than(Some(vote))));
    }
}
