//! Tests of the command line as a process: its files, output and exit codes.

// Lets clippy treat the helpers as test code, which may unwrap.
#![cfg(test)]

mod accesses;
mod audit;
mod authority;
mod backups;
mod bench;
mod bureaus;
mod clocks;
mod common_catalogue;
mod console;
mod contexts;
mod corrections;
mod decisions;
mod default_time;
mod demo;
mod department_reads;
mod departments;
mod deploy;
mod evidence;
mod findings;
mod generate;
mod import;
mod import_encodings;
mod import_errors;
mod import_exit;
mod import_keys;
mod import_licences;
mod import_memory;
mod import_reads;
mod import_rules;
mod import_same_start;
mod import_silent_failures;
mod import_traffic;
mod import_without_ids;
#[path = "../../../../tests/cluster/it/inputs.rs"]
mod inputs;
#[path = "../../../oversight/findings/tests/it/invariants.rs"]
mod invariants;
mod keys;
mod leaks;
mod ledger;
mod licence_checks;
mod licence_writes;
mod licences;
mod list_limits;
mod members;
#[path = "../../../oversight/findings/tests/it/model.rs"]
mod model;
mod muniment;
mod output_files;
mod outside;
mod parties;
mod personal_numbers;
mod proposals;
mod province;
mod queries;
mod records;
mod recovery;
mod registers;
mod repeats;
mod replicas;
mod reports;
mod retention;
mod revocation;
mod sample;
#[path = "../../../oversight/findings/tests/it/samples.rs"]
mod samples;
mod setup;
mod sharing;
mod sheets;
mod small_reads;
mod store;
mod tags;
#[path = "../../../oversight/findings/tests/it/traffic.rs"]
mod traffic;
mod trusted_bureau;
mod tutorial;
mod verify;
mod waiting;
