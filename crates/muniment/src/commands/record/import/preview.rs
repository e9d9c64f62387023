//! `muniment record import --dry-run`: shows the records that the rows would become.

use std::path::PathBuf;
use std::time::Duration;

use muniment_client::Client;
use muniment_core::RulesVersion;
use muniment_core::limits::FUTURE_MS;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Record, Time};
use muniment_import::{Counts, no_rows_message};
use muniment_intake::event::{self, WITHHELD};
use muniment_intake::{Import, IntakeError, Mapping, Row, RowError, Rows};
use muniment_io::console;

use crate::exit::Exit;
use crate::proto_json;

const PRINTED: u64 = 3;
/// How long a dry run waits for the rules version.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Reads from the ledger what a real import would. A mapping without `granted_to` needs no ledger.
pub(super) async fn read_ledger_inputs(
    client: &Client,
    mapping: &Mapping,
    import: &mut Import,
) -> anyhow::Result<()> {
    if mapping.needs_grants() {
        return super::read_ledger_inputs(client, mapping, import).await.map(drop);
    }
    let request = muniment_import::read_rules(client, import);
    if !matches!(tokio::time::timeout(TIMEOUT, request).await, Ok(Ok(()))) {
        console::note(format_args!(
            "no member told the rules version, so this assumes version {}",
            import.rules.0
        ))?;
    }
    Ok(())
}

/// Whether rules version 2 would flag `record` T03 after a record with the time `before`. Updates `before`.
fn is_unordered(record: &Record, before: &mut Option<Time>) -> bool {
    let is_judged = !record.historic && !event::is_registered(record);
    let Some(time) = record.occurred_at.filter(|_| is_judged) else { return false };
    before.replace(time).is_some_and(|before| before.from_ms >= time.end().0.saturating_add(FUTURE_MS))
}

/// Prints a row's records, without the values that need the import key.
fn print(Row { mut record, end, refused_id, .. }: Row) -> anyhow::Result<()> {
    if let Some(exchange) = event::exchange(&mut record).filter(|_| refused_id.is_some()) {
        *exchange = format!("{WITHHELD}(by import.key)");
    }
    if let Some(Body::LicenceIssued(issue)) = &mut record.body {
        issue.digest.clear();
    }
    for record in std::iter::once(&record).chain(end.as_deref()) {
        console::result(proto_json::to_json("muniment.v1.Record", record)?)?;
    }
    Ok(())
}

/// Reads all rows, prints the first few as records, one per line, and reports the bad ones.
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
                Ok(row) => {
                    good += 1;
                    unordered +=
                        u64::from(!mapping.is_for_licences() && is_unordered(&row.record, &mut before));
                    if good <= PRINTED {
                        print(row)?;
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
        counts.add_file(&rows);
        rows.warnings().iter().try_for_each(console::note)?;
        if let Some(what) = no_rows_message(file, &rows) {
            bad += 1;
            console::note(what)?;
        }
    }
    super::note_replaced(counts)?;
    if import.rules == RulesVersion::MEMBERSHIP {
        super::note_unordered(unordered, "would get")?;
    }
    let what = "dry run: nothing was written or compared with the ledger";
    console::note(format_args!(
        "{good} rows would become records, {bad} could not be read, {} were skipped; {what}",
        counts.skipped
    ))?;
    Ok(if bad == 0 { Exit::Ok } else { Exit::Malformed })
}
