//! Authorisations over time, built from their decisions.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::terms::cited;
use muniment_core::v1::Record;
use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Flag, Kind, LeafIndex, UnixMillis, Verdict};
use muniment_ledger::rules::{Grant, recheck};
use muniment_ledger::state::entities::{Authorisation, AuthorisationVersion};
use muniment_ledger::state::names::Names;
use muniment_ledger::state::period::Period;
use muniment_proto::v1::AuthorisationState;

use crate::corrections::{Corrections, with_corrections};
use crate::names::Parties;

/// The kinds that [`Grants::add`] needs.
pub(crate) const DECISIONS: [Kind; 7] = [
    Kind::SharingApplied,
    Kind::AuthorisationGranted,
    Kind::AuthorisationAmended,
    Kind::AuthorisationSuspended,
    Kind::AuthorisationResumed,
    Kind::AuthorisationRevoked,
    Kind::OnwardTransferConsented,
];

/// A grant that the caller may read, with the decisions that changed it.
#[derive(Debug)]
pub(crate) struct History {
    pub(crate) granted: LedgerRecord,
    first: Grant,
    changes: Vec<LedgerRecord>,
    pub(crate) latest: Grant,
}

impl History {
    /// The grant as the rules saw it at a later leaf.
    pub(crate) fn before(&self, leaf: LeafIndex) -> Cow<'_, Grant> {
        if self.changes.last().is_none_or(|last| last.leaf < leaf) {
            return Cow::Borrowed(&self.latest);
        }
        let mut grant = self.first.clone();
        for it in self.changes.iter().take_while(|it| it.leaf < leaf) {
            it.record.iter().for_each(|record| grant.apply(it.leaf, &it.stub, record));
        }
        Cow::Owned(grant)
    }

    /// The grant as its grantor had openly corrected it: when a use began, when it ended, and by a later
    /// leaf. The rules ignore corrections. Taking one back must not turn an earlier use into a misuse.
    pub(crate) fn as_corrected(
        &self,
        used: &Record,
        leaf: LeafIndex,
        corrections: &Corrections,
    ) -> Vec<Grant> {
        let Some(latest) = self.corrected_by((leaf, UnixMillis(u64::MAX)), corrections) else {
            return Vec::new();
        };
        let Period { from, until } = Period::claimed(used.occurred_at.as_ref());
        let earlier = [from, until].into_iter().filter_map(|at| self.corrected_by((leaf, at), corrections));
        earlier.chain([latest]).collect()
    }

    fn corrected_by(&self, (leaf, at): (LeafIndex, UnixMillis), corrections: &Corrections) -> Option<Grant> {
        let changes = self.changes.iter().take_while(|it| it.leaf < leaf);
        let known = |found: &LedgerRecord| {
            corrections.of(found).filter(move |it| it.leaf < leaf && it.accepted_at <= at && !it.is_hidden)
        };
        std::iter::once(&self.granted).chain(changes.clone()).find(|it| known(it).next().is_some())?;
        let (granted, applicant) = (&self.granted, self.first.authorisation().applicant);
        let mut grant =
            Grant::new(granted.leaf, &granted.stub, &with_corrections(granted, known(granted))?, applicant)?;
        for it in changes {
            grant.apply(it.leaf, &it.stub, &with_corrections(it, known(it))?);
        }
        Some(grant)
    }

    /// The flags of a version of a record that its grantor's earlier records do not clear. A user may rely on
    /// the terms as the rules know them, or as they were corrected. Migrated terms were recorded late, not
    /// made late.
    pub(crate) fn remaining_flags(
        &self,
        raised: Verdict,
        (found, version): (&LedgerRecord, &Record),
        (names, corrections): (&Names, &Corrections),
    ) -> Verdict {
        let flags = |grant: &Grant| recheck(Some(grant), names, found.leaf, &found.stub, version).verdict.0;
        let fewest = |leaf, stated: u64| {
            let corrected = self.as_corrected(version, leaf, corrections);
            corrected
                .iter()
                .map(flags)
                .chain([stated])
                .filter(|it| it & !raised.0 == 0)
                .min_by_key(|it| it.count_ones())
        };
        let remaining = fewest(found.leaf, raised.0).unwrap_or(raised.0);
        let is_new = |it: &&LedgerRecord| {
            it.leaf < found.leaf && it.stub.kind == Kind::AuthorisationAmended.number() && !it.stub.historic
        };
        let is_migrated = self.granted.stub.historic
            && self.changes.iter().find(is_new).is_none_or(|amendment| {
                let migrated = fewest(amendment.leaf, flags(&self.before(amendment.leaf)));
                version.occurred_at.is_some_and(|it| it.from_ms < amendment.stub.accepted_at.0)
                    && migrated.is_some_and(|it| it & !remaining == 0)
            });
        Verdict(if is_migrated { remaining & !Verdict::NONE.with(Flag::A04).0 } else { remaining })
    }

    /// The largest quota on which a use may rely, if its rows are counted at a leaf and its time of
    /// acceptance.
    pub(crate) fn quota_rows(
        &self,
        used: &Record,
        (leaf, at): (LeafIndex, UnixMillis),
        corrections: &Corrections,
    ) -> Option<u64> {
        let stated = self.before(leaf).quota_rows(used, at)?;
        let corrected = self.as_corrected(used, leaf, corrections);
        corrected.iter().try_fold(stated, |largest, it| Some(largest.max(it.quota_rows(used, at)?)))
    }

    pub(crate) fn has_quota(&self) -> bool {
        self.latest.authorisation().versions.iter().any(|it| it.quota_rows > 0)
    }

    /// The data sets of all its terms before a leaf.
    pub(crate) fn data_sets(&self, leaf: LeafIndex) -> impl Iterator<Item = &String> {
        let versions = self.latest.authorisation().versions.iter();
        versions.take_while(move |it| it.leaf < leaf).flat_map(|it| &it.data_sets)
    }

    /// Whether a bureau may read the grant, its changes and the records that cite it. A processor that only
    /// an amendment names may not read the grant.
    pub(crate) fn is_party(&self, bureau: u32, parties: &Parties) -> bool {
        let Authorisation { grantor, grantee, versions, submitter, applicant, .. } =
            self.first.authorisation();
        let names = [(grantor, Some(*submitter)), (grantee, *applicant), (&versions[0].processor, None)];
        names
            .iter()
            .any(|(name, recorded_by)| parties.owner(name).or(*recorded_by) == Some(BureauNumber(bureau)))
    }
}

