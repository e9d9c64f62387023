//! The audit itself. It receives the leaves in order, from the network or from a directory.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context as _, ensure};
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use muniment_audit::{Deviations, NamedCheckpoint, Progress, Saved, SavedAnswer, StateFile};
use muniment_client::{Class, Client};
use muniment_core::checkpoint::Checkpoint;
use muniment_core::leaf::Content;
use muniment_core::receipt::{RECEIPT_BYTES_MAX, Receipt};
use muniment_core::roster::Roster;
use muniment_core::tree::Frontier;
use muniment_core::{Hash, LeafIndex, RulesVersion, Stub, Tree, TreeSize, v1};
use muniment_io::{UsageError, console};
use muniment_object_store::{StateDir, StateOptions};
use muniment_state_machine::StateView;
use muniment_state_machine::replay::{Replay, Submitted};
use muniment_storage::FileDisk;

use super::AuditArguments;
use super::report::Report;
use crate::commands::listing::print_json;
use crate::exit::Exit;
use crate::options::OutputFormat;
use crate::verify::{answer, read_cleaned};

const BUILD: &str = env!("MUNIMENT_BUILD_VERSION");
/// Without a terminal, a progress line is printed each time this many leaves have been audited.
const PROGRESS_LEAVES: u64 = 1_000_000;

pub(super) struct Auditor {
    roster: Roster,
    tree: Frontier,
    replay: Replay,
    progress: Progress,
    /// False from the first leaf that cannot be judged: later verdicts may depend on it.
    is_judging: bool,
    /// The roots that valid checkpoints state, by size, with their sources.
    expected: BTreeMap<TreeSize, Vec<(String, Hash)>>,
    /// Those that no leaf's verdict shows. A later run finds them again.
    deviations: Deviations,
    report: Report,
    bar: ProgressBar,
    /// Holds the replay's object store, so it is dropped after that.
    _work_dir: tempfile::TempDir,
}

fn work_dir(arguments: &AuditArguments, state: Option<&StateFile>) -> Result<tempfile::TempDir, UsageError> {
    let chosen = arguments.work_dir.clone().or_else(|| state.map(StateFile::work_dir));
    let parent = chosen.unwrap_or_else(std::env::temp_dir);

    let created = tempfile::Builder::new()
        .prefix("muniment-audit-")
        .permissions(Permissions::from_mode(0o700))
        .tempdir_in(&parent);
    created.map_err(|error| {
        UsageError(format!(
            "cannot write to {}: {error}; name another directory with --work-dir",
            parent.display()
        ))
    })
}

impl Auditor {
    /// Starts or resumes an audit of `size` leaves, and reads the checkpoints and answers given in `arguments`.
    pub(super) fn new(
        roster: Roster,
        size: TreeSize,
        arguments: &AuditArguments,
        state: Option<&StateFile>,
    ) -> anyhow::Result<Self> {
        let work_dir = work_dir(arguments, state)?;
        let objects =
            StateDir::new(Arc::new(FileDisk), work_dir.path(), StateOptions::new(arguments.spill_bytes));

        let saved = state.map(|state| state.load(&roster, &objects)).transpose()?.flatten();
        let Saved { tree, replay, mut progress } = saved.unwrap_or_else(|| Saved {
            tree: Frontier::new(roster.founding().suite, Tree::Ledger),
            replay: Replay::new(&roster).with_storage(objects.storage()),
            progress: Progress::default(),
        });
        let unmatched = std::mem::take(&mut progress.unmatched);

        let style = ProgressStyle::with_template("auditing {wide_bar} {pos} of {len} leaves, {eta} left")?;
        let bar = ProgressBar::new(size.0).with_style(style).with_position(tree.size().0);
        bar.reset_eta();

        let mut auditor = Self {
            report: Report {
                verdicts: tree.size().0,
                earlier_runs: progress.runs.clone(),
                ..Report::default()
            },
            roster,
            tree,
            replay,
            progress,
            is_judging: true,
            expected: BTreeMap::new(),
            deviations: Deviations::default(),
            bar: bar.with_finish(ProgressFinish::AndClear),
            _work_dir: work_dir,
        };
        auditor.add_files(arguments)?;

        for earlier in unmatched {
            let is_given = auditor.progress.unmatched.iter().any(|given| given.is_like(&earlier));
            if !is_given {
                auditor.add_given(&earlier.name, &earlier.checkpoint);
            }
        }
        Ok(auditor)
    }

    fn add_files(&mut self, arguments: &AuditArguments) -> anyhow::Result<()> {
        for path in &arguments.checkpoints {
            let text = read_cleaned(path, RECEIPT_BYTES_MAX)?;
            let checkpoint = Receipt::decode(&text)
                .map(|receipt| receipt.checkpoint)
                .or_else(|_| Checkpoint::parse(&text));
            let neither = |_| UsageError(format!("{} is neither a receipt nor a checkpoint", path.display()));
            self.add_given(&path.display().to_string(), &checkpoint.map_err(neither)?);
        }
        arguments.answers.iter().try_for_each(|path| self.add_answer(path))
    }

    fn add_answer(&mut self, path: &Path) -> anyhow::Result<()> {
        let name = path.display().to_string();
        let mut leaves = BTreeSet::new();
        let verified = answer::read(path, &self.roster.trust_file(), |leaf, _| {
            leaves.insert(leaf.index.0);
            Ok(())
        });

        let verified = match verified? {
            Ok(verified) => verified,
            Err(failure) if Exit::of_outcome(failure.outcome) == Exit::Tampered => {
                self.deviations.add(0, format!("{name}: {failure}"));
                return Ok(());
            }
            Err(failure) => return Err(UsageError(format!("{name}: {failure}")).into()),
        };
        let checkpoint = &verified.checkpoint().checkpoint;
        self.add_given(&name, checkpoint);

        let answer = SavedAnswer::new(name, verified.question().clone(), checkpoint.body.size.0, leaves);
        if self.next().0 == 0 {
            self.progress.answers.push(answer);
        } else if self.progress.answers.iter().all(|known| known.digest != answer.digest) {
            let remedy = "recomputing it needs every leaf, so run an audit without --state";
            return Err(UsageError(format!(
                "{} was not part of this audit's first run: {remedy}",
                answer.name
            ))
            .into());
        }
        Ok(())
    }

