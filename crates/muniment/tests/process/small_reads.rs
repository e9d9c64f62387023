//! A small read stays small in a large ledger.
//!
//! The steps of `small_reads/plan.toml` run on a small ledger, and on ledgers with ten times the unrelated
//! records. The test compares how much the members and the caller read for each. Every command and RPC must
//! occur in a step, or on one of the plan's lists of exceptions. `--nocapture` shows the counts.

// The counts come from /proc.
#![cfg(target_os = "linux")]

mod interface;
mod plan;
mod reads;
mod scene;

use std::collections::BTreeSet;

use self::plan::{Plan, Unrelated};
use self::scene::{Measured, Scene};

#[test]
fn every_command_is_measured_or_excepted() {
    let plan = Plan::read();
    let commands = interface::commands();

    let lines = plan.steps.iter().flat_map(|steps| &steps.run);
    let mut covered: BTreeSet<&String> = plan.exceptions().collect();
    covered.extend(lines.filter_map(|line| interface::command_in(line, &commands)));
    let missing = Vec::from_iter(commands.iter().filter(|command| !covered.contains(command)));
    assert!(missing.is_empty(), "add these to small_reads/plan.toml: {missing:?}");

    let methods = interface::methods();
    for name in plan.exceptions().chain(&plan.peer_methods) {
        assert!(commands.contains(name) || methods.contains(name), "{name} is no command or RPC");
    }
}

#[test]
fn no_small_answer_reads_more_in_a_larger_ledger() {
    let plan = Plan::read();
    let small = Scene::new(&plan, None).measure(&plan);

    let mut problems = unmeasured_methods(&plan, &small);
    for tenfold in [Unrelated::Traffic, Unrelated::Decisions] {
        problems.extend(growth(&plan, &small, tenfold));
    }

    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

fn unmeasured_methods(plan: &Plan, measured: &[Measured]) -> Vec<String> {
    let guarded = measured.iter().filter(|step| step.grows_with != Some(Unrelated::Traffic));
    let called = guarded.flat_map(|step| &step.methods);
    let covered: BTreeSet<&String> = called.chain(&plan.peer_methods).chain(plan.exceptions()).collect();

    let missing = interface::methods().into_iter().filter(|method| !covered.contains(method));
    missing.map(|method| format!("no step calls {method}")).collect()
}

/// Describes the steps that grow although they may not, and those whose exception is outdated. The latter
/// also show that the counts still notice a scan.
///
/// On a busy machine a call can time out and be repeated. That only adds reads, so a step passes if it does
/// on either of two ledgers.
fn growth(plan: &Plan, small: &[Measured], tenfold: Unrelated) -> Vec<String> {
    let mut suspects: BTreeSet<usize> = (0..small.len()).collect();
    let mut large = Vec::new();

    for _ in 0..2 {
        large = Scene::new(plan, Some(tenfold)).measure(plan);
        suspects.retain(|&step| {
            let has_grown = large[step].reads.has_grown_from(small[step].reads);
            match small[step].grows_with {
                Some(class) if class == tenfold => !has_grown,
                Some(Unrelated::Traffic) => false,
                Some(Unrelated::Decisions) | None => has_grown,
            }
        });
        if suspects.is_empty() {
            break;
        }
    }

    let describe = |step: usize| {
        let Measured { name, reads, grows_with, .. } = &small[step];
        let verb = if *grows_with == Some(tenfold) { "no longer grows" } else { "grows" };
        format!("{name} {verb} with {tenfold:?}\n  from {reads:?}\n  to   {:?}", large[step].reads)
    };
    suspects.into_iter().map(describe).collect()
}
