//! The totals `facts` and `claims`, which programs that were written for release 0.4.0 read. They say on whose
//! word findings rest, and appear only in JSON and CSV.

use std::collections::BTreeMap;

use muniment_core::BureauNumber;
use muniment_core::follow_up::Answer;
use serde_json::{Value, json};

use crate::finding::{Counted, Finding, FindingType};
use crate::follow_up::Replied;
use crate::names::Bureaus;
use crate::sum::summed;

const FACTS: [&str; 8] =
    ["outside_grant", "attempt", "over_quota", "form", "accepted", "upheld", "retracted", "corrected_away"];
/// What became of a claim. The last is that a reply may be among the records that are withheld.
const ANSWERS: [&str; 5] = ["unanswered", "confirmed", "explained", "denied", "withheld"];

/// Counts by the name of their column.
type Counts = BTreeMap<String, usize>;

#[derive(Debug, Default)]
pub(super) struct Standings {
    facts: BTreeMap<u32, Counts>,
    /// By claimant, bureau concerned and type.
    claims: BTreeMap<(Option<u32>, Option<u32>, FindingType), Counts>,
}

summed!(Standings { facts, claims });

impl Standings {
    pub(super) fn add(&mut self, finding: &Finding) {
        for counted in finding.counted() {
            let counts = match (counted, finding.bureau) {
                (Counted::Claim, bureau) => {
                    self.claims.entry((finding.claimant, bureau, finding.kind())).or_default()
                }
                (_, Some(bureau)) => self.facts.entry(bureau).or_default(),
                (_, None) => continue,
            };
            *counts.entry(column(finding, counted).to_owned()).or_default() += 1;
        }
    }

    pub(super) fn bureaus(&self) -> impl Iterator<Item = u32> {
        self.facts.keys().copied()
    }

    /// A bureau's facts, with their names.
    pub(super) fn of(&self, bureau: Option<u32>) -> impl Iterator<Item = (&'static str, usize)> {
        let counts = bureau.and_then(|bureau| self.facts.get(&bureau));
        FACTS
            .into_iter()
            .map(move |fact| (fact, counts.and_then(|counts| counts.get(fact)).copied().unwrap_or(0)))
    }

    pub(super) fn claims_to_json(&self, bureaus: &Bureaus) -> Value {
        let name = |bureau: Option<u32>| bureau.map(|number| bureaus.name(BureauNumber(number)));

        let rows = self.claims.iter().map(|((claimant, bureau, kind), counts)| {
            let mut row = json!({
                "type": kind.name(),
                "claimant": claimant,
                "claimant_name": name(*claimant),
                "bureau": bureau,
                "bureau_name": name(*bureau),
                "count": counts.values().sum::<usize>(),
            });
            for answer in ANSWERS {
                row[answer] = json!(counts.get(answer).unwrap_or(&0));
            }
            row
        });
        rows.collect()
    }
}

fn column(finding: &Finding, counted: Counted) -> &'static str {
    match counted {
        Counted::Accepted => "accepted",
        Counted::Upheld => "upheld",
        Counted::Retracted => "retracted",
        Counted::CorrectedAway => "corrected_away",
        Counted::OwnRecord if FACTS.contains(&finding.kind().name()) => finding.kind().name(),
        Counted::OwnRecord => "form",
        Counted::Claim if finding.is_confirmed() => "confirmed",
        Counted::Claim if finding.is_reply_withheld => "withheld",
        Counted::Claim => match finding.reply.as_ref().map(Replied::answer) {
            None | Some(Answer::Accept) => "unanswered",
            Some(Answer::Explain) => "explained",
            Some(Answer::Deny) => "denied",
        },
    }
}
