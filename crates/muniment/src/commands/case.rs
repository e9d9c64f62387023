//! `muniment case`: a supervisor's cases against bureaus.

use anyhow::bail;
use clap::{Args, Subcommand};
use muniment_client::{Client, Prepared};
use muniment_core::follow_up::CaseGround;
use muniment_core::v1::Visibility;
use muniment_core::{LeafIndex, RulesVersion, UnixMillis, v1};
use muniment_findings::{Case, CaseState, Evaluator, FindingType, Opening, Ruling};
use muniment_findings_cache::Need;
use muniment_io::{UsageError, console, now};
use muniment_reader::words::time;
use muniment_reader::{ReadPoint, require_rules};
use serde_json::Value;

use super::finding::one_of;
use super::listing::print_json;
use super::store::{Reading, StoreArguments};
use super::{follow_up, sheet, stale};
use crate::cli::{Connection, RowsFormat};
use crate::exit::Exit;
use crate::options::OutputFormat;
use crate::rows::{print_leaf, print_one};
use muniment_reader::time_input::deadline;

const OUTCOMES: [v1::Result; 3] = [v1::Result::Upheld, v1::Result::PartlyUpheld, v1::Result::Dismissed];

#[derive(Debug, Subcommand)]
pub(crate) enum CaseCommand {
    /// List the cases that you may read, oldest first: those against your bureau, or all for an auditor.
    List(ListArguments),
    /// Show a case with its records' findings, its replies and its outcome.
    ///
    /// The accused replies with `muniment finding accept`, `explain` or `deny`, and the case's leaf.
    Show(ShowArguments),
    /// Open a case against a bureau, which can read it. Requires the supervisor's role.
    Open(OpenArguments),
    /// Close a case that your bureau opened. Upholding establishes its findings, and dismissing clears them.
    ///
    /// If it is partly upheld, they count as answered. Of several cases about a finding, the latest closing counts.
    Close(CloseArguments),
}

