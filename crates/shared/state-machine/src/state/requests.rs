//! The request ID window. Within it, each pair of request ID and content is appended at most once.
//!
//! A log keeps the entries in one-second slots, by the time in their IDs, so that a view is cheap and a slot
//! expires whole. An index finds an ID. Only apply uses the index, and it can be rebuilt from the log.

use std::collections::BTreeMap;
use std::sync::Arc;

use muniment_core::limits::REQUEST_ID_WINDOW_MS;
use muniment_core::{BureauNumber, LeafIndex, RequestId, UnixMillis};

use super::layout::layout;
use super::opaque_map::OpaqueMap;
use super::stream::CONTENTS_PER_NAME_MAX;

/// The most entries in the window.
pub const REQUEST_IDS_MAX: usize = 1 << 21;
/// Entries per copy-on-write chunk of a slot.
const CHUNK: usize = 256;
const SLOT_MS: u64 = 1_000;
/// The content number that marks an admission with a refused record. The admission's name then replaces the
/// request ID. No ID has this many real contents.
pub(crate) const REFUSED: u8 = u8::MAX;

layout! {
    /// Identifies one content of a request ID.
    pub struct RequestKey {
        /// Who submitted it.
        pub submitter: BureauNumber,
        /// The submission's request ID.
        pub request_id: RequestId,
        /// 0 for the ID's first content, higher for reuses (I01), 255 for an admission with a refused record.
        pub content: u8,
    }
}

layout! {
    /// The outcome of a submission.
    pub struct Request {
        /// Leaf of the first of its records that was appended.
        pub first_leaf: LeafIndex,
        /// The number of its records.
        pub count: u32,
        /// First 16 bytes of the digest over its record digests.
        pub digest: [u8; 16],
        /// The positions of the records that were not appended, ascending.
        pub absent: Vec<u32>,
    }
}

impl Request {
    /// The leaf of the record at a position of the submission; `None` if it was not appended.
    #[must_use]
    pub fn leaf(&self, position: u32) -> Option<LeafIndex> {
        match self.absent.binary_search(&position) {
            Ok(_) => None,
            Err(absent_before) => {
                // The leaves of one submission are consecutive.
                let skipped = u64::try_from(absent_before).expect("at most 2,048 records");
                Some(LeafIndex(self.first_leaf.0.saturating_add(u64::from(position) - skipped)))
            }
        }
    }
}

/// Whether a submission is new in the window.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestStatus<'a> {
    /// The ID is new.
    New,
    /// The ID already has this many other contents: I01.
    Reused(u8),
    /// The submission is already in the window.
    Duplicate(&'a Request),
    /// The ID already has [`CONTENTS_PER_NAME_MAX`] other contents.
    Exhausted,
    /// The window, or this bureau's share of it, is full.
    Full,
}

type Entry = (RequestKey, Request);

/// The entries whose IDs have the same second.
#[derive(Clone, Debug, Default)]
struct Slot {
    full: Vec<Arc<[Entry]>>,
    tail: Vec<Entry>,
}

/// The window's content in the order of the ids' seconds; a clone is a view.
#[derive(Clone, Debug, Default)]
pub struct RequestLog {
    slots: Arc<BTreeMap<u64, Arc<Slot>>>,
}

/// The log with its index, as apply uses it.
#[derive(Clone, Debug)]
pub struct RequestWindow {
    log: RequestLog,
    index: OpaqueMap<(BureauNumber, RequestId, u8), Location>,
    per_bureau: BTreeMap<BureauNumber, usize>,
}

#[derive(Clone, Copy, Debug)]
struct Location {
    slot: u64,
    position: usize,
}

impl Slot {
    fn get(&self, position: usize) -> Option<&Entry> {
        let full = self.full.len() * CHUNK;
        if position >= full {
            return self.tail.get(position - full);
        }
        self.full[position / CHUNK].get(position % CHUNK)
    }

    /// Appends an entry and returns its position.
    fn push(&mut self, entry: Entry) -> usize {
        self.tail.push(entry);
        let position = self.full.len() * CHUNK + self.tail.len() - 1;
        if self.tail.len() == CHUNK {
            self.full.push(std::mem::take(&mut self.tail).into());
        }
        position
    }

