//! `muniment finding accept`, `explain` and `deny`.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, bail};
use clap::{ArgGroup, Args};
use muniment_client::Client;
use muniment_core::follow_up::Answer;
use muniment_core::v1::record::Body;
use muniment_core::{LeafIndex, RulesVersion};
use muniment_findings::{Draft, Replying, Ruling};
use muniment_findings_cache::Need;
use muniment_io::{UsageError, console};
use muniment_reader::{ReadPoint, require_rules};
use serde::Serialize;

use super::{Filters, note_cases};
use crate::cli::{Connection, RowsFormat};
use crate::commands::store::{Reading, StoreArguments};
use crate::commands::submission::Submission;
use crate::commands::{follow_up, stale};
use crate::exit::Exit;
use crate::rows::Rows;

/// How many leaves a table's row names.
const NAMED_MAX: usize = 8;

/// Arguments of the commands that reply.
#[derive(Debug, Args)]
#[command(group(
    ArgGroup::new("which").required(true).multiple(true).args(["leaves", "all", "since", "until", "claimant", "types"])
))]
pub(crate) struct ReplyArguments {
    /// The record of a finding, or a case. Without one, the options select among the unanswered findings.
    #[arg(value_name = "LEAF", conflicts_with_all = ["all", "since", "until"])]
    leaves: Vec<u64>,
    #[command(flatten)]
    filters: Filters,
    /// Select all unanswered findings.
    #[arg(long)]
    all: bool,
    /// Your bureau's words, which only an acceptance may lack. They are permanent, and all who can read the
    /// record or the case can read them. Name no person.
    #[arg(long, value_parser = muniment_sharing::typed::one_line)]
    text: Option<String>,
    /// To accept a corrected record: the last correction that you have read.
    #[arg(long, value_name = "LEAF")]
    corrections_until: Option<u64>,
    /// Let an explanation or a denial take back your acceptance, of either side's report of the use.
    #[arg(long)]
    retract: bool,
    /// Print what would be answered, and write nothing.
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    store: StoreArguments,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

#[derive(Serialize)]
struct ReplyJson {
    leaf: Option<u64>,
    r#type: &'static str,
    leaves: Vec<u64>,
}

pub(super) async fn run(
    connection: &Connection,
    client: &Client,
    answer: Answer,
    arguments: ReplyArguments,
) -> anyhow::Result<Exit> {
    let ReplyArguments { leaves, filters, text, corrections_until, retract, dry_run, output, .. } = arguments;
    if answer != Answer::Accept && text.is_none() {
        bail!(UsageError("add --text with your bureau's reasons".to_owned()));
    }
    let bureau = follow_up::own_bureau(client)?;
    let period = filters.period()?;
    require_rules(client, RulesVersion::FOLLOW_UP).await?;
    let read_point = ReadPoint::read(client, stale::freshness()).await?;

    let source =
        Reading::open(connection, stale::reported(client, false), &arguments.store, Need::Current).await?;
    let mut evaluator = source.evaluator().await?;
    let selection = filters.selection(&evaluator.bureaus)?;
    let replying = Replying {
        bureau,
        answer,
        text: text.unwrap_or_default(),
        retract,
        seen: corrections_until.map(LeafIndex),
    };
    let leaves: BTreeSet<LeafIndex> = leaves.into_iter().map(LeafIndex).collect();
    let drafts = if leaves.is_empty() {
        Box::pin(replying.to_unanswered(&mut evaluator, &period, &selection)).await?
    } else {
        Box::pin(replying.to_leaves(&mut evaluator, &leaves, &selection)).await?
    };

    let mut unestablished = Vec::new();
    for leaf in &leaves {
        if answer == Answer::Accept && evaluator.case(*leaf).is_ok() {
            unestablished.extend(Box::pin(evaluator.left_unestablished(*leaf, Ruling::Accepted)).await?);
        }
    }
    source.finish();

    let records = drafts
        .iter()
        .map(|draft| follow_up::prepare(client, draft.record.clone(), "--text", &replying.text))
        .collect::<Result<Vec<_>, _>>()?;

    let mut rows = Rows::new(&["reply", "answer", "type", "count", "leaves"]);
    let mut submissions = Vec::new();
    // A record with findings of several types gets a reply to each.
    let mut read_points = BTreeMap::new();
    for (done, (draft, record)) in drafts.iter().zip(&records).enumerate() {
        let leaf = if dry_run {
            None
        } else {
            let written = || format!("{done} of {} replies were written", records.len());
            let point = read_points.entry(target(draft)).or_insert(read_point);
            let (leaf, mut submission) =
                follow_up::submit(client, *point, record).await.with_context(written)?;
            *point = point.after(leaf);

            submission.close();
            submissions.push(submission);
            Some(leaf)
        };

        let leaves = draft.leaves.iter().map(|answered| answered.0).collect();
        let json = ReplyJson { leaf: leaf.map(|leaf| leaf.0), r#type: draft.kind.name(), leaves };
        rows.push(cells(leaf, answer, draft), json);
    }

    rows.print(output)?;
    submissions.into_iter().try_for_each(Submission::confirm)?;

    for leaf in drafts.iter().flat_map(|draft| &draft.still_accepted) {
        console::note(format_args!("your acceptance of leaf {leaf} stands: add --retract to take it back"))?;
    }
    for leaf in unestablished {
        console::note(format_args!(
            "this establishes nothing in leaf {leaf}: it has no such finding, or a dismissal stands"
        ))?;
    }
    if drafts.is_empty() {
        console::note("no unanswered finding is selected, so nothing was written")?;
    }
    note_cases(&evaluator.awaiting_cases(), bureau, &Vec::from_iter(leaves))?;
    Ok(Exit::Ok)
}

fn target(draft: &Draft) -> Option<u64> {
    let Some(Body::Annotated(reply)) = &draft.record.body else { return None };
    reply.target.map(|target| target.index)
}

fn cells(leaf: Option<LeafIndex>, answer: Answer, Draft { kind, leaves, .. }: &Draft) -> Vec<String> {
    let mut named: Vec<String> = leaves.iter().take(NAMED_MAX).map(LeafIndex::to_string).collect();
    named.extend(leaves.iter().skip(NAMED_MAX).next_back().map(|last| format!("... {last}")));
    let leaf = leaf.map_or_else(|| "(dry run)".to_owned(), |leaf| leaf.to_string());
    vec![leaf, answer.name().to_owned(), kind.label(), leaves.len().to_string(), named.join(" ")]
}