/// What a record cites.
pub(crate) enum Cited<'a> {
    /// Nothing, or a leaf that was no grant by then.
    NoGrant,
    Withheld,
    Open(&'a History),
}

/// Some of a ledger's grants, or all.
#[derive(Debug, Default)]
pub(crate) struct Grants {
    /// The leaves that are asked for. `None` means all.
    wanted: Option<BTreeSet<LeafIndex>>,
    /// `None` is a grant that is withheld.
    pub(crate) known: BTreeMap<LeafIndex, Option<History>>,
    /// All readable grants, ascending, by [`parties_of`].
    by_parties: BTreeMap<(u32, String, String), Vec<LeafIndex>>,
    /// The submitter of each application.
    applicants: BTreeMap<LeafIndex, BureauNumber>,
    /// The last change of any grant that is withheld.
    last_withheld: Option<LeafIndex>,
}

impl Grants {
    pub(crate) fn of_leaves(wanted: BTreeSet<LeafIndex>) -> Self {
        Self { wanted: Some(wanted), ..Self::default() }
    }

    /// Whether a report, as stated, falls under a quota of the grant that it cites.
    pub(crate) fn is_under_quota(&self, found: &LedgerRecord) -> bool {
        let grant = found.record.as_ref().and_then(cited);
        let Cited::Open(history) = self.cited(grant, found.leaf) else { return false };
        history.before(found.leaf).authorisation().is_under_quota(found.stub.occurred_at)
    }

    /// Adds a record of [`DECISIONS`]. Records must come in the order of their leaves.
    pub(crate) fn add(&mut self, found: &LedgerRecord) {
        let LedgerRecord { leaf, stub, record, .. } = found;
        if stub.kind == Kind::SharingApplied.number() {
            self.applicants.insert(*leaf, stub.submitter);
        } else if stub.kind == Kind::AuthorisationGranted.number() {
            if let Some(parties) = parties_of(found) {
                self.by_parties.entry(parties).or_default().push(*leaf);
            }
            if self.wanted.as_ref().is_none_or(|wanted| wanted.contains(leaf)) {
                self.known.insert(*leaf, self.history(found));
            }
        } else if let Some(record) = record
            && let Some(Some(history)) = cited(record).and_then(|grant| self.known.get_mut(&grant))
        {
            history.latest.apply(*leaf, stub, record);
            history.changes.push(found.clone());
        } else if found.is_withheld() {
            self.last_withheld = Some(*leaf);
        }
    }

    /// A bureau that recorded a grant in a name which it has lost can still read the grant, but not its later
    /// changes. Its state is then unknown.
    pub(crate) fn withhold_outdated(&mut self, caller: u32, parties: &Parties) {
        for (_, known) in self.known.range_mut(..self.last_withheld.unwrap_or(LeafIndex(0))) {
            known.take_if(|history| !history.is_party(caller, parties));
        }
    }

