//! An on-disk cache of the bureau's events, read from the ledger once and rebuilt if the file is deleted.

use std::io;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use futures::TryStreamExt as _;
use muniment_client::{Client, ListOptions};
use muniment_core::leaf::Content;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Record, Stream};
use muniment_core::{BureauNumber, LeafIndex, Stub};
use muniment_intake::event;
use muniment_proto::v1::RecordFilter;

use crate::Observer;
use crate::key::{ImportKey, Name};
use crate::lock::ImportLock;
use crate::origin::{Origin, written};
use crate::tally::Tally;

pub(crate) const CACHE: &str = "import.cache";
/// The page size for listing records: the largest allowed.
pub(crate) const PAGE_SIZE: u32 = 1_000;

/// The cached data: how often each event is in the ledger, the file positions of rows without IDs, and each
/// stream's next sequence number.
pub(crate) type Events = Tally<1>;

/// Access to the cache. Only one import at a time has it.
pub(crate) struct Cache {
    dir: PathBuf,
    mark: Name,
    bureau: BureauNumber,
    key: ImportKey,
    _lock: ImportLock,
}

/// Identifies a combination of import key, bureau and ledger. State files store it, so that a file written
/// for another combination is not used.
pub(crate) fn mark(client: &Client, bureau: BureauNumber, key: &ImportKey) -> Name {
    key.name(b"known", &[&client.trust().ledger_id.0[..], &bureau.0.to_be_bytes()].concat())
}

impl Cache {
    /// Opens the cache, waiting for any other import to release its lock.
    pub(crate) async fn open(
        dir: &Path,
        client: &Client,
        bureau: BureauNumber,
        key: ImportKey,
        observer: &dyn Observer,
    ) -> anyhow::Result<Self> {
        let lock = ImportLock::for_import(dir, observer).await?;
        let mark = mark(client, bureau, &key);
        Ok(Self { dir: dir.to_owned(), mark, bureau, key, _lock: lock })
    }

    /// Reads the records that are not cached yet, and reports their running count to `progress`.
    pub(crate) async fn read(&self, client: &Client, progress: impl Fn(u64)) -> anyhow::Result<Events> {
        let path = self.dir.join(CACHE);
        let using = || format!("use {}", path.display());
        let mut cached = Events::open(&path, &self.dir, &self.mark).with_context(using)?;
        if let Some((events, next)) = &mut cached {
            match self.is_still_valid(client, events, *next).await {
                Ok(true) => {}
                Ok(false) => cached = None,
                Err(error) => {
                    // A failed request does not invalidate the cache.
                    events.finish(&self.mark, *next).with_context(using)?;
                    return Err(error);
                }
            }
        }
        let (mut events, mut next) = match cached {
            Some(cached) => cached,
            None => (Events::create(&path, &self.dir).with_context(using)?, 0),
        };
        let filter = RecordFilter { submitter: Some(self.bureau.0), ..RecordFilter::default() };
        let options = ListOptions {
            from: LeafIndex(next),
            filter: Some(filter),
            page_size: Some(PAGE_SIZE),
            ..ListOptions::default()
        };
        let mut records = std::pin::pin!(client.list(options));
        // Consecutive records are mostly in the same stream, so its position is stored only when the stream
        // changes.
        let mut last: Option<Stream> = None;
        let (mut newest, mut count) = (None, 0);
        let ended = loop {
            let found = match records.try_next().await {
                Ok(Some(found)) => found,
                Ok(None) => break Ok(()),
                Err(error) => break Err(error),
            };
            next = found.leaf.0 + 1;
            newest = Some((found.leaf, found.stub));
            // A pruned record cannot be recognised.
            if let Some(mut record) = found.record {
                if let Some(stream) = record.stream.take() {
                    match &mut last {
                        Some(last) if last.id == stream.id => {
                            last.sequence = last.sequence.max(stream.sequence)
                        }
                        _ => self.record_stream_end(last.replace(stream), &mut events).with_context(using)?,
                    }
                }
                self.record_event(record, &found.content, &mut events).with_context(using)?;
            }
            count += 1;
            progress(count);
        };
        self.record_stream_end(last, &mut events).with_context(using)?;
        if let Some((leaf, stub)) = newest {
            events.set(&self.read_up_to(leaf, &stub), [1]).with_context(using)?;
        }
        // Keep what was read, even if the listing failed part of the way.
        events.finish(&self.mark, next).with_context(using)?;
        ended?;
        Ok(events)
    }

    /// Counts a record's event, and adds markers for its row's position and for each person that it tags.
    fn record_event(&self, mut record: Record, content: &Content, events: &mut Events) -> io::Result<()> {
        // Licences are recognised without the cache, and a registry would add gigabytes to it.
        if matches!(record.body, Some(Body::LicenceIssued(_))) {
            return Ok(());
        }
        let has_id = event::has_id(&mut record);
        let (event, cited) = self.key.event(&mut record);
        if let Content::Open { blind, .. } = content {
            let origin = Origin::read(blind, &self.key, &cited);
            if !has_id || origin.was_corrected() || origin == Origin::with_id(origin.row) {
                origin.record_in(events)?;
                events.set(&written(origin.row, &event), [1])?;
            }
        }
        if has_id {
            self.key.persons(&event, &record).iter().try_for_each(|person| events.set(person, [1]))?;
        }
        let [count] = events.get(&event)?;
        events.set(&event, [count.saturating_add(1)])
    }

    /// Whether the ledger still has the last leaf in `events`, the one before `next`. A ledger that was
    /// restored from a backup does not, and lacks rows that `events` has.
    async fn is_still_valid(&self, client: &Client, events: &Events, next: u64) -> anyhow::Result<bool> {
        let Some(last) = next.checked_sub(1) else { return Ok(true) };
        let options =
            ListOptions { from: LeafIndex(last), until: Some(LeafIndex(next)), ..ListOptions::default() };
        let Some(found) = std::pin::pin!(client.list(options)).try_next().await? else { return Ok(false) };
        Ok(events.get(&self.read_up_to(found.leaf, &found.stub)).context("read the import's cache")? != [0])
    }

    /// The name that marks a leaf as the last one read.
    fn read_up_to(&self, leaf: LeafIndex, stub: &Stub) -> Name {
        self.key.name(b"read", &[&leaf.0.to_be_bytes()[..], &stub.encode()].concat())
    }

    /// Raises a stream's next sequence number to beyond this position.
    fn record_stream_end(&self, position: Option<Stream>, events: &mut Events) -> io::Result<()> {
        let Some(Stream { id, sequence }) = position else { return Ok(()) };
        let name = self.key.name(b"next", id.as_bytes());
        let [before] = events.get(&name)?;
        events.set(&name, [before.max(u32::try_from(sequence.saturating_add(1)).unwrap_or(u32::MAX))])
    }
}
