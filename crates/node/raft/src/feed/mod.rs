//! The feed: what a member serves to its bureau's replicas and backups (`docs/internals/copies.md`).

pub(crate) mod messages;
pub(crate) mod server;
