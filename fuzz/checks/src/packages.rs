//! Evidence packages, their reports, and time-stamp tokens.
//!
//! The tokens in `stamps/` are replies of `tests/support/evidence/authority.sh` for the note of
//! `sha256/open.txt`.

use std::collections::BTreeMap;
use std::fs;
use std::io::Write as _;
use std::path::Path;

use muniment_core::receipt::Receipt;
use muniment_core::roster::Roster;
use muniment_core::{LedgerId, Suite, UnixMillis, hex};
use muniment_evidence::report::{self, Verifier};
use muniment_evidence::{Authorities, Basis, Package, Stamp, Stamping, Token, printable};
use rawzip::{CompressionMethod, ZipArchiveWriter};
use tempfile::TempDir;

use crate::Target;
use crate::fixtures::{self, RELEASE, SUITES, choose, chosen, read};
use crate::frames::{NEXT_FILE, expand, first_file, unfold};

const TOKENS: [&str; 2] = ["fuzz/checks/stamps/p256.tsr", "fuzz/checks/stamps/rsa.tsr"];
/// The first byte of a token.
const SEQUENCE: u8 = 0x30;
const ZIP: &[u8] = b"PK";
pub(crate) const MANIFEST: &str = "MANIFEST";

pub(crate) type Files = Vec<(String, Vec<u8>)>;

/// An input is a token, a zip file, or a byte that chooses a ledger and then a package's files. The first
/// byte of each file chooses its name. A package without a manifest gets a correct one.
pub struct Packages {
    dir: TempDir,
    ledgers: Vec<Ledger>,
    /// The only names that are ever written.
    names: Vec<String>,
    authorities: Authorities,
    /// The note that the tokens are for.
    note: Vec<u8>,
    stamps: Vec<Stamp>,
}

pub(crate) struct Ledger {
    pub(crate) id: LedgerId,
    pub(crate) suite: Suite,
    /// Its smallest package.
    pub(crate) files: Files,
    pub(crate) receipt: Receipt,
}

impl Target for Packages {
    fn new() -> Self {
        let stored = fixtures::stored(&["roster", "last.receipt"]);
        let mut ledgers =
            Vec::from(SUITES.map(|it| Ledger::new(released(it, "founding"), released(it, "open.txt"))));
        ledgers
            .push(Ledger::new(read(stored.path().join("roster")), read(stored.path().join("last.receipt"))));
        let others = [MANIFEST, "MANIFEST.sig", "README.txt", "answer", "receipts/0.txt", ".hidden", "other"];
        let stamp_names = ["2.note", "2.tst", "2.opaque", "3.note", "3.tst"].map(|it| format!("stamps/{it}"));
        let names = ledgers.iter().flat_map(|ledger| &ledger.files).map(|(name, _)| name.clone());
        let names = names.chain(others.map(str::to_owned)).chain(stamp_names).collect();
        let authorities =
            Authorities::read(&fixtures::path("fuzz/checks/stamps/ca.pem")).expect("it has CAs");
        let note = ledgers[1].receipt.checkpoint.to_note().into_bytes();
        let stamp = |name| Token::parse(&read(name)).and_then(|token| token.verify(&note, &authorities));
        let stamps = TOKENS.map(|name| stamp(name).expect("the token is valid")).into();
        let dir = fixtures::temporary_dir();
        for folder in ["receipts", "stamps"] {
            fs::create_dir(dir.path().join(folder)).expect("the directory is writable");
        }
        Self { dir, ledgers, names, authorities, note, stamps }
    }

    fn valid_seeds(&self) -> Vec<Vec<u8>> {
        let mut seeds: Vec<Vec<u8>> = TOKENS.map(read).into();
        for (at, ledger) in self.ledgers.iter().enumerate() {
            seeds.push(self.seed(at, &[("README.txt", b"a"), ("MANIFEST.sig", b"b"), (".hidden", b"c")]));
            seeds.push(self.seed(at, &[(MANIFEST, &manifest(ledger.suite, &ledger.files))]));
        }
        seeds.push(self.seed(1, &[("stamps/2.note", &self.note), ("stamps/2.tst", &read(TOKENS[0]))]));
        seeds.push(self.seed(1, &[("stamps/2.note", &self.note), ("stamps/2.opaque", &read(TOKENS[1]))]));
        seeds.extend([false, true].map(|is_deflated| self.zip_seed("case\\", "cover", is_deflated)));
        seeds
    }

    fn invalid_seeds(&self) -> Vec<Vec<u8>> {
        // Each answer has a record whose receipt is missing.
        let answers =
            (0..).zip(SUITES).map(|(at, it)| self.seed(at, &[("answer", &released(it, "answer.txt"))]));
        let zips = ["roster", "../cover"].map(|name| self.zip_seed("", name, false));
        // These stamp another note.
        let tokens = ["sm2", "ber", "rsa-pss"]
            .map(|it| read(format!("tests/support/evidence/bouncy-castle/{it}.tsr")));
        answers.chain(zips).chain(tokens).collect()
    }

    fn words(&self) -> Vec<String> {
        [
            "<script>",
            "\u{1b}[2J",
            "\u{202e}",
            "../",
            "\r\n",
            "PK\x01\x02",
            "PK\x06\x06",
            "PK\x06\x07",
            MANIFEST,
        ]
        .map(str::to_owned)
        .into()
    }

