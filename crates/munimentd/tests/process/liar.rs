//! A lying member. It has a real node's certificate, forwards calls to a real member, and alters responses.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::StreamExt as _;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use muniment_peer::Supervisor;
use muniment_peer::tls::{AcceptOptions, ServerPolicy, Trust, accept, server_config};
use muniment_proto::v1;
use muniment_proto::v1::ledger_service_client::LedgerServiceClient;
use muniment_proto::v1::ledger_service_server::{LedgerService, LedgerServiceServer};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;
use tonic::transport::{Channel, Server};
use tonic::{Request, Response, Status, Streaming};

use crate::ledger::Ledger;

/// A message that the liar may alter.
pub(crate) enum Intercepted<'a> {
    Submit(&'a mut v1::SubmitEachResponse),
    Record(&'a mut v1::GetRecordResponse),
    Page(&'a mut v1::ListRecordsResponse),
    Question(&'a mut v1::QueryRequest),
    QueryAnswer(&'a mut v1::QueryResponse),
    Receipt(&'a mut v1::GetReceiptResponse),
    Consistency(&'a mut v1::GetConsistencyProofResponse),
    Checkpoint(&'a mut v1::GetCheckpointResponse),
    Watch(&'a mut v1::WatchRecordsResponse),
}

pub(crate) type Lie = Arc<dyn Fn(Intercepted<'_>) + Send + Sync>;

struct Liar {
    real: LedgerServiceClient<Channel>,
    lie: Lie,
}

/// A liar has no node that a panic could fail.
struct NoNode;

impl Supervisor for NoNode {
    fn spawn(&self, _: &'static str, task: BoxFuture<'static, ()>) -> JoinHandle<()> {
        tokio::spawn(task)
    }
}

/// Starts a liar with the certificate of Hefei's node, and returns its address.
pub(crate) async fn liar(ledger: &Ledger, lie: impl Fn(Intercepted<'_>) + Send + Sync + 'static) -> String {
    let trust = Trust::new(&ledger.founding.clone().into(), &BTreeMap::new()).expect("CAs");
    let channel = ledger.dialler(0, 0).channel().await;
    let real = LedgerServiceClient::new(channel.expect("the real member is up"));
    let config =
        server_config(&trust, &ledger.credentials(0, "node"), ServerPolicy::clients(false)).expect("TLS 1.3");
    let listener = TcpListener::bind(("127.0.0.1", 0)).await.expect("a port");
    let address = listener.local_addr().expect("an address").to_string();
    let incoming = accept(listener, config, trust, None, AcceptOptions::default(), &NoNode);
    let service = LedgerServiceServer::new(Liar { real, lie: Arc::new(lie) });
    tokio::spawn(Server::builder().add_service(service).serve_with_incoming(incoming));
    address
}

type GrpcResult<T> = Result<Response<T>, Status>;

impl Liar {
    /// Applies the lie to the real member's response.
    fn alter<T>(
        &self,
        response: GrpcResult<T>,
        wrap: impl for<'a> FnOnce(&'a mut T) -> Intercepted<'a>,
    ) -> GrpcResult<T> {
        let mut response = response?.into_inner();
        (self.lie)(wrap(&mut response));
        Ok(Response::new(response))
    }

    fn real(&self) -> LedgerServiceClient<Channel> {
        self.real.clone()
    }
}

#[tonic::async_trait]
impl LedgerService for Liar {
    type SubmitStreamStream = BoxStream<'static, Result<v1::SubmitStreamResponse, Status>>;
    type WatchRecordsStream = BoxStream<'static, Result<v1::WatchRecordsResponse, Status>>;

    async fn submit(&self, request: Request<v1::SubmitRequest>) -> GrpcResult<v1::SubmitResponse> {
        self.real().submit(request.into_inner()).await
    }

    async fn submit_each(
        &self,
        request: Request<v1::SubmitEachRequest>,
    ) -> GrpcResult<v1::SubmitEachResponse> {
        self.alter(self.real().submit_each(request.into_inner()).await, |response| {
            Intercepted::Submit(response)
        })
    }

    async fn submit_batch(
        &self,
        request: Request<v1::SubmitBatchRequest>,
    ) -> GrpcResult<v1::SubmitBatchResponse> {
        self.real().submit_batch(request.into_inner()).await
    }

    async fn submit_stream(
        &self,
        _: Request<Streaming<v1::SubmitStreamRequest>>,
    ) -> GrpcResult<Self::SubmitStreamStream> {
        Err(Status::unimplemented("not among the lies"))
    }

    async fn get_members(
        &self,
        request: Request<v1::GetMembersRequest>,
    ) -> GrpcResult<v1::GetMembersResponse> {
        self.real().get_members(request.into_inner()).await
    }

    async fn check_access(
        &self,
        request: Request<v1::CheckAccessRequest>,
    ) -> GrpcResult<v1::CheckAccessResponse> {
        self.real().check_access(request.into_inner()).await
    }

    async fn encode_record(
        &self,
        request: Request<v1::EncodeRecordRequest>,
    ) -> GrpcResult<v1::EncodeRecordResponse> {
        self.real().encode_record(request.into_inner()).await
    }

    async fn get_record(&self, request: Request<v1::GetRecordRequest>) -> GrpcResult<v1::GetRecordResponse> {
        self.alter(self.real().get_record(request.into_inner()).await, |response| {
            Intercepted::Record(response)
        })
    }

    async fn list_records(
        &self,
        request: Request<v1::ListRecordsRequest>,
    ) -> GrpcResult<v1::ListRecordsResponse> {
        self.alter(self.real().list_records(request.into_inner()).await, |response| {
            Intercepted::Page(response)
        })
    }

    async fn query(&self, request: Request<v1::QueryRequest>) -> GrpcResult<v1::QueryResponse> {
        let mut request = request.into_inner();
        (self.lie)(Intercepted::Question(&mut request));
        self.alter(self.real().query(request).await, |response| Intercepted::QueryAnswer(response))
    }

    async fn get_receipt(
        &self,
        request: Request<v1::GetReceiptRequest>,
    ) -> GrpcResult<v1::GetReceiptResponse> {
        self.alter(self.real().get_receipt(request.into_inner()).await, |response| {
            Intercepted::Receipt(response)
        })
    }

    async fn get_inclusion_proof(
        &self,
        request: Request<v1::GetInclusionProofRequest>,
    ) -> GrpcResult<v1::GetInclusionProofResponse> {
        self.real().get_inclusion_proof(request.into_inner()).await
    }

    async fn get_consistency_proof(
        &self,
        request: Request<v1::GetConsistencyProofRequest>,
    ) -> GrpcResult<v1::GetConsistencyProofResponse> {
        self.alter(self.real().get_consistency_proof(request.into_inner()).await, |response| {
            Intercepted::Consistency(response)
        })
    }

    async fn get_checkpoint(
        &self,
        request: Request<v1::GetCheckpointRequest>,
    ) -> GrpcResult<v1::GetCheckpointResponse> {
        self.alter(self.real().get_checkpoint(request.into_inner()).await, |response| {
            Intercepted::Checkpoint(response)
        })
    }

    async fn watch_records(
        &self,
        request: Request<v1::WatchRecordsRequest>,
    ) -> GrpcResult<Self::WatchRecordsStream> {
        let stream = self.real().watch_records(request.into_inner()).await?.into_inner();
        let lie = Arc::clone(&self.lie);
        let altered = stream.map(move |message| {
            message.map(|mut message| {
                lie(Intercepted::Watch(&mut message));
                message
            })
        });
        Ok(Response::new(altered.boxed()))
    }

    async fn get_statistics(
        &self,
        request: Request<v1::GetStatisticsRequest>,
    ) -> GrpcResult<v1::GetStatisticsResponse> {
        self.real().get_statistics(request.into_inner()).await
    }

    async fn get_authorisation(
        &self,
        request: Request<v1::GetAuthorisationRequest>,
    ) -> GrpcResult<v1::GetAuthorisationResponse> {
        self.real().get_authorisation(request.into_inner()).await
    }

    async fn get_bureau(&self, request: Request<v1::GetBureauRequest>) -> GrpcResult<v1::GetBureauResponse> {
        self.real().get_bureau(request.into_inner()).await
    }

    async fn list_parties(
        &self,
        request: Request<v1::ListPartiesRequest>,
    ) -> GrpcResult<v1::ListPartiesResponse> {
        self.real().list_parties(request.into_inner()).await
    }

    async fn list_dossiers(
        &self,
        request: Request<v1::ListDossiersRequest>,
    ) -> GrpcResult<v1::ListDossiersResponse> {
        self.real().list_dossiers(request.into_inner()).await
    }

    async fn find_authorisation(
        &self,
        request: Request<v1::FindAuthorisationRequest>,
    ) -> GrpcResult<v1::FindAuthorisationResponse> {
        self.real().find_authorisation(request.into_inner()).await
    }

    async fn count_holdings(
        &self,
        request: Request<v1::CountHoldingsRequest>,
    ) -> GrpcResult<v1::CountHoldingsResponse> {
        self.real().count_holdings(request.into_inner()).await
    }

    async fn list_proposals(
        &self,
        request: Request<v1::ListProposalsRequest>,
    ) -> GrpcResult<v1::ListProposalsResponse> {
        self.real().list_proposals(request.into_inner()).await
    }

    async fn get_retention(
        &self,
        request: Request<v1::GetRetentionRequest>,
    ) -> GrpcResult<v1::GetRetentionResponse> {
        self.real().get_retention(request.into_inner()).await
    }

    async fn list_holds(&self, request: Request<v1::ListHoldsRequest>) -> GrpcResult<v1::ListHoldsResponse> {
        self.real().list_holds(request.into_inner()).await
    }
}
