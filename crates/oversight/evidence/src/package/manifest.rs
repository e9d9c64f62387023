//! The digests of a package's files, in the tagged form of `cksum`.

use std::collections::BTreeMap;
use std::fmt;

use muniment_core::{Suite, hex};

use super::entry::Entry;
use crate::Fault;
use crate::digest::Algorithm;

/// The most receipts in a package: the selected records, and as many added ones.
pub(crate) const RECEIPTS_MAX: usize = 2 * RECORDS_MAX;
/// The most records that a question or a list of leaves may select.
pub(crate) const RECORDS_MAX: usize = 10_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Manifest {
    pub(crate) algorithm: Algorithm,
    /// In hexadecimal.
    digests: BTreeMap<Entry, String>,
}

impl Manifest {
    pub(crate) fn new(suite: Suite) -> Self {
        let algorithm = if suite == Suite::Sm3 { Algorithm::Sm3 } else { Algorithm::Sha256 };
        Self { algorithm, digests: BTreeMap::new() }
    }

    /// Reads the lines in any order.
    pub(crate) fn parse(bytes: &[u8]) -> Result<Self, Fault> {
        let mut manifest = Self::new(if bytes.starts_with(b"SM3 ") { Suite::Sm3 } else { Suite::Sha256 });
        let (text, tag) = (String::from_utf8_lossy(bytes), manifest.tag());
        let is_digest = |text: &str| text.len() == 64 && text.bytes().all(|byte| byte.is_ascii_hexdigit());

        for (number, line) in (1..).zip(text.lines()) {
            let refuse = |why: String| Fault::malformed(format_args!("line {number}: {why}"));
            let parts = line.strip_prefix(tag).and_then(|rest| rest.strip_prefix(" (")?.split_once(") = "));
            let (path, digest) = parts
                .filter(|(_, digest)| is_digest(digest))
                .ok_or_else(|| refuse(format!("expected `{tag} (FILE) = DIGEST`")))?;

            let entry = Entry::parse(path)
                .filter(|entry| entry.is_listed())
                .ok_or_else(|| refuse(format!("\"{path:.80}\" is not a file that a package lists")))?;
            if manifest.digests.insert(entry, digest.to_ascii_lowercase()).is_some() {
                return Err(refuse(format!("{entry} is listed twice")));
            }
        }

        if manifest.entries().filter(|entry| matches!(entry, Entry::Receipt(_))).count() > RECEIPTS_MAX {
            return Err(Fault::malformed(format_args!("it lists over {RECEIPTS_MAX} receipts")));
        }
        Ok(manifest)
    }

    /// The algorithm's name.
    pub(crate) fn tag(&self) -> &'static str {
        if self.algorithm == Algorithm::Sm3 { "SM3" } else { "SHA256" }
    }

    pub(crate) fn insert(&mut self, entry: Entry, digest: &[u8]) {
        self.digests.insert(entry, hex(digest));
    }

    pub(crate) fn has(&self, entry: Entry) -> bool {
        self.digests.contains_key(&entry)
    }

    pub(crate) fn entries(&self) -> impl Iterator<Item = Entry> {
        self.digests.keys().copied()
    }

    /// Whether a file has this digest in it.
    pub(crate) fn lists(&self, entry: Entry, digest: &[u8]) -> bool {
        self.digests.get(&entry) == Some(&hex(digest))
    }
}

impl fmt::Display for Manifest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.digests.iter().try_for_each(|(entry, digest)| writeln!(f, "{} ({entry}) = {digest}", self.tag()))
    }
}

#[cfg(test)]
mod tests {
    use muniment_core::{LeafIndex, TreeSize};
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    fn line(path: &str) -> String {
        format!("SHA256 ({path}) = {}\n", "0".repeat(64))
    }

    #[test]
    fn only_the_names_of_a_package_are_accepted_and_each_once() {
        let paths =
            ["../x", "/etc/hostname", "receipts/../roster", "./roster", "receipts/01.txt", "MANIFEST"];
        for path in
            paths.into_iter().chain(["receipts/+1.txt", "stamps/1.txt", "receipts/1.txt/", "", "roster-all"])
        {
            let fault = Manifest::parse((line("roster") + &line(path)).as_bytes()).unwrap_err();
            assert!(fault.reason.starts_with("line 2: ") && fault.reason.contains("not a file"), "{fault}");
        }
        assert!(Manifest::parse(line("roster").repeat(2).as_bytes()).unwrap_err().reason.contains("twice"));
        let many: String = (0..=RECEIPTS_MAX).map(|leaf| line(&format!("receipts/{leaf}.txt"))).collect();
        assert!(Manifest::parse(many.as_bytes()).unwrap_err().reason.contains("over 20000 receipts"));
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn a_manifest_round_trips(numbers: [u64; 4], digest: [u8; 32], is_sm3: bool) {
            let mut manifest = Manifest::new(if is_sm3 { Suite::Sm3 } else { Suite::Blake3 });
            let [note, token, opaque, _] = numbers.map(TreeSize);
            let receipt = Entry::Receipt(LeafIndex(numbers[3]));
            for entry in [Entry::Readme, receipt, Entry::Note(note), Entry::Token(token), Entry::Opaque(opaque)] {
                manifest.insert(entry, &digest);
            }
            prop_assert_eq!(Manifest::parse(manifest.to_string().as_bytes()), Ok(manifest));
        }

        #[test]
        fn any_name_is_refused_or_stays_below_the_directory(path in "(receipts|stamps|\\.\\.|/|\\.|[0-9]|txt|tst|\\PC){0,6}") {
            if let Ok(manifest) = Manifest::parse(line(&path).as_bytes()) {
                prop_assert_eq!(manifest.to_string(), line(&path));
                prop_assert!(!path.contains("..") && !path.starts_with('/'));
            }
        }
    }
}
