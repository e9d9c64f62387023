//! Files as text: unpacked, and with what is known of the encoding that they are written in.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, ErrorKind, Read};
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};
use encoding_rs_io::DecodeReaderBytesBuilder;
use flate2::bufread::MultiGzDecoder;

use crate::container::{Count, Share};
use crate::lines::{Line, Lines, without_end};
use crate::mapping::Mapping;
use crate::objects::column;
use crate::quotes::has_escaped_quote;
use crate::texts::{Holes, take_marks_off};

/// First bytes of files that are packed in other ways, and what to do with them.
const PACKED: [(&[u8], &str); 6] = [
    (GZIP, "compressed with gzip twice; decompress it first: `gzip -dk FILE`"),
    (b"\xfd7zXZ\0", "compressed with xz; decompress it first: `xz -dk FILE`"),
    (b"\x28\xb5\x2f\xfd", "compressed with zstd; decompress it first: `zstd -dk FILE`"),
    (b"BZh", "compressed with bzip2; decompress it first: `bzip2 -dk FILE`"),
    (b"PK\x03\x04", "a zip archive or a workbook; extract it, or save the sheet as CSV"),
    (
        b"\xd0\xcf\x11\xe0",
        "an Excel 97-2003 workbook (.xls), or an encrypted one; save a log as CSV, and any other sheet as .xlsx",
    ),
];
/// How HTML, XML and web archives begin, in lower case. Web applications often name such exports `.xls`.
const MARKUP: [&str; 9] =
    ["<!doctype", "<html", "<head", "<meta", "<style", "<body", "<table", "<?xml", "mime-version:"];
/// What a POSIX or a GNU tar archive has at [`TAR_OFFSET`]. No caller's text in a log has the NUL byte.
const TAR: [&[u8]; 2] = [b"ustar\0", b"ustar  \0"];
const TAR_OFFSET: usize = 257;
/// First bytes of gzip data.
const GZIP: &[u8] = b"\x1f\x8b";
/// Bytes read ahead.
const BUFFER_BYTES: usize = 64 * 1024;

/// Counts what is read from the disk, and makes sure that it is one file: where a log is emptied and written on while it is read, half an old
/// row would go on as half a new one.
struct Counted {
    file: File,
    bytes_read: Arc<AtomicU64>,
    /// What was read last, and where it ends in the file.
    last: Vec<u8>,
    end: u64,
    is_file: bool,
}

/// Bytes that are read again each time: few rows end alike in so many.
const AGAIN_BYTES: usize = 256;

impl Read for Counted {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        // Clones of a file share its offset.
        let read =
            if self.is_file { self.file.read_at(buffer, self.end)? } else { self.file.read(buffer)? };
        let mut again = vec![0; self.last.len()];
        let start = self.end - self.last.len() as u64;
        if self.is_file && (self.file.read_exact_at(&mut again, start).is_err() || again != self.last) {
            let what = "the file was truncated or rewritten while it was read; import it again, together with the \
                 rotated file";
            return Err(io::Error::new(ErrorKind::ResourceBusy, what));
        }
        // usize is at most 64 bits wide on every target.
        self.bytes_read.fetch_add(read as u64, Ordering::Relaxed);
        self.end += read as u64;
        self.last.extend_from_slice(&buffer[read.saturating_sub(AGAIN_BYTES)..read]);
        self.last.drain(..self.last.len().saturating_sub(AGAIN_BYTES));
        Ok(read)
    }
}

/// The mark of UTF-8.
pub(crate) const MARK: &[u8] = "\u{feff}".as_bytes();
/// The first line of a file that was written to keep rows for another try, in UTF-8.
pub const KEPT: &str = "# Rows that are not in the ledger. Correct them and import this file. Leave the lines that begin with #.";
/// The first line of one that keeps rows as they stood in their log, because only the mapping says what they are written in.
pub const KEPT_AS_IS: &str = "# Rows that are not in the ledger, as their log has them: `encoding` in the mapping must be the log's. Correct them and import this file. Leave the lines that begin with #.";
/// What stands behind either in the same line where the log was a container's: lines as its runtime writes them may be among the rows.
pub const KEPT_OF_CONTAINER: &str = " Their log was a container's.";

