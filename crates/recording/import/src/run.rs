//! One import from start to end: read what the ledger has, write the other rows, and read them back.

use std::sync::Arc;
use std::sync::mpsc::Receiver;

use futures::channel::mpsc;
use futures::{StreamExt as _, stream};
use muniment_client::{Answered, Class, Client, Prepared, StreamOptions, Submitted};
use muniment_proto::submission::Level;
use parking_lot::Mutex;

use crate::department::is_out_of_scope;
use crate::error::During as _;
use crate::history::History;
use crate::input_file::InputFile;
use crate::key_check::{open_key, open_unchecked_key};
use crate::problems::Problems;
use crate::reader::{Counts, Reader, Sent};
use crate::recognise::{ReadBack, Recogniser};
use crate::spool::Spool;
use crate::wanted::Wanted;
use crate::{
    ImportError, ImportLock, Job, Observer, Progress, Quotas, Report, licences, on_thread, state_dir_of,
};

const READ_AHEAD_BATCHES: usize = 4;

/// The totals of the ledger's responses.
#[derive(Default)]
struct Written {
    appended: u64,
    /// Rows that another import wrote meanwhile.
    duplicates: u64,
    /// Duplicates whose stream positions the other import may have used for different rows.
    unplaced: u64,
    flagged: u64,
    first_leaf: Option<u64>,
    last_leaf: Option<u64>,
}

/// Imports logs or a licence registry. For a catalogue or grants, use [`crate::Sheet`]. The client needs a state directory. To accept a new key, call
/// [`crate::open_key`] first.
///
/// # Errors
/// What ended the import early. Running the same import again is safe.
pub async fn run(client: &Client, job: Job, observer: Arc<dyn Observer>) -> Result<Report, ImportError> {
    let dir = state_dir_of(client)?;
    let files: Vec<InputFile> = job.files.iter().map(|file| InputFile::new(file)).collect();
    let wanted = Wanted::of_files(&job, &files);
    let key = if wanted.as_ref().is_none_or(Wanted::needs_earlier_key) {
        open_key(client, job.import.submitter, &job.key_file, false, &*observer).await?
    } else {
        open_unchecked_key(dir, &job.key_file, &*observer)?
    };

    let _lock = ImportLock::for_import(dir, &*observer).await?;
    observer.progress(Progress::Reading(0));
    if job.mapping.is_for_licences() {
        return Box::pin(licences::run(client, (job, files), (key, dir), observer)).await;
    }

    let history =
        Box::pin(History::open(client, &job, (key.clone(), dir), wanted, Arc::clone(&observer))).await?;

    let making = || format!("create files in {}", dir.display());
    let problems = Problems::new(Arc::clone(&observer), job.rejects.clone(), dir).during(making)?;
    let problems = Arc::new(Mutex::new(problems));
    let strict = job.strict;

    let (records, prepared) = mpsc::channel(READ_AHEAD_BATCHES);
    let (sent, sent_rows) = std::sync::mpsc::channel();
    let reader = Reader {
        client: client.clone(),
        recogniser: Recogniser::new(history, key, &job, dir).during(making)?,
        job,
        held: Vec::new(),
        observer: Arc::clone(&observer),
        bytes: (0, files.iter().map(|file| file.bytes).sum()),
        problems: Arc::clone(&problems),
        records,
        batch: Vec::new(),
        batch_bytes: 0,
        sent,
        spool: Spool::new(dir),
        quotas: Quotas::default(),
        counts: Counts::default(),
    };

    let reading = on_thread("the row reader", move || reader.read(&files));
    let written = write(client, prepared, sent_rows, strict, &problems).await;
    let (counts, mut recogniser) = reading.await?;

    let problems = Arc::into_inner(problems)
        .ok_or_else(|| ImportError::unexpected("the row reader is still running"))?;
    let mut problems = problems.into_inner();

    // If the import ended early, leave the rejects file unchanged, because it may be the input.
    let mut written = written?;
    let found = read_back(&mut recogniser, &problems).await;
    // The rows of an imported rejects file may be in no other file.
    let finished = problems.finish(matches!(found, Ok(ReadBack { missing: 0, .. })));

    let ReadBack { missing, written_twice } = found?;
    written.subtract_missing(missing, &mut problems)?;
    finished?;

    Ok(report(counts, &written, written_twice, &problems))
}

