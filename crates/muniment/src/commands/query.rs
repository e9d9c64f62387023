//! `muniment query`: a search whose answer is proven complete.

mod answers;
mod describe;
mod names;
mod plan;
mod suggest;

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::path::PathBuf;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use clap::Args;
use muniment_client::{Answer, Client, LedgerRecord};
use muniment_core::v1::{Period, Question};
use muniment_core::{Flag, Kind, LeafIndex, UnixMillis};
use muniment_findings::search::{CorrectedMatches, EXAMINED_MAX, corrected_since};
use muniment_findings::words::records;
use muniment_findings::{Corrections, Ledger, NewerRules, Proof, Reader};
use muniment_io::{UsageError, console};

use self::answers::Answers;
pub(crate) use self::describe::{in_words, period_in_words};
use self::names::Names;
use self::plan::Plan;
use super::listing::{Beside, Listing};
use super::record::{flag, hex, kind};
use super::spellings::Spellings;
use super::{period, stale};
use crate::cli::RowsFormat;
use crate::exit::Exit;
use crate::time_input::{first_time, last_time};

/// Arguments of `muniment query`.
#[derive(Debug, Args)]
pub(crate) struct QueryArguments {
    #[command(flatten)]
    conditions: Conditions,
    /// Also write the records with their proofs to this file, which `muniment verify` checks offline.
    #[arg(long, value_name = "FILE")]
    save: Option<PathBuf>,
    /// Ask only the context's first endpoint. If that is your own node, no other bureau sees the question.
    /// With a tag, ask only your own nodes. Nothing proves that the answer is complete.
    #[arg(long, conflicts_with = "save")]
    unproven: bool,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

/// The options that make a question.
#[derive(Debug, Args)]
pub(super) struct Conditions {
    /// Provider, grantor or issuer: SCHEME:VALUE, or a bureau's name, which includes its party list.
    #[arg(long = "provider", value_name = "NAME")]
    providers: Vec<String>,
    /// Consumer, applicant, grantee, recipient or relying bureau, in the same forms.
    #[arg(long = "consumer", value_name = "NAME")]
    consumers: Vec<String>,
    /// Data set, as SCHEME:VALUE.
    #[arg(long = "data-set", value_name = "CODE", value_parser = Spellings::of_identifier)]
    data_sets: Vec<Spellings>,
    /// Leaf of a grant. Selects the records that cite or change it, not the grant itself.
    #[arg(long = "authorisation", value_name = "LEAF")]
    authorisations: Vec<u64>,
    /// Licence, as SCHEME:VALUE.
    #[arg(long = "licence", value_name = "CODE", value_parser = Spellings::of_identifier)]
    licences: Vec<Spellings>,
    /// Tag of a person concerned: 32 bytes in hexadecimal or base64.
    #[arg(long = "subject-tag", value_name = "TAG", value_parser = digest)]
    subject_tags: Vec<[u8; 32]>,
    /// Tag of a licence's holder, in the same form.
    #[arg(long = "holder-tag", value_name = "TAG", value_parser = digest)]
    holder_tags: Vec<[u8; 32]>,
    /// Exchange ID.
    #[arg(long = "exchange", value_name = "ID", value_parser = Spellings::of_exchange)]
    exchanges: Vec<Spellings>,
    /// SHA-256 of a certificate that was used, bound or revoked, in hexadecimal or base64.
    #[arg(long = "certificate", value_name = "DIGEST", value_parser = digest)]
    certificates: Vec<[u8; 32]>,
    /// Flag, such as `A01`.
    #[arg(long = "flag", value_name = "FLAG", value_parser = flag)]
    flags: Vec<Flag>,
    /// Select records with any flag.
    #[arg(long, conflicts_with = "flags")]
    flagged: bool,
    /// Kind, such as `access_executed`.
    #[arg(long = "kind", value_name = "KIND", value_parser = kind)]
    kinds: Vec<Kind>,
    /// Submitting bureau, by name or number.
    #[arg(long = "submitter", value_name = "BUREAU")]
    submitters: Vec<String>,
    /// Select records whose stated time, or any part of it, is at or after TIME.
    ///
    /// TIME is local (2026-12, 2026-12-16 or "2026-12-16 09:30") or has an offset
    /// (2026-12-16T09:30:00+08:00). A month or a day means its start.
    #[arg(long, value_name = "TIME", value_parser = first_time)]
    since: Option<UnixMillis>,
    /// Select records whose stated time begins before TIME.
    #[arg(long, value_name = "TIME", value_parser = last_time)]
    until: Option<UnixMillis>,
    /// Apply --since and --until to the time at which the ledger accepted a record, and sort by leaf.
    #[arg(long)]
    accepted: bool,
}

pub(super) fn digest(text: &str) -> Result<[u8; 32], String> {
    let from_base64 = || STANDARD.decode(text).ok()?.try_into().ok();
    hex(text).or_else(from_base64).ok_or_else(|| "expected 32 bytes in hexadecimal or base64".to_owned())
}

impl Conditions {
    /// The question without the conditions that have spellings.
    fn without_names(&self, names: &Names) -> Result<Question, UsageError> {
        let range = period::between(self.since, self.until)?;
        let period = self
            .since
            .or(self.until)
            .map(|_| Period { from_ms: range.start.0, to_ms: self.until.map_or(0, |it| it.0) });
        let bytes = |values: &[[u8; 32]]| values.iter().map(|value| value.to_vec()).collect();
        let any = if self.flagged { u64::MAX } else { 0 };
        let submitters = self.submitters.iter().map(|name| names.bureaus.find(name).map(|number| number.0));
        Ok(Question {
            authorisations: self.authorisations.clone(),
            subject_tags: bytes(&self.subject_tags),
            holder_tags: bytes(&self.holder_tags),
            certificates: bytes(&self.certificates),
            flags_any: self.flags.iter().fold(any, |bits, flag| bits | 1 << flag.bit()),
            kinds: self.kinds.iter().map(|kind| kind.number().into()).collect(),
            submitters: submitters.collect::<Result<_, _>>()?,
            occurred: period.filter(|_| !self.accepted),
            accepted: period.filter(|_| self.accepted),
            ..Question::default()
        })
    }
}

/// Prints nothing, and saves nothing, before the whole answer is verified.
pub(super) async fn run(client: &Client, arguments: &QueryArguments) -> anyhow::Result<Exit> {
    let Conditions { subject_tags, holder_tags, .. } = &arguments.conditions;
    if arguments.unproven && !(subject_tags.is_empty() && holder_tags.is_empty()) {
        client.keep_search_private();
    }
    let ledger = stale::ledger(client, if arguments.unproven { Proof::FirstEndpoint } else { Proof::Quorum });
    let (names, save) = (Names::read(client).await?, arguments.save.as_deref());
    let read =
        async |plan: &Plan| Box::pin(Answers::read(ledger, plan, !arguments.conditions.accepted, save)).await;
    let (plan, answers) = Box::pin(Plan::ask(ledger, &arguments.conditions, &names, read)).await?;
    let Answers { listing, count, withheld, corrections: saved, extent, file } = answers;
    let since = listing.since()?.into_iter().fold(corrected_since(&plan.whole), UnixMillis::min);
    let unproven = Ledger { proof: Proof::FirstEndpoint, ..ledger };
    let mut reader = Box::pin(open_reader([&ledger, &unproven], since)).await?;
    let corrected = reader.corrected_matches(&plan.parts, EXAMINED_MAX).await?;
    reader
        .prepare_paired(|visit| {
            listing.each(&mut *visit).and_then(|()| corrected.records.iter().try_for_each(visit))
        })
        .await?;
    file.map(answers::AnswerFile::finish).transpose()?;
    let reader = RefCell::new(reader);
    listing.printer(&names.bureaus, Beside::View(&reader)).print(arguments.output)?;
    if save.is_some() {
        note_unsaved(&listing, reader.borrow().corrections(), &saved)?;
    }
    let question = &plan.whole;
    let always = if question.occurred.or(question.accepted).is_none() { "; at any time" } else { "" };
    console::note(format_args!("question: {}{always}", in_words(question, period::in_words)))?;
    if count == 0 {
        console::note("no record matches this question")?;
        Box::pin(suggest::lines(client, &names.parties, question))
            .await
            .iter()
            .try_for_each(console::note)?;
    }
    console::note(format_args!("{}, {extent}", records(count, withheld)))?;
    plan.warnings.iter().try_for_each(console::note)?;
    if question.misses_confidential() {
        console::note(CONFIDENTIAL)?;
    }
    print_corrected(&corrected, (&names, &reader), arguments.output)?;
    Ok(Exit::Ok)
}

/// A search still works under rules that are too new to recompute the owners of names.
async fn open_reader<'a>(
    [ledger, unproven]: [&'a Ledger<'_>; 2],
    since: UnixMillis,
) -> anyhow::Result<Reader<'a>> {
    match Reader::open(ledger, since).await {
        Err(error) if error.is::<NewerRules>() => {
            console::note(format_args!("CORRECTIONS AND OWNERS ARE NOT PROVEN: {error}"))?;
            Reader::open(unproven, since).await
        }
        opened => opened,
    }
}

