//! Tests with real `munimentd` processes: three members under three bureaus' CAs. They are called by
//! `muniment-client`, by raw connections, and by callers that must be refused. A fake member returns false
//! responses.
//!
//! Clippy allows `unwrap` outside test functions only in the modules that are marked `#[cfg(test)]`.

#![cfg(test)]

mod authority;
mod builds;
mod certificates;
mod damage;
mod dev;
mod dialler;
mod environment;
mod failover;
mod false_deletions;
mod fetched_lists;
mod flood;
mod fsck;
mod full_disk;
mod honest;
mod idle;
mod json_output;
mod kills;
mod ledger;
mod liar;
mod lies;
mod link_faults;
mod links;
mod load;
mod lost_majority;
mod malformed;
mod metrics;
mod power_cuts;
mod read_floods;
mod reads;
mod receipt_proofs;
mod rejoin_kills;
mod rollback;
mod serve;
mod signed_writes;
mod slow_disks;
mod slow_link;
mod slow_readers;
mod store_lies;
mod tls_refusals;
mod volume;
mod watchers;
