//! Makes a list from a store's findings. It reads only those that the list shows.

use std::cmp::Reverse;
use std::ops::Range;

use muniment_core::UnixMillis;
use muniment_findings::exchanges::Days;
use muniment_findings::packing::Packed as _;
use muniment_findings::reports::{
    Entry, Findings, Lister, Omissions, Selection, Shown, Uses, accepted_to_arise_in, shared_line,
};
use muniment_findings::summary::{Position, Summary};
use muniment_findings::{ALWAYS, Figures, Finding, Known, State};
use muniment_reader::{Basis, Error, Result};

use crate::store::{Group, Item, Node, Store};
use crate::unanswered;

impl Known for Store {
    fn findings_of_acceptance(
        &self,
        accepted: &Range<UnixMillis>,
        selection: &Selection,
    ) -> Option<Findings> {
        self.answer_if_current(|| of_acceptance(self, accepted, selection, Shown::All))
    }

    fn findings_at(
        &self,
        claimed: &Range<UnixMillis>,
        positions: &[Position],
        selection: &Selection,
    ) -> Option<Findings> {
        self.answer_if_current(|| at(self, claimed, positions, selection))
    }

    fn last_uses(&self, days: Days, visit: &mut dyn FnMut(u64, Uses, Omissions)) -> Option<Basis> {
        self.answer(|| {
            for day in self.days(days).rev() {
                let (uses, omissions) = self.uses(day)?;
                visit(day, uses, omissions);
            }
            Ok(self.basis([0; 2]))
        })
    }
}

impl Item for Entry {
    fn summary(&self) -> Summary {
        Summary::of_finding(&self.finding)
    }

    /// All that a selection, a count or a shared line looks at, apart from times.
    fn likeness(&self) -> Vec<u8> {
        let finding = &self.finding;
        let late_by = finding.delayed_paperwork().map(|paperwork| paperwork.bureau);
        let word_of = Some(finding.word_of());
        let bureaus =
            [finding.bureau, finding.provider, finding.claimant, finding.returns_to(), late_by, word_of];
        let marks = [
            finding.awaits_reply(),
            finding.duplicate.is_some(),
            finding.decision().is_some(),
            finding.is_changed(),
            finding.is_uncertain(),
            finding.is_of_sibling,
        ];
        let line = shared_line(finding).map(|(.., name)| name);

        ((finding.kind(), finding.reason(), line), bureaus, marks).to_packed()
    }
}

pub(super) fn of_period(
    store: &Store,
    period: &Range<UnixMillis>,
    selection: &Selection,
    count: usize,
) -> Result<Findings> {
    let parts = store.parts(period)?;
    let mut lister = lister(selection, None, store)?;

    for Group { sample, nodes } in store.findings(period)? {
        if Node::summary_of(&nodes).is_some_and(|all| lister.count(&sample.finding, &all, true)) {
            load(&mut lister, store, &sample.finding, nodes, Shown::Latest(count))?;
        }
    }

    let basis = store.basis(parts.records().with_findings());
    Ok(lister.finish(basis, store.bureaus.clone(), parts.figures()?))
}

pub(super) fn of_acceptance(
    store: &Store,
    accepted: &Range<UnixMillis>,
    selection: &Selection,
    shown: Shown,
) -> Result<Findings> {
    let mut lister = lister(selection, Some(accepted), store)?;
    let mut selected = Vec::new();

    for Group { sample, nodes } in store.findings(&ALWAYS)? {
        let finding = sample.finding;
        let [within, outside] =
            store.split(nodes, |all| all.listed, &accepted_to_arise_in(&finding, accepted))?;

        for (nodes, is_in_period) in [(within, true), (outside, false)] {
            if Node::summary_of(&nodes).is_some_and(|all| lister.count(&finding, &all, is_in_period)) {
                selected.push((finding.clone(), nodes));
            }
        }
    }

    // Only now is it known which rows are too large to name their records.
    for (finding, nodes) in selected {
        if let Some(leaves) = lister.awaiting.leaves(&finding) {
            store.each::<Error>(&nodes, &mut |single| {
                leaves.push(single.summary.listed.first);
                Ok(())
            })?;
        }
        load(&mut lister, store, &finding, nodes, shown)?;
    }

    let basis = store.basis(store.parts(&ALWAYS)?.records().with_findings());
    Ok(lister.finish(basis, store.bureaus.clone(), Figures::default()))
}

/// The selected findings at some claimed times and leaves.
fn at(
    store: &Store,
    claimed: &Range<UnixMillis>,
    positions: &[Position],
    selection: &Selection,
) -> Result<Findings> {
    let mut lister = lister(selection, None, store)?;

    for Group { sample, nodes } in store.findings(claimed)? {
        if selection.has(&sample.finding) {
            load(&mut lister, store, &sample.finding, store.find(nodes, positions)?, Shown::All)?;
        }
    }
    Ok(lister.finish(store.basis([0; 2]), store.bureaus.clone(), Figures::default()))
}

fn lister<'a>(
    selection: &'a Selection,
    accepted: Option<&'a Range<UnixMillis>>,
    store: &Store,
) -> Result<Lister<'a>> {
    if !selection.leaves.is_empty() {
        return Err(unanswered("the store does not select by leaf"));
    }
    Ok(Lister::new(selection, accepted, store.audience))
}

/// Lists at least those of some like findings that are shown.
fn load(
    lister: &mut Lister<'_>,
    store: &Store,
    sample: &Finding,
    mut nodes: Vec<Node>,
    shown: Shown,
) -> Result<()> {
    let is_by_acceptance = lister.accepted.is_some();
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

    store.each(&wanted, &mut |single| lister.list(&store.item(single)?))
}
