//! `muniment verify`: checks a receipt, a saved answer or a package offline.

mod answer;
mod basis;
pub(crate) mod package;
pub(crate) mod trusted;

use std::fs::File;
use std::io::{Chain, Cursor, Read};
use std::path::Path;

use anyhow::{Context as _, bail};
use muniment_core::members::MemberList;
use muniment_core::receipt::RECEIPT_BYTES_MAX;
use muniment_core::terms::{Field, terms_of};
use muniment_core::trust::TrustError;
use muniment_core::verify::{Outcome, Proven, Step, Verification, verify};
use muniment_core::{Judged, Kind, mailed, record};
use muniment_io::{UsageError, console, utc};
use muniment_reader::Bureaus;
use serde::Serialize;
use serde_json::Value;

use self::basis::{Basis, BasisJson};
use self::trusted::Trusted;
use crate::cli::VerifyArguments;
use crate::commands::{cited, flags, flags_in_words, is_proposal, judged, licence_caveat, summary};
use crate::exit::Exit;
use crate::options::OutputFormat;
use crate::rows::print_sorted;
use crate::{failure, proto_json};

const RECORD: &str = "muniment.v1.Record";
/// Printed at the steps where a file that lost its last lines fails.
const CUT_OFF: &str = "a file that was cut off in transit also fails at this step; get it again and compare";

/// Verifies the file, prints the result, and returns the exit code. An unreadable file gives
/// [`Exit::Malformed`]. A trust file or receipt of a later format is undecidable.
pub(crate) fn run(arguments: &VerifyArguments) -> anyhow::Result<Exit> {
    let VerifyArguments { file, trust, tsa_ca, report, .. } = arguments;
    let trust = match trust {
        _ if package::is_package(file) => return package::run(arguments),
        Some(trust) if tsa_ca.is_none() && report.is_none() => trust,
        _ => {
            let why =
                "--ledger-id, --tsa-ca and --report are only for a package; unpack any other archive first";
            bail!(UsageError(format!("{} is not a zip file or a directory: {why}", file.display())));
        }
    };

    let (trusted, bytes) = match open(file, trust) {
        Ok((trusted, Opened::Answer(file))) => return answer::run(file, &trusted, arguments.output),
        Ok((trusted, Opened::Receipt(bytes))) => (trusted, bytes),
        Err(error) => {
            let reason = failure::message(&error);
            console::note(format_args!("muniment: {reason}"))?;
            // A trust file of a later format is not malformed: this build can't read it.
            let is_later = error.downcast_ref().is_some_and(TrustError::is_undecidable);
            let outcome = if is_later { Outcome::Undecidable } else { Outcome::Malformed };
            let name = if error.is::<std::io::Error>() { "unreadable" } else { outcome.name() };
            if arguments.output == OutputFormat::Json {
                print_sorted(&VerificationJson {
                    outcome: name,
                    reason: Some(&reason),
                    ..Default::default()
                })?;
            }
            return Ok(Exit::of_outcome(outcome));
        }
    };

    let verification = verify(&bytes, &trusted.file);
    let basis = Basis::of_file(&bytes, &verification, &trusted);
    match arguments.output {
        OutputFormat::Json => print_sorted(&to_json(&verification, &trusted, basis.as_ref())?)?,
        OutputFormat::Table => print_table(&verification, &trusted, basis.as_ref(), arguments.verbose)?,
    }
    Ok(Exit::of_outcome(verification.outcome))
}

/// Verifies a receipt against a trust file. Opens no other file.
pub(crate) fn verify_files(receipt: &Path, trust: &Path) -> anyhow::Result<Verification> {
    match open(receipt, trust)? {
        (trusted, Opened::Receipt(bytes)) => Ok(verify(&bytes, &trusted.file)),
        (_, Opened::Answer(_)) => bail!("{} is a saved answer, not a receipt", receipt.display()),
    }
}

/// A receipt or a conflict file is small and read at once. An answer is read as it is verified.
enum Opened {
    Receipt(Vec<u8>),
    Answer(Chain<Cursor<Vec<u8>>, File>),
}

/// Opens each file once: it may be a pipe.
fn open(path: &Path, trust: &Path) -> anyhow::Result<(Trusted, Opened)> {
    let trusted = Trusted::read(trust)?;
    let mut file = File::open(path).with_context(|| format!("open {}", path.display()))?;
    let start = bounded(file.by_ref(), path, RECEIPT_BYTES_MAX)?;

    if answer::is_answer(&start) {
        return Ok((trusted, Opened::Answer(Cursor::new(start).chain(file))));
    }
    let bytes = cleaned(start, RECEIPT_BYTES_MAX);

    let bytes = mailed::without_foreign_signatures(&bytes, &trusted.file).unwrap_or(bytes);
    Ok((trusted, Opened::Receipt(bytes)))
}

