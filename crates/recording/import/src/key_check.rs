//! Whether an import key is the one of the bureau's earlier imports.
//!
//! Rows without IDs, and rows whose IDs were replaced by a keyed hash, are recognised only with the key that
//! wrote them. Stream names are derived from the key too, so the ledger shows whether a key was used.

use std::collections::HashSet;
use std::future::ready;
use std::io;
use std::path::Path;

use futures::TryStreamExt as _;
use muniment_client::{Client, LedgerRecord, ListOptions};
use muniment_core::leaf::Content;
use muniment_core::record::is_import_stream;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Record, Side};
use muniment_core::{BureauNumber, Kind, LeafIndex};
use muniment_io::draft::write_new;
use muniment_io::{read_small, state_dir};
use muniment_log_parser::event::{self, WITHHELD};
use muniment_proto::v1::RecordFilter;

use crate::cache::{PAGE_SIZE, mark};
use crate::department::Department;
use crate::error::During as _;
use crate::history::CACHE;
use crate::key::{ImportKey, Name};
use crate::origin::Origin;
use crate::streams::Streams;
use crate::{ImportError, Observer, Progress, state_dir_of};

/// The file in the state directory that names the key of the last import, so that a key is checked once.
const ACCEPTED: &str = "import.accepted";

const NEW_KEY: &str = "If it is lost, or this machine imports other logs, pass --new-key once, and do not \
     import the earlier logs with the new key";

/// Reads the import key, or creates it. Unless `is_new`, it first checks that earlier imports had no other.
///
/// # Errors
/// [`ImportError::Unusable`] with the remedy, a failed call, or if a file cannot be written.
pub async fn open_key(
    client: &Client,
    bureau: BureauNumber,
    key_file: &Path,
    is_new: bool,
    observer: &dyn Observer,
) -> Result<ImportKey, ImportError> {
    let dir = state_dir_of(client)?;
    if !is_new {
        Box::pin(check_key(client, bureau, (dir, key_file), observer)).await?;
    }

    let key = read_or_create(key_file, observer)?;
    let mark = mark(client, bureau, &key);
    if !is_accepted(dir, &mark) {
        let file = dir.join(ACCEPTED);
        state_dir::replace(&file, &mark).during(|| format!("write {}", file.display()))?;
    }
    Ok(key)
}

/// As [`open_key`] without searching the ledger, for rows that any key recognises. The key is not accepted.
///
/// # Errors
/// [`ImportError::Unusable`] if the state directory shows that the key is lost. Also if a file cannot be
/// written.
pub fn open_unchecked_key(
    dir: &Path,
    key_file: &Path,
    observer: &dyn Observer,
) -> Result<ImportKey, ImportError> {
    refuse_lost_key(dir, key_file)?;
    read_or_create(key_file, observer)
}

fn read_or_create(key_file: &Path, observer: &dyn Observer) -> Result<ImportKey, ImportError> {
    let shown = key_file.display();

    if !key_file.exists() {
        let key: [u8; 32] = crate::random()?;
        let advice = "choose another path with `muniment context set NAME --import-key FILE`";
        let failed =
            |error| io::Error::other(format!("cannot create the import key {shown}: {error}; {advice}"));
        if write_new(key_file, &key).map_err(failed)? {
            state_dir::hand_over_key(key_file);
            observer
                .note(&format!("created the import key {shown}: back it up with the bureau's other keys, and keep any earlier import key too"))?;
        }
    }

    ImportKey::read(key_file)
}

fn refuse_lost_key(dir: &Path, key_file: &Path) -> Result<(), ImportError> {
    let shown = key_file.display();

    // Check the cache first, because a concurrent import creates it after the key.
    if dir.join(CACHE).exists() && !key_file.exists() {
        let what = "is missing, but earlier imports used one: restore it";
        return Err(ImportError::Unusable(format!("the import key {shown} {what}. {NEW_KEY}")));
    }

    Ok(())
}

/// Refuses to create a key if the bureau has issued licences, whose digests would all differ under it.
///
/// # Errors
/// [`ImportError::Unusable`] with the remedy, or a failed call.
pub async fn check_licence_key(
    client: &Client,
    bureau: BureauNumber,
    key_file: &Path,
) -> Result<(), ImportError> {
    if key_file.exists() {
        return Ok(());
    }

    let kinds = vec![Kind::LicenceIssued.number().into()];
    let filter = Some(RecordFilter { submitter: Some(bureau.0), kinds, ..RecordFilter::default() });
    let issues = client.list(ListOptions { filter, ..ListOptions::default() });

    let is_siblings = |found: &LedgerRecord| client.acts_for().is_some() && found.is_withheld();
    let mut issues = std::pin::pin!(issues.try_filter(|found| ready(!is_siblings(found))));

    // A concurrent first import may have created the key meanwhile.
    let Some(found) = issues.try_next().await?.filter(|_| !key_file.exists()) else { return Ok(()) };
    Err(ImportError::Unusable(format!(
        "the import key {} is missing, and this bureau has issued licences, such as leaf {}: copy the key that \
         imported them to that path. If they were not imported, or the key is lost, pass --new-key once",
        key_file.display(),
        found.leaf
    )))
}

