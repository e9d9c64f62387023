//! The import of a licence registry.
//!
//! A licence has an identity of its own, its issuer and number, so files, positions and streams play no part.
//! Its terms and joint holders can be in rows anywhere in the export, so all rows are read before any is written.
//!
//! Each run adds the bureau's new licence records to a table on disk, and compares each licence's rows with that.
//! The table has only what the ledger listed, so a run that was interrupted is simply started again.

mod compare;
mod conflict;
mod export;
mod export_time;
mod fact;
mod issuers;
mod known;
mod listing;
mod nameless;
mod plan;
mod preview;
mod reader;
mod recorded;
mod row;
mod writer;

use std::path::Path;
use std::sync::Arc;

use muniment_client::Client;
use muniment_core::UnixMillis;
use muniment_proto::header::Freshness;
use muniment_reader::ReadPoint;
use parking_lot::Mutex;
use tokio::sync::mpsc;

use self::compare::Basis;
use self::export::Export;
use self::export_time::ExportTime;
use self::issuers::Issuers;
use self::known::Registry;
pub use self::preview::{LicenceForecast, LicencePreview};
use self::reader::Reader;
use self::writer::{Writer, plan_batches};
use crate::error::During as _;
use crate::input_file::InputFile;
use crate::key::ImportKey;
use crate::problems::Problems;
use crate::{Counts, ImportError, Job, Observer, Progress, Report, on_thread};

const UNREAD_ROWS: &str = "the unread rows may have newer terms or further holders of these licences";

/// Imports the files of one export. `dir` is the state directory.
pub(crate) async fn run(
    client: &Client,
    (job, files): (Job, Vec<InputFile>),
    (key, dir): (ImportKey, &Path),
    observer: Arc<dyn Observer>,
) -> Result<Report, ImportError> {
    let exported = ExportTime::admit(dir, &job)?;
    let read_point = ReadPoint::of(&client.parties(Freshness::Linearizable).await?);
    let issuers = Issuers::read(client).await?;
    let registry = Arc::new(Registry::new(client, dir, key, &job.import, issuers));
    let known = registry.read(client, |records| observer.progress(Progress::Reading(records))).await?;
    let basis = Basis::new(known, job.mapping.kind(), job.import.clone(), exported.clone());

    let making = || format!("create files in {}", dir.display());
    let problems = Problems::new(Arc::clone(&observer), job.rejects.clone(), dir).during(making)?;
    let problems = Arc::new(Mutex::new(problems));
    let strict = job.strict;
    let now = job.import.now;

    let reader = Reader {
        export: Export::new(registry, dir, job.rejects.is_some()).during(making)?,
        job,
        observer: Arc::clone(&observer),
        problems: Arc::clone(&problems),
        counts: Counts::default(),
        is_whole: true,
    };
    let (export, counts) = on_thread("the row reader", move || reader.read(&files)).await?;
    let is_whole = export.is_whole;

    let (batches, planned) = mpsc::channel(1);
    let planning = on_thread("the comparison", move || plan_batches(export, &basis, &batches));

    let writer = Writer {
        client,
        read_point,
        problems: &problems,
        strict,
        report: Report::default(),
        last_accepted: UnixMillis(0),
    };
    let progress = |rows| observer.progress(Progress::Writing { rows, total: counts.rows });
    let (report, last_accepted) = writer.write(planned, progress).await?;
    planning.await?;

    // Otherwise the rejects file stays unchanged, because it may be the input.
    if is_whole {
        problems.lock().finish(true)?;
    } else {
        let exception = if report.licence_records > 0 { " but those suspensions" } else { "" };
        observer.note(&format!("nothing was written{exception}, because {UNREAD_ROWS}"))?;
    }

    if let Some(exported) = exported {
        // The ledger's clock may be ahead of this machine's.
        exported.finish(now().max(last_accepted))?;
    }

    let problems = problems.lock();
    Ok(Report {
        counts: Counts { known: report.counts.known, ..counts },
        unreadable: problems.unreadable + report.unreadable,
        bad_files: problems.files,
        ..report
    })
}
