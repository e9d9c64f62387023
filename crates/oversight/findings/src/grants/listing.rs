//! Lists grants without holding more than one of them in memory.

use muniment_client::LedgerRecord;
use muniment_core::terms::cited;
use muniment_core::{Kind, LeafIndex, UnixMillis};
use muniment_reader::grant::{GrantFacts, PresentGrant};
use muniment_reader::reads::{of_kinds, scan_until};
use muniment_reader::{Error, Ledger, Result, Spool, Spooled};
use muniment_state_machine::state::entities::Authorisation;

use super::applicants::Applicants;
use super::{DECISIONS, History};
use crate::read::Evaluator;

/// Visits the first `limit` grants at or after a leaf. Each comes with its readable changes, and with its
/// state unless that is withheld.
pub async fn each_grant<E: From<Error>>(
    ledger: Ledger<'_>,
    from: LeafIndex,
    limit: usize,
    now: UnixMillis,
    mut visit: impl FnMut(
        &LedgerRecord,
        &[LedgerRecord],
        Option<(&Authorisation, &PresentGrant)>,
    ) -> Result<(), E>,
) -> Result<(), E> {
    let evaluator = Evaluator::open(&ledger, now).await?;

    let mut listing = Listing::new(from, limit);
    scan_until(&ledger, of_kinds(&DECISIONS), evaluator.basis.end, &mut |found| listing.add(found)).await?;

    let is_foreign = |history: &History| history.is_foreign_to(&ledger, &evaluator.context.owners.today);

    let mut facts = GrantFacts::default();
    listing.each::<Error>(is_foreign, |_, _, known| {
        known.into_iter().for_each(|known| facts.want(known, now));
        Ok(())
    })?;
    facts.read(ledger).await?;

    listing.each(is_foreign, |found, changes, known| {
        let present = known.map(|known| facts.present(known, now));
        visit(found, changes, known.zip(present.as_ref()))
    })
}

struct Listing {
    from: LeafIndex,
    limit: usize,
    /// The grants to list, ascending.
    leaves: Vec<LeafIndex>,
    /// Their records, by grant and by whether it is the grant's own.
    records: Spool<(LeafIndex, bool), Spooled>,
    applicants: Applicants,
    /// The last change of any grant that is withheld.
    last_withheld: Option<LeafIndex>,
}

impl Listing {
    fn new(from: LeafIndex, limit: usize) -> Self {
        let applicants = Applicants::default();
        Self { from, limit, leaves: Vec::new(), records: Spool::new(), applicants, last_withheld: None }
    }

    /// A reader that is no party of a grant may lack one of its changes, so it gets no state if any is withheld.
    fn each<E: From<Error>>(
        &mut self,
        is_foreign: impl Fn(&History) -> bool,
        mut visit: impl FnMut(&LedgerRecord, &[LedgerRecord], Option<&Authorisation>) -> Result<(), E>,
    ) -> Result<(), E> {
        // The changes to a grant come before the grant itself.
        let mut changes = Vec::new();

        self.records.each(|spooled| {
            let found = LedgerRecord::try_from(spooled)?;
            if found.stub.kind != Kind::AuthorisationGranted.number() {
                changes.push(found);
                return Ok(());
            }

            let changes = std::mem::take(&mut changes);
            let Some(mut history) = History::new(&found, self.applicants.of(&found)) else {
                return visit(&found, &changes, None);
            };
            changes.iter().for_each(|change| history.add(change));

            let is_outdated = Some(found.leaf) < self.last_withheld && is_foreign(&history);
            visit(&found, &changes, (!is_outdated).then(|| history.latest()))
        })
    }

    fn add(&mut self, found: &LedgerRecord) -> Result<()> {
        if found.stub.kind == Kind::SharingApplied.number() {
            self.applicants.add(found);
        } else if found.stub.kind == Kind::AuthorisationGranted.number() {
            if found.leaf >= self.from && self.leaves.len() < self.limit {
                self.leaves.push(found.leaf);
                self.records.push((found.leaf, true), &found.into())?;
            }
        } else if found.is_withheld() {
            self.last_withheld = Some(found.leaf);
        } else if let Some(grant) = found.record.as_ref().and_then(cited)
            && self.leaves.binary_search(&grant).is_ok()
        {
            self.records.push((grant, false), &found.into())?;
        }
        Ok(())
    }
}
