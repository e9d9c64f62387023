//! The kept records as a [`Source`]. It gives an evaluator all that can change their results, and leaves out the rest.

use std::collections::{BTreeMap, BTreeSet};
use std::future::ready;
use std::sync::{Mutex, MutexGuard, PoisonError};

use futures::FutureExt as _;
use futures::future::BoxFuture;
use muniment_client::LedgerRecord;
use muniment_core::follow_up::ToldClosing;
use muniment_core::v1::{Period, Question};
use muniment_core::{ActsFor, BureauNumber, Kind, LeafIndex, UnixMillis};
use muniment_findings::exchanges::Days;
use muniment_findings::read::sort_of_report;
use muniment_proto::v1::{CheckAccessRequest, CheckAccessResponse, LicenceStatus};
use muniment_reader::reads::scan_until;
use muniment_reader::{Basis, DAY_MS, Directory, Result, Source, Visit, VisitWhile};
use prost::Message as _;

use super::reach::id_hash;
use super::rows::{Rows, Shelf};
use super::{BATCH_RECORDS, Scene};

/// The sort of the kept records that report no exchange.
pub(super) const OTHER_KINDS: u64 = 2;

/// What a member has said about licences, by the encoded request.
pub(super) type Checks = BTreeMap<Vec<u8>, Option<u64>>;

/// The flags in a response, if it knows the licence.
pub(super) fn told_flags(response: Option<&CheckAccessResponse>) -> Option<u64> {
    let known = response
        .filter(|told| !matches!(told.licence_status(), LicenceStatus::Unspecified | LicenceStatus::Unknown));
    Some(known?.verdict.as_ref()?.bits)
}

pub(super) struct Kept<'a> {
    pub(super) scene: &'a Scene<'a>,
    end: LeafIndex,
    rows: Mutex<&'a mut Rows>,
    checks: Mutex<Checks>,
}

impl<'a> Kept<'a> {
    pub(super) fn new(scene: &'a Scene<'a>, rows: &'a mut Rows, end: LeafIndex) -> Self {
        Self { scene, end, rows: Mutex::new(rows), checks: Mutex::default() }
    }

