//! The objects that rules version 2 adds. None is written before that version is in force.

use muniment_core::UnixMillis;

use super::layout::layout;
use super::period::Period;

layout! {
    /// When version 2 judged its first record. Version 1 kept no times of licence changes and withdrawals.
    pub struct HistoryStart {
        /// That record's acceptance.
        pub at: UnixMillis,
    }
}

layout! {
    /// When a data set left the catalogue.
    pub struct Withdrawal {
        /// When the ledger accepted that.
        pub at: UnixMillis,
    }
}

layout! {
    /// A licence's validity and consent rule, from an issue or a change.
    pub struct Conditions {
        /// From when they apply, until the next ones do.
        pub from: UnixMillis,
        /// The licence's validity.
        pub valid: Period,
        /// Whether each use needs the holder's consent.
        pub consent_required: bool,
    }
}

layout! {
    /// The conditions that a licence has had under rules versions 2 to 4.
    pub struct LicenceHistory {
        /// Ascending by `from`. Those before the first are unknown.
        pub terms: Vec<Conditions>,
    }
}

layout! {
    /// The rows that the parties of an authorisation have reported under it.
    #[derive(Default)]
    pub struct RowsUsed {
        /// In providers' reports and deliveries.
        pub by_provider: u64,
        /// In consumers' reports.
        pub by_consumer: u64,
    }
}

layout! {
    /// One consent to pass data on.
    pub struct Consent {
        /// When the ledger accepted it.
        pub accepted_at: UnixMillis,
        /// The time that it covers.
        pub period: Period,
    }
}

layout! {
    /// The consents for one recipient under one authorisation.
    #[derive(Default)]
    pub struct Consents {
        /// In the order of their leaves.
        pub given: Vec<Consent>,
    }
}

layout! {
    /// The time of a stream's latest fact.
    pub struct StreamClock {
        /// Its sequence number.
        pub sequence: u64,
        /// The start of the time that it claims.
        pub at: UnixMillis,
    }
}
