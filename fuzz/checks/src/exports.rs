//! The manifests of a Parquet export, alone and within a stored export.
//!
//! This needs the feature `export`, so that the quick tests compile no Parquet. The tests of `muniment-export`
//! include this file, and check its seeds.

use std::fmt::Debug;
use std::fs;
use std::path::{Component, Path, PathBuf};
use std::process::Command;

use muniment_core::trust::TrustFile;
use muniment_core::{Suite, hex};
use muniment_export::{Derived, Manifest, Observer, Part, Verified, Verifier};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::fixtures::{self, choose, chosen, literals, read};
use super::target::Target;

const STORED: &str = "crates/muniment-export/tests/it/stored";
const MANIFESTS: [&str; 3] = ["000000000000.json", "000000004096.json", "derived.json"];
const LAST_PART: usize = 1;
const DERIVED: usize = 2;
/// The fields of a part that the ledger's signatures and the stubs prove.
const PROVEN_FIELDS: [&str; 5] = ["first_leaf", "tree_size", "accepted_day", "file", "frontier"];

/// From the fastest to the most thorough.
const DEPTHS: [Depth; 3] = [Depth::Decode, Depth::Open, Depth::Verify];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Depth {
    /// The input is a whole file.
    Decode,
    /// The input is a file's content, which gets a correct checksum. The export is then opened.
    Open,
    /// The same, and the export is verified.
    Verify,
}

/// The first byte chooses a [`Depth`], and the second the manifest that the rest replaces.
pub struct Exports {
    dir: TempDir,
    trust: TrustFile,
    /// The stored manifests.
    files: [Vec<u8>; 3],
    /// What they verify as.
    verified: Verified,
}

struct Silent;

impl Observer for Silent {
    fn progress(&self, _: &'static str, _: u64, _: u64) {}

    fn warning(&self, _: &str) {}
}

impl Target for Exports {
    fn new() -> Self {
        let stored = fixtures::path(STORED);
        let dir = fixtures::temporary_dir();
        let copied = Command::new("cp").arg("-R").arg(stored.join("export/.")).arg(dir.path()).status();
        assert!(copied.is_ok_and(|status| status.success()), "the export cannot be copied");

        let trust = TrustFile::from_json(&read(stored.join("trust.json"))).expect("the trust file is valid");
        let files = MANIFESTS.map(|name| read(dir.path().join("_manifest").join(name)));
        let verified = Verifier::open(dir.path(), &Silent).and_then(|export| export.offline(&trust));
        Self { dir, trust, files, verified: verified.expect("the export is valid") }
    }

    fn valid_seeds(&self) -> Vec<Vec<u8>> {
        let mut seeds = Vec::new();
        for (position, file) in self.files.iter().enumerate() {
            seeds.push(seed(Depth::Decode, position, file));
            seeds.push(self.changed(Depth::Open, position, json!({})));
        }

        let days = json!({"store_tree_size": 5_202, "store_days": {"20821": "00000000000000ff"}});
        seeds.push(self.changed(Depth::Open, DERIVED, days));
        seeds.push(self.changed(Depth::Verify, LAST_PART, json!({})));
        seeds
    }

    fn invalid_seeds(&self) -> Vec<Vec<u8>> {
        let replaced = |from, to| String::from_utf8_lossy(&self.files[0]).replace(from, to).into_bytes();
        let outside = json!({"files": {"bureaus/../../a": {"bytes": 0, "sha256": ""}}});

        vec![
            seed(Depth::Decode, 0, &replaced("20821", "20822")),
            seed(Depth::Decode, 0, &replaced("\"schema_version\": 1", "\"schema_version\": 2")),
            self.changed(Depth::Open, 0, json!({"consistency_proof": []})),
            self.changed(Depth::Open, LAST_PART, json!({"first_leaf": 4_095})),
            self.changed(Depth::Open, DERIVED, outside),
            self.changed(Depth::Verify, 0, json!({"reads_all": true})),
            self.changed(Depth::Verify, DERIVED, json!({"tree_size": 5_203})),
        ]
    }

