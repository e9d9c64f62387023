//! The one task that writes. It looks up the waiting rows, and submits those that the ledger lacks.
//!
//! Only one submission is in flight, and it is never abandoned. Every lookup therefore sees all rows that
//! this bridge has written, and the bridge needs no memory of them.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use muniment_client::{Batch, Client, Error, Prepared, Submitted};
use muniment_core::{Reason, TreeSize, record};
use muniment_import::{Identity, ImportKey, ImportLock, Quotas, Reading, is_out_of_scope};
use muniment_log_parser::event::may_be_expired;
use muniment_log_parser::{Allowance, RowFault};
use muniment_proto::header::Freshness;
use muniment_proto::submission::Level;
use tokio::sync::{mpsc, oneshot};
use tokio::task::block_in_place;

use crate::context::Log;
use crate::lookup::lookup;
use crate::pending::Pending;
use crate::refusal::Refusal;

/// The most records of one `SubmitBatch`.
pub(crate) const BATCH_RECORDS_MAX: usize = 2_048;
/// The most record bytes of one `SubmitBatch`, which leaves room for its framing.
pub(crate) const BATCH_BYTES_MAX: usize = 900 * 1024;
pub(crate) const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// A row's record.
pub(crate) struct Entry {
    pub(crate) prepared: Prepared,
    pub(crate) identity: Identity,
    /// The identities that earlier mappings or releases gave the row: [`muniment_import::Event::formers`].
    pub(crate) earlier_identities: Vec<(Identity, bool)>,
    pub(crate) reading: Reading,
    /// The authorisations that cover the row. It cites the first that has quota left.
    pub(crate) allowances: Vec<Allowance>,
}

impl Entry {
    /// All identities under which the ledger may have the row.
    fn identities(&self) -> impl Iterator<Item = &Identity> {
        self.earlier_identities.iter().map(|(earlier, _)| earlier).chain([&self.identity])
    }
}

/// What became of an entry.
#[derive(Clone, Debug)]
pub(crate) enum Outcome {
    Written,
    Present,
    /// The ledger refuses this record, with that error.
    Rejected(Arc<str>),
}

/// Entries of one request, which fit in a batch.
pub(crate) struct Work {
    pub(crate) entries: Vec<Entry>,
    pub(crate) reply: oneshot::Sender<Result<Vec<Outcome>, Refusal>>,
}

pub(crate) struct Writer {
    client: Client,
    key: ImportKey,
    pending: Pending,
    /// A tree size that includes all that this bridge has written. `None` after a start, an error or an
    /// import.
    size: Option<TreeSize>,
    last_import: Option<SystemTime>,
}

fn bytes(entries: &[Entry]) -> usize {
    entries.iter().map(|entry| entry.prepared.record.bytes.len()).sum()
}

/// Whether an error is the fault of a record, and not of the bureau, the bridge or the ledger.
fn is_bad_record(error: &Error) -> bool {
    use Reason::{DecisionRefused, InvalidIdentifier, InvalidRecord, PersonalData, RecordTooLarge};
    let is_invalid = matches!(
        error.reason(),
        Some(InvalidRecord | InvalidIdentifier | PersonalData | RecordTooLarge | DecisionRefused)
    );
    is_invalid || is_out_of_scope(error)
}

/// The outcome for a row that repeats a recorded event but names a person that the record lacks. It is
/// rejected, because counting it as present would silently drop that person's tag.
fn other_persons() -> Outcome {
    Outcome::Rejected(RowFault::OtherPersons.to_string().into())
}

fn is_expired(error: &Error) -> bool {
    matches!(error.reason(), Some(Reason::Expired | Reason::ClientClock))
}

impl Writer {
    pub(crate) const fn new(client: Client, key: ImportKey, pending: Pending) -> Self {
        Self { client, key, pending, size: None, last_import: None }
    }

    /// Settles the submission that an earlier run left, and then writes until the queue closes.
    pub(crate) async fn run(mut self, left: Option<Batch>, mut queue: mpsc::UnboundedReceiver<Work>) {
        if let Some(batch) = left {
            self.resume(batch).await;
        }

        let mut next = queue.recv().await;
        while let Some(first) = next.take() {
            let mut entries = Vec::new();
            let mut replies = Vec::new();
            let mut total = 0;
            let waiting = std::iter::once(first).chain(std::iter::from_fn(|| queue.try_recv().ok()));
            // A sender that gave up before its rows were submitted delivers them again.
            for work in waiting.filter(|work| !work.reply.is_closed()) {
                total += bytes(&work.entries);
                if entries.len() + work.entries.len() > BATCH_RECORDS_MAX || total > BATCH_BYTES_MAX {
                    next = Some(work);
                    break;
                }
                replies.push((work.entries.len(), work.reply));
                entries.extend(work.entries);
            }

            let mut outcomes = self.write(&entries).await;
            for (count, reply) in replies {
                let own = outcomes.as_mut().map(|all| all.drain(..count).collect());
                drop(reply.send(own.map_err(|refusal| refusal.clone())));
            }

            if next.is_none() {
                next = queue.recv().await;
            }
        }
    }

