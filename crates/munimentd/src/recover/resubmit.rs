//! The files of records for the successor.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::Path;
use std::sync::LazyLock;

use anyhow::Context as _;
use muniment_core::roster::Roster;
use muniment_core::v1::Record;
use prost_reflect::{DescriptorPool, DynamicMessage, MessageDescriptor, SerializeOptions};
use serde_json::{Value, json};

use super::decisions::Decision;
use crate::setup::write;

/// The most decisions under review that the report lists for each file.
const NAMED_MAX: usize = 20;

/// Writes `resubmit/CODE.jsonl` and `review/CODE.jsonl` for each bureau into the directory `history` of
/// `out`, and returns the report's lines about them.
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
        } else {
            writeln!(report, "  {name}: {count} decisions in force")?;
        }
        let lines = decisions.into_iter().map(|decision| decision_line(decision, &code));
        write(&out.join(name), lines.collect::<anyhow::Result<String>>()?)?;
    }
    Ok(report)
}

/// Strips the fields tied to the old ledger. The successor has other leaves, and may renumber the bureaus.
fn for_successor(Record { region, actor, occurred_at, visibility, supervisor, body, .. }: Record) -> Record {
    Record { region, actor, occurred_at, visibility, supervisor, body, historic: true, ..Record::default() }
}

/// The line for a decision of the bureau `code`. `muniment record submit` refuses one with a `review` field.
fn decision_line(Decision { leaf, record, reasons, .. }: Decision, code: &str) -> anyhow::Result<String> {
    let mut line = line(&record.map(for_successor).unwrap_or_default())?;
    line["recovered"]["bureau"] = code.into();
    if !reasons.is_empty() {
        line["review"] = json!({"leaf": leaf.0, "reasons": reasons});
    }
    Ok(format!("{line}\n"))
}

/// A record for `muniment record submit`, which takes one with the field `recovered` only once.
pub(super) fn line(record: &Record) -> anyhow::Result<Value> {
    let mut line = to_json(record)?;
    line["recovered"] = json!({});
    Ok(line)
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
