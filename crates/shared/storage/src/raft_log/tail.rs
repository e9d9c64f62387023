//! Distinguishes a torn tail, which may be truncated, from damage, where the chain of frames ends.

use super::frames::{GROUP_PAYLOAD, Group};
use super::index::Segment;
use crate::error::{At, StorageError};
use crate::frame::{Chain, FRAME_HEADER, FrameHeader, FrameKind, frame_crc};

const GROUP_FRAME: usize = FRAME_HEADER + GROUP_PAYLOAD;

/// The last byte of a group frame's length, and its kind.
const GROUP_MARK: [u8; 2] = [16, FrameKind::Group as u8];
const MARK_OFFSET: usize = 3;

/// The bytes scanned per read.
const WINDOW: usize = 1024 * 1024;

/// Checks that the data after `offset` is a torn tail or empty. The chain ended there, before frame
/// `chain.sequence`. Fails if a later group frame of this generation proves that this frame was durable.
pub(super) fn check_torn_tail(segment: &Segment, chain: Chain, offset: u64) -> Result<(), StorageError> {
    let end = segment.file.len().at("measure", &segment.path)?;
    let mut at = offset;
    let mut window = Vec::new();

    while at + GROUP_FRAME as u64 <= end {
        let length = usize::try_from(end - at).unwrap_or(usize::MAX).min(WINDOW);
        window.resize(length, 0);
        segment.file.read_at(&mut window, at).at("read", &segment.path)?;

        // Nearly all bytes after a tail are zero or from an earlier generation, so look for the mark first.
        let starts = memchr::memmem::find_iter(&window[MARK_OFFSET..], &GROUP_MARK);
        let mut frames = starts.filter_map(|start| window.get(start..start + GROUP_FRAME));
        let found = frames.find_map(|bytes| durable_before(chain, bytes));
        if let Some(durable) = found {
            let what = format!(
                "frame {} fails its checksum, but frames below {durable} were durable: not a torn tail",
                chain.sequence
            );
            return Err(StorageError::corrupt(&segment.path, offset, what));
        }

        // A group frame may straddle two windows.
        at += (length - (GROUP_FRAME - 1)) as u64;
    }

    Ok(())
}

/// The `durable` of `bytes`, if they are a group frame of this generation that proves the next frame durable.
fn durable_before(chain: Chain, bytes: &[u8]) -> Option<u64> {
    let header = FrameHeader::read(bytes[..FRAME_HEADER].try_into().ok()?);
    let group = Group::read(&bytes[FRAME_HEADER..]).ok()?;
    let follows = header.length == 16 && header.sequence > chain.sequence && group.durable > chain.sequence;
    let group_chain = Chain { previous: group.previous, ..chain };
    (follows && frame_crc(group_chain.seed(), bytes) == header.crc).then_some(group.durable)
}