    /// Waits while an import runs, since it may have the same rows.
    async fn take_turn(&mut self) -> Result<Option<ImportLock>, Refusal> {
        let Some(dir) = self.client.state_dir() else { return Ok(None) };
        let lock = ImportLock::for_bridge(dir, &Log).await;
        let lock = lock
            .map_err(|error| Refusal::new("state", format_args!("cannot lock {}: {error}", dir.display())))?;
        if std::mem::replace(&mut self.last_import, lock.last_import()) != self.last_import {
            self.size = None;
        }
        Ok(Some(lock))
    }

    async fn resume(&mut self, batch: Batch) {
        tracing::info!(records = batch.records.len(), "resending the pending submission");

        let entry = |(record, digest): (&record::NewRecord, _)| {
            let decoded = record::decode(&record.bytes, None).ok()?;
            let (identity, reading) = self.key.identify(decoded, &record.blind);
            let prepared = Prepared { request_id: batch.request_id, record: record.clone(), digest };
            Some(Entry {
                prepared,
                identity,
                earlier_identities: Vec::new(),
                reading,
                allowances: Vec::new(),
            })
        };
        let entries: Vec<Entry> = batch.records.iter().zip(batch.digests.clone()).filter_map(entry).collect();

        let _turn = self.take_turn().await;
        // An import may have written its rows while the bridge was down.
        let mut outcomes = vec![Outcome::Present; entries.len()];
        let missing = Box::pin(self.missing(&entries, (0..entries.len()).collect(), &mut outcomes)).await;
        let is_superseded = missing.is_ok_and(|missing| missing.len() < entries.len());

        // These rows were never acknowledged, so their sender still has them.
        if (is_superseded || self.settle(&batch).await.is_err_and(|error| is_expired(&error)))
            && let Err(refusal) = self.write(&entries).await
        {
            tracing::warn!("the pending rows must be delivered again: {}", refusal.message);
        }
        self.pending.remove();
    }

    /// Returns an outcome for each entry.
    async fn write(&mut self, entries: &[Entry]) -> Result<Vec<Outcome>, Refusal> {
        let _turn = self.take_turn().await?;

        let mut first_of = HashMap::new();
        let firsts: Vec<usize> = entries
            .iter()
            .enumerate()
            .map(|(at, entry)| *first_of.entry(&entry.identity).or_insert(at))
            .collect();

        let mut outcomes = vec![Outcome::Present; entries.len()];
        let mut groups = vec![(0..entries.len()).filter(|at| firsts[*at] == *at).collect::<Vec<_>>()];
        while let Some(group) = groups.pop() {
            let written = Box::pin(self.write_group(entries, group, &mut outcomes)).await;
            groups.extend(written.inspect_err(|_| self.size = None)?);
        }

        for (at, first) in firsts.into_iter().enumerate() {
            if matches!(outcomes[first], Outcome::Rejected(_)) {
                outcomes[at] = outcomes[first].clone();
            } else if entries[first].identity.lacks_persons_of(&entries[at].identity) {
                outcomes[at] = other_persons();
            }
        }
        Ok(outcomes)
    }

    /// Looks up and submits the entries at these positions. Returns the groups that need another attempt.
    async fn write_group(
        &mut self,
        entries: &[Entry],
        group: Vec<usize>,
        outcomes: &mut [Outcome],
    ) -> Result<Vec<Vec<usize>>, Refusal> {
        let mut missing = self.missing(entries, group, outcomes).await?;
        if missing.is_empty() {
            return Ok(Vec::new());
        }

        let new: Vec<&Entry> = missing.iter().map(|at| &entries[*at]).collect();
        let batch = self.batch(&new).await?;
        block_in_place(|| self.pending.write(&batch)).map_err(|error| {
            Refusal::new("state", format_args!("cannot write to the state directory: {error}"))
        })?;

        let settled = self.settle(&batch).await;
        self.pending.remove();

        let results = match settled {
            Ok(results) => results,
            // An earlier attempt may have been written, which the next lookup shows.
            Err(error) if is_expired(&error) => return Ok(vec![missing]),
            // One invalid record makes the ledger refuse its whole batch.
            Err(_) if missing.len() > 1 => return Ok(vec![missing.split_off(missing.len() / 2), missing]),
            Err(error) => vec![Err(error)],
        };

        for (at, result) in missing.into_iter().zip(results) {
            outcomes[at] = match result {
                Ok(Submitted { duplicate: true, .. }) => Outcome::Present,
                Ok(_) => Outcome::Written,
                Err(error) if is_bad_record(&error) => Outcome::Rejected(error.to_string().into()),
                Err(error) => return Err(error.into()),
            };
        }
        Ok(Vec::new())
    }

