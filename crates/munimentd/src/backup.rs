//! `munimentd backup`.

mod turn;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context as _, bail, ensure};
use clap::{Args, Subcommand};
use muniment_core::retention::{AGE_MIN_MS, NOTICE_MS};
use muniment_core::trust::TrustFile;
use muniment_core::verify::verify_checkpoint;
use muniment_io::{now, utc};
use muniment_replica::{Backup, BackupCheck, Sizes, has_been_used};
use muniment_storage::{FileDisk, Identity, SEGMENT_BYTES};
use serde::Serialize;
use x509_parser::time::ASN1Time;

use crate::cli::ConfigArguments;
use crate::config::{LinkConfig, ReplicaConfig};
use crate::link::LinkFiles;
use crate::output::{Outcome, Output};
use crate::progress::{size, with_progress};
use crate::{access, describe, founding, fsck, init, print_line};
use turn::Turn;

/// The subcommands.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Back up the ledger from the bureau's running member. Only what DIR lacks is copied.
    ///
    /// Use the configuration that `setup issue --backup` writes, or the member's. The backup has all records,
    /// and no keys. If the command is interrupted, the previous backup in DIR stays valid. Expired reports
    /// that the member has deleted are removed from DIR.
    #[command(
        after_help = "Example:\n  munimentd backup create /backups/hefei --config hefei/munimentd.toml"
    )]
    Create {
        /// A new or empty directory, or an earlier backup.
        dir: PathBuf,
        #[command(flatten)]
        given: ConfigArguments,
    },
    /// Check every byte of a backup's evidence against its cosigned checkpoint, offline.
    ///
    /// Exit code: 0 intact, 1 damaged or incomplete, 2 not checked.
    #[command(after_help = "Example:\n  munimentd backup verify /backups/hefei --trust hefei/trust.json")]
    Verify(VerifyArguments),
    /// Fill a new data directory from a backup, checking every byte.
    ///
    /// A restored member does not vote until all other members have responded and it has caught up. A backup that
    /// is over three years old restores only a replica, because the members may have deleted the reports after it.
    #[command(
        after_help = "Example:\n  munimentd backup restore /backups/hefei --config hefei/munimentd.toml"
    )]
    Restore(RestoreArguments),
}

/// Arguments of `munimentd backup verify`.
#[derive(Debug, Args)]
pub(crate) struct VerifyArguments {
    /// The backup.
    dir: PathBuf,
    /// The ledger's trust file, whose members must have signed the backup. Anyone can forge one that is only
    /// consistent in itself.
    #[arg(long, value_name = "FILE")]
    trust: PathBuf,
    /// Check only one part of the records, such as 3/28, besides the state and all files' lengths. All parts
    /// together check everything, even while the backup grows. With next/28, runs take the parts in turn, and
    /// record the last intact one in DIR.
    #[arg(long, value_name = "N/COUNT", value_parser = Turn::parse)]
    part: Option<Turn>,
    /// Same as `-o json`.
    #[arg(long)]
    json: bool,
}

/// Arguments of `munimentd backup restore`.
#[derive(Debug, Args)]
pub(crate) struct RestoreArguments {
    /// The backup.
    dir: PathBuf,
    #[command(flatten)]
    given: ConfigArguments,
    /// The configuration is a read replica's.
    #[arg(long)]
    replica: bool,
    /// Succeed without a change if the data directory has been used; for init containers.
    #[arg(long)]
    if_needed: bool,
}

pub(crate) fn run(command: &Command, output: Output) -> anyhow::Result<ExitCode> {
    match command {
        Command::Create { dir, given } => {
            output.print(create(dir, given).context("the backup is not complete")?)?
        }
        Command::Restore(arguments) => output.print(restore(arguments)?)?,
        Command::Verify(arguments) => {
            return Ok(verify(arguments, output).unwrap_or_else(|error| fsck::not_checked(&describe(&error))));
        }
    }
    Ok(ExitCode::SUCCESS)
}

#[derive(Serialize)]
struct CreateOutput {
    leaves: u64,
    kept_from: u64,
    copied_bytes: u64,
    bytes: u64,
}

