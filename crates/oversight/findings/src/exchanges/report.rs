//! One side's report of an exchange as reconciliation compares it: corrected, and with its names' owners.

use muniment_client::LedgerRecord;
use muniment_core::v1::record::Body;
use muniment_core::v1::{AccessExecuted, Outcome, Side};
use muniment_core::{Flag, Hash, Kind, UnixMillis, Verdict};
use muniment_io::utc;
use muniment_reader::Party;
use muniment_reader::corrections::{Correction, digest, items, spelled};
use muniment_reader::statement::{Statement, folded_id};
use muniment_state_machine::rules::Rechecked;

use super::days::Days;
use super::said::Said;
use crate::context::Context;
use crate::finding::{Finding, FindingType};
use crate::follow_up::CaseMark;
use crate::grants::Cited;
use crate::view::{Remark, View};

/// The sides, by their index in [`Report::parties`].
pub(crate) const SIDES: [&str; 2] = ["provider", "consumer"];
/// What the shipped mappings record in place of a caller's text. It contradicts nothing.
const WITHHELD: &str = "text:withheld";
/// The fields that one side can contradict, besides the parties.
pub(crate) const FIELDS: [&str; 13] = [
    "data_set",
    "authorisation",
    "items",
    "purpose",
    "outcome",
    "rows",
    "subjects",
    "request_bytes",
    "response_bytes",
    "request_digest",
    "response_digest",
    "bytes",
    "digest",
];

/// The first so many of [`FIELDS`] say what was asked for. The others say what was transferred.
const ASKED_FIELDS: usize = 4;

/// How an access ended, by one side's corrected report.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum StatedOutcome {
    Succeeded,
    Refused,
    Failed,
    /// A correction can state any text.
    Other,
}

#[derive(Clone, PartialEq, prost::Message, serde::Serialize)]
#[cfg_attr(feature = "typescript", derive(ts_rs::TS), ts(rename = "ReportCorrection"))]
pub(crate) struct Corrected {
    #[prost(uint64, tag = "1")]
    pub(crate) leaf: u64,
    #[prost(string, tag = "2")]
    pub(crate) field: String,
    /// The previous value. Empty if there was none, or if reconciliation does not use the field.
    #[prost(string, tag = "3")]
    pub(crate) was: String,
    #[prost(string, tag = "4")]
    pub(crate) value: String,
}

