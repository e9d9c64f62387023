//! Makes a list from a store's findings. It reads only those that the list shows.

use std::cmp::Reverse;
use std::ops::Range;

use muniment_core::UnixMillis;

use super::lister::Lister;
use super::since::accepted_to_arise_in;
use super::table::shared_line;
use super::{Entry, Findings, Selection, Shown};
use crate::ALWAYS;
use crate::figures::Figures;
use crate::finding::{Finding, State};
use crate::packed::Packed as _;
use crate::store::{Group, Item, Node, Store, Summary};

impl Item for Entry {
    fn summary(&self) -> Summary {
        Summary::of_finding(&self.finding)
    }

    /// All that a selection, a count or a shared line looks at, apart from times.
    fn likeness(&self) -> Vec<u8> {
        let finding = &self.finding;
        let bureaus = [finding.bureau, finding.provider, finding.claimant, finding.returns_to()];
        let marks = [
            finding.awaits_reply(),
            finding.duplicate.is_some(),
            finding.decision().is_some(),
            finding.is_changed(),
            finding.is_uncertain(),
        ];
        let line = shared_line(finding).map(|(.., name)| name);

        ((finding.kind(), finding.reason(), line), bureaus, marks).to_packed()
    }
}

impl Findings {
    pub(super) fn stored_of_period(
        store: &Store,
        period: &Range<UnixMillis>,
        selection: &Selection,
        count: usize,
    ) -> anyhow::Result<Self> {
        let parts = store.parts(period)?;
        let mut lister = Lister::of_store(selection, None, store)?;

        for Group { sample, nodes } in store.findings(period)? {
            if Summary::of_all(&nodes).is_some_and(|all| lister.count(&sample.finding, &all, true)) {
                lister.load(store, &sample.finding, nodes, Shown::Latest(count))?;
            }
        }

        let basis = store.basis(parts.records().with_findings());
        Ok(lister.finish(basis, store.bureaus.clone(), parts.figures()?))
    }

    pub(super) fn stored_of_acceptance(
        store: &Store,
        accepted: &Range<UnixMillis>,
        selection: &Selection,
        shown: Shown,
    ) -> anyhow::Result<Self> {
        let mut lister = Lister::of_store(selection, Some(accepted), store)?;
        let mut selected = Vec::new();

        for Group { sample, nodes } in store.findings(&ALWAYS)? {
            let finding = sample.finding;
            let [within, outside] =
                store.split(nodes, |all| all.listed, &accepted_to_arise_in(&finding, accepted))?;

            for (nodes, is_in_period) in [(within, true), (outside, false)] {
                if Summary::of_all(&nodes).is_some_and(|all| lister.count(&finding, &all, is_in_period)) {
                    selected.push((finding.clone(), nodes));
                }
            }
        }

        // Only now is it known which rows are too large to name their records.
        for (finding, nodes) in selected {
            if let Some(leaves) = lister.awaiting.leaves(&finding) {
                store.each(&nodes, &mut |single| {
                    leaves.push(single.summary.listed.first);
                    Ok(())
                })?;
            }
            lister.load(store, &finding, nodes, shown)?;
        }

        let basis = store.basis(store.parts(&ALWAYS)?.records().with_findings());
        Ok(lister.finish(basis, store.bureaus.clone(), Figures::default()))
    }

    /// The selected findings at some claimed times and leaves.
    pub(super) fn stored_at(
        store: &Store,
        claimed: &Range<UnixMillis>,
        positions: &[(u64, u64)],
        selection: &Selection,
    ) -> anyhow::Result<Self> {
        let mut lister = Lister::of_store(selection, None, store)?;

        for Group { sample, nodes } in store.findings(claimed)? {
            if selection.has(&sample.finding) {
                lister.load(store, &sample.finding, store.find(nodes, positions)?, Shown::All)?;
            }
        }
        Ok(lister.finish(store.basis([0; 2]), store.bureaus.clone(), Figures::default()))
    }
}

impl<'a> Lister<'a> {
    fn of_store(
        selection: &'a Selection,
        accepted: Option<&'a Range<UnixMillis>>,
        store: &Store,
    ) -> anyhow::Result<Self> {
        anyhow::ensure!(selection.leaves.is_empty(), "the store does not select by leaf");
        Ok(Self::new(selection, accepted, store.audience))
    }

    /// Lists at least those of some like findings that are shown.
    fn load(
        &mut self,
        store: &Store,
        sample: &Finding,
        mut nodes: Vec<Node>,
        shown: Shown,
    ) -> anyhow::Result<()> {
        let is_by_acceptance = self.accepted.is_some();
        let order = |all: &Summary| if is_by_acceptance { all.listed } else { all.claimed };
        let oldest = |all: &Summary| Reverse(all.oldest);

        let wanted = match shown {
            Shown::Latest(count) => {
                let mut wanted = store.take_greatest(&mut nodes, count, |all| order(all).last)?;
                if sample.state() == State::Open {
                    wanted.extend(store.take_greatest(&mut nodes, count, oldest)?);
                }
                wanted
            }
            // A shared line stands where its first finding would, in either order.
            Shown::Lines if shared_line(sample).is_some() => {
                let mut wanted = store.take_greatest(&mut nodes, 1, |all| Reverse(order(all).first))?;
                wanted.extend(store.take_greatest(&mut nodes, 1, oldest)?);
                wanted
            }
            Shown::Lines | Shown::All => nodes,
        };

        store.each(&wanted, &mut |single| self.list(&store.item(single)?))
    }
}
