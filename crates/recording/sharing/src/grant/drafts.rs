//! Granting, amending, suspending, resuming and revoking.

use muniment_core::v1::record::Body;
use muniment_core::v1::{
    AuthorisationAmended, AuthorisationGranted, AuthorisationResumed, AuthorisationRevoked,
    AuthorisationSuspended, Leaf, Period,
};
use muniment_core::{LeafIndex, RulesVersion, UnixMillis};
use muniment_reader::words::time;
use muniment_state_machine::state::period;

use super::{Changes, Grant, GrantFilter};
use crate::RefusalKind::{Conflict, Invalid};
use crate::application::{Application, ApplicationFilter};
use crate::history::records;
use crate::{Draft, RefusalCode, Result, Sharing, Warning, WarningCode};

/// A change to whether a grant is in force.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// Stops it until it is resumed.
    Suspend,
    /// Ends a suspension.
    Resume,
    /// Ends it permanently.
    Revoke,
}

impl Sharing<'_> {
    /// Drafts a grant that answers no application. By default it starts now, and has no limits.
    ///
    /// # Errors
    /// If a name is unknown, the data is not the caller's to grant, or the same grant exists already.
    pub async fn grant(&self, grantee: &str, changes: Changes) -> Result<Draft> {
        let terms = self.new_terms(String::new(), grantee, changes).await?;

        let filter = ApplicationFilter {
            applicant: Some(terms.grantee.clone()),
            data_set: terms.data_sets.first().cloned(),
            waiting_only: true,
            ..ApplicationFilter::default()
        };

        let mut draft = self.draft_grant(terms).await?;
        let mut waiting = Vec::new();
        let note = |application: Application| {
            waiting.extend((waiting.len() < WARNED_MAX).then(|| application.leaf()));
            Ok(())
        };
        Box::pin(self.each_application::<crate::Error>(filter, note)).await?;

        for leaf in waiting {
            let text = format!("this does not answer application {leaf}, which still waits");
            draft.warnings.push(Warning::coded(WarningCode::StillWaits, text).about([leaf]));
        }
        Ok(draft)
    }

    /// Without a grantor, they get the provider of their data sets.
    pub(crate) async fn new_terms(
        &self,
        grantor: String,
        grantee: &str,
        changes: Changes,
    ) -> Result<AuthorisationGranted> {
        let valid = Some(Period { from_ms: self.now.0, to_ms: 0 });
        let blank =
            AuthorisationGranted { grantor, grantee: self.party(grantee)?, valid, ..Default::default() };
        self.change_terms(blank, changes).await
    }

    /// Drafts the next version of a grant's terms, which applies from `effective` or else from now.
    ///
    /// # Errors
    /// If the grant is not the caller's to change, a change is invalid, or it would change nothing or never apply.
    pub async fn amend(
        &self,
        grant: &Grant,
        changes: Changes,
        effective: Option<UnixMillis>,
        reason: String,
    ) -> Result<Draft> {
        self.ensure_grantor(grant)?;
        let leaf = grant.leaf();
        let effective = effective.unwrap_or(grant.now);

        let newest = grant.newest_terms();
        let terms = self.change_terms(newest.clone(), changes).await?;
        if let Some(last) = grant.authorisation.versions.last().filter(|last| effective < last.effective) {
            return Err(Conflict.coded(RefusalCode::AmendedLater, format!(
                "grant {leaf} is amended from {}, and no amendment can take effect before that. To cover earlier uses, \
                 make another grant with --from. To limit it sooner, revoke it and grant again",
                time(last.effective)
            )));
        }
        if terms == *newest {
            return Err(
                Conflict.coded(RefusalCode::Unchanged, format!("that would change nothing in grant {leaf}"))
            );
        }

        let schedule_warnings = check_schedule(grant, &terms, effective)?;

        let start = |terms: &AuthorisationGranted| terms.valid.map_or(0, |valid| valid.from_ms);
        if start(&terms) < start(newest) && start(&terms) < effective.0 && effective >= grant.now {
            return Err(Invalid.because(
                "an amendment covers no use before it takes effect: give --at the same time as --from",
            ));
        }

        let has_expired = terms.valid.is_some_and(|valid| (1..=grant.now.0).contains(&valid.to_ms));
        let restarts_count = self.restarts_count(grant, &terms);
        let amendment = AuthorisationAmended {
            authorisation: Some(Leaf { index: leaf.0 }),
            effective_ms: effective.0,
            terms: Some(terms),
            reason,
        };

        let mut draft =
            self.draft(Body::AuthorisationAmended(amendment)).following(self, records(&grant.dossier));
        draft.warnings.extend(schedule_warnings);
        if effective < grant.now {
            draft.warnings.push(Warning::coded(WarningCode::Backdated, BACKDATED));
        }
        if has_expired {
            draft.warnings.push(Warning::coded(
                WarningCode::Expired,
                "its end is in the past, so it covers no further use",
            ));
        }
        if restarts_count {
            draft.warnings.push(Warning::coded(WarningCode::FirstQuota, FIRST_QUOTA));
        }
        Ok(draft)
    }

    /// Whether new terms are a grant's first with a quota, and the rules in force then count from 0.
    fn restarts_count(&self, grant: &Grant, terms: &AuthorisationGranted) -> bool {
        let has_had_quota = grant.authorisation.versions.iter().any(|version| version.quota_rows > 0);
        !has_had_quota && terms.quota_rows > 0 && self.rules >= RulesVersion::FOLLOW_UP
    }

    /// Drafts a suspension, resumption or revocation, from `effective` or else from when it is recorded.
    ///
    /// # Errors
    /// If the grant is not the caller's to change, or its state does not allow the step.
    pub async fn change_grant(
        &self,
        grant: &Grant,
        step: Step,
        effective: Option<UnixMillis>,
        reason: String,
    ) -> Result<Draft> {
        let parallel =
            if step == Step::Resume { Vec::new() } else { self.parallel_to(grant.terms()).await? };
        self.draft_step(grant, (step, effective), reason, &Vec::from_iter(&parallel))
    }

    /// Fails unless the caller may take a step with a grant, from `effective` or else from now.
    pub fn ensure_step(&self, grant: &Grant, step: Step, effective: Option<UnixMillis>) -> Result<()> {
        self.ensure_grantor(grant)?;
        ensure_possible(grant, step, effective.map_or(grant.now, |time| time.max(grant.now)))
    }

    /// `parallel` are the grants that give the same grantee any of the same data sets.
    pub(crate) fn draft_step(
        &self,
        grant: &Grant,
        (step, effective): (Step, Option<UnixMillis>),
        reason: String,
        parallel: &[&Grant],
    ) -> Result<Draft> {
        self.ensure_step(grant, step, effective)?;

        // With 0, a clock that runs ahead cannot delay it.
        let effective_ms = effective.map_or(0, |time| time.0);
        let authorisation = Some(Leaf { index: grant.leaf().0 });
        let body = match step {
            Step::Suspend => {
                Body::AuthorisationSuspended(AuthorisationSuspended { authorisation, effective_ms, reason })
            }
            Step::Resume => {
                Body::AuthorisationResumed(AuthorisationResumed { authorisation, effective_ms, reason })
            }
            Step::Revoke => {
                Body::AuthorisationRevoked(AuthorisationRevoked { authorisation, effective_ms, reason })
            }
        };

        let mut draft = self.draft(body).following(self, records(&grant.dossier));
        if effective.is_some_and(|time| time < grant.now) {
            draft.warnings.push("it takes effect when it is recorded, not earlier".to_owned());
        }
        draft.warnings.extend(warn_of_parallel(parallel, Some(grant.leaf())));
        Ok(draft)
    }

    pub(crate) async fn draft_grant(&self, terms: AuthorisationGranted) -> Result<Draft> {
        let parallel = self.parallel_to(&terms).await?;
        self.draft_grant_beside(terms, &Vec::from_iter(&parallel)).await
    }

    /// `parallel` is as for [`Self::draft_step`].
    pub(crate) async fn draft_grant_beside(
        &self,
        terms: AuthorisationGranted,
        parallel: &[&Grant],
    ) -> Result<Draft> {
        if self.is_same_party(&terms.grantor, &terms.grantee) {
            return Err(Invalid.coded(
                RefusalCode::OwnData,
                format!("{} provides this data itself: name another grantee", self.label(&terms.grantee)),
            ));
        }

        // If a command that is run again made a second grant, revoking one would leave the other in force.
        if terms.application.is_none()
            && let Some(same) = parallel.iter().find(|known| is_repeated_by(known, &terms))
        {
            let state = self.present(same).await?.state;
            return Err(Conflict.coded(
                RefusalCode::AlreadyGranted,
                format!("grant {} has these terms already. Its state is: {state}", same.leaf()),
            ));
        }

        let is_backdated = terms.valid.is_some_and(|valid| valid.from_ms < self.now.0);
        let mut draft = self.draft(Body::AuthorisationGranted(terms));
        draft.warnings.extend(is_backdated.then(|| Warning::coded(WarningCode::Backdated, BACKDATED)));
        draft.warnings.extend(warn_of_parallel(parallel, None));
        Ok(draft)
    }

    /// The grants that give the same grantee any of the same data sets.
    async fn parallel_to(&self, terms: &AuthorisationGranted) -> Result<Vec<Grant>> {
        let mut grants = Vec::new();

        for data_set in &terms.data_sets {
            let grantee = Some(terms.grantee.clone());
            grants.extend(
                self.grants(GrantFilter { grantee, data_set: Some(data_set.clone()), ..Default::default() })
                    .await?,
            );
        }

        grants.sort_by_key(Grant::leaf);
        grants.dedup_by_key(|grant| grant.leaf());
        Ok(grants)
    }

    fn ensure_grantor(&self, grant: &Grant) -> Result<()> {
        let action = format!("change grant {}", grant.leaf());
        self.ensure_acts_as(grant.dossier.provider_bureau, &grant.authorisation.grantor, &action)?;

        if grant.is_revoked() {
            return Err(Conflict.coded(
                RefusalCode::Revoked,
                format!("grant {} is revoked already, which is permanent", grant.leaf()),
            ));
        }
        Ok(())
    }
}

