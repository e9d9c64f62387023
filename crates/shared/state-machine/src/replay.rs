//! Rejudges a ledger for audits, leaf by leaf, since evidence files keep neither batches nor refused records.

use muniment_core::members::MemberList;
use muniment_core::roster::Roster;
use muniment_core::terms::cited;
use muniment_core::v1::record::Body;
use muniment_core::{Flag, Kind, LeafIndex, RulesVersion, Stub, TreeSize, Verdict, v1};
use thiserror::Error;

use crate::Ledger;
use crate::applied::Rejection;
use crate::judge::{Accepted, Candidate, Original};
use crate::rules::{Rechecked, is_imported, needed_original};
use crate::side::reported_side;
use crate::state::StateView;
use crate::state::entities::Authorisation;
use crate::state::period::Period;
use crate::state::store::{Storage, StoreFault};
use crate::state::stream::{SequenceStatus, Stream, StreamContent, short_digest};
use crate::state::streams::stream_name;

/// The flags that depend on earlier reports.
const OF_EARLIER_REPORTS: Verdict = Verdict::NONE
    .with(Flag::A09)
    .with(Flag::S01)
    .with(Flag::S02)
    .with(Flag::S03)
    .with(Flag::S04)
    .with(Flag::T03);

/// How a leaf differs from what the rules give.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum Deviation {
    /// Its flags differ.
    #[error("its flags are [{stated}], but the rules give [{computed}]")]
    Verdict {
        /// The flags in the stub.
        stated: Verdict,
        /// The flags that the rules give.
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
    /// The record of the leaf that [`Replay::needed_original`] names, unless the ledger wrote that leaf.
    pub original: Option<&'a Original>,
}

/// What begins at the end of the last leaf's batch. A state dump omits it.
#[derive(Clone, Debug, Default)]
pub struct Upcoming {
    /// The next member list.
    pub members: Option<MemberList>,
    /// The next rules version.
    pub rules: Option<RulesVersion>,
}

/// The state after the leaves so far.
#[derive(Clone, Debug)]
pub struct Replay {
    ledger: Ledger,
    /// The first leaf of each epoch, as the handovers prove it.
    epochs: Vec<TreeSize>,
    /// Whether a deleted report is missing from the state.
    lacks_reports: bool,
}

impl Replay {
    /// The state before the first leaf.
    #[must_use]
    pub fn new(roster: &Roster) -> Self {
        Self::resume(roster, Ledger::found(roster.founding()), Upcoming::default())
    }

    /// Continues a replay from the restored dump of its [`Self::view`], and its [`Self::upcoming`].
    #[must_use]
    pub fn resume(roster: &Roster, mut ledger: Ledger, upcoming: Upcoming) -> Self {
        ledger.state.next_members = upcoming.members;
        ledger.state.next_rules = upcoming.rules;

        let epochs = roster.lists().iter().map(|list| list.from).collect();
        Self { ledger, epochs, lacks_reports: false }
    }

    /// Whether a deleted report is missing from the state. The flags that depend on earlier reports are then taken
    /// from the stubs: A09, S01 to S04 and T03.
    #[must_use]
    pub const fn lacks_reports(&self) -> bool {
        self.lacks_reports
    }

    /// Continues a replay that [lacked reports](Self::lacks_reports). A state dump does not show that.
    pub const fn set_lacks_reports(&mut self) {
        self.lacks_reports = true;
    }

    /// What has been decided, but has not begun.
    #[must_use]
    pub fn upcoming(&self) -> Upcoming {
        let state = &self.ledger.state;
        Upcoming { members: state.next_members.clone(), rules: state.next_rules }
    }

    /// Lets the state move objects to an empty store, so that it need not fit in memory.
    #[must_use]
    pub fn with_storage(self, storage: Storage) -> Self {
        Self { ledger: self.ledger.with_storage(storage, None), ..self }
    }

    /// The state, without what would begin at the end of the last leaf's batch.
    #[must_use]
    pub fn into_ledger(mut self) -> Ledger {
        (self.ledger.state.next_members, self.ledger.state.next_rules) = (None, None);
        self.ledger
    }

