//! `munimentd recover`: salvages a ledger that has lost its majority, and prepares its successor.

mod decisions;
mod governance;
mod histories;
mod missing_records;
mod proofs;
mod resubmit;
mod sources;

use std::fmt::Write as _;
use std::fs;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context as _, ensure};
use clap::Args;
use muniment_core::checkpoint::Checkpoint;
use muniment_core::roster::Roster;
use muniment_raft::{Environment as _, SystemEnvironment};
use serde::Serialize;

use crate::founding::{self, TRUST_FILE};
use crate::output::{Outcome, Output};
use crate::setup::write;
use histories::{History, Survey};
use sources::Sources;

/// The exit code if the results are written, but a source or a part of one could not be used.
const INCOMPLETE: u8 = 3;

/// Arguments of `munimentd recover`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// What has survived: data directories of stopped members and replicas, backups, receipts, saved answers
    /// and checkpoints. They are only read.
    #[arg(required = true, value_name = "SOURCE")]
    sources: Vec<PathBuf>,
    /// The old ledger's founding file, or a roster.
    #[arg(long, value_name = "FILE")]
    founding: PathBuf,
    /// The successor's origin. It must differ from the old one.
    #[arg(long, value_name = "ORIGIN")]
    new_origin: String,
    /// A new directory for the results. It needs space for a copy of each source.
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    /// Memory for each source's changed objects before they move to disk; up to three times as much is used.
    #[arg(long, value_name = "BYTES", default_value_t = muniment_object_store::SPILL_BYTES, value_parser = clap::value_parser!(u64).range(4_096..))]
    spill_bytes: u64,
    #[command(flatten)]
    output: Output,
}

#[derive(Serialize)]
struct RecoverOutput {
    complete: bool,
}

/// Writes the results, and prints the report. Fails if the new origin is the old one, or no source has a
/// cosigned checkpoint.
pub(crate) fn run(
    Arguments { sources, founding, new_origin, out, spill_bytes, output }: &Arguments,
) -> anyhow::Result<ExitCode> {
    let roster = founding::read(founding)?;
    ensure!(
        !new_origin.trim().eq_ignore_ascii_case(&roster.founding().origin),
        "--new-origin is the old ledger's origin. Lost members may have cosigned more than has survived, so a \
         second history under that name could contradict their receipts; choose another name"
    );

    let is_used = fs::read_dir(out).is_ok_and(|mut entries| entries.next().is_some());
    ensure!(!is_used, "{} is not empty; name a new directory", out.display());
    if let Some(missing) = sources.iter().find(|source| matches!(source.try_exists(), Ok(false))) {
        anyhow::bail!("{} does not exist", missing.display());
    }

    let work = out.join("work");
    let recovered = recover(sources, roster, new_origin, (out, &work), *spill_bytes);
    if work.exists() {
        fs::remove_dir_all(&work).with_context(|| format!("cannot remove {}", work.display()))?;
    }

    let (report, is_complete) = recovered?;
    output.print(Outcome::with_message(report, RecoverOutput { complete: is_complete }))?;
    if is_complete {
        return Ok(ExitCode::SUCCESS);
    }

    let advice = "see \"What is missing\" in the report before you use the results";
    writeln!(io::stderr(), "munimentd: not all of the sources could be used; {advice}")?;
    Ok(ExitCode::from(INCOMPLETE))
}

