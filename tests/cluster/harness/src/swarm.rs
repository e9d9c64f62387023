//! Deterministic simulation of whole clusters, with every kind of fault and client, and an invariant checker.
//!
//! Real nodes run on simulated clocks, links and disks ([`cluster`]). Seeded clients ([`workload`]) and a
//! fault injector, the nemesis, act on them, and a history records what happens. The checker tests the
//! invariants I1 to I13 (`swarm/violation.rs`), and is itself tested on corrupted histories. It reads
//! histories and files, never a node's in-memory state.
//!
//! The seed alone determines a run. A violation reports it, the invariant, and what was expected and seen.

pub mod administrators;
mod adoption;
pub mod bare_majority;
pub mod bounded;
pub mod bureaus;
pub mod checker;
pub mod cluster;
pub mod disk_inspection;
pub mod disk_rollback;
pub mod final_state;
pub mod history;
pub mod landed;
pub mod links;
pub mod load;
pub mod machine;
pub mod machine_disk;
mod machine_transport;
pub mod nemesis;
pub mod panics;
pub mod planted;
pub mod reader;
pub mod rederive;
mod registry;
pub mod run;
pub mod setup;
mod small_accesses;
mod sorted_file;
pub mod stream_writer;
pub mod timed_faults;
pub mod violation;
pub mod workload;
