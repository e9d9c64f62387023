//! The connection from a read replica or a backup to its bureau's member, on that member's client port.

use std::future::poll_fn;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use muniment_core::LedgerId;
use muniment_core::invitation::NodeEntry;
use muniment_core::roster::Roster;
use muniment_proto::peer::v1::feed_service_client::FeedServiceClient;
use muniment_proto::peer::v1::{FetchNewerListsRequest, FetchRequest, ListVersion, SignedList};
use muniment_raft::{Feed, Lane};
use thiserror::Error;
use tokio::runtime::Handle;
use tokio::time::timeout;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response, Version};
use tonic::transport::Channel;
use tower::Service as _;

use crate::FRAME_BYTES_MAX;
use crate::dial::DialError;
use crate::tls::{Credentials, SpiffeId, Trust};
use crate::transport::{
    TransportError, TransportTimings, channel, description, dialler_of, list_dialler, timed_out, with_causes,
};

const CALL_MAX: Duration = Duration::from_secs(30);

/// The options of a link.
pub struct MemberLinkOptions<'a> {
    /// The ledger.
    pub ledger_id: LedgerId,
    /// The bureau's member.
    pub member: &'a NodeEntry,
    /// The address of its client port.
    pub address: &'a str,
    /// The trusted CAs and revocation lists.
    pub trust: &'a Arc<Trust>,
    /// The certificate of the bureau's replicas, or the member's own.
    pub credentials: &'a Arc<Credentials>,
    /// The runtime that connections run on.
    pub runtime: Handle,
}

/// A link to the member. It has two connections, so that forwarded calls never wait behind a snapshot.
#[derive(Debug)]
pub struct MemberLink {
    ledger_id: LedgerId,
    member: NodeEntry,
    address: String,
    trust: Arc<Trust>,
    credentials: Arc<Credentials>,
    feed: FeedServiceClient<Channel>,
    calls: Channel,
    runtime: Handle,
}

/// Why a forwarded call got no response.
#[derive(Debug, Error)]
#[error("this replica's member at {address} does not respond: {reason}")]
pub struct ForwardError {
    /// Whether the member may have received the call.
    pub was_sent: bool,
    address: String,
    reason: String,
}

impl MemberLink {
    /// Creates the link without connecting yet.
    ///
    /// # Errors
    /// If the address is not `host:port`.
    pub fn new(options: MemberLinkOptions<'_>) -> Result<Arc<Self>, TransportError> {
        let MemberLinkOptions { ledger_id, member, address, trust, credentials, runtime } = options;
        let name = SpiffeId::node(&member.contact.trust_domain, &member.code);
        let timings = TransportTimings::default();

        let connect = || {
            let _on_that_runtime = runtime.enter();
            let dialler = dialler_of((member.node_id, &name, address), trust, credentials, &timings);
            dialler.map(|(endpoint, dialler)| {
                channel((endpoint, dialler.for_client_port()), &timings, Lane::Bulk)
            })
        };
        let feed = FeedServiceClient::new(connect()?);
        let calls = connect()?;
        let feed = feed.max_decoding_message_size(FRAME_BYTES_MAX);

        Ok(Arc::new(Self {
            ledger_id,
            member: member.clone(),
            address: address.to_owned(),
            trust: Arc::clone(trust),
            credentials: Arc::clone(credentials),
            feed,
            calls,
            runtime,
        }))
    }

    /// Asks the member for the revocation lists that are newer than `versions`, even if its own has expired
    /// here.
    pub(crate) async fn newer_lists(&self, versions: Vec<ListVersion>) -> Result<Vec<SignedList>, String> {
        let Self { member, address, trust, credentials, .. } = self;
        let mut feed = self.feed.clone();
        if trust.has_expired_list(member.number) {
            let name = SpiffeId::node(&member.contact.trust_domain, &member.code);
            let timings = TransportTimings::default();
            let dialler = list_dialler((member.node_id, &name, address), trust, credentials, &timings);
            let (endpoint, dialler) = dialler.map_err(|error| error.to_string())?;
            feed =
                FeedServiceClient::new(channel((endpoint, dialler.for_client_port()), &timings, Lane::Bulk));
        }

        let call = feed.fetch_newer_lists(FetchNewerListsRequest { versions });
        let response = timeout(CALL_MAX, call).await.map_err(|_| timed_out(CALL_MAX))?;
        Ok(response.map_err(|status| description(&status))?.into_inner().lists)
    }

    /// Forwards a gRPC call to the member unchanged, including streams.
    ///
    /// # Errors
    /// [`ForwardError`].
    pub async fn forward(&self, mut request: Request<Body>) -> Result<Response<Body>, ForwardError> {
        *request.version_mut() = Version::HTTP_2;
        let mut channel = self.calls.clone();

        let call = async {
            poll_fn(|context| channel.poll_ready(context)).await?;
            channel.call(request).await
        };

        call.await.map_err(|error| {
            let mut causes =
                std::iter::successors(Some(&error as &dyn std::error::Error), |error| error.source());
            let was_sent = !causes.any(|cause| cause.is::<DialError>());
            ForwardError {
                was_sent,
                address: self.address.clone(),
                reason: with_causes(error.to_string(), &error),
            }
        })
    }
}

/// Describes why a feed request failed. Only an operator can know whether the member is down or has moved.
fn failure(status: &tonic::Status) -> String {
    let mut causes = std::iter::successors(Some(status as &dyn std::error::Error), |error| error.source());
    if causes.any(|cause| cause.downcast_ref().is_some_and(DialError::is_unanswered)) {
        format!("{}; if it has moved or was replaced, set `member.address`", description(status))
    } else {
        description(status)
    }
}

impl Feed for MemberLink {
    fn call(&self, payload: Bytes) -> BoxFuture<'static, Result<Bytes, String>> {
        let request = FetchRequest { ledger_id: Bytes::copy_from_slice(&self.ledger_id.0), payload };
        let mut feed = self.feed.clone();
        let address = self.address.clone();
        let call = self.runtime.spawn(async move {
            let response = timeout(CALL_MAX, feed.fetch(request)).await.map_err(|_| timed_out(CALL_MAX))?;
            response.map(|response| response.into_inner().payload).map_err(|status| failure(&status))
        });
        let response = call.map(|done| done.unwrap_or_else(|error| Err(error.to_string())));
        response.map(move |done| done.map_err(|reason| format!("the member at {address}: {reason}"))).boxed()
    }

    fn set_roster(&self, roster: &Roster) {
        self.trust.set_roster(roster);
    }
}
