//! The resource usage of the member processes, read from `proc(5)`.

use std::fs;
use std::time::Duration;

use anyhow::Context as _;
use rustix::param::{clock_ticks_per_second, page_size};

use crate::Processes;

/// The total resource usage of all members since they started.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Usage {
    /// User and system time.
    pub(super) cpu: Duration,
    pub(super) written: u64,
}

/// Returns the members' resource usage so far. Fails if a member has exited.
pub(super) fn usage(processes: &Processes) -> anyhow::Result<Usage> {
    let mut usage = Usage::default();
    for pid in pids(processes)? {
        usage.cpu += cpu(&pid)?;
        let io = read(&pid, "io")?;
        let written = io.lines().find_map(|line| line.strip_prefix("write_bytes: "));
        usage.written += written.and_then(|bytes| bytes.parse::<u64>().ok()).unwrap_or_default();
    }
    Ok(usage)
}

/// Returns the CPU time of this process, which generates the load.
pub(super) fn own_cpu() -> anyhow::Result<Duration> {
    cpu("self")
}

/// Returns each member's resident memory, in bytes. Fails if a member has exited.
pub(super) fn rss(processes: &Processes) -> anyhow::Result<Vec<u64>> {
    let page = u64::try_from(page_size()).context("the size of a page")?;
    let of = |pid: String| {
        let statm = read(&pid, "statm")?;
        let pages = statm.split(' ').nth(1).and_then(|pages| pages.parse::<u64>().ok());
        Ok(pages.with_context(|| format!("read the memory of process {pid}"))? * page)
    };
    pids(processes)?.into_iter().map(of).collect()
}

/// Returns each member's peak resident memory since it started, in bytes.
pub(super) fn peak_rss(processes: &Processes) -> anyhow::Result<Vec<u64>> {
    pids(processes)?.iter().map(|pid| peak_rss_of(pid)).collect()
}

/// Returns the peak resident memory of this process, in bytes.
pub(super) fn own_peak_rss() -> anyhow::Result<u64> {
    peak_rss_of("self")
}

fn peak_rss_of(pid: &str) -> anyhow::Result<u64> {
    let status = read(pid, "status")?;
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.strip_suffix("kB"));
    let peak = peak.and_then(|kibibytes| kibibytes.trim().parse::<u64>().ok());
    Ok(peak.with_context(|| format!("read the peak memory of process {pid}"))? * 1_024)
}

fn pids(processes: &Processes) -> anyhow::Result<Vec<String>> {
    let of = |member| processes.pid(member).map(|pid| pid.to_string()).context("a member is not running");
    (0..processes.len()).map(of).collect()
}

/// Returns the CPU time of a process.
pub(super) fn cpu(pid: &str) -> anyhow::Result<Duration> {
    let stat = read(pid, "stat")?;
    // The process name in parentheses may contain any character, so split after the last parenthesis.
    let fields = stat.rsplit_once(") ").map_or("", |(_, fields)| fields);
    let ticks = |field: usize| fields.split(' ').nth(field).and_then(|ticks| ticks.parse::<u64>().ok());
    let usage = ticks(11).zip(ticks(12)).map(|(user, system)| user + system);
    let usage = usage.with_context(|| format!("read the times of process {pid}"))?;
    Ok(Duration::from_millis(usage * 1_000 / clock_ticks_per_second().max(1)))
}

fn read(pid: &str, file: &str) -> anyhow::Result<String> {
    let path = format!("/proc/{pid}/{file}");
    fs::read_to_string(&path).with_context(|| format!("read {path}"))
}
