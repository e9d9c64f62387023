//! Tests of the Raft log's public interface, on real files.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use muniment_core::{Hash, LogIndex, RaftTerm, TreeSize};
use muniment_storage::raft_log::{self, Frame, Intent, LogReader, LogWriter, Options};
use muniment_storage::{FileDisk, StorageError};

use crate::faulty::FaultyDisk;

const SMALL: Options = Options { segment_bytes: 128 * 1024, spare_segments: 1, keep_free_bytes: 0 };

fn open(dir: &Path) -> (LogWriter, LogReader) {
    let (writer, reader, _) = raft_log::open(Arc::new(FileDisk), dir, SMALL).unwrap();
    (writer, reader)
}

fn entry(index: u64, bytes: &[u8]) -> Frame<'_> {
    Frame::Entry { index: LogIndex(index), raft_term: RaftTerm(3), bytes }
}

fn write_entries(writer: &mut LogWriter, indexes: std::ops::Range<u64>) {
    for index in indexes {
        writer.write_group(&[entry(index, &[u8::try_from(index % 251).unwrap(); 500])]).unwrap();
    }
    writer.sync().unwrap();
}

fn indexes(reader: &LogReader) -> Vec<u64> {
    let entries = reader.read(LogIndex(0)..LogIndex(u64::MAX), u64::MAX).unwrap();
    entries.iter().map(|entry| entry.index.0).collect()
}

#[test]
fn what_was_written_is_read_at_once_and_after_reopening() {
    let dir = tempfile::tempdir().unwrap();
    let intent = Intent { size: TreeSize(9), time_s: 10, body_digest: Hash([3; 32]) };
    let check = |reader: &LogReader| {
        assert_eq!(indexes(reader), (0..=4).collect::<Vec<_>>());
        assert_eq!(reader.vote().as_deref(), Some(b"vote".as_slice()));
        assert_eq!(reader.committed().as_deref(), Some(b"hint".as_slice()));
        assert_eq!(reader.last_intent(), Some(intent));
        let two = reader.read(LogIndex(1)..LogIndex(5), 40).unwrap();
        assert_eq!(two.len(), 2, "two entries of 20 bytes with their prefix fit 40");
        assert_eq!(two[0].bytes, b"abcd");
    };
    {
        let (mut writer, reader) = open(dir.path());
        let frames: Vec<_> = (0..5).map(|index| entry(index, b"abcd")).collect();
        writer.write_group(&frames).unwrap();
        writer
            .write_group(&[Frame::Vote(b"vote"), Frame::Committed(b"hint"), Frame::Intent(intent)])
            .unwrap();
        check(&reader);
        writer.sync().unwrap();
    }
    check(&open(dir.path()).1);
}

#[test]
fn truncated_and_purged_entries_stay_gone_across_segments_and_reopening() {
    let dir = tempfile::tempdir().unwrap();
    {
        let (mut writer, reader) = open(dir.path());
        writer.write_group(&[Frame::Vote(b"kept")]).unwrap();
        write_entries(&mut writer, 1..1000);
        writer.write_group(&[Frame::TruncateAfter { last_kept: Some(LogIndex(900)) }]).unwrap();
        write_entries(&mut writer, 901..950);
        writer.write_group(&[Frame::Purge { upto: LogIndex(800), log_id: b"id" }]).unwrap();
        writer.sync().unwrap();
        assert_eq!(indexes(&reader), (801..950).collect::<Vec<_>>());
    }
    let segments = std::fs::read_dir(dir.path()).unwrap().count();
    assert!(segments <= 4, "purged segments are recycled or removed, {segments} files are there");
    let (mut writer, reader) = open(dir.path());
    assert_eq!(indexes(&reader), (801..950).collect::<Vec<_>>());
    assert_eq!(reader.vote().as_deref(), Some(b"kept".as_slice()), "the vote outlives its first segment");
    assert_eq!(reader.purged().unwrap().log_id, b"id");
    write_entries(&mut writer, 950..1400);
    assert_eq!(indexes(&reader), (801..1400).collect::<Vec<_>>());
}

