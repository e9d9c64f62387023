//! What awaits a bureau's reply, for a program that asks again and again.

use std::collections::BTreeMap;

use muniment_core::follow_up::FindingType;
use muniment_core::{BureauNumber, LeafIndex, UnixMillis};

use crate::follow_up::CaseState;
use crate::read::{Reader, Source};
use crate::reports::{Findings, Selection};

/// The findings and cases that await a reply. Bureaus are given by their names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Waiting {
    /// The bureau that asked.
    pub bureau: String,
    /// Its findings, by type and claimant. The claimant is empty if there is none.
    pub findings: BTreeMap<(FindingType, String), usize>,
    /// The open and the overdue cases against it, and those that it opened, by the accused.
    pub cases: BTreeMap<String, [usize; 2]>,
    /// No finding from before this time awaits a reply, unless a later record changes it. The next read can
    /// start there.
    pub cursor: UnixMillis,
}

impl Waiting {
    /// That of an empty ledger.
    #[must_use]
    pub fn none(bureau: String) -> Self {
        Self {
            cases: [(bureau.clone(), [0; 2])].into(),
            bureau,
            findings: BTreeMap::new(),
            cursor: UnixMillis(0),
        }
    }

    /// Reads the findings from the last read's `cursor`, or from 0, and all cases.
    ///
    /// # Errors
    /// If a call fails.
    pub async fn read(source: &dyn Source, bureau: BureauNumber, cursor: UnixMillis) -> anyhow::Result<Self> {
        let mut reader = Reader::open(source, UnixMillis(0)).await?;
        // The ledger's clock decides what is new, not this machine's.
        let latest = match reader.basis.end.and_then(|end| end.0.checked_sub(1)) {
            Some(last) => source.get(LeafIndex(last)).await?.stub.accepted_at,
            None => UnixMillis(0),
        };
        let selection = Selection { bureau: Some(bureau), unanswered: true, ..Selection::default() };
        let found = Findings::touched_since(&mut reader, cursor.min(latest), &selection).await?;
        let name = |number: u32| reader.bureaus.name(BureauNumber(number));
        let Self { mut findings, mut cases, .. } = Self::none(name(bureau.0));
        for ((kind, claimant), count) in &found.awaiting {
            *findings.entry((*kind, claimant.map(name).unwrap_or_default())).or_default() += count;
        }
        for case in reader.cases().filter(|it| it.awaits_reply()) {
            if let Some(accused) = case.accused().filter(|it| *it == bureau || case.supervisor == bureau.0) {
                cases.entry(name(accused.0)).or_default()[usize::from(case.state == CaseState::Overdue)] += 1;
            }
        }
        let cursor = found.awaiting_since.map_or(latest, |since| since.min(latest));
        Ok(Self { bureau: name(bureau.0), findings, cases, cursor })
    }
}
