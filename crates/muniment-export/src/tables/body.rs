//! Spreads a record's fields over the columns of `records`. Those without a column go into `other_json`.
//!
//! The schema is looked up once, and each record's bytes are then walked once. Reflection for each record would cost
//! more than reading and proving it.

use std::borrow::Cow;
use std::collections::BTreeMap;

use anyhow::{Context as _, bail};
use data_encoding::HEXLOWER;
use muniment_core::v1::Leaf;
use muniment_proto::FILE_DESCRIPTOR_SET;
use prost::Message as _;
use prost::encoding::{WireType, decode_key, decode_varint};
use prost_reflect::{DescriptorPool, EnumDescriptor, FieldDescriptor, Kind, MessageDescriptor};

use super::records::COLUMNS;
use crate::columnar::Cell;
use crate::sensitive::{Included, needed_for};

/// The fields of a message, by their numbers.
pub(super) struct Layout(Vec<Option<Field>>);

struct Field {
    name: String,
    form: Form,
    is_list: bool,
    target: Target,
}

enum Form {
    Number,
    Boolean,
    Text,
    Hexadecimal,
    Choice(BTreeMap<u64, String>),
    /// A message that stands for its index.
    Leaf,
    Message(Layout),
}

#[derive(Clone, Copy)]
enum Target {
    Omitted,
    Column(usize),
    Json,
}

#[derive(Clone, Copy)]
enum Wire<'a> {
    Number(u64),
    Bytes(&'a [u8]),
}

/// The column `other_json` of an encoded record.
///
/// # Errors
/// If the bytes are no record that this release knows.
pub fn other_fields(record: &[u8], included: &Included) -> anyhow::Result<Option<String>> {
    let layout = Layout::new(included)?;
    let mut row = vec![Cell::Null; COLUMNS.len()];
    layout.fill(record, &mut row)?;

    let Some(Cell::Bytes(json)) = row.pop() else { return Ok(None) };
    Ok(Some(String::from_utf8(json.into_owned())?))
}

impl Layout {
    pub(super) fn new(included: &Included) -> anyhow::Result<Self> {
        let pool = DescriptorPool::decode(FILE_DESCRIPTOR_SET)?;
        let record = pool.get_message_by_name("muniment.v1.Record").context("the schema has no record")?;
        Self::of(&record, "", included)
    }

    /// `path` leads to the message, with `body` for any kind.
    fn of(message: &MessageDescriptor, path: &str, included: &Included) -> anyhow::Result<Self> {
        let mut fields = Vec::new();

        for field in message.fields() {
            let is_body = path.is_empty() && field.containing_oneof().is_some();
            let name = if is_body { "body" } else { field.name() };
            let path = format!("{path}/{name}");

            let is_included = needed_for(message.name(), name).iter().all(|sort| included.contains(sort));
            let target = if is_included { target_of(&path, &field) } else { Target::Omitted };
            let form = Form::of(&field, &path, included)?;

            fields.resize_with(field.number() as usize, || None);
            fields.push(Some(Field { name: name.to_owned(), form, is_list: field.is_list(), target }));
        }
        Ok(Self(fields))
    }

    pub(super) fn fill<'a>(&'a self, record: &'a [u8], row: &mut [Cell<'a>]) -> anyhow::Result<()> {
        let mut json = Vec::with_capacity(record.len());
        if self.write_object(record, row, &mut json)? {
            row[COLUMNS.len() - 1] = Cell::owned(json);
        }
        Ok(())
    }

    /// Returns whether the object has any member.
    fn write_object<'a>(
        &'a self,
        mut bytes: &'a [u8],
        row: &mut [Cell<'a>],
        json: &mut Vec<u8>,
    ) -> anyhow::Result<bool> {
        json.push(b'{');
        while !bytes.is_empty() {
            let (number, value) = next_field(&mut bytes)?;
            let field = self.0.get(number as usize).and_then(Option::as_ref);
            let field = field.with_context(|| format!("its field {number} needs a newer release"))?;

            if field.is_list {
                field.write(&field.elements(number, value, &mut bytes)?, row, json)?;
            } else {
                field.write(&[value], row, json)?;
            }
        }

        let has_members = json.pop_if(|last| *last == b',').is_some();
        json.push(b'}');
        Ok(has_members)
    }
}

fn target_of(path: &str, field: &FieldDescriptor) -> Target {
    let column = match path {
        // The stub or the manifest has these.
        "/schema_version" | "/ledger_id" | "/submitter" | "/historic" => return Target::Omitted,
        "/occurred_at/from_ms" => return Target::Omitted,
        "/occurred_at/until_ms" => "occurred_until",
        "/actor/system" => "actor_system",
        "/actor/tag" => "actor_tag",
        "/body/provider" | "/body/grantor" | "/body/issuer" => "provider",
        "/body/consumer" | "/body/grantee" | "/body/relying" | "/body/applicant" => "consumer",
        "/body/rows" => "row_count",
        "/body/bytes" => "delivered_bytes",
        "/body/items" if field.kind() == Kind::String => "items",
        "/body/side" | "/body/exchange" | "/body/purpose" | "/body/outcome" => field.name(),
        "/body/data_set" | "/body/licence" | "/body/authorisation" => field.name(),
        "/body/request_bytes" | "/body/response_bytes" => field.name(),
        _ => return Target::Json,
    };
    COLUMNS.iter().position(|(name, _)| *name == column).map_or(Target::Json, Target::Column)
}

