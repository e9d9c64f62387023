//! Findings on a running ledger: the invariants, searches by bureau, and the access review.

mod agreement;
pub(crate) mod follow_up;
mod records;
mod review;
pub(crate) mod search;

use std::ops::Range;

use serde_json::Value;

use crate::invariants::{self, Run, list};
use crate::ledger::{Ledger, json, now_ms};
use crate::queries::run;
use crate::samples::{AUDITOR, roles};

const CONTEXTS: [&str; 4] = ["hefei", "bozhou", "wuhu", "auditor"];

fn printed(ledger: &Ledger, context: &str, command: &str) -> Value {
    json(&run(ledger, context, &format!("{command} -o json")).expect_code(0))
}

const fn context(bureau: u32) -> &'static str {
    CONTEXTS[bureau as usize - 1]
}

struct Running(Ledger);

impl Run for Running {
    const LATER_MS: u64 = 0;

    fn submit(&mut self, bureau: u32, record: &Value) -> Option<u64> {
        let is_proposal = record
            .as_object()
            .unwrap()
            .keys()
            .any(|kind| kind.ends_with("_adopted") || kind.starts_with("bureau_"));
        let context = format!("{}{}", context(bureau), if is_proposal { "-admin" } else { "" });
        let ended = self.0.run_with(&context, &["record", "submit", "-", "-o", "json"], &record.to_string());
        assert!([0, 2, 6, 7].contains(&ended.code), "{record}: {}", ended.stderr);
        assert!(!ended.stderr.contains("PERSONAL_DATA"), "the ledger in memory accepts {record}");
        (ended.code == 0).then(|| json(&ended)["leaf"].as_u64().unwrap())
    }

    fn reconcile(&self, caller: u32, period: &Range<u64>) -> Value {
        let time = |ms: u64| muniment_io::utc(muniment_core::UnixMillis(ms));
        let period = if period.start == 0 {
            String::new()
        } else {
            format!(" --since {} --until {}", time(period.start), time(period.end))
        };
        printed(&self.0, context(caller), &format!("report reconcile --all{period}"))
    }

    fn findings(&self, caller: u32, bureau: Option<u32>) -> Vec<Value> {
        let whose = if bureau == Some(caller) { "" } else { " --all" };
        list(&printed(&self.0, context(caller), &format!("finding list{whose}"))).to_vec()
    }

    /// The views of `query`, which the other commands must print alike.
    fn views(&self, caller: u32) -> Vec<Value> {
        let printed = |command: &str| printed(&self.0, context(caller), command);
        let views: Vec<Value> =
            list(&printed("query --accepted")).iter().map(|it| it["view"].clone()).collect();
        for flagged in list(&printed("flag list --limit 1000")) {
            assert!(views.contains(&flagged["view"]), "{flagged}");
        }
        let corrected = views.iter().filter(|view| !list(&view["corrections"]).is_empty());
        for (view, command) in corrected.zip(["record get", "record explain", "--stale record get"]) {
            assert_eq!(&printed(&format!("{command} {}", view["leaf"]))["view"], view, "{command}");
        }
        views
    }
}

#[test]
fn the_invariants_hold_on_a_running_ledger() {
    // The soak part sets this variable.
    let count = if std::env::var_os("ALL_SEEDS").is_some() { 3 } else { 1 };
    for seed in [7, 83, 500].into_iter().take(count) {
        let mut running = Running(Ledger::of_members("4 --auditor"));
        for bureau in 1..=3 {
            running.submit(bureau, &roles(now_ms(), AUDITOR, &["ROLE_SUPERVISOR"])).unwrap();
        }
        invariants::check(seed, now_ms(), &mut running);
    }
}