/// Reads at most one byte more than `bytes_max`.
fn bounded(file: impl Read, path: &Path, bytes_max: usize) -> anyhow::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    file.take(bytes_max as u64 + 1)
        .read_to_end(&mut bytes)
        .with_context(|| format!("read {}", path.display()))?;
    Ok(bytes)
}

fn cleaned(bytes: Vec<u8>, bytes_max: usize) -> Vec<u8> {
    if bytes.len() > bytes_max { bytes } else { mailed::cleaned(&bytes) }
}

fn print_table(
    verification: &Verification,
    trusted: &Trusted,
    basis: Option<&Basis<'_>>,
    is_verbose: bool,
) -> anyhow::Result<()> {
    if is_verbose {
        for step in &verification.steps {
            console::result(format_args!("{:<14} ok", step.name()))?;
        }
    }
    if let Some(failure) = &verification.failure {
        let status = if verification.outcome == Outcome::Convicted { "ok" } else { "FAILED" };
        console::result(format_args!("{:<14} {status}: {}", failure.step.name(), failure.reason))?;
        if failure.step == Step::Cosignatures {
            console::result(format_args!("{:<14} {CUT_OFF}", "note"))?;
        }
    }

    let mut lines = verification.proven.as_deref().map(describe).transpose()?.unwrap_or_default();
    if !is_verbose && let Some(proven) = &verification.proven {
        lines.retain(|(name, _)| is_essential(name, proven));
        lines.push(trusted.file_line());
        lines.push((
            "details",
            "add --verbose for the whole record, the judged flags and the keys".to_owned(),
        ));
    } else {
        lines.extend(basis.map_or_else(|| vec![trusted.file_line()], Basis::lines));
    }
    for (name, value) in lines {
        console::result(format_args!("{name:<14} {value}"))?;
    }

    match &verification.failure {
        None => console::result("verified")?,
        Some(_) if verification.outcome == Outcome::Convicted => {
            console::result(
                "convicted: this conflict file is valid, and proves that the key signed contradictory \
                 checkpoints",
            )?;
        }
        Some(failure) => {
            console::result(format_args!("{} at step {}", verification.outcome.name(), failure.step.name()))?;
        }
    }
    Ok(())
}

/// Whether a line is printed without `--verbose`: it says what happened, or limits what the receipt proves.
fn is_essential(name: &str, proven: &Proven) -> bool {
    match name {
        "authorisation" => proven.record.as_ref().and_then(cited).is_some(),
        "judged" => Judged::of_leaf(&proven.stub, proven.record.as_ref()).is_none(),
        "tolerance" => proven.members.members.len() == 1,
        "existed" => proven.existed.contradicts_itself(),
        "parties" => parties(proven).is_some_and(|(_, is_named)| is_named != Some(true)),
        "record" => proven.body_withheld,
        _ => true,
    }
}

