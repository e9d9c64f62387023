//! Ledgers on one machine, and the two commands that run one: `muniment demo` and `muniment bench`.
//!
//! The members are `munimentd` processes, which this crate calls like any client. It must never contain the
//! node's code.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]

pub mod bench;
pub mod demo;
mod processes;
mod suite_name;

pub use processes::Processes;
pub use suite_name::SuiteName;
