//! What was said of a record after it: corrections, and disclosures of what it kept confidential.
//!
//! The ledger takes such a record from everybody about every leaf, as it does not look earlier leaves up when it judges. So whoever
//! reads has to tell what counts: what the record's own submitter says, and a disclosure only where something was confidential.

use futures::TryStreamExt as _;
use muniment_client::{Client, Error, LedgerRecord, ListOptions};
use muniment_core::v1::record::Body;
use muniment_core::{Kind, LeafIndex};
use muniment_proto::v1::RecordFilter;

use crate::verbs::stale;

/// The records that correct or disclose something of this one, and count; ascending by leaf.
pub(super) async fn said_later(client: &Client, record: &LedgerRecord) -> Result<Vec<LedgerRecord>, Error> {
    let kinds: &[Kind] =
        if record.stub.confidential { &[Kind::Corrected, Kind::Disclosed] } else { &[Kind::Corrected] };
    let filter = RecordFilter {
        submitter: Some(record.stub.submitter.0),
        kinds: kinds.iter().map(|kind| i32::from(kind.number())).collect(),
        ..RecordFilter::default()
    };
    let from = LeafIndex(record.leaf.0.saturating_add(1));
    let later = client.list(ListOptions { from, filter: Some(filter), ..stale::list_options() });
    later.try_filter(|later| std::future::ready(target(later) == Some(record.leaf))).try_collect().await
}

/// The leaf that a record corrects or discloses.
fn target(later: &LedgerRecord) -> Option<LeafIndex> {
    let leaf = match later.record.as_ref()?.body.as_ref()? {
        Body::Corrected(corrected) => corrected.target,
        Body::Disclosed(disclosed) => disclosed.target,
        _ => None,
    };
    leaf.map(|leaf| LeafIndex(leaf.index))
}

/// What it says, in a line with its heading.
pub(super) fn line(later: &LedgerRecord) -> (&'static str, String) {
    let leaf = later.leaf;
    match later.record.as_ref().and_then(|record| record.body.as_ref()) {
        Some(Body::Corrected(corrected)) => {
            let (field, value) = (&corrected.field, &corrected.value);
            ("corrected", format!("by leaf {leaf}: {field} is {value:?}"))
        }
        Some(Body::Disclosed(disclosed)) => {
            let licence = (!disclosed.licence.is_empty()).then(|| disclosed.licence.clone());
            let holder = (!disclosed.holder_tag.is_empty()).then(|| "its holder's tag".to_owned());
            let tags = disclosed.subject_tags.len();
            let subjects = (tags > 0).then(|| format!("{tags} subject tags"));
            let said: Vec<String> = [licence, holder, subjects].into_iter().flatten().collect();
            ("disclosed", format!("by leaf {leaf}: {}", said.join(", ")))
        }
        _ => ("later", format!("leaf {leaf}")),
    }
}
