//! A package in a zip file that may be hostile. Nothing is unpacked to disk.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::fs::File;
use std::io::{self, Read, Write};

use flate2::Compression;
use flate2::read::DeflateDecoder;
use flate2::write::DeflateEncoder;
use muniment_core::Suite;
use muniment_io::now;
use rawzip::extra_fields::ExtraFieldId;
use rawzip::time::UtcDateTime;
use rawzip::{
    CompressionMethod, FileReader, MAX_CENTRAL_DIRECTORY_RECORD_SIZE, ZipArchive, ZipArchiveEntryWayfinder,
    ZipArchiveWriter, ZipFileHeaderRecord, ZipLocalFileHeader,
};
use rustix::fs::FileType;

use super::entry::Entry;
use super::files::Container;
use super::listing::{NAMES_MAX, Visit, is_ignored, path_of, root_of};
use crate::Fault;

const NAME_BYTES_MAX: usize = 1_024;
/// The files may expand to this many bytes, plus the ratio times the zip file's size. Signatures and hashes
/// do not compress, so real packages stay far below that.
const EXPANSION: (u64, u64) = (64 * 1024 * 1024, 200);
/// The attributes of a folder and of a volume label in DOS.
const DOS_NOT_FILE: u32 = 0x18;
/// The longest data descriptor. No entry fits into it.
const GAP_BYTES_MAX: u64 = 24;
/// A Unicode path follows a version and a checksum.
const UNICODE_PATH_START: usize = 5;
const SECOND_NAME: &str =
    "has a second name, which other programs would use: ask for the file as it was exported";

#[derive(Debug)]
pub(super) struct Zip(ZipArchive<FileReader>);

#[derive(Clone, Copy, Debug)]
pub(super) struct Location {
    wayfinder: ZipArchiveEntryWayfinder,
    method: CompressionMethod,
    is_encrypted: bool,
    is_file: bool,
}

impl Zip {
    /// Refuses a file that could harm a user who unpacks it, or show them other files than those that are
    /// verified.
    pub(super) fn new(file: File) -> Result<Self, Fault> {
        let mut budget = file.metadata()?.len().saturating_mul(EXPANSION.1).saturating_add(EXPANSION.0);
        let mut buffer = vec![0; MAX_CENTRAL_DIRECTORY_RECORD_SIZE];
        let zip = Self(ZipArchive::from_file(file, &mut buffer).map_err(damaged)?);

        let mut seen = BTreeSet::new();
        let stated = zip.0.entries_hint();
        let too_many = || Fault::malformed(format_args!("it has over {NAMES_MAX} files"));
        if stated > NAMES_MAX as u64 {
            return Err(too_many());
        }

        zip.each_header(&mut |header| {
            let path = path_of(header.file_path().as_bytes());
            let refuse = |why: &str| Err(refusal(&path, why));
            if let Some(why) = zip.danger(header, &path, &mut buffer)? {
                return refuse(why);
            }
            if !seen.insert(Suite::Blake3.hash(&[path.as_bytes()]).0) {
                return refuse("occurs twice");
            }
            let Some(left) = budget.checked_sub(header.uncompressed_size_hint()) else {
                return refuse("expands too far for a package, as in a zip bomb: do not unpack it");
            };
            budget = left;
            if seen.len() > NAMES_MAX { Err(too_many()) } else { Ok(()) }
        })?;

        // Without Zip64, the stated number has 16 bits.
        if !(seen.len() as u64).abs_diff(stated).is_multiple_of(1 << 16) {
            return Err(damaged("it has not the stated number of entries"));
        }
        zip.check_no_gap()?;
        zip.check_unicode_paths(&mut buffer).map(|()| zip)
    }

    /// A Unicode path can rename a folder. It must move no entry to or from the place of a package's file.
    fn check_unicode_paths(&self, buffer: &mut [u8]) -> Result<(), Fault> {
        let mut names = |header: &ZipFileHeaderRecord<'_>| -> Result<Vec<String>, Fault> {
            let local = self
                .0
                .get_entry(header.wayfinder())
                .and_then(|entry| entry.local_header(buffer))
                .map_err(damaged)?;
            Ok([path_of(header.file_path().as_bytes())]
                .into_iter()
                .chain(unicode_paths(header, &local))
                .collect())
        };

