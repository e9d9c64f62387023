//! Scene 7: flips one byte in a running member's evidence files. The member must detect the damage on a read,
//! refuse to serve it, report it and repair it.

use std::fs;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::time::Instant;

use anyhow::{Context as _, bail};
use muniment_client::LedgerRecord;
use muniment_core::leaf::Content;
use muniment_core::{LeafIndex, Reason};
use muniment_io::{UsageError, now};
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordName;
use muniment_proto::submission::Level;

use super::scenario::LicenceLeaves;
use super::stage::{POLL_INTERVAL, Stage, TIMEOUT};

/// The member of the court's bureau, which submitted the record and so may read it at any member.
const READER: usize = 0;

struct TargetByte {
    /// The file's path relative to the member's `ledger` directory.
    name: String,
    path: PathBuf,
    offset: u64,
    original: u8,
}

/// Flips the byte, reads the record and waits for the repair. Fails if the damaged record is served, the
/// damage is not reported or repaired in time, or the other members are affected.
pub(super) async fn damage_and_repair(stage: &mut Stage) -> anyhow::Result<()> {
    let story = stage.scenario.licence;
    let LicenceLeaves { used, .. } = story.ok_or_else(|| {
        UsageError("scene 7 corrupts the record from scene 2: run that scene first".to_owned())
    })?;
    stage.start_all().await?;
    let all: Vec<usize> = (0..stage.processes.len()).collect();
    let leader = stage.processes.leader(&all, TIMEOUT).await?;
    let member = all.iter().copied().rfind(|member| *member != leader).context("a follower")?;
    let leaf = LeafIndex(used);
    let original = read(stage, member, leaf).await.context("read the record before corrupting it")?;
    wait_durable(stage, member, leaf).await?;

    let byte = find(stage, member, &original)?;
    write_byte(&byte.path, byte.offset, byte.original ^ 0x20)?;
    let name = stage.name(member);
    stage.narrator.say(format_args!(
        "changed a byte while {name} is running: offset {} of {}, in the record at leaf {leaf}",
        byte.offset,
        byte.path.display()
    ))?;
    stage.narrator.tell(format_args!("One byte of the court's record is changed on {name}'s disk."))?;

    match read(stage, member, leaf).await {
        Ok(_) => bail!("{name} serves leaf {leaf} from a damaged file"),
        Err(error) if is_damaged(&error) => {
            stage.narrator.say(format_args!("the read is refused: {error}"))?;
        }
        Err(error) => return Err(error).context("read the damaged record"),
    }
    check_other_members(stage, member, leaf, &original).await?;
    wait_for_alarm(stage, member, &byte).await?;
    stage
        .narrator
        .tell(format_args!("{name}'s server refuses to hand that record out, and raises an alarm."))?;

    wait_repaired(stage, member, &byte, leaf, &original).await?;
    stage.narrator.tell("It then repairs the record by itself, from another bureau's copy.")
}

/// Reads a leaf at one member, without retries.
async fn read(stage: &Stage, member: usize, leaf: LeafIndex) -> anyhow::Result<LedgerRecord> {
    let client = stage.client_once(READER, member, "client")?;
    Ok(client.get(RecordName::Leaf(leaf), Freshness::Linearizable).await?)
}

