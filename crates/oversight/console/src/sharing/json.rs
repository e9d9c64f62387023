//! The JSON of entries, applications, grants, tasks and licences.

use muniment_client::Dossier;
use muniment_core::UnixMillis;
use muniment_core::v1::{AuthorisationGranted, Period};
use muniment_reader::grant::{PresentGrant, Risk};
use muniment_sharing::Event;
use muniment_sharing::application::{Application, State};
use muniment_sharing::catalogue::{Entry, EntryState};
use muniment_sharing::grant::Grant;
use muniment_sharing::licence::{Licence, stated};
use muniment_sharing::waiting::{GrantAtRisk, GrantChange, RefusedApplication, Task, TaskState};
use serde::Serialize;

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
struct DossierJson {
    leaf: u64,
    /// A form sends it back, to say which state its person saw.
    last_leaf: u64,
    provider_bureau: Option<u32>,
    consumer_bureau: Option<u32>,
    confidential: bool,
}

impl DossierJson {
    fn of(dossier: &Dossier) -> Self {
        Self {
            leaf: dossier.first.leaf.0,
            last_leaf: last_leaf(dossier),
            provider_bureau: dossier.provider_bureau.map(|bureau| bureau.0),
            consumer_bureau: dossier.consumer_bureau.map(|bureau| bureau.0),
            confidential: dossier.first.stub.confidential,
        }
    }
}

fn last_leaf(dossier: &Dossier) -> u64 {
    dossier.later.last().unwrap_or(&dossier.first).leaf.0
}

/// An end of 0 is open.
#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
struct PeriodJson {
    from_ms: u64,
    to_ms: u64,
}

impl PeriodJson {
    const fn of(Period { from_ms, to_ms }: Period) -> Self {
        Self { from_ms, to_ms }
    }
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(super) struct EventJson<'a> {
    leaf: u64,
    #[cfg_attr(
        test,
        ts(
            type = "'published' | 'updated' | 'withdrawn' | 'submitted' | 'refused' | 'granted' | 'amended' \
                   | 'suspended' | 'resumed' | 'revoked'"
        )
    )]
    action: &'static str,
    by: &'a str,
    bureau: u32,
    accepted_at_ms: u64,
    /// When it takes effect, if that is later.
    effective_ms: Option<u64>,
    reason: &'a str,
}

impl<'a> EventJson<'a> {
    pub(super) fn of(event: &'a Event) -> Self {
        Self {
            leaf: event.leaf,
            action: event.action,
            by: &event.by,
            bureau: event.bureau.0,
            accepted_at_ms: event.accepted_at_ms,
            effective_ms: event.effective_ms,
            reason: &event.reason,
        }
    }
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
struct ItemJson<'a> {
    code: &'a str,
    name: &'a str,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(super) struct EntryJson<'a> {
    #[serde(flatten)]
    dossier: DossierJson,
    data_set: &'a str,
    title: &'a str,
    provider: &'a str,
    #[cfg_attr(test, ts(type = "'published' | 'withdrawn'"))]
    state: &'static str,
    /// Whether it can be applied for, granted and used.
    is_shared: bool,
    #[cfg_attr(test, ts(type = "'UNCONDITIONAL' | 'CONDITIONAL' | 'NOT_SHARED'"))]
    share_class: &'static str,
    condition: &'a str,
    personal_data: bool,
    items: Vec<ItemJson<'a>>,
}

impl<'a> EntryJson<'a> {
    pub(super) fn of(entry: &'a Entry) -> Self {
        let current = &entry.current;
        Self {
            dossier: DossierJson::of(&entry.dossier),
            data_set: &current.data_set,
            title: &current.title,
            provider: &current.provider,
            state: entry.state().name(),
            is_shared: entry.state() == EntryState::Shared,
            share_class: current.share_class().as_str_name().trim_start_matches("SHARE_CLASS_"),
            condition: &current.condition,
            personal_data: current.personal_data,
            items: current.items.iter().map(|item| ItemJson { code: &item.code, name: &item.name }).collect(),
        }
    }
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(super) struct ApplicationJson<'a> {
    #[serde(flatten)]
    dossier: DossierJson,
    #[cfg_attr(test, ts(type = "'waiting' | 'approved' | 'refused' | 'withdrawn' | 'lapsed' | 'closed'"))]
    state: &'static str,
    grant: Option<u64>,
    provider: &'a str,
    applicant: &'a str,
    data_sets: &'a [String],
    items: &'a [String],
    purposes: &'a [String],
    basis: &'a str,
    scenario: &'a str,
    scope: &'a str,
    period: PeriodJson,
    rows_per_month: u64,
    history: Vec<EventJson<'a>>,
}

impl<'a> ApplicationJson<'a> {
    pub(super) fn of(application: &'a Application) -> Self {
        let terms = &application.terms;
        Self {
            dossier: DossierJson::of(&application.dossier),
            state: application.state.name(),
            grant: if let State::Approved(grant) = application.state { Some(grant.0) } else { None },
            provider: &application.dossier.provider,
            applicant: &terms.applicant,
            data_sets: &terms.data_sets,
            items: &terms.items,
            purposes: &terms.purposes,
            basis: &terms.basis,
            scenario: &terms.scenario,
            scope: &terms.scope,
            period: PeriodJson::of(terms.period.unwrap_or_default()),
            rows_per_month: terms.expected_rows_per_month,
            history: application.history.iter().map(EventJson::of).collect(),
        }
    }
}

/// An empty list of items or purposes sets no limit, nor does a quota of 0.
#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
struct TermsJson<'a> {
    grantor: &'a str,
    grantee: &'a str,
    processor: &'a str,
    data_sets: &'a [String],
    items: &'a [String],
    purposes: &'a [String],
    basis: &'a str,
    period: PeriodJson,
    quota_rows: u64,
    onward_allowed: bool,
}

