//! Finds the reports that have some exchange IDs, by the index.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::question::VALUES_MAX;
use muniment_core::v1::Question;
use muniment_core::{Kind, LeafIndex};
use muniment_reader::corrections::{Correction, spelled};
use muniment_reader::reads::{get_each, is_permitted, of_kinds, scan_until};
use muniment_reader::statement::{Statement, folded_id};
use muniment_reader::{Result, Visit};

use super::Evaluator;

const REPORTS: [Kind; 3] = [Kind::AccessExecuted, Kind::DataDelivered, Kind::DeliveryAcknowledged];

/// The condition that gives the caller the right to ask for an ID.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Scope {
    Ledger,
    Provider(Vec<String>),
    Consumer(Vec<String>),
    Grant(LeafIndex),
    Submitter(u32),
}

impl Scope {
    fn question(&self, ids: &[String]) -> Question {
        let question = Question { exchanges: ids.to_vec(), ..of_kinds(&REPORTS) };

        match self {
            Self::Ledger => question,
            Self::Provider(names) => Question { providers: names.clone(), ..question },
            Self::Consumer(names) => Question { consumers: names.clone(), ..question },
            Self::Grant(leaf) => Question { authorisations: vec![leaf.0], ..question },
            Self::Submitter(bureau) => Question { submitters: vec![*bureau], ..question },
        }
    }
}

/// The IDs to look up, in the spellings that the other side may have used.
#[derive(Default)]
pub(super) struct WantedIds(BTreeMap<Scope, BTreeSet<String>>);

impl WantedIds {
    fn has(&self, id: &str) -> bool {
        let folded = folded_id(id);
        self.0.values().any(|spellings| spellings.contains(&folded))
    }
}

impl Evaluator<'_> {
    /// Visits the other reports that have shared a report's exchange ID, as far as the caller may search for them. They
    /// need not belong to the same exchange.
    pub async fn other_reports(&self, found: &LedgerRecord, visit: Visit<'_>) -> Result<()> {
        let mut ids = WantedIds::default();
        self.want_id_of(found, &mut ids);

        self.reports_with(&ids, BTreeSet::new(), BTreeSet::from([found.leaf]), visit).await
    }

    /// Visits the reports that state the exchange ID of one of these records. Those include all their copies.
    pub async fn reports_stating_ids_of(&self, records: &[LedgerRecord], visit: Visit<'_>) -> Result<()> {
        let statements = records.iter().filter_map(|found| Statement::of(found.record.as_ref()?));

        let mut ids = WantedIds::default();
        for statement in statements.filter(|statement| !statement.exchange.is_empty()) {
            for scope in self.scopes(&statement) {
                ids.0.entry(scope).or_default().insert(statement.exchange.to_owned());
            }
        }
        self.scan_ids(&ids, visit).await
    }

    /// Returns whether the record has an ID.
    pub(super) fn want_id_of(&self, found: &LedgerRecord, ids: &mut WantedIds) -> bool {
        let current = self.context.corrections.current(found);
        let Some(statement) = current.as_ref().and_then(Statement::of) else { return false };

        // A correction can state an ID that no question may have.
        let mut had = self.ids_of(found);
        had.retain(|id| Scope::Ledger.question(std::slice::from_ref(id)).check().is_ok());

        if had.is_empty() {
            return false;
        }

        for scope in self.scopes(&statement) {
            ids.0.entry(scope).or_default().extend(had.iter().flat_map(|id| spellings(id)));
        }
        true
    }

    /// Each ID that a report has had. A decision may be from before a correction.
    fn ids_of(&self, found: &LedgerRecord) -> Vec<String> {
        let Some(stated) = found.record.as_ref().and_then(Statement::of) else { return Vec::new() };
        let corrected = self.context.corrections.of(found).filter_map(new_id);

        corrected.chain([stated.exchange.to_owned()]).collect()
    }

    /// They must not depend on which grants have been read, or a result would depend on the reads before it. So a
    /// cited grant is always tried, and a member refuses that if the caller is no party.
    fn scopes(&self, statement: &Statement<'_>) -> Vec<Scope> {
        let Some(caller) = self.source.caller().filter(|_| !self.audience().reads_all) else {
            return vec![Scope::Ledger];
        };
        let parties = &self.context.owners.today;
        let [provider, consumer] = statement.parties.map(str::to_owned);

        if self.source.owns(&provider, parties) {
            vec![Scope::Provider(parties.names_of(&provider).to_vec())]
        } else if self.source.owns(&consumer, parties) {
            vec![Scope::Consumer(parties.names_of(&consumer).to_vec())]
        } else {
            statement.cited.map(Scope::Grant).into_iter().chain([Scope::Submitter(caller.0)]).collect()
        }
    }

    /// Visits each readable report that has had one of the IDs, unless it is `known`. It looks in
    /// the index, and at the `further` leaves.
    pub(super) async fn reports_with(
        &self,
        ids: &WantedIds,
        mut further: BTreeSet<LeafIndex>,
        mut known: BTreeSet<LeafIndex>,
        visit: Visit<'_>,
    ) -> Result<()> {
        let mut visit_new = |found: &LedgerRecord| {
            let has_id = self.ids_of(found).iter().any(|id| ids.has(id));
            if has_id && known.insert(found.leaf) { visit(found) } else { Ok(()) }
        };

        self.scan_ids(ids, &mut visit_new).await?;

        further.extend(self.corrected_to(ids));
        get_each(self.source, further, &mut visit_new).await
    }

    async fn scan_ids(&self, ids: &WantedIds, visit: Visit<'_>) -> Result<()> {
        for (scope, spellings) in &ids.0 {
            for batch in Vec::from_iter(spellings.clone()).chunks(VALUES_MAX) {
                let question = scope.question(batch);
                is_permitted(scan_until(self.source, question, self.basis.end, &mut *visit).await)?;
            }
        }
        Ok(())
    }

    /// The leaves that a correction gives one of the IDs. Corrected values have no index.
    pub(super) fn corrected_to(&self, ids: &WantedIds) -> impl Iterator<Item = LeafIndex> {
        let all = self.context.corrections.all();
        all.filter_map(|(target, correction)| ids.has(&new_id(correction)?).then_some(target))
    }
}

fn new_id(correction: &Correction) -> Option<String> {
    (correction.name() == "exchange").then(|| spelled("exchange", &correction.value))
}

/// The spellings of an ID that the other side may have used.
pub fn spellings(id: &str) -> [String; 3] {
    [folded_id(id), in_capitals(id), id.to_owned()]
}

/// An ID with its hexadecimal parts in upper case.
fn in_capitals(id: &str) -> String {
    let capitalise = |part: &str| {
        let capitals = part.to_ascii_uppercase();
        if folded_id(&capitals) == folded_id(part) { capitals } else { part.to_owned() }
    };
    id.split_inclusive(['/', ':', '#']).map(capitalise).collect()
}
