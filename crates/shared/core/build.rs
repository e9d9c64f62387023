//! Generates the record messages from `proto/` with protox, so that no protoc is needed.

use std::error::Error;
use std::fmt::Write as _;
use std::path::PathBuf;

use heck::{ToSnakeCase as _, ToUpperCamelCase as _};
use prost_types::field_descriptor_proto::{Label, Type};
use prost_types::{DescriptorProto, FieldDescriptorProto};
use protox::prost::Message as _;

/// The messages that are hashed, signed and stored. The services' messages are in muniment-proto.
const FILES: [&str; 3] =
    ["muniment/v1/record.proto", "muniment/v1/evidence.proto", "muniment/v1/answer.proto"];

fn main() -> Result<(), Box<dyn Error>> {
    let root = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../proto");
    for file in FILES {
        println!("cargo:rerun-if-changed={root}/{file}");
    }
    let descriptors = protox::compile(FILES, [root])?;
    let messages: Vec<_> = descriptors.file.iter().flat_map(|file| &file.message_type).collect();
    // Each message's fields and nested messages, with which `src/records/schema.rs` detects a later schema.
    let mut table = String::from("static MESSAGES: &[&[(u64, Option<usize>)]] = &[\n");
    let mut impls = String::new();
    for (index, message) in messages.iter().enumerate() {
        let fields = message.field.iter().map(|field| {
            let nested = field.type_name().trim_start_matches(".muniment.v1.");
            let nested = messages.iter().position(|message| message.name() == nested);
            format!("({}, {nested:?})", field.number())
        });
        writeln!(table, "    &[{}],", fields.collect::<Vec<_>>().join(", "))?;
        let (name, read) = (message.name(), reader(message));
        writeln!(impls, "impl Schema for crate::v1::{name} {{\nconst PLACE: usize = {index};\n{read}\n}}")?;
    }
    let out = PathBuf::from(std::env::var_os("OUT_DIR").ok_or("cargo sets OUT_DIR")?);
    std::fs::write(out.join("schema.rs"), table + "];\n" + &impls)?;
    // For the test that numbers never change.
    std::fs::write(out.join("descriptors.bin"), descriptors.encode_to_vec())?;
    prost_build::Config::new().compile_fds(descriptors)?;
    Ok(())
}

/// The source of `Schema::read`: see `src/records/canonical/fields.rs`. Like prost's encoder, it puts a
/// `oneof` at its lowest number.
fn reader(message: &DescriptorProto) -> String {
    let mut fields: Vec<&FieldDescriptorProto> = message.field.iter().collect();
    fields.sort_by_key(|field| field.number());
    let oneof_of = |field: &FieldDescriptorProto| {
        field.oneof_index.and_then(|index| message.oneof_decl.get(usize::try_from(index).ok()?))
    };
    let mut source = String::from("let mut fields = Fields::new(bytes)?;\n");
    for field in &fields {
        let alternatives: Vec<_> =
            fields.iter().filter(|other| other.oneof_index == field.oneof_index).collect();
        let Some(oneof) = oneof_of(field) else {
            source +=
                &format!("fields.{}({}, &mut self.r#{})?;\n", method(field), field.number(), field.name());
            continue;
        };
        if alternatives[0] != field {
            continue;
        }
        let path =
            format!("crate::v1::{}::{}", message.name().to_snake_case(), oneof.name().to_upper_camel_case());
        source += &format!("let slot = &mut self.r#{};\nmatch fields.number() {{\n", oneof.name());
        for alternative in alternatives {
            let (number, name) = (alternative.number(), alternative.name().to_upper_camel_case());
            source += &format!(
                "Some({number}) => {{\n\
                 if !matches!(slot, Some({path}::{name}(_))) {{ *slot = Some({path}::{name}(Default::default())); }}\n\
                 if let Some({path}::{name}(value)) = slot {{ fields.present({number}, value)?; }}\n}}\n"
            );
        }
        source += "_ => *slot = None,\n}\n";
    }
    let lints = "#[allow(clippy::too_many_lines, reason = \"generated\")]";
    format!("{lints}\nfn read(&mut self, bytes: &[u8]) -> Option<()> {{\n{source}fields.end()\n}}")
}

/// The method of `Fields` that reads a field outside a `oneof`.
fn method(field: &FieldDescriptorProto) -> &'static str {
    match (field.label() == Label::Repeated, field.r#type()) {
        (false, Type::Message) => "optional",
        (true, Type::Message | Type::String | Type::Bytes) => "repeated",
        (false, Type::Uint32 | Type::Uint64 | Type::Enum | Type::Bool | Type::String | Type::Bytes) => {
            "scalar"
        }
        (true, Type::Uint32 | Type::Uint64 | Type::Enum | Type::Bool) => "packed",
        (_, other) => panic!("{}: the canonical form has no {}", field.name(), other.as_str_name()),
    }
}
