//! Lists the fields of a record or a question, so that the page leaves none out.

use std::io;
use std::sync::LazyLock;

use muniment_core::v1::Record;
use muniment_core::{UnixMillis, hex};
use muniment_proto::FILE_DESCRIPTOR_SET;
use prost::Message;
use prost_reflect::{
    DescriptorPool, DynamicMessage, FieldDescriptor, MessageDescriptor, ReflectMessage as _, Value,
};

use super::html::{Html, Table};
use super::names;

pub(super) const RECORD: &str = "muniment.v1.Record";
pub(super) const QUESTION: &str = "muniment.v1.Question";
/// Longer byte strings, such as certificates, are cut.
const BYTES_SHOWN_MAX: usize = 64;

pub(super) fn descriptor(name: &str) -> io::Result<MessageDescriptor> {
    static POOL: LazyLock<Option<DescriptorPool>> =
        LazyLock::new(|| DescriptorPool::decode(FILE_DESCRIPTOR_SET).ok());
    let found = POOL.as_ref().and_then(|pool| pool.get_message_by_name(name));
    found.ok_or_else(|| io::Error::other("this build's schema cannot be read"))
}

/// A field that is set, with its names.
#[derive(PartialEq)]
struct FieldRow {
    chinese: String,
    english: String,
    value: Html,
}

/// Adds a row for each field that is set. `name` is the message's.
pub(super) fn add(table: &mut Table, name: &str, message: &impl Message) -> io::Result<()> {
    for row in rows(name, message)? {
        table.row(&row.chinese, &row.english, row.value);
    }
    Ok(())
}

/// Adds a row for each field in which a record's corrected version differs.
pub(super) fn add_changed(table: &mut Table, stated: &Record, corrected: &Record) -> io::Result<()> {
    let stated = rows(RECORD, stated)?;
    let corrected = rows(RECORD, corrected)?;
    let mut add = |FieldRow { chinese, english, .. }: &FieldRow, value: Html| {
        table.row(&format!("更正后的{chinese}"), &format!("{english}, as corrected"), value.warning());
    };

    for changed in corrected.iter().filter(|row| !stated.contains(row)) {
        add(changed, changed.value.clone());
    }
    for emptied in stated.iter().filter(|row| corrected.iter().all(|kept| kept.english != row.english)) {
        add(emptied, Html::both("空或为零", "empty or zero"));
    }
    Ok(())
}

fn rows(name: &str, message: &impl Message) -> io::Result<Vec<FieldRow>> {
    let message = DynamicMessage::decode(descriptor(name)?, &message.encode_to_vec()[..])?;

    let mut rows = Vec::new();
    add_below(&mut rows, &message, ("", ""));
    Ok(rows)
}

/// `path` is the Chinese and English names of the fields around the message.
fn add_below(rows: &mut Vec<FieldRow>, message: &DynamicMessage, path: (&str, &str)) {
    for (field, value) in message.fields() {
        let (chinese, english) = names::of("field", field.name());
        let (chinese, english) = (format!("{}{chinese}", path.0), format!("{}{english}", path.1));
        let is_body = field.containing_oneof().is_some_and(|oneof| oneof.name() == "body");
        let mut lines = Vec::new();
        let values = value.as_list().unwrap_or(std::slice::from_ref(value));
        for value in values {
            match value {
                Value::Message(body) if is_body => add_below(rows, body, path),
                Value::Message(inner) if inner.descriptor().name() != "Leaf" => {
                    add_below(rows, inner, (&format!("{chinese} › "), &format!("{english} › ")));
                }
                _ => lines.push(shown(&field, value)),
            }
        }
        if !lines.is_empty() {
            rows.push(FieldRow { chinese, english, value: Html::lines(lines) });
        }
    }
}

fn shown(field: &FieldDescriptor, value: &Value) -> Html {
    match value {
        Value::String(text) => Html::text(text),
        Value::Bool(true) => Html::both("是", "yes"),
        Value::U64(ms) if field.name().ends_with("_ms") => Html::time(UnixMillis(*ms)),
        Value::Bytes(bytes) if bytes.len() <= BYTES_SHOWN_MAX => Html::code(hex(bytes)),
        Value::Bytes(bytes) => Html::code(hex(&bytes[..16]) + "…").then(&Html::both(
            format_args!("共 {} 字节，全文见回执", bytes.len()),
            format_args!("{} bytes, in full in the receipt", bytes.len()),
        )),
        Value::Message(leaf) => {
            record(leaf.get_field_by_name("index").and_then(|index| index.as_u64()).unwrap_or(0))
        }
        Value::EnumNumber(number) => {
            let kind = field.kind();
            let named = kind.as_enum().and_then(|values| Some((values, values.get_value(*number)?)));
            let Some((values, value)) = named else { return Html::text(number) };
            let (chinese, english) = names::of("value", names::short_value(values.name(), value.name()));
            Html::both(chinese, english)
        }
        other => Html::text(other),
    }
}

/// Names the record at a leaf.
pub(super) fn record(leaf: u64) -> Html {
    Html::both(format_args!("第 {leaf} 号记录"), format_args!("Record {leaf}"))
}
