//! Checks that each admission is valid and that its root covers its records.

use muniment_core::admission::{Admission, GroupRoots, KeptAdmission};
use muniment_core::keys::PUBLIC_KEY_LENGTH;
use muniment_core::state_digest::SnapshotStatement;
use muniment_core::{BureauNumber, Hash, LeafIndex, Suite};

use super::frames::{Frames, Item};
use super::leaf_check::LeafCheck;
use super::report::Report;
use crate::error::StorageError;
use crate::frame::{FRAME_HEADER, FrameKind};
use crate::ledger::cursor::FrameLocation;

/// The position that a leaf should have among the admissions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Slot {
    /// The admission's segment and offset, and the position in it.
    At((u32, u32), u32),
    /// The admission is damaged, which has been reported.
    Unknown,
    /// The leaf is in no admission.
    None,
}

/// Assigns the admissions' positions to the leaves, in order.
pub(super) struct Admissions<'a> {
    pub(super) frames: Frames<'a>,
    suite: Suite,
    origin: &'a str,
    open: Option<OpenAdmission>,
}

/// The admission whose leaves are being read.
struct OpenAdmission {
    location: FrameLocation,
    /// `None` if its frame is damaged.
    covered: Option<Covered>,
}

/// The records of an admission.
struct Covered {
    /// The signed root and the stored group roots; `None` for a snapshot statement.
    roots: Option<(Hash, GroupRoots)>,
    /// Record digests by position, as far as known.
    digests: Vec<Option<Hash>>,
    /// The signer's key; `None` for a snapshot statement, or once the key was reported as wrong.
    signer: Option<[u8; PUBLIC_KEY_LENGTH]>,
    /// The bureau for which the signer was checked last.
    signs_for: Option<BureauNumber>,
    /// Positions that leaves may still take, ascending.
    free: std::vec::IntoIter<u32>,
}

impl<'a> Admissions<'a> {
    pub(super) const fn new(frames: Frames<'a>, suite: Suite, origin: &'a str) -> Self {
        Self { frames, suite, origin, open: None }
    }

    /// Returns the next leaf's slot. `stated` is the admission in its address row, if that is readable.
    pub(super) fn next_slot(
        &mut self,
        stated: Option<(u32, u32)>,
        report: &mut Report,
    ) -> Result<Slot, StorageError> {
        loop {
            if let Some(open) = &mut self.open {
                let location = (open.location.segment, open.location.offset);
                match &mut open.covered {
                    Some(covered) => {
                        if let Some(position) = covered.free.next() {
                            return Ok(Slot::At(location, position));
                        }
                    }
                    None if stated.is_none() || stated == Some(location) => return Ok(Slot::Unknown),
                    None => {}
                }
            }

            if !self.advance(report)? {
                return Ok(Slot::None);
            }
        }
    }

    /// Records the digest of the record in a slot; `None` if the record is unreadable.
    pub(super) fn fill(&mut self, slot: Slot, digest: Option<Hash>) {
        let covered = self.open.as_mut().and_then(|open| open.covered.as_mut());
        let (Some(covered), Slot::At(_, position)) = (covered, slot) else { return };
        if let Some(slot_digest) = covered.digests.get_mut(position as usize) {
            *slot_digest = digest;
        }
    }

    /// Checks that the open admission's signer may sign for the submitter of the leaf that got the last slot.
    pub(super) fn check_signer(
        &mut self,
        leaf_check: LeafCheck<'_>,
        leaf: LeafIndex,
        submitter: BureauNumber,
        report: &mut Report,
    ) {
        let Some(OpenAdmission { location, covered: Some(covered) }) = &mut self.open else { return };
        let Some(signer) = &covered.signer else { return };

        if covered.signs_for.replace(submitter) != Some(submitter)
            && let Err(what) = leaf_check.signer(leaf, submitter, signer)
        {
            covered.signer = None;
            let location = *location;
            self.report(location, what, report);
        }
    }

    /// Checks, after the last leaf, that the remaining admissions have no leaves.
    pub(super) fn finish(&mut self, report: &mut Report) -> Result<(), StorageError> {
        while self.advance(report)? {}
        Ok(())
    }

    /// Closes the open admission, after its last leaf.
    pub(super) fn close_current(&mut self, report: &mut Report) {
        if let Some(open) = self.open.take() {
            self.close(open, report);
        }
    }

    fn advance(&mut self, report: &mut Report) -> Result<bool, StorageError> {
        self.close_current(report);

        let Some(item) = self.frames.next(report)? else {
            return Ok(false);
        };
        report.counts.admissions += 1;

        let location = item.location;
        let covered = match self.read(&item) {
            Ok(covered) => covered,
            Err(what) => {
                self.report(location, what, report);
                None
            }
        };

        self.open = Some(OpenAdmission { location, covered });
        Ok(true)
    }

    fn close(&self, open: OpenAdmission, report: &mut Report) {
        let Some(mut covered) = open.covered else { return };

        if covered.free.next().is_some() {
            self.report(
                open.location,
                "some of its records are neither leaves nor marked as not appended".to_owned(),
                report,
            );
            return;
        }

        // The root cannot be computed if a record was unreadable.
        let digests: Option<Vec<Hash>> = covered.digests.into_iter().collect();
        let Some(((root, groups), digests)) = covered.roots.zip(digests) else { return };
        let found = GroupRoots::over(self.suite, digests);
        if found.root(self.suite) != root {
            self.report(open.location, "the signed root does not cover its records".to_owned(), report);
        } else if found != groups {
            self.report(open.location, "the roots of its groups do not match its records".to_owned(), report);
        }
    }

    fn report(&self, location: FrameLocation, what: String, report: &mut Report) {
        let length = FRAME_HEADER as u64 + u64::from(location.length);
        report.find(self.frames.name(location.segment), u64::from(location.offset), length, what);
    }

    /// Reads and verifies an admission; `None` if its frame is damaged.
    fn read(&self, item: &Item) -> Result<Option<Covered>, String> {
        let Some((kind, payload)) = &item.content else {
            return Ok(None);
        };
        if *kind != FrameKind::Admission {
            return Err(format!("a {kind:?} frame among the admissions"));
        }

        let covered = match KeptAdmission::decode(payload).map_err(|error| error.to_string())? {
            KeptAdmission::Admission { admission, absent, groups } => {
                self.admission(&admission, absent, groups)
            }
            KeptAdmission::Derived(statement) => self.snapshot_statement(&statement),
        };
        covered.map(Some)
    }

    fn admission(
        &self,
        admission: &Admission,
        absent: Vec<(u32, Hash)>,
        groups: GroupRoots,
    ) -> Result<Covered, String> {
        admission.verify_signature(self.suite, self.origin).map_err(|error| error.to_string())?;

        let count = u32::try_from(admission.record_count()).map_err(|error| error.to_string())?;
        let mut digests = vec![None; count as usize];
        for (position, digest) in absent {
            digests[position as usize] = Some(digest);
        }
        let free: Vec<u32> = (0..count).filter(|position| digests[*position as usize].is_none()).collect();

        let roots = Some((admission.root, groups));
        let signer = Some(admission.public_key);
        Ok(Covered { roots, digests, signer, signs_for: None, free: free.into_iter() })
    }

    fn snapshot_statement(&self, statement: &SnapshotStatement) -> Result<Covered, String> {
        for signature in &statement.signatures {
            let verified = statement.state_digest.verify(self.origin, signature);
            verified.map_err(|error| error.to_string())?;
        }
        let free = vec![0].into_iter();
        Ok(Covered { roots: None, digests: Vec::new(), signer: None, signs_for: None, free })
    }
}
