//! The import of a licence registry.
//!
//! A licence's key is its issuer and number. Its terms and joint holders can be in rows anywhere in the export.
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
mod lookalike;
mod nameless;
mod plan;
mod preview;
mod reader;
mod recorded;
mod row;

use std::ops::ControlFlow;
use std::path::Path;
use std::sync::Arc;

use futures::stream;
use muniment_client::Client;
use muniment_core::UnixMillis;
use muniment_proto::header::Freshness;
use muniment_reader::ReadPoint;
use parking_lot::Mutex;
use tokio::sync::mpsc;

use self::compare::Basis;
use self::conflict::Conflict;
use self::export::Export;
use self::export_time::ExportTime;
use self::issuers::Issuers;
use self::known::Registry;
use self::plan::unrecorded_summary;
pub use self::preview::{LicenceForecast, LicencePreview};
use self::reader::Reader;
use crate::department::Department;
use crate::error::During as _;
use crate::input_file::InputFile;
use crate::key::ImportKey;
use crate::problems::Problems;
use crate::register::{Batches, Plan, Writer};
use crate::{Counts, ImportError, Job, Observer, Progress, Report, on_thread};

const UNREAD_ROWS: &str = "the unread rows may have newer terms or further holders of these licences";

/// Imports the files of one export. `dir` is the state directory.
pub(crate) async fn run(
    client: &Client,
    (job, files): (Job, Vec<InputFile>),
    (key, dir): (ImportKey, &Path),
    observer: Arc<dyn Observer>,
) -> Result<Report, ImportError> {
    let exported = ExportTime::check(dir, &job)?;
    let read_point = ReadPoint::of(&client.parties(Freshness::Linearizable).await?);
    let issuers = Issuers::read(client).await?;
    let department = Department::read(client, job.import.submitter).await?;
    let registry = Arc::new(Registry::new(client, dir, key, &job.import, issuers, department));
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

    // An export that could not be read must not keep out the last intact one, which may have a revocation.
    let has_good_row = counts.rows > problems.lock().unreadable;
    let exported = exported.filter(|_| is_whole && has_good_row);
    if let Some(exported) = &exported {
        exported.admit()?;
    }

    let (batches, mut planned) = mpsc::channel(1);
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
    let planned = stream::poll_fn(move |context| planned.poll_recv(context));
    let (report, last_accepted) = writer.write(planned, progress).await?;
    if let Some(summary) = unrecorded_summary(planning.await?) {
        observer.note(&summary)?;
    }

    // Otherwise the rejects file stays unchanged, because it may be the input.
    if is_whole {
        problems.lock().finish(true)?;
    } else {
        let exception = if report.records > 0 { " but those suspensions" } else { "" };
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

/// Compares each licence with the ledger, and sends the plans to the [`Writer`] until that stops. Returns the number of
/// terms that are not wholly recorded.
fn plan_batches(
    export: Export,
    basis: &Basis,
    writer: &mpsc::Sender<Vec<Plan<Conflict>>>,
) -> Result<usize, ImportError> {
    let mut batches = Batches::new();
    let mut unrecorded = 0;

    export.each(|group| {
        let plan = basis.plan(group)?;
        unrecorded += plan.unrecorded.len();

        let has_stopped =
            batches.add(vec![plan.into()]).is_some_and(|full| writer.blocking_send(full).is_err());
        Ok(if has_stopped { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
    })?;

    // A writer that has stopped reports the reason itself.
    drop(writer.blocking_send(batches.finish()));
    Ok(unrecorded)
}
