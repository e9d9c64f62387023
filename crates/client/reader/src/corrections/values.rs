//! Turns a correction's free text into a field's value.

use std::sync::LazyLock;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use data_encoding::HEXLOWER_PERMISSIVE;
use muniment_client::LedgerRecord;
use muniment_core::correction::{IDENTIFIER_FIELDS, spelled};
use muniment_core::v1::record::Body;
use muniment_core::v1::{Record, Time};
use muniment_core::{UnixMillis, spelling};
use muniment_proto::FILE_DESCRIPTOR_SET;
use prost::Message as _;
use prost_reflect::{
    DescriptorPool, DynamicMessage, FieldDescriptor, Kind, MessageDescriptor, ReflectMessage as _, Value,
};

use super::Correction;
use crate::words::kind_name;

impl Correction {
    /// A version of `found` with this correction applied. `None` if it names no field that can be corrected,
    /// or its value does not fit the field.
    pub fn applied_to(&self, found: &LedgerRecord, record: &Record) -> Option<Record> {
        match self.new_start() {
            Some(start) => Some(starting_at(record, start)),
            None => with_value(record, kind_name(found.stub.kind), self.field_in(found), &self.value),
        }
    }
}

/// As [`Correction::applied_to`], for a correction that is not yet recorded.
pub(super) fn applied(record: &Record, field: &str, value: &str) -> Option<Record> {
    if field == "occurred_at" {
        return Some(starting_at(record, spelling::time(value)?));
    }
    with_value(record, muniment_core::record::kind(record)?.row().name, field, value)
}

fn starting_at(record: &Record, start: UnixMillis) -> Record {
    let Time { from_ms, until_ms } = record.occurred_at.unwrap_or_default();
    let until_ms = if until_ms == 0 { 0 } else { start.0 + until_ms.saturating_sub(from_ms) };
    Record { occurred_at: Some(Time { from_ms: start.0, until_ms }), ..record.clone() }
}

fn with_value(record: &Record, kind: &str, field: &str, value: &str) -> Option<Record> {
    let is_envelope = field.starts_with("actor.") || field == "region";
    let path: Vec<&str> = (!is_envelope).then_some(kind).into_iter().chain(field.split('.')).collect();

    let mut message = dynamic(record)?;
    set(&mut message, &path, value)?;
    Record::decode(&message.encode_to_vec()[..]).ok().filter(|corrected| !escapes_limit(record, corrected))
}

/// Whether an access has lost its purpose or its items. The rules could then no longer compare them with its grant.
fn escapes_limit(before: &Record, after: &Record) -> bool {
    let (Some(Body::AccessExecuted(before)), Some(Body::AccessExecuted(after))) = (&before.body, &after.body)
    else {
        return false;
    };

    let loses_purpose = after.purpose.is_empty() && !before.purpose.is_empty();
    let loses_items = after.items.is_empty() && !before.items.is_empty();
    loses_purpose || loses_items
}

/// A record whose fields can be reached by name.
pub(super) fn dynamic(record: &Record) -> Option<DynamicMessage> {
    static RECORD: LazyLock<Option<MessageDescriptor>> = LazyLock::new(|| {
        DescriptorPool::decode(FILE_DESCRIPTOR_SET).ok()?.get_message_by_name("muniment.v1.Record")
    });
    DynamicMessage::decode(RECORD.clone()?, &record.encode_to_vec()[..]).ok()
}

fn set(message: &mut DynamicMessage, path: &[&str], text: &str) -> Option<()> {
    let (name, below) = path.split_first()?;
    let field = message.descriptor().get_field_by_name(name)?;
    let is_leaf = field.kind().as_message().is_some_and(|inner| inner.name() == "Leaf");

    let value = match below {
        [] | ["index"] if is_leaf && text.trim().is_empty() => {
            message.clear_field(&field);
            return Some(());
        }
        [] if is_leaf => return set(message, &[name, "index"], text),
        [] if field.is_list() => {
            Value::List(items(text).into_iter().map(|item| scalar(&field, item)).collect::<Option<_>>()?)
        }
        [] => scalar(&field, text)?,
        _ => return set(message.get_field_mut(&field).as_message_mut()?, below, text),
    };
    message.try_set_field(&field, value).ok()
}

fn scalar(field: &FieldDescriptor, text: &str) -> Option<Value> {
    let text = spelled(field.name(), text);
    Some(match field.kind() {
        Kind::String if IDENTIFIER_FIELDS.contains(&field.name()) && spelling::identifier(&text).is_err() => {
            return None;
        }
        Kind::String => Value::String(text),
        Kind::Uint64 if field.name().ends_with("_ms") => Value::U64(spelling::time(&text)?.0),
        Kind::Uint64 => Value::U64(text.parse().ok()?),
        Kind::Uint32 => Value::U32(text.parse().ok()?),
        Kind::Bool => Value::Bool(text.parse().ok()?),
        Kind::Bytes if text.is_empty() => Value::Bytes(Vec::new().into()),
        Kind::Bytes => Value::Bytes(digest(&text)?.to_vec().into()),
        Kind::Enum(all) => {
            let (name, unspecified) = (text.to_uppercase(), all.default_value());
            let prefix = unspecified.name().trim_end_matches("UNSPECIFIED");
            let value = all.get_value_by_name(&format!("{prefix}{}", name.trim_start_matches(prefix)))?;
            Value::EnumNumber(Some(value.number()).filter(|number| *number != 0)?)
        }
        _ => return None,
    })
}

/// The values of a list, sorted. It may be written with spaces, with commas, or as JSON.
pub fn items(text: &str) -> Vec<&str> {
    let mut items: Vec<&str> =
        text.split([',', ' ', '[', ']', '"']).filter(|item| !item.is_empty()).collect();
    items.sort_unstable();
    items
}

/// 32 bytes in hexadecimal or base64.
pub fn digest(text: &str) -> Option<[u8; 32]> {
    let from_hex = HEXLOWER_PERMISSIVE.decode(text.as_bytes()).ok().and_then(|bytes| bytes.try_into().ok());
    from_hex.or_else(|| STANDARD.decode(text).ok()?.try_into().ok())
}