fn report(counts: Counts, written: &Written, written_twice: u64, problems: &Problems) -> Report {
    let Written { appended, duplicates, flagged, first_leaf, last_leaf, .. } = *written;
    let Problems { unreadable, refused, ambiguous: doubtful, files: bad_files, .. } = *problems;

    Report {
        counts,
        appended,
        duplicates,
        doubled: written_twice,
        flagged,
        first_leaf,
        last_leaf,
        unreadable,
        refused,
        doubtful,
        bad_files,
        ..Report::default()
    }
}

/// Writes records as they arrive, and reports those that the ledger refuses.
async fn write(
    client: &Client,
    prepared: mpsc::Receiver<Vec<Prepared>>,
    sent: Receiver<Sent>,
    strict: bool,
    problems: &Mutex<Problems>,
) -> Result<Written, ImportError> {
    // Another import may write the same rows. All outcomes are read back together at the end.
    let options = StreamOptions { wait_for: Level::Committed, skip_refused: !strict, leave_unplaced: true };
    let mut responses = std::pin::pin!(client.submit_stream(prepared.flat_map(stream::iter), options));

    let mut written = Written::default();
    while let Some(response) = responses.next().await {
        let Answered { result, .. } = response.map_err(ImportError::stopped)?;
        let Sent { source, at, text, position_line } = sent
            .try_recv()
            .map_err(|_| ImportError::unexpected("received a result without a matching row"))?;

        let why = match result {
            Ok(submitted) => {
                written.count(&submitted);
                continue;
            }
            // The outcome of this row is unknown, and no later row was written.
            Err(error) if error.class() == Class::Unavailable => return Err(ImportError::stopped(error)),
            // Every further row would fail the same way.
            Err(source) if source.class() == Class::NotPermitted && !is_out_of_scope(&source) => {
                return Err(ImportError::Stopped { consequence: "the import stopped early", source });
            }
            Err(error) => format!("{error}; {}", error.advice()),
        };

        let mut problems = problems.lock();
        problems.refused += 1;
        problems.report(format_args!("{}: {at}: {why}", source.file.display()))?;
        problems.save_reject(&source, &position_line, text.as_ref())?;
    }
    Ok(written)
}

/// Checks that the ledger lists every written row that it acknowledged.
async fn read_back(recogniser: &mut Recogniser, problems: &Problems) -> Result<ReadBack, ImportError> {
    Box::pin(recogniser.history.read_back()).await?;
    let mut found = recogniser.end_import().during(|| "verify the imported rows")?;
    // Refused rows are absent too, but were already reported.
    found.missing = found.missing.saturating_sub(problems.refused);
    Ok(found)
}

impl Written {
    /// Counts a row. A duplicate's leaf and flags belong to the import that wrote it.
    fn count(&mut self, submitted: &Submitted) {
        if submitted.duplicate {
            self.duplicates += 1;
        } else {
            self.appended += 1;
        }
        self.unplaced += u64::from(submitted.place.is_none());
        if let Some(place) = submitted.place.filter(|_| !submitted.duplicate) {
            self.flagged += u64::from(place.verdict.0 != 0);
            self.first_leaf = Some(self.first_leaf.map_or(place.leaf.0, |leaf| leaf.min(place.leaf.0)));
            self.last_leaf = self.last_leaf.max(Some(place.leaf.0));
        }
    }

    /// Corrects the totals for rows that the ledger does not list.
    fn subtract_missing(&mut self, lost: u64, problems: &mut Problems) -> Result<(), ImportError> {
        if lost > self.unplaced {
            return Err(ImportError::Unexpected(format!(
                "the ledger acknowledged {lost} rows that it does not list: notify the operators"
            )));
        }

        if lost > 0 {
            self.duplicates -= lost;
            problems.refused += lost;
            problems.report(format_args!(
                "{lost} rows are not in the ledger because a concurrent import took their stream positions: \
                 import the same files again"
            ))?;
        }
        Ok(())
    }
}
