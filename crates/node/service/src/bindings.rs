//! When this bureau's bound keys and all outside certificates expire.
//!
//! Nothing else would notice: a bound key is used only while this member is down, and an outside bureau has no
//! monitoring of its own.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use muniment_core::v1::record::Body;
use muniment_core::{BureauNumber, Hash, Kind, LeafIndex, UnixMillis, v1};
use muniment_raft::LedgerView;
use muniment_state_machine::Scope;
use muniment_state_machine::state::entities::Certificate;
use muniment_state_machine::state::period::Period;

use crate::read::blocking_for_node;
use crate::read::leaf_reader::LeafReader;
use crate::read::list_records::ScanLimits;
use crate::read::search::search;
use crate::read::secondary_index::DAY_MS;
use crate::refused::ApiResult;
use crate::service::Service;

const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// How long an expired binding is still reported.
const EXPIRED_KEPT_MS: u64 = 30 * DAY_MS;
const BINDINGS_MAX: usize = 2_000;
const PAGE: ScanLimits = ScanLimits { records: 256, bytes: usize::MAX };

/// The bindings among the leaves that have been searched.
#[derive(Clone, Default)]
struct Bindings {
    /// The holder of each certificate, by bureau and fingerprint.
    holders: BTreeMap<(BureauNumber, [u8; 32]), String>,
    searched_leaves: u64,
    /// How many records of bindings the index had counted when the last search ended.
    searched_count: u64,
}

/// Keeps the metrics current. Never returns.
pub(crate) async fn follow(service: Arc<Service>) {
    let mut bindings = Bindings::default();

    loop {
        let mut updated = bindings.clone();
        let service = Arc::clone(&service);

        match blocking_for_node(move || updated.update(&service).map(|()| updated)).await {
            Ok(updated) => bindings = updated,
            Err(error) => tracing::debug!(?error, "cannot read the bound keys yet"),
        }

        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

impl Bindings {
    /// Reads no leaf unless the ledger has a new binding. It blocks.
    fn update(&mut self, service: &Service) -> ApiResult<()> {
        let counts = service.index.present_counts();
        let count = counts.kinds.get(&Kind::CertificateBound.number()).copied().unwrap_or_default();

        while self.searched_count != count && !service.is_stopping() {
            let view = service.node.view()?;
            if self.searched_leaves < view.size.0 {
                self.search_page(service, &view)?;
            }
            if self.searched_leaves >= view.size.0 {
                self.searched_count = count;
            }
        }

        let view = service.node.view()?;
        service.metrics.bindings(self.latest_by_holder(&view, service.bureau)?);
        Ok(())
    }

    fn search_page(&mut self, service: &Service, view: &LedgerView) -> ApiResult<()> {
        let kinds = vec![Kind::CertificateBound.number().into()];
        let question = v1::Question { kinds, ..Default::default() };
        let range = LeafIndex(self.searched_leaves)..view.size.next_leaf();
        let found = search(&service.index, view, &question, Scope::Ledger, range, PAGE)?;

        let reader = LeafReader::of_node(view, &service.index);
        for leaf in found.leaves {
            let (_, _, record) = reader.decoded(leaf, &reader.stub(leaf)?)?;
            let Some(v1::Record { submitter, body: Some(Body::CertificateBound(bound)), .. }) = record else {
                continue;
            };
            let Ok(fingerprint) = bound.fingerprint[..].try_into() else { continue };

            let is_outside = bound.bureau != submitter;
            let is_own_key = bound.bureau == service.bureau.0 && !bound.admission_key.is_empty();
            let holder = match (is_outside, is_own_key) {
                (true, _) => format!("outside/{}", bound.bureau),
                (false, true) => service_name(&bound).unwrap_or_else(|| Hash(fingerprint).to_string()),
                (false, false) => continue,
            };

            let certificate = (BureauNumber(bound.bureau), fingerprint);
            if validity(view, &certificate)?.is_some() && self.holders.len() < BINDINGS_MAX {
                self.holders.insert(certificate, holder);
            }
        }

        self.searched_leaves = found.until.0;
        Ok(())
    }

    /// The validity of each holder's last binding, which replaces its earlier ones.
    fn latest_by_holder(&self, view: &LedgerView, own: BureauNumber) -> ApiResult<BTreeMap<String, Period>> {
        let mut latest: BTreeMap<String, Period> = BTreeMap::new();

        for (certificate @ (bureau, _), holder) in &self.holders {
            let has_joined = *bureau != own && view.state.members().by_number(*bureau).is_some();
            let Some(valid) = validity(view, certificate)?.filter(|_| !has_joined) else { continue };

            if latest.get(holder).is_none_or(|known| known.until < valid.until) {
                latest.insert(holder.clone(), valid);
            }
        }

        Ok(latest)
    }
}

/// `None` if nobody has to renew the binding: it is only proposed, is revoked, or expired long ago.
fn validity(view: &LedgerView, certificate: &(BureauNumber, [u8; 32])) -> ApiResult<Option<Period>> {
    let bound = view.state.read(|state| state.get::<Certificate>(certificate).cloned())?;
    let long_ago = UnixMillis(Service::now().0.saturating_sub(EXPIRED_KEPT_MS));

    let in_use = bound.filter(|bound| bound.revoked_from.is_none() && bound.valid.until > long_ago);
    Ok(in_use.map(|bound| bound.valid))
}

/// The name that `muniment key bind` recorded, if a label can hold it without escaping.
fn service_name(bound: &v1::CertificateBound) -> Option<String> {
    let name = bound.system.strip_prefix("system:")?;
    let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));

    is_plain.then(|| format!("client/{name}"))
}