/// An access, a delivery or an acknowledgement.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Report {
    /// Its leaf.
    #[prost(uint64, tag = "1")]
    pub leaf: u64,
    /// The bureau that recorded it.
    #[prost(uint32, tag = "2")]
    pub submitter: u32,
    #[prost(bool, tag = "3")]
    pub(crate) is_consumer: bool,
    /// Whether it is a delivery or its acknowledgement, and not an access.
    #[prost(bool, tag = "4")]
    pub is_delivery: bool,
    /// Its exchange ID.
    #[prost(string, tag = "5")]
    pub exchange: String,
    /// The provider and the consumer.
    #[prost(message, repeated, tag = "6")]
    pub parties: Vec<Party>,
    /// The start of its claimed time.
    #[prost(uint64, tag = "7")]
    pub from_ms: u64,
    /// The last millisecond of its claimed time.
    #[prost(uint64, tag = "8")]
    pub(crate) last_ms: u64,
    #[prost(uint64, tag = "9")]
    pub(crate) verdict: u64,
    /// The values of [`FIELDS`]. An empty one is not stated.
    #[prost(string, repeated, tag = "10")]
    pub(crate) values: Vec<String>,
    #[prost(message, repeated, tag = "11")]
    pub(crate) corrections: Vec<Corrected>,
    /// Other bureaus that submitted the same report later.
    #[prost(uint32, repeated, tag = "12")]
    pub(crate) also_by: Vec<u32>,
    /// When the ledger accepted it.
    #[prost(uint64, tag = "13")]
    pub(crate) accepted_ms: u64,
    /// When the ledger accepted it, or its last correction.
    #[prost(uint64, tag = "14")]
    pub(crate) changed_ms: u64,
    #[prost(bool, tag = "15")]
    pub(crate) is_historic: bool,
    /// Whether it says that the call failed, so that the other side may never have seen it.
    #[prost(bool, tag = "16")]
    pub(crate) is_failed: bool,
    /// Whether the bureau that answers for the other side may be unable to read it.
    #[prost(bool, tag = "17")]
    pub(crate) is_unseen: bool,
    /// The findings that it [carries](Self::carries). Its exchange takes them over.
    #[prost(message, repeated, tag = "18")]
    pub(crate) findings: Vec<Finding>,
    /// The cases about it.
    #[prost(message, repeated, tag = "19")]
    pub(crate) cases: Vec<CaseMark>,
    /// When the ledger accepted its last correction, also one that changes no value; or 0.
    #[prost(uint64, tag = "20")]
    pub(crate) corrected_ms: u64,
    /// Whether it is known that a grant covers it.
    #[prost(bool, tag = "21")]
    pub(super) is_covered: bool,
    /// Its version before each correction.
    #[prost(message, repeated, tag = "22")]
    pub(crate) earlier: Vec<Said>,
    /// Whether it is not known to be covered, and cites a grant that the caller may not read.
    #[prost(bool, tag = "23")]
    pub(super) cites_withheld: bool,
    /// The bureau that owns the provider which it first stated.
    #[prost(uint32, optional, tag = "24")]
    pub(super) stated_provider: Option<u32>,
    /// Whether its other half may have expired.
    #[prost(bool, tag = "25")]
    pub(super) may_lack_half: bool,
    /// Whether its time of acceptance alone shows that.
    #[prost(bool, tag = "26")]
    pub(super) is_accepted_near_floor: bool,
}

impl Report {
    /// `None` unless the record is readable and reports a side. Ignores retries.
    pub fn of(found: &LedgerRecord, view: &View, context: &Context) -> Option<Self> {
        let record = found.record.as_ref().filter(|_| !context.corrections.is_retry(found))?;
        let (mut names, side, values) = stated(record.body.as_ref()?)?;
        let current = Statement::of(view.current(found)?)?;
        let (parties, _) = view.parties.as_ref()?;

        let mut report = Self {
            leaf: found.leaf.0,
            submitter: found.stub.submitter.0,
            is_consumer: side == Side::Consumer,
            is_delivery: !matches!(record.body, Some(Body::AccessExecuted(_))),
            exchange: current.exchange.to_owned(),
            parties: parties.to_vec(),
            from_ms: found.stub.occurred_at.0,
            last_ms: record.occurred_at.unwrap_or_default().end().0.saturating_sub(1),
            verdict: found.stub.verdict.0,
            values,
            accepted_ms: found.stub.accepted_at.0,
            changed_ms: view.changed_at.0,
            is_historic: record.historic,
            is_covered: is_covered(found, view),
            is_failed: current.outcome == Outcome::Failed,
            findings: view.findings.iter().filter(|finding| Self::carries(finding)).cloned().collect(),
            cases: context.case_marks(found),
            stated_provider: context.stated_provider(found),
            ..Self::default()
        };

        for correction in context.corrections.of(found) {
            report.earlier.push(Said::until(correction.leaf.0, &report, names.clone()));

            let field = correction.field_in(found).trim_end_matches(".index");
            let was = report.correct(&mut names, field, correction).unwrap_or_default();
            report.corrected_ms = correction.accepted_at.0;
            let value = correction.value.clone();
            report.corrections.push(Corrected {
                leaf: correction.leaf.0,
                field: field.to_owned(),
                was,
                value,
            });
        }

        report.cites_withheld =
            !report.is_covered && matches!(context.grants.at(current.cited), Cited::Withheld);
        report.is_unseen = report.other().owner.is_some_and(|bureau| !context.is_named(bureau, found));

        let earliest = UnixMillis(report.from_ms.min(report.accepted_ms));
        report.may_lack_half = context.is_near_floor(earliest, report.is_delivery);
        report.is_accepted_near_floor = context.is_accepted_near_floor(found);
        Some(report)
    }

