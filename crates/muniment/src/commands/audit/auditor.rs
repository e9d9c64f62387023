//! The audit itself. It receives the leaves in order, from the network or from a directory.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::sync::Arc;

use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use muniment_core::checkpoint::Checkpoint;
use muniment_core::leaf::Content;
use muniment_core::receipt::{RECEIPT_BYTES_MAX, Receipt};
use muniment_core::roster::Roster;
use muniment_core::tree::Frontier;
use muniment_core::{Hash, LeafIndex, RulesVersion, Stub, Tree, TreeSize, v1};
use muniment_io::{UsageError, console};
use muniment_ledger::StateView;
use muniment_ledger::replay::{Replay, Submitted};
use muniment_state::{StateDir, StateOptions};
use muniment_store::FileDisk;
use serde::Serialize;

use super::AuditArguments;
use crate::commands::listing::print_json;
use crate::exit::Exit;
use crate::options::OutputFormat;
use crate::verify::{answer, read_cleaned};

/// The most deviations that are listed. Later ones are only counted.
const LISTED_MAX: usize = 100;
/// Without a terminal, a progress line is printed each time this many leaves have been audited.
const PROGRESS_LEAVES: u64 = 1_000_000;

/// A verified saved answer, with the matches that the audit has not reached yet.
struct SavedAnswer {
    name: String,
    question: v1::Question,
    size: TreeSize,
    leaves: BTreeSet<LeafIndex>,
}

#[derive(Default, Serialize)]
struct Report {
    outcome: &'static str,
    leaves: u64,
    /// The size of the largest checkpoint that matches the recomputed tree.
    cosigned: u64,
    checkpoints: u64,
    verdicts: u64,
    answers: usize,
    /// The number of submitters' signatures, if they were verified.
    admissions: Option<u64>,
    deviation_count: usize,
    deviations: Vec<String>,
    not_recomputed: Vec<String>,
}

pub(super) struct Auditor {
    roster: Roster,
    tree: Frontier,
    replay: Replay,
    /// False from the first leaf that cannot be judged: later verdicts may depend on it.
    is_judging: bool,
    /// The roots that valid checkpoints state, by size, with their sources.
    expected: BTreeMap<TreeSize, Vec<(String, Hash)>>,
    answers: Vec<SavedAnswer>,
    report: Report,
    bar: ProgressBar,
    /// Holds the replay's object store, so it is dropped after that.
    _work_dir: tempfile::TempDir,
}

impl Auditor {
    /// Starts an audit of `size` leaves, and reads the checkpoints and answers given in `arguments`.
    pub(super) fn new(roster: Roster, size: TreeSize, arguments: &AuditArguments) -> anyhow::Result<Self> {
        let style = ProgressStyle::with_template("auditing {wide_bar} {pos} of {len} leaves, {eta} left")?;
        let parent = arguments.work_dir.clone().unwrap_or_else(std::env::temp_dir);
        let work_dir = tempfile::Builder::new()
            .prefix("muniment-audit-")
            .permissions(Permissions::from_mode(0o700))
            .tempdir_in(&parent);
        let work_dir = work_dir.map_err(|error| {
            UsageError(format!(
                "cannot write to {}: {error}; name another directory with --work-dir",
                parent.display()
            ))
        })?;
        let state_dir =
            StateDir::new(Arc::new(FileDisk), work_dir.path(), StateOptions::new(arguments.spill_bytes));
        let mut auditor = Self {
            _work_dir: work_dir,
            tree: Frontier::new(roster.founding().suite, Tree::Ledger),
            replay: Replay::new(&roster).with_storage(state_dir.storage()),
            is_judging: true,
            expected: BTreeMap::new(),
            answers: Vec::new(),
            report: Report::default(),
            bar: ProgressBar::new(size.0).with_style(style).with_finish(ProgressFinish::AndClear),
            roster,
        };
        for path in &arguments.checkpoints {
            let text = read_cleaned(path, RECEIPT_BYTES_MAX)?;
            let checkpoint =
                Receipt::decode(&text).map(|it| it.checkpoint).or_else(|_| Checkpoint::parse(&text));
            let neither = |_| UsageError(format!("{} is neither a receipt nor a checkpoint", path.display()));
            auditor.add_checkpoint(&path.display().to_string(), &checkpoint.map_err(neither)?);
        }
        arguments.answers.iter().try_for_each(|path| auditor.add_answer(path))?;
        Ok(auditor)
    }

