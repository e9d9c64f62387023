//! Field rules for records of data use: accesses, deliveries, usage, recall and destruction.

use super::rule::{
    any, digest, identifier, item_codes, known, known_or_unstated, optional, optional_digest, printable,
    remark, required, subject_tags, text, time_ms, without_personal_data,
};
use super::{At as _, Checked, Fault, shapes};
use crate::limits::SUBJECT_TAGS_MAX;
use crate::v1::record::Body;
use crate::v1::{AccessExecuted, Outcome, Record, Side, Time};
use crate::{Kind, personal_data};

shapes! {
    AccessExecuted {
        side: known::<Side>(),
        exchange: printable(1..=128),
        authorisation: optional(),
        provider: identifier(),
        consumer: identifier(),
        data_set: identifier(),
        items: item_codes(),
        purpose: text(0..=64),
        matter: text(0..=128),
        case_tag: optional_digest(),
        outcome: known_or_unstated::<Outcome>(),
        rows: any,
        subjects: any,
        subject_tags: subject_tags(0..=SUBJECT_TAGS_MAX),
        subject_set: optional_digest(),
        request_digest: optional_digest(),
        response_digest: optional_digest(),
        request_bytes: any,
        response_bytes: any,
    } => subjects_stated_once;
    SubjectsListed {
        exchange: printable(1..=128),
        side: known::<Side>(),
        subject_set: digest(),
        subject_tags: subject_tags(1..=SUBJECT_TAGS_MAX),
    }
    DataDelivered {
        exchange: printable(1..=128),
        authorisation: optional(),
        provider: identifier(),
        consumer: identifier(),
        data_set: identifier(),
        file_reference: text(0..=256),
        period: optional(),
        rows: any,
        bytes: any,
        digest: optional_digest(),
    }
    DeliveryAcknowledged {
        exchange: printable(1..=128),
        provider: identifier(),
        consumer: identifier(),
        rows: any,
        bytes: any,
        digest: digest(),
    }
    UsageReported {
        authorisation: required(),
        consumer: identifier(),
        period: required(),
        accesses: any,
        rows: any,
        digest: optional_digest(),
    }
    OnwardTransferConsented {
        authorisation: required(),
        provider: identifier(),
        recipient: identifier(),
        period: required(),
    }
    DataRecalled {
        authorisation: required(),
        provider: identifier(),
        due_ms: time_ms(),
        reason: remark(),
    }
    DataDestroyed {
        authorisation: required(),
        consumer: identifier(),
        recall: optional(),
        certificate_digest: digest(),
    }
}

/// A record has either subject tags or, if there are too many, the root of their set; never both.
fn subjects_stated_once(access: &AccessExecuted) -> Checked {
    if access.subject_set.is_empty() || access.subject_tags.is_empty() {
        return Ok(());
    }
    Err(Fault::invalid("cannot be combined with subject_tags: set up to 8 tags, or the root of a larger set"))
        .at("subject_set")
}

/// Refuses personal data in a record's exchange ID. A serial number with the claimed time's date passes.
pub(crate) fn exchange_id(record: &Record, claimed: Option<Time>) -> Checked {
    let Some(body) = &record.body else { return Ok(()) };
    let id = match body {
        Body::AccessExecuted(access) => &access.exchange,
        Body::SubjectsListed(listing) => &listing.exchange,
        Body::DataDelivered(delivery) => &delivery.exchange,
        Body::DeliveryAcknowledged(receipt) => &receipt.exchange,
        _ => return Ok(()),
    };
    without_personal_data(personal_data::find_in_serial(id, claimed))
        .at("exchange")
        .at(Kind::of(body).row().name)
}
