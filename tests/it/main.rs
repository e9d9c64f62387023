//! The integration test binary: tests that span crates, and checks of the repository itself.

#[cfg(test)]
mod certified_snapshots;
#[cfg(test)]
mod clocks_and_disks;
#[cfg(test)]
mod cluster;
#[cfg(test)]
mod crash;
#[cfg(test)]
mod detection;
mod edges;
#[cfg(test)]
mod faulty_members;
#[cfg(test)]
mod inputs;
#[cfg(test)]
mod install_crash;
#[cfg(test)]
mod intercept;
mod layers;
#[cfg(test)]
mod load;
#[cfg(test)]
mod lost_logs;
#[cfg(test)]
mod lost_workers;
#[cfg(test)]
mod markdown_links;
#[cfg(test)]
mod openraft_suite;
#[cfg(test)]
mod repairs;
#[cfg(test)]
mod resumed_fetches;
#[cfg(test)]
mod rollbacks;
#[cfg(test)]
mod scene;
#[cfg(test)]
mod swarm;
#[cfg(test)]
mod thinning;
#[cfg(test)]
mod thinning_crash;
#[cfg(test)]
mod wording;
