//! `muniment member`: bureaus join, leave and replace their nodes.

mod list;

use std::io::Write as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail};
use clap::{Args, Subcommand};
use muniment_admin::party_change::left_behind;
use muniment_admin::sync::Synchronisation;
use muniment_client::Client;
use muniment_core::invitation::{JoinRequest, MembershipDocument, NodeEntry, TEXT_BYTES_MAX};
use muniment_core::roster::{Roster, Standing};
use muniment_core::v1::MemberRemoved;
use muniment_core::v1::record::Body;
use muniment_io::shell::quote;
use muniment_io::{UsageError, console};

use super::party::note_counting;
use super::proposal;
use crate::cli::Connection;
use crate::contexts::{self, Chosen};
use crate::exit::{Exit, Missing};
use crate::options::OutputFormat;
use crate::output_file::OutputFile;

#[derive(Debug, Subcommand)]
pub(crate) enum MemberCommand {
    /// List the members, and the nodes that are proposed, joining or leaving with what they wait for.
    List(list::ListArguments),
    /// Propose that a bureau joins, and write the invitation file that it needs.
    ///
    /// The other bureaus run `muniment proposal approve`. Once a majority has approved, the new node catches
    /// up and becomes a voter by itself.
    Invite(InviteArguments),
    /// Propose a new node in place of a bureau's member: for lost keys, new keys or a new CA.
    ///
    /// The old node stays a member until the new one has caught up.
    Replace(InviteArguments),
    /// Propose that a bureau leaves.
    ///
    /// Refused unless the members before and after the change have enough healthy nodes to sign. Keep the
    /// node running until it exits by itself.
    Remove(RemoveArguments),
    /// Propose to cancel a bureau's invitation.
    Cancel(RemoveArguments),
    /// After a change, update this bureau's trust files, the endpoints and CAs of its contexts, and the
    /// roster.
    ///
    /// It covers every context in the contexts file that has this ledger and this bureau. One whose endpoints
    /// do not name all members of some epoch, such as a replica's, keeps them. New members are verified by
    /// their handovers. Changed addresses come only from your own member; all else also works with a
    /// service's certificate. With an outside certificate, it updates only the chosen context.
    Sync {
        /// Where to write the roster. Default: `roster` beside the context's trust file.
        #[arg(long, value_name = "FILE")]
        roster: Option<PathBuf>,
    },
    /// Write the roster: the founding file, and all later members with their proofs, addresses and CAs.
    ///
    /// It can be used wherever the founding file is, and as the invitation file of any invited node.
    Export {
        /// The file to write.
        #[arg(value_name = "FILE")]
        file: PathBuf,
    },
}

