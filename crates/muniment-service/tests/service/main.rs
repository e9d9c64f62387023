//! Tests the public interface of three real nodes, with real files and TLS sockets on loopback. The network
//! between the nodes is in memory.

mod access;
mod authorities;
mod cluster;
mod connections;
mod frames;
mod limits_and_probes;
mod lookups;
#[cfg(test)]
mod queries;
mod rates;
mod reads;
#[cfg(test)]
mod rights;
mod scans;
mod streams;
mod submits;
mod synthetic;