/// The first line of a file that was written to keep rows for another try.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Kept {
    /// Whether they are as they stood in their log ([`KEPT_AS_IS`]).
    is_as_is: bool,
    is_of_container: bool,
}

impl Kept {
    /// Reads a line without its end.
    pub(crate) fn of(line: &[u8]) -> Option<Self> {
        let before = line.strip_suffix(KEPT_OF_CONTAINER.as_bytes());
        let first = before.unwrap_or(line);
        let is_as_is = first == KEPT_AS_IS.as_bytes();
        (is_as_is || first == KEPT.as_bytes()).then_some(Self { is_as_is, is_of_container: before.is_some() })
    }
}

/// What a file's rows are written in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Writing {
    /// UTF-8, as the file shows; what was UTF-16 is made such.
    Utf8,
    /// What the mapping says, right or wrong.
    Mapped,
}

impl Writing {
    /// What one of these rows is written in: it may be another than most are.
    #[must_use]
    pub fn of_row(self, row: &[u8]) -> Self {
        if str::from_utf8(row).is_ok() { self } else { Self::Mapped }
    }
}

/// What the lines of a text look like, all together.
#[derive(Clone, Copy, Default)]
struct Survey {
    /// Whether some bytes may be invalid in the text's encoding.
    may_be_garbled: bool,
    layout: FileLayout,
}

/// What only the whole file tells of how its rows are laid out.
#[derive(Clone, Copy, Default)]
pub(crate) struct FileLayout {
    /// The smallest [`column`] of its lines.
    pub(crate) object_column: usize,
    /// Whether it is a table that can't be read without the mapping's `quotes`.
    pub(crate) needs_quotes: bool,
    /// How many of its lines the runtime of a container wrote.
    pub(crate) container: Share,
}

/// A file as text.
pub(crate) struct Opened {
    pub(crate) layout: FileLayout,
    pub(crate) text: Box<dyn BufRead + Send>,
    /// How to read the text: any encoding in which lines end as in ASCII.
    pub(crate) encoding: &'static Encoding,
    /// The first line by which its rows were kept for another try, if they were. The text is without it.
    pub(crate) kept: Option<Kept>,
}

/// Opens a file, plain or gzip by its first bytes; the mapping may say what it is written in. A file is read to its end before,
/// so that nothing is taken from gzip data whose checksum does not fit. What is no file can be read only once: its beginning has to do.
/// If that reading finds invalid bytes, the same text is opened a second time, so that the caller can check their rows first.
///
/// # Errors
/// Whatever the system answers, and `InvalidInput` for damaged gzip data.
pub(crate) fn open(
    path: &Path,
    mapping: &Mapping,
    bytes_read: &Arc<AtomicU64>,
) -> io::Result<(Opened, Option<Opened>)> {
    let file = File::open(path)?;
    let kind = file.metadata()?.file_type();
    if kind.is_dir() {
        return Err(ErrorKind::IsADirectory.into());
    }
    if kind.is_file() {
        if file.metadata()?.len() == 0 && path.extension().is_some_and(|extension| extension == "gz") {
            return Err(io::Error::new(
                ErrorKind::InvalidInput,
                "an empty file is not valid gzip: copy it again",
            ));
        }
        let preview = || unpacked(file.try_clone()?, &Arc::default());
        return surveyed(unpacked(file.try_clone()?, bytes_read)?, preview, mapping);
    }
    let mut text = unpacked(file, bytes_read)?;
    let head = beginning(&mut *text)?;
    let lines = head.iter().rposition(|byte| *byte == b'\n').map_or(&head[..], |end| &head[..=end]).to_vec();
    surveyed(Box::new(Cursor::new(head).chain(text)), || Ok(Box::new(Cursor::new(lines.clone()))), mapping)
}

