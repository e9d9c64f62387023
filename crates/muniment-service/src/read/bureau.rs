//! `GetBureau`: a bureau as the rules see it.

use muniment_core::BureauNumber;
use muniment_ledger::world::entities::Bureau;
use muniment_proto::v1;

use crate::gate::Call;
use crate::refused::{Answer, Refused};
use crate::service::Service;

/// What the decisions that took effect have made of a bureau. Records alone don't tell: most are proposals.
pub(crate) async fn get_bureau(
    service: &Service,
    call: &Call,
    request: v1::GetBureauRequest,
) -> Answer<v1::GetBureauResponse> {
    let view = service.view(request.stale_ok.into(), call.deadline).await?;
    let bureau = view.world.get::<Bureau>(&BureauNumber(request.number));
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
