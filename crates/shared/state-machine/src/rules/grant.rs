//! Judges a use again outside the state machine, for readers who have only the records of one authorisation.

use std::collections::BTreeMap;

use muniment_core::v1::record::Body;
use muniment_core::{
    BureauNumber, Flag, Kind, LeafIndex, RulesVersion, Stub, Suite, UnixMillis, Verdict, v1,
};

use super::v1::authorisation::{first_version, not_before_acceptance, resume, suspend, version};
use super::v1::usage;
use super::v2::transfer;
use crate::judge::{Accepted, Candidate, Effects};
use crate::state::counted::QuotaRows;
use crate::state::entities::Authorisation;
use crate::state::history::RowsUsed;
use crate::state::names::Names;
use crate::state::object::{Entity, Object, encode_key};
use crate::state::period::Period;
use crate::state::read_state::ReadState;

/// An authorisation and its consents, built from decisions that the ledger has accepted.
#[derive(Clone, Debug)]
pub struct Grant {
    leaf: LeafIndex,
    objects: BTreeMap<Vec<u8>, Object>,
}

/// What the rules say about a use, apart from what depends on the catalogue or on other uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rechecked {
    /// Those of [`Self::FLAGS`] that it gets.
    pub verdict: Verdict,
    /// Whether its rows count against its side of a quota.
    pub takes_rows: bool,
}

impl Rechecked {
    /// The flags that say that a use is outside its authorisation: A01 to A08, and A11.
    pub const FLAGS: Verdict = Verdict::NONE
        .with(Flag::A01)
        .with(Flag::A02)
        .with(Flag::A03)
        .with(Flag::A04)
        .with(Flag::A05)
        .with(Flag::A06)
        .with(Flag::A07)
        .with(Flag::A08)
        .with(Flag::A11);
}

impl Grant {
    /// `None` unless the record is a grant. `applicant` is the submitter of the application that it cites.
    #[must_use]
    pub fn new(
        leaf: LeafIndex,
        stub: &Stub,
        record: &v1::Record,
        applicant: Option<BureauNumber>,
    ) -> Option<Self> {
        let candidate = candidate(leaf, stub, record)?;
        let Body::AuthorisationGranted(body) = candidate.body else { return None };
        let effects = Effects::of(&leaf, Authorisation { applicant, ..first_version(&candidate, body) });
        Some(Self { leaf, objects: effects.objects.into_iter().collect() })
    }

    /// The authorisation after the decisions so far.
    #[must_use]
    pub fn authorisation(&self) -> &Authorisation {
        let object = self.objects.get(&encode_key::<Authorisation>(&self.leaf));
        object.and_then(Authorisation::of).expect("a grant has its authorisation")
    }

    /// The quota for a use whose rows are counted at `counted_at`: the largest of the versions at its claimed
    /// time, and of those that have taken effect since. `None` if one of them has none.
    #[must_use]
    pub fn quota_rows(&self, record: &v1::Record, counted_at: UnixMillis) -> Option<u64> {
        let known = self.authorisation();
        let occurred = Period::claimed(record.occurred_at.as_ref());
        let applies = |position: usize| usage::instants(known, position, &occurred).is_some();
        let since = known.versions.iter().enumerate().skip_while(|(position, _)| !applies(*position));
        let counting =
            since.filter(|(position, version)| version.effective <= counted_at || applies(*position));
        let quotas: Vec<u64> = counting.map(|(_, version)| version.quota_rows).collect();
        quotas.iter().copied().max().filter(|_| !quotas.contains(&0))
    }

    /// Applies the next decision that cites this grant. Other records change nothing.
    pub fn apply(&mut self, leaf: LeafIndex, stub: &Stub, record: &v1::Record) {
        // A record with X01 was appended without effects.
        let Some(candidate) = candidate(leaf, stub, record).filter(|_| !stub.verdict.has(Flag::X01)) else {
            return;
        };

        let known = self.authorisation();
        let mut effects = Effects::none();
        let changed = match candidate.body {
            Body::AuthorisationAmended(body) => body.terms.as_ref().map(|terms| {
                let mut changed = known.clone();
                changed.versions.push(version(&candidate, UnixMillis(body.effective_ms), terms).into());
                changed
            }),
            Body::AuthorisationSuspended(body) => suspend(known, &candidate, body).ok(),
            Body::AuthorisationResumed(body) => resume(known, &candidate, body).ok(),
            Body::AuthorisationRevoked(body) => {
                let revoked_from = Some(not_before_acceptance(&candidate, body.effective_ms));
                Some(Authorisation { revoked_from, ..known.clone() })
            }
            Body::OnwardTransferConsented(body) if stub.rules >= RulesVersion::MEMBERSHIP => {
                let state = GrantState { grant: Some(self), names: &Names::default(), rules: stub.rules };
                transfer::consented(&state, &candidate, body, &mut effects).ok().and(None)
            }
            _ => None,
        };

        changed.into_iter().for_each(|changed| effects.put(&self.leaf, changed));
        self.objects.extend(effects.objects);
    }
}

/// Judges `record` as if it had been submitted at `leaf`, whose stub this is. `grant` is the one that it
/// cites, if there is such a grant, and `names` are the names; both as they were before that leaf.
#[must_use]
pub fn recheck(
    grant: Option<&Grant>,
    names: &Names,
    leaf: LeafIndex,
    stub: &Stub,
    record: &v1::Record,
) -> Rechecked {
    let Some(candidate) = candidate(leaf, stub, record) else {
        return Rechecked { verdict: Verdict::NONE, takes_rows: false };
    };

    let state = GrantState { grant, names, rules: stub.rules };
    let mut accepted = Accepted { verdict: usage::judge(&state, &candidate), effects: Effects::none() };
    if stub.rules >= RulesVersion::MEMBERSHIP {
        transfer::judge(&state, &candidate, &mut accepted);
    }

    let is_counter = |object: &Object| RowsUsed::of(object).is_some() || QuotaRows::of(object).is_some();
    Rechecked {
        verdict: Verdict(accepted.verdict.0 & Rechecked::FLAGS.0),
        takes_rows: grant.is_some_and(|grant| grant.authorisation().is_under_quota(candidate.occurred.from))
            && accepted.effects.objects.iter().any(|(_, object)| is_counter(object)),
    }
}

pub(super) fn candidate<'a>(leaf: LeafIndex, stub: &Stub, record: &'a v1::Record) -> Option<Candidate<'a>> {
    let body = record.body.as_ref()?;
    let occurred = Period::claimed(record.occurred_at.as_ref());
    let kind = Kind::of(body);
    let submitter = stub.submitter;
    let accepted_at = stub.accepted_at;
    Some(Candidate {
        record,
        bytes: &[],
        body,
        kind,
        submitter,
        leaf,
        accepted_at,
        occurred,
        side: None,
        is_small: false,
    })
}

/// A state that has only one grant.
struct GrantState<'a> {
    grant: Option<&'a Grant>,
    names: &'a Names,
    rules: RulesVersion,
}

impl ReadState for GrantState<'_> {
    fn object<E: Entity>(&self, key: &E::Key) -> Option<&E> {
        E::of(self.grant?.objects.get(&encode_key::<E>(key))?)
    }

    /// No result here depends on a hash.
    fn suite(&self) -> Suite {
        Suite::Blake3
    }

    fn rules(&self) -> RulesVersion {
        self.rules
    }

    fn names(&self) -> &Names {
        self.names
    }
}
