//! Chooses which of a grantee's authorisations a row cites.

mod held;

use std::ops::Range;
use std::sync::Arc;

use muniment_core::grant_index::count_step;
use muniment_core::limits::FUTURE_MS;
use muniment_core::parties::Entry;
use muniment_core::v1::record::Body;
use muniment_core::v1::{AuthorisationGranted, Outcome, Record};
use muniment_core::{LeafIndex, RulesVersion, UnixMillis};

pub use self::held::Held;
use crate::Import;

/// An authorisation that rows can cite. Times are milliseconds since 1970.
///
/// Clones share their lists, because there is a clone for each of up to 1,000 processors.
#[derive(Clone, Debug, PartialEq)]
pub struct Grant {
    leaf: LeafIndex,
    /// The terms as granted, and each amendment's.
    versions: Arc<Vec<Terms>>,
    /// In ascending order. A suspension that was not resumed has no end.
    suspensions: Arc<Vec<Range<u64>>>,
    revoked_from: u64,
    foreign: Option<Arc<Foreign>>,
    /// The names of the processor whose rows cite it, or `None` for the grantee's rows.
    processor: Option<Arc<[String]>>,
}

/// The limits on citing an authorisation whose grantor another bureau owns.
///
/// A citation opens the record to the authorisation's parties, which that bureau chooses. So a row may cite
/// it only if that bureau can read the row anyway, as its provider.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Foreign {
    /// All names of the grantor.
    pub grantor: Vec<String>,
    /// Whether the importing bureau recorded the grant before another bureau came to own the grantor. Rows
    /// for the data sets of the original terms may then have any provider.
    pub has_changed_hands: bool,
    /// Whether the importing bureau can read its amendments, suspensions and revocation.
    pub is_readable: bool,
}

#[derive(Clone, Debug, PartialEq)]
struct Terms {
    accepted_at: u64,
    /// The period in which the terms are valid and not yet replaced.
    valid: Range<u64>,
    data_sets: Vec<String>,
    purposes: Vec<String>,
    quota_rows: u64,
    processor: String,
}

/// An authorisation that covers a row, unless its quota is spent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Allowance {
    /// The leaf of the grant.
    pub leaf: LeafIndex,
    /// Its quota at the row's time, or `u64::MAX` if it has none.
    pub rows: u64,
    /// Whether the ledger counts the row there. From rules version 4, it counts none before the first quota.
    pub is_counted: bool,
    /// The rows that the row takes from it.
    pub taken_rows: u64,
}

/// The rows that an access or a delivery takes from a quota.
fn taken_rows(record: &Record, rules: RulesVersion) -> u64 {
    match &record.body {
        Some(Body::AccessExecuted(access)) => match access.outcome() {
            Outcome::Refused | Outcome::Failed if rules >= RulesVersion::FOLLOW_UP => 0,
            _ => rules.counted_rows(access.rows),
        },
        Some(Body::DataDelivered(delivery)) => rules.counted_rows(delivery.rows),
        _ => 0,
    }
}

/// How well an authorisation fits a row, from worst to best.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fit {
    Unrelated,
    /// It was granted for the row's time.
    Period,
    /// It lists the data set.
    DataSet,
    /// It covers the row by terms that were recorded afterwards, which is flagged too.
    Backdated,
    /// It lists the data set, allows the purpose and was in force.
    Covered,
}

/// The provider or issuer of a record that can cite an authorisation, and its data set.
fn provided(record: &Record) -> Option<(&String, Option<&String>)> {
    match &record.body {
        Some(Body::AccessExecuted(access)) => Some((&access.provider, Some(&access.data_set))),
        Some(Body::DataDelivered(delivery)) => Some((&delivery.provider, Some(&delivery.data_set))),
        Some(Body::LicenceUsed(used)) => Some((&used.issuer, None)),
        _ => None,
    }
}

/// A record's data set and purpose, where its kind has them.
const fn stated_use(record: &Record) -> (Option<&String>, Option<&String>) {
    match &record.body {
        Some(Body::AccessExecuted(access)) => (Some(&access.data_set), Some(&access.purpose)),
        Some(Body::DataDelivered(delivery)) => (Some(&delivery.data_set), None),
        _ => (None, None),
    }
}

