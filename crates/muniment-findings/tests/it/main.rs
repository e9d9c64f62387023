//! The findings of records that the real rules have judged, as each bureau may read them.

// Lets clippy treat the helpers as test code, which may unwrap.
#![cfg(test)]

mod cases;
mod corrections;
mod forgotten;
mod invariants;
mod model;
mod paperwork;
mod parallel;
mod quotas;
mod replies;
mod review;
mod samples;
mod search;
mod situations;
mod standings;
mod states;
mod traffic;

/// 2026-12-20T00:00:00Z.
const NOW: u64 = 1_797_724_800_000;

#[test]
fn the_invariants_hold_with_a_rival() {
    // The part `soak` sets the first variable, and the quick tests set the second.
    let is_set = |variable| std::env::var_os(variable).is_some();
    let seeds = match (is_set("ALL_SEEDS"), is_set("FEW_SEEDS")) {
        (true, _) => 1_000,
        (false, true) => 10,
        (false, false) => 250,
    };

    for seed in 0..seeds {
        invariants::check(seed, NOW, &mut model::Model::new(NOW));
    }
}
