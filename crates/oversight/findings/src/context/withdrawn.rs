//! The use of a licence or a data set that was not to be used.

use std::collections::BTreeSet;

use muniment_core::v1::Record;
use muniment_core::v1::record::Body;
use muniment_core::{Flag, UnixMillis, Verdict};
use muniment_reader::statement::{CONSUMER, PROVIDER, Statement};
use muniment_state_machine::rules::Rechecked;

use super::judge::Judge;
use super::notice::Use;
use super::version::Version;
use crate::finding::{Finding, FindingType};
use crate::grants::Cited;
use crate::licences::{LicenceKey, flagged_use};
use crate::view::Remark;

pub(super) const WITHDRAWN: Verdict = OF_LICENCE.with(Flag::A10);
const OF_LICENCE: Verdict = Verdict::NONE.with(Flag::L01).with(Flag::L02);

impl Judge<'_> {
    pub(super) fn withdrawn(
        &self,
        used: &Use<'_>,
        has_grant: bool,
        remarks: &mut BTreeSet<Remark>,
    ) -> Option<Finding> {
        let counted = if used.statement.is_check {
            // To check a licence that turns out to be invalid is what checks are for.
            Verdict::NONE.with(Flag::L02)
        } else if has_grant {
            WITHDRAWN
        } else {
            // Any bureau can publish and withdraw a data set that has no grant.
            OF_LICENCE
        };

        let flags = Verdict(self.other_flags(used.version).0 & counted.0);
        if flags == Verdict::NONE {
            return None;
        }

        let mut finding = self.finding(FindingType::Withdrawn, used, CONSUMER, flags);
        finding.is_not_rechecked = used.version.has_other_object;
        self.name_claimant(&mut finding, used);

        if used.statement.is_of_licence() { self.by_issuer(finding, used, remarks) } else { Some(finding) }
    }

    /// A withdrawal rests on the issuer's or the grantor's records, so even in the user's own report it is
    /// their claim.
    fn name_claimant(&self, finding: &mut Finding, used: &Use<'_>) {
        let provider = &used.parties[PROVIDER];
        let (name, author) = match self.context.grants.at(used.statement.cited) {
            _ if used.statement.is_of_licence() => (&provider.name, provider.owner),
            Cited::Open(grant) => {
                (&grant.latest().grantor, Some(grant.grantor(&self.context.owners.today).0))
            }
            Cited::NoGrant | Cited::Withheld => (&provider.name, None),
        };

        finding.claimant = finding.claimant.or(author);
        let is_claimed_by_author = author.is_some() && finding.claimant == author;
        finding.claimed_as = (!is_claimed_by_author).then(|| name.clone());

        // Any bureau can have recorded a licence of an issuer without an owner.
        if used.statement.is_of_licence() && author.is_none() {
            finding.name.clone_from(name);
            finding.bureau = None;
            finding.claimant = None;
        }
    }

    /// A finding as the issuer's records leave it. `None` if they allowed the use when it happened.
    fn by_issuer(&self, finding: Finding, used: &Use<'_>, remarks: &mut BTreeSet<Remark>) -> Option<Finding> {
        let readable = self.context.licences.used_by(self.found, &self.context.owners.today);
        let Some(licence) = readable.filter(|licence| !licence.is_partly_confidential) else {
            return self.by_check(finding, used, remarks);
        };

        let record = &*used.version.open;
        let mut remaining = finding.flags;
        for edition in licence.editions(self.context).since(self.found.leaf, record) {
            remaining = finding.flags & !licence.cleared_by(edition, self.found, record).0;
            if remaining != finding.flags {
                remarks.insert(Remark::ClearedByIssuer);
            }

            if remaining == 0 {
                let paperwork = edition.late_for(self.found, record, used.version.has_other_object)?;
                return Some(Finding { late_paperwork: Some(paperwork), ..finding });
            }
        }

        Some(Finding { flags: remaining, ..finding })
    }

    /// As [`Self::by_issuer`], for a caller that has only a member's word on those records.
    fn by_check(&self, finding: Finding, used: &Use<'_>, remarks: &mut BTreeSet<Remark>) -> Option<Finding> {
        let remaining_in = |version: &Record| {
            let today =
                self.context.licences.checked_flags(self.found.leaf, version, &self.context.owners.today);
            today.map_or(finding.flags, |today| finding.flags & today.0)
        };

        let remaining = remaining_in(&used.version.open);
        if remaining != finding.flags {
            remarks.insert(Remark::ClearedByIssuer);
        }
        if remaining != 0 {
            // The member knows only the issuer's latest corrections.
            remarks.insert(Remark::LicenceNotRechecked);
            return Some(Finding { flags: remaining, is_state_uncertain: true, ..finding });
        }

        // If the report as first stated is still not covered, its correction is what cleared it.
        let is_covered_as_stated = remaining_in(self.stated) == 0;
        is_covered_as_stated.then_some(Finding { is_covered_by_withheld: true, ..finding })
    }

    /// The recorded flags that still apply to a version, apart from A01 to A08 and A11.
    pub(super) fn other_flags(&self, version: &Version<'_>) -> Verdict {
        let recorded = self.found.stub.verdict.0 & !Rechecked::FLAGS.0;
        if !version.has_other_object {
            return Verdict(recorded);
        }

        // A correction that the claimant cannot read does not end its claim.
        Verdict(recorded & !self.outdated_flags(&version.open).0)
    }

    /// The flags that are about something which a corrected record does not state: another licence, the lack of a
    /// consent, another data set, or a time at which the catalogue may have differed.
    fn outdated_flags(&self, corrected: &Record) -> Verdict {
        if let Some(stated) = flagged_use(self.found)
            && let Some(Body::LicenceUsed(corrected)) = &corrected.body
        {
            let key = |used| LicenceKey::of_use(&self.context.owners.today, used);
            return if key(stated) != key(corrected) {
                OF_LICENCE
            } else if corrected.consent_digest.is_empty() {
                Verdict::NONE
            } else {
                Verdict::NONE.with(Flag::L02)
            };
        }

        let data_set = |record| Statement::of(record).map(|statement| statement.what);
        let is_outdated =
            data_set(self.stated) != data_set(corrected) || self.crosses_catalogue_change(corrected);
        if is_outdated { Verdict::NONE.with(Flag::A10) } else { Verdict::NONE }
    }

    /// Any data set's change counts, because the consumer cannot read which one it was about.
    fn crosses_catalogue_change(&self, corrected: &Record) -> bool {
        let stated = self.stated.occurred_at.unwrap_or_default();
        let corrected = corrected.occurred_at.unwrap_or_default();

        let after = UnixMillis(stated.from_ms.min(corrected.from_ms) + 1);
        let before = stated.end().max(corrected.end());
        let next_change = self.context.catalogue_changes.range(after..).next();
        stated != corrected && next_change.is_some_and(|change| *change < before)
    }
}
