//! Tracks all streams, and which of them may hold records.
//!
//! A submitter chooses its stream IDs freely, and the state must remember each one, or a resent row would
//! become a second leaf. So their number is bounded, and most of them keep only their gaps. Together they
//! take at most 64 MiB, as measured in a process: 9 KiB for each of [`ACTIVE_MAX`] with 256 records, and 760
//! bytes for each other of [`STREAMS_MAX`] with the most gaps.

use std::collections::{BTreeMap, BTreeSet};

use muniment_core::{BureauNumber, Suite, UnixMillis};

use super::stream::{Stream, short_digest};

const LABEL: &[u8] = b"muniment/v1/stream\0";
/// The most streams in the state.
pub const STREAMS_MAX: usize = 3 << 14;
/// The most streams that hold records.
pub const ACTIVE_MAX: usize = 3 << 10;
const EXPIRY_MS: u64 = 365 * 24 * 60 * 60 * 1000;

/// Identifies a stream: its submitter, and the first 16 bytes of a digest of its ID.
pub type StreamName = (BureauNumber, [u8; 16]);

/// The active and the dormant streams, each ordered by last use.
#[derive(Clone, Debug, Default)]
pub(crate) struct Streams {
    active: BTreeSet<(UnixMillis, StreamName)>,
    dormant: BTreeSet<(UnixMillis, StreamName)>,
    per_bureau: BTreeMap<BureauNumber, usize>,
}

/// The name of a submitter's stream.
#[must_use]
pub fn stream_name(suite: Suite, submitter: BureauNumber, id: &str) -> StreamName {
    (submitter, short_digest(&suite.hash(&[LABEL, id.as_bytes()])))
}

impl Streams {
    /// Updates a stream's entry. `before` is its previous time of use and whether it was dormant.
    pub(crate) fn update(&mut self, name: StreamName, before: Option<(UnixMillis, bool)>, stream: &Stream) {
        let after = (stream.used_at, stream.is_dormant());
        if before == Some(after) {
            return;
        }
        match before {
            Some((used_at, dormant)) => {
                self.of(dormant).remove(&(used_at, name));
            }
            None => *self.per_bureau.entry(name.0).or_default() += 1,
        }
        self.of(after.1).insert((after.0, name));
    }

    /// The least recently used active stream, if there are too many. It must become dormant.
    pub(crate) fn longest_unused(&self) -> Option<StreamName> {
        let (_, name) = self.active.first().filter(|_| self.active.len() > ACTIVE_MAX)?;
        Some(*name)
    }

    /// Removes and returns one stream that was not used for a year.
    pub(crate) fn pop_expired(&mut self, now: UnixMillis) -> Option<StreamName> {
        for streams in [&mut self.active, &mut self.dormant] {
            let is_old =
                streams.first().is_some_and(|(used_at, _)| used_at.0.saturating_add(EXPIRY_MS) <= now.0);
            let Some((_, name)) = is_old.then(|| streams.pop_first()).flatten() else { continue };
            let used = self.per_bureau.get_mut(&name.0).expect("counted when noted");
            *used -= 1;
            if *used == 0 {
                self.per_bureau.remove(&name.0);
            }
            return Some(name);
        }
        None
    }

    /// Whether a bureau cannot add a stream. From half capacity on, each bureau gets only an equal share.
    pub(crate) fn is_full_for(&self, submitter: BureauNumber, bureaus: usize) -> bool {
        let used = self.per_bureau.get(&submitter).copied().unwrap_or(0);
        let share = STREAMS_MAX / bureaus.max(1);
        self.len() >= STREAMS_MAX || self.len() >= STREAMS_MAX / 2 && used >= share
    }

    pub(crate) fn is_within_limits(&self) -> bool {
        self.len() <= STREAMS_MAX && self.active.len() <= ACTIVE_MAX
    }

    fn len(&self) -> usize {
        self.active.len() + self.dormant.len()
    }

    const fn of(&mut self, dormant: bool) -> &mut BTreeSet<(UnixMillis, StreamName)> {
        if dormant { &mut self.dormant } else { &mut self.active }
    }
}