fn create(dir: &Path, given: &ConfigArguments) -> anyhow::Result<Outcome> {
    let files = LinkFiles::of_backup(&LinkConfig::of_backup(&given.layers()?)?)?;

    let mut runtime = tokio::runtime::Builder::new_multi_thread();
    let runtime = runtime.worker_threads(1).enable_all().build().context("cannot start threads")?;
    let link = files.connect(runtime.handle().clone())?;

    let (backup, copied) = with_progress(|progress| Backup::create(dir, &files.roster, &*link, progress))?;
    let leaves = backup.checkpoint().body.size;

    let text = format!(
        "backed up {leaves} leaves to {}: copied {} of {}{}",
        dir.display(),
        size(copied),
        size(backup.bytes()),
        deletion_clause(&backup)
    );
    let kept_from = backup.kept_from().0;
    Ok(Outcome::new(
        text,
        CreateOutput { leaves: leaves.0, kept_from, copied_bytes: copied, bytes: backup.bytes() },
    ))
}

/// The end of a sentence about a backup that omits reports.
fn deletion_clause(backup: &Backup) -> String {
    match backup.kept_from().0 {
        0 => String::new(),
        leaf => format!("; the reports below leaf {leaf} have expired and are deleted"),
    }
}

fn read_trust(file: &Path) -> anyhow::Result<TrustFile> {
    let json = muniment_io::read_small(file, muniment_core::trust::TRUST_BYTES_MAX)?;

    Ok(TrustFile::from_json(&muniment_core::mailed::cleaned(&json))?)
}

/// The ledger ID alone would let a backup pass that was forged with the keys of a past epoch.
fn check_trust(backup: &Backup, trust: &TrustFile) -> anyhow::Result<()> {
    let (roster, checkpoint) = (backup.roster(), backup.checkpoint());

    let found = roster.founding().ledger_id();
    ensure!(
        found == trust.ledger_id,
        "the backup is of ledger {found}, but the trust file is of {}. Check that this is the backup you meant, \
         and give its own ledger's trust file",
        trust.ledger_id
    );

    let remedy = "One of the two is forged: compare the trust file with another bureau's";
    if let Some(list) =
        roster.lists().iter().find(|list| trust.epoch(list.epoch).is_some_and(|trusted| trusted != *list))
    {
        bail!("the backup's members of epoch {} differ from the trust file's. {remedy}", list.epoch);
    }

    let handovers = roster.handovers_to(checkpoint.body.members_epoch);
    if let Err(failure) = verify_checkpoint(checkpoint.clone(), handovers, trust) {
        bail!("the backup's checkpoint does not verify under the trust file: {}. {remedy}", failure.reason);
    }

    Ok(())
}

#[derive(Serialize)]
struct VerifyOutput<'a> {
    intact: bool,
    findings: Vec<fsck::FindingOutput<'a>>,
    later_backup_unfinished: bool,
    origin: Option<&'a str>,
    ledger_id: Option<String>,
    leaves: Option<u64>,
    /// The reports below this leaf are deleted.
    kept_from: Option<u64>,
    /// Those of the checked leaves that are deleted.
    deleted_reports: u64,
    root: Option<String>,
    created_at_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    part: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    checked_leaves: Option<u64>,
}

