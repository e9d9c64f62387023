//! Whom and what a record concerns.

use muniment_core::record;
use muniment_core::terms::{Field, terms_of};
use muniment_core::v1::record::Body;
use muniment_core::v1::{Record, Side};

/// The values by which a question with this field finds the record.
pub(crate) fn values(record: Option<&Record>, field: Field) -> Vec<String> {
    let terms = record.and_then(|record| Some(terms_of(record, record::kind(record)?))).unwrap_or_default();
    let of_field = terms.iter().filter(|term| term.field == field);
    of_field.map(|term| String::from_utf8_lossy(term.value()).into_owned()).collect()
}

/// The names for which a report speaks. Either party may report the use of a licence. Other records have none.
pub(crate) fn speaks_for(record: Option<&Record>) -> Vec<&str> {
    match record.and_then(|record| record.body.as_ref()) {
        Some(Body::AccessExecuted(access)) if access.side() == Side::Consumer => vec![&access.consumer],
        Some(Body::AccessExecuted(access)) => vec![&access.provider],
        Some(Body::DataDelivered(delivery)) => vec![&delivery.provider],
        Some(Body::DeliveryAcknowledged(acknowledgement)) => vec![&acknowledgement.consumer],
        Some(Body::LicenceUsed(used)) => vec![&used.issuer, &used.relying],
        _ => Vec::new(),
    }
}

/// The names of its providers and consumers.
pub(crate) fn parties(record: Option<&Record>) -> impl Iterator<Item = String> {
    values(record, Field::Provider).into_iter().chain(values(record, Field::Consumer))
}
