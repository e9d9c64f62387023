//! Identifies the side of an exchange that a record reports, and the content of that report (S03).

use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Hash, HashInputs, Kind, Suite, v1};

use crate::state::exchanges::{SideName, SideReport};
use crate::state::stream::short_digest;

/// The number of the first body field of `muniment.v1.Record`. Envelope fields have lower numbers.
const FIRST_BODY_FIELD: u64 = 20;
const STREAM_FIELD: u64 = 7;
const ACCESS_CITATION_FIELD: u64 = 3;
const DELIVERY_CITATION_FIELD: u64 = 2;
const NAME: &[u8] = b"muniment/v1/exchange\0";
const CONTENT: &[u8] = b"muniment/v1/exchange content\0";
const ROW: &[u8] = b"muniment/v1/exchange row\0";

/// Adds the hash inputs for the name, the content and the row of a record's side. Returns whether it reports one.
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

    push_name(inputs, BureauNumber(record.submitter), Kind::of(body), side, exchange);

    let time = record.occurred_at.unwrap_or_default();
    let (from, until) = (time.from_ms.to_be_bytes(), time.end().0.to_be_bytes());
    inputs.push([CONTENT, &from, &until, body_bytes(bytes)]);

    push_row(inputs, body, bytes);
    true
}

/// The side that the hashes of [`push_side`]'s inputs describe.
pub(crate) fn side_of([name, content, row]: &[Hash; 3]) -> SideReport {
    let row = std::array::from_fn(|at| row.0[at]);
    SideReport { name: short_digest(name), content: short_digest(content), row }
}

/// The side that one record reports.
pub(crate) fn reported_side(suite: Suite, record: &v1::Record, bytes: &[u8]) -> Option<SideReport> {
    let mut inputs = HashInputs::new();
    let hashes = push_side(&mut inputs, record, bytes).then(|| suite.hash_each(&inputs))?;
    hashes.first_chunk().map(side_of)
}

/// The name of the side that a bureau's access would report.
pub(crate) fn access_name(suite: Suite, submitter: BureauNumber, side: v1::Side, exchange: &str) -> SideName {
    let mut inputs = HashInputs::new();
    push_name(&mut inputs, submitter, Kind::AccessExecuted, side.into(), exchange);
    short_digest(&suite.hash_each(&inputs)[0])
}

fn push_name(inputs: &mut HashInputs, submitter: BureauNumber, kind: Kind, side: i32, exchange: &str) {
    inputs.push([
        NAME,
        &submitter.0.to_be_bytes(),
        &[kind.number()],
        &side.to_be_bytes(),
        exchange.as_bytes(),
    ]);
}

/// Identifies the log row from which a record was made. It covers the whole record, but for the stream
/// position and the citation, which two writers of one row may choose differently.
fn push_row(inputs: &mut HashInputs, body: &Body, bytes: &[u8]) {
    let (envelope, field) = bytes.split_at(bytes.len() - body_bytes(bytes).len());
    // Skip the field's tag and length.
    let mut start = 0;
    let message = varint(field, &mut start).and(varint(field, &mut start)).map_or(field, |_| &field[start..]);
    let [before_citation, after_citation] = match body {
        Body::AccessExecuted(_) => without_field(message, ACCESS_CITATION_FIELD),
        Body::DataDelivered(_) => without_field(message, DELIVERY_CITATION_FIELD),
        _ => [message, &[]],
    };
    let [before_stream, after_stream] = without_field(envelope, STREAM_FIELD);
    // No field starts with 00, so that byte ends the envelope.
    inputs.push([ROW, before_stream, after_stream, &[0], before_citation, after_citation]);
}

/// The body field, with its tag. It is everything after the envelope, since fields ascend in canonical bytes.
pub(crate) fn body_bytes(bytes: &[u8]) -> &[u8] {
    &bytes[offset_of(bytes, FIRST_BODY_FIELD).unwrap_or(0)..]
}

/// The bytes of a message before and after one of its fields.
fn without_field(message: &[u8], number: u64) -> [&[u8]; 2] {
    let [start, end] = [number, number + 1].map(|field| offset_of(message, field).unwrap_or(message.len()));
    [&message[..start], &message[end..]]
}

/// Where the first field begins that has this number or a higher one.
fn offset_of(message: &[u8], number: u64) -> Option<usize> {
    let mut at = 0;
    loop {
        let field = at;
        let tag = varint(message, &mut at)?;
        if tag >> 3 >= number {
            return Some(field);
        }

        let value = varint(message, &mut at)?;
        // Fields are varints (wire type 0) or have a length (wire type 2).
        if tag & 7 == 2 {
            at = at.saturating_add(usize::try_from(value).unwrap_or(usize::MAX));
        }
    }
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
