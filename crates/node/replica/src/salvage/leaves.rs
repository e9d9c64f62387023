//! Collects each leaf's stub, record and admission from whichever source has it intact.
//!
//! A stub must hash to its leaf's hash, a record must match its stub, and an admission must be signed over
//! its records. Equal ledgers have equal files, so a file position from one source is tried in all of them.

use std::collections::VecDeque;

use muniment_core::admission::{GroupRoots, KeptAdmission};
use muniment_core::digest::record_digest;
use muniment_core::founding::Founding;
use muniment_core::keys::PUBLIC_KEY_LENGTH;
use muniment_core::leaf::{CheckedLeaf, OpenLeaf, check_each};
use muniment_core::{Blind, Hash, LedgerId, RetentionClass, Stub, Tree, retention};
use muniment_storage::ledger::{FrameStart, Remains, SalvagedLeaf, StoredAddress, closes_reports};

/// Leaves that are read ahead: those of the largest admission, and the first of the next.
const READ_AHEAD: usize = 2049;

pub(super) struct Found {
    pub(super) leaf: SalvagedLeaf,
    /// `None` if the stub or the record is lost.
    pub(super) checked: Option<CheckedLeaf>,
    /// Where its address row says that its admission is.
    admission_at: Option<FrameStart>,
}

/// The leaves of one admission; a single leaf if the admission is lost.
pub(super) struct Group {
    pub(super) leaves: Vec<Found>,
    pub(super) admission: Option<Vec<u8>>,
    pub(super) signer: Option<[u8; PUBLIC_KEY_LENGTH]>,
}

/// Yields the leaves of these hashes in order, admission by admission.
pub(super) struct Leaves<'a, H> {
    founding: &'a Founding,
    ledger_id: LedgerId,
    /// The source's files, then those of the others.
    copies: &'a [Remains],
    hashes: H,
    next: u64,
    ahead: VecDeque<Found>,
    /// Where the next record of each class is expected. These replace lost address rows.
    records: [FrameStart; 5],
    admissions: FrameStart,
    /// The last stub that was found.
    previous: Option<Stub>,
}

impl<'a, H: Iterator<Item = Hash>> Leaves<'a, H> {
    pub(super) fn new(founding: &'a Founding, copies: &'a [Remains], hashes: H) -> Self {
        Self {
            founding,
            ledger_id: founding.ledger_id(),
            copies,
            hashes,
            next: 0,
            ahead: VecDeque::new(),
            records: RetentionClass::ALL.map(|class| FrameStart::first(Some(class))),
            admissions: FrameStart::first(None),
            previous: None,
        }
    }

    fn read(&mut self, hash: Hash) -> Found {
        let index = self.next;
        let suite = self.founding.suite;
        let copies = self.copies;
        self.next += 1;

        let is_its = |stub: &[u8; Stub::LENGTH]| suite.leaf(Tree::Ledger, stub) == hash;
        let stub = copies.iter().filter_map(|copy| copy.stub(index)).find(is_its);
        let address = copies.iter().find_map(|copy| copy.address(index));
        let decoded = stub.and_then(|stub| Stub::decode(&stub).ok());
        let class = decoded.map(|stub| stub.class).or(address.map(|address| address.class));

        if let Some(next) = decoded
            && self.previous.replace(next).is_some_and(|previous| closes_reports(&previous, &next))
        {
            let reports = &mut self.records[usize::from(retention::CLASS.number())];
            *reports = reports.in_next_period();
        }

        let (payload, checked) = class.and_then(|class| self.record(stub.as_ref(), class, address)).unzip();
        let digest = checked.as_ref().map(|checked| checked.record_digest);

        let leaf = SalvagedLeaf {
            hash,
            stub,
            class: class.unwrap_or(RetentionClass::Permanent),
            payload: payload.unwrap_or_default(),
            record_digest: digest.or(address.map(|stored| stored.record_digest)).unwrap_or(Hash([0; 32])),
            position: 0,
        };
        Found { leaf, checked, admission_at: address.and_then(|address| address.admission) }
    }

