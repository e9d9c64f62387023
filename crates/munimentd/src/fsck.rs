//! `munimentd fsck`: prints what a check of a data directory finds.

use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;

use clap::Args;
use muniment_storage::FileDisk;
use muniment_storage::disk::Disk;
use muniment_storage::fsck::{Finding, Report, check_leaves, fsck};
use serde::Serialize;

use crate::output::Output;

/// Arguments of `munimentd fsck`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The node's data directory, which contains the file `identity`.
    dir: PathBuf,
    #[command(flatten)]
    output: Output,
    /// Same as `-o json`.
    #[arg(long)]
    json: bool,
}

/// The directory could not be checked.
const NOT_CHECKED: u8 = 2;

/// Checks and prints. Exit code 0 sound, 1 damaged, 2 not checked.
pub(crate) fn run(arguments: &Arguments) -> ExitCode {
    if !arguments.dir.is_dir() {
        return not_checked(&format!("{} is not a directory", arguments.dir.display()));
    }

    let disk: Arc<dyn Disk> = Arc::new(FileDisk);
    let report = match fsck(&disk, &arguments.dir, &check_leaves) {
        Ok(report) => report,
        Err(error) => return not_checked(&error.to_string()),
    };

    let written =
        if arguments.json || arguments.output.is_json() { print_json(&report) } else { print_text(&report) };
    match written {
        // The report was not printed, so the exit code must not suggest that there is one.
        Err(_) => ExitCode::from(NOT_CHECKED),
        Ok(()) if report.is_sound() => ExitCode::SUCCESS,
        Ok(()) => ExitCode::FAILURE,
    }
}

/// Prints why nothing was checked, and returns the exit code for that.
pub(crate) fn not_checked(why: &str) -> ExitCode {
    // If standard error is closed, there is nowhere to report that.
    drop(writeln!(io::stderr(), "not checked: {why}"));
    ExitCode::from(NOT_CHECKED)
}

fn print_text(report: &Report) -> io::Result<()> {
    let mut out = io::stdout().lock();
    for finding in &report.findings {
        writeln!(out, "damaged: {finding}")?;
    }
    for note in &report.notes {
        writeln!(out, "note: {note}")?;
    }

    let counts = &report.counts;
    if counts.deleted > 0 {
        writeln!(out, "{}", deletion_note(counts.deleted))?;
    }

    let outcome = match report.findings.len() {
        0 => "sound".to_owned(),
        findings => format!("{findings} findings"),
    };
    writeln!(
        out,
        "{outcome}: {} leaves, {} admissions, {} tree nodes, {} checkpoints, {} log frames",
        counts.leaves, counts.admissions, counts.nodes, counts.checkpoints, counts.log_frames
    )
}

/// The line that says how many of the checked leaves have no body any more.
pub(crate) fn deletion_note(reports: u64) -> String {
    format!("note: {reports} of the leaves are deleted reports; their stubs and admissions were checked")
}

#[derive(Serialize)]
pub(crate) struct FindingOutput<'a> {
    file: &'a str,
    offset: u64,
    length: u64,
    what: &'a str,
}

pub(crate) fn finding_output(Finding { file, offset, length, what }: &Finding) -> FindingOutput<'_> {
    FindingOutput { file, offset: *offset, length: *length, what }
}

#[derive(Serialize)]
struct ReportOutput<'a> {
    sound: bool,
    findings: Vec<FindingOutput<'a>>,
    notes: &'a [String],
    leaves: u64,
    deleted_reports: u64,
    admissions: u64,
    nodes: u64,
    checkpoints: u64,
    log_frames: u64,
}

fn print_json(report: &Report) -> io::Result<()> {
    let counts = &report.counts;
    let value = serde_json::to_value(ReportOutput {
        sound: report.is_sound(),
        findings: report.findings.iter().map(finding_output).collect(),
        notes: &report.notes,
        leaves: counts.leaves,
        deleted_reports: counts.deleted,
        admissions: counts.admissions,
        nodes: counts.nodes,
        checkpoints: counts.checkpoints,
        log_frames: counts.log_frames,
    })?;
    writeln!(io::stdout().lock(), "{value:#}")
}
