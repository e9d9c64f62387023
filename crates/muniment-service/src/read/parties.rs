//! `ListParties` and `CountHoldings`: names, their owners, and what is recorded in them.

use std::collections::BTreeMap;

use muniment_core::v1::Word;
use muniment_core::{BureauNumber, parties};
use muniment_ledger::state::entities::Bureau;
use muniment_ledger::state::names::Party;
use muniment_ledger::state::object::Vocabulary;
use muniment_ledger::{Holding, StateView};
use muniment_proto::field_error::FieldError;
use muniment_proto::v1;
use muniment_proto::v1::count_holdings_request::Of;

use crate::read::blocking;
use crate::refused::{ApiResult, Refused};
use crate::request_validator::Call;
use crate::service::Service;

const UNOWNED_NAMES_MAX: usize = 1_024;

/// Every bureau's own names and list. All bureaus may read the records that gave them.
pub(crate) async fn list_parties(
    service: &Service,
    call: &Call,
    request: v1::ListPartiesRequest,
) -> ApiResult<v1::ListPartiesResponse> {
    let view = service.view(request.stale_ok.into(), call.deadline).await?;
    let mut bureaus = BTreeMap::new();
    for (name, bureau) in view.state.names().own_names() {
        let parties = bureaus.entry(bureau).or_insert_with(|| listed(&view.state, bureau));
        parties.own_names.push(name.to_owned());
    }
    Ok(v1::ListPartiesResponse {
        header: Some(service.header_at(view.size)),
        rules: view.state.head().rules.0.into(),
        bureaus: bureaus.into_values().collect(),
    })
}

fn listed(state: &StateView, bureau: BureauNumber) -> v1::BureauParties {
    let list = state.names().list(bureau);
    let word = |party: &Party| Word { code: party.code.clone(), label: party.title.clone() };
    v1::BureauParties {
        bureau: bureau.0,
        own_names: Vec::new(),
        is_suspended: state.names().is_suspended(bureau),
        parties: list.iter().flat_map(|list| &list.parties).map(word).collect(),
        version: state.get(&parties::list_name(bureau)).map_or(0, |Vocabulary(adopted)| adopted.version),
        leaf_index: list.map(|list| list.leaf.0),
    }
}

/// Any bureau gets the counts. Only an administrator who may have to find the names a new owner gets them.
pub(crate) async fn count_holdings(
    service: &Service,
    call: &Call,
    request: v1::CountHoldingsRequest,
) -> ApiResult<v1::CountHoldingsResponse> {
    let view = service.view(request.stale_ok.into(), call.deadline).await?;
    let of = request.of.ok_or_else(|| FieldError::missing("of"))?;
    let (header, now) =
        (Some(service.header_at(view.size)), view.state.head().accepted_at.max(Service::now()));
    let (caller, is_admin) = (call.caller.bureau, call.caller.lacks_admin().is_none());
    blocking(move || match of {
        Of::Bureau(number) => {
            let (state, bureau) = (&view.state, BureauNumber(number));
            let entity = state.get::<Bureau>(&bureau);
            let entity = entity.ok_or_else(|| Refused::not_found(format!("there is no bureau {number}")))?;
            let (held, names) = Holding::of_bureau(state, bureau, now);
            let shown =
                if is_admin && (bureau == caller || entity.suspended) { UNOWNED_NAMES_MAX } else { 0 };
            let holdings = (held != Holding::default()).then(|| holding([bureau, BureauNumber(0)], held));
            let unowned_names = names.into_iter().take(shown).map(str::to_owned).collect();
            Ok(v1::CountHoldingsResponse { header, holdings: holdings.into_iter().collect(), unowned_names })
        }
        Of::Proposed(list) => {
            let moved = Holding::moved_by(&view.state, &list, now);
            let moved =
                moved.ok_or_else(|| Refused::not_found("no proposal of this party list waits".to_owned()))?;
            let holdings = moved.into_iter().map(|(bureaus, held)| holding(bureaus, held)).collect();
            Ok(v1::CountHoldingsResponse { header, holdings, unowned_names: Vec::new() })
        }
    })
    .await
}

const fn holding([bureau, new_bureau]: [BureauNumber; 2], held: Holding) -> v1::Holding {
    let Holding { data_sets, applications, authorisations, licences } = held;
    v1::Holding {
        bureau: bureau.0,
        new_bureau: new_bureau.0,
        data_sets,
        applications,
        authorisations,
        licences,
    }
}
