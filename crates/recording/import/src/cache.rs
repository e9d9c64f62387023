//! A table on disk that follows a bureau's records, so that each is read from the ledger once.
//!
//! It has only what the ledger listed. It is rebuilt if it is missing or damaged, was made for another key,
//! bureau, scope, ledger or floor, or has leaves that the ledger has lost. It has nothing of expired reports.

use std::io;
use std::path::PathBuf;

use futures::TryStreamExt as _;
use muniment_client::{Client, LedgerRecord, ListOptions};
use muniment_core::retention::is_expired;
use muniment_core::{BureauNumber, Kind, LeafIndex, UnixMillis};
use muniment_proto::v1::RecordFilter;

use crate::ImportError;
use crate::department::Department;
use crate::error::During as _;
use crate::key::{ImportKey, Name};
use crate::tally::{self, Tally};
use crate::tip::Tip;

/// The page size for listing records: the largest allowed.
pub(crate) const PAGE_SIZE: u32 = 1_000;
/// The table is saved after this many records, so a killed import has to read at most these again.
const UNSAVED_RECORDS_MAX: u64 = 1 << 20;

/// Where a table is and what it follows. Its user must hold the [`crate::ImportLock`].
pub(crate) struct Cache {
    pub(crate) dir: PathBuf,
    pub(crate) file_name: &'static str,
    /// Identifies everything but the records and `department` that the table's content depends on.
    pub(crate) mark: Name,
    pub(crate) department: Option<Department>,
    pub(crate) key: ImportKey,
    pub(crate) filter: RecordFilter,
    /// The kinds of which this import needs every record.
    pub(crate) needed_kinds: Vec<Kind>,
    /// The time before which reports are expired, or 0.
    pub(crate) floor: UnixMillis,
}

/// Identifies a combination of import key, bureau, scope and ledger. State files store it, so that a file
/// written for another combination is not used.
pub(crate) fn mark(client: &Client, bureau: BureauNumber, key: &ImportKey) -> Name {
    let department = client.department_name().zip(client.acts_for());
    let scope = department.map(|(name, scope)| format!("{name}/{}", scope.encode())).unwrap_or_default();

    key.name(b"known", &[&client.trust().ledger_id.0[..], &bureau.0.to_be_bytes(), scope.as_bytes()].concat())
}

impl Cache {
    /// Opens the table, and calls `add` with each record up to `tip` that it lacks. `progress` gets their
    /// running count.
    pub(crate) async fn read<const N: usize>(
        &self,
        client: &Client,
        tip: Option<Tip>,
        add: impl Fn(LedgerRecord, &mut Tally<N>) -> io::Result<()>,
        progress: impl Fn(u64),
    ) -> Result<Tally<N>, ImportError> {
        let (mut table, from) = self.open(client).await?;
        let Some(tip) = tip.filter(|tip| tip.leaf >= from) else { return Ok(table) };

        let options = ListOptions { until: Some(tip.size().next_leaf()), ..self.records_from(from) };
        let mut records = Box::pin(client.list(options));
        let mut last_read = None;
        let mut count = 0_u64;

        loop {
            let found = match records.try_next().await {
                Ok(Some(found)) => found,
                Ok(None) => break,
                Err(error) => {
                    if let Some(last_read) = &last_read {
                        self.save(&mut table, last_read)?;
                    }
                    return Err(error.into());
                }
            };

            let position = last_read.insert(Tip { leaf: found.leaf, stub: found.stub });
            if is_expired(&found.stub, self.floor) {
                continue;
            }
            if found.is_deleted() {
                let what = "a later floor has taken effect during the import: run it again";
                return Err(ImportError::Unusable(what.to_owned()));
            }

            if found.record.is_none() {
                table.set(&self.withheld(found.stub.kind), [1; N]).during(|| self.using())?;
            } else if self.department.is_some() {
                table.set(&self.readable(found.stub.kind), [1; N]).during(|| self.using())?;
            }
            add(found, &mut table).during(|| self.using())?;

            count += 1;
            progress(count);
            if count.is_multiple_of(UNSAVED_RECORDS_MAX) {
                self.save(&mut table, position)?;
            }
        }

        self.save(&mut table, &tip)?;
        Ok(table)
    }

