//! A corrected value, as people type and read it.

use std::collections::BTreeSet;

use muniment_core::v1::Record;
use muniment_core::{Kind, LeafIndex, spelling};
use muniment_reader::corrections::{CorrectableField, FieldType};
use muniment_reader::words::{kind_name, time};

use super::Request;
use super::span::{OCCURRED_AT, span_in_words};
use crate::RefusalKind::Invalid;
use crate::{Error, Result, Sharing};

/// The fields that name a party.
const PARTIES: &[&str] = &[
    "provider",
    "consumer",
    "applicant",
    "grantor",
    "grantee",
    "processor",
    "recipient",
    "issuer",
    "relying",
];
/// The fields with a `SCHEME:VALUE` that no list has. A plain name keeps the old value's scheme.
const FREE_NAMES: &[&str] = &["licence", "system", "region"];
/// The value of a time that is not stated.
const NO_TIME: &str = "0";

impl Sharing<'_> {
    /// The typed values as a correction's text. `current` is the record after its earlier corrections.
    pub(super) async fn right_value(
        &self,
        request: &Request,
        field: &CorrectableField,
        current: &Record,
    ) -> Result<String> {
        let path = &field.path;
        if request.values.len() != 1 && !field.is_list() {
            return Err(Invalid.because(format!("{path} takes one value: put quotes around one with spaces")));
        }

        let old = field.values_in(current);
        let is_citation = field.name() == "authorisation";

        let mut values = BTreeSet::new();
        for typed in &request.values {
            let typed = spelling::text(typed);
            let value = match field.value_type() {
                FieldType::Time if path == OCCURRED_AT => {
                    self.right_start(request, &typed, current.occurred_at.unwrap_or_default())?.to_string()
                }
                FieldType::Time => Self::right_time(request, field, &typed)?,
                _ if typed.is_empty() => continue,
                FieldType::Text => self.right_text(field, &typed, &old).await?,
                FieldType::Leaf if is_citation && typed == "none" => continue,
                FieldType::Leaf if is_citation && typed == "auto" => {
                    self.automatic_citation(current).await?.to_string()
                }
                FieldType::Leaf => self.right_leaf(field, &typed).await?,
                FieldType::Choice(_) => typed.to_lowercase().replace('-', "_"),
                FieldType::Number | FieldType::Digest => typed.into_owned(),
            };

            let is_typed_list = field.is_list() && value.contains(['，', '、', ';', '；']);
            if is_typed_list || field.would_split(&value) {
                return Err(Invalid.because(format!(
                    "{value:?} is not one value of {path}: give each separately, without spaces or commas"
                )));
            }
            values.insert(value);
        }
        Ok(Vec::from_iter(values).join(" "))
    }

    async fn right_text(&self, field: &CorrectableField, typed: &str, old: &[String]) -> Result<String> {
        let old_scheme = old.first().and_then(|name| name.split_once(':')).map(|(scheme, _)| scheme);

        match (field.name(), old_scheme) {
            _ if old.iter().any(|value| value == typed) => Ok(typed.to_owned()),
            ("data_set" | "data_sets", _) => Ok(self.data_set(typed, None).await?.0),
            (name, _) if PARTIES.contains(&name) => {
                let party = self.party(typed)?;
                Ok(old.iter().find(|old| self.is_same_party(old, &party)).cloned().unwrap_or(party))
            }
            (name, Some(scheme)) if FREE_NAMES.contains(&name) && !typed.contains(':') => {
                Ok(format!("{scheme}:{}", spelling::part(typed)))
            }
            _ => Ok(typed.to_owned()),
        }
    }

    fn right_time(request: &Request, field: &CorrectableField, typed: &str) -> Result<String> {
        let is_end = matches!(field.name(), "to_ms" | "due_ms");
        if is_end && typed.is_empty() {
            return Ok(NO_TIME.to_owned());
        }

        let read = if is_end { request.read_end } else { request.read_start };
        let instant = read(typed)
            .map_err(|why| Invalid.because(format!("{} cannot be {typed:?}: {why}", field.path)))?;

        Ok(instant.0.to_string())
    }

    async fn right_leaf(&self, field: &CorrectableField, typed: &str) -> Result<String> {
        let leaf = LeafIndex(typed.parse().map_err(|_| misfit(field, typed))?);
        let kind = self.record_at(leaf).await?.stub.kind;

        if field.name() == "authorisation" && kind != Kind::AuthorisationGranted.number() {
            return Err(Invalid.because(format!(
                "leaf {leaf} is no grant, but {}: see `muniment authorisation list`",
                kind_name(kind)
            )));
        }
        Ok(leaf.to_string())
    }

    pub(super) fn value_in_words(&self, field: &CorrectableField, record: &Record) -> String {
        let values = field.values_in(record);

        match (field.value_type(), &values[..]) {
            _ if field.path == OCCURRED_AT => span_in_words(record.occurred_at.unwrap_or_default()),
            (_, []) => "not stated".to_owned(),
            (FieldType::Time, [value]) if value == NO_TIME => "not stated".to_owned(),
            (FieldType::Time, [value]) => spelling::time(value).map_or_else(|| value.clone(), time),
            (_, [name]) if PARTIES.contains(&field.name()) => self.label(name),
            _ => values.join(", "),
        }
    }
}

/// The refusal of a value that readers would ignore.
pub(super) fn misfit(field: &CorrectableField, value: &str) -> Error {
    let is_limited_by_grants = matches!(&*field.path, "purpose" | "items");
    if is_limited_by_grants && value.trim().is_empty() {
        let why = "cannot be removed, because it is compared with the grant: give the right value";
        return Invalid.because(format!("{} {why}", field.path));
    }

    let expected = match field.value_type() {
        FieldType::Text => "a name, or SCHEME:VALUE".to_owned(),
        FieldType::Number => "a whole number, in digits only".to_owned(),
        FieldType::Time => "a time before the year 10000".to_owned(),
        FieldType::Leaf => "a leaf index".to_owned(),
        FieldType::Choice(words) => format!("one of {}", words.join(", ")),
        // What was typed in place of a tag may be a person's number.
        FieldType::Digest => {
            return Invalid.because(format!("{} takes 32 bytes, in base64 or hexadecimal", field.path));
        }
    };
    Invalid.because(format!("{} cannot be {value:?}: give {expected}", field.path))
}