fn next_field<'a>(bytes: &mut &'a [u8]) -> anyhow::Result<(u32, Wire<'a>)> {
    let (number, wire_type) = decode_key(bytes)?;
    let varint = decode_varint(bytes)?;

    let value = match wire_type {
        WireType::Varint => Wire::Number(varint),
        WireType::LengthDelimited => {
            Wire::Bytes(bytes.split_off(..usize::try_from(varint)?).context("it is truncated")?)
        }
        _ => bail!("its field {number} needs a newer release"),
    };
    Ok((number, value))
}

impl Field {
    /// All values of a list. They are packed into the first, or follow it.
    fn elements<'a>(
        &self,
        number: u32,
        first: Wire<'a>,
        rest: &mut &'a [u8],
    ) -> anyhow::Result<Vec<Wire<'a>>> {
        let mut elements = Vec::new();

        if let (Form::Number | Form::Choice(_), Wire::Bytes(mut packed)) = (&self.form, first) {
            while !packed.is_empty() {
                elements.push(Wire::Number(decode_varint(&mut packed)?));
            }
            return Ok(elements);
        }

        elements.push(first);
        while !rest.is_empty() && decode_key(&mut &**rest)?.0 == number {
            elements.push(next_field(rest)?.1);
        }
        Ok(elements)
    }

    fn write<'a>(
        &'a self,
        values: &[Wire<'a>],
        row: &mut [Cell<'a>],
        json: &mut Vec<u8>,
    ) -> anyhow::Result<()> {
        match self.target {
            Target::Omitted => {}
            Target::Column(position) if self.is_list => {
                let cells = values.iter().map(|value| self.form.cell(*value));
                row[position] = Cell::List(cells.collect::<anyhow::Result<_>>()?);
            }
            Target::Column(position) => row[position] = self.form.cell(values[0])?,
            Target::Json => self.write_member(values, row, json)?,
        }
        Ok(())
    }

    /// A member ends with a comma. An object whose fields have all gone elsewhere is left out.
    fn write_member<'a>(
        &'a self,
        values: &[Wire<'a>],
        row: &mut [Cell<'a>],
        json: &mut Vec<u8>,
    ) -> anyhow::Result<()> {
        let start = json.len();
        serde_json::to_writer(&mut *json, &self.name)?;
        json.push(b':');

        if self.is_list {
            json.push(b'[');
            for value in values {
                self.form.write_json(*value, row, json)?;
                json.push(b',');
            }
            json.pop_if(|last| *last == b',');
            json.extend(b"],");
        } else if self.form.write_json(values[0], row, json)? {
            json.push(b',');
        } else {
            json.truncate(start);
        }
        Ok(())
    }
}

impl Form {
    fn of(field: &FieldDescriptor, path: &str, included: &Included) -> anyhow::Result<Self> {
        Ok(match field.kind() {
            Kind::Uint32 | Kind::Uint64 => Self::Number,
            Kind::Bool => Self::Boolean,
            Kind::String => Self::Text,
            Kind::Bytes => Self::Hexadecimal,
            Kind::Enum(choices) => Self::Choice(short_names(&choices)),
            Kind::Message(message) if message.name() == "Leaf" => Self::Leaf,
            Kind::Message(message) => Self::Message(Layout::of(&message, path, included)?),
            _ => bail!("{} has a type that cannot be exported", field.full_name()),
        })
    }

    fn cell<'a>(&'a self, value: Wire<'a>) -> anyhow::Result<Cell<'a>> {
        Ok(match (self, value) {
            (Self::Number, Wire::Number(number)) => Cell::Number(number),
            (Self::Boolean, Wire::Number(number)) => Cell::Boolean(number != 0),
            (Self::Text, Wire::Bytes(text)) => Cell::Bytes(Cow::Borrowed(text)),
            (Self::Hexadecimal, Wire::Bytes(bytes)) => Cell::owned(HEXLOWER.encode(bytes)),
            (Self::Choice(names), Wire::Number(number)) => {
                names.get(&number).map_or_else(|| Cell::owned(number.to_string()), |name| Cell::text(name))
            }
            (Self::Leaf, Wire::Bytes(bytes)) => Cell::Number(Leaf::decode(bytes)?.index),
            _ => bail!("a field has the wrong type"),
        })
    }

    /// Returns whether the value is more than an empty object.
    fn write_json<'a>(
        &'a self,
        value: Wire<'a>,
        row: &mut [Cell<'a>],
        json: &mut Vec<u8>,
    ) -> anyhow::Result<bool> {
        if let (Self::Message(layout), Wire::Bytes(bytes)) = (self, value) {
            return layout.write_object(bytes, row, json);
        }

        match self.cell(value)? {
            Cell::Number(number) => serde_json::to_writer(json, &number)?,
            Cell::Boolean(value) => serde_json::to_writer(json, &value)?,
            Cell::Bytes(text) => serde_json::to_writer(json, str::from_utf8(&text)?)?,
            Cell::Null | Cell::List(_) => json.extend(b"null"),
        }
        Ok(true)
    }
}

/// `SIDE_PROVIDER` becomes `provider`.
fn short_names(choices: &EnumDescriptor) -> BTreeMap<u64, String> {
    let unspecified = choices.default_value();
    let prefix = unspecified.name().trim_end_matches("UNSPECIFIED");

    let short = |name: &str| name.trim_start_matches(prefix).to_lowercase();
    choices.values().map(|choice| (choice.number().cast_unsigned().into(), short(choice.name()))).collect()
}
