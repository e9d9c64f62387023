//! Where revocation lists are, and which bureau each file is for.

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};

use muniment_core::BureauNumber;

use super::revocation::RevocationError;

/// Revocation list files: PEM (several lists each) or DER (one). A bureau without a file needs no list.
#[derive(Clone, Debug, Default)]
pub struct ListFiles {
    /// Files by the number of their bureau.
    pub by_bureau: BTreeMap<BureauNumber, Vec<PathBuf>>,
    /// Directories in which `CODE.crl` is the file of the bureau with that code.
    pub directories: Vec<PathBuf>,
    /// The configuration file that sets the two fields above, if they can change while the process runs.
    pub setting: Option<ListSetting>,
}

/// A configuration file that names the files of revocation lists.
#[derive(Clone, Debug)]
pub struct ListSetting {
    /// The configuration file.
    pub file: PathBuf,
    /// Returns the files that it currently names, or why it is invalid.
    pub read: fn(&Path) -> Result<ListFiles, String>,
}

/// The bureau that a file is for. The roster may not have it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Owner {
    Number(BureauNumber),
    Code(String),
}

/// The files that a [`ListFiles`] currently resolves to.
#[derive(Default)]
pub(super) struct Listed {
    pub(super) files: Vec<(Owner, PathBuf)>,
    /// Entries of the directories that are not named `CODE.crl`.
    pub(super) misnamed: Vec<PathBuf>,
    /// Directories that cannot be read.
    pub(super) faults: Vec<RevocationError>,
}

impl ListFiles {
    /// The configured files and directories.
    pub fn paths(&self) -> impl Iterator<Item = &PathBuf> {
        self.by_bureau.values().flatten().chain(&self.directories)
    }

    /// Lists the files, including those in the directories.
    pub(super) fn list(&self) -> Listed {
        let mut listed = Listed::default();
        for (number, files) in &self.by_bureau {
            listed.files.extend(files.iter().map(|file| (Owner::Number(*number), file.clone())));
        }

        for directory in &self.directories {
            match entries(directory) {
                Ok(files) => files.into_iter().for_each(|file| match code_of(&file) {
                    Some(code) => listed.files.push((Owner::Code(code), file)),
                    None => listed.misnamed.push(file),
                }),
                Err(error) => listed.faults.push(RevocationError {
                    file: directory.clone(),
                    reason: format!(
                        "cannot read the directory: {error}; `crls` takes a directory of CODE.crl files, or \
                         files by bureau number"
                    ),
                }),
            }
        }

        listed
    }
}

/// Lists a directory without hidden entries, such as an editor's temporary files and Kubernetes' `..data`.
fn entries(directory: &Path) -> std::io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in std::fs::read_dir(directory)? {
        let entry = entry?;
        if !entry.file_name().as_encoded_bytes().starts_with(b".") {
            files.push(entry.path());
        }
    }
    files.sort();
    Ok(files)
}

fn code_of(file: &Path) -> Option<String> {
    Some(file.file_name()?.to_str()?.strip_suffix(".crl")?.to_owned())
}

impl fmt::Display for Owner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(number) => write!(f, "bureau {number}"),
            Self::Code(code) => write!(f, "bureau {code}"),
        }
    }
}
