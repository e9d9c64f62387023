//! The Rust side of `cargo xtask bench clients`. The Go and Java programs take the same arguments.
//!
//! `client_bench throughput CONTEXTS RECORDS` writes batches as the first bureau of a ledger that
//! `munimentd dev` created. `client_bench verify TRUST RECEIPT` verifies a receipt.
//! `client_bench callers ...` is the program that `bench/library.rs` in `muniment-demo` describes.

use std::fmt::Write as _;
use std::fs;
use std::io::{self, Write as _};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Instant, UNIX_EPOCH};

use muniment_client::{Authority, Client, IdentityFiles, Options};
use muniment_core::founding::Founding;
use muniment_core::trust::TrustFile;
use muniment_core::v1::record::Body;
use muniment_core::{UnixMillis, Verdict, v1, verify};
use muniment_proto::submission::Level;
use prost::Message as _;

type Outcome<T> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

const WORKERS: usize = 8;
const BATCH: u64 = 256;
const RECORD_BYTES: usize = 512;
const VERIFICATIONS: usize = 2_000;

#[tokio::main]
async fn main() -> Outcome<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match &arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["throughput", contexts, records] => {
            throughput(&connect(Path::new(contexts).parent().ok_or("no directory")?)?, records.parse()?).await
        }
        ["verify", trust, receipt] => {
            time_verification(&TrustFile::from_json(&fs::read(trust)?)?, &fs::read(receipt)?)
        }
        ["callers", file, mode, contexts @ ..] => callers(Path::new(file), mode, contexts).await,
        _ => {
            Err("usage: client_bench throughput CONTEXTS RECORDS | verify TRUST RECEIPT | callers ...".into())
        }
    }
}

async fn callers(file: &Path, mode: &str, contexts: &[&str]) -> Outcome<()> {
    let (is_stopping, mut workers) = (Arc::new(AtomicBool::new(false)), tokio::task::JoinSet::new());
    for argument in contexts {
        let (name, count) = argument.split_once('=').ok_or("expected CONTEXT=WORKERS")?;
        let record = v1::Record::decode(&fs::read(file.with_file_name(format!("{name}.record")))?[..])?;
        let client = Client::from_context(file, Some(name))?;
        for worker in 0..count.parse()? {
            let caller = (name.to_owned(), worker);
            workers.spawn(call(
                caller,
                client.clone(),
                record.clone(),
                mode.to_owned(),
                Arc::clone(&is_stopping),
            ));
        }
    }
    writeln!(io::stdout(), "ready")?;
    tokio::task::spawn_blocking(|| io::copy(&mut io::stdin(), &mut io::sink())).await??;
    is_stopping.store(true, Ordering::Relaxed);
    let lines: Outcome<String> = workers.join_all().await.into_iter().collect();
    Ok(io::stdout().write_all(lines?.as_bytes())?)
}

/// Returns the lines of one worker's calls.
async fn call(
    (context, worker): (String, u32),
    client: Client,
    template: v1::Record,
    mode: String,
    is_stopping: Arc<AtomicBool>,
) -> Outcome<String> {
    let mut lines = String::new();
    for serial in (0_u64..).take_while(|_| !is_stopping.load(Ordering::Relaxed)) {
        let mut record = template.clone();
        if let Some(Body::AccessExecuted(access)) = &mut record.body {
            write!(access.exchange, "-{worker:x}-{serial:x}")?;
        }
        let began = Instant::now();
        let written = if mode == "permit" {
            client.permit(record, Level::Committed).await?.submitted
        } else {
            record.occurred_at = Some(v1::Time::at(muniment_io::now()));
            let level = if mode == "commit" { Level::Committed } else { Level::Cosigned };
            client.submit(&client.prepare(record)?, level).await?
        };
        if written.place.is_none_or(|place| place.verdict != Verdict::NONE) {
            return Err(format!("a record was flagged: {:?}", written.place).into());
        }
        writeln!(lines, "{context} {} {}", UNIX_EPOCH.elapsed()?.as_micros(), began.elapsed().as_micros())?;
    }
    Ok(lines)
}

