//! `muniment record encode` and `submit`.

use std::io::{Read as _, Write as _};
use std::path::Path;

use anyhow::{Context as _, bail};
use muniment_client::{Client, Prepared};
use muniment_core::RequestId;
use muniment_core::limits::REQUEST_ID_WINDOW_MS;
use muniment_core::v1::{Record, Time};
use muniment_io::{UsageError, console, now, utc};
use muniment_proto::submission::Level;
use muniment_sharing::Refusal;
use prost::Message as _;
use serde::Serialize;
use serde_json::Value;

use super::super::view::flags;
use super::{EncodeArguments, SubmitArguments, encoded, recovered, stream_blind};
use crate::cli::Connection;
use crate::commands::RUN_AGAIN;
use crate::commands::submission::{Origin, Submission};
use crate::exit::Exit;
use crate::options::OutputFormat;
use crate::output_file::OutputFile;
use crate::rows::{print_one, print_sorted};
use crate::{failure, proto_json};

/// The largest input in bytes: ample for a 64 KiB record as JSON.
const INPUT_BYTES_MAX: u64 = 1024 * 1024;

/// Prints a record's bytes, blind, digest and request id.
pub(super) fn encode(
    connection: &Connection,
    client: &Client,
    arguments: &EncodeArguments,
) -> anyhow::Result<Exit> {
    let (prepared, _) = prepare_new(connection, client, &read(&arguments.file)?)?;
    print_sorted(&encoded::to_json(&prepared))?;
    Ok(Exit::Ok)
}

pub(super) async fn submit(
    connection: &Connection,
    client: &Client,
    arguments: &SubmitArguments,
) -> anyhow::Result<Exit> {
    let (prepared, origin) = prepare(connection, client, &read(&arguments.file)?)?;

    let print = |outcome: &Outcome<'_>| {
        print_one(arguments.output, &outcome.lines, &outcome.json)?;
        if arguments.output == OutputFormat::Table && outcome.submission.submitted.receipt.is_some() {
            console::note("the receipt verifies")?;
        }
        Ok(())
    };
    let receipt = arguments.receipt.as_deref();
    Box::pin(submit_prepared(client, &prepared, origin, arguments.wait.into(), receipt, print)).await
}

