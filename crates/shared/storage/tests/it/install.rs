//! A peer's evidence files are installed only if every byte is valid.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs;

use muniment_core::leaf::OpenLeaf;
use muniment_core::{BureauNumber, Hash, LeafIndex, Suite, TreeSize};
use muniment_storage::fsck::CheckLeaf;
use muniment_storage::install::install;
use muniment_storage::manifest::{DirectorySource, FileSource, Manifest};
use muniment_storage::{DataDir, FileDisk, Identity, StorageError};

use crate::support::{append, batch, check_leaves, node, open_ledger, recovery_point, signer, state_after};

const SUITE: Suite = Suite::Blake3;

/// Appends batches and writes a recovery point with a dump. Returns the size and root.
fn fill(data: &DataDir, batches: u64) -> (TreeSize, Hash) {
    let mut opened = open_ledger(data).unwrap();
    for number in 1..=batches {
        append(&mut opened.writer, &batch(SUITE, number, 3)).unwrap();
    }
    opened.checkpoints.append(TreeSize(batches), b"own note").unwrap();
    recovery_point(&opened.writer, batches, true).unwrap();
    opened.view.tree_head()
}

/// A source that damages one byte of one file, and records all requests.
struct Damaging<'a> {
    source: DirectorySource,
    name: &'a str,
    requests: RefCell<Vec<(String, u64)>>,
}

impl<'a> Damaging<'a> {
    fn new(node: &DataDir, name: &'a str) -> Self {
        let source = DirectorySource::new(node.disk(), &node.ledger_dir());
        Self { source, name, requests: RefCell::default() }
    }
}

impl FileSource for Damaging<'_> {
    fn read(&self, name: &str, offset: u64, length: u64) -> Result<Vec<u8>, StorageError> {
        self.requests.borrow_mut().push((name.to_owned(), offset));
        let mut bytes = self.source.read(name, offset, length)?;
        if name == self.name {
            bytes[7] ^= 1;
        }
        Ok(bytes)
    }
}

#[test]
fn only_a_peers_newer_bytes_are_installed_and_local_checkpoints_stay() {
    let (ours, theirs) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (our_node, their_node) = (node(ours.path(), 1), node(theirs.path(), 2));
    fill(&our_node, 2);
    let head = fill(&their_node, 9);
    let source = Damaging::new(&their_node, "none");
    let manifest = Manifest::describe(&FileDisk, &their_node.ledger_dir()).unwrap();
    let manifest = Manifest::decode(&manifest.encode()).unwrap();
    let local_length =
        |name: &str| fs::metadata(our_node.ledger_dir().join(name)).map_or(0, |metadata| metadata.len());
    let local_lengths: BTreeMap<String, u64> =
        manifest.files().into_iter().map(|file| (file.name.clone(), local_length(&file.name))).collect();
    install(&our_node, &manifest, head, &source, &check_leaves).unwrap();
    let requests = source.requests.into_inner();
    assert!(requests.iter().any(|(_, offset)| *offset > 0), "{requests:?}");
    assert!(
        requests.iter().all(|(name, offset)| *offset == local_lengths[name]),
        "only what lies beyond: {requests:?}, {local_lengths:?}"
    );
    let opened = open_ledger(&our_node).unwrap();
    assert_eq!(opened.view.tree_head(), head);
    assert_eq!(crate::support::content(&opened.state.unwrap()), state_after(9));
    assert_eq!(opened.checkpoints.latest().unwrap(), Some((TreeSize(2), b"own note".to_vec())));
}

#[test]
fn no_damaged_file_and_no_other_root_is_installed() {
    let (ours, theirs) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (our_node, their_node) = (node(ours.path(), 1), node(theirs.path(), 2));
    let before = fill(&our_node, 2);
    let head = fill(&their_node, 9);
    let manifest = Manifest::describe(&FileDisk, &their_node.ledger_dir()).unwrap();
    for file in manifest.files() {
        let damaging = Damaging::new(&their_node, &file.name);
        let error = install(&our_node, &manifest, head, &damaging, &check_leaves).unwrap_err();
        assert!(error.to_string().contains(&file.name), "{}: {error}", file.name);
    }
    let source = DirectorySource::new(their_node.disk(), &their_node.ledger_dir());
    let error = install(&our_node, &manifest, (head.0, Hash([0; 32])), &source, &check_leaves).unwrap_err();
    assert!(matches!(error, StorageError::Refused { .. }), "{error}");
    let opened = open_ledger(&our_node).unwrap();
    assert_eq!(opened.view.tree_head(), before, "the own files are untouched");
}

