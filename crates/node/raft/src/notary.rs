//! Decides when a node signs, and what: only what it computed from its own state, never what a peer claims.

use muniment_core::checkpoint::CheckpointBody;

use muniment_core::members::MemberList;

use muniment_core::tree::{HashReader, ProveError, TreeAt};
use muniment_core::{Hash, Suite, Tree, TreeSize};

use muniment_storage::StorageError;
use muniment_storage::ledger::View;

/// The ledger that a checkpoint belongs to.
#[derive(Clone, Debug)]
pub struct CheckpointContext {
    /// Hash suite.
    pub suite: Suite,
    /// The members that sign. Their list includes the origin.
    pub members: MemberList,
}

/// Chooses checkpoint sizes and forms checkpoints. The provided methods are honest, and tests override them.
pub trait Notary: Send + Sync + 'static {
    /// Whether the members sign at the size after the entry just applied, which has a seal mark if `marked`.
    fn seals(&self, marked: bool, _size: TreeSize) -> bool {
        marked
    }

    /// The checkpoint's body at `size`, which `files` has reached.
    ///
    /// # Errors
    /// If the tree cannot be read.
    fn body(
        &self,
        context: &CheckpointContext,
        size: TreeSize,
        files: &View,
    ) -> Result<CheckpointBody, StorageError> {
        Ok(CheckpointBody {
            origin: context.members.origin.clone(),
            size,
            root: root_at(context.suite, size, files)?,
            suite: context.suite,
            members_epoch: context.members.epoch,
            members_digest: context.members.digest(context.suite),
        })
    }
}

/// The honest notary: seals where the log says, and recomputes the root from this node's own tree.
#[derive(Clone, Copy, Debug, Default)]
pub struct OwnState;

impl Notary for OwnState {}

/// The root of the ledger's tree at `size`, which `files` has reached.
///
/// # Errors
/// [`StorageError::Corrupt`] if the stored hashes do not lead to the root computed while applying. Any other
/// if the tree cannot be read.
pub fn root_at(suite: Suite, size: TreeSize, files: &View) -> Result<Hash, StorageError> {
    let (published, root) = files.tree_head();
    if published == size {
        return Ok(root);
    }

    let unreadable = |error| match error {
        ProveError::Read(error) => error,
        other => StorageError::Refused { what: other.to_string() },
    };
    let found = TreeAt { suite, tree: Tree::Ledger, size }.root(&TreeReader(files)).map_err(unreadable)?;

    // The head's root was computed leaf by leaf while applying. A root read from the files is used only if it
    // is consistent with that one, so that a damaged hash is never signed.
    let head = TreeAt { suite, tree: Tree::Ledger, size: published };
    let path = head.consistency_path(&TreeReader(files), size).map_err(unreadable)?;
    match head.verify_consistency(size, found, &path, root) {
        Ok(()) => Ok(found),
        Err(error) => Err(files
            .report_tree_damage(format!("its hashes at tree size {size} do not match the root: {error}"))),
    }
}

/// The tree's complete subtrees, as the evidence files hold them.
pub(crate) struct TreeReader<'a>(pub(crate) &'a View);

impl HashReader for TreeReader<'_> {
    type Error = StorageError;

    fn node(&self, level: u8, index: u64) -> Result<Hash, StorageError> {
        self.0.node(level, index)
    }
}
