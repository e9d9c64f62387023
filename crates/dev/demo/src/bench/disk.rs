//! Identifies the members' disk and measures its flush latency.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use muniment_io::UsageError;
use rustix::fs::statfs;
use serde::Serialize;

use super::load::quantile;

/// File system numbers of tmpfs and ramfs (Linux, `statfs(2)`).
const IN_MEMORY: [u64; 2] = [0x0102_1994, 0x8584_58f6];
const FLUSHES: usize = 200;

/// The latency of a durable 4 KiB write.
#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct FlushTime {
    pub(super) p50_ms: f64,
    pub(super) p99_ms: f64,
}

/// This run's temporary directory, which is removed on drop.
pub(super) struct Scratch {
    pub(super) path: PathBuf,
}

impl Scratch {
    pub(super) fn create(parent: &Path) -> anyhow::Result<Self> {
        let mut random = [0; 8];
        getrandom::fill(&mut random).context("generate a name")?;
        let path = parent.join(format!("muniment-bench-{:016x}", u64::from_be_bytes(random)));
        fs::create_dir(&path).with_context(|| format!("create {}", path.display()))?;
        Ok(Self { path })
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        // Ignore errors: leftover files only waste disk space.
        drop(fs::remove_dir_all(&self.path));
    }
}

/// Returns the device that holds `dir`. Fails with [`UsageError`] for a file system in memory, where flushes
/// are free and the figures would be meaningless.
pub(super) fn disk_device(dir: &Path) -> anyhow::Result<String> {
    let stats = statfs(dir).with_context(|| format!("inspect the file system of {}", dir.display()))?;
    let kind = u64::try_from(stats.f_type).unwrap_or_default();
    if IN_MEMORY.contains(&(kind & 0xffff_ffff)) {
        let why = format!("{} is in memory: set --dir to a directory on a disk", dir.display());
        return Err(UsageError(why).into());
    }

    let dir = fs::canonicalize(dir).with_context(|| format!("find {}", dir.display()))?;
    let mounts = fs::read_to_string("/proc/self/mounts").context("read the mounts")?;
    let mounted = mounts.lines().filter_map(|line| {
        let mut words = line.split(' ');
        let (device, at, kind) = (words.next()?, words.next()?, words.next()?);
        dir.starts_with(at).then(|| (at.len(), format!("{device} ({kind})")))
    });

    Ok(mounted.max_by_key(|(length, _)| *length).map_or_else(|| "unknown".to_owned(), |(_, name)| name))
}

/// Measures the latency of writing and flushing 4 KiB.
pub(super) fn probe(dir: &Path) -> anyhow::Result<FlushTime> {
    let path = dir.join("flush-probe");
    let mut file = File::create(&path).with_context(|| format!("write {}", path.display()))?;

    let block = [0x5a; 4096];
    let mut times = Vec::with_capacity(FLUSHES);
    for _ in 0..FLUSHES {
        let begun = Instant::now();
        file.write_all(&block).context("write a block")?;
        file.sync_data().context("flush a block")?;
        times.push(begun.elapsed());
    }

    fs::remove_file(&path).with_context(|| format!("remove {}", path.display()))?;
    times.sort_unstable();
    Ok(FlushTime { p50_ms: ms(quantile(&times, 50)), p99_ms: ms(quantile(&times, 99)) })
}

/// Converts to milliseconds, rounded to the microsecond.
pub(super) fn ms(time: Duration) -> f64 {
    (time.as_secs_f64() * 1e6).round() / 1e3
}
