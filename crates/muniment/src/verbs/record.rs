//! `muniment record`: write and read records.

mod example;
mod explain;
mod import;
mod later;
mod read;
mod write;

pub(crate) use example::example;
pub(super) use explain::meaning;
pub(crate) use explain::revocation;
pub(super) use import::advice as import_advice;

use std::path::{Path, PathBuf};

use clap::builder::{PathBufValueParser, TypedValueParser as _};
use clap::{Args, Subcommand, ValueEnum};
use muniment_client::Client;
use muniment_core::{BureauNumber, Flag, Hash, Kind, LeafIndex, RequestId};
use muniment_proto::record_filter::RecordName;
use muniment_proto::submission::Level;
use muniment_proto::v1;

use self::example::ExampleArguments;
use super::bureau::Bureaus;
use super::period::Period;
use crate::cli::{OutputFormat, RowsFormat};
use crate::exit::{Exit, UsageError};

/// Longest name of a server that a record takes.
const TERMINAL_BYTES_MAX: usize = 64;

/// Verbs of records.
#[derive(Debug, Subcommand)]
pub(crate) enum RecordVerb {
    /// Print a complete record of a kind as JSON, and say what must be in the ledger before it.
    Example(ExampleArguments),
    /// Encode a record from JSON canonically, with its blind and request id: nothing is sent.
    Encode(EncodeArguments),
    /// Append a record from JSON, or what `encode` printed, and print where it is.
    Submit(SubmitArguments),
    /// Print one record, checked and proven.
    Get(GetArguments),
    /// Print records by what their stubs say.
    List(ListArguments),
    /// Print records as they are sealed, without end.
    Watch(WatchArguments),
    /// Say why a record has its flags: which rule, by which version of which authorisation.
    Explain(ExplainArguments),
    /// Append the rows of files through a mapping, unless the ledger has them.
    ///
    /// Exit code 0: every row is in the ledger. Otherwise each that is not was named, with its file and line.
    Import(ImportArguments),
}

/// Arguments of `muniment record encode`.
#[derive(Debug, Args)]
pub(crate) struct EncodeArguments {
    /// The record as JSON with the schema's field names; - = standard input. Ledger and submitter may be left out.
    #[arg(value_name = "FILE")]
    file: PathBuf,
}

