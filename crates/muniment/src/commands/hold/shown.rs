//! An open legal hold or case, as `muniment hold` and `muniment retention` show it.

use std::collections::BTreeMap;
use std::fmt;

use muniment_client::{Client, LedgerRecord};
use muniment_core::v1::LegalHoldSet;
use muniment_core::v1::record::Body;
use muniment_core::{LeafIndex, UnixMillis};
use muniment_io::utc;
use muniment_proto::v1::{HeldReport, Kind, OpenHold};
use muniment_reader::reads::get_each;
use muniment_reader::{Bureaus, Proof};
use muniment_sharing::hold::selection_in_words;
use serde::Serialize;

use crate::commands::stale;

const WITHHELD: &str = "withheld";

#[derive(Serialize)]
pub(in crate::commands) struct ShownHold {
    leaf: u64,
    kind: HoldKind,
    submitter: u32,
    bureau: String,
    binds_all_nodes: bool,
    /// Null if the caller may not read the record.
    selects: Option<String>,
    /// Null for a case, and if the caller may not read the record.
    ground: Option<String>,
    /// Null if it selects no report.
    oldest_report: Option<ShownReport>,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum HoldKind {
    Hold,
    Case,
}

/// A held report. What the caller may not know is null.
#[derive(Serialize)]
pub(super) struct ShownReport {
    leaf: Option<u64>,
    accepted_at: Option<String>,
    accepted_at_ms: Option<u64>,
}

impl ShownHold {
    pub(super) const COLUMNS: &[&str] =
        &["leaf", "kind", "bureau", "binds", "selects", "oldest_report", "ground"];

    /// Adds the bureaus' names, and what the records say.
    pub(in crate::commands) async fn read_all(
        client: &Client,
        open: &[OpenHold],
    ) -> anyhow::Result<Vec<Self>> {
        if open.is_empty() {
            return Ok(Vec::new());
        }

        let mut bodies = BTreeMap::new();
        let mut keep = |found: &LedgerRecord| {
            bodies
                .extend(found.record.clone().and_then(|record| record.body).map(|body| (found.leaf.0, body)));
            Ok(())
        };
        let leaves = open.iter().map(|hold| LeafIndex(hold.leaf_index)).collect();
        get_each(&stale::ledger(client, Proof::OwnBureau), leaves, &mut keep).await?;

        let bureaus = Bureaus::read(client, stale::freshness()).await?;
        Ok(open.iter().map(|hold| Self::new(hold, bodies.remove(&hold.leaf_index), &bureaus)).collect())
    }

    fn new(open: &OpenHold, body: Option<Body>, bureaus: &Bureaus) -> Self {
        let (selection, ground) = match body {
            Some(Body::LegalHoldSet(hold)) => (Some(hold.clone()), Some(hold.ground)),
            Some(Body::CaseOpened(case)) => {
                (Some(LegalHoldSet { leaves: case.leaves, ..Default::default() }), None)
            }
            _ => (None, None),
        };

        Self {
            leaf: open.leaf_index,
            kind: if open.kind() == Kind::CaseOpened { HoldKind::Case } else { HoldKind::Hold },
            submitter: open.submitter,
            bureau: bureaus.label(open.submitter),
            binds_all_nodes: open.binds_all_nodes,
            selects: selection.as_ref().map(selection_in_words),
            ground,
            oldest_report: open.oldest_report.map(ShownReport::from),
        }
    }

    /// `hold` or `case`.
    pub(in crate::commands) const fn noun(&self) -> &'static str {
        match self.kind {
            HoldKind::Hold => "hold",
            HoldKind::Case => "case",
        }
    }

    pub(super) fn cells(&self) -> Vec<String> {
        vec![
            self.leaf.to_string(),
            self.noun().to_owned(),
            self.bureau.clone(),
            nodes_in_words(self.binds_all_nodes, &self.bureau),
            self.selects.clone().unwrap_or_else(|| WITHHELD.to_owned()),
            self.oldest_report.as_ref().map_or_else(|| "none".to_owned(), ShownReport::to_string),
            self.ground.clone().unwrap_or_default(),
        ]
    }

    /// One line, which follows [`Self::noun`].
    pub(in crate::commands) fn summary(&self) -> String {
        let Self { leaf, bureau, .. } = self;
        let about = self.selects.as_ref().map(|selects| format!(", for {selects}")).unwrap_or_default();
        let nodes = nodes_in_words(self.binds_all_nodes, bureau);

        match (&self.oldest_report, self.kind) {
            (Some(oldest), _) => format!("{leaf} of {bureau}{about}, on {nodes}; oldest report: {oldest}"),
            (None, HoldKind::Hold) => format!("{leaf} of {bureau}{about}: SELECTS NO REPORT"),
            (None, HoldKind::Case) => format!("{leaf} of {bureau}{about}: names no report"),
        }
    }

    /// What to say about a hold that keeps nothing.
    pub(in crate::commands) fn warning(&self) -> Option<String> {
        let Self { leaf, bureau, .. } = self;
        let is_empty_hold = self.kind == HoldKind::Hold && self.oldest_report.is_none();

        is_empty_hold.then(|| {
            format!("hold {leaf} SELECTS NO REPORT, so it keeps none: {bureau} can replace it with `muniment hold set`")
        })
    }
}

/// The nodes that a bureau's hold binds.
pub(super) fn nodes_in_words(binds_all_nodes: bool, bureau: &str) -> String {
    if binds_all_nodes { "every node".to_owned() } else { format!("only the nodes of {bureau}") }
}

impl From<HeldReport> for ShownReport {
    fn from(HeldReport { leaf_index, accepted_at_ms }: HeldReport) -> Self {
        Self { leaf: leaf_index, accepted_at: accepted_at_ms.map(|ms| utc(UnixMillis(ms))), accepted_at_ms }
    }
}

impl fmt::Display for ShownReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.accepted_at, self.leaf) {
            (Some(time), Some(leaf)) => write!(f, "{time} (leaf {leaf})"),
            (Some(time), None) => f.write_str(time),
            (None, _) => f.write_str(WITHHELD),
        }
    }
}
