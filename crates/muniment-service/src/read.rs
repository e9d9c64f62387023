//! The read side: the methods that change nothing, and the secondary index behind them.

pub(crate) mod authorisation;
pub(crate) mod bureau;
pub(crate) mod check_access;
pub(crate) mod get_record;
pub(crate) mod leaf_reader;
pub(crate) mod list_records;
pub(crate) mod lookup;
pub(crate) mod proofs;
pub(crate) mod proposals;
pub(crate) mod query;
pub(crate) mod search;
pub(crate) mod statistics;
pub(crate) mod watch_records;
