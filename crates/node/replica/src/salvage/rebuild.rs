//! Writing a new replica's directory from the leaves that were found.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::sync::atomic::Ordering;

use muniment_core::checkpoint::Checkpoint;
use muniment_core::leaf::CheckedLeaf;
use muniment_core::roster::Roster;
use muniment_core::{Blind, LeafIndex, Stub, TreeSize, Verdict};
use muniment_object_store::StateDir;
use muniment_raft::StartError;
use muniment_raft::standalone::{Machine, log_id};
use muniment_state_machine::judge::Original;
use muniment_state_machine::replay::{Deviation, Replay, Submitted};
use muniment_state_machine::{Ledger, StoreFault};
use muniment_storage::DataDir;
use muniment_storage::ledger::{EntryPosition, OpenLedger, Remains};

use super::hashes::{Hashes, Roots};
use super::leaves::{Found, Group, Leaves};
use super::losses::{Losses, LostPart};
use crate::archive::Archive;
use crate::error::CopyError;
use crate::local_copy::{LocalCopy, open_dir, store_roster};
use crate::progress::Progress;

pub(super) struct Rebuild<'a> {
    pub(super) dir: &'a Path,
    /// The stores of the states that are tried. They are outside `dir`, which each attempt replaces.
    pub(super) state_dir: StateDir,

    pub(super) roster: &'a Roster,
    /// The source's files, then those of the others.
    pub(super) copies: &'a [Remains],
    pub(super) roots: &'a Roots,
    pub(super) progress: &'a Progress,
}

/// A state, and the entry that led to it.
pub(super) type State = (Ledger, Option<EntryPosition>);

/// A rebuilt directory that has no recovery point yet.
pub(super) struct Rebuilt {
    data_dir: DataDir,
    pub(super) copy: LocalCopy,
    pub(super) losses: Losses,
    pub(super) wrong_signer: Option<String>,
}

impl Rebuild<'_> {
    /// Writes the first `size` leaves, replacing an earlier attempt. A missing `state` is rebuilt from them.
    pub(super) fn write(&self, size: u64, state: Option<State>) -> Result<Rebuilt, CopyError> {
        if self.dir.exists() {
            fs::remove_dir_all(self.dir).map_err(|error| CopyError::io("remove", self.dir, &error))?;
        }

        let founding = self.roster.founding();
        let data_dir = open_dir(self.dir, founding)?;
        let OpenLedger { mut writer, view, checkpoints, .. } =
            muniment_storage::ledger::open(data_dir.disk(), &data_dir.ledger_dir(), data_dir.identity())?;

        let mut judge =
            Judge { replay: Replay::new(self.roster).with_storage(self.state_dir.storage()), previous: None };
        let mut losses = Losses::default();
        let mut signers = BTreeMap::new();

        self.progress.begin(TreeSize(size), 0);
        let done = self.progress.check(size, judge.replay.view()).checked_leaves;
        let hashes =
            (0..size).zip(Hashes::new(founding.suite, self.copies, self.roots)).map(|(_, hash)| hash);

        for Group { leaves, admission, signer } in Leaves::new(founding, self.copies, hashes) {
            // A leaf that the ledger wrote itself is proven without an admission.
            let is_own =
                |found: &Found| found.checked.as_ref().is_some_and(|checked| checked.record.is_none());
            let admission = admission.or_else(|| (!leaves.iter().all(is_own)).then(Vec::new));
            let has_lost_admission = admission.as_ref().is_some_and(Vec::is_empty);

            // A lost record cannot be corrected. Its loss is noted at its own leaf.
            let earlier = |leaf: LeafIndex| match leaf.0.checked_sub(writer.size().0) {
                Some(position) => leaves.get(usize::try_from(position).ok()?)?.checked.clone(),
                None => writer.checked_leaf(leaf).ok(),
            };

            for (index, found) in (writer.size().0..).zip(&leaves) {
                let stub = found.leaf.stub.and_then(|stub| Stub::decode(&stub).ok());
                match (&stub, &found.checked) {
                    (None, _) => losses.note(index, LostPart::Stub),
                    (_, None) => losses.note(index, LostPart::Record),
                    _ if has_lost_admission => losses.note(index, LostPart::Admission),
                    _ => {}
                }
                if let Some(signed) = signer.zip(stub.map(|stub| stub.submitter)) {
                    signers.entry(signed).or_insert(LeafIndex(index));
                }
                if state.is_none() && !judge.apply(stub, found, earlier).map_err(StartError::from)? {
                    losses.not_in_state.insert(stub.map(|stub| stub.kind), LeafIndex(index));
                }
            }

            let leaves: Vec<_> = leaves.into_iter().map(|found| found.leaf).collect();
            writer.append_salvaged(admission.as_deref(), &leaves)?;
            done.store(writer.size().0, Ordering::Relaxed);
        }

        writer.publish();
        let (ledger, position) = state.unwrap_or_else(|| judge.into_state());
        let state = ledger.view();

        let checked = signers.iter().map(|((key, bureau), leaf)| state.check_signer(*leaf, *bureau, key));
        let checked = checked.collect::<Result<Vec<_>, _>>().map_err(StartError::from)?;
        let wrong_signer = checked.into_iter().find_map(Result::err);

        let position = position.map(|at| log_id(at.raft_term.0, at.log_index.0));
        let machine = Machine::after(ledger, writer, view, position);
        Ok(Rebuilt { data_dir, copy: LocalCopy { machine, checkpoints }, losses, wrong_signer })
    }
}