    fn entries(&self) -> impl Iterator<Item = &Entry> {
        self.full.iter().flat_map(|chunk| chunk.iter()).chain(&self.tail)
    }
}

impl RequestLog {
    /// The window's entries, in no meaningful order.
    pub(crate) fn entries(&self) -> impl Iterator<Item = &Entry> {
        self.slots.values().flat_map(|slot| slot.entries())
    }
}

impl RequestWindow {
    #[must_use]
    pub(crate) fn new() -> Self {
        Self { log: RequestLog::default(), index: OpaqueMap::new(), per_bureau: BTreeMap::new() }
    }

    #[must_use]
    pub(crate) fn log(&self) -> RequestLog {
        self.log.clone()
    }

    /// The number of entries.
    #[must_use]
    pub fn len(&self) -> usize {
        self.index.len()
    }

    /// Whether the window is empty.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Classifies a submission. Once the window is half full, each of the `bureaus` gets only an equal share.
    #[must_use]
    pub fn status(
        &self,
        submitter: BureauNumber,
        request_id: RequestId,
        count: u32,
        digest: &[u8; 16],
        bureaus: usize,
    ) -> RequestStatus<'_> {
        for content in 0_u8.. {
            if usize::from(content) == CONTENTS_PER_NAME_MAX {
                return RequestStatus::Exhausted;
            }

            let Some(request) = self.get(submitter, request_id, content) else {
                return match content {
                    _ if self.is_full_for(submitter, bureaus) => RequestStatus::Full,
                    0 => RequestStatus::New,
                    used => RequestStatus::Reused(used),
                };
            };
            if request.count == count && request.digest == *digest {
                return RequestStatus::Duplicate(request);
            }
        }

