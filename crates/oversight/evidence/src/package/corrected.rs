//! A package's reports with their corrections, as every reader of the ledger applies them.

use muniment_client::LedgerRecord;
use muniment_core::receipt::Receipt;
use muniment_core::v1::Record;
use muniment_core::verify::Proven;
use muniment_core::{Kind, LeafIndex};

use super::Package;
use super::entry::Entry;
use super::parties::parties;
use crate::Fault;

impl Package {
    /// Reads the corrections again. Notes the parties and data sets that they bring in, and which records then match.
    pub(super) fn apply_corrections(&mut self) -> Result<(), Fault> {
        for (leaf, _) in self.records.iter().filter(|(_, row)| row.kind == Kind::Corrected.number()) {
            let correction = self.found(*leaf)?;
            self.corrections.add(&correction);
        }

        // Backwards, because the corrections of a retry apply to the first report.
        let corrected = self.records.iter().rev().filter(|(_, row)| !row.corrected_by.is_empty());
        for leaf in Vec::from_iter(corrected.map(|(leaf, _)| *leaf)) {
            let target = self.found(leaf)?;
            self.corrections.add_target(&target);

            let in_effect = self.corrections.in_effect(&target);
            self.parties.extend(parties(in_effect.record.as_ref()));
            self.catalogue.add(leaf, target.stub.submitter, in_effect.record.as_ref());

            let is_match = self.is_match(&target);
            self.records.entry(leaf).and_modify(|row| row.is_match = is_match);
        }
        Ok(())
    }

    /// The question is only about the leaves that its answer covers.
    fn is_match(&self, found: &LedgerRecord) -> bool {
        let Some(answer) = &self.answer else { return false };
        let is_covered = found.leaf.0 < answer.checkpoint().checkpoint.body.size.0;

        let questions = std::slice::from_ref(answer.question());
        is_covered && self.corrections.matches(questions, found, self.records[&found.leaf].is_in_answer)
    }

    /// A report with the package's corrections of it, or any other record as it is.
    pub(crate) fn in_effect(&self, proven: &Proven) -> Result<Option<Record>, Fault> {
        if self.records[&proven.index].corrected_by.is_empty() {
            return Ok(proven.record.clone());
        }
        Ok(self.corrections.in_effect(&self.found(proven.index)?).into_owned().record)
    }

    fn found(&self, leaf: LeafIndex) -> Result<LedgerRecord, Fault> {
        let (proven, _) = self.receipt(leaf)?;
        let entry = Entry::Receipt(leaf);
        let receipt = Receipt::decode(&self.files.read(entry)?)
            .map_err(|error| Fault::malformed(error).in_file(entry))?;

        Ok(LedgerRecord {
            leaf,
            stub: proven.stub,
            content: receipt.leaf.content,
            record_digest: proven.record_digest,
            included_in: Some(proven.checkpoint.size),
            record: proven.record,
        })
    }
}
