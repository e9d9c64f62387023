//! Lists records by their corrected values. A member selects by the stated ones.

use std::collections::BTreeSet;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use muniment_client::{LedgerRecord, ListOptions};
use muniment_core::v1::Question;
use muniment_findings::Evaluator;
use muniment_findings::search::{corrected_since, depends_on_corrections};
use muniment_io::console;
use muniment_reader::{Corrections, Ledger};

use super::{Listing, sort_key};
use crate::cli::RowsFormat;
use crate::commands::period::Period;
use crate::commands::retention::note_floor;
use crate::commands::views;

const PAGE_SIZE_MAX: usize = 1_000;

/// What a list selects.
pub(in crate::commands) struct Selection<'a> {
    pub(in crate::commands) ledger: &'a Ledger<'a>,
    pub(in crate::commands) options: ListOptions,
    pub(in crate::commands) period: &'a Period,
    pub(in crate::commands) limit: usize,
    /// Whether it is sorted by occurrence, instead of by leaf.
    pub(in crate::commands) is_by_time: bool,
}

/// The matches that a limit leaves out.
#[derive(Default)]
struct LeftOut {
    count: u64,
    first_leaf: Option<u64>,
}

impl<'a> Selection<'a> {
    /// Reads the corrections, if any can change the list, or its values as CSV has them.
    pub(in crate::commands) async fn evaluator(
        &self,
        output: RowsFormat,
    ) -> anyhow::Result<Option<Evaluator<'a>>> {
        self.period.check()?;

        let question = self.question();
        if !depends_on_corrections(&question) && output != RowsFormat::Csv {
            return Ok(None);
        }
        views::selecting_evaluator(self.ledger, corrected_since(&question)).await
    }

    /// Reads the first records that are selected, and whose corrected version `is_match` accepts. Prints where to
    /// continue, and which records lack a checkpoint and rest on one member's word.
    pub(in crate::commands) async fn read(
        &self,
        mut evaluator: Option<&mut Evaluator<'_>>,
        mut is_match: impl FnMut(&LedgerRecord) -> bool,
    ) -> anyhow::Result<Listing> {
        let question = self.question();
        let no_corrections = Corrections::default();
        let mut listing = Listing::new();
        let mut left_out = LeftOut::default();

        let mut gained = BTreeSet::new();
        if let Some(evaluator) = &mut evaluator {
            for record in Box::pin(evaluator.corrected_matches(&evaluator.unexpired(&question))).await? {
                gained.insert(record.leaf);
                let corrected = evaluator.corrections().in_effect(&record);
                if record.leaf >= self.options.from && is_match(&corrected) {
                    self.offer(&mut listing, &mut left_out, &record, &corrected)?;
                }
            }
        }

        let wanted = if self.is_by_time { usize::MAX } else { self.limit.saturating_add(1) };
        let page_size = u32::try_from(wanted.min(PAGE_SIZE_MAX)).ok();
        let mut lists = Vec::new();
        for filter in self.period.filters(self.options.filter.clone())? {
            lists.push(
                self.ledger.list_unexpired(ListOptions { filter, page_size, ..self.options.clone() }).await?,
            );
        }
        let mut found = Box::pin(stream::iter(lists).flatten());

        let mut unclear = 0_u64;
        while let Some(record) = found.try_next().await? {
            if question.flags_any != 0 && record.stub.verdict.0 & question.flags_any == 0 {
                continue;
            }
            if let Some(evaluator) = &mut evaluator
                && self.period.overlaps(&record)
            {
                evaluator.cover_corrections(record.stub.accepted_at).await?;
            }

            let corrections = evaluator.as_deref().map_or(&no_corrections, Evaluator::corrections);
            let corrected = corrections.in_effect(&record);
            if !self.period.overlaps(&corrected) || !is_match(&corrected) {
                unclear += u64::from(self.period.may_overlap(&record));
                continue;
            }

            if !gained.contains(&record.leaf) {
                self.offer(&mut listing, &mut left_out, &record, &corrected)?;
            }

            let is_past_limit = left_out.first_leaf.is_some_and(|leaf| leaf <= record.leaf.0);
            if is_past_limit && !self.is_by_time {
                break;
            }
        }

        if self.ledger.floor_within(&question).await?.is_some() {
            note_floor(self.ledger.client).await?;
        }
        self.note_omissions(&left_out, unclear)?;
        listing.note_unproven()?;
        Ok(listing)
    }

    /// Adds a record, and leaves out the last one if there are then too many.
    fn offer(
        &self,
        listing: &mut Listing,
        left_out: &mut LeftOut,
        record: &LedgerRecord,
        corrected: &LedgerRecord,
    ) -> anyhow::Result<()> {
        let key = sort_key(corrected, self.is_by_time);
        if listing.len() < self.limit {
            return Ok(listing.add(key, record)?);
        }

        let displaced = listing.records.last_key_value().map(|(last, _)| *last).filter(|last| key < *last);
        if let Some(last) = displaced {
            listing.records.remove(&last);
            listing.add(key, record)?;
        }

        let (_, leaf) = displaced.unwrap_or(key);
        left_out.count += 1;
        left_out.first_leaf = Some(left_out.first_leaf.map_or(leaf, |first| first.min(leaf)));
        Ok(())
    }

    fn note_omissions(&self, left_out: &LeftOut, unclear: u64) -> anyhow::Result<()> {
        let count = left_out.count;
        match left_out.first_leaf {
            Some(_) if self.is_by_time => {
                console::note(format_args!("{count} later records also match: raise --limit to see them"))?;
            }
            Some(leaf) => {
                console::note(format_args!(
                    "more records match: continue with --from {leaf}, or raise --limit"
                ))?;
            }
            None => {}
        }

        if unclear > 0 {
            console::note(format_args!(
                "{unclear} withheld records have a time range that starts before --since and may overlap \
                 the period: ask their bureaus"
            ))?;
        }
        Ok(())
    }

    /// The filter and the period as a question.
    fn question(&self) -> Question {
        let filter = self.options.filter.clone().unwrap_or_default();
        Question {
            kinds: filter.kinds.iter().map(|kind| kind.cast_unsigned()).collect(),
            submitters: Vec::from_iter(filter.submitter),
            flags_any: filter.flags_any,
            ..self.period.question()
        }
    }
}
