//! The parts of a correction's meaning that readers and nodes must agree on.
//!
//! A reader lists a report by its corrected values. A node must keep the same reports under a legal hold.

use prost::Message as _;

use crate::v1::Record;
use crate::v1::record::Body;
use crate::{Hash, Suite, spelling};

/// The fields that hold a `scheme:value`, and are spelled as such.
pub const IDENTIFIER_FIELDS: [&str; 6] = ["provider", "consumer", "data_set", "issuer", "relying", "licence"];

/// The name of the field that a correction's path means, such as `rows` or `authorisation`, whatever the
/// target's kind.
#[must_use]
pub fn field_name(path: &str) -> &str {
    let path = path.trim_end_matches(".index").trim_end_matches(".from_ms");
    path.rsplit('.').next().unwrap_or(path)
}

/// Whether a correction of a correction replaces that one's value. It then means the same field of the original.
#[must_use]
pub fn replaces_value(path: &str) -> bool {
    matches!(path, "value" | "corrected.value")
}

/// A correction's text as a record would spell it in the field with this name.
#[must_use]
pub fn spelled(field: &str, text: &str) -> String {
    let text = spelling::text(text);
    let identifier = IDENTIFIER_FIELDS.contains(&field).then(|| spelling::identifier(&text).ok()).flatten();
    identifier.unwrap_or_else(|| text.into_owned())
}

/// The exchange ID of a record that reports a side of an exchange.
#[must_use]
pub fn exchange_id(record: &Record) -> Option<&str> {
    match record.body.as_ref()? {
        Body::AccessExecuted(access) => Some(&access.exchange),
        Body::DataDelivered(delivery) => Some(&delivery.exchange),
        Body::DeliveryAcknowledged(acknowledgement) => Some(&acknowledgement.exchange),
        _ => None,
    }
}

/// A digest that is equal for a report and its retries. A correction of a retry applies to the first report.
///
/// `None` unless the record reports a side of an exchange, because only an exchange ID shows that two equal
/// records are about one event.
#[must_use]
pub fn repetition_key(record: &Record) -> Option<Hash> {
    exchange_id(record)?;

    let Record { submitter, occurred_at, .. } = *record;
    let compared = Record { submitter, occurred_at, body: record.body.clone(), ..Record::default() };
    Some(Suite::Blake3.hash(&[&compared.encode_to_vec()]))
}
