//! Legal holds, which keep reports through a deletion (`docs/operate/retention.md`).

use std::collections::BTreeSet;

use muniment_client::Client;
use muniment_core::limits::REPEATED_MAX;
use muniment_core::retention::{CLASS, HOLD_MARGIN_MS};
use muniment_core::v1::record::Body;
use muniment_core::v1::{Leaf, LegalHoldLifted, LegalHoldSet};
use muniment_core::{Kind, LeafIndex};
use muniment_proto::header::Freshness;
use muniment_proto::record_filter::RecordName;
use muniment_proto::v1::{self, DeletionPreview, HoldPreview, ListHoldsRequest, OpenHold};
use muniment_reader::words::kind_name;

use crate::RefusalKind::{Invalid, NotPermitted, Unknown};
use crate::{Draft, Error, Result, Sharing};

/// The reports that a new hold is to keep, as they were typed.
#[derive(Clone, Debug)]
pub enum HoldScope {
    /// The reports about a data set.
    DataSet {
        /// Its code or title.
        name: String,
        /// The providing bureau or party, if several have a data set of that name.
        provider: Option<String>,
    },
    /// The reports that cite a grant.
    Grant(LeafIndex),
    /// Single reports.
    Leaves(BTreeSet<LeafIndex>),
}

/// The open legal holds and cases that the caller may see, as one of its bureau's nodes states them.
#[derive(Clone, Debug, Default)]
pub struct OpenHolds {
    /// Ascending by leaf.
    pub holds: Vec<OpenHold>,
    /// What that node would delete. Only its administrators get this, and only for a floor.
    pub deletion: Option<DeletionPreview>,
}

impl OpenHolds {
    /// Reads all pages. A `floor_ms` of 0 asks for no preview of a deletion.
    pub async fn read(
        client: &Client,
        freshness: Freshness,
        floor_ms: u64,
    ) -> Result<Self, muniment_client::Error> {
        let mut request = ListHoldsRequest { stale_ok: freshness.into(), floor_ms, ..Default::default() };
        let mut all = Self::default();

        loop {
            let page = client.holds(request.clone()).await?;
            all.holds.extend(page.holds);
            all.deletion = all.deletion.or(page.deletion);

            let Some(next) = page.next_leaf_index.filter(|next| *next > request.from_leaf_index) else {
                return Ok(all);
            };
            request = ListHoldsRequest { from_leaf_index: next, floor_ms: 0, ..request };
        }
    }
}

impl Sharing<'_> {
    /// Drafts a legal hold, and returns it with what it selects today.
    ///
    /// # Errors
    /// If a name is unknown or ambiguous, a leaf is no report, or the hold would keep nothing.
    pub async fn set_hold(&self, scope: HoldScope, ground: String) -> Result<(Draft, HoldPreview)> {
        let mut hold = LegalHoldSet { ground, ..LegalHoldSet::default() };
        match scope {
            HoldScope::DataSet { name, provider } => {
                let provider = provider.map(|provider| self.find_provider(&provider)).transpose()?;
                hold.data_set = self.data_set(&name, provider).await?.0;
            }
            HoldScope::Grant(grant) => hold.authorisation = Some(Leaf { index: grant.0 }),
            HoldScope::Leaves(leaves) => {
                self.ensure_reports(&leaves).await?;
                hold.leaves = leaves.into_iter().map(|leaf| leaf.0).collect();
            }
        }

        // No page of other holds is wanted.
        let request =
            ListHoldsRequest { draft: Some(hold.clone()), from_leaf_index: u64::MAX, ..Default::default() };
        let preview = self.client.holds(request).await?.draft;
        let preview =
            preview.ok_or_else(|| Error::Unreadable("the node did not preview the hold".to_owned()))?;

        if preview.reports == 0 {
            return Err(Unknown.because(format!(
                "nothing was recorded: a hold on {} would keep no report that you may read. Find the reports with \
                 `muniment query`",
                selection_in_words(&hold)
            )));
        }
        Ok((self.draft(Body::LegalHoldSet(hold)), preview))
    }

    /// Fails unless each leaf is a report, or a correction, which stands for its report.
    async fn ensure_reports(&self, leaves: &BTreeSet<LeafIndex>) -> Result<()> {
        if leaves.len() > REPEATED_MAX {
            return Err(Invalid.because(format!(
                "a hold names at most {REPEATED_MAX} leaves, not {}: set several, or hold their grant or data set",
                leaves.len()
            )));
        }

        for leaf in leaves {
            let stub = self.client.get(RecordName::Leaf(*leaf), Freshness::Linearizable).await?.stub;
            if stub.class == CLASS || stub.kind == Kind::Corrected.number() {
                continue;
            }

            let remedy = if stub.kind == Kind::AuthorisationGranted.number() {
                format!("for the reports that cite this grant, give --authorisation {leaf}")
            } else {
                "leave it out".to_owned()
            };
            return Err(Invalid.because(format!(
                "nothing was recorded: leaf {leaf} is of the kind {}, which is never deleted; {remedy}",
                kind_name(stub.kind)
            )));
        }
        Ok(())
    }

    /// Drafts the end of a legal hold.
    ///
    /// # Errors
    /// If the leaf is no open hold of the caller's bureau.
    pub async fn lift_hold(&self, leaf: LeafIndex, ground: String) -> Result<Draft> {
        let request = ListHoldsRequest { from_leaf_index: leaf.0, ..Default::default() };
        let first = self.client.holds(request).await?.holds.into_iter().next();
        let hold = first.filter(|hold| hold.leaf_index == leaf.0 && hold.kind() == v1::Kind::LegalHoldSet);
        let Some(hold) = hold else {
            return Err(
                Unknown.because(format!("leaf {leaf} is no open legal hold: see `muniment hold list`"))
            );
        };

        if hold.submitter != self.bureau()?.0 {
            let owner = self.bureaus.label(hold.submitter);
            return Err(NotPermitted.because(format!("only {owner}, which set hold {leaf}, can lift it")));
        }

        let set = self.client.get(RecordName::Leaf(leaf), Freshness::Linearizable).await?;
        let lifted = LegalHoldLifted { hold: Some(Leaf { index: leaf.0 }), ground };
        let mut draft = self.draft(Body::LegalHoldLifted(lifted)).following(self, [&set]);

        let floor = self.client.floor(Freshness::Linearizable).await?;
        let oldest_ms = hold.oldest_report.and_then(|report| report.accepted_at_ms);
        if floor.0 > 0 && oldest_ms.is_some_and(|oldest_ms| oldest_ms < floor.0 + HOLD_MARGIN_MS) {
            let warning = "nodes PERMANENTLY DELETE the expired reports that only this hold kept, at once";
            draft.warnings.push(warning.to_owned());
        }
        Ok(draft)
    }
}

/// What a hold names, such as `grant 3`.
#[must_use]
pub fn selection_in_words(hold: &LegalHoldSet) -> String {
    let data_set = Some(hold.data_set.clone()).filter(|code| !code.is_empty());
    let grant = hold.authorisation.map(|grant| format!("grant {}", grant.index));

    let numbers: Vec<String> = hold.leaves.iter().map(u64::to_string).collect();
    let leaves = match &numbers[..] {
        [] => None,
        [only] => Some(format!("leaf {only}")),
        _ => Some(format!("leaves {}", numbers.join(", "))),
    };

    Vec::from_iter([data_set, grant, leaves].into_iter().flatten()).join(" and ")
}
