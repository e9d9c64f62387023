//! What an import knows of the ledger when it reads rows.

use std::collections::BTreeMap;
use std::sync::Arc;

use muniment_core::tag::TagKeys;
use muniment_core::{BureauNumber, LeafIndex, LedgerId, RulesVersion, UnixMillis};

use crate::grant::Held;

/// The parameters of an import, besides the file and the mapping.
#[derive(Clone, Debug)]
pub struct Import {
    /// The ledger that the records are for.
    pub ledger_id: LedgerId,
    /// The bureau that submits them.
    pub submitter: BureauNumber,
    /// Leaves for the names that the mapping cites.
    pub citations: BTreeMap<String, LeafIndex>,
    /// The rules version in force.
    pub rules: RulesVersion,
    /// The time before which reports are expired, or 0.
    pub floor: UnixMillis,
    /// The authorisations that rows may cite, by each name of their grantee and their processors.
    pub grants: BTreeMap<String, Held>,
    /// The names and prefixes of the grantors whose authorisations are too many to be in `grants`.
    pub unlisted_grantors: Vec<String>,
    /// Other bureaus' grants to the submitter's parties whose grantor has no owner, by grantor and party.
    pub ownerless_grants: BTreeMap<(String, String), LeafIndex>,
    /// The submitter's tag keys, if the mapping tags persons.
    pub tag_keys: Option<Arc<TagKeys>>,
    /// The sheet to read in each workbook. By default, it is the one that has the columns.
    pub sheet: Option<String>,
    /// The importer's clock, for rejecting future times. It is read for each row, as imports may take days.
    pub now: fn() -> UnixMillis,
}

impl Import {
    /// An import under the newest rules that knows no authorisations by their grantee.
    #[must_use]
    pub fn new(
        ledger_id: LedgerId,
        submitter: BureauNumber,
        citations: BTreeMap<String, LeafIndex>,
        now: fn() -> UnixMillis,
    ) -> Self {
        let rules = RulesVersion::NEWEST;
        let grants = BTreeMap::new();
        Self {
            ledger_id,
            submitter,
            citations,
            rules,
            floor: UnixMillis(0),
            grants,
            unlisted_grantors: Vec::new(),
            ownerless_grants: BTreeMap::new(),
            tag_keys: None,
            sheet: None,
            now,
        }
    }
}
