//! `munimentd init`: creates a node's data directory, once.

use std::io;
use std::net::SocketAddr;
use std::path::{self, Path};
use std::sync::Arc;

use anyhow::{Context as _, bail, ensure};
use clap::Args;
use muniment_core::roster::Roster;
use muniment_storage::disk::Disk;
use muniment_storage::{DataDir, FileDisk, Identity, SideFile, clear_unused, raft_log};

use crate::access;
use crate::config::Config;
use crate::files::{self, Files};
use crate::ticket::{self, Ticket};
use crate::{founding, used_keys};

/// A node with this file in its data directory bootstraps the ledger.
const FIRST: &str = "FIRST";
/// The process that uses the data directory holds a lock on this file.
const LOCK: &str = "LOCK";
const WILL_BOOTSTRAP: &str = "this member will bootstrap the ledger once it runs and reaches all other members, \
    unless one of them already has";

/// Arguments of `munimentd init`.
#[derive(Debug, Default, Args)]
pub(crate) struct InitArguments {
    /// Bootstrap the ledger once this node runs and reaches all other members. The first founder runs this
    /// once, before or after starting its member. It spends the ticket beside the keys' directory, so for
    /// deployed keys use `munimentd bootstrap` instead.
    #[arg(long)]
    pub(crate) first: bool,
    /// Succeed if the directory already belongs to this node; for init containers and other pre-start steps.
    /// A node that lost its directory gets an empty one, and rejoins once all other members are reachable.
    #[arg(long)]
    pub(crate) if_needed: bool,
    /// For `munimentd bootstrap`: print this directory's claim to the ticket.
    #[arg(long, hide = true, conflicts_with = "first")]
    pub(crate) print_claim: bool,
    /// For `munimentd bootstrap`: the claim on which it has spent the ticket.
    #[arg(long, hide = true, requires = "first")]
    pub(crate) granted_claim: Option<String>,
}

/// Creates the node's data directory. Returns a message for the user if an existing one was changed. Fails if
/// the configuration is inconsistent, or the directory already belongs to a node. Existing data is kept.
pub(crate) fn run(config: &Config, arguments: &InitArguments) -> anyhow::Result<Option<String>> {
    if arguments.first && arguments.if_needed {
        bail!(
            "`--first` must not run at every start: if all members lost their data, it would bootstrap a \
             second ledger with the same name and keys. Remove it, and for a new ledger run `munimentd init \
             --first` once"
        );
    }

    access::check_owner(&config.data)?;
    access::check_data_dir(&config.data)?;
    check_not_nested(&config.data)?;

    let disk: Arc<dyn Disk> = Arc::new(FileDisk);
    let found = Identity::load(&*disk, &config.data)?;
    if let (Some(found), true) = (&found, arguments.if_needed)
        && *found == identity(&founding::read(&config.founding)?, config, found.incarnation)?
    {
        return Ok(None);
    }

    let Files { roster, trust, .. } = Files::read(config)?;
    files::warn_of_lists(&trust, None);
    if arguments.first && roster.invitation(config.node).is_some() {
        bail!("node {} joins a ledger that is already running; omit `--first`", config.node);
    }

    // An unused directory keeps its incarnation, and so its ticket, when the founding file is corrected.
    let incarnation = found.as_ref().map_or_else(new_incarnation, |found| Ok(found.incarnation))?;
    let identity = identity(&roster, config, incarnation)?;

    let is_only_marked = arguments.first && found.as_ref() == Some(&identity);
    if is_only_marked {
        ensure_never_voted(&disk, &config.data)?;
    }
    let ticket = if arguments.first { check_first(config, arguments, incarnation)? } else { None };

    let message = if is_only_marked {
        Some(WILL_BOOTSTRAP.to_owned())
    } else {
        let cleared =
            found.map(|found| clear_other_ledger(&disk, &config.data, &found, &identity)).transpose()?;
        DataDir::open(disk, &config.data, &identity)?;
        cleared
    };

    if let Some(ticket) = ticket {
        ticket.spend(&ticket.claim(incarnation))?;
    }
    if arguments.first {
        mark_first(&config.data)?;
    }

    Ok(message)
}

/// Clears a directory that was initialised for an earlier founding file, and says so.
fn clear_other_ledger(
    disk: &Arc<dyn Disk>,
    data: &Path,
    found: &Identity,
    wanted: &Identity,
) -> anyhow::Result<String> {
    let owner = format!("{} is the directory of node {}", data.display(), found.node_id);
    if found.ledger_id == wanted.ledger_id {
        bail!("{owner} of bureau {} already", found.bureau);
    }

    let is_cleared = clear_unused(disk, data, found)
        .with_context(|| format!("{owner} of another ledger, {}", found.ledger_id))?;
    ensure!(
        is_cleared,
        "{owner} of another ledger, {}, and has been used; check `data` and `founding`, whose ledger is {}",
        found.ledger_id,
        wanted.ledger_id
    );

    // The marker was for the old ledger. The new one needs its own `--first`.
    if is_first(data) {
        unmark_first(data)?;
    }

    Ok(format!(
        "{} was initialised for ledger {}, which never ran there; reinitialised it for {}",
        data.display(),
        found.ledger_id,
        wanted.ledger_id
    ))
}

pub(crate) fn new_incarnation() -> anyhow::Result<u64> {
    getrandom::u64().context("cannot generate an incarnation ID")
}

fn ensure_never_voted(disk: &Arc<dyn Disk>, data: &Path) -> anyhow::Result<()> {
    let has_voted = raft_log::has_vote(disk, &data.join("raft"));
    if has_voted.context("cannot tell whether this member has voted; if it has run before, omit `--first`")?
        || data.join(SideFile::Vote.name()).exists()
    {
        bail!("the ledger is already bootstrapped, and this member has taken part in it; omit `--first`");
    }
    Ok(())
}

