//! `muniment.peer.v1.FeedService`: serves a member's data to its bureau's replicas and backups.

use std::sync::Arc;

use muniment_core::Reason;
use muniment_proto::field_error::FieldError;
use muniment_proto::peer::v1::feed_service_server::FeedService;
use muniment_proto::peer::v1::{
    FetchNewerListsRequest, FetchNewerListsResponse, FetchRequest, FetchResponse,
};
use muniment_raft::FeedError;
use tonic::{Request, Response, Status};

use crate::ledger_service::{call_of, result};
use crate::refused::{ApiResult, Refused};
use crate::service::Service;

pub(crate) struct FeedApi(pub(crate) Arc<Service>);

#[tonic::async_trait]
impl FeedService for FeedApi {
    async fn fetch(&self, request: Request<FetchRequest>) -> Result<Response<FetchResponse>, Status> {
        call_of(&request)?;
        result(fetch(&self.0, request.into_inner()).await)
    }

    async fn fetch_newer_lists(
        &self,
        request: Request<FetchNewerListsRequest>,
    ) -> Result<Response<FetchNewerListsResponse>, Status> {
        call_of(&request)?;
        let lists = self.0.restart.trust.newer_lists(&request.get_ref().versions);
        Ok(Response::new(FetchNewerListsResponse { lists }))
    }
}

async fn fetch(service: &Service, request: FetchRequest) -> ApiResult<FetchResponse> {
    let feed = service.feed.as_ref().ok_or_else(|| Refused::internal("a replica has no feed"))?;
    if request.ledger_id[..] != service.ledger_id.0 {
        let detail = format!("is not {}: the caller has a different founding file", service.ledger_id);
        return Err(FieldError::new(Reason::LedgerIdMismatch, "ledger_id", detail).into());
    }
    match feed.respond(&request.payload).await {
        Ok(payload) => Ok(FetchResponse { payload }),
        Err(FeedError::Read(error)) => Err(error.into()),
        Err(error @ FeedError::Request(_)) => {
            Err(FieldError::invalid("payload", format!("is invalid: {error}")).into())
        }
    }
}
