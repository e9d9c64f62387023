//! Scene 5: verifies the evidence while no member is running.

use std::fs;
use std::path::Path;

use anyhow::{Context as _, bail};
use muniment_core::verify::Outcome;
use muniment_io::UsageError;

use super::files;
use super::stage::Stage;

/// Name of the receipt with a wrong byte, in the demo's directory.
const CHANGED: &str = "receipt-changed.txt";

/// Stops all members, checks their files, and checks that the receipt verifies but an altered copy does not.
pub(super) async fn check(stage: &mut Stage) -> anyhow::Result<()> {
    if stage.is_running() {
        stage.settle().await?;
        stage.stop_all()?;
    }
    files::check(stage)?;
    if stage.scenario.licence.is_none() {
        return Err(
            UsageError("scene 5 verifies the receipt from scene 2: run that scene first".to_owned()).into()
        );
    }

    verify_receipt(stage)?;
    stage.narrator.tell("With every server switched off, the court's receipt still proves its use.")?;

    reject_changed_receipt(stage)?;
    stage.narrator.tell("A forger changes one character of the receipt. The forgery is rejected.")
}

fn verify_receipt(stage: &mut Stage) -> anyhow::Result<()> {
    let receipt = &stage.scenario.receipt;
    let verification = (stage.verify_files)(receipt, &stage.scenario.trust)?;
    if let Some(failure) = verification.failure {
        let (outcome, step) = (failure.outcome.name(), failure.step.name());
        bail!("{}: {outcome} at step {step}: {}", receipt.display(), failure.reason);
    }

    let proven = verification.proven.context("a verified receipt proves something")?;
    stage.narrator.say(format_args!(
        "{}: verified offline: leaf {} of {}, cosigned by {} of {} bureaus",
        receipt.display(),
        proven.index,
        proven.checkpoint.size,
        proven.cosigned.times.len(),
        proven.members.members.len(),
    ))
}

fn reject_changed_receipt(stage: &mut Stage) -> anyhow::Result<()> {
    let changed = stage.dir.join(CHANGED);
    let at = change_byte(&stage.scenario.receipt, &changed)?;

    let verification = (stage.verify_files)(&changed, &stage.scenario.trust)?;
    match (verification.outcome, verification.failure) {
        (Outcome::Tampered | Outcome::Malformed, Some(failure)) => stage.narrator.say(format_args!(
            "{}: byte {at} changed: {} at step {}: {}",
            changed.display(),
            failure.outcome.name(),
            failure.step.name(),
            failure.reason
        )),
        (outcome, _) => bail!("byte {at} of the receipt was changed, but the outcome is {}", outcome.name()),
    }
}

/// Copies a file with its middle byte changed. Returns that byte's offset.
fn change_byte(from: &Path, to: &Path) -> anyhow::Result<usize> {
    let mut bytes = fs::read(from).with_context(|| format!("read {}", from.display()))?;
    let at = bytes.len() / 2;
    let byte = bytes.get_mut(at).with_context(|| format!("{} is empty", from.display()))?;
    // Substitute a letter, so that the result is altered content and not just invalid text.
    *byte = if *byte == b'A' { b'B' } else { b'A' };
    fs::write(to, bytes).with_context(|| format!("write {}", to.display()))?;
    Ok(at)
}