/// Waits until a member's recovery point covers `leaf`, which is then certain to be in its files.
async fn wait_durable(stage: &Stage, member: usize, leaf: LeafIndex) -> anyhow::Result<()> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let size = stage.status(member).await?.sync_point_size;
        if size > leaf.0 {
            return Ok(());
        }

        if Instant::now() > deadline {
            bail!(
                "{}'s last recovery point has {size} leaves and does not cover leaf {leaf}",
                stage.name(member)
            );
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Whether a member refused the read because its copy is damaged.
fn is_damaged(error: &anyhow::Error) -> bool {
    let error = error.downcast_ref::<muniment_client::Error>();
    error.and_then(muniment_client::Error::reason) == Some(Reason::Damaged)
}

/// Finds a record in a member's files, and returns its middle byte.
fn find(stage: &Stage, member: usize, record: &LedgerRecord) -> anyhow::Result<TargetByte> {
    let Content::Open { record: bytes, .. } = &record.content else {
        bail!("leaf {} is withheld from its submitter", record.leaf);
    };

    let ledger = stage.processes.data_dir(member).join("ledger");
    for class in list(&ledger.join("records"))? {
        for path in list(&class)? {
            let contents = fs::read(&path).with_context(|| format!("read {}", path.display()))?;
            let Some(at) = contents.windows(bytes.len()).position(|window| window == bytes.as_slice()) else {
                continue;
            };
            let at = at + bytes.len() / 2;
            let name = path.strip_prefix(&ledger).context("a file below the ledger's directory")?;
            let name = name.to_string_lossy().into_owned();
            let offset = u64::try_from(at).context("an offset")?;
            return Ok(TargetByte { name, offset, original: contents[at], path });
        }
    }

    bail!("leaf {} is in no file below {}", record.leaf, ledger.join("records").display())
}

/// Checks that the other members still serve the leaf, accept a write and issue its receipt.
async fn check_other_members(
    stage: &mut Stage,
    member: usize,
    leaf: LeafIndex,
    original: &LedgerRecord,
) -> anyhow::Result<()> {
    let others: Vec<usize> = (0..stage.processes.len()).filter(|other| *other != member).collect();
    for other in &others {
        let served = read(stage, *other, leaf).await;
        let served = served.with_context(|| format!("read leaf {leaf} at {}", stage.name(*other)))?;
        if served.content != original.content {
            bail!("{} serves different bytes for leaf {leaf}", stage.name(*other));
        }
    }

    let other = *others.first().context("another member")?;
    let body = super::failover::access(other, 0)?;
    let record = stage.record(other, "system:exchange-gateway", now(), body);
    let (place, submitted) =
        stage.submit(other, record, Level::Cosigned).await.context("submit to the others")?;

    let client = stage.processes.client(other, &[other])?;
    let receipt = match submitted.receipt {
        Some(receipt) => receipt,
        None => client.receipt(place.leaf).await.context("get a receipt of the others")?,
    };

    let other_names: Vec<String> = others.iter().map(|other| stage.name(*other)).collect();
    stage.narrator.say(format_args!(
        "{} still serve leaf {leaf} and accept writes: leaf {} appended, receipt cosigned by {} bureaus",
        other_names.join(" and "),
        place.leaf,
        receipt.proven.cosigned.times.len()
    ))
}

/// Waits for an alarm that reports the damaged file and offset.
async fn wait_for_alarm(stage: &mut Stage, member: usize, byte: &TargetByte) -> anyhow::Result<()> {
    let deadline = Instant::now() + TIMEOUT;
    let alarm = loop {
        let alarms = stage.status(member).await?.alarms;
        let matching = alarms.iter().find(|alarm| reports_damage(alarm, byte)).cloned();
        match matching {
            Some(alarm) => break alarm,
            None if Instant::now() > deadline => {
                bail!("{} does not report {}: {alarms:?}", stage.name(member), byte.name)
            }
            None => tokio::time::sleep(POLL_INTERVAL).await,
        }
    };

    stage.narrator.say(format_args!("{} raises an alarm: {alarm}", stage.name(member)))
}

/// Whether `alarm` reports damage in the byte's file that starts at or before the byte.
fn reports_damage(alarm: &str, byte: &TargetByte) -> bool {
    let place =
        alarm.strip_prefix("EVIDENCE_DAMAGED: ").and_then(|rest| rest.strip_prefix(byte.name.as_str()));
    let offset =
        place.and_then(|rest| rest.strip_prefix(" at byte ")).and_then(|rest| rest.split(':').next());
    offset.and_then(|offset| offset.parse::<u64>().ok()).is_some_and(|offset| offset <= byte.offset)
}

/// Waits until the member serves the record again and the byte is restored.
async fn wait_repaired(
    stage: &mut Stage,
    member: usize,
    byte: &TargetByte,
    leaf: LeafIndex,
    original: &LedgerRecord,
) -> anyhow::Result<()> {
    let deadline = Instant::now() + TIMEOUT;
    let served = loop {
        match read(stage, member, leaf).await {
            Ok(served) => break served,
            Err(error) if Instant::now() > deadline => return Err(error).context("wait for the repair"),
            Err(_) => tokio::time::sleep(POLL_INTERVAL).await,
        }
    };
    if served.content != original.content {
        bail!("{} serves different bytes for leaf {leaf} after the repair", stage.name(member));
    }

    let mut now = [0];
    let file = fs::File::open(&byte.path).with_context(|| format!("open {}", byte.path.display()))?;
    file.read_exact_at(&mut now, byte.offset).with_context(|| format!("read {}", byte.path.display()))?;
    if now != [byte.original] {
        bail!("{}: byte {} is still flipped", byte.path.display(), byte.offset);
    }

    let repair_alarm = loop {
        let alarms = stage.status(member).await?.alarms;
        match alarms.iter().find(|alarm| alarm.starts_with("EVIDENCE_REPAIRED: ")).cloned() {
            Some(alarm) => break alarm,
            None if Instant::now() > deadline => bail!("no alarm reports the repair: {alarms:?}"),
            None => tokio::time::sleep(POLL_INTERVAL).await,
        }
    };

    let name = stage.name(member);
    stage.narrator.say(format_args!("{name} serves the repaired record: {repair_alarm}"))
}

/// Returns a directory's entries, sorted by name.
fn list(dir: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let entries = fs::read_dir(dir).with_context(|| format!("list {}", dir.display()))?;
    let mut paths = entries
        .map(|entry| Ok(entry.with_context(|| format!("list {}", dir.display()))?.path()))
        .collect::<anyhow::Result<Vec<_>>>()?;
    paths.sort();
    Ok(paths)
}

fn write_byte(path: &Path, offset: u64, byte: u8) -> anyhow::Result<()> {
    let file = fs::OpenOptions::new().write(true).open(path);
    let file = file.with_context(|| format!("open {}", path.display()))?;
    file.write_all_at(&[byte], offset).with_context(|| format!("write {}", path.display()))
}
