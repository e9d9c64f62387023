//! The files with which a replica or a backup reaches its bureau's member.

use std::path::Path;
use std::sync::Arc;

use muniment_core::invitation::NodeEntry;
use muniment_core::roster::{Roster, Standing};
use muniment_peer::tls::{Credentials, ExpectedIdentity, Purpose, SpiffeId, Trust};
use muniment_peer::{ListStore, MemberLink, MemberLinkOptions};
use muniment_raft::stored_roster;
use muniment_storage::FileDisk;
use tokio::runtime::Handle;

use crate::config::LinkConfig;
use crate::{access, files, founding};

/// The files that a [`LinkConfig`] names, read and checked.
pub(crate) struct LinkFiles {
    pub(crate) roster: Roster,
    /// The configured node, or the one that has replaced it.
    pub(crate) member: NodeEntry,
    pub(crate) trust: Arc<Trust>,
    pub(crate) credentials: Arc<Credentials>,
    address: String,
}

impl LinkFiles {
    /// For a replica, whose directory may know later members. It must have the replicas' certificate.
    pub(crate) fn of_replica(config: &LinkConfig, data: &Path) -> anyhow::Result<Self> {
        Self::read(config, Some(data), false, &[Purpose::Server, Purpose::Client])
    }

    /// For a backup, which may have its own certificate, the replicas' or the member's.
    pub(crate) fn of_backup(config: &LinkConfig) -> anyhow::Result<Self> {
        let link = Self::read(config, config.data.as_deref(), true, &[Purpose::Client])?;
        // A backup checks only its member's certificate, and does not fetch the other bureaus' newer lists.
        files::warn_of_lists(&link.trust, Some(link.member.number));
        Ok(link)
    }

    fn read(
        config: &LinkConfig,
        data: Option<&Path>,
        is_backup: bool,
        purposes: &'static [Purpose],
    ) -> anyhow::Result<Self> {
        let roster = read_roster(config, data)?;
        let configured = founding::node_of(&roster, config.node)?;
        let is_successor = |node: &&NodeEntry| {
            node.number == configured.number && roster.standing(node.node_id) == Some(Standing::Member)
        };
        let is_removed = roster.standing(config.node) == Some(Standing::Removed);
        let member = roster.nodes().find(is_successor).filter(|_| is_removed).unwrap_or(configured).clone();

        let trust = Trust::with_lists(&roster, &config.crls)?;
        if let Some(data) = data {
            ListStore::open(data).restore(&trust);
        }

        let (domain, code) = (&member.contact.trust_domain, &member.code);
        let chain = Credentials::load(&config.certificate, &config.key)?.chain();
        let (replica, backup) = (SpiffeId::replica(domain, code), SpiffeId::backup(domain, code));
        let id = match SpiffeId::of_certificate(&chain[0]) {
            _ if !is_backup => replica,
            Ok(id) if [&backup, &replica, &SpiffeId::node(domain, code)].contains(&&id) => id,
            Ok(id) => anyhow::bail!(
                "{} identifies {id}; a backup needs the certificate of {backup}, of {replica} or of the member",
                config.certificate.display()
            ),
            Err(_) => backup,
        };

        let holder = ExpectedIdentity { trust: Arc::clone(&trust), id, purposes };
        let credentials = Credentials::load_for(&config.certificate, &config.key, Some(holder))?;

        let address =
            if config.address.is_empty() { &member.contact.client_address } else { &config.address };
        Ok(Self { address: address.clone(), roster, member, trust, credentials })
    }

    /// The connection to the member, which is dialled when needed. Fails if its address is not `host:port`.
    pub(crate) fn connect(&self, runtime: Handle) -> anyhow::Result<Arc<MemberLink>> {
        let Self { roster, member, trust, credentials, address } = self;
        let ledger_id = roster.founding().ledger_id();
        Ok(MemberLink::new(MemberLinkOptions { ledger_id, member, address, trust, credentials, runtime })?)
    }
}

/// The configured roster, with the later members that a data directory has stored.
fn read_roster(config: &LinkConfig, data: Option<&Path>) -> anyhow::Result<Roster> {
    let files = [&config.founding, &config.certificate, &config.key].into_iter().chain(config.crls.paths());
    access::check_readable(files.map(|file| (file.clone(), file)))?;
    let mut roster = founding::read(&config.founding)?;
    roster.drop_open_invitations(Some(config.node));
    // What is wrong with the directory is reported by whatever opens it.
    Ok(data.and_then(|data| stored_roster(roster.clone(), &FileDisk, data).ok()).unwrap_or(roster))
}
