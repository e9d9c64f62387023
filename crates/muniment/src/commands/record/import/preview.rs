//! `muniment record import --dry-run`: shows the records that the rows would become.

use std::time::Duration;

use muniment_client::Client;
use muniment_core::v1::record::Body;
use muniment_import::{Counts, Job, LicenceForecast, LicencePreview, no_rows_message};
use muniment_io::console;
use muniment_log_parser::event::WITHHELD;
use muniment_log_parser::{Import, IntakeError, Mapping, Row, RowError, Rows, event};

use super::progress::Bar;
use crate::exit::Exit;
use crate::proto_json;

const PRINTED: u64 = 3;
/// How long a dry run waits for the rules version.
const TIMEOUT: Duration = Duration::from_secs(5);

pub(super) async fn run(client: &Client, mut job: Job) -> anyhow::Result<Exit> {
    let is_reachable = read_ledger_inputs(client, &job.mapping, &mut job.import).await?;
    super::check_rules(&job.import)?;

    if !job.mapping.is_for_licences() {
        return preview(&job, None);
    }

    // Before the first import there is no key, and a dry run must not create one.
    if is_reachable && job.key_file.exists() {
        let compared = LicencePreview::with_ledger(client, &job, &Bar::new()).await;
        match compared {
            Ok(licences) => return preview(&job, Some(licences)),
            Err(error) => console::note(format_args!("an import would fail: {}", console::describe(&error)))?,
        }
    }
    preview(&job, Some(LicencePreview::without_ledger(client, &job)?))
}

/// Reads from the ledger what a real import would. A mapping without `granted_to` needs no ledger. Returns
/// whether a member responded.
async fn read_ledger_inputs(client: &Client, mapping: &Mapping, import: &mut Import) -> anyhow::Result<bool> {
    if mapping.needs_grants() {
        return super::read_ledger_inputs(client, mapping, import).await.map(|()| true);
    }

    let request = muniment_import::read_rules(client, import);
    let has_responded = matches!(tokio::time::timeout(TIMEOUT, request).await, Ok(Ok(())));
    if !has_responded {
        console::note(format_args!(
            "no member told the rules version, so this assumes version {}",
            import.rules.0
        ))?;
    }
    Ok(has_responded)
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
fn preview(job: &Job, mut licences: Option<LicencePreview>) -> anyhow::Result<Exit> {
    let Job { files, complete, mapping, import, .. } = job;
    let mut good = 0;
    let mut bad = 0;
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

        while let Some(row) = rows.next() {
            if let Some(licences) = &mut licences {
                licences.add(file, &rows, &row)?;
            }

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

    let forecast = licences.map(|licences| licences.finish(&Bar::new())).transpose()?;
    forecast.map_or(Ok(()), note_forecast)?;

    let is_compared = forecast.is_some_and(|forecast| forecast.is_compared);
    let (good_rows, done) = if is_compared {
        ("were compared with the ledger", "written")
    } else {
        ("would become records", "written or compared with the ledger")
    };
    console::note(format_args!(
        "{good} rows {good_rows}, {bad} could not be read, {} were skipped; dry run: nothing was {done}",
        counts.skipped
    ))?;

    let has_conflict = forecast.is_some_and(|forecast| forecast.conflicts > 0);
    Ok(if bad == 0 && !has_conflict { Exit::Ok } else { Exit::Malformed })
}

fn note_forecast(forecast: LicenceForecast) -> std::io::Result<()> {
    let LicenceForecast { is_compared, records, revoked, transferred, superseded, conflicts } = forecast;
    let condition = if is_compared { "" } else { "if the ledger has none of them yet, " };

    console::note(format_args!(
        "{condition}{revoked} licences would be revoked, and {transferred} would change hands; {records} records \
         would be written; {superseded} rows are superseded, and {conflicts} conflict"
    ))
}
