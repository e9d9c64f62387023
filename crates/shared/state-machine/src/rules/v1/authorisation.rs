//! Applications and authorisations: who may grant, and what may follow a grant.

use muniment_core::{LeafIndex, UnixMillis, v1};

use super::catalogue::entry;
use super::names::{check_acts_for, controls};
use super::refuse;
use crate::applied::Rejection;
use crate::judge::{Candidate, Effects};
use crate::state::LedgerState;
use crate::state::entities::{
    Application, ApplicationState, Authorisation, AuthorisationVersion, Suspension,
};
use crate::state::period::Period;
use crate::state::read_state::ReadState as _;

/// The most versions, and the most suspensions, of one authorisation. This keeps it cheap to change.
const CHANGES_MAX: usize = 1_000;

/// A consumer applies for data sets of one provider, which alone decides.
pub(super) fn applied(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    body: &v1::SharingApplied,
) -> Result<Effects, Rejection> {
    check_acts_for(state, candidate, &body.applicant, "sharing_applied.applicant")?;

    let field = "sharing_applied.data_sets";
    let providers = body.data_sets.iter().map(|data_set| Ok(&entry(state, data_set, field)?.provider));
    let providers = providers.collect::<Result<Vec<_>, Rejection>>()?;
    if providers.windows(2).any(|pair| !state.is_same_party(pair[0], pair[1])) {
        return Err(refuse(field, "are of several providers: apply to each by itself"));
    }

    let application = Application {
        submitter: candidate.submitter,
        applicant: body.applicant.clone(),
        data_sets: body.data_sets.clone(),
        state: ApplicationState::Open,
    };
    Ok(Effects::of(&candidate.leaf, application))
}

/// The applicant withdraws an application that is not decided.
pub(super) fn application_withdrawn(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    body: &v1::ApplicationWithdrawn,
) -> Result<Effects, Rejection> {
    let field = "application_withdrawn.application";
    let (leaf, application) = open_application(state, body.application.as_ref(), field)?;
    if !controls(state, candidate, &application.applicant, application.submitter) {
        return Err(refuse(field, "was made by another bureau, which alone may withdraw it"));
    }
    Ok(Effects::of(&leaf, Application { state: ApplicationState::Withdrawn, ..application.clone() }))
}

/// The provider of all the data sets grants access. An application can be granted only once.
pub(super) fn granted(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    body: &v1::AuthorisationGranted,
) -> Result<Effects, Rejection> {
    let field = |name: &str| format!("authorisation_granted.{name}");
    check_grantor(
        state,
        candidate,
        &body.grantor,
        &body.data_sets,
        [&field("grantor"), &field("data_sets")],
    )?;

    let mut authorisation = first_version(candidate, body);
    let mut effects = Effects::none();
    if body.application.is_some() {
        let field = field("application");
        let (leaf, application) = open_application(state, body.application.as_ref(), &field)?;
        check_grantor(state, candidate, &body.grantor, &application.data_sets, [&field; 2])?;
        if !state.is_same_party(&application.applicant, &body.grantee) {
            return Err(refuse(&field, "was made by another applicant than the grantee"));
        }

        authorisation.applicant = Some(application.submitter);
        effects.put(&leaf, Application { state: ApplicationState::Granted, ..application.clone() });
    }

    effects.put(&candidate.leaf, authorisation);
    Ok(effects)
}

/// The authorisation that a grant creates, without its applicant.
pub(in crate::rules) fn first_version(
    candidate: &Candidate<'_>,
    body: &v1::AuthorisationGranted,
) -> Authorisation {
    Authorisation {
        submitter: candidate.submitter,
        grantor: body.grantor.clone(),
        grantee: body.grantee.clone(),
        applicant: None,
        versions: vec![version(candidate, UnixMillis(0), body).into()],
        suspensions: Vec::new(),
        revoked_from: None,
    }
}

/// The provider of all the data sets in an application denies it.
pub(super) fn denied(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    body: &v1::AuthorisationDenied,
) -> Result<Effects, Rejection> {
    let field = "authorisation_denied.application";
    let (leaf, application) = open_application(state, body.application.as_ref(), field)?;
    let grantor = "authorisation_denied.grantor";
    check_grantor(state, candidate, &body.grantor, &application.data_sets, [grantor, field])?;
    Ok(Effects::of(&leaf, Application { state: ApplicationState::Denied, ..application.clone() }))
}

