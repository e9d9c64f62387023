//! Reads each record once, and keeps the results of each day (`docs/internals/storage.md`).
//!
//! It has no rules of its own. It counts what is plain, keeps the rest, and lets an
//! [`Evaluator`](muniment_findings::Evaluator) judge the days whose results may have changed.
//!
//! | Question | Module |
//! |---|---|
//! | Is a record only counted, or kept? | `batch`, with `batch/pairs` |
//! | Which days can it change? | `batch/events`, `reach`, `schedule` |
//! | What does the evaluator see of the kept records? | `kept` |
//! | What are a day's results, and what do they depend on? | `judging`, `day_sink` |
//! | Has the right to read changed, or has a member ignored it? | `rights`, `revealed`, `withheld` |
//! | What is left of a report before the floor? | `expired` |

mod batch;
mod day_sink;
mod expired;
mod judging;
mod kept;
mod reach;
mod revealed;
mod rights;
mod rows;
mod schedule;
mod state;
mod withheld;

use std::fmt;
use std::fs::File;
use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use futures::TryStreamExt as _;
use muniment_client::LedgerRecord;
use muniment_core::leaf::Content;
use muniment_core::{BureauNumber, LeafIndex, UnixMillis};
use muniment_findings::context::Context;
use muniment_findings::follow_up::FollowUp;
use muniment_reader::{Corrections, Error, OnFile as _, Result};

use self::rows::Rows;
pub use self::schedule::Cause;
use self::state::Memory;
use crate::store::{Followed, Head, Present, StoreDir};
use crate::unanswered;

/// A batch is committed once it has so many records, or so many bytes of them.
const BATCH_RECORDS: usize = 32_000;
const BATCH_BYTES: usize = 32 << 20;
const WAKE_UP_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// What a follower is doing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Progress {
    /// It discards the store, for this reason.
    Rebuilding(String),
    /// It reads new records.
    Reading {
        /// How many leaves it has.
        done: u64,
        /// The ledger's tree size.
        total: u64,
    },
    /// It judges the days that may have changed.
    Judging {
        /// How many it has judged.
        done: u64,
        /// How many there are.
        total: u64,
    },
}

impl fmt::Display for Progress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Rebuilding(reason) => write!(f, "rebuilding the store: {reason}"),
            Self::Reading { done, total } => write!(f, "read {done} of {total} records"),
            Self::Judging { done, total } => write!(f, "judged {done} of {total} days"),
        }
    }
}

/// What one call of [`Follower::catch_up`] has done.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Round {
    /// The tree size that the store now covers.
    pub tree_size: u64,
    /// How many leaves were new.
    pub records_read: u64,
    /// How many days were judged.
    pub days_judged: u64,
    /// Whether a [recheck](Follower::recheck_a_day) gave other counts than the stored ones. That is a fault of the
    /// program, and all days have been judged again.
    pub found_difference: bool,
}

/// The only writer of a store. Its calls block while they use the disk, so give it a task of its own.
pub struct Follower {
    dir: StoreDir,
    /// `None` after a failure, since it may then differ from the disk.
    memory: Option<Memory>,
    is_in_memory: bool,
    ignored: Option<Cause>,
    wants_recheck: bool,
    /// Whether a recheck has found a difference that no round has reported yet.
    has_difference: bool,
    round_ms: u64,
    _lock: File,
}

/// What stays the same during one round.
struct Scene<'a> {
    ledger: &'a dyn Followed,
    bureau: BureauNumber,
    reads_all: bool,
    now: UnixMillis,
    floor: UnixMillis,
    /// Today's names, without any correction, reply or case. A plain record needs no more.
    plain: Context,
}

type Report<'a> = &'a mut (dyn FnMut(Progress) + Send);

impl Follower {
    /// Takes over the store in a directory, or creates one.
    ///
    /// # Errors
    /// If it has a follower, holds other files, or cannot be written.
    pub fn open(dir: &Path) -> Result<Self> {
        let dir = StoreDir::new(dir);
        let lock = dir.claim()?;
        Ok(Self {
            dir,
            memory: None,
            is_in_memory: false,
            ignored: None,
            wants_recheck: false,
            has_difference: false,
            round_ms: 0,
            _lock: lock,
        })
    }

    /// Whether a follower, in any process, has the store in a directory.
    #[must_use]
    pub fn is_running(dir: &Path) -> bool {
        StoreDir::new(dir).has_follower()
    }

    /// Whether such a follower has yet to publish its first results.
    #[must_use]
    pub fn is_filling(dir: &Path) -> bool {
        Self::is_running(dir) && !StoreDir::new(dir).head().exists()
    }

    /// For tests: keeps the records in memory, and overlooks one cause of change.
    #[doc(hidden)]
    #[must_use]
    pub fn in_memory(self, ignored: Option<Cause>) -> Self {
        Self { is_in_memory: true, ignored, ..self }
    }

    /// Makes the next round also judge the day that was judged longest ago.
    pub const fn recheck_a_day(&mut self) {
        self.wants_recheck = true;
    }

    /// Pauses until a reader wants newer results, or at most for `interval`.
    pub async fn pause(&self, interval: Duration) {
        let start = Instant::now();
        while start.elapsed() < interval && !self.dir.take_wake_up() {
            tokio::time::sleep(WAKE_UP_POLL_INTERVAL).await;
        }
    }