impl Rebuilt {
    /// Makes its recovery point, and opens it.
    pub(super) fn finish(
        self,
        checkpoint: Option<&Checkpoint>,
        roster: &Roster,
        spill_bytes: u64,
    ) -> Result<Archive, CopyError> {
        let Self { data_dir, copy, losses, .. } = self;
        store_roster(&data_dir, roster)?;
        copy.sync_whole(checkpoint)?;
        let dir = data_dir.path().to_owned();
        drop((copy, data_dir));
        Archive::open((&dir, spill_bytes), roster, losses)
    }
}

/// Rebuilds the state by judging each leaf again.
struct Judge {
    replay: Replay,
    previous: Option<Stub>,
}

impl Judge {
    /// Judges the next leaf, and returns whether the state has its effect.
    fn apply(
        &mut self,
        stub: Option<Stub>,
        found: &Found,
        earlier: impl Fn(LeafIndex) -> Option<CheckedLeaf>,
    ) -> Result<bool, StoreFault> {
        // A leaf without a stub must still take its index. Only its time and rules version matter for that.
        let stub = stub.or(self.previous).unwrap_or_else(|| self.first_stub());
        self.previous = Some(stub);

        let decoded = found.checked.as_ref().and_then(|checked| checked.record.as_ref());
        let needed = decoded.and_then(|record| self.replay.needed_original(&stub, record));
        let original = needed.and_then(earlier).and_then(Original::of);

        let record = found.leaf.payload.get(size_of::<Blind>()..).zip(found.checked.as_ref());
        let submitted = record.and_then(|(bytes, checked)| {
            Some(Submitted {
                record: decoded?,
                bytes,
                digest: &checked.record_digest,
                original: original.as_ref(),
            })
        });

        let judged = self.replay.leaf(&stub, submitted)?;
        Ok(record.is_some() && !matches!(judged, Err(Deviation::Refused(_) | Deviation::Duplicate)))
    }

    fn first_stub(&self) -> Stub {
        let view = self.replay.view();
        Stub {
            kind: 0,
            rules: view.head().rules,
            class: muniment_core::RetentionClass::Permanent,
            historic: false,
            confidential: false,
            imprecise: false,
            submitter: muniment_core::BureauNumber(0),
            accepted_at: view.head().accepted_at,
            verdict: Verdict::NONE,
            occurred_at: view.head().accepted_at,
            content: muniment_core::Hash([0; 32]),
        }
    }

    /// The rebuilt state. Leaves do not record their log position, so it claims the first position.
    fn into_state(self) -> State {
        let ledger = self.replay.into_ledger();
        let head = ledger.state().head();
        let position = EntryPosition { log_index: head.log_index, raft_term: head.raft_term };
        (ledger, Some(position))
    }
}
