//! Brings a bureau's trust files, contexts and roster up to date.
//!
//! Member lists rest on handovers, and CAs on the join requests that those lists prove. A changed address has
//! no proof, so it is taken only from the bureau's own member.

mod addresses;
mod authorities;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use muniment_client::Client;
use muniment_client::Options;
use muniment_client::contexts::{Context, Contexts, resolve};
use muniment_core::invitation::NodeEntry;
use muniment_core::roster::{Roster, Standing};
use muniment_core::trust::TrustFile;
use muniment_io::draft::write_public;
use muniment_io::{UsageError, console};
use muniment_proto::admin::v1::{ListMembersResponse, Member};
use std::io;

use self::addresses::Addresses;
use crate::founders::{add_members, check_trust_domains, ledger_dir, read_roster, read_trust};
use crate::{Certificate, Error, Result, member_lists};

/// The work of `muniment member sync`.
pub struct Synchronisation<'a> {
    /// The contexts file.
    pub file: &'a Path,
    /// The name of the chosen context.
    pub name: &'a str,
    /// That context. Its ledger and bureau decide which others are updated.
    pub context: &'a Context,
    /// Adjusts the client with which the bureau's own member is asked.
    pub configure: &'a dyn Fn(&mut Options),
    /// Gets a line about each file and context.
    pub on_result: &'a dyn Fn(&str) -> io::Result<()>,
    /// Gets a line about each thing that is left undone.
    pub on_warning: &'a dyn Fn(&str) -> io::Result<()>,
}

/// The bureau whose files are updated.
struct Bureau<'a> {
    job: &'a Synchronisation<'a>,
    /// The roster, reduced to what handovers prove.
    roster: &'a Roster,
    /// The bureau's member.
    own: &'a NodeEntry,
}

impl Synchronisation<'_> {
    /// Updates the files. By default, the roster is written beside the context's trust file.
    pub async fn run(&self, client: &Client, roster_file: Option<PathBuf>) -> Result<()> {
        let mut roster = client.roster().await?;
        let is_changing = roster.completed() < roster.epoch()
            || roster.nodes().any(|node| roster.standing(node.node_id) == Some(Standing::Invited));
        roster.drop_open_invitations(None);
        check_trust_domains(&roster)?;

        let roster_file =
            roster_file.unwrap_or_else(|| resolve(self.file, &self.context.trust).with_file_name("roster"));
        let Certificate { trust_domain: domain, outside, .. } =
            Certificate::read(&resolve(self.file, &self.context.certificate))?;
        check_replaceable(&roster, &roster_file)?;

        if outside.is_some() {
            self.update_outsider(&roster)?;
        } else {
            let own = members(&roster).find(|node| node.contact.trust_domain == domain).ok_or_else(|| {
                UsageError(format!(
                    "no member has the trust domain {domain}: wait until your bureau has joined"
                ))
            })?;
            Bureau { job: self, roster: &roster, own }.sync(client).await?;
        }

        write_public(&roster_file, &roster.encode())?;
        (self.on_result)(&format!("wrote {}", roster_file.display()))?;

        if self.file.with_file_name("deploy.toml").exists() {
            (self.on_warning)(
                "the deployed jobs have their own trust files: run `munimentd setup deploy` on this directory, \
                 and install or apply the result",
            )?;
        }
        if is_changing {
            (self.on_warning)("a node is still joining or leaving: run this again when it has finished")?;
        }
        Ok(())
    }

    /// Updates the context of a bureau without a member, which has no source for changed addresses.
    fn update_outsider(&self, roster: &Roster) -> Result<()> {
        let Self { file, name, .. } = *self;
        let mut contexts = Contexts::read(file)?;
        let mut context = contexts.chosen(Some(name), file)?.1.clone();

        let trust_file = resolve(file, &context.trust);
        self.update_trust(roster, &trust_file, read_trust(&trust_file)?)?;
        add_members(&mut context, file, roster)?;

        let line = format!("context {name}: {}", context.endpoints.join(" "));
        contexts.contexts.insert(name.to_owned(), context);
        contexts.write(file)?;
        Ok((self.on_result)(&line)?)
    }

    fn update_trust(&self, roster: &Roster, file: &Path, mut trust: TrustFile) -> Result<()> {
        let shown = file.display();
        if let Some(list) = trust.epochs.iter().find(|list| !roster.lists().contains(list)) {
            return Err(Error::Failed(format!(
                "the roster lacks the member list of epoch {} that {shown} has: check that file's source",
                list.epoch
            )));
        }

        let known = trust.epochs.len();
        let epoch = roster.epoch();
        trust
            .follow(roster.handovers_to(epoch))
            .map_err(|error| Error::failed(format_args!("extend {shown}"), &error))?;
        let added = trust.epochs.len() - known;
        if added > 0 {
            write_public(file, trust.to_json().as_bytes())?;
        }

        let codes: Vec<&str> = roster.members().members.iter().map(|member| &*member.code).collect();
        Ok((self.on_result)(&format!("{shown} ends at epoch {epoch} ({added} added): {}", codes.join(", ")))?)
    }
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

