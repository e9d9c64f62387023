//! Formats ledger data as table cells and as JSON.

use muniment_admin::outside::Request;
use muniment_client::LedgerRecord;
use muniment_core::invitation::{Invitation, MembershipDocument};
use muniment_core::v1::record::Body;
use muniment_core::v1::{CertificateBound, LicenceIssued, Record, Role};
use muniment_core::{Flag, Judged, Kind, Nature, Stub, UnixMillis, Verdict, parties, retention};
use muniment_io::utc;
use muniment_reader::Bureaus;
use muniment_reader::act::{Act, Consent};
use serde::Serialize;
use serde_json::Value;

use super::period::{is_open_ended, span};
use super::query::period_in_words;
use crate::proto_json;
pub(crate) use muniment_core::terms::cited;
pub(crate) use muniment_reader::words::{flags, kind_name, meaning};

/// Headings of a row of records.
pub(super) const COLUMNS: &[&str] = &["leaf", "kind", "submitter", "occurred_at", "flags", "what"];

/// A record's cells under [`COLUMNS`].
pub(super) fn cells(record: &LedgerRecord, bureaus: &Bureaus) -> Vec<String> {
    vec![
        record.leaf.to_string(),
        kind_name(record.stub.kind).to_owned(),
        bureaus.name(record.stub.submitter),
        when(record),
        flags(record.stub.verdict).join(" "),
        about(record, bureaus),
    ]
}

/// Formats the occurrence time from the stub alone, which shows only whether the time is a range.
pub(super) fn occurred_at(stub: &Stub) -> String {
    let or_later = if stub.imprecise { ", or later" } else { "" };
    format!("{}{or_later}", utc(stub.occurred_at))
}

/// Formats the occurrence time or range, in local time.
fn when(record: &LedgerRecord) -> String {
    let (Some(from), until) = span(record) else { return String::new() };
    let unknown = if is_open_ended(record) { " .. ?" } else { "" };
    let until =
        until.map_or_else(|| unknown.to_owned(), |until| until.format(" .. %Y-%m-%d %H:%M:%S").to_string());
    format!("{}{until} {}", from.format("%Y-%m-%d %H:%M:%S"), from.format("%:z"))
}

#[derive(Serialize)]
pub(super) struct RecordJson {
    leaf: u64,
    kind: &'static str,
    submitter: u32,
    accepted_at: String,
    accepted_at_ms: u64,
    occurred_at: String,
    occurred_at_ms: u64,
    flags: Vec<String>,
    verdict_bits: u64,
    rules: u8,
    withheld: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    deleted: bool,
    record_digest: String,
    included_in: Option<u64>,
    /// Null if it is withheld or deleted, or the ledger wrote it.
    pub(super) record: Value,
}

pub(super) fn json(record: &LedgerRecord) -> anyhow::Result<RecordJson> {
    let body = record.record.as_ref().map(|record| proto_json::to_json("muniment.v1.Record", record));
    let stub = &record.stub;

    Ok(RecordJson {
        leaf: record.leaf.0,
        kind: kind_name(stub.kind),
        submitter: stub.submitter.0,
        accepted_at: utc(stub.accepted_at),
        accepted_at_ms: stub.accepted_at.0,
        occurred_at: utc(stub.occurred_at),
        occurred_at_ms: stub.occurred_at.0,
        flags: flags(stub.verdict),
        verdict_bits: stub.verdict.0,
        rules: stub.rules.0,
        withheld: record.is_withheld() && !record.is_deleted(),
        deleted: record.is_deleted(),
        record_digest: if record.is_deleted() { String::new() } else { record.record_digest.to_string() },
        included_in: record.included_in.map(|size| size.0),
        record: body.transpose()?.unwrap_or_default(),
    })
}

/// The codes of a verdict's flags, with the meanings of those that this build knows.
pub(crate) fn flags_in_words(verdict: Verdict) -> String {
    let codes = flags(verdict).join(" ");
    let words = Vec::from_iter(verdict.flags().map(meaning));

    match &words[..] {
        [] if codes.is_empty() => "none".to_owned(),
        [] => codes,
        words => format!("{codes}: {}", words.join("; ")),
    }
}

