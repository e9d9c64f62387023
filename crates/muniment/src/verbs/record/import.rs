//! `muniment record import`: rows of foreign files through a mapping. What the ledger has is not written again, whatever its file
//! is called; what it does not have is written, or named.

mod answers;
mod key;
mod known;
mod moments;
mod named;
mod origin;
mod preview;
mod problems;
mod reader;
mod recognise;
mod spool;
mod tally;

use std::path::Path;
use std::sync::mpsc::Receiver;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use anyhow::{Context as _, anyhow};
use futures::channel::mpsc;
use futures::{StreamExt as _, stream};
use indicatif::{ProgressBar, ProgressStyle};
use muniment_client::{Answered, Class, Client, Error, Prepared, StreamOptions, Submitted};
use muniment_core::Reason;
use muniment_intake::{Import, Mapping, Rows};
use muniment_proto::submission::Level;
use serde_json::json;

use self::key::ImportKey;
use self::known::Known;
use self::named::Named;
use self::problems::Problems;
use self::reader::{Counts, Reader, Sent, TOGETHER};
use self::recognise::{ReadBack, Recogniser};
use self::spool::Spool;
use super::ImportArguments;
use crate::console;
use crate::exit::{Exit, UsageError};
use crate::mappings;
use crate::rows::print_one;
use crate::utc::now;

/// Rows that are read ahead of what is sent.
const AHEAD: usize = 1_024;

/// What the ledger answered.
#[derive(Default)]
struct Written {
    appended: u64,
    /// Rows that another import wrote meanwhile.
    duplicates: u64,
    /// Among these: those to whose places it may have written other rows.
    unplaced: u64,
    flagged: u64,
    first_leaf: Option<u64>,
    last_leaf: Option<u64>,
}

/// Imports files one after another.
pub(super) async fn import(
    client: &Client,
    key_file: &Path,
    arguments: ImportArguments,
) -> anyhow::Result<Exit> {
    let mapping = mapping(&arguments)?;
    if let Some(rejects) = &arguments.rejects {
        problems::check_place(rejects)?;
    }
    let submitter = client.bureau().ok_or_else(|| {
        UsageError("the context has no bureau: run `muniment context set NAME --bureau NUMBER`".to_owned())
    })?;
    let citations = arguments.citations.iter().cloned().collect();
    let import = Import { ledger_id: client.trust().ledger_id, submitter, citations, now };
    if arguments.dry_run {
        return preview::preview(&arguments.files, arguments.complete, &mapping, &import);
    }
    let dir = client.state_dir().context("the client has no state directory")?;
    let files: Vec<Named> = arguments.files.iter().map(|file| Named::new(file)).collect();
    known::insist_on_key(dir, key_file)?;
    let key = ImportKey::open(key_file)?;
    let known = Known::open(dir, client, submitter, key.clone()).await?;
    let events = known.read(client, &bar(None, "reading existing records: {pos}")?).await?;

    let sizes = files.iter().map(|file| file.bytes);
    let bar = bar(Some(sizes.sum()), "importing {wide_bar} {bytes} of {total_bytes}, {msg}, {eta} left")?;
    let making = || format!("create files in {}", dir.display());
    let problems = Problems::new(bar.clone(), arguments.rejects.clone(), dir).with_context(making)?;
    let problems = Arc::new(Mutex::new(problems));
    let (records, prepared) = mpsc::channel(AHEAD / TOGETHER);
    let (sent, sent_rows) = std::sync::mpsc::channel();
    let recogniser = Recogniser::new(events, key, &mapping, dir);
    let reader = Reader {
        client: client.clone(),
        mapping,
        import,
        recogniser: recogniser.with_context(making)?,
        held: Vec::new(),
        complete: arguments.complete,
        equal_rows: arguments.equal_rows,
        strict: arguments.strict,
        rejects: arguments.rejects.clone(),
        bar: bar.clone(),
        problems: Arc::clone(&problems),
        records,
        together: Vec::new(),
        sent,
        spool: Spool::new(dir),
        counts: Counts::default(),
    };
    let reading = tokio::task::spawn_blocking(move || reader.read(&files));
    let written = write(client, prepared, sent_rows, arguments.strict, &problems).await;
    let (counts, mut recogniser) = reading.await.context("the row reader stopped early")??;
    bar.finish_and_clear();
    let problems = Arc::into_inner(problems).context("the row reader is still running")?;
    let mut problems = problems.into_inner().unwrap_or_else(PoisonError::into_inner);
    // Where the import ended early, the file for rejects stays as it was: it may be what was imported.
    let mut written = written?;
    let found = read_back(client, &known, &mut recogniser, &problems).await;
    // What was imported may be in no other file.
    let finished = problems.finish(matches!(found, Ok(ReadBack { missing: 0, .. })));
    let ReadBack { missing, doubled } = found?;
    written.lose(missing, &mut problems)?;
    finished?;
    report(&arguments, counts, &written, doubled, &problems)?;
    tell_of_withheld(counts)?;
    tell_of_equal_rows(counts, doubled)?;
    if counts.holes > 0 {
        console::note(format_args!(
            "skipped {} runs of NUL bytes: either a crash lost the rows there, or the writer preallocated \
             the space",
            counts.holes
        ))?;
    }
    let is_whole = problems.unreadable + problems.refused + problems.doubtful + problems.files == 0;
    Ok(if is_whole { Exit::Ok } else { Exit::Malformed })
}

