//! `muniment query`: a search whose answer is proven complete.

mod describe;
mod names;
mod suggest;

use std::collections::BTreeSet;
use std::io::{BufWriter, Write as _};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use clap::Args;
use muniment_client::{Answer, Client, QueryError, QueryOptions};
use muniment_core::answer::{AnswerVerifier, file};
use muniment_core::v1::{Period, Question};
use muniment_core::{BureauNumber, Flag, Kind, LeafIndex, Reason, UnixMillis};
use muniment_io::draft::Draft;
use muniment_io::{UsageError, console};

pub(crate) use self::describe::{in_words, period_in_words};
pub(crate) use self::names::is_old;
use self::names::{EARLIER_IMPORTS, Lists, Names};
use super::corrected::day_of;
use super::corrections::Corrections;
use super::listing::Listing;
use super::record::{flag, hex, kind};
use super::spellings::Spellings;
use super::{period, stale};
use crate::cli::RowsFormat;
use crate::exit::Exit;
use crate::output_file::OutputFile;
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
    /// Nothing proves that the answer is complete.
    #[arg(long, conflicts_with = "save")]
    unproven: bool,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

/// The options that make a question.
#[derive(Debug, Args)]
pub(super) struct Conditions {
    /// Provider, grantor or issuer: SCHEME:VALUE, or a bureau's name.
    #[arg(long = "provider", value_name = "NAME")]
    providers: Vec<String>,
    /// Consumer, applicant, grantee, recipient or relying bureau: SCHEME:VALUE, or a bureau's name.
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
    /// The question, and warnings about the spellings that it leaves out. With `owner`, it has only the
    /// providers and consumers that this bureau owns, wherever it owns any.
    fn question(
        &self,
        names: &Names,
        owner: Option<BureauNumber>,
    ) -> anyhow::Result<(Question, Vec<String>)> {
        let (bureaus, mut lists) = (&names.bureaus, Lists { names, owner, warnings: Vec::new() });
        let (from_ms, to_ms) = (self.since.map_or(0, |time| time.0), self.until.map_or(0, |time| time.0));
        if self.until.is_some() && to_ms <= from_ms {
            return Err(UsageError("--until must be later than --since".to_owned()).into());
        }
        let period = self.since.or(self.until).map(|_| Period { from_ms, to_ms });
        let bytes = |values: &[[u8; 32]]| values.iter().map(|value| value.to_vec()).collect();
        let any = if self.flagged { u64::MAX } else { 0 };
        let submitters = self.submitters.iter().map(|name| bureaus.find(name).map(|number| number.0));
        let question = Question {
            providers: lists.parties(&self.providers)?,
            consumers: lists.parties(&self.consumers)?,
            data_sets: lists.values(&self.data_sets),
            authorisations: self.authorisations.clone(),
            licences: lists.values(&self.licences),
            subject_tags: bytes(&self.subject_tags),
            holder_tags: bytes(&self.holder_tags),
            exchanges: lists.values(&self.exchanges),
            certificates: bytes(&self.certificates),
            flags_any: self.flags.iter().fold(any, |bits, flag| bits | 1 << flag.bit()),
            kinds: self.kinds.iter().map(|kind| kind.number().into()).collect(),
            submitters: submitters.collect::<Result<_, _>>()?,
            occurred: period.filter(|_| !self.accepted),
            accepted: period.filter(|_| self.accepted),
        };
        question.check().map_err(|error| UsageError(format!("the question's {error}")))?;
        let Question { providers, consumers, data_sets, licences, exchanges, .. } = &question;
        let is_by_name =
            [providers, consumers, data_sets, licences, exchanges].iter().any(|it| !it.is_empty());
        lists.warnings.extend((names.is_old && is_by_name).then(|| EARLIER_IMPORTS.to_owned()));
        Ok((question, lists.warnings))
    }
}

/// Prints nothing, and saves nothing, before the whole answer is verified.
pub(super) async fn run(client: &Client, arguments: &QueryArguments) -> anyhow::Result<Exit> {
    let names = Names::read(client).await?;
    let (mut answer, warnings) =
        Box::pin(ask(client, &arguments.conditions, arguments.unproven, &names)).await?;
    let mut saved = match &arguments.save {
        Some(path) => Some(AnswerFile::begin(path, &answer).await?),
        None => None,
    };
    let (mut listing, mut own_corrections) = (Listing::new(), BTreeSet::new());
    let (mut count, mut withheld, mut first_day) = (0, 0, None);
    while let Some(page) = answer.next_page().await.map_err(failure)? {
        saved.iter_mut().try_for_each(|saved| saved.write(&file::page_line(&page.evidence)))?;
        page.records.iter().try_for_each(|record| listing.push(record, !arguments.conditions.accepted))?;
        count += page.records.len();
        withheld += page.records.iter().filter(|record| record.is_withheld()).count();
        let open = page.records.iter().filter(|found| found.record.is_some());
        first_day = first_day.or_else(|| open.clone().next().map(day_of));
        own_corrections.extend(open.filter(|it| it.stub.kind == Kind::Corrected.number()).map(|it| it.leaf));
    }
    let corrections = match first_day {
        Some(day) => Box::pin(Corrections::read(client, day, arguments.unproven)).await?,
        None => Corrections::default(),
    };
    saved.map(AnswerFile::finish).transpose()?;
    listing.printer(&names.bureaus, Some(&corrections)).print(arguments.output)?;
    if arguments.save.is_some() {
        note_unsaved(&listing, &corrections, &own_corrections)?;
    }
    let question = answer.verified().question();
    let always = if question.occurred.or(question.accepted).is_none() { "; at any time" } else { "" };
    console::note(format_args!("question: {}{always}", in_words(question, period::in_words)))?;
    if count == 0 {
        console::note("no record matches this question")?;
        Box::pin(suggest::lines(client, &names.parties, question))
            .await
            .iter()
            .try_for_each(console::note)?;
    }
    console::note(format_args!("{}, {}", records(count, withheld), extent(answer.verified())))?;
    warnings.iter().try_for_each(console::note)?;
    if answer.verified().question().misses_confidential() {
        console::note(CONFIDENTIAL)?;
    }
    Ok(Exit::Ok)
}