#[test]
fn peers_read_nothing_but_common_evidence() {
    let dir = tempfile::tempdir().unwrap();
    let data = node(dir.path(), 1);
    fill(&data, 2);
    let source = DirectorySource::new(data.disk(), &data.ledger_dir());
    source.read("stubs/0000", 0, 64).unwrap();
    for name in ["CURRENT", "../identity", "checkpoints/00000000", "world/../../identity", "/etc/passwd"] {
        let error = source.read(name, 0, 1).unwrap_err();
        assert!(matches!(error, StorageError::Refused { .. }), "{name}: {error}");
    }
}

#[test]
fn a_manifest_with_wrong_segment_ends_is_refused() {
    let (ours, theirs) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (our_node, their_node) = (node(ours.path(), 1), node(theirs.path(), 2));
    fill(&our_node, 2);
    let head = fill(&their_node, 9);
    let source = DirectorySource::new(their_node.disk(), &their_node.ledger_dir());
    let manifest = Manifest::describe(&FileDisk, &their_node.ledger_dir()).unwrap();
    let honest = manifest.encode();
    let membership = manifest.membership().len();
    // Six cursors of 20 bytes follow the magic, format, ledger ID, position, membership, size, root, dump and
    // leaf.
    let ends = 8 + 2 + 32 + 17 + 4 + membership + 8 + 32 + 1 + 64 + 9;
    let content = honest.len() - 32;
    for end in 0..6 {
        let mut lying = honest.clone();
        lying[ends + 20 * end + 7] ^= 1;
        let digest = blake3::hash(&lying[..content]);
        lying[content..].copy_from_slice(digest.as_bytes());
        let manifest = Manifest::decode(&lying).unwrap();
        let error = install(&our_node, &manifest, head, &source, &check_leaves).unwrap_err();
        assert!(error.to_string().contains(&format!("end of segment sequence {end}")), "{end}: {error}");
    }
    install(&our_node, &manifest, head, &source, &check_leaves).unwrap();
}

/// Accepts admissions from one key only.
struct SignedBy([u8; 32]);

impl CheckLeaf for SignedBy {
    fn records(&self, identity: &Identity, leaves: &[OpenLeaf<'_>]) -> Vec<Result<Hash, String>> {
        check_leaves(identity, leaves)
    }

    fn signer(&self, leaf: LeafIndex, _: BureauNumber, public_key: &[u8; 32]) -> Result<(), String> {
        if *public_key == self.0 { Ok(()) } else { Err(format!("a stranger signed for leaf {leaf}")) }
    }
}

#[test]
fn records_signed_by_someone_other_than_their_submitter_are_not_installed() {
    let (ours, theirs) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (our_node, their_node) = (node(ours.path(), 1), node(theirs.path(), 2));
    let before = fill(&our_node, 2);
    let head = fill(&their_node, 9);
    let manifest = Manifest::describe(&FileDisk, &their_node.ledger_dir()).unwrap();
    let source = DirectorySource::new(their_node.disk(), &their_node.ledger_dir());
    let error = install(&our_node, &manifest, head, &source, &SignedBy([0; 32])).unwrap_err().to_string();
    let first = before.0;
    assert!(
        error.contains("admissions/") && error.contains(&format!("stranger signed for leaf {first}")),
        "{error}"
    );
    let opened = open_ledger(&our_node).unwrap();
    assert_eq!(opened.view.tree_head(), before, "the own files are untouched");
    install(&our_node, &manifest, head, &source, &SignedBy(signer())).unwrap();
}
