//! The configuration of a read replica or a backup: those of a member's settings that need no signing keys.

use std::net::SocketAddr;
use std::path::PathBuf;

use muniment_core::NodeId;
use muniment_peer::tls::{AcceptOptions, ListFiles};
use muniment_service::ServiceLimits;

use super::{
    Layers, Listener, LogFormat, accept, address, collide, crls, listener, log_format, service, spill_bytes,
};

/// The settings needed to reach a bureau's member.
#[derive(Clone, Debug)]
pub(crate) struct LinkConfig {
    pub(crate) founding: PathBuf,
    pub(crate) node: NodeId,
    /// Its client port; empty for the address in the roster.
    pub(crate) address: String,
    pub(crate) certificate: PathBuf,
    pub(crate) key: PathBuf,
    pub(crate) crls: ListFiles,
    /// A data directory that may know later members than `founding`.
    pub(crate) data: Option<PathBuf>,
}

#[derive(Clone, Debug)]
pub(crate) struct ReplicaConfig {
    pub(crate) data: PathBuf,
    /// The link to the member. The client port presents the same certificate.
    pub(crate) link: LinkConfig,
    pub(crate) listen: SocketAddr,
    pub(crate) accept: AcceptOptions,
    pub(crate) service: ServiceLimits,
    pub(crate) spill_bytes: u64,
    pub(crate) keep_expired: bool,
    pub(crate) internal: SocketAddr,
    pub(crate) log: LogFormat,
}

impl LinkConfig {
    /// Reads a backup's link settings from its own configuration, a member's or a replica's.
    pub(crate) fn of_backup(layers: &Layers) -> anyhow::Result<Self> {
        // A member's certificate for its client port may not allow `clientAuth`.
        Self::read(layers, if layers.require("peer.certificate").is_ok() { "peer" } else { "client" })
    }

    fn read(layers: &Layers, port: &str) -> anyhow::Result<Self> {
        let Listener { certificate, key, .. } = listener(layers, port)?;
        let given = address(layers, "member.address")?;
        let is_member = port == "peer";
        Ok(Self {
            founding: layers.require("founding")?.into(),
            node: NodeId(layers.parse("node")?),
            address: if given.is_empty() && is_member { address(layers, "client.advertise")? } else { given },
            certificate,
            key,
            crls: crls(layers)?,
            data: layers.require("data").ok().map(PathBuf::from),
        })
    }
}

impl ReplicaConfig {
    pub(crate) fn read(layers: &Layers) -> anyhow::Result<Self> {
        let (listen, internal) = (layers.parse("client.listen")?, layers.parse("internal.listen")?);
        anyhow::ensure!(
            !collide(listen, internal),
            "client.listen and internal.listen both use port {}; give each its own port",
            listen.port()
        );

        Ok(Self {
            data: layers.require("data")?.into(),
            link: LinkConfig::read(layers, "client")?,
            listen,
            accept: accept(layers)?,
            service: service(layers)?,
            spill_bytes: spill_bytes(layers)?,
            keep_expired: layers.parse("disk.keep_expired")?,
            internal,
            log: log_format(layers)?,
        })
    }
}
