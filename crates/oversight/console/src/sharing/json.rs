//! The JSON of entries, applications, grants, tasks and licences. `explorer/src/app/sharing/things.ts` has its types.

use muniment_client::Dossier;
use muniment_core::UnixMillis;
use muniment_core::v1::{AuthorisationGranted, Period};
use muniment_sharing::Event;
use muniment_sharing::application::{Application, State};
use muniment_sharing::catalogue::Entry;
use muniment_sharing::grant::Grant;
use muniment_sharing::licence::{Licence, LicenceState, stated};
use muniment_sharing::waiting::{GrantChange, Task};
use serde_json::{Value, json};

/// Adds what all dossiers have. A form sends `last_leaf` back, to say which state its person saw.
fn of_dossier(dossier: &Dossier, mut fields: Value) -> Value {
    fields["leaf"] = dossier.first.leaf.0.into();
    fields["last_leaf"] = last_leaf(dossier).into();
    fields["provider_bureau"] = dossier.provider_bureau.map(|bureau| bureau.0).into();
    fields["consumer_bureau"] = dossier.consumer_bureau.map(|bureau| bureau.0).into();
    fields["confidential"] = dossier.first.stub.confidential.into();
    fields
}

pub(crate) fn last_leaf(dossier: &Dossier) -> u64 {
    dossier.later.last().unwrap_or(&dossier.first).leaf.0
}

fn period(period: Option<Period>) -> Value {
    let Period { from_ms, to_ms } = period.unwrap_or_default();
    json!({"from_ms": from_ms, "to_ms": to_ms})
}

fn event(event: &Event) -> Value {
    let mut fields = json!(event);
    fields["bureau"] = event.bureau.0.into();
    fields
}

pub(super) fn history(events: &[Event]) -> Value {
    events.iter().map(event).collect()
}

pub(super) fn entry(entry: &Entry) -> Value {
    let current = &entry.current;
    let items = current.items.iter().map(|item| json!({"code": item.code, "name": item.name}));

    let fields = json!({
        "data_set": current.data_set,
        "title": current.title,
        "provider": current.provider,
        "state": entry.state(),
        "share_class": current.share_class().as_str_name().trim_start_matches("SHARE_CLASS_"),
        "condition": current.condition,
        "personal_data": current.personal_data,
        "items": items.collect::<Value>(),
    });
    of_dossier(&entry.dossier, fields)
}

pub(super) fn application(application: &Application) -> Value {
    let terms = &application.terms;
    let grant = if let State::Approved(grant) = application.state { Some(grant.0) } else { None };

    let fields = json!({
        "state": application.state.name(),
        "grant": grant,
        "provider": application.dossier.provider,
        "applicant": terms.applicant,
        "data_sets": terms.data_sets,
        "items": terms.items,
        "purposes": terms.purposes,
        "basis": terms.basis,
        "scenario": terms.scenario,
        "scope": terms.scope,
        "period": period(terms.period),
        "rows_per_month": terms.expected_rows_per_month,
        "history": history(&application.history),
    });
    of_dossier(&application.dossier, fields)
}

fn terms(terms: &AuthorisationGranted) -> Value {
    json!({
        "grantor": terms.grantor,
        "grantee": terms.grantee,
        "processor": terms.processor,
        "data_sets": terms.data_sets,
        "items": terms.items,
        "purposes": terms.purposes,
        "basis": terms.legal_basis,
        "period": period(terms.valid),
        "quota_rows": terms.quota_rows,
        "onward_allowed": terms.onward_allowed,
    })
}

pub(super) fn grant(grant: &Grant) -> Value {
    let scheduled = Some(grant.newest_terms()).filter(|newest| *newest != grant.terms());

    let fields = json!({
        "state": grant.state(),
        "has_ended": grant.has_ended(),
        "terms": terms(grant.terms()),
        "scheduled_terms": scheduled.map(terms),
        "application": grant.terms().application.map(|leaf| leaf.index),
        "history": history(&grant.history),
        "now_ms": grant.now.0,
    });
    of_dossier(&grant.dossier, fields)
}

pub(super) fn task(task: &Task, now: UnixMillis) -> Value {
    json!({
        "kind": task.kind.name(),
        "leaf": task.leaf.0,
        "state": task.state(now),
        "bureau": task.bureau.0,
        "data_sets": task.topic.data_sets,
        "text": task.topic.text,
        "grant": task.topic.grant.map(|grant| grant.0),
        "due_day": task.due.as_ref().map(|due| due.day.to_string()),
        "due_ms": task.due.as_ref().and_then(|due| due.time).map(|time| time.0),
        "wanted_by_ms": task.wanted_by.map(|time| time.0),
    })
}

pub(super) fn change(change: &GrantChange) -> Value {
    json!({
        "grant": change.grant.0,
        "data_sets": change.data_sets,
        "event": event(&change.event),
    })
}

pub(super) fn licence(number: &str, state: &LicenceState) -> Value {
    let terms = state.licence.as_ref().map_or_else(|| json!([]), licence_terms);
    json!({"number": number, "status": state.status.name(), "terms": terms})
}

/// The current term, and then the future ones.
fn licence_terms(licence: &Licence) -> Value {
    let terms = licence.terms().map(|term| {
        let suspensions = licence.suspensions(term).map(|suspension| period(Some(stated(suspension))));
        json!({
            "type": term.r#type,
            "period": period(Some(stated(&term.valid))),
            "consent_required": term.consent_required,
            "suspensions": suspensions.collect::<Value>(),
            "revoked_from_ms": term.revoked_from.map(|from| from.0),
        })
    });
    terms.collect()
}
