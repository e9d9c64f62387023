//! `GetBureau`: a bureau as the rules see it.

use muniment_core::BureauNumber;
use muniment_proto::v1;
use muniment_state_machine::state::entities::Bureau;

use crate::refused::{ApiResult, Refused};
use crate::request_validator::Call;
use crate::service::Service;

/// A bureau's state after all effective decisions. Its records alone do not show this, as most are proposals.
pub(crate) async fn get_bureau(
    service: &Service,
    call: &Call,
    request: v1::GetBureauRequest,
) -> ApiResult<v1::GetBureauResponse> {
    let view = service.view(request.stale_ok.into(), call.deadline).await?;
    let bureau = view.state.get::<Bureau>(&BureauNumber(request.number));
    let bureau =
        bureau.ok_or_else(|| Refused::not_found(format!("there is no bureau {}", request.number)))?;

    Ok(v1::GetBureauResponse {
        header: Some(service.header_at(view.size)),
        code: bureau.code.clone(),
        name: bureau.name.clone(),
        region: bureau.region.clone(),
        level: bureau.level,
        roles: bureau.roles.iter().filter_map(|role| i32::try_from(*role).ok()).collect(),
        is_suspended: bureau.suspended,
    })
}