/// Returns the report, and whether all of every source was used.
fn recover(
    paths: &[PathBuf],
    roster: Roster,
    new_origin: &str,
    (out, work): (&Path, &Path),
    spill_bytes: u64,
) -> anyhow::Result<(String, bool)> {
    let Sources { roster, archives, checkpoints, mut leaves, lines, unused } =
        Sources::read(paths, roster, (work, spill_bytes))?;

    let founding = roster.founding();
    let mut report = format!("Ledger {}, ID {}\n\nSources\n", founding.origin, founding.ledger_id());
    lines.iter().try_for_each(|line| writeln!(report, "  {line}"))?;
    ensure!(
        !checkpoints.is_empty(),
        "no source has a cosigned checkpoint, so nothing can be recovered\n\n{report}\n{}",
        unused.join("\n")
    );

    let survey = Survey::of(archives, &checkpoints);
    let is_complete = unused.is_empty() && !survey.has_gaps();
    write!(report, "{}{}", survey.survivors(), survey.missing(&unused))?;
    leaves.extend(survey.unshared_decisions());

    for (number, checkpoint) in (1..).zip(survey.anchors()) {
        write(&out.join(format!("anchor-{number}.json")), anchor(checkpoint)?)?;
    }

    writeln!(report, "\nWritten to {}", out.display())?;
    for (number, history) in (1..).zip(survey.histories) {
        let name = format!("history-{number}");
        let usage = match history.checkpoint {
            Some(_) => "serve it with `munimentd replica --offline`",
            None => "it cannot be served without a checkpoint of its leaves",
        };
        writeln!(report, "  {name}/data: {usage}")?;

        let mut files = resubmit::Files::new(&roster, (out, &name));
        decisions::each(&history.archive, &leaves, SystemEnvironment.now(), |decision| files.add(decision))?;
        report.push_str(&files.finish()?);

        let proposals = governance::lines(&history.archive.view().state, &roster, SystemEnvironment.now())?;
        write(&out.join(&name).join("governance.jsonl"), proposals.concat())?;
        writeln!(
            report,
            "  {name}/governance.jsonl: {} proposals of roles and party lists",
            proposals.len()
        )?;

        save_history(history, &roster, &out.join(name))?;
    }

    write(&out.join(TRUST_FILE), roster.trust_file().to_json())?;
    write(&out.join("roster"), roster.encode())?;

    write!(
        report,
        "  anchor-*.json, {TRUST_FILE}, roster, report.txt\n\nNext\n  \
         1. Stop the old members for good, and keep the sources.\n  \
         2. Found a new ledger with --origin {new_origin} and new keys.\n  \
         3. Submit each anchor-*.json to it with `muniment record submit`.\n  \
         4. One bureau submits governance.jsonl, and the others approve each proposal.\n  \
         5. Each bureau submits its file in resubmit/, and decides anew about each line in review/.\n\
         Old receipts still verify with the old trust file."
    )?;
    write(&out.join("report.txt"), format!("{report}\n"))?;
    Ok((report, is_complete))
}

/// Moves a history's archive into `dir`, with its checkpoint.
fn save_history(
    History { archive, checkpoint, .. }: History,
    roster: &Roster,
    dir: &Path,
) -> anyhow::Result<()> {
    if let Some(checkpoint) = &checkpoint {
        archive.keep(checkpoint, roster)?;
        write(&dir.join("checkpoint"), checkpoint.to_note())?;
    }

    let data = archive.dir();
    drop(archive);
    fs::create_dir_all(dir)
        .and_then(|()| fs::rename(&data, dir.join("data")))
        .and_then(|()| fs::File::open(dir)?.sync_all())
        .with_context(|| format!("cannot move {} to {}", data.display(), dir.display()))
}

/// The record with which the successor anchors a checkpoint, as `muniment record submit` takes it.
fn anchor(checkpoint: &Checkpoint) -> anyhow::Result<String> {
    use muniment_core::v1::{Actor, Anchor, Record, Time, anchor::Anchored, record::Body};

    let line = resubmit::line(&Record {
        actor: Some(Actor { system: "system:munimentd-recover".to_owned(), ..Actor::default() }),
        occurred_at: Some(Time::at(SystemEnvironment.now())),
        // It is submitted once the successor runs, which may be days later.
        historic: true,
        body: Some(Body::Anchor(Anchor {
            anchored: Some(Anchored::Checkpoint(checkpoint.to_note().into())),
        })),
        ..Record::default()
    })?;
    Ok(format!("{line}\n"))
}
