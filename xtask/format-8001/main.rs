//! Exports every record of a format 8001 data directory with its receipt.
//!
//! `cargo xtask format-8001` builds this file against the crates of commit 30fe4a2.

use std::fs::{self, File, Permissions};
use std::io::{BufWriter, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context as _, anyhow, bail, ensure};
use clap::Parser;
use muniment_core::founding::Founding;
use muniment_core::trust::TrustFile;
use muniment_core::verify::ReceiptVerifier;
use muniment_core::{Kind, LeafIndex, Stub};
use muniment_raft::offline::OfflineLedger;
use muniment_store::disk::Disk as _;
use muniment_store::{FileDisk, Identity};
use prost_reflect::{DescriptorPool, DynamicMessage, MessageDescriptor, SerializeOptions};
use serde_json::{Value, json};

/// Export every record of a stopped member with its receipt. The data directory is not changed.
#[derive(Parser)]
#[command(bin_name = "cargo xtask format-8001 export")]
struct Arguments {
    /// The member's data directory: the one with the file `identity`.
    #[arg(value_name = "DATA_DIR")]
    data: PathBuf,
    /// The ledger's founding file.
    #[arg(long, value_name = "FILE")]
    founding: PathBuf,
    /// A new directory for records.jsonl, receipts/ and trust.json.
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
}

/// The exit code of `muniment` for a result that cannot be proven.
const UNPROVEN: u8 = 5;

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    match export(&arguments) {
        Ok((records, receipts)) => {
            println!(
                "exported {records} records and {receipts} verified receipts to {}",
                arguments.out.display()
            );
            if records == receipts {
                return ExitCode::SUCCESS;
            }
            eprintln!(
                "records from leaf {receipts} on have no receipt and may never have been committed: this member \
                 stored no cosigned checkpoint that covers them. Export another member's directory, or run the \
                 members until they have cosigned (`cargo xtask release 30fe4a2` builds their programs)"
            );
            ExitCode::from(UNPROVEN)
        }
        Err(error) => {
            eprintln!("nothing was exported: {error:#}");
            ExitCode::FAILURE
        }
    }
}

/// Returns the numbers of records and receipts. The output directory appears only when it is complete.
fn export(Arguments { data, founding, out }: &Arguments) -> anyhow::Result<(u64, u64)> {
    ensure!(!out.exists(), "{} exists: name a new directory", out.display());
    let identity = Identity::load(&FileDisk, data)?;
    let identity = identity.with_context(|| format!("{} has no file `identity`", data.display()))?;
    let text = fs::read(founding).with_context(|| format!("read {}", founding.display()))?;
    let ledger_founding = Founding::decode(&text).with_context(|| format!("read {}", founding.display()))?;
    ensure!(
        ledger_founding.ledger_id() == identity.ledger_id,
        "{} is the founding file of another ledger than the one in {}",
        founding.display(),
        data.display()
    );
    // Other failures to lock, such as a read-only disk, mean that no member can be running here.
    let lock = FileDisk.lock(&data.join("LOCK"));
    if lock.as_ref().is_err_and(|error| error.kind() == std::io::ErrorKind::WouldBlock) {
        bail!("a member is running on {}: stop it first", data.display());
    }

    let parent = std::path::absolute(out)?.parent().context("--out names no directory")?.to_owned();
    ensure!(
        !parent
            .canonicalize()
            .is_ok_and(|parent| data.canonicalize().is_ok_and(|data| parent.starts_with(data))),
        "{} is inside the data directory: name another place",
        out.display()
    );
    let scratch = tempfile::Builder::new()
        .permissions(private())
        .tempdir_in(&parent)
        .with_context(|| format!("write to {}", parent.display()))?;
    let (copy, result) = (scratch.path().join("data"), scratch.path().join("export"));
    copy_dir(data, &copy).with_context(|| format!("copy {} to {}", data.display(), copy.display()))?;
    let counts = OfflineLedger::open(&copy, &identity, &ledger_founding)
        .map_err(|error| anyhow!(error))
        .and_then(|ledger| write(&ledger, TrustFile::of_founding(&ledger_founding), &result))
        .with_context(|| {
            format!("read a copy of {} (if it is damaged, export another member's)", data.display())
        })?;
    fs::set_permissions(&result, private())?;
    fs::rename(&result, out).with_context(|| format!("create {}", out.display()))?;
    Ok(counts)
}

/// The copy and the export hold every bureau's records, so only their owner may enter them.
fn private() -> Permissions {
    Permissions::from_mode(0o700)
}

fn write(ledger: &OfflineLedger, trust: TrustFile, out: &Path) -> anyhow::Result<(u64, u64)> {
    fs::create_dir_all(out.join("receipts"))?;
    fs::write(out.join("trust.json"), trust.to_json())?;
    let verifier = ReceiptVerifier::new(trust, Default::default());
    let schema = DescriptorPool::decode(muniment_proto::FILE_DESCRIPTOR_SET)?;
    let schema = schema.get_message_by_name("muniment.v1.Record").context("the schema has no record")?;
    let mut lines = BufWriter::new(File::create(out.join("records.jsonl"))?);
    let cosigned = ledger.checkpoint.as_ref().map_or(0, |checkpoint| checkpoint.body.size.0);
    let size = ledger.files.size().0;
    ensure!(cosigned <= size, "it holds {size} records, but {cosigned} were cosigned");
    for leaf in (0..size).map(LeafIndex) {
        let mut line = describe(ledger, leaf, &schema).with_context(|| format!("leaf {leaf}"))?;
        if let Some(receipt) = ledger.receipt(leaf).map_err(|error| anyhow!("leaf {leaf}: {error}"))? {
            let (text, name) = (receipt.encode(), format!("receipts/{leaf}.txt"));
            if let Some(failure) = verifier.verify(&text).failure {
                bail!("the receipt of leaf {leaf} does not verify: {}", failure.reason);
            }
            fs::write(out.join(&name), text)?;
            line["receipt"] = name.into();
        }
        writeln!(lines, "{line}")?;
    }
    lines.flush()?;
    Ok((size, cosigned))
}

/// One line of records.jsonl, still without a receipt.
fn describe(ledger: &OfflineLedger, leaf: LeafIndex, schema: &MessageDescriptor) -> anyhow::Result<Value> {
    let stub = Stub::decode(&ledger.files.stub(leaf)?)?;
    let kind = Kind::from_number(stub.kind).context("unknown record kind")?;
    let (_, bytes) = ledger.files.record(leaf)?;
    let record = if kind.is_submitted() {
        let options = SerializeOptions::new().use_proto_field_name(true).stringify_64_bit_integers(false);
        DynamicMessage::decode(schema.clone(), bytes.as_slice())?
            .serialize_with_options(serde_json::value::Serializer, &options)?
    } else {
        Value::Null
    };
    Ok(json!({
        "leaf": leaf.0,
        "kind": kind.row().name,
        "submitter": stub.submitter.0,
        "accepted_at_ms": stub.accepted_at.0,
        "occurred_at_ms": stub.occurred_at.0,
        "flags": stub.verdict.flags().map(|flag| flag.code()).collect::<Vec<_>>(),
        "record": record,
        "receipt": null,
    }))
}

fn copy_dir(from: &Path, to: &Path) -> std::io::Result<()> {
    fs::create_dir(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (from, to) = (entry.path(), to.join(entry.file_name()));
        if from.is_dir() {
            copy_dir(&from, &to)?;
        } else {
            std::io::copy(&mut File::open(from)?, &mut File::create(to)?)?;
        }
    }
    Ok(())
}
