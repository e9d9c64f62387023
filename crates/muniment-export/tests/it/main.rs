//! The export's parsers. `tests/export` runs the program.

#![cfg(test)]

mod fields;
mod manifests;
mod stored;

use proptest::test_runner::{Config, RngSeed};

fn seeded(cases: u32) -> Config {
    Config { cases, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() }
}