impl<'a> TermsJson<'a> {
    fn of(terms: &'a AuthorisationGranted) -> Self {
        Self {
            grantor: &terms.grantor,
            grantee: &terms.grantee,
            processor: &terms.processor,
            data_sets: &terms.data_sets,
            items: &terms.items,
            purposes: &terms.purposes,
            basis: &terms.legal_basis,
            period: PeriodJson::of(terms.valid.unwrap_or_default()),
            quota_rows: terms.quota_rows,
            onward_allowed: terms.onward_allowed,
        }
    }
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(super) struct GrantJson<'a> {
    #[serde(flatten)]
    dossier: DossierJson,
    #[serde(flatten)]
    present: &'a PresentGrant,
    terms: TermsJson<'a>,
    scheduled_terms: Option<TermsJson<'a>>,
    application: Option<u64>,
    history: Vec<EventJson<'a>>,
    /// The events of its history that will still take effect.
    pending: Vec<EventJson<'a>>,
    now_ms: u64,
}

impl<'a> GrantJson<'a> {
    pub(super) fn of(grant: &'a Grant, present: &'a PresentGrant) -> Self {
        let is_pending =
            |event: &&Event| event.effective_ms.is_some_and(|ms| present.changes_at(UnixMillis(ms)));

        Self {
            dossier: DossierJson::of(&grant.dossier),
            present,
            terms: TermsJson::of(grant.terms()),
            scheduled_terms: grant.scheduled_terms().map(TermsJson::of),
            application: grant.terms().application.map(|leaf| leaf.index),
            history: grant.history.iter().map(EventJson::of).collect(),
            pending: grant.history.iter().filter(is_pending).map(EventJson::of).collect(),
            now_ms: grant.now.0,
        }
    }
}

/// A reply that a bureau owes, or that was late.
#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(super) struct DutyJson<'a> {
    #[cfg_attr(test, ts(type = "'application' | 'objection' | 'recall' | 'case'"))]
    kind: &'static str,
    leaf: u64,
    #[cfg_attr(test, ts(type = "'open' | 'overdue' | 'answered late' | 'never answered'"))]
    state: &'static str,
    /// The bureau that waits for it.
    bureau: u32,
    owed_by: Option<u32>,
    data_sets: &'a [String],
    /// The purposes, the ground or the reason.
    text: &'a str,
    grant: Option<u64>,
    due_day: Option<String>,
    /// The exact time, if a recall or a case states one.
    due_ms: Option<u64>,
    wanted_by_ms: Option<u64>,
    /// When it stopped being owed.
    ended_at_ms: Option<u64>,
}

impl<'a> DutyJson<'a> {
    pub(super) fn of(task: &'a Task, state: TaskState) -> Self {
        Self {
            kind: task.kind.name(),
            leaf: task.leaf.0,
            state: state.name(),
            bureau: task.bureau.0,
            owed_by: task.owed_by.map(|bureau| bureau.0),
            data_sets: &task.topic.data_sets,
            text: &task.topic.text,
            grant: task.topic.grant.map(|grant| grant.0),
            due_day: task.due.as_ref().map(|due| due.day.to_string()),
            due_ms: task.due.as_ref().and_then(|due| due.time).map(|time| time.0),
            wanted_by_ms: task.wanted_by.map(|time| time.0),
            ended_at_ms: task.end.map(|end| end.at.0),
        }
    }
}

/// What another bureau has done to a grant that this one holds. It needs no reply.
#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(super) struct GrantChangeJson<'a> {
    grant: u64,
    data_sets: &'a [String],
    event: EventJson<'a>,
}

impl<'a> GrantChangeJson<'a> {
    pub(super) fn of(change: &'a GrantChange) -> Self {
        Self { grant: change.grant.0, data_sets: &change.data_sets, event: EventJson::of(&change.event) }
    }
}

/// An application of this bureau that was refused recently. It needs no reply.
#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(super) struct RefusedApplicationJson<'a> {
    application: u64,
    data_sets: &'a [String],
    event: EventJson<'a>,
}

impl<'a> RefusedApplicationJson<'a> {
    pub(super) fn of(refused: &'a RefusedApplication) -> Self {
        Self {
            application: refused.application.0,
            data_sets: &refused.data_sets,
            event: EventJson::of(&refused.event),
        }
    }
}

/// A held grant that is unusable or will be soon.
#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(super) struct GrantAtRiskJson<'a> {
    risk: Risk,
    leaf: u64,
    terms: TermsJson<'a>,
    #[serde(flatten)]
    present: &'a PresentGrant,
}

impl<'a> GrantAtRiskJson<'a> {
    pub(super) fn of(GrantAtRisk { grant, present, risk }: GrantAtRisk<'a>) -> Self {
        Self { risk, leaf: grant.leaf().0, terms: TermsJson::of(grant.terms()), present }
    }
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(super) struct LicenceTermJson {
    r#type: String,
    period: PeriodJson,
    consent_required: bool,
    suspensions: Vec<PeriodJson>,
    revoked_from_ms: Option<u64>,
}

impl LicenceTermJson {
    /// The current term, and then the future ones.
    pub(super) fn all_of(licence: &Licence) -> Vec<Self> {
        let terms = licence.terms().map(|term| Self {
            r#type: term.r#type.clone(),
            period: PeriodJson::of(stated(&term.valid)),
            consent_required: term.consent_required,
            suspensions: licence.suspensions(term).map(stated).map(PeriodJson::of).collect(),
            revoked_from_ms: term.revoked_from.map(|from| from.0),
        });
        terms.collect()
    }
}
