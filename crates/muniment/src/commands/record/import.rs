//! `muniment record import`: arguments and output. `muniment-import` does the work.

mod preview;
mod progress;
mod sheet;

use std::path::Path;
use std::sync::Arc;

use anyhow::bail;
use muniment_client::{Class, Client, Error};
use muniment_core::{Kind, Reason};
use muniment_import::{Counts, Job, Report};
use muniment_io::{UsageError, console, now};
use muniment_log_parser::{Import, Mapping, built_in};
use muniment_reader::Parties;
use serde::Serialize;

use self::progress::Bar;
use super::{EqualRows, ImportArguments};
use crate::commands::follow_up::own_bureau;
use crate::commands::{stale, tag};
use crate::exit::Exit;
use crate::rows::print_one;

/// Imports files one after another.
pub(super) async fn import(
    client: &Client,
    key_file: &Path,
    arguments: ImportArguments,
) -> anyhow::Result<Exit> {
    let mapping = arguments.mapping.as_ref().map(|name| mapping(name, &arguments)).transpose()?;
    let mapping = match mapping {
        Some(mapping) if !mapping.is_sheet() => mapping,
        of_sheet => return Box::pin(sheet::import(client, of_sheet, arguments)).await,
    };

    if let Some(rejects) = &arguments.rejects {
        muniment_import::check_rejects(rejects)?;
    }
    let submitter = own_bureau(client)?;

    let citations = arguments.citations.iter().cloned().collect();
    let mut import = Import::new(client.trust().ledger_id, submitter, citations, now);
    import.sheet.clone_from(&arguments.sheet);
    if mapping.needs_tag_keys() != arguments.tag_keys.is_some() {
        let what =
            "--tag-keys and a mapping's `subject_tags` or `holder_tag` need each other: use both, or neither";
        bail!(UsageError(what.to_owned()));
    }
    import.tag_keys =
        arguments.tag_keys.as_ref().map(|dir| tag::load_own(client, dir)).transpose()?.map(Arc::new);

    let ImportArguments { files, complete, strict, equal_rows, rejects, exported, output, .. } = arguments;
    let equal_rows = equal_rows.map(|choice| match choice {
        EqualRows::Same => muniment_import::EqualRows::Same,
        EqualRows::Other => muniment_import::EqualRows::Other,
    });
    let key_file = key_file.to_owned();
    let mut job = Job { files, mapping, import, key_file, complete, strict, equal_rows, rejects, exported };
    if arguments.dry_run {
        return Box::pin(preview::run(client, job)).await;
    }

    Box::pin(read_ledger_inputs(client, &job.mapping, &mut job.import)).await?;
    check_rules(&job.import)?;

    if job.mapping.kind() == Kind::LicenceIssued && !arguments.new_key {
        Box::pin(muniment_import::check_licence_key(client, submitter, &job.key_file)).await?;
    }
    if arguments.new_key {
        Box::pin(muniment_import::open_key(client, submitter, &job.key_file, true, &Bar::new())).await?;
    }

    let count = job.files.len();
    let is_for_licences = job.mapping.is_for_licences();
    let report = Box::pin(muniment_import::run(client, job, Arc::new(Bar::new()))).await?;
    let Report { counts, doubled, .. } = report;

    print_one(output, &lines(&report, is_for_licences), &json(&report, count, is_for_licences))?;
    note_replaced(counts)?;
    note_equal_rows(counts, doubled)?;

    if counts.holes > 0 {
        console::note(format_args!(
            "skipped {} runs of NUL bytes: either a crash lost the rows there, or the writer preallocated \
             the space",
            counts.holes
        ))?;
    }
    Ok(if report.is_whole() { Exit::Ok } else { Exit::Malformed })
}

/// An import needs this version, not the newest. Otherwise each later one would stop imports until it is adopted.
fn check_rules(import: &Import) -> muniment_reader::Result<()> {
    muniment_reader::compare_rules(import.rules, muniment_core::RulesVersion::LICENCE_TERMS)
}

/// Asks the ledger what the mapping needs: the rules version, and sometimes the names and authorisations.
pub(crate) async fn read_ledger_inputs(
    client: &Client,
    mapping: &Mapping,
    import: &mut Import,
) -> anyhow::Result<()> {
    muniment_import::read_rules(client, import).await?;

    if mapping.needs_grants() {
        let parties = Parties::read(client, stale::freshness()).await?;
        muniment_import::read_grants(client, &parties, import).await?;
    }
    Ok(())
}

/// Returns the advice for a failed call that stopped an import.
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

