//! The ledger's last leaf, which fixes the state that an import compares its rows with.

use futures::TryStreamExt as _;
use muniment_client::{Client, Error, ListOptions};
use muniment_core::{LeafIndex, Stub, TreeSize};
use muniment_proto::header::Freshness;

use crate::ImportError;

/// The last leaf of a ledger, or of the part of it that was read.
#[derive(Clone, Copy)]
pub(crate) struct Tip {
    pub(crate) leaf: LeafIndex,
    pub(crate) stub: Stub,
}

impl Tip {
    /// Reads the last committed leaf, or `None` if the ledger is empty. It fails if the ledger contradicts
    /// the client's pinned checkpoint.
    pub(crate) async fn read(client: &Client) -> Result<Option<Self>, ImportError> {
        let header = client.parties(Freshness::Linearizable).await?.header;
        let size = header
            .ok_or_else(|| ImportError::unexpected("the member did not report its tree size"))?
            .tree_size;

        let tip = Self::at(client, LeafIndex(size.saturating_sub(1))).await?;
        if size > 0 && tip.is_none() {
            return Err(ImportError::unexpected(
                "the ledger does not list its last leaf: notify the operators",
            ));
        }

        Ok(tip)
    }

    /// Reads one leaf, or `None` if the ledger ends before it.
    pub(crate) async fn at(client: &Client, leaf: LeafIndex) -> Result<Option<Self>, Error> {
        let until = Some(TreeSize::after(leaf).next_leaf());
        let options = ListOptions { from: leaf, until, with_expired: true, ..ListOptions::default() };
        let found = Box::pin(client.list(options)).try_next().await?;

        Ok(found.map(|found| Self { leaf: found.leaf, stub: found.stub }))
    }

    pub(crate) fn size(&self) -> TreeSize {
        TreeSize::after(self.leaf)
    }
}
