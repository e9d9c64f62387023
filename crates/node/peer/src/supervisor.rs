//! Supervision of the tasks that run for a node's lifetime.

use futures::future::BoxFuture;
use muniment_raft::{Environment, Handle};
use muniment_replica::Replica;
use tokio::task::JoinHandle;

/// Starts the tasks that a node cannot run without. Tasks that serve a single connection are not among them.
pub trait Supervisor: Send + Sync {
    /// Starts a task on the caller's tokio runtime.
    fn spawn(&self, name: &'static str, task: BoxFuture<'static, ()>) -> JoinHandle<()>;
}

/// A panic in the task fails the node, which reports the task's name.
impl<R: Environment> Supervisor for Handle<R> {
    fn spawn(&self, name: &'static str, task: BoxFuture<'static, ()>) -> JoinHandle<()> {
        tokio::spawn(self.guard(name, task))
    }
}

/// A panic in the task fails the replica.
impl Supervisor for Replica {
    fn spawn(&self, name: &'static str, task: BoxFuture<'static, ()>) -> JoinHandle<()> {
        tokio::spawn(self.guard(name, task))
    }
}
