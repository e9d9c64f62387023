//! Whether the grantor's records cover a use that the ledger has flagged. They can only clear it, never accuse.

use muniment_core::terms::cited;
use muniment_core::v1::record::Body;
use muniment_core::v1::{Leaf, Record};
use muniment_core::{LeafIndex, UnixMillis, Verdict};
use muniment_ledger::rules::Grant;

use super::judge::Judge;
use super::notice::Use;
use crate::editions::Edition;
use crate::finding::LatePaperwork;
use crate::grants::{Cited, History};
use crate::statement::{CONSUMER, PROVIDER, Statement};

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
        if self.parallel_cover(record).next().is_some() {
            return Cover::ByParallelGrant;
        }

        let covering = self.candidates(used).into_iter().filter_map(|grant| {
            let is_cited = used.statement.cited == Some(grant.granted.leaf);
            // Only the recount of the grant that was cited at first sees these rows.
            let is_recounted = cited(self.stated) == Some(grant.granted.leaf);
            let rows = if is_recounted { 0 } else { used.statement.rows };
            Some((self.first_cover(grant, record, rows)?, is_cited))
        });

        let mut first_late: Option<LatePaperwork> = None;
        let mut could_have_cited = false;
        for (edition, is_cited) in covering {
            match edition.late_for(self.found.leaf, record, used.version.has_other_object) {
                None if is_cited && edition.is_corrected => return Cover::ByCorrectedGrant,
                None => could_have_cited = true,
                Some(late) if is_cited => return Cover::Afterwards(late),
                Some(late) => first_late = first_late.filter(|first| first.leaf < late.leaf).or(Some(late)),
            }
        }

        // If a grant was there in time, no paperwork was late: the report should be corrected to cite it.
        first_late.filter(|_| !could_have_cited).map_or(Cover::None, Cover::Afterwards)
    }

    /// The grant that a use cites, and its provider's others for its consumer.
    pub(super) fn candidates(&self, used: &Use<'_>) -> Vec<&'a History> {
        let cited = match self.cited(&used.version.record) {
            Cited::Open(grant) => Some(grant),
            Cited::NoGrant | Cited::Withheld => None,
        };

        // Any bureau can publish a code that is not in the catalogue, and then grant it.
        let today = &self.context.owners.today;
        let is_providers = |grant: &History| {
            let bureaus = [grant.grantor(today), grant.granted.stub.submitter];
            let owns_provider = bureaus.iter().any(|bureau| used.parties[PROVIDER].still_accepts(bureau.0));
            owns_provider || cited.is_some_and(|cited| cited.grantor(today) == grant.grantor(today))
        };

        let for_consumer = self.context.grants.for_consumer(&used.parties[CONSUMER].name, today);
        let others = for_consumer.filter(|grant| {
            let is_cited = used.statement.cited == Some(grant.granted.leaf);
            // A grant names no licence, so only a citation connects the two.
            !is_cited && !used.statement.is_of_licence() && self.may_use(grant) && is_providers(grant)
        });

        cited.into_iter().chain(others).collect()
    }

    /// The first edition of a grant whose stated terms include a use, with a quota of at least `rows`.
    pub(super) fn first_cover(
        &self,
        grant: &'a History,
        used: &Record,
        rows: u64,
    ) -> Option<&'a Edition<Grant>> {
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
