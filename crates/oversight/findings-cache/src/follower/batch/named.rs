//! Keeps the records that corrections, replies and cases name, and makes their days dirty.

use std::collections::BTreeSet;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use muniment_client::LedgerRecord;
use muniment_core::follow_up::ToldClosing;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Question, Record};
use muniment_core::{Kind, LeafIndex};
use muniment_findings::context::expired_report_time;
use muniment_findings::follow_up::Reply;
use muniment_findings::read::{sort_of_report, spellings};
use muniment_findings::sum::Sign;
use muniment_reader::corrections::copies::content;
use muniment_reader::reads::{CONCURRENCY, is_permitted, scan_until};
use muniment_reader::statement::Statement;
use muniment_reader::{DAY_MS, Error, Result};

use super::Batch;
use crate::follower::reach::{Since, Topic, id_hash, versions};
use crate::follower::rows::Shelf;
use crate::follower::schedule::Cause;

/// How many named records are in memory at a time.
const NAMED_AT_ONCE: usize = 4_096;

/// The earlier leaves that a correction, a reply, a case or a closing is about.
pub(super) fn named_by(found: &LedgerRecord) -> Vec<LeafIndex> {
    let mut leaves: Vec<LeafIndex> = match found.record.as_ref().and_then(|record| record.body.as_ref()) {
        Some(Body::Corrected(corrected)) => {
            corrected.target.iter().map(|leaf| LeafIndex(leaf.index)).collect()
        }
        Some(Body::Annotated(_)) => Reply::of(found).iter().flat_map(Reply::named).collect(),
        Some(Body::CaseOpened(opened)) => opened.leaves.iter().copied().map(LeafIndex).collect(),
        Some(Body::CaseClosed(closed)) => closed.case.iter().map(|leaf| LeafIndex(leaf.index)).collect(),
        _ => Vec::new(),
    };

    leaves.retain(|leaf| *leaf < found.leaf);
    leaves
}