    /// Adds a checkpoint from the user. If it is valid, the state keeps it until the ledger is seen to contain it.
    fn add_given(&mut self, name: &str, checkpoint: &Checkpoint) {
        if self.add_checkpoint(name, checkpoint) {
            self.progress
                .unmatched
                .push(NamedCheckpoint { name: name.to_owned(), checkpoint: checkpoint.clone() });
        }
    }

    /// Verifies a checkpoint's signatures, and returns whether its root will be compared.
    pub(super) fn add_checkpoint(&mut self, name: &str, checkpoint: &Checkpoint) -> bool {
        let body = &checkpoint.body;
        if let Err(error) = checkpoint.verify(self.roster.members_at(body.size)) {
            self.deviations.add(0, format!("{name}, of {} leaves: {error}", body.size));
            return false;
        }

        let has_leaves = body.size.0 > 0;
        if has_leaves {
            self.expected.entry(body.size).or_default().push((name.to_owned(), body.root));
        }
        has_leaves
    }

    /// Proves that the ledger continues what earlier runs have audited, and compares the checkpoints within that.
    pub(super) async fn compare_history(
        &mut self,
        client: &Client,
        latest: &Checkpoint,
    ) -> anyhow::Result<()> {
        let Some(earlier) = self.progress.covered_by.replace(latest.to_note()) else { return Ok(()) };
        let confirmed = client.confirm_checkpoint(&Checkpoint::parse(earlier.as_bytes())?).await;
        confirmed.context("the ledger must contain the leaves that earlier runs have audited")?;
        ensure!(
            latest.body.size >= self.tree.size(),
            "the member gave a checkpoint from before the last run: try again, or ask another member"
        );

        let ahead = self.expected.split_off(&TreeSize::after(self.next()));
        for (size, sources) in std::mem::replace(&mut self.expected, ahead) {
            for (name, root) in sources {
                let is_contained = self.has_had_root(client, latest, size, root).await?;
                self.note_comparison(&name, size, root, is_contained);
            }
        }
        Ok(())
    }

    async fn has_had_root(
        &self,
        client: &Client,
        latest: &Checkpoint,
        size: TreeSize,
        root: Hash,
    ) -> anyhow::Result<bool> {
        if size == self.tree.size() {
            return Ok(root == self.tree.root());
        }

        match client.consistency_proof(size, root, &latest.body).await {
            Ok(_) => Ok(true),
            Err(error) if error.class() == Class::Tampered => Ok(false),
            Err(error) => Err(error.into()),
        }
    }

    fn note_comparison(&mut self, name: &str, size: TreeSize, root: Hash, is_equal: bool) {
        if is_equal {
            self.report.cosigned = size.0;
            self.report.checkpoints += 1;
            self.progress.unmatched.retain(|given| !given.states(size, root));
        } else {
            let what = format!("{name}: the first {size} leaves do not give its cosigned root");
            self.deviations.add(size.0, what);
        }
    }

    /// Saves the state, unless a leaf could not be judged. Returns whether it did.
    pub(super) fn save(&mut self, state: &StateFile) -> anyhow::Result<bool> {
        let is_worth_saving = self.is_judging && self.next().0 > 0;
        if is_worth_saving {
            self.progress.note_run(self.next().0, BUILD);
            state.save(&self.roster, &self.tree, &self.replay, &self.progress)?;
        }
        Ok(is_worth_saving)
    }

    pub(super) fn deviation(&mut self, what: String) {
        self.deviations.add(self.next().0, what);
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
        for answer in self.progress.answers.iter_mut().filter(|answer| leaf.0 < answer.size) {
            let matches = answer.question.matches(stub, submitted.map(|submitted| submitted.record));
            if matches && !answer.leaves.remove(&leaf.0) {
                found.push(format!(
                    "leaf {leaf}: it matches the question of {}, whose signers left it out",
                    answer.name
                ));
            }
        }
        found.into_iter().for_each(|what| self.progress.deviations.add(leaf.0, what));
    }

    /// Adds the next leaf to the tree, and compares the checkpoints of that size.
    pub(super) fn push(&mut self, stub: &[u8; Stub::LENGTH]) {
        self.tree.push(self.roster.founding().suite.leaf(Tree::Ledger, stub), |_, _, _| {});
        let size = self.tree.size();
        for (name, root) in self.expected.remove(&size).unwrap_or_default() {
            self.note_comparison(&name, size, root, root == self.tree.root());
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

        let deviation_count = self.deviations.count + self.progress.deviations.count;
        let deviations = self.deviations.listed_with(self.progress.deviations);
        let (outcome, exit) = match (deviation_count, self.is_judging) {
            (0, true) => ("no deviation", Exit::Ok),
            (0, false) => ("incomplete", Exit::Undecidable),
            _ => ("deviation", Exit::Tampered),
        };
        let answers =
            self.progress.answers.iter().filter(|answer| self.is_judging && answer.size <= leaves).count();
        let report = Report { outcome, leaves, answers, deviation_count, deviations, ..self.report };
        match output {
            OutputFormat::Json => print_json(&report)?,
            OutputFormat::Table => report.print()?,
        }
        Ok(exit)
    }
}
