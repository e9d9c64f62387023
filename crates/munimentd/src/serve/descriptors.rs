//! The limit on file descriptors. Each connection uses one, and a port accepts nobody once they run out.

use anyhow::bail;
use muniment_peer::tls::AcceptOptions;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// The most descriptors needed besides client connections: 512 open evidence files, 128 Raft log segments,
/// 256 pending peer handshakes, and the rest for the secondary index, 15 peers, probes and the runtime.
const NODE_FILES: usize = 1_024;
/// What 16 more peers and 16 invited nodes add, with four connections each. A limit without room for these
/// only gets a warning: a ledger can grow while a member runs, and that member must still restart.
const LARGE_LEDGER_FILES: usize = 128;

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

/// Checks that the current limit allows all connections that the client port may accept.
pub(crate) fn insist_on(accept: &AcceptOptions) -> anyhow::Result<()> {
    let AcceptOptions { connections_max, handshakes_max, .. } = accept;
    let other = handshakes_max.saturating_add(NODE_FILES);
    let needed = connections_max.saturating_add(other);
    // `None` means unlimited.
    let Some(limit) = getrlimit(Resource::Nofile).current else { return Ok(()) };
    let limit = usize::try_from(limit).unwrap_or(usize::MAX);
    if limit < needed {
        bail!(
            "client.connections_max = {connections_max} needs {needed} file descriptors ({other} of them \
             for other uses), but this process is limited to {limit}; raise its hard limit (LimitNOFILE=, \
             ulimit -Hn), or lower client.connections_max"
        );
    }

    let for_any_ledger = needed.saturating_add(LARGE_LEDGER_FILES);
    if limit < for_any_ledger {
        tracing::warn!(
            "with over 16 members, this process needs up to {for_any_ledger} file descriptors, but it is limited \
             to {limit}; raise its hard limit before the ledger grows that far"
        );
    }
    Ok(())
}
