//! The addresses that other members advertise, kept in the data directory. Two members that have both moved
//! could otherwise not find each other after a restart.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use muniment_core::NodeId;
use muniment_core::roster::Roster;
use muniment_peer::{Advertised, Peers};

use crate::config::Config;
use crate::setup;

/// Each line has a node ID, its peer address and its client address, comma-separated. Either may be empty.
const FILE: &str = "ADDRESSES";
/// The pause between two checks for new addresses.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The nodes of a roster, with the addresses from the configuration and from the last run.
pub(crate) fn peers(config: &Config, roster: &Roster) -> Peers {
    let peers = Peers::new(roster, &config.peer_addresses);
    // The file is only a hint: a member that has moved advertises its addresses with every call.
    for line in read(&config.data).lines() {
        if let [node, peer, client] = line.split(',').collect::<Vec<_>>()[..]
            && let Ok(node) = node.parse()
        {
            peers.advertise(NodeId(node), Advertised { peer: peer.to_owned(), client: client.to_owned() });
        }
    }
    peers.advertise(config.node, config.advertised.clone());
    peers.set_heartbeat_ms(config.node, config.timings.heartbeat.as_millis().try_into().unwrap_or(u32::MAX));
    peers
}

/// Writes the file whenever a member advertises new addresses. Never returns.
pub(crate) async fn save_changes(data: PathBuf, peers: Arc<Peers>) {
    let mut saved = read(&data);

    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let moved = peers.all().into_iter().map(|(node, _)| (node, peers.advertised_by(node)));
        let moved = moved.filter(|(_, addresses)| *addresses != Advertised::default());
        let lines: Vec<String> = moved
            .map(|(node, advertised)| format!("{node},{},{}\n", advertised.peer, advertised.client))
            .collect();
        let text = lines.concat();

        if text != saved {
            let (file, content) = (data.join(FILE), text.clone());
            if let Ok(Err(error)) = tokio::task::spawn_blocking(move || setup::write(&file, content)).await {
                tracing::warn!(%error, "cannot keep the other members' addresses");
            }
            saved = text;
        }
    }
}

fn read(data: &Path) -> String {
    fs::read_to_string(data.join(FILE)).unwrap_or_default()
}
