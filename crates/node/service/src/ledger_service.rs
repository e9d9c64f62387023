//! `muniment.v1.LedgerService`: dispatches each method to the module that implements it.

use std::sync::Arc;

use futures::StreamExt as _;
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
use crate::{encode_record, members, submit, submit_each, submit_stream};

pub(crate) struct LedgerApi(pub(crate) Arc<Service>);

/// The caller and deadline that request validation attached to the request.
pub(crate) fn call_of<T>(request: &Request<T>) -> Result<Call, Status> {
    let call = request.extensions().get::<Call>().cloned();
    call.ok_or_else(|| Refused::internal("the call was not validated").into())
}

pub(crate) type GrpcResult<T> = Result<Response<T>, Status>;

pub(crate) fn result<T>(result: ApiResult<T>) -> GrpcResult<T> {
    Ok(Response::new(result?))
}

#[tonic::async_trait]
impl LedgerService for LedgerApi {
    type SubmitStreamStream = BoxStream<'static, Result<v1::SubmitStreamResponse, Status>>;
    type WatchRecordsStream = BoxStream<'static, Result<v1::WatchRecordsResponse, Status>>;

    async fn submit(&self, request: Request<v1::SubmitRequest>) -> GrpcResult<v1::SubmitResponse> {
        let call = call_of(&request)?;
        let answered = submit_each::submit(&self.0, &call, request.into_inner()).await;
        result(delay_if_limited(answered, call.deadline).await)
    }

    async fn submit_each(
        &self,
        request: Request<v1::SubmitEachRequest>,
    ) -> GrpcResult<v1::SubmitEachResponse> {
        let call = call_of(&request)?;
        let answered = submit_each::submit_each(&self.0, &call, request.into_inner()).await;
        result(delay_if_limited(answered, call.deadline).await)
    }

    async fn submit_batch(
        &self,
        request: Request<v1::SubmitBatchRequest>,
    ) -> GrpcResult<v1::SubmitBatchResponse> {
        let call = call_of(&request)?;
        let answered = submit::submit_batch(&self.0, &call, request.into_inner()).await;
        result(delay_if_limited(answered, call.deadline).await)
    }

    async fn submit_stream(
        &self,
        request: Request<Streaming<v1::SubmitStreamRequest>>,
    ) -> GrpcResult<Self::SubmitStreamStream> {
        let call = call_of(&request)?;
        let deadline = call.deadline;
        let answered = submit_stream::submit_stream(&self.0, call, request.into_inner());
        result(delay_if_limited(answered, deadline).await)
    }

    async fn check_access(
        &self,
        request: Request<v1::CheckAccessRequest>,
    ) -> GrpcResult<v1::CheckAccessResponse> {
        let call = call_of(&request)?;
        result(check_access::check_access(&self.0, &call, request.into_inner()).await)
    }

    async fn encode_record(
        &self,
        request: Request<v1::EncodeRecordRequest>,
    ) -> GrpcResult<v1::EncodeRecordResponse> {
        let call = call_of(&request)?;
        result(encode_record::encode_record(&self.0, &call, request.into_inner()))
    }

    async fn get_record(&self, request: Request<v1::GetRecordRequest>) -> GrpcResult<v1::GetRecordResponse> {
        let call = call_of(&request)?;
        result(get_record::get_record(&self.0, &call, request.into_inner()).await)
    }

    async fn list_records(
        &self,
        request: Request<v1::ListRecordsRequest>,
    ) -> GrpcResult<v1::ListRecordsResponse> {
        let call = call_of(&request)?;
        result(list_records::list_records(&self.0, &call, request.into_inner()).await)
    }

    async fn query(&self, request: Request<v1::QueryRequest>) -> GrpcResult<v1::QueryResponse> {
        let call = call_of(&request)?;
        result(query::query(&self.0, &call, request.into_inner()).await)
    }

    async fn get_receipt(
        &self,
        request: Request<v1::GetReceiptRequest>,
    ) -> GrpcResult<v1::GetReceiptResponse> {
        let call = call_of(&request)?;
        result(proofs::get_receipt(&self.0, &call, request.into_inner()).await)
    }

    async fn get_inclusion_proof(
        &self,
        request: Request<v1::GetInclusionProofRequest>,
    ) -> GrpcResult<v1::GetInclusionProofResponse> {
        let call = call_of(&request)?;
        result(proofs::get_inclusion_proof(&self.0, &call, request.into_inner()).await)
    }

