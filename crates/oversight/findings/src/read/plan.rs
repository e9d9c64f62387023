//! Decides how a period's records are found.
//!
//! A bureau reads whole days, and so sees the stub of every record that is withheld. A department would mostly read its
//! siblings' stubs that way. It asks by its names and grants instead, which finds every report that it may read.

use std::collections::BTreeSet;
use std::sync::Arc;

use muniment_client::LedgerRecord;
use muniment_core::question::VALUES_MAX;
use muniment_core::terms::cited;
use muniment_core::v1::Question;
use muniment_core::{Kind, LeafIndex};
use muniment_reader::reads::{is_permitted, of_kinds, scan_until};
use muniment_reader::{Result, Source, Visit, by_names};
use muniment_state_machine::rules::LICENCE_DECISIONS;

use super::{Evaluator, sort_of_report};
use crate::grants::stated_terms;

/// How the records that the caller may read are found.
#[derive(Clone)]
pub(crate) enum Plan {
    /// By their stubs, together with those that are withheld.
    WholeDays,
    /// By a department's names and grants.
    ByName(Arc<Own>),
}

/// What gives a department the right to read a report.
pub(crate) struct Own {
    names: BTreeSet<String>,
    grants: Vec<u64>,
}

/// Whether the right to read a record of this kind comes from the parties that it states, or the grant that it cites.
pub fn is_found_by_name(kind: Kind) -> bool {
    sort_of_report(kind.number()).is_some() || LICENCE_DECISIONS.contains(&kind) || kind == Kind::LicenceUsed
}

impl Plan {
    /// Visits once each readable match of a question without index terms. Only the copies of one report are sure to
    /// come in the order of their leaves.
    pub(crate) async fn scan(
        &self,
        source: &dyn Source,
        question: Question,
        end: Option<LeafIndex>,
        visit: Visit<'_>,
    ) -> Result<()> {
        let Self::ByName(own) = self else { return scan_until(source, question, end, visit).await.map(drop) };

        let is_wanted =
            |kind: &Kind| question.kinds.is_empty() || question.kinds.contains(&kind.number().into());
        let wanted = Kind::TABLE.iter().map(|row| row.kind).filter(is_wanted);
        let (named, others): (Vec<_>, Vec<_>) = wanted.partition(|kind| is_found_by_name(*kind));
        let only = |kinds: &[Kind]| Question { kinds: of_kinds(kinds).kinds, ..question.clone() };

        if !others.is_empty() {
            scan_until(source, only(&others), end, visit).await?;
        }
        if !named.is_empty() {
            own.scan(source, only(&named), end, visit).await?;
        }
        Ok(())
    }
}

impl Own {
    async fn scan(
        &self,
        source: &dyn Source,
        within: Question,
        end: Option<LeafIndex>,
        visit: Visit<'_>,
    ) -> Result<()> {
        let citing = |grants: &[u64]| Question { authorisations: grants.to_vec(), ..within.clone() };
        let mut questions = by_names(&self.names, &within);
        questions.extend(self.grants.chunks(VALUES_MAX).map(citing));

        let mut visited = BTreeSet::new();
        let mut visit_new =
            |found: &LedgerRecord| if visited.insert(found.leaf) { visit(found) } else { Ok(()) };

        for question in questions {
            // Members refuse a question by grant if an unreadable record has cited the grant in advance.
            if !is_permitted(scan_until(source, question, end, &mut visit_new).await)? {
                return scan_until(source, within, end, &mut visit_new).await.map(drop);
            }
        }
        Ok(())
    }
}

impl Evaluator<'_> {
    /// Makes a department read whole days too. That is for a source whose records are at hand, and for figures that
    /// count the withheld records.
    #[must_use]
    pub fn by_whole_days(self) -> Self {
        Self { plan: Some(Plan::WholeDays), ..self }
    }

    pub(crate) async fn plan(&mut self) -> Result<Plan> {
        if let Some(plan) = &self.plan {
            return Ok(plan.clone());
        }

        let today = &self.context.owners.today;
        let department = self.context.department.as_ref();
        let plan = match department.and_then(|own| today.own_names(own.bureau, Some(&own.acts_for))) {
            Some(names) => {
                let names = BTreeSet::from_iter(names);
                let grants = self.grants_of(&names).await?;
                Plan::ByName(Arc::new(Own { names, grants }))
            }
            None => Plan::WholeDays,
        };
        Ok(self.plan.insert(plan).clone())
    }

    /// The grants whose terms have ever had one of some names. No index has the processors.
    async fn grants_of(&self, names: &BTreeSet<String>) -> Result<Vec<u64>> {
        let mut grants = BTreeSet::new();
        let mut add = |found: &LedgerRecord| {
            if let Some(record) = &found.record
                && let Some(terms) = stated_terms(record)
                && [&terms.grantor, &terms.grantee, &terms.processor].iter().any(|name| names.contains(*name))
            {
                grants.insert(cited(record).unwrap_or(found.leaf).0);
            }
            Ok(())
        };

        let question = of_kinds(&[Kind::AuthorisationGranted, Kind::AuthorisationAmended]);
        scan_until(self.source, question, self.basis.end, &mut add).await?;
        Ok(grants.into_iter().collect())
    }
}
