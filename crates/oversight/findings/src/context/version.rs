//! The versions that corrections make of a record, and the flags that the ledger's rules would give them.

use std::borrow::Cow;

use muniment_client::LedgerRecord;
use muniment_core::terms::cited;
use muniment_core::v1::Record;
use muniment_core::{Flag, LeafIndex, RulesVersion, UnixMillis, Verdict};
use muniment_reader::corrections::Correction;
use muniment_reader::statement::Statement;
use muniment_state_machine::rules::{Grant, Rechecked, recheck};

use super::judge::Judge;
use crate::grants::Cited;

/// The fields on which A01 to A08 and A11 depend.
pub(super) const JUDGED: [&str; 7] =
    ["authorisation", "provider", "consumer", "data_set", "items", "purpose", "occurred_at"];
/// The fields on which A10, L01 and L02 depend. These flags rest on records that a report does not cite, and
/// so a correction can clear their finding, but cannot make one.
const UNCITED: [&str; 5] = ["data_set", "licence", "issuer", "consent_digest", "occurred_at"];

/// A record after some of its corrections.
pub(super) struct Version<'a> {
    pub(super) record: Cow<'a, Record>,
    /// The record after only those of the corrections that all its readers can read.
    pub(super) open: Cow<'a, Record>,
    /// The record itself, or the last of those corrections.
    pub(super) since: LeafIndex,
    pub(super) accepted_at: UnixMillis,
    /// Its flags among A01 to A08 and A11.
    pub(super) outside_grant: Verdict,
    pub(super) recheck: Recheck,
    /// Whether a field of [`UNCITED`] was corrected.
    pub(super) has_other_object: bool,
}

/// Where [`Version::outside_grant`] comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Recheck {
    /// The stub, since nothing that those flags depend on was corrected.
    NotNeeded,
    Done,
    /// An earlier version.
    Impossible,
}

impl<'a> Version<'a> {
    pub(super) const fn stated(found: &LedgerRecord, record: &'a Record) -> Self {
        Self {
            record: Cow::Borrowed(record),
            open: Cow::Borrowed(record),
            since: found.leaf,
            accepted_at: found.stub.accepted_at,
            outside_grant: Verdict(found.stub.verdict.0 & Rechecked::FLAGS.0),
            recheck: Recheck::NotNeeded,
            has_other_object: false,
        }
    }

    /// The start of its claimed time.
    pub(super) fn start(&self) -> UnixMillis {
        UnixMillis(self.record.occurred_at.unwrap_or_default().from_ms)
    }
}

impl<'a> Judge<'a> {
    /// The version after one more correction. `None` if that cannot be applied.
    pub(super) fn corrected(&self, previous: &Version<'a>, correction: &Correction) -> Option<Version<'a>> {
        let record = correction.applied_to(self.found, &previous.record)?;
        let open = correction.applied_to(self.found, &previous.open).filter(|_| !correction.is_hidden);

        let changes = |fields: &[&str]| fields.contains(&correction.name()) && record != *previous.record;
        let is_use = Statement::of(&record).is_some_and(|statement| statement.is_use);
        let needs_recheck = is_use && changes(&JUDGED);

        let mut version = Version {
            has_other_object: previous.has_other_object || changes(&UNCITED),
            record: Cow::Owned(record),
            open: open.map_or_else(|| previous.open.clone(), Cow::Owned),
            since: correction.leaf,
            accepted_at: correction.accepted_at,
            ..*previous
        };

        if needs_recheck {
            let flags = self.flags_of(&version.record).filter(|_| self.can_recheck(&version.record));
            version.recheck = if flags.is_some() { Recheck::Done } else { Recheck::Impossible };
            version.outside_grant = flags.unwrap_or(previous.outside_grant);
        }
        Some(version)
    }

    /// Whether a recheck judges as the ledger did. It does not under newer rules, or where the quota's counter
    /// decided which of the grant's terms applied.
    fn can_recheck(&self, version: &Record) -> bool {
        if self.found.stub.rules > RulesVersion::NEWEST {
            return false;
        }

        let recorded = Version::stated(self.found, self.stated).outside_grant;
        let has_same_grant = cited(version) == cited(self.stated) && !recorded.has(Flag::A02);
        !has_same_grant || self.flags_of(self.stated) == Some(recorded)
    }

    /// The flags that a version would have got at the record's leaf. `None` if its grant is withheld.
    fn flags_of(&self, version: &Record) -> Option<Verdict> {
        match self.cited(version) {
            Cited::Withheld => None,
            Cited::NoGrant => Some(self.recheck(None, version).verdict),
            Cited::Open(grant) => {
                let flags = self.recheck(Some(&grant.before(self.found.leaf)), version).verdict;
                let is_recorded_later = grant.granted.leaf > self.found.leaf;
                Some(if is_recorded_later { flags.with(Flag::A04) } else { flags })
            }
        }
    }

    /// Applies the ledger's rules to a version, with some terms of the grant that it cites.
    pub(super) fn recheck(&self, terms: Option<&Grant>, version: &Record) -> Rechecked {
        let LedgerRecord { leaf, stub, .. } = self.found;
        recheck(terms, &self.context.owners.names_at(*leaf), *leaf, stub, version)
    }
}
