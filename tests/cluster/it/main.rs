//! The integration test binary: tests that span crates, and checks of the repository itself.

#![cfg(test)]

mod certified_snapshots;
mod clocks_and_disks;
mod cluster;
mod crash;
mod deletion;
mod deletion_files;
mod detection;
mod edges;
mod faulty_members;
mod inputs;
mod install_crash;
mod intercept;
mod large_ledgers;
mod layers;
mod leadership;
mod load;
mod lost_acknowledgements;
mod lost_logs;
mod lost_workers;
mod openraft_suite;
mod repairs;
mod resumed_fetches;
mod rollbacks;
mod scene;
mod swarm;
mod thinning;
mod thinning_crash;