/// Arguments of `muniment member invite` and `replace`.
#[derive(Debug, Args)]
pub(crate) struct InviteArguments {
    /// The bureau's join request: keys/join-request from `munimentd setup new` or `munimentd keys`.
    #[arg(value_name = "FILE")]
    request: PathBuf,
    /// Where to write the invitation file. Default: CODE.invitation in the working directory.
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

/// Arguments of `muniment member remove` and `cancel`.
#[derive(Debug, Args)]
pub(crate) struct RemoveArguments {
    /// Code of the bureau.
    #[arg(value_name = "BUREAU")]
    code: String,
    /// Why, for the record.
    #[arg(long, default_value = "", hide_default_value = true)]
    reason: String,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

pub(crate) async fn run(
    connection: &Connection,
    client: &Client,
    command: MemberCommand,
) -> anyhow::Result<Exit> {
    match command {
        MemberCommand::List(arguments) => list::run(client, &arguments).await,
        MemberCommand::Invite(arguments) => invite(client, arguments, false).await,
        MemberCommand::Replace(arguments) => invite(client, arguments, true).await,
        MemberCommand::Remove(arguments) => remove(client, arguments, Standing::Member).await,
        MemberCommand::Cancel(arguments) => remove(client, arguments, Standing::Invited).await,
        MemberCommand::Sync { roster } => sync(connection, client, roster).await,
        MemberCommand::Export { file } => {
            OutputFile::Roster.write(&file, &client.roster().await?.encode())?;
            console::note(format_args!("wrote {}", file.display()))?;
            Ok(Exit::Ok)
        }
    }
}

async fn sync(
    connection: &Connection,
    client: &Client,
    roster_file: Option<PathBuf>,
) -> anyhow::Result<Exit> {
    let Chosen { file, name, context } = &Chosen::read(connection)?;
    let synchronisation = Synchronisation {
        file,
        name,
        context,
        configure: &|options| contexts::set_deadline(connection, options),
        on_result: &|line| console::result(line),
        on_warning: &|line| console::note(format_args!("muniment: {line}")),
    };

    synchronisation.run(client, roster_file).await?;
    Ok(Exit::Ok)
}

/// Proposes an invitation.
async fn invite(client: &Client, arguments: InviteArguments, replaces: bool) -> anyhow::Result<Exit> {
    let request = read_request(client, &arguments.request)?;
    let invitation = client.draft_invitation(&request).await?;

    let code = &request.node().code;
    if invitation.replaces().is_some() != replaces {
        let (has, command) = if replaces { ("no", "invite") } else { ("a", "replace") };
        bail!(UsageError(format!("{code} has {has} member: use `muniment member {command}`")));
    }

    let mut roster = client.roster().await?;
    if let Some(open) = find(&roster, code, Standing::Invited) {
        let remedy =
            "`muniment member export` writes its invitation file, and `muniment member cancel` cancels it";
        bail!(UsageError(format!("{code} is already invited, as node {}: {remedy}", open.node_id)));
    }

    let body = MembershipDocument::Invitation(invitation.to_string().as_bytes()).to_body();
    roster.invite(invitation.clone())?;
    let file = arguments.out.unwrap_or_else(|| format!("{code}.invitation").into());
    let writing = || format!("write {}", file.display());
    // Create the draft first, so that a proposal never lacks its file. If the proposal is refused, an earlier
    // file is left unchanged.
    let mut draft = OutputFile::Roster.create(&file)?;
    draft.write_all(&roster.encode()).with_context(writing)?;

    let proposed = proposal::submit(client, body, arguments.output).await;
    if !proposed.as_ref().is_err_and(|error| matches!(Exit::of(error), Exit::Conflict | Exit::NotPermitted)) {
        draft.finish().with_context(writing)?;
    }
    proposed?;

    console::note(format_args!(
        "send {} to {code}; it has no secrets\n\
         confirm the join request's fingerprint with {code} over a separate channel: {}",
        file.display(),
        request.fingerprint()
    ))?;
    Ok(Exit::Ok)
}

async fn remove(client: &Client, arguments: RemoveArguments, standing: Standing) -> anyhow::Result<Exit> {
    let roster = client.roster().await?;
    let code = &arguments.code;
    let node = find(&roster, code, standing).ok_or_else(|| {
        let what = match (standing, find(&roster, code, Standing::Invited)) {
            (Standing::Invited, _) => "has no open invitation: see `muniment member list`",
            (_, Some(_)) => "is only invited: use `muniment member cancel`",
            (_, None) => "is not a member: see `muniment member list`",
        };
        Missing(format!("{code} {what}"))
    })?;

    let body = MemberRemoved { bureau: node.number.0, node_id: node.node_id.0, reason: arguments.reason };
    // Read this before submitting, because the member that serves it may be the one that leaves.
    let advice = if standing == Standing::Member {
        Some(left_behind(client, node.number, &node.code, note_counting).await?)
    } else {
        None
    };

    proposal::submit(client, Body::MemberRemoved(body), arguments.output).await?;
    advice.map(console::note).transpose()?;

    let left = roster.members().members.len() - 1;
    if standing == Standing::Member && left < 3 {
        console::note(format_args!(
            "muniment: with {left} left, the ledger stops whenever one member is down"
        ))?;
    }
    Ok(Exit::Ok)
}

fn find<'a>(roster: &'a Roster, code: &str, standing: Standing) -> Option<&'a NodeEntry> {
    roster
        .nodes()
        .find(|node| node.code.eq_ignore_ascii_case(code) && roster.standing(node.node_id) == Some(standing))
}

fn read_request(client: &Client, file: &Path) -> anyhow::Result<JoinRequest> {
    let bytes = muniment_io::read_small(file, TEXT_BYTES_MAX)
        .with_context(|| UsageError(format!("read {}", file.display())))?;
    let trust = client.trust();
    let request = JoinRequest::decode(&bytes);
    let request =
        request.and_then(|request| request.check_ledger(&trust.origin, trust.suite).map(|()| request));
    request.map_err(|error| {
        let remedy = format!(
            "ask the bureau for keys/join-request, created with --origin {} --suite {}",
            quote(&trust.origin),
            trust.suite
        );
        UsageError(format!("{} is not a join request for this ledger: {error}; {remedy}", file.display()))
            .into()
    })
}
