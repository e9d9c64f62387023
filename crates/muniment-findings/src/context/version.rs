//! The versions that corrections make of a record, and their flags.

use std::borrow::Cow;

use muniment_client::LedgerRecord;
use muniment_core::terms::cited;
use muniment_core::v1::Record;
use muniment_core::{LeafIndex, RulesVersion, UnixMillis, Verdict};
use muniment_ledger::rules::{Rechecked, recheck};

use super::Context;
use crate::corrections::Correction;
use crate::grants::{Cited, Grants};
use crate::names::Parties;
use crate::statement::Statement;

/// The fields on which A01 to A08 and A11 depend.
pub(super) const JUDGED: [&str; 7] =
    ["authorisation", "provider", "consumer", "data_set", "items", "purpose", "occurred_at"];
/// The fields on which A10, L01 and L02 depend. These flags rest on records that a report does not cite, and
/// so a correction can end their claim, but cannot make one.
const UNCITED: [&str; 5] = ["data_set", "licence", "issuer", "consent_digest", "occurred_at"];

/// A record after some of its corrections.
pub(super) struct Version<'a> {
    pub(super) record: Cow<'a, Record>,
    /// The record itself, or the last of those corrections.
    pub(super) since: LeafIndex,
    pub(super) accepted_at: UnixMillis,
    pub(super) flags: Verdict,
    pub(super) recheck: Recheck,
    /// Whether a field of [`UNCITED`] was corrected.
    pub(super) has_other_object: bool,
    /// The flags that are about values which open corrections have replaced.
    outdated: Verdict,
    /// The record after only those of the corrections that all its readers can read.
    open: Cow<'a, Record>,
}

/// Where a version's flags A01 to A08 and A11 come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Recheck {
    /// The stub, since nothing that they depend on was corrected.
    NotNeeded,
    Done,
    /// It has none, because the cited grant is withheld.
    Withheld,
    /// An earlier version. The rules are too new, or the stub's flags also depend on the quota's counter.
    Unreliable,
}

impl<'a> Version<'a> {
    pub(super) const fn stated(found: &LedgerRecord, record: &'a Record) -> Self {
        Self {
            record: Cow::Borrowed(record),
            since: found.leaf,
            accepted_at: found.stub.accepted_at,
            flags: found.stub.verdict,
            recheck: Recheck::NotNeeded,
            has_other_object: false,
            outdated: Verdict::NONE,
            open: Cow::Borrowed(record),
        }
    }

    pub(super) const fn standing_flags(&self) -> Verdict {
        Verdict(self.flags.0 & !self.outdated.0)
    }

    pub(super) const fn set_flags(&mut self, rechecked: Verdict, recheck: Recheck) {
        self.flags = Verdict(self.flags.0 & !Rechecked::FLAGS.0 | rechecked.0);
        self.recheck = recheck;
    }
}

impl Context {
    /// The version after one more correction, rechecked if that changes a field which the rules judge.
    pub(super) fn corrected<'a>(
        &mut self,
        found: &LedgerRecord,
        previous: &Version<'_>,
        (correction, record): (&Correction, Record),
        reader: Option<u32>,
    ) -> Version<'a> {
        let changes = |fields: &[&str]| fields.contains(&correction.name()) && record != *previous.record;
        let is_judged = changes(&JUDGED) && Statement::of(&record).is_some_and(|it| it.is_use);
        // A correction that the claimant cannot read does not end its claim.
        let open = correction.applied_to(found, &previous.open).filter(|_| !correction.is_hidden);
        let open = open.unwrap_or_else(|| previous.open.clone().into_owned());
        let mut version = Version {
            outdated: self.outdated_flags(found, &open),
            open: Cow::Owned(open),
            since: correction.leaf,
            accepted_at: correction.accepted_at,
            has_other_object: previous.has_other_object || changes(&UNCITED),
            record: Cow::Owned(record),
            ..*previous
        };
        if !is_judged {
            return version;
        }
        let stated = found.record.as_ref().filter(|stated| cited(stated) == cited(&version.record));
        let reproduced = stated.and_then(|stated| self.flags_of(found, stated, reader));
        match self.flags_of(found, &version.record, reader) {
            _ if found.stub.rules > RulesVersion::NEWEST => version.recheck = Recheck::Unreliable,
            None => version.set_flags(Verdict::NONE, Recheck::Withheld),
            Some(_) if reproduced.is_some_and(|it| it.0 != found.stub.verdict.0 & Rechecked::FLAGS.0) => {
                version.recheck = Recheck::Unreliable;
            }
            Some(flags) => {
                let flags = self.by_corrected_terms(found, &version.record, flags, reader).unwrap_or(flags);
                version.set_flags(flags, Recheck::Done);
            }
        }
        version
    }

    /// The flags that the rules give a version. `None` if its grant is withheld.
    fn flags_of(&mut self, found: &LedgerRecord, version: &Record, reader: Option<u32>) -> Option<Verdict> {
        let grant = match readable(&self.grants, &self.owners.today, (found, version), reader) {
            Cited::NoGrant => None,
            Cited::Withheld => return None,
            Cited::Open(history) => Some(history.before(found.leaf)),
        };
        Some(
            recheck(grant.as_deref(), self.owners.names_at(found.leaf), found.leaf, &found.stub, version)
                .verdict,
        )
    }

    /// The flags that remain if the grantor's earlier records clear some.
    pub(super) fn by_corrected_terms(
        &mut self,
        found: &LedgerRecord,
        version: &Record,
        flags: Verdict,
        reader: Option<u32>,
    ) -> Option<Verdict> {
        let raised = Some(flags.0 & Rechecked::FLAGS.0).filter(|raised| *raised != 0)?;
        let Cited::Open(history) = readable(&self.grants, &self.owners.today, (found, version), reader)
        else {
            return None;
        };
        let names = self.owners.names_at(found.leaf);
        let verdict = history.remaining_flags(Verdict(raised), (found, version), (names, &self.corrections));
        (verdict.0 != raised).then_some(verdict)
    }
}

/// What a version cites, as far as `reader` may read it.
pub(super) fn readable<'a>(
    grants: &'a Grants,
    parties: &Parties,
    (found, version): (&LedgerRecord, &Record),
    reader: Option<u32>,
) -> Cited<'a> {
    match grants.cited(cited(version), found.leaf) {
        Cited::Open(history) if reader.is_some_and(|reader| !history.is_party(reader, parties)) => {
            Cited::Withheld
        }
        known => known,
    }
}
