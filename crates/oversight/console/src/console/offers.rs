//! Which forms a person can use, so that no page has to guess.
//!
//! A form is offered if some way of filling it in can be prepared. Each is judged by the functions that its
//! [`Action`] calls. Where such a function needs input, it gets the input that is least likely to be refused.

use std::collections::BTreeSet;

use axum::Extension;
use axum::http::StatusCode;
use axum::response::Response;
use bytes::Bytes;
use muniment_core::follow_up::CaseGround;
use muniment_core::{BureauNumber, Hash, LeafIndex, UnixMillis, v1};
use muniment_findings::{Evaluator, FindingType};
use muniment_sharing::Sharing;
use muniment_sharing::grant::{Changes, Grant, Step};
use serde::{Deserialize, Serialize};

use super::access::Staff;
use super::applications::undecided;
use super::follow_up::{DEADLINE_MS_MAX, check_new_case, check_opener, check_supervisor, finding_type};
use super::grants::own_grant;
use super::prepare::Action;
use super::settings::Role;
use super::{Console, Shared, applications, catalogue, follow_up, grants, requests, second_person};
use crate::api::respond;
use crate::failure::{Failure, FailureClass, invalid};

const FORMS_MAX: usize = 100;

/// A route under `/api/prepare/`, with the fields of its request that name its object. Other fields are ignored.
#[derive(Deserialize)]
#[serde(untagged)]
enum Form {
    Sharing(SharingForm),
    FollowUp(FollowUpForm),
}

#[derive(Deserialize)]
#[serde(tag = "route", rename_all = "kebab-case")]
enum SharingForm {
    Publish,
    UpdateEntry { data_set: String },
    WithdrawEntry { data_set: String },
    Apply { data_set: String },
    Grant { data_set: String },
    Approve { application: u64 },
    Refuse { application: u64 },
    WithdrawApplication { application: u64 },
    Amend { grant: u64 },
    Suspend { grant: u64 },
    Resume { grant: u64 },
    Revoke { grant: u64 },
    AnswerObjection { objection: u64 },
    ConfirmRecall { recall: u64 },
    SecondConfirmation { pending: String },
}

#[derive(Deserialize)]
#[serde(tag = "route", rename_all = "kebab-case")]
enum FollowUpForm {
    /// A reply to a finding of some type, or else to a case.
    Reply {
        leaf: u64,
        r#type: Option<String>,
    },
    /// A reply to a row of a bureau's inbox. The row has only findings that await one.
    ReplyAll {
        bureau: u32,
    },
    /// The form opens without an accused if no bureau answers for the finding.
    OpenCase {
        leaves: BTreeSet<u64>,
        against: Option<u32>,
        r#type: String,
    },
    CloseCase {
        case: u64,
    },
}

/// A form that can be used, with the limits of its fields.
#[derive(Clone, Default, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct OfferJson {
    /// For a form that names the acting party, the names and the prefixes that it can have.
    parties: Vec<String>,
    /// For an amendment, the time before which none can take effect, if that is in the future.
    earliest_ms: Option<u64>,
}

/// `None` if the form is not offered.
type Judged = Result<Option<OfferJson>, Failure>;

/// An offer or `null` for each of some forms.
pub(super) async fn offers(
    Extension(console): Shared,
    Extension(staff): Extension<Staff>,
    body: Bytes,
) -> Result<Response, Failure> {
    let forms: Vec<Form> = serde_json::from_slice(&body).map_err(invalid)?;
    if forms.len() > FORMS_MAX {
        return Err(invalid(format_args!("it has over {FORMS_MAX} forms")).into());
    }

    let has_role = |role| staff.has(role) && console.ensure_certificate_allows(role).is_ok();
    let mut of_sharing = Vec::new();
    let mut of_follow_up = Vec::new();
    for (position, form) in forms.iter().enumerate() {
        match form {
            Form::Sharing(form) if has_role(form.role()) => of_sharing.push((position, form)),
            Form::FollowUp(form) if has_role(form.role()) => of_follow_up.push((position, form)),
            _ => {}
        }
    }

    let mut offers = vec![None; forms.len()];
    if !of_sharing.is_empty() {
        let sharing = console.api.sharing().await?;
        for (position, form) in of_sharing {
            offers[position] =
                unless_refused(Box::pin(form.judge(&console, &staff, &sharing)).await)?.flatten();
        }
    }

    let allowed = unless_refused(Box::pin(allowed_follow_ups(&console, of_follow_up)).await)?;
    for position in allowed.unwrap_or_default() {
        offers[position] = Some(OfferJson::default());
    }
    respond(&offers)
}

