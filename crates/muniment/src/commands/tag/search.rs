//! Finds the uses of one person's data among one bureau's records.
//!
//! Anybody can copy a tag, an exchange ID or a licence into a record. Every question therefore names the
//! bureau as the submitter, and the client checks each record against its question.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::{Client, LedgerRecord, QueryError, QueryOptions};
use muniment_core::question::VALUES_MAX;
use muniment_core::tag::Year;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Period, Question};
use muniment_core::{BureauNumber, Kind, LeafIndex, Reason};
use muniment_proto::record_filter::RecordName;

use crate::commands::corrected::day_of;
use crate::commands::corrections::Corrections;
use crate::commands::party::Parties;
use crate::commands::{query, stale};

type Records = BTreeMap<LeafIndex, LedgerRecord>;

pub(super) struct Search<'a> {
    client: &'a Client,
    bureau: BureauNumber,
    is_proven: bool,
    /// What the first answer covers. The later ones cover at least as much.
    pub(super) extent: Option<String>,
    /// The leaves that name the person, but whose access is not found or not readable.
    pub(super) unresolved: BTreeSet<LeafIndex>,
}

pub(super) fn body(found: &LedgerRecord) -> Option<&Body> {
    found.record.as_ref()?.body.as_ref()
}

fn of_kinds(kinds: &[Kind]) -> Question {
    Question { kinds: kinds.iter().map(|kind| kind.number().into()).collect(), ..Question::default() }
}

impl<'a> Search<'a> {
    pub(super) const fn new(client: &'a Client, bureau: BureauNumber, is_proven: bool) -> Self {
        Self { client, bureau, is_proven, extent: None, unresolved: BTreeSet::new() }
    }

    /// The years whose keys the bureau has recorded as destroyed.
    pub(super) async fn destroyed_keys(&mut self) -> anyhow::Result<BTreeMap<Year, LeafIndex>> {
        let year = |found: &LedgerRecord| match body(found)? {
            Body::SubjectKeyDestroyed(it) => Some((Year::new(it.key_id.parse().ok()?)?, found.leaf)),
            _ => None,
        };
        Ok(self.ask(of_kinds(&[Kind::SubjectKeyDestroyed])).await?.values().filter_map(year).collect())
    }

    /// The accesses and licence uses that concern the person with these tags.
    pub(super) async fn uses(&mut self, tags: &[Vec<u8>]) -> anyhow::Result<Records> {
        let mut found =
            self.by(tags, |subject_tags| Question { subject_tags, ..Question::default() }).await?;
        found.extend(self.by(tags, |holder_tags| Question { holder_tags, ..Question::default() }).await?);
        let mut found = self.with_disclosed(found).await?;
        let (listed, licensed) = (self.listed_accesses(&found).await?, self.licence_uses(&found).await?);
        found.extend(listed.into_iter().chain(licensed));
        found.retain(|_, it| matches!(body(it), Some(Body::AccessExecuted(_) | Body::LicenceUsed(_))));
        Ok(found)
    }

    /// The bureau's corrections since the first of these records.
    pub(super) async fn corrections(&mut self, records: &Records) -> anyhow::Result<Corrections> {
        let mut corrections = Corrections::default();
        if let Some(first) = records.values().next() {
            let accepted = Some(Period { from_ms: day_of(first).0, to_ms: 0 });
            let found = self.ask(Question { accepted, ..of_kinds(&[Kind::Corrected]) }).await?;
            found.values().for_each(|correction| corrections.add(correction));
        }
        Ok(corrections)
    }

    /// Replaces each disclosure by its target, if that is an earlier confidential record of the bureau.
    async fn with_disclosed(&mut self, found: Records) -> anyhow::Result<Records> {
        let mut resolved = Records::new();
        for (leaf, record) in found {
            let Some(Body::Disclosed(disclosed)) = body(&record) else {
                resolved.insert(leaf, record);
                continue;
            };
            let Some(target) = disclosed.target.map(|it| LeafIndex(it.index)).filter(|it| *it < leaf) else {
                continue;
            };
            let target = Box::pin(self.client.get(RecordName::Leaf(target), stale::freshness())).await?;
            if target.stub.submitter == self.bureau && target.stub.confidential {
                self.unresolved.extend(target.is_withheld().then_some(leaf));
                resolved.insert(target.leaf, target);
            }
        }
        Ok(resolved)
    }