/// What to do about a call that ended an import.
pub(crate) fn advice(error: &Error) -> String {
    let first = match error {
        Error::Unreachable { .. } | Error::OutcomeUnknown { .. } => {
            "check the address of your own bureau's member, and that it is running"
        }
        error if matches!(error.reason(), Some(Reason::NotLeader | Reason::Overloaded)) => "wait",
        error if error.class() == Class::Tampered => return error.advice().to_owned(),
        error => error.advice(),
    };
    format!("{first}; then run the same import again: rows already in the ledger are skipped")
}

/// The mapping for the logs of the server that the user names.
fn mapping(arguments: &ImportArguments) -> anyhow::Result<Mapping> {
    let mapping = mappings::read(&arguments.mapping)?;
    mappings::warn_of_placeholder(&arguments.mapping)?;
    match &arguments.terminal {
        Some(name) => Ok(mapping.of_terminal(name)),
        None if mapping.needs_terminal() => {
            let (file, what) = (arguments.mapping.display(), "name it with `--terminal NAME`");
            Err(UsageError(format!("{file} reads logs that don't name their server: {what}")).into())
        }
        None => Ok(mapping),
    }
}

/// Says how much the ledger does not learn: few values where some people send what it refuses, and many where something else is wrong.
fn tell_of_withheld(Counts { withheld, .. }: Counts) -> anyhow::Result<()> {
    if withheld > 0 {
        console::note(format_args!(
            "{withheld} values that the ledger would refuse were replaced by the mapping's `refused` text. \
             If that is unexpectedly many, check the mapping's fields and `encoding`"
        ))?;
    }
    Ok(())
}

/// Says where an import judged by what is most likely.
fn tell_of_equal_rows(Counts { copied, repeated, .. }: Counts, doubled: u64) -> anyhow::Result<()> {
    if doubled > 0 {
        console::note(format_args!(
            "a concurrent import also wrote {doubled} of these rows: the ledger has them twice, and flags \
             those with IDs (S04). Run imports one at a time, or with the same state directory so that they \
             queue"
        ))?;
    }
    if copied > 0 {
        console::note(format_args!(
            "{copied} rows were skipped as copies of rows from other files. If these are separate logs, \
             such as those of other servers or sites, import each with its own `--terminal`"
        ))?;
    }
    if repeated > 0 {
        console::note(format_args!(
            "{repeated} appended rows are identical to rows from other files, which can happen when a log \
             is rotated within a second. If your files overlap, use `--equal-rows same` for later imports"
        ))?;
    }
    Ok(())
}

/// What is wrong with a file that has lines and no row as the mapping describes them, most likely a mistake in it.
fn without_row(file: &Path, rows: &Rows) -> Option<String> {
    let (file, untold, remarks) = (file.display(), rows.untold(), rows.remarks());
    if !rows.lacks_rows() {
        return None;
    }
    if untold > 0 {
        return Some(format!(
            "{file}: every row was skipped, {untold} of them because no row has the field that the \
             mapping's `only` names: correct `only`, or set `remark` to match lines that are not rows"
        ));
    }
    Some(format!(
        "{file}: no rows found; {remarks} container log lines are on another stream, or on stderr and do \
         not match the mapping: check that this is the right log, and the mapping's `format`, `row` and \
         `stream`"
    ))
}

