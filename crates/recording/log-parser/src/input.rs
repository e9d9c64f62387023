//! Files as text: unpacked, and with what is known of the encoding that they are written in.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, ErrorKind, Read, Seek as _};
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE};
use encoding_rs_io::DecodeReaderBytesBuilder;

use crate::aligned::Aligned;
use crate::container::{Count, Share};
use crate::gzip::{self, Members};
use crate::lines::{Line, Lines, without_end};
use crate::looks::{Doubt, Looks, is_noise};
use crate::mapping::{Format, Mapping};
use crate::objects::column;
use crate::quotes::{self, Quotes};
use crate::texts::{Holes, take_marks_off};

/// First bytes of files that are packed in other ways, and what to do with them.
const PACKED: [(&[u8], &str); 5] = [
    (b"\xfd7zXZ\0", "compressed with xz; decompress it first: `xz -dk FILE`"),
    (b"\x28\xb5\x2f\xfd", "compressed with zstd; decompress it first: `zstd -dk FILE`"),
    (b"BZh", "compressed with bzip2; decompress it first: `bzip2 -dk FILE`"),
    (b"PK\x03\x04", "a zip archive or a workbook; extract it, or save the sheet as CSV"),
    (b"\xd0\xcf\x11\xe0", "an Excel 97-2003 workbook (.xls), or an encrypted one; save the sheet as CSV"),
];
/// How HTML, XML and web archives begin, in lower case. Web applications often name such exports `.xls`.
const MARKUP: [&str; 9] =
    ["<!doctype", "<html", "<head", "<meta", "<style", "<body", "<table", "<?xml", "mime-version:"];
/// What a tar archive has at this place.
const TAR: (usize, &[u8]) = (257, b"ustar");
/// How often a file may have been packed with gzip: what is packed already is packed again on its way, or by whoever rotates logs.
const PACKED_TIMES_MAX: usize = 3;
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
        let read = self.file.read(buffer)?;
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
    Mapped {
        /// Whether most of it looks like UTF-8.
        looks_like_utf8: bool,
    },
}

impl Writing {
    /// What one of these rows is written in: it may be another than most are.
    #[must_use]
    pub fn of_row(self, row: &[u8]) -> Self {
        match (self, Looks::of(row)) {
            (_, Looks::Other) => Self::Mapped { looks_like_utf8: false },
            (Self::Mapped { .. }, Looks::Utf8) => Self::Mapped { looks_like_utf8: true },
            (most, _) => most,
        }
    }
}

/// What the lines of a text look like, all together.
#[derive(Clone, Copy, Default)]
struct Survey {
    /// Whether most that tell look like UTF-8; none where nothing tells.
    is_utf8: Option<bool>,
    /// Whether some can't be UTF-8.
    has_others: bool,
    /// What they are in instead of the encoding that was said.
    other: Option<&'static Encoding>,
    /// Whether enough of them are in the encoding that was said, or else in UTF-8, to tell that the whole text is.
    is_settled: bool,
    layout: FileLayout,
}

/// What only the whole file tells of how its rows are laid out.
#[derive(Clone, Copy, Default)]
pub(crate) struct FileLayout {
    /// The smallest [`column`] of its lines.
    pub(crate) object_column: usize,
    /// How a table's quotes are written, if anything tells.
    pub(crate) quotes: Option<Quotes>,
    /// Whether nothing told how: what follows what was looked at may.
    pub(crate) is_guess: bool,
    /// How many of its lines the runtime of a container wrote.
    pub(crate) container: Share,
}

