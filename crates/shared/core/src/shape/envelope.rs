//! The envelope of a record and the messages that many kinds share.

use super::rule::{
    any, digest, identifier, known_or_unstated, leaves, missing, number, optional, optional_digest,
    optional_identifier, required, text, time_ms,
};
use super::{At as _, Checked, Fault, Shape, shapes};
use crate::limits::{CLAIMED_TIME_MS, REPEATED_MAX};
use crate::record::SCHEMA_VERSION;
use crate::v1::record::Body;
use crate::v1::{AuthenticationMethod, Period, Record, Time, Visibility};
use crate::{Kind, Nature, record};

shapes! {
    Record {
        schema_version: number(SCHEMA_VERSION..=SCHEMA_VERSION),
        ledger_id: digest(),
        submitter: number(1..=u32::MAX),
        region: optional_identifier(),
        actor: optional(),
        occurred_at: required(),
        stream: optional(),
        references: leaves(0..=REPEATED_MAX),
        historic: any,
        visibility: known_or_unstated::<Visibility>(),
        supervisor: any,
        body: any,
    } => whole_record;
    Actor {
        system: identifier(),
        tag: optional_digest(),
        certificate: optional_digest(),
        terminal: text(0..=64),
        authentication: known_or_unstated::<AuthenticationMethod>(),
        assurance_level: number(0..=4),
    }
    Time {
        from_ms: time_ms(),
        until_ms: time_ms(),
    } => is_a_short_span;
    Stream {
        id: text(1..=128),
        sequence: any,
    }
    Leaf {
        index: any,
    }
    Period {
        from_ms: time_ms(),
        to_ms: time_ms(),
    } => ends_after_it_starts;
}

/// Checks the body, and the fields of a record that depend on each other.
fn whole_record(record: &Record) -> Checked {
    body(record.body.as_ref())?;
    super::exchange_id(record, record.occurred_at)?;

    let is_fact = record::kind(record).is_some_and(|kind| kind.row().nature == Nature::Fact);
    if is_fact && record.actor.is_none() {
        return Err(Fault::invalid("is missing: a fact must name the system that acted")).at("actor");
    }

    match (record::is_confidential(record), record.supervisor) {
        (true, 0) => {
            Err(Fault::invalid("is missing: a confidential record must name its supervising bureau"))
        }
        (false, 1..) => {
            Err(Fault::invalid("is only for records of deferred or hidden visibility: leave it out"))
        }
        (true, 1..) | (false, 0) => Ok(()),
    }
    .at("supervisor")
}

fn is_a_short_span(time: &Time) -> Checked {
    let length = time.end().0.checked_sub(time.from_ms);
    let detail = match length {
        Some(1..=CLAIMED_TIME_MS) => return Ok(()),
        Some(1..) => "is more than 32 days after from_ms: narrow the time range",
        _ => "is not after from_ms: set it to the first millisecond after the range, or 0 for an exact time",
    };
    Err(Fault::invalid(detail)).at("until_ms")
}

fn ends_after_it_starts(period: &Period) -> Checked {
    if period.to_ms == 0 || period.to_ms > period.from_ms {
        return Ok(());
    }
    Err(Fault::invalid(
        "is not after from_ms: set it to the first millisecond after the period, or 0 for no end",
    ))
    .at("to_ms")
}

/// Checks the body by its kind's table. Error paths begin with the kind, because a oneof is not a field.
fn body(body: Option<&Body>) -> Checked {
    macro_rules! each {
        ($body:expr, $($kind:ident)+) => { match $body { $(Body::$kind(body) => body.check()),+ } };
    }

    let Some(body) = body else {
        return missing().at("body");
    };
    each!(body, BureauRegistered BureauUpdated BureauSuspended CertificateBound CertificateRevoked CataloguePublished
        CatalogueUpdated CatalogueWithdrawn SharingApplied ApplicationWithdrawn AuthorisationGranted
        AuthorisationDenied AuthorisationAmended AuthorisationSuspended AuthorisationResumed AuthorisationRevoked
        AccessExecuted SubjectsListed DataDelivered DeliveryAcknowledged LicenceIssued LicenceChanged
        LicenceSuspended LicenceRevoked LicenceUsed UsageReported OnwardTransferConsented DataRecalled
        DataDestroyed ObjectionRaised ObjectionAnswered DisputeOpened DisputeEscalated DisputeDecided CaseOpened
        CaseClosed Corrected Annotated LegalHoldSet LegalHoldLifted SubjectKeyDestroyed Disclosed LedgerRead
        PolicyAdopted CalendarAdopted VocabularyAdopted RuleSetAdopted MemberAdmitted MemberCapabilities
        MemberRemoved Recovery ProposalWithdrawn Anchor)
    .at(Kind::of(body).row().name)
}
