//! A data directory with a state, and a ledger in memory for comparison. No evidence is written.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use muniment_core::batch::encode_batch;
use muniment_core::{Hash, LogIndex, RaftTerm, Suite, v1};
use muniment_object_store::{Resumed, StateDir, StateOptions, with_dump};
use muniment_state_machine::{EntryPosition, Ledger, verify_batch};
use muniment_storage::ledger::{self, OpenLedger, RecoveryPointMeta};
use muniment_storage::{FileDisk, Identity};

use crate::fixture::*;

pub(crate) struct Member {
    pub(crate) dir: tempfile::TempDir,
    pub(crate) scene: Scene,
    pub(crate) files: OpenLedger,
    pub(crate) ledger: Option<Ledger>,
    licences: u32,
}

pub(crate) fn state_dir(dir: &Path) -> StateDir {
    StateDir::new(Arc::new(FileDisk), dir, StateOptions::new(1 << 30))
}

/// The files below a directory, ascending.
pub(crate) fn files_below(dir: &Path) -> Vec<PathBuf> {
    let paths = std::fs::read_dir(dir).into_iter().flatten().map(|entry| entry.unwrap().path());
    let mut files: Vec<_> =
        paths.flat_map(|path| if path.is_dir() { files_below(&path) } else { vec![path] }).collect();
    files.sort();
    files
}

pub(crate) fn copy_dir(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap().map(Result::unwrap) {
        let target = to.join(entry.file_name());
        if entry.path().is_dir() {
            copy_dir(&entry.path(), &target)
        } else {
            _ = std::fs::copy(entry.path(), target).unwrap()
        }
    }
}

impl Member {
    pub(crate) fn new() -> Self {
        let (dir, scene) = (tempfile::tempdir().unwrap(), Scene::newest(Suite::Blake3));
        let identity = Identity::of_replica(&scene.founding);
        let files = ledger::open(Arc::new(FileDisk), &dir.path().join("ledger"), &identity).unwrap();
        let ledger = Ledger::found(&scene.founding).with_storage(state_dir(dir.path()).storage(), None);
        Self { dir, scene, files, ledger: Some(ledger), licences: 0 }
    }

    /// Applies an entry that issues 200 licences, and revokes some of the previous entry's.
    pub(crate) fn apply(&mut self) {
        let (issuer, number) = (PROVIDER.to_owned(), |licence: u32| format!("licence:food/{licence}"));
        let issued = |licence| v1::LicenceIssued {
            licence: number(licence),
            issuer: issuer.clone(),
            r#type: "food".to_owned(),
            holder_tag: vec![1; 32],
            digest: vec![2; 32],
            valid: Some(v1::Period { from_ms: START + u64::from(licence), to_ms: 0 }),
            consent_required: false,
        };
        let revoked = |licence| v1::LicenceRevoked {
            licence: number(licence),
            issuer: issuer.clone(),
            ..Default::default()
        };
        let issues = (self.licences..self.licences + 200).map(|it| self.scene.record(HEFEI, issued(it)));
        let ends =
            (self.licences.saturating_sub(50)..self.licences).map(|it| self.scene.record(HEFEI, revoked(it)));
        let (records, id) = (issues.chain(ends).collect::<Vec<_>>(), self.scene.id());
        self.licences += 200;
        let bytes =
            encode_batch(&self.scene.header(), &[self.scene.part(&admission_key(HEFEI), &[(id, &records)])]);
        let (expected, ledger) = (self.scene.apply_bytes(bytes.clone()), self.ledger.as_mut().unwrap());
        let at = EntryPosition { log_index: LogIndex(self.scene.log_index), raft_term: RaftTerm(1) };
        assert_eq!(expected.leaves.len(), records.len());
        assert_eq!(
            ledger.apply(at, &verify_batch(&ledger.context(), bytes.into()), no_original),
            Ok(expected)
        );
    }

    pub(crate) fn meta(&self) -> RecoveryPointMeta {
        let position =
            ledger::EntryPosition { log_index: LogIndex(self.scene.log_index), raft_term: RaftTerm(1) };
        RecoveryPointMeta { position, membership: Vec::new() }
    }

    pub(crate) fn dump(&self) {
        with_dump(&self.files.writer, self.meta(), self.ledger.as_ref().unwrap()).unwrap().run().unwrap();
    }

    /// Begins a spill, and does the steps that are asked for.
    pub(crate) fn spill(&mut self, dumps: bool, ingests: bool) {
        let spill =
            self.ledger.as_mut().unwrap().begin_spill(LogIndex(self.scene.log_index)).unwrap().unwrap();
        if dumps {
            self.dump();
        }
        if ingests {
            spill.run();
            assert_eq!(self.ledger.as_mut().unwrap().poll_store(), Ok(true));
        }
    }

    pub(crate) fn digest(&self) -> Hash {
        self.scene.ledger.view().digest().unwrap()
    }

    /// Drops the state, and starts from the `state/` below `dir`.
    pub(crate) fn resume_in(&mut self, dir: &Path) -> Result<Option<Resumed>, String> {
        self.ledger = None;
        state_dir(dir).resume(&self.scene.founding, &self.files.view.recovery_point())
    }

    pub(crate) fn resume(&mut self) -> Result<Option<Resumed>, String> {
        let dir = self.dir.path().to_owned();
        self.resume_in(&dir)
    }

    /// Restarts, and checks that the state is complete.
    pub(crate) fn restart(&mut self) {
        let ledger = self.resume().unwrap().unwrap().ledger;
        assert_eq!(ledger.view().digest(), Ok(self.digest()));
        self.ledger = Some(ledger);
    }
}
