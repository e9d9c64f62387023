//! `muniment member sync`: brings a bureau's trust files, contexts and roster up to date.
//!
//! Member lists rest on handovers, and CAs on the join requests that those lists prove. A changed address has
//! no proof, so it is taken only from the bureau's own member.

mod addresses;
mod authorities;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail};
use clap::Args;
use muniment_client::Client;
use muniment_core::invitation::NodeEntry;
use muniment_core::roster::{Roster, Standing};
use muniment_core::trust::TrustFile;
use muniment_io::draft::write_public;
use muniment_io::{UsageError, console};
use muniment_proto::admin::v1::{ListMembersResponse, Member};

use self::addresses::Addresses;
use super::member_lists;
use crate::certificate::Certificate;
use crate::cli::Connection;
use crate::commands::context::founders::{
    add_members, check_trust_domains, ledger_dir, read_roster, read_trust,
};
use crate::contexts::{self, Context, Contexts, resolve};
use crate::exit::Exit;
use crate::failure;

/// Arguments of `muniment member sync`.
#[derive(Debug, Args)]
pub(crate) struct SyncArguments {
    /// Where to write the roster. Default: `roster` beside the context's trust file.
    #[arg(long, value_name = "FILE")]
    roster: Option<PathBuf>,
}

/// The bureau whose files are updated.
struct Bureau<'a> {
    /// The contexts file.
    file: &'a Path,
    /// The roster, reduced to what handovers prove.
    roster: &'a Roster,
    /// The bureau's member.
    own: &'a NodeEntry,
}

pub(super) async fn run(
    connection: &Connection,
    client: &Client,
    arguments: SyncArguments,
) -> anyhow::Result<Exit> {
    let file = contexts::file(connection)?;
    let contexts = Contexts::read(&file)?;
    let (name, context) = contexts.chosen(connection.context.as_deref(), &file)?;
    let mut roster = client.roster().await?;
    let is_changing = roster.completed() < roster.epoch()
        || roster.nodes().any(|node| roster.standing(node.node_id) == Some(Standing::Invited));
    roster.drop_open_invitations(None);
    check_trust_domains(&roster)?;
    let Certificate { trust_domain: domain, outside, .. } =
        Certificate::read(&resolve(&file, &context.certificate))?;
    let beside_trust = || resolve(&file, &context.trust).with_file_name("roster");
    let roster_file = arguments.roster.unwrap_or_else(beside_trust);
    check_replaceable(&roster, &roster_file)?;
    if outside.is_some() {
        update_outsider(&file, &name, &roster)?;
    } else {
        let own = members(&roster).find(|node| node.contact.trust_domain == domain).ok_or_else(|| {
            UsageError(format!("no member has the trust domain {domain}: wait until your bureau has joined"))
        })?;
        Bureau { file: &file, roster: &roster, own }.sync(connection, client, (&name, context)).await?;
    }
    write_public(&roster_file, &roster.encode())?;
    console::result(format_args!("wrote {}", roster_file.display()))?;
    if file.with_file_name("deploy.toml").exists() {
        console::note(
            "muniment: the deployed jobs have their own trust files: run `munimentd setup deploy` on this \
             directory, and install or apply the result",
        )?;
    }
    if is_changing {
        console::note("muniment: a node is still joining or leaving: run this again when it has finished")?;
    }
    Ok(Exit::Ok)
}

/// The nodes of the latest member list.
fn members(roster: &Roster) -> impl Iterator<Item = &NodeEntry> {
    roster.nodes().filter(|node| roster.standing(node.node_id) == Some(Standing::Member))
}

/// Refuses to replace anything but an earlier roster of this ledger.
fn check_replaceable(roster: &Roster, file: &Path) -> Result<(), UsageError> {
    let is_earlier =
        |found: Roster| found.founding() == roster.founding() && roster.lists().starts_with(found.lists());
    if !file.is_file() || read_roster(file).is_ok_and(is_earlier) {
        return Ok(());
    }
    Err(UsageError(format!(
        "{} is not an earlier roster of this ledger: name another file with --roster",
        file.display()
    )))
}

/// Updates the context of a bureau without a member, which has no source for changed addresses.
fn update_outsider(file: &Path, name: &str, roster: &Roster) -> anyhow::Result<()> {
    let mut contexts = Contexts::read(file)?;
    let mut context = contexts.chosen(Some(name), file)?.1.clone();
    let trust_file = resolve(file, &context.trust);
    update_trust(roster, &trust_file, read_trust(&trust_file)?)?;
    add_members(&mut context, file, roster)?;
    let line = format!("context {name}: {}", context.endpoints.join(" "));
    contexts.contexts.insert(name.to_owned(), context);
    contexts.write(file)?;
    Ok(console::result(line)?)
}

