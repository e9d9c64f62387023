//! The crate at its boundary: mapping files and data files in, records and typed errors out.

#[cfg(test)]
mod containers;
#[cfg(test)]
mod damaged;
#[cfg(test)]
mod encodings;
#[cfg(test)]
mod envelopes;
#[cfg(test)]
#[path = "../../../../tests/it/inputs.rs"]
mod inputs;
#[cfg(test)]
mod mapping;
#[cfg(test)]
mod names;
#[cfg(test)]
mod ordinary;
#[cfg(test)]
mod rows;
#[cfg(test)]
mod senders;
