//! Later disclosures of what a record kept confidential.
//!
//! The ledger accepts a `disclosed` record from any bureau about any leaf. One counts only if it has its
//! target's submitter, and the target is confidential.

use futures::TryStreamExt as _;
use muniment_client::{Client, Error, LedgerRecord, ListOptions};
use muniment_core::v1::record::Body;
use muniment_core::v1::{Disclosed, Leaf};
use muniment_core::{Kind, LeafIndex};
use muniment_proto::v1::RecordFilter;

use crate::commands::stale;

/// The disclosures that apply to a record, in leaf order.
pub(super) async fn of(client: &Client, record: &LedgerRecord) -> Result<Vec<LedgerRecord>, Error> {
    if !record.stub.confidential {
        return Ok(Vec::new());
    }
    let filter = RecordFilter {
        submitter: Some(record.stub.submitter.0),
        kinds: vec![Kind::Disclosed.number().into()],
        ..RecordFilter::default()
    };
    let from = LeafIndex(record.leaf.0.saturating_add(1));
    let later = client.list(ListOptions { from, filter: Some(filter), ..stale::list_options() });

    let target = Some(Leaf { index: record.leaf.0 });
    let applies = |later: &LedgerRecord| body(later).is_some_and(|disclosed| disclosed.target == target);
    later.try_filter(|later| std::future::ready(applies(later))).try_collect().await
}

fn body(later: &LedgerRecord) -> Option<&Disclosed> {
    match later.record.as_ref()?.body.as_ref()? {
        Body::Disclosed(disclosed) => Some(disclosed),
        _ => None,
    }
}

pub(super) fn in_words(later: &LedgerRecord) -> Option<String> {
    let disclosed = body(later)?;
    let licence = (!disclosed.licence.is_empty()).then(|| disclosed.licence.clone());
    let holder = (!disclosed.holder_tag.is_empty()).then(|| "its holder's tag".to_owned());
    let tags = disclosed.subject_tags.len();
    let subjects = (tags > 0).then(|| format!("{tags} subject tags"));
    let parts: Vec<String> = [licence, holder, subjects].into_iter().flatten().collect();
    Some(format!("by leaf {}: {}", later.leaf, parts.join(", ")))
}
