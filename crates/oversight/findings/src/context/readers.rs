//! Who is a party to a record. A finding concerns only a bureau that can read it, and so can answer it.

use muniment_client::LedgerRecord;
use muniment_core::BureauNumber;
use muniment_core::terms::cited;
use muniment_reader::statement::{PROVIDER, Statement};

use super::Context;
use super::judge::Judge;
use crate::finding::Finding;
use crate::grants::Cited;
use crate::view::{Remark, View};

impl Judge<'_> {
    /// Limits the findings about other bureaus to what those can read.
    pub(super) fn keep_readable(&self, view: &mut View) {
        for finding in std::mem::take(&mut view.findings) {
            let was_in_the_records = finding.is_in_the_records();
            let readable = self.readable(finding);

            if was_in_the_records && !readable.as_ref().is_some_and(Finding::is_in_the_records) {
                view.remarks.insert(Remark::UnseenCorrection);
            }
            view.findings.extend(readable);
        }
    }

    fn readable(&self, finding: Finding) -> Option<Finding> {
        let is_decided = finding.was_established || finding.closing.is_some();
        let other = finding.bureau.filter(|_| !finding.is_in_own_record() && !is_decided);
        let Some(bureau) = other else { return Some(finding) };

        let key = finding.key();
        let same_in = |view: View| view.findings.into_iter().find(|other| other.key() == key);

        if !self.context.may_read(bureau, self.found) {
            // The bureau has lost the name, or else only a correction names it.
            let (stated, _) = self.versions(|_| false);
            return same_in(stated).map(|_| Finding { bureau: None, ..finding });
        }
        if self.context.corrections.of(self.found).next().is_none() {
            return Some(finding);
        }

        let (seen, _) = Judge { reader: Some(bureau), ..*self }.versions(|correction| !correction.is_hidden);
        let seen = same_in(seen)?;
        Some(if seen.is_in_the_records() { finding } else { seen })
    }
}

impl Context {
    /// Whether a bureau is sure to be able to read a report.
    pub(crate) fn may_read(&self, bureau: u32, found: &LedgerRecord) -> bool {
        let Some(stated) = found.record.as_ref().and_then(Statement::of) else { return false };
        if self.is_named(bureau, found) {
            return true;
        }

        // The grants of other records may not have been read.
        let is_corrected = self.corrections.of(found).next().is_some();
        let cited = self.grants.cited(stated.cited, found.leaf);
        is_corrected && matches!(cited, Cited::Open(grant) if grant.is_party(bureau, &self.owners.today))
    }

    /// Whether a bureau submitted a record, or owns one of its stated parties. All its readers agree on that,
    /// whichever grants they can read.
    pub(crate) fn is_named(&self, bureau: u32, found: &LedgerRecord) -> bool {
        let stated = found.record.as_ref().and_then(Statement::of);
        let mut names = stated.into_iter().flat_map(|stated| stated.parties);

        found.stub.submitter.0 == bureau || names.any(|name| self.owners.is_owner(BureauNumber(bureau), name))
    }

    /// The bureau that owns a record's stated provider or issuer.
    pub(crate) fn stated_provider(&self, found: &LedgerRecord) -> Option<u32> {
        let stated = Statement::of(found.record.as_ref()?)?;
        self.owners.today.owner(stated.parties[PROVIDER]).map(|owner| owner.0)
    }

    /// Whether a supervisor submitted a record or its grant, or answers for a name in them. Corrections do not
    /// count, or either side could disqualify it by naming it.
    pub(crate) fn is_party(&self, bureau: u32, found: &LedgerRecord) -> bool {
        if found.stub.submitter.0 == bureau {
            return true;
        }

        let Some(stated) = &found.record else { return false };
        let answers_for = |name: &str| {
            self.owners.party(name.to_owned(), found.leaf, found.stub.occurred_at).is_answered_by(bureau)
        };
        if Statement::of(stated).is_some_and(|statement| statement.parties.into_iter().any(answers_for)) {
            return true;
        }

        let Cited::Open(grant) = self.grants.cited(cited(stated), found.leaf) else { return false };
        let grant = grant.latest();
        grant.submitter.0 == bureau || answers_for(&grant.grantor) || answers_for(&grant.grantee)
    }
}
