//! Checks a run by comparing its history with the final contents of the disks.
//!
//! The checker does not compute an order or verdicts itself. It compares the nodes' files with what the nodes
//! reported, with the log, and with each other.

mod evidence;
mod origins;
mod raft;
mod reads;
mod receipts;
mod records;
mod recovery;
mod signatures;
mod streams;

#[cfg(test)]
mod tests;

pub(super) use self::evidence::OTHER_BYTES;
use self::origins::Origins;
use crate::swarm::final_state::FinalState;
use crate::swarm::history::History;
use crate::swarm::violation::{Invariant, Violation};

/// The most violations reported for one invariant. The first few are enough to diagnose it.
const REPORTED_MAX: usize = 3;

struct Findings {
    seed: u64,
    violations: Vec<Violation>,
}

impl Findings {
    fn report(&mut self, invariant: Invariant, expected: impl Into<String>, seen: impl Into<String>) {
        let reported = self.violations.iter().filter(|violation| violation.invariant == invariant).count();
        if reported < REPORTED_MAX {
            let (expected, seen) = (expected.into(), seen.into());
            self.violations.push(Violation { seed: self.seed, invariant, expected, seen });
        }
    }
}

/// Returns the violations of a finished run. If no disk was readable, only recovery (I12) is checked.
#[must_use]
pub fn check(seed: u64, history: &History, end: &FinalState) -> Vec<Violation> {
    let mut findings = Findings { seed, violations: Vec::new() };
    recovery::check(&mut findings, history);
    streams::check(&mut findings, history);
    if end.members.is_empty() {
        return findings.violations;
    }
    let origins = Origins::new(history, end);
    records::check(&mut findings, history, end, &origins);
    signatures::check(&mut findings, history, end);
    receipts::check(&mut findings, history, end);
    reads::check(&mut findings, history, end, &origins);
    raft::check(&mut findings, history, end);
    evidence::check(&mut findings, end);
    findings.violations
}
