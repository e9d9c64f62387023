//! The writes that need a second person, as one file each.
//!
//! A file has its write's whole [`State`], and is never deleted. A browser may repeat a confirmation at any later
//! time, and without the file that would start the write anew.
//!
//! The file moves through three folders, so that a page's list does not grow with the years:
//!
//! | Folder | Has the writes that |
//! |---|---|
//! | the directory itself | have not ended |
//! | `unread` | ended without a record, until their preparers have seen that |
//! | `ended` | need nobody's attention |

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};

use muniment_core::ActsFor;
use muniment_io::draft::{self, Draft, Readers};
use muniment_io::state_dir;
use serde::{Deserialize, Serialize};

use super::settings::Settings;
use super::write::Write;

const EXTENSION: &str = "json";
const OPEN: &str = "";
const UNREAD: &str = "unread";
const ENDED: &str = "ended";
/// A file moves only forwards. A reader that looks in this order therefore cannot miss it.
const FOLDERS: [&str; 3] = [OPEN, UNREAD, ENDED];
const ID_DIGITS: usize = 64;

/// A write that its first person has confirmed.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Pending {
    /// The digest of its record, in hexadecimal.
    pub(super) id: String,
    /// The first person's subject.
    pub(super) preparer: String,
    /// The scope in which that person acted.
    #[serde(with = "scope")]
    pub(super) acts_for: Option<ActsFor>,
    pub(super) write: Write,
    /// The files of release 0.6.0 have none, and wait.
    #[serde(default)]
    pub(super) state: State,
}

/// How far a pending write has come. Only `Submitted` can return to `Waiting`, and an ending is final.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum State {
    #[default]
    Waiting,
    /// A second person has confirmed it, and the ledger's response is not known yet. No page sees this state.
    Submitted { by: String, write: Box<Write> },
    Ended {
        ending: WriteEnding,
        /// Whether the preparer has yet to learn of it.
        is_unread: bool,
    },
}

/// What has become of a write that waited for a second person. `by` is a person's subject.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "state", rename_all = "snake_case")]
pub(crate) enum WriteEnding {
    Recorded { by: String, leaf: u64, digest: String },
    Discarded { by: String, at_ms: u64, reason: String },
    // Without a record that changed it, its period has ended.
    Outdated { changed_by: Option<u64> },
}

impl Pending {
    pub(super) const fn ending(&self) -> Option<&WriteEnding> {
        match &self.state {
            State::Ended { ending, .. } => Some(ending),
            State::Waiting | State::Submitted { .. } => None,
        }
    }

    /// The preparer is told of each ending that is neither a record nor their own doing.
    pub(super) fn end(&mut self, ending: WriteEnding) {
        let is_unread = match &ending {
            WriteEnding::Recorded { .. } => false,
            WriteEnding::Discarded { by, .. } => *by != self.preparer,
            WriteEnding::Outdated { .. } => true,
        };
        self.state = State::Ended { ending, is_unread };
    }

    /// Whether the list of a person who may see it has it.
    pub(super) fn is_listed_for(&self, subject: &str) -> bool {
        match self.state {
            State::Waiting | State::Submitted { .. } => true,
            State::Ended { is_unread, .. } => is_unread && self.preparer == subject,
        }
    }

    const fn folder(&self) -> &'static str {
        match self.state {
            State::Waiting | State::Submitted { .. } => OPEN,
            State::Ended { is_unread: true, .. } => UNREAD,
            State::Ended { is_unread: false, .. } => ENDED,
        }
    }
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

    /// The writes that have not ended or are unread, the oldest first.
    pub(super) fn current(&self) -> io::Result<Vec<Pending>> {
        let mut by_id = BTreeMap::new();

        for folder in [OPEN, UNREAD] {
            let entries = match fs::read_dir(self.0.join(folder)) {
                Err(error) if error.kind() == ErrorKind::NotFound => continue,
                entries => entries.map_err(|error| self.unusable(&error))?,
            };

            for entry in entries {
                let file = entry?.path();
                if file.extension().is_some_and(|extension| extension == EXTENSION) {
                    by_id.extend(read(&file)?.map(|pending| (pending.id.clone(), pending)));
                }
            }
        }

        let mut current = Vec::from_iter(by_id.into_values().filter(|pending| pending.folder() != ENDED));
        current.sort_by_key(|pending| pending.write.drafted_ms);
        Ok(current)
    }

    pub(super) fn find(&self, id: &str) -> io::Result<Option<Pending>> {
        // A caller chooses the ID, and it becomes a path.
        if id.len() != ID_DIGITS || !id.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return Ok(None);
        }
        FOLDERS.into_iter().find_map(|folder| read(&self.file(folder, id)).transpose()).transpose()
    }

    /// Stores a new write, or a new state. The caller holds the console's `pending_turn`.
    pub(super) fn save(&self, pending: &Pending) -> io::Result<()> {
        self.replace_and_move(pending).map_err(|error| self.unusable(&error))
    }

    fn replace_and_move(&self, pending: &Pending) -> io::Result<()> {
        let target = self.file(pending.folder(), &pending.id);
        let mut places = FOLDERS.into_iter().map(|folder| self.file(folder, &pending.id));
        let file = places.find(|file| file.exists()).unwrap_or_else(|| target.clone());
        state_dir::create_all(&self.0.join(pending.folder()))?;

        // A crash leaves the earlier state or the new one. A person is told of the new one only after this flush.
        let mut draft = Draft::create(&file, Readers::Owner)?;
        draft.write_all(&serde_json::to_vec(pending)?)?;
        draft.finish()?;

        // A crash before these flushes may leave the file in its earlier folder, where it has the same state.
        if file != target {
            fs::rename(&file, &target)?;
            draft::sync_directory(&self.0.join(pending.folder()))?;
            draft::sync_directory(self.0)?;
        }
        Ok(())
    }

    fn file(&self, folder: &str, id: &str) -> PathBuf {
        self.0.join(folder).join(id).with_extension(EXTENSION)
    }

    fn unusable(&self, error: &io::Error) -> io::Error {
        let dir = self.0.display();
        io::Error::other(format!(
            "cannot keep pending writes in {dir}: {error}; set `pending` in the console's settings to a writable directory"
        ))
    }
}

