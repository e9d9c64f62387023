//! `muniment query`: a search whose answer is proven complete.

mod answers;
mod describe;

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::path::PathBuf;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use clap::Args;
use muniment_client::{Answer, Client, LedgerRecord};
use muniment_core::v1::{Period, Question};
use muniment_core::{Flag, Kind, LeafIndex, UnixMillis};
use muniment_findings::Evaluator;
use muniment_findings::search::corrected_since;
use muniment_io::{UsageError, console};
use muniment_reader::search::{Names, Plan, Plans, Search, Spellings, suggestions};
use muniment_reader::words::records;
use muniment_reader::{Corrections, Ledger, Proof, floor};

use self::answers::Answers;
pub(crate) use self::describe::{in_words, period_in_words};
use super::listing::{Beside, Listing, Reselected};
use super::record::{flag, hex, kind};
use super::{period, stale};
use crate::cli::RowsFormat;
use crate::exit::Exit;
use crate::failure::is_not_permitted;
use muniment_reader::time_input::{first_time, last_time};

/// How many leaves a note names.
const NAMED_MAX: usize = 20;

#[derive(Debug, Args)]
pub(crate) struct QueryArguments {
    #[command(flatten)]
    conditions: Conditions,
    /// Also write the records with their proofs to this file, which `muniment verify` checks offline. It has
    /// those that match by their first values, without regard to corrections.
    #[arg(long, value_name = "FILE")]
    save: Option<PathBuf>,
    /// Ask only your own bureau's nodes, so that no other bureau sees the question. Nothing then proves that
    /// the answer is complete. A question with a tag is always asked in this way.
    #[arg(long, conflicts_with = "save")]
    unproven: bool,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

/// The options that make a question.
#[derive(Debug, Args)]
pub(super) struct Conditions {
    /// Provider, grantor or issuer: a party's name, or a bureau's, which includes its party list.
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
    /// Select records whose time, or any part of it, is at or after TIME.
    ///
    /// TIME is local (2026-12, 2026-12-16 or "2026-12-16 09:30") or has an offset
    /// (2026-12-16T09:30:00+08:00). A month or a day means its start.
    #[arg(long, value_name = "TIME", value_parser = first_time)]
    since: Option<UnixMillis>,
    /// Select records whose time begins before TIME.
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
    const fn names_persons(&self) -> bool {
        !(self.subject_tags.is_empty() && self.holder_tags.is_empty())
    }

    /// Fails if no quorum may sign the answer.
    fn check_provable(&self) -> Result<(), UsageError> {
        if self.names_persons() {
            let why = "an answer to a question with a tag is never signed, because the other bureaus would \
                       see the tag: find the records with `muniment query`, and then ask by their --exchange \
                       IDs";
            return Err(UsageError(why.to_owned()));
        }
        Ok(())
    }

    /// Runs `ask` with the plan for every spelling, and with the narrower one if that is not permitted.
    async fn ask<T>(
        &self,
        ledger: Ledger<'_>,
        names: &Names,
        ask: impl AsyncFn(&Plan) -> anyhow::Result<T>,
    ) -> anyhow::Result<(Plan, T)> {
        let Self { providers, consumers, data_sets, licences, exchanges, .. } = self;
        let search =
            Search { providers, consumers, data_sets, licences, exchanges, rest: self.without_names(names)? };
        let Plans { all: mut plan, owned } = search.plans(ledger, names).await?;
        let typed = plan.whole.clone();

        let mut result = ask(&plan).await;
        if let Some(owned) = owned.filter(|_| result.as_ref().is_err_and(is_not_permitted)) {
            plan = owned;
            result = ask(&plan).await;
        }

        if result.as_ref().is_err_and(is_not_permitted) {
            suggestions(ledger, &names.parties, &typed).await.iter().try_for_each(console::note)?;
        }
        Ok((plan, result?))
    }

