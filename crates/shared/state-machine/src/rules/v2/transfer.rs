//! A09, A10 and A11: quotas, the catalogue and onward transfers, for accesses and deliveries.

use muniment_core::limits::FUTURE_MS;
use muniment_core::v1::record::Body;
use muniment_core::{Flag, LeafIndex, RulesVersion, UnixMillis, Verdict, v1};

use super::history_start;
use crate::applied::Rejection;
use crate::judge::{Accepted, Candidate, Effects};
use crate::rules::v1::refuse;
use crate::rules::v1::usage::{DataUse, check_terms, covered};
use crate::rules::v4;
use crate::state::entities::{Authorisation, AuthorisationVersion, CatalogueEntry};
use crate::state::history::{Consent, Consents, RowsUsed, Withdrawal};
use crate::state::period::Period;
use crate::state::read_state::ReadState;

const CONSENTS_MAX: usize = 1_000;
/// The flags that depend on the version of an authorisation.
const VERSION_FLAGS: [Flag; 6] = [Flag::A03, Flag::A04, Flag::A05, Flag::A06, Flag::A07, Flag::A08];

/// What an access or a delivery states.
pub(in crate::rules) struct Transfer<'a> {
    pub(in crate::rules) exchange: &'a str,
    pub(in crate::rules) cited: Option<v1::Leaf>,
    pub(in crate::rules) provider: &'a str,
    data_set: &'a String,
    pub(in crate::rules) side: v1::Side,
    pub(in crate::rules) rows: u64,
    used: DataUse<'a>,
}

impl<'a> Transfer<'a> {
    pub(in crate::rules) fn of(body: &'a Body) -> Option<Self> {
        match body {
            Body::AccessExecuted(access) => {
                let v1::AccessExecuted { exchange, provider, consumer, data_set, items, purpose, .. } =
                    access;

                let cited = access.authorisation;
                let side = access.side();
                let rows = access.rows;
                let used = DataUse { data_set, consumer, items, purpose };
                Some(Self { exchange, cited, provider, data_set, side, rows, used })
            }
            Body::DataDelivered(delivery) => {
                let v1::DataDelivered { exchange, provider, consumer, data_set, .. } = delivery;

                let cited = delivery.authorisation;
                let side = v1::Side::Provider;
                let rows = delivery.rows;
                let used = DataUse { data_set, consumer, items: &[], purpose: "" };
                Some(Self { exchange, cited, provider, data_set, side, rows, used })
            }
            _ => None,
        }
    }

    /// The rows that it takes from a grant, if it was served. Without a quota, the counters are plain sums.
    pub(in crate::rules) fn rows_under(
        &self,
        state: &impl ReadState,
        known: &Authorisation,
        candidate: &Candidate<'_>,
    ) -> u64 {
        if known.is_under_quota(candidate.occurred.from) {
            v4::quota::counted_rows(state.rules(), self.rows)
        } else {
            self.rows
        }
    }

    /// Whether the data is the entry's. Any bureau can publish a code that another uses without an entry, so
    /// the code alone does not tell.
    fn is_of(&self, state: &impl ReadState, entry: &CatalogueEntry) -> bool {
        let is_provider = |name: &str| state.is_same_party(name, &entry.provider);
        let entry_owner = state.names().owner(&entry.provider).unwrap_or(entry.submitter);
        let grant = self.cited.and_then(|cited| state.object::<Authorisation>(&LeafIndex(cited.index)));

        is_provider(self.provider)
            || state.names().owner(self.provider) == Some(entry_owner)
            || grant.is_some_and(|grant| is_provider(&grant.grantor))
    }
}

/// Whether data from `provider` comes from the grantee or its processor instead of the grantor.
pub(in crate::rules) fn is_onward(state: &impl ReadState, known: &Authorisation, provider: &str) -> bool {
    let provides = |name: &str| state.is_same_party(name, provider);
    let is_processor = || known.versions.iter().any(|version| provides(&version.processor));
    !provides(&known.grantor) && (provides(&known.grantee) || is_processor())
}

/// Stores a consent, which version 1 has accepted from the grantor.
pub(in crate::rules) fn consented(
    state: &impl ReadState,
    candidate: &Candidate<'_>,
    body: &v1::OnwardTransferConsented,
    effects: &mut Effects,
) -> Result<(), Rejection> {
    let key = (LeafIndex(body.authorisation.unwrap_or_default().index), body.recipient.clone());
    let mut consents = state.object::<Consents>(&key).cloned().unwrap_or_default();
    if consents.given.len() >= CONSENTS_MAX {
        let detail = "has too many consents under this authorisation: grant a new one";
        return Err(refuse("onward_transfer_consented.recipient", detail));
    }

    consents
        .given
        .push(Consent { accepted_at: candidate.accepted_at, period: Period::of(body.period.as_ref()) });
    effects.put(&key, consents);
    Ok(())
}