    fn add_answer(&mut self, path: &Path) -> anyhow::Result<()> {
        let (name, mut leaves) = (path.display().to_string(), BTreeSet::new());
        let verified = answer::read(path, &self.roster.trust_file(), |leaf, _| {
            leaves.insert(leaf.index);
            Ok(())
        });
        match verified? {
            Ok(verified) => {
                let checkpoint = &verified.checkpoint().checkpoint;
                self.add_checkpoint(&name, checkpoint);
                let (question, size) = (verified.question().clone(), checkpoint.body.size);
                self.answers.push(SavedAnswer { name, question, size, leaves });
            }
            Err(failure) if Exit::of_outcome(failure.outcome) == Exit::Tampered => {
                self.deviation(format!("{name}: {failure}"));
            }
            Err(failure) => return Err(UsageError(format!("{name}: {failure}")).into()),
        }
        Ok(())
    }

    /// Verifies a checkpoint's signatures. Its root is compared when the audit reaches its size.
    pub(super) fn add_checkpoint(&mut self, name: &str, checkpoint: &Checkpoint) {
        let body = &checkpoint.body;
        match checkpoint.verify(self.roster.members_at(body.size)) {
            Ok(_) if body.size.0 == 0 => {}
            Ok(_) => self.expected.entry(body.size).or_default().push((name.to_owned(), body.root)),
            Err(error) => self.deviation(format!("{name}, of {} leaves: {error}", body.size)),
        }
    }

    pub(super) fn deviation(&mut self, what: String) {
        self.report.deviation_count += 1;
        if self.report.deviations.len() < LISTED_MAX {
            self.report.deviations.push(what);
        }
    }

    pub(super) fn not_recomputed(&mut self, what: impl Into<String>) {
        self.report.not_recomputed.push(what.into());
    }

    pub(super) fn next(&self) -> LeafIndex {
        self.tree.size().next_leaf()
    }

    /// The state after the last leaf that was judged.
    pub(super) fn state(&self) -> StateView {
        self.replay.view()
    }

    pub(super) const fn verified_admissions(&mut self, count: u64) {
        self.report.admissions = Some(count);
    }

    /// Stops recomputing verdicts, from the next leaf on.
    pub(super) fn stop_judging(&mut self, why: &str) {
        if std::mem::take(&mut self.is_judging) {
            self.not_recomputed(format!("verdicts and saved answers from leaf {} on: {why}", self.next()));
        }
    }

    /// Audits the next leaf, whose content has been checked against its stub.
    pub(super) fn leaf(
        &mut self,
        stub: &Stub,
        content: &Content,
        record: Option<&v1::Record>,
        digest: &Hash,
    ) {
        match content {
            Content::Withheld { .. } => self.stop_judging("it is withheld; an auditor's role reads all"),
            Content::Open { .. } if stub.rules > RulesVersion::NEWEST => {
                self.stop_judging("its rules version needs a newer build");
            }
            Content::Open { record: bytes, .. } if self.is_judging => {
                self.judge(stub, record.map(|record| Submitted { record, bytes, digest }));
            }
            Content::Open { .. } => {}
        }
        self.push(&stub.encode());
    }