    /// The options that list the table's records from a leaf on.
    pub(crate) fn records_from(&self, from: LeafIndex) -> ListOptions {
        let filter = Some(self.filter.clone());
        ListOptions { from, filter, page_size: Some(PAGE_SIZE), with_expired: true, ..ListOptions::default() }
    }

    /// Empties a table from before the floor. An import that only looks rows up would never rebuild it.
    pub(crate) fn drop_expired(&self) -> io::Result<()> {
        if self.floor.0 == 0 {
            return Ok(());
        }
        tally::empty_unless_marked(&self.path(), &self.full_mark())
    }

    pub(crate) fn path(&self) -> PathBuf {
        self.dir.join(self.file_name)
    }

    /// The context of an error in the table's file.
    pub(crate) fn using(&self) -> String {
        format!("use {}", self.path().display())
    }

    /// Returns the stored table if it is valid, or else an empty one, with the first leaf that it lacks.
    async fn open<const N: usize>(&self, client: &Client) -> Result<(Tally<N>, LeafIndex), ImportError> {
        let stored = Tally::open(&self.path(), &self.dir, &self.full_mark()).during(|| self.using())?;

        if let Some((table, next)) = stored
            && let Some(last) = Tip::at(client, LeafIndex(next.saturating_sub(1))).await?
            && self.is_valid(&table, &last).during(|| self.using())?
        {
            return Ok((table, LeafIndex(next)));
        }

        let empty = Tally::create(&self.path(), &self.dir).during(|| self.using())?;
        Ok((empty, LeafIndex(0)))
    }

    /// Whether a table can be continued, given what the ledger now has at the table's last leaf.
    fn is_valid<const N: usize>(&self, table: &Tally<N>, last: &Tip) -> io::Result<bool> {
        let mut has_withheld = false;
        let mut has_readable = false;
        for kind in &self.needed_kinds {
            has_withheld |= table.get(&self.withheld(kind.number()))? != [0; N];
            has_readable |= table.get(&self.readable(kind.number()))? != [0; N];
        }

        // A certificate with fewer rights may have filled the table. Its siblings' records are always withheld
        // from a department, but one that it could read shows that its role was not the reason.
        if has_withheld && !has_readable {
            return Ok(false);
        }

        // A ledger that was restored from a backup has another leaf there, and lacks records of the table.
        Ok(table.get(&self.read_up_to(last))? != [0; N])
    }

    fn save<const N: usize>(&self, table: &mut Tally<N>, last: &Tip) -> io::Result<()> {
        table.set(&self.read_up_to(last), [1; N]).during(|| self.using())?;
        table.finish(&self.full_mark(), last.size().0).during(|| self.using())
    }

    fn full_mark(&self) -> Name {
        let mut mark = self.mark;
        if let Some(department) = &self.department {
            mark = self.key.name(b"view", &[&mark[..], &department.view].concat());
        }
        if self.floor.0 != 0 {
            mark = self.key.name(b"floor", &[&mark[..], &self.floor.0.to_be_bytes()].concat());
        }
        mark
    }

    /// The name that marks a kind of which a department has read a record.
    fn readable(&self, kind: u8) -> Name {
        self.key.name(b"readable kind", &[kind])
    }

    /// The name that marks a leaf as the last one read.
    fn read_up_to(&self, last: &Tip) -> Name {
        self.key.name(b"read", &[&last.leaf.0.to_be_bytes()[..], &last.stub.encode()].concat())
    }

    /// The name that marks a kind of which a record was withheld.
    fn withheld(&self, kind: u8) -> Name {
        self.key.name(b"withheld kind", &[kind])
    }
}
