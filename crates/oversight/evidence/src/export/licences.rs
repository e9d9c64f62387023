//! The decisions about the licences that a package's records name. Neither a use nor a decision cites the others.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::{Answer, Client, LedgerRecord};
use muniment_core::question::VALUES_MAX;
use muniment_core::v1::Question;
use muniment_core::{Kind, LeafIndex};
use muniment_reader::licence_records::{decided_licence, issuer_and_licence};
use muniment_reader::reads::of_kinds;
use muniment_reader::{Ledger, Parties, Proof, Source as _};
use muniment_state_machine::rules::LICENCE_DECISIONS;

use super::Options;
use crate::{Error, Result};

/// A warning names at most so many confidential decisions.
const NAMED_MAX: usize = 10;

/// The licences that selected records name, by issuer and number.
#[derive(Debug, Default)]
pub(super) struct Licences(BTreeMap<String, BTreeMap<String, NamedLicence>>);

#[derive(Debug, Default)]
struct NamedLicence {
    /// Whether a selected decision about it is confidential. Only then are its other confidential ones added.
    is_confidential: bool,
    /// Whether the package has its issue.
    has_issue: bool,
    /// Its first decision that is no issue.
    first_change: Option<LeafIndex>,
}

impl NamedLicence {
    /// Notes a decision, and returns the leaf that groups it: a licence's changes are one group, and each issue
    /// another.
    fn add_decision(&mut self, found: &LedgerRecord) -> LeafIndex {
        if found.stub.kind == Kind::LicenceIssued.number() {
            self.has_issue = true;
            return found.leaf;
        }
        *self.first_change.get_or_insert(found.leaf)
    }
}

impl Licences {
    pub(super) fn add(&mut self, found: &LedgerRecord) {
        let Some((issuer, number)) = issuer_and_licence(found) else { return };
        let licence = self.0.entry(issuer.clone()).or_default().entry(number.clone()).or_default();

        if decided_licence(found).is_some() {
            licence.add_decision(found);
            licence.is_confidential |= found.stub.confidential;
        }
    }

    /// Visits each decision with the leaf that groups it. Returns warnings about the decisions that are left out.
    pub(super) async fn read(
        mut self,
        client: &Client,
        options: &Options<'_>,
        mut visit: impl FnMut(&LedgerRecord, LeafIndex) + Send,
    ) -> Result<Vec<String>> {
        if self.0.is_empty() {
            return Ok(Vec::new());
        }

        let parties = Parties::read(client, options.freshness).await?;
        Box::pin(self.read_open(client, options, &parties, &mut visit)).await?;
        let left_out = Box::pin(self.read_confidential(client, options, &parties, &mut visit)).await?;

        let lacking = self.0.values().flat_map(BTreeMap::values).filter(|licence| !licence.has_issue).count();
        let no_issue = (lacking > 0).then(|| {
            format!(
                "the package lacks the issue and the changes of {lacking} licences, because they are withheld from you, \
                 confidential or not recorded: ask the issuer's bureau or an auditor to export them"
            )
        });
        let confidential = (!left_out.is_empty()).then(|| {
            let named = Vec::from_iter(left_out.iter().take(NAMED_MAX).map(LeafIndex::to_string)).join(", ");
            format!(
                "the package lacks {} confidential decisions about its licences, such as leaf {named}: if the recipient \
                 may read them, export them with --leaf",
                left_out.len()
            )
        });
        Ok(no_issue.into_iter().chain(confidential).collect())
    }

    async fn read_open(
        &mut self,
        client: &Client,
        options: &Options<'_>,
        parties: &Parties,
        visit: &mut (impl FnMut(&LedgerRecord, LeafIndex) + Send),
    ) -> Result<()> {
        for (issuer, licences) in &mut self.0 {
            for numbers in Vec::from_iter(licences.keys().cloned()).chunks(VALUES_MAX) {
                let question = Question {
                    providers: parties.names_of(issuer).to_vec(),
                    licences: numbers.to_vec(),
                    ..of_kinds(&LICENCE_DECISIONS)
                };
                let Some(mut answer) = ask_if_permitted(client, options, question).await? else { break };

                while let Some(page) = answer.next_page().await? {
                    for found in &page.records {
                        let licence = decided_licence(found).and_then(|(_, number)| licences.get_mut(number));
                        if let Some(licence) = licence {
                            visit(found, licence.add_decision(found));
                        }
                    }
                }
            }
        }
        Ok(())
    }

    /// No question by licence finds a confidential decision. Returns those that are left out, since a package is made
    /// to be passed on.
    async fn read_confidential(
        &mut self,
        client: &Client,
        options: &Options<'_>,
        parties: &Parties,
        visit: &mut (impl FnMut(&LedgerRecord, LeafIndex) + Send),
    ) -> Result<BTreeSet<LeafIndex>> {
        let mut left_out = BTreeSet::new();
        let mut add = |found: &LedgerRecord| {
            let Some((issuer, number)) = decided_licence(found) else { return Ok(()) };

            for name in parties.names_of(issuer) {
                match self.0.get_mut(name).and_then(|licences| licences.get_mut(number)) {
                    Some(licence) if licence.is_confidential => visit(found, licence.add_decision(found)),
                    Some(_) => left_out.extend([found.leaf]),
                    None => {}
                }
            }
            Ok(())
        };

        let ledger = Ledger { client, freshness: options.freshness, proof: Proof::List };
        ledger.confidential(&LICENCE_DECISIONS, &mut add).await?;
        Ok(left_out)
    }
}

/// A bureau that may not ask by the issuer's name can still have recorded the licence itself. A department can have
/// recorded only its own licences.
async fn ask_if_permitted(
    client: &Client,
    options: &Options<'_>,
    question: Question,
) -> Result<Option<Answer>> {
    let whole_bureau = client.bureau().filter(|_| client.acts_for().is_none());
    let of_own_records = whole_bureau.map(|own| Question { submitters: vec![own.0], ..question.clone() });

    for question in [question].into_iter().chain(of_own_records) {
        match options.ask(client, question).await {
            Err(Error::Read(error)) if error.is_not_permitted() => {}
            answer => return answer.map(Some),
        }
    }
    Ok(None)
}
