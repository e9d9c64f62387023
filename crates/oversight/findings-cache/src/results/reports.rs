//! Makes the reports from a store's counts and lists.

use std::collections::BTreeMap;
use std::ops::Range;

use muniment_core::{BureauNumber, UnixMillis};
use muniment_findings::exchanges::{Exchange, Report};
use muniment_findings::packing::Packed as _;
use muniment_findings::read::Sink as _;
use muniment_findings::reports::{Cases, Effectiveness, ExchangeLister, Listed, Reconciliation, Tally};
use muniment_findings::summary::Summary;
use muniment_findings::{ALWAYS, Waiting, WaitingCounter};
use muniment_reader::Result;

use crate::store::{Group, Item, Node, Store, StoredCases};
use crate::unanswered;

impl Item for Exchange {
    fn summary(&self) -> Summary {
        Summary::of_one((self.counted_at().0, self.first().leaf), self.sort_key())
    }

    fn likeness(&self) -> Vec<u8> {
        (self.status() as usize, self.bureaus()).to_packed()
    }

    fn is_whole(&self) -> bool {
        !self.reports.is_empty() && self.reports.iter().all(Report::is_whole)
    }
}

pub(super) fn reconciliation(
    store: &Store,
    period: &Range<UnixMillis>,
    Listed { matched, count, .. }: Listed<'_>,
    mut lister: ExchangeLister<'_>,
) -> Result<Reconciliation> {
    if matched && count > 0 {
        return Err(unanswered("the store only counts the matched exchanges"));
    }
    let parts = store.parts(period)?;

    let groups = if count == 0 { Vec::new() } else { store.exchanges(period)? };
    let mut by_status = BTreeMap::<_, Vec<_>>::new();
    for Group { sample, nodes } in groups.into_iter().filter(|group| lister.is_listed(&group.sample)) {
        by_status.entry(sample.status()).or_default().extend(nodes);
    }

    for mut nodes in by_status.into_values() {
        let latest = store.take_greatest(&mut nodes, count, |all| all.listed.last)?;
        store.each(&latest, &mut |single| lister.exchange(&store.item(single)?))?;
    }

    let basis = store.basis(parts.records().reports());
    lister.finish(basis, store.bureaus.clone(), store.audience, parts.figures()?, parts.totals()?)
}

pub(super) fn effectiveness(
    store: &Store,
    periods: [Range<UnixMillis>; 2],
    terminals: u16,
) -> Result<Effectiveness> {
    let tally = |period| -> Result<Tally> {
        let parts = store.parts(period)?;
        Ok(parts.tally()?.with(parts.totals()?, parts.figures()?))
    };
    let before = tally(&periods[0])?;
    let after = tally(&periods[1])?;

    let basis = store.basis([before.records + after.records, before.withheld + after.withheld]);
    Ok(Effectiveness::new(periods, [before, after], terminals, store.bureaus.clone(), store.audience, basis))
}

pub(super) fn cases(store: &Store, now: UnixMillis) -> Result<Cases> {
    if store.lag().own_records_behind > 0 {
        return Err(unanswered("the store does not have your latest records yet"));
    }

    let StoredCases { cases, has_withheld } = store.all_cases(now)?;
    Ok(Cases { list: cases, has_withheld, bureaus: store.bureaus.clone(), basis: store.basis([0; 2]) })
}

/// Its cursor is 0.
pub(super) fn waiting(store: &Store, bureau: BureauNumber, now: UnixMillis) -> Result<Waiting> {
    let count = |nodes: &[Node]| Node::summary_of(nodes).map_or(0, |all| all.count);
    let mut counter = WaitingCounter::new(bureau, &store.bureaus, now);

    for Group { sample, nodes } in store.findings(&ALWAYS)? {
        let all = count(&nodes);
        let [recent, _] = store.split(nodes, |all| all.claimed, &counter.recent)?;
        counter.count(&sample.finding, all, count(&recent));
    }
    Ok(counter.finish(store.cases()))
}
