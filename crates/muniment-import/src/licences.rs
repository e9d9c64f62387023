//! The import of a licence registry.
//!
//! A licence has an identity of its own, its issuer and number, so files, positions and streams play no part.
//! Each run adds the bureau's new licence records to a table on disk, and compares the rows with that. The
//! table has only what the ledger listed, so a run that was interrupted is simply started again.

mod compare;
mod issuers;
mod known;
mod newest;
mod reader;
mod writer;

use std::path::Path;
use std::sync::Arc;

use anyhow::Context as _;
use muniment_client::{Class, Client, Error};
use parking_lot::Mutex;
use tokio::sync::mpsc;

use self::known::Registry;
use self::reader::Reader;
use self::writer::Writer;
use crate::input_file::InputFile;
use crate::key::ImportKey;
use crate::problems::Problems;
use crate::spool::Spool;
use crate::{Counts, Job, Observer, Progress, Report};

/// Imports files of licences one after another. `dir` is the state directory.
pub(crate) async fn run(
    client: &Client,
    (job, files): (Job, Vec<InputFile>),
    (key, dir): (ImportKey, &Path),
    observer: Arc<dyn Observer>,
) -> anyhow::Result<Report> {
    newest::admit(dir, &job)?;
    let making = || format!("create files in {}", dir.display());
    let registry = Registry::new(client, dir, key.clone(), &job.import).await?;
    let known = registry.read(client, |records| observer.progress(Progress::Reading(records))).await?;

    let problems = Problems::new(Arc::clone(&observer), job.rejects.clone(), dir).with_context(making)?;
    let problems = Arc::new(Mutex::new(problems));
    let (import, exported, strict) = (job.import.clone(), job.exported, job.strict);
    let writer =
        Writer { client, known, import, exported, problems: &problems, strict, report: Report::default() };
    let (chunks, read) = mpsc::channel(1);
    let reader = Reader {
        job,
        key,
        observer: Arc::clone(&observer),
        problems: Arc::clone(&problems),
        chunks,
        chunk: Vec::new(),
        spool: Spool::new(dir),
        counts: Counts::default(),
    };
    let reading = tokio::task::spawn_blocking(move || reader.read(&files));
    let written = writer.write(read).await;
    let counts = reading.await.context("the row reader stopped early")?;
    // If the import ended early, leave the rejects file unchanged, because it may be the input.
    let (report, counts) = (written?, counts?);
    problems.lock().finish(true)?;

    if report.licence_records > 0 {
        // The next run then need not read these records. If this fails, it does.
        match registry.read(client, |records| observer.progress(Progress::Verifying(records))).await {
            Ok(_) => {}
            Err(error) if is_tampering(&error) => return Err(error),
            Err(error) => observer.note(&format!("the new records were not read back: {error:#}"))?,
        }
    }

    let problems = problems.lock();
    Ok(Report {
        counts: Counts { known: report.counts.known, ..counts },
        unreadable: problems.unreadable,
        bad_files: problems.files,
        ..report
    })
}

fn is_tampering(error: &anyhow::Error) -> bool {
    error.downcast_ref::<Error>().is_some_and(|error| error.class() == Class::Tampered)
}
