//! Grants, approvals and amendments that need two people.
//!
//! The first person's confirmation only stores the write. Another approver then reviews and confirms it like any other
//! write, with a new request ID and a new condition.
//!
//! The stored write has one state, from which every retry and every list is answered. Each call takes the console's
//! `pending_turn`, brings that state up to date with the ledger ([`settle`]), and only then acts on it.
//!
//! A second confirmation is stored before it is submitted. If the ledger's response is lost, or the console crashes,
//! the next call submits the same bytes again, which the ledger recognises. So nobody is told that a write is discarded
//! or outdated while it may still be recorded.

mod outdated;
mod times;

use axum::Extension;
use axum::response::Response;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use muniment_client::Batch;
use muniment_core::v1::record::Body;
use muniment_core::v1::{AuthorisationAmended, AuthorisationGranted, CatalogueUpdated, Record};
use muniment_io::now;
use muniment_reader::ReadPoint;
use serde::{Deserialize, Serialize};

pub(super) use self::outdated::routes_outdated_by;
use super::access::Staff;
use super::actor::actor;
use super::confirm::{Confirmed, record, recorded};
use super::pending::{Pending, PendingWrites, State, WriteEnding};
use super::prepare::{PreparedJson, Readers, WarningJson, refusal, words};
use super::settings::{Role, SecondPerson, Settings};
use super::write::Write;
use super::{Console, Shared, includes};
use crate::api::{respond, respond_sorted};
use crate::failure::{Code, Failure, Recorded, invalid};

