//! The figures of a period: facts by bureau, claims by pair, and the pilot as a whole.

use std::collections::BTreeMap;

use chrono::NaiveDate;
use muniment_core::follow_up::Answer;
use muniment_core::{BureauNumber, UnixMillis};
use serde_json::{Map, Value, json};

use crate::DAY_MS;
use crate::exchanges::{Exchange, Report, Status, is_due};
use crate::finding::{Counted, Finding, FindingType, State};
use crate::follow_up::Replied;
use crate::names::Bureaus;
use crate::view::{Remark, View, Voice};
use crate::words::local;

/// A bureau's counts. Only its own records and supervisors decide them.
#[derive(Clone, Copy)]
enum Fact {
    OutsideGrant,
    Attempt,
    OverQuota,
    Form,
    Accepted,
    Upheld,
    Retracted,
    CorrectedAway,
    NotRechecked,
    Reports,
    Historic,
    LongSpans,
    CorrectedTimes,
    WithItself,
}

const FACTS: [&str; 14] = [
    "outside_grant",
    "attempt",
    "over_quota",
    "form",
    "accepted",
    "upheld",
    "retracted",
    "corrected_away",
    "not_rechecked",
    "reports",
    "historic",
    "long_spans",
    "corrected_times",
    "with_itself",
];

/// The counts of the pilot as a whole. Each misuse is established or claimed.
#[derive(Clone, Copy)]
enum Whole {
    Exchanges = 0,
    BothReported = 1,
    Served = 2,
    Refused = 4,
    NotDue = 6,
    Findings = 7,
    Answered = 8,
}

pub(crate) const PILOT: [(&str, &str); 9] = [
    ("exchanges", "exchanges between bureaus that both sides should have reported"),
    ("both_reported", "of those, reported by two bureaus"),
    ("served_established", "misuses that were served, by the user's own word or a supervisor's decision"),
    ("served_claimed", "misuses that were served, on another's word alone"),
    ("refused_established", "misuses that were refused, by the user's own word or a supervisor's decision"),
    ("refused_claimed", "misuses that were refused, on another's word alone"),
    ("not_due", "single reports that were accepted too recently to claim a missing half"),
    ("findings", "claims and misuses that a bureau is expected to answer"),
    ("findings_answered", "of those, answered or upheld"),
];

type Pilot = [usize; PILOT.len()];

/// What became of a claim. The last is that a reply may be among the records that are withheld.
const ANSWERS: [&str; 5] = ["unanswered", "confirmed", "explained", "denied", "withheld"];

/// Rows of cells under their headings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Table {
    /// The headings.
    pub columns: Vec<&'static str>,
    /// The rows.
    pub rows: Vec<Vec<String>>,
}

/// The figures of a period.
#[derive(Debug, Default)]
pub struct Figures {
    facts: BTreeMap<u32, [usize; FACTS.len()]>,
    /// By claimant, accused and type: how many have each of [`ANSWERS`].
    claims: BTreeMap<(Option<u32>, Option<u32>, FindingType), [usize; ANSWERS.len()]>,
    days: BTreeMap<NaiveDate, Pilot>,
}

impl Figures {
    fn count(&mut self, bureau: u32, fact: Fact, is_counted: bool) {
        self.facts.entry(bureau).or_default()[fact as usize] += usize::from(is_counted);
    }

    pub(crate) fn add_finding(&mut self, finding: &Finding) {
        if finding.needs_reply() {
            let pilot = self.on_day_of(UnixMillis(finding.occurred_ms));
            pilot[Whole::Findings as usize] += 1;
            pilot[Whole::Answered as usize] += usize::from(!finding.awaits_reply());
        }
        finding.counted().for_each(|counted| self.add_standing(finding, counted));
    }

    fn add_standing(&mut self, finding: &Finding, counted: Counted) {
        let fact = match (counted, finding.kind()) {
            (Counted::Claim, kind) => {
                let counts = self.claims.entry((finding.claimant, finding.bureau, kind)).or_default();
                let answer = match finding.reply.as_ref().map(Replied::answer) {
                    _ if finding.is_confirmed() => 1,
                    _ if finding.is_reply_withheld => 4,
                    None | Some(Answer::Accept) => 0,
                    Some(Answer::Explain) => 2,
                    Some(Answer::Deny) => 3,
                };
                return counts[answer] += 1;
            }
            (Counted::CorrectedAway, _) => Fact::CorrectedAway,
            (Counted::Retracted, _) => Fact::Retracted,
            (Counted::Accepted, _) => Fact::Accepted,
            (Counted::Upheld, _) => Fact::Upheld,
            (_, FindingType::OutsideGrant) => Fact::OutsideGrant,
            (_, FindingType::Attempt) => Fact::Attempt,
            (_, FindingType::OverQuota) => Fact::OverQuota,
            _ => Fact::Form,
        };
        finding.bureau.into_iter().for_each(|bureau| self.count(bureau, fact, true));
    }

