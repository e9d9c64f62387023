//! `munimentd dev --auditor` and `--sample`: a majority of the founders gives a bureau a role or a name.

use anyhow::{Context as _, ensure};
use muniment_core::BureauNumber;
use muniment_core::v1::record::Body;
use muniment_core::v1::{BureauUpdated, Role};
use muniment_raft::{Handle, SystemEnvironment};
use muniment_state_machine::state::entities::Bureau;

use super::submit::approve;

/// Gives the last founder some roles. `members` are the founders' nodes.
pub(super) async fn appoint(
    members: &[&Handle<SystemEnvironment>],
    name: &str,
    roles: &[Role],
) -> anyhow::Result<()> {
    let roster = members.first().context("a member")?.roster();
    let number = roster.founding().founders.last().context("a founder")?.number;

    let appointed = |entry: &mut BureauUpdated| {
        if roles.iter().any(|role| !entry.roles.contains(&i32::from(*role))) {
            entry.roles.extend(roles.iter().copied().map(i32::from));
            entry.roles.sort_unstable();
            entry.roles.dedup();
            entry.name.extend(entry.name.is_empty().then_some(name));
        }
    };

    update(members, number, appointed).await
}

/// Has one member after another propose a change of a bureau's entry, until it is in force.
pub(super) async fn update(
    members: &[&Handle<SystemEnvironment>],
    number: BureauNumber,
    change: impl Fn(&mut BureauUpdated),
) -> anyhow::Result<()> {
    let pending = async || {
        let view = members[0].read_index().await?;
        let Bureau { name, region, level, roles, .. } =
            view.state.get::<Bureau>(&number).cloned().context("the bureau")?;
        let roles = roles.iter().filter_map(|role| i32::try_from(*role).ok()).collect();
        let entry = BureauUpdated { number: number.0, name, region, level, roles };

        let mut changed = entry.clone();
        change(&mut changed);
        anyhow::Ok((changed != entry).then_some(changed))
    };

    for member in members {
        let Some(updated) = pending().await? else { return Ok(()) };
        approve(member, Body::BureauUpdated(updated)).await?;
    }

    ensure!(pending().await?.is_none(), "the founders are no majority of this ledger's members");
    Ok(())
}