/// A file as text.
pub(crate) struct Opened {
    /// Whether it was made UTF-8 of UTF-16.
    pub(crate) was_utf16: bool,
    /// Whether some lines can't be UTF-8: then others that hardly are may be in the same encoding.
    pub(crate) has_others: bool,
    /// What the text is in, most likely, instead of `encoding`.
    pub(crate) other: Option<&'static Encoding>,
    /// Whether enough of the text is in `encoding` to tell that all of it is.
    pub(crate) is_settled: bool,
    pub(crate) layout: FileLayout,
    pub(crate) text: Box<dyn BufRead + Send>,
    /// How to read the text: any encoding in which lines end as in ASCII.
    pub(crate) encoding: &'static Encoding,
    pub(crate) writing: Writing,
    /// The first line by which its rows were kept for another try, if they were. The text is without it.
    pub(crate) kept: Option<Kept>,
}

/// Opens a file, plain or gzip by its first bytes; the mapping may say what it is written in. A file is read to its end before,
/// so that nothing is taken from gzip data whose checksum does not fit, and text that may be in two encodings is read as the rest of the
/// file is. What is no file can be read only once: its beginning has to do.
///
/// # Errors
/// Whatever the system answers, and `InvalidInput` for damaged gzip data.
pub(crate) fn open(path: &Path, mapping: &Mapping, bytes_read: &Arc<AtomicU64>) -> io::Result<Opened> {
    let said = mapping.encoding;
    let mut file = File::open(path)?;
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
        let text = unpacked(file.try_clone()?, &Arc::default())?;
        let survey = survey(text, mapping)?;
        file.rewind()?;
        return Ok(Opened::new(unpacked(file, bytes_read)?, said, survey));
    }
    let mut text = unpacked(file, bytes_read)?;
    let head = beginning(&mut *text);
    let lines = head.iter().rposition(|byte| *byte == b'\n').map_or(&head[..], |end| &head[..=end]);
    let mut survey = survey(Box::new(Cursor::new(lines.to_vec())), mapping)?;
    survey.layout.is_guess = mapping.quotes.is_none();
    Ok(Opened::new(Box::new(Cursor::new(head).chain(text)), said, survey))
}

/// Opens a text that is in memory. It is a container's log only if the mapping says so, because a guess would
/// depend on how a log was split into texts.
pub(crate) fn of_bytes(bytes: bytes::Bytes, mapping: &Mapping) -> io::Result<Opened> {
    let text = || Box::new(Cursor::new(bytes.clone()).chain(&b"\n"[..]));
    let mut survey = survey(text(), mapping)?;
    if mapping.container.is_none() {
        survey.layout.container = Share::None;
    }
    Ok(Opened::new(text(), mapping.encoding, survey))
}

/// Takes the beginning from a text that can be read only once: what is there, since its writer may take hours for more. Where a log was emptied while
/// it was written, any number of zeros may stand before it: two are left, which are enough to tell of them.
fn beginning(text: &mut (dyn BufRead + Send)) -> Vec<u8> {
    let mut head = Vec::new();
    // What can't be read says so again when its rows are.
    while let Ok(found @ [_, ..]) = text.fill_buf() {
        let count = found.len();
        head.extend_from_slice(found);
        text.consume(count);
        if head.iter().any(|byte| *byte != 0) {
            break;
        }
        head.truncate(2);
    }
    head
}

/// A file's text.
fn unpacked(file: File, bytes_read: &Arc<AtomicU64>) -> io::Result<Box<dyn BufRead + Send>> {
    let is_file = file.metadata()?.is_file();
    let counted = Counted { file, bytes_read: Arc::clone(bytes_read), last: Vec::new(), end: 0, is_file };
    let mut text = buffered(counted);
    text.fill_buf()?;
    for _ in 0..PACKED_TIMES_MAX {
        let head = text.fill_buf().unwrap_or_default();
        if let Some((_, what)) = PACKED.iter().find(|(magic, _)| head.starts_with(magic)) {
            return Err(io::Error::new(ErrorKind::Unsupported, *what));
        }
        if !head.starts_with(&gzip::MAGIC) {
            break;
        }
        text = buffered(Members::new(text));
    }
    // Damaged gzip data says so when it is read.
    if text.fill_buf().unwrap_or_default().get(TAR.0..).is_some_and(|rest| rest.starts_with(TAR.1)) {
        return Err(io::Error::new(
            ErrorKind::Unsupported,
            "a tar archive; extract it first: `tar -xf FILE`",
        ));
    }
    Ok(text)
}