/// `None` if there is no such file. The error does not quote the file, which has a subject.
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

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// A file as release 0.6.0 wrote it.
    fn released_file(id: &str) -> String {
        let write = json!({
            "role": "approver",
            "route": "grant",
            "read_point": {"size": 7, "has_conditions": true},
            "drafted_ms": 1_000,
            "releases": null,
            "request_id": vec![1; 16],
            "records": [[vec![2; 16], [8, 1]]],
        });
        json!({"id": id, "preparer": "Li", "acts_for": ["org:health"], "write": write}).to_string()
    }

    /// Puts a write of Li's into the directory.
    fn waiting(stored: &PendingWrites<'_>) -> Pending {
        let id = "a".repeat(ID_DIGITS);
        fs::write(stored.file(OPEN, &id), released_file(&id)).unwrap();
        stored.find(&id).unwrap().unwrap()
    }

    fn discarded_by(subject: &str) -> WriteEnding {
        WriteEnding::Discarded { by: subject.to_owned(), at_ms: 2_000, reason: "Too wide".to_owned() }
    }

    #[test]
    fn a_released_file_waits() {
        let dir = tempfile::tempdir().unwrap();
        let stored = PendingWrites(dir.path());
        let pending = waiting(&stored);

        assert_eq!(pending.state, State::Waiting);
        assert_eq!(stored.current().unwrap(), [pending]);
    }

    #[test]
    fn each_ending_is_found_again_and_is_listed_only_while_it_is_news_to_the_preparer() {
        for (ending, is_news) in [
            (WriteEnding::Recorded { by: "Wang".to_owned(), leaf: 9, digest: "b".repeat(ID_DIGITS) }, false),
            (discarded_by("Li"), false),
            (discarded_by("Wang"), true),
            (WriteEnding::Outdated { changed_by: Some(8) }, true),
        ] {
            let dir = tempfile::tempdir().unwrap();
            let stored = PendingWrites(dir.path());
            let mut pending = waiting(&stored);

            pending.end(ending.clone());
            stored.save(&pending).unwrap();
            assert_eq!(stored.find(&pending.id).unwrap().unwrap(), pending);
            assert_eq!(stored.current().unwrap().len(), usize::from(is_news));
            assert_eq!([pending.is_listed_for("Li"), pending.is_listed_for("Wang")], [is_news, false]);
            assert!(!stored.file(OPEN, &pending.id).exists());

            pending.state = State::Ended { ending, is_unread: false };
            stored.save(&pending).unwrap();
            assert_eq!(stored.find(&pending.id).unwrap().unwrap(), pending);
            assert!(stored.current().unwrap().is_empty());
        }
    }

    #[test]
    fn an_ending_holds_if_a_crash_left_its_file_in_the_earlier_folder() {
        let dir = tempfile::tempdir().unwrap();
        let stored = PendingWrites(dir.path());
        let mut pending = waiting(&stored);

        pending.end(discarded_by("Li"));
        stored.save(&pending).unwrap();
        fs::rename(stored.file(ENDED, &pending.id), stored.file(OPEN, &pending.id)).unwrap();

        assert_eq!(stored.find(&pending.id).unwrap().unwrap(), pending);
        assert!(stored.current().unwrap().is_empty());
    }

    #[test]
    fn an_id_is_no_path() {
        let dir = tempfile::tempdir().unwrap();
        let stored = PendingWrites(dir.path());
        let id = waiting(&stored).id;

        for path in [format!("./{id}"), format!("{id}.json"), String::new()] {
            assert_eq!(stored.find(&path).unwrap(), None, "{path}");
        }
    }
}