/// Writes records as they come, and names those that the ledger does not take.
async fn write(
    client: &Client,
    prepared: mpsc::Receiver<Vec<Prepared>>,
    sent: Receiver<Sent>,
    strict: bool,
    problems: &Mutex<Problems>,
) -> anyhow::Result<Written> {
    // Another import may write the same rows: what they became is read back at the end, all at once.
    let options = StreamOptions { wait_for: Level::Committed, skip_refused: !strict, leave_unplaced: true };
    let mut answers = std::pin::pin!(client.submit_stream(prepared.flat_map(stream::iter), options));
    let mut written = Written::default();
    while let Some(answer) = answers.next().await {
        let Answered { result, .. } = answer.context(STOPPED)?;
        let Sent { source, at, text, remark } =
            sent.try_recv().context("received a result without a matching row")?;
        let why = match result {
            Ok(submitted) => {
                written.take(&submitted);
                continue;
            }
            // Whether it is there is not known, and nothing after it was written.
            Err(error) if error.class() == Class::Unavailable => return Err(error).context(STOPPED),
            // It would be the same with each further row.
            Err(error) if error.class() == Class::NotPermitted => {
                return Err(error).context("the import stopped early");
            }
            Err(error) => format!("{error}; {}", error.advice()),
        };
        let mut problems = problems.lock().unwrap_or_else(PoisonError::into_inner);
        problems.refused += 1;
        problems.say(format_args!("{}: {at}: {why}", source.file.display()))?;
        problems.keep(&source, &remark, text.as_ref())?;
    }
    Ok(written)
}

/// The context of an error that stops an import.
const STOPPED: &str = "the import stopped early, without saving rejected rows";

/// Reads back what was written: that every row is in the ledger is for the ledger to say. Missing are those that are not, though it
/// acknowledged them.
async fn read_back(
    client: &Client,
    known: &Known,
    recogniser: &mut Recogniser,
    problems: &Problems,
) -> anyhow::Result<ReadBack> {
    let events = known.read(client, &bar(None, "verifying the import: {pos} records")?).await?;
    let mut found = recogniser.end_import(&events).context("verify the imported rows")?;
    // Those that it refused are not there, and were named.
    found.missing = found.missing.saturating_sub(problems.refused);
    Ok(found)
}

impl Written {
    /// Counts a row. Of one that another import wrote, its leaf and flags are that one's.
    fn take(&mut self, submitted: &Submitted) {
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

    /// Takes rows back that the ledger does not list.
    fn lose(&mut self, lost: u64, problems: &mut Problems) -> anyhow::Result<()> {
        if lost > self.unplaced {
            return Err(anyhow!(
                "the ledger acknowledged {lost} rows that it does not list: notify the operators"
            ));
        }
        if lost > 0 {
            self.duplicates -= lost;
            problems.refused += lost;
            problems.say(format_args!(
                "{lost} rows are not in the ledger because a concurrent import took their stream positions: \
                 import the same files again"
            ))?;
        }
        Ok(())
    }
}

fn report(
    arguments: &ImportArguments,
    counts: Counts,
    written: &Written,
    doubled: u64,
    problems: &Problems,
) -> anyhow::Result<()> {
    let there = counts.known + written.duplicates;
    let json = json!({
        "files": arguments.files.len(),
        "rows": counts.rows,
        "appended": written.appended,
        "duplicates": there,
        "copied": counts.copied,
        "repeated": counts.repeated,
        "doubled": doubled,
        "flagged": written.flagged,
        "passed_over": counts.passed_over,
        "withheld": counts.withheld,
        "refused": problems.refused,
        "doubtful": problems.doubtful,
        "bad_rows": problems.unreadable,
        "bad_files": problems.files,
        "first_leaf": written.first_leaf,
        "last_leaf": written.last_leaf,
    });
    let leaf = |leaf: Option<u64>| leaf.map_or_else(|| "-".to_owned(), |leaf| leaf.to_string());
    let lines = [
        ("rows", counts.rows.to_string()),
        ("appended", written.appended.to_string()),
        ("already present", there.to_string()),
        ("flagged", written.flagged.to_string()),
        ("skipped", counts.passed_over.to_string()),
        ("refused", problems.refused.to_string()),
        ("ambiguous", problems.doubtful.to_string()),
        ("bad rows", problems.unreadable.to_string()),
        ("bad files", problems.files.to_string()),
        ("leaves", format!("{} to {}", leaf(written.first_leaf), leaf(written.last_leaf))),
    ];
    print_one(arguments.output, &lines, &json)
}

/// Progress on stderr, drawn only on a terminal.
fn bar(length: Option<u64>, template: &str) -> anyhow::Result<ProgressBar> {
    let bar = length.map_or_else(ProgressBar::new_spinner, ProgressBar::new);
    bar.enable_steady_tick(Duration::from_millis(200));
    Ok(bar.with_style(ProgressStyle::with_template(template)?))
}
