//! Synthetic records, for the demo, sample ledgers and tests.
//!
//! Owns: the generator of traffic modelled on Anhui province with its list of injected violations, and
//! specimens of every kind of record.
//!
//! Guarantees: equal options give equal records.
//!
//! Must never: do I/O, read a clock, or know the rules by which records are judged.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]

pub mod generator;
mod random;
pub mod specimen;
