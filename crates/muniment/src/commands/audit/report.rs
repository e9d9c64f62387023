//! The result of an audit.

use muniment_core::UnixMillis;
use muniment_findings::words::time;
use muniment_io::console;
use serde::{Deserialize, Serialize};

/// The most deviations that are listed. Later ones are only counted.
const LISTED_MAX: usize = 100;

#[derive(Default, Serialize)]
pub(super) struct Report {
    pub(super) outcome: &'static str,
    pub(super) leaves: u64,
    /// The size of the largest checkpoint that matches the recomputed tree.
    pub(super) cosigned: u64,
    pub(super) checkpoints: u64,
    pub(super) verdicts: u64,
    pub(super) answers: usize,
    /// The number of submitters' signatures, if they were verified.
    pub(super) admissions: Option<u64>,
    pub(super) deviation_count: usize,
    pub(super) deviations: Vec<String>,
    pub(super) not_recomputed: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) earlier_runs: Vec<Runs>,
}

impl Report {
    pub(super) fn print(&self) -> std::io::Result<()> {
        let Self { leaves, cosigned, checkpoints, verdicts, answers, deviation_count, .. } = self;
        let mut lines = vec![
            ("leaves", format!("{leaves} hashed, {cosigned} of them cosigned")),
            ("checkpoints", format!("{checkpoints} verified")),
            ("verdicts", format!("{verdicts} recomputed")),
        ];
        lines.extend(self.admissions.map(|count| ("admissions", format!("{count} verified"))));
        lines.extend((*answers > 0).then(|| ("answers", format!("{answers} recomputed"))));
        lines.extend(self.earlier_runs.iter().map(|runs| ("earlier runs", runs.in_words())));
        lines.extend(self.not_recomputed.iter().map(|what| ("not recomputed", what.clone())));
        lines.extend(self.deviations.iter().map(|what| ("DEVIATION", what.clone())));
        lines.iter().try_for_each(|(name, value)| console::result(format_args!("{name:<15} {value}")))?;
        match deviation_count {
            0 | 1 => console::result(self.outcome),
            _ => console::result(format_args!("{deviation_count} deviations")),
        }
    }
}

/// The leaves that consecutive runs of one build have audited.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Runs {
    pub(super) first_leaf: u64,
    pub(super) last_leaf: u64,
    pub(super) first_saved_at_ms: u64,
    pub(super) last_saved_at_ms: u64,
    pub(super) build: String,
}

impl Runs {
    fn in_words(&self) -> String {
        let Self { first_leaf, last_leaf, build, .. } = self;
        let first = time(UnixMillis(self.first_saved_at_ms));
        let last = time(UnixMillis(self.last_saved_at_ms));
        let when = if first == last { format!("at {last}") } else { format!("from {first} to {last}") };

        format!("leaves {first_leaf} to {last_leaf}, {when}, by muniment {build}; not read again")
    }
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Deviations {
    pub(super) count: usize,
    /// The first ones, each with the tree size at which an audit from leaf 0 meets it.
    listed: Vec<(u64, String)>,
}

impl Deviations {
    pub(super) fn add(&mut self, size: u64, what: String) {
        self.count += 1;
        if self.listed.len() < LISTED_MAX {
            self.listed.push((size, what));
        }
    }

    pub(super) fn listed_with(mut self, others: Self) -> Vec<String> {
        self.listed.extend(others.listed);
        self.listed.sort_by_key(|(size, _)| *size);

        self.listed.into_iter().take(LISTED_MAX).map(|(_, what)| what).collect()
    }
}
