//! The peer layer against real certificates and real sockets on loopback.

mod accepting;
mod authority;
mod bench;
mod cluster;
mod fetched_lists;
mod hostile;
mod lists;
mod misuse;
mod reload;
mod rosters;
mod transport;
