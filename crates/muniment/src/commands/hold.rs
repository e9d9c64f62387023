//! `muniment hold`: legal holds, which keep reports through a deletion.

mod shown;

use std::collections::BTreeSet;

use clap::{ArgGroup, Args, Subcommand};
use muniment_client::Client;
use muniment_core::LeafIndex;
use muniment_core::v1::record::Body;
use muniment_io::console;
use muniment_sharing::hold::{HoldScope, OpenHolds, selection_in_words};
use muniment_sharing::typed::one_line;
use serde::Serialize;

pub(super) use self::shown::ShownHold;
use self::shown::{ShownReport, nodes_in_words};
use super::sharing::{Lines, Starting, Writing, open};
use super::stale;
use crate::cli::RowsFormat;
use crate::exit::Exit;
use crate::rows::Rows;

#[derive(Debug, Subcommand)]
pub(crate) enum HoldCommand {
    /// Keep the reports of a data set or a grant, or single ones, from being deleted.
    ///
    /// The hold keeps what `muniment query` lists for them, also after later corrections. A supervisor's or an
    /// auditor's hold binds every node. Any other bureau's binds only its own nodes.
    Set(SetArguments),
    /// List the open legal holds and cases, each with the oldest report that it keeps.
    List(ListArguments),
    /// End a hold that your bureau has set. Nodes then delete the expired reports that only it kept.
    Lift(LiftArguments),
}

#[derive(Debug, Args)]
#[command(group(ArgGroup::new("scope").required(true)))]
pub(crate) struct SetArguments {
    /// Keep the reports about this data set, given by its code or title.
    #[arg(long, value_name = "NAME", group = "scope")]
    data_set: Option<String>,
    /// The providing bureau or party, if several have a data set of that name.
    #[arg(long, value_name = "NAME", conflicts_with_all = ["authorisation", "leaves"])]
    provider: Option<String>,
    /// Keep the reports that cite this grant.
    #[arg(long, value_name = "LEAF", group = "scope")]
    authorisation: Option<u64>,
    /// Keep this report. May be repeated.
    #[arg(long = "leaf", value_name = "LEAF", group = "scope")]
    leaves: Vec<u64>,
    /// Why. Name no person: the record is permanent.
    #[arg(long, value_name = "TEXT", value_parser = one_line)]
    ground: String,
    #[command(flatten)]
    starting: Starting,
    #[command(flatten)]
    writing: Writing,
}

#[derive(Debug, Args)]
pub(crate) struct ListArguments {
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

#[derive(Debug, Args)]
pub(crate) struct LiftArguments {
    /// The hold's leaf, from `muniment hold list`.
    #[arg(value_name = "LEAF")]
    leaf: u64,
    /// Why. Name no person: the record is permanent.
    #[arg(long, value_name = "TEXT", value_parser = one_line)]
    ground: String,
    #[command(flatten)]
    writing: Writing,
}

/// What a new hold keeps.
#[derive(Serialize)]
struct KeptJson {
    reports: u64,
    may_have_more_reports: bool,
    oldest_report: Option<ShownReport>,
    binds_all_nodes: bool,
}

pub(crate) async fn run(client: &Client, command: HoldCommand) -> anyhow::Result<Exit> {
    match command {
        HoldCommand::Set(arguments) => Box::pin(set(client, arguments)).await,
        HoldCommand::List(ListArguments { output }) => Box::pin(list(client, output)).await,
        HoldCommand::Lift(arguments) => Box::pin(lift(client, arguments)).await,
    }
}

async fn set(client: &Client, arguments: SetArguments) -> anyhow::Result<Exit> {
    let SetArguments { data_set, provider, authorisation, leaves, ground, starting, writing } = arguments;
    let scope = match (data_set, authorisation) {
        (Some(name), _) => HoldScope::DataSet { name, provider },
        (None, Some(grant)) => HoldScope::Grant(LeafIndex(grant)),
        (None, None) => HoldScope::Leaves(BTreeSet::from_iter(leaves.into_iter().map(LeafIndex))),
    };

    let sharing = open(client, starting.unlisted).await?;
    let (mut draft, preview) = sharing.set_hold(scope, ground.clone()).await?;
    starting.apply_to(&sharing, &mut draft)?;
    if !preview.binds_all_nodes {
        let warning =
            "other bureaus' nodes keep these reports only under a supervisor's or an auditor's hold";
        draft.warnings.push(warning.to_owned());
    }

    let kept = KeptJson {
        reports: preview.reports,
        may_have_more_reports: preview.may_have_more,
        oldest_report: preview.oldest_report.map(ShownReport::from),
        binds_all_nodes: preview.binds_all_nodes,
    };
    let at_least = if kept.may_have_more_reports { "at least " } else { "" };
    let bureau = sharing.bureaus.label(sharing.bureau()?.0);

    let mut lines = Lines::new();
    if let Some(Body::LegalHoldSet(hold)) = &draft.record.body {
        lines.push(("selects", selection_in_words(hold)));
    }
    lines.push(("keeps", format!("{at_least}{}", reports_in_words(kept.reports))));
    lines.extend(kept.oldest_report.as_ref().map(|report| ("oldest report", report.to_string())));
    lines.push(("on", nodes_in_words(kept.binds_all_nodes, &bureau)));
    lines.push(("ground", ground));

    Ok(Box::pin(writing.write_detailed(&sharing, "hold", draft, lines, &kept)).await?.0)
}

async fn list(client: &Client, output: RowsFormat) -> anyhow::Result<Exit> {
    let open = OpenHolds::read(client, stale::freshness(), 0).await?;
    let holds = ShownHold::read_all(client, &open.holds).await?;

    let mut rows = Rows::new(ShownHold::COLUMNS);
    for hold in &holds {
        rows.push(hold.cells(), hold);
    }
    rows.print(output)?;

    holds.iter().filter_map(ShownHold::warning).try_for_each(console::note)?;
    Ok(Exit::Ok)
}

async fn lift(client: &Client, arguments: LiftArguments) -> anyhow::Result<Exit> {
    let LiftArguments { leaf, ground, writing } = arguments;
    let sharing = open(client, false).await?;
    let draft = sharing.lift_hold(LeafIndex(leaf), ground.clone()).await?;

    let lines = vec![("lifts", format!("hold {leaf}")), ("ground", ground)];
    writing.write(&sharing, "leaf", draft, lines).await
}

/// Such as `1 report` or `3 reports`.
pub(super) fn reports_in_words(count: u64) -> String {
    format!("{count} report{}", if count == 1 { "" } else { "s" })
}
