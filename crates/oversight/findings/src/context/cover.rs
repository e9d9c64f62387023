//! Whether the grantor's records cover a use that the ledger has flagged. They can only clear it, never accuse.

use muniment_core::grant_index::count_step;
use muniment_core::terms::cited;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Leaf, Record};
use muniment_core::{BureauNumber, Flag, LeafIndex, UnixMillis, Verdict};
use muniment_reader::statement::{CONSUMER, PROVIDER, Statement};
use muniment_state_machine::rules::Grant;

use super::judge::Judge;
use super::notice::Use;
use crate::editions::Edition;
use crate::finding::LatePaperwork;
use crate::grants::{Cited, History, Sought};

/// The most uncited grants of one bureau with which a use is compared. They are the oldest whose terms may include it,
/// so that no later grant takes a cover away.
const COMPARED_MAX: usize = 32;

/// What covers a flagged use.
pub(super) enum Cover {
    None,
    /// The grant that it cites, as its grantor had corrected it by then.
    ByCorrectedGrant,
    /// Another grant that the same parties had by then.
    ByParallelGrant,
    /// A record that the grantor made after the use.
    Afterwards(LatePaperwork),
}

impl<'a> Judge<'a> {
    pub(super) fn cover(&self, used: &Use<'_>) -> Cover {
        let record = &*used.version.record;

        // No quota has counted these rows. To use one, the report must be corrected to cite that grant.
        let uncounted_rows = if used.statement.is_served() { u64::MAX } else { 0 };
        if self.parallel_cover(record, uncounted_rows).next().is_some() {
            return Cover::ByParallelGrant;
        }

        // Only the recount of the grant that was cited at first sees these rows.
        let recounted = cited(self.stated);
        let is_recited = recounted.is_some() && recounted != used.statement.cited;
        let least_rows = if is_recited { 0 } else { used.statement.rows };

        let mut first_late: Option<LatePaperwork> = None;
        for grant in self.candidates(used, least_rows) {
            let leaf = grant.granted.leaf;
            let is_too_late = leaf > self.found.leaf && first_late.is_some_and(|first| first.leaf < leaf.0);
            if is_too_late {
                continue;
            }

            let rows = if recounted == Some(leaf) { 0 } else { used.statement.rows };
            let Some(edition) = self.first_cover(grant, record, rows) else { continue };

            let is_cited = used.statement.cited == Some(leaf);
            match edition.late_for(self.found, record, used.version.has_other_object) {
                None if is_cited && edition.is_corrected => return Cover::ByCorrectedGrant,
                // No paperwork was late: the report should be corrected to cite this grant.
                None => return Cover::None,
                Some(late) if is_cited => return Cover::Afterwards(late),
                Some(late) => first_late = first_late.filter(|first| first.leaf < late.leaf).or(Some(late)),
            }
        }

        first_late.map_or(Cover::None, Cover::Afterwards)
    }

    /// The recipient of passed-on data cannot read the grant. So what covers it for the bureau that passed the data on
    /// counts for the `recipient` too.
    pub(super) fn cover_of_passed_on(&self, used: &Use<'_>, recipient: Option<u32>) -> Cover {
        let today = &self.context.owners.today;
        let Cited::Open(grant) = self.context.grants.at(used.statement.cited) else { return Cover::None };
        let Some(provider) = today.owner(&used.parties[PROVIDER].name) else { return Cover::None };

        let is_from_holder = provider != grant.grantor(today) && grant.is_party(provider.0, today);
        let is_to_outsider = recipient.is_some_and(|recipient| !grant.is_party(recipient, today));
        if !is_from_holder || !is_to_outsider || used.version.outside_grant.has(Flag::A07) {
            return Cover::None;
        }
        Judge { reader: Some(provider.0), ..*self }.cover(used)
    }

    /// The grant that a use cites, and then those of its provider's others that may cover it and so many rows.
    pub(super) fn candidates(
        &self,
        used: &Use<'_>,
        rows: u64,
    ) -> impl Iterator<Item = &'a History> + use<'a> {
        let cited = match self.cited(&used.version.record) {
            Cited::Open(grant) => Some(grant),
            Cited::NoGrant | Cited::Withheld => None,
        };

        // Any bureau can publish a code that is not in the catalogue, and then grant it.
        let cited_grantor = cited.map(|cited| cited.grantor(&self.context.owners.today));
        let is_providers = |[grantor, submitter]: [BureauNumber; 2]| {
            let owns_provider = |bureau: BureauNumber| used.parties[PROVIDER].still_accepts(bureau.0);
            owns_provider(grantor) || owns_provider(submitter) || cited_grantor == Some(grantor)
        };

        // A grant names no licence, so only a citation connects the two.
        let lists = if used.statement.is_of_licence() {
            Vec::new()
        } else {
            let sought = self.sought(&used.version.record, rows);
            self.context.grants_for(&used.parties[CONSUMER].name, sought, &is_providers)
        };

        let cited_leaf = used.statement.cited;
        let others = lists.into_iter().flat_map(|grants| grants.take(COMPARED_MAX));
        cited.into_iter().chain(others.filter(move |grant| cited_leaf != Some(grant.granted.leaf)))
    }

    pub(super) const fn sought<'u>(&self, used: &'u Record, rows: u64) -> Sought<'u> {
        Sought { used, reported_at: self.found.stub.accepted_at, reader: self.reader, rows }
    }

    /// The first edition of a grant whose stated terms include a use, with a quota of at least `rows`.
    pub(super) fn first_cover(
        &self,
        grant: &'a History,
        used: &Record,
        rows: u64,
    ) -> Option<&'a Edition<Grant>> {
        count_step();

        // The ledger checks no correction, so any bureau could correct a grant of its own to name another's data.
        let statement = Statement::of(used)?;
        let checked_in =
            if statement.is_of_licence() { grant.granted.leaf } else { grant.first_with(statement.what)? };

        let citing = as_if_citing(used, grant.granted.leaf);
        let editions = grant.editions(self.context).since(self.found.leaf, used);

        editions.iter().filter(|edition| edition.leaf >= checked_in).find(|edition| {
            // A quota that takes effect after the use does not count.
            let quota = || edition.terms.quota_rows(used, UnixMillis(0));
            let is_within_terms = self.recheck(Some(&edition.terms), &citing).verdict == Verdict::NONE;
            is_within_terms && quota().is_none_or(|quota| rows <= quota)
        })
    }
}

/// A use as the rules would compare it with a grant's terms alone: not with its quota, or with when they were
/// recorded.
fn as_if_citing(used: &Record, grant: LeafIndex) -> Record {
    let mut record = Record { historic: true, ..used.clone() };
    let cited = Some(Leaf { index: grant.0 });

    match &mut record.body {
        Some(Body::AccessExecuted(access)) => {
            access.authorisation = cited;
            access.rows = 0;
        }
        Some(Body::DataDelivered(delivery)) => {
            delivery.authorisation = cited;
            delivery.rows = 0;
        }
        _ => {}
    }
    record
}