/// Arguments of `muniment record submit`.
#[derive(Debug, Args)]
pub(crate) struct SubmitArguments {
    /// The record as JSON, or what `encode` printed; - = standard input.
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// What to wait for.
    #[arg(long, value_enum, default_value_t = LevelName::Cosigned)]
    wait: LevelName,
    /// Where to write the receipt.
    #[arg(long, value_name = "FILE")]
    receipt: Option<PathBuf>,
    /// How to print the result.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

/// Arguments of `muniment record get`.
#[derive(Debug, Args)]
pub(crate) struct GetArguments {
    /// The record: its leaf, its digest (64 hexadecimal digits), or <submitter>/<request id>[/<position>].
    #[arg(value_name = "RECORD", value_parser = record_name)]
    record: RecordName,
    /// How to print the result.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

/// Which records are printed.
#[derive(Debug, Args)]
pub(crate) struct FilterArguments {
    /// Kinds, as in `access_executed`; may be repeated.
    #[arg(long = "kind", value_name = "KIND", value_parser = kind)]
    kinds: Vec<Kind>,
    /// Flags of which one at least is raised, as in `A01`; may be repeated.
    #[arg(long = "flag", value_name = "FLAG", value_parser = flag)]
    flags: Vec<Flag>,
    /// The bureau that submitted, by name or number (`muniment bureau list`); 0 = the ledger itself.
    #[arg(long, value_name = "BUREAU")]
    submitter: Option<String>,
}

/// Arguments of `muniment record list`.
#[derive(Debug, Args)]
pub(crate) struct ListArguments {
    #[command(flatten)]
    filter: FilterArguments,
    #[command(flatten)]
    period: Period,
    /// First leaf.
    #[arg(long, value_name = "LEAF", default_value_t = 0)]
    from: u64,
    /// Print so many at most.
    #[arg(long, value_name = "COUNT", default_value_t = 100)]
    limit: usize,
    /// How to print the result.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

/// Arguments of `muniment record watch`.
#[derive(Debug, Args)]
pub(crate) struct WatchArguments {
    #[command(flatten)]
    filter: FilterArguments,
    /// First leaf.
    #[arg(long, value_name = "LEAF", default_value_t = 0)]
    from: u64,
    /// End after so many records instead of never.
    #[arg(long, value_name = "COUNT")]
    count: Option<usize>,
    /// How to print the records: JSON comes as one object a line.
    #[arg(short, long, value_enum, default_value_t = RowsFormat::Table)]
    output: RowsFormat,
}

/// Arguments of `muniment record explain`.
#[derive(Debug, Args)]
pub(crate) struct ExplainArguments {
    /// The record's leaf.
    #[arg(value_name = "LEAF")]
    leaf: u64,
    /// How to print the result.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

/// Arguments of `muniment record import`.
#[derive(Debug, Args)]
pub(crate) struct ImportArguments {
    /// Files, plain or gzip; - = standard input.
    #[arg(value_name = "FILE", required = true, value_parser = PathBufValueParser::new().map(log_file))]
    files: Vec<PathBuf>,
    /// How the files' rows become records.
    #[arg(long, value_name = "FILE")]
    mapping: PathBuf,
    /// A leaf that the mapping cites; may be repeated.
    #[arg(long = "cite", value_name = "NAME=LEAF", value_parser = citation)]
    citations: Vec<(String, LeafIndex)>,
    /// Whose log this is: one name for each server, and for each of its logs if it writes several beside each other, as for two sites.
    /// Every record has it as its `actor.terminal`, whatever the mapping says. Logs without ids can't be told apart without it.
    #[arg(long, value_name = "NAME", value_parser = terminal)]
    terminal: Option<String>,
    /// End at the first bad or refused row instead of naming it and going on.
    #[arg(long)]
    strict: bool,
    /// Take the last row of a file without a line end, too: nobody writes on.
    #[arg(long)]
    complete: bool,
    /// What rows without ids are that equal one in the ledger from another file. Without this the rows beside them decide; where
    /// those don't tell, a row is named, and not written.
    #[arg(long, value_name = "WHAT", value_enum)]
    equal_rows: Option<EqualRows>,
    /// Keep the rows that are bad, refused or asked about in this file, to be corrected or answered for, and imported. While it has
    /// rows that no import has tried again, others go into a further file: `again-2.log` beside `again.log`.
    #[arg(long, value_name = "FILE")]
    rejects: Option<PathBuf>,
    /// Print the first records as they would be, and name the bad rows. Asks and writes no ledger.
    #[arg(long, conflicts_with = "rejects")]
    dry_run: bool,
    /// How to print the result.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Table)]
    output: OutputFormat,
}

fn log_file(path: PathBuf) -> PathBuf {
    if path.as_os_str() == "-" { "/dev/stdin".into() } else { path }
}

/// What a row without an id is that equals one in the ledger.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum EqualRows {
    /// The same access.
    Same,
    /// Another access.
    Other,
}

/// Levels by name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum LevelName {
    /// Durable on a majority: an acknowledgement.
    Committed,
    /// Under a cosigned checkpoint: a receipt.
    Cosigned,
}

impl From<LevelName> for Level {
    fn from(name: LevelName) -> Self {
        match name {
            LevelName::Committed => Self::Committed,
            LevelName::Cosigned => Self::Cosigned,
        }
    }
}

impl FilterArguments {
    /// The filter; none where all records are meant.
    fn filter(&self, bureaus: &Bureaus) -> Result<Option<v1::RecordFilter>, UsageError> {
        let submitter = self.submitter.as_deref().map(|name| bureaus.find(name)).transpose()?;
        let filter = v1::RecordFilter {
            submitter: submitter.map(|bureau| bureau.0),
            kinds: self.kinds.iter().map(|kind| i32::from(kind.number())).collect(),
            flags_any: self.flags.iter().fold(0, |bits, flag| bits | 1 << flag.bit()),
            ..v1::RecordFilter::default()
        };
        Ok((filter != v1::RecordFilter::default()).then_some(filter))
    }
}

/// Runs a verb.
pub(crate) async fn run(client: &Client, import_key: &Path, verb: RecordVerb) -> anyhow::Result<Exit> {
    match verb {
        RecordVerb::Example(arguments) => example(&arguments),
        RecordVerb::Encode(arguments) => write::encode(client, &arguments),
        RecordVerb::Submit(arguments) => write::submit(client, &arguments).await,
        RecordVerb::Get(arguments) => read::get(client, &arguments).await,
        RecordVerb::List(arguments) => read::list(client, &arguments).await,
        RecordVerb::Watch(arguments) => read::watch(client, &arguments).await,
        RecordVerb::Explain(arguments) => explain::explain(client, &arguments).await,
        RecordVerb::Import(arguments) => Box::pin(import::import(client, import_key, arguments)).await,
    }
}

/// Reads bytes in hexadecimal.
fn hex<const N: usize>(text: &str) -> Option<[u8; N]> {
    let (pairs, rest) = text.as_bytes().as_chunks::<2>();
    if pairs.len() != N || !rest.is_empty() || !text.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        return None;
    }
    let mut bytes = [0; N];
    for (byte, pair) in bytes.iter_mut().zip(pairs) {
        *byte = u8::from_str_radix(std::str::from_utf8(pair).ok()?, 16).ok()?;
    }
    Some(bytes)
}

fn record_name(text: &str) -> Result<RecordName, String> {
    if let Some(digest) = hex(text) {
        return Ok(RecordName::Digest(Hash(digest)));
    }
    if let Ok(leaf) = text.parse() {
        return Ok(RecordName::Leaf(LeafIndex(leaf)));
    }
    let mut parts = text.split('/');
    let submitter = parts.next().and_then(|part| part.parse().ok()).map(BureauNumber);
    let request_id = parts.next().and_then(hex).map(RequestId);
    let position = parts.next().map_or(Some(0), |part| part.parse().ok());
    match (submitter, request_id, position, parts.next()) {
        (Some(submitter), Some(request_id), Some(position), None) => {
            Ok(RecordName::Submission { submitter, request_id, position })
        }
        _ => Err("is no leaf, digest, or <submitter>/<request id>[/<position>]".to_owned()),
    }
}

pub(super) fn kind(text: &str) -> Result<Kind, String> {
    let row = Kind::TABLE.iter().find(|row| row.name == text);
    row.map(|row| row.kind).ok_or_else(|| {
        let names: Vec<&str> = Kind::TABLE.iter().map(|row| row.name).collect();
        format!("is none of: {}", names.join(", "))
    })
}

pub(super) fn flag(text: &str) -> Result<Flag, String> {
    Flag::from_code(text).ok_or_else(|| {
        let codes: Vec<&str> = Flag::ALL.iter().map(|flag| flag.code()).collect();
        format!("is none of: {}", codes.join(", "))
    })
}

fn terminal(text: &str) -> Result<String, String> {
    if (1..=TERMINAL_BYTES_MAX).contains(&text.len()) && !text.contains(char::is_control) {
        return Ok(text.to_owned());
    }
    Err(format!("must have 1 to {TERMINAL_BYTES_MAX} bytes, and no control characters"))
}

fn citation(text: &str) -> Result<(String, LeafIndex), String> {
    let parts = text.split_once('=').and_then(|(name, leaf)| Some((name, leaf.parse().ok()?)));
    let (name, leaf) = parts.ok_or("is not <name>=<leaf>")?;
    Ok((name.to_owned(), LeafIndex(leaf)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_is_named_by_leaf_digest_or_submission() {
        assert_eq!(record_name("17"), Ok(RecordName::Leaf(LeafIndex(17))));
        assert_eq!(record_name(&"ab".repeat(32)), Ok(RecordName::Digest(Hash([0xab; 32]))));
        let id = RequestId([0x11; 16]);
        let name = |position| RecordName::Submission { submitter: BureauNumber(2), request_id: id, position };
        assert_eq!(record_name(&format!("2/{}", "11".repeat(16))), Ok(name(0)));
        assert_eq!(record_name(&format!("2/{}/5", "11".repeat(16))), Ok(name(5)));
        for text in ["", "-1", "x", "2/11", "2/+1", &format!("2/{}/5/6", "11".repeat(16))] {
            assert!(record_name(text).is_err(), "{text:?}");
        }
    }
}
