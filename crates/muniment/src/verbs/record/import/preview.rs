//! `muniment record import --dry-run`: what the rows would be, without a ledger.

use std::path::PathBuf;

use muniment_import::{Counts, without_row};
use muniment_intake::event::{self, WITHHELD};
use muniment_intake::{Import, IntakeError, Mapping, RowError, Rows};

use crate::console;
use crate::exit::Exit;
use crate::proto_json;

/// Records that are printed.
const PRINTED: u64 = 3;

/// Reads all rows, prints the first as records, a line each, and names the bad ones.
pub(super) fn preview(
    files: &[PathBuf],
    complete: bool,
    mapping: &Mapping,
    import: &Import,
) -> anyhow::Result<Exit> {
    let (mut good, mut bad) = (0, 0);
    let mut counts = Counts::default();
    for file in files {
        let mut rows = match Rows::open(file, mapping, import.clone()) {
            Ok(rows) => rows.growing(!complete),
            Err(error) => {
                bad += 1;
                console::note(&error)?;
                continue;
            }
        };
        for row in rows.by_ref() {
            match row {
                Ok(row) if row.is_unfinished => {
                    bad += 1;
                    console::note(RowError::unfinished(&file.display().to_string(), row.at))?;
                }
                Ok(mut row) => {
                    good += 1;
                    if good <= PRINTED {
                        if let Some(exchange) =
                            event::exchange(&mut row.record).filter(|_| row.refused_id.is_some())
                        {
                            *exchange = format!("{WITHHELD}(by import.key)");
                        }
                        console::result(proto_json::to_json("muniment.v1.Record", &row.record)?)?;
                    }
                }
                Err(IntakeError::Row(error)) => {
                    bad += 1;
                    console::note(&error)?;
                }
                Err(IntakeError::File(error)) => {
                    bad += 1;
                    console::note(&error)?;
                }
            }
        }
        counts.add_passed_over(&rows);
        rows.warnings().iter().try_for_each(console::note)?;
        if let Some(what) = without_row(file, &rows) {
            bad += 1;
            console::note(what)?;
        }
    }
    super::tell_of_withheld(counts)?;
    let what = "dry run: nothing was written or compared with the ledger";
    console::note(format_args!(
        "{good} rows would become records, {bad} could not be read, {} were skipped; {what}",
        counts.passed_over
    ))?;
    Ok(if bad == 0 { Exit::Ok } else { Exit::Malformed })
}
