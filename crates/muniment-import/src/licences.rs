//! The import of a licence registry.
//!
//! A licence has an identity of its own, its issuer and number, so files, positions and streams play no part.
//! Each run lists the bureau's licences into a temporary table on disk, and compares the rows with that.
//! Only the export's time is stored, so a run that was interrupted is simply started again.

mod compare;
mod known;
mod newest;
mod reader;
mod writer;

use std::path::Path;
use std::sync::Arc;

use anyhow::Context as _;
use muniment_client::Client;
use parking_lot::Mutex;
use tokio::sync::mpsc;

use self::known::Known;
use self::reader::Reader;
use self::writer::Writer;
use crate::input_file::InputFile;
use crate::key::ImportKey;
use crate::problems::Problems;
use crate::spool::Spool;
use crate::{Counts, Job, Observer, Owners, Progress, Report};

/// Imports files of licences one after another. `dir` takes temporary files.
pub(crate) async fn run(
    client: &Client,
    (job, files): (Job, Vec<InputFile>),
    (key, dir): (ImportKey, &Path),
    owners: &Owners,
    observer: Arc<dyn Observer>,
) -> anyhow::Result<Report> {
    newest::admit(dir, &job)?;
    let making = || format!("create files in {}", dir.display());
    let mut known = Known::new(dir, key.clone(), owners, &job.import).with_context(making)?;
    known.read(client, |records| observer.progress(Progress::Reading(records))).await?;

    let problems = Problems::new(Arc::clone(&observer), job.rejects.clone(), dir).with_context(making)?;
    let problems = Arc::new(Mutex::new(problems));
    let (import, exported, strict) = (job.import.clone(), job.exported, job.strict);
    let writer =
        Writer { client, known, import, exported, problems: &problems, strict, report: Report::default() };
    let (chunks, read) = mpsc::channel(1);
    let reader = Reader {
        job,
        key,
        observer,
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
    let mut problems = problems.lock();
    problems.finish(true)?;
    Ok(Report {
        counts: Counts { known: report.counts.known, ..counts },
        unreadable: problems.unreadable,
        bad_files: problems.files,
        ..report
    })
}