    /// The payload of the class's next frame, if it matches the stub. Moves past the frame in any case.
    fn record(
        &mut self,
        stub: Option<&[u8; Stub::LENGTH]>,
        class: RetentionClass,
        address: Option<StoredAddress>,
    ) -> Option<(Vec<u8>, CheckedLeaf)> {
        let copies = self.copies;
        let expected = self.records[usize::from(class.number())];
        let addressed = address.map(|address| (address.record, address.record_bytes));
        let stated = copies.iter().filter_map(|copy| Some((expected, copy.stated_bytes(expected)?)));
        let mut locations = addressed.into_iter().chain(stated).peekable();
        let likeliest = locations.peek().copied();

        let found = locations.find_map(|(start, bytes)| {
            let stub = stub?;
            let mut payloads = copies.iter().filter_map(|copy| copy.payload(start, bytes));
            payloads.find_map(|payload| Some(((start, bytes), self.checked(stub, &payload)?, payload)))
        });

        if let Some((start, bytes)) = found.as_ref().map(|(location, ..)| *location).or(likeliest) {
            self.records[usize::from(class.number())] = start.after(bytes);
        }
        found.map(|(_, checked, payload)| (payload, checked))
    }

    fn checked(&self, stub: &[u8; Stub::LENGTH], payload: &[u8]) -> Option<CheckedLeaf> {
        let (blind, record) = payload.split_first_chunk()?;
        let leaf = OpenLeaf { stub, blind: &Blind(*blind), record };
        check_each(self.founding.suite, &self.ledger_id, &[leaf], |record| record).pop()?.ok()
    }

    /// The admission that starts at the first leaf ahead: its frame, bytes and verified positions.
    fn admission(&self) -> Option<(FrameStart, Vec<u8>, AdmittedPositions)> {
        let addressed = self.ahead.front()?.admission_at;
        let next = self.ahead.iter().filter_map(|found| found.admission_at).find(|at| Some(*at) != addressed);
        // The expected frame may be a damaged one whose leaves were already yielded, so try the next too.
        let stated = self.copies.iter().filter_map(|copy| copy.stated_bytes(self.admissions));
        let skipped = stated.map(|bytes| self.admissions.after(bytes));

        addressed.into_iter().chain([self.admissions]).chain(skipped).find_map(|start| {
            self.copies.iter().find_map(|copy| {
                let lengths = copy.stated_bytes(start).into_iter();
                let lengths = lengths.chain(std::iter::once_with(|| copy.bytes_until(start, next)).flatten());
                let mut payloads = lengths.filter_map(|bytes| copy.payload(start, bytes));
                payloads.find_map(|payload| {
                    self.verify_admission(&payload).map(|admitted| (start, payload, admitted))
                })
            })
        })
    }

    fn verify_admission(&self, payload: &[u8]) -> Option<AdmittedPositions> {
        let Founding { suite, origin, .. } = self.founding;
        match KeptAdmission::decode(payload).ok()? {
            KeptAdmission::Derived(statement) => {
                let digest = record_digest(*suite, &Blind::ZERO, &statement.state_digest.encode());
                let is_signed = statement
                    .signatures
                    .iter()
                    .all(|signature| statement.state_digest.verify(origin, signature).is_ok());
                (is_signed && digest == self.ahead.front()?.leaf.record_digest).then(|| (vec![0], None))
            }
            KeptAdmission::Admission { admission, absent, groups } => {
                let mut leaves = self.ahead.iter();
                let mut positions = Vec::new();
                let mut digests = Vec::new();
                for position in 0..u16::try_from(admission.record_count()).ok()? {
                    match absent.binary_search_by_key(&u32::from(position), |(absent, _)| *absent) {
                        Ok(at) => digests.push(absent[at].1),
                        Err(_) => {
                            digests.push(leaves.next()?.leaf.record_digest);
                            positions.push(position);
                        }
                    }
                }

                let covers =
                    GroupRoots::over(*suite, digests) == groups && groups.root(*suite) == admission.root;
                let is_valid = covers && admission.verify_signature(*suite, origin).is_ok();
                is_valid.then_some((positions, Some(admission.public_key)))
            }
        }
    }
}

/// The positions of an admission's leaves, and the key that signed it.
type AdmittedPositions = (Vec<u16>, Option<[u8; PUBLIC_KEY_LENGTH]>);

impl<H: Iterator<Item = Hash>> Iterator for Leaves<'_, H> {
    type Item = Group;

    fn next(&mut self) -> Option<Group> {
        while self.ahead.len() < READ_AHEAD
            && let Some(hash) = self.hashes.next()
        {
            let found = self.read(hash);
            self.ahead.push_back(found);
        }

        let Some((start, payload, (positions, signer))) = self.admission() else {
            return Some(Group { leaves: vec![self.ahead.pop_front()?], admission: None, signer: None });
        };

        self.admissions = start.after(payload.len() as u64);
        let mut leaves: Vec<Found> = self.ahead.drain(..positions.len()).collect();
        leaves.iter_mut().zip(positions).for_each(|(found, position)| found.leaf.position = position);
        Some(Group { leaves, admission: Some(payload), signer })
    }
}