    /// The accesses that the `subjects_listed` records belong to. A confidential one needs a disclosure: its
    /// own, or the list's.
    async fn listed_accesses(&mut self, found: &Records) -> anyhow::Result<Records> {
        let lists = found.values().filter_map(|it| match body(it)? {
            Body::SubjectsListed(listed) => Some((it, listed)),
            _ => None,
        });
        let exchanges: Vec<_> = lists.clone().map(|(_, listed)| listed.exchange.clone()).collect();
        let question = |exchanges| Question { exchanges, ..of_kinds(&[Kind::AccessExecuted]) };
        let (candidates, mut accesses) = (self.by(&exchanges, question).await?, Records::new());
        for (list, listed) in lists {
            let is_listed = |candidate: &&LedgerRecord| {
                matches!(body(candidate), Some(Body::AccessExecuted(it))
                    if (&it.exchange, it.side, &it.subject_set) == (&listed.exchange, listed.side, &listed.subject_set))
            };
            let matches: Vec<_> = candidates.values().filter(is_listed).collect();
            self.unresolved.extend(matches.is_empty().then_some(list.leaf));
            let open = matches.into_iter().filter(|it| list.stub.confidential || !it.stub.confidential);
            accesses.extend(open.map(|it| (it.leaf, it.clone())));
        }
        Ok(accesses)
    }

    /// The uses that name no holder, of the licences that were issued to the person.
    async fn licence_uses(&mut self, found: &Records) -> anyhow::Result<Records> {
        let held = found.values().filter_map(|it| match body(it)? {
            Body::LicenceIssued(issued) => Some((&issued.licence, &issued.issuer)),
            _ => None,
        });
        let held: BTreeSet<_> = held.collect();
        let licences: Vec<_> = held.iter().map(|(licence, _)| (*licence).clone()).collect();
        let question = |licences| Question { licences, ..of_kinds(&[Kind::LicenceUsed, Kind::Disclosed]) };
        let uses = self.by(&licences, question).await?;
        let mut uses = self.with_disclosed(uses).await?;
        let parties = if uses.is_empty() { Parties::default() } else { Parties::read(self.client).await? };
        uses.retain(|_, it| {
            matches!(body(it), Some(Body::LicenceUsed(used)) if used.holder_tag.is_empty()
                && parties.names_of(&used.issuer).iter().any(|issuer| held.contains(&(&used.licence, issuer))))
        });
        Ok(uses)
    }

    /// The records that have any of the values. There are none without values, although an empty list in a
    /// question would match every record.
    async fn by<T: Clone + Ord>(
        &mut self,
        values: &[T],
        question: impl Fn(Vec<T>) -> Question,
    ) -> anyhow::Result<Records> {
        let values = Vec::from_iter(values.iter().cloned().collect::<BTreeSet<_>>());
        let mut found = Records::new();
        for chunk in values.chunks(VALUES_MAX) {
            found.extend(self.ask(question(chunk.to_vec())).await?);
        }
        Ok(found)
    }

    async fn ask(&mut self, question: Question) -> anyhow::Result<Records> {
        let question = Question { submitters: vec![self.bureau.0], ..question };
        let (freshness, unproven) = (stale::freshness(), !self.is_proven);
        let options = QueryOptions { question, freshness, unproven, page_size: None };
        let mut found = Records::new();
        let mut answer = match Box::pin(self.client.query(options)).await {
            // An empty ledger answers no query.
            Err(QueryError::Call(error)) if unproven && error.reason() == Some(Reason::NotFound) => {
                self.extent.get_or_insert_with(|| "as the ledger is empty; NOT PROVEN COMPLETE".to_owned());
                return Ok(found);
            }
            answer => answer.map_err(query::failure)?,
        };
        while let Some(page) = Box::pin(answer.next_page()).await.map_err(query::failure)? {
            found.extend(page.records.into_iter().map(|it| (it.leaf, it)));
        }
        self.extent.get_or_insert_with(|| query::extent(answer.verified()));
        Ok(found)
    }
}
