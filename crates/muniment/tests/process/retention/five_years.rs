//! A ledger lives through five years, with monthly traffic and a yearly vote.

use muniment_core::v1::AccessExecuted;
use serde_json::json;

use super::AgingLedger;
use crate::bureaus::FOUNDERS;
use crate::ledger::json;

/// Five years, and the notice of the last vote.
const MONTHS: u32 = 61;
/// Four years and two months.
const HELD_MONTHS_MAX: usize = 50;

/// The reports of one month.
struct Traffic {
    marker: String,
    written_ms: u64,
    leaves: Vec<u64>,
}

impl Traffic {
    /// Writes two covered accesses, and one that is flagged because it cites no grant.
    fn write(ledger: &AgingLedger, month: u32) -> Self {
        let marker = format!("traffic-of-month-{month:02}");
        let covered = ledger.access();
        let uncovered = AccessExecuted { authorisation: None, ..ledger.access() };

        let reports = [("a", &covered), ("b", &uncovered), ("c", &covered)].map(|(name, access)| {
            ledger.report(AccessExecuted { exchange: format!("{marker}-{name}"), ..access.clone() })
        });
        let leaves = ledger.write(&reports);
        Self { marker, written_ms: ledger.now_ms(), leaves }
    }
}

/// The day on which a month begins, if four years have 1,461 days.
const fn first_day(month: u32) -> u32 {
    month * 1_461 / 48
}

/// Splits the months at the floor in force.
fn expired_and_kept<'a>(ledger: &AgingLedger, months: &'a [Traffic]) -> (&'a [Traffic], &'a [Traffic]) {
    let floor_ms = ledger.status("hefei")["floor"]["before_ms"].as_u64().unwrap();
    months.split_at(months.partition_point(|traffic| traffic.written_ms < floor_ms))
}

/// Waits until a member's files have none of the expired months, and checks that it has the next one.
fn wait_floor_reached(ledger: &AgingLedger, code: &str, months: &[Traffic]) {
    let (expired, kept) = expired_and_kept(ledger, months);
    let data = format!("{code}/data");

    if let Some(newest) = expired.last() {
        ledger.wait_erased(&data, &newest.marker);
    }
    assert_eq!(ledger.files_with(&format!("{data}/ledger/records"), &kept[0].marker).len(), 1, "{code}");
}

fn live_five_years(ledger: &mut AgingLedger) -> Vec<Traffic> {
    let mut months = vec![Traffic::write(ledger, 0)];

    for month in 1..=MONTHS {
        // This is checked before the clock moves, so it does not depend on how quickly a member deletes.
        if let Some(too_old) = months.len().checked_sub(HELD_MONTHS_MAX) {
            for code in FOUNDERS {
                let files = ledger.files_with(&format!("{code}/data"), &months[too_old].marker);
                assert!(files.is_empty(), "month {too_old} is in {files:?} in month {month}");
            }
        }

        ledger.advance(first_day(month) - first_day(month - 1));
        months.push(Traffic::write(ledger, month));

        let is_after_notice = month > 12 && month % 12 == 1;
        if month % 12 == 0 {
            ledger.adopt_floor(3);
        } else if is_after_notice {
            for code in FOUNDERS {
                wait_floor_reached(ledger, code, &months);
            }
        }
    }
    months
}

fn join(ledger: &mut AgingLedger, code: &'static str) {
    ledger.bureaus.invite(code, "invite", ledger.majority());
    ledger.bureaus.start(code);

    ledger.codes.push(code);
    ledger.bureaus.wait_healthy("hefei", &ledger.codes);
}

#[test]
fn after_five_years_with_a_yearly_vote_a_member_joins_and_a_new_auditor_learns_what_is_missing() {
    let Some(mut ledger) = AgingLedger::bootstrap(&FOUNDERS, first_day(MONTHS)) else { return };
    let months = live_five_years(&mut ledger);

    let (expired, kept) = expired_and_kept(&ledger, &months);
    let deleted: Vec<u64> = expired.iter().flat_map(|traffic| traffic.leaves.iter().copied()).collect();
    assert!(expired.len() >= 24, "{} months have expired", expired.len());

    join(&mut ledger, "fuyang");
    wait_floor_reached(&ledger, "fuyang", &months);
    assert_eq!(ledger.segments("fuyang/data"), ledger.segments("hefei/data"));
    assert_eq!(ledger.segments("fuyang/data").len(), kept.len());

    ledger.appoint("fuyang", &["ROLE_AUDITOR"]);
    let audit = json(&ledger.bureaus.admin("fuyang", "muniment audit run -o json").expect_code(0));
    assert_eq!(audit["deviations"], json!([]));
    assert_eq!(audit["cosigned"], audit["leaves"]);

    let count = u64::try_from(deleted.len()).unwrap();
    let first = deleted[0];
    let last = *deleted.last().unwrap();
    assert_eq!(audit["verdicts"], audit["leaves"].as_u64().unwrap() - count, "{audit}");
    assert_eq!(audit["deleted"]["leaves"], count, "{audit}");
    assert_eq!(audit["deleted"]["last_leaf"], last, "{audit}");

    let not_recomputed = audit["not_recomputed"].to_string();
    assert!(not_recomputed.contains(&format!("{count} deleted reports up to leaf {last}")), "{audit}");
    assert!(not_recomputed.contains(&format!("A09, S01 to S04 and T03 from leaf {first} on")), "{audit}");
}
