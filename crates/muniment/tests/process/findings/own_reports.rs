//! Members answer the questions by which an ordinary bureau finds its reports.

use serde_json::{Value, json};

use super::printed;
use crate::invariants::list;
use crate::ledger::{Ledger, now_ms};
use crate::queries::run;
use crate::samples::{DATA_SET, DAY, access, cites, published, record, terms, with};

#[test]
fn an_inbox_leaves_out_the_reports_of_others_unless_a_question_is_refused() {
    let ledger = Ledger::of_members("3");
    let submit = |record: &Value| ledger.submit("hefei", record)["leaf"].as_u64().unwrap();
    let report = |id: &str, consumer: &str, more: Value| {
        let parties = json!({"provider": "bureau:hefei", "consumer": consumer});
        submit(&access("provider", id, now_ms() - 3 * DAY, with(parties, more)))
    };
    let grant = || {
        let parties = json!({"grantor": "bureau:hefei", "grantee": "bureau:wuhu"});
        submit(&record("authorisation_granted", now_ms(), terms(parties)))
    };
    let check = |basis: &str| {
        let findings = printed(&ledger, "wuhu", "finding list --all");
        assert_eq!(list(&findings).len(), 2, "{findings}");
        assert_eq!(findings, printed(&ledger, "wuhu", "finding list --all --unproven"));

        let notes = run(&ledger, "wuhu", "finding list --all").expect_code(0).stderr;
        assert!(notes.contains(basis), "{notes}");
    };

    submit(&published(now_ms(), DATA_SET, "bureau:hefei"));
    report("by-name", "bureau:wuhu", json!({"purpose": "marketing"}));
    report("by-grant", "org:school", cites(grant()));
    let last = report("withheld", "bureau:bozhou", json!({}));
    check("from 2 records, ");

    // Members refuse a question by a grant that a withheld report has cited in advance.
    let cited = last + 8;
    report("early", "bureau:bozhou", cites(cited));
    while grant() < cited {}
    check("from 4 records (2 withheld), ");
}