    /// Whether a finding of its view waits for the other half, which may show the same.
    pub(crate) fn carries(finding: &Finding) -> bool {
        finding.kind() != FindingType::Form && !finding.is_moved
    }

    /// Takes out the findings that stay listed although the report is not paired: it repeats another, or has no
    /// voice. Its claims are cleared. Only the undecided claims of a plain repetition go with it.
    pub(super) fn take_lasting_findings(&mut self, repeated: Option<&Self>) -> Vec<Finding> {
        let mut findings = std::mem::take(&mut self.findings);
        let is_plain_repetition =
            self.corrections.is_empty() && repeated.is_some_and(|first| first.corrections.is_empty());

        findings.retain_mut(|finding| {
            let is_decided = finding.was_established || finding.closing.is_some();
            finding.is_corrected |= !is_plain_repetition && finding.is_claim();
            !is_plain_repetition || is_decided || !finding.is_claim()
        });
        findings
    }

    /// Applies a correction, and returns the previous value. `None` if reconciliation cannot use it.
    fn correct(&mut self, names: &mut [String; 3], field: &str, correction: &Correction) -> Option<String> {
        if let Some(UnixMillis(from_ms)) = correction.new_start() {
            self.last_ms = from_ms + self.last_ms.saturating_sub(self.from_ms);
            return Some(utc(UnixMillis(std::mem::replace(&mut self.from_ms, from_ms))));
        }

        let value = comparable(field, &correction.value);
        if field == "side" && !self.is_delivery {
            let was = SIDES[self.side()].to_owned();
            self.is_consumer = SIDES.iter().position(|side| *side == value)? == 1;
            return Some(was);
        }

        let at = |fields: &[&str]| fields.iter().position(|name| *name == field);
        let name = at(&["exchange", SIDES[0], SIDES[1]]).map(|at| &mut names[at]);
        let slot = name.or_else(|| at(&FIELDS).map(|at| &mut self.values[at]))?;
        Some(std::mem::replace(slot, value))
    }

    pub(crate) const fn kind(&self) -> Kind {
        match (self.is_delivery, self.is_consumer) {
            (false, _) => Kind::AccessExecuted,
            (true, false) => Kind::DataDelivered,
            (true, true) => Kind::DeliveryAcknowledged,
        }
    }

    /// Whether it has each party and value. A stored one may not.
    pub const fn is_whole(&self) -> bool {
        self.parties.len() == SIDES.len() && self.values.len() == FIELDS.len()
    }