        // The manifest's folder by each of its names.
        let mut roots: Vec<String> = Vec::new();
        self.each_header(&mut |header| {
            if roots.is_empty() && root_of(&path_of(header.file_path().as_bytes())).is_some() {
                roots.extend(names(header)?.iter().filter_map(|name| root_of(name)).map(str::to_owned));
            }
            Ok(())
        })?;

        let entry = |path: &str, root: &str| Entry::in_any_case(path.strip_prefix(root)?);
        self.each_header(&mut |header| {
            let names = names(header)?;
            let verified = roots.first().and_then(|root| entry(&names[0], root));
            let stays = names.iter().all(|name| roots.iter().find_map(|root| entry(name, root)) == verified);
            stays.then_some(()).ok_or_else(|| refusal(&names[0], SECOND_NAME))
        })
    }

    /// A program that reads the file from its start would find any entry that lies between the listed ones.
    fn check_no_gap(&self) -> Result<(), Fault> {
        let mut ranges = vec![(self.0.directory_offset(), u64::MAX)];
        let mut covered = 0;
        self.each_header(&mut |header| {
            let (_, end) = self.0.get_entry(header.wayfinder()).map_err(damaged)?.compressed_data_range();
            ranges.push((header.local_header_offset(), end));
            Ok(())
        })?;

        ranges.sort_unstable();
        for (start, end) in ranges {
            if start.checked_sub(covered).is_none_or(|gap| gap > GAP_BYTES_MAX) {
                return Err(damaged("its entries overlap, or it has data between them"));
            }
            covered = end;
        }
        Ok(())
    }

    fn danger(
        &self,
        header: &ZipFileHeaderRecord<'_>,
        path: &str,
        buffer: &mut [u8],
    ) -> Result<Option<&'static str>, Fault> {
        let name = header.file_path().as_bytes();
        let local = self
            .0
            .get_entry(header.wayfinder())
            .and_then(|entry| entry.local_header(buffer))
            .map_err(damaged)?;
        let unicode = unicode_paths(header, &local);
        let has_other_name = unicode.len() > 1 || unicode.iter().any(|other| !is_same_file(path, other));

        Ok(if name.len() > NAME_BYTES_MAX {
            Some("has a name of over 1,024 bytes")
        } else if is_outside(path) || unicode.iter().any(|other| is_outside(other)) {
            Some("leaves the package: do not unpack it")
        } else if is_odd(path) {
            Some("has a control character or an empty part in its name")
        } else if !matches!(kind(header), FileType::RegularFile | FileType::Directory | FileType::Unknown) {
            Some("is a link, a pipe or a device, not a regular file")
        } else if path_of(local.file_path().as_bytes()) != path || has_other_name {
            Some(SECOND_NAME)
        } else if local.compression_method() != header.compression_method() {
            Some("has a second method of compression")
        } else if !local.flags().has_data_descriptor()
            && local.compressed_size_hint() != header.compressed_size_hint()
        {
            Some("has a second size, which could hide an entry: ask for the file as it was exported")
        } else {
            None
        })
    }

    fn each_header(
        &self,
        visit: &mut dyn FnMut(&ZipFileHeaderRecord<'_>) -> Result<(), Fault>,
    ) -> Result<(), Fault> {
        let mut buffer = vec![0; MAX_CENTRAL_DIRECTORY_RECORD_SIZE];
        let mut headers = self.0.entries(&mut buffer);
        while let Some(header) = headers.next_entry().map_err(damaged)? {
            visit(&header)?;
        }
        Ok(())
    }
}

impl Container for Zip {
    type Location = Location;

    fn each(&self, visit: Visit<'_, Location>) -> Result<(), Fault> {
        self.each_header(&mut |header| {
            let (method, is_encrypted) = (header.compression_method(), header.flags().is_encrypted());
            let is_file =
                kind(header) != FileType::Directory && header.external_attributes() & DOS_NOT_FILE == 0;
            let location = Location { wayfinder: header.wayfinder(), method, is_encrypted, is_file };
            visit(&path_of(header.file_path().as_bytes()), location)
        })
    }

