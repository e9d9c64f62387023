//! Output files at paths that the user gives. A command overwrites only a file of the kind that it writes, so
//! that a mistyped path cannot destroy a trust file or a key.

use std::fs::{self, File};
use std::io::{self, Read as _, Write as _};
use std::path::Path;

use anyhow::{Context as _, bail};
use muniment_core::answer::file::TITLE_START;
use muniment_core::checkpoint::Checkpoint;
use muniment_core::mailed::cleaned;
use muniment_core::note::NOTE_BYTES_MAX;
use muniment_core::receipt::TITLES;
use muniment_core::roster::{ROSTER_BYTES_MAX, Roster};
use muniment_core::trust::{TRUST_BYTES_MAX, TrustFile};
use muniment_io::draft::{Draft, Readers};
use muniment_io::{UsageError, read_small};

/// How many bytes are read to find a file's first line.
const START_BYTES: u64 = 4_096;

#[derive(Clone, Copy, Debug)]
pub(crate) enum OutputFile {
    Receipt,
    /// Only its owner may read it.
    ConfidentialReceipt,
    Answer,
    /// Also an invitation file or a founding file, which are rosters.
    Roster,
    Trust,
    Checkpoint,
    Report,
}

impl OutputFile {
    pub(crate) const fn receipt(is_confidential: bool) -> Self {
        if is_confidential { Self::ConfidentialReceipt } else { Self::Receipt }
    }

    /// Creates a draft, which is renamed to `path` when it is finished.
    pub(crate) fn create(self, path: &Path) -> anyhow::Result<Draft> {
        let (name, readers) = match self {
            Self::Receipt => ("a receipt", Readers::All),
            Self::ConfidentialReceipt => ("a receipt", Readers::Owner),
            Self::Answer => ("a saved answer", Readers::Owner),
            Self::Roster => ("a roster", Readers::All),
            Self::Trust => ("a trust file", Readers::All),
            Self::Checkpoint => ("a checkpoint", Readers::All),
            Self::Report => ("a report", Readers::Owner),
        };

        let has_content = fs::metadata(path).is_ok_and(|found| found.is_file() && found.len() > 0);
        if has_content && !self.matches_file(path).unwrap_or(false) {
            let path = path.display();
            bail!(UsageError(format!("{path} exists and is not {name}: choose another name, or remove it")));
        }
        Draft::create(path, readers).with_context(|| format!("write {}", path.display()))
    }

    /// Writes the file atomically.
    pub(crate) fn write(self, path: &Path, bytes: &[u8]) -> anyhow::Result<()> {
        let mut draft = self.create(path)?;
        draft
            .write_all(bytes)
            .and_then(|()| draft.finish())
            .with_context(|| format!("write {}", path.display()))
    }

    fn matches_file(self, path: &Path) -> io::Result<bool> {
        let starts_with = |titles: &[&str]| {
            let mut start = Vec::new();
            File::open(path)?.take(START_BYTES).read_to_end(&mut start)?;
            Ok(titles.iter().any(|title| cleaned(&start).starts_with(title.as_bytes())))
        };
        match self {
            Self::Receipt | Self::ConfidentialReceipt => starts_with(&TITLES),
            Self::Answer => starts_with(&[TITLE_START]),
            Self::Report => starts_with(&[muniment_evidence::report::START]),
            Self::Checkpoint => Ok(Checkpoint::parse(&read_small(path, NOTE_BYTES_MAX)?).is_ok()),
            Self::Roster => Ok(Roster::decode(&read_small(path, ROSTER_BYTES_MAX)?).is_ok()),
            Self::Trust => Ok(TrustFile::from_json(&cleaned(&read_small(path, TRUST_BYTES_MAX)?)).is_ok()),
        }
    }
}
