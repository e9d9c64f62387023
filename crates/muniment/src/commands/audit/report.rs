//! The result of an audit.

use muniment_audit::Runs;
use muniment_core::UnixMillis;
use muniment_io::console;
use muniment_reader::words::time;
use serde::Serialize;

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
        lines.extend(self.earlier_runs.iter().map(|runs| ("earlier runs", runs_in_words(runs))));
        lines.extend(self.not_recomputed.iter().map(|what| ("not recomputed", what.clone())));
        lines.extend(self.deviations.iter().map(|what| ("DEVIATION", what.clone())));
        lines.iter().try_for_each(|(name, value)| console::result(format_args!("{name:<15} {value}")))?;
        match deviation_count {
            0 | 1 => console::result(self.outcome),
            _ => console::result(format_args!("{deviation_count} deviations")),
        }
    }
}

fn runs_in_words(runs: &Runs) -> String {
    let Runs { first_leaf, last_leaf, build, .. } = runs;
    let first = time(UnixMillis(runs.first_saved_at_ms));
    let last = time(UnixMillis(runs.last_saved_at_ms));
    let when = if first == last { format!("at {last}") } else { format!("from {first} to {last}") };

    format!("leaves {first_leaf} to {last_leaf}, {when}, by muniment {build}; not read again")
}
