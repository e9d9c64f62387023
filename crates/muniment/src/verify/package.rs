//! `muniment verify` of a package, and the summary that `muniment evidence export` also prints.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, BufWriter, Read as _};
use std::path::Path;

use anyhow::{Context as _, bail};
use muniment_core::trust::TrustError;
use muniment_core::verify::Outcome;
use muniment_core::{LeafIndex, LedgerId, TreeSize};
use muniment_evidence::{
    Authorities, Basis, Fault, MatchCounts, Package, Row, StampCounts, Stamping, Unlisted, printable, report,
};
use muniment_io::draft::Draft;
use muniment_io::{UsageError, console, now, utc};
use muniment_reader::words;
use serde::Serialize;

use super::answer;
use super::trusted::{Line, Trusted, quorum};
use crate::cli::VerifyArguments;
use crate::commands::{licence_caveat, query};
use crate::exit::Exit;
use crate::failure;
use crate::options::OutputFormat;
use crate::output_file::OutputFile;
use crate::progress_bar::Bar;
use crate::rows::{print_lines, print_sorted};

/// Reads the value of `--ledger-id`.
pub(crate) fn ledger_id(text: &str) -> Result<LedgerId, &'static str> {
    LedgerId::from_hex(&text.to_ascii_lowercase()).ok_or("expected 64 hexadecimal digits")
}

/// Whether a path is a directory or a zip file. A pipe is not read, because that would use up its start.
pub(super) fn is_package(path: &Path) -> bool {
    let mut start = [0; 2];
    let mut has_signature =
        || File::open(path).and_then(|mut file| file.read_exact(&mut start)).is_ok() && start == *b"PK";
    path.is_dir()
        || path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("zip"))
        || path.is_file() && has_signature()
}

/// Verifies the package, writes its report, prints the result and returns the exit code.
pub(super) fn run(arguments: &VerifyArguments) -> anyhow::Result<Exit> {
    let page = arguments.report.as_deref().map(|path| begin_report(path, &arguments.file)).transpose()?;
    let bar = Bar::new();
    let (trusted, verified) = match read_trust(arguments) {
        Ok(trusted) => {
            let verified = verify(arguments, trusted.as_ref(), &bar);
            (trusted, verified)
        }
        Err(fault) => (None, Err(fault)),
    };

    if let Some((page, path)) = page.zip(arguments.report.as_ref()) {
        write_report(page, &verified, &bar).with_context(|| format!("write {}", path.display()))?;
    }
    drop(bar);

    let fault = verified.as_ref().map_or_else(|fault| Some(fault.clone()), Package::undecided);
    let outcome = fault.as_ref().map_or(Outcome::Verified, |fault| fault.outcome);
    if arguments.output == OutputFormat::Json {
        print_sorted(&VerificationJson {
            outcome: outcome.name(),
            reason: fault.map(|fault| fault.reason),
            package: verified.as_ref().ok().map(to_json).transpose()?,
            trust_file_sha256: trusted.map(|trusted| trusted.sha256.to_string()),
        })?;
    } else {
        let mut lines = verified.as_ref().map(describe).unwrap_or_default();
        lines.extend(trusted.as_ref().map(Trusted::file_line));
        print_lines(&lines)?;
        let reason = fault.map(|fault| format!(": {fault}")).unwrap_or_default();
        console::result(format_args!("{}{reason}", outcome.name()))?;
    }
    Ok(Exit::of_outcome(outcome))
}

fn read_trust(arguments: &VerifyArguments) -> Result<Option<Trusted>, Fault> {
    arguments.trust.as_deref().map(Trusted::read).transpose().map_err(|error| {
        let is_later = error.downcast_ref().is_some_and(TrustError::is_undecidable);
        let outcome = if is_later { Outcome::Undecidable } else { Outcome::Malformed };
        Fault { outcome, reason: printable(&failure::message(&error)) }
    })
}

fn verify(arguments: &VerifyArguments, trusted: Option<&Trusted>, bar: &Bar) -> Result<Package, Fault> {
    let basis =
        trusted.map(|trusted| Basis::Trust(&trusted.file)).or(arguments.ledger_id.map(Basis::LedgerId));
    let basis = basis.expect("clap requires one of the two");
    let authorities = arguments.tsa_ca.as_deref().map(Authorities::read).transpose()?;
    Package::verify(&arguments.file, basis, authorities.as_ref(), &|progress| bar.show(progress))
}

/// A report inside the package would travel with it, and could then be forged.
fn begin_report(path: &Path, package: &Path) -> anyhow::Result<Draft> {
    let parent = std::path::absolute(path).ok().and_then(|path| path.parent()?.canonicalize().ok());
    if parent.zip(package.canonicalize().ok()).is_some_and(|(parent, package)| parent.starts_with(package)) {
        bail!(UsageError(format!("{} is inside the package: write it elsewhere", path.display())));
    }
    OutputFile::Report.create(path)
}

