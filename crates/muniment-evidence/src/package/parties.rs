//! Whom and what a record concerns.

use muniment_core::record;
use muniment_core::terms::{Field, terms_of};
use muniment_core::v1::Record;

/// The values by which a question with this field finds the record.
pub(crate) fn values(record: Option<&Record>, field: Field) -> Vec<String> {
    let terms = record.and_then(|it| Some(terms_of(it, record::kind(it)?))).unwrap_or_default();
    let of_field = terms.iter().filter(|term| term.field == field);
    of_field.map(|term| String::from_utf8_lossy(term.value()).into_owned()).collect()
}

/// The names of its providers and consumers.
pub(crate) fn parties(record: Option<&Record>) -> impl Iterator<Item = String> {
    values(record, Field::Provider).into_iter().chain(values(record, Field::Consumer))
}