    /// A view of the current state.
    #[must_use]
    pub fn view(&self) -> StateView {
        self.ledger.view()
    }

    /// The earlier leaf whose record is needed to judge the next one, if that is a correction.
    #[must_use]
    pub fn needed_original(&self, stub: &Stub, record: &v1::Record) -> Option<LeafIndex> {
        needed_original(&self.ledger.state, stub.rules, record)
    }

    /// Judges the next leaf. `submitted` is `None` if the ledger wrote it. Later leaves are judged against
    /// the state that the rules give, even if this leaf deviates.
    ///
    /// I01 is taken from the stub, because request IDs are not replayed. So is X01, which a fault raised.
    ///
    /// # Errors
    /// If the object store fails. That says nothing about the leaf, and no later one can be judged.
    pub fn leaf(
        &mut self,
        stub: &Stub,
        submitted: Option<Submitted<'_>>,
    ) -> Result<Result<(), Deviation>, StoreFault> {
        let begun = self.begin(stub);
        let judged = submitted.map_or(Ok(Verdict::NONE), |submitted| self.judge(stub, submitted));
        self.advance()?;

        Ok(begun.and(judged).and_then(|computed| match computed == stub.verdict {
            true => Ok(()),
            false => Err(Deviation::Verdict { stated: stub.verdict, computed }),
        }))
    }

    /// Skips the next leaf, whose body has been deleted. Only later records adopt the floor that allows this, so the
    /// caller must compare the stub with the floor at the end.
    ///
    /// # Errors
    /// As [`Self::leaf`].
    pub fn deleted(&mut self, stub: &Stub) -> Result<Result<(), Deviation>, StoreFault> {
        self.lacks_reports = true;

        let begun = self.begin(stub);
        self.advance()?;
        Ok(begun)
    }

    fn advance(&mut self) -> Result<(), StoreFault> {
        let head = &mut self.ledger.state.head;
        head.size = TreeSize::after(head.size.next_leaf());

        let log_index = head.log_index;
        self.ledger.state.settle(log_index)?;
        Ok(())
    }

    /// Applies a governance record, and skips the leaves before it. Governance depends on no other records,
    /// so a ledger's governance records alone give its bureaus and party lists. Flags are not compared.
    /// The replay must have no store.
    ///
    /// # Errors
    /// [`Deviation`].
    pub fn governance(
        &mut self,
        leaf: LeafIndex,
        stub: &Stub,
        record: Submitted<'_>,
    ) -> Result<(), Deviation> {
        let state = &mut self.ledger.state;
        let skipped = state.head.size..TreeSize(leaf.0);
        if let Some(from) = self.epochs.iter().find(|from| skipped.contains(from))
            && let Some(mut members) = state.next_members.take()
        {
            members.from = *from;
            state.begin_epoch(members);
        }

        state.head.size = skipped.end;
        self.begin(stub)?;
        let applied = record.record.body.as_ref().map(|body| self.apply_rules(stub, record, body));

        self.ledger.state.head.size = TreeSize::after(leaf);
        applied.transpose().map(drop)
    }

    /// Does what the ledger does between two batches.
    fn begin(&mut self, stub: &Stub) -> Result<(), Deviation> {
        let state = &mut self.ledger.state;
        let size = state.head.size;
        let before = state.head.accepted_at;

        // One batch has one time, so a later time is a later batch.
        let is_new_batch = stub.accepted_at > before;
        if let Some(mut members) = state.next_members.take_if(|_| is_new_batch || self.epochs.contains(&size))
        {
            members.from = size;
            state.begin_epoch(members);
        }
        if let Some(rules) = state.next_rules.take_if(|next| is_new_batch || *next == stub.rules) {
            state.head.rules = rules;
        }

        state.head.accepted_at = before.max(stub.accepted_at);
        state.expire_streams();

        if stub.rules != state.head.rules {
            return Err(Deviation::Rules(stub.rules));
        }
        if stub.accepted_at < before { Err(Deviation::Time) } else { Ok(()) }
    }