/// A failure gets a report too, so that an earlier one at that path cannot be taken for this run's.
fn write_report(page: Draft, verified: &Result<Package, Fault>, bar: &Bar) -> anyhow::Result<()> {
    let verifier =
        report::Verifier { program: concat!("muniment ", env!("MUNIMENT_BUILD_VERSION")), time: now() };
    let mut page = BufWriter::new(page);
    match verified {
        Ok(package) => report::write(&mut page, package, verifier, &|progress| bar.show(progress))?,
        Err(fault) => report::write_failure(&mut page, fault, verifier)?,
    }
    Ok(page.into_inner().map_err(io::IntoInnerError::into_error)?.finish()?)
}

/// Prints what a package proves.
pub(crate) fn print(package: &Package, output: OutputFormat) -> anyhow::Result<()> {
    match output {
        OutputFormat::Json => print_sorted(&to_json(package)?),
        OutputFormat::Table => print_lines(&describe(package)),
    }
}

fn describe(package: &Package) -> Vec<Line> {
    let founding = package.roster.founding();
    let mut lines = vec![
        ("ledger", format!("{}, suite {}", founding.origin, founding.suite)),
        ("ledger ID", founding.ledger_id().to_string()),
    ];
    lines.extend(package.roster.lists().iter().map(|list| {
        let codes = list.members.iter().map(|member| &*member.code).collect::<Vec<_>>().join(", ");
        ("members", format!("epoch {}: {codes}; {}", list.epoch, quorum(list)))
    }));

    let named: BTreeSet<_> = package.bureaus.agreements.iter().map(|agreement| agreement.bureau).collect();
    let name =
        |bureau| Some(("name", format!("bureau {bureau}: {}", printable(package.bureaus.name(bureau)?))));
    lines.extend(named.into_iter().filter_map(name));

    lines.push(("manifest", package.digest().to_owned()));

    if let Some(answer) = &package.answer {
        let question = answer.question();
        lines.push(("question", query::in_words(question, utc)));
        let counts = package.match_counts();
        lines.push(("matches", matches_in_words(counts)));
        let signed = words::records(counts.signed, 0);
        lines.push(("answer", format!("{signed} by first values, {}", words::extent(answer))));
        lines.extend(answer::not_covered(answer));
    } else {
        lines.push(("question", "none: nothing proves that these records are complete".to_owned()));
    }

    lines.push(("receipts", words::records(package.case_records().count(), package.withheld())));
    let confidential = package.confidential();
    lines.extend(
        (confidential > 0).then(|| ("content", format!("CONFIDENTIAL: {}", words::records(confidential, 0)))),
    );
    lines.extend(
        package
            .stamps
            .iter()
            .map(|(size, stamping)| ("time stamp", format!("tree size {size}: {}", stamp(stamping)))),
    );

    let StampCounts { verified, not_verified, not_stamped } = package.stamp_counts();
    let counts = format!(
        "{verified} under a verified time stamp, {not_verified} under an unverified token, {not_stamped} not stamped"
    );
    lines.push(("records", counts));
    lines.extend(transfer(package));

    let old_keys = "some proofs rest on keys of a past epoch. Anyone who has since obtained them could forge a \
                    proof, unless its verified time stamp is older than that";
    lines.extend(package.rests_on_old_keys.then(|| ("old keys", old_keys.to_owned())));
    let not_proven = "that the records are true, that all events were reported, and that the added grants and \
                      corrections are complete";
    lines.push(("not proven", not_proven.to_owned()));

    let caveat = package.records.values().find_map(|row| licence_caveat(row.kind, row.verdict));
    lines.extend(caveat.map(|text| ("licences", text.to_owned())));
    lines
}

fn matches_in_words(MatchCounts { matches, gained, lost, .. }: MatchCounts) -> String {
    let mut parts = vec![format!("{}, with the package's corrections", words::records(matches, 0))];
    parts.extend((gained > 0).then(|| format!("{gained} of them only after correction")));
    parts.extend((lost > 0).then(|| format!("{lost} more matched only before correction")));
    parts.join("; ")
}

/// What was added or changed on the package's way.
fn transfer(package: &Package) -> Vec<Line> {
    let Unlisted { signatures, others, other_count, .. } = package.unlisted();
    let signatures = signatures.iter().map(|name| ("signature", format!("{name}: NOT VERIFIED")));
    let more = (*other_count > others.len()).then(|| format!("{} more", other_count - others.len()));
    let other = |name| ("other file", format!("{name}: NOT VERIFIED, and no part of the package"));

    let line_ends = "copying changed the line ends; the files were checked as they were exported";
    let line_ends = package.has_other_line_ends().then(|| ("transfer", line_ends.to_owned()));
    signatures.chain(others.iter().chain(&more).map(other)).chain(line_ends).collect()
}