/// The result of a submission, as lines and as JSON.
pub(in crate::commands) struct Outcome<'a> {
    pub(in crate::commands) submission: &'a Submission,
    pub(in crate::commands) lines: [(&'static str, String); 6],
    pub(in crate::commands) json: OutcomeJson,
}

#[derive(Serialize)]
pub(in crate::commands) struct OutcomeJson {
    pub(in crate::commands) leaf: Option<u64>,
    accepted_at: Option<String>,
    accepted_at_ms: Option<u64>,
    pub(in crate::commands) flags: Vec<String>,
    level: &'static str,
    duplicate: bool,
    request_id: String,
    record_digest: String,
    receipt_verified: bool,
}

impl<'a> Outcome<'a> {
    fn of(submission: &'a Submission) -> Self {
        let Submission { prepared, submitted, .. } = submission;
        let level = if submitted.level == Level::Cosigned { "cosigned" } else { "committed" };
        let place = submitted.place;
        let accepted_at = place.map(|place| utc(place.accepted_at));
        let flags = place.map(|place| flags(place.verdict)).unwrap_or_default();
        let leaf = place.map(|place| place.leaf.0);

        let json = OutcomeJson {
            leaf,
            accepted_at: accepted_at.clone(),
            accepted_at_ms: place.map(|place| place.accepted_at.0),
            flags: flags.clone(),
            level,
            duplicate: submitted.duplicate,
            request_id: submitted.renewed.unwrap_or(prepared.request_id).to_string(),
            record_digest: prepared.digest.to_string(),
            receipt_verified: submitted.receipt.is_some(),
        };
        let lines = [
            ("leaf", leaf.map_or_else(|| "not known".to_owned(), |leaf| leaf.to_string())),
            ("accepted at", accepted_at.unwrap_or_default()),
            ("flags", if flags.is_empty() { "none".to_owned() } else { flags.join(" ") }),
            ("level", level.to_owned()),
            ("duplicate", submitted.duplicate.to_string()),
            ("record digest", prepared.digest.to_string()),
        ];
        Self { submission, lines, json }
    }
}

/// Submits a record and saves its receipt. `print` shows the result, or else returns a [`Refusal`] that explains it.
pub(in crate::commands) async fn submit_prepared(
    client: &Client,
    prepared: &Prepared,
    origin: Origin,
    wait_for: Level,
    receipt_path: Option<&Path>,
    print: impl FnOnce(&Outcome<'_>) -> anyhow::Result<()>,
) -> anyhow::Result<Exit> {
    // Create the receipt file first, so that a bad path fails before anything is submitted.
    let begin = |path: &Path| match OutputFile::receipt(is_confidential(prepared)).create(path) {
        Ok(draft) => Ok((path.display().to_string(), draft)),
        Err(error) => Err(UsageError(format!("cannot save the receipt: {}", failure::message(&error)))),
    };
    let receipt_file = receipt_path.map(begin).transpose()?;

    let submission = tokio::select! {
        submission = Submission::send(client, prepared, origin, wait_for) => submission?,
        _ = tokio::signal::ctrl_c() => {
            console::note(format_args!("interrupted, so the record may or may not be in the ledger; {RUN_AGAIN}"))?;
            return Ok(Exit::Interrupted);
        }
    };

    let receipt = submission.submitted.receipt.as_ref();
    let written = match (receipt_file, receipt) {
        (Some((name, mut draft)), Some(receipt)) => draft
            .write_all(&receipt.text)
            .and_then(|()| draft.finish())
            .with_context(|| format!("write {name}")),
        _ => Ok(()),
    };

    let printed = print(&Outcome::of(&submission));
    match printed {
        Err(error) if failure::cause::<Refusal>(&error).is_some() => {
            return submission.forget().and(Err(error));
        }
        printed => printed?,
    }
    submission.submitted.renewed.map_or(Ok(()), warn_of_clock_skew)?;

    // After any failure the record stays saved, because a script may repeat the command.
    written?;
    if receipt_path.is_some() && receipt.is_none() {
        console::note(
            "the record is in the ledger, but its receipt is not ready: fetch it with `muniment receipt \
             get`",
        )?;
        return Ok(Exit::Undecidable);
    }

    submission.confirm()?;
    Ok(Exit::Ok)
}

/// Warns if the time in a renewed request ID, which follows the ledger's clock, is far from this machine's.
fn warn_of_clock_skew(renewed: RequestId) -> std::io::Result<()> {
    if renewed.time().0.abs_diff(now().0) <= REQUEST_ID_WINDOW_MS {
        return Ok(());
    }
    console::note(format_args!(
        "this machine's time is {}, but the ledger's is {}: correct the clock",
        utc(now()),
        utc(renewed.time())
    ))
}

/// Reads a file, or standard input, of bounded size.
pub(in crate::commands) fn read(path: &Path) -> anyhow::Result<String> {
    let name = path.display();
    let invalid = |error: std::io::Error| UsageError(format!("read {name}: {error}"));

    let mut text = String::new();
    let read = if path == Path::new("-") {
        std::io::stdin().take(INPUT_BYTES_MAX + 1).read_to_string(&mut text)
    } else {
        let file = std::fs::File::open(path).map_err(invalid)?;
        file.take(INPUT_BYTES_MAX + 1).read_to_string(&mut text)
    };

    if u64::try_from(read.map_err(invalid)?).is_ok_and(|bytes| bytes > INPUT_BYTES_MAX) {
        bail!(UsageError(format!("{name} is too large for a record: over {INPUT_BYTES_MAX} bytes")));
    }
    Ok(text.trim_start_matches('\u{feff}').to_owned())
}

fn is_confidential(prepared: &Prepared) -> bool {
    let decoded = Record::decode(&prepared.record.bytes[..]);
    decoded.is_ok_and(|record| muniment_core::record::is_confidential(&record))
}

fn prepare_new(connection: &Connection, client: &Client, text: &str) -> anyhow::Result<(Prepared, Origin)> {
    let parse = || proto_json::from_json::<Record>("muniment.v1.Record", text);

    match serde_json::from_str(text) {
        Ok(Value::Object(line)) if line.contains_key(recovered::FIELD) => {
            Ok((recovered::prepare(connection, client, line)?, Origin::Dated))
        }
        // A time of `null` gets no default: the script that wrote it has probably lost the real one.
        Ok(Value::Object(fields))
            if !fields.contains_key("occurred_at") && !fields.contains_key("occurredAt") =>
        {
            Ok((client.prepare(occurring_now(parse()?)?)?, Origin::Undated))
        }
        _ => Ok((stream_blind::prepare(connection, client, parse()?)?, Origin::Dated)),
    }
}

/// Gives the present time to a record that states none.
fn occurring_now(record: Record) -> Result<Record, UsageError> {
    let missing = |why: &str| UsageError(format!("occurred_at is missing: state it, because {why}"));

    if record.stream.is_some() {
        return Err(missing("a record of a stream is a duplicate only if it has the same time again"));
    }
    if record.historic {
        return Err(missing("a historic record is not about the present"));
    }
    Ok(Record { occurred_at: Some(Time::at(now())), ..record })
}

/// Prepares a JSON record, or decodes the output of `encode`.
fn prepare(connection: &Connection, client: &Client, text: &str) -> anyhow::Result<(Prepared, Origin)> {
    match serde_json::from_str::<Value>(text) {
        Ok(json) if json.get("blind").is_some() => Ok((encoded::from_json(client, &json)?, Origin::Encoded)),
        _ => prepare_new(connection, client, text),
    }
}
