//! Keeps a deployment from beginning a second history with keys that have run somewhere else.

use std::path::{self, Path, PathBuf};

use anyhow::bail;

use super::plan::{Plan, Platform};
use super::{Bureau, is_deployed, is_restored, systemd};
use crate::setup::files_in;
use crate::{init, used_keys};

/// Refuses a first deployment that would leave a member's data behind.
pub(super) fn ensure_none(bureau: &Bureau<'_>) -> anyhow::Result<()> {
    let Some(data) = used_data(bureau)?.filter(|_| !is_deployed(bureau.dir)) else { return Ok(()) };

    bail!(
        "a member has run on {}, and the deployment would start with its keys but without its data; nothing was \
         changed. To keep this ledger, stop that member, move its data as \"Used keys\" in docs/operate/setup.md \
         says, and repeat this. If it was a trial, every bureau starts again with `munimentd setup new`",
        data.display()
    )
}

/// Marks the keys if they may have signed, and disarms the data directory that `setup finish` created. Returns
/// what to tell the operator.
pub(super) fn retire(bureau: &Bureau<'_>, earlier: &Plan) -> anyhow::Result<Option<String>> {
    let plan = &bureau.plan;
    let used_data = used_data(bureau)?;

    let has_other_namespace =
        plan.to == Some(Platform::Kubernetes) && plan.namespace() != earlier.namespace();
    let has_other_platform = earlier.to.is_some() && plan.to != earlier.to;
    let has_other_place = is_deployed(bureau.dir) && (has_other_platform || has_other_namespace);
    let moves = has_other_place || is_restored(bureau.dir);

    if moves || used_data.is_some() || has_seen_ledger(bureau)? {
        used_keys::mark(&bureau.dir.join("keys"))?;
    }

    let data = bureau.dir.join("data");
    let was_first = init::is_first(&data);
    if was_first {
        init::unmark_first(&data)?;
    }

    let stop = "Stop that member for good first: two must never run with the same keys";
    Ok(match used_data {
        Some(data) => Some(format!("a member has run on {}. {stop}", data.display())),
        None if moves => Some(format!(
            "these keys were deployed to another place before. {stop}. The new one cannot bootstrap a ledger; see \
             \"Used keys\" in docs/operate/setup.md"
        )),
        None if was_first => Some(
            "the deployed member must be bootstrapped again; see \"Used keys\" in docs/operate/setup.md"
                .to_owned(),
        ),
        None => None,
    })
}

/// A data directory of these keys that a member has run on, and that the deployment does not use.
fn used_data(bureau: &Bureau<'_>) -> anyhow::Result<Option<PathBuf>> {
    // They differ if the setting was edited, or the bureau's directory was moved.
    let places = [path::absolute(bureau.dir.join("data"))?, bureau.member.require("data")?.into()];
    let is_kept = |data: &Path| bureau.plan.to == Some(Platform::Systemd) && data == Path::new(systemd::DATA);

    Ok(places.into_iter().find(|data| !is_kept(data) && muniment_replica::has_been_used(data)))
}

/// Whether a command with the directory's contexts has had a response from this ledger.
fn has_seen_ledger(bureau: &Bureau<'_>) -> anyhow::Result<bool> {
    let checkpoint = format!("{}.checkpoint", bureau.roster.founding().ledger_id());
    let has_checkpoint = files_in(&bureau.dir.join("state"))?.iter().any(|file| file.ends_with(&checkpoint));

    Ok(has_checkpoint || bureau.roster.epoch() > 0)
}
