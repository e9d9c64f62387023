//! Works out what the import of a registry would do, without writing to the ledger.

use std::ops::ControlFlow;
use std::path::Path;
use std::sync::Arc;

use muniment_client::Client;
use muniment_log_parser::{IntakeError, Row, Rows};

use super::compare::Basis;
use super::conflict::Conflict;
use super::export::Export;
use super::export_time::ExportTime;
use super::issuers::Issuers;
use super::known::{Known, Registry};
use super::plan::{Outcome, unrecorded_summary};
use super::row::fault_of;
use crate::department::Department;
use crate::error::During as _;
use crate::reader::Source;
use crate::{ImportError, ImportKey, ImportLock, Job, Observer, Progress, state_dir_of};

/// The dry run of a registry. It gets every row, and then compares them as an import does.
pub struct LicencePreview {
    basis: Basis,
    export: Export,
    source: Option<Arc<Source>>,
    /// Held while the table of the ledger's licences is open.
    lock: Option<ImportLock>,
}

/// What the import of a registry would do.
#[derive(Clone, Copy, Debug, Default)]
pub struct LicenceForecast {
    /// Whether the rows were compared with the ledger. Otherwise every licence counts as new.
    pub is_compared: bool,
    /// Records that would be written.
    pub records: u64,
    /// Licences that would be revoked.
    pub revoked: u64,
    /// Recorded licences that would get other holders.
    pub transferred: u64,
    /// As [`crate::Report::superseded`].
    pub superseded: u64,
    /// As [`crate::Report::conflicts`].
    pub conflicts: u64,
}

impl LicencePreview {
    /// Compares with the bureau's licences in the ledger. That needs the import key.
    ///
    /// # Errors
    /// If the key, the state directory or the ledger cannot be read, or a newer export was imported.
    pub async fn with_ledger(
        client: &Client,
        job: &Job,
        observer: &dyn Observer,
    ) -> Result<Self, ImportError> {
        let dir = state_dir_of(client)?;
        let key = ImportKey::read(&job.key_file)?;
        let lock = ImportLock::for_import(dir, observer).await?;
        let exported = ExportTime::check(dir, job)?;

        let issuers = Issuers::read(client).await?;
        let department = Department::read(client, job.import.submitter).await?;
        let registry = Arc::new(Registry::new(client, dir, key, &job.import, issuers, department));
        let known = registry.read(client, |records| observer.progress(Progress::Reading(records))).await?;

        Self::new(known, job, exported, Some(lock))
    }

    /// Takes every licence as new.
    pub fn without_ledger(client: &Client, job: &Job) -> Result<Self, ImportError> {
        let dir =
            client.state_dir().filter(|dir| dir.is_dir()).map_or_else(std::env::temp_dir, Path::to_owned);
        let registry =
            Arc::new(Registry::new(client, &dir, ImportKey([0; 32]), &job.import, Issuers::default(), None));
        let known = Known::nothing(Arc::clone(&registry)).during(|| registry.using())?;

        Self::new(known, job, None, None)
    }

    fn new(
        known: Known,
        job: &Job,
        exported: Option<ExportTime>,
        lock: Option<ImportLock>,
    ) -> Result<Self, ImportError> {
        let registry = &known.registry;
        let export = Export::new(Arc::clone(registry), registry.dir(), false).during(|| registry.using())?;

        Ok(Self {
            basis: Basis::new(known, job.mapping.kind(), job.import.clone(), exported),
            export,
            source: None,
            lock,
        })
    }

    /// Adds what `rows` has just returned. The caller reports bad rows.
    pub fn add(
        &mut self,
        file: &Path,
        rows: &Rows,
        row: &Result<Row, IntakeError>,
    ) -> Result<(), ImportError> {
        self.source.take_if(|source| source.file != file);
        let source = self.source.get_or_insert_with(|| Source::new(file, rows));

        match row {
            Ok(row) if !row.is_unfinished && fault_of(row).is_none() => {
                self.export.add(row.clone(), rows, source)
            }
            Ok(row) => self.export.add_bad(fault_of(row), rows, source),
            Err(IntakeError::Row(error)) => self.export.add_bad(Some(error), rows, source),
            Err(IntakeError::File(_)) => Ok(()),
        }
    }

    /// Compares the rows, and reports their conflicts.
    pub fn finish(self, observer: &dyn Observer) -> Result<LicenceForecast, ImportError> {
        let mut forecast = LicenceForecast { is_compared: self.lock.is_some(), ..LicenceForecast::default() };
        let mut unrecorded = 0;

        self.export.each(|group| {
            let plan = self.basis.plan(group)?;
            forecast.records += plan.records.len() as u64;
            forecast.revoked += u64::from(plan.revokes());
            forecast.transferred += u64::from(plan.changes_hands);

            plan.warnings().try_for_each(|warning| observer.note(&warning))?;
            unrecorded += plan.unrecorded.len();

            for (origin, outcome) in &plan.rows {
                match outcome {
                    Outcome::Present | Outcome::Appended | Outcome::Conflict(Conflict::Unwritable(_)) => {}
                    Outcome::Superseded => forecast.superseded += 1,
                    Outcome::Conflict(conflict) => {
                        forecast.conflicts += 1;
                        observer.note(&format!("{origin}: {conflict}"))?;
                    }
                }
            }
            Ok(ControlFlow::Continue(()))
        })?;

        if let Some(summary) = unrecorded_summary(unrecorded) {
            observer.note(&summary)?;
        }
        Ok(forecast)
    }
}
