//! The file of `audit run --state`: a title line, a line of JSON, a state dump, and the SHA-256 of all that.

use std::fs::{self, DirBuilder, File, TryLockError};
use std::io::{self, BufRead as _, BufReader, BufWriter, ErrorKind, Read as _, Seek as _, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail, ensure};
use muniment_core::members::MemberList;
use muniment_core::roster::Roster;
use muniment_core::tree::Frontier;
use muniment_core::{Hash, RulesVersion, Tree};
use muniment_io::UsageError;
use muniment_io::draft::{Draft, Readers};
use muniment_ledger::RestoreError;
use muniment_ledger::replay::{Replay, Upcoming};
use muniment_state::StateDir;
use ring::digest::{Context, SHA256, SHA256_OUTPUT_LEN};
use serde::{Deserialize, Serialize};

use super::progress::Progress;

const TITLE: &[u8] = b"muniment/v1/audit-state\n";
const STATE: &str = "audit.state";
const LOCK: &str = "audit.lock";
/// Has drafts and object stores. A killed run leaves them behind, and the next one removes them.
const WORK: &str = "audit.work";

/// A state's directory, which no other audit uses meanwhile.
pub(super) struct StateFile {
    dir: PathBuf,
    _lock: File,
}

pub(super) struct Saved {
    pub(super) tree: Frontier,
    pub(super) replay: Replay,
    pub(super) progress: Progress,
}

#[derive(Serialize, Deserialize)]
struct Header {
    peaks: Vec<[u8; 32]>,
    next_members: Option<Vec<u8>>,
    next_rules: Option<u8>,
    progress: Progress,
}

impl StateFile {
    pub(super) fn open(dir: &Path) -> anyhow::Result<Self> {
        let unusable = || format!("cannot keep the audit's state in {}", dir.display());
        DirBuilder::new().recursive(true).mode(0o700).create(dir).with_context(unusable)?;

        let is_export = dir.join("_manifest").exists();
        ensure!(
            !is_export,
            UsageError(format!(
                "{} is an export, which analysts read: name a private directory",
                dir.display()
            ))
        );

        let lock = muniment_io::state_dir::open_lock(&dir.join(LOCK)).with_context(unusable)?;
        match lock.try_lock() {
            Err(TryLockError::WouldBlock) => bail!("another audit is using {}: wait for it", dir.display()),
            locked => locked.with_context(unusable)?,
        }

        let state = Self { dir: dir.to_owned(), _lock: lock };
        if state.work_dir().exists() {
            fs::remove_dir_all(state.work_dir()).with_context(unusable)?;
        }
        fs::create_dir(state.work_dir()).with_context(unusable)?;
        Ok(state)
    }

    pub(super) fn work_dir(&self) -> PathBuf {
        self.dir.join(WORK)
    }

    /// `None` before the first save.
    pub(super) fn load(&self, roster: &Roster, objects: &StateDir) -> anyhow::Result<Option<Saved>> {
        let path = self.dir.join(STATE);
        let file = match File::open(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            opened => opened.with_context(|| format!("read {}", path.display()))?,
        };

        read(&file, roster, objects).map(Some).map_err(|error| {
            let remedy = match error.downcast_ref() {
                Some(RestoreError::Store(_)) => "check the free space, or name another --work-dir",
                Some(RestoreError::OtherLedger { .. }) => "give each ledger its own --state",
                _ => "restore it from a copy, or remove it to audit from leaf 0",
            };
            UsageError(format!("{}: {error}; {remedy}", path.display())).into()
        })
    }

    pub(super) fn save(
        &self,
        roster: &Roster,
        tree: &Frontier,
        replay: &Replay,
        progress: &Progress,
    ) -> anyhow::Result<()> {
        let upcoming = replay.upcoming();
        let header = Header {
            peaks: tree.peaks().iter().map(|peak| peak.0).collect(),
            next_members: upcoming.members.as_ref().map(MemberList::encode),
            next_rules: upcoming.rules.map(|rules| rules.0),
            progress: progress.clone(),
        };

        self.replace(&header, roster, replay).with_context(|| {
            let dir = self.dir.display();
            format!("cannot save the audit in {dir}, whose earlier state is unchanged; check the free space")
        })
    }

    fn replace(&self, header: &Header, roster: &Roster, replay: &Replay) -> anyhow::Result<()> {
        let staged = self.work_dir().join(STATE);
        let mut file = BufWriter::new(Draft::create(&staged, Readers::Owner)?);
        let mut checksum = Context::new(&SHA256);
        let mut write = |bytes: &[u8]| {
            checksum.update(bytes);
            anyhow::Ok(file.write_all(bytes)?)
        };

        write(TITLE)?;
        write(&serde_json::to_vec(header)?)?;
        write(b"\n")?;
        replay.view().dump(&roster.founding().ledger_id(), &mut write)?;

        file.write_all(checksum.finish().as_ref())?;
        file.into_inner().map_err(io::IntoInnerError::into_error)?.finish()?;

        // A crash leaves either state, and both are whole.
        fs::rename(staged, self.dir.join(STATE))?;
        Ok(muniment_io::draft::sync_directory(&self.dir)?)
    }
}

fn read(mut file: &File, roster: &Roster, objects: &StateDir) -> anyhow::Result<Saved> {
    let length = file.metadata()?.len().saturating_sub(SHA256_OUTPUT_LEN as u64);
    ensure!(has_checksum_after(file, length)?, "it is damaged");

    file.rewind()?;
    let mut content = BufReader::new(file.take(length));
    let mut next_line = || content.by_ref().split(b'\n').next().context("it is truncated");
    ensure!(next_line()?? == TITLE.trim_ascii_end(), "it needs a newer release");
    let header: Header = serde_json::from_slice(&next_line()??)?;

    let ledger = objects.restore(roster.founding(), Some(content))?;
    let peaks = header.peaks.into_iter().map(Hash).collect();
    let tree = Frontier::from_peaks(roster.founding().suite, Tree::Ledger, ledger.state().head().size, peaks);

    let upcoming = Upcoming {
        members: header.next_members.as_deref().map(MemberList::decode).transpose()?,
        rules: header.next_rules.map(RulesVersion),
    };
    Ok(Saved {
        tree: tree.context("its tree does not fit its size")?,
        replay: Replay::resume(roster, ledger, upcoming),
        progress: header.progress,
    })
}

fn has_checksum_after(mut file: &File, length: u64) -> io::Result<bool> {
    let mut computed = Context::new(&SHA256);
    let mut content = BufReader::new(file.take(length));
    while !content.fill_buf()?.is_empty() {
        computed.update(content.buffer());
        content.consume(content.buffer().len());
    }

    let mut stated = Vec::new();
    file.read_to_end(&mut stated)?;
    Ok(stated == computed.finish().as_ref())
}