impl Batch<'_> {
    /// Asks a member which records the withheld closings are about.
    pub(super) async fn read_told_closings(&mut self) -> Result<()> {
        let mut closings = std::mem::take(&mut self.pending.withheld_closings);
        if std::mem::take(&mut self.memory.state.must_check_closings) {
            self.memory.rows.records(&Shelf::FollowUp.key(&[]), &mut |found| {
                let is_closing = found.stub.kind == Kind::CaseClosed.number() && !found.stub.confidential;
                closings.extend((is_closing && found.is_withheld()).then_some(found.leaf));
                Ok(())
            })?;
        }

        let ledger = self.scene.ledger;
        let ask = |closing| async move { Ok::<_, Error>((closing, ledger.told_closing(closing).await?)) };
        let mut responses = stream::iter(closings).map(ask).buffered(CONCURRENCY).boxed();

        while let Some((closing, told)) = responses.try_next().await? {
            let key = Shelf::ToldClosings.key(&[closing.0]);
            let known: Option<ToldClosing> = self.memory.rows.get(&key)?;

            if let Some(told) = told.filter(|told| known.as_ref() != Some(told)) {
                self.pending.named.extend(told.leaves.iter().filter(|leaf| **leaf < closing));
                self.memory.rows.put(key, &told);
            }
        }
        Ok(())
    }

    pub(super) async fn keep_named(&mut self) -> Result<()> {
        let mut done = BTreeSet::new();

        while !self.pending.named.is_empty() {
            let leaves =
                Vec::from_iter(std::iter::from_fn(|| self.pending.named.pop_last()).take(NAMED_AT_ONCE));
            let new = Vec::from_iter(leaves.into_iter().filter(|leaf| done.insert(*leaf)));
            let records = self.fetch(new).await?;

            for found in records.values() {
                self.keep_one(found)?;
            }
            self.unfold().await?;

            for found in records.values() {
                for copy in self.copies_of(found)? {
                    self.refile(&copy).await?;
                }
            }
        }
        Ok(())
    }

    fn keep_one(&mut self, found: &LedgerRecord) -> Result<()> {
        self.memory.rows.put(Shelf::Named.key(&[found.leaf.0]), found);
        self.memory.corrections.add_target(found);

        // An expired report is not kept, but its day lists what people have established about it.
        if found.is_deleted() {
            self.memory.state.schedule.mark(Cause::Named, expired_report_time(found).0 / DAY_MS);
        }

        // What is said about a correction or a case passes on to its records. Nothing passes through a reply.
        if [Kind::Corrected, Kind::CaseOpened].map(Kind::number).contains(&found.stub.kind) {
            self.pending.named.extend(named_by(found));
        }
        if self.memory.corrections.of(found).next().is_some() {
            self.note_decision(found, true)?;
        }

        let Some(record) = found.record.as_ref().filter(|record| Statement::of(record).is_some()) else {
            return Ok(());
        };
        if sort_of_report(found.stub.kind).is_none() && self.memory.rows.kept(found.leaf)?.is_none() {
            self.count(found, &self.scene.plain.view(found), Sign::Minus);
            self.keep(found);
        }
        self.crowd(found, record)
    }

    /// A kept record, with the earlier reports that it repeats. They share its corrections.
    fn copies_of(&self, found: &LedgerRecord) -> Result<Vec<LedgerRecord>> {
        let mut copies = Vec::from_iter(self.memory.rows.kept(found.leaf)?);
        let stated = found.record.as_ref().and_then(Statement::of);
        let Some((stated, own)) = stated.zip(content(found)) else { return Ok(copies) };

        self.memory.rows.kept_by_id(&[id_hash(stated.exchange), found.stub.occurred_at.0], &mut |other| {
            if other.leaf < found.leaf && content(other) == Some(own) {
                copies.push(other.clone());
            }
            Ok(())
        })?;
        Ok(copies)
    }

    /// Files a kept record again, with its corrections.
    async fn refile(&mut self, found: &LedgerRecord) -> Result<()> {
        let versions = versions(found, &self.memory.corrections);
        let reach = self.file(Cause::Named, found, &versions, Sign::Plus);
        let [_, .., current] = &versions[..] else { return Ok(()) };

        versions.iter().for_each(|version| self.memory.add_names(self.scene, found, version));
        reach.days.iter().for_each(|days| self.pending.near_reporters.insert(days.window(reach.is_delivery)));
        self.raise(Topic::quota(found), Since { leaf: found.leaf, ..Since::default() });

        if reach.ids.len() > 1 {
            for id in
                BTreeSet::from_iter(versions.iter().filter_map(Statement::of).map(|version| version.exchange))
            {
                self.memory.state.corrected_ids.insert(id_hash(id));
                Box::pin(self.crowd_id(found, current, id)).await?;
            }
        }
        self.crowd(found, current)
    }

    /// Unfolds the submitter's reports with an ID, whatever their days and parties. They decide whether the correction
    /// of that ID clears a flag S03.
    async fn crowd_id(&mut self, found: &LedgerRecord, current: &Record, id: &str) -> Result<()> {
        let Some(statement) = Statement::of(current) else { return Ok(()) };
        let today = &self.scene.plain.owners.today;
        let [providers, consumers] = statement.parties.map(|name| today.names_of(&name.to_owned()).to_vec());

        let all = Question {
            kinds: vec![found.stub.kind.into()],
            submitters: vec![found.stub.submitter.0],
            exchanges: spellings(id).into(),
            ..Question::default()
        };
        let scopes = [
            all.clone(),
            Question { providers, ..all.clone() },
            Question { consumers, ..all.clone() },
            Question { authorisations: statement.cited.iter().map(|leaf| leaf.0).collect(), ..all },
        ];

        let ledger = self.scene.ledger;
        let end = Some(self.memory.state.end);
        let mut crowd =
            |other: &LedgerRecord| other.record.as_ref().map_or(Ok(()), |record| self.crowd(other, record));

        for question in scopes {
            if question.check().is_ok() && is_permitted(scan_until(ledger, question, end, &mut crowd).await)?
            {
                break;
            }
        }
        Ok(())
    }
}
