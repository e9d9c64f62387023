//! `munimentd init`: makes a node's data directory, once.

use std::io;
use std::net::SocketAddr;
use std::path::{self, Path};
use std::sync::Arc;

use anyhow::{Context as _, bail};
use clap::Args;
use muniment_core::roster::Roster;
use muniment_store::disk::Disk;
use muniment_store::{DataDir, FileDisk, Identity, SideFile, clear_unused, raft_log};

use crate::access;
use crate::config::Config;
use crate::files::{self, Files};
use crate::founding;

/// A node with this file in its data directory begins the ledger.
const FIRST: &str = "FIRST";
/// Whoever runs on the data directory has this file of it locked.
const LOCK: &str = "LOCK";

/// How a data directory is made.
#[derive(Clone, Copy, Debug, Default, Args)]
pub(crate) struct Manner {
    /// Bootstrap the ledger once this node runs and reaches all other members. One founder runs this once,
    /// before or after starting its member. Never use it for a ledger that has had records.
    #[arg(long)]
    pub(crate) first: bool,
    /// Succeed if the directory already belongs to this node; for init containers and other pre-start steps.
    /// A node that lost its directory gets an empty one, and rejoins once all other members are reachable.
    #[arg(long)]
    pub(crate) if_needed: bool,
}

/// Makes the data directory of the node that the configuration describes. Answers what is to be said of one that was there.
///
/// # Errors
/// If anything does not fit together, or the directory is a node's already: what was written there stays.
pub(crate) fn run(config: &Config, manner: Manner) -> anyhow::Result<Option<String>> {
    if manner.first && manner.if_needed {
        bail!(
            "`--first` must not run at every start: if all members lost their data, it would bootstrap a \
             second ledger with the same name and keys. Remove it, and for a new ledger run `munimentd init \
             --first` once"
        );
    }
    access::insist_on_owner(&config.data)?;
    access::insist_on_data(&config.data)?;
    insist_on_place(&config.data)?;
    let disk: Arc<dyn Disk> = Arc::new(FileDisk);
    let found = Identity::load(&*disk, &config.data)?;
    if let (Some(found), true) = (&found, manner.if_needed)
        && *found == identity(&founding::read(&config.founding)?, config, found.incarnation)?
    {
        return Ok(None);
    }
    let Files { roster, trust, .. } = Files::read(config)?;
    files::warn_of_lists(&trust);
    let founding = roster.founding();
    if manner.first && roster.invitation(config.node).is_some() {
        bail!("node {} joins a ledger that is already running; omit `--first`", config.node);
    }
    if let (Some(found), true) = (&found, manner.first)
        && *found == identity(&roster, config, found.incarnation)?
    {
        return mark_first_later(&disk, &config.data).map(Some);
    }
    let mut made_anew = None;
    if let Some(found) = found {
        let whose = format!("{} is the directory of node {}", config.data.display(), found.node_id);
        if found.ledger_id == founding.ledger_id() {
            bail!("{whose} of bureau {} already", found.bureau);
        }
        let is_cleared = clear_unused(&disk, &config.data, &found)
            .with_context(|| format!("{whose} of another ledger, {}", found.ledger_id))?;
        if !is_cleared {
            bail!(
                "{whose} of another ledger, {}, and has been used; check `data` and `founding`, whose ledger \
                 is {}",
                found.ledger_id,
                founding.ledger_id()
            );
        }
        // Who begins the new ledger is said anew.
        if is_first(&config.data) {
            begun(&config.data)?;
        }
        made_anew = Some(format!(
            "{} was initialised for ledger {}, which never ran there; reinitialised it for {}",
            config.data.display(),
            found.ledger_id,
            founding.ledger_id()
        ));
    }
    let identity = identity(&roster, config, new_incarnation()?)?;
    let data = DataDir::open(disk, &config.data, &identity)?;
    if manner.first {
        mark_first(data.path())?;
    }
    Ok(made_anew)
}

/// The incarnation of a new data directory.
///
/// # Errors
/// If the system gives no random numbers.
pub(crate) fn new_incarnation() -> anyhow::Result<u64> {
    getrandom::u64().context("cannot generate an incarnation ID")
}

/// `--first` for a directory that is initialised already.
fn mark_first_later(disk: &Arc<dyn Disk>, data: &Path) -> anyhow::Result<String> {
    let has_voted = raft_log::has_vote(disk, &data.join("raft"));
    if has_voted.context("cannot tell whether this member has voted; if it has run before, omit `--first`")?
        || data.join(SideFile::Vote.name()).exists()
    {
        bail!("the ledger is already bootstrapped, and this member has taken part in it; omit `--first`");
    }
    mark_first(data)?;
    let said = "this member will bootstrap the ledger once it runs and reaches all other members, unless one of \
             them already has";
    Ok(said.to_owned())
}

/// Lets the node begin the ledger, if it holds nothing of one by then and no member does.
fn mark_first(data: &Path) -> anyhow::Result<()> {
    let path = data.join(FIRST);
    let file = std::fs::File::create(&path).with_context(|| format!("cannot create {}", path.display()))?;
    file.sync_all().with_context(|| format!("cannot flush {}", path.display()))?;
    FileDisk.sync_dir(data).context("cannot flush the data directory")
}

/// The identity of the configured node.
///
/// # Errors
/// If the founding file names no such node.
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

/// What should be done about the data directory, if it is none yet.
///
/// # Errors
/// If it is another node's or another ledger's: nothing is changed.
pub(crate) fn look(config: &Config, roster: &Roster) -> anyhow::Result<Option<String>> {
    access::insist_on_data(&config.data)?;
    let Some(found) = Identity::load(&FileDisk, &config.data)? else {
        insist_on_place(&config.data)?;
        return Ok(Some(unmade(&config.data)));
    };
    // Only compares where there is an identity.
    identity(roster, config, found.incarnation)?.claim(&FileDisk, &config.data)?;
    Ok(None)
}

/// Insists that the directory lies in no member's own.
fn insist_on_place(data: &Path) -> anyhow::Result<()> {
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

fn unmade(data: &Path) -> String {
    format!("{} is not a data directory; create it with `munimentd init`", data.display())
}

/// The incarnation of a directory that `init` made.
///
/// # Errors
/// If it was never made, belongs to another user than root, who runs this, or has files that this user may not read and write.
pub(crate) fn incarnation(data: &Path) -> anyhow::Result<u64> {
    access::insist_on_owner(data)?;
    access::insist_on_data(data)?;
    Ok(Identity::load(&FileDisk, data)?.with_context(|| unmade(data))?.incarnation)
}

/// Writes down which ports the member opens that runs on its directory.
pub(crate) fn note_ports(config: &Config) {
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
    let noted = std::fs::read_to_string(lock).ok().filter(|_| is_in_use).unwrap_or_default();
    match noted.is_empty() && is_in_use {
        // It is still starting, or of a version that wrote none down: these are its own, most likely.
        true => config.ports().map(|(_, address)| address).into(),
        false => noted.lines().filter_map(|port| port.parse().ok()).collect(),
    }
}

/// Whether this node begins the ledger.
pub(crate) fn is_first(data: &Path) -> bool {
    data.join(FIRST).exists()
}

/// The ledger has begun: never again.
///
/// # Errors
/// What the disk answers.
pub(crate) fn begun(data: &Path) -> anyhow::Result<()> {
    let path = data.join(FIRST);
    std::fs::remove_file(&path).with_context(|| format!("cannot remove {}", path.display()))?;
    FileDisk.sync_dir(data).context("cannot flush the data directory")
}
