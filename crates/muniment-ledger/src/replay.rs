//! Judging a ledger's leaves again, for audits. Evidence files keep neither batches nor refused records, so this
//! goes leaf by leaf.

use muniment_core::roster::Roster;
use muniment_core::{Flag, HashInputs, Kind, RulesVersion, Stub, TreeSize, Verdict, v1};
use thiserror::Error;

use crate::Ledger;
use crate::applied::Rejection;
use crate::judge::{Accepted, Candidate};
use crate::side::{push_side, side_of};
use crate::world::WorldView;
use crate::world::period::Period;
use crate::world::stream::{Stream, StreamContent, StreamPlace, short_digest};
use crate::world::streams::stream_name;

/// How a leaf differs from what the rules give.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum Deviation {
    /// Its flags differ.
    #[error("its flags are [{stated}], but the rules give [{computed}]")]
    Verdict {
        /// The stub's.
        stated: Verdict,
        /// The rules'.
        computed: Verdict,
    },
    /// The rules refuse it.
    #[error("it should have been refused: {} {}", .0.field, .0.detail)]
    Refused(Rejection),
    /// Its stream had the record before.
    #[error("it repeats a record of its stream")]
    Duplicate,
    /// Its rules version was not in force.
    #[error("it names rules version {0}, which was not in force")]
    Rules(RulesVersion),
    /// Its time is before that of the previous leaf.
    #[error("it was accepted earlier than the leaf before it")]
    Time,
}

/// A submitted record with its bytes and digest.
#[derive(Clone, Copy, Debug)]
pub struct Submitted<'a> {
    /// The record.
    pub record: &'a v1::Record,
    /// Its canonical bytes.
    pub bytes: &'a [u8],
    /// Its digest.
    pub digest: &'a muniment_core::Hash,
}

/// The state after the leaves so far.
#[derive(Clone, Debug)]
pub struct Replay {
    ledger: Ledger,
    /// The first leaf of each epoch, as the handovers prove it.
    epochs: Vec<TreeSize>,
}

impl Replay {
    /// The state before the first leaf.
    #[must_use]
    pub fn new(roster: &Roster) -> Self {
        let epochs = roster.lists().iter().map(|list| list.from).collect();
        Self { ledger: Ledger::found(roster.founding()), epochs }
    }

    /// The state as it is.
    #[must_use]
    pub fn view(&self) -> WorldView {
        self.ledger.view()
    }

    /// Judges the next leaf. `submitted` is `None` if the ledger wrote it. Later leaves are judged by the state
    /// that the rules give, whatever this one deviates in.
    ///
    /// I01 is taken from the stub, because request IDs are not replayed. So is X01, which a fault raised.
    ///
    /// # Errors
    /// [`Deviation`].
    pub fn leaf(&mut self, stub: &Stub, submitted: Option<Submitted<'_>>) -> Result<(), Deviation> {
        let begun = self.begin(stub);
        let judged = submitted.map_or(Ok(Verdict::NONE), |submitted| self.judge(stub, submitted));
        let head = &mut self.ledger.world.head;
        head.size = TreeSize::after(head.size.next_leaf());
        match begun.and(judged)? {
            computed if computed == stub.verdict => Ok(()),
            computed => Err(Deviation::Verdict { stated: stub.verdict, computed }),
        }
    }

    /// Does what the ledger does between two batches.
    fn begin(&mut self, stub: &Stub) -> Result<(), Deviation> {
        let world = &mut self.ledger.world;
        let (size, before) = (world.head.size, world.head.accepted_at);
        // One batch has one time, so a later time is a later batch.
        let is_new_batch = stub.accepted_at > before;
        if let Some(mut members) = world.next_members.take_if(|_| is_new_batch || self.epochs.contains(&size))
        {
            members.from = size;
            world.begin_epoch(members);
        }
        if let Some(rules) = world.next_rules.take_if(|next| is_new_batch || *next == stub.rules) {
            world.head.rules = rules;
        }
        world.head.accepted_at = before.max(stub.accepted_at);
        world.forget_streams();
        if stub.rules != world.head.rules {
            return Err(Deviation::Rules(stub.rules));
        }
        if stub.accepted_at < before { Err(Deviation::Time) } else { Ok(()) }
    }

    fn judge(&mut self, stub: &Stub, submitted: Submitted<'_>) -> Result<Verdict, Deviation> {
        let Submitted { record, bytes, .. } = submitted;
        let Some(body) = &record.body else { return Ok(stub.verdict) };
        let repeated = self.deduplicate(stub, submitted)?;
        let world = &self.ledger.world;
        let mut inputs = HashInputs::new();
        let hashes = push_side(&mut inputs, record, bytes).then(|| world.suite.hash_each(&inputs));
        let candidate = Candidate {
            record,
            bytes,
            body,
            kind: Kind::of(body),
            submitter: stub.submitter,
            leaf: world.head.size.next_leaf(),
            accepted_at: stub.accepted_at,
            occurred: Period::claimed(record.occurred_at.as_ref()),
            side: hashes.map(|hashes| side_of(&hashes[0], &hashes[1])),
        };
        let accepted = if stub.verdict.has(Flag::X01) {
            Accepted { verdict: Verdict::NONE.with(Flag::X01), ..Accepted::default() }
        } else {
            self.ledger.rules().judge(world, &candidate).map_err(Deviation::Refused)?
        };
        self.ledger.world.carry_out(accepted.effects);
        Ok(Verdict(accepted.verdict.0 | repeated.0))
    }

    /// The flags of deduplication. Notes the record in its stream.
    fn deduplicate(&mut self, stub: &Stub, submitted: Submitted<'_>) -> Result<Verdict, Deviation> {
        let Some(v1::Stream { id, sequence }) = &submitted.record.stream else {
            return Ok(Verdict(stub.verdict.0 & Verdict::NONE.with(Flag::I01).0));
        };
        let world = &mut self.ledger.world;
        let name = stream_name(world.suite, stub.submitter, id);
        let (located, digest) = (world.objects.locate::<Stream>(&name), short_digest(submitted.digest));
        let flags =
            match world.objects.get_located(&located).unwrap_or(&Stream::new()).place(*sequence, &digest) {
                StreamPlace::Fits => Verdict::NONE,
                StreamPlace::AfterGap => Verdict::NONE.with(Flag::S01),
                StreamPlace::Reused => Verdict::NONE.with(Flag::S02),
                StreamPlace::Duplicate(_) | StreamPlace::Forgotten | StreamPlace::Exhausted => {
                    return Err(Deviation::Duplicate);
                }
            };
        let leaf = world.head.size.next_leaf();
        world.note_stream(name, &located, StreamContent { sequence: *sequence, leaf, digest });
        Ok(flags)
    }
}
