//! `munimentd dev --auditor`: a majority of the founders makes the last one an auditor.

use anyhow::{Context as _, ensure};
use muniment_core::record::SCHEMA_VERSION;
use muniment_core::v1::record::Body;
use muniment_core::v1::{BureauUpdated, Record, Role, Time};
use muniment_ledger::state::entities::Bureau;
use muniment_raft::{Environment as _, Handle, SystemEnvironment};

use super::submit::submit;

/// Has one member after another propose the role, until it is in force. `members` are the founders' nodes.
pub(super) async fn appoint(members: &[&Handle<SystemEnvironment>], name: &str) -> anyhow::Result<()> {
    let roster = members.first().context("a member")?.roster();
    let founding = roster.founding();
    let number = founding.founders.last().context("a founder")?.number;
    let state = async || {
        let view = members[0].read_index().await?;
        view.state.get::<Bureau>(&number).cloned().context("the last founder's bureau")
    };
    let is_auditor = |bureau: &Bureau| bureau.roles.contains(&i32::from(Role::Auditor).unsigned_abs());
    for (member, founder) in members.iter().zip(&founding.founders) {
        let bureau = state().await?;
        if is_auditor(&bureau) {
            return Ok(());
        }
        let mut roles: Vec<i32> = bureau.roles.iter().filter_map(|role| i32::try_from(*role).ok()).collect();
        roles.push(Role::Auditor.into());
        roles.sort_unstable();
        let name = if bureau.name.is_empty() { name.to_owned() } else { bureau.name };
        let updated =
            BureauUpdated { number: number.0, name, region: bureau.region, level: bureau.level, roles };
        let record = Record {
            schema_version: SCHEMA_VERSION,
            ledger_id: founding.ledger_id().0.to_vec(),
            submitter: founder.number.0,
            occurred_at: Some(Time::at(SystemEnvironment.now())),
            body: Some(Body::BureauUpdated(updated)),
            ..Record::default()
        };
        submit(member, &[record]).await?;
    }
    ensure!(is_auditor(&state().await?), "the founders are no majority of this ledger's members");
    Ok(())
}
