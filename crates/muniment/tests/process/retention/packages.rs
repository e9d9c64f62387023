//! No evidence passes for complete where reports were deleted.

use std::fs;

use super::{DAY_MS, History};
use crate::bureaus::FOUNDERS;
use crate::ledger::json;

const DELETED: i32 = 8;
const MAY_BE_DELETED: &str = "may have been deleted when their retention ended";

#[test]
fn evidence_of_a_period_with_deleted_reports_is_refused_and_that_of_all_time_says_what_it_lacks() {
    let Some(mut history) = History::before_deletion(&FOUNDERS[..1]) else { return };
    history.delete();
    let ledger = &history.ledger;
    let days_ago = |days: u64| muniment_io::utc(muniment_core::UnixMillis(ledger.now_ms() - days * DAY_MS));

    let ending_before = format!("--since {} --until {}", days_ago(1_400), days_ago(1_200));
    let ending_after = format!("--since {} --until {}", days_ago(1_400), days_ago(500));
    for period in [ending_before, ending_after, format!("--until {}", days_ago(500))] {
        for time in ["", "--accepted"] {
            for command in ["evidence export old.zip", "query --save old.answer"] {
                let command = format!("muniment {command} --provider hefei {period} {time}");
                let refused = ledger.run(&command);
                assert_eq!(refused.code, DELETED, "{command}: {}{}", refused.stdout, refused.stderr);
                assert!(refused.stderr.contains("has deleted the reports"), "{command}: {}", refused.stderr);
            }
        }
    }
    assert!(!ledger.bureaus.at("old.zip").exists() && !ledger.bureaus.at("old.answer").exists());

    let recent = format!("--since {}", days_ago(500));
    for (name, period, lacks_deleted) in [("all", "", true), ("recent", &*recent, false)] {
        ledger.run(&format!("muniment evidence export {name}.zip --provider hefei {period}")).expect_code(0);

        let verify = format!("muniment verify {name}.zip --trust trust.json");
        let printed = ledger.run(&format!("{verify} --report {name}.html")).expect_code(0).stdout;
        let report = fs::read_to_string(ledger.bureaus.at(&format!("{name}.html"))).unwrap();
        let answer = &json(&ledger.run(&format!("{verify} -o json")).expect_code(0))["package"]["answer"];

        let says_so = [
            printed.contains(MAY_BE_DELETED),
            report.contains(MAY_BE_DELETED),
            answer["may_lack_deleted_before"].is_string(),
        ];
        assert_eq!(says_so, [lacks_deleted; 3], "{name}: {printed}");
    }
}
