//! `PROMISES`, `VOTE` and `MEMBERS`: files that the Raft layer defines and keeps beside its log.

use std::path::Path;

use muniment_core::Hash;

use crate::disk::Disk;
use crate::duplicated::{remove_both, replace_both};
use crate::error::{At as _, StorageError};
use crate::replace::read_file;
use crate::segment::FORMAT_VERSION;

/// A file that Raft keeps beside its log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SideFile {
    /// The acknowledged entries, votes and signatures that this node has seen from its peers. They let a peer
    /// detect a rollback of its disk.
    DurableStates,
    /// Records that this node lost its log, and its newest vote since. Absent otherwise.
    Vote,
    /// The roster, which a node needs before applying its log. Absent while the founders are the members.
    Members,
}

impl SideFile {
    pub(crate) const ALL: [Self; 3] = [Self::DurableStates, Self::Vote, Self::Members];

    /// Its name below the data directory.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::DurableStates => "PROMISES",
            Self::Vote => "VOTE",
            Self::Members => "MEMBERS",
        }
    }

    /// The file's first bytes, which precede the format version.
    const fn magic(self) -> &'static [u8; 8] {
        match self {
            Self::DurableStates => b"MUNIPROM",
            Self::Vote => b"MUNIVOTE",
            Self::Members => b"MUNIMEMB",
        }
    }

    /// The file's content in a data directory; `None` if it is absent or damaged.
    ///
    /// # Errors
    /// If disk I/O fails.
    pub fn load(self, disk: &dyn Disk, data_dir: &Path) -> Result<Option<Vec<u8>>, StorageError> {
        match read_file(disk, &data_dir.join(self.name())) {
            Err(error) if error.is_damage() => Ok(None),
            bytes => Ok(self.unframe(&bytes?).map(<[u8]>::to_vec)),
        }
    }

    /// Replaces the file's content. Durable on return.
    pub(crate) fn store(self, disk: &dyn Disk, data_dir: &Path, content: &[u8]) -> Result<(), StorageError> {
        replace_both(disk, &data_dir.join(self.name()), &self.frame(content))
    }

    /// Removes the file. Durable on return.
    pub(crate) fn remove(self, disk: &dyn Disk, data_dir: &Path) -> Result<(), StorageError> {
        remove_both(disk, &data_dir.join(self.name()))?;
        disk.sync_dir(data_dir).at("flush directory", data_dir)
    }

    fn frame(self, content: &[u8]) -> Vec<u8> {
        let mut bytes = [self.magic().as_slice(), &FORMAT_VERSION.to_be_bytes(), content].concat();
        let digest = digest(&bytes);
        bytes.extend_from_slice(&digest.0);
        bytes
    }

    fn unframe(self, bytes: &[u8]) -> Option<&[u8]> {
        let (framed, found) = bytes.split_last_chunk::<32>()?;
        let content = framed.strip_prefix(self.magic())?.strip_prefix(&FORMAT_VERSION.to_be_bytes())?;
        (digest(framed).0 == *found).then_some(content)
    }
}

fn digest(bytes: &[u8]) -> Hash {
    muniment_core::Suite::Blake3.hash(&[bytes])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn truncated_damaged_and_other_files_are_rejected() {
        let framed = SideFile::DurableStates.frame(b"node 2: 40");
        assert_eq!(SideFile::DurableStates.unframe(&framed), Some(&b"node 2: 40"[..]));
        assert_eq!(SideFile::Vote.unframe(&framed), None);
        for at in 0..framed.len() {
            assert_eq!(SideFile::DurableStates.unframe(&framed[..at]), None, "cut at {at}");
            let mut flipped = framed.clone();
            flipped[at] ^= 1;
            assert_eq!(SideFile::DurableStates.unframe(&flipped), None, "bent at {at}");
        }
    }
}
