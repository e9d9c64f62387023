//! File descriptors: each connection takes one, and a port that finds none left serves nobody.

use anyhow::bail;
use muniment_peer::tls::AcceptOptions;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// What the node opens besides its clients' connections, at most: 512 evidence files that are kept open, 128 segments of the
/// Raft log, 256 unfinished handshakes of peers, and what look-ups, peers, probes and the runtime need.
const NODE_FILES: usize = 1_024;

/// Raises the process's soft limit to its hard one, as any process may.
pub(crate) fn raise() {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    if current == maximum {
        return;
    }
    if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }) {
        tracing::warn!(%error, "cannot raise the soft limit on file descriptors from {current:?}");
    }
}

/// Insists that the limit in force holds all connections that the clients' port takes.
///
/// # Errors
/// Says what is needed, what there is, and what to change.
pub(crate) fn insist_on(accept: &AcceptOptions) -> anyhow::Result<()> {
    let AcceptOptions { connections_max, handshakes_max, .. } = accept;
    let beside = handshakes_max.saturating_add(NODE_FILES);
    let needed = connections_max.saturating_add(beside);
    // None is without a limit.
    let Some(limit) = getrlimit(Resource::Nofile).current else { return Ok(()) };
    let limit = usize::try_from(limit).unwrap_or(usize::MAX);
    if limit < needed {
        bail!(
            "client.connections_max = {connections_max} needs {needed} file descriptors ({beside} of them \
             for other uses), but this process is limited to {limit}; raise its hard limit (LimitNOFILE=, \
             ulimit -Hn), or lower client.connections_max"
        );
    }
    Ok(())
}