    fn judge(&mut self, stub: &Stub, submitted: Option<Submitted<'_>>) {
        let leaf = self.next();
        let judged = match self.replay.leaf(stub, submitted) {
            Ok(judged) => judged,
            Err(fault) => {
                return self
                    .stop_judging(&format!("{fault}; check the free space, or name another --work-dir"));
            }
        };
        self.report.verdicts += 1;
        let mut found: Vec<String> =
            judged.err().map(|it| format!("leaf {leaf}: {it}")).into_iter().collect();
        for answer in self.answers.iter_mut().filter(|answer| leaf.0 < answer.size.0) {
            let matches = answer.question.matches(stub, submitted.map(|submitted| submitted.record));
            if matches && !answer.leaves.remove(&leaf) {
                found.push(format!(
                    "leaf {leaf}: it matches the question of {}, whose signers left it out",
                    answer.name
                ));
            }
        }
        found.into_iter().for_each(|what| self.deviation(what));
    }

    /// Adds the next leaf to the tree, and compares the checkpoints of that size.
    pub(super) fn push(&mut self, stub: &[u8; Stub::LENGTH]) {
        self.tree.push(self.roster.founding().suite.leaf(Tree::Ledger, stub), |_, _, _| {});
        let size = self.tree.size();
        for (name, root) in self.expected.remove(&size).unwrap_or_default() {
            if root == self.tree.root() {
                (self.report.cosigned, self.report.checkpoints) = (size.0, self.report.checkpoints + 1);
            } else {
                self.deviation(format!("{name}: the first {size} leaves do not give its cosigned root"));
            }
        }
        self.bar.inc(1);
        if self.bar.is_hidden() && size.0.is_multiple_of(PROGRESS_LEAVES) {
            console::note(format_args!("audited {size} of {} leaves", self.bar.length().unwrap_or(0))).ok();
        }
    }

    pub(super) fn finish(mut self, output: OutputFormat) -> anyhow::Result<Exit> {
        self.bar.finish_and_clear();
        let leaves = self.tree.size().0;
        for (size, sources) in std::mem::take(&mut self.expected) {
            self.deviation(format!(
                "{}: it proves {size} leaves, but only {leaves} were found",
                sources[0].0
            ));
        }
        if self.report.cosigned < leaves {
            self.not_recomputed(format!(
                "cosignatures from leaf {} on: no checkpoint matches",
                self.report.cosigned
            ));
        }
        self.not_recomputed(
            "I01 and X01, which depend on request IDs and on faults; the cosigners attest them",
        );
        self.not_recomputed(
            "state digests, which cover refused records and Raft positions; their signers attest them",
        );
        let (outcome, exit) = match (self.report.deviation_count, self.is_judging) {
            (0, true) => ("no deviation", Exit::Ok),
            (0, false) => ("incomplete", Exit::Undecidable),
            _ => ("deviation", Exit::Tampered),
        };
        let answers = self.answers.iter().filter(|answer| self.is_judging && answer.size.0 <= leaves).count();
        let report = Report { outcome, leaves, answers, ..self.report };
        match output {
            OutputFormat::Json => print_json(&report)?,
            OutputFormat::Table => report.print()?,
        }
        Ok(exit)
    }
}

impl Report {
    fn print(&self) -> std::io::Result<()> {
        let Self { leaves, cosigned, checkpoints, verdicts, answers, deviation_count, .. } = self;
        let mut lines = vec![
            ("leaves", format!("{leaves} hashed, {cosigned} of them cosigned")),
            ("checkpoints", format!("{checkpoints} verified")),
            ("verdicts", format!("{verdicts} recomputed")),
        ];
        lines.extend(self.admissions.map(|count| ("admissions", format!("{count} verified"))));
        lines.extend((*answers > 0).then(|| ("answers", format!("{answers} recomputed"))));
        lines.extend(self.not_recomputed.iter().map(|what| ("not recomputed", what.clone())));
        lines.extend(self.deviations.iter().map(|what| ("DEVIATION", what.clone())));
        lines.iter().try_for_each(|(name, value)| console::result(format_args!("{name:<15} {value}")))?;
        match deviation_count {
            0 | 1 => console::result(self.outcome),
            _ => console::result(format_args!("{deviation_count} deviations")),
        }
    }
}
