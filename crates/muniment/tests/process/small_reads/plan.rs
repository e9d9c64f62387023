//! The contents of `plan.toml`, which explains each field.

use std::fs;

use serde::Deserialize;

pub(super) const DIR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/process/small_reads");

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Plan {
    reads_no_ledger: Vec<String>,
    pub(super) peer_methods: Vec<String>,
    may_grow: Vec<Exception>,
    pub(super) unrelated: Vec<Filler>,
    pub(super) steps: Vec<Steps>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Exception {
    names: Vec<String>,
    because: String,
}

/// The records of which a larger ledger has ten times as many.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub(super) enum Unrelated {
    Traffic,
    Decisions,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Filler {
    pub(super) class: Unrelated,
    pub(super) count: usize,
    pub(super) bodies: Vec<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Steps {
    pub(super) callers: Vec<String>,
    pub(super) prepare: Option<String>,
    pub(super) run: Vec<String>,
    pub(super) grows_with: Option<Unrelated>,
    because: Option<String>,
}

impl Plan {
    pub(super) fn read() -> Self {
        let plan: Self = toml::from_str(&fs::read_to_string(format!("{DIR}/plan.toml")).unwrap()).unwrap();

        for exception in &plan.may_grow {
            assert!(!exception.because.is_empty(), "say why {:?} may grow", exception.names);
        }
        for steps in &plan.steps {
            assert!(
                steps.grows_with.is_none() || steps.because.is_some(),
                "say why {:?} may grow",
                steps.run
            );
        }
        plan
    }

    /// The commands and RPCs that need no step.
    pub(super) fn exceptions(&self) -> impl Iterator<Item = &String> {
        self.may_grow.iter().flat_map(|exception| &exception.names).chain(&self.reads_no_ledger)
    }
}
