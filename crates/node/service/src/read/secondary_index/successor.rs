//! Builds the database that replaces the one in service after a deletion of reports. No reader waits for it.

use std::path::Path;
use std::sync::mpsc::Receiver;

use muniment_core::LeafIndex;

use super::builder::Builder;
use super::contents::Contents;
use super::counts::Counts;
use super::indexer::RETRY_INTERVAL;
use super::new_leaves::NewLeaves;
use super::{Shared, open};
use crate::node::Node;
use crate::refused::ApiResult;

pub(super) struct Successor<'a> {
    pub(super) root: &'a Path,
    pub(super) generation: LeafIndex,
    pub(super) shared: &'a Shared,
    pub(super) node: Node,
    /// Disconnected when the work must end.
    pub(super) running: Receiver<()>,
}

impl Successor<'_> {
    /// Returns the database once it covers the ledger, or `None` if it must end first. It continues what an
    /// earlier start has begun.
    pub(super) fn build(self) -> Result<Option<(Contents, Counts)>, String> {
        let Ok(view) = self.node.view() else { return Ok(None) };
        let (contents, counts) = open::open_generation(self.root, self.generation, self.shared, &view)?;
        // An old view keeps its objects in memory, and its tables on disk.
        drop(view);

        let builder = Builder { contents: &contents, node: self.node, running: self.running };
        let mut leaves = NewLeaves { contents: &contents, counts };

        while builder.is_running() {
            if let Some(why) = contents.spans.database.failure() {
                return Err(why.to_owned());
            }

            match add_leaves(&mut leaves, &builder.node) {
                Ok(true) => {}
                Ok(false) if contents.spans.unbuilt().is_empty() => {
                    let counts = leaves.counts;
                    return Ok(Some((contents, counts)));
                }
                Ok(false) if builder.build_all() => {}
                // What cannot be read may be repaired meanwhile.
                Ok(false) | Err(_) => builder.running.recv_timeout(RETRY_INTERVAL).unwrap_or_default(),
            }
        }
        Ok(None)
    }
}

/// Indexes some leaves, and returns whether more are left.
fn add_leaves(leaves: &mut NewLeaves<'_>, node: &Node) -> ApiResult<bool> {
    let view = node.view()?;
    leaves.add(&view)?;
    leaves.store(&view)
}