fn stamp(stamping: &Stamping) -> String {
    match stamping {
        Stamping::Verified(stamp) => format!("{}, by {}", utc(stamp.time), stamp.authority),
        Stamping::NotVerified => "NOT VERIFIED without --tsa-ca".to_owned(),
        Stamping::Opaque => "NOT VERIFIED: it is opaque".to_owned(),
        Stamping::Refused(fault) => format!("NOT ACCEPTED: {fault}"),
    }
}

#[derive(Serialize)]
struct VerificationJson<'a> {
    outcome: &'a str,
    reason: Option<String>,
    package: Option<PackageJson<'a>>,
    trust_file_sha256: Option<String>,
}

#[derive(Serialize)]
struct PackageJson<'a> {
    origin: &'a str,
    suite: &'a str,
    ledger_id: String,
    epoch: u64,
    manifest: &'a str,
    answer: Option<answer::AnswerJson<'a>>,
    /// How many records match after correction. Null without an answer.
    match_count: Option<usize>,
    records: Vec<RecordJson>,
    stamps: Vec<StampJson<'a>>,
    signatures: Vec<SignatureJson<'a>>,
    other_files: &'a [String],
    other_file_count: usize,
    line_ends_changed: bool,
    names: Vec<NameJson<'a>>,
    rests_on_old_keys: bool,
}

#[derive(Serialize)]
struct SignatureJson<'a> {
    file: &'a str,
    verified: bool,
}

#[derive(Serialize)]
struct NameJson<'a> {
    bureau: u32,
    name: &'a str,
    leaves: Vec<u64>,
}

fn to_json(package: &Package) -> anyhow::Result<PackageJson<'_>> {
    let founding = package.roster.founding();
    let withheld = package.records.values().filter(|row| row.is_in_answer && row.is_withheld).count();
    let counts = package.match_counts();
    let answer = package.answer.as_ref().map(|answer| answer::to_json(answer, counts.signed, withheld));
    let unlisted = package.unlisted();
    let names = package.bureaus.agreements.iter().map(|agreement| NameJson {
        bureau: agreement.bureau.0,
        name: &agreement.name,
        leaves: agreement.leaves.iter().map(|leaf| leaf.0).collect(),
    });

    Ok(PackageJson {
        origin: &founding.origin,
        suite: founding.suite.name(),
        ledger_id: founding.ledger_id().to_string(),
        epoch: package.roster.epoch(),
        manifest: package.digest(),
        answer: answer.transpose()?,
        match_count: package.answer.is_some().then_some(counts.matches),
        records: package.records.iter().map(record_json).collect(),
        stamps: package.stamps.iter().map(stamp_json).collect(),
        signatures: unlisted.signatures.iter().map(|file| SignatureJson { file, verified: false }).collect(),
        other_files: &unlisted.others,
        other_file_count: unlisted.other_count,
        line_ends_changed: package.has_other_line_ends(),
        names: names.collect(),
        rests_on_old_keys: package.rests_on_old_keys,
    })
}

#[derive(Serialize)]
struct RecordJson {
    leaf: u64,
    matches: bool,
    in_answer: bool,
    proves_name: bool,
    withheld: bool,
    confidential: bool,
    checkpoint_size: u64,
    corrected_by: Vec<u64>,
}

fn record_json((leaf, row): (&LeafIndex, &Row)) -> RecordJson {
    RecordJson {
        leaf: leaf.0,
        matches: row.is_match,
        in_answer: row.is_in_answer,
        proves_name: row.is_name,
        withheld: row.is_withheld,
        confidential: row.is_confidential,
        checkpoint_size: row.checkpoint.0,
        corrected_by: row.corrected_by.iter().map(|leaf| leaf.0).collect(),
    }
}

#[derive(Serialize)]
struct StampJson<'a> {
    checkpoint_size: u64,
    verified: bool,
    opaque: bool,
    time: Option<String>,
    accuracy_ms: Option<u64>,
    serial: Option<&'a String>,
    policy: Option<&'a String>,
    certificate_valid_until: Option<String>,
    refusal: Option<&'a String>,
    authority: Option<&'a String>,
    ca_sha256: Option<&'a String>,
}

fn stamp_json<'a>((size, stamping): (&TreeSize, &'a Stamping)) -> StampJson<'a> {
    let stamp = if let Stamping::Verified(stamp) = stamping { Some(stamp) } else { None };
    StampJson {
        checkpoint_size: size.0,
        verified: stamp.is_some(),
        opaque: *stamping == Stamping::Opaque,
        time: stamp.map(|stamp| utc(stamp.time)),
        accuracy_ms: stamp.and_then(|stamp| stamp.accuracy_ms),
        serial: stamp.map(|stamp| &stamp.serial),
        policy: stamp.map(|stamp| &stamp.policy),
        certificate_valid_until: stamp.map(|stamp| utc(stamp.valid_until)),
        refusal: if let Stamping::Refused(fault) = stamping { Some(&fault.reason) } else { None },
        authority: stamp.map(|stamp| &stamp.authority),
        ca_sha256: stamp.map(|stamp| &stamp.ca_sha256),
    }
}
