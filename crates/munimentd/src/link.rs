//! The files with which a replica or a backup reaches its bureau's member.

use std::path::Path;
use std::sync::Arc;

use muniment_core::invitation::NodeEntry;
use muniment_core::roster::{Roster, Standing};
use muniment_peer::tls::{Credentials, Holder, Purpose, SpiffeId, Trust};
use muniment_peer::{MemberLink, MemberLinkOptions};
use muniment_raft::stored_roster;
use muniment_store::FileDisk;
use tokio::runtime::Handle;

use crate::config::LinkConfig;
use crate::{access, founding};

/// What a [`LinkConfig`] names, read and checked.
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
    ///
    /// # Errors
    /// Names the file, and what must be in it.
    pub(crate) fn of_replica(config: &LinkConfig, data: &Path) -> anyhow::Result<Self> {
        let roster = read_roster(config)?;
        // What is wrong with the directory is reported when that is opened.
        let roster = stored_roster(roster.clone(), &FileDisk, data).unwrap_or(roster);
        Self::read(config, roster, false, &[Purpose::Server, Purpose::Client])
    }

    /// For a backup, which may also use the member's own certificate.
    ///
    /// # Errors
    /// Names the file, and what must be in it.
    pub(crate) fn of_backup(config: &LinkConfig) -> anyhow::Result<Self> {
        Self::read(config, read_roster(config)?, true, &[Purpose::Client])
    }

    fn read(
        config: &LinkConfig,
        roster: Roster,
        may_be_member: bool,
        purposes: &'static [Purpose],
    ) -> anyhow::Result<Self> {
        let configured = founding::node_of(&roster, config.node)?;
        let is_successor = |node: &&NodeEntry| {
            node.number == configured.number && roster.standing(node.node_id) == Some(Standing::Member)
        };
        let is_removed = roster.standing(config.node) == Some(Standing::Removed);
        let member = roster.nodes().find(is_successor).filter(|_| is_removed).unwrap_or(configured).clone();
        let trust = Trust::new(&roster, &config.crls)?;
        let (domain, code) = (&member.contact.trust_domain, &member.code);
        let shown = Credentials::load(&config.certificate, &config.key)?.chain();
        let own = SpiffeId::node(domain, code);
        let is_member = may_be_member && SpiffeId::of_certificate(&shown[0]).is_ok_and(|id| id == own);
        let id = if is_member { own } else { SpiffeId::replica(domain, code) };
        let holder = Holder { trust: Arc::clone(&trust), id, purposes };
        let credentials = Credentials::load_for(&config.certificate, &config.key, Some(holder))?;
        let address =
            if config.address.is_empty() { &member.contact.client_address } else { &config.address };
        Ok(Self { address: address.clone(), roster, member, trust, credentials })
    }

    /// The connection to the member, which is dialled when it is needed.
    ///
    /// # Errors
    /// If its address is not `host:port`.
    pub(crate) fn connect(&self, runtime: Handle) -> anyhow::Result<Arc<MemberLink>> {
        let Self { roster, member, trust, credentials, address } = self;
        let ledger_id = roster.founding().ledger_id();
        Ok(MemberLink::new(MemberLinkOptions { ledger_id, member, address, trust, credentials, runtime })?)
    }
}

fn read_roster(config: &LinkConfig) -> anyhow::Result<Roster> {
    let files = [&config.founding, &config.certificate, &config.key]
        .into_iter()
        .chain(config.crls.values().flatten());
    access::insist_on_files(files.map(|file| (file.clone(), file)))?;
    let mut roster = founding::read(&config.founding)?;
    roster.drop_open_invitations(Some(config.node));
    Ok(roster)
}