/// Adds to version 1's judgement of a fact.
pub(in crate::rules) fn judge(state: &impl ReadState, candidate: &Candidate<'_>, accepted: &mut Accepted) {
    let Some(transfer) = Transfer::of(candidate.body) else { return };
    if is_closed(state, candidate, &transfer) {
        accepted.verdict.raise(Flag::A10);
    }

    let Some(leaf) = transfer.cited.map(|cited| LeafIndex(cited.index)) else { return };
    let Some(known) = state.object::<Authorisation>(&leaf) else { return };

    let is_onward = is_onward(state, known, transfer.provider);
    // An onward transfer takes no more rows from the grantor, and nor does a repeated report.
    let has_rows = transfer.rows_under(state, known, candidate) > 0;
    let takes_rows = has_rows && !is_onward && !accepted.verdict.has(Flag::S04);
    let total = if takes_rows && state.rules() >= RulesVersion::FOLLOW_UP {
        v4::quota::count(state, candidate, (leaf, known), &transfer, &mut accepted.effects)
    } else {
        takes_rows.then(|| count(state, candidate, (leaf, known), &transfer, &mut accepted.effects))
    };

    let is_over = |version: &AuthorisationVersion| version.quota_rows > 0 && total > Some(version.quota_rows);
    // A late report's total includes uses under later versions, so it may use their quota too.
    let last_allowing = known.versions.iter().rfind(|version| {
        state.rules() >= RulesVersion::FOLLOW_UP
            && version.effective <= candidate.accepted_at
            && !is_over(version)
    });
    let exceeds = |version: &AuthorisationVersion| {
        is_over(version) && last_allowing.is_none_or(|allowing| allowing.leaf < version.leaf)
    };
    if !is_onward && !known.versions.iter().any(|version| exceeds(version)) {
        return;
    }

    let has_consent = is_onward && has_consent(state, candidate, leaf, transfer.used.consumer);
    let version_flags = covered(known, candidate, |version| {
        let mut verdict = check_terms(state, known, version, &transfer.used);
        if is_onward && verdict.has(Flag::A07) {
            verdict = without(verdict, &[Flag::A07]);
            if !version.onward_allowed && !has_consent {
                verdict.raise(Flag::A11);
            }
        }
        if exceeds(version) { verdict.with(Flag::A09) } else { verdict }
    });

    accepted.verdict = Verdict(without(accepted.verdict, &VERSION_FLAGS).0 | version_flags.0);
}

fn without(verdict: Verdict, flags: &[Flag]) -> Verdict {
    Verdict(flags.iter().fold(verdict.0, |bits, flag| bits & !(1 << flag.bit())))
}

/// The side's total rows, with this record's. Only a party's report is stored, or anyone could drain a quota.
/// From version 3, a party cannot drain the other's side either.
fn count(
    state: &impl ReadState,
    candidate: &Candidate<'_>,
    (leaf, known): (LeafIndex, &Authorisation),
    transfer: &Transfer<'_>,
    effects: &mut Effects,
) -> u64 {
    let mut used = state.object::<RowsUsed>(&leaf).cloned().unwrap_or_default();
    let side =
        if transfer.side == v1::Side::Consumer { &mut used.by_consumer } else { &mut used.by_provider };
    *side = side.saturating_add(transfer.rows);
    let total = *side;
    let submitter = candidate.submitter;

    let is_submitters =
        |name: &str, recorded_by| state.names().owner(name).or(recorded_by) == Some(submitter);
    let is_grantor = is_submitters(&known.grantor, Some(known.submitter));
    let is_grantee = is_submitters(&known.grantee, known.applicant)
        || known.versions.iter().any(|version| is_submitters(&version.processor, None));

    let counts = if state.rules() < RulesVersion::PARTIES {
        // A bureau that recorded the grant or its application counts after losing the name.
        is_grantor || is_grantee || known.submitter == submitter || known.applicant == Some(submitter)
    } else if transfer.side == v1::Side::Consumer {
        is_grantee || is_grantor && state.names().owner(&known.grantee).is_none()
    } else {
        is_grantor
    };

    if counts {
        effects.put(&leaf, used);
    }
    total
}

/// Whether a consent covers the claimed time. As with A04, one that was recorded afterwards does not count.
fn has_consent(state: &impl ReadState, candidate: &Candidate<'_>, leaf: LeafIndex, recipient: &str) -> bool {
    let covers = |consent: &Consent| {
        let earliest =
            if candidate.record.historic { 0 } else { consent.accepted_at.0.saturating_sub(FUTURE_MS) };
        let period =
            Period { from: consent.period.from.max(UnixMillis(earliest)), until: consent.period.until };
        period.overlap(&candidate.occurred).is_some()
    };
    let all =
        state.names_of_party(recipient).filter_map(|name| state.object::<Consents>(&(leaf, name.to_owned())));
    all.flat_map(|consents| &consents.given).any(covers)
}

/// Whether a transfer's data set was withdrawn or not shared at every instant of the claimed time.
pub(in crate::rules) fn is_closed(
    state: &impl ReadState,
    candidate: &Candidate<'_>,
    transfer: &Transfer<'_>,
) -> bool {
    let data_set = transfer.data_set;
    let Some(entry) = state.object::<CatalogueEntry>(data_set) else { return false };
    if state.rules() >= RulesVersion::LICENCE_TERMS && !transfer.is_of(state, entry) {
        return false;
    }

    let withdrawn = || {
        state
            .object::<Withdrawal>(data_set)
            .map_or_else(|| history_start(state, candidate), |withdrawal| withdrawal.at)
    };
    let end = entry.withdrawn.map_or(Period::ALWAYS.until, |_| withdrawn());
    let not_shared = i32::from(v1::ShareClass::NotShared).unsigned_abs();
    // The first version also applies to the time before it was published.
    let changes = || entry.versions.iter().skip(1).map(|version| version.accepted_at);
    let periods = [UnixMillis(0)].into_iter().chain(changes()).zip(changes().chain([end]));
    !entry.versions.iter().zip(periods).any(|(version, (from, until))| {
        version.share_class != not_shared && candidate.occurred.overlap(&Period { from, until }).is_some()
    })
}
