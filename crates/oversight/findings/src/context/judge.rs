//! Follows a record through its corrections. What any version has shown stays listed.

use std::collections::{BTreeMap, BTreeSet};

use muniment_client::LedgerRecord;
use muniment_core::terms::cited;
use muniment_core::v1::Record;
use muniment_core::{Kind, Nature};
use muniment_reader::DAY_MS;
use muniment_reader::corrections::Correction;

use super::Context;
use super::version::{JUDGED, Recheck, Version};
use crate::finding::{Finding, Key};
use crate::grants::{Cited, History};
use crate::view::{Remark, View};

/// Judges one readable record.
#[derive(Clone, Copy)]
pub(super) struct Judge<'a> {
    pub(super) context: &'a Context,
    pub(super) found: &'a LedgerRecord,
    /// The record without its corrections.
    pub(super) stated: &'a Record,
    /// If set, only the grants that this bureau can read are used.
    pub(super) reader: Option<u32>,
}

/// The findings of a record's versions so far.
#[derive(Default)]
pub(super) struct Noticed {
    /// Each as the last version that had it showed it.
    latest: BTreeMap<Key, Finding>,
    /// Each as it was first shown for a UTC day.
    by_day: BTreeMap<(Key, u64), Finding>,
}

impl<'a> Judge<'a> {
    /// `None` if the record is withheld.
    pub(super) fn new(context: &'a Context, found: &'a LedgerRecord) -> Option<Self> {
        Some(Self { context, found, stated: found.record.as_ref()?, reader: None })
    }

    /// What a version cites. A correction can cite a grant that was recorded after the report.
    pub(super) fn cited(&self, version: &Record) -> Cited<'a> {
        match self.context.grants.at(cited(version)) {
            Cited::Open(grant) if !self.may_use(grant) => Cited::Withheld,
            known => known,
        }
    }

    pub(super) fn may_use(&self, grant: &History) -> bool {
        self.reader.is_none_or(|reader| grant.is_party(reader, &self.context.owners.today))
    }

    /// The view after some of the record's corrections, without replies and decisions.
    pub(super) fn versions(&self, is_used: impl Fn(&Correction) -> bool) -> (View, Noticed) {
        let mut version = Version::stated(self.found, self.stated);
        let mut view = self.notice(&version);
        let form = self.form(&view);

        let mut noticed = Noticed::default();
        noticed.add(&view.findings);

        let mut unusable = BTreeSet::new();
        for correction in self.corrections().filter(|correction| is_used(correction)) {
            let Some(next) = self.corrected(&version, correction) else {
                unusable.insert(correction.name());
                continue;
            };
            unusable.remove(correction.name());

            version = next;
            view = self.notice(&version);
            if version.recheck == Recheck::Impossible {
                // Flags of other values may keep a finding, but cannot make one.
                view.findings.retain(|finding| noticed.latest.contains_key(&finding.key()));
            }
            noticed.add(&view.findings);
        }

        view.findings = noticed.latest.values().cloned().collect();
        self.remark_on_corrections(&version, &unusable, &mut view);
        self.remark_on_quota(&version, &mut view);
        view.findings.extend(form);

        if version.since != self.found.leaf {
            view.corrected = Some(version.record.into_owned());
        }
        (view, noticed)
    }

    fn corrections(&self) -> impl Iterator<Item = &'a Correction> + use<'a> {
        // A correction's own corrections apply to the original.
        let is_original = self.found.stub.kind != Kind::Corrected.number();
        self.context.corrections.of(self.found).filter(move |_| is_original)
    }

    /// `unusable` are the fields whose last correction could not be applied.
    fn remark_on_corrections(&self, version: &Version<'_>, unusable: &BTreeSet<&str>, view: &mut View) {
        let has_unknown_value = JUDGED.iter().any(|field| unusable.contains(field));
        if has_unknown_value || version.recheck == Recheck::Impossible {
            view.remarks.insert(Remark::NotRechecked);
            for finding in &mut view.findings {
                finding.is_not_rechecked = true;
            }
        }

        // The reason of a correction is no value of the original.
        if unusable.iter().any(|field| *field != "reason") {
            view.remarks.insert(Remark::NotUnderstood);
        }

        let kind = Kind::from_number(self.found.stub.kind);
        let is_decision = kind.is_some_and(|kind| kind.row().nature != Nature::Fact);
        if is_decision && self.corrections().next().is_some() {
            view.remarks.insert(Remark::DecisionStands);
        }
    }
}

impl Noticed {
    /// Adds the findings of the next version. Those that it lacks are corrected.
    fn add(&mut self, findings: &[Finding]) {
        for earlier in self.latest.values_mut() {
            earlier.is_corrected = true;
            earlier.is_not_rechecked = false;
            earlier.is_state_uncertain = false;
            earlier.late_paperwork = None;
            earlier.is_covered_by_withheld = false;
        }

        for finding in findings {
            let key = finding.key();
            let earlier = self.latest.get(&key).unwrap_or(finding);

            // No correction lets another provider read the record, so it must not take the finding from this one.
            let provider = earlier.provider.or(finding.provider);
            let noticed_ms = earlier.noticed_ms;

            self.latest.insert(key, Finding { provider, noticed_ms, ..finding.clone() });
            self.by_day.entry((key, finding.occurred_ms / DAY_MS)).or_insert_with(|| finding.clone());
        }
    }

    /// Leaves a cleared mark on each day from which a finding has moved. A corrected time would otherwise take it
    /// out of a month's report unseen.
    pub(super) fn mark_other_days(self, findings: &mut Vec<Finding>) {
        for ((key, day), earlier) in self.by_day {
            let current = findings.iter().find(|finding| finding.key() == key);

            if current.is_some_and(|current| current.occurred_ms / DAY_MS != day) {
                findings.push(Finding {
                    is_moved: true,
                    is_corrected: true,
                    late_paperwork: None,
                    is_covered_by_withheld: false,
                    ..earlier
                });
            }
        }
    }
}
