//! The entries of a package's zip file, compared with what other programs would unpack.
//!
//! The target `packages` changes a zip file's bytes, which nearly always breaks an offset or a checksum. This
//! one computes those, so that the fuzzer can change names and attributes.

use std::fs;
use std::io::Read as _;

use bytes::BufMut as _;
use flate2::read::DeflateEncoder;
use flate2::{Compression, Crc};
use muniment_evidence::{Basis, Package, printable};
use tempfile::TempDir;

use crate::Target;
use crate::fixtures;
use crate::frames::{NEXT_FILE, files};
use crate::packages::{Files, Ledger, MANIFEST, manifest, released};

/// The bits of an entry's style.
const DEFLATED: u8 = 1;
const CRLF: u8 = 2;
/// Its sizes follow its data.
const STREAMED: u8 = 4;
/// Its local header says that it is empty.
const SEEMS_EMPTY: u8 = 8;
/// The content that is no file of the package.
const OTHER: u8 = 3;

/// Each file of an input is an entry. It has a byte each for its content, its style, its Unix file type and
/// its DOS attributes. Its name follows, and optionally `|` and a Unicode path, and `|` and a local name.
pub struct Zips {
    dir: TempDir,
    ledger: Ledger,
    files: Files,
    /// For each file and then [`OTHER`], by the bits [`DEFLATED`] and [`CRLF`].
    contents: Vec<[Content; 4]>,
}

struct Content {
    data: Vec<u8>,
    /// The CRC and both sizes.
    descriptor: Vec<u8>,
}

struct Entry<'a> {
    content: usize,
    style: u8,
    attributes: [u8; 4],
    /// In the directory, in the Unicode path field, and in the local header.
    names: [&'a [u8]; 3],
}

impl Target for Zips {
    fn new() -> Self {
        let ledger = Ledger::new(released("sha256", "founding"), released("sha256", "open.txt"));
        let mut files = ledger.files.clone();
        files.push((MANIFEST.to_owned(), manifest(ledger.suite, &files)));
        let texts = files.iter().map(|(_, it)| String::from_utf8_lossy(it)).chain(["other".into()]);
        let contents = texts.map(|text| [0, 1, 2, 3].map(|style| Content::new(&text, style))).collect();
        Self { dir: fixtures::temporary_dir(), ledger, files, contents }
    }

    fn valid_seeds(&self) -> Vec<Vec<u8>> {
        vec![
            self.seed("*", 0, "cover"),
            self.seed("./case\\*", DEFLATED | STREAMED, "__MACOSX/case/MANIFEST"),
            self.seed("案/*", CRLF, "_/roster|件/roster"),
            self.seed("_/*|案/*", DEFLATED, "_/MANIFEST.sig|案/MANIFEST.sig|_\\MANIFEST.sig"),
            self.seed("*", 0, "__|封面"),
        ]
    }

    fn invalid_seeds(&self) -> Vec<Vec<u8>> {
        let others = ["ROSTER", "a\\..\\..\\b", "/a", "C:a", "a|roster", "a|a|roster", "receipts/9.txt"];
        let disguised = [
            self.seed("*", 0, "a|C:案"),
            self.seed("案/*", 0, "_/roster|案/roster"),
            self.seed("_/*|案/*", 0, "案/roster"),
            self.seed("*", SEEMS_EMPTY, "cover"),
        ];
        others.into_iter().map(|other| self.seed("*", 0, other)).chain(disguised).collect()
    }

    fn words(&self) -> Vec<String> {
        let words = ["../", "./", "C:", "|", "案", "Icon\r", "Thumbs.db", "stamps/2.tst", "\u{202e}"];
        self.files.iter().map(|(name, _)| name.clone()).chain(words.map(str::to_owned)).collect()
    }

    fn check(&self, input: &[u8]) -> bool {
        let entries: Vec<Entry<'_>> = files(input).filter_map(Entry::parse).collect();
        let (Some(zip), path) = (self.zipped(&entries), self.dir.path().join("zip")) else { return false };
        fs::write(&path, zip).expect("the directory is writable");
        let package = Package::verify(&path, Basis::LedgerId(self.ledger.id), None, &drop);
        fs::remove_file(&path).expect("it was written");
        let shown = match &package {
            Ok(package) => {
                assert!(package.records.keys().eq([&self.ledger.receipt.leaf.index]), "forged");
                entries.iter().for_each(Entry::check_harmless);
                (0..3).for_each(|name| self.check_unpacked(&entries, name));
                [package.unlisted().others.concat(), package.unlisted().signatures.concat()].concat()
            }
            Err(fault) => fault.reason.clone(),
        };
        assert!(!shown.contains(char::is_control), "{}", printable(&shown));
        package.is_ok()
    }
}

impl Zips {
    /// The package, with each file's name in place of `*`, and one more entry.
    fn seed(&self, pattern: &str, style: u8, other: &str) -> Vec<u8> {
        let names = self.files.iter().map(|(name, _)| pattern.replace('*', name)).chain([other.to_owned()]);
        let entry = |(content, name): (u8, String)| [&[content, style, 0x81, 0], name.as_bytes()].concat();
        Vec::from_iter((0..).zip(names).map(entry)).join(&NEXT_FILE[..])
    }