    async fn get_consistency_proof(
        &self,
        request: Request<v1::GetConsistencyProofRequest>,
    ) -> GrpcResult<v1::GetConsistencyProofResponse> {
        let call = call_of(&request)?;
        result(proofs::get_consistency_proof(&self.0, &call, request.into_inner()).await)
    }

    async fn get_checkpoint(
        &self,
        request: Request<v1::GetCheckpointRequest>,
    ) -> GrpcResult<v1::GetCheckpointResponse> {
        let call = call_of(&request)?;
        result(proofs::get_checkpoint(&self.0, &call, request.into_inner()).await)
    }

    async fn watch_records(
        &self,
        request: Request<v1::WatchRecordsRequest>,
    ) -> GrpcResult<Self::WatchRecordsStream> {
        let call = call_of(&request)?;
        let answered = watch_records::watch_records(&self.0, &call, request.into_inner()).await;
        let messages = delay_if_limited(answered, call.deadline).await?;

        let mut response = Response::new(futures::stream::empty().boxed());
        response.extensions_mut().insert(messages);
        Ok(response)
    }

    async fn get_statistics(
        &self,
        request: Request<v1::GetStatisticsRequest>,
    ) -> GrpcResult<v1::GetStatisticsResponse> {
        let call = call_of(&request)?;
        result(statistics::get_statistics(&self.0, &call, request.into_inner()).await)
    }

    async fn get_authorisation(
        &self,
        request: Request<v1::GetAuthorisationRequest>,
    ) -> GrpcResult<v1::GetAuthorisationResponse> {
        let call = call_of(&request)?;
        result(authorisation::get_authorisation(&self.0, &call, request.into_inner()).await)
    }

    async fn get_bureau(&self, request: Request<v1::GetBureauRequest>) -> GrpcResult<v1::GetBureauResponse> {
        let call = call_of(&request)?;
        result(bureau::get_bureau(&self.0, &call, request.into_inner()).await)
    }

    async fn list_parties(
        &self,
        request: Request<v1::ListPartiesRequest>,
    ) -> GrpcResult<v1::ListPartiesResponse> {
        let call = call_of(&request)?;
        result(parties::list_parties(&self.0, &call, request.into_inner()).await)
    }

    async fn list_dossiers(
        &self,
        request: Request<v1::ListDossiersRequest>,
    ) -> GrpcResult<v1::ListDossiersResponse> {
        let call = call_of(&request)?;
        result(crate::read::dossiers::list::list_dossiers(&self.0, &call, request.into_inner()).await)
    }

    async fn find_authorisation(
        &self,
        request: Request<v1::FindAuthorisationRequest>,
    ) -> GrpcResult<v1::FindAuthorisationResponse> {
        let call = call_of(&request)?;
        result(crate::read::dossiers::find::find_authorisation(&self.0, &call, request.into_inner()).await)
    }

    async fn count_holdings(
        &self,
        request: Request<v1::CountHoldingsRequest>,
    ) -> GrpcResult<v1::CountHoldingsResponse> {
        let call = call_of(&request)?;
        result(crate::read::holdings::count_holdings(&self.0, &call, request.into_inner()).await)
    }

    async fn list_proposals(
        &self,
        request: Request<v1::ListProposalsRequest>,
    ) -> GrpcResult<v1::ListProposalsResponse> {
        let call = call_of(&request)?;
        result(proposals::list_proposals(&self.0, &call, request.into_inner()).await)
    }

    async fn get_retention(
        &self,
        request: Request<v1::GetRetentionRequest>,
    ) -> GrpcResult<v1::GetRetentionResponse> {
        let call = call_of(&request)?;
        result(crate::read::retention::get_retention(&self.0, &call, request.into_inner()).await)
    }

    async fn list_holds(&self, request: Request<v1::ListHoldsRequest>) -> GrpcResult<v1::ListHoldsResponse> {
        let call = call_of(&request)?;
        result(crate::read::list_holds::list_holds(&self.0, &call, request.into_inner()).await)
    }

    async fn get_members(
        &self,
        request: Request<v1::GetMembersRequest>,
    ) -> GrpcResult<v1::GetMembersResponse> {
        let call = call_of(&request)?;
        result(members::get_members(&self.0, &call, request.into_inner()).await)
    }
}