/// The most applications, and the most other grants, of which a draft warns.
const WARNED_MAX: usize = 20;
const BACKDATED: &str =
    "it starts in the past. Any earlier use that it covers counts as your bureau's late paperwork";
const FIRST_QUOTA: &str =
    "this is the grant's first quota, so counting restarts at 0. The rows used so far are not taken from it";

/// Refuses scheduled terms that would never apply, and says what a schedule does to the time until then.
fn check_schedule(
    grant: &Grant,
    terms: &AuthorisationGranted,
    effective: UnixMillis,
) -> Result<Vec<Warning>> {
    if effective <= grant.now {
        return Ok(Vec::new());
    }

    let end_of = |terms: &AuthorisationGranted| {
        terms.valid.filter(|valid| valid.to_ms != 0).map(|valid| UnixMillis(valid.to_ms))
    };
    let end = end_of(terms).into_iter().chain(grant.authorisation.revoked_from).min();
    if let Some(end) = end.filter(|end| *end <= effective) {
        return Err(Conflict.coded(
            RefusalCode::AfterEnd,
            format!(
                "grant {} would end {}, so an amendment from {} would never apply: give an earlier --at",
                grant.leaf(),
                time(end),
                time(effective)
            ),
        ));
    }

    let blocking = format!(
        "no other amendment can take effect before {}. Until then, the grant can only be suspended or revoked",
        time(effective)
    );
    let mut warnings = vec![Warning::coded(WarningCode::Scheduled, blocking)];

    if let Some(end) = end_of(grant.newest_terms()).filter(|end| *end < effective) {
        let gap = format!("the grant covers no use from {} until this takes effect", time(end));
        warnings.push(Warning::coded(WarningCode::Gap, gap));
    }
    Ok(warnings)
}