/// Lists the records that match only after correction. JSON and CSV have the answer alone, so they get a
/// note.
fn print_corrected(
    found: &CorrectedMatches,
    (names, reader): (&Names, &RefCell<Reader<'_>>),
    output: RowsFormat,
) -> anyhow::Result<()> {
    if output == RowsFormat::Table && !found.records.is_empty() {
        let mut listing = Listing::new();
        found.records.iter().try_for_each(|record| listing.push(record, false))?;
        console::result("\nMatches only after correction, which are no part of the answer above:")?;
        listing.printer(&names.bureaus, Beside::View(reader)).print(output)?;
    } else if !found.records.is_empty() {
        let leaves: Vec<String> = found.records.iter().map(|record| record.leaf.to_string()).collect();
        console::note(format_args!(
            "matches only after correction, which are no part of the answer: leaf {}",
            leaves.join(", ")
        ))?;
    }
    Ok(found.warning().iter().try_for_each(console::note)?)
}

/// Warns of corrections of saved records that are not among the `saved` leaves.
fn note_unsaved(
    listing: &Listing,
    corrections: &Corrections,
    saved: &BTreeSet<LeafIndex>,
) -> anyhow::Result<()> {
    listing.each(|record| {
        for leaf in corrections
            .printed(record)
            .iter()
            .map(|it| LeafIndex(it.leaf))
            .filter(|leaf| !saved.contains(leaf))
        {
            console::note(format_args!(
                "the saved answer lacks leaf {leaf}, which corrects leaf {}: add its receipt, with \
                 `muniment receipt get {leaf} --out {leaf}.receipt`",
                record.leaf
            ))?;
        }
        Ok(())
    })
}

/// Starts an answer, and returns it with the records that match only after correction, and with warnings
/// about what it leaves out. It is proven complete unless stale reads are allowed.
pub(super) async fn start(
    client: &Client,
    conditions: &Conditions,
) -> anyhow::Result<(Answer, Vec<LedgerRecord>, Vec<String>)> {
    let ledger =
        stale::ledger(client, if stale::is_allowed() { Proof::FirstEndpoint } else { Proof::Quorum });
    let start = async |plan: &Plan| answers::start(ledger, plan.only_question()?).await;
    let (plan, answer) = Box::pin(Plan::ask(ledger, conditions, &Names::read(client).await?, start)).await?;
    let unproven = Ledger { proof: Proof::FirstEndpoint, ..ledger };
    let mut reader = Box::pin(open_reader([&ledger, &unproven], corrected_since(&plan.whole))).await?;
    let corrected = reader.corrected_matches(&plan.parts, EXAMINED_MAX).await?;
    let warnings = plan.warnings.into_iter().chain(corrected.warning()).collect();
    Ok((answer, corrected.records, warnings))
}

/// What an answer by licence or tag leaves out.
pub(crate) const CONFIDENTIAL: &str =
    "confidential records are not searched by licence or tag; their disclosures are";