#[test]
fn an_entry_out_of_order_is_refused_and_harms_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let (mut writer, reader) = open(dir.path());
    write_entries(&mut writer, 5..8);
    let error = writer.write_group(&[entry(9, b"")]).unwrap_err();
    assert!(matches!(error, StorageError::Refused { .. }), "{error}");
    write_entries(&mut writer, 8..9);
    assert_eq!(indexes(&reader), [5, 6, 7, 8]);
}

fn segments(dir: &Path) -> Vec<PathBuf> {
    let files = std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let mut segments: Vec<_> =
        files.filter(|path| path.extension().is_some_and(|end| end == "log")).collect();
    segments.sort();
    segments
}

fn change(file: &Path, change: impl FnOnce(&mut [u8])) {
    let mut bytes = std::fs::read(file).unwrap();
    change(&mut bytes);
    std::fs::write(file, bytes).unwrap();
}

/// If the vote and the intent were repeated only in the next flush, a power cut could leave the segment
/// without them. Recycling the previous segment would then lose the node's vote and what it had signed.
#[test]
fn a_segment_repeats_vote_and_intent_before_it_has_its_name() {
    let dir = tempfile::tempdir().unwrap();
    let disk = FaultyDisk::default();
    let (mut writer, ..) = raft_log::open(Arc::new(disk.clone()), dir.path(), SMALL).unwrap();
    let intent = Intent { size: TreeSize(9), time_s: 10, body_digest: Hash([3; 32]) };
    writer.write_group(&[Frame::Vote(b"vote"), Frame::Intent(intent)]).unwrap();
    write_entries(&mut writer, 1..1000);
    assert!(segments(dir.path()).len() > 2);
    assert_eq!(disk.committed_unflushed(), BTreeSet::new());
    writer.write_group(&[Frame::Purge { upto: LogIndex(2000), log_id: b"id" }]).unwrap();
    writer.sync().unwrap();
    drop(writer);
    let (_, reader) = open(dir.path());
    assert_eq!((reader.vote(), reader.last_intent()), (Some(b"vote".to_vec()), Some(intent)));
    change(&segments(dir.path())[0], |bytes| bytes[40] ^= 1);
    let damaged = raft_log::open(Arc::new(FileDisk), dir.path(), SMALL).map(|(_, reader, _)| reader.vote());
    assert!(matches!(damaged, Err(StorageError::Corrupt { .. })), "{damaged:?}");
}

/// Without a witness after it, damage in the last flushed group would look like a torn write, and an
/// acknowledged entry would be silently truncated.
#[test]
fn a_flipped_bit_in_the_last_durable_group_is_no_torn_tail() {
    for closed in [false, true] {
        let dir = tempfile::tempdir().unwrap();
        let (mut writer, _) = open(dir.path());
        write_entries(&mut writer, 1..4);
        if closed {
            writer.close().unwrap();
        } else {
            drop(writer);
        }
        let tail = segments(dir.path()).pop().unwrap();
        let last_entry = |bytes: &[u8]| bytes.windows(8).rposition(|window| window == [3; 8]).unwrap();
        change(&tail, |bytes| bytes[last_entry(bytes)] ^= 1);
        let found =
            raft_log::open(Arc::new(FileDisk), dir.path(), SMALL).map(|(_, reader, _)| reader.last_index());
        assert!(matches!(found, Err(StorageError::Corrupt { .. })), "closed {closed}: {found:?}");
    }
}

#[test]
fn a_segment_is_allocated_ahead_only_if_enough_space_stays_free() {
    let options = Options { keep_free_bytes: 1_000, ..SMALL };
    let enough = options.segment_bytes + options.keep_free_bytes;

    for (available, expected) in [(enough - 1, 0), (enough, 1)] {
        let dir = tempfile::tempdir().unwrap();
        let disk = FaultyDisk::default();
        disk.set_available(available);

        let (mut writer, reader, _) = raft_log::open(Arc::new(disk), dir.path(), options).unwrap();
        write_entries(&mut writer, 0..600);
        assert_eq!(indexes(&reader), Vec::from_iter(0..600));

        let names = std::fs::read_dir(dir.path()).unwrap().map(|file| file.unwrap().file_name());
        let spares = names.filter(|name| name.to_string_lossy().starts_with("spare-"));
        assert_eq!(spares.count(), expected, "with {available} bytes free");
    }
}
