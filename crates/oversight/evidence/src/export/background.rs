//! The records that a court needs beside a report that has a finding, a reply or a case: the other side's report, the
//! paperwork that covered the use afterwards, and the grants with their applications. Beside a case, it needs the
//! records that the case is about.

use std::borrow::Cow;
use std::collections::BTreeSet;

use futures::{StreamExt as _, stream};
use muniment_client::{Client, LedgerRecord};
use muniment_core::terms::cited;
use muniment_core::v1::record::Body;
use muniment_core::{Kind, LeafIndex, Reason};
use muniment_findings::{Evaluator, Finding, View};
use muniment_reader::{Ledger, Proof};

use super::{CONCURRENCY, Options};
use crate::Result;
use crate::package::parties::speaks_for;

/// A record to add.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Link {
    Record(LeafIndex),
    /// It is added only if it is a grant, because a report can cite any leaf.
    Cited(LeafIndex),
}

#[derive(Default)]
pub(super) struct Background {
    /// They may have a background of their own.
    pub(super) records: Vec<LedgerRecord>,
    /// The subjects that have corrections, with those applied. They may name other parties and data sets.
    pub(super) corrected: Vec<LedgerRecord>,
    /// Whether a record that the exporter may not read could give a finding another state.
    pub(super) is_uncertain: bool,
    /// Whether a record that belongs to it is deleted, or may have expired.
    pub(super) lacks_expired: bool,
}

/// Whether a record can have a background.
pub(super) fn is_subject(found: &LedgerRecord) -> bool {
    !speaks_for(found.record.as_ref()).is_empty() || !named_in_case(found).is_empty()
}

/// Reads the background of some reports and cases. None of it is confidential, since a package is made to be passed on.
pub(super) async fn read(
    client: &Client,
    options: &Options<'_>,
    subjects: &[LedgerRecord],
) -> Result<Background> {
    let Some(since) = subjects.iter().map(|subject| subject.stub.accepted_at).min() else {
        return Ok(Background::default());
    };
    let proof = if options.is_stale() { Proof::List } else { Proof::Quorum };
    let ledger = Ledger { client, freshness: options.freshness, proof };
    let mut evaluator = Evaluator::open(&ledger, since).await?;

    let views = evaluator.views(subjects).await?;
    let mut links: BTreeSet<Link> = subjects.iter().flat_map(named_in_case).collect();
    let mut lacks_expired = false;
    for (report, view) in subjects.iter().zip(&views).filter(|(_, view)| view.is_in_question()) {
        lacks_expired |= evaluator.other_half(report.leaf).is_none() && evaluator.may_lack_half(report);

        links.extend(evaluator.other_half(report.leaf).map(Link::Record));
        links.extend(evaluator.linked_copies(report.leaf).map(Link::Record));
        links.extend(paperwork(report, view));
    }

    let mut followed: BTreeSet<Link> = subjects.iter().map(|subject| Link::Record(subject.leaf)).collect();
    let mut records = Vec::new();
    while !links.is_empty() {
        links.retain(|link| followed.insert(*link));
        let mut fetched = fetch(client, options, links).await?;
        lacks_expired |= fetched.extract_if(.., |found| found.is_deleted()).count() > 0;

        links = fetched.iter().filter_map(rests_on).collect();
        records.extend(fetched);
    }

    // A member's word on a closing is no evidence.
    let may_lack_decision = |finding: &Finding| finding.is_uncertain() || finding.is_closing_withheld;
    let is_uncertain = views.iter().flat_map(|view| &view.findings).any(may_lack_decision);
    let corrected = subjects.iter().filter_map(|subject| match evaluator.corrections().in_effect(subject) {
        Cow::Owned(corrected) => Some(corrected),
        Cow::Borrowed(_) => None,
    });
    Ok(Background { records, corrected: corrected.collect(), is_uncertain, lacks_expired })
}

/// The records of a case, or the case of a closing.
fn named_in_case(found: &LedgerRecord) -> Vec<Link> {
    let link = |index: u64| Link::Record(LeafIndex(index));

    match found.record.as_ref().and_then(|record| record.body.as_ref()) {
        Some(Body::CaseOpened(case)) => case.leaves.iter().copied().map(link).collect(),
        Some(Body::CaseClosed(closing)) => closing.case.iter().map(|case| link(case.index)).collect(),
        _ => Vec::new(),
    }
}

/// What a report cites before and after its corrections, and what covered it afterwards.
fn paperwork(report: &LedgerRecord, view: &View) -> Vec<Link> {
    let versions = report.record.iter().chain(view.current(report));
    let late = view.findings.iter().filter_map(|finding| finding.late_paperwork);

    let grants = versions.filter_map(cited).map(Link::Cited);
    grants.chain(late.map(|paperwork| Link::Record(LeafIndex(paperwork.leaf)))).collect()
}

/// The record without which another cannot be understood.
fn rests_on(found: &LedgerRecord) -> Option<Link> {
    let record = found.record.as_ref()?;

    match record.body.as_ref()? {
        Body::AuthorisationGranted(grant) => Some(Link::Record(LeafIndex(grant.application?.index))),
        Body::Corrected(correction) => Some(Link::Record(LeafIndex(correction.target?.index))),
        _ => cited(record).map(Link::Cited),
    }
}

async fn fetch(client: &Client, options: &Options<'_>, links: BTreeSet<Link>) -> Result<Vec<LedgerRecord>> {
    let freshness = options.freshness;
    let get = |link: Link| async move {
        let (Link::Record(leaf) | Link::Cited(leaf)) = link;
        (link, Box::pin(client.get_with_expired(leaf, freshness)).await)
    };

    let mut responses = stream::iter(links).map(get).buffered(CONCURRENCY);
    let mut records = Vec::new();
    while let Some((link, response)) = responses.next().await {
        let found = match response {
            Err(error) if error.reason() == Some(Reason::NotFound) => continue,
            response => response?,
        };

        let is_meant =
            matches!(link, Link::Record(_)) || found.stub.kind == Kind::AuthorisationGranted.number();
        if is_meant && !found.stub.confidential {
            records.push(found);
        }
    }
    Ok(records)
}
