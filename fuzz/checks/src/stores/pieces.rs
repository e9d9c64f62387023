//! Takes a store's published files apart, and puts them together again with correct checksums.
//!
//! A piece is the content of `HEAD`, or some bytes of a day's file that a pointer names. Pointers are recognised
//! by their checksums, so this knows no other part of the format.

use std::collections::BTreeMap;
use std::fs;
use std::ops::Range;
use std::path::Path;

use prost::encoding::decode_varint;
use xxhash_rust::xxh3::xxh3_64;

use crate::fixtures::read;
use crate::frames::varint;

/// The position of `HEAD` among the pieces.
pub(super) const HEAD: usize = 0;
const CHECKSUM_BYTES: usize = 8;
/// The day under which pointers name the file of cases.
const CASES_DAY: u64 = u64::MAX;

pub(super) struct Pieces {
    pieces: Vec<Piece>,
    files: BTreeMap<u64, DayFile>,
}

struct Piece {
    content: Vec<u8>,
    /// `None` for `HEAD`.
    pointer: Option<Pointer>,
}

struct Pointer {
    day: u64,
    /// The piece that has it, and its place there.
    parent: usize,
    place: Range<usize>,
}

#[derive(Clone)]
struct DayFile {
    /// That of its index. It is part of the file's name.
    checksum: u64,
    bytes: Vec<u8>,
}

impl Pieces {
    pub(super) fn read(dir: &Path) -> Self {
        let mut head = read(dir.join("HEAD"));
        head.truncate(head.len() - CHECKSUM_BYTES);

        let entries = fs::read_dir(dir.join("days")).expect("the store has results");
        let files = entries.map(|entry| day_file(&entry.expect("it is readable").path())).collect();
        let mut found = Self { pieces: vec![Piece { content: head, pointer: None }], files };

        let mut parent = HEAD;
        while let Some(piece) = found.pieces.get(parent) {
            let children = (0..piece.content.len()).filter_map(|start| found.pointed_to(parent, start));
            found.pieces.extend(Vec::from_iter(children));
            parent += 1;
        }

        let piece_bytes: usize = found.contents().skip(1).map(<[u8]>::len).sum();
        let file_bytes: usize = found.files.values().map(|file| file.bytes.len()).sum();
        assert_eq!(piece_bytes, file_bytes, "every byte belongs to one piece");
        found
    }

    /// The piece that a pointer names, if one starts there. It is a day, an offset, a length and a checksum.
    fn pointed_to(&self, parent: usize, start: usize) -> Option<Piece> {
        let within = &self.pieces[parent].content;
        let mut rest = &within[start..];
        let [day, offset, length, checksum] = [(); 4].map(|()| decode_varint(&mut rest).ok());

        let from_offset = self.files.get(&day?)?.bytes.get(usize::try_from(offset?).ok()?..)?;
        let content = from_offset.get(..usize::try_from(length?).ok()?)?;

        let pointer = Pointer { day: day?, parent, place: start..within.len() - rest.len() };
        (xxh3_64(content) == checksum?).then(|| Piece { content: content.to_vec(), pointer: Some(pointer) })
    }

    pub(super) fn contents(&self) -> impl ExactSizeIterator<Item = &[u8]> {
        self.pieces.iter().map(|piece| &piece.content[..])
    }

    /// The content of `HEAD`, in which the first pointer has another length.
    pub(super) fn head_with_length(&self, length: u64) -> Vec<u8> {
        let Pointer { day, place, .. } = self.pieces[HEAD + 1].pointer.as_ref().expect("it is not `HEAD`");
        let pointer = [*day, 0, length, self.files[day].checksum].map(varint).concat();

        let mut head = self.pieces[HEAD].content.clone();
        head.splice(place.clone(), pointer);
        head
    }

    /// Writes the files with another content for one piece. That is appended, and so is each piece above it.
    pub(super) fn write_with(&self, dir: &Path, mut position: usize, mut content: Vec<u8>) {
        let mut files = self.files.clone();

        while let Some(Pointer { day, parent, place }) = &self.pieces[position].pointer {
            let file = files.get_mut(day).expect("the pointer was followed");
            let checksum = xxh3_64(&content);

            let pointer =
                [*day, file.bytes.len() as u64, content.len() as u64, checksum].map(varint).concat();
            file.bytes.extend(content);
            if *parent == HEAD {
                file.checksum = checksum;
            }

            position = *parent;
            content = self.pieces[position].content.clone();
            content.splice(place.clone(), pointer);
        }

        content.extend(xxh3_64(&content).to_be_bytes());
        fs::write(dir.join("HEAD"), content).expect("the directory is writable");
        write_days(&dir.join("days"), &files).expect("the directory is writable");
    }
}

fn day_file(path: &Path) -> (u64, DayFile) {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let (day, checksum) = name.split_once('-').expect("the name has a checksum");

    let checksum = u64::from_str_radix(checksum, 16).expect("the checksum is hexadecimal");
    (day.parse().unwrap_or(CASES_DAY), DayFile { checksum, bytes: read(path) })
}

fn write_days(dir: &Path, files: &BTreeMap<u64, DayFile>) -> std::io::Result<()> {
    fs::remove_dir_all(dir)?;
    fs::create_dir(dir)?;

    for (day, file) in files {
        let label = if *day == CASES_DAY { "cases".to_owned() } else { day.to_string() };
        fs::write(dir.join(format!("{label}-{:016x}", file.checksum)), &file.bytes)?;
    }
    Ok(())
}
