//! Writing a new replica's directory from the leaves that were found.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::sync::atomic::Ordering;

use muniment_core::checkpoint::Checkpoint;
use muniment_core::roster::Roster;
use muniment_core::{Blind, LeafIndex, Stub, TreeSize, UnixMillis, Verdict};
use muniment_object_store::StateDir;
use muniment_raft::StartError;
use muniment_raft::standalone::{Machine, log_id};
use muniment_state_machine::judge::Original;
use muniment_state_machine::replay::{Deviation, Replay, Submitted};
use muniment_state_machine::{Ledger, StoreFault};
use muniment_storage::DataDir;
use muniment_storage::ledger::{EntryPosition, OpenLedger, Remains, Writer};

use super::deleted::DeletedReports;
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

/// A rebuilt directory that lacks its last recovery point.
pub(super) struct Rebuilt {
    data_dir: DataDir,
    pub(super) copy: LocalCopy,
    pub(super) losses: Losses,
    pub(super) wrong_signer: Option<String>,
    /// The reports below this leaf were deleted, but the files do not say so.
    pub(super) unmarked_below: Option<LeafIndex>,
}

impl Rebuild<'_> {
    /// Writes the first `size` leaves, replacing an earlier attempt. A missing `state` is rebuilt from them.
    pub(super) fn write(&self, size: u64, state: Option<State>) -> Result<Rebuilt, CopyError> {
        let deleted_under = |before| DeletedReports::find(self.copies, size, before);

        // A state that is rebuilt has its floor only at the end. Assume that it covers all, and else start again.
        let floor = state.as_ref().map(|(ledger, _)| ledger.view().expired_before());
        let assumed = deleted_under(floor.unwrap_or(UnixMillis(u64::MAX)));
        let mut rebuilt = self.write_leaves(size, state, assumed)?;

        let deleted = match floor {
            Some(_) => assumed,
            None => deleted_under(rebuilt.copy.machine.ledger.view().expired_before()),
        };
        if deleted.kept_from != assumed.kept_from {
            drop(rebuilt);
            rebuilt = self.write_leaves(size, None, deleted)?;
        }

        if deleted.kept_from.0 > 0 {
            rebuilt.copy.sync_whole(None)?;
            let is_marked = deleted.remove_from(&rebuilt.copy)?;
            rebuilt.unmarked_below = (!is_marked).then_some(deleted.kept_from);
        }
        Ok(rebuilt)
    }

    fn write_leaves(
        &self,
        size: u64,
        state: Option<State>,
        deleted: DeletedReports,
    ) -> Result<Rebuilt, CopyError> {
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

        for Group { mut leaves, admission, signer } in Leaves::new(founding, self.copies, hashes) {
            // A leaf that the ledger wrote itself is proven without an admission.
            let is_own =
                |found: &Found| found.checked.as_ref().is_some_and(|checked| checked.record.is_none());
            let admission = admission.or_else(|| (!leaves.iter().all(is_own)).then(Vec::new));
            let has_lost_admission = admission.as_ref().is_some_and(Vec::is_empty);

            let earlier = |leaf| original(leaf, &writer, &leaves, deleted);

            for (index, found) in (writer.size().0..).zip(&leaves) {
                let stub = found.leaf.stub.and_then(|stub| Stub::decode(&stub).ok());
                let deleted_stub = stub.filter(|stub| deleted.contains(LeafIndex(index), stub));

                match (&stub, &found.checked) {
                    _ if deleted_stub.is_some() => {}
                    (None, _) => losses.note(index, LostPart::Stub),
                    (_, None) => losses.note(index, LostPart::Record),
                    _ if has_lost_admission => losses.note(index, LostPart::Admission),
                    _ => {}
                }
                if let Some(signed) = signer.zip(stub.map(|stub| stub.submitter)) {
                    signers.entry(signed).or_insert(LeafIndex(index));
                }

                if state.is_some() {
                    continue;
                }
                if let Some(stub) = deleted_stub {
                    judge.skip_deleted(stub).map_err(StartError::from)?;
                } else if !judge.apply(stub, found, earlier).map_err(StartError::from)? {
                    losses.not_in_state.insert(stub.map(|stub| stub.kind), LeafIndex(index));
                }
            }

            for (index, found) in (writer.size().0..).zip(&mut leaves) {
                deleted.pad(LeafIndex(index), found);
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
        Ok(Rebuilt {
            data_dir,
            copy: LocalCopy { machine, checkpoints },
            losses,
            wrong_signer,
            unmarked_below: None,
        })
    }
}

/// The target of a correction, among the leaves that are written and those that follow them. A lost record cannot
/// be corrected. Its loss is noted at its own leaf.
fn original(
    leaf: LeafIndex,
    writer: &Writer,
    following: &[Found],
    deleted: DeletedReports,
) -> Option<Original> {
    let unwritten = match leaf.0.checked_sub(writer.size().0) {
        Some(position) => Some(following.get(usize::try_from(position).ok()?)?),
        None => None,
    };

    let stub = unwritten.map_or_else(|| writer.stub(leaf).ok(), |found| found.leaf.stub)?;
    let stub = Stub::decode(&stub).ok()?;
    if deleted.contains(leaf, &stub) {
        return Some(Original::deleted(stub));
    }

    Original::of(unwritten.map_or_else(|| writer.checked_leaf(leaf).ok(), |found| found.checked.clone())?)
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
        earlier: impl Fn(LeafIndex) -> Option<Original>,
    ) -> Result<bool, StoreFault> {
        // A leaf without a stub must still take its index. Only its time and rules version matter for that.
        let stub = stub.or(self.previous).unwrap_or_else(|| self.first_stub());
        self.previous = Some(stub);

        let decoded = found.checked.as_ref().and_then(|checked| checked.record.as_ref());
        let needed = decoded.and_then(|record| self.replay.needed_original(&stub, record));
        let original = needed.and_then(earlier);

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

    fn skip_deleted(&mut self, stub: Stub) -> Result<(), StoreFault> {
        self.previous = Some(stub);
        self.replay.deleted(&stub).map(drop)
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