impl Bureau<'_> {
    /// Updates the bureau's files, with the addresses that its member lists.
    async fn sync(&self, client: &Client) -> Result<()> {
        let mut addresses =
            Addresses::read(&resolve(self.job.file, &ledger_dir(self.roster)), self.roster, self.own)?;
        let listed = match self.ask_own_member(client, &addresses).await {
            Ok(response) => response.nodes,
            Err(error) => {
                (self.job.on_warning)(&format!(
                    "changed addresses are not updated, because {}'s member did not list them: {}",
                    self.own.code,
                    console::describe(&error)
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
        client: &Client,
        addresses: &Addresses<'_>,
    ) -> Result<ListMembersResponse> {
        let Synchronisation { file, name, context, configure, .. } = *self.job;
        let mut authorities = context.authorities.clone();
        let domain = &self.own.contact.trust_domain;
        authorities.retain(|known| known.trust_domain.as_ref().is_none_or(|known| known == domain));

        let ask = async |endpoints: Vec<String>| -> Result<ListMembersResponse> {
            let narrowed = Context { endpoints, authorities: authorities.clone(), ..context.clone() };
            let mut options = narrowed.options(file, name)?;
            configure(&mut options);

            let client = narrowed.client(file, &options).map_err(muniment_client::Error::Options)?;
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
    fn update(&self, addresses: &Addresses<'_>) -> Result<()> {
        // Read again, so that a `context set` during the calls is not undone.
        let mut contexts = Contexts::read(self.job.file)?;

        let mut trust_files = BTreeMap::new();
        let mut chosen = Vec::new();
        for (name, context) in &mut contexts.contexts {
            match self.trust_of(context) {
                Ok(Some(trust)) => {
                    trust_files.insert(resolve(self.job.file, &context.trust), trust);
                    chosen.push((name, context));
                }
                Ok(None) => {}
                Err(error) => (self.job.on_warning)(&format!("skipped the context {name}: {error}"))?,
            }
        }

        for (file, trust) in trust_files {
            self.job.update_trust(self.roster, &file, trust)?;
        }

        // Write the addresses first: a context must never have an address that the next run cannot attribute.
        addresses.write()?;

        let mut lines = Vec::new();
        let mut is_changed = false;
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
            contexts.write(self.job.file)?;
        }
        Ok(lines.iter().try_for_each(|line| (self.job.on_result)(line))?)
    }

    /// Returns a context's trust file, or `None` if the context belongs to another ledger or bureau.
    fn trust_of(&self, context: &Context) -> Result<Option<TrustFile>, UsageError> {
        let trust = read_trust(&resolve(self.job.file, &context.trust))?;
        if trust.ledger_id != self.roster.founding().ledger_id() {
            return Ok(None);
        }
        let domain = Certificate::read(&resolve(self.job.file, &context.certificate))?.trust_domain;
        Ok((domain == self.own.contact.trust_domain).then_some(trust))
    }
}
