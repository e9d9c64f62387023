//! A snapshot's manifest, which comes from a peer or from a backup, and the file `BACKUP` around it.

use std::fs;
use std::path::PathBuf;

use muniment_core::reader::Reader;
use muniment_replica::{Backup, Progress};
use muniment_storage::manifest::Manifest;
use tempfile::TempDir;

use crate::Target;
use crate::fixtures::{self, choose, chosen, read};
use crate::frames::{BLOCK, CHECKSUM, expand, frame, unfold};

/// The magic number and the time that start `BACKUP`.
const HEADER_BYTES: usize = 10 + 8;
const CHECKSUM_BYTES: usize = 32;
/// The offset in a manifest of the length of Raft's membership.
const MEMBERSHIP_AT: usize = 8 + 2 + 32 + 17;
/// From the fastest to the most thorough.
const CHECKS: [fn(&Backups, &[u8]) -> bool; 3] =
    [|_, bytes| decode(bytes).is_some(), Backups::check_file, Backups::check_with_files];

/// The first byte chooses a manifest alone, a whole `BACKUP`, or a manifest within a release's backup.
pub struct Backups {
    dir: TempDir,
    /// The valid backup, and the content of its file `BACKUP`.
    backup: Backup,
    file: Vec<u8>,
}

impl Target for Backups {
    fn new() -> Self {
        let dir = fixtures::stored(&["backup"]);
        let backup = Backup::open(&dir.path().join("backup")).expect("the backup is valid");
        Self { file: read(dir.path().join("backup/BACKUP")), dir, backup }
    }

    fn valid_seeds(&self) -> Vec<Vec<u8>> {
        let manifest = self.parts().2;
        let manifest = frame(CHECKSUM, &manifest[..manifest.len() - CHECKSUM_BYTES]);
        vec![chosen(0, &manifest), chosen(1, &self.input_with(&manifest, unfold)), chosen(2, &manifest)]
    }

    fn invalid_seeds(&self) -> Vec<Vec<u8>> {
        (0..CHECKS.len()).map(|at| chosen(at, &frame(CHECKSUM, &self.file[..HEADER_BYTES]))).collect()
    }

    fn words(&self) -> Vec<String> {
        let files = decode(self.parts().2).expect("the manifest is valid").files();
        files.into_iter().map(|file| file.name).collect()
    }

    fn check(&self, input: &[u8]) -> bool {
        let (check, input) = choose(&CHECKS, input);
        check(self, &expand(input))
    }
}

impl Backups {
    fn path(&self) -> PathBuf {
        self.dir.path().join("backup")
    }

    /// The roster, the checkpoint, the manifest, and the rest of the offer.
    fn parts(&self) -> (&[u8], &[u8], &[u8], &[u8]) {
        let mut reader = Reader::new(&self.file[HEADER_BYTES..]);
        let [roster, offer, checkpoint] = [(); 3].map(|()| reader.block().expect("the backup is valid"));
        let mut reader = Reader::new(offer);
        let manifest = reader.block().expect("the offer is valid");
        (roster, checkpoint, manifest, &offer[reader.at()..])
    }

    /// The input for a `BACKUP` with another manifest. `text` gives the input for each of its texts.
    fn input_with(&self, manifest: &[u8], text: fn(&[u8]) -> Vec<u8>) -> Vec<u8> {
        let (roster, checkpoint, _, rest) = self.parts();
        let offer = [&frame(BLOCK, manifest), rest].concat();
        let blocks = [text(roster), offer, text(checkpoint)].map(|block| frame(BLOCK, &block));
        frame(CHECKSUM, &[&self.file[..HEADER_BYTES], &blocks.concat()].concat())
    }

    fn check_file(&self, bytes: &[u8]) -> bool {
        fs::write(self.path().join("BACKUP"), bytes).expect("the directory is writable");
        let Ok(backup) = Backup::open(&self.path()) else { return false };
        assert_eq!(backup.checkpoint().body, self.backup.checkpoint().body, "forged");
        assert!(self.backup.roster().lists().starts_with(backup.roster().lists()), "forged");
        std::hint::black_box(backup.bytes());
        true
    }

    /// A backup that passes must be one that can be restored, so its manifest must describe the same files.
    fn check_with_files(&self, bytes: &[u8]) -> bool {
        let Some(manifest) = decode(bytes) else { return false };
        let file = expand(&self.input_with(bytes, <[u8]>::to_vec));
        fs::write(self.path().join("BACKUP"), file).expect("the directory is writable");
        let checked = Backup::verify(&self.path(), None, &Progress::default());
        if !checked.is_ok_and(|checked| checked.report.is_sound()) {
            return false;
        }
        assert_eq!(
            Some(without_membership(&manifest)),
            decode(self.parts().2).as_ref().map(without_membership)
        );
        true
    }
}

fn decode(bytes: &[u8]) -> Option<Manifest> {
    let manifest = Manifest::decode(bytes).ok()?;
    assert!(Manifest::decode(&manifest.encode()).is_ok_and(|again| again == manifest));
    Some(manifest)
}

/// Only the voters in Raft's membership are signed, so the rest of it may differ.
fn without_membership(manifest: &Manifest) -> Vec<u8> {
    let mut bytes = manifest.encode();
    bytes.truncate(bytes.len() - CHECKSUM_BYTES);
    bytes.drain(MEMBERSHIP_AT..MEMBERSHIP_AT + 4 + manifest.membership().len());
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backup_is_refused_if_its_manifest_lies_about_what_nobody_signs() {
        let target = Backups::new();
        let honest = target.parts().2;
        let size_at = MEMBERSHIP_AT + 4 + decode(honest).unwrap().membership().len();
        let (dump_at, leaf_at) = (size_at + 8 + 32 + 1, size_at + 8 + 32 + 1 + 64 + 1);
        let after = |name: &[u8]| honest.windows(name.len()).position(|it| it == name).unwrap() + name.len();
        let impossible = "impossible lengths";
        for (at, lie, expected) in [
            (10, &[0; 4][..], "its ledger ID"),
            (leaf_at, &[0xff; 8], "its leaf"),
            (dump_at, &[0; 8], "its list of files"),
            (after(b"tree/03/0000"), &[0; 8], "its list of files"),
            (after(b"tree/09/0000") - 1, b"7", "its list of files"),
            (after(b"records/3y/00000000"), &[0xff; 8], impossible),
            (dump_at + 24, &[0xff; 8], impossible),
            (size_at, &[0xff; 8], impossible),
        ] {
            let mut manifest = honest[..honest.len() - CHECKSUM_BYTES].to_vec();
            manifest[at..at + lie.len()].copy_from_slice(lie);
            assert!(
                !target.check_file(&expand(&target.input_with(&frame(CHECKSUM, &manifest), unfold))),
                "{at}"
            );
            let error = Backup::open(&target.path()).unwrap_err().to_string();
            assert!(error.contains(expected), "byte {at}: {error}");
        }
    }
}