    fn judge(&mut self, stub: &Stub, submitted: Submitted<'_>) -> Result<Verdict, Deviation> {
        let Some(body) = &submitted.record.body else { return Ok(stub.verdict) };

        // A correction moves a counter unless its target has expired by then.
        self.lacks_reports |= submitted.original.is_some_and(|original| {
            original.record.is_none() && !self.ledger.state.is_expired(&original.stub, stub.accepted_at)
        });

        let repeated = self.deduplicate(stub, submitted)?;
        let computed = self.apply_rules(stub, submitted, body)?.0 | repeated.0;

        let unknown = self.unknown_flags(stub, submitted.record).0;
        Ok(Verdict((computed & !unknown) | (stub.verdict.0 & unknown)))
    }

    /// The flags of a record that cannot be recomputed without the deleted reports.
    fn unknown_flags(&self, stub: &Stub, record: &v1::Record) -> Verdict {
        if !self.lacks_reports {
            return Verdict::NONE;
        }

        // A span is judged by the version of its grant that gives the fewest flags, and A09 is one of those.
        let grant = cited(record).filter(|_| stub.imprecise);
        let grant = grant.and_then(|leaf| self.ledger.state.get::<Authorisation>(&leaf));
        let has_choice = grant.is_some_and(|grant| grant.versions.len() > 1 && grant.quota_start().is_some());

        if has_choice { Verdict(OF_EARLIER_REPORTS.0 | Rechecked::FLAGS.0) } else { OF_EARLIER_REPORTS }
    }

    /// Returns the rules' flags for a record, and applies its effects.
    fn apply_rules(
        &mut self,
        stub: &Stub,
        submitted: Submitted<'_>,
        body: &Body,
    ) -> Result<Verdict, Deviation> {
        let Submitted { record, bytes, original, .. } = submitted;
        let state = &self.ledger.state;

        let candidate = Candidate {
            record,
            bytes,
            body,
            kind: Kind::of(body),
            submitter: stub.submitter,
            leaf: state.head.size.next_leaf(),
            accepted_at: stub.accepted_at,
            occurred: Period::claimed(record.occurred_at.as_ref()),
            side: reported_side(state.suite, record, bytes),
            is_small: false,
        };

        let accepted = if stub.verdict.has(Flag::X01) {
            Accepted { verdict: Verdict::NONE.with(Flag::X01), ..Accepted::default() }
        } else {
            self.ledger.judge(&candidate, original).map_err(Deviation::Refused)?
        };

        self.ledger.state.apply_effects(stub.submitter, accepted.effects);
        Ok(accepted.verdict)
    }

    /// Returns the deduplication flags, and adds the record to its stream.
    fn deduplicate(&mut self, stub: &Stub, submitted: Submitted<'_>) -> Result<Verdict, Deviation> {
        let Some(v1::Stream { id, sequence }) = &submitted.record.stream else {
            return Ok(Verdict(stub.verdict.0 & Verdict::NONE.with(Flag::I01).0));
        };

        let state = &mut self.ledger.state;
        let name = stream_name(state.suite, stub.submitter, id);
        let located = state.objects.locate::<Stream>(&name);
        let digest = short_digest(submitted.digest);

        let flags =
            match state.objects.get_located(&located).unwrap_or(&Stream::new()).status(*sequence, &digest) {
                SequenceStatus::New => Verdict::NONE,
                SequenceStatus::AfterGap | SequenceStatus::Reused if is_imported(state, submitted.record) => {
                    Verdict::NONE
                }
                SequenceStatus::AfterGap => Verdict::NONE.with(Flag::S01),
                SequenceStatus::Reused => Verdict::NONE.with(Flag::S02),
                // Deleted reports leave more gaps than a stream remembers.
                SequenceStatus::TooOld if self.lacks_reports => return Ok(Verdict::NONE),
                SequenceStatus::Duplicate(_) | SequenceStatus::TooOld | SequenceStatus::Exhausted => {
                    return Err(Deviation::Duplicate);
                }
            };

        let leaf = state.head.size.next_leaf();
        state.add_to_stream(name, &located, StreamContent { sequence: *sequence, leaf, digest });
        Ok(flags)
    }
}