/// Reads a text to its end.
fn survey(text: Box<dyn BufRead + Send>, mapping: &Mapping) -> io::Result<Survey> {
    // Of UTF-16 the bytes tell nothing.
    let (text, shown) = without_utf16(text, mapping.encoding);
    let said = mapping.encoding.filter(|said| shown.is_none() && *said != UTF_8 && !is_utf16(said));
    let (mut doubt, mut quotes) = (said.map(Doubt::new), quotes::Survey::default());
    let (mut lines, mut line) = (Lines::new(text, 0, true), Vec::new());
    let (mut like, mut unlike, mut others, mut object_column) = (0_u64, 0_u64, 0_u64, usize::MAX);
    let (mut container, mut is_begun) = (Count::default(), false);
    loop {
        line.clear();
        match lines.append(&mut line) {
            Ok(Line::End) => break,
            Ok(Line::Whole | Line::TooLong | Line::Part) => {}
            // What stands before such an end is good, and whoever reads the rows is told.
            Err(error) if matches!(error.kind(), ErrorKind::UnexpectedEof | ErrorKind::InvalidData) => break,
            Err(error) => return Err(error),
        }
        take_marks_off(&mut line, &mut Holes::default());
        // What a file begins with may be the rest of a line.
        object_column = object_column.min(column(&line).filter(|_| lines.count > 1).unwrap_or(usize::MAX));
        // A carriage return alone ends no line of a container's.
        if !std::mem::replace(&mut is_begun, !line.ends_with(b"\n")) {
            container.take(without_end(&line), mapping.have_log());
        }
        if matches!(mapping.format, Format::Csv) {
            match said {
                // A sign of several bytes may have that of a backslash.
                Some(said) if !line.is_ascii() => {
                    quotes.take(said.decode_without_bom_handling(&line).0.as_bytes())
                }
                _ => quotes.take(&line),
            }
        }
        match Looks::of(&line) {
            Looks::Ascii => continue,
            Looks::Other if is_noise(&line) => continue,
            Looks::Utf8 => {
                // Each such row is told by itself where the mapping names another encoding.
                like += 1;
                continue;
            }
            Looks::LikeUtf8 => like += 1,
            Looks::UnlikeUtf8 => unlike += 1,
            Looks::Other => others += 1,
        }
        if let Some(doubt) = doubt.as_mut().filter(|_| without_end(&line).len() <= mapping.row_bytes_max) {
            doubt.take(&line);
        }
    }
    if let Some(doubt) = &mut doubt {
        doubt.end();
    }
    let unlike = unlike + others;
    Ok(Survey {
        is_utf8: (like != unlike).then_some(like > unlike),
        // A few are what people sent.
        has_others: 10 * others > like,
        other: doubt.as_ref().and_then(Doubt::other),
        // Else half a file in another encoding, as where two were joined, would pass for what a few people sent.
        is_settled: doubt.as_ref().map_or(like > 10 * unlike, Doubt::is_settled),
        layout: FileLayout {
            object_column,
            quotes: mapping.quotes.or(quotes.quotes()),
            is_guess: mapping.quotes.is_none() && !quotes.has_escapes,
            container: match mapping.container {
                Some(true) => Share::All,
                Some(false) => Share::None,
                None => container.share(),
            },
        },
    })
}

