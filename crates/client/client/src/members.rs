//! Membership: following new epochs by their handovers, and the operators' calls about members.

use std::sync::Arc;

use futures::future::join_all;
use muniment_core::checkpoint::Checkpoint;
use muniment_core::handover::Handover;
use muniment_core::invitation::{Invitation, JoinRequest};
use muniment_core::roster::Roster;
use muniment_core::trust::TrustFile;
use muniment_proto::admin::v1 as admin;
use muniment_proto::admin::v1::cluster_service_client::ClusterServiceClient;
use muniment_proto::header::Freshness;
use muniment_proto::{FieldError, v1};
use tokio::time::Instant;

use crate::call::{Purpose, Reply};
use crate::client::{Client, malformed};
use crate::error::Error;
use crate::member::Member;

const CALL: &str = "GetMembers";

impl Client {
    /// The trust file with the later epochs that this client has verified. [`Self::roster`] updates it.
    #[must_use]
    pub fn current_trust(&self) -> TrustFile {
        self.verifier().receipts().trust().clone()
    }

    /// The ledger's members over time, verified against the trust file. Its open invitations have no proof.
    ///
    /// # Errors
    /// [`Error`]; [`Error::Answer`] if no member's proofs are valid.
    pub async fn roster(&self) -> Result<Roster, Error> {
        self.roster_with(Freshness::Linearizable).await
    }

    /// As [`Self::roster`]. A stale one needs no quorum, and may lack the latest epochs.
    ///
    /// # Errors
    /// As [`Self::roster`].
    pub async fn roster_with(&self, freshness: Freshness) -> Result<Roster, Error> {
        let (endpoint, response) = self.follow(0, freshness).await?;
        let invalid = |what: String| malformed(CALL, &endpoint, FieldError::invalid("roster", what));
        let roster =
            Roster::decode(&response.roster).map_err(|error| invalid(format!("is invalid: {error}")))?;
        let trust = self.current_trust();
        let agrees = trust.epochs.iter().all(|known| roster.lists().contains(known));
        if roster.founding().ledger_id() != trust.ledger_id || !agrees {
            return Err(invalid("lacks a member list that the trust file or a handover proves".to_owned()));
        }
        Ok(roster)
    }

    /// The state of all nodes, as each endpoint sees it. Needs an administrator's certificate.
    pub async fn list_members(&self) -> Vec<(String, Result<admin::ListMembersResponse, Error>)> {
        const CALL: &str = "ListMembers";
        let ask = async |member: &Arc<Member>| {
            let caller = self.caller();
            let began = Instant::now();
            let reply =
                caller.once(
                    member,
                    admin::ListMembersRequest {},
                    caller.deadline,
                    |channel, request| async move {
                        ClusterServiceClient::new(channel).list_members(request).await
                    },
                );
            let response =
                reply.await.map_err(|fault| Self::member_error(CALL, member, fault, began.elapsed()))?;
            self.header(CALL, &member.address, response.header.clone()).map(|_| response)
        };

        let with_address = async |member: &Arc<Member>| (member.address.clone(), ask(member).await);
        join_all(self.caller().members.iter().map(with_address)).await
    }

    /// The invitation for a join request, with the next unused numbers. Read-only, and for administrators.
    ///
    /// # Errors
    /// [`Error`]; DECISION_REFUSED before rules version 2.
    pub async fn draft_invitation(&self, join: &JoinRequest) -> Result<Invitation, Error> {
        const CALL: &str = "DraftInvitation";
        let request = admin::DraftInvitationRequest { join_request: join.to_string().into() };
        let reply = self.caller().call(CALL, Purpose::Read, request, |channel, request| async move {
            ClusterServiceClient::new(channel).draft_invitation(request).await
        });
        let Reply { response, member } = reply.await?;
        self.header(CALL, &member.address, response.header)?;
        let invitation =
            Invitation::decode(&response.invitation).ok().filter(|invitation| invitation.request() == join);
        let fault = || FieldError::invalid("invitation", "is not an invitation for this join request");
        invitation.ok_or_else(|| malformed(CALL, &member.address, fault()))
    }

    /// Learns the epoch of a checkpoint, if it is later than all known ones.
    pub(crate) async fn learn_epoch(&self, checkpoint: &Checkpoint) -> Result<(), Error> {
        let epoch = checkpoint.body.members_epoch;
        if self.verifier().latest_epoch() < epoch {
            Box::pin(self.follow(epoch, Freshness::Linearizable)).await?;
        }
        Ok(())
    }

    /// The pinned checkpoint. An earlier process may have pinned it in an epoch that the trust file lacks.
    pub(crate) async fn pin(&self) -> Result<Option<Checkpoint>, Error> {
        if let Some(unverified) = self.pins().load(|_| Ok(()))? {
            self.learn_epoch(&unverified).await?;
            // Another process may pin a later epoch in between.
            return match self.pinned() {
                Err(_) if self.pins().load(|_| Ok(()))? != Some(unverified) => Box::pin(self.pin()).await,
                pinned => pinned,
            };
        }
        Ok(None)
    }

    /// Fetches and verifies handovers up to at least `min_epoch`. After a bad proof, tries the other members.
    async fn follow(
        &self,
        min_epoch: u64,
        freshness: Freshness,
    ) -> Result<(String, v1::GetMembersResponse), Error> {
        let mut others = self.caller().members.len().saturating_sub(1);
        let mut purpose = Purpose::Proven;

        loop {
            let request = v1::GetMembersRequest { min_epoch, stale_ok: freshness.into() };
            let reply = self.call(CALL, purpose, request, |mut ledger, request| async move {
                ledger.get_members(request).await
            });
            let Reply { response, member } = reply.await?;
            self.header(CALL, &member.address, response.header.clone())?;

            let handovers: Result<Vec<_>, _> =
                response.handovers.iter().map(Handover::from_message).collect();
            let followed = handovers
                .map_err(|error| error.to_string())
                .and_then(|handovers| self.verifier().follow(&handovers).map_err(|error| error.to_string()));
            let fault = match followed {
                Ok(()) if self.verifier().latest_epoch() >= min_epoch => {
                    return Ok((member.address.clone(), response));
                }
                Ok(()) => format!("end before epoch {min_epoch}"),
                Err(error) => format!("are invalid: {error}"),
            };

            if others == 0 {
                return Err(malformed(CALL, &member.address, FieldError::invalid("handovers", fault)));
            }
            others -= 1;
            purpose = self.caller().after(&member);
        }
    }
}
