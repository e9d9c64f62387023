//! Tests of the store's public interface.

#![cfg(test)]

mod bad_input;
mod faulty;
mod fsck;
mod install;
mod ledger;
mod local_files;
mod parts;
mod raft_log;
mod repair;
mod support;
mod thinning;
