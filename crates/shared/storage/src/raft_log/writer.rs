//! The one writer of a Raft log.

use std::sync::Arc;

use parking_lot::RwLock;

use super::frames::{Frame, GROUP_PAYLOAD, Group};
use super::index::{Index, Segment, Slot};
use super::segments::Segments;
use crate::error::{At, Health, StorageError};
use crate::frame::{Chain, FRAME_HEADER};
use crate::segment::{SEGMENT_HEADER, SegmentHeader, SegmentKind};

const GROUP_FRAME: u64 = (FRAME_HEADER + GROUP_PAYLOAD) as u64;

/// The size limit of a vote, a committed hint or a log ID, which are repeated at the start of each segment.
const STATE_BYTES_MAX: usize = 1024;

/// Writes groups of frames and makes them durable. Not `Clone`: one log has one writer.
///
/// Any failure except [`StorageError::Refused`] is permanent: every later call returns the first one.
#[derive(Debug)]
pub struct LogWriter {
    pub(super) index: Arc<RwLock<Index>>,
    pub(super) segments: Segments,
    pub(super) health: Health,
    pub(super) active: Segment,
    /// Bytes of the active segment's file.
    pub(super) end: u64,
    /// Offset of the next frame.
    pub(super) offset: u64,
    pub(super) chain: Chain,
    /// Frames below this sequence are durable.
    pub(super) durable: u64,
    /// Whether frames other than a witness group were written since the last flush.
    pub(super) is_unsynced: bool,
    /// Bytes of the group being written; kept for its allocation.
    pub(super) buffer: Vec<u8>,
}

