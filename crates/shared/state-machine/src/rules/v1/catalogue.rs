//! The catalogue: published, updated version by version, withdrawn.

use muniment_core::{RulesVersion, v1};

use super::names::{check_acts_for, controls};
use super::refuse;
use crate::applied::Rejection;
use crate::judge::{Candidate, Effects};
use crate::state::LedgerState;
use crate::state::entities::{CatalogueEntry, CatalogueVersion};
use crate::state::read_state::ReadState as _;

const VERSIONS_MAX: usize = 10_000;

/// A data set enters the catalogue as version 1, in the name of its provider.
pub(super) fn published(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    body: &v1::CataloguePublished,
) -> Result<Effects, Rejection> {
    if state.get::<CatalogueEntry>(&body.data_set).is_some() {
        let detail = "is in the catalogue, or was: update it, or use a new code";
        return Err(refuse("catalogue_published.data_set", detail));
    }

    check_acts_for(state, candidate, &body.provider, "catalogue_published.provider")?;
    if state.rules() >= RulesVersion::PARTIES {
        check_acts_for(state, candidate, &body.data_set, "catalogue_published.data_set")?;
    }
    if body.version != 1 {
        return Err(refuse("catalogue_published.version", "must be 1 for a new entry"));
    }

    let entry = CatalogueEntry {
        submitter: candidate.submitter,
        provider: body.provider.clone(),
        versions: vec![version(candidate, body)],
        items: body.items.iter().map(|item| item.code.clone()).collect(),
        withdrawn: None,
    };
    Ok(Effects::of(&body.data_set, entry))
}

/// The next version of an entry, by the bureau that published it.
pub(super) fn updated(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    body: &v1::CatalogueUpdated,
) -> Result<Effects, Rejection> {
    let field = |name: &str| format!("catalogue_updated.entry.{name}");
    let body = body.entry.as_ref().ok_or_else(|| refuse("catalogue_updated.entry", "is missing"))?;
    let entry = own_entry(state, candidate, &body.data_set, &field("data_set"))?;

    if !state.is_same_party(&body.provider, &entry.provider) {
        return Err(refuse(&field("provider"), "can't change: publish the data set under a new code"));
    }
    if usize::try_from(body.version) != Ok(entry.versions.len() + 1) || entry.versions.len() == VERSIONS_MAX {
        return Err(refuse(&field("version"), "must be one more than the version in force"));
    }

    let mut entry = entry.clone();
    entry.versions.push(version(candidate, body));
    entry.items = body.items.iter().map(|item| item.code.clone()).collect();
    Ok(Effects::of(&body.data_set, entry))
}

/// A data set leaves the catalogue permanently.
pub(super) fn withdrawn(
    state: &LedgerState,
    candidate: &Candidate<'_>,
    body: &v1::CatalogueWithdrawn,
) -> Result<Effects, Rejection> {
    let entry = own_entry(state, candidate, &body.data_set, "catalogue_withdrawn.data_set")?;
    Ok(Effects::of(&body.data_set, CatalogueEntry { withdrawn: Some(candidate.leaf), ..entry.clone() }))
}

pub(super) fn entry<'a>(
    state: &'a LedgerState,
    data_set: &String,
    field: &str,
) -> Result<&'a CatalogueEntry, Rejection> {
    match state.get::<CatalogueEntry>(data_set) {
        Some(entry) if entry.withdrawn.is_none() => Ok(entry),
        Some(_) if state.rules() >= RulesVersion::PARTIES => {
            Err(refuse(field, "was withdrawn from the catalogue: publish it under a new code"))
        }
        _ => Err(refuse(field, "is not in the catalogue: publish it first")),
    }
}

fn own_entry<'a>(
    state: &'a LedgerState,
    candidate: &Candidate<'_>,
    data_set: &String,
    field: &str,
) -> Result<&'a CatalogueEntry, Rejection> {
    let entry = entry(state, data_set, field)?;
    if !controls(state, candidate, &entry.provider, entry.submitter) {
        return Err(refuse(field, "belongs to another bureau, which alone may change it"));
    }
    Ok(entry)
}

fn version(candidate: &Candidate<'_>, body: &v1::CataloguePublished) -> CatalogueVersion {
    CatalogueVersion {
        leaf: candidate.leaf,
        accepted_at: candidate.accepted_at,
        share_class: u32::try_from(body.share_class).unwrap_or(0),
        personal_data: body.personal_data,
    }
}