    /// Counts a record of the period. A report's times count because they can keep it from being flagged.
    pub(crate) fn add_view(&mut self, view: &View, report: Option<&Report>, stated_at: UnixMillis) {
        if view.voice.is_none_or(|voice| voice == Voice::ThirdParty) {
            return;
        }
        // Other records are read only if they have a flag, which another bureau can cause.
        let is_read = report.is_some()
            || view.findings.iter().any(|it| it.kind() == FindingType::OutsideGrant && it.flags != 0);
        if is_read && view.remarks.contains(&Remark::NotRechecked) {
            self.count(view.submitter, Fact::NotRechecked, true);
        }
        let Some(report) = report else { return };
        let counts = self.facts.entry(view.submitter).or_default();
        for (fact, is_counted) in [
            (Fact::Reports, true),
            (Fact::Historic, report.is_historic),
            (Fact::LongSpans, report.last_ms.saturating_sub(report.from_ms) >= DAY_MS),
            (Fact::CorrectedTimes, report.from_ms != stated_at.0),
        ] {
            counts[fact as usize] += usize::from(is_counted);
        }
    }

    /// Counts an exchange on the day of `at`.
    pub(crate) fn add_exchange(&mut self, exchange: &Exchange, at: UnixMillis, now: UnixMillis) {
        let pilot = self.add_use(&exchange.findings, at);
        let is_between = exchange.only_bureau().is_none() && !exchange.is_lone_failure();
        let is_lacking = exchange.status() == Status::OneSided || exchange.is_claim;
        let is_both =
            matches!(exchange.status(), Status::Matched | Status::Mismatched) && exchange.is_independent();
        let is_early = exchange.status() == Status::Pending
            || exchange.status() == Status::OneSided && !is_due(exchange.first(), now);
        for (whole, is_counted) in [
            (Whole::Exchanges, is_lacking || is_both),
            (Whole::BothReported, is_both),
            (Whole::NotDue, is_early),
        ] {
            pilot[whole as usize] += usize::from(is_between && is_counted);
        }
        exchange.only_bureau().into_iter().for_each(|bureau| self.count(bureau, Fact::WithItself, true));
    }

    fn on_day_of(&mut self, at: UnixMillis) -> &mut Pilot {
        self.days.entry(local(at).map(|at| at.date_naive()).unwrap_or_default()).or_default()
    }

    /// Counts the misuse in one exchange or one use of a licence, however many reports it has.
    pub(crate) fn add_use(&mut self, findings: &[Finding], at: UnixMillis) -> &mut Pilot {
        let pilot = self.on_day_of(at);
        let served = [FindingType::OutsideGrant, FindingType::OverQuota, FindingType::Withdrawn];
        for (whole, types) in [(Whole::Served, &served[..]), (Whole::Refused, &[FindingType::Attempt])] {
            let has = |state| {
                findings.iter().any(|finding| types.contains(&finding.kind()) && finding.state() == state)
            };
            if has(State::Established) {
                pilot[whole as usize] += 1;
            } else if has(State::Open) || has(State::Answered) {
                pilot[whole as usize + 1] += 1;
            }
        }
        pilot
    }

    pub(crate) fn pilot(&self) -> Pilot {
        std::array::from_fn(|at| self.days.values().map(|pilot| pilot[at]).sum())
    }

    pub(crate) fn pilot_on(&self, day: NaiveDate) -> Value {
        pilot_to_json(&self.days.get(&day).copied().unwrap_or_default())
    }

    pub(crate) fn days_to_json(&self) -> Value {
        self.days.keys().map(|day| json!({"day": day.to_string(), "pilot": self.pilot_on(*day)})).collect()
    }

