//! The fields that a correction can name.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use muniment_core::v1::Record;
use muniment_core::{UnixMillis, record};
use muniment_io::utc;
use prost_reflect::{EnumDescriptor, FieldDescriptor, Kind, ReflectMessage as _, Value};

use super::values::{applied, dynamic, items};

/// A field whose corrections readers apply.
#[derive(Clone, Debug)]
pub struct CorrectableField {
    /// Its name in a correction, such as `rows` or `valid.to_ms`.
    pub path: String,
    /// The fields that lead to it from the record.
    parents: Vec<FieldDescriptor>,
    descriptor: FieldDescriptor,
}

/// What a field, or each value of a list, holds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FieldType {
    /// A name, a code or prose.
    Text,
    /// A count.
    Number,
    /// An instant, or 0 for none.
    Time,
    /// The index of another record.
    Leaf,
    /// A digest or a tag.
    Digest,
    /// One of these words.
    Choice(Vec<String>),
}

impl CorrectableField {
    /// The fields of a record's kind, and then those of the envelope.
    #[must_use]
    pub fn all_of(record: &Record) -> Vec<Self> {
        let Some((message, kind)) = dynamic(record).zip(record::kind(record)) else { return Vec::new() };
        let body = kind.row().name;

        let mut fields = Vec::new();
        for name in [body, "occurred_at", "region", "actor"] {
            let Some(descriptor) = message.descriptor().get_field_by_name(name) else { continue };
            Self { path: name.to_owned(), parents: Vec::new(), descriptor }.flatten_into(&mut fields);
        }

        // A corrected time keeps its length, so only its start can be named.
        fields.retain(|field| field.path != "occurred_at.until_ms");
        for field in &mut fields {
            let within_body = field.path.trim_start_matches(&format!("{body}."));
            field.path = within_body.replace("occurred_at.from_ms", "occurred_at");
        }
        fields
    }

    fn flatten_into(self, fields: &mut Vec<Self>) {
        match self.descriptor.kind() {
            Kind::Message(_) if self.is_list() => {}
            Kind::Message(message) if message.name() != "Leaf" => {
                let parents = [self.parents, vec![self.descriptor]].concat();
                for descriptor in message.fields() {
                    let path = format!("{}.{}", self.path, descriptor.name());
                    Self { path, parents: parents.clone(), descriptor }.flatten_into(fields);
                }
            }
            _ => fields.push(self),
        }
    }

    /// The schema's name for it, without its parents.
    #[must_use]
    pub fn name(&self) -> &str {
        self.descriptor.name()
    }

    /// Whether it has any number of values.
    #[must_use]
    pub fn is_list(&self) -> bool {
        self.descriptor.is_list()
    }

    /// Whether readers would not take a text as one value of this list.
    #[must_use]
    pub fn would_split(&self, value: &str) -> bool {
        self.is_list() && items(value) != [value]
    }

    /// What it holds.
    #[must_use]
    pub fn value_type(&self) -> FieldType {
        match self.descriptor.kind() {
            Kind::String => FieldType::Text,
            Kind::Bytes => FieldType::Digest,
            Kind::Message(_) => FieldType::Leaf,
            Kind::Bool => FieldType::Choice(vec![true.to_string(), false.to_string()]),
            Kind::Enum(all) => {
                FieldType::Choice(all.values().filter_map(|value| word(&all, value.number())).collect())
            }
            _ if self.name().ends_with("_ms") => FieldType::Time,
            _ => FieldType::Number,
        }
    }

    /// Its values in a record, sorted, as a correction would state them.
    #[must_use]
    pub fn values_in(&self, record: &Record) -> Vec<String> {
        let mut texts: Vec<String> = match self.value_in(record) {
            Some(Value::List(values)) => values.iter().filter_map(|value| self.text(value)).collect(),
            single => single.iter().filter_map(|value| self.text(value)).collect(),
        };

        texts.retain(|text| !text.is_empty());
        texts.sort_unstable();
        texts
    }

    /// A record as readers see it after a correction of this field. `None` if they would ignore the value.
    #[must_use]
    pub fn corrected(&self, record: &Record, value: &str) -> Option<Record> {
        applied(record, &self.path, value)
    }

    fn value_in(&self, record: &Record) -> Option<Value> {
        let mut message = dynamic(record)?;
        for parent in &self.parents {
            let inner = message.get_field(parent).as_message()?.clone();
            message = inner;
        }

        // The default of a missing citation would be leaf 0.
        let is_missing = self.descriptor.supports_presence() && !message.has_field(&self.descriptor);
        (!is_missing).then(|| message.get_field(&self.descriptor).into_owned())
    }

    fn text(&self, value: &Value) -> Option<String> {
        match value {
            Value::String(text) => Some(text.clone()),
            Value::Bool(is_set) => Some(is_set.to_string()),
            // The ledger refuses some times in milliseconds as the numbers of bank cards.
            Value::U64(ms @ 1..) if self.value_type() == FieldType::Time => Some(utc(UnixMillis(*ms))),
            Value::U64(number) => Some(number.to_string()),
            Value::U32(number) => Some(number.to_string()),
            Value::Bytes(bytes) => Some(STANDARD.encode(bytes)),
            Value::EnumNumber(number) => word(self.descriptor.kind().as_enum()?, *number),
            Value::Message(leaf) => self.text(leaf.get_field_by_name("index")?.as_ref()),
            _ => None,
        }
    }
}

/// `failed` for `OUTCOME_FAILED`. `None` if the value is unspecified.
fn word(all: &EnumDescriptor, number: i32) -> Option<String> {
    let unspecified = all.default_value();
    let prefix = unspecified.name().trim_end_matches("UNSPECIFIED");

    let value = all.get_value(number).filter(|value| *value != unspecified)?;
    Some(value.name().trim_start_matches(prefix).to_lowercase())
}

#[cfg(test)]
mod tests {
    use muniment_core::spelling;
    use muniment_synthetic::specimen::Specimens;

    use super::*;

    #[test]
    fn readers_take_the_stated_values_of_any_field_as_those_values() {
        let mut checked = 0;

        for record in Specimens::new(7).take(150) {
            for field in CorrectableField::all_of(&record) {
                // Start from a corrected record, because a correction normalises the spelling of names.
                let stated = field.values_in(&record).join(" ");
                let Some(corrected) = field.corrected(&record, &spelling::text(&stated)) else { continue };

                let values = field.values_in(&corrected);
                let again = field.corrected(&record, &values.join(" ")).expect(&field.path);
                assert_eq!(field.values_in(&again), values, "{}", field.path);
                if field.value_type() != FieldType::Text {
                    assert_eq!(values.join(" "), stated, "{}", field.path);
                }
                checked += 1;
            }
        }
        assert!(checked > 1_000, "{checked}");
    }
}
