//! The export's parsers. `tests/integrations/export` runs the program.

#![cfg(test)]

mod fields;
mod manifests;
mod stored;

/// The fuzz target of the manifests. Its seeds are checked here, where Parquet is compiled anyway.
#[path = "../../../../fuzz/checks/src"]
#[allow(dead_code, unreachable_pub, reason = "only a part of that crate is needed")]
mod fuzz {
    mod exports;
    mod fixtures;
    mod target;

    #[test]
    fn the_seeds_pass() {
        target::check_seeds(&<exports::Exports as target::Target>::new());
        fixtures::check_entry_point("exports", "Exports");
    }
}

use proptest::test_runner::{Config, RngSeed};

fn seeded(cases: u32) -> Config {
    Config { cases, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() }
}