        RequestStatus::Exhausted
    }

    /// Adds a submission of which at least one record was appended, or was not allowed.
    pub(crate) fn insert(&mut self, key: RequestKey, request: Request) {
        let slot = key.request_id.time().0 / SLOT_MS;
        let name = (key.submitter, key.request_id, key.content);
        *self.per_bureau.entry(key.submitter).or_default() += 1;
        let slots = Arc::make_mut(&mut self.log.slots);
        let position = Arc::make_mut(slots.entry(slot).or_default()).push((key, request));
        let before = self.index.insert(name, Location { slot, position });
        assert!(before.is_none(), "a content is noted once");
    }

    pub(crate) fn is_refused(&self, submitter: BureauNumber, admission: RequestId) -> bool {
        self.get(submitter, admission, REFUSED).is_some()
    }

    /// Remembers an admission with a refused record, in its bureau's share, while its signature is timely.
    pub(crate) fn insert_refused(&mut self, submitter: BureauNumber, admission: RequestId) {
        let key = RequestKey { submitter, request_id: admission, content: REFUSED };
        self.insert(key, Request { first_leaf: LeafIndex(0), count: 0, digest: [0; 16], absent: Vec::new() });
    }

    /// Removes the IDs that a submission accepted at `now` can no longer use, in whole one-second slots.
    pub(crate) fn expire(&mut self, now: UnixMillis) {
        let Some(oldest) = now.0.checked_sub(REQUEST_ID_WINDOW_MS).map(|oldest| oldest / SLOT_MS) else {
            return;
        };

        // Check first, because `make_mut` would copy the table even if nothing has expired.
        while self.log.slots.first_key_value().is_some_and(|(slot, _)| *slot < oldest) {
            let expired = Arc::make_mut(&mut self.log.slots).pop_first();
            for (key, _) in expired.iter().flat_map(|(_, slot)| slot.entries()) {
                self.index.remove(&(key.submitter, key.request_id, key.content));
                let used = self.per_bureau.get_mut(&key.submitter).expect("counted when noted");
                *used -= 1;
                if *used == 0 {
                    self.per_bureau.remove(&key.submitter);
                }
            }
        }
    }

    fn get(&self, submitter: BureauNumber, request_id: RequestId, content: u8) -> Option<&Request> {
        let location = self.index.get(&(submitter, request_id, content))?;
        let slot = self.log.slots.get(&location.slot).expect("the look-up follows from the log");
        let (_, request) = slot.get(location.position).expect("the look-up follows from the log");
        Some(request)
    }

    /// Whether a bureau's share of the window is used up.
    pub(crate) fn is_full_for(&self, submitter: BureauNumber, bureaus: usize) -> bool {
        let used = self.per_bureau.get(&submitter).copied().unwrap_or(0);
        let share = REQUEST_IDS_MAX / bureaus.max(1);
        self.len() >= REQUEST_IDS_MAX || self.len() >= REQUEST_IDS_MAX / 2 && used >= share
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BUREAU: BureauNumber = BureauNumber(1);

    fn id(time: u64, low: u32) -> RequestId {
        let mut random = [0; 10];
        random[6..].copy_from_slice(&low.to_be_bytes());
        RequestId::new(UnixMillis(time), random)
    }

    fn insert(window: &mut RequestWindow, submitter: BureauNumber, request_id: RequestId, digest: [u8; 16]) {
        let content = match window.status(submitter, request_id, 1, &digest, 3) {
            RequestStatus::New => 0,
            RequestStatus::Reused(content) => content,
            other => panic!("{other:?}"),
        };
        let request = Request { first_leaf: LeafIndex(7), count: 1, digest, absent: Vec::new() };
        window.insert(RequestKey { submitter, request_id, content }, request);
    }

    #[test]
    fn an_id_holds_three_contents_and_refuses_the_fourth() {
        let mut window = RequestWindow::new();
        for digest in 1..=3 {
            insert(&mut window, BUREAU, id(0, 0), [digest; 16]);
        }
        for digest in 1..=3 {
            let status = window.status(BUREAU, id(0, 0), 1, &[digest; 16], 3);
            assert!(matches!(status, RequestStatus::Duplicate(_)), "{digest}: {status:?}");
        }
        assert_eq!(window.status(BUREAU, id(0, 0), 1, &[4; 16], 3), RequestStatus::Exhausted);
        assert_eq!(
            window.status(BUREAU, id(0, 0), 2, &[1; 16], 3),
            RequestStatus::Exhausted,
            "another count"
        );
        assert_eq!(window.status(BureauNumber(2), id(0, 0), 1, &[1; 16], 3), RequestStatus::New);
    }

    #[test]
    fn an_id_stays_until_its_own_time_and_two_minutes_are_over() {
        let mut window = RequestWindow::new();
        insert(&mut window, BUREAU, id(10_000, 0), [1; 16]);
        let view = window.log();
        window.expire(UnixMillis(10_000 + REQUEST_ID_WINDOW_MS));
        assert_eq!(window.len(), 1);
        window.expire(UnixMillis(11_000 + REQUEST_ID_WINDOW_MS));
        assert_eq!(window.len(), 0);
        assert_eq!(window.status(BUREAU, id(10_000, 0), 1, &[1; 16], 3), RequestStatus::New);
        assert_eq!(view.entries().count(), 1, "a view keeps what it saw");
    }

    #[test]
    fn above_half_each_bureau_has_its_share() {
        let mut window = RequestWindow::new();
        for low in 0..u32::try_from(REQUEST_IDS_MAX / 2).unwrap() {
            insert(&mut window, BUREAU, id(0, low), [1; 16]);
        }
        assert_eq!(window.status(BUREAU, id(0, u32::MAX), 1, &[1; 16], 3), RequestStatus::Full);
        assert_eq!(window.status(BureauNumber(2), id(0, 0), 1, &[1; 16], 3), RequestStatus::New);
        assert!(matches!(window.status(BUREAU, id(0, 5), 1, &[1; 16], 3), RequestStatus::Duplicate(_)));
    }

    #[test]
    fn positions_that_became_no_leaf_are_left_out() {
        let request = Request { first_leaf: LeafIndex(10), count: 5, digest: [0; 16], absent: vec![0, 3] };
        let leaves: Vec<_> = (0..5).map(|position| request.leaf(position).map(|leaf| leaf.0)).collect();
        assert_eq!(leaves, [None, Some(10), Some(11), None, Some(12)]);
    }
}
