//! Tests of the store's public interface.

#[cfg(test)]
mod bad_input;
#[cfg(test)]
mod faulty;
#[cfg(test)]
mod fsck;
#[cfg(test)]
mod install;
#[cfg(test)]
mod ledger;
#[cfg(test)]
mod local_files;
#[cfg(test)]
mod raft_log;
#[cfg(test)]
mod repair;
#[cfg(test)]
mod support;
#[cfg(test)]
mod thinning;
