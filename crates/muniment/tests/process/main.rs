//! Tests of the command line as a process: its files, output and exit codes.

#[cfg(test)]
mod audit;
#[cfg(test)]
mod backups;
#[cfg(test)]
mod bench;
#[cfg(test)]
mod bureaus;
#[cfg(test)]
mod clocks;
#[cfg(test)]
mod contexts;
#[cfg(test)]
mod corrections;
#[cfg(test)]
mod decisions;
#[cfg(test)]
mod demo;
#[cfg(test)]
mod generate;
#[cfg(test)]
mod import;
#[cfg(test)]
mod import_encodings;
#[cfg(test)]
mod import_errors;
#[cfg(test)]
mod import_exit;
#[cfg(test)]
mod import_keys;
#[cfg(test)]
mod import_memory;
#[cfg(test)]
mod import_rules;
#[cfg(test)]
mod import_same_start;
#[cfg(test)]
mod import_silent_failures;
#[cfg(test)]
mod import_traffic;
#[cfg(test)]
mod import_without_ids;
#[cfg(test)]
#[path = "../../../../tests/it/inputs.rs"]
mod inputs;
#[cfg(test)]
mod keys;
#[cfg(test)]
mod ledger;
#[cfg(test)]
mod members;
#[cfg(test)]
mod muniment;
#[cfg(test)]
mod output_files;
#[cfg(test)]
mod parties;
#[cfg(test)]
mod proposals;
#[cfg(test)]
mod queries;
#[cfg(test)]
mod records;
#[cfg(test)]
mod recovery;
#[cfg(test)]
mod registers;
#[cfg(test)]
mod replicas;
#[cfg(test)]
mod reports;
#[cfg(test)]
mod revocation;
#[cfg(test)]
mod sample;
#[cfg(test)]
mod setup;
#[cfg(test)]
mod tutorial;
#[cfg(test)]
mod verify;
