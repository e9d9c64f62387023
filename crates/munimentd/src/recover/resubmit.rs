//! The decisions that are still in force, as records for the successor: catalogue entries, authorisations and
//! licences, each with its latest terms.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use anyhow::Context as _;
use muniment_core::roster::Roster;
use muniment_core::v1::record::Body;
use muniment_core::v1::{self, Record};
use muniment_core::{Kind, LeafIndex, Stub, UnixMillis, record};
use muniment_ledger::WorldView;
use muniment_ledger::world::entities::{Authorisation, CatalogueEntry, Licence, Suspension};
use muniment_raft::{Environment as _, LedgerView, SystemEnvironment};
use prost::Message as _;
use prost_reflect::{DescriptorPool, DynamicMessage, MessageDescriptor, SerializeOptions};

/// A decision with its latest terms.
struct Decision {
    record: Record,
    /// Whether a plain grant or issue would allow more than the old ledger does, or disclose more.
    needs_review: bool,
}

/// JSON lines by file name: `resubmit/CODE.jsonl` for each bureau, and `review/CODE.jsonl` for what must not be
/// submitted as it stands. `proven` are the records of receipts, which the view may lack.
///
/// # Errors
/// If a record is damaged.
pub(super) fn decisions(
    view: &LedgerView,
    roster: &Roster,
    proven: &[(LeafIndex, Record)],
) -> anyhow::Result<BTreeMap<String, Vec<String>>> {
    const KINDS: [Kind; 4] =
        [Kind::CataloguePublished, Kind::AuthorisationGranted, Kind::LicenceIssued, Kind::LicenceChanged];
    let (mut found, mut changes) = (Vec::new(), BTreeMap::new());
    for leaf in (0..view.size.0).map(LeafIndex) {
        if Kind::from_number(Stub::decode(&view.files.stub(leaf)?)?.kind)
            .is_some_and(|kind| KINDS.contains(&kind))
        {
            match read(view, leaf)? {
                Record { body: Some(Body::LicenceChanged(change)), .. } => {
                    changes.insert((change.issuer.clone(), change.licence.clone()), change);
                }
                record => found.push((leaf, record)),
            }
        }
    }
    let (now, mut files) = (SystemEnvironment.now(), BTreeMap::<String, Vec<String>>::new());
    for (leaf, record) in found {
        let submitter = record.submitter;
        let decision = match &record.body {
            Some(Body::CataloguePublished(entry)) => catalogue_entry(view, &entry.data_set)?,
            Some(Body::AuthorisationGranted(_)) => authorisation(view, leaf, now)?,
            _ => licence(&view.world, record, &changes, now),
        };
        let Some(Decision { record, needs_review }) = decision else { continue };
        let is_changed =
            proven.iter().any(|(at, lost)| at.0 >= view.size.0 && changes_it(lost, leaf, &record));
        let is_plain = !(needs_review || is_changed || record::is_confidential(&record));
        let dir = if is_plain { "resubmit" } else { "review" };
        let bureau = roster.nodes().find(|node| node.number.0 == submitter);
        let code = bureau.map_or_else(|| format!("bureau-{submitter}"), |node| node.code.clone());
        // The successor has other leaves, and may number the bureaus differently.
        let Record { region, actor, occurred_at, visibility, supervisor, body, .. } = record;
        let again = Record {
            region,
            actor,
            occurred_at,
            visibility,
            supervisor,
            body,
            historic: true,
            ..Record::default()
        };
        files.entry(format!("{dir}/{code}.jsonl")).or_default().push(json_line(&again)?);
    }
    Ok(files)
}

/// Whether a later record changes the decision at `leaf`, or a data set that it covers.
fn changes_it(later: &Record, leaf: LeafIndex, decision: &Record) -> bool {
    let is_about_leaf = |cited: Option<v1::Leaf>| cited.is_some_and(|cited| cited.index == leaf.0);
    let is_about_licence = |licence: &String| matches!(&decision.body, Some(Body::LicenceIssued(issued)) if issued.licence == *licence);
    let covers = |data_set: &String| match &decision.body {
        Some(Body::CataloguePublished(entry)) => entry.data_set == *data_set,
        Some(Body::AuthorisationGranted(grant)) => grant.data_sets.contains(data_set),
        _ => false,
    };
    match &later.body {
        Some(Body::AuthorisationAmended(it)) => is_about_leaf(it.authorisation),
        Some(Body::AuthorisationSuspended(it)) => is_about_leaf(it.authorisation),
        Some(Body::AuthorisationRevoked(it)) => is_about_leaf(it.authorisation),
        Some(Body::LicenceChanged(it)) => is_about_licence(&it.licence),
        Some(Body::LicenceSuspended(it)) => is_about_licence(&it.licence),
        Some(Body::LicenceRevoked(it)) => is_about_licence(&it.licence),
        Some(Body::CatalogueUpdated(it)) => it.entry.as_ref().is_some_and(|entry| covers(&entry.data_set)),
        Some(Body::CatalogueWithdrawn(it)) => covers(&it.data_set),
        _ => false,
    }
}

