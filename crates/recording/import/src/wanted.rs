//! Which exchanges an import must look up to recognise its rows, if lookups suffice.

use std::path::Path;

use muniment_core::v1::Record;
use muniment_log_parser::{IntakeError, Row, Rows, event};
use muniment_proto::bounds::SMALL_IMPORT_ROWS_MAX;

use crate::Job;
use crate::input_file::InputFile;
use crate::key::ImportKey;
use crate::lookup::Exchange;

/// Larger files are not read ahead, because they probably have too many rows.
const BYTES_MAX: u64 = 4 << 20;

/// The exchanges of some rows, and of the records that earlier mappings or releases made of them.
#[derive(Default)]
pub(crate) struct Wanted {
    plain: Vec<Exchange>,
    /// Those whose ID in the ledger is a keyed hash, each with the log's ID.
    withheld: Vec<(Exchange, Vec<u8>)>,
}

impl Wanted {
    /// Reads the files ahead, so that many rows share a query. Pipes are left out, since they can be read
    /// only once. Returns `None` if the import needs the cache.
    pub(crate) fn of_files(job: &Job, files: &[InputFile]) -> Option<Self> {
        let bytes: u64 = files.iter().map(|file| file.bytes).sum();
        if !job.mapping.reads_exchange_ids() || bytes > BYTES_MAX {
            return None;
        }

        let mut wanted = Self::default();
        let mut count = 0;
        for file in files.iter().filter(|file| file.bytes > 0 && file.path != Path::new("-")) {
            // A file's errors are reported when it is imported.
            let Ok(rows) = Rows::open(&file.path, &job.mapping, job.import.clone()) else { continue };

            for row in rows.growing(!job.complete) {
                count += 1;
                match row {
                    Ok(mut row) if count <= SMALL_IMPORT_ROWS_MAX => wanted.add_row(&mut row)?,
                    Ok(_) | Err(IntakeError::Row(_)) => return None,
                    Err(IntakeError::File(_)) => break,
                }
            }
        }

        Some(wanted)
    }

    /// Returns `None` if the ledger may have the row without an ID.
    pub(crate) fn of_row(row: &mut Row) -> Option<Self> {
        let mut wanted = Self::default();
        wanted.add_row(row)?;

        Some(wanted)
    }

    fn add_row(&mut self, row: &mut Row) -> Option<()> {
        for former in &mut row.formers {
            self.add_record(&mut former.record, former.refused_id.as_deref())?;
        }

        self.add_record(&mut row.record, row.refused_id.as_deref())
    }

    fn add_record(&mut self, record: &mut Record, refused_id: Option<&[u8]>) -> Option<()> {
        let exchange = Exchange::of(record)?;

        match refused_id {
            Some(id) => self.withheld.push((exchange, id.to_vec())),
            None if event::has_id(record) => self.plain.push(exchange),
            None => return None,
        }

        Some(())
    }

    /// Whether only the key of earlier imports finds all of them.
    pub(crate) const fn needs_earlier_key(&self) -> bool {
        !self.withheld.is_empty()
    }

    pub(crate) fn into_exchanges(self, key: &ImportKey) -> Vec<Exchange> {
        let withheld =
            self.withheld.into_iter().map(|(exchange, id)| Exchange { id: key.withheld_id(&id), ..exchange });

        self.plain.into_iter().chain(withheld).collect()
    }
}