/// Reads the mapping and applies `--terminal` to it.
fn mapping(name: &Path, arguments: &ImportArguments) -> anyhow::Result<Mapping> {
    let mapping = built_in::file_or_named(name)?;
    crate::mapping::warn_of_placeholder(name)?;
    if arguments.exported.is_some() && !mapping.is_for_licences() {
        bail!(UsageError("--exported applies only to licences: remove it".to_owned()));
    }
    if arguments.exported.is_some_and(|time| time > now()) {
        bail!(UsageError("--exported is in the future: check it, and its time zone".to_owned()));
    }

    match &arguments.terminal {
        Some(terminal) => Ok(mapping.with_terminal(terminal)),
        None if mapping.needs_terminal() => {
            let what = "name it with `--terminal NAME`";
            bail!(UsageError(format!("{} reads logs that don't name their server: {what}", name.display())))
        }
        None => Ok(mapping),
    }
}

/// Reports how many values were replaced. A few are normal when users send values that the ledger refuses;
/// many suggest a wrong mapping.
fn note_replaced(Counts { withheld, fallbacks, .. }: Counts) -> anyhow::Result<()> {
    if withheld > 0 {
        console::note(format_args!(
            "{withheld} values that the ledger would refuse were replaced by the mapping's `refused` text. \
             If that is unexpectedly many, check the mapping's fields and `encoding`"
        ))?;
    }
    if fallbacks > 0 {
        console::note(format_args!(
            "{fallbacks} rows lack an optional field and take the mapping's constant for it. If that is \
             unexpectedly many, check the mapping's fields"
        ))?;
    }
    Ok(())
}

/// Reports identical rows, where the import had to guess whether they are the same event.
fn note_equal_rows(Counts { copied, repeated, .. }: Counts, doubled: u64) -> anyhow::Result<()> {
    if doubled > 0 {
        console::note(format_args!(
            "a concurrent import also wrote {doubled} of these rows: the ledger has them twice. Run imports \
             one at a time, or with the same state directory so that they queue"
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

#[derive(Serialize)]
struct ImportJson {
    files: usize,
    rows: u64,
    appended: u64,
    duplicates: u64,
    copied: u64,
    repeated: u64,
    doubled: u64,
    flagged: u64,
    fallback: u64,
    passed_over: u64,
    withheld: u64,
    refused: u64,
    doubtful: u64,
    bad_rows: u64,
    bad_files: u64,
    first_leaf: Option<u64>,
    last_leaf: Option<u64>,
    #[serde(flatten)]
    register: Option<RegisterJson>,
}

#[derive(Serialize)]
struct RegisterJson {
    conflicts: u64,
    superseded: u64,
    records: u64,
}

fn json(report: &Report, files: usize, is_register: bool) -> ImportJson {
    let counts = report.counts;
    let present = counts.known + report.duplicates;
    let Report { conflicts, superseded, records, .. } = *report;

    ImportJson {
        files,
        rows: counts.rows,
        appended: report.appended,
        duplicates: present,
        copied: counts.copied,
        repeated: counts.repeated,
        doubled: report.doubled,
        flagged: report.flagged,
        fallback: counts.fallbacks,
        passed_over: counts.skipped,
        withheld: counts.withheld,
        refused: report.refused,
        doubtful: report.doubtful,
        bad_rows: report.unreadable,
        bad_files: report.bad_files,
        first_leaf: report.first_leaf,
        last_leaf: report.last_leaf,
        register: is_register.then_some(RegisterJson { conflicts, superseded, records }),
    }
}

fn lines(report: &Report, is_for_licences: bool) -> Vec<(&'static str, String)> {
    let Report { counts, conflicts, superseded, records, .. } = *report;
    let present = counts.known + report.duplicates;

    let leaf = |leaf: Option<u64>| leaf.map_or_else(|| "-".to_owned(), |leaf| leaf.to_string());
    let mut lines = vec![
        ("rows", counts.rows.to_string()),
        ("appended", report.appended.to_string()),
        ("already present", present.to_string()),
        ("flagged", report.flagged.to_string()),
        ("with a fallback", counts.fallbacks.to_string()),
        ("skipped", counts.skipped.to_string()),
        ("refused", report.refused.to_string()),
        ("ambiguous", report.doubtful.to_string()),
        ("bad rows", report.unreadable.to_string()),
        ("bad files", report.bad_files.to_string()),
        ("leaves", format!("{} to {}", leaf(report.first_leaf), leaf(report.last_leaf))),
    ];
    if is_for_licences {
        lines.insert(3, ("superseded", superseded.to_string()));
        lines.insert(4, ("conflicts", conflicts.to_string()));
        lines.insert(lines.len() - 1, ("records", records.to_string()));
    }
    lines
}
