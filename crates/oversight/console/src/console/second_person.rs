//! Grants, approvals and amendments that need two people.
//!
//! The first person's confirmation only stores the write. Another approver then reviews and confirms it like any other
//! write. That one has a new request ID, with the first review's condition. So the ledger refuses it if the object has
//! changed since, which includes an earlier second confirmation.

mod times;

use axum::Extension;
use axum::response::Response;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use muniment_client::Batch;
use muniment_core::Reason;
use muniment_core::v1::record::Body;
use muniment_core::v1::{AuthorisationAmended, CatalogueUpdated, Record};
use muniment_io::now;
use serde::{Deserialize, Serialize};

use super::access::Staff;
use super::actor::actor;
use super::confirm::{Confirmed, record, recorded};
use super::other_change::last_change;
use super::pending::{Pending, PendingWrites};
use super::prepare::{PreparedJson, Readers, refusal};
use super::settings::{Role, SecondPerson, Settings};
use super::write::Write;
use super::{Console, Shared, includes};
use crate::api::{respond, respond_sorted};
use crate::failure::{Code, Failure, invalid};

const ROUTE: &str = "second-confirmation";
/// The time from a review to its confirmation. For a write that does not wait, the ledger enforces it.
const REVIEW_MS_MAX: u64 = 120_000;
const PENDING_PER_PERSON_MAX: usize = 100;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Request {
    pending: String,
}

#[derive(Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct PendingJson {
    id: String,
    /// The first person's subject.
    preparer: String,
    /// In base64.
    record: String,
}

/// The writes that wait, as far as the person may see them.
pub(super) async fn list(
    Extension(console): Shared,
    Extension(staff): Extension<Staff>,
) -> Result<Response, Failure> {
    let all = console.settings()?.map(|settings| PendingWrites::of(&settings).all()).transpose()?;
    let suite = console.api.client.trust().suite;

    let mut shown = Vec::new();
    for pending in all.into_iter().flatten().filter(|pending| may_see(&console, &staff, pending)) {
        let record = STANDARD.encode(&pending.write.batch(suite).records[0].bytes);
        shown.push(PendingJson { id: pending.id, preparer: pending.preparer, record });
    }
    respond(&shown)
}

/// The second person's review.
pub(super) async fn review(
    Extension(console): Shared,
    Extension(staff): Extension<Staff>,
    body: Bytes,
) -> Result<Response, Failure> {
    staff.need(Role::Approver)?;
    let Request { pending: id } = serde_json::from_slice(&body).map_err(invalid)?;
    let (settings, pending) = find(&console, &staff, &id)?.ok_or_else(not_pending)?;

    let preparers = preparers_console(&console, &staff, &settings, &pending)?;
    Box::pin(check_unchanged(&preparers, &pending.write)).await?;

    let at = now();
    let mut record = only_record(&pending.write)?;
    let warnings = times::move_to(&mut record, pending.write.drafted_ms, at)?;
    record.actor = Some(actor(console.tag_for_record(&pending.preparer, at)?));
    let readers = if granted_data_sets(&record).is_some() { Readers::Grant } else { Readers::Catalogue };

    let client = &console.api.client;
    let bytes = client.prepare(record.clone()).map_err(refusal)?.record.bytes;
    let blind = console.second_blind(&staff.subject, &bytes, at)?;
    let prepared = client.prepare_with(record, blind).map_err(refusal)?;
    let batch = Batch {
        request_id: prepared.request_id,
        records: vec![prepared.record],
        digests: vec![prepared.digest],
    };

    let write = Write::new(Role::Approver, ROUTE, pending.write.read_point, &batch).releasing(pending.id);
    let id = write.to_id(&console.keys()?, &staff.subject, at)?;
    respond_sorted(&PreparedJson::new(id, &batch, readers, warnings))
}

pub(super) async fn discard(
    Extension(console): Shared,
    Extension(staff): Extension<Staff>,
    body: Bytes,
) -> Result<Response, Failure> {
    let Request { pending: id } = serde_json::from_slice(&body).map_err(invalid)?;

    let _turn = console.pending_turn.lock().await;
    let (settings, pending) = find(&console, &staff, &id)?.ok_or_else(not_pending)?;
    PendingWrites::of(&settings).remove(&pending)?;

    tracing::info!(tag = %console.logged(&staff.subject), route = pending.write.route, "discarded");
    respond(&())
}

/// Takes a first confirmation. `None` if the write needs no second person.
///
/// This is decided here and not at the review, since the settings or the entry may have changed in between.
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

    let batch = write.batch(console.api.client.trust().suite);
    let id = batch.digests[0].to_string();
    if stored.find(&id)?.is_some() {
        return Ok(Some(Confirmed::Waits));
    }

    let Some(required) = settings.second_person else { return Ok(None) };
    if !Box::pin(needs_two(console, required, &only_record(write)?)).await? {
        return Ok(None);
    }

    // It may have been recorded before it needed two people.
    if let Some(leaves) = recorded(console, write).await? {
        return Ok(Some(Confirmed::Recorded(leaves)));
    }
    if now().0.saturating_sub(write.drafted_ms) > REVIEW_MS_MAX {
        return Err(Failure::refused(Code::Expired, "the review is over two minutes old: review it again"));
    }
    Box::pin(check_unchanged(console, write)).await?;

    let _turn = console.pending_turn.lock().await;
    let own_count = stored.all()?.iter().filter(|pending| pending.preparer == staff.subject).count();
    if own_count >= PENDING_PER_PERSON_MAX {
        let what = format!("{own_count} of your writes wait already: have some confirmed, or discard them");
        return Err(Failure::refused(Code::Unworded, what));
    }

    let preparer = staff.subject.clone();
    stored.add(&Pending { id, preparer, acts_for: console.acts_for().cloned(), write: write.clone() })?;
    Ok(Some(Confirmed::Waits))
}