/// A failure that says nothing about the form, such as a lost majority, stays one.
fn unless_refused<T>(result: Result<T, Failure>) -> Result<Option<T>, Failure> {
    use FailureClass::{NotFound, NotPermitted, Refused};

    match result {
        Err(Failure(problem)) if matches!(problem.class, Refused | NotPermitted | NotFound) => Ok(None),
        result => result.map(Some),
    }
}

impl SharingForm {
    const fn role(&self) -> Role {
        match self {
            Self::Publish => catalogue::Publish::ROLE,
            Self::UpdateEntry { .. } => catalogue::Update::ROLE,
            Self::WithdrawEntry { .. } => catalogue::Withdraw::ROLE,
            Self::Apply { .. } => applications::Apply::ROLE,
            Self::Grant { .. } => grants::Give::ROLE,
            Self::Approve { .. } => applications::Approve::ROLE,
            Self::Refuse { .. } => applications::Refuse::ROLE,
            Self::WithdrawApplication { .. } => applications::Withdraw::ROLE,
            Self::Amend { .. } => grants::Amend::ROLE,
            Self::Suspend { .. } => grants::Suspend::ROLE,
            Self::Resume { .. } => grants::Resume::ROLE,
            Self::Revoke { .. } => grants::Revoke::ROLE,
            Self::AnswerObjection { .. } => requests::AnswerObjection::ROLE,
            Self::ConfirmRecall { .. } => requests::ConfirmRecall::ROLE,
            Self::SecondConfirmation { .. } => Role::Approver,
        }
    }

    async fn judge(&self, console: &Console, staff: &Staff, sharing: &Sharing<'_>) -> Judged {
        let with_parties = |parties: Vec<String>| {
            (!parties.is_empty()).then_some(OfferJson { parties, ..OfferJson::default() })
        };
        let entry = |data_set| Box::pin(sharing.entry(data_set, None));
        let grant = |leaf: &u64| Box::pin(own_grant(console, sharing, *leaf));

        match self {
            Self::Publish => return Ok(with_parties(sharing.acting_parties()?)),
            Self::Apply { data_set } => {
                return Ok(with_parties(sharing.applicants_for(&entry(data_set).await?)?));
            }
            Self::Amend { grant: leaf } => {
                return Box::pin(judge_amendment(sharing, &grant(leaf).await?)).await;
            }
            Self::UpdateEntry { data_set } | Self::WithdrawEntry { data_set } => {
                sharing.ensure_changeable(&entry(data_set).await?)?;
            }
            Self::Grant { data_set } => sharing.ensure_grantable(&entry(data_set).await?)?,
            Self::Approve { application } => {
                let widest = Changes { items: Some(Vec::new()), until: Some(None), ..Changes::default() };
                Box::pin(sharing.approve(&undecided(sharing, *application).await?, widest)).await?;
            }
            Self::Refuse { application } => {
                sharing.refuse(&undecided(sharing, *application).await?, String::new())?;
            }
            Self::WithdrawApplication { application } => {
                sharing.withdraw_application(&undecided(sharing, *application).await?, String::new())?;
            }
            Self::Suspend { grant: leaf } => sharing.ensure_step(&grant(leaf).await?, Step::Suspend, None)?,
            Self::Resume { grant: leaf } => sharing.ensure_step(&grant(leaf).await?, Step::Resume, None)?,
            Self::Revoke { grant: leaf } => sharing.ensure_step(&grant(leaf).await?, Step::Revoke, None)?,
            Self::AnswerObjection { objection } => {
                let objection = sharing.objection(LeafIndex(*objection)).await?;
                sharing.answer_objection(&objection, v1::Result::Upheld, String::new())?;
            }
            Self::ConfirmRecall { recall } => {
                Box::pin(sharing.confirm_recall(LeafIndex(*recall), Hash([0; 32]))).await?;
            }
            Self::SecondConfirmation { pending } => {
                Box::pin(second_person::reviewable(console, staff, pending)).await?;
            }
        }
        Ok(Some(OfferJson::default()))
    }
}

