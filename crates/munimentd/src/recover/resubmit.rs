//! The files of records for the successor.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::Path;
use std::sync::LazyLock;

use anyhow::Context as _;
use muniment_core::roster::Roster;
use muniment_core::v1::{Record, Stream};
use muniment_core::{Suite, canonical};
use prost_reflect::{DescriptorPool, DynamicMessage, MessageDescriptor, SerializeOptions};
use serde_json::{Value, json};

use super::decisions::Decision;
use crate::setup::write;

/// Decisions under review that the report names, of each file.
const NAMED_MAX: usize = 20;

/// Writes `resubmit/CODE.jsonl` and `review/CODE.jsonl` for each bureau into the directory `history` of `out`, and
/// returns the report's lines about them.
///
/// # Errors
/// If a file cannot be written.
pub(super) fn write_files(
    decisions: Vec<Decision>,
    roster: &Roster,
    (out, history): (&Path, &str),
) -> anyhow::Result<String> {
    let mut files = BTreeMap::<(bool, String), Vec<Decision>>::new();
    for decision in decisions {
        let bureau = roster.nodes().find(|node| node.number == decision.submitter);
        let code =
            bureau.map_or_else(|| format!("bureau-{}", decision.submitter.0), |node| node.code.clone());
        files.entry((!decision.reasons.is_empty(), code)).or_default().push(decision);
    }
    let mut report = String::new();
    for ((needs_review, code), decisions) in files {
        let (dir, count) = (if needs_review { "review" } else { "resubmit" }, decisions.len());
        let name = format!("{history}/{dir}/{code}.jsonl");
        if needs_review {
            writeln!(
                report,
                "  {name}: {count} decisions to review, which must NOT be submitted as they stand"
            )?;
            for Decision { leaf, reasons, .. } in decisions.iter().take(NAMED_MAX) {
                writeln!(report, "    leaf {leaf}: {}", reasons.join("; "))?;
            }
            write(
                &out.join(name),
                decisions.into_iter().map(review_line).collect::<anyhow::Result<String>>()?,
            )?;
        } else {
            writeln!(report, "  {name}: {count} decisions in force")?;
            write(
                &out.join(name),
                stream_lines(decisions.into_iter().filter_map(|it| it.record.map(again)).collect())?,
            )?;
        }
    }
    Ok(report)
}

/// The successor has other leaves, and may number the bureaus differently.
fn again(Record { region, actor, occurred_at, visibility, supervisor, body, .. }: Record) -> Record {
    Record { region, actor, occurred_at, visibility, supervisor, body, historic: true, ..Record::default() }
}

/// No record has a field `review`, so `muniment record submit` refuses the line until someone removes it.
fn review_line(Decision { leaf, record, reasons, .. }: Decision) -> anyhow::Result<String> {
    let mut line = to_json(&record.map(again).unwrap_or_default())?;
    line["review"] = json!({"leaf": leaf.0, "reasons": reasons});
    Ok(format!("{line}\n"))
}

/// Records as lines for `muniment record submit`. They are numbered as a stream, so that the successor takes each
/// only once. The stream is named after its content, because other records under the same numbers could be dropped
/// as duplicates.
///
/// # Errors
/// If this build's schema lacks records.
pub(super) fn stream_lines(records: Vec<Record>) -> anyhow::Result<String> {
    let content: Vec<u8> = records.iter().flat_map(canonical::encode).collect();
    // Half of the digest is enough for a name.
    let id: String = format!("recovered-{}", Suite::Sha256.hash(&[&content])).chars().take(42).collect();
    let line = |(sequence, record): (u64, Record)| -> anyhow::Result<String> {
        let record = Record { stream: Some(Stream { id: id.clone(), sequence }), ..record };
        Ok(format!("{}\n", to_json(&record)?))
    };
    (0..).zip(records).map(line).collect()
}

fn to_json(record: &Record) -> anyhow::Result<Value> {
    static RECORD: LazyLock<Option<MessageDescriptor>> = LazyLock::new(|| {
        DescriptorPool::decode(muniment_proto::FILE_DESCRIPTOR_SET)
            .ok()?
            .get_message_by_name("muniment.v1.Record")
    });
    let mut message = DynamicMessage::new(RECORD.clone().context("this build's schema has no records")?);
    message.transcode_from(record)?;
    let options = SerializeOptions::new().use_proto_field_name(true).stringify_64_bit_integers(false);
    Ok(message.serialize_with_options(serde_json::value::Serializer, &options)?)
}