impl Terms {
    fn new(terms: &AuthorisationGranted, effective: u64, accepted_at: UnixMillis) -> Self {
        let valid = terms.valid.unwrap_or_default();
        Self {
            accepted_at: accepted_at.0,
            valid: valid.from_ms.max(effective)..if valid.to_ms == 0 { u64::MAX } else { valid.to_ms },
            data_sets: terms.data_sets.clone(),
            purposes: terms.purposes.clone(),
            quota_rows: if terms.quota_rows == 0 { u64::MAX } else { terms.quota_rows },
            processor: terms.processor.clone(),
        }
    }

    /// The part of a period in which these terms apply; it may be empty.
    fn within(&self, period: &Range<u64>) -> Range<u64> {
        period.start.max(self.valid.start)..period.end.min(self.valid.end)
    }
}

impl Grant {
    /// The authorisation that a leaf granted.
    #[must_use]
    pub fn new(leaf: LeafIndex, terms: &AuthorisationGranted, accepted_at: UnixMillis) -> Self {
        let versions = Arc::new(vec![Terms::new(terms, 0, accepted_at)]);
        Self {
            leaf,
            versions,
            suspensions: Arc::default(),
            revoked_from: u64::MAX,
            foreign: None,
            processor: None,
        }
    }

    /// The processors that any version of its terms names.
    pub fn processors(&self) -> impl Iterator<Item = &String> {
        self.versions.iter().map(|terms| &terms.processor).filter(|name| !name.is_empty())
    }

    /// The authorisation for the rows of the processor that has these names.
    #[must_use]
    pub fn for_processor(&self, names: &[String]) -> Self {
        Self { processor: Some(names.into()), ..self.clone() }
    }

    const fn is_grantees(&self) -> bool {
        self.processor.is_none()
    }

    /// Whether no other bureau owns its grantor, and any of its terms list a data set.
    #[must_use]
    pub fn is_own_for(&self, data_set: &String) -> bool {
        self.foreign.is_none() && self.versions.iter().any(|terms| terms.data_sets.contains(data_set))
    }

    /// The last instant up to `now` at which it or any of its terms began or ceased to apply, or else 0.
    #[must_use]
    pub fn last_change(&self, now: UnixMillis) -> UnixMillis {
        let periods = self.versions.iter().map(|terms| &terms.valid).chain(self.suspensions.iter());
        let changes = periods.flat_map(|period| [period.start, period.end]).chain([self.revoked_from]);
        UnixMillis(changes.filter(|change| *change <= now.0).max().unwrap_or_default())
    }

    fn names_purpose(&self, purpose: &String) -> bool {
        self.versions.iter().any(|terms| terms.purposes.contains(purpose))
    }

    /// Marks the authorisation as one whose grantor another bureau owns.
    #[must_use]
    pub fn foreign(self, foreign: Foreign) -> Self {
        Self { foreign: Some(Arc::new(foreign)), ..self }
    }

    /// Applies the next amendment, suspension, resumption or revocation that the ledger accepted. None of
    /// them ends anything before it was accepted.
    pub fn change(&mut self, change: &Body, accepted_at: UnixMillis) {
        let from = |effective_ms: u64| effective_ms.max(accepted_at.0);
        match change {
            Body::AuthorisationAmended(amended) => {
                let versions = Arc::make_mut(&mut self.versions);
                if let (Some(last), Some(terms)) = (versions.last_mut(), &amended.terms) {
                    last.valid.end = last.valid.end.min(from(amended.effective_ms));
                    versions.push(Terms::new(terms, amended.effective_ms, accepted_at));
                }
            }
            Body::AuthorisationSuspended(suspended) => {
                let suspensions = Arc::make_mut(&mut self.suspensions);
                suspensions.pop_if(|planned| planned.end == u64::MAX);
                suspensions.push(from(suspended.effective_ms)..u64::MAX);
            }
            Body::AuthorisationResumed(resumed) => {
                if let Some(last) = Arc::make_mut(&mut self.suspensions).last_mut() {
                    last.end = from(resumed.effective_ms);
                }
            }
            Body::AuthorisationRevoked(revoked) => self.revoked_from = from(revoked.effective_ms),
            _ => {}
        }
    }

    /// When it is revoked, or suspended without an end.
    fn stopped_from(&self) -> u64 {
        let lasting = self.suspensions.last().filter(|suspension| suspension.end == u64::MAX);
        lasting.map_or(u64::MAX, |suspension| suspension.start).min(self.revoked_from)
    }