#[derive(Debug, Args)]
pub(crate) struct ListArguments {
    /// Select the cases against this bureau.
    #[arg(long, value_name = "BUREAU")]
    bureau: Option<String>,
    /// Select this state. May be repeated.
    #[arg(long = "state", value_name = "STATE", value_parser = one_of(&CaseState::ALL, CaseState::name))]
    states: Vec<CaseState>,
    #[command(flatten)]
    store: StoreArguments,
    /// Read from one node, without proof that no record is missing.
    #[arg(long)]
    unproven: bool,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

#[derive(Debug, Args)]
pub(crate) struct ShowArguments {
    /// The leaf that opened it.
    #[arg(value_name = "CASE")]
    case: u64,
    #[command(flatten)]
    store: StoreArguments,
    /// Read from one node, without proof that no record is missing.
    #[arg(long)]
    unproven: bool,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

#[derive(Debug, Args)]
pub(crate) struct OpenArguments {
    /// The records that it is about, at most 64.
    #[arg(value_name = "LEAF", required = true)]
    leaves: Vec<u64>,
    /// The accused bureau.
    #[arg(long, value_name = "BUREAU")]
    against: String,
    /// What it is accused of.
    #[arg(long = "type", value_name = "TYPE", value_parser = one_of(&FindingType::ALL, FindingType::name))]
    kind: FindingType,
    /// When its reply is due, such as 2027-01-15. A day means its end.
    #[arg(long, value_name = "TIME", value_parser = deadline)]
    answer_by: UnixMillis,
    /// The reasons. They are permanent: name no person.
    #[arg(long, value_name = "TEXT", value_parser = muniment_sharing::typed::one_line)]
    ground: String,
    /// Keep it from the accused. It is then never overdue, and its closing changes no finding.
    #[arg(long)]
    confidential: bool,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

#[derive(Debug, Args)]
pub(crate) struct CloseArguments {
    /// The leaf that opened it.
    #[arg(value_name = "CASE")]
    case: u64,
    /// The decision.
    #[arg(long, value_parser = one_of(&OUTCOMES, |outcome| ["", "upheld", "partly-upheld", "dismissed"][outcome as usize]))]
    outcome: v1::Result,
    /// The reasons. They are permanent: name no person.
    #[arg(long, value_parser = muniment_sharing::typed::one_line)]
    text: String,
    /// To uphold a case about corrected records: the last correction that you have read.
    #[arg(long, value_name = "LEAF")]
    corrections_until: Option<u64>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

pub(crate) async fn run(
    connection: &Connection,
    client: &Client,
    command: CaseCommand,
) -> anyhow::Result<Exit> {
    if matches!(command, CaseCommand::Open(_) | CaseCommand::Close(_)) {
        require_rules(client, RulesVersion::FOLLOW_UP).await?;
    }
    let ledger = stale::reported(client, false);
    let evaluator = || Box::pin(Evaluator::open(&ledger, UnixMillis(0)));

    match command {
        CaseCommand::List(arguments) => Box::pin(list(connection, client, &arguments)).await,
        CaseCommand::Show(arguments) => Box::pin(show(connection, client, &arguments)).await,
        CaseCommand::Open(arguments) => {
            let read_point = ReadPoint::read(client, stale::freshness()).await?;
            Box::pin(open(client, read_point, &mut evaluator().await?, arguments)).await
        }
        CaseCommand::Close(CloseArguments { case, outcome, text, corrections_until, output }) => {
            let read_point = ReadPoint::read(client, stale::freshness()).await?;
            let mut evaluator = evaluator().await?;
            let (record, uncovered) = evaluator
                .closing(LeafIndex(case), (outcome, text.clone()), corrections_until.map(LeafIndex))
                .await?;
            let unestablished = match outcome {
                v1::Result::Upheld => {
                    Box::pin(evaluator.left_unestablished(LeafIndex(case), Ruling::Upheld)).await?
                }
                _ => Vec::new(),
            };

            write(client, read_point, &follow_up::prepare(client, record, "--text", &text)?, output).await?;
            for leaf in unestablished {
                console::note(format_args!(
                    "this establishes nothing in leaf {leaf}, which can have no such finding"
                ))?;
            }
            note_void(&evaluator.case(LeafIndex(case))?.effect.void_for)?;
            for leaf in uncovered {
                console::note(format_args!(
                    "leaf {leaf} is upheld without some corrections: they came later, or are too many"
                ))?;
            }
            let mut reviewed =
                evaluator.reviewed_by(LeafIndex(case)).filter(|_| outcome != v1::Result::Upheld);
            Ok(reviewed.try_for_each(|earlier| {
                console::note(format_args!(
                    "the latest closing counts: case {earlier} no longer establishes the same findings"
                ))
            })?)
        }
    }
    .map(|()| Exit::Ok)
}

async fn list(connection: &Connection, client: &Client, arguments: &ListArguments) -> anyhow::Result<()> {
    let ledger = stale::reported(client, arguments.unproven);
    let source = Reading::open(connection, ledger, &arguments.store, Need::Recent).await?;
    let all = source.cases().await?;
    source.finish_with(&all.basis)?;

    let bureaus = &all.bureaus;
    let bureau = arguments.bureau.as_ref().map(|name| bureaus.find(name)).transpose()?;
    let is_wanted = |case: &&Case| {
        let has_state = arguments.states.is_empty() || arguments.states.contains(&case.state);
        has_state && (bureau.is_none() || case.accused() == bureau)
    };
    let cases = Vec::from_iter(all.list.iter().filter(is_wanted));

    if arguments.output == RowsFormat::Json {
        print_json(&cases.iter().map(|case| case.to_json(bureaus)).collect::<Value>())?;
    } else {
        sheet::print_each(
            Case::COLUMNS,
            |visit| cases.iter().try_for_each(|case| visit(case.cells(bureaus))),
            arguments.output,
        )?;
    }

    let extent = &all.basis.extent;
    if all.has_withheld {
        console::note(format_args!("only the cases that you may read, {extent}"))?;
        console::note(
            "other cases are withheld, and a supervisor may have decided about uses of your data: see `muniment \
             finding list --of-our-data`",
        )?;
    } else {
        console::note(extent)?;
    }
    Ok(())
}

async fn show(connection: &Connection, client: &Client, arguments: &ShowArguments) -> anyhow::Result<()> {
    let ledger = stale::reported(client, arguments.unproven);
    let source = Reading::open(connection, ledger, &arguments.store, Need::Current).await?;
    let mut evaluator = source.evaluator().await?;

    let leaf = evaluator.case(LeafIndex(arguments.case))?.leaf;
    for case in evaluator.judged_cases(|case| case.leaf == leaf).await? {
        let findings = evaluator.findings_of_case(&case).await?;
        let bureaus = &evaluator.bureaus;
        source.finish();

        let cells = Case::COLUMNS.iter().copied().zip(case.cells(bureaus));

        let mut lines: Vec<_> = cells.filter(|(name, cell)| !cell.is_empty() && *name != "outcome").collect();
        lines.extend(
            findings
                .iter()
                .map(|finding| ("finding", format!("leaf {}: {}", finding.leaf, finding.in_words(bureaus)))),
        );
        lines.extend(case.replies.iter().map(|reply| ("reply", reply.in_words(bureaus))));
        lines.extend(case.closing_in_words().map(|text| ("outcome", text)));

        print_one(arguments.output, &lines, &case.to_json(bureaus))?;
    }
    Ok(())
}

async fn open(
    client: &Client,
    read_point: ReadPoint,
    evaluator: &mut Evaluator<'_>,
    arguments: OpenArguments,
) -> anyhow::Result<()> {
    let OpenArguments { leaves, against, kind, answer_by, ground: text, confidential, output } = arguments;
    if answer_by <= now() {
        bail!(UsageError(format!("--answer-by is {}, which has passed: give a later time", time(answer_by))));
    }

    let ground = CaseGround { bureau: evaluator.bureaus.find(&against)?, kind, answer_by, text };
    let Opening { mut record, void_for, without_finding } =
        evaluator.opening(&ground, &leaves.into_iter().map(LeafIndex).collect()).await?;
    if confidential {
        record.visibility = Visibility::Hidden.into();
        record.supervisor = follow_up::own_bureau(client)?.0;
    }

    write(client, read_point, &follow_up::prepare(client, record, "--ground", &ground.text)?, output).await?;

    if !without_finding.is_empty() {
        let leaves = Vec::from_iter(without_finding.iter().map(LeafIndex::to_string)).join(" ");
        console::note(format_args!(
            "these records have no finding {} that concerns {}, so the case decides none of their present findings: \
             {leaves}",
            kind.label(),
            evaluator.bureaus.label(ground.bureau.0)
        ))?;
    }
    note_void(&void_for)
}

fn note_void(leaves: &[LeafIndex]) -> anyhow::Result<()> {
    if !leaves.is_empty() {
        let leaves = Vec::from_iter(leaves.iter().map(LeafIndex::to_string)).join(" ");
        console::note(format_args!(
            "your bureau is a party to these records, so its closing changes no finding in them: {leaves}"
        ))?;
    }
    Ok(())
}

async fn write(
    client: &Client,
    read_point: ReadPoint,
    record: &Prepared,
    output: OutputFormat,
) -> anyhow::Result<()> {
    let (leaf, submission) = follow_up::submit(client, read_point, record).await?;
    print_leaf(output, leaf)?;
    submission.confirm()
}
