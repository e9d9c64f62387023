//! The findings of records that the real rules have judged, as each bureau may read them.

// Lets clippy treat the helpers as test code, which may unwrap.
#![cfg(test)]

mod both_sides;
mod cases;
mod closings;
mod corrections;
mod departments;
mod direct_reads;
mod follower;
mod forgotten;
mod histories;
mod holders;
mod invariants;
mod lists;
mod model;
mod other_half;
mod paperwork;
mod parallel;
mod periods;
mod quotas;
mod renewals;
mod replies;
mod replies_for_all;
mod retention;
mod retries;
mod reused_ids;
mod review;
mod samples;
mod search;
mod situations;
mod states;
mod summary;
mod traffic;
mod uncertain;

use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

/// 2026-12-20T00:00:00Z.
const NOW: u64 = 1_797_724_800_000;

/// Runs `check` with each seed, and names the first few that fail.
fn check_seeds(seeds: Range<u64>, check: impl Fn(u64)) {
    let failing = seeds.filter(|seed| catch_unwind(AssertUnwindSafe(|| check(*seed))).is_err());
    let failing: Vec<u64> = failing.take(8).collect();

    assert!(failing.is_empty(), "these seeds fail: {failing:?}");
}

/// Runs `check` with the `usual` number of seeds, or with more or fewer.
fn for_each_seed(usual: u64, check: impl Fn(u64)) {
    // The part `soak` sets the first variable, and the quick tests set the second.
    let is_set = |variable| std::env::var_os(variable).is_some();
    let seeds = match (is_set("ALL_SEEDS"), is_set("FEW_SEEDS")) {
        (true, _) => 4 * usual,
        (false, true) => 10,
        (false, false) => usual,
    };

    check_seeds(0..seeds, check);
}

#[test]
fn the_invariants_hold_with_a_rival() {
    for_each_seed(250, |seed| {
        let mut model = model::Model::new(NOW);
        invariants::check(seed, NOW, &mut model);

        let cut = NOW - samples::DAY * (1 + seed % traffic::DAYS) - 1_000;
        model.check_split(samples::AUDITOR, &[0, cut, u64::MAX]);
        model.check_states_are_listed();
    });
}