/// `preview` gives as much of the text as can be read more than once.
fn surveyed(
    text: Box<dyn BufRead + Send>,
    preview: impl Fn() -> io::Result<Box<dyn BufRead + Send>>,
    mapping: &Mapping,
) -> io::Result<(Opened, Option<Opened>)> {
    let Survey { may_be_garbled, layout } = survey(preview()?, mapping)?;
    let open = |text| Opened::new(text, mapping.encoding, layout);
    let garbled = if may_be_garbled && !mapping.encoding_is_certain { Some(open(preview()?)?) } else { None };

    Ok((open(text)?, garbled))
}

/// Opens a text that is in memory. It is a container's log only if the mapping says so, because a guess would
/// depend on how a log was split into texts.
pub(crate) fn of_bytes(bytes: bytes::Bytes, mapping: &Mapping) -> io::Result<Opened> {
    let text = || Box::new(Cursor::new(bytes.clone()).chain(&b"\n"[..]));
    let mut survey = survey(text(), mapping)?;
    if mapping.container.is_none() {
        survey.layout.container = Share::None;
    }
    Opened::new(text(), mapping.encoding, survey.layout)
}

/// Takes the beginning from a text that can be read only once: what is there, since its writer may take hours for more. Where a log was emptied while
/// it was written, any number of zeros may stand before it: two are left, which are enough to tell of them.
fn beginning(text: &mut (dyn BufRead + Send)) -> io::Result<Vec<u8>> {
    let mut head = Vec::new();
    while let found @ [_, ..] = text.fill_buf()? {
        let count = found.len();
        head.extend_from_slice(found);
        text.consume(count);
        if head.iter().any(|byte| *byte != 0) {
            break;
        }
        head.truncate(2);
    }
    Ok(head)
}

/// A file's text. The gzip decoder reports a fault only once, so no reader of it may drop an error.
fn unpacked(file: File, bytes_read: &Arc<AtomicU64>) -> io::Result<Box<dyn BufRead + Send>> {
    let is_file = file.metadata()?.is_file();
    let counted = Counted { file, bytes_read: Arc::clone(bytes_read), last: Vec::new(), end: 0, is_file };
    let mut text = buffered(counted);
    if text.fill_buf()?.starts_with(GZIP) {
        text = buffered(MultiGzDecoder::new(text));
    }
    let head = text.fill_buf()?;
    if let Some((_, what)) = PACKED.iter().find(|(magic, _)| head.starts_with(magic)) {
        return Err(io::Error::new(ErrorKind::Unsupported, *what));
    }
    if head.get(TAR_OFFSET..).is_some_and(|rest| TAR.iter().any(|magic| rest.starts_with(magic))) {
        return Err(io::Error::new(
            ErrorKind::Unsupported,
            "a tar archive; extract it first: `tar -xf FILE`",
        ));
    }
    Ok(text)
}

/// Reads a text to its end.
fn survey(text: Box<dyn BufRead + Send>, mapping: &Mapping) -> io::Result<Survey> {
    let Opened { text, encoding, kept, .. } = Opened::new(text, mapping.encoding, FileLayout::default())?;
    let (mut lines, mut line) = (Lines::new(text, u64::from(kept.is_some()), true), Vec::new());
    let (mut may_be_garbled, mut needs_quotes, mut object_column) = (false, false, usize::MAX);
    let (mut container, mut is_begun) = (Count::default(), false);
    loop {
        line.clear();
        match lines.append(&mut line) {
            Ok(Line::End) => break,
            Ok(Line::Whole | Line::Part) => {}
            Ok(Line::TooLong) => may_be_garbled = true,
            // What stands before such an end is good, and whoever reads the rows is told.
            Err(error) if error.kind() == ErrorKind::UnexpectedEof => break,
            Err(error) => return Err(error),
        }
        take_marks_off(&mut line, &mut Holes::default());
        // What a file begins with may be the rest of a line.
        object_column = object_column.min(column(&line).filter(|_| lines.count > 1).unwrap_or(usize::MAX));
        // A carriage return alone ends no line of a container's.
        if !std::mem::replace(&mut is_begun, !line.ends_with(b"\n")) {
            container.take(without_end(&line), mapping.have_log());
        }
        may_be_garbled |= encoding.decode_without_bom_handling_and_without_replacement(&line).is_none();
        // A character of several bytes may end in that of a backslash.
        needs_quotes |= mapping.lacks_quotes()
            && has_escaped_quote(&line)
            && has_escaped_quote(encoding.decode_without_bom_handling(&line).0.as_bytes());
    }
    Ok(Survey {
        may_be_garbled,
        layout: FileLayout {
            object_column,
            needs_quotes,
            container: match mapping.container {
                Some(true) => Share::All,
                Some(false) => Share::None,
                None => container.share(),
            },
        },
    })
}

