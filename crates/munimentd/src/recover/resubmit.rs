//! The files of records for the successor.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::fmt::Write as _;
use std::fs::File;
use std::io::{BufWriter, Write as _};
use std::path::Path;
use std::sync::LazyLock;

use anyhow::Context as _;
use muniment_core::roster::Roster;
use muniment_core::v1::Record;
use prost_reflect::{DescriptorPool, DynamicMessage, MessageDescriptor, SerializeOptions};
use serde::Serialize;
use serde_json::{Map, Value};

use super::decisions::Decision;
use crate::setup::write;

/// The most decisions under review that the report lists for each file.
const NAMED_MAX: usize = 20;

/// Writes `resubmit/CODE.jsonl` and `review/CODE.jsonl` for each bureau.
pub(super) struct Files<'a> {
    roster: &'a Roster,
    out: &'a Path,
    history: &'a str,
    /// By whether they need a review, and the bureau's code.
    files: BTreeMap<(bool, String), Lines>,
}

struct Lines {
    name: String,
    file: BufWriter<File>,
    count: usize,
    /// How many of them another bureau recorded.
    taken_over: usize,
    /// The report's lines about the first decisions to review.
    named: String,
}

impl<'a> Files<'a> {
    /// The files go into the directory `history` of `out`.
    pub(super) const fn new(roster: &'a Roster, (out, history): (&'a Path, &'a str)) -> Self {
        Self { roster, out, history, files: BTreeMap::new() }
    }

    pub(super) fn add(&mut self, decision: Decision) -> anyhow::Result<()> {
        let [code, submitter] = [decision.owner, decision.submitter].map(|number| {
            let bureau = self.roster.nodes().find(|node| node.number == number);
            bureau.map_or_else(|| format!("bureau-{}", number.0), |node| node.code.clone())
        });

        let needs_review = !decision.reasons.is_empty();
        let lines = match self.files.entry((needs_review, code.clone())) {
            Entry::Occupied(lines) => lines.into_mut(),
            Entry::Vacant(slot) => {
                let name = format!(
                    "{}/{}/{code}.jsonl",
                    self.history,
                    if needs_review { "review" } else { "resubmit" }
                );
                let path = self.out.join(&name);
                write(&path, "")?;
                let file = File::options()
                    .append(true)
                    .open(&path)
                    .with_context(|| format!("cannot write {name}"))?;
                slot.insert(Lines {
                    name,
                    file: BufWriter::new(file),
                    count: 0,
                    taken_over: 0,
                    named: String::new(),
                })
            }
        };

        lines.count += 1;
        lines.taken_over += usize::from(submitter != code);
        if needs_review && lines.count <= NAMED_MAX {
            writeln!(lines.named, "    leaf {}: {}", decision.leaf, decision.reasons.join("; "))?;
        }

        let written = lines.file.write_all(decision_line(decision, &code, &submitter)?.as_bytes());
        written.with_context(|| format!("cannot write {}", lines.name))
    }

    /// Flushes the files, and returns the report's lines about them.
    pub(super) fn finish(self) -> anyhow::Result<String> {
        let mut report = String::new();
        for ((needs_review, _), Lines { name, mut file, count, taken_over, named }) in self.files {
            file.flush()
                .and_then(|()| file.get_ref().sync_all())
                .with_context(|| format!("cannot write {name}"))?;

            let what = if needs_review {
                "to review, which must NOT be submitted as they stand"
            } else {
                "in force"
            };
            write!(report, "  {name}: {count} decisions {what}\n{named}")?;
            if taken_over > 0 {
                writeln!(
                    report,
                    "    OTHER BUREAUS recorded {taken_over} of them; see `recovered.recorded_by`"
                )?;
            }
        }

        Ok(report)
    }
}

/// Strips the fields tied to the old ledger. The successor has other leaves, and may renumber the bureaus.
fn for_successor(Record { region, actor, occurred_at, visibility, supervisor, body, .. }: Record) -> Record {
    Record { region, actor, occurred_at, visibility, supervisor, body, historic: true, ..Record::default() }
}

#[derive(Serialize)]
struct Review {
    leaf: u64,
    reasons: Vec<String>,
}

/// The line for a decision of the bureau `code`. `muniment record submit` refuses one with a `review` field.
fn decision_line(
    Decision { leaf, record, reasons, .. }: Decision,
    code: &str,
    submitter: &str,
) -> anyhow::Result<String> {
    let mut line = line(&record.map(for_successor).unwrap_or_default())?;

    line["recovered"]["bureau"] = code.into();
    if submitter != code {
        line["recovered"]["recorded_by"] = submitter.into();
    }
    if !reasons.is_empty() {
        line["review"] = serde_json::to_value(Review { leaf: leaf.0, reasons })?;
    }

    Ok(format!("{line}\n"))
}

/// A record for `muniment record submit`, which takes one with the field `recovered` only once.
pub(super) fn line(record: &Record) -> anyhow::Result<Value> {
    let mut line = to_json(record)?;
    line["recovered"] = Value::Object(Map::new());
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
