//! What an import does about one licence.

use muniment_core::v1::Record;
use muniment_core::v1::record::Body;
use muniment_core::{Kind, record};

use super::conflict::Conflict;
use super::fact::PRECAUTION_LIFTED;
use crate::register::{self, Origin};

const SUSPENDED: &str = "this licence is suspended for now, because the row would end it, but it or another part of \
     the export is damaged; correct the export, and import it again";

/// A licence's records, and the outcome of its rows.
pub(super) struct Plan {
    pub(super) records: Vec<Record>,
    /// Without the bad rows, which were reported when they were read.
    pub(super) rows: Vec<(Origin, Outcome)>,
    /// Whether a recorded licence gets other holders.
    pub(super) changes_hands: bool,
    /// The files and lines of the terms whose past the ledger lacks, and cannot take any more.
    pub(super) unrecorded: Vec<String>,
    /// The file and line of a row whose end is held back, if the licence is suspended instead.
    pub(super) suspended_for: Option<String>,
}

pub(super) type Outcome = register::Outcome<Conflict>;

impl Plan {
    pub(super) fn warnings(&self) -> impl Iterator<Item = String> {
        let unrecorded =
            self.unrecorded.iter().map(|row| format!("{row}: warning: this term is not wholly recorded"));

        unrecorded.chain(self.suspended_for.iter().map(|row| format!("{row}: warning: {SUSPENDED}")))
    }

    pub(super) fn revokes(&self) -> bool {
        self.records.iter().any(|record| record::kind(record) == Some(Kind::LicenceRevoked))
    }
}

impl From<Plan> for register::Plan<Conflict> {
    /// A precaution is lifted last. Otherwise a refused revocation would leave the licence valid.
    fn from(mut plan: Plan) -> Self {
        let lifts_precaution = |record: &mut Record| matches!(&record.body, Some(Body::LicenceSuspended(suspension)) if suspension.reason == PRECAUTION_LIFTED);
        let afterwards = plan.records.extract_if(.., lifts_precaution).collect();

        Self { warnings: plan.warnings().collect(), records: plan.records, afterwards, rows: plan.rows }
    }
}

/// The cause and the remedy for this many [`Plan::warnings`].
pub(super) fn unrecorded_summary(terms: usize) -> Option<String> {
    (terms > 0).then(|| {
        format!(
            "warning: terms that are not wholly recorded: {terms}. Uses of their time may be flagged, or shown to \
             another holder. Submit a `corrected` record for the recorded issue that differs"
        )
    })
}
