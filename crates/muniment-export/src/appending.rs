//! Adds the new leaves to the table `records`.

use anyhow::ensure;
use futures::TryStreamExt as _;
use muniment_client::LedgerRecord;
use muniment_core::checkpoint::Checkpoint;
use muniment_core::tree::Frontier;
use muniment_core::{Kind, Stub, Suite, Tree, TreeSize};
use muniment_findings_cache::Followed as _;
use muniment_proto::header::Freshness;
use muniment_reader::{DAY_MS, Withholding};

use crate::columnar::RowWriter;
use crate::directory::Staged;
use crate::exporter::Exporter;
use crate::extract::Extract;
use crate::manifest::{Counts, Part, records_path, to_hex};
use crate::tables::records::{COLUMNS, stub_row};

/// Any bureau can invent names under another's prefix, and each makes the check of withheld leaves dearer.
const SEEN_NAMES_MAX: usize = 1_024;

/// A tree that hashes its leaves in batches, which is several times faster.
pub(crate) struct GrowingTree {
    suite: Suite,
    tree: Frontier,
    waiting: Vec<[u8; Stub::LENGTH]>,
}

impl GrowingTree {
    const BATCH_LEAVES: usize = 1_024;

    pub(crate) fn after(suite: Suite, previous: Option<&Part>) -> anyhow::Result<Self> {
        let tree = previous.map_or(Ok(Frontier::new(suite, Tree::Ledger)), |part| part.tree(suite))?;
        Ok(Self { suite, tree, waiting: Vec::new() })
    }

    pub(crate) fn push(&mut self, stub: [u8; Stub::LENGTH]) {
        self.waiting.push(stub);
        if self.waiting.len() == Self::BATCH_LEAVES {
            self.hash_waiting();
        }
    }

    pub(crate) fn finish(mut self) -> Frontier {
        self.hash_waiting();
        self.tree
    }

    fn hash_waiting(&mut self) {
        self.tree.extend(self.suite.leaves(Tree::Ledger, &self.waiting), |_, _, _| {});
        self.waiting.clear();
    }
}

/// The file that is being written.
struct OpenPart {
    accepted_day: u64,
    writer: RowWriter<Staged>,
    tree: GrowingTree,
    withholding: Withholding,
    counts: Counts,
}

const fn accepted_day(found: &LedgerRecord) -> u64 {
    found.stub.accepted_at.0 / DAY_MS
}

impl Exporter<'_> {
    pub(crate) async fn append(&mut self, extract: &Extract<'_>) -> anyhow::Result<()> {
        let start = TreeSize(self.dir.tree_size()).next_leaf();
        let end = extract.end();
        ensure!(start <= end, "it has {start} leaves, and the member told of only {end}: try again");
        if start == end {
            return Ok(());
        }

        let ledger = self.ledger;
        let checkpoint = Box::pin(ledger.client.checkpoint(Some(TreeSize(end.0)))).await?;
        self.dir.commit_roster(&ledger.client.roster_with(Freshness::Linearizable).await?)?;

        let mut pages = ledger.leaves(start..end);
        let mut open: Option<OpenPart> = None;
        while let Some(page) = pages.try_next().await? {
            for found in page.iter().take_while(|found| found.leaf < end) {
                let is_at_cut = found.leaf.0.is_multiple_of(self.options.file_leaves);
                if let Some(full) = open.take_if(|part| is_at_cut || part.accepted_day != accepted_day(found))
                {
                    Box::pin(self.finish_part(full, extract, &checkpoint)).await?;
                }

                let part = match &mut open {
                    Some(part) => part,
                    None => open.insert(self.begin_part(found, checkpoint.body.suite)?),
                };
                self.add(part, found, extract)?;
            }

            if let Some(last) = page.last() {
                self.observer.progress("leaves exported", last.leaf.0 + 1, end.0);
            }
        }

        if let Some(last) = open {
            Box::pin(self.finish_part(last, extract, &checkpoint)).await?;
        }
        ensure!(self.dir.tree_size() == end.0, "the member's list ended before leaf {end}: try again");
        Ok(())
    }

    fn begin_part(&self, first: &LedgerRecord, suite: Suite) -> anyhow::Result<OpenPart> {
        Ok(OpenPart {
            accepted_day: accepted_day(first),
            writer: RowWriter::new(self.dir.stage()?, &COLUMNS)?,
            tree: GrowingTree::after(suite, self.dir.parts.last())?,
            withholding: Withholding::default(),
            counts: Counts::default(),
        })
    }

    fn add(
        &mut self,
        part: &mut OpenPart,
        found: &LedgerRecord,
        extract: &Extract<'_>,
    ) -> anyhow::Result<()> {
        part.tree.push(found.stub.encode());

        let is_correction = found.stub.kind == Kind::Corrected.number();
        part.counts.corrections += u64::from(is_correction);
        part.counts.confidential_corrections += u64::from(is_correction && found.stub.confidential);
        part.counts.confidential += u64::from(found.stub.confidential);

        if extract.is_expired(found) {
            part.writer.push(&stub_row(found.leaf, &found.stub, true)?)?;
            return Ok(());
        }
        ensure!(!found.is_deleted(), "leaf {} has expired while it was being read: try again", found.leaf);

        part.writer.push(&self.rows.stated(found, extract)?)?;
        part.withholding.add(found);

        let Some(record) = &found.record else { return Ok(()) };
        self.may_read_more |= extract.may_reveal(record);

        // These names go into a manifest, which analysts can read.
        for name in extract.own_names_in(record).filter(|_| self.rows.exports_body(found)) {
            if self.seen_names.len() < SEEN_NAMES_MAX && !self.seen_names.contains(name) {
                self.seen_names.insert(name.to_owned());
            }
        }
        Ok(())
    }

    async fn finish_part(
        &mut self,
        part: OpenPart,
        extract: &Extract<'_>,
        checkpoint: &Checkpoint,
    ) -> anyhow::Result<()> {
        extract.check(&part.withholding, &self.seen_names).await?;

        let tree = part.tree.finish();
        let proof = self.ledger.client.consistency_proof(tree.size(), tree.root(), &checkpoint.body).await?;

        let first_leaf = self.dir.tree_size();
        let file = self.dir.keep(&records_path(part.accepted_day, first_leaf), part.writer.finish()?)?;
        self.dir.commit_part(Part {
            identity: self.identity.clone(),
            reads_all: extract.rights().reads_all,
            floor_ms: extract.floor().0,
            first_leaf,
            tree_size: tree.size().0,
            accepted_day: part.accepted_day,
            file,
            counts: part.counts,
            frontier: to_hex(tree.peaks()),
            checkpoint: checkpoint.to_note(),
            consistency_proof: to_hex(&proof),
        })
    }
}