    /// Builds the batch for the entries that the ledger lacks. Quotas are charged here, because only after
    /// the lookup is it known which rows will be written, and in which order.
    async fn batch(&self, entries: &[&Entry]) -> Result<Batch, Refusal> {
        let allowances: Vec<Allowance> = entries.iter().flat_map(|entry| entry.allowances.clone()).collect();
        let mut quotas = Quotas::default();
        quotas.load(&self.client, &allowances, Freshness::Linearizable).await?;

        let mut batch = self.client.prepare_batch([])?;
        // A writer on another machine may have written some of them since the lookup.
        batch.request_id = batch.request_id.for_log_rows();

        for entry in entries {
            let mut prepared = entry.prepared.clone();
            if !entry.allowances.is_empty() {
                let mut record = record::decode(&prepared.record.bytes, None).map_err(Refusal::ledger)?;
                if quotas.charge(&mut record, &entry.allowances) {
                    let blind = self.key.blind_of(&mut record, entry.reading);
                    prepared = self.client.prepare_with(record, blind)?;
                }
            }
            batch.records.push(prepared.record);
            batch.digests.push(prepared.digest);
        }

        Ok(batch)
    }

    /// Returns the positions in `group` of the entries that the ledger lacks. An entry that the ledger has,
    /// but without one of its persons, is marked as rejected in `outcomes`. So is one from before the floor.
    async fn missing(
        &mut self,
        entries: &[Entry],
        mut group: Vec<usize>,
        outcomes: &mut [Outcome],
    ) -> Result<Vec<usize>, Refusal> {
        if group.is_empty() {
            return Ok(group);
        }

        let size = match self.size {
            Some(size) => size,
            None => {
                let header = self.client.statistics(Freshness::Linearizable).await?.header;
                TreeSize(header.map_or(0, |header| header.tree_size))
            }
        };
        // An empty ledger answers no query.
        self.size = Some(size).filter(|size| size.0 > 0);
        if self.size.is_none() {
            return Ok(group);
        }

        // The rows may have been mapped before this floor took effect. With an outdated floor, the lookup is refused.
        let floor = self.client.floor(Freshness::StaleOk { max_lag: None }).await?;
        let is_too_old = |at: &mut usize| {
            entries[*at].identities().any(|identity| may_be_expired(identity.time.start, floor))
        };
        for at in group.extract_if(.., is_too_old) {
            outcomes[at] = Outcome::Rejected(RowFault::BeforeFloor.to_string().into());
        }

        let wanted = group.iter().flat_map(|at| entries[*at].identities());
        let found = lookup(&self.client, &self.key, wanted.collect(), size, floor).await?;

        // A record that an earlier mapping wrote can match only one row. If two rows gave that record then
        // but give different records now, they are two accesses, and the second must be written.
        let mut taken: HashSet<&Identity> = group.iter().map(|at| &entries[*at].identity).collect();
        group.retain(|at| {
            let Entry { identity, earlier_identities, reading, .. } = &entries[*at];
            let stands_for_row = |(earlier, is_variant): &&(Identity, bool)| {
                found.get(earlier).is_some_and(|by| *is_variant || by != reading)
            };
            let mut earlier = earlier_identities.iter().filter(stands_for_row).map(|(earlier, _)| earlier);
            let known = found.get_key_value(identity);
            let known = known.or_else(|| found.get_key_value(earlier.find(|former| taken.insert(*former))?));

            // A record that was written before the mapping had tags stays untagged, and its row counts as
            // present.
            if known.is_some_and(|(recorded, by)| {
                (recorded.is_tagged() || by == reading) && recorded.lacks_persons_of(identity)
            }) {
                outcomes[*at] = other_persons();
            }
            known.is_none()
        });

        Ok(group)
    }

    /// Submits a batch until it is cosigned, has expired or has an invalid record. After any other error, an
    /// attempt may still be written.
    async fn settle(&mut self, batch: &Batch) -> Result<Vec<Result<Submitted, Error>>, Error> {
        loop {
            match Box::pin(self.submit(batch)).await {
                Ok(results) => return Ok(results),
                Err(error) => {
                    self.size = None;
                    tracing::warn!("{error}; {}", error.advice());
                    if is_bad_record(&error) {
                        return Err(error);
                    }

                    tokio::time::sleep(RETRY_INTERVAL).await;
                    if is_expired(&error) {
                        return Err(error);
                    }
                }
            }
        }
    }

    async fn submit(&mut self, batch: &Batch) -> Result<Vec<Result<Submitted, Error>>, Error> {
        let results = self.client.submit_batch(batch, Level::Cosigned).await?;
        let written = || results.iter().flatten();
        let end =
            written().filter_map(|submitted| submitted.place).map(|place| TreeSize(place.leaf.0 + 1)).max();
        if written().any(|submitted| submitted.level != Level::Cosigned) {
            self.client.checkpoint(end).await?;
        }
        self.size = self.size.map(|size| size.max(end.unwrap_or(size)));
        Ok(results)
    }
}