impl Opened {
    /// Refuses a document in HTML or XML.
    pub(crate) fn refuse_markup(&mut self) -> io::Result<()> {
        let head = self.text.fill_buf().unwrap_or_default();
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
    fn new(text: Box<dyn BufRead + Send>, said: Option<&'static Encoding>, survey: Survey) -> Self {
        let (mut text, shown) = without_utf16(text, said);
        let head = text.fill_buf().unwrap_or_default();
        let end = head.iter().position(|byte| *byte == b'\n').map_or(0, |end| end + 1);
        let kept = Kept::of(without_end(head[..end].strip_prefix(MARK).unwrap_or(&head[..end])));
        let is_certain = shown.is_some() || kept.is_some_and(|kept| !kept.is_as_is);
        let encoding = said.filter(|said| !is_certain && !is_utf16(said)).unwrap_or(UTF_8);
        let looks_like_utf8 = is_certain || survey.is_utf8.unwrap_or(encoding == UTF_8);
        let is_utf8 = encoding == UTF_8 && looks_like_utf8;
        let writing = if is_utf8 { Writing::Utf8 } else { Writing::Mapped { looks_like_utf8 } };
        text.consume(if kept.is_some() { end } else { 0 });
        let (was_utf16, has_others) = (shown.is_some_and(is_utf16), survey.has_others);
        let other = survey.other.filter(|_| encoding != UTF_8);
        let (is_settled, mut layout) = (survey.is_settled, survey.layout);
        match kept {
            None => {}
            Some(Kept { is_of_container: true, .. }) => layout.container = Share::All,
            Some(_) => layout.container = Share::None,
        }
        Self { was_utf16, has_others, other, is_settled, layout, text, encoding, writing, kept }
    }
}

/// Makes UTF-8 of UTF-16, whose lines end in another way than all others'. Answers, too, what the text shows that it was in.
fn without_utf16(
    mut text: Box<dyn BufRead + Send>,
    said: Option<&'static Encoding>,
) -> (Box<dyn BufRead + Send>, Option<&'static Encoding>) {
    // Damaged gzip data says so again when its rows are read.
    let head = text.fill_buf().unwrap_or_default();
    let marked = Encoding::for_bom(head).map(|(encoding, _)| encoding);
    let likely = || utf16(head).or_else(|| said.filter(|said| is_utf16(said) && head.contains(&0)));
    match marked.or_else(likely) {
        Some(utf16) if utf16 != UTF_8 => {
            let text = Aligned::new(text, utf16);
            let decoder = DecodeReaderBytesBuilder::new().encoding(Some(utf16)).strip_bom(true).build(text);
            (buffered(decoder), Some(utf16))
        }
        marked => (text, marked),
    }
}

fn buffered(text: impl Read + Send + 'static) -> Box<dyn BufRead + Send> {
    Box::new(BufReader::with_capacity(BUFFER_BYTES, text))
}

fn is_utf16(encoding: &Encoding) -> bool {
    encoding == UTF_16LE || encoding == UTF_16BE
}

/// Bytes of ASCII beside each other that no text in UTF-16 has: they would be as many rare signs as stand in no name.
const PLAIN_BYTES: usize = 16;

/// The UTF-16 in which a text without a mark is that begins so, if it is: every log has many signs of ASCII, and one byte of each
/// is zero there. Zeros beside each other are what a crash leaves in any log. A long stretch of ASCII is in no such text, but in logs that
/// were in ASCII before a program went on in UTF-16.
fn utf16(head: &[u8]) -> Option<&'static Encoding> {
    let is_plain = |byte: &u8| matches!(byte, b' '..=b'~');
    if head.split(|byte| !is_plain(byte)).any(|stretch| stretch.len() >= PLAIN_BYTES) {
        return None;
    }
    let pairs = head.as_chunks::<2>().0;
    let zeros = |at: usize| pairs.iter().filter(|pair| pair[at] == 0 && pair[1 - at] != 0).count();
    let (first, second) = (zeros(0), zeros(1));
    let is_most = |zeros: usize, others: usize| zeros > 2 * others && 4 * zeros > pairs.len();
    if is_most(first, second) { Some(UTF_16BE) } else { is_most(second, first).then_some(UTF_16LE) }
}
