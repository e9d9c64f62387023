//! Reads the reports on which the finding about a flag S03 depends.
//!
//! It starts from the corrected IDs and not from the flags, since one log that reuses its IDs can have millions.

use std::collections::BTreeSet;

use muniment_client::LedgerRecord;
use muniment_core::{BureauNumber, UnixMillis};
use muniment_reader::Result;
use muniment_reader::reads::get_present;

use super::Evaluator;
use super::same_id::WantedIds;
use crate::reused_ids::ReusedIds;

impl Evaluator<'_> {
    pub(super) async fn read_reused_ids(&mut self, bureaus: BTreeSet<BureauNumber>) -> Result<()> {
        let is_for_citizen = !self.corrections.submitters.is_empty();
        if bureaus.is_empty() || is_for_citizen {
            return Ok(());
        }

        // The correction may be much older than the flag.
        self.read_corrections_since(Some(UnixMillis(0))).await?;

        for bureau in bureaus {
            let ids = self.corrected_ids(bureau).await?;

            let mut reused = ReusedIds::default();
            let mut add = |found: &LedgerRecord| {
                if found.stub.submitter == bureau {
                    reused.add(found, &self.context.corrections);
                }
                Ok(())
            };
            self.reports_with(&ids, BTreeSet::new(), BTreeSet::new(), &mut add).await?;

            self.context.reused_ids.insert(bureau, reused);
        }
        Ok(())
    }

    /// The old and new IDs of the reports whose ID a bureau has corrected. It takes a call for each report.
    async fn corrected_ids(&mut self, bureau: BureauNumber) -> Result<WantedIds> {
        let own = self.context.corrections.all().filter(|(_, correction)| correction.submitter == bureau);
        let of_ids = own.filter(|(_, correction)| correction.name() == "exchange");
        let targets = of_ids.map(|(target, _)| target).collect();

        let source = self.source;
        let mut ids = WantedIds::default();
        let mut add = |found: &LedgerRecord| {
            self.context.corrections.add_target(found);
            self.want_id_of(found, &mut ids);
            Ok(())
        };
        get_present(source, targets, &mut add).await?;

        Ok(ids)
    }
}