fn verify(arguments: &VerifyArguments, output: Output) -> anyhow::Result<ExitCode> {
    let trust = read_trust(&arguments.trust)
        .with_context(|| format!("cannot read the trust file {}", arguments.trust.display()))?;

    let part = arguments.part.map(|turn| turn.part(&arguments.dir)).transpose()?;
    let BackupCheck { backup, report } =
        with_progress(|progress| Backup::verify(&arguments.dir, part, progress))?;
    let ledger_id = backup.as_ref().map(|backup| backup.roster().founding().ledger_id());
    if let Some(backup) = &backup {
        check_trust(backup, &trust)?;
    }

    if let Some((turn, part)) = arguments.part.zip(part)
        && report.is_sound()
    {
        turn.record_intact(&arguments.dir, part)?;
    }

    let is_interrupted = !report.notes.is_empty();
    if arguments.json || output.is_json() {
        let body = backup.as_ref().map(|backup| &backup.checkpoint().body);
        let value = serde_json::to_value(VerifyOutput {
            intact: report.is_sound(),
            findings: report.findings.iter().map(fsck::finding_output).collect(),
            later_backup_unfinished: is_interrupted,
            origin: body.map(|body| body.origin.as_str()),
            ledger_id: ledger_id.map(|id| id.to_string()),
            leaves: body.map(|body| body.size.0),
            kept_from: backup.as_ref().map(|backup| backup.kept_from().0),
            deleted_reports: report.counts.deleted,
            root: body.map(|body| body.root.to_string()),
            created_at_ms: backup.as_ref().map(|backup| backup.created_at().0),
            part: part.map(|part| part.to_string()),
            checked_leaves: part.map(|_| report.counts.leaves),
        })?;
        print_line(&format!("{value:#}"))?;
    } else {
        report.findings.iter().try_for_each(|finding| print_line(&format!("damaged: {finding}")))?;
        if is_interrupted {
            print_line(
                "note: a later backup is running or was interrupted; its bytes are not part of this one",
            )?;
        }
        if report.counts.deleted > 0 {
            print_line(&fsck::deletion_note(report.counts.deleted))?;
        }

        let share = part.map(|part| format!("part {part}, with {} of the ", report.counts.leaves));
        match backup.filter(|_| report.is_sound()) {
            Some(backup) => {
                print_line(&format!("intact: {}{}", share.unwrap_or_default(), summary(&backup)))?
            }
            None => print_line("this backup cannot be restored; create a new one in an empty directory")?,
        }
    }

    Ok(if report.is_sound() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

fn summary(backup: &Backup) -> String {
    let founding = backup.roster().founding();
    let leaves = backup.checkpoint().body.size;
    let time = i64::try_from(backup.created_at().0 / 1_000)
        .ok()
        .and_then(|seconds| ASN1Time::from_timestamp(seconds).ok());
    let time = time.map_or_else(|| "an unknown time".to_owned(), |time| time.to_string());
    let (origin, id) = (&founding.origin, founding.ledger_id());
    let deleted = deletion_clause(backup);
    format!(
        "{leaves} leaves of {origin}, ledger ID {id}, backed up {time} (this time is not signed){deleted}"
    )
}

#[derive(Serialize)]
struct RestoreOutput {
    restored: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    leaves: Option<u64>,
}

fn restore(
    RestoreArguments { dir, given, replica, if_needed }: &RestoreArguments,
) -> anyhow::Result<Outcome> {
    let (data, roster, identity, sizes) = if *replica {
        let ReplicaConfig { data, link, spill_bytes, .. } = ReplicaConfig::read(&given.layers()?)?;
        let LinkFiles { roster, .. } = LinkFiles::of_replica(&link, &data)?;
        let identity = Identity::of_replica(roster.founding());
        (data, roster, identity, Sizes { log_segment_bytes: SEGMENT_BYTES, spill_bytes })
    } else {
        let config = given.config().context("for a replica's configuration, add --replica")?;
        let roster = founding::read(&config.founding)?;
        let found = Identity::load(&FileDisk, &config.data)?;
        let incarnation = found.map_or_else(init::new_incarnation, |found| Ok(found.incarnation))?;
        let identity = init::identity(&roster, &config, incarnation)?;
        let sizes = Sizes {
            log_segment_bytes: config.limits.log_segment_bytes,
            spill_bytes: config.limits.spill_bytes,
        };
        (config.data, roster, identity, sizes)
    };

    access::check_owner(&data)?;
    if *if_needed && has_been_used(&data) {
        let text = format!("{} has been used, and is left as it is", data.display());
        return Ok(Outcome::with_message(text, RestoreOutput { restored: false, leaves: None }));
    }

    ensure!(
        Backup::is_at(dir)?,
        "{} is not a backup; name the directory that `backup create` wrote",
        dir.display()
    );

    let backup = Backup::open(dir)?;
    if !replica {
        ensure_can_catch_up(&backup, dir)?;
    }
    with_progress(|progress| backup.restore((&data, &identity), &roster, sizes, progress))
        .context("nothing was restored")?;

    let next = match replica {
        true => "the replica fetches the rest from its member, unless you give it --offline",
        false => "the member votes once all others have responded and it has caught up",
    };
    let text = format!("restored {}\nStart the node on {}: {next}.", summary(&backup), data.display());
    let leaves = Some(backup.checkpoint().body.size.0);
    Ok(Outcome::with_message(text, RestoreOutput { restored: true, leaves }))
}

/// A node can lack only its oldest reports, so it cannot catch up once the others have deleted some that follow its
/// own. A backup cannot know of a later floor, and a restore asks no member. But only a backup of this age is at risk.
fn ensure_can_catch_up(backup: &Backup, dir: &Path) -> anyhow::Result<()> {
    let age_ms = now().0.saturating_sub(backup.created_at().0);

    ensure!(
        age_ms < AGE_MIN_MS + NOTICE_MS,
        "nothing was restored: {} was made at {}, over three years ago. The other members may have deleted the reports \
         that follow it, and this member could then never catch up. Restore a newer backup, or start the member on an \
         empty data directory (`munimentd init`), and it fetches the ledger from the others. To read this backup, \
         restore it with --replica",
        dir.display(),
        utc(backup.created_at())
    );
    Ok(())
}
