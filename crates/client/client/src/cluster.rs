//! Calls that go to every member: status and checkpoints.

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
use crate::consistency::Source;
use crate::error::Error;
use crate::member::Member;

/// One member's newest checkpoint.
#[derive(Debug)]
pub struct MemberCheckpoint {
    /// The member's address.
    pub endpoint: String,
    /// Its newest cosigned checkpoint: verified, and consistent with the pin and so with all other members.
    pub checkpoint: Result<Checkpoint, Error>,
}

impl Client {
    /// Requests all members' unproven status concurrently, without retries. Only administrators may call it.
    pub async fn status(&self) -> Vec<(String, Result<admin::GetStatusResponse, Error>)> {
        self.statuses(admin::GetStatusRequest { ask_members: false }).await
    }

    /// As [`Self::status`], but the members first poll each other, so that their reports on each other are
    /// current. That takes up to 3 s if one does not respond.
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
        member: &Arc<Member>,
        request: admin::GetStatusRequest,
    ) -> Result<admin::GetStatusResponse, Error> {
        const CALL: &str = "GetStatus";
        let caller = self.caller();
        let began = Instant::now();
        let reply = caller.once(member, request, caller.deadline, |channel, request| async move {
            ClusterServiceClient::new(channel).get_status(request).await
        });

        let response =
            reply.await.map_err(|fault| Self::member_error(CALL, member, fault, began.elapsed()))?;
        self.header(CALL, &member.address, response.header.clone())?;
        Ok(response)
    }

    /// Compares each member's newest checkpoint with the pin, one after another. The pin advances to the
    /// newest, so the members that pass are consistent with each other.
    pub async fn compare_checkpoints(&self) -> Vec<MemberCheckpoint> {
        let mut found = Vec::with_capacity(self.caller().members.len());
        for member in &self.caller().members {
            let checkpoint = self.checkpoint_of(member).await.map(|(_, checkpoint)| checkpoint);
            found.push(MemberCheckpoint { endpoint: member.address.clone(), checkpoint });
        }
        found
    }

    /// Requests every endpoint's newest checkpoint concurrently, and compares each with the pin. The header
    /// has no proof. Unlike [`Self::status`], this needs no administrator's certificate.
    pub async fn progress(&self) -> Vec<(String, Result<(Header, Checkpoint), Error>)> {
        let mut calls = Vec::new();
        for member in &self.caller().members {
            calls.push(async move { (member.address.clone(), self.checkpoint_of(member).await) });
        }
        join_all(calls).await
    }

    async fn checkpoint_of(&self, member: &Arc<Member>) -> Result<(Header, Checkpoint), Error> {
        const CALL: &str = "GetCheckpoint";
        let caller = self.caller();
        let began = Instant::now();
        let request = v1::GetCheckpointRequest { min_size: 0 };
        let reply = caller.once(member, request, caller.deadline, |channel, request| async move {
            ledger(channel).get_checkpoint(request).await
        });

        let response =
            reply.await.map_err(|fault| Self::member_error(CALL, member, fault, began.elapsed()))?;
        let header = self.header(CALL, &member.address, response.header)?;

        let offered = Checkpoint::parse(&response.checkpoint);
        let offered = offered.map_err(|error| refuted(CALL, &member.address, error.into()))?;
        self.accept_checkpoint(CALL, &member.address, offered.clone(), Source::Newest).await?;
        Ok((header, offered))
    }

    /// Converts the fault of a call to a single member into an error.
    pub(crate) fn member_error(call: &'static str, member: &Member, fault: Fault, waited: Duration) -> Error {
        let endpoint = member.address.clone();
        match fault {
            Fault::Refused(report) => Error::refused(call, &endpoint, report),
            Fault::Bare { code, message } if !crate::call::is_lost(code) => {
                Error::Foreign { call, endpoint, code, message }
            }
            fault @ (Fault::Dial(_) | Fault::Untrusted(_) | Fault::Bare { .. }) => {
                Error::unanswered(call, &endpoint, fault, waited)
            }
        }
    }
}
