//! Tests of the evidence formats through the crate's public interface.

mod base64;
mod bulk;
mod checkpoint;
mod conflict;
mod fixture;
mod hostile;
mod ledger;
mod mailed;
mod receipt;
mod roster;
mod tampering;
mod tree;
mod vectors;