/// Takes a second confirmation, and returns its leaves.
pub(super) async fn release(
    console: &Console,
    staff: &Staff,
    write: &Write,
    id: &str,
) -> Result<Vec<u64>, Failure> {
    let _turn = console.pending_turn.lock().await;
    let found = find(console, staff, id)?;

    let leaves = match (recorded(console, write).await?, &found) {
        (Some(leaves), _) => leaves,
        (None, None) => return Err(not_pending()),
        (None, Some((settings, pending))) => {
            let preparers = preparers_console(console, staff, settings, pending)?;
            Box::pin(check_entries(&preparers, write)).await?;
            Box::pin(record(&preparers, write)).await?
        }
    };

    // After a crash or a failure here it is still listed, but its own record then counts as a change.
    if let Some((settings, pending)) = found
        && let Err(error) = PendingWrites::of(&settings).remove(&pending)
    {
        tracing::warn!(%error, "a recorded write is still listed as pending");
    }
    Ok(leaves)
}

fn may_see(console: &Console, staff: &Staff, pending: &Pending) -> bool {
    let is_involved = pending.preparer == staff.subject || staff.has(Role::Approver);
    is_involved && includes(console.acts_for(), pending.acts_for.as_ref())
}

/// One that the person may not see is as one that does not exist.
fn find(console: &Console, staff: &Staff, id: &str) -> Result<Option<(Settings, Pending)>, Failure> {
    let Some(settings) = console.settings()? else { return Ok(None) };
    let pending = PendingWrites::of(&settings).find(id)?;

    Ok(pending.filter(|pending| may_see(console, staff, pending)).map(|pending| (settings, pending)))
}

fn not_pending() -> Failure {
    Failure::refused(Code::NotPending, "no such write waits: it was confirmed or discarded")
}

/// The console in the first person's scope, if `staff` may be the second. A wider scope must not lend its rights.
fn preparers_console(
    console: &Console,
    staff: &Staff,
    settings: &Settings,
    pending: &Pending,
) -> Result<Console, Failure> {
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

    match &pending.acts_for {
        Some(acts_for) => console.narrowed_to(acts_for).ok_or_else(not_pending),
        None => Ok(console.clone()),
    }
}

/// Each write of an approver has one record.
fn only_record(write: &Write) -> Result<Record, Failure> {
    let [record] = write.records()?.try_into().map_err(|_| invalid("the write must have one record"))?;
    Ok(record)
}

/// `None` unless the record is a grant, an approval or an amendment.
fn granted_data_sets(record: &Record) -> Option<&[String]> {
    match record.body.as_ref()? {
        Body::AuthorisationGranted(terms)
        | Body::AuthorisationAmended(AuthorisationAmended { terms: Some(terms), .. }) => {
            Some(&terms.data_sets)
        }
        _ => None,
    }
}

async fn needs_two(console: &Console, required: SecondPerson, record: &Record) -> Result<bool, Failure> {
    let data_sets = match (required, granted_data_sets(record), &record.body) {
        (SecondPerson::All, granted, _) => return Ok(granted.is_some()),
        (SecondPerson::PersonalData, Some(granted), _) => granted,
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

/// Tells a person early of a change that would stop the write.
async fn check_unchanged(console: &Console, write: &Write) -> Result<(), Failure> {
    let records = write.records()?;
    let change = write.read_point.explain(&console.api.client, &records, Some(Reason::ConditionFailed)).await;

    // Another bureau must not be able to hold a decision up.
    if let Some(muniment_reader::Error::Changed(change)) = change
        && change.stub.submitter == console.bureau
    {
        return Err(muniment_reader::Error::Changed(change).into());
    }
    check_entries(console, write).await
}

/// The ledger's condition does not cover the entries of a grant's data sets. But the first person relied on them.
async fn check_entries(console: &Console, write: &Write) -> Result<(), Failure> {
    let record = only_record(write)?;
    let Some(data_sets) = granted_data_sets(&record) else { return Ok(()) };
    let entries = console.api.sharing().await?.entries_of(data_sets).await?;

    let newest = entries.iter().filter_map(|entry| last_change(&entry.dossier)).max();
    match newest.filter(|leaf| write.read_point.after(*leaf) != write.read_point) {
        Some(leaf) => {
            Err(Failure::changed(leaf, format!("leaf {leaf} has changed the entry since the first review")))
        }
        None => Ok(()),
    }
}
