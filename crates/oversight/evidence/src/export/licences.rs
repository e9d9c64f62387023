//! The decisions that a licence's flags rest on. A use does not cite them.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::{Client, LedgerRecord};
use muniment_core::question::VALUES_MAX;
use muniment_core::v1::Question;
use muniment_core::{Kind, LeafIndex};
use muniment_findings::licences::flagged_use;
use muniment_reader::licence_records::decided_licence;
use muniment_reader::reads::of_kinds;
use muniment_state_machine::rules::LICENCE_DECISIONS;

use super::Options;
use crate::{Error, Result};

/// The licences that selected uses have a flag for, by issuer.
#[derive(Debug, Default)]
pub(super) struct Licences(BTreeMap<String, BTreeSet<String>>);

impl Licences {
    pub(super) fn add(&mut self, found: &LedgerRecord) {
        if let Some(used) = flagged_use(found) {
            self.0.entry(used.issuer.clone()).or_default().insert(used.licence.clone());
        }
    }

    /// Visits each decision with a leaf that groups it: a licence's changes are one group, and its issue
    /// another. Returns a warning if some issue was not found.
    pub(super) async fn read(
        self,
        client: &Client,
        options: &Options<'_>,
        mut visit: impl FnMut(&LedgerRecord, LeafIndex),
    ) -> Result<Option<String>> {
        if self.0.is_empty() {
            return Ok(None);
        }

        let bureaus = Box::pin(client.parties(options.freshness)).await?.bureaus;
        let mut lacking = 0;
        for (issuer, licences) in self.0 {
            let own_names =
                bureaus.iter().map(|bureau| &bureau.own_names).find(|names| names.contains(&issuer));
            let providers = own_names.cloned().unwrap_or_else(|| vec![issuer]);
            let mut issues = BTreeSet::new();
            let mut roots = BTreeMap::new();

            for licences in Vec::from_iter(licences.iter().cloned()).chunks(VALUES_MAX) {
                let question = Question {
                    providers: providers.clone(),
                    licences: licences.to_vec(),
                    ..of_kinds(&LICENCE_DECISIONS)
                };
                let mut answer = match options.ask(client, question.clone()).await {
                    // A department can have recorded only its own licences.
                    Err(Error::Read(error)) if error.is_not_permitted() && client.acts_for().is_some() => {
                        break;
                    }
                    // A bureau without the right may still have recorded the licence itself.
                    Err(Error::Read(error))
                        if error.is_not_permitted()
                            && let Some(own) = client.bureau() =>
                    {
                        options.ask(client, Question { submitters: vec![own.0], ..question }).await?
                    }
                    answer => answer?,
                };

                while let Some(page) = answer.next_page().await? {
                    for found in &page.records {
                        let Some((_, licence)) = decided_licence(found) else { continue };

                        if found.stub.kind == Kind::LicenceIssued.number() {
                            issues.insert(licence.clone());
                            visit(found, found.leaf);
                        } else {
                            visit(found, *roots.entry(licence.clone()).or_insert(found.leaf));
                        }
                    }
                }
            }
            lacking += licences.len().saturating_sub(issues.len());
        }

        Ok((lacking > 0).then(|| {
            format!(
                "the package lacks the issue and the changes of {lacking} licences whose use is flagged, because they are \
                 withheld from you or confidential: ask the issuer's bureau or an auditor to export them"
            )
        }))
    }
}
