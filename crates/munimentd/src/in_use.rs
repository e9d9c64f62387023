//! Checks that a restart would find the directory and port that the running member uses. An operator may have
//! moved or deleted them since it started.

use std::fs;
use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr};
use std::os::unix::fs::MetadataExt as _;
use std::path::{self, Path, PathBuf};

use anyhow::{Context as _, ensure};
use muniment_core::roster::Roster;
use muniment_storage::{FileDisk, Identity};

use crate::access;
use crate::config::Config;
use crate::founding;

/// The data directory and ports of the running member.
pub(crate) struct InUse {
    data: PathBuf,
    /// The directory's device and inode number.
    data_id: (u64, u64),
    pub(crate) ports: [SocketAddr; 3],
    peer: SocketAddr,
}

impl InUse {
    /// Records them at startup. Fails if the data directory does not exist.
    pub(crate) fn of(config: &Config) -> anyhow::Result<Self> {
        let data_id = file_id(&config.data).with_context(|| config.data.display().to_string())?;
        let ports = config.ports().map(|(_, address)| address);
        Ok(Self { data: path::absolute(&config.data)?, data_id, ports, peer: config.peer.listen })
    }

    /// Checks that a restart would find this member's current directory, with its identity and its log. With
    /// a new directory the member would lose its votes, acknowledged entries and signatures, and could not
    /// take part until all others are reachable. The error says what to restore.
    pub(crate) fn check_data_dir(&self, data: &Path) -> anyhow::Result<()> {
        let found = file_id(data);
        // Report a permission problem first, since it hides everything else. Skip this for a missing
        // directory, which must not be created again.
        if found.as_ref().map_or_else(|error| error.kind() == ErrorKind::PermissionDenied, |_| true) {
            access::check_data_dir(data)?;
        }

        ensure!(
            found.is_ok_and(|found| found == self.data_id),
            "data = {} is not the directory that this member is running on, which was {}; restore that \
             directory, and do not create a new one",
            data.display(),
            self.data.display()
        );

        let (log, pid) = (data.join("raft"), std::process::id());
        let files = fs::read_dir(&log).into_iter().flatten().flatten().map(|file| file.path());
        let segments = files.filter(|file| is_segment(file));
        ensure!(
            segments.max().is_some_and(|newest| is_open(&newest)),
            "the files in {} are not the Raft log that this member has open. After a restart it would have \
             to fetch its log from the others or, with older files, wait for all of them. To save the open \
             files, run `kill -STOP {pid}`, copy those that /proc/{pid}/fd shows as deleted or moved back to \
             their names, then run `kill -KILL {pid}`. For a container, do this on the host, with the host's \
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

    /// Checks that the peer port stays at the address that the other members dial. If the two already differ,
    /// as behind a proxy, nothing can be checked.
    pub(crate) fn check_peer_port(&self, config: &Config, roster: &Roster) -> anyhow::Result<()> {
        let founder = founding::node_of(roster, config.node)?;
        let advertised = Some(&config.advertised.peer).filter(|address| !address.is_empty());
        let address =
            advertised.or(config.peer_addresses.get(&config.node)).unwrap_or(&founder.contact.peer_address);
        let (current, new) = (self.peer, config.peer.listen);
        let is_dialled = |listen: SocketAddr| address.parse() == Ok(listen);
        let has_left = is_dialled(current) && !is_dialled(new) && !new.ip().is_unspecified();
        ensure!(
            !is_reached(address, current) || is_reached(address, new) && !has_left,
            "peer.listen = {new}: the other members dial {address}",
        );
        Ok(())
    }
}

/// Whether dialling `address` can reach this listener. A non-loopback address may lead to any of the
/// machine's addresses except loopback.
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

fn is_segment(file: &Path) -> bool {
    let name = file.file_stem().and_then(|name| name.to_str()).unwrap_or_default();
    file.extension().is_some_and(|extension| extension == "log")
        && name.len() == 16
        && name.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Whether this process has a file open.
fn is_open(file: &Path) -> bool {
    let Ok(file) = file_id(file) else { return false };
    let open = fs::read_dir("/proc/self/fd").into_iter().flatten().flatten();
    open.into_iter().any(|open| file_id(&open.path()).is_ok_and(|open| open == file))
}

fn file_id(data: &Path) -> std::io::Result<(u64, u64)> {
    fs::metadata(data).map(|found| (found.dev(), found.ino()))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;
    use std::thread;

    use rustix::process::{Uid, geteuid};
    use rustix::thread::set_thread_uid;

    use super::*;

    /// If it were reported as moved, the operator would be advised to kill a healthy member.
    #[test]
    fn an_inaccessible_directory_is_not_reported_as_moved() {
        if !geteuid().is_root() {
            // Only root can switch to another user.
            return;
        }
        let above = tempfile::tempdir().expect("a temporary directory");
        let data = above.path().join("data");
        fs::create_dir(&data).expect("there is room");
        let data_id = file_id(&data).expect("it is there");
        let port = SocketAddr::from(([127, 0, 0, 1], 7444));
        let in_use = InUse { data: data.clone(), data_id, ports: [port; 3], peer: port };
        fs::set_permissions(above.path(), fs::Permissions::from_mode(0o700)).expect("it is ours");
        let error = thread::spawn(move || {
            set_thread_uid(Uid::from_raw(10_001)).expect("root may");
            in_use.check_data_dir(&data).expect_err("it is closed").to_string()
        });
        let error = error.join().expect("it ends");
        assert!(error.contains(&format!("run `chmod a+x {}`", above.path().display())), "{error}");
        assert!(!error.contains("kill"), "{error}");
    }
}
