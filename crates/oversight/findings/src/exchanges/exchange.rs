//! One line of a reconciliation: the reports of an exchange, and how they relate.

use std::collections::{BTreeMap, BTreeSet};

use muniment_core::UnixMillis;
use serde::Serialize;

use super::report::{FIELDS, Report, SIDES};
use crate::finding::{Duplicate, Finding};

/// How the two sides relate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, prost::Enumeration, Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS), ts(rename = "ExchangeStatus"))]
#[serde(rename_all = "snake_case")]
#[repr(i32)]
pub enum Status {
    /// Both sides have reported it, and agree.
    Matched = 0,
    /// The two reports differ.
    Mismatched = 1,
    /// One side's report is missing.
    OneSided = 2,
    /// The other side's report is not due yet.
    Pending = 3,
    /// Its ID was used more than once, so its reports cannot be paired.
    Ambiguous = 4,
    /// The other side's report may be withheld from the caller, or have expired.
    CannotTell = 5,
    /// Not an exchange, but a report by a bureau that does not own its side's name.
    ThirdParty = 6,
}

impl Status {
    pub(crate) const ALL: [Self; 7] = [
        Self::Matched,
        Self::Mismatched,
        Self::OneSided,
        Self::Pending,
        Self::Ambiguous,
        Self::CannotTell,
        Self::ThirdParty,
    ];

    /// Its name in JSON.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Matched => "matched",
            Self::Mismatched => "mismatched",
            Self::OneSided => "one_sided",
            Self::Pending => "pending",
            Self::Ambiguous => "ambiguous",
            Self::CannotTell => "cannot_tell",
            Self::ThirdParty => "third_party",
        }
    }

    /// Its name in tables.
    pub(crate) fn label(self) -> String {
        self.name().replace('_', "-")
    }
}

/// The reports of one access or delivery, and how they relate.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Exchange {
    #[prost(enumeration = "Status", tag = "1")]
    pub(crate) status: i32,
    /// Never empty. The first one gives the line its ID and parties.
    #[prost(message, repeated, tag = "2")]
    pub reports: Vec<Report>,
    /// Whether these parties have further reports with this ID.
    #[prost(bool, tag = "3")]
    pub(crate) id_reused: bool,
    /// For a single report, the bureau that owes the other half, if known.
    #[prost(uint32, optional, tag = "4")]
    pub(crate) awaited: Option<u32>,
    /// Whether only the first report belongs here. The second contradicts it, but has a line of its own.
    #[prost(bool, tag = "5")]
    pub(crate) is_claim: bool,
    /// Whether the other side has a report that may be the missing half, under another ID.
    #[prost(bool, tag = "6")]
    pub(crate) has_other_id: bool,
    /// For a single report, whether the other half may be a withheld record whose parties were corrected.
    #[prost(bool, tag = "8")]
    pub(crate) may_be_corrected: bool,
    /// Whether the caller is a department, and the other half may be a withheld report that names a sibling. Its
    /// bureau would then see that the reports differ.
    #[prost(bool, tag = "10")]
    pub(crate) may_be_siblings: bool,
    /// The findings of its own reports, once [`super::Claims`] has collected them.
    #[prost(message, repeated, tag = "7")]
    pub findings: Vec<Finding>,
    /// The consumer's reports that lack a citation, and have no finding because of the provider's. In a single
    /// exchange, that may have expired.
    #[prost(uint64, repeated, tag = "9")]
    pub(crate) covered_by_provider: Vec<u64>,
}

impl Exchange {
    pub(crate) fn new(status: Status, reports: Vec<Report>, id_reused: bool) -> Self {
        Self { status: status.into(), reports, id_reused, ..Self::default() }
    }

    /// Two reports that belong together.
    pub fn pair(first: Report, second: Report, id_reused: bool) -> Self {
        let status = if first.agrees_with(&second) { Status::Matched } else { Status::Mismatched };
        Self::new(status, vec![first, second], id_reused)
    }

    /// The report that gives it its ID and parties.
    pub fn first(&self) -> &Report {
        &self.reports[0]
    }

    /// The reports that are counted for this exchange.
    pub(crate) fn own_reports(&self) -> &[Report] {
        if self.is_claim { &self.reports[..1] } else { &self.reports }
    }

    /// The report that a finding arises from, or the one that its record repeats.
    pub(crate) fn report_of(&self, finding: &Finding) -> &Report {
        let own = self.reports.iter().find(|report| report.leaf == finding.leaf);
        let repeated = || self.reports.iter().find(|report| report.submitter == finding.submitter);
        own.or_else(repeated).unwrap_or_else(|| self.first())
    }

    pub(crate) fn is_corrected(&self) -> bool {
        self.reports.iter().any(|report| !report.corrections.is_empty())
    }

