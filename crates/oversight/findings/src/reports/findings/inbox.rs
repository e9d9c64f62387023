//! A bureau's inbox.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;

use muniment_core::{BureauNumber, UnixMillis};
use muniment_reader::{Basis, Bureaus, OnFile as _, Result, Source};
use serde::Serialize;
use serde_json::Value;

use super::{Entry, Findings, Selection, SortKey};
use crate::cases::AwaitingCase;
use crate::figures::{Audience, Span};
use crate::finding::{Finding, FindingType};
use crate::read::Evaluator;
use crate::reports::Array;
use crate::sum::{Sign, Sum as _};
use crate::summary::{Position, Summary};

/// A row with more findings does not name their records.
const ROW_LEAVES_MAX: usize = 10_000;

/// The findings that arose in a period of the ledger's time, and the cases that await a reply.
pub struct Inbox {
    /// The findings.
    pub findings: Findings,
    /// Which were selected.
    pub selection: Selection,
    /// The cases, whomever they are against.
    pub cases: Vec<AwaitingCase>,
}

impl Inbox {
    /// Reads the findings that `select` chooses, given the bureaus' names.
    pub async fn read(
        source: &dyn Source,
        accepted: &Range<UnixMillis>,
        select: impl Fn(&Bureaus) -> Result<Selection>,
    ) -> Result<Self> {
        let mut evaluator = Evaluator::for_periods(source).await?;
        let selection = select(&evaluator.bureaus)?;
        let findings = Box::pin(Findings::read_accepted(&mut evaluator, accepted, &selection)).await?;
        Ok(Self { findings, selection, cases: evaluator.awaiting_cases() })
    }
}

/// The findings of one type and claimant that await a reply. A reply to the whole row names its records and
/// ends at its time, so that it covers nothing else.
#[derive(Default)]
struct Awaiting {
    span: Span,
    leaves: Vec<Position>,
    until_ms: u64,
}

#[derive(Default)]
pub struct AwaitingRows {
    inbox_of: Option<BureauNumber>,
    rows: BTreeMap<(FindingType, Option<u32>), Awaiting>,
}

impl AwaitingRows {
    pub(super) const fn of(inbox_of: Option<BureauNumber>) -> Self {
        Self { inbox_of, rows: BTreeMap::new() }
    }

    fn row(&mut self, finding: &Finding) -> Option<&mut Awaiting> {
        // What has returned to a supervisor may await the reply of another bureau.
        let is_own = self.inbox_of.is_none_or(|bureau| finding.bureau == Some(bureau.0));
        (is_own && finding.awaits_reply())
            .then(|| self.rows.entry((finding.kind(), finding.claimant)).or_default())
    }

    /// Counts some findings that are all like `finding`.
    pub(super) fn count(&mut self, finding: &Finding, all: &Summary) {
        let Some(row) = self.row(finding) else { return };
        let (last_accepted_ms, _) = all.listed.last;

        row.span.merge(all.span(), Sign::Plus);
        row.until_ms = row.until_ms.max(last_accepted_ms.saturating_add(1));
    }

    /// The records of a finding's row, if it has one that names them.
    pub fn leaves(&mut self, finding: &Finding) -> Option<&mut Vec<Position>> {
        let row = self.row(finding)?;
        (row.span.count <= ROW_LEAVES_MAX).then_some(&mut row.leaves)
    }

    fn into_json(self) -> Vec<AwaitingJson> {
        let rows = self.rows.into_iter().map(|((kind, claimant), mut row)| {
            row.leaves.sort_unstable();
            let leaves: Vec<u64> = row.leaves.iter().map(|(_, leaf)| *leaf).collect();

            AwaitingJson {
                r#type: kind.name(),
                claimant,
                count: row.span.count,
                first_ms: row.span.first_ms,
                last_ms: row.span.last_ms,
                leaves: (row.span.count <= ROW_LEAVES_MAX).then_some(leaves),
                until_ms: row.until_ms,
            }
        });
        rows.collect()
    }
}

impl Findings {
    /// The JSON of a list by acceptance, shortened to `count` of each sort.
    pub fn inbox(self, count: usize) -> Result<Value> {
        let found = self.shortened(count)?;

        let inbox = InboxJson {
            basis: &found.basis,
            reader: found.audience,
            findings: Array(&found.listed, &found.bureaus),
            awaiting: found.awaiting.into_json(),
        };
        serde_json::to_value(inbox).map_err(io::Error::from).on_file("list the findings")
    }
}

/// The JSON of [`Findings::inbox`].
#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
pub struct InboxJson<'a> {
    basis: &'a Basis,
    reader: Audience,
    /// The latest of each group that concern the bureau or return to it, ascending by acceptance.
    #[cfg_attr(feature = "typescript", ts(as = "Vec<super::entry::ListedFindingJson<'a>>"))]
    findings: Array<'a, SortKey, Entry>,
    awaiting: Vec<AwaitingJson>,
}

/// The findings of one type and source that await a reply. They must never be summed.
#[derive(Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS))]
struct AwaitingJson {
    #[cfg_attr(feature = "typescript", ts(type = "FindingType"))]
    r#type: &'static str,
    /// The bureau's own records have none, nor has a name without an owner.
    claimant: Option<u32>,
    count: usize,
    first_ms: u64,
    last_ms: u64,
    /// Their records, unless they are very many.
    leaves: Option<Vec<u64>>,
    /// Limits a reply to the findings that are counted here.
    until_ms: u64,
}
