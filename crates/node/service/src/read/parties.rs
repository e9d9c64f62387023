//! `ListParties`: names and their owners.

use std::collections::BTreeMap;

use muniment_core::v1::Word;
use muniment_core::{BureauNumber, parties};

use muniment_state_machine::StateView;
use muniment_state_machine::state::names::Party;
use muniment_state_machine::state::object::Vocabulary;

use muniment_proto::v1;

use crate::refused::ApiResult;
use crate::request_validator::Call;
use crate::service::Service;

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