fn describe(proven: &Proven) -> anyhow::Result<Vec<(&'static str, String)>> {
    let Proven { stub, checkpoint, members, .. } = proven;
    let record = match (&proven.record, proven.body_withheld) {
        (Some(record), _) => serde_json::to_string_pretty(&proto_json::to_json(RECORD, record)?)?,
        (None, true) => "withheld: only its digests are proven".to_owned(),
        (None, false) => "written by the ledger".to_owned(),
    };
    let cosigners = proven.cosigned.times.len();
    let [from, to] = existence_interval(proven);
    let clocks = if proven.existed.contradicts_itself() {
        ". The interval is inconsistent: the clocks of the leader and the cosigners differ"
    } else {
        ""
    };

    let submitter = proven.submitter.as_deref().unwrap_or("the ledger");
    let signer = match proven.key_bound_at {
        Some(leaf) => format!(
            "{submitter}, with a client key bound at leaf {leaf}; the cosigners attest that the key was \
             bound and not revoked at the time"
        ),
        None => submitter.to_owned(),
    };

    let mut lines = vec![
        ("kind", kind_name(stub.kind).to_owned()),
        (
            "it states",
            summary(&proven.stub, proven.record.as_ref(), &Bureaus::of_lists(std::slice::from_ref(members))),
        ),
        ("occurred", occurred(proven)),
        ("submitter", signer),
        ("authorisation", authorisation(proven)),
        ("flags", flags_in_words(stub.verdict)),
        ("judged", judged(stub, proven.record.as_ref())),
        ("ledger", format!("{}, suite {}", checkpoint.origin, checkpoint.suite)),
        ("leaf", format!("{}, in a ledger of {}", proven.index, checkpoint.size)),
        ("cosigned by", format!("{cosigners} of {} bureaus, {} needed", members.members.len(), members.q)),
        ("tolerance", tolerance(members)),
        (
            "existed",
            format!("[{from}, {to}]: from acceptance (leader's clock) to the time of cosigning{clocks}"),
        ),
    ];

    lines.extend(licence_caveat(stub.kind, stub.verdict).map(|text| ("licence", text.to_owned())));
    lines.extend(effect_caveat(proven).map(|text| ("effect", text)));
    if proven.rests_on_old_keys {
        let epoch = members.epoch;
        lines.push((
            "old keys",
            format!(
                "this receipt (epoch {epoch}) relies on keys of a past epoch, and anyone who has since \
                 obtained them could forge it. If the ledger is still running, get a newer trust file and a \
                 new receipt"
            ),
        ));
    }

    if let Some((names, is_named)) = parties(proven) {
        let others = match is_named {
            Some(true) => String::new(),
            Some(false) => {
                format!("; {submitter} is not a named party: it acts for one of them, or reports on others")
            }
            None => {
                format!("; the trust file cannot show whether one of these is {submitter} under another name")
            }
        };
        lines.push(("parties", names.join(", ") + &others));
    }

    lines.push(("record", record));
    Ok(lines)
}

/// Describes the authorisation that the record cites.
fn authorisation(proven: &Proven) -> String {
    match (&proven.record, proven.record.as_ref().and_then(cited)) {
        (_, Some(leaf)) => format!("granted at leaf {leaf}"),
        (Some(_), None) => "none is cited".to_owned(),
        (None, None) => "unknown: the record is withheld, or was written by the ledger".to_owned(),
    }
}

/// Describes how many dishonest bureaus a quorum of these members tolerates.
fn tolerance(members: &MemberList) -> String {
    match members.f {
        _ if members.members.len() == 1 => "none: a single bureau signed".to_owned(),
        0 => "one dishonest bureau would be detected, but not prevented".to_owned(),
        f => format!("up to {f} dishonest bureaus are tolerated"),
    }
}

/// Why a record may have no effect although it is in the ledger and no flag is raised.
fn effect_caveat(proven: &Proven) -> Option<String> {
    let submitter = proven.submitter.as_deref()?;
    if proven.record.as_ref().is_some_and(is_proposal) {
        let needed = proven.members.majority();
        let all = proven.members.members.len();
        return Some(format!(
            "this is a proposal, which takes effect when {needed} of {all} members' bureaus submit the same \
             body within 30 days; this receipt does not show whether they did"
        ));
    }

    let has_target = [Kind::Corrected, Kind::Disclosed].iter().any(|kind| kind.number() == proven.stub.kind);
    has_target.then(|| {
        format!(
            "none unless {submitter} also submitted the target record; this receipt does not show who \
             submitted it"
        )
    })
}

/// Returns the providers and consumers that a readable record names, and whether its submitter is one of
/// them. That is unknown if a name may be an official code, which trust files lack. A bureau may report on
/// others and for its region's services, and such a record is only that bureau's claim.
fn parties(proven: &Proven) -> Option<(Vec<String>, Option<bool>)> {
    let record = proven.record.as_ref()?;
    let terms = terms_of(record, record::kind(record)?);
    let names = terms.iter().filter(|term| matches!(term.field, Field::Provider | Field::Consumer));
    let names: Vec<String> =
        names.map(|term| String::from_utf8_lossy(term.value()).escape_debug().to_string()).collect();

    let own = format!("bureau:{}", proven.submitter.as_deref()?);
    let is_code = |name: &String| !name.starts_with("bureau:");
    let is_named = names.contains(&own).then_some(true).or((!names.iter().any(is_code)).then_some(false));
    (!names.is_empty()).then_some((names, is_named))
}

/// Describes when the event occurred, according to the submitter.
fn occurred(proven: &Proven) -> String {
    let stub = &proven.stub;
    let from = utc(stub.occurred_at);
    if proven.submitter.is_none() {
        return from;
    }

    let span = proven.record.as_ref().and_then(|record| record.occurred_at).map(|time| utc(time.end()));
    match (stub.imprecise, span) {
        (false, _) => format!("{from}, according to the submitter"),
        (true, Some(end)) => {
            format!(
                "between {from} and {end}, according to the submitter; no flag is raised if this range \
                 leaves a violation uncertain"
            )
        }
        (true, None) => {
            format!(
                "{from} or later, according to the submitter; no flag is raised if this range leaves a \
                 violation uncertain"
            )
        }
    }
}