const ROUTE: &str = "second-confirmation";
/// The time from a review to its confirmation. For a write that does not wait, the ledger enforces it.
const REVIEW_MS_MAX: u64 = 120_000;
const PENDING_PER_PERSON_MAX: usize = 100;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Request {
    pending: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct DiscardRequest {
    pending: String,
    /// The reason, which only the console keeps.
    #[serde(default)]
    text: String,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct PendingJson {
    id: String,
    /// The first person's subject.
    preparer: String,
    prepared_at_ms: u64,
    /// The route of the first review.
    route: String,
    /// In base64.
    record: String,
    /// There is none while it waits.
    ending: Option<WriteEnding>,
}

/// The writes that wait, as far as the person may see them, and the person's own whose ending is news.
pub(super) async fn list(
    Extension(console): Shared,
    Extension(staff): Extension<Staff>,
) -> Result<Response, Failure> {
    let mut shown = Vec::<PendingJson>::new();
    let Some(settings) = console.settings()? else { return respond(&shown) };
    let stored = PendingWrites::of(&settings);
    let suite = console.api.client.trust().suite;

    for listed in stored.current()? {
        if !may_see(&console, &staff, &listed) || !listed.is_listed_for(&staff.subject) {
            continue;
        }

        let _turn = console.pending_turn.lock().await;
        let pending = Box::pin(find_settled(&console, &staff, &stored, &listed.id)).await?;
        if pending.is_listed_for(&staff.subject) {
            shown.push(PendingJson {
                ending: pending.ending().cloned(),
                record: STANDARD.encode(&pending.write.batch(suite).records[0].bytes),
                prepared_at_ms: pending.write.drafted_ms,
                route: pending.write.route,
                preparer: pending.preparer,
                id: pending.id,
            });
        }
    }
    respond(&shown)
}

/// A write that waits, if this person can confirm it as the second.
pub(super) async fn reviewable(console: &Console, staff: &Staff, id: &str) -> Result<Pending, Failure> {
    let settings = console.settings()?.ok_or_else(not_pending)?;
    let pending = {
        let _turn = console.pending_turn.lock().await;
        Box::pin(find_settled(console, staff, &PendingWrites::of(&settings), id)).await?
    };

    if let Some(ending) = pending.ending() {
        return Err(has_ended(ending));
    }
    check_second_person(staff, &settings, &pending)?;
    Ok(pending)
}

/// The second person's review.
pub(super) async fn review(
    Extension(console): Shared,
    Extension(staff): Extension<Staff>,
    body: Bytes,
) -> Result<Response, Failure> {
    staff.need(Role::Approver)?;
    let Request { pending: id } = serde_json::from_slice(&body).map_err(invalid)?;
    let client = &console.api.client;

    // `settle` judges the changes up to this point, and the ledger those after it.
    let read_point = ReadPoint::read(client, console.api.freshness).await?;
    let pending = Box::pin(reviewable(&console, &staff, &id)).await?;

    let at = now();
    let mut record = only_record(&pending.write)?;
    let backdated = times::move_to(&mut record, pending.write.drafted_ms, at)?;
    record.actor = Some(actor(console.tag_for_record(&pending.preparer, at)?));
    let readers = if granted_terms(&record).is_some() { Readers::Grant } else { Readers::Catalogue };
    let outdates = Box::pin(routes_outdated_by(&console, &record, Some(&id))).await;

    let mut warnings = pending.write.warnings;
    for warning in backdated.into_iter().map(WarningJson::of) {
        if !warnings.iter().any(|shown| shown.code == warning.code) {
            warnings.push(warning);
        }
    }

    let bytes = client.prepare(record.clone()).map_err(refusal)?.record.bytes;
    let blind = console.second_blind(&staff.subject, &bytes, at)?;
    let prepared = client.prepare_with(record, blind).map_err(refusal)?;
    let batch = Batch {
        request_id: prepared.request_id,
        records: vec![prepared.record],
        digests: vec![prepared.digest],
    };

    let write = Write::new(Role::Approver, ROUTE, read_point, &batch).releasing(id);
    let id = write.to_id(&console.keys()?, &staff.subject, at)?;
    respond_sorted(&PreparedJson::new(id, &batch, readers, warnings, outdates))
}

/// Responds with the write's ending, which is an earlier one if somebody was faster or this call is a retry.
pub(super) async fn discard(
    Extension(console): Shared,
    Extension(staff): Extension<Staff>,
    body: Bytes,
) -> Result<Response, Failure> {
    let DiscardRequest { pending: id, text } = serde_json::from_slice(&body).map_err(invalid)?;
    let reason = words(&text, false)?;
    let settings = console.settings()?.ok_or_else(not_pending)?;
    let stored = PendingWrites::of(&settings);

    let _turn = console.pending_turn.lock().await;
    let mut pending = Box::pin(find_settled(&console, &staff, &stored, &id)).await?;

    if pending.state == State::Waiting {
        pending.end(WriteEnding::Discarded { by: staff.subject.clone(), at_ms: now().0, reason });
        save(&stored, &pending)?;
        tracing::info!(tag = %console.logged(&staff.subject), route = pending.write.route, "discarded");
    }
    respond(&pending.ending())
}

/// Takes an ended write off its preparer's list.
pub(super) async fn dismiss(
    Extension(console): Shared,
    Extension(staff): Extension<Staff>,
    body: Bytes,
) -> Result<Response, Failure> {
    let Request { pending: id } = serde_json::from_slice(&body).map_err(invalid)?;
    let settings = console.settings()?.ok_or_else(not_pending)?;
    let stored = PendingWrites::of(&settings);

    let _turn = console.pending_turn.lock().await;
    let own = stored.find(&id)?.filter(|pending| pending.preparer == staff.subject);
    let mut pending = own.ok_or_else(not_pending)?;

    if let State::Ended { is_unread, .. } = &mut pending.state {
        *is_unread = false;
        stored.save(&pending)?;
    }
    respond(&())
}

/// Takes a first confirmation, or its retry. `None` if the write needs no second person.
///
/// A write waits if its review said so, and also if the settings or the entry have required that since.
pub(super) async fn hold(
    console: &Console,
    staff: &Staff,
    write: &Write,
) -> Result<Option<Confirmed>, Failure> {
    if write.role != Role::Approver {
        return Ok(None);
    }
    let Some(settings) = console.settings()? else { return Ok(None) };
    let stored = PendingWrites::of(&settings);
    let id = digest_of(console, write);

    let is_known_to_wait = write.waits || stored.find(&id)?.is_some();
    if !is_known_to_wait && !Box::pin(needs_two(console, &only_record(write)?)).await? {
        return Ok(None);
    }

    let _turn = console.pending_turn.lock().await;
    if let Some(mut pending) = stored.find(&id)? {
        Box::pin(settle(console, &stored, &mut pending)).await?;
        return outcome(console, &pending, write).map(Some);
    }

    // It may have been recorded before it needed two people.
    if let Some(leaves) = recorded(console, write).await? {
        return Ok(Some(Confirmed::Recorded(leaves)));
    }

    // Neither the directory nor the ledger has it, so no earlier confirmation has had any effect.
    let checked = Box::pin(check_may_wait(console, staff, &stored, write)).await;
    checked.map_err(|failure| failure.with_recorded(Recorded::No))?;

    let pending = Pending {
        id,
        preparer: staff.subject.clone(),
        acts_for: console.acts_for().cloned(),
        write: write.clone(),
        state: State::Waiting,
    };
    save(&stored, &pending)?;
    Ok(Some(Confirmed::Waits))
}

async fn check_may_wait(
    console: &Console,
    staff: &Staff,
    stored: &PendingWrites<'_>,
    write: &Write,
) -> Result<(), Failure> {
    if now().0.saturating_sub(write.drafted_ms) > REVIEW_MS_MAX {
        return Err(Failure::refused(Code::Expired, "the review is over two minutes old: review it again"));
    }
    if let Some(leaf) = Box::pin(outdated::first_change(console, write)).await? {
        return Err(Failure::changed(leaf, format!("leaf {leaf} has changed it since the review")));
    }

    let is_own = |pending: &&Pending| pending.preparer == staff.subject && pending.ending().is_none();
    let own_count = stored.current()?.iter().filter(is_own).count();
    if own_count >= PENDING_PER_PERSON_MAX {
        let what = format!("{own_count} of your writes wait already: have some confirmed, or discard them");
        return Err(Failure::refused(Code::Unworded, what));
    }
    Ok(())
}

/// Takes a second confirmation, or its retry.
pub(super) async fn release(
    console: &Console,
    staff: &Staff,
    write: &Write,
    id: &str,
) -> Result<Confirmed, Failure> {
    let settings = console.settings()?.ok_or_else(not_pending)?;
    let stored = PendingWrites::of(&settings);

    let _turn = console.pending_turn.lock().await;
    let mut pending = Box::pin(find_settled(console, staff, &stored, id)).await?;

    if pending.state == State::Waiting {
        let checked = check_second_person(staff, &settings, &pending);
        checked.map_err(|failure| failure.with_recorded(Recorded::No))?;

        pending.state = State::Submitted { by: staff.subject.clone(), write: Box::new(write.clone()) };
        save(&stored, &pending)?;
        Box::pin(submit(console, &stored, &mut pending)).await?;
    }
    outcome(console, &pending, write)
}

/// The response to a confirmation by either person, once the state is settled.
fn outcome(console: &Console, pending: &Pending, confirmed: &Write) -> Result<Confirmed, Failure> {
    match pending.ending() {
        None => Ok(Confirmed::Waits),
        Some(WriteEnding::Recorded { leaf, digest, .. }) if *digest == digest_of(console, confirmed) => {
            Ok(Confirmed::Recorded(vec![*leaf]))
        }
        Some(WriteEnding::Recorded { leaf, by, .. }) => {
            Ok(Confirmed::RecordedAfterOtherReview { leaf: *leaf, second_person: by.clone() })
        }
        Some(ending) => Err(has_ended(ending).with_recorded(Recorded::No)),
    }
}

/// A write that the person may not see is as one that does not exist.
async fn find_settled(
    console: &Console,
    staff: &Staff,
    stored: &PendingWrites<'_>,
    id: &str,
) -> Result<Pending, Failure> {
    let visible = stored.find(id)?.filter(|pending| may_see(console, staff, pending));
    let mut pending = visible.ok_or_else(not_pending)?;

    Box::pin(settle(console, stored, &mut pending)).await?;
    Ok(pending)
}

/// Brings a write's state up to date with the ledger. Afterwards it waits, or has ended.
async fn settle(console: &Console, stored: &PendingWrites<'_>, pending: &mut Pending) -> Result<(), Failure> {
    let submitted = Box::pin(submit(console, stored, pending)).await;
    if let Err(failure) = submitted
        && failure.0.recorded != Some(Recorded::No)
    {
        return Err(failure);
    }
    if pending.ending().is_some() {
        return Ok(());
    }

    let change =
        Box::pin(outdated::first_change(&preparers_console(console, pending)?, &pending.write)).await?;
    let is_over = times::move_to(&mut only_record(&pending.write)?, pending.write.drafted_ms, now()).is_err();

    if change.is_some() || is_over {
        let changed_by = change.map(|leaf| leaf.0);
        pending.end(WriteEnding::Outdated { changed_by });
        save(stored, pending)?;
        tracing::info!(tag = %console.logged(&pending.preparer), route = pending.write.route, changed_by, "outdated");
    }
    Ok(())
}

/// Submits a stored second confirmation, if there is one. If the ledger refuses it, the write waits again.
async fn submit(console: &Console, stored: &PendingWrites<'_>, pending: &mut Pending) -> Result<(), Failure> {
    let State::Submitted { by, write } = pending.state.clone() else { return Ok(()) };

    match Box::pin(record(&preparers_console(console, pending)?, &write)).await {
        Ok(leaves) => {
            pending.end(WriteEnding::Recorded { by, leaf: leaves[0], digest: digest_of(console, &write) });
            save(stored, pending)
        }
        Err(failure) if failure.0.recorded == Some(Recorded::No) => {
            pending.state = State::Waiting;
            save(stored, pending)?;
            Err(failure)
        }
        // Even if this attempt wrote nothing, the next call repeats it.
        Err(failure) => Err(failure.with_recorded(Recorded::Unknown)),
    }
}

/// After a failed flush, the file may have either state.
fn save(stored: &PendingWrites<'_>, pending: &Pending) -> Result<(), Failure> {
    stored.save(pending).map_err(|error| Failure::from(error).with_recorded(Recorded::Unknown))
}

fn may_see(console: &Console, staff: &Staff, pending: &Pending) -> bool {
    let is_involved = pending.preparer == staff.subject || staff.has(Role::Approver);
    is_involved && includes(console.acts_for(), pending.acts_for.as_ref())
}

fn not_pending() -> Failure {
    Failure::refused(Code::NotPending, "no such write waits")
}

fn has_ended(ending: &WriteEnding) -> Failure {
    let mut failure = Failure::refused(Code::NotPending, "the write has ended");
    if let WriteEnding::Outdated { changed_by } = ending {
        failure.0.changed_by = *changed_by;
    }

    failure.0.ending = Some(ending.clone());
    failure
}

fn check_second_person(staff: &Staff, settings: &Settings, pending: &Pending) -> Result<(), Failure> {
    if pending.preparer == staff.subject {
        return Err(Failure::refused(Code::OwnWrite, "you prepared this: another approver must confirm it"));
    }

    let is_still_entitled = settings.staff.get(&pending.preparer).is_some_and(|rights| {
        let keeps_scope = includes(rights.acts_for.as_ref(), pending.acts_for.as_ref());
        rights.roles.contains(&Role::Approver) && keeps_scope
    });
    if !is_still_entitled {
        let what = "the person who prepared this may no longer approve it: discard it, and prepare it again";
        return Err(Failure::refused(Code::PreparerLeft, what));
    }
    Ok(())
}

/// The console in the first person's scope. A wider scope must not lend its rights.
fn preparers_console(console: &Console, pending: &Pending) -> Result<Console, Failure> {
    match &pending.acts_for {
        Some(acts_for) => console.narrowed_to(acts_for).ok_or_else(not_pending),
        None if console.acts_for().is_none() => Ok(console.clone()),
        None => Err(not_pending()),
    }
}

/// Each write of an approver has one record.
fn only_record(write: &Write) -> Result<Record, Failure> {
    let [record] = write.records()?.try_into().map_err(|_| invalid("the write must have one record"))?;
    Ok(record)
}

fn digest_of(console: &Console, write: &Write) -> String {
    write.batch(console.api.client.trust().suite).digests[0].to_string()
}

/// `None` unless the record is a grant, an approval or an amendment.
fn granted_terms(record: &Record) -> Option<&AuthorisationGranted> {
    match record.body.as_ref()? {
        Body::AuthorisationGranted(terms)
        | Body::AuthorisationAmended(AuthorisationAmended { terms: Some(terms), .. }) => Some(terms),
        _ => None,
    }
}

/// Whether the settings require a second person for a record.
pub(super) async fn needs_two(console: &Console, record: &Record) -> Result<bool, Failure> {
    let Some(required) = console.settings()?.and_then(|settings| settings.second_person) else {
        return Ok(false);
    };

    let data_sets = match (required, granted_terms(record), &record.body) {
        (SecondPerson::All, granted, _) => return Ok(granted.is_some()),
        (SecondPerson::PersonalData, Some(terms), _) => terms.data_sets.as_slice(),
        // Otherwise one approver could take the mark off the entry, and then grant alone.
        (
            SecondPerson::PersonalData,
            None,
            Some(Body::CatalogueUpdated(CatalogueUpdated { entry: Some(entry) })),
        ) if !entry.personal_data => std::slice::from_ref(&entry.data_set),
        (SecondPerson::PersonalData, None, _) => return Ok(false),
    };

    // A data set without a readable entry may be personal data.
    let entries = console.api.sharing().await?.entries_of(data_sets).await?;
    let is_impersonal = |data_set: &String| {
        entries.iter().any(|entry| entry.current.data_set == *data_set && !entry.current.personal_data)
    };
    Ok(!data_sets.iter().all(is_impersonal))
}