impl Bureau<'_> {
    /// Updates the bureau's files, with the addresses that its member lists for the named context.
    async fn sync(
        &self,
        connection: &Connection,
        client: &Client,
        context: (&str, &Context),
    ) -> anyhow::Result<()> {
        let mut addresses =
            Addresses::read(&resolve(self.file, &ledger_dir(self.roster)), self.roster, self.own)?;
        let listed = match self.ask_own_member(connection, client, context, &addresses).await {
            Ok(response) => response.nodes,
            Err(error) => {
                let why = failure::message(&error);
                console::note(format_args!(
                    "muniment: changed addresses are not updated, because {}'s member did not list them: {why}",
                    self.own.code
                ))?;
                Vec::new()
            }
        };
        listed.iter().filter_map(|node| node.member.as_ref()).for_each(|member| addresses.record(member));
        self.update(&addresses)
    }

    /// Asks the bureau's own member for the node list. Any member can put another's node ID into its
    /// response, so this call accepts only the bureau's own CA.
    async fn ask_own_member(
        &self,
        connection: &Connection,
        client: &Client,
        (name, context): (&str, &Context),
        addresses: &Addresses<'_>,
    ) -> anyhow::Result<ListMembersResponse> {
        let mut authorities = context.authorities.clone();
        let domain = &self.own.contact.trust_domain;
        authorities.retain(|known| known.trust_domain.as_ref().is_none_or(|known| known == domain));
        let ask = async |endpoints: Vec<String>| -> anyhow::Result<ListMembersResponse> {
            let narrowed = Context { endpoints, authorities: authorities.clone(), ..context.clone() };
            let (client, _) = contexts::open(connection, self.file, name, &narrowed)?;
            Ok(member_lists(&client).await?.swap_remove(0))
        };
        let error = match ask(addresses.own_endpoints(&context.endpoints)).await {
            Ok(response) => return Ok(response),
            Err(error) => error,
        };
        // The member may have moved. Ask the others for its address, but use only its own response.
        let is_own = |member: &Member| member.node_id == self.own.node_id.0;
        let hint = |response: ListMembersResponse| {
            Some(response.nodes.into_iter().filter_map(|node| node.member).find(is_own)?.client_address)
        };
        let mut hints: Vec<String> =
            member_lists(client).await.unwrap_or_default().into_iter().filter_map(hint).collect();
        hints.retain(|address| muniment_core::contact::is_address(address));
        hints.sort();
        hints.dedup();
        ask(hints).await.map_err(|_| error)
    }

    /// Updates the bureau's contexts for this ledger, and their trust files. Every step can be repeated.
    fn update(&self, addresses: &Addresses<'_>) -> anyhow::Result<()> {
        // Read again, so that a `context set` during the calls is not undone.
        let mut contexts = Contexts::read(self.file)?;
        let (mut trust_files, mut chosen) = (BTreeMap::new(), Vec::new());
        for (name, context) in &mut contexts.contexts {
            match self.trust_of(context) {
                Ok(Some(trust)) => {
                    trust_files.insert(resolve(self.file, &context.trust), trust);
                    chosen.push((name, context));
                }
                Ok(None) => {}
                Err(error) => console::note(format_args!("muniment: skipped the context {name}: {error}"))?,
            }
        }
        for (file, trust) in trust_files {
            update_trust(self.roster, &file, trust)?;
        }
        // Write the addresses first: a context must never have an address that the next run cannot attribute.
        addresses.write()?;
        let (mut lines, mut is_changed) = (Vec::new(), false);
        for (name, context) in chosen {
            let before = context.clone();
            let endpoints = addresses.updated(&context.endpoints);
            let remark = if endpoints.is_some() { "" } else { " (kept: they were chosen by hand)" };
            authorities::update(self, context, endpoints.is_some())?;
            if let Some(endpoints) = endpoints {
                context.endpoints = endpoints;
            }
            is_changed |= *context != before;
            lines.push(format!("context {name}: {}{remark}", context.endpoints.join(" ")));
        }
        if is_changed {
            contexts.write(self.file)?;
        }
        Ok(lines.iter().try_for_each(console::result)?)
    }

    /// Returns a context's trust file, or `None` if the context belongs to another ledger or bureau.
    fn trust_of(&self, context: &Context) -> Result<Option<TrustFile>, UsageError> {
        let trust = read_trust(&resolve(self.file, &context.trust))?;
        if trust.ledger_id != self.roster.founding().ledger_id() {
            return Ok(None);
        }
        let domain = Certificate::read(&resolve(self.file, &context.certificate))?.trust_domain;
        Ok((domain == self.own.contact.trust_domain).then_some(trust))
    }
}

fn update_trust(roster: &Roster, file: &Path, mut trust: TrustFile) -> anyhow::Result<()> {
    let (known, epoch, shown) = (trust.epochs.len(), roster.epoch(), file.display());
    if let Some(list) = trust.epochs.iter().find(|list| !roster.lists().contains(list)) {
        bail!(
            "the roster lacks the member list of epoch {} that {shown} has: check that file's source",
            list.epoch
        );
    }
    trust.follow(roster.handovers_to(epoch)).with_context(|| format!("extend {shown}"))?;
    let added = trust.epochs.len() - known;
    if added > 0 {
        write_public(file, trust.to_json().as_bytes())?;
    }
    let codes: Vec<&str> = roster.members().members.iter().map(|member| &*member.code).collect();
    let codes = codes.join(", ");
    Ok(console::result(format_args!("{shown} ends at epoch {epoch} ({added} added): {codes}"))?)
}
