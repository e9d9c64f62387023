//! The node behind a server: a member, or a read replica.

use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, Either};
use muniment_core::checkpoint::Checkpoint;
use muniment_core::roster::Roster;
use muniment_core::{LeafIndex, LogIndex, NodeId, TreeSize, UnixMillis};
use muniment_peer::{MemberLink, Supervisor};
use muniment_raft::standalone::Lifecycle;
use muniment_raft::{
    Deletion, Handle, LedgerView, ProvenReceipt, ReadError, ReceiptError, Status, SystemEnvironment,
};
use muniment_replica::{Following, Replica};
use muniment_storage::StorageError;
use tokio::task::JoinHandle;

use crate::refused::{ApiResult, Refused};

/// The node behind a server. Cheap to clone.
#[derive(Clone)]
pub enum Node {
    /// A member.
    Member(Handle<SystemEnvironment>),
    /// A read replica, with the connection over which it forwards writes. An offline one has none.
    Replica(Replica, Option<Arc<MemberLink>>),
}

impl From<Handle<SystemEnvironment>> for Node {
    fn from(member: Handle<SystemEnvironment>) -> Self {
        Self::Member(member)
    }
}

/// Calls a method that both kinds of node have.
macro_rules! either {
    ($node:expr, $each:ident => $call:expr) => {
        match $node {
            Node::Member($each) => $call,
            Node::Replica($each, _) => $call,
        }
    };
}

impl Node {
    /// The member, for calls that a replica forwards before they get here.
    pub(crate) fn member(&self) -> ApiResult<&Handle<SystemEnvironment>> {
        match self {
            Self::Member(member) => Ok(member),
            Self::Replica(..) => Err(Refused::internal("a replica did not forward this call")),
        }
    }

    /// How well a replica follows its member; `None` for a member.
    pub(crate) fn following(&self) -> Option<Following> {
        match self {
            Self::Member(_) => None,
            Self::Replica(replica, _) => Some(replica.following()),
        }
    }

    /// The member's ID; a replica has its member's.
    pub(crate) fn node_id(&self) -> NodeId {
        match self {
            Self::Member(member) => member.node_id(),
            Self::Replica(replica, _) => replica.member(),
        }
    }

    /// The local copy, which may be stale.
    pub(crate) fn view(&self) -> Result<Arc<LedgerView>, ReadError> {
        match self {
            Self::Member(member) => member.view_or_last_known(),
            Self::Replica(replica, _) => replica.view(),
        }
    }

    pub(crate) fn roster(&self) -> Arc<Roster> {
        either!(self, node => node.roster())
    }

    pub(crate) fn lifecycle(&self) -> &Lifecycle {
        either!(self, node => node.lifecycle())
    }

    pub(crate) fn status(&self) -> Status {
        either!(self, node => node.status())
    }

    pub(crate) fn cosigned(&self) -> Option<Arc<Checkpoint>> {
        either!(self, node => node.cosigned())
    }

    pub(crate) async fn wait_cosigned(&self, size: TreeSize) -> Result<Arc<Checkpoint>, ReadError> {
        either!(self, node => node.wait_cosigned(size).await)
    }

    pub(crate) async fn wait_applied(&self, index: LogIndex) -> Result<Arc<LedgerView>, ReadError> {
        either!(self, node => node.wait_applied(index).await)
    }

    pub(crate) async fn read_index_within(&self, timeout: Duration) -> Result<Arc<LedgerView>, ReadError> {
        either!(self, node => node.read_index_within(timeout).await)
    }

    /// See [`Handle::advance_time`]. No leaf that the view lacks is accepted before the time beside it.
    pub(crate) async fn advance_time(&self, lag_ms: u64) -> Result<(Arc<LedgerView>, UnixMillis), ReadError> {
        match self {
            Self::Member(member) => {
                let view = member.advance_time(lag_ms).await?;
                let time = view.state.head().accepted_at;
                Ok((view, time))
            }
            Self::Replica(replica, _) => replica.advance_time(lag_ms).await,
        }
    }

    pub(crate) async fn receipt(&self, leaf: LeafIndex) -> Result<ProvenReceipt, ReceiptError> {
        either!(self, node => node.receipt(leaf).await)
    }

    pub(crate) async fn delete_reports(
        &self,
        below: LeafIndex,
        floor_effective: UnixMillis,
    ) -> Result<Deletion, StorageError> {
        either!(self, node => node.delete_reports(below, floor_effective).await)
    }

    /// Makes a panic in a task fail the node.
    pub(crate) fn guard<F>(&self, name: &'static str, task: F) -> impl Future<Output = ()> + Send + use<F>
    where
        F: Future<Output = ()> + Send,
    {
        match self {
            Self::Member(member) => Either::Left(member.guard(name, task)),
            Self::Replica(replica, _) => Either::Right(replica.guard(name, task)),
        }
    }
}

impl Supervisor for Node {
    fn spawn(&self, name: &'static str, task: BoxFuture<'static, ()>) -> JoinHandle<()> {
        tokio::spawn(self.guard(name, task))
    }
}
