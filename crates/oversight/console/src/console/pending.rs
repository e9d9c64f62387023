//! The writes that wait for a second person, as one file each.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use muniment_core::ActsFor;
use muniment_io::{draft, state_dir};
use serde::{Deserialize, Serialize};

use super::settings::Settings;
use super::write::Write;

const EXTENSION: &str = "json";

/// A write that its first person has confirmed.
#[derive(Serialize, Deserialize)]
pub(super) struct Pending {
    /// The digest of its record, in hexadecimal.
    pub(super) id: String,
    /// The first person's subject.
    pub(super) preparer: String,
    /// The scope in which that person acted.
    #[serde(with = "scope")]
    pub(super) acts_for: Option<ActsFor>,
    pub(super) write: Write,
}

/// The directory of the pending writes. It exists only once a second person is required.
pub(super) struct PendingWrites<'a>(&'a Path);

impl<'a> PendingWrites<'a> {
    pub(super) fn of(settings: &'a Settings) -> Self {
        Self(&settings.pending)
    }

    pub(super) fn check_writable(&self) -> io::Result<()> {
        let probe = state_dir::create_all(self.0).and_then(|()| state_dir::draft(self.0));
        probe.map(drop).map_err(|error| self.unusable(&error))
    }

    /// The oldest first.
    pub(super) fn all(&self) -> io::Result<Vec<Pending>> {
        let entries = match fs::read_dir(self.0) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
            entries => entries.map_err(|error| self.unusable(&error))?,
        };

        let mut all = Vec::new();
        for entry in entries {
            let file = entry?.path();
            if file.extension().is_some_and(|extension| extension == EXTENSION) {
                all.extend(read(&file)?);
            }
        }
        all.sort_by_key(|pending| pending.write.drafted_ms);
        Ok(all)
    }

    /// A caller chooses `id`, so it never becomes a path.
    pub(super) fn find(&self, id: &str) -> io::Result<Option<Pending>> {
        Ok(self.all()?.into_iter().find(|pending| pending.id == id))
    }

    /// A crash leaves the whole file or none. The person is told that it waits only afterwards.
    pub(super) fn add(&self, pending: &Pending) -> io::Result<()> {
        let content = serde_json::to_vec(pending)?;
        let written =
            state_dir::create_all(self.0).and_then(|()| draft::write_new(&self.file(pending), &content));
        written.map(drop).map_err(|error| self.unusable(&error))
    }

    /// It flushes the directory, so that a crash does not bring a discarded write back.
    pub(super) fn remove(&self, pending: &Pending) -> io::Result<()> {
        let removed = fs::remove_file(self.file(pending)).and_then(|()| draft::sync_directory(self.0));
        removed.map_err(|error| self.unusable(&error))
    }

    fn file(&self, pending: &Pending) -> PathBuf {
        self.0.join(&pending.id).with_extension(EXTENSION)
    }

    fn unusable(&self, error: &io::Error) -> io::Error {
        let dir = self.0.display();
        io::Error::other(format!(
            "cannot keep pending writes in {dir}: {error}; set `pending` in the console's settings to a writable directory"
        ))
    }
}

/// `None` if it has just been removed. The error does not quote the file, which has a subject.
fn read(file: &Path) -> io::Result<Option<Pending>> {
    let name = file.display();
    let content = match fs::read(file) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        content => content.map_err(|error| io::Error::other(format!("cannot read {name}: {error}")))?,
    };

    let damaged = |_| io::Error::other(format!("{name} is damaged: delete it, and prepare the write again"));
    serde_json::from_slice(&content).map(Some).map_err(damaged)
}

/// A scope as the list of its entries.
mod scope {
    use muniment_core::ActsFor;
    use serde::de::Error as _;
    use serde::{Deserialize as _, Deserializer, Serialize as _, Serializer};

    #[expect(clippy::ref_option, reason = "serde passes a reference to the field")]
    pub(super) fn serialize<S: Serializer>(scope: &Option<ActsFor>, to: S) -> Result<S::Ok, S::Error> {
        scope.as_ref().map(ActsFor::entries).serialize(to)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Option<ActsFor>, D::Error> {
        Option::<Vec<String>>::deserialize(from)?.map(ActsFor::new).transpose().map_err(D::Error::custom)
    }
}