/// The grantor adds a new version of the authorisation terms.
pub(super) fn amended(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    body: &v1::AuthorisationAmended,
) -> Result<Effects, Rejection> {
    let field = |name: &str| format!("authorisation_amended.{name}");
    let (leaf, authorisation) = unrevoked(state, candidate, body.authorisation.as_ref())?;
    let terms = body.terms.as_ref().ok_or_else(|| refuse(&field("terms"), "is missing"))?;

    if !state.is_same_party(&terms.grantor, &authorisation.grantor)
        || !state.is_same_party(&terms.grantee, &authorisation.grantee)
    {
        return Err(refuse(&field("terms"), "must keep grantor and grantee: grant a new authorisation"));
    }
    check_grantor(state, candidate, &terms.grantor, &terms.data_sets, [&field("terms.data_sets"); 2])?;

    let effective = UnixMillis(body.effective_ms);
    if authorisation.versions.last().is_some_and(|last| effective < last.effective) {
        let detail =
            "lies before the version that it replaces: use a later time, or grant a new authorisation";
        return Err(refuse(&field("effective_ms"), detail));
    }
    if authorisation.versions.len() == CHANGES_MAX {
        return Err(refuse(&field("authorisation"), "has too many versions: grant a new authorisation"));
    }

    let mut authorisation = authorisation.clone();
    authorisation.versions.push(version(candidate, effective, terms).into());
    Ok(Effects::of(&leaf, authorisation))
}

/// The grantor suspends an authorisation that is not suspended, or brings a future suspension forward.
pub(super) fn suspended(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    body: &v1::AuthorisationSuspended,
) -> Result<Effects, Rejection> {
    let (leaf, authorisation) = unrevoked(state, candidate, body.authorisation.as_ref())?;
    Ok(Effects::of(&leaf, suspend(authorisation, candidate, body)?))
}

pub(in crate::rules) fn suspend(
    authorisation: &Authorisation,
    candidate: &Candidate<'_>,
    body: &v1::AuthorisationSuspended,
) -> Result<Authorisation, Rejection> {
    let field = |name: &str| format!("authorisation_suspended.{name}");
    let from = not_before_acceptance(candidate, body.effective_ms);

    let mut authorisation = authorisation.clone();
    let is_open = |last: &mut Suspension| last.period.until == Period::ALWAYS.until;
    if let Some(open) = authorisation.suspensions.pop_if(is_open)
        && !is_brought_forward(candidate, open.period.from, from)
    {
        return Err(refuse(&field("authorisation"), "is suspended already"));
    }

    if authorisation.suspensions.last().is_some_and(|last| from < last.period.until) {
        let detail = "lies before the last suspension ended: use a later time, or revoke the authorisation";
        return Err(refuse(&field("effective_ms"), detail));
    }
    if authorisation.suspensions.len() == CHANGES_MAX {
        return Err(refuse(&field("authorisation"), "was suspended too often: revoke it"));
    }

    let period = Period { from, until: Period::ALWAYS.until };
    authorisation.suspensions.push(Suspension { leaf: candidate.leaf, period });
    Ok(authorisation)
}

pub(super) fn resumed(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    body: &v1::AuthorisationResumed,
) -> Result<Effects, Rejection> {
    let (leaf, authorisation) = unrevoked(state, candidate, body.authorisation.as_ref())?;
    Ok(Effects::of(&leaf, resume(authorisation, candidate, body)?))
}

pub(in crate::rules) fn resume(
    authorisation: &Authorisation,
    candidate: &Candidate<'_>,
    body: &v1::AuthorisationResumed,
) -> Result<Authorisation, Rejection> {
    let field = |name: &str| format!("authorisation_resumed.{name}");

    let mut authorisation = authorisation.clone();
    let open = authorisation.suspensions.last_mut().filter(|last| last.period.until == Period::ALWAYS.until);
    let Some(suspension) = open else {
        return Err(refuse(&field("authorisation"), "is not suspended"));
    };

    let until = not_before_acceptance(candidate, body.effective_ms);
    if until < suspension.period.from {
        return Err(refuse(&field("effective_ms"), "lies before its suspension"));
    }

    suspension.period.until = until;
    Ok(authorisation)
}

/// The grantor revokes an authorisation, or brings a future revocation forward.
pub(super) fn revoked(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    body: &v1::AuthorisationRevoked,
) -> Result<Effects, Rejection> {
    let (leaf, authorisation) = unrevoked(state, candidate, body.authorisation.as_ref())?;
    let from = not_before_acceptance(candidate, body.effective_ms);
    if authorisation.revoked_from.is_some_and(|known| !is_brought_forward(candidate, known, from)) {
        let detail = "must lie before the revocation that is recorded";
        return Err(refuse("authorisation_revoked.effective_ms", detail));
    }
    Ok(Effects::of(&leaf, Authorisation { revoked_from: Some(from), ..authorisation.clone() }))
}