    /// `facts`, `claims` and `pilot`.
    #[must_use]
    pub fn to_json(&self, bureaus: &Bureaus) -> Map<String, Value> {
        let name = |bureau: Option<u32>| bureau.map(|number| bureaus.name(BureauNumber(number)));
        let facts = self.facts.iter().map(|(bureau, counts)| {
            let mut row = json!({"bureau": bureau, "name": name(Some(*bureau))});
            FACTS.into_iter().zip(counts).for_each(|(fact, count)| row[fact] = json!(count));
            row
        });
        let claims = self.claims.iter().map(|((claimant, bureau, kind), counts)| {
            let mut row = json!({
                "type": kind.name(), "claimant": claimant, "claimant_name": name(*claimant), "bureau": bureau,
                "bureau_name": name(*bureau), "count": counts.iter().sum::<usize>(),
            });
            ANSWERS.into_iter().zip(counts).for_each(|(answer, count)| row[answer] = json!(count));
            row
        });
        let all = [
            ("facts", facts.collect()),
            ("claims", claims.collect()),
            ("pilot", pilot_to_json(&self.pilot())),
        ];
        all.into_iter().map(|(key, value)| (key.to_owned(), value)).collect()
    }

    /// The facts, by bureau number.
    #[must_use]
    pub fn facts(&self, bureaus: &Bureaus) -> Table {
        let row = |(bureau, counts): (&u32, &[usize; FACTS.len()])| {
            std::iter::once(bureaus.name(BureauNumber(*bureau)))
                .chain(counts.iter().map(usize::to_string))
                .collect()
        };
        Table { columns: [&["bureau"], &FACTS[..]].concat(), rows: self.facts.iter().map(row).collect() }
    }

    /// The claims, by claimant and accused.
    #[must_use]
    pub fn claims(&self, bureaus: &Bureaus) -> Table {
        let name = |bureau: &Option<u32>| {
            bureau.map_or_else(|| "(no bureau)".to_owned(), |it| bureaus.name(BureauNumber(it)))
        };
        let rows = self.claims.iter().map(|((claimant, bureau, kind), counts)| {
            [name(claimant), name(bureau), kind.label()]
                .into_iter()
                .chain(counts.map(|it| it.to_string()))
                .collect()
        });
        Table { columns: [&["claimed_by", "against", "type"], &ANSWERS[..]].concat(), rows: rows.collect() }
    }

    /// A line for each bureau with facts, and for each pair and type with claims.
    pub(crate) fn in_words(&self, bureaus: &Bureaus) -> Vec<String> {
        let facts = self.facts.iter().flat_map(|(bureau, counts)| {
            let decided = Fact::Accepted as usize..=Fact::Retracted as usize;
            [(false, "by its own records"), (true, "by its replies and by cases")].map(
                |(is_decided, source)| {
                    let found = (0..Fact::Reports as usize)
                        .filter(|at| counts[*at] > 0 && decided.contains(at) == is_decided);
                    let found: Vec<String> =
                        found.map(|at| format!("{} {}", counts[at], FACTS[at].replace('_', "-"))).collect();
                    (!found.is_empty())
                        .then(|| format!("{}, {source}: {}", bureaus.label(*bureau), found.join(", ")))
                },
            )
        });
        let claims = self.claims.iter().flat_map(|((claimant, bureau, kind), counts)| {
            let against = bureau.map_or_else(
                || "against no bureau".to_owned(),
                |it| format!("against {}", bureaus.label(it)),
            );
            let by = claimant.map_or_else(
                || "in names without an owner".to_owned(),
                |it| format!("by {}", bureaus.label(it)),
            );
            let counts = ANSWERS
                .into_iter()
                .zip(counts)
                .filter(|(answer, count)| *answer != "confirmed" && **count > 0);
            counts.map(move |(answer, count)| {
                let answer = if answer == "withheld" { "no reply that you may read" } else { answer };
                format!("{} {against}: {count} claimed {by}; {answer}", kind.label())
            })
        });
        let early = Some(self.pilot()[Whole::NotDue as usize]).filter(|count| *count > 0);
        let early = early.map(|count| {
            format!(
                "{count} single reports make no claim yet: the other side has a day from their acceptance"
            )
        });
        facts.flatten().chain(claims).chain(early).collect()
    }
}

fn pilot_to_json(pilot: &Pilot) -> Value {
    PILOT.iter().zip(pilot).map(|((name, _), count)| ((*name).to_owned(), json!(count))).collect()
}