    fn history(&self, found: &LedgerRecord) -> Option<History> {
        let record = found.record.as_ref()?;
        let Some(Body::AuthorisationGranted(granted)) = &record.body else { return None };
        let applicant = granted.application.and_then(|it| self.applicants.get(&LeafIndex(it.index)));
        let first = Grant::new(found.leaf, &found.stub, record, applicant.copied())?;
        Some(History { granted: found.clone(), latest: first.clone(), first, changes: Vec::new() })
    }

    /// The other grants that one bureau recorded for the same grantor and grantee, ascending.
    pub(crate) fn parallel_to(&self, grant: &History) -> impl DoubleEndedIterator<Item = &History> {
        let leaves = parties_of(&grant.granted).and_then(|it| self.by_parties.get(&it)).into_iter().flatten();
        leaves.filter(|leaf| **leaf != grant.granted.leaf).filter_map(|leaf| self.known.get(leaf)?.as_ref())
    }

    /// An empty set that also wants the grants parallel to these, if any is missing.
    pub(crate) fn with_parallel(&self) -> Option<Self> {
        let groups =
            self.by_parties.values().filter(|leaves| leaves.iter().any(|it| self.known.contains_key(it)));
        let wanted: BTreeSet<LeafIndex> = groups.flatten().chain(self.known.keys()).copied().collect();
        (wanted.len() > self.known.len()).then(|| Self::of_leaves(wanted))
    }

    /// What the record at the leaf `by` cites.
    pub(crate) fn cited(&self, cited: Option<LeafIndex>, by: LeafIndex) -> Cited<'_> {
        match cited.filter(|cited| *cited < by).and_then(|cited| self.known.get(&cited)) {
            None => Cited::NoGrant,
            Some(None) => Cited::Withheld,
            Some(Some(history)) => Cited::Open(history),
        }
    }
}

/// A grant's submitter, grantor and grantee.
fn parties_of(found: &LedgerRecord) -> Option<(u32, String, String)> {
    let Some(Body::AuthorisationGranted(it)) = &found.record.as_ref()?.body else { return None };
    Some((found.stub.submitter.0, it.grantor.clone(), it.grantee.clone()))
}

/// The terms that apply at a time.
pub(crate) fn terms_at(authorisation: &Authorisation, at: UnixMillis) -> &AuthorisationVersion {
    let versions = &authorisation.versions;
    &versions[versions.iter().rposition(|version| version.effective <= at).unwrap_or(0)]
}

/// An authorisation's state at a time: `not yet`, `in force`, `suspended`, `expired` or `revoked`.
#[must_use]
pub fn state_at(authorisation: &Authorisation, at: UnixMillis) -> &'static str {
    let is_suspended = authorisation.suspensions.iter().any(|it| it.period.contains(at));
    state(authorisation.revoked_from, is_suspended, &terms_at(authorisation, at).valid, at)
}

/// As [`state_at`], by one member's response.
#[must_use]
pub fn stated_state_at(stated: &AuthorisationState, at: UnixMillis) -> &'static str {
    let is_suspended = stated.suspensions.iter().any(|it| Period::of(it.period.as_ref()).contains(at));
    let valid = stated.versions.iter().rfind(|version| version.effective_ms <= at.0).and_then(|it| it.valid);
    state(stated.revoked_from_ms.map(UnixMillis), is_suspended, &Period::of(valid.as_ref()), at)
}

fn state(
    revoked_from: Option<UnixMillis>,
    is_suspended: bool,
    valid: &Period,
    at: UnixMillis,
) -> &'static str {
    match revoked_from {
        Some(from) if from <= at => "revoked",
        _ if is_suspended => "suspended",
        _ if at < valid.from => "not yet",
        _ if valid.contains(at) => "in force",
        _ => "expired",
    }
}

#[cfg(test)]
mod tests {
    use muniment_core::v1::Period;
    use muniment_proto::v1::{AuthorisationVersion, Suspension};

    use super::*;

    #[test]
    fn the_status_follows_from_versions_suspensions_and_revocation() {
        let version = |effective_ms, from_ms, to_ms| AuthorisationVersion {
            effective_ms,
            valid: Some(Period { from_ms, to_ms }),
            ..AuthorisationVersion::default()
        };
        let mut state = AuthorisationState {
            versions: vec![version(0, 10, 20), version(15, 10, 30)],
            ..Default::default()
        };
        let found =
            |state: &AuthorisationState| [5, 12, 25, 30].map(|now| stated_state_at(state, UnixMillis(now)));
        assert_eq!(found(&state), ["not yet", "in force", "in force", "expired"]);
        let period = Some(Period { from_ms: 12, to_ms: 25 });
        state.suspensions = vec![Suspension { leaf_index: 1, period }];
        assert_eq!(found(&state), ["not yet", "suspended", "in force", "expired"]);
        state.revoked_from_ms = Some(25);
        assert_eq!(found(&state), ["not yet", "suspended", "revoked", "revoked"]);
    }
}
