//! Reads the rows of a sheet, as a list has them or through a mapping.

use std::path::Path;
use std::sync::Arc;

use muniment_core::v1::record::Body;
use muniment_log_parser::{
    Import, IntakeError, List, ListRow, ListRows, Mapping, Misshown, Position, RowError, Rows, Status,
};
use muniment_reader::grant::GrantState;
use muniment_sharing::Sharing;
use muniment_sharing::sheet::{Row, STAMP, catalogue, grants};

use crate::reader::{Source, no_rows_message};
use crate::register::Origin;
use crate::{ImportError, Observer, Report};

/// The most rows of one import. All are held in memory.
const ROWS_MAX: usize = 500_000;

const GRANTS: List = List {
    columns: grants::COLUMNS,
    optional: &STAMP,
    bookkeeping: &["leaf", "reason", "version"],
    numeric: &["leaf", "from", "to", "quota", "version"],
    state: "state",
    final_state: "revoked",
    quota: Some("quota"),
};
const CATALOGUE: List = List {
    columns: catalogue::COLUMNS,
    optional: &STAMP,
    bookkeeping: &["reason", "version"],
    numeric: &["version"],
    state: "state",
    final_state: "withdrawn",
    quota: None,
};

/// What a sheet lists.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Register {
    Catalogue,
    Grants,
}

pub(super) struct Reader<'a> {
    sharing: &'a Sharing<'a>,
    observer: &'a dyn Observer,
    /// `None` before the first row or header.
    pub(super) register: Option<Register>,
    pub(super) origins: Vec<Origin>,
    pub(super) rows: Vec<Row>,
    pub(super) report: Report,
}

impl<'a> Reader<'a> {
    pub(super) fn new(sharing: &'a Sharing<'a>, observer: &'a dyn Observer) -> Self {
        Self {
            sharing,
            observer,
            register: None,
            origins: Vec::new(),
            rows: Vec::new(),
            report: Report::default(),
        }
    }

    pub(super) fn read_list(&mut self, file: &Path, import: &Import) -> Result<(), ImportError> {
        let mut rows = ListRows::open(file, &[CATALOGUE, GRANTS], import.clone())?;
        let source = Arc::new(Source { file: file.to_owned(), header: Vec::new(), is_container_log: false });

        if let Some(list) = rows.list() {
            let register = if *list == GRANTS { Register::Grants } else { Register::Catalogue };
            if *self.register.get_or_insert(register) != register {
                let remedy = "import the catalogue first, and then the grants";
                return Err(ImportError::Unusable(format!("{}: {remedy}", file.display())));
            }
        }

        for row in rows.by_ref() {
            match row {
                Ok(ListRow { at, cells, hidden }) => {
                    let fault_of = |(position, cell): (usize, &Option<String>)| {
                        Some((position, Misshown::of(cell.as_ref()?)?.to_string()))
                    };
                    let faults = cells.iter().enumerate().filter_map(fault_of).collect();
                    let hidden = hidden.map(|hidden| hidden.to_string());
                    self.add(&source, at, Row { cells, faults, hidden, ..Row::default() })?;
                }
                Err(IntakeError::Row(error)) => self.reject(&error)?,
                Err(IntakeError::File(error)) => return Err(error.into()),
            }
        }
        Ok(rows.warnings().iter().try_for_each(|warning| self.observer.note(warning))?)
    }

    pub(super) fn read_mapped(
        &mut self,
        file: &Path,
        mapping: &Mapping,
        import: &Import,
    ) -> Result<(), ImportError> {
        let mut rows = Rows::open(file, mapping, import.clone())?.growing(true);
        let source = Source::new(file, &rows);

        while let Some(row) = rows.next() {
            match row {
                Ok(row) if row.is_unfinished => {
                    self.reject(&RowError::unfinished(&file.display().to_string(), row.at))?
                }
                Ok(muniment_log_parser::Row { unwritable: Some(error), .. }) => self.reject(&error)?,
                Ok(row) => {
                    let at = row.at;
                    let hidden = rows.hidden().map(|hidden| hidden.to_string());
                    let row = Row { hidden, ..self.row_of(row, mapping) };
                    self.add(&source, at, row)?;
                }
                Err(IntakeError::Row(error)) => self.reject(&error)?,
                Err(IntakeError::File(error)) => return Err(error.into()),
            }
        }

        self.report.counts.add_file(&rows);
        rows.warnings().iter().try_for_each(|warning| self.observer.note(warning))?;
        no_rows_message(file, &rows).map_or(Ok(()), |what| Err(ImportError::Unusable(what)))
    }

    fn row_of(&mut self, row: muniment_log_parser::Row, mapping: &Mapping) -> Row {
        let fills = |field: &str| mapping.fills(field);
        let state = match row.status {
            None | Some(Status::Valid) => GrantState::InForce,
            Some(Status::Expired) => GrantState::Expired,
            Some(Status::Suspended) => GrantState::Suspended,
            Some(Status::Revoked) => GrantState::Revoked,
        };

        let (register, cells) = match &row.record.body {
            Some(Body::CataloguePublished(entry)) => {
                (Register::Catalogue, catalogue::mapped(self.sharing, entry, fills))
            }
            Some(Body::AuthorisationGranted(terms)) => {
                (Register::Grants, grants::mapped(terms, (state, &row.reason), fills))
            }
            _ => unreachable!("a sheet's mapping makes entries or grants"),
        };
        self.register = Some(register);

        let formers = row.formers.into_iter().filter_map(|former| former.record.body).collect();
        Row { cells, mapped: Some(Box::new(row.record)), formers, ..Row::default() }
    }

    fn add(&mut self, source: &Arc<Source>, at: Position, row: Row) -> Result<(), ImportError> {
        if self.rows.len() == ROWS_MAX {
            let file = source.file.display();
            return Err(ImportError::Unusable(format!(
                "{file}: there are over {ROWS_MAX} rows: import them in parts"
            )));
        }

        self.report.counts.rows += 1;
        self.rows.push(Row { place: at.to_string(), ..row });
        self.origins.push(Origin { source: Arc::clone(source), at, text: None });
        Ok(())
    }

    fn reject(&mut self, why: &dyn std::fmt::Display) -> Result<(), ImportError> {
        self.report.counts.rows += 1;
        self.report.unreadable += 1;
        Ok(self.observer.note(&why.to_string())?)
    }
}
