//! `muniment generate`: synthetic records with their digests, for testing another encoder or client.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use clap::Args;
use muniment_core::digest::record_digest;
use muniment_core::v1::Record;
use muniment_core::{Blind, Hash, LeafIndex, LedgerId, Suite, UnixMillis, hex, record};
use muniment_demo::SuiteName;
use muniment_io::UsageError;
use muniment_synthetic::generator::{Options, Submission, Traffic};
use muniment_synthetic::specimen::{self, Specimens};
use serde::Serialize;

use crate::exit::Exit;
use crate::options::OutputFormat;

/// The end of the traffic, 2026-01-01T00:00:00Z. It is fixed so that the same arguments give the same bytes.
const UNTIL: UnixMillis = UnixMillis(1_767_225_600_000);
/// Bureaus that submit the traffic.
const BUREAUS: u32 = 3;

#[derive(Debug, Args)]
pub(crate) struct GenerateArguments {
    /// Number of records.
    ///
    /// The output starts with one record of each kind. It then alternates between random valid records and
    /// the traffic of a synthetic province, whose records cite each other by their number in the output.
    #[arg(long, value_name = "NUMBER", default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(1..=10_000_000))]
    count: u32,
    /// Random seed. The same arguments always produce the same bytes.
    #[arg(long, value_name = "NUMBER", default_value_t = 1)]
    seed: u64,
    /// Hash suite of the digests.
    #[arg(long, value_enum, default_value_t = SuiteName::Blake3)]
    suite: SuiteName,
    /// Ledger ID to put in the records, as 64 hexadecimal digits. Default: the placeholder 0707...07.
    #[arg(long, value_name = "ID", value_parser = ledger_id)]
    ledger: Option<LedgerId>,
    /// File to write, which must not exist. Default: stdout.
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Output format.
    ///
    /// `json` prints one object per line with the fields `number`, `kind`, `suite`, `blind`, `record` (the
    /// canonical bytes) and `record_digest`; bytes are hexadecimal. `table` omits the bytes. Never submit
    /// these blinds: they are derived from the seed.
    #[arg(short, long, value_enum, default_value_t = OutputFormat::Json)]
    output: OutputFormat,
}

#[derive(Serialize)]
struct Line<'a> {
    number: u64,
    kind: &'a str,
    suite: &'a str,
    blind: String,
    record: String,
    record_digest: String,
}

pub(crate) fn run(arguments: &GenerateArguments) -> anyhow::Result<Exit> {
    let mut out: Box<dyn Write> = match &arguments.out {
        Some(path) => Box::new(BufWriter::new(create(path)?)),
        None => Box::new(BufWriter::new(io::stdout().lock())),
    };
    let suite = Suite::from(arguments.suite);

    for (number, record) in (0..u64::from(arguments.count)).zip(records(arguments)) {
        let bytes = record::encode(&record).with_context(|| format!("encode record {number}"))?;
        let blind = blind(arguments.seed, number);
        let digest = record_digest(suite, &blind, &bytes);
        let kind = record::kind(&record).context("a record has a body")?.row().name;

        match arguments.output {
            OutputFormat::Json => {
                let line = Line {
                    number,
                    kind,
                    suite: suite.name(),
                    blind: blind.to_string(),
                    record: hex(&bytes),
                    record_digest: digest.to_string(),
                };
                serde_json::to_writer(&mut out, &line).context("write a record")?;
                writeln!(out).context("write a record")?;
            }
            OutputFormat::Table => {
                writeln!(out, "{number:>8} {kind:<26} {:>6} bytes  {digest}", bytes.len())
                    .context("write a record")?;
            }
        }
    }

    out.flush().context("write the last records")?;
    Ok(Exit::Ok)
}

fn create(path: &Path) -> anyhow::Result<File> {
    File::create_new(path).map_err(|error| match error.kind() {
        io::ErrorKind::AlreadyExists => {
            UsageError(format!("{} already exists: choose another file", path.display())).into()
        }
        _ => anyhow::Error::new(error).context(format!("create {}", path.display())),
    })
}

/// One record of each kind, then traffic and random specimens alternately.
fn records(arguments: &GenerateArguments) -> impl Iterator<Item = Record> + use<> {
    let ledger_id = arguments.ledger.unwrap_or(specimen::LEDGER);
    let kinds = specimen::submitted_kinds().len();
    let mut specimens = Specimens::new(arguments.seed);
    let mut traffic = traffic(ledger_id, arguments, kinds).into_iter();
    (0_usize..).map_while(move |number| {
        let is_traffic = number >= kinds && (number - kinds).is_multiple_of(2);
        let mut record = if is_traffic { traffic.next() } else { None }.or_else(|| specimens.next())?;
        record.ledger_id = ledger_id.0.to_vec();
        Some(record)
    })
}

/// Returns enough traffic records for `--count`. Grants cite applications, and accesses cite grants, by line
/// number, as if the lines were a ledger's leaves.
fn traffic(ledger_id: LedgerId, arguments: &GenerateArguments, kinds: usize) -> Vec<Record> {
    // Both sides report each exchange and only every other line is traffic, so half as many are enough.
    let exchanges = arguments.count / 2;
    let options = Options { exchanges, ..Options::small(arguments.seed, ledger_id, BUREAUS, UNTIL) };
    let traffic = Traffic::new(options);

    let mut records = Vec::new();
    let mut take = |step: &mut dyn Iterator<Item = Submission>| -> Vec<LeafIndex> {
        let before = records.len();
        records.extend(step.map(|submission| submission.record));
        (before..records.len()).map(|position| line_of(kinds, position)).collect()
    };

    take(&mut traffic.catalogue());
    let applications = take(&mut traffic.applications());
    let grants = take(&mut traffic.grants(&applications));
    let limit = usize::try_from(arguments.count).unwrap_or(usize::MAX);
    take(&mut traffic.accesses(&grants).take(limit));
    records
}

/// The line number of the traffic record at `position`.
fn line_of(kinds: usize, position: usize) -> LeafIndex {
    LeafIndex(u64::try_from(kinds + 2 * position).unwrap_or(u64::MAX))
}

/// Derives a line's blind from the seed and the line number.
fn blind(seed: u64, number: u64) -> Blind {
    let Hash(hash) =
        Suite::Blake3.hash(&[b"muniment generate blind\0", &seed.to_be_bytes(), &number.to_be_bytes()]);
    let (first, _) = hash.split_first_chunk().expect("32 bytes begin with 16");
    Blind(*first)
}

fn ledger_id(text: &str) -> Result<LedgerId, String> {
    LedgerId::from_hex(text).ok_or_else(|| "expected 64 lower-case hexadecimal digits".to_owned())
}