/// Warns of corrections of saved records that are not among the `saved` leaves.
fn note_unsaved(
    listing: &Listing,
    corrections: &Corrections,
    saved: &BTreeSet<LeafIndex>,
) -> anyhow::Result<()> {
    listing.each(|record| {
        for leaf in corrections.of(record).map(|it| it.leaf).filter(|leaf| !saved.contains(leaf)) {
            console::note(format_args!(
                "the saved answer lacks leaf {leaf}, which corrects leaf {}: add its receipt, with \
                 `muniment receipt get {leaf} --out {leaf}.receipt`",
                record.leaf
            ))?;
        }
        Ok(())
    })
}

/// Starts an answer, and returns it with warnings about the spellings that it leaves out. It is proven
/// complete unless stale reads are allowed.
pub(super) async fn start(client: &Client, conditions: &Conditions) -> anyhow::Result<(Answer, Vec<String>)> {
    Box::pin(ask(client, conditions, stale::is_allowed(), &Names::read(client).await?)).await
}

/// Asks for every spelling. A bureau may be permitted to ask only by those that it owns.
async fn ask(
    client: &Client,
    conditions: &Conditions,
    unproven: bool,
    names: &Names,
) -> anyhow::Result<(Answer, Vec<String>)> {
    let ask = |question| {
        let freshness = stale::freshness();
        Box::pin(client.query(QueryOptions { question, freshness, unproven, page_size: None }))
    };
    let is_refused = |result: &Result<Answer, QueryError>| matches!(result, Err(QueryError::Call(error)) if error.reason() == Some(Reason::NotPermitted));
    let ((all, mut warnings), owned) =
        (conditions.question(names, None)?, conditions.question(names, client.bureau())?);
    let mut result = ask(all.clone()).await;
    if is_refused(&result) && owned.0 != all {
        (result, warnings) = (ask(owned.0).await, owned.1);
    }
    if is_refused(&result) {
        suggest::lines(client, &names.parties, &all).await.iter().try_for_each(console::note)?;
    }
    Ok((result.map_err(failure)?, warnings))
}

/// What an answer by licence or tag leaves out.
pub(crate) const CONFIDENTIAL: &str =
    "confidential records are not searched by licence or tag; their disclosures are";

/// Unwraps a failed call into the client error that other commands return, so that its advice is printed.
pub(super) fn failure(error: QueryError) -> anyhow::Error {
    match error {
        QueryError::Call(error) => error.into(),
        refuted @ QueryError::Answer { .. } => refuted.into(),
    }
}

pub(crate) fn records(count: usize, withheld: usize) -> String {
    let withheld = if withheld > 0 { format!(" ({withheld} withheld)") } else { String::new() };
    format!("{count} record{}{withheld}", if count == 1 { "" } else { "s" })
}

/// Describes the tree size that a finished answer covers, and who signed it.
pub(crate) fn extent(answer: &AnswerVerifier) -> String {
    let (size, signers) = (answer.checkpoint().checkpoint.body.size, answer.signers().collect::<Vec<_>>());
    if signers.is_empty() {
        return format!("up to tree size {size}; NOT PROVEN COMPLETE");
    }
    format!("complete up to tree size {size}, signed by {}", signers.join(", "))
}

/// A saved answer that is being written. The file gets its name only when it is complete.
struct AnswerFile<'a> {
    path: &'a Path,
    file: BufWriter<Draft>,
}

impl<'a> AnswerFile<'a> {
    async fn begin(path: &'a Path, answer: &Answer) -> anyhow::Result<Self> {
        let mut saved = Self { path, file: BufWriter::new(OutputFile::Answer.create(path)?) };
        saved.write(&file::head_lines(&answer.head().await?))?;
        Ok(saved)
    }

    fn write(&mut self, lines: &str) -> anyhow::Result<()> {
        self.file.write_all(lines.as_bytes()).with_context(|| format!("write {}", self.path.display()))
    }

    fn finish(self) -> anyhow::Result<()> {
        let finished =
            self.file.into_inner().map_err(std::io::IntoInnerError::into_error).and_then(Draft::finish);
        finished.with_context(|| format!("write {}", self.path.display()))
    }
}