impl Opened {
    /// Opens the text of a workbook's sheet.
    pub(crate) fn of_sheet(text: Vec<u8>) -> io::Result<Self> {
        Self::new(Box::new(Cursor::new(text)), None, FileLayout::default())
    }

    /// Refuses a document in HTML or XML.
    pub(crate) fn refuse_markup(&mut self) -> io::Result<()> {
        let head = self.text.fill_buf()?;
        let head = head.strip_prefix(MARK).unwrap_or(head).trim_ascii_start();
        let starts =
            |tag: &&str| head.get(..tag.len()).is_some_and(|it| it.eq_ignore_ascii_case(tag.as_bytes()));
        if MARKUP.iter().any(starts) {
            let what = "an HTML or XML document, whatever its name; if it is a table, open it in a spreadsheet and \
                 save it as CSV";
            return Err(io::Error::new(ErrorKind::Unsupported, what));
        }
        Ok(())
    }

    /// Finds out how a text is written: as it shows itself, else as the mapping says, else in UTF-8.
    fn new(
        text: Box<dyn BufRead + Send>,
        said: Option<&'static Encoding>,
        mut layout: FileLayout,
    ) -> io::Result<Self> {
        let (mut text, shown) = without_utf16(text, said)?;
        let head = text.fill_buf()?;
        let end = head.iter().position(|byte| *byte == b'\n').map_or(0, |end| end + 1);
        let kept = Kept::of(without_end(head[..end].strip_prefix(MARK).unwrap_or(&head[..end])));
        let is_certain = shown.is_some() || kept.is_some_and(|kept| !kept.is_as_is);
        let encoding = said.filter(|said| !is_certain && !is_utf16(said)).unwrap_or(UTF_8);
        text.consume(if kept.is_some() { end } else { 0 });
        match kept {
            None => {}
            Some(Kept { is_of_container: true, .. }) => layout.container = Share::All,
            Some(_) => layout.container = Share::None,
        }
        Ok(Self { layout, text, encoding, kept })
    }
}

/// Makes UTF-8 of UTF-16, whose lines end in another way than all others'. Answers, too, what the text shows that it was in.
fn without_utf16(
    mut text: Box<dyn BufRead + Send>,
    said: Option<&'static Encoding>,
) -> io::Result<(Box<dyn BufRead + Send>, Option<&'static Encoding>)> {
    let head = text.fill_buf()?;
    let marked = Encoding::for_bom(head).map(|(encoding, _)| encoding);
    // The rejects of a log in UTF-16 are saved in UTF-8, perhaps without a mark. They have no NUL bytes.
    match marked.or_else(|| said.filter(|said| is_utf16(said) && head.contains(&0))) {
        Some(utf16) if utf16 != UTF_8 => {
            let decoder = DecodeReaderBytesBuilder::new().encoding(Some(utf16)).strip_bom(true).build(text);
            Ok((buffered(decoder), Some(utf16)))
        }
        marked => Ok((text, marked)),
    }
}

fn buffered(text: impl Read + Send + 'static) -> Box<dyn BufRead + Send> {
    Box::new(BufReader::with_capacity(BUFFER_BYTES, text))
}

fn is_utf16(encoding: &Encoding) -> bool {
    encoding == UTF_16LE || encoding == UTF_16BE
}
