//! `muniment record import --dry-run`: what the rows would be.

use std::path::PathBuf;
use std::time::Duration;

use muniment_client::Client;
use muniment_core::RulesVersion;
use muniment_core::limits::FUTURE_MS;
use muniment_core::v1::{Record, Time};
use muniment_import::{Counts, without_row};
use muniment_intake::event::{self, WITHHELD};
use muniment_intake::{Import, IntakeError, Mapping, Row, RowError, Rows};

use crate::console;
use crate::exit::Exit;
use crate::proto_json;

/// Records that are printed.
const PRINTED: u64 = 3;
/// How long a dry run waits for the rules version.
const PATIENCE: Duration = Duration::from_secs(5);

/// Asks the ledger what an import would. A mapping without `granted_to` can be tried without a ledger.
pub(super) async fn consult(client: &Client, mapping: &Mapping, import: &mut Import) -> anyhow::Result<()> {
    if mapping.needs_grants() {
        return super::consult(client, mapping, import).await.map(drop);
    }
    let asking = muniment_import::read_rules(client, import);
    if !matches!(tokio::time::timeout(PATIENCE, asking).await, Ok(Ok(()))) {
        console::note(format_args!(
            "no member told the rules version, so this assumes version {}",
            import.rules.0
        ))?;
    }
    Ok(())
}

/// Whether rules version 2 would give T03 to a record that follows one of this time, which it then replaces.
fn is_unordered(record: &Record, before: &mut Option<Time>) -> bool {
    let is_judged = !record.historic && !event::is_registered(record);
    let Some(time) = record.occurred_at.filter(|_| is_judged) else { return false };
    before.replace(time).is_some_and(|before| before.from_ms >= time.end().0.saturating_add(FUTURE_MS))
}

/// Reads all rows, prints the first as records, a line each, and names the bad ones.
pub(super) fn preview(
    files: &[PathBuf],
    complete: bool,
    mapping: &Mapping,
    import: &Import,
) -> anyhow::Result<Exit> {
    let (mut good, mut bad, mut unordered) = (0, 0, 0);
    let mut counts = Counts::default();
    for file in files {
        let mut rows = match Rows::open(file, mapping, import.clone()) {
            Ok(rows) => rows.growing(!complete).without_formers(),
            Err(error) => {
                bad += 1;
                console::note(&error)?;
                continue;
            }
        };
        let mut before = None;
        for row in rows.by_ref() {
            match row {
                Ok(row) if row.is_unfinished => {
                    bad += 1;
                    console::note(RowError::unfinished(&file.display().to_string(), row.at))?;
                }
                Ok(Row { unwritable: Some(error), .. }) => {
                    bad += 1;
                    console::note(&error)?;
                }
                Ok(mut row) => {
                    good += 1;
                    unordered += u64::from(is_unordered(&row.record, &mut before));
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
    super::tell_of_replaced(counts)?;
    if import.rules == RulesVersion::MEMBERSHIP {
        super::tell_of_unordered(unordered, "would get")?;
    }
    let what = "dry run: nothing was written or compared with the ledger";
    console::note(format_args!(
        "{good} rows would become records, {bad} could not be read, {} were skipped; {what}",
        counts.passed_over
    ))?;
    Ok(if bad == 0 { Exit::Ok } else { Exit::Malformed })
}
