//! Tests the public API of three real nodes, with real files, TLS on loopback and an in-memory peer network.

#![cfg(test)]

mod access;
mod authorities;
mod cluster;
mod connections;
mod departments;
mod frames;
mod index_costs;
mod index_faults;
mod index_sources;
mod index_withheld;
mod indexed;
mod limits_and_probes;
mod lookups;
mod queries;
mod rates;
mod reads;
mod rights;
mod roles;
mod scans;
mod settled_checks;
mod streams;
mod submit_each;
mod submits;
mod synthetic;