/// Describes which flags a record was checked for. Otherwise a verdict without flags would suggest that every
/// rule was kept.
pub(crate) fn judged(stub: &Stub, record: Option<&Record>) -> String {
    let rules = stub.rules;
    let Some(kind) = Kind::from_number(stub.kind) else {
        return "this build does not support the record's kind: use a newer build".to_owned();
    };
    let Some(Judged { flags, if_stated }) = Judged::of_leaf(stub, record) else {
        return format!("by rules version {rules}, which this build does not support: use a newer build");
    };

    let withheld = if if_stated == Verdict::NONE {
        String::new()
    } else {
        format!(", and possibly {if_stated}, depending on the withheld record's content")
    };

    let rest = match kind.row().nature {
        Nature::Ledger => return "nothing: the ledger wrote it".to_owned(),
        Nature::Fact => "other flags were not checked",
        Nature::Decision | Nature::Governance => "any other violation is refused, not flagged",
    };
    format!("by rules version {rules}: {flags}{withheld}; {rest}")
}

/// What the use of a licence does not prove although it lacks L01.
pub(crate) fn licence_caveat(kind: u8, verdict: Verdict) -> Option<&'static str> {
    let may_seem_genuine = kind == Kind::LicenceUsed.number() && !verdict.has(Flag::L01);
    may_seem_genuine.then_some(
        "not proven genuine: a licence that was never issued gets no L01 either. Ask `muniment licence check`",
    )
}

/// Formats the end of a period, where 0 means "open".
pub(super) fn end(ms: u64) -> String {
    if ms == 0 { "open".to_owned() } else { utc(UnixMillis(ms)) }
}

/// What a record is about, as far as this caller may know.
pub(super) fn about(record: &LedgerRecord, bureaus: &Bureaus) -> String {
    if record.is_deleted() {
        "(deleted)".to_owned()
    } else if record.is_withheld() {
        "(withheld)".to_owned()
    } else {
        summary(&record.stub, record.record.as_ref(), bureaus)
    }
}

/// What a record is about, in a few words.
pub(crate) fn summary(stub: &Stub, record: Option<&Record>, bureaus: &Bureaus) -> String {
    let mut about = subject(record, bureaus);
    let Some(record) = record else { return about };

    if let Some(qualifier) = Act::of(stub, record).and_then(Act::qualifier) {
        about = format!("{qualifier}: {about}");
    }

    // Whether a consent is missing depends on the issuer's later records, so only a finding says that.
    if let Some(given @ Consent::Given) = Consent::of(stub, record, record) {
        let (_, consent) = given.in_words();
        about = format!("{about}, {consent}");
    }

    if is_proposal(record) { format!("proposed: {about}") } else { about }
}

/// Whether a record is a proposal: a change to the ledger's governance, or one made on another bureau's
/// behalf. It has no effect until a majority of the members' bureaus submit the same body.
pub(crate) fn is_proposal(record: &Record) -> bool {
    match &record.body {
        Some(Body::CertificateBound(bound)) => bound.bureau != record.submitter,
        Some(Body::CertificateRevoked(revoked)) => ![0, record.submitter].contains(&revoked.bureau),
        Some(Body::MemberCapabilities(_) | Body::MemberAdmitted(_) | Body::ProposalWithdrawn(_)) | None => {
            false
        }
        Some(body) if matches!(MembershipDocument::of(body), Some(MembershipDocument::Completion(_))) => {
            false
        }
        Some(body) => Kind::of(body).row().nature == Nature::Governance,
    }
}

fn about_members(document: MembershipDocument<'_>) -> String {
    let MembershipDocument::Invitation(text) = document else {
        return "a membership change is complete".to_owned();
    };
    let Ok(invitation) = Invitation::decode(text) else { return "an invalid invitation".to_owned() };
    let node = invitation.node();
    let fingerprint = invitation.request().fingerprint();
    let replacing = invitation.replaces().map_or_else(String::new, |old| format!(" in place of node {old}"));
    format!("invite {} as node {}{replacing}, fingerprint {fingerprint}", node.code, node.node_id)
}

fn about_binding(bound: &CertificateBound, bureau: &str) -> String {
    let Some(request) = Request::of_binding(bound) else { return format!("a certificate of {bureau}") };
    format!(
        "outside certificate {} of {bureau} until {}, fingerprint {}",
        short(&bound.fingerprint),
        utc(request.valid_until()),
        request.fingerprint()
    )
}

