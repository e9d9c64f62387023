//! The sender and addressee of a peer message.

use bytes::Bytes;
use muniment_core::{LedgerId, NodeId};

use crate::field_error::FieldError;
use crate::identifiers::{ledger_id, node_id};
use crate::peer::v1;

/// The sender, addressee and ledger of one message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Route {
    /// The ledger.
    pub ledger_id: LedgerId,
    /// The sender.
    pub from: NodeId,
    /// The addressee.
    pub to: NodeId,
}

impl From<Route> for v1::Route {
    fn from(route: Route) -> Self {
        Self {
            ledger_id: Bytes::copy_from_slice(&route.ledger_id.0),
            from_node_id: route.from.0,
            to_node_id: route.to.0,
            ..Self::default()
        }
    }
}

impl TryFrom<Option<v1::Route>> for Route {
    type Error = FieldError;

    fn try_from(route: Option<v1::Route>) -> Result<Self, FieldError> {
        let route = route.ok_or_else(|| FieldError::missing("route"))?;
        Ok(Self {
            ledger_id: ledger_id("route.ledger_id", &route.ledger_id)?,
            from: node_id("route.from_node_id", route.from_node_id)?,
            to: node_id("route.to_node_id", route.to_node_id)?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_route_round_trips() {
        let ledger = LedgerId([7; 32]);
        let route = Route { ledger_id: ledger, from: NodeId(1), to: NodeId(2) };
        assert_eq!(Route::try_from(Some(v1::Route::from(route))), Ok(route));
        assert_eq!(Route::try_from(None).expect_err("it is missing").field, "route");
        let nobody = v1::Route { from_node_id: 0, ..route.into() };
        assert_eq!(Route::try_from(Some(nobody)).expect_err("ids are from 1").field, "route.from_node_id");
    }
}
