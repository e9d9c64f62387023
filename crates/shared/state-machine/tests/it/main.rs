//! The state machine from outside: bytes in, leaves and outcomes out.

#![expect(
    clippy::unwrap_used,
    clippy::panic_in_result_fn,
    reason = "tests: their helpers unwrap and assert as they do"
)]

mod allowed;
mod conditions;
mod decisions;
mod deduplication;
mod determinism;
mod entries;
mod facts;
mod fixture;
mod governance;
mod licence_terms;
mod log_rows;
mod membership;
mod memory_store;
mod misuse;
mod names;
mod oversight;
mod parties;
mod quotas;
mod restore;
mod retention;
mod small_accesses;
mod sole_reports;
mod stored;
