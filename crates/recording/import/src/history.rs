//! What the ledger had when a log's import began, as far as the import's rows need it.
//!
//! A few rows with IDs are looked up. Any other row needs the cache of all the bureau's records: the records
//! that show where its log continued, or that it was corrected, can have any ID and any time. An import can
//! change to the cache at any row. Both sources end at the same leaf, so they give the same answers.

use std::collections::HashSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use futures::TryStreamExt as _;
use muniment_client::{Class, Client};
use muniment_core::v1::Stream;
use muniment_core::{BureauNumber, TreeSize};
use muniment_io::state_dir;
use muniment_log_parser::Row;
use muniment_proto::bounds::{SMALL_IMPORT_ROWS_MAX, small_import_position};
use muniment_proto::v1::RecordFilter;

use crate::cache::{Cache, mark};
use crate::department::Department;
use crate::error::During as _;
use crate::events::{self, Events};
use crate::key::{ImportKey, Name};
use crate::key_check::{is_accepted, open_key};
use crate::lookup::{Exchange, find_reports};
use crate::streams::Streams;
use crate::tip::Tip;
use crate::wanted::Wanted;
use crate::{ImportError, Job, Observer, Progress};

pub(crate) const CACHE: &str = "import.cache";

/// The most rounds of queries. Each row that was not read ahead, as from a pipe, takes one.
const ROUNDS_MAX: u32 = 64;

const USING: &str = "use a temporary file in the context's state directory";

pub(crate) struct History {
    client: Client,
    observer: Arc<dyn Observer>,
    bureau: BureauNumber,
    key_file: PathBuf,
    /// Whether the key is known to be that of earlier imports, or the user declared it new.
    is_key_accepted: bool,
    cache: Cache,
    pub(crate) streams: Streams,
    tip: Option<Tip>,
    events: Events,
    /// `None` once `events` is the cache.
    lookups: Option<Lookups>,
}

#[derive(Default)]
struct Lookups {
    /// The exchanges whose records are all in `events`.
    covered: HashSet<Exchange>,
    rounds: u32,
    rows_read: u64,
    rows_written: u64,
    /// The number of the stream to write to. It is random, so that a retry avoids a stream whose positions
    /// another writer has taken.
    stream: u8,
}

impl History {
    /// Looks up `wanted`, or reads the cache if that is `None`. The caller holds the [`crate::ImportLock`].
    pub(crate) async fn open(
        client: &Client,
        job: &Job,
        (key, dir): (ImportKey, &Path),
        wanted: Option<Wanted>,
        observer: Arc<dyn Observer>,
    ) -> Result<Self, ImportError> {
        let bureau = job.import.submitter;
        let department = Department::read(client, bureau).await?;
        let key_mark = mark(client, bureau, &key);
        let streams = Streams { key: key.clone(), department: department.clone() };

        let cache = Cache {
            dir: dir.to_owned(),
            file_name: CACHE,
            mark: key_mark,
            department,
            key,
            filter: RecordFilter { submitter: Some(bureau.0), ..RecordFilter::default() },
            needed_kinds: vec![job.mapping.kind()],
            floor: job.import.floor,
        };
        // Even an empty file shows a later import that there was a key.
        state_dir::open_lock(&cache.path()).during(|| cache.using())?;
        cache.drop_expired().during(|| cache.using())?;

        let [stream] = crate::random()?;

        let mut history = Self {
            client: client.clone(),
            observer,
            bureau,
            key_file: job.key_file.clone(),
            is_key_accepted: is_accepted(dir, &cache.mark),
            cache,
            streams,
            tip: Tip::read(client).await?,
            events: Events::temporary(dir).during(|| USING)?,
            lookups: Some(Lookups { stream, ..Lookups::default() }),
        };
        history.cover(wanted).await?;

        Ok(history)
    }

    /// The count or marker with this name. The row that it belongs to must be covered.
    pub(crate) fn get(&self, name: &Name) -> io::Result<[u32; 1]> {
        self.events.get(name)
    }