    /// A program that goes by one of the names must put only verified content under the package's names.
    fn check_unpacked(&self, entries: &[Entry<'_>], name: usize) {
        let is_system = |part: &str| {
            let known = ["__MACOSX", "@eaDir", "Thumbs.db", "desktop.ini"];
            known.iter().any(|it| part.eq_ignore_ascii_case(it))
                || part.starts_with('.')
                || part.starts_with("Icon")
                || part.ends_with("Zone.Identifier")
        };
        let paths = Vec::from_iter(entries.iter().map(|it| unpacked(it.names[name])));
        let roots = paths.iter().filter_map(|it| it.strip_suffix(MANIFEST));
        for root in roots.filter(|it| (it.is_empty() || it.ends_with('/')) && !it.split('/').any(is_system)) {
            for (entry, path) in entries.iter().zip(&paths) {
                let own = path.strip_prefix(root).unwrap_or_default();
                let content = self.files.iter().position(|(name, _)| name.eq_ignore_ascii_case(own));
                assert!(content.is_none_or(|it| it == entry.content), "{path:?} is not what was verified");
            }
        }
    }

    fn zipped(&self, entries: &[Entry<'_>]) -> Option<Vec<u8>> {
        let (mut zip, mut directory) = (Vec::new(), Vec::new());
        for entry @ Entry { content, style, attributes, names: [name, _, local] } in entries {
            let Content { data, descriptor } =
                &self.contents[*content][usize::from(style & (DEFLATED | CRLF))];
            let extra = entry.extra()?;
            let header = |descriptor: &[u8], name: &[u8]| {
                let [flags, method] = [STREAMED, DEFLATED].map(|bit| if style & bit == 0 { 0 } else { 8 });
                let mut header = [&[20, 0, flags, 0, method, 0, 0, 0, 0x21, 0], descriptor].concat();
                header.put_u16_le(name.len().try_into().ok()?);
                header.put_u16_le(extra.len().try_into().ok()?);
                Some(header)
            };
            directory.extend(
                [&b"PK\x01\x02\x14\x03"[..], &header(descriptor, name)?, &[0; 6], attributes].concat(),
            );
            directory.put_u32_le(zip.len().try_into().ok()?);
            directory.extend([*name, &extra].concat());
            let stated = if style & (STREAMED | SEEMS_EMPTY) == 0 { &descriptor[..] } else { &[0; 12] };
            zip.extend([&b"PK\x03\x04"[..], &header(stated, local)?, local, &extra, data].concat());
            if style & STREAMED != 0 {
                zip.extend([&b"PK\x07\x08"[..], descriptor].concat());
            }
        }
        let (mut end, count) = (b"PK\x05\x06\0\0\0\0".to_vec(), entries.len().try_into().ok()?);
        end.put_u16_le(count);
        end.put_u16_le(count);
        end.put_u32_le(directory.len().try_into().ok()?);
        end.put_u32_le(zip.len().try_into().ok()?);
        Some([zip, directory, end, vec![0; 2]].concat())
    }
}

impl Content {
    fn new(text: &str, style: u8) -> Self {
        let plain = text.replace('\n', if style & CRLF == 0 { "\n" } else { "\r\n" }).into_bytes();
        let (mut deflated, mut descriptor) = (Vec::new(), Vec::new());
        DeflateEncoder::new(&plain[..], Compression::fast())
            .read_to_end(&mut deflated)
            .expect("it is in memory");
        let data = if style & DEFLATED == 0 { plain.clone() } else { deflated };
        descriptor.put_u32_le(crc(&plain));
        for bytes in [&data, &plain] {
            descriptor.put_u32_le(bytes.len().try_into().expect("the files are small"));
        }
        Self { data, descriptor }
    }
}

impl<'a> Entry<'a> {
    fn parse(file: &'a [u8]) -> Option<Self> {
        let (&[content, style, unix, dos], names) = file.split_first_chunk()?;
        let mut names = names.splitn(3, |byte| *byte == b'|');
        let name = names.next()?;
        let [unicode, local] = [(); 2].map(|()| names.next().filter(|it| !it.is_empty()).unwrap_or(name));
        let content = content.min(OTHER).into();
        Some(Self { content, style, attributes: [dos, 0, 0xa4, unix], names: [name, unicode, local] })
    }

    fn extra(&self) -> Option<Vec<u8>> {
        let ([name, unicode, _], mut extra) = (self.names, Vec::new());
        if unicode != name {
            extra.put_u16_le(0x7075);
            extra.put_u16_le((5 + unicode.len()).try_into().ok()?);
            extra.put_u8(1);
            extra.put_u32_le(crc(name));
            extra.extend(unicode);
        }
        Some(extra)
    }

    fn check_harmless(&self) {
        for path in self.names.map(unpacked) {
            let is_absolute = matches!(path.as_bytes(), [b'/', ..] | [_, b':', ..]);
            assert!(!is_absolute && path.split('/').all(|it| it != ".."), "{path:?} leaves the folder");
        }
        assert!(!matches!(self.attributes[3] >> 4, 1 | 2 | 6 | 10 | 12), "it is a link or a device");
        assert_ne!(self.style & (STREAMED | SEEMS_EMPTY), SEEMS_EMPTY, "its data would be read as entries");
    }
}

/// The path that a name has on Windows in China.
fn unpacked(name: &[u8]) -> String {
    let encoding = if str::from_utf8(name).is_ok() { encoding_rs::UTF_8 } else { encoding_rs::GB18030 };
    let path = encoding.decode_without_bom_handling(name).0.replace('\\', "/");
    Vec::from_iter(path.split('/').filter(|it| *it != ".")).join("/")
}

fn crc(bytes: &[u8]) -> u32 {
    let mut crc = Crc::new();
    crc.update(bytes);
    crc.sum()
}
