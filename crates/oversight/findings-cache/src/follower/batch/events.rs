//! What a decision, a reply or a withheld record means for the records before it.

use std::collections::BTreeSet;

use muniment_client::LedgerRecord;
use muniment_core::terms::cited;
use muniment_core::v1::AuthorisationGranted;
use muniment_core::v1::record::Body;
use muniment_core::{Kind, LeafIndex};
use muniment_findings::follow_up::Reply;
use muniment_findings::grants::{DECISIONS, stated_terms};
use muniment_findings::packed;
use muniment_reader::corrections::spelled;
use muniment_reader::licence_records::decided_licence;
use muniment_reader::{DAY_MS, Result};
use muniment_state_machine::rules::LICENCE_DECISIONS;

use super::Batch;
use super::named::named_by;
use crate::follower::reach::{Since, Topic};
use crate::follower::rows::Shelf;
use crate::follower::schedule::Cause;

/// All that a grant's terms have covered.
#[derive(Default)]
struct Cover {
    /// A consumer and a data set.
    uses: BTreeSet<(String, String)>,
    /// Whether the caller owned one of its parties.
    is_ours: bool,
}

packed!(Cover { uses, is_ours });

impl Batch<'_> {
    pub(super) fn raise(&mut self, topic: Topic, since: Since) {
        let known = self.pending.topics.entry(topic).or_insert(since);
        *known = Since { day: known.day.min(since.day), leaf: known.leaf.min(since.leaf) };
    }

    pub(super) fn note_event(&mut self, kind: Kind, found: &LedgerRecord) -> Result<()> {
        self.pending.named.extend(named_by(found));
        self.memory.state.must_check_licences |= kind == Kind::Corrected || LICENCE_DECISIONS.contains(&kind);

        if Shelf::of_kind(found.stub.kind) == Some(Shelf::Catalogue) {
            self.raise(
                Topic::catalogue(),
                Since { day: found.stub.accepted_at.0 / DAY_MS, ..Since::default() },
            );
        }
        if found.is_withheld() {
            return self.note_withheld(kind, found);
        }

        if self.may_give_own_name(found) {
            let schedule = &mut self.memory.state.schedule;
            schedule.mark_if(Cause::WithheldCorrection, |_, judged| {
                judged.notes.singles.iter().any(Option::is_some)
            });
        }
        if let Some(reply) = Reply::of(found).filter(|reply| reply.note.is_for_all) {
            let answered = (reply.bureau, reply.note.kind);
            self.memory
                .state
                .schedule
                .mark_if(Cause::ReplyForAll, |_, judged| judged.notes.answerable.contains(&answered));
        }
        self.note_decision(found, false)
    }

    /// Whether a record is a correction that may make a withheld report a department's own.
    fn may_give_own_name(&self, found: &LedgerRecord) -> bool {
        let Some(Body::Corrected(correction)) = found.record.as_ref().and_then(|record| record.body.as_ref())
        else {
            return false;
        };
        self.scene.ledger.acts_for().is_some() && self.scene.owns(&spelled("provider", &correction.value))
    }

    fn note_withheld(&mut self, kind: Kind, found: &LedgerRecord) -> Result<()> {
        let schedule = &mut self.memory.state.schedule;

        match kind {
            Kind::CaseOpened | Kind::CaseClosed if found.stub.confidential => {}
            Kind::Corrected | Kind::Annotated | Kind::CaseOpened => {
                schedule.mark_doubted(kind, found.leaf, &found.stub)
            }
            Kind::CaseClosed => {
                schedule.mark_doubted(kind, found.leaf, &found.stub);
                self.pending.withheld_closings.insert(found.leaf);
            }
            // A correction can cite a leaf before the grant is there.
            Kind::AuthorisationGranted => self.raise(Topic::grant(found.leaf), Since::default()),
            _ if kind != Kind::SharingApplied && DECISIONS.contains(&kind) => {
                for grant in std::mem::take(&mut self.memory.state.foreign_grants) {
                    self.raise_grant(grant, Since::default())?;
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Notes a record if it is a new or a corrected decision about a grant or a licence.
    pub(super) fn note_decision(&mut self, found: &LedgerRecord, is_corrected: bool) -> Result<()> {
        if let Some((_, number)) = decided_licence(found) {
            self.raise(Topic::licence(number), Since::default());
        }

        let is_about_grant = Shelf::of_kind(found.stub.kind) == Some(Shelf::Decisions);
        let Some(record) = found.record.as_ref().filter(|_| is_about_grant) else { return Ok(()) };
        let is_grant = found.stub.kind == Kind::AuthorisationGranted.number();
        let Some(grant) = is_grant.then_some(found.leaf).or_else(|| cited(record)) else { return Ok(()) };

        let mut since = Since::default();
        if let Some(terms) = stated_terms(record).filter(|_| !is_corrected) {
            self.add_terms(grant, found.leaf, terms)?;
            if is_grant {
                since.day = terms.valid.map_or(0, |valid| valid.from_ms / DAY_MS);
            }
        }
        self.raise_grant(grant, since)
    }

    fn add_terms(
        &mut self,
        grant: LeafIndex,
        stated_in: LeafIndex,
        terms: &AuthorisationGranted,
    ) -> Result<()> {
        let key = Shelf::Covers.key(&[grant.0]);
        let mut cover: Cover = self.memory.rows.get(&key)?.unwrap_or_default();

        let parties = [&terms.grantor, &terms.grantee, &terms.processor];
        let is_ours = self.scene.reads_all || parties.iter().any(|name| self.scene.owns(name));
        let state = &mut self.memory.state;

        // A processor that an amendment names may read the grant's earlier reports too.
        if stated_in != grant && is_ours && !cover.is_ours && stated_in >= state.rights.first_end {
            state.gained.grants.insert(grant);
        }
        if stated_in == grant && !is_ours {
            state.foreign_grants.insert(grant);
        }

        cover.is_ours |= is_ours;
        for consumer in [&terms.grantee, &terms.processor] {
            cover.uses.extend(terms.data_sets.iter().map(|data_set| (consumer.clone(), data_set.clone())));
        }
        self.memory.rows.put(key, &cover);
        Ok(())
    }

    /// `since` limits only the uses that do not cite the grant.
    fn raise_grant(&mut self, grant: LeafIndex, since: Since) -> Result<()> {
        self.raise(Topic::grant(grant), Since::default());

        let cover: Cover = self.memory.rows.get(&Shelf::Covers.key(&[grant.0]))?.unwrap_or_default();
        for (consumer, data_set) in &cover.uses {
            self.raise(Topic::cover(consumer, data_set, &self.scene.plain.owners.today), since);
        }
        Ok(())
    }
}