fn connect(dir: &Path) -> Outcome<Client> {
    let founder = Founding::decode(&fs::read(dir.join("founding"))?)?.founders.swap_remove(0);
    let files = dir.join(&founder.code);
    let identity = IdentityFiles { certificate: files.join("client.pem"), key: files.join("client.key") };
    let authority = Authority { trust_domain: None, ca: files.join("ca.pem") };
    let options =
        Options::new(vec![founder.contact.client_address], identity, vec![authority], dir.join("trust.json"));
    Ok(Client::new(&Options { bureau: Some(founder.number), state_dir: None, ..options })?)
}

async fn throughput(client: &Client, records: u64) -> Outcome<()> {
    let fits = |padding: &usize| {
        client.prepare(access(0, *padding)).is_ok_and(|prepared| prepared.record.bytes.len() >= RECORD_BYTES)
    };
    let padding = (0..RECORD_BYTES).find(fits).ok_or("no record has the size")?;
    let (warm_up, half) = (records / 10 / BATCH, records / 2 / BATCH);
    write(client, 0..warm_up, padding).await?;
    let (begun, first) = (Instant::now(), resident_kib()?);
    write(client, warm_up..warm_up + half, padding).await?;
    let second = resident_kib()?;
    write(client, warm_up + half..warm_up + 2 * half, padding).await?;
    let rate = u128::from(2 * half * BATCH) * 1_000 / begun.elapsed().as_millis().max(1);
    Ok(writeln!(
        io::stdout(),
        "records_per_second {rate}\nresident_kib {first} {second} {}",
        resident_kib()?
    )?)
}

async fn write(client: &Client, batches: Range<u64>, padding: usize) -> Outcome<()> {
    let mut workers = tokio::task::JoinSet::<Outcome<()>>::new();
    for worker in 0..WORKERS {
        let (client, batches) = (client.clone(), batches.clone().skip(worker).step_by(WORKERS));
        workers.spawn(async move {
            for number in batches {
                let batch =
                    client.prepare_batch((0..BATCH).map(|at| access(number * BATCH + at, padding)))?;
                for result in client.submit_batch(&batch, Level::Committed).await? {
                    result?;
                }
            }
            Ok(())
        });
    }
    workers.join_all().await.into_iter().collect()
}

/// An access whose items have `padding` characters besides their numbers.
fn access(serial: u64, padding: usize) -> v1::Record {
    let item = |number: usize| format!("{number:03}{}", "i".repeat((padding - number * 45).min(45)));
    let body = v1::AccessExecuted {
        side: v1::Side::Provider.into(),
        exchange: format!("bench-{:016x}-{serial:016x}", std::process::id()),
        provider: "uscc:91350100M000100Y43".to_owned(),
        consumer: "uscc:91350100M000100Y43".to_owned(),
        data_set: "catalogue:307009001/15".to_owned(),
        outcome: v1::Outcome::Succeeded.into(),
        rows: 1,
        items: (0..padding.div_ceil(45)).map(item).collect(),
        request_digest: vec![0x51; 32],
        response_digest: vec![0x52; 32],
        ..Default::default()
    };
    v1::Record {
        region: "gbt2260:340100".to_owned(),
        actor: Some(v1::Actor { system: "system:muniment-bench".to_owned(), ..Default::default() }),
        occurred_at: Some(v1::Time::at(UnixMillis(muniment_io::now().0 / 1_000 * 1_000))),
        body: Some(Body::AccessExecuted(body)),
        ..Default::default()
    }
}

fn resident_kib() -> Outcome<u64> {
    let status = fs::read_to_string("/proc/self/status")?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).ok_or("no VmRSS")?;
    Ok(line.trim_end_matches("kB").trim().parse()?)
}

fn time_verification(trust: &TrustFile, receipt: &[u8]) -> Outcome<()> {
    let mut times = Vec::with_capacity(VERIFICATIONS);
    for _ in 0..VERIFICATIONS {
        let begun = Instant::now();
        verify::verify(receipt, trust).proven.ok_or("the receipt does not verify")?;
        times.push(begun.elapsed());
    }
    times.sort_unstable();
    Ok(writeln!(io::stdout(), "verify_microseconds {}", times[VERIFICATIONS / 2].as_micros())?)
}
