//! `muniment bureau`.

use clap::{Args, Subcommand};
use muniment_client::Client;
use muniment_core::BureauNumber;
use muniment_core::v1::record::Body;
use muniment_core::v1::{BureauSuspended, BureauUpdated};
use muniment_proto::v1::GetBureauResponse;
use muniment_reader::{Bureau, Bureaus, Parties};
use serde::Serialize;

use super::view::roles;
use crate::cli::RowsFormat;
use crate::commands::{proposal, stale};
use crate::exit::Exit;
use crate::options::OutputFormat;
use crate::rows::Rows;

#[derive(Debug, Subcommand)]
pub(crate) enum BureauCommand {
    /// List the bureaus with their numbers, names and roles, and whether they have a member.
    List(ListArguments),
    /// Propose a bureau's official name. Requires an administrator's certificate.
    ///
    /// Pages and packages show a bureau by its code until a majority has approved a name. Its region, level and
    /// roles stay as they are now.
    Name(NameArguments),
    /// Propose to suspend a bureau. Requires an administrator's certificate.
    ///
    /// A suspension cannot be ended. The bureau can still report facts, but can no longer decide or approve,
    /// and its names can go to a successor with `muniment party add`.
    Suspend(SuspendArguments),
}

#[derive(Debug, Args)]
pub(crate) struct NameArguments {
    /// The bureau, by code or number.
    #[arg(value_name = "BUREAU")]
    bureau: String,
    /// Its official name, such as 合肥市数据资源局.
    #[arg(value_name = "NAME")]
    name: String,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

#[derive(Debug, Args)]
pub(crate) struct SuspendArguments {
    /// The bureau, by name or number.
    #[arg(value_name = "BUREAU")]
    name: String,
    /// Why, for the record.
    #[arg(long, default_value = "", hide_default_value = true)]
    reason: String,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

#[derive(Debug, Args)]
pub(crate) struct ListArguments {
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

pub(crate) async fn run(client: &Client, command: BureauCommand) -> anyhow::Result<Exit> {
    let bureaus = Bureaus::read(client, stale::freshness()).await?;
    match command {
        BureauCommand::List(arguments) => {
            list(client, bureaus, &Parties::read(client, stale::freshness()).await?, &arguments)
        }
        BureauCommand::Name(NameArguments { bureau, name, output }) => {
            let number = bureaus.find(&bureau)?;
            let GetBureauResponse { region, level, roles, .. } =
                client.bureau_state(number, stale::freshness()).await?;

            let updated = BureauUpdated { number: number.0, name, region, level, roles };
            Box::pin(proposal::submit(client, Body::BureauUpdated(updated), output)).await
        }
        BureauCommand::Suspend(SuspendArguments { name, reason, output }) => {
            let suspended = BureauSuspended { number: bureaus.find(&name)?.0, reason };
            Box::pin(proposal::submit(client, Body::BureauSuspended(suspended), output)).await
        }
    }
}

#[derive(Serialize)]
struct BureauJson<'a> {
    number: u32,
    member: String,
    code: String,
    name: String,
    region: String,
    roles: String,
    state: &'static str,
    membership: &'static str,
    identifiers: &'a [String],
}

fn list(
    client: &Client,
    Bureaus(bureaus): Bureaus,
    parties: &Parties,
    arguments: &ListArguments,
) -> anyhow::Result<Exit> {
    let mut rows = Rows::new(&[
        "number",
        "member",
        "code",
        "name",
        "region",
        "roles",
        "state",
        "membership",
        "identifiers",
    ]);

    let trust = client.current_trust();
    for (number, Bureau { member, state: bureau }) in bureaus {
        let is_member =
            trust.epochs.last().is_some_and(|list| list.by_number(BureauNumber(number)).is_some());
        let membership = match (is_member, member.is_empty()) {
            (true, _) => "member",
            (false, false) => "left",
            (false, true) => "none",
        };

        let state = if bureau.is_suspended { "suspended" } else { "active" };
        let roles = roles(bureau.roles());
        let identifiers = parties.of(BureauNumber(number)).map_or(&[][..], |list| &list.own_names);
        let GetBureauResponse { code, name, region, .. } = bureau;

        // JSON and CSV keep a former member's code, because programs need it for the names of its keys.
        let shown_member = if is_member || arguments.output != RowsFormat::Table { &*member } else { "" };
        let cells = [
            &*number.to_string(),
            shown_member,
            &code,
            &name,
            &region,
            &roles,
            state,
            membership,
            &identifiers.join(" "),
        ];
        rows.push(
            cells.map(str::to_owned).into(),
            BureauJson { number, member, code, name, region, roles, state, membership, identifiers },
        );
    }

    rows.print(arguments.output)?;
    Ok(Exit::Ok)
}