    fn check(&self, input: &[u8]) -> bool {
        if input.first() == Some(&SEQUENCE) {
            let stamp = Token::parse(input).and_then(|token| token.verify(&self.note, &self.authorities));
            return stamp.map(|stamp| self.check_stamp(&stamp)).is_ok();
        }
        if input.starts_with(ZIP) {
            let file = self.dir.path().join(".zip");
            fs::write(&file, input).expect("it is writable");
            return self.check_package(&file, &self.ledgers[1]);
        }
        let (ledger, input) = choose(&self.ledgers, input);
        let (mut files, mut rest) = (BTreeMap::new(), Some(input));
        while let Some((file, others)) = rest.map(first_file) {
            let (name, content) = choose(&self.names, file);
            files.insert(name.clone(), expand(content));
            rest = others;
        }
        let mut files: Files = files.into_iter().collect();
        if files.iter().all(|(name, _)| name != MANIFEST) {
            files.push((MANIFEST.to_owned(), manifest(ledger.suite, &files)));
        }
        let path = |name: &str| self.dir.path().join(name);
        files.iter().for_each(|(name, bytes)| fs::write(path(name), bytes).expect("it is writable"));
        let is_verified = self.check_package(self.dir.path(), ledger);
        files.iter().for_each(|(name, _)| fs::remove_file(path(name)).expect("it was written"));
        is_verified
    }
}

impl Packages {
    fn seed(&self, ledger: usize, more: &[(&str, &[u8])]) -> Vec<u8> {
        let files = self.ledgers[ledger].files.iter().map(|(name, bytes)| (name.as_str(), &bytes[..]));
        let named = |(name, bytes): (&str, &[u8])| {
            chosen(self.names.iter().position(|it| it == name).expect("the name is listed"), &unfold(bytes))
        };
        chosen(ledger, &files.chain(more.iter().copied()).map(named).collect::<Vec<_>>().join(&NEXT_FILE[..]))
    }

    /// The second ledger's package with this prefix, and one more file.
    fn zip_seed(&self, prefix: &str, other: &str, is_deflated: bool) -> Vec<u8> {
        let Ledger { suite, files, .. } = &self.ledgers[1];
        let more = [(MANIFEST.to_owned(), manifest(*suite, files)), (other.to_owned(), b"a".to_vec())];
        let mut zip = ZipArchiveWriter::new(Vec::new());
        let mut add = |(name, bytes): &(String, Vec<u8>)| -> Result<_, Box<dyn std::error::Error>> {
            let name = rawzip::path::EntryPath::verbatim(format!("{prefix}{name}").into_bytes());
            let method = if is_deflated { CompressionMethod::DEFLATE } else { CompressionMethod::STORE };
            let (mut raw, counter) = zip.new_file(name).compression_method(method).start()?;
            let mut deflated = flate2::write::DeflateEncoder::new(Vec::new(), flate2::Compression::fast());
            let mut counted = counter.wrap(&mut deflated);
            counted.write_all(bytes)?;
            let (_, descriptor) = counted.finish()?;
            raw.write_all(&if is_deflated { deflated.finish()? } else { bytes.clone() })?;
            Ok(raw.finish(descriptor)?)
        };
        files.iter().chain(&more).try_for_each(|file| add(file).map(drop)).expect("memory is writable");
        zip.finish().expect("memory is writable")
    }

    fn check_package(&self, path: &Path, ledger: &Ledger) -> bool {
        let (mut page, by) = (Vec::new(), Verifier { program: "fuzz", time: UnixMillis(0) });
        let package = Package::verify(path, Basis::LedgerId(ledger.id), Some(&self.authorities), &drop);
        match &package {
            Ok(package) => {
                let Receipt { leaf, checkpoint, .. } = &ledger.receipt;
                let rows: Vec<_> =
                    package.records.iter().map(|(index, row)| (*index, row.checkpoint)).collect();
                assert_eq!(rows, [(leaf.index, checkpoint.body.size)], "forged");
                for stamping in package.stamps.values() {
                    if let Stamping::Verified(stamp) = stamping {
                        self.check_stamp(stamp);
                    }
                }
                report::write(&mut page, package, by, &drop).expect("a verified package has a report");
            }
            Err(fault) => {
                assert_eq!(printable(&fault.reason), fault.reason);
                report::write_failure(&mut page, fault, by).expect("memory is writable");
            }
        }
        assert!(!String::from_utf8_lossy(&page).contains("<script"), "the report must escape what it quotes");
        package.is_ok()
    }

    fn check_stamp(&self, stamp: &Stamp) {
        assert!(self.stamps.contains(stamp), "forged: {stamp:?}");
    }
}

impl Ledger {
    pub(crate) fn new(roster: Vec<u8>, text: Vec<u8>) -> Self {
        let id = Roster::decode(&roster).expect("the roster is valid").founding().ledger_id();
        let receipt = Receipt::decode(&text).expect("the receipt is valid");
        let files =
            vec![("roster".to_owned(), roster), (format!("receipts/{}.txt", receipt.leaf.index), text)];
        Self { id, suite: receipt.suite, files, receipt }
    }
}

pub(crate) fn released(suite: &str, name: &str) -> Vec<u8> {
    read(format!("{RELEASE}/receipts/{suite}/{name}"))
}

pub(crate) fn manifest(suite: Suite, files: &Files) -> Vec<u8> {
    let (tag, suite) = if suite == Suite::Sm3 { ("SM3", Suite::Sm3) } else { ("SHA256", Suite::Sha256) };
    let listed = files.iter().filter(|(name, _)| !name.starts_with(['.', 'M']));
    let line =
        |(name, bytes): &(String, Vec<u8>)| format!("{tag} ({name}) = {}\n", hex(&suite.hash(&[bytes]).0));
    listed.map(line).collect::<String>().into()
}