/// Refuses a key, or the lack of one, under which rows of earlier imports would be written again. A key that
/// has written records of this bureau passes, so several machines can each have their own.
async fn check_key(
    client: &Client,
    bureau: BureauNumber,
    (dir, key_file): (&Path, &Path),
    observer: &dyn Observer,
) -> Result<(), ImportError> {
    let shown = key_file.display();
    refuse_lost_key(dir, key_file)?;
    if read(key_file)?.is_some_and(|key| is_accepted(dir, &mark(client, bureau, &key))) {
        return Ok(());
    }
    let Some(leaf) = Box::pin(written_by_others(client, bureau, key_file, observer)).await? else {
        return Ok(());
    };
    let state = if key_file.exists() { "does not match" } else { "is missing, but is needed for" };
    Err(ImportError::Unusable(format!(
        "the import key {shown} {state} this bureau's earlier imports, such as leaf {leaf}, and their \
         rows could be written again: copy their key to that path. {NEW_KEY}"
    )))
}

pub(crate) fn is_accepted(dir: &Path, mark: &Name) -> bool {
    read_small(dir.join(ACCEPTED), mark.len()).is_ok_and(|found| found == mark)
}

/// The last imported record that only another key can recognise. `None` if there is none, or if this key has
/// written any record since it was accepted.
async fn written_by_others(
    client: &Client,
    bureau: BureauNumber,
    key_file: &Path,
    observer: &dyn Observer,
) -> Result<Option<LeafIndex>, ImportError> {
    let filter = Some(RecordFilter { submitter: Some(bureau.0), ..RecordFilter::default() });
    let options =
        ListOptions { filter, page_size: Some(PAGE_SIZE), with_expired: true, ..ListOptions::default() };
    let mut records = std::pin::pin!(client.list(options));

    let department = Department::read(client, bureau).await?;
    let mut key = None;
    let mut own_streams = HashSet::new();
    let mut last = None;
    let mut count = 0;
    while let Some(found) = records.try_next().await? {
        count += 1;
        observer.progress(Progress::Reading(count));

        let Some(mut record) = found.record else { continue };
        let Some(stream) = record.stream.take().filter(|stream| is_import_stream(&stream.id)) else {
            continue;
        };

        if key.is_none() {
            // Read this late: a concurrent first import may have created the key and written this record.
            if let Some(key) = key.insert(read(key_file)?) {
                own_streams.extend(Streams { key: key.clone(), department: department.clone() }.accepted());
            }
        }
        if own_streams.contains(&stream.id) {
            return Ok(None);
        }
        if !needs_key(&mut record) || is_siblings_report(client, &record) {
            continue;
        }

        // Under another department's certificate, the same key had other streams.
        if let (Some(Some(key)), Content::Open { blind, .. }) = (&key, &found.content)
            && Origin::read(blind, key, &key.event(&mut record).1).is_genuine()
        {
            return Ok(None);
        }
        last = Some(found.leaf);
    }

    Ok(last)
}

/// A department also reads the other side's reports, but no row of its own can repeat one.
fn is_siblings_report(client: &Client, record: &Record) -> bool {
    let Some(scope) = client.acts_for() else { return false };

    match &record.body {
        Some(Body::AccessExecuted(access)) if access.side() == Side::Consumer => {
            !scope.covers(&access.consumer)
        }
        Some(Body::AccessExecuted(access)) => !scope.covers(&access.provider),
        Some(Body::DataDelivered(delivery)) => !scope.covers(&delivery.provider),
        Some(Body::DeliveryAcknowledged(acknowledged)) => !scope.covers(&acknowledged.consumer),
        Some(Body::UsageReported(usage)) => !scope.covers(&usage.consumer),
        _ => false,
    }
}

fn needs_key(record: &mut Record) -> bool {
    !event::has_id(record) || event::exchange(record).is_some_and(|id| id.starts_with(WITHHELD))
}

fn read(key_file: &Path) -> Result<Option<ImportKey>, ImportError> {
    key_file.exists().then(|| ImportKey::read(key_file)).transpose()
}
