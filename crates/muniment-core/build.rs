//! Generates the record messages from `proto/` with protox, so that no protoc is needed.

use std::error::Error;
use std::fmt::Write as _;
use std::path::PathBuf;

use protox::prost::Message as _;

/// What is hashed, signed and stored. The services' messages are muniment-proto's.
const FILES: [&str; 3] =
    ["muniment/v1/record.proto", "muniment/v1/evidence.proto", "muniment/v1/answer.proto"];

fn main() -> Result<(), Box<dyn Error>> {
    let root = concat!(env!("CARGO_MANIFEST_DIR"), "/../../proto");
    for file in FILES {
        println!("cargo:rerun-if-changed={root}/{file}");
    }
    let descriptors = protox::compile(FILES, [root])?;
    let messages: Vec<_> = descriptors.file.iter().flat_map(|file| &file.message_type).collect();
    // Which fields each message has, and which message a field holds: `src/schema.rs` tells a later schema by it.
    let mut table = String::from("static MESSAGES: &[&[(u64, Option<usize>)]] = &[\n");
    let mut places = String::new();
    for (place, message) in messages.iter().enumerate() {
        let fields = message.field.iter().map(|field| {
            let held = field.type_name().trim_start_matches(".muniment.v1.");
            let held = messages.iter().position(|message| message.name() == held);
            format!("({}, {held:?})", field.number())
        });
        writeln!(table, "    &[{}],", fields.collect::<Vec<_>>().join(", "))?;
        let name = message.name();
        writeln!(places, "impl Schema for crate::v1::{name} {{\n    const PLACE: usize = {place};\n}}")?;
    }
    let out = PathBuf::from(std::env::var_os("OUT_DIR").ok_or("cargo sets OUT_DIR")?);
    std::fs::write(out.join("schema.rs"), table + "];\n" + &places)?;
    // For the test that numbers never change.
    std::fs::write(out.join("descriptors.bin"), descriptors.encode_to_vec())?;
    prost_build::Config::new().compile_fds(descriptors)?;
    Ok(())
}