/// Checks that the keys may bootstrap on this incarnation. Returns their ticket if it must be spent here.
fn check_first(
    config: &Config,
    arguments: &InitArguments,
    incarnation: u64,
) -> anyhow::Result<Option<Ticket>> {
    used_keys::ensure_unused(&config.keys)?;
    let ticket = Ticket::of(&config.keys)?;
    ensure_first_founder(config)?;

    let claim = ticket.claim(incarnation);
    if arguments.granted_claim.as_ref() == Some(&claim) {
        return Ok(None);
    }

    ticket.check(&claim)?;
    Ok(Some(ticket))
}

/// The data directory's claim to the ticket of its keys.
pub(crate) fn claim(config: &Config) -> anyhow::Result<String> {
    used_keys::ensure_unused(&config.keys)?;
    ensure_first_founder(config)?;

    Ok(Ticket::of(&config.keys)?.claim(incarnation(&config.data)?))
}

/// The other founders' tickets stay unspent when the ledger begins, so they must not count.
fn ensure_first_founder(config: &Config) -> anyhow::Result<()> {
    let roster = founding::read(&config.founding)?;
    let first = roster.founding().founders.first().context("the founding file has no founders")?;

    ensure!(
        first.node_id == config.node,
        "only node {}, of the first bureau, {}, bootstraps this ledger. {}",
        first.node_id,
        first.code,
        ticket::ADVICE
    );
    Ok(())
}

/// Marks the node to bootstrap the ledger, unless it or another member already has ledger state by then.
fn mark_first(data: &Path) -> anyhow::Result<()> {
    let path = data.join(FIRST);
    let file = std::fs::File::create(&path).with_context(|| format!("cannot create {}", path.display()))?;
    file.sync_all().with_context(|| format!("cannot flush {}", path.display()))?;
    FileDisk.sync_dir(data).context("cannot flush the data directory")
}

/// The identity of the configured node. Fails if the founding file names no such node.
pub(crate) fn identity(roster: &Roster, config: &Config, incarnation: u64) -> anyhow::Result<Identity> {
    let (founding, founder) = (roster.founding(), founding::node_of(roster, config.node)?);
    Ok(Identity {
        ledger_id: founding.ledger_id(),
        origin: founding.origin.clone(),
        suite: founding.suite,
        bureau: founder.number,
        node_id: config.node,
        incarnation,
    })
}

/// Checks the data directory without changing it. Returns advice if it is not initialised yet, and fails if
/// it belongs to another node or ledger.
pub(crate) fn check(config: &Config, roster: &Roster) -> anyhow::Result<Option<String>> {
    access::check_data_dir(&config.data)?;
    let Some(found) = Identity::load(&FileDisk, &config.data)? else {
        check_not_nested(&config.data)?;
        return Ok(Some(not_initialised(&config.data)));
    };
    // Because an identity exists, `claim` only compares and writes nothing.
    identity(roster, config, found.incarnation)?.claim(&FileDisk, &config.data)?;
    Ok(None)
}

/// Checks that the directory is not inside a member's data directory.
fn check_not_nested(data: &Path) -> anyhow::Result<()> {
    let data = path::absolute(data)?;
    for outer in data.ancestors().skip(1) {
        if let Ok(Some(found)) = Identity::load(&FileDisk, outer) {
            bail!(
                "{} is inside the directory of node {} of bureau {}; set `data` to {} itself, or to a \
                 directory outside it",
                data.display(),
                found.node_id,
                found.bureau,
                outer.display()
            );
        }
    }

    Ok(())
}

fn not_initialised(data: &Path) -> String {
    format!("{} is not a data directory; create it with `munimentd init`", data.display())
}

/// The incarnation of a directory that `init` created. Fails if it is not initialised, if root runs this on
/// another user's directory, or if this user cannot read and write its files.
pub(crate) fn incarnation(data: &Path) -> anyhow::Result<u64> {
    access::check_owner(data)?;
    access::check_data_dir(data)?;
    Ok(Identity::load(&FileDisk, data)?.with_context(|| not_initialised(data))?.incarnation)
}

/// Records the running member's ports in the lock file.
pub(crate) fn record_ports(config: &Config) {
    let ports = config.ports().map(|(_, address)| format!("{address}\n"));
    if let Err(error) = std::fs::write(config.data.join(LOCK), ports.concat()) {
        tracing::warn!(%error, "cannot record this member's ports; `munimentd config check` will report them as in use");
    }
}

/// The ports of the member that runs on this configuration's directory, if one does.
pub(crate) fn ports_in_use(config: &Config) -> Vec<SocketAddr> {
    let lock = config.data.join(LOCK);
    let is_in_use =
        lock.exists() && FileDisk.lock(&lock).is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock);
    let recorded = std::fs::read_to_string(lock).ok().filter(|_| is_in_use).unwrap_or_default();
    match recorded.is_empty() && is_in_use {
        // The member is still starting, or its version records no ports. Assume the configured ones.
        true => config.ports().map(|(_, address)| address).into(),
        false => recorded.lines().filter_map(|port| port.parse().ok()).collect(),
    }
}

/// Whether this node is marked to bootstrap the ledger.
pub(crate) fn is_first(data: &Path) -> bool {
    data.join(FIRST).exists()
}

/// Removes the bootstrap marker, so that this node never bootstraps again.
pub(crate) fn unmark_first(data: &Path) -> anyhow::Result<()> {
    let path = data.join(FIRST);
    std::fs::remove_file(&path).with_context(|| format!("cannot remove {}", path.display()))?;
    FileDisk.sync_dir(data).context("cannot flush the data directory")
}