    pub(super) fn rows(&self) -> MutexGuard<'_, &'a mut Rows> {
        self.rows.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The checks that readers have made.
    pub(super) fn checks(&self) -> MutexGuard<'_, Checks> {
        self.checks.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn answer(&self, question: &Question, visit: Visit<'_>) -> Result<()> {
        let kinds = Vec::from_iter(question.kinds.iter().filter_map(|kind| u8::try_from(*kind).ok()));
        let first_shelf = kinds.first().copied().and_then(Shelf::of_kind);
        let shelf = first_shelf.filter(|_| kinds.iter().all(|kind| Shelf::of_kind(*kind) == first_shelf));

        if !question.exchanges.is_empty() {
            let ids = BTreeSet::from_iter(question.exchanges.iter().map(|id| id_hash(id)));
            ids.into_iter().try_for_each(|id| self.rows().kept_by_id(&[id], visit))
        } else if let [grant] = question.authorisations[..] {
            self.copy_reports(grant, question).await?;
            self.rows().records(&Shelf::Recounted.key(&[grant]), visit)
        } else if let Some(period) = question.occurred {
            self.by_days(Days::between(period.from_ms, period.to_ms.saturating_sub(1)), &kinds, visit)
        } else if question.flags_any != 0 {
            // An evaluator looks among the flagged retries only for those that are named.
            self.rows().records(&Shelf::Named.key(&[]), visit)
        } else if let Some(shelf) = shelf {
            self.rows().records(&shelf.key(&[]), visit)
        } else {
            scan_until(self.scene.ledger, question.clone(), Some(self.end), visit).await.map(drop)
        }
    }

    /// Visits each record once, on the first of these days that it touches.
    fn by_days(&self, days: Days, kinds: &[u8], visit: Visit<'_>) -> Result<()> {
        let sort_of = |kind: &u8| sort_of_report(*kind).map_or(OTHER_KINDS, |sort| sort as u64);
        let is_wanted = |sort: &u64| kinds.is_empty() || kinds.iter().any(|kind| sort_of(kind) == *sort);

        for sort in (0..=OTHER_KINDS).filter(is_wanted) {
            for day in days.each() {
                self.rows().records(&Shelf::Kept.key(&[sort, day]), &mut |found| {
                    let first_day = days.first.max(found.stub.occurred_at.0 / DAY_MS);
                    if first_day == day { visit(found) } else { Ok(()) }
                })?;
            }
        }
        Ok(())
    }

    /// A recount needs a grant's folded reports too. This fetches those that earlier recounts have not.
    async fn copy_reports(&self, grant: u64, question: &Question) -> Result<()> {
        let key = Shelf::RecountedUntil.key(&[grant]);
        let (copied_end, mut last_ms): (LeafIndex, u64) = self.rows().get(&key)?.unwrap_or_default();
        if copied_end == self.end {
            return Ok(());
        }

        let from_ms = question.accepted.map_or(0, |period| period.from_ms).max(last_ms);
        let newer = Question { accepted: Some(Period { from_ms, to_ms: 0 }), ..question.clone() };
        let mut copy = |found: &LedgerRecord| {
            last_ms = found.stub.accepted_at.0;

            let mut rows = self.rows();
            rows.put(Shelf::Recounted.key(&[grant, found.leaf.0]), found);
            if rows.uncommitted() >= BATCH_RECORDS { rows.commit() } else { Ok(()) }
        };
        scan_until(self.scene.ledger, newer, Some(self.end), &mut copy).await?;

        self.rows().put(key, &(self.end, last_ms));
        Ok(())
    }
}

impl Source for Kept<'_> {
    fn scan_while<'a>(&'a self, question: Question, visit: VisitWhile<'a>) -> BoxFuture<'a, Result<Basis>> {
        async move {
            // Index terms take long to compute, and most questions have none.
            let has_terms = !question.term_lists().is_empty();
            let mut has_ended = false;
            let mut visit_match = |found: &LedgerRecord| {
                let matches = question.admits(&found.stub)
                    && (!has_terms || question.matches(&found.stub, found.record.as_ref()));
                if matches && !has_ended {
                    has_ended = visit(found)?.is_break();
                }
                Ok(())
            };

            self.answer(&question, &mut visit_match).await?;
            Ok(Basis { end: Some(self.end), ..Basis::default() })
        }
        .boxed()
    }

    fn confidential<'a>(&'a self, kinds: &'a [Kind], visit: Visit<'a>) -> BoxFuture<'a, Result<()>> {
        self.scene.ledger.confidential(kinds, visit)
    }

    fn get(&self, leaf: LeafIndex) -> BoxFuture<'_, Result<LedgerRecord>> {
        let of_case = self.rows().get(&Shelf::OfCases.key(&[leaf.0])).transpose();
        let known = of_case.or_else(|| self.rows().record(leaf).transpose());
        known.map_or_else(|| self.scene.ledger.get(leaf), |found| ready(found).boxed())
    }

    fn floor(&self) -> BoxFuture<'_, Result<UnixMillis>> {
        ready(Ok(self.scene.floor)).boxed()
    }

    fn check(&self, request: CheckAccessRequest) -> BoxFuture<'_, Result<Option<CheckAccessResponse>>> {
        async move {
            let encoded = request.encode_to_vec();
            let response = self.scene.ledger.check(request).await?;

            self.checks().insert(encoded, told_flags(response.as_ref()));
            Ok(response)
        }
        .boxed()
    }

    fn told_closing(&self, closing: LeafIndex) -> BoxFuture<'_, Result<Option<ToldClosing>>> {
        ready(self.rows().get(&Shelf::ToldClosings.key(&[closing.0]))).boxed()
    }

    fn directory(&self) -> BoxFuture<'_, Result<Directory>> {
        self.scene.ledger.directory()
    }

    fn caller(&self) -> Option<BureauNumber> {
        Some(self.scene.bureau)
    }

    fn acts_for(&self) -> Option<&ActsFor> {
        self.scene.ledger.acts_for()
    }

    fn now(&self) -> UnixMillis {
        self.scene.now
    }

    fn may_be_stale(&self) -> bool {
        false
    }
}