/// A licence has an issue for each term and holder, so this names both.
fn about_issue(issued: &LicenceIssued) -> String {
    let valid = period_in_words(issued.valid.unwrap_or_default(), utc);
    let holder = short(&issued.holder_tag);
    format!("{}, type {:?}, valid {valid}, holder {holder}", issued.licence, issued.r#type)
}

/// The start of a certificate's SHA-256 or of a tag, by which people tell them apart.
fn short(fingerprint: &[u8]) -> String {
    muniment_core::hex(fingerprint.get(..8).unwrap_or(fingerprint))
}

/// The bureau that a body names only by its number.
pub(super) fn numbered_bureau(body: &Body) -> Option<u32> {
    match body {
        Body::BureauSuspended(body) => Some(body.number),
        Body::VocabularyAdopted(body) => parties::bureau_of(&body.name).map(|bureau| bureau.0),
        Body::MemberAdmitted(body) => Some(body.bureau),
        Body::MemberRemoved(body) => Some(body.bureau),
        Body::CertificateBound(body) => Some(body.bureau),
        Body::CertificateRevoked(body) => Some(body.bureau),
        _ => None,
    }
}

fn subject(record: Option<&Record>, bureaus: &Bureaus) -> String {
    match record.and_then(|record| record.body.as_ref()) {
        Some(Body::AccessExecuted(access)) => format!("{} by {}", access.data_set, access.consumer),
        Some(Body::Corrected(correction)) => {
            let target = correction.target.unwrap_or_default().index;
            format!("{} of leaf {target} is {:?}", correction.field.escape_debug(), correction.value)
        }
        Some(Body::DataDelivered(delivery)) => format!("{} to {}", delivery.data_set, delivery.consumer),
        Some(Body::AuthorisationGranted(grant)) => {
            format!("{} to {}", grant.data_sets.join(" "), grant.grantee)
        }
        Some(Body::CataloguePublished(entry)) => entry.data_set.clone(),
        Some(Body::SharingApplied(application)) => {
            format!("{} for {}", application.data_sets.join(" "), application.applicant)
        }
        Some(Body::LicenceIssued(issued)) => about_issue(issued),
        Some(Body::LicenceRevoked(revoked)) => revoked.licence.clone(),
        Some(Body::LicenceChanged(change)) => {
            format!("{}, valid {}", change.licence, period_in_words(change.valid.unwrap_or_default(), utc))
        }
        Some(Body::LicenceSuspended(suspension)) => {
            format!("{} {}", suspension.licence, period_in_words(suspension.period.unwrap_or_default(), utc))
        }
        Some(Body::LicenceUsed(used)) => format!("{} by {}", used.licence, used.relying),
        Some(Body::BureauRegistered(bureau)) => {
            format!("bureau {}: {}, {}", bureau.number, bureau.name, roles(bureau.roles()))
        }
        Some(Body::BureauUpdated(bureau)) => {
            format!("bureau {}: {}, {}", bureau.number, bureau.name, roles(bureau.roles()))
        }
        Some(Body::BureauSuspended(bureau)) => format!("suspend {}", bureaus.label(bureau.number)),
        Some(body @ Body::PolicyAdopted(policy)) => match retention::proposed(body) {
            Some(floor) => super::retention::in_words(floor.before),
            None => MembershipDocument::of(body)
                .map_or_else(|| format!("version {}", policy.version), about_members),
        },
        Some(Body::MemberAdmitted(member)) => {
            format!("admit {} (node {})", bureaus.label(member.bureau), member.node_id)
        }
        Some(Body::MemberRemoved(member)) => {
            format!("remove {} (node {})", bureaus.label(member.bureau), member.node_id)
        }
        Some(Body::CalendarAdopted(calendar)) => format!("{}, version {}", calendar.year, calendar.version),
        Some(Body::VocabularyAdopted(words)) => match parties::bureau_of(&words.name) {
            Some(owner) => format!("party list of {}, version {}", bureaus.label(owner.0), words.version),
            None => format!("{}, version {}", words.name, words.version),
        },
        Some(Body::RuleSetAdopted(rules)) => format!("version {}", rules.rules),
        Some(Body::CertificateBound(bound)) => about_binding(bound, &bureaus.label(bound.bureau)),
        Some(Body::CertificateRevoked(revoked)) if revoked.bureau != 0 => {
            format!("revoke certificate {} of {}", short(&revoked.fingerprint), bureaus.label(revoked.bureau))
        }
        Some(_) => record.and_then(cited).map_or_else(String::new, |leaf| format!("authorisation {leaf}")),
        None => String::new(),
    }
}

pub(super) fn roles(roles: impl Iterator<Item = Role>) -> String {
    let names = roles.map(|role| role.as_str_name().trim_start_matches("ROLE_").to_lowercase());
    let names = names.collect::<Vec<_>>().join(" ");
    if names.is_empty() { "no role".to_owned() } else { names }
}