fn read(view: &LedgerView, leaf: LeafIndex) -> anyhow::Result<Record> {
    Ok(Record::decode(&view.files.record(leaf)?.1[..])?)
}

fn catalogue_entry(view: &LedgerView, data_set: &String) -> anyhow::Result<Option<Decision>> {
    let entry = view.world.get::<CatalogueEntry>(data_set).filter(|entry| entry.withdrawn.is_none());
    let Some(latest) = entry.and_then(|entry| entry.versions.last()) else { return Ok(None) };
    let mut record = read(view, latest.leaf)?;
    if let Some(Body::CatalogueUpdated(v1::CatalogueUpdated { entry: Some(entry) })) = record.body {
        record.body = Some(Body::CataloguePublished(v1::CataloguePublished { version: 1, ..entry }));
    }
    Ok(Some(Decision { record, needs_review: false }))
}

fn authorisation(view: &LedgerView, leaf: LeafIndex, now: UnixMillis) -> anyhow::Result<Option<Decision>> {
    let state = view
        .world
        .get::<Authorisation>(&leaf)
        .filter(|state| state.revoked_from.is_none_or(|from| from > now));
    let Some((state, latest)) = state.and_then(|state| Some((state, state.versions.last()?))) else {
        return Ok(None);
    };
    let is_pending = latest.effective > now;
    if latest.valid.until <= now && !is_pending {
        return Ok(None);
    }
    let mut record = read(view, leaf)?;
    let terms = match read(view, latest.leaf)?.body {
        Some(Body::AuthorisationAmended(amendment)) => amendment.terms,
        Some(Body::AuthorisationGranted(terms)) => Some(terms),
        _ => None,
    };
    let terms = terms.with_context(|| format!("leaf {} has no terms", latest.leaf))?;
    record.body = Some(Body::AuthorisationGranted(v1::AuthorisationGranted { application: None, ..terms }));
    let is_listed =
        |data_set| view.world.get::<CatalogueEntry>(data_set).is_some_and(|it| it.withdrawn.is_none());
    // The successor would count a quota from zero.
    let is_special = is_pending || latest.quota_rows > 0 || !latest.data_sets.iter().all(is_listed);
    let needs_review = is_special || is_restricted(state.revoked_from, &state.suspensions, now);
    Ok(Some(Decision { record, needs_review }))
}

fn licence(
    world: &WorldView,
    mut record: Record,
    changes: &BTreeMap<(String, String), v1::LicenceChanged>,
    now: UnixMillis,
) -> Option<Decision> {
    let Some(Body::LicenceIssued(issued)) = &mut record.body else { return None };
    let key = (issued.issuer.clone(), issued.licence.clone());
    let state = world.get::<Licence>(&key)?;
    if state.valid.until <= now || state.revoked_from.is_some_and(|from| from <= now) {
        return None;
    }
    if let Some(change) = changes.get(&key) {
        (issued.valid, issued.consent_required) = (change.valid, change.consent_required);
        issued.digest.clone_from(&change.digest);
    }
    Some(Decision { record, needs_review: is_restricted(state.revoked_from, &state.suspensions, now) })
}

/// Whether a revocation or a suspension has yet to take effect, or to end.
fn is_restricted(revoked_from: Option<UnixMillis>, suspensions: &[Suspension], now: UnixMillis) -> bool {
    revoked_from.is_some() || suspensions.iter().any(|suspension| suspension.period.until > now)
}

/// A record as one line of JSON, as `muniment record submit` takes it.
///
/// # Errors
/// If this build's schema lacks records.
pub(super) fn json_line(record: &Record) -> anyhow::Result<String> {
    static RECORD: LazyLock<Option<MessageDescriptor>> = LazyLock::new(|| {
        DescriptorPool::decode(muniment_proto::FILE_DESCRIPTOR_SET)
            .ok()?
            .get_message_by_name("muniment.v1.Record")
    });
    let mut message = DynamicMessage::new(RECORD.clone().context("this build's schema has no records")?);
    message.transcode_from(record)?;
    let options = SerializeOptions::new().use_proto_field_name(true).stringify_64_bit_integers(false);
    Ok(format!("{}\n", message.serialize_with_options(serde_json::value::Serializer, &options)?))
}
