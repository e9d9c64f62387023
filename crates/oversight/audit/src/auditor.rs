//! The audit itself. It receives the leaves in order, from the network or from a directory.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{File, Permissions};
use std::io::Read as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::sync::Arc;

use muniment_client::{Class, Client};
use muniment_core::answer::file::FileVerifier;
use muniment_core::checkpoint::Checkpoint;
use muniment_core::leaf::Content;
use muniment_core::receipt::{RECEIPT_BYTES_MAX, Receipt};
use muniment_core::roster::Roster;
use muniment_core::tree::Frontier;
use muniment_core::{
    Hash, LeafIndex, RulesVersion, Stub, Tree, TreeSize, UnixMillis, mailed, retention, v1, verify,
};
use muniment_evidence::read_answer_lines;
use muniment_io::UsageError;
use muniment_object_store::{StateDir, StateOptions};
use muniment_state_machine::judge::Original;
use muniment_state_machine::replay::{Deviation, Replay, Submitted};
use muniment_state_machine::{StateView, StoreFault};
use muniment_storage::FileDisk;

use crate::error::During as _;
use crate::{
    Deleted, Deviations, Error, NamedCheckpoint, Options, Outcome, Progress, Report, Result, Saved,
    SavedAnswer, StateFile,
};

pub(crate) struct Auditor<'a> {
    options: Options<'a>,
    /// The tree size at which this run ends.
    end: TreeSize,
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
    /// Holds the replay's object store, so it is dropped after that.
    _work_dir: tempfile::TempDir,
}

/// Reads a file, removing what mail programs and editors add. If it exceeds `bytes_max`, returns its first
/// `bytes_max + 1` bytes unchanged, so that the decoder refuses it.
pub(crate) fn read_cleaned(path: &Path, bytes_max: usize) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    open(path)?
        .take(bytes_max as u64 + 1)
        .read_to_end(&mut bytes)
        .during(|| format!("read {}", path.display()))?;

    Ok(if bytes.len() > bytes_max { bytes } else { mailed::cleaned(&bytes) })
}

fn open(path: &Path) -> Result<File> {
    File::open(path).during(|| format!("open {}", path.display()))
}

