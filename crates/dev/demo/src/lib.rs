//! Ledgers on one machine, and the two commands that run one: `muniment demo` and `muniment bench`.
//!
//! The members are `munimentd` processes, which this crate calls like any client. It must never contain the
//! node's code. The tests of both programs start their members with [`Process`] and [`Processes`] too.

#![cfg_attr(not(test), warn(clippy::too_many_lines))]
#![expect(clippy::missing_errors_doc, reason = "a program only prints these errors")]

pub mod bench;
pub mod demo;
mod log_file;
mod port_block;
mod process;
mod processes;
mod suite_name;

pub use log_file::LogFile;
pub use port_block::PortBlock;
pub use process::Process;
pub use processes::Processes;
pub use suite_name::SuiteName;
