//! What must be read before a record can be judged. Most records need nothing.

use std::collections::BTreeSet;

use muniment_client::LedgerRecord;
use muniment_core::limits::CLAIMED_TIME_MS;
use muniment_core::{BureauNumber, Flag, LeafIndex, RulesVersion, UnixMillis, Verdict};
use muniment_reader::corrections::copies::is_late_misuse;
use muniment_reader::corrections::spelled;
use muniment_reader::statement::{CONSUMER, Statement};
use muniment_state_machine::rules::Rechecked;

use super::Context;
use crate::grants::WantedGrants;
use crate::licences::WantedLicences;

/// The flags whose meaning depends on grants.
const OF_GRANTS: Verdict = Rechecked::FLAGS.with(Flag::A09).with(Flag::A10);

/// What some views need besides names and corrections.
#[derive(Debug, Default)]
pub(crate) struct Needs {
    pub(crate) grants: WantedGrants,
    /// The grants whose rows are to be recounted.
    pub(crate) recounts: BTreeSet<LeafIndex>,
    pub(crate) licences: WantedLicences,
    /// Whether they need the times of the catalogue's changes.
    pub(crate) catalogue: bool,
    /// The earliest time at which a copy of one of the records may have been accepted and corrected.
    pub(crate) copied_since: Option<UnixMillis>,
    /// The claimed times of the records that may repeat a forgotten report.
    pub(crate) late: BTreeSet<UnixMillis>,
    /// The bureaus whose corrections of exchange IDs may clear a flag S03.
    pub(crate) reused_ids: BTreeSet<BureauNumber>,
}

impl Context {
    /// Adds what a record's view needs. Returns whether there is anything.
    pub(crate) fn needs(&mut self, found: &LedgerRecord, needs: &mut Needs) -> bool {
        self.corrections.note_first(found);
        let needs_licence = needs.licences.add(found, &self.owners.today, &self.corrections);

        let is_reused = found.stub.verdict.has(Flag::S03) && !found.is_withheld();
        let needs_ids = is_reused && !self.reused_ids.contains_key(&found.stub.submitter);
        if needs_ids {
            needs.reused_ids.insert(found.stub.submitter);
        }

        let is_flagged = found.stub.verdict.0 & OF_GRANTS.0 != 0;
        let is_corrected = self.corrections.of(found).next().is_some();
        let has_case = self.follow_up.has_case(found.leaf);
        let in_question = found.record.as_ref().filter(|_| is_flagged || is_corrected || has_case);
        let Some(stated) = in_question.and_then(Statement::of) else { return needs_licence || needs_ids };

        self.needs_grants(found, &stated, needs);
        self.needs_copies(found, needs);
        true
    }

    /// The grants that any version of a record cites, and those for any consumer that it names.
    fn needs_grants(&self, found: &LedgerRecord, stated: &Statement<'_>, needs: &mut Needs) {
        let parties = &self.owners.today;
        needs.grants.leaves.extend(stated.cited);
        needs.grants.add_consumer(stated.parties[CONSUMER], parties);

        for correction in self.corrections.of(found) {
            match correction.name() {
                "authorisation" => {
                    needs.grants.leaves.extend(correction.cited());
                    needs.recounts.extend(correction.cited());
                }
                "consumer" => needs.grants.add_consumer(&spelled("consumer", &correction.value), parties),
                "occurred_at" => needs.catalogue |= found.stub.verdict.has(Flag::A10),
                _ => {}
            }
        }

        if self.may_exceed(found) {
            needs.recounts.extend(stated.cited);
        }
    }

    /// The earlier reports that a record may repeat without having flag S04.
    fn needs_copies(&self, found: &LedgerRecord, needs: &mut Needs) {
        let stub = &found.stub;

        if stub.verdict.has(Flag::S03) {
            let since = UnixMillis(stub.occurred_at.min(stub.accepted_at).0.saturating_sub(CLAIMED_TIME_MS));
            needs.copied_since = Some(needs.copied_since.map_or(since, |known| known.min(since)));
        }

        let may_be_forgotten =
            stub.rules < RulesVersion::FOLLOW_UP || Some(stub.occurred_at) < self.upgraded_at;
        if may_be_forgotten && is_late_misuse(found) {
            needs.late.insert(stub.occurred_at);
        }
    }
}
