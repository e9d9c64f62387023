//! `muniment.v1.LedgerService`: dispatches each method to the module that implements it.

use std::sync::Arc;

use futures::stream::BoxStream;
use muniment_proto::v1;
use muniment_proto::v1::ledger_service_server::LedgerService;
use tonic::{Request, Response, Status, Streaming};

use crate::rate_limit::delay_if_limited;
use crate::read::{
    authorisation, bureau, check_access, get_record, list_records, parties, proofs, proposals, query,
    statistics, watch_records,
};
use crate::refused::{ApiResult, Refused};
use crate::request_validator::Call;
use crate::service::Service;
use crate::{encode_record, members, submit, submit_stream};

/// Implements the public service for one node.
pub(crate) struct LedgerApi(pub(crate) Arc<Service>);

/// The caller and deadline that request validation attached to the request.
pub(crate) fn call_of<T>(request: &Request<T>) -> Result<Call, Status> {
    let call = request.extensions().get::<Call>().cloned();
    call.ok_or_else(|| Refused::internal("the call was not validated").into())
}

/// Converts an `ApiResult` to a gRPC result.
pub(crate) fn result<T>(result: ApiResult<T>) -> Result<Response<T>, Status> {
    Ok(Response::new(result?))
}

#[tonic::async_trait]
impl LedgerService for LedgerApi {
    type SubmitStreamStream = BoxStream<'static, Result<v1::SubmitStreamResponse, Status>>;
    type WatchRecordsStream = BoxStream<'static, Result<v1::WatchRecordsResponse, Status>>;

    async fn submit(
        &self,
        request: Request<v1::SubmitRequest>,
    ) -> Result<Response<v1::SubmitResponse>, Status> {
        let call = call_of(&request)?;
        let answered = submit::submit(&self.0, &call, request.into_inner()).await;
        result(delay_if_limited(answered, call.deadline).await)
    }

    async fn submit_batch(
        &self,
        request: Request<v1::SubmitBatchRequest>,
    ) -> Result<Response<v1::SubmitBatchResponse>, Status> {
        let call = call_of(&request)?;
        let answered = submit::submit_batch(&self.0, &call, request.into_inner()).await;
        result(delay_if_limited(answered, call.deadline).await)
    }

    async fn submit_stream(
        &self,
        request: Request<Streaming<v1::SubmitStreamRequest>>,
    ) -> Result<Response<Self::SubmitStreamStream>, Status> {
        let call = call_of(&request)?;
        let deadline = call.deadline;
        let answered = submit_stream::submit_stream(&self.0, call, request.into_inner());
        result(delay_if_limited(answered, deadline).await)
    }

    async fn check_access(
        &self,
        request: Request<v1::CheckAccessRequest>,
    ) -> Result<Response<v1::CheckAccessResponse>, Status> {
        let call = call_of(&request)?;
        result(check_access::check_access(&self.0, &call, request.into_inner()).await)
    }

    async fn encode_record(
        &self,
        request: Request<v1::EncodeRecordRequest>,
    ) -> Result<Response<v1::EncodeRecordResponse>, Status> {
        let call = call_of(&request)?;
        result(encode_record::encode_record(&self.0, &call, request.into_inner()))
    }

    async fn get_record(
        &self,
        request: Request<v1::GetRecordRequest>,
    ) -> Result<Response<v1::GetRecordResponse>, Status> {
        let call = call_of(&request)?;
        result(get_record::get_record(&self.0, &call, request.into_inner()).await)
    }

    async fn list_records(
        &self,
        request: Request<v1::ListRecordsRequest>,
    ) -> Result<Response<v1::ListRecordsResponse>, Status> {
        let call = call_of(&request)?;
        result(list_records::list_records(&self.0, &call, request.into_inner()).await)
    }

    async fn query(&self, request: Request<v1::QueryRequest>) -> Result<Response<v1::QueryResponse>, Status> {
        let call = call_of(&request)?;
        result(query::query(&self.0, &call, request.into_inner()).await)
    }

    async fn get_receipt(
        &self,
        request: Request<v1::GetReceiptRequest>,
    ) -> Result<Response<v1::GetReceiptResponse>, Status> {
        let call = call_of(&request)?;
        result(proofs::get_receipt(&self.0, &call, request.into_inner()).await)
    }

    async fn get_inclusion_proof(
        &self,
        request: Request<v1::GetInclusionProofRequest>,
    ) -> Result<Response<v1::GetInclusionProofResponse>, Status> {
        let call = call_of(&request)?;
        result(proofs::get_inclusion_proof(&self.0, &call, request.into_inner()).await)
    }

    async fn get_consistency_proof(
        &self,
        request: Request<v1::GetConsistencyProofRequest>,
    ) -> Result<Response<v1::GetConsistencyProofResponse>, Status> {
        let call = call_of(&request)?;
        result(proofs::get_consistency_proof(&self.0, &call, request.into_inner()).await)
    }

    async fn get_checkpoint(
        &self,
        request: Request<v1::GetCheckpointRequest>,
    ) -> Result<Response<v1::GetCheckpointResponse>, Status> {
        let call = call_of(&request)?;
        result(proofs::get_checkpoint(&self.0, &call, request.into_inner()).await)
    }

    async fn watch_records(
        &self,
        request: Request<v1::WatchRecordsRequest>,
    ) -> Result<Response<Self::WatchRecordsStream>, Status> {
        let call = call_of(&request)?;
        let answered = watch_records::watch_records(&self.0, &call, request.into_inner()).await;
        result(delay_if_limited(answered, call.deadline).await)
    }

    async fn get_statistics(
        &self,
        request: Request<v1::GetStatisticsRequest>,
    ) -> Result<Response<v1::GetStatisticsResponse>, Status> {
        let call = call_of(&request)?;
        result(statistics::get_statistics(&self.0, &call, request.into_inner()).await)
    }

    async fn get_authorisation(
        &self,
        request: Request<v1::GetAuthorisationRequest>,
    ) -> Result<Response<v1::GetAuthorisationResponse>, Status> {
        let call = call_of(&request)?;
        result(authorisation::get_authorisation(&self.0, &call, request.into_inner()).await)
    }

    async fn get_bureau(
        &self,
        request: Request<v1::GetBureauRequest>,
    ) -> Result<Response<v1::GetBureauResponse>, Status> {
        let call = call_of(&request)?;
        result(bureau::get_bureau(&self.0, &call, request.into_inner()).await)
    }

    async fn list_parties(
        &self,
        request: Request<v1::ListPartiesRequest>,
    ) -> Result<Response<v1::ListPartiesResponse>, Status> {
        let call = call_of(&request)?;
        result(parties::list_parties(&self.0, &call, request.into_inner()).await)
    }

    async fn count_holdings(
        &self,
        request: Request<v1::CountHoldingsRequest>,
    ) -> Result<Response<v1::CountHoldingsResponse>, Status> {
        let call = call_of(&request)?;
        result(parties::count_holdings(&self.0, &call, request.into_inner()).await)
    }

    async fn list_proposals(
        &self,
        request: Request<v1::ListProposalsRequest>,
    ) -> Result<Response<v1::ListProposalsResponse>, Status> {
        let call = call_of(&request)?;
        result(proposals::list_proposals(&self.0, &call, request.into_inner()).await)
    }

    async fn get_members(
        &self,
        request: Request<v1::GetMembersRequest>,
    ) -> Result<Response<v1::GetMembersResponse>, Status> {
        let call = call_of(&request)?;
        result(members::get_members(&self.0, &call, request.into_inner()).await)
    }
}