    /// Reads what is needed to recognise a row.
    pub(crate) async fn cover_row(&mut self, row: &mut Row) -> Result<(), ImportError> {
        let Some(lookups) = &mut self.lookups else { return Ok(()) };
        lookups.rows_read += 1;

        let is_small = lookups.rows_read <= SMALL_IMPORT_ROWS_MAX && lookups.rounds < ROUNDS_MAX;
        let wanted = if is_small { Wanted::of_row(row) } else { None };
        Box::pin(self.cover(wanted)).await
    }

    /// Changes to the cache, which covers every row.
    pub(crate) async fn cover_all(&mut self) -> Result<(), ImportError> {
        if self.lookups.take().is_none() {
            return Ok(());
        }

        self.check_key().await?;
        Box::pin(self.read_cache(Progress::Reading)).await
    }

    /// Fails unless the key recognises the rows of earlier imports.
    pub(crate) async fn check_key(&mut self) -> Result<(), ImportError> {
        if self.is_key_accepted {
            return Ok(());
        }

        let checked =
            Box::pin(open_key(&self.client, self.bureau, &self.key_file, false, &*self.observer)).await?;
        if checked.0 != self.cache.key.0 {
            return Err(ImportError::Unusable(
                "the import key was replaced during the import: run it again".to_owned(),
            ));
        }

        self.is_key_accepted = true;
        Ok(())
    }

    /// The stream position for the next row that was looked up, or `None` if the cache is in use.
    ///
    /// Lookups do not show where a stream ends. So each tree size has its own range of positions: an earlier
    /// import that wrote anything began at a smaller size, and used lower ones.
    pub(crate) fn next_lookup_position(&mut self) -> Option<Stream> {
        let first = small_import_position(self.size().0);
        let lookups = self.lookups.as_mut()?;

        let id = self.streams.for_lookups(lookups.stream, self.is_key_accepted);
        let sequence = first + lookups.rows_written;
        lookups.rows_written += 1;

        Some(Stream { id, sequence })
    }

    /// Adds the records that the bureau has written since the import began. No row may follow.
    pub(crate) async fn read_back(&mut self) -> Result<(), ImportError> {
        if self.lookups.is_none() {
            self.tip = Tip::read(&self.client).await?;
            return self.read_cache(Progress::Verifying).await;
        }

        let options = self.cache.records_from(self.size().next_leaf());
        let mut records = Box::pin(self.client.list(options));
        while let Some(found) = records.try_next().await? {
            events::add(&self.cache.key, found, &mut self.events).during(|| USING)?;
        }

        Ok(())
    }

    async fn cover(&mut self, wanted: Option<Wanted>) -> Result<(), ImportError> {
        let Some(wanted) = wanted else { return self.cover_all().await };
        if wanted.needs_earlier_key() {
            self.check_key().await?;
        }

        let size = self.size();
        let Some(lookups) = &mut self.lookups else { return Ok(()) };
        let mut exchanges = wanted.into_exchanges(&self.cache.key);
        exchanges.retain(|exchange| lookups.covered.insert(exchange.clone()));
        if exchanges.is_empty() {
            return Ok(());
        }

        lookups.rounds += 1;
        // An empty ledger answers no query.
        if size.0 == 0 {
            return Ok(());
        }

        let reports = match find_reports(&self.client, exchanges, size, self.cache.floor).await {
            Ok(reports) => reports,
            Err(error) if error.class() == Class::Tampered => return Err(error.into()),
            // A query needs a cosigned checkpoint, but a list works while too few bureaus sign.
            Err(error) => {
                self.observer
                    .note(&format!("reading the bureau's records, because a lookup failed: {error}"))?;
                return self.cover_all().await;
            }
        };

        for found in reports.into_iter().filter(|found| found.leaf < size.next_leaf()) {
            events::add(&self.cache.key, found, &mut self.events).during(|| USING)?;
        }

        Ok(())
    }

    async fn read_cache(&mut self, phase: fn(u64) -> Progress) -> Result<(), ImportError> {
        let add = |found, table: &mut Events| events::add(&self.cache.key, found, table);
        let progress = |count| self.observer.progress(phase(count));
        self.events = self.cache.read(&self.client, self.tip, add, progress).await?;

        Ok(())
    }

    fn size(&self) -> TreeSize {
        self.tip.as_ref().map_or(TreeSize(0), Tip::size)
    }
}