    fn open(&self, location: &Location) -> Result<(u64, Box<dyn Read + '_>), Fault> {
        let entry = self.0.get_entry(location.wayfinder).map_err(damaged)?;
        let refuse = |why: &dyn Display| {
            Fault::malformed(format_args!("it is {why}: unpack the zip file, and verify the directory"))
        };

        let data: Box<dyn Read> = match location.method {
            _ if !location.is_file => {
                return Err(Fault::malformed("it is a folder or a label, not a regular file"));
            }
            _ if location.is_encrypted => return Err(refuse(&"encrypted")),
            CompressionMethod::STORE => Box::new(entry.reader()),
            CompressionMethod::DEFLATE => Box::new(DeflateDecoder::new(entry.reader())),
            other => return Err(refuse(&format_args!("compressed by the method {other}"))),
        };
        // This reader fails as soon as the data is longer than its stated size.
        Ok((location.wayfinder.uncompressed_size_hint(), Box::new(entry.verifying_reader(data))))
    }

    fn unreadable(error: io::Error) -> Fault {
        damaged(error)
    }
}

/// The names in an entry's Unicode path fields. An empty one says that the first name is in UTF-8 already.
fn unicode_paths(header: &ZipFileHeaderRecord<'_>, local: &ZipLocalFileHeader<'_>) -> BTreeSet<String> {
    let fields = header.extra_fields().chain(local.extra_fields());
    let fields = fields.filter(|(id, _)| *id == ExtraFieldId::INFO_ZIP_UNICODE_PATH);
    fields
        .filter_map(|(_, field)| field.get(UNICODE_PATH_START..))
        .filter(|name| !name.is_empty())
        .map(path_of)
        .collect()
}

fn is_outside(path: &str) -> bool {
    path.starts_with('/') || path.get(1..2) == Some(":") || path.split('/').any(|part| part == "..")
}

/// Programs cut or drop control characters. Only the name of a Mac's icon ends with one.
fn is_odd(path: &str) -> bool {
    path.strip_suffix("Icon\r").unwrap_or(path).contains(char::is_control) || path.contains("//")
}

/// The first name may be in any code page. A part that is not ASCII cannot name a file of the package.
fn is_same_file(path: &str, unicode: &str) -> bool {
    let (own, other) = (path.split('/'), unicode.split('/'));
    own.clone().count() == other.clone().count()
        && own.zip(other).all(|(own, other)| own == other || !other.is_ascii())
        && !is_odd(unicode)
        && is_ignored(path) == is_ignored(unicode)
}

/// An entry's Unix file type. Some programs go by it whichever system made the entry.
fn kind(header: &ZipFileHeaderRecord<'_>) -> FileType {
    FileType::from_raw_mode(header.external_attributes() >> 16)
}

fn refusal(path: &str, why: &str) -> Fault {
    Fault::malformed(format_args!("its entry \"{path:.80}\" {why}"))
}

fn damaged(error: impl Display) -> Fault {
    Fault::malformed(format_args!("the zip file is cut off or damaged ({error}): get it again"))
}

/// Writes a zip file of these entries.
pub(super) fn write(
    out: impl Write,
    entries: impl Iterator<Item = Entry>,
    open: impl Fn(Entry) -> io::Result<File>,
) -> Result<(), rawzip::Error> {
    let mut zip = ZipArchiveWriter::new(out);
    let time = UtcDateTime::from_unix((now().0 / 1_000).cast_signed());

    for entry in entries {
        let file = zip.new_file(entry.to_string()).compression_method(CompressionMethod::DEFLATE);
        let (mut raw, counter) = file.last_modified(time).start()?;
        let mut data = counter.wrap(DeflateEncoder::new(&mut raw, Compression::default()));
        io::copy(&mut open(entry)?, &mut data)?;
        let (encoder, descriptor) = data.finish()?;
        encoder.finish()?;
        raw.finish(descriptor)?;
    }
    Ok(zip.finish()?.flush()?)
}