    /// Whether a reconciliation lists it even if matched exchanges are not wanted.
    pub fn is_notable(&self) -> bool {
        self.status() != Status::Matched || self.is_corrected()
    }

    pub(crate) fn side(&self, side: usize) -> impl Iterator<Item = &Report> {
        self.reports.iter().filter(move |report| report.side() == side)
    }

    /// The time at which it counts: the start of the earliest of its own reports.
    ///
    /// If a pair's use is in question, it is that of the report whose finding counts, so that both are in one period.
    /// The finding cannot follow the exchange instead, or the other side could move what was established.
    pub fn counted_at(&self) -> UnixMillis {
        let reports = self.own_reports();
        let is_pair = matches!(self.status(), Status::Matched | Status::Mismatched);

        let in_question = reports.iter().filter(|report| is_pair && self.counts_use_in(report));
        let earliest = || reports.iter().map(|report| report.from_ms).min();
        UnixMillis(in_question.map(|report| report.from_ms).min().or_else(earliest).unwrap_or_default())
    }

    /// Whether a report has a finding about the use, for which the other half's does not count instead.
    fn counts_use_in(&self, report: &Report) -> bool {
        let is_in_other_half =
            |duplicate: Duplicate| self.reports.iter().any(|half| half.leaf == duplicate.of);
        let mut own = self.findings.iter().filter(|finding| finding.leaf == report.leaf);

        own.any(|finding| finding.is_about_use() && !finding.duplicate.is_some_and(is_in_other_half))
    }

    /// The data set, or empty if no report states it.
    pub(crate) fn data_set(&self) -> &str {
        self.own_reports().iter().map(Report::data_set).find(|name| !name.is_empty()).unwrap_or_default()
    }

    /// Whether it has one report, and the other half is missing or may be.
    pub fn is_single(&self) -> bool {
        matches!(self.status(), Status::OneSided | Status::Pending | Status::CannotTell)
    }

    /// Whether it has one report, whose other half may have expired.
    pub(crate) fn may_lack_half(&self) -> bool {
        self.is_single() && self.first().may_lack_half
    }

    /// Whether it has one report, of a call that failed. The other side may never have seen that call.
    pub(crate) fn is_lone_failure(&self) -> bool {
        self.is_single() && self.first().is_failed
    }

    /// The bureau that reported it and answers for both parties, if there is one.
    pub(crate) fn only_bureau(&self) -> Option<u32> {
        let Report { submitter, parties, .. } = self.first();
        let is_alone = self.status() != Status::ThirdParty
            && parties.iter().all(|party| party.owner == Some(*submitter));
        is_alone.then_some(*submitter)
    }

    /// The bureaus that reported a side or owe a report, without repeats. `None` stands for an unknown one.
    pub fn bureaus(&self) -> Vec<Option<u32>> {
        let submitters =
            self.own_reports().iter().flat_map(|report| report.also_by.iter().chain([&report.submitter]));
        let mut all: Vec<_> =
            submitters.copied().map(Some).chain(self.is_single().then_some(self.awaited)).collect();
        all.sort_unstable();
        all.dedup();
        all
    }

    /// Whether each side has a report, and no bureau submitted both.
    pub(crate) fn is_independent(&self) -> bool {
        let [providers, consumers] =
            [0, 1].map(|side| self.side(side).map(|report| report.submitter).collect::<BTreeSet<_>>());
        !self.is_claim && !providers.is_empty() && !consumers.is_empty() && providers.is_disjoint(&consumers)
    }

    /// Each field for which the reports state several values, with the provider's and the consumer's.
    pub(crate) fn differences(&self) -> Vec<(&'static str, [String; 2])> {
        let mut differences = Vec::new();
        for (at, field) in SIDES.into_iter().chain(FIELDS).enumerate() {
            if field == "authorisation" && self.reports.iter().all(Report::may_cite_another) {
                continue;
            }

            // Maps each compared value to the text that is shown for it.
            let of_side = |side| -> BTreeMap<&str, &str> {
                let values = self.side(side).map(|report| match report.parties.get(at) {
                    Some(party) => (party.key(), party.name.as_str()),
                    None => (report.values[at - 2].as_str(), report.values[at - 2].as_str()),
                });
                values.filter(|(key, _)| !key.is_empty()).collect()
            };
            let sides = [0, 1].map(of_side);

            let mut keys = sides.iter().flat_map(BTreeMap::keys);
            if keys.next().is_some_and(|first| keys.any(|other| other != first)) {
                differences
                    .push((field, sides.map(|values| Vec::from_iter(values.into_values()).join(" / "))));
            }
        }
        differences
    }
}