    /// Its ID, parties, data set and rows.
    pub(crate) fn statement(&self) -> Statement<'_> {
        let parties = [0, 1].map(|side| self.parties[side].name.as_str());
        let rows = self.values[5].parse().unwrap_or(0);
        Statement { parties, exchange: &self.exchange, what: self.data_set(), rows, ..Statement::default() }
    }

    /// The index of its own party in [`Self::parties`].
    pub const fn side(&self) -> usize {
        self.is_consumer as usize
    }

    /// The party on whose behalf the report was made.
    pub fn own(&self) -> &Party {
        &self.parties[self.side()]
    }

    /// The party whose report would confirm it.
    pub fn other(&self) -> &Party {
        &self.parties[1 - self.side()]
    }

    /// The UTC days of its claimed time.
    pub fn days(&self) -> Days {
        Days::between(self.from_ms, self.last_ms)
    }

    /// The UTC day with which it is judged.
    pub fn day(&self) -> u64 {
        self.days().first
    }

    /// Whether the name on whose behalf it reports is another bureau's.
    pub(crate) fn is_third_party(&self) -> bool {
        !self.own().accepts(self.submitter)
    }

    /// Whether the submitter does not own the name on whose behalf it reports.
    pub(crate) fn is_unattributed(&self) -> bool {
        !self.own().owners.contains(&self.submitter)
    }

    /// What both sides must share, besides the parties.
    pub(crate) fn id(&self) -> (bool, String) {
        (self.is_delivery, folded_id(&self.exchange))
    }

    /// Whether both have the same ID.
    pub fn has_id_of(&self, other: &Self) -> bool {
        self.is_delivery == other.is_delivery
            && self.exchange.eq_ignore_ascii_case(&other.exchange)
            && (self.exchange == other.exchange || self.id() == other.id())
    }

    pub(crate) fn party_keys(&self) -> [&str; 2] {
        [self.parties[0].key(), self.parties[1].key()]
    }

    /// The value of one of [`FIELDS`]. Empty if it is not stated.
    pub(super) fn value(&self, field: &str) -> &str {
        FIELDS.iter().position(|name| *name == field).map_or("", |position| &self.values[position])
    }

    /// The leaf of its last correction, or else its own.
    pub(super) fn last_change(&self) -> u64 {
        self.corrections.last().map_or(self.leaf, |correction| correction.leaf)
    }

    pub(crate) fn data_set(&self) -> &str {
        &self.values[0]
    }

    /// `None` if it states no outcome.
    pub(super) fn outcome(&self) -> Option<StatedOutcome> {
        match self.values[4].as_str() {
            "" => None,
            "succeeded" => Some(StatedOutcome::Succeeded),
            "refused" => Some(StatedOutcome::Refused),
            "failed" => Some(StatedOutcome::Failed),
            _ => Some(StatedOutcome::Other),
        }
    }

    /// Whether it says that the request was refused or failed.
    pub(super) fn got_no_data(&self) -> bool {
        matches!(self.outcome(), Some(StatedOutcome::Refused | StatedOutcome::Failed))
    }

    pub(crate) const fn is_late(&self) -> bool {
        Verdict(self.verdict).has(Flag::T01)
    }

    /// Whether no field that both state differs.
    pub(crate) fn agrees_with(&self, other: &Self) -> bool {
        self.agrees_on(&FIELDS, other)
    }

    /// Whether both state the same request and outcome, whatever their figures and digests.
    pub(super) fn agrees_on_use(&self, other: &Self) -> bool {
        self.agrees_on(&FIELDS[..=ASKED_FIELDS], other)
    }

    /// Whether both cannot be true. A side whose call failed does not know what the other side got or sent: a
    /// call that timed out may have been served.
    pub(crate) fn contradicts(&self, other: &Self) -> bool {
        !self.agrees_on(
            if self.is_failed || other.is_failed { &FIELDS[..ASKED_FIELDS] } else { &FIELDS },
            other,
        )
    }

    /// `fields` must be a prefix of [`FIELDS`].
    fn agrees_on(&self, fields: &[&str], other: &Self) -> bool {
        let may_differ = self.may_cite_another() && other.may_cite_another();
        let values = fields.iter().copied().zip(self.values.iter().zip(&other.values));
        let mut compared = values.filter(|(field, _)| *field != "authorisation" || !may_differ);
        self.party_keys() == other.party_keys()
            && compared.all(|(_, (a, b))| a == b || a.is_empty() || b.is_empty())
    }

    /// Whether an authorisation covers it, or it got no data. Two such reports may truthfully cite different
    /// ones: each side chooses by its own clock, and by its own count of the quotas.
    pub(crate) fn may_cite_another(&self) -> bool {
        self.is_covered || self.got_no_data()
    }

    /// The time between the two claimed times; 0 if they overlap.
    pub(crate) fn distance_ms(&self, other: &Self) -> u64 {
        self.from_ms.max(other.from_ms).saturating_sub(self.last_ms.min(other.last_ms))
    }
}

