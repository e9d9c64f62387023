//! Judges the use of a licence by its issuer's records as corrected.

use std::collections::BTreeSet;

use muniment_core::v1::record::Body;
use muniment_core::{Kind, LeafIndex, Verdict, v1};
use muniment_raft::LedgerView;
use muniment_state_machine::rules::{LICENCE_DECISIONS, LicenceDecision};
use muniment_state_machine::{Leaves as _, LicenceCorrections, Scope};
use parking_lot::Mutex;

use super::leaf_reader::LeafReader;
use super::list_records::ScanLimits;
use super::search::search;
use super::secondary_index::SecondaryIndex;
use crate::refused::ApiResult;

const PAGE: ScanLimits = ScanLimits { records: 1_000, bytes: usize::MAX };

/// No index leads from a record to its corrections, so a node reads each correction once, when first asked.
#[derive(Default)]
pub(crate) struct CorrectedLicences(Mutex<Known>);

#[derive(Default)]
struct Known {
    corrections: LicenceCorrections,
    /// The first leaf that has not been read.
    until: u64,
}

impl CorrectedLicences {
    /// The flags of a use that the issuer's corrections clear. It blocks.
    pub(crate) fn cleared(
        &self,
        index: &SecondaryIndex,
        view: &LedgerView,
        record: &v1::Record,
    ) -> ApiResult<Verdict> {
        let Some(Body::LicenceUsed(used)) = &record.body else { return Ok(Verdict::NONE) };
        let reader = LeafReader::of_node(view, index);
        let decisions = decisions(&reader, used)?;

        let mut known = self.0.lock();
        let question = v1::Question { kinds: vec![Kind::Corrected.number().into()], ..Default::default() };
        let unread = LeafIndex(known.until);
        for_each_match(&reader, &question, Scope::Ledger, unread, |leaf| {
            known.corrections.add(&reader, leaf)
        })?;
        known.until = known.until.max(view.size.0);

        Ok(view.state.read(|state| known.corrections.cleared(state, &decisions, record))?)
    }
}

/// A licence's decisions, except the confidential ones.
fn decisions(reader: &LeafReader<'_>, used: &v1::LicenceUsed) -> ApiResult<Vec<LicenceDecision>> {
    let names = reader.view.state.names();
    let bureau = names.bureau(&used.issuer);
    let own_names =
        names.own_names().filter(|(_, owner)| Some(*owner) == bureau).map(|(name, _)| name.to_owned());
    let issuers: BTreeSet<String> = own_names.chain([used.issuer.clone()]).collect();

    let question = v1::Question {
        kinds: LICENCE_DECISIONS.iter().map(|kind| kind.number().into()).collect(),
        providers: Vec::from_iter(issuers),
        licences: vec![used.licence.clone()],
        ..Default::default()
    };

    let mut decisions = Vec::new();
    for_each_match(reader, &question, Scope::Providers, LeafIndex(0), |leaf| {
        let stub = reader.stub(leaf)?;
        decisions.extend(reader.record(leaf, &stub)?.map(|record| (leaf, stub, record)));
        Ok(())
    })?;
    Ok(decisions)
}

fn for_each_match(
    reader: &LeafReader<'_>,
    question: &v1::Question,
    scope: Scope,
    mut from: LeafIndex,
    mut visit: impl FnMut(LeafIndex) -> ApiResult<()>,
) -> ApiResult<()> {
    let end = reader.view.size.next_leaf();
    while from < end {
        let page = search(reader.index, reader.view, question, scope, from..end, PAGE)?;
        page.leaves.into_iter().try_for_each(&mut visit)?;
        from = page.until;
    }
    Ok(())
}
