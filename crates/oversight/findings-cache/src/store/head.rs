//! The file `HEAD`, which names the results of one tree size and one time.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind, Write as _};

use muniment_core::{LeafIndex, UnixMillis};
use muniment_findings::packing::Packed as _;
use muniment_findings::{AwaitingCase, packed};
use muniment_reader::{OnFile as _, Result};
use xxhash_rust::xxh3::xxh3_64;

use super::cases::CASES_DAY;
use super::day_file::Blob;
use super::directory::StoreDir;
use crate::unanswered;

const BYTES_MAX: usize = 256 << 20;

pub(crate) struct Head {
    /// The release, the ledger, the bureau, and any scope and floor. It comes first in every format.
    pub(crate) identity: String,
    /// A checkpoint that covers all leaves before `end`.
    pub(crate) checkpoint: String,
    pub(crate) end: LeafIndex,
    pub(crate) now: UnixMillis,
    /// The last time at which these records give these results.
    pub(crate) valid_until: UnixMillis,
    /// How long the follower took for its last round with new records.
    pub(crate) round_ms: u64,
    /// Whether the bureau was an auditor or a supervisor.
    pub(crate) reads_all: bool,
    /// The names on which its right to read has rested, with their owners.
    pub(crate) relied_on: BTreeMap<String, Option<u32>>,
    pub(crate) cases: Vec<AwaitingCase>,
    pub(crate) all_cases: Blob,
    /// The index of each day's file.
    pub(crate) days: BTreeMap<u64, Blob>,
}

packed!(Head {
    identity,
    checkpoint,
    end,
    now,
    valid_until,
    round_ms,
    reads_all,
    relied_on,
    cases,
    all_cases,
    days
} if Self::has_possible_days);

impl Head {
    pub(super) fn read(dir: &StoreDir, identity: &str) -> Result<Self> {
        let path = dir.head();
        let bytes = match muniment_io::read_small(&path, BYTES_MAX) {
            Err(error) if error.kind() == ErrorKind::NotFound && dir.has_follower() => {
                return Err(unanswered(format!("the follower is still filling {dir}")));
            }
            Err(error) if error.kind() == ErrorKind::NotFound => {
                return Err(unanswered(format!(
                    "{dir} has no results: run `muniment finding watch` with this store"
                )));
            }
            read => read.on_file(format!("read {}", path.display()))?,
        };

        let damaged =
            || unanswered(format!("{} is damaged, and the follower will write it again", path.display()));
        let (content, checksum) = bytes.split_last_chunk().ok_or_else(damaged)?;
        if xxh3_64(content).to_be_bytes() != *checksum {
            return Err(damaged());
        }

        let stored = String::unpack(&mut &content[..]).ok_or_else(damaged)?;
        if stored != identity {
            return Err(unanswered(format!(
                "{dir} was made for {stored:?}, and this is {identity:?}: give each context its own store, and run its follower"
            )));
        }
        Self::from_packed(content).ok_or_else(damaged)
    }

    fn has_possible_days(&self) -> bool {
        self.all_cases.day == CASES_DAY && self.days.iter().all(|(day, index)| index.is_of_day(*day))
    }

    /// The index of each file that it names.
    pub(crate) fn files(&self) -> impl Iterator<Item = Blob> {
        self.days.values().copied().chain([self.all_cases])
    }

    pub(crate) fn write(&self, dir: &StoreDir) -> io::Result<()> {
        let mut bytes = self.to_packed();
        bytes.extend(xxh3_64(&bytes).to_be_bytes());

        let mut draft = dir.draft()?;
        draft.write_all(&bytes)?;
        draft.persist(dir.head())?;
        Ok(())
    }
}
