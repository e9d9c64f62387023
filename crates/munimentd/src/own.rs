//! What a running member has that a start would look for: an operator may have moved or deleted it since.

use std::fs;
use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr};
use std::os::unix::fs::MetadataExt as _;
use std::path::{self, Path, PathBuf};

use anyhow::{Context as _, ensure};
use muniment_core::roster::Roster;
use muniment_store::{FileDisk, Identity};

use crate::access;
use crate::config::Config;
use crate::founding;

/// The directory and the ports of the member that runs.
pub(crate) struct Own {
    data: PathBuf,
    /// Device and number of the directory.
    place: (u64, u64),
    pub(crate) ports: [SocketAddr; 3],
    peer: SocketAddr,
}

impl Own {
    /// Notes them at the start.
    ///
    /// # Errors
    /// If the data directory is not there.
    pub(crate) fn of(config: &Config) -> anyhow::Result<Self> {
        let place = place(&config.data).with_context(|| config.data.display().to_string())?;
        let ports = config.ports().map(|(_, address)| address);
        Ok(Self { data: path::absolute(&config.data)?, place, ports, peer: config.peer.listen })
    }

    /// Insists that a start would find the directory on which this member runs, with its identity and its log.
    ///
    /// # Errors
    /// Says what to put back. With a new directory the member would have forgotten what it promised, and take no part before all others are there.
    pub(crate) fn insist_on_data(&self, data: &Path) -> anyhow::Result<()> {
        let found = place(data);
        // Of what is closed to this user nothing else can be told. A directory that is not there is none to make.
        if found.as_ref().map_or_else(|error| error.kind() == ErrorKind::PermissionDenied, |_| true) {
            access::insist_on_data(data)?;
        }
        ensure!(
            found.is_ok_and(|found| found == self.place),
            "data = {} is not the directory that this member is running on, which was {}; restore that \
             directory, and do not create a new one",
            data.display(),
            self.data.display()
        );
        let (log, me) = (data.join("raft"), std::process::id());
        let files = fs::read_dir(&log).into_iter().flatten().flatten().map(|file| file.path());
        let segments = files.filter(|file| is_segment(file));
        ensure!(
            segments.max().is_some_and(|newest| is_open(&newest)),
            "the files in {} are not the Raft log that this member has open. After a restart it would have \
             to fetch its log from the others or, with older files, wait for all of them. To save the open \
             files, run `kill -STOP {me}`, copy those that /proc/{me}/fd shows as deleted or moved back to \
             their names, then run `kill -KILL {me}`. For a container, do this on the host, with the host's \
             process ID",
            log.display()
        );
        ensure!(
            Identity::load(&FileDisk, data)?.is_some(),
            "the identity file in {} was deleted; stop the member, run `munimentd init`, and start it",
            data.display()
        );
        Ok(())
    }

    /// Insists that the port for other members stays where they dial it.
    ///
    /// # Errors
    /// Names both addresses. Where something leads from one to the other already, nothing can be told.
    pub(crate) fn insist_on_port(&self, config: &Config, roster: &Roster) -> anyhow::Result<()> {
        let founder = founding::node_of(roster, config.node)?;
        let advertised = Some(&config.advertised.peer).filter(|address| !address.is_empty());
        let address =
            advertised.or(config.peer_addresses.get(&config.node)).unwrap_or(&founder.contact.peer_address);
        let (own, new) = (self.peer, config.peer.listen);
        let is_dialled = |listen: SocketAddr| address.parse() == Ok(listen);
        let has_left = is_dialled(own) && !is_dialled(new) && !new.ip().is_unspecified();
        ensure!(
            !is_reached(address, own) || is_reached(address, new) && !has_left,
            "peer.listen = {new}: the other members dial {address}",
        );
        Ok(())
    }
}

/// Whether whoever dials an address may come to this port: it may lead to any of the machine's own but its loopback.
fn is_reached(address: &str, listen: SocketAddr) -> bool {
    let (host, port) = address.rsplit_once(':').unwrap_or_default();
    let host: Option<IpAddr> = host.trim_matches(['[', ']']).parse().ok();
    let is_host = match host {
        Some(host) if host.is_loopback() => listen.ip() == host || listen.ip().is_unspecified(),
        _ => !listen.ip().is_loopback(),
    };
    let is_family = host.is_none_or(|host| host.is_ipv4() || listen.is_ipv6());
    is_host && is_family && port.parse() == Ok(listen.port())
}

/// Whether a file has a name as those of the Raft log have.
fn is_segment(file: &Path) -> bool {
    let name = file.file_stem().and_then(|name| name.to_str()).unwrap_or_default();
    file.extension().is_some_and(|extension| extension == "log")
        && name.len() == 16
        && name.bytes().all(|sign| sign.is_ascii_hexdigit())
}

/// Whether this process has a file open.
fn is_open(file: &Path) -> bool {
    let Ok(file) = place(file) else { return false };
    let open = fs::read_dir("/proc/self/fd").into_iter().flatten().flatten();
    open.into_iter().any(|open| place(&open.path()).is_ok_and(|open| open == file))
}

fn place(data: &Path) -> std::io::Result<(u64, u64)> {
    fs::metadata(data).map(|found| (found.dev(), found.ino()))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;
    use std::thread;

    use rustix::process::{Uid, geteuid};
    use rustix::thread::set_thread_uid;

    use super::*;

    /// It looked as if it had been moved, and whoever asked was told to end a healthy member by hand.
    #[test]
    fn a_directory_that_somebody_closed_is_to_be_opened_and_not_to_be_replaced() {
        if !geteuid().is_root() {
            // Nobody else may become another user.
            return;
        }
        let above = tempfile::tempdir().expect("a temporary directory");
        let data = above.path().join("data");
        fs::create_dir(&data).expect("there is room");
        let place = place(&data).expect("it is there");
        let port = SocketAddr::from(([127, 0, 0, 1], 7444));
        let own = Own { data: data.clone(), place, ports: [port; 3], peer: port };
        fs::set_permissions(above.path(), fs::Permissions::from_mode(0o700)).expect("it is ours");
        let told = thread::spawn(move || {
            set_thread_uid(Uid::from_raw(10_001)).expect("root may");
            own.insist_on_data(&data).expect_err("it is closed").to_string()
        });
        let told = told.join().expect("it ends");
        assert!(told.contains(&format!("run `chmod a+x {}`", above.path().display())), "{told}");
        assert!(!told.contains("kill"), "{told}");
    }
}