/// Whether new terms would add nothing to a grant.
fn is_repeated_by(known: &Grant, terms: &AuthorisationGranted) -> bool {
    let old = known.terms().valid.unwrap_or_default();
    let new = terms.valid.unwrap_or_default();
    let current = known.authorisation.versions.iter().rfind(|version| version.effective <= known.now);
    let start = old.from_ms.max(current.map_or(0, |version| version.effective.0));
    let is_same_period = start <= new.from_ms && old.to_ms == new.to_ms;

    let rest = AuthorisationGranted { application: None, valid: terms.valid, ..known.terms().clone() };
    known.authorisation.revoked_from.is_none() && is_same_period && rest == *terms
}

fn warn_of_parallel(grants: &[&Grant], except: Option<LeafIndex>) -> impl Iterator<Item = Warning> {
    let others = grants.iter().filter(move |grant| !grant.has_ended() && Some(grant.leaf()) != except);
    others.take(WARNED_MAX).map(|grant| {
        let text =
            format!("the grantee also has grant {} for this data, which this does not change", grant.leaf());
        Warning::coded(WarningCode::Parallel, text).about([grant.leaf()])
    })
}

/// Says in a dry run, and in plainer words, what the rules would refuse.
fn ensure_possible(grant: &Grant, step: Step, from: UnixMillis) -> Result<()> {
    let last = grant.authorisation.suspensions.last().map(|suspension| &suspension.period);
    let open_from = last.filter(|last| last.until == period::Period::ALWAYS.until).map(|last| last.from);
    let resumed_from = last.filter(|_| open_from.is_none()).map(|last| last.until);

    let (code, problem) = match (step, open_from, resumed_from, grant.authorisation.revoked_from) {
        (Step::Suspend, Some(start), ..) if start <= from => {
            (RefusalCode::Suspended, format!("is suspended already, from {}", time(start)))
        }
        (Step::Suspend | Step::Resume, _, Some(end), _) if from < end => (
            RefusalCode::ResumesLater,
            format!(
                "is scheduled to resume {}, which cannot be changed: to stop it sooner, revoke it",
                time(end)
            ),
        ),
        (Step::Resume, None, ..) => (RefusalCode::NotSuspended, "has no suspension to end".to_owned()),
        (Step::Resume, Some(start), ..) if from < start => (
            RefusalCode::NotSuspended,
            format!("is suspended only from {}: to cancel that, give this time as --at", time(start)),
        ),
        (Step::Revoke, .., Some(end)) if end <= from => (
            RefusalCode::Revoked,
            format!("is revoked from {}, which can only be brought forward", time(end)),
        ),
        _ => return Ok(()),
    };
    Err(Conflict.coded(code, format!("grant {} {problem}", grant.leaf())))
}