impl LogWriter {
    /// Writes frames as one group. On return they are readable but not yet durable.
    ///
    /// # Errors
    /// [`StorageError::Refused`] if an entry's index is out of order or a frame is too large; nothing is
    /// written then. Otherwise a disk error, which is permanent.
    pub fn write_group(&mut self, frames: &[Frame<'_>]) -> Result<(), StorageError> {
        self.health.check()?;
        self.validate_frames(frames)?;
        let mut rest = frames;
        while !rest.is_empty() {
            let count = self.count_fitting(rest);
            let result = if count == 0 { self.roll() } else { self.write_chunk(&rest[..count]) };
            result.map_err(|error| self.health.fail(error))?;
            rest = &rest[count..];
        }
        Ok(())
    }

    /// Makes every frame written so far durable, with one `fdatasync`, or none if nothing is new. Then
    /// recycles the segments that a purge has emptied.
    ///
    /// # Errors
    /// If disk I/O fails. The failure is permanent: a failed flush is never retried.
    pub fn sync(&mut self) -> Result<(), StorageError> {
        self.health.check()?;
        let result = if self.is_unsynced { self.flush().and_then(|()| self.write_witness()) } else { Ok(()) };
        result.and_then(|()| self.retire_unneeded()).map_err(|error| self.health.fail(error))
    }

    /// Continues in a new file. Once the entries so far are purged, no file of the log has their bytes, unless
    /// it is reopened first. Otherwise they would stay in the active segment, or in a recycled one.
    ///
    /// # Errors
    /// As [`Self::sync`].
    pub fn begin_clean_segment(&mut self) -> Result<(), StorageError> {
        self.health.check()?;
        let discarded = self.segments.stop_recycling_before(self.active.generation + 1);
        discarded.and_then(|()| self.roll()).map_err(|error| self.health.fail(error))
    }

    /// Flushes everything, including the empty group that proves the last group durable.
    ///
    /// # Errors
    /// As [`Self::sync`].
    pub fn close(mut self) -> Result<(), StorageError> {
        self.sync()?;
        self.flush()
    }

    /// The first failure, if any.
    #[must_use]
    pub const fn health(&self) -> &Health {
        &self.health
    }

    fn flush(&mut self) -> Result<(), StorageError> {
        if self.durable == self.chain.sequence {
            return Ok(());
        }
        // This makes all written frames durable. An earlier crash may keep any part of the unflushed ones.
        self.active.file.sync_data().at("flush", &self.active.path)?;
        self.durable = self.chain.sequence;
        self.is_unsynced = false;
        Ok(())
    }

    /// Writes a witness: an empty group, which proves that all earlier frames were durable.
    ///
    /// Without it, a flipped bit in the last group would look like a torn write, and an acknowledged entry
    /// would be truncated. No caller waits for the witness; the next flush includes it.
    pub(super) fn write_witness(&mut self) -> Result<(), StorageError> {
        if self.offset + GROUP_FRAME > self.end {
            return Ok(());
        }
        self.write_chunk(&[])
    }

    /// Checks what later reads rely on, before anything is written.
    fn validate_frames(&self, frames: &[Frame<'_>]) -> Result<(), StorageError> {
        let (mut next, first) = {
            let index = self.index.read();
            (index.next(), index.first)
        };

        for frame in frames {
            match frame {
                Frame::Entry { index, .. } => {
                    if next.is_some_and(|next| next != index.0) {
                        let what = format!("entry {index} doesn't follow: the log's next index is {next:?}");
                        return Err(StorageError::refused(what));
                    }
                    next = Some(index.0 + 1);
                }
                Frame::TruncateAfter { last_kept } => {
                    let kept = last_kept.map_or(0, |last| last.0 + 1);
                    next = next.map(|next| next.min(kept.max(first)));
                }
                Frame::Purge { upto, .. } => next = Some(next.unwrap_or(0).max(upto.0 + 1)),
                Frame::Vote(_) | Frame::Committed(_) | Frame::Intent(_) => {}
            }

            self.check_size(frame)?;
        }

        Ok(())
    }

    fn check_size(&self, frame: &Frame<'_>) -> Result<(), StorageError> {
        let state = match frame {
            Frame::Vote(bytes) | Frame::Committed(bytes) | Frame::Purge { log_id: bytes, .. } => bytes.len(),
            Frame::Entry { .. } | Frame::Intent(_) | Frame::TruncateAfter { .. } => 0,
        };

        // Each segment starts with a group that repeats vote, hint, intent and purge.
        let reserve = SEGMENT_HEADER as u64 + 2 * GROUP_FRAME + 4 * 64 + 3 * STATE_BYTES_MAX as u64;
        let room = self.segments.options.segment_bytes.saturating_sub(reserve);
        let needed = frame_bytes(frame);

        if state > STATE_BYTES_MAX || needed > room {
            let kind = frame.kind();
            let what = format!("{kind:?} frame of {needed} bytes: a segment has room for {room}");
            return Err(StorageError::refused(what));
        }

        Ok(())
    }

    /// How many of the frames fit into the active segment, together with their group frame and its witness.
    fn count_fitting(&self, frames: &[Frame<'_>]) -> usize {
        let mut left = self.end.saturating_sub(self.offset + 2 * GROUP_FRAME);
        frames.iter().take_while(|frame| take_room(&mut left, frame_bytes(frame))).count()
    }

    /// Writes frames that fit into the active segment: one write.
    fn write_chunk(&mut self, frames: &[Frame<'_>]) -> Result<(), StorageError> {
        self.buffer.clear();
        let mut chain = self.chain;
        let buffered = push_group(&mut chain, self.durable, frames, &mut self.buffer);

        let segment = slot_key(self.active.generation)?;
        let start = u32::try_from(self.offset).expect("a segment has at most 4 GiB");
        self.active.file.write_at(&self.buffer, self.offset).at("write", &self.active.path)?;

        self.offset += self.buffer.len() as u64;
        self.chain = chain;
        self.is_unsynced |= !frames.is_empty();

        let mut index = self.index.write();
        for (frame, BufferedFrame { offset, length, seed }) in frames.iter().zip(buffered) {
            index.apply(frame, Slot { segment, offset: start + offset, length, seed });
        }
        Ok(())
    }

    /// Continues in a new segment. The old one is flushed first, so that damage in it is never mistaken for a
    /// torn tail. The new one starts with the newest purge, vote, hint and intent, which are durable before
    /// it gets its name. From then on the segment that first held them may be recycled, even after a crash.
    fn roll(&mut self) -> Result<(), StorageError> {
        self.flush()?;

        let generation = self.active.generation + 1;
        let header = SegmentHeader {
            kind: SegmentKind::RaftLog,
            class: 0,
            generation,
            first_sequence: self.chain.sequence,
        };

        let (purged, vote, committed, intent) = {
            let index = self.index.read();
            (index.purged.clone(), index.vote.clone(), index.committed.clone(), index.intent)
        };
        let mut state = Vec::with_capacity(4);
        if let Some(purged) = &purged {
            state.push(Frame::Purge { upto: purged.upto, log_id: &purged.log_id });
        }
        state.extend(vote.as_deref().map(Frame::Vote));
        state.extend(committed.as_deref().map(Frame::Committed));
        state.extend(intent.map(Frame::Intent));

        self.buffer.clear();
        self.buffer.extend_from_slice(&header.encode());
        let mut chain = header.chain();
        push_group(&mut chain, self.durable, &state, &mut self.buffer);
        self.active = self.segments.activate(generation, &self.buffer)?;

        let mut index = self.index.write();
        index.segments.insert(slot_key(generation)?, self.active.clone());
        drop(index);

        self.chain = chain;
        self.durable = chain.sequence;
        self.offset = self.buffer.len() as u64;
        self.end = self.active.file.len().at("measure", &self.active.path)?;

        self.segments.prepare_spare()
    }

    /// Recycles the segments that hold no entry any more, oldest first. The purge that freed them is durable.
    fn retire_unneeded(&mut self) -> Result<(), StorageError> {
        loop {
            let segment = {
                let mut index = self.index.write();
                let active = slot_key(self.active.generation)?;
                let needed = index.slots.front().map_or(active, |slot| slot.segment);
                match index.segments.first_entry() {
                    Some(oldest) if *oldest.key() < needed => oldest.remove(),
                    _ => return Ok(()),
                }
            };
            self.segments.retire(segment)?;
        }
    }
}

struct BufferedFrame {
    offset: u32,
    length: u32,
    seed: u32,
}

/// Appends a group of frames to `buffer`, and returns their positions in it.
fn push_group(
    chain: &mut Chain,
    durable: u64,
    frames: &[Frame<'_>],
    buffer: &mut Vec<u8>,
) -> Vec<BufferedFrame> {
    let bytes = GROUP_FRAME + frames.iter().map(frame_bytes).sum::<u64>();
    let bytes = u32::try_from(bytes).expect("a group fits a segment of at most 4 GiB");
    Group { durable, previous: chain.previous, bytes }.push(chain, buffer);

    let mut buffered = Vec::with_capacity(frames.len());
    for frame in frames {
        let offset = u32::try_from(buffer.len()).expect("a group fits a segment of at most 4 GiB");
        let length = u32::try_from(frame.payload_length()).expect("a frame fits a segment");
        let seed = chain.push(buffer, frame.kind(), length, |payload| frame.write(payload));
        buffered.push(BufferedFrame { offset, length, seed });
    }

    buffered
}

fn frame_bytes(frame: &Frame<'_>) -> u64 {
    (FRAME_HEADER + frame.payload_length()) as u64
}

/// Subtracts `bytes` from `left`, and returns whether there were enough.
fn take_room(left: &mut u64, bytes: u64) -> bool {
    let enough = bytes <= *left;
    *left = left.saturating_sub(bytes);
    enough
}

/// Converts a generation to the segment key used in slots.
pub(super) fn slot_key(generation: u64) -> Result<u32, StorageError> {
    u32::try_from(generation).map_err(|_| StorageError::refused("more than 2^32 segments: start a new node"))
}
