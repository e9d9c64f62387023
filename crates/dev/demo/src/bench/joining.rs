//! Adds a seventeenth member, which cannot be a founder.

use std::time::{Duration, Instant};

use anyhow::ensure;
use muniment_client::Client;
use muniment_core::Reason;
use muniment_core::invitation::MembershipDocument;
use muniment_core::v1::{Record, Time};
use muniment_proto::submission::Level;

use crate::Processes;

const POLL_INTERVAL: Duration = Duration::from_millis(200);
const JOIN_TIMEOUT: Duration = Duration::from_mins(2);

/// Has a majority approve the ledger's invitation, if it has one, and waits until that node is a member.
pub(super) async fn complete(processes: &Processes) -> anyhow::Result<()> {
    let Some(invitation) = &processes.invitation else { return Ok(()) };
    let body = MembershipDocument::Invitation(invitation.to_string().as_bytes()).to_body();
    let deadline = Instant::now() + JOIN_TIMEOUT;

    for founder in 0..processes.founding.members().majority() {
        let client = Client::new(&processes.client_options(founder, &[founder], "admin"))?;
        let occurred_at = Some(Time::at(muniment_io::now()));
        let approval =
            client.prepare(Record { body: Some(body.clone()), occurred_at, ..Record::default() })?;

        // A member refuses it until it has seen that the others are healthy.
        while let Err(error) = client.submit(&approval, Level::Committed).await {
            if error.reason() != Some(Reason::UnsafeMembershipChange) || Instant::now() > deadline {
                return Err(error.into());
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    let client = processes.client(0, &[0])?;
    while client.roster().await?.completed() == 0 {
        ensure!(Instant::now() < deadline, "it was not admitted within {JOIN_TIMEOUT:?}");
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(())
}