    /// Reads the new records and publishes the results. A damaged, foreign or outdated store is rebuilt. The call may
    /// be cancelled, and the process killed, at any time.
    ///
    /// # Errors
    /// If a call or the disk fails, or with [`Error::WronglyWithheld`]. The published
    /// results then stay as they were.
    pub async fn catch_up(&mut self, ledger: &dyn Followed, progress: Report<'_>) -> Result<Round> {
        let attempt = Box::pin(self.round(ledger, progress)).await;
        let Err(Error::Unusable(reason)) = attempt.as_ref().map_err(Error::cause) else {
            return attempt;
        };

        progress(Progress::Rebuilding(reason.clone()));
        self.dir.clear().on_file(format!("clear {}", self.dir))?;
        Box::pin(self.round(ledger, progress)).await
    }

    async fn round(&mut self, ledger: &dyn Followed, progress: Report<'_>) -> Result<Round> {
        let started = Instant::now();
        let Some(present) = Present::read(ledger).await? else { return Ok(Round::default()) };

        let mut memory = self.memory.take().map_or_else(|| self.load(&present), Ok)?;
        memory.state.check_identity(&present)?;
        memory
            .check_history(ledger, &present)
            .await
            .map_err(|error| error.during(format!("compare {} with the ledger", self.dir)))?;
        memory.apply_governance(&present)?;

        let Present { bureau, audience, now, end, governed, floor, .. } = present;
        let plain = Context::new(governed.owners, Corrections::default(), FollowUp::default());
        let scene = Scene { ledger, bureau, reads_all: audience.reads_all, now, floor, plain };

        let records_read = end.0 - memory.state.end.0;
        Box::pin(memory.read_until(&scene, end, progress)).await?;
        Box::pin(memory.read_gained(&scene)).await?;

        let mut days_judged = Box::pin(memory.judge(&scene, &self.dir, progress)).await?;
        while Box::pin(memory.follow_withheld_spans(&scene)).await? {
            days_judged += Box::pin(memory.judge(&scene, &self.dir, progress)).await?;
        }
        if std::mem::take(&mut self.wants_recheck) && Box::pin(memory.recheck(&scene, &self.dir)).await? {
            self.has_difference = true;
            days_judged += Box::pin(memory.judge(&scene, &self.dir, progress)).await?;
        }

        if records_read > 0 {
            self.round_ms = started.elapsed().as_millis().try_into().unwrap_or(u64::MAX);
        }
        self.publish(&memory, now).on_file(format!("write to {}", self.dir))?;
        self.memory = Some(memory);

        let found_difference = std::mem::take(&mut self.has_difference);
        Ok(Round { tree_size: end.0, records_read, days_judged, found_difference })
    }

    fn load(&self, present: &Present) -> Result<Memory> {
        self.dir.remove_discarded().on_file(format!("clear {}", self.dir))?;
        let rows = if self.is_in_memory { Rows::default() } else { Rows::open(&self.dir.table())? };

        let mut memory = Memory::load(rows, present)?;
        memory.state.schedule.ignored = self.ignored.map(|cause| cause as u8);
        Ok(memory)
    }

    fn publish(&self, memory: &Memory, now: UnixMillis) -> io::Result<()> {
        let state = &memory.state;
        let head = Head {
            identity: state.identity.clone(),
            checkpoint: state.checkpoint.clone(),
            end: state.end,
            now,
            valid_until: state.schedule.valid_until(),
            round_ms: self.round_ms,
            reads_all: state.rights.reads_all,
            relied_on: memory.names_relied_on(),
            cases: state.cases.clone(),
            all_cases: state.all_cases.ok_or_else(|| io::Error::other("the cases have not been judged"))?,
            days: state.schedule.files().collect(),
        };

        head.write(&self.dir)?;
        self.dir.keep_only(head.files())
    }
}

impl Memory {
    /// Makes sure that the new leaves continue those that the store has.
    async fn check_history(&mut self, ledger: &dyn Followed, present: &Present) -> Result<()> {
        let state = &mut self.state;
        if !state.checkpoint.is_empty() {
            ledger.confirm(&state.checkpoint).await?;
        }
        if state.end > present.end {
            return Err(unanswered(format!(
                "the store has {} leaves, and the ledger only {}",
                state.end, present.end
            )));
        }

        if state.end < present.end {
            state.checkpoint = ledger.checkpoint(present.end).await?;
        }
        Ok(())
    }

    async fn read_until(&mut self, scene: &Scene<'_>, end: LeafIndex, progress: Report<'_>) -> Result<()> {
        if self.state.end == end {
            return Ok(());
        }
        let mut pages = scene.ledger.leaves(self.state.end..end);

        while self.state.end < end {
            progress(Progress::Reading { done: self.state.end.0, total: end.0 });

            let mut records = Vec::new();
            let mut bytes = 0;
            self.state.end = loop {
                let Some(page) = pages.try_next().await? else { break end };
                let page = scene.without_expired(page)?;
                bytes += page.iter().map(length_of).sum::<usize>();
                records.extend(page);

                let is_full = records.len() >= BATCH_RECORDS || bytes >= BATCH_BYTES;
                if let Some(last) = records.last().filter(|_| is_full) {
                    break LeafIndex(last.leaf.0 + 1);
                }
            };

            Box::pin(self.add_new(scene, &records)).await?;
            self.check_withheld(scene, &records).await?;

            // Judging commits the last batch. Each commit costs the table a share of a compaction.
            self.state.put(&mut self.rows);
            if self.state.end < end || self.state.schedule.dirty.is_empty() {
                self.rows.commit()?;
            }
        }

        progress(Progress::Reading { done: end.0, total: end.0 });
        Ok(())
    }
}

const fn length_of(found: &LedgerRecord) -> usize {
    match &found.content {
        Content::Open { record, .. } => record.len(),
        Content::Withheld { .. } => 0,
    }
}
