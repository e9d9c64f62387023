//! The harness of the integration tests: small ledgers with known keys, clusters of real nodes, faults, and
//! the checker.
//!
//! Must never: be used by production code, or put a hook into it. Faults are injected through a node's
//! ordinary parameters: disk, network, environment, notary and rules.

pub mod cluster;
pub mod disk;
pub mod ledger;
pub mod network;
pub mod random;
pub mod relay;
pub mod runtime;
pub mod swarm;
pub mod synthetic;
