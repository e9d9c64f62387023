//! That a body is withheld is one member's word. This compares it with a quorum's answer.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::LeafIndex;
use muniment_core::limits::IDENTIFIER_BYTES_MAX;
use muniment_core::parties::Entry;
use muniment_core::question::VALUES_MAX;
use muniment_core::v1::{Period, Question};

use crate::{Error, Result, Source};

/// The withheld leaves of a list.
#[derive(Debug, Default)]
pub struct Withholding {
    leaves: Vec<LeafIndex>,
    kinds: BTreeSet<u32>,
    /// Each submitter's first leaf.
    submitters: BTreeMap<u32, LeafIndex>,
    accepted: Option<Period>,
}

impl Withholding {
    /// Adds the list's next record, if it is withheld. The client has checked a deleted one against the floor.
    pub fn add(&mut self, found: &LedgerRecord) {
        if !found.is_withheld() || found.is_deleted() {
            return;
        }

        self.leaves.push(found.leaf);
        self.kinds.insert(found.stub.kind.into());
        self.submitters.entry(found.stub.submitter.0).or_insert(found.leaf);

        let accepted_ms = found.stub.accepted_at.0;
        let from_ms = self.accepted.map_or(accepted_ms, |period| period.from_ms);
        self.accepted = Some(Period { from_ms, to_ms: accepted_ms + 1 });
    }

    /// No question has a prefix, so `own_names` should include the names that have been seen under one.
    pub async fn check(&self, ledger: &dyn Source, reads_all: bool, own_names: &[&String]) -> Result<()> {
        let Some(first) = self.leaves.first() else { return Ok(()) };

        if reads_all {
            return Err(Error::WronglyWithheld(*first));
        }
        let whole_bureau = ledger.caller().filter(|_| ledger.acts_for().is_none());
        if let Some(own) = whole_bureau.and_then(|caller| self.submitters.get(&caller.0)) {
            return Err(Error::WronglyWithheld(*own));
        }

        // A correction can state a name of any length.
        let is_askable =
            |name: &&String| Entry(name).prefix().is_none() && name.len() <= IDENTIFIER_BYTES_MAX;
        let names = own_names.iter().copied().filter(is_askable).cloned().collect();

        let mut compare = |found: &LedgerRecord| {
            let was_withheld = self.leaves.binary_search(&found.leaf).is_ok();
            if was_withheld && !found.is_withheld() {
                return Err(Error::WronglyWithheld(found.leaf));
            }
            Ok(())
        };
        for question in by_names(&names, &self.narrowest_question()) {
            ledger.scan(question, &mut compare).await?;
        }
        Ok(())
    }

    fn narrowest_question(&self) -> Question {
        let by_time = Question { accepted: self.accepted, ..Question::default() };
        let narrow = Question {
            kinds: self.kinds.iter().copied().collect(),
            submitters: self.submitters.keys().copied().collect(),
            ..by_time.clone()
        };

        if narrow.check().is_ok() { narrow } else { by_time }
    }
}

/// The questions for the matches of `within` that have one of some names as provider or consumer.
pub fn by_names(names: &BTreeSet<String>, within: &Question) -> Vec<Question> {
    let mut questions = Vec::new();

    for names in Vec::from_iter(names.iter().cloned()).chunks(VALUES_MAX) {
        questions.push(Question { providers: names.to_vec(), ..within.clone() });
        questions.push(Question { consumers: names.to_vec(), ..within.clone() });
    }
    questions
}
