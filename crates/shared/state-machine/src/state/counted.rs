//! What rules version 4 keeps of the reports under a quota, and of those with a flag of misuse.
//!
//! A retry, a delivery or a correction may come after any number of other records. If the first report were
//! forgotten by then, an honest bureau could be flagged. So these objects are never removed. From version 6, a
//! small access gets them only once such a record comes.

use muniment_core::{BureauNumber, LeafIndex, Suite, UnixMillis};

use super::Reading;
use super::entities::Authorisation;
use super::history::RowsUsed;
use super::layout::layout;
use super::stream::short_digest;

const EXCHANGE: &[u8] = b"muniment/v1/counted\0";

impl Authorisation {
    /// The claimed time from which uses count against a quota, if it ever had one. Nobody could know an
    /// amendment before it was recorded.
    pub(crate) fn quota_start(&self) -> Option<UnixMillis> {
        let (position, first) =
            self.versions.iter().enumerate().find(|(_, version)| version.quota_rows > 0)?;
        Some(if position == 0 { UnixMillis(0) } else { first.effective.max(first.accepted_at) })
    }

    /// Whether a use that began at this time counts against a quota.
    #[must_use]
    pub fn is_under_quota(&self, began: UnixMillis) -> bool {
        self.quota_start().is_some_and(|start| start <= began)
    }
}

layout! {
    /// One side of an exchange under one grant.
    #[derive(Copy)]
    pub struct CountedSide {
        /// The leaf of the grant.
        pub grant: LeafIndex,
        /// Whether it is the consumer's side.
        pub is_consumer: bool,
        /// The first 16 bytes of H("muniment/v1/counted" 00 exchange).
        pub exchange: [u8; 16],
    }
}

impl CountedSide {
    pub(crate) fn new(suite: Suite, grant: LeafIndex, is_consumer: bool, exchange: &str) -> Self {
        Self { grant, is_consumer, exchange: short_digest(&suite.hash(&[EXCHANGE, exchange.as_bytes()])) }
    }
}

layout! {
    /// A bureau's first report with some content, or its first correction to some exchange ID.
    pub struct FirstReport {
        /// Its leaf.
        pub leaf: LeafIndex,
    }
}

layout! {
    /// A report under a quota.
    pub struct CountedReport {
        /// What it reports.
        pub side: CountedSide,
        /// Whether it is a delivery, and not an access.
        pub is_delivery: bool,
        /// Its rows, as last corrected.
        pub rows: u64,
        /// Whether it was corrected to cite another grant, or none.
        pub is_moved: bool,
        /// Whether the call was neither refused nor failed, as last corrected.
        pub is_served: bool,
    }
}

impl CountedReport {
    /// The rows that it adds to its exchange.
    pub(crate) const fn counted(&self) -> u64 {
        if self.is_moved || !self.is_served { 0 } else { self.rows }
    }
}

layout! {
    /// From rules version 6, a report that no quota counts, but that a correction may bring under one.
    pub struct UncountedReport {
        /// What would be counted, as last corrected. It is moved if it cites no grant.
        pub report: CountedReport,
        /// Its provider, as last corrected.
        pub provider: String,
        /// The start of its claimed time, as last corrected.
        pub began: UnixMillis,
    }
}

layout! {
    /// A record through which a counted report can be corrected.
    pub struct CountedLink {
        /// The report's leaf.
        pub report: LeafIndex,
        /// Whether the record is a correction of the report, and not its retry.
        pub is_correction: bool,
    }
}

layout! {
    /// The rows that a bureau has reported for its side of an exchange.
    #[derive(Default)]
    pub struct ExchangeRows {
        /// In its accesses.
        pub accessed: u128,
        /// In its deliveries.
        pub delivered: u128,
    }
}

impl ExchangeRows {
    /// An access and its delivery are the same rows.
    pub(crate) fn counted(&self) -> u128 {
        self.accessed.max(self.delivered)
    }
}

layout! {
    /// The rows of a grant's counted reports. Only these can raise A09. [`RowsUsed`] keeps plain sums of the
    /// others, which may have repetitions and typing errors.
    #[derive(Default)]
    pub struct QuotaRows {
        /// By side.
        pub used: RowsUsed,
    }
}

layout! {
    /// From rules version 6, what it takes to count a grant's small accesses without storing them.
    #[derive(Default)]
    pub struct SmallAccesses {
        /// Whether its quota has counted a delivery under this version.
        pub has_delivery: bool,
        /// Each bureau's first small access that its quota counted, oldest first.
        pub first: Vec<(BureauNumber, LeafIndex)>,
    }
}

impl SmallAccesses {
    pub(crate) fn first_of(&self, submitter: BureauNumber) -> Option<LeafIndex> {
        self.first.iter().find(|(bureau, _)| *bureau == submitter).map(|(_, leaf)| *leaf)
    }
}

layout! {
    /// From rules version 6, the field that a linked correction sets, unless that is the rows.
    pub struct CorrectedField {
        /// Its path within the report's body.
        pub field: String,
    }
}

layout! {
    /// From rules version 6, the exchange ID to which a stored report was last corrected.
    pub struct CorrectedExchange {
        /// The ID.
        pub exchange: String,
    }
}

layout! {
    /// When a ledger that was founded with earlier rules adopted version 4.
    pub struct CountingStart {
        /// The acceptance of the deciding approval.
        pub at: UnixMillis,
    }
}

impl Reading<'_> {
    /// All rows that were reported under a grant.
    #[must_use]
    pub fn rows_used(&self, grant: LeafIndex) -> RowsUsed {
        let summed = self.get::<RowsUsed>(&grant).cloned().unwrap_or_default();
        let counted = self.get::<QuotaRows>(&grant).cloned().unwrap_or_default().used;
        RowsUsed {
            by_provider: summed.by_provider.saturating_add(counted.by_provider),
            by_consumer: summed.by_consumer.saturating_add(counted.by_consumer),
        }
    }
}
