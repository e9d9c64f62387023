//! Checks the files of stopped members: each member's as `munimentd fsck` does, and then against each other.

use std::path::PathBuf;
use std::sync::Arc;

use anyhow::{Context as _, bail};
use muniment_io::console;
use muniment_storage::FileDisk;
use muniment_storage::disk::Disk;
use muniment_storage::fsck::{check_leaves, fsck};

use super::compare::compare;
use super::stage::Stage;

/// Checks every byte of every member, and prints each finding. Fails on damage or differing evidence.
pub(super) fn check(stage: &mut Stage) -> anyhow::Result<()> {
    let damaged = check_each(stage)?;
    let different = compare_members(stage)?;
    if damaged > 0 || different > 0 {
        bail!("the members' files have {damaged} damaged ranges and {different} differences");
    }
    Ok(())
}

/// Checks each member's files separately. Returns the number of damaged ranges.
fn check_each(stage: &mut Stage) -> anyhow::Result<usize> {
    let disk: Arc<dyn Disk> = Arc::new(FileDisk);
    let mut damaged = 0;

    for member in 0..stage.processes.len() {
        let data_dir = stage.processes.data_dir(member);
        let report =
            fsck(&disk, &data_dir, &check_leaves).with_context(|| format!("check {}", data_dir.display()))?;
        for finding in &report.findings {
            let file = data_dir.join(&finding.file);
            console::note(format_args!("{}: offset {}: {}", file.display(), finding.offset, finding.what))?;
        }

        damaged += report.findings.len();
        if report.is_sound() {
            let line =
                format!("{}: {} leaves, every byte verified", stage.name(member), report.counts.leaves);
            stage.narrator.say(line)?;
        }
    }

    Ok(damaged)
}

/// Compares the members' evidence byte by byte. Returns the number of differences.
fn compare_members(stage: &mut Stage) -> anyhow::Result<usize> {
    let members = 0..stage.processes.len();
    let dirs: Vec<PathBuf> = members.map(|member| stage.processes.data_dir(member).join("ledger")).collect();
    let comparison = compare(&dirs)?;

    for difference in &comparison.differences {
        console::note(difference)?;
    }

    if comparison.differences.is_empty() {
        let (files, bytes) = (comparison.files, comparison.bytes);
        let count = dirs.len();
        stage
            .narrator
            .say(format_args!("{files} files identical on {count} members, {bytes} bytes compared"))?;
    }
    Ok(comparison.differences.len())
}
