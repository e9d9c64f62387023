//! `muniment authorisation`: who may use what.

mod show;
mod write;

use clap::{Args, Subcommand};
use muniment_client::{Client, LedgerRecord};
use muniment_core::{BureauNumber, LeafIndex, UnixMillis};
use muniment_findings::reports::{ReviewOptions, Terms, each_grant};
use muniment_findings_cache::Need;
use muniment_io::{console, now};
use muniment_proto::v1::AuthorisationState;
use muniment_reader::grant::{GrantState, PresentGrant, terms_at};
use muniment_reader::{Bureaus, Proof};
use muniment_sharing::Sharing;
use muniment_sharing::grant::{Grant, GrantFilter, Step, terms_in};
use muniment_sharing::sheet::grants::{COLUMNS, WITHHELD, listed};
use muniment_sharing::sheet::stamp;
use muniment_state_machine::state::entities::Authorisation;
use serde::Serialize;

use super::listing::print_json;
use super::long_list::LongList;
use super::sharing::{ensure_single, words};
use super::store::{Reading, StoreArguments};
use super::{sheet, view};
use crate::cli::{Connection, RowsFormat};
use crate::commands::stale;
use crate::exit::Exit;
use muniment_reader::time_input::review_time;

/// How many of a list's columns a table shows.
const TABLE_COLUMNS: usize = 7;

#[derive(Debug, Subcommand)]
pub(crate) enum AuthorisationCommand {
    /// Allow a bureau or party to use your data. By default it starts now, and has no limits.
    Grant(Box<write::GrantArguments>),
    /// Change a grant's terms. Whatever is not named stays as it is.
    Amend(Box<write::AmendArguments>),
    /// Stop a grant until it is resumed.
    Suspend(write::StepArguments),
    /// End a grant's suspension.
    Resume(write::StepArguments),
    /// End a grant permanently.
    Revoke(write::StepArguments),
    /// List grants, with their current state and the terms in force where the caller may read them.
    ///
    /// The CSV form can be edited, and given to `muniment record import`.
    List(ListArguments),
    /// Review the grants: their terms, each side's rows and last use, and which are unused or expiring.
    ///
    /// It also counts the accesses that state no purpose or no items, although the grant limits them. Only uses
    /// that were served, and that the grant's own parties reported, count.
    Review(ReviewArguments),
    /// Show a grant's present state and terms, and then its history.
    Show(show::ShowArguments),
}

#[derive(Debug, Args)]
pub(crate) struct ListArguments {
    /// Only the grants that your bureau gave.
    #[arg(long, conflicts_with = "held")]
    given: bool,
    /// Only the grants that your bureau or its parties hold.
    #[arg(long)]
    held: bool,
    /// Leaf index to start from.
    #[arg(long, value_name = "LEAF", default_value_t = 0)]
    from: u64,
    /// Maximum number of grants to print. Default: all.
    #[arg(long, value_name = "COUNT")]
    limit: Option<usize>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

#[derive(Debug, Args)]
pub(crate) struct ReviewArguments {
    /// The time of the review, such as 2026-12-31. A day means its end. Default: now.
    #[arg(long, value_name = "TIME", value_parser = review_time)]
    at: Option<UnixMillis>,
    /// Search this many days before it for uses, and mark the grants without one.
    #[arg(long, value_name = "DAYS", default_value_t = ReviewOptions::UNUSED_DAYS, value_parser = clap::value_parser!(u32).range(1..))]
    unused: u32,
    /// Mark the grants that end within this many days after it.
    #[arg(long, value_name = "DAYS", default_value_t = ReviewOptions::EXPIRING_DAYS)]
    expiring: u32,
    /// Read from one node, without proof that no record is missing.
    #[arg(long)]
    unproven: bool,
    #[command(flatten)]
    store: StoreArguments,
    /// Output format. For a table and CSV, the summary goes to stderr.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

/// Names one grant.
#[derive(Debug, Args)]
#[group(required = true, multiple = true)]
pub(super) struct Which {
    /// The grant's number. It is needed only if the options match several that have not ended.
    #[arg(value_name = "LEAF")]
    leaf: Option<u64>,
    /// The grant to this bureau or party.
    #[arg(long, value_name = "NAME")]
    to: Option<String>,
    /// The grant that covers this data set.
    #[arg(long, value_name = "NAME")]
    data_set: Option<String>,
}

impl Which {
    pub(super) async fn find_to_change(&self, sharing: &Sharing<'_>) -> anyhow::Result<Grant> {
        let grant = self.find(sharing, sharing.client.bureau()).await?;
        if self.leaf.is_none() && self.data_set.is_some() {
            ensure_single("grant", grant.leaf(), &grant.terms().data_sets)?;
        }
        Ok(grant)
    }

