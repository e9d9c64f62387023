//! Records that become readable after the follower has counted them as withheld.

use muniment_core::v1::record::Body;
use muniment_core::v1::{AuthorisationGranted, Leaf, Period, Record};

use super::{assert_equal_results, catch_up, grant, run};
use crate::bureaus::{Bureaus, FOUNDERS, access};
use crate::ledger::json;

fn access_citing(index: u64) -> Record {
    let mut record = access();
    if let Some(Body::AccessExecuted(body)) = &mut record.body {
        body.authorisation = Some(Leaf { index });
    }
    record
}

#[test]
fn a_new_processor_needs_no_rebuild_even_if_the_grant_was_cited_early() {
    let bureaus = Bureaus::bootstrap(&FOUNDERS, "");
    let cited = grant(&bureaus) + 2;
    let terms = AuthorisationGranted {
        grantor: "bureau:hefei".to_owned(),
        grantee: "org:school".to_owned(),
        data_sets: vec!["dataset:births".to_owned()],
        valid: Some(Period { from_ms: 1_000, to_ms: 0 }),
        ..AuthorisationGranted::default()
    };
    let granted = Record { body: Some(Body::AuthorisationGranted(terms)), ..access() };

    // A batch is accepted in one millisecond.
    bureaus.submit_batch("hefei", [access_citing(cited), granted, access_citing(cited)].into_iter());
    bureaus.submit_batch("hefei", [access_citing(cited)].into_iter());
    catch_up(&bureaus, "wuhu").expect_code(0);

    run(&bureaus, "hefei", &format!("authorisation amend {cited} --processor wuhu")).expect_code(0);
    let round = catch_up(&bureaus, "wuhu").expect_code(0);
    assert!(round.stdout.contains("records read: 1,"), "{}{}", round.stdout, round.stderr);

    let report = json(&run(&bureaus, "wuhu", "report reconcile --store wuhu/store -o json"));
    assert_eq!([&report["basis"]["records"], &report["basis"]["withheld"]], [3, 1]);
    assert_equal_results(&bureaus, "wuhu");
}
