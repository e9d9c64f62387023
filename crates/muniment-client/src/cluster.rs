//! What each member says for itself.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use muniment_core::checkpoint::Checkpoint;
use muniment_proto::admin::v1 as admin;
use muniment_proto::admin::v1::cluster_service_client::ClusterServiceClient;
use muniment_proto::header::Header;
use muniment_proto::v1;
use tokio::time::Instant;

use crate::call::Fault;
use crate::client::{Client, ledger, refuted};
use crate::consistency::Asked;
use crate::error::Error;
use crate::member::Member;

/// The checkpoint that one member shows.
#[derive(Debug)]
pub struct MemberCheckpoint {
    /// The member's address.
    pub endpoint: String,
    /// Its newest cosigned checkpoint: verified, and consistent with the pin and so with every other member's.
    pub checkpoint: Result<Checkpoint, Error>,
}

impl Client {
    /// Asks every member for its status, side by side, each once: what it says is its own word. Needs an administrator's
    /// certificate.
    pub async fn status(&self) -> Vec<(String, Result<admin::GetStatusResponse, Error>)> {
        self.statuses(admin::GetStatusRequest { ask_members: false }).await
    }

    /// The same after the members have asked each other, so that what they say of each other holds now. That takes them up to 3 s where
    /// one does not answer.
    pub async fn status_now(&self) -> Vec<(String, Result<admin::GetStatusResponse, Error>)> {
        self.statuses(admin::GetStatusRequest { ask_members: true }).await
    }

    async fn statuses(
        &self,
        request: admin::GetStatusRequest,
    ) -> Vec<(String, Result<admin::GetStatusResponse, Error>)> {
        let members = self.caller().members.iter();
        let ask =
            async |member: &Arc<Member>| (member.address.clone(), self.status_of(member, request).await);
        join_all(members.map(ask)).await
    }

    async fn status_of(
        &self,
        member: &Member,
        request: admin::GetStatusRequest,
    ) -> Result<admin::GetStatusResponse, Error> {
        const CALL: &str = "GetStatus";
        let (caller, began) = (self.caller(), Instant::now());
        let answered = caller.once(member, request, caller.deadline, |channel, request| async move {
            ClusterServiceClient::new(channel).get_status(request).await
        });
        let answer = answered.await.map_err(|fault| Self::alone(CALL, member, fault, began.elapsed()))?;
        self.header(CALL, &member.address, answer.header.clone())?;
        Ok(answer)
    }

    /// Compares the newest checkpoints of all members with the pin, one after another. The pin goes on to the newest, so that
    /// members that hold here are consistent with each other.
    pub async fn compare_checkpoints(&self) -> Vec<MemberCheckpoint> {
        let mut found = Vec::with_capacity(self.caller().members.len());
        for member in &self.caller().members {
            let checkpoint = self.checkpoint_of(member).await.map(|(_, checkpoint)| checkpoint);
            found.push(MemberCheckpoint { endpoint: member.address.clone(), checkpoint });
        }
        found
    }

    /// Asks every endpoint for its newest checkpoint, side by side, and compares each with the pin. The header is
    /// that node's own word. Unlike [`Self::status`], this needs no administrator's certificate.
    pub async fn progress(&self) -> Vec<(String, Result<(Header, Checkpoint), Error>)> {
        let mut asked = Vec::new();
        for member in &self.caller().members {
            asked.push(async move { (member.address.clone(), self.checkpoint_of(member).await) });
        }
        join_all(asked).await
    }

    async fn checkpoint_of(&self, member: &Member) -> Result<(Header, Checkpoint), Error> {
        const CALL: &str = "GetCheckpoint";
        let (caller, began) = (self.caller(), Instant::now());
        let request = v1::GetCheckpointRequest { min_size: 0 };
        let answered = caller.once(member, request, caller.deadline, |channel, request| async move {
            ledger(channel).get_checkpoint(request).await
        });
        let answer = answered.await.map_err(|fault| Self::alone(CALL, member, fault, began.elapsed()))?;
        let header = self.header(CALL, &member.address, answer.header)?;
        let offered = Checkpoint::parse(&answer.checkpoint);
        let offered = offered.map_err(|error| refuted(CALL, &member.address, error.into()))?;
        self.take(CALL, &member.address, offered.clone(), Asked::Newest).await?;
        Ok((header, offered))
    }

    /// The error of a call to one member only.
    pub(crate) fn alone(call: &'static str, member: &Member, fault: Fault, waited: Duration) -> Error {
        let endpoint = member.address.clone();
        match fault {
            Fault::Refused(report) => Error::refused(call, &endpoint, report),
            Fault::Bare { code, message } if !crate::call::is_lost(code) => {
                Error::Foreign { call, endpoint, code, message }
            }
            fault @ (Fault::Dial(_) | Fault::Bare { .. }) => {
                Error::unanswered(call, &endpoint, fault, waited)
            }
        }
    }
}