fn work_dir(options: &Options<'_>, state: Option<&StateFile>) -> Result<tempfile::TempDir, UsageError> {
    let chosen = options.work_dir.map(Path::to_owned).or_else(|| state.map(StateFile::work_dir));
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

impl<'a> Auditor<'a> {
    /// Starts or resumes an audit up to `end`, and reads the checkpoints and answers that `options` names.
    pub(crate) fn new(
        roster: Roster,
        end: TreeSize,
        options: Options<'a>,
        state: Option<&StateFile>,
    ) -> Result<Self> {
        let work_dir = work_dir(&options, state)?;
        let objects =
            StateDir::new(Arc::new(FileDisk), work_dir.path(), StateOptions::new(options.spill_bytes));

        let saved = state.map(|state| state.load(&roster, &objects)).transpose()?.flatten();
        let Saved { tree, replay, mut progress } = saved.unwrap_or_else(|| Saved {
            tree: Frontier::new(roster.founding().suite, Tree::Ledger),
            replay: Replay::new(&roster).with_storage(objects.storage()),
            progress: Progress::default(),
        });
        let unmatched = std::mem::take(&mut progress.unmatched);
        (options.on_progress)(tree.size().0, end.0);

        let mut auditor = Self {
            options,
            end,
            report: Report {
                verdicts: tree.size().0 - progress.deleted.map_or(0, |deleted| deleted.leaves),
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
            _work_dir: work_dir,
        };
        auditor.add_files()?;

        for earlier in unmatched {
            let is_given = auditor.progress.unmatched.iter().any(|given| given.is_like(&earlier));
            if !is_given {
                auditor.add_given(&earlier.name, &earlier.checkpoint);
            }
        }
        Ok(auditor)
    }

    fn add_files(&mut self) -> Result<()> {
        for path in self.options.checkpoints {
            let text = read_cleaned(path, RECEIPT_BYTES_MAX)?;
            let checkpoint = Receipt::decode(&text)
                .map(|receipt| receipt.checkpoint)
                .or_else(|_| Checkpoint::parse(&text));
            let neither = |_| UsageError(format!("{} is neither a receipt nor a checkpoint", path.display()));
            self.add_given(&path.display().to_string(), &checkpoint.map_err(neither)?);
        }

        self.options.answers.iter().try_for_each(|path| self.add_answer(path))
    }

    fn add_answer(&mut self, path: &Path) -> Result<()> {
        let name = path.display().to_string();
        let mut leaves = BTreeSet::new();
        let trust = self.roster.trust_file();
        let mut verifier = FileVerifier::new(&trust);
        let read = read_answer_lines(open(path)?, &mut verifier, |leaf, _| {
            leaves.insert(leaf.index.0);
            std::io::Result::Ok(())
        });

        let verified = match read.during(|| format!("read {name}"))?.and_then(|()| verifier.finish()) {
            Ok(verified) => verified,
            Err(failure)
                if matches!(failure.outcome, verify::Outcome::Tampered | verify::Outcome::Convicted) =>
            {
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
    pub(crate) fn add_checkpoint(&mut self, name: &str, checkpoint: &Checkpoint) -> bool {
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
    pub(crate) async fn compare_history(&mut self, client: &Client, latest: &Checkpoint) -> Result<()> {
        let Some(earlier) = self.progress.covered_by.replace(latest.to_note()) else { return Ok(()) };
        let earlier = Checkpoint::parse(earlier.as_bytes()).map_err(Error::failed)?;
        let confirmed = client.confirm_checkpoint(&earlier).await;
        confirmed
            .during(|| "the ledger must contain the leaves that earlier runs have audited".to_owned())?;

        if latest.body.size < self.tree.size() {
            return Err(Error::failed(
                "the member gave a checkpoint from before the last run: try again, or ask another member",
            ));
        }

        for (size, sources) in self.take_passed_checkpoints() {
            for (name, root) in sources {
                let is_contained = self.has_had_root(client, latest, size, root).await?;
                self.note_comparison(&name, size, root, is_contained);
            }
        }
        Ok(())
    }

    /// The same for a directory, whose tree has these roots. It must have at least the audited leaves.
    pub(crate) fn compare_stored_history<E>(
        &mut self,
        root_at: impl Fn(TreeSize) -> Result<Hash, E>,
    ) -> Result<(), E> {
        let audited = self.tree.size();
        if audited.0 > 0 && root_at(audited)? != self.tree.root() {
            self.deviation(format!(
                "its first {audited} leaves are not those that earlier runs have audited"
            ));
            self.stop_judging("it does not continue the earlier runs");
        }

        for (size, sources) in self.take_passed_checkpoints() {
            let stored = root_at(size)?;
            for (name, root) in sources {
                self.note_comparison(&name, size, root, root == stored);
            }
        }
        Ok(())
    }

    /// The expected roots within the leaves that earlier runs have audited.
    fn take_passed_checkpoints(&mut self) -> BTreeMap<TreeSize, Vec<(String, Hash)>> {
        let ahead = self.expected.split_off(&TreeSize::after(self.next()));
        std::mem::replace(&mut self.expected, ahead)
    }

    async fn has_had_root(
        &self,
        client: &Client,
        latest: &Checkpoint,
        size: TreeSize,
        root: Hash,
    ) -> Result<bool> {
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

    /// As [`Self::save`], if a verified checkpoint states just the audited leaves. No member has proven them.
    pub(crate) fn save_under(&mut self, checkpoint: &Checkpoint, state: &StateFile) -> Result<bool> {
        if checkpoint.body.size != self.tree.size() || checkpoint.body.root != self.tree.root() {
            return Ok(false);
        }

        self.progress.covered_by = Some(checkpoint.to_note());
        self.save(state)
    }

    /// Saves the state, unless a leaf could not be judged. Returns whether it did.
    pub(crate) fn save(&mut self, state: &StateFile) -> Result<bool> {
        let is_worth_saving = self.is_judging && self.next().0 > 0;
        if is_worth_saving {
            self.progress.note_run(self.next().0, self.options.build);
            state.save(&self.roster, &self.tree, &self.replay, &self.progress)?;
        }
        Ok(is_worth_saving)
    }

    pub(crate) fn deviation(&mut self, what: String) {
        self.deviations.add(self.next().0, what);
    }

    pub(crate) fn not_recomputed(&mut self, what: impl Into<String>) {
        self.report.not_recomputed.push(what.into());
    }

    pub(crate) fn next(&self) -> LeafIndex {
        self.tree.size().next_leaf()
    }

    /// The state after the last leaf that was judged.
    pub(crate) fn state(&self) -> StateView {
        self.replay.view()
    }

    pub(crate) const fn verified_admissions(&mut self, count: u64) {
        self.report.admissions = Some(count);
    }

    /// Stops recomputing verdicts, from the next leaf on.
    pub(crate) fn stop_judging(&mut self, why: &str) {
        if std::mem::take(&mut self.is_judging) {
            self.not_recomputed(format!("verdicts and saved answers from leaf {} on: {why}", self.next()));
        }
    }

    /// The earlier leaf whose record is needed to judge the next one.
    pub(crate) fn needed_original(&self, stub: &Stub, record: Option<&v1::Record>) -> Option<LeafIndex> {
        self.replay.needed_original(stub, record.filter(|_| self.is_judging)?)
    }

    /// Audits the next leaf, whose content has been checked against its stub. `original` is the record of its
    /// [`Self::needed_original`].
    pub(crate) fn leaf(
        &mut self,
        stub: &Stub,
        content: &Content,
        record: Option<&v1::Record>,
        digest: &Hash,
        original: Option<&Original>,
    ) {
        let is_deleted = *content == Content::DELETED;

        match content {
            Content::Withheld { .. } if !is_deleted => {
                self.stop_judging("it is withheld; an auditor's role reads all")
            }
            _ if stub.rules > RulesVersion::NEWEST => {
                self.stop_judging("its rules version needs a newer build")
            }
            Content::Withheld { .. } => self.skip_deleted(stub),
            Content::Open { record: bytes, .. } if self.is_judging => {
                self.judge(stub, record.map(|record| Submitted { record, bytes, digest, original }));
            }
            Content::Open { .. } => {}
        }
        self.push(&stub.encode());
    }

    fn skip_deleted(&mut self, stub: &Stub) {
        let leaf = self.next();
        if stub.class != retention::CLASS {
            self.deviation(format!("leaf {leaf}: it is called deleted, but only reports can expire"));
            return self.stop_judging("its body is missing");
        }

        self.note_deleted(leaf, stub).leaves += 1;
        if self.is_judging {
            let skipped = self.replay.deleted(stub);
            self.note_replayed(skipped);
        }
    }

    fn note_deleted(&mut self, report: LeafIndex, stub: &Stub) -> &mut Deleted {
        let first = Deleted::since(self.next(), report, stub);
        let deleted = self.progress.deleted.get_or_insert(first);

        deleted.note(report, stub);
        deleted
    }

    /// Compares the deleted reports with the floor that the replayed decisions give. Call it after the last leaf.
    pub(crate) fn check_floor(&mut self) {
        let Some(Deleted { last_leaf, last_accepted_at_ms, .. }) = self.progress.deleted else { return };
        if !self.is_judging {
            return self.not_recomputed("whether the floor covers the deleted reports");
        }

        let state = self.state();
        let accepted_at = UnixMillis(last_accepted_at_ms);
        if accepted_at < state.expired_before() {
            return;
        }

        // A notice can end after the last leaf of this run.
        if state.pending_floor().is_some_and(|pending| accepted_at < pending.before) {
            self.stop_judging(&format!(
                "leaf {last_leaf} is deleted, but no leaf shows yet that its floor is in force; try again later"
            ));
        } else {
            self.deviation(format!("leaf {last_leaf}: it is called deleted, but no adopted floor covers it"));
            self.stop_judging("reports are missing");
        }
    }

    /// Returns whether the replay can go on.
    fn note_replayed(&mut self, replayed: Result<Result<(), Deviation>, StoreFault>) -> bool {
        let leaf = self.next();

        match replayed {
            Ok(Ok(())) => {}
            Ok(Err(deviation)) => self.progress.deviations.add(leaf.0, format!("leaf {leaf}: {deviation}")),
            Err(fault) => {
                self.stop_judging(&format!("{fault}; check the free space, or name another --work-dir"))
            }
        }
        self.is_judging
    }

    fn judge(&mut self, stub: &Stub, submitted: Option<Submitted<'_>>) {
        let leaf = self.next();
        let deleted_target = submitted.and_then(|submitted| {
            let original = submitted.original.filter(|original| original.record.is_none())?;
            Some((self.replay.needed_original(stub, submitted.record)?, original.stub))
        });

        let judged = self.replay.leaf(stub, submitted);
        if !self.note_replayed(judged) {
            return;
        }
        self.report.verdicts += 1;

        if let Some((report, stub)) = deleted_target.filter(|_| self.replay.lacks_reports()) {
            self.note_deleted(report, &stub);
        }

        for answer in self.progress.answers.iter_mut().filter(|answer| leaf.0 < answer.size) {
            let matches = answer.question.matches(stub, submitted.map(|submitted| submitted.record));
            if matches && !answer.leaves.remove(&leaf.0) {
                let what = format!(
                    "leaf {leaf}: it matches the question of {}, whose signers left it out",
                    answer.name
                );
                self.progress.deviations.add(leaf.0, what);
            }
        }
    }

    /// Adds the next leaf to the tree, and compares the checkpoints of that size.
    pub(crate) fn push(&mut self, stub: &[u8; Stub::LENGTH]) {
        self.tree.push(self.roster.founding().suite.leaf(Tree::Ledger, stub), |_, _, _| {});

        let size = self.tree.size();
        for (name, root) in self.expected.remove(&size).unwrap_or_default() {
            self.note_comparison(&name, size, root, root == self.tree.root());
        }
        (self.options.on_progress)(size.0, self.end.0);
    }

    pub(crate) fn finish(mut self) -> Report {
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
        let deleted = self.progress.deleted;
        self.report.not_recomputed.extend(deleted.iter().flat_map(Deleted::in_words));
        self.not_recomputed(
            "I01 and X01, which depend on request IDs and on faults; the cosigners attest them",
        );
        self.not_recomputed(
            "state digests, which cover refused records and Raft positions; their signers attest them",
        );

        let deviation_count = self.deviations.count + self.progress.deviations.count;
        let deviations = self.deviations.listed_with(self.progress.deviations);
        let outcome = match (deviation_count, self.is_judging) {
            (0, true) => Outcome::NoDeviation,
            (0, false) => Outcome::Incomplete,
            _ => Outcome::Deviation,
        };
        let answers =
            self.progress.answers.iter().filter(|answer| self.is_judging && answer.size <= leaves).count();

        Report { outcome, leaves, answers, deviation_count, deviations, deleted, ..self.report }
    }
}