    /// Without a number, only the grants of `grantor` count.
    pub(super) async fn find(
        &self,
        sharing: &Sharing<'_>,
        grantor: Option<BureauNumber>,
    ) -> anyhow::Result<Grant> {
        let mut filter = GrantFilter {
            leaf: self.leaf.map(LeafIndex),
            grantor_bureau: grantor.filter(|_| self.leaf.is_none()),
            grantee: self.to.as_deref().map(|name| sharing.sought_party(name)).transpose()?,
            ..GrantFilter::default()
        };

        if let Some(name) = &self.data_set {
            filter.data_set = Some(sharing.data_set(name, grantor.map(Into::into)).await?.0);
        }
        Ok(sharing.find_grant(filter).await?)
    }
}

pub(crate) async fn run(
    connection: &Connection,
    client: &Client,
    command: AuthorisationCommand,
) -> anyhow::Result<Exit> {
    match command {
        AuthorisationCommand::List(arguments) => Box::pin(list(client, &arguments)).await,
        AuthorisationCommand::Review(arguments) => Box::pin(review(connection, client, &arguments)).await,
        AuthorisationCommand::Show(arguments) => Box::pin(show::show(client, &arguments)).await,
        AuthorisationCommand::Grant(arguments) => Box::pin(write::grant(client, *arguments)).await,
        AuthorisationCommand::Amend(arguments) => Box::pin(write::amend(client, *arguments)).await,
        AuthorisationCommand::Suspend(arguments) => {
            Box::pin(write::step(client, Step::Suspend, arguments)).await
        }
        AuthorisationCommand::Resume(arguments) => {
            Box::pin(write::step(client, Step::Resume, arguments)).await
        }
        AuthorisationCommand::Revoke(arguments) => {
            Box::pin(write::step(client, Step::Revoke, arguments)).await
        }
    }
}

#[derive(Serialize)]
struct ListedJson<'a> {
    #[serde(flatten)]
    record: view::RecordJson,
    #[serde(flatten)]
    present: StateJson<'a>,
    terms: Option<&'a Terms>,
}

#[derive(Serialize)]
#[serde(untagged)]
enum StateJson<'a> {
    Known(&'a PresentGrant),
    Withheld { state: GrantState },
}

async fn list(client: &Client, arguments: &ListArguments) -> anyhow::Result<Exit> {
    let from = LeafIndex(arguments.from);
    let now = now();

    let bureaus = Bureaus::read(client, stale::freshness()).await?;
    let is_table = arguments.output == RowsFormat::Table;
    let columns = if is_table { &COLUMNS[..TABLE_COLUMNS] } else { COLUMNS };

    let mut list = LongList::new(arguments.output);
    let mut add =
        |record: &LedgerRecord, changes: &[LedgerRecord], found: Option<(&Authorisation, &PresentGrant)>| {
            let (known, present) = found.unzip();
            let state = present.map_or(GrantState::NotKnown, |present| present.state);
            let terms = known.map(|known| Terms::at(known, now));

            let cells = || {
                let version = known.map(|known| terms_at(known, now).leaf);
                let stating = changes.iter().chain([record]).find(|found| Some(found.leaf) == version);

                let mut cells = match stating.and_then(terms_in) {
                    Some(stated) => {
                        [listed(record.leaf, state, stated), stamp(&bureaus, record, changes).into()].concat()
                    }
                    None => vec![record.leaf.to_string(), state.to_string(), WITHHELD.to_owned()],
                };
                if let Some(terms) = terms.as_ref().filter(|_| is_table) {
                    cells.truncate(TABLE_COLUMNS - 2);
                    cells.extend(local_days(terms));
                }
                cells.resize(columns.len(), String::new());
                cells
            };
            let json = || {
                let present = present.map_or(StateJson::Withheld { state }, StateJson::Known);
                anyhow::Ok(ListedJson { record: view::json(record)?, present, terms: terms.as_ref() })
            };
            list.push((), cells, json)
        };

    if arguments.given || arguments.held {
        let sharing = super::sharing::open(client, false).await?;
        let own = sharing.bureau()?;
        let filter = GrantFilter {
            grantor_bureau: arguments.given.then_some(own),
            holder_bureau: arguments.held.then_some(own),
            from,
            limit: arguments.limit,
            ..GrantFilter::default()
        };

        let add = |grant: &Grant, present: &PresentGrant| {
            add(&grant.dossier.first, &grant.dossier.later, Some((&grant.authorisation, present)))
        };
        sharing.each_present_grant(filter, add).await?;
        sharing.caveat().map_or(Ok(()), console::note)?;
    } else {
        let limit = arguments.limit.unwrap_or(usize::MAX);
        each_grant(stale::ledger(client, Proof::List), from, limit, now, add).await?;
    }

    list.print(columns)?;
    Ok(Exit::Ok)
}

fn local_days(terms: &Terms) -> [String; 2] {
    [words::start(terms.valid_from_ms), terms.valid_to_ms.map_or_else(|| view::end(0), words::end)]
}

async fn review(
    connection: &Connection,
    client: &Client,
    arguments: &ReviewArguments,
) -> anyhow::Result<Exit> {
    let at_ms = arguments.at.unwrap_or_else(now).0;
    let options = ReviewOptions { at_ms, unused_days: arguments.unused, expiring_days: arguments.expiring };

    let ledger = stale::reported(client, arguments.unproven);
    let source = Reading::open(connection, ledger, &arguments.store, Need::Recent).await?;
    let review = source.review(options).await?.checked(ledger, arguments.at).await?;
    source.finish_with(&review.basis)?;

    if arguments.output == RowsFormat::Json {
        return Ok(print_json(&review).map(|()| Exit::Ok)?);
    }
    sheet::print(&review.table(), arguments.output)?;
    review.summary().iter().try_for_each(console::note)?;
    Ok(Exit::Ok)
}

/// Each side's counter beside today's quota. They are one member's word.
pub(super) fn rows_used(state: &AuthorisationState) -> String {
    let current =
        state.versions.iter().rfind(|version| version.effective_ms <= now().0).or(state.versions.first());
    let quota = current.map(|version| version.quota_rows).filter(|rows| *rows > 0);
    let quota = quota
        .map_or_else(|| "no quota, so as first reported".to_owned(), |rows| format!("quota {rows} for each"));
    format!(
        "provider {}, consumer {}; {quota} (today's counters, not proven)",
        state.provider_rows, state.consumer_rows
    )
}