    /// The question without the conditions that have spellings.
    fn without_names(&self, names: &Names) -> Result<Question, UsageError> {
        let range = period::between(self.since, self.until)?;
        let period = self
            .since
            .or(self.until)
            .map(|_| Period { from_ms: range.start.0, to_ms: self.until.map_or(0, |until| until.0) });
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
    if arguments.save.is_some() {
        arguments.conditions.check_provable()?;
    }
    let names_persons = arguments.conditions.names_persons();
    if names_persons {
        // The reads that follow would show which records are the person's.
        client.keep_to_own_bureau();
    }

    let is_private = arguments.unproven || names_persons;
    let ledger = stale::ledger(client, if is_private { Proof::OwnBureau } else { Proof::Quorum });
    let names = Names::read(ledger).await?;

    let save = arguments.save.as_deref();
    let read =
        async |plan: &Plan| Box::pin(Answers::read(ledger, plan, !arguments.conditions.accepted, save)).await;
    let (plan, answers) = Box::pin(arguments.conditions.ask(ledger, &names, read)).await?;
    let Answers { questions, mut listing, withheld, corrections: saved, extent, omitted, file } = answers;

    let since = listing.since()?.into_iter().fold(corrected_since(&plan.whole), UnixMillis::min);
    let unproven = Ledger { proof: Proof::OwnBureau, ..ledger };
    let mut evaluator = Box::pin(open_evaluator([&ledger, &unproven], since)).await?;
    let reselected =
        listing.apply_corrections(&mut evaluator, &questions, !arguments.conditions.accepted).await?;
    evaluator.prepare_paired(|visit| listing.each(visit)).await?;

    file.map(answers::AnswerFile::finish).transpose()?;
    let evaluator = RefCell::new(evaluator);
    listing.printer(&names.bureaus, Beside::View(&evaluator)).print(arguments.output)?;
    if save.is_some() {
        note_unsaved(&listing, &reselected, evaluator.borrow().corrections(), &saved)?;
    }

    let count = listing.len();
    let question = &plan.whole;
    let is_unlimited = question.occurred.or(question.accepted).is_none() && omitted.is_none();
    let always = if is_unlimited { "; at any time" } else { "" };
    console::note(format_args!("question: {}{always}", in_words(question, period::in_words)))?;
    if count == 0 {
        console::note("no record matches this question")?;
        Box::pin(suggestions(ledger, &names.parties, question)).await.iter().try_for_each(console::note)?;
    }
    console::note(format_args!("{}, {extent}", records(count, withheld)))?;
    omitted.iter().chain(&plan.warnings).try_for_each(console::note)?;
    if question.misses_confidential() {
        console::note(CONFIDENTIAL)?;
    }
    note_leaves("listed, because they match after correction", &reselected.gained)?;
    note_leaves("not listed, because they matched only before correction", &reselected.lost)?;
    Ok(Exit::Ok)
}

/// A search still works under rules that are too new to recompute the owners of names.
async fn open_evaluator<'a>(
    [ledger, unproven]: [&'a Ledger<'_>; 2],
    since: UnixMillis,
) -> anyhow::Result<Evaluator<'a>> {
    match Evaluator::open(ledger, since).await {
        Err(error) if matches!(error.cause(), muniment_reader::Error::NewerRules(..)) => {
            console::note(format_args!("CORRECTIONS AND OWNERS ARE NOT PROVEN: {error}"))?;
            Ok(Evaluator::open(unproven, since).await?)
        }
        opened => Ok(opened?),
    }
}

/// Names the first of some records, if there are any.
fn note_leaves(what: &str, records: &[LedgerRecord]) -> anyhow::Result<()> {
    if records.is_empty() {
        return Ok(());
    }

    let named = Vec::from_iter(records.iter().take(NAMED_MAX).map(|record| record.leaf.to_string()));
    let unnamed = records.len() - named.len();
    let more = if unnamed > 0 { format!(" and {unnamed} more") } else { String::new() };
    Ok(console::note(format_args!("{what}: leaf {}{more}", named.join(", ")))?)
}

/// Warns of the records that a saved answer lacks. `saved` are the corrections that it has.
fn note_unsaved(
    listing: &Listing,
    reselected: &Reselected,
    corrections: &Corrections,
    saved: &BTreeSet<LeafIndex>,
) -> anyhow::Result<()> {
    let mut note_corrections = |record: &LedgerRecord| {
        let leaves = corrections.printed(record).into_iter().map(|correction| LeafIndex(correction.leaf));
        for leaf in leaves.filter(|leaf| !saved.contains(leaf)) {
            console::note(format_args!(
                "the saved answer lacks leaf {leaf}, which corrects leaf {}: add its receipt, with \
                 `muniment receipt get {leaf} --out {leaf}.receipt`",
                record.leaf
            ))?;
        }
        Ok(())
    };
    listing.print_each(&mut note_corrections)?;
    reselected.lost.iter().try_for_each(note_corrections)?;

    let what =
        "a saved answer has only the matches by first values; `muniment evidence export` also has these";
    note_leaves(what, &reselected.gained)
}

/// Starts an answer, and returns it with the records that match only after correction, and with warnings
/// about what it leaves out. It is proven complete unless stale reads are allowed.
pub(super) async fn start(
    client: &Client,
    conditions: &Conditions,
) -> anyhow::Result<(Answer, Vec<LedgerRecord>, Vec<String>)> {
    conditions.check_provable()?;

    let ledger = stale::ledger(client, if stale::is_allowed() { Proof::OwnBureau } else { Proof::Quorum });
    let start = async |plan: &Plan| {
        let whole = plan.only_question()?;
        let floor = ledger.floor_within(whole).await?.unwrap_or(UnixMillis(0));
        let (question, omitted) = floor::one_part(whole, floor);
        Ok((answers::start(ledger, &question).await?, omitted))
    };
    let (plan, (answer, omitted)) =
        Box::pin(conditions.ask(ledger, &Names::read(ledger).await?, start)).await?;

    let unproven = Ledger { proof: Proof::OwnBureau, ..ledger };
    let mut evaluator = Box::pin(open_evaluator([&ledger, &unproven], corrected_since(&plan.whole))).await?;
    let corrected = evaluator.corrected_matches(std::slice::from_ref(answer.verified().question())).await?;
    Ok((answer, corrected, omitted.into_iter().chain(plan.warnings).collect()))
}

/// What an answer by licence or tag leaves out.
pub(crate) const CONFIDENTIAL: &str =
    "confidential records are not searched by licence or tag; their disclosures are";
