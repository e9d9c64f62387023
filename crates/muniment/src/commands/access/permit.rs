//! `muniment access permit`: records an access before it is served, if it is allowed.

use clap::Args;
use muniment_client::Client;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Actor, Record};
use muniment_reader::search::Spellings;
use muniment_sharing::access::{Citation, TypedAccess};

use super::arguments::AccessArguments;
use super::record::DEFAULT_SYSTEM;
use crate::commands::{permit, sharing};
use crate::exit::Exit;
use crate::options::OutputFormat;

#[derive(Debug, Args)]
#[command(mut_arg("at", |at| at.hide(true)))]
#[command(mut_arg("consumer", |consumer| consumer.required(true).help("The bureau or party that receives the data")))]
pub(crate) struct PermitArguments {
    /// The ID of the request. Both sides must give the same, or their reports are not paired.
    #[arg(long, value_name = "ID", value_parser = Spellings::of_exchange)]
    exchange: Spellings,
    #[command(flatten)]
    access: AccessArguments,
    /// The number of rows that will be served.
    #[arg(long, value_name = "COUNT")]
    rows: u64,
    /// Accept a full SCHEME:VALUE that is on no party list, or whose catalogue entry is withheld.
    #[arg(long)]
    unlisted: bool,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

pub(super) async fn run(client: &Client, arguments: PermitArguments) -> anyhow::Result<Exit> {
    let exchange = arguments.exchange.0[0].clone();
    let typed = TypedAccess { exchange, rows: Some(arguments.rows), ..arguments.access.into() };

    let sharing = sharing::open(client, arguments.unlisted).await?;
    let mut access = Box::pin(sharing.access(&typed)).await?.body;
    // The permit then searches again if this grant is revoked in the meantime.
    if typed.citation == Citation::Auto {
        access.authorisation = None;
    }

    let actor =
        typed.actor.unwrap_or_else(|| Actor { system: DEFAULT_SYSTEM.to_owned(), ..Actor::default() });
    let planned = Record {
        actor: Some(actor),
        occurred_at: typed.at,
        body: Some(Body::AccessExecuted(access)),
        ..Record::default()
    };
    permit::request(client, planned, arguments.output).await
}