    /// Whether one of these names or prefixes covers a record's provider or issuer.
    pub(crate) fn is_provided_by_any(record: &Record, entries: &[String]) -> bool {
        provided(record)
            .is_some_and(|(provider, _)| entries.iter().any(|entry| Entry(entry).covers(provider)))
    }

    /// A grant from a record's provider to `party` that is not cited, because the provider has no owner.
    pub(crate) fn ownerless(record: &Record, party: &str, import: &Import) -> Option<LeafIndex> {
        import.ownerless_grants.get(&(provided(record)?.0.clone(), party.to_owned())).copied()
    }

    /// `None` unless it covers a record.
    fn allowance(&self, record: &Record, rules: RulesVersion) -> Option<Allowance> {
        let covering = self.fits(record).filter(|(fit, _)| *fit == Fit::Covered);
        let rows = covering.map(|(_, terms)| terms.quota_rows).max()?;

        let began_ms = record.occurred_at.unwrap_or_default().from_ms;
        let mut unlimited = self.versions.iter().take_while(|terms| terms.quota_rows == u64::MAX);
        let is_counted =
            rules < RulesVersion::FOLLOW_UP || unlimited.all(|terms| terms.valid.end <= began_ms);

        Some(Allowance { leaf: self.leaf, rows, is_counted, taken_rows: taken_rows(record, rules) })
    }

    fn is_readable(&self) -> bool {
        self.foreign.as_ref().is_none_or(|foreign| foreign.is_readable)
    }

    fn is_citable_by(&self, record: &Record) -> bool {
        // A citation lets the grantee read the record. So a processor cites a grant only for the data sets
        // that it lists.
        let is_processed = || self.is_readable() && self.fit(record) >= Fit::DataSet;
        if !self.is_grantees() && (matches!(record.body, Some(Body::LicenceUsed(_))) || !is_processed()) {
            return false;
        }
        let Some(foreign) = &self.foreign else { return true };
        let Some((provider, data_set)) = provided(record) else { return false };
        let was_granted = |terms: &Terms| data_set.is_none_or(|data_set| terms.data_sets.contains(data_set));
        foreign.grantor.contains(provider)
            || foreign.has_changed_hands && self.versions.first().is_some_and(was_granted)
    }

    fn fit(&self, record: &Record) -> Fit {
        self.fits(record).map(|(fit, _)| fit).max().unwrap_or(Fit::Unrelated)
    }

    /// How well each version of the terms fits a record.
    fn fits(&self, record: &Record) -> impl Iterator<Item = (Fit, &Terms)> {
        count_step();

        let (data_set, purpose) = stated_use(record);
        let time = record.occurred_at.unwrap_or_default();
        let time = time.from_ms..time.end().0;

        let fit = move |terms: &Terms| {
            let is_listed = data_set.is_none_or(|data_set| terms.data_sets.contains(data_set));
            let is_allowed = terms.purposes.is_empty()
                || purpose.is_none_or(|purpose| purpose.is_empty() || terms.purposes.contains(purpose));
            // An amendment can replace a processor.
            let names_party = self.processor.as_ref().is_none_or(|names| names.contains(&terms.processor));
            let is_covered = names_party && is_listed && is_allowed && self.is_in_force(terms.within(&time));

            if is_covered && (record.historic || terms.accepted_at < time.end.saturating_add(FUTURE_MS)) {
                Fit::Covered
            } else if is_covered {
                Fit::Backdated
            } else if is_listed && data_set.is_some() {
                Fit::DataSet
            } else if terms.within(&time).is_empty() {
                Fit::Unrelated
            } else {
                Fit::Period
            }
        };

        self.versions.iter().map(move |terms| (fit(terms), terms))
    }

    /// Whether it is neither suspended nor revoked at some instant of a period.
    fn is_in_force(&self, period: Range<u64>) -> bool {
        let skip = |from: u64, suspension: &Range<u64>| {
            if suspension.contains(&from) { suspension.end } else { from }
        };
        self.suspensions.iter().fold(period.start, skip) < period.end.min(self.revoked_from)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_processors_grant_does_not_copy_the_versions() {
        let grant = Grant::new(LeafIndex(1), &AuthorisationGranted::default(), UnixMillis(1));
        let processed = grant.for_processor(&["org:cloud".to_owned()]);
        assert!(std::ptr::eq(grant.versions.as_slice(), processed.versions.as_slice()));
    }
}
