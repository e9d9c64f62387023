//! Identifies the side of an exchange that a record reports, and the content of that report (S03).

use muniment_core::v1::record::Body;
use muniment_core::{Hash, HashInputs, Kind, v1};

use crate::state::exchanges::SideReport;
use crate::state::stream::short_digest;

/// The number of the first body field of `muniment.v1.Record`. Envelope fields have lower numbers.
const FIRST_BODY_FIELD: u64 = 20;
const NAME: &[u8] = b"muniment/v1/exchange\0";
const CONTENT: &[u8] = b"muniment/v1/exchange content\0";

/// Adds the hash inputs for the name and content of a record's side. Returns whether it reports one.
///
/// The name covers the submitter, kind, side and exchange. The submitter is included so that one bureau's
/// false report cannot flag another's later honest one. The kind is included because an access and a delivery
/// of one exchange are two reports. The content is the claimed time and the body: the same body at another
/// time is another event.
pub(crate) fn push_side(inputs: &mut HashInputs, record: &v1::Record, bytes: &[u8]) -> bool {
    let Some(body) = &record.body else { return false };
    let (side, exchange) = match body {
        Body::AccessExecuted(access) => (access.side, access.exchange.as_str()),
        Body::DataDelivered(delivery) => (v1::Side::Provider.into(), delivery.exchange.as_str()),
        Body::DeliveryAcknowledged(receipt) => (v1::Side::Consumer.into(), receipt.exchange.as_str()),
        _ => return false,
    };
    let kind = Kind::of(body).number();
    let submitter = record.submitter.to_be_bytes();
    inputs.push([NAME, &submitter, &[kind], &side.to_be_bytes(), exchange.as_bytes()]);
    let time = record.occurred_at.unwrap_or_default();
    let (from, until) = (time.from_ms.to_be_bytes(), time.end().0.to_be_bytes());
    inputs.push([CONTENT, &from, &until, body_bytes(bytes)]);
    true
}

pub(crate) fn side_of(name: &Hash, content: &Hash) -> SideReport {
    SideReport { name: short_digest(name), content: short_digest(content) }
}

/// The body field, with its tag. It is everything after the envelope, since fields ascend in canonical bytes.
pub(crate) fn body_bytes(bytes: &[u8]) -> &[u8] {
    &bytes[body_offset(bytes)..]
}

fn body_offset(bytes: &[u8]) -> usize {
    let mut at = 0;
    while at < bytes.len() {
        let field = at;
        let Some(tag) = varint(bytes, &mut at) else { return 0 };
        if tag >> 3 >= FIRST_BODY_FIELD {
            return field;
        }
        let Some(value) = varint(bytes, &mut at) else { return 0 };
        // Envelope fields are varints (wire type 0) or have a length (wire type 2).
        if tag & 7 == 2 {
            at = at.saturating_add(usize::try_from(value).unwrap_or(usize::MAX));
        }
    }
    0
}

fn varint(bytes: &[u8], at: &mut usize) -> Option<u64> {
    let mut value = 0_u64;
    for shift in (0..64).step_by(7) {
        let byte = *bytes.get(*at)?;
        *at += 1;
        value |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(value);
        }
    }
    None
}