/// Tries the earliest amendment that changes something and removes the grant's last day.
async fn judge_amendment(sharing: &Sharing<'_>, grant: &Grant) -> Judged {
    let onward_allowed = Some(!grant.newest_terms().onward_allowed);
    let changes = Changes { onward_allowed, until: Some(None), ..Changes::default() };
    let earliest = grant.last_scheduled_amendment();

    sharing.amend(grant, changes, earliest, String::new()).await?;
    Ok(Some(OfferJson { earliest_ms: earliest.map(|time| time.0), ..OfferJson::default() }))
}

/// The positions of those forms that can be used. One read of the findings serves all the replies.
async fn allowed_follow_ups(
    console: &Console,
    mut forms: Vec<(usize, &FollowUpForm)>,
) -> Result<Vec<usize>, Failure> {
    let needs_supervisor = |(_, form): &(usize, &FollowUpForm)| form.role() == Role::Supervisor;
    if forms.iter().any(needs_supervisor) && unless_refused(check_supervisor(console).await)?.is_none() {
        forms.retain(|form| !needs_supervisor(form));
    }
    if forms.is_empty() {
        return Ok(Vec::new());
    }

    let source = follow_up::source(console).await?;
    let mut evaluator = source.evaluator().await?;

    let with_findings = forms.iter().filter_map(|(_, form)| match form {
        FollowUpForm::Reply { leaf, r#type: Some(_) } => Some(LeafIndex(*leaf)),
        _ => None,
    });
    let with_findings = BTreeSet::from_iter(with_findings);
    let answerable = Box::pin(evaluator.answerable_findings(console.bureau, with_findings)).await?;

    let mut allowed = Vec::new();
    for (position, form) in forms {
        if unless_refused(form.is_allowed(console, &mut evaluator, &answerable).await)? == Some(true) {
            allowed.push(position);
        }
    }
    Ok(allowed)
}

impl FollowUpForm {
    const fn role(&self) -> Role {
        match self {
            Self::Reply { .. } => follow_up::Reply::ROLE,
            Self::ReplyAll { .. } => follow_up::ReplyAll::ROLE,
            Self::OpenCase { .. } => follow_up::OpenCase::ROLE,
            Self::CloseCase { .. } => follow_up::CloseCase::ROLE,
        }
    }

    async fn is_allowed(
        &self,
        console: &Console,
        evaluator: &mut Evaluator<'_>,
        answerable: &BTreeSet<(LeafIndex, FindingType)>,
    ) -> Result<bool, Failure> {
        match self {
            Self::Reply { leaf, r#type: Some(kind) } => {
                Ok(answerable.contains(&(LeafIndex(*leaf), finding_type(kind)?)))
            }
            Self::Reply { leaf, r#type: None } => {
                Ok(evaluator.answerable_case(console.bureau, LeafIndex(*leaf)).is_ok())
            }
            Self::ReplyAll { bureau } => Ok(*bureau == console.bureau.0),
            Self::OpenCase { against: None, .. } => Ok(true),
            Self::OpenCase { leaves, against: Some(accused), r#type } => {
                let ground = CaseGround {
                    bureau: BureauNumber(*accused),
                    kind: finding_type(r#type)?,
                    answer_by: UnixMillis(DEADLINE_MS_MAX),
                    text: "A ground".to_owned(),
                };
                let about = leaves.iter().copied().map(LeafIndex).collect();
                check_new_case(console, evaluator, &ground, &about)?;
                Box::pin(evaluator.records_for_case(&ground, &about)).await?;
                Ok(true)
            }
            Self::CloseCase { case } => {
                check_opener(console, evaluator, LeafIndex(*case))?;
                Ok(evaluator.ensure_case_is_open(LeafIndex(*case)).is_ok())
            }
        }
    }
}

impl Console {
    /// Fails if members would refuse this console's certificate the records of a person's role.
    pub(super) fn ensure_certificate_allows(&self, role: Role) -> Result<(), Failure> {
        let (actual, needed) = match (self.api.certificate_role.as_deref(), role) {
            (Some(actual @ ("console" | "reader")), Role::Applicant | Role::Approver) => (actual, "clerk"),
            (Some(actual @ "reader"), Role::Responder | Role::Grantor | Role::Supervisor) => {
                (actual, "console")
            }
            _ => return Ok(()),
        };

        let what =
            format!("the console's certificate has the role `{actual}`: issue one with the role `{needed}`");
        Err(Failure::new(StatusCode::FORBIDDEN, FailureClass::NotPermitted, what))
    }
}
