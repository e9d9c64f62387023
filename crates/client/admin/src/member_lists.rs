//! The nodes as each endpoint lists them.

use std::cmp::Reverse;

use muniment_client::Client;
use muniment_proto::admin::v1::ListMembersResponse;

use crate::{Error, Result};

/// Returns the member list of each endpoint that responds, the most advanced node's first. If none responds,
/// returns the first endpoint's error.
pub async fn member_lists(client: &Client) -> Result<Vec<ListMembersResponse>> {
    let mut member_lists = Vec::new();
    let mut first_error = None;
    for (_, response) in client.list_members().await {
        match response {
            Ok(response) => member_lists.push(response),
            Err(error) => drop(first_error.get_or_insert(error)),
        }
    }

    if member_lists.is_empty() {
        return Err(first_error.map_or_else(Error::no_endpoints, Error::Call));
    }
    member_lists.sort_by_key(|response| Reverse(response.header.as_ref().map(|header| header.tree_size)));
    Ok(member_lists)
}
