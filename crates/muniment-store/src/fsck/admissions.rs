//! Admissions: each holds, and its root covers its records.

use muniment_core::admission::{Admission, GroupRoots, KeptAdmission};
use muniment_core::derived::DerivedStatement;
use muniment_core::keys::PUBLIC_KEY_LENGTH;
use muniment_core::{BureauNumber, Hash, LeafIndex, Suite};

use super::frames::{Frames, Item};
use super::leaf_check::LeafCheck;
use super::report::Report;
use crate::error::StorageError;
use crate::frame::{FRAME_HEADER, FrameKind};
use crate::ledger::cursor::Place;

/// Where a leaf should lie, as far as it can be told.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Seat {
    /// In this admission, at this position.
    At((u32, u32), u32),
    /// In an admission that is damaged, which has been reported.
    Unknown,
    /// In none: there is no admission left.
    None,
}

/// Deals the admissions' positions out to the leaves, in order.
pub(super) struct Admissions<'a> {
    pub(super) frames: Frames<'a>,
    suite: Suite,
    origin: &'a str,
    open: Option<Open>,
}

/// The admission whose leaves are being read.
struct Open {
    place: Place,
    /// `None` if its frame is damaged.
    covered: Option<Covered>,
}

/// The records of an admission.
struct Covered {
    /// Root that was signed, and the kept roots of its groups; `None` for a derived statement.
    roots: Option<(Hash, GroupRoots)>,
    /// Record digests by position, as far as known.
    digests: Vec<Option<Hash>>,
    /// Who signed it, until that is found to be wrong; none for a derived statement.
    signer: Option<[u8; PUBLIC_KEY_LENGTH]>,
    /// The bureau for which the signer was last found to sign.
    signs_for: Option<BureauNumber>,
    /// Positions that leaves may still take, ascending.
    free: std::vec::IntoIter<u32>,
}

impl<'a> Admissions<'a> {
    pub(super) const fn new(frames: Frames<'a>, suite: Suite, origin: &'a str) -> Self {
        Self { frames, suite, origin, open: None }
    }

    /// The seat of the next leaf. `named` is what its address row says, if that can be read.
    pub(super) fn seat(
        &mut self,
        named: Option<(u32, u32)>,
        report: &mut Report,
    ) -> Result<Seat, StorageError> {
        loop {
            if let Some(open) = &mut self.open {
                let place = (open.place.segment, open.place.offset);
                match &mut open.covered {
                    Some(covered) => {
                        if let Some(position) = covered.free.next() {
                            return Ok(Seat::At(place, position));
                        }
                    }
                    None if named.is_none() || named == Some(place) => return Ok(Seat::Unknown),
                    None => {}
                }
            }
            if !self.advance(report)? {
                return Ok(Seat::None);
            }
        }
    }

    /// Notes the digest of the record in a seat; `None` if the record could not be read.
    pub(super) fn fill(&mut self, seat: Seat, digest: Option<Hash>) {
        let covered = self.open.as_mut().and_then(|open| open.covered.as_mut());
        let (Some(covered), Seat::At(_, position)) = (covered, seat) else { return };
        if let Some(seated) = covered.digests.get_mut(position as usize) {
            *seated = digest;
        }
    }

    /// The open admission must be signed for the submitter of the leaf that was last given a seat there.
    pub(super) fn insist_on_signer(
        &mut self,
        leaf_check: LeafCheck<'_>,
        leaf: LeafIndex,
        submitter: BureauNumber,
        report: &mut Report,
    ) {
        let Some(Open { place, covered: Some(covered) }) = &mut self.open else { return };
        let Some(signer) = &covered.signer else { return };
        if covered.signs_for.replace(submitter) != Some(submitter)
            && let Err(what) = leaf_check.signer(leaf, submitter, signer)
        {
            covered.signer = None;
            let place = *place;
            self.report(place, what, report);
        }
    }

    /// After the last leaf: what is left must be admissions without leaves.
    pub(super) fn finish(&mut self, report: &mut Report) -> Result<(), StorageError> {
        while self.advance(report)? {}
        Ok(())
    }

    /// After the last leaf of the open admission.
    pub(super) fn end(&mut self, report: &mut Report) {
        if let Some(open) = self.open.take() {
            self.close(open, report);
        }
    }

    /// Closes the open admission and opens the next.
    fn advance(&mut self, report: &mut Report) -> Result<bool, StorageError> {
        self.end(report);
        let Some(item) = self.frames.next(report)? else {
            return Ok(false);
        };
        report.counts.admissions += 1;
        let place = item.place;
        let covered = match self.read(&item) {
            Ok(covered) => covered,
            Err(what) => {
                self.report(place, what, report);
                None
            }
        };
        self.open = Some(Open { place, covered });
        Ok(true)
    }

    fn close(&self, open: Open, report: &mut Report) {
        let Some(mut covered) = open.covered else { return };
        if covered.free.next().is_some() {
            self.report(
                open.place,
                "some of its records are neither leaves nor marked as not appended".to_owned(),
                report,
            );
            return;
        }
        // Where a record could not be read, the root can't be told.
        let digests: Option<Vec<Hash>> = covered.digests.into_iter().collect();
        let Some(((root, groups), digests)) = covered.roots.zip(digests) else { return };
        let found = GroupRoots::over(self.suite, digests);
        if found.root(self.suite) != root {
            self.report(open.place, "the signed root does not cover its records".to_owned(), report);
        } else if found != groups {
            self.report(open.place, "the roots of its groups do not match its records".to_owned(), report);
        }
    }

    fn report(&self, place: Place, what: String, report: &mut Report) {
        let length = FRAME_HEADER as u64 + u64::from(place.length);
        report.find(self.frames.name(place.segment), u64::from(place.offset), length, what);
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
            KeptAdmission::Derived(statement) => self.derived(&statement),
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

    fn derived(&self, statement: &DerivedStatement) -> Result<Covered, String> {
        for signature in &statement.signatures {
            let verified = statement.derived.verify(self.origin, signature);
            verified.map_err(|error| error.to_string())?;
        }
        let free = vec![0].into_iter();
        Ok(Covered { roots: None, digests: Vec::new(), signer: None, signs_for: None, free })
    }
}