    fn words(&self) -> Vec<String> {
        let words =
            ["null", "true", "..", "/", "\\u0000", "\u{feff}", "18446744073709551615"].map(str::to_owned);
        [literals(Path::new("crates/muniment-export/src")), words.into()].concat()
    }

    fn check(&self, input: &[u8]) -> bool {
        let (depth, input) = choose(&DEPTHS, input);
        let (position, input) = choose(&[0, LAST_PART, DERIVED], input);

        if *position == DERIVED {
            self.check_manifest::<Derived>(*depth, *position, input)
        } else {
            self.check_manifest::<Part>(*depth, *position, input)
        }
    }
}

impl Exports {
    fn check_manifest<M: Manifest + Debug + PartialEq>(
        &self,
        depth: Depth,
        position: usize,
        input: &[u8],
    ) -> bool {
        if depth == Depth::Decode {
            let Ok(manifest) = M::decode(input) else { return false };
            check_checksum(input, content_of(&encoded(&manifest)));
            return true;
        }

        let Ok(manifest) = serde_json::from_slice::<M>(input) else { return false };
        let file = encoded(&manifest);
        let expected = manifest.check().ok().map(|()| &manifest);
        assert_eq!(M::decode(&file).ok().as_ref(), expected);

        fs::write(self.path(position), &file).expect("the directory is writable");
        let is_accepted = self.check_export(depth, position, &content_of(&file));
        fs::write(self.path(position), &self.files[position]).expect("the directory is writable");
        is_accepted
    }

    /// `content` is that of the one manifest which was replaced.
    fn check_export(&self, depth: Depth, position: usize, content: &Value) -> bool {
        let Ok(export) = Verifier::open(self.dir.path(), &Silent) else { return false };

        // A later run renames files to these paths.
        for (path, _) in content["files"].as_object().into_iter().flatten() {
            let is_inside = Path::new(path).components().all(|part| matches!(part, Component::Normal(_)));
            assert!(is_inside && !path.starts_with("records"), "{path:?} is no derived file");
        }
        if depth == Depth::Open {
            return true;
        }

        let Ok(verified) = export.offline(&self.trust) else { return false };
        assert_eq!(json!(verified), json!(self.verified), "forged");

        if position != DERIVED {
            let stored = content_of(&self.files[position]);
            assert!(PROVEN_FIELDS.iter().all(|field| content[field] == stored[field]), "forged: {content}");
        }
        true
    }

    fn path(&self, position: usize) -> PathBuf {
        self.dir.path().join("_manifest").join(MANIFESTS[position])
    }

    /// The input for a stored manifest's content, with some other fields.
    fn changed(&self, depth: Depth, position: usize, fields: Value) -> Vec<u8> {
        let mut content = content_of(&self.files[position]);
        for (name, value) in fields.as_object().into_iter().flatten() {
            content[name] = value.clone();
        }
        seed(depth, position, content.to_string().as_bytes())
    }
}

/// Requires the checksum that `docs/analytics.md` defines. The fuzzer can learn it from a comparison, so an
/// accepted file need not be a stored one.
fn check_checksum(file: &[u8], mut content: Value) {
    let text = String::from_utf8_lossy(file);
    let file: Value = serde_json::from_str(text.trim_start_matches('\u{feff}')).expect("it was accepted");

    content.sort_all_objects();
    let checksum = hex(&Suite::Sha256.hash(&[content.to_string().as_bytes()]).0);
    assert_eq!(file["checksum"], checksum, "the damage went unnoticed: {content}");
}

fn seed(depth: Depth, position: usize, rest: &[u8]) -> Vec<u8> {
    chosen(depth as usize, &chosen(position, rest))
}

fn encoded(manifest: &impl Manifest) -> Vec<u8> {
    manifest.encode().expect("a manifest is JSON")
}

fn content_of(file: &[u8]) -> Value {
    serde_json::from_slice::<Value>(file).expect("a manifest is JSON")["content"].take()
}
