//! `muniment catalogue`: which data sets there are.

mod write;

use clap::{Args, Subcommand};
use muniment_client::Client;
use muniment_io::console;
use muniment_sharing::Event;
use muniment_sharing::catalogue::{Entry, Search, share_class_name};
use muniment_sharing::sheet::catalogue::{COLUMNS, listed};
use muniment_sharing::sheet::stamp;
use serde::Serialize;
use serde_json::Value;

use super::long_list::LongList;
use super::sharing::{open, print_list, words};
use crate::cli::RowsFormat;
use crate::exit::Exit;
use crate::options::OutputFormat;
use crate::proto_json;
use crate::rows::{print_one, row_limit};

/// How many of a list's columns a table shows.
const TABLE_COLUMNS: usize = 5;

#[derive(Debug, Subcommand)]
pub(crate) enum CatalogueCommand {
    /// Publish the description of a data set. Every bureau can read it, unless it is confidential.
    Publish(write::PublishArguments),
    /// Change an entry. Whatever is not named stays as it is.
    Update(write::UpdateArguments),
    /// Withdraw a data set permanently. Every further use is flagged, even under a grant.
    Withdraw(write::WithdrawArguments),
    /// List or search the data sets of all bureaus.
    ///
    /// The CSV form can be edited, and given to `muniment record import`.
    List(ListArguments),
    /// Show an entry as it is now, and then its history.
    Show(ShowArguments),
}

#[derive(Debug, Args)]
pub(crate) struct ListArguments {
    /// Parts of the title or the code. An entry must have all of them.
    #[arg(value_name = "WORD")]
    words: Vec<String>,
    /// Only the data sets of this party, or of this bureau and its parties.
    #[arg(long, value_name = "NAME")]
    provider: Option<String>,
    /// Include withdrawn entries.
    #[arg(long)]
    all: bool,
    /// Maximum number of entries. Default: 100 for a table, and otherwise all.
    #[arg(long, value_name = "COUNT")]
    limit: Option<usize>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

#[derive(Debug, Args)]
pub(crate) struct ShowArguments {
    /// The data set's code or title.
    #[arg(value_name = "NAME")]
    name: String,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

pub(crate) async fn run(client: &Client, command: CatalogueCommand) -> anyhow::Result<Exit> {
    match command {
        CatalogueCommand::Publish(arguments) => write::publish(client, arguments).await,
        CatalogueCommand::Update(arguments) => write::update(client, arguments).await,
        CatalogueCommand::Withdraw(arguments) => write::withdraw(client, arguments).await,
        CatalogueCommand::List(arguments) => list(client, arguments).await,
        CatalogueCommand::Show(arguments) => show(client, arguments).await,
    }
}

async fn list(client: &Client, arguments: ListArguments) -> anyhow::Result<Exit> {
    let sharing = open(client, false).await?;
    let provider = arguments.provider.map(|name| sharing.find_provider(&name)).transpose()?;
    let search = Search { text: arguments.words.join(" "), provider, with_withdrawn: arguments.all };

    let limit = row_limit(arguments.limit, arguments.output);

    let width = if arguments.output == RowsFormat::Table { TABLE_COLUMNS } else { COLUMNS.len() };
    let cells = |entry: &Entry| {
        if arguments.output == RowsFormat::Csv {
            let stamp = stamp(&sharing.bureaus, &entry.dossier.first, &entry.dossier.later);
            return [listed(&sharing, &entry.current, entry.state()), stamp.into()].concat();
        }

        vec![
            entry.current.data_set.clone(),
            sharing.label(&entry.current.provider),
            entry.state().name().to_owned(),
            share_class_name(entry.current.share_class()).to_owned(),
            entry.current.title.clone(),
        ]
    };

    let mut list = LongList::new(arguments.output);
    let mut count = 0;
    let add = |entry: Entry| {
        count += 1;
        if count > limit { Ok(()) } else { list.push((), || cells(&entry), || to_json(&entry)) }
    };
    sharing.each_entry(search, limit.saturating_add(1), add).await?;
    print_list(&sharing, &COLUMNS[..width], &list)?;

    if count > limit {
        console::note(format_args!("more than {limit} entries match: add a word, or raise --limit"))?;
    }
    if !sharing.is_catalogue_common() {
        console::note("until rules version 5 is adopted, an ordinary bureau sees only its own entries")?;
    }
    Ok(Exit::Ok)
}

async fn show(client: &Client, arguments: ShowArguments) -> anyhow::Result<Exit> {
    let sharing = open(client, false).await?;
    let entry = sharing.entry(&arguments.name, None).await?;
    let history = sharing.entry_history(&entry).await?;

    let secrecy = if entry.is_confidential() { ", confidential" } else { "" };
    let mut lines = vec![("state", format!("{}{secrecy}", entry.state().name()))];
    lines.extend(words::stated(words::entry(&sharing, &entry.current)));
    lines.extend(words::history(&sharing, &history));

    print_one(arguments.output, &lines, &EntryJson { history: Some(history), ..to_json(&entry)? })?;
    Ok(Exit::Ok)
}

#[derive(Serialize)]
struct EntryJson {
    leaf: u64,
    state: &'static str,
    confidential: bool,
    entry: Value,
    #[serde(skip_serializing_if = "Option::is_none")]
    history: Option<Vec<Event>>,
}

fn to_json(entry: &Entry) -> anyhow::Result<EntryJson> {
    Ok(EntryJson {
        leaf: entry.dossier.first.leaf.0,
        state: entry.state().name(),
        confidential: entry.is_confidential(),
        entry: proto_json::to_json("muniment.v1.CataloguePublished", &entry.current)?,
        history: None,
    })
}
