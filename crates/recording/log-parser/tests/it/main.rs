//! The crate at its boundary: mapping files and data files in, records and typed errors out.

// Lets clippy treat the helpers as test code, which may unwrap.
#![cfg(test)]
#![expect(clippy::little_endian_bytes, reason = "Windows writes UTF-16 so")]

mod containers;
mod damaged;
mod encodings;
mod envelopes;
mod gateways;
#[path = "../../../../../tests/cluster/it/inputs.rs"]
mod inputs;
mod mapping;
mod names;
mod ordinary;
mod persons;
mod registry_files;
mod rows;
mod senders;