/// When the record came into existence: its acceptance time, and an upper bound from the cosignatures that no
/// single dishonest bureau can set.
fn existence_interval(proven: &Proven) -> [String; 2] {
    [proven.existed.accepted_at, proven.existed.no_later_than()].map(utc)
}

fn kind_name(kind: u8) -> &'static str {
    Kind::from_number(kind).map_or("unknown to this build", |kind| kind.row().name)
}

#[derive(Default, Serialize)]
struct VerificationJson<'a> {
    outcome: &'a str,
    steps: Vec<&'a str>,
    failed_step: Option<&'a str>,
    reason: Option<&'a str>,
    proven: Option<ProvenJson<'a>>,
    trust_file_sha256: Option<String>,
    basis: Option<BasisJson>,
}

fn to_json<'a>(
    verification: &'a Verification,
    trusted: &Trusted,
    basis: Option<&Basis<'_>>,
) -> anyhow::Result<VerificationJson<'a>> {
    let failure = verification.failure.as_ref();
    let is_convicted = verification.outcome == Outcome::Convicted;

    Ok(VerificationJson {
        outcome: verification.outcome.name(),
        steps: verification.steps.iter().map(|step| step.name()).collect(),
        failed_step: failure.filter(|_| !is_convicted).map(|failure| failure.step.name()),
        reason: failure.map(|failure| &*failure.reason),
        proven: verification.proven.as_deref().map(proven_json).transpose()?,
        trust_file_sha256: Some(trusted.sha256.to_string()),
        basis: basis.map(Basis::to_json),
    })
}

#[derive(Serialize)]
struct ProvenJson<'a> {
    origin: &'a str,
    suite: &'a str,
    leaf: u64,
    size: u64,
    kind: &'a str,
    occurred_at: String,
    occurred_at_is_imprecise: bool,
    flags: Vec<String>,
    flags_judged: Option<Vec<String>>,
    flags_judged_if_stated: Option<Vec<String>>,
    rules: u8,
    verdict_bits: u64,
    submitter: Option<&'a str>,
    parties: Option<Vec<String>>,
    submitter_is_named: Option<bool>,
    effect: Option<String>,
    licence_caveat: Option<&'a str>,
    key_bound_at: Option<u64>,
    record_digest: String,
    body_withheld: bool,
    cosigned_by: Vec<u32>,
    cosigners_needed: u32,
    liars_withstood: u32,
    accepted_at: String,
    existed_no_later_than: String,
    interval_contradicts_itself: bool,
    rests_on_old_keys: bool,
    record: Option<Value>,
}

fn proven_json(proven: &Proven) -> anyhow::Result<ProvenJson<'_>> {
    let Proven { stub, checkpoint, members, .. } = proven;
    let [accepted_at, existed_no_later_than] = existence_interval(proven);
    let judged = Judged::of_leaf(stub, proven.record.as_ref());
    let (parties, is_named) = parties(proven).unzip();

    Ok(ProvenJson {
        origin: &checkpoint.origin,
        suite: checkpoint.suite.name(),
        leaf: proven.index.0,
        size: checkpoint.size.0,
        kind: kind_name(stub.kind),
        occurred_at: utc(stub.occurred_at),
        occurred_at_is_imprecise: stub.imprecise,
        flags: flags(stub.verdict),
        flags_judged: judged.map(|judged| flags(judged.flags)),
        flags_judged_if_stated: judged.map(|judged| flags(judged.if_stated)),
        rules: stub.rules.0,
        verdict_bits: stub.verdict.0,
        submitter: proven.submitter.as_deref(),
        parties,
        submitter_is_named: is_named.flatten(),
        effect: effect_caveat(proven),
        licence_caveat: licence_caveat(stub.kind, stub.verdict),
        key_bound_at: proven.key_bound_at.map(|leaf| leaf.0),
        record_digest: proven.record_digest.to_string(),
        body_withheld: proven.body_withheld,
        cosigned_by: proven.cosigned.times.iter().map(|(bureau, _)| bureau.0).collect(),
        cosigners_needed: members.q,
        liars_withstood: members.f,
        accepted_at,
        existed_no_later_than,
        interval_contradicts_itself: proven.existed.contradicts_itself(),
        rests_on_old_keys: proven.rests_on_old_keys,
        record: proven.record.as_ref().map(|record| proto_json::to_json(RECORD, record)).transpose()?,
    })
}