fn is_covered(found: &LedgerRecord, view: &View) -> bool {
    let has = |remark| view.remarks.contains(&remark);
    let has_later_quota =
        |finding: &Finding| finding.kind() == FindingType::OverQuota && finding.late_paperwork.is_some();
    let is_harmless = |flag| match flag {
        Flag::A09 => has(Remark::NotConfirmedByRecount) || view.findings.iter().any(has_later_quota),
        Flag::A10 => false,
        _ => !Rechecked::FLAGS.has(flag) || has(Remark::CoveredByAnotherGrant),
    };
    !has(Remark::NotRechecked) && view.rechecked.unwrap_or(found.stub.verdict).flags().all(is_harmless)
}

/// Extracts the exchange ID, provider and consumer; the side; and the values of [`FIELDS`].
fn stated(body: &Body) -> Option<([String; 3], Side, Vec<String>)> {
    let delivered = |rows, bytes, digest: &[u8]| {
        vec![("rows", nonzero(rows)), ("bytes", nonzero(bytes)), ("digest", hex(digest))]
    };

    let (names, side, stated) = match body {
        Body::AccessExecuted(access) => {
            ([&access.exchange, &access.provider, &access.consumer], access.side(), accessed(access))
        }
        Body::DataDelivered(delivery) => {
            let mut stated = delivered(delivery.rows, delivery.bytes, &delivery.digest);
            stated.push(("data_set", delivery.data_set.clone()));
            ([&delivery.exchange, &delivery.provider, &delivery.consumer], Side::Provider, stated)
        }
        Body::DeliveryAcknowledged(arrival) => (
            [&arrival.exchange, &arrival.provider, &arrival.consumer],
            Side::Consumer,
            delivered(arrival.rows, arrival.bytes, &arrival.digest),
        ),
        _ => return None,
    };

    let mut values = vec![String::new(); FIELDS.len()];
    for (field, value) in stated {
        values[FIELDS.iter().position(|name| *name == field)?] = value;
    }
    Some((names.map(String::clone), side, values))
}

fn accessed(access: &AccessExecuted) -> Vec<(&'static str, String)> {
    let outcome = Some(access.outcome()).filter(|outcome| *outcome != Outcome::Unspecified);
    vec![
        ("data_set", access.data_set.clone()),
        ("authorisation", access.authorisation.map(|leaf| leaf.index.to_string()).unwrap_or_default()),
        ("items", access.items.join(" ")),
        (
            "purpose",
            Some(&access.purpose).filter(|purpose| *purpose != WITHHELD).cloned().unwrap_or_default(),
        ),
        ("outcome", outcome.map(|outcome| comparable("outcome", outcome.as_str_name())).unwrap_or_default()),
        ("rows", nonzero(access.rows)),
        ("subjects", nonzero(access.subjects)),
        ("request_bytes", nonzero(access.request_bytes)),
        ("response_bytes", nonzero(access.response_bytes)),
        ("request_digest", hex(&access.request_digest)),
        ("response_digest", hex(&access.response_digest)),
    ]
}

/// Normalises a correction's free text to the form in which a record's own value is compared. The result is
/// never empty, so that a bureau cannot end a mismatch by withdrawing its value.
fn comparable(field: &str, value: &str) -> String {
    let value = spelled(field, value);
    let converted = match field {
        "outcome" | "side" => Some(value.to_lowercase().trim_start_matches(&format!("{field}_")).to_owned()),
        "rows" | "subjects" | "bytes" | "request_bytes" | "response_bytes" => {
            value.parse::<u64>().ok().map(|number| number.to_string())
        }
        "digest" | "request_digest" | "response_digest" => digest(&value).map(|digest| hex(&digest)),
        "items" => Some(items(&value).join(" ")),
        _ => None,
    };
    let value = converted.unwrap_or(value);
    if value.is_empty() { "(none)".to_owned() } else { value }
}

/// Treats 0 as not stated, because a record cannot distinguish the two.
fn nonzero(number: u64) -> String {
    if number == 0 { String::new() } else { number.to_string() }
}

pub(crate) fn hex(digest: &[u8]) -> String {
    digest.try_into().map(|digest| Hash(digest).to_string()).unwrap_or_default()
}
