//! The feed: what a member serves to its bureau's replicas and backups (`docs/internals/storage.md`).

pub(crate) mod messages;
pub(crate) mod server;