/// When a suspension, resumption or revocation takes effect, which is never before it is recorded. Otherwise
/// its submitter could turn permitted past uses into violations, or excuse past violations.
pub(in crate::rules) fn not_before_acceptance(candidate: &Candidate<'_>, effective_ms: u64) -> UnixMillis {
    UnixMillis(effective_ms).max(candidate.accepted_at)
}

/// Whether `from` is earlier than `known`, a planned end that is still in the future. This is allowed, so
/// that a discovered misuse need not continue until the planned day.
pub(super) fn is_brought_forward(candidate: &Candidate<'_>, known: UnixMillis, from: UnixMillis) -> bool {
    candidate.accepted_at < known && from < known
}

/// Judges a decision that only an authorisation's grantor may take, in its own name.
pub(super) fn by_grantor(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    leaf: Option<&v1::Leaf>,
    provider: &str,
) -> Result<Effects, Rejection> {
    let (_, authorisation) = controlled(state, candidate, leaf)?;
    if !state.is_same_party(&authorisation.grantor, provider) {
        let field = format!("{}.provider", candidate.kind.row().name);
        return Err(refuse(&field, "is not the authorisation's grantor"));
    }
    Ok(Effects::none())
}

/// The authorisation at a leaf, if the submitter controls it.
fn controlled<'a>(
    state: &'a LedgerState,
    candidate: &Candidate<'_>,
    leaf: Option<&v1::Leaf>,
) -> Result<(LeafIndex, &'a Authorisation), Rejection> {
    let field = format!("{}.authorisation", candidate.kind.row().name);
    let leaf = leaf.map_or(LeafIndex(u64::MAX), |leaf| LeafIndex(leaf.index));
    let authorisation = state
        .get::<Authorisation>(&leaf)
        .ok_or_else(|| refuse(&field, "is no authorisation: name a grant's leaf"))?;

    if !controls(state, candidate, &authorisation.grantor, authorisation.submitter) {
        return Err(refuse(&field, "was granted by another bureau, which alone may change it"));
    }
    Ok((leaf, authorisation))
}

fn unrevoked<'a>(
    state: &'a LedgerState,
    candidate: &Candidate<'_>,
    leaf: Option<&v1::Leaf>,
) -> Result<(LeafIndex, &'a Authorisation), Rejection> {
    let (leaf, authorisation) = controlled(state, candidate, leaf)?;
    if authorisation.revoked_from.is_some_and(|from| from <= candidate.accepted_at) {
        let field = format!("{}.authorisation", candidate.kind.row().name);
        return Err(refuse(&field, "was revoked: grant a new authorisation"));
    }
    Ok((leaf, authorisation))
}

/// Checks that the grantor provides every data set, and that the submitter controls them.
fn check_grantor(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    grantor: &str,
    data_sets: &[String],
    [field, data_sets_field]: [&str; 2],
) -> Result<(), Rejection> {
    for data_set in data_sets {
        let entry = entry(state, data_set, data_sets_field)?;
        if !state.is_same_party(&entry.provider, grantor) {
            return Err(refuse(field, "is not the provider of every data set"));
        }
        if !controls(state, candidate, &entry.provider, entry.submitter) {
            return Err(refuse(field, "provides through another bureau, which must submit this itself"));
        }
    }

    Ok(())
}

fn open_application<'a>(
    state: &'a LedgerState,
    leaf: Option<&v1::Leaf>,
    field: &str,
) -> Result<(LeafIndex, &'a Application), Rejection> {
    let leaf = leaf.map_or(LeafIndex(u64::MAX), |leaf| LeafIndex(leaf.index));
    let application = state.get::<Application>(&leaf).ok_or_else(|| refuse(field, "is no application"))?;
    match application.state {
        ApplicationState::Open => Ok((leaf, application)),
        ApplicationState::Granted => Err(refuse(field, "is granted already")),
        ApplicationState::Denied => Err(refuse(field, "was denied")),
        ApplicationState::Withdrawn => Err(refuse(field, "was withdrawn")),
    }
}

pub(in crate::rules) fn version(
    candidate: &Candidate<'_>,
    effective: UnixMillis,
    body: &v1::AuthorisationGranted,
) -> AuthorisationVersion {
    AuthorisationVersion {
        leaf: candidate.leaf,
        accepted_at: candidate.accepted_at,
        effective,
        valid: Period::of(body.valid.as_ref()),
        processor: body.processor.clone(),
        data_sets: body.data_sets.clone(),
        items: body.items.clone(),
        purposes: body.purposes.clone(),
        quota_rows: body.quota_rows,
        onward_allowed: body.onward_allowed,
    }
}
