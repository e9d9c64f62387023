//! Entries, applications, grants and their histories, in words.

use chrono::NaiveTime;
use muniment_core::UnixMillis;
use muniment_core::v1::record::Body;
use muniment_core::v1::{
    AuthorisationAmended, AuthorisationGranted, CataloguePublished, CatalogueUpdated, Item, Period,
    SharingApplied,
};
use muniment_reader::grant::{PresentGrant, Risk, RowsUsed};
use muniment_reader::words::{local, time};
use muniment_sharing::catalogue::{mode_name, share_class_name};
use muniment_sharing::{Draft, Event, Sharing};

use super::Lines;

/// A start: the local day if it is midnight, or else the time.
pub(in crate::commands) fn start(ms: u64) -> String {
    midnight_day(ms).map_or_else(|| time(UnixMillis(ms)), |day| day.to_string())
}

/// An exclusive end, as `--until` takes it: the last local day, or else the time.
pub(in crate::commands) fn end(ms: u64) -> String {
    let last_day = midnight_day(ms).and_then(|day| day.pred_opt());
    last_day.map_or_else(|| time(UnixMillis(ms)), |day| day.to_string())
}

fn midnight_day(ms: u64) -> Option<chrono::NaiveDate> {
    local(UnixMillis(ms)).filter(|time| time.time() == NaiveTime::MIN).map(|time| time.date_naive())
}

pub(in crate::commands) fn period(period: Option<Period>) -> String {
    match period.unwrap_or_default() {
        Period { from_ms, to_ms: 0 } => format!("from {}, with no end", start(from_ms)),
        Period { from_ms, to_ms } => format!("from {} until {}", start(from_ms), end(to_ms)),
    }
}

fn list_or(values: &[String], otherwise: &str) -> String {
    if values.is_empty() { otherwise.to_owned() } else { values.join(", ") }
}

fn text_if(condition: bool, text: impl ToString) -> String {
    if condition { text.to_string() } else { String::new() }
}

/// Leaves out what is not stated.
pub(in crate::commands) fn stated(mut lines: Lines) -> Lines {
    lines.retain(|(_, value)| !value.is_empty());
    lines
}

pub(in crate::commands) fn entry(sharing: &Sharing<'_>, entry: &CataloguePublished) -> Lines {
    let item = |item: &Item| {
        format!("{}{}", item.code, text_if(!item.name.is_empty(), format_args!(" ({})", item.name)))
    };

    vec![
        ("data set", entry.data_set.clone()),
        ("title", entry.title.clone()),
        ("provider", sharing.label(&entry.provider)),
        ("sharing", share_class_name(entry.share_class()).to_owned()),
        ("condition", entry.condition.clone()),
        ("items", Vec::from_iter(entry.items.iter().map(item)).join(", ")),
        ("modes", Vec::from_iter(entry.modes().map(mode_name)).join(", ")),
        ("personal data", if entry.personal_data { "yes" } else { "no" }.to_owned()),
    ]
}

pub(in crate::commands) fn application(sharing: &Sharing<'_>, terms: &SharingApplied) -> Lines {
    vec![
        ("applicant", sharing.label(&terms.applicant)),
        ("data sets", terms.data_sets.join(", ")),
        ("items", list_or(&terms.items, "all")),
        ("purposes", terms.purposes.join(", ")),
        ("period", period(terms.period)),
        ("basis", terms.basis.clone()),
        ("scenario", terms.scenario.clone()),
        ("scope", terms.scope.clone()),
        ("mode", mode_name(terms.mode())),
        ("rows a month", text_if(terms.expected_rows_per_month > 0, terms.expected_rows_per_month)),
    ]
}

pub(in crate::commands) fn grant(sharing: &Sharing<'_>, terms: &AuthorisationGranted) -> Lines {
    vec![
        ("grantor", sharing.label(&terms.grantor)),
        ("grantee", sharing.label(&terms.grantee)),
        ("processor", sharing.label(&terms.processor)),
        ("data sets", terms.data_sets.join(", ")),
        ("items", list_or(&terms.items, "all")),
        ("purposes", list_or(&terms.purposes, "any")),
        ("valid", period(terms.valid)),
        ("quota", text_if(terms.quota_rows > 0, format_args!("{} rows", terms.quota_rows))),
        ("passing on", text_if(terms.onward_allowed, "allowed")),
        ("basis", terms.legal_basis.clone()),
        ("application", terms.application.map(|leaf| leaf.index.to_string()).unwrap_or_default()),
    ]
}

pub(in crate::commands) fn risk(risk: Risk, present: &PresentGrant, terms: &AuthorisationGranted) -> String {
    let rows =
        format!("{} of {} rows are used", present.rows_used.map_or(0, RowsUsed::most), terms.quota_rows);

    match risk {
        Risk::NotShared => format!("not shared, so every use is flagged: {}", present.unshared.join(", ")),
        Risk::QuotaSpent => format!("the quota is spent: {rows}"),
        Risk::QuotaLow => format!("the quota is nearly spent: {rows}"),
        Risk::Ending => format!("it lasts only until {}", present.ends_at_ms.map(end).unwrap_or_default()),
    }
}

/// All that a record states about an entry or a grant. Each of the two always has the same lines.
pub(in crate::commands) fn version(sharing: &Sharing<'_>, body: &Body) -> Option<Lines> {
    match body {
        Body::CataloguePublished(stated)
        | Body::CatalogueUpdated(CatalogueUpdated { entry: Some(stated) }) => Some(entry(sharing, stated)),
        Body::AuthorisationGranted(terms)
        | Body::AuthorisationAmended(AuthorisationAmended { terms: Some(terms), .. }) => {
            Some(grant(sharing, terms))
        }
        _ => None,
    }
}

/// The entry or terms in a draft. A value that differs from `before` is followed by what it was.
pub(in crate::commands) fn drafted(sharing: &Sharing<'_>, draft: &Draft, before: &[(&str, String)]) -> Lines {
    let mut lines = draft.record.body.as_ref().and_then(|body| version(sharing, body)).unwrap_or_default();

    for ((_, new), (_, old)) in lines.iter_mut().zip(before) {
        if new != old {
            *new = changed(new, old);
        }
    }
    stated(lines)
}

fn changed(new: &str, old: &str) -> String {
    let [new, old] = [new, old].map(|value| if value.is_empty() { "none" } else { value });
    format!("{new} (was {old})")
}

/// A line for each event, and one for each value that it changed.
pub(in crate::commands) fn history(sharing: &Sharing<'_>, events: &[Event]) -> Lines {
    let mut lines = vec![("", String::new())];
    let mut before = Lines::new();

    for event in events {
        let Event { leaf, action, by, reason, .. } = event;
        let recorded = time(UnixMillis(event.accepted_at_ms));
        let from = event.effective_ms.map(|ms| format!(", from {}", start(ms))).unwrap_or_default();
        let reason = text_if(!reason.is_empty(), format_args!(": {reason}"));
        lines.push((action, format!("{recorded} by {by} (leaf {leaf}){from}{reason}")));

        if let Some(after) = version(sharing, &event.body) {
            let differences = after.iter().zip(&before).filter(|(new, old)| new != old);
            lines.extend(
                differences.map(|((name, new), (_, old))| ("", format!("  {name}: {}", changed(new, old)))),
            );
            before = after;
        }
    }
    lines
}
