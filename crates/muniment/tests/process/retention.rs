//! Old reports are deleted by a majority's decision, on real nodes whose clock is moved.

mod aging_ledger;
mod benchmark;
mod clock;
mod commands;
mod copies;
mod corrected_holds;
mod findings;
mod five_years;
mod history;
mod hold_commands;
mod holds;
mod imports;
mod node_reads;
mod oversight;
mod packages;
mod remains;
mod votes;

pub(crate) use aging_ledger::{AgingLedger, CONSUMER, DATA_SET};
pub(crate) use clock::DAY_MS;
pub(crate) use history::{History, LICENCE, NEW_MARKER, OLD_MARKER};
