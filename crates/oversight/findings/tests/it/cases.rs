//! Who reads a case, and when its closing decides a finding.

use futures::executor::block_on;
use muniment_core::follow_up::Answer;
use muniment_core::{LeafIndex, UnixMillis, v1};
use muniment_findings::reports::Selection;
use muniment_findings::{Evaluator, FindingType, RefusalCode, Replying, RequestError};
use muniment_reader::Source as _;
use serde_json::json;

use crate::NOW;
use crate::model::Model;
use crate::replies::saying;
use crate::samples::*;
use crate::situations::{THEN, granted};

const CLAIM: &str = "outside_grant other open, answer null, rows 4";
const UPHELD: &str = "outside_grant other upheld, answer null, rows 4";

impl Model {
    /// Each case that a caller reads, as its state and why its closing is only a claim.
    fn cases(&self, caller: u32) -> Vec<String> {
        let source = self.caller(caller);
        let mut evaluator = block_on(Evaluator::open(&source, UnixMillis(0))).unwrap();
        let cases = block_on(evaluator.judged_cases(|_| true)).unwrap();
        let all = cases.iter().map(|it| it.to_json(&evaluator.bureaus));
        all.map(|it| format!("{} {}", it["state"], it["closing"]["only_a_claim"]).replace('"', "")).collect()
    }

    pub(crate) fn decide(&mut self, supervisor: u32, leaf: u64, result: &str) {
        let case = self.add(supervisor, &case(NOW, BOZHOU, "outside-grant", &[leaf]));
        self.add(supervisor, &closing(NOW, case, result, &[]));
    }
}

#[test]
fn a_case_is_open_then_overdue_then_answered_then_closed() {
    let (mut model, claim) = Model::claimed();
    let case = model.add(AUDITOR, &case(NOW, BOZHOU, "outside-grant", &[claim]));
    assert_eq!(model.cases(BOZHOU), ["open null"]);
    model.add(HEFEI, &reply(NOW, "explain outside-grant", case, &[]));
    model.later = 6 * DAY;
    assert_eq!(model.cases(BOZHOU), ["overdue null"]);
    model.say(&saying(Answer::Deny), &[case], &Selection::default()).unwrap();
    model.later = 0;
    assert_eq!(
        (model.cases(AUDITOR), model.inbox(AUDITOR)),
        (
            vec!["answered null".to_owned()],
            vec!["outside_grant other denied, answer denied, rows 4".to_owned()]
        )
    );
    model.add(AUDITOR, &closing(NOW, case, "upheld", &[]));
    assert_eq!(model.cases(BOZHOU), ["closed null"]);
    assert_eq!(model.inbox(BOZHOU), ["outside_grant other upheld, answer denied, rows 4"]);
    assert_eq!(model.summary(), ["1 outside-grant against bozhou, claimed by hefei: upheld"]);
    assert_eq!([model.cases(HEFEI), model.cases(WUHU)], [[""; 0]; 2]);
}

#[test]
fn a_private_or_confidential_case_stays_so_and_counts_against_nobody() {
    let (mut model, claim) = Model::claimed();
    let private = record("case_opened", NOW, json!({"leaves": [claim], "ground": "against 2"}));
    let cases = [private, confidential(case(NOW, BOZHOU, "outside-grant", &[claim]))]
        .map(|it| model.add(AUDITOR, &it));
    model.later = 6 * DAY;
    assert_eq!(model.cases(AUDITOR), ["open null"; 2]);
    model.later = 0;
    let closings = cases.map(|case| model.add(AUDITOR, &closing(NOW, case, "upheld", &[])));
    for leaf in cases.into_iter().chain(closings) {
        assert!(block_on(model.caller(BOZHOU).get(LeafIndex(leaf))).unwrap().is_withheld());
    }
    assert_eq!(model.cases(AUDITOR), ["closed null", "closed confidential"]);
    assert_eq!(model.inbox(AUDITOR), [CLAIM]);
}

#[test]
fn a_supervisor_that_upholds_its_own_claim_or_has_lost_its_role_makes_no_fact() {
    let (mut model, claim) = Model::claimed();
    model.adopt(&roles(NOW, HEFEI, &["ROLE_SUPERVISOR"]));
    model.decide(HEFEI, claim, "upheld");
    let opened = model.add(AUDITOR, &case(NOW, BOZHOU, "outside-grant", &[claim]));
    model.adopt(&roles(NOW, AUDITOR, &["ROLE_AUDITOR"]));
    model.add(AUDITOR, &closing(NOW, opened, "upheld", &[]));
    model.adopt(&roles(NOW, AUDITOR, &["ROLE_SUPERVISOR"]));
    assert_eq!(model.cases(BOZHOU), ["closed party", "closed lost_role"]);
    assert_eq!(model.inbox(BOZHOU), [CLAIM]);
    model.decide(AUDITOR, claim, "upheld");
    model.adopt(&roles(NOW, AUDITOR, &["ROLE_AUDITOR"]));
    assert_eq!(model.inbox(BOZHOU), [UPHELD], "it had the role when it decided");
}

#[test]
fn a_closing_covers_no_later_correction_and_its_supervisor_can_take_it_back() {
    let (mut model, claim) = Model::claimed();
    model.decide(AUDITOR, claim, "partly_upheld");
    assert!(
        model
            .meaning(BOZHOU, claim)
            .contains(&format!("answered; this use cites no grant; case {} partly upheld", claim + 1))
    );
    model.decide(AUDITOR, claim, "upheld");
    model.add(HEFEI, &correction(NOW, claim, "rows", 50_000));
    assert_eq!(model.inbox(BOZHOU), [UPHELD]);
    assert_eq!(model.state(BOZHOU, claim), "established upheld, changed, returns to 4");
    model.decide(AUDITOR, claim, "dismissed");
    assert_eq!(model.inbox(BOZHOU), ["outside_grant other dismissed, answer null, rows 50000"]);
}

#[test]
fn a_supervisor_can_find_a_misuse_that_has_no_flag() {
    let (mut model, grant) = granted(json!({}));
    let unflagged = model.add(BOZHOU, &licence("licence_used", THEN, HEALTH, cites(grant)));
    let flagged = model.add(BOZHOU, &access("consumer", "a", THEN, json!({})));
    [unflagged, flagged].into_iter().for_each(|leaf| model.decide(AUDITOR, leaf, "upheld"));
    assert_eq!(
        model.summary(),
        [
            "1 missing against hefei, claimed by bozhou: open",
            "2 outside-grant against bozhou, in its own record: upheld"
        ]
    );
}

#[test]
fn explaining_a_case_leaves_an_acceptance_standing() {
    let (mut model, claim) = Model::claimed();
    model.add(BOZHOU, &reply(NOW, "accept outside-grant", claim, &[]));
    let case = model.add(AUDITOR, &case(NOW, BOZHOU, "outside-grant", &[claim]));
    model.say(&saying(Answer::Explain), &[case], &Selection::default()).unwrap();
    assert_eq!(model.inbox(AUDITOR), ["outside_grant other accepted, answer accepted, rows 4"]);
    model.say(&Replying { retract: true, ..saying(Answer::Deny) }, &[case], &Selection::default()).unwrap();
    assert_eq!(model.inbox(HEFEI), ["outside_grant other denied, answer denied, rows 4"]);
}

#[test]
fn a_reply_to_a_case_is_about_that_case_alone_and_as_a_whole() {
    let ((mut model, claim), all) = (Model::claimed(), Selection::default());
    let [first, second] = [0; 2].map(|_| model.add(AUDITOR, &case(NOW, BOZHOU, "outside-grant", &[claim])));
    let other_type = Selection { types: vec![FindingType::Differs], ..Selection::default() };
    assert!(model.say(&saying(Answer::Accept), &[first], &other_type).unwrap_err().contains("as a whole"));
    model.say(&saying(Answer::Accept), &[first], &all).unwrap();
    model.say(&saying(Answer::Deny), &[second], &all).unwrap();
    assert_eq!(model.inbox(AUDITOR), ["outside_grant other accepted, answer accepted, rows 4"]);
    model.add(AUDITOR, &closing(NOW, first, "upheld", &[]));
    model.add(AUDITOR, &closing(NOW, second, "dismissed", &[]));
    assert_eq!(model.state(AUDITOR, claim), "cleared dismissed", "the latest closing counts");
}

#[test]
fn the_accused_cannot_correct_an_upheld_case_away() {
    let (mut model, grant) = granted(json!({}));
    let [before, after] = ["a", "b"].map(|id| model.add(BOZHOU, &access("consumer", id, THEN, json!({}))));
    let opened = model.add(AUDITOR, &case(NOW, BOZHOU, "outside-grant", &[before, after]));
    let escape = model.add(BOZHOU, &correction(NOW, before, "consumer", "org:nobody"));
    model.add(AUDITOR, &closing(NOW, opened, "upheld", &[escape]));
    model.add(BOZHOU, &correction(NOW, after, "authorisation", grant));
    assert_eq!(model.summary()[1], "2 outside-grant against bozhou, in its own record: upheld");
}

#[test]
fn a_supervisor_is_a_party_to_its_grant_in_an_unowned_name_but_never_by_a_correction() {
    let (mut model, _) = granted(json!({}));
    model.add(AUDITOR, &published(NOW, "dataset:other", "org:nobody"));
    let other = terms(json!({"grantor": "org:nobody", "data_sets": ["dataset:other"]}));
    let grant = model.add(AUDITOR, &record("authorisation_granted", NOW, other));
    let [cited, corrected] = [("a", cites(grant)), ("b", json!({}))]
        .map(|(id, more)| model.add(BOZHOU, &access("consumer", id, THEN, more)));
    model.add(BOZHOU, &correction(NOW, corrected, "provider", "bureau:auditor"));
    [cited, corrected].into_iter().for_each(|leaf| model.decide(AUDITOR, leaf, "upheld"));
    assert_eq!(model.cases(BOZHOU), ["closed party", "closed null"]);
    assert_eq!(model.finding(AUDITOR, cited)["state"], "open");
    assert_eq!(model.finding(AUDITOR, corrected)["state"], "established");
}

/// The corrections that upholding a case would cover, and the records that it would not cover in full.
#[expect(clippy::panic_in_result_fn, reason = "a failed read is no refusal, and fails the test")]
fn upholding(model: &Model, case: u64, seen: Option<u64>) -> Result<(Vec<u64>, Vec<LeafIndex>), RefusalCode> {
    let source = model.caller(AUDITOR);
    let mut evaluator = block_on(Evaluator::open(&source, UnixMillis(0))).unwrap();
    let closing =
        evaluator.closing(LeafIndex(case), (v1::Result::Upheld, String::new()), seen.map(LeafIndex));
    block_on(closing).map(|(record, uncovered)| (record.references, uncovered)).map_err(|error| match error {
        RequestError::Refused(refusal) => refusal.code,
        RequestError::Read(error) => panic!("{error}"),
    })
}

#[test]
fn corrections_neither_keep_a_case_open_nor_choose_what_is_upheld() {
    let (mut model, claim) = Model::claimed();
    let own = model.add(BOZHOU, &access("consumer", "own", THEN, json!({"rows": 4})));
    let case = model.add(AUDITOR, &case(NOW, BOZHOU, "outside-grant", &[claim, own]));
    let seen = model.add(BOZHOU, &correction(NOW, own, "rows", 5));
    assert_eq!(upholding(&model, case, None), Err(RefusalCode::Corrected));
    let mut last = seen;
    (0..64).for_each(|_| last = model.add(BOZHOU, &correction(NOW, own, "rows", 5)));
    assert_eq!(upholding(&model, case, Some(seen)), Ok((vec![seen], vec![LeafIndex(own)])));
    assert_eq!(upholding(&model, case, Some(last)), Ok((vec![], vec![LeafIndex(own)])));
    (0..65).for_each(|at| {
        last = model.add(HEFEI, &correction(NOW, claim, "rows", if at == 63 { 40_000 } else { 4 }))
    });
    assert_eq!(upholding(&model, case, Some(last - 1)), Err(RefusalCode::Corrected));
    assert_eq!(upholding(&model, case, Some(last)), Err(RefusalCode::TooManyCorrections));
}

#[test]
fn a_case_about_an_unflagged_report_follows_the_corrections_of_either_copy() {
    for which in 0..2 {
        let (mut model, grant) = granted(json!({}));
        model.later = 0;
        let report = access("provider", "a", THEN, with(cites(grant), json!({"rows": 40})));
        let copies = [model.add(HEFEI, &report), model.add_unrecognised(HEFEI, &report)];
        let case = model.add(AUDITOR, &case(NOW, BOZHOU, "outside-grant", &[copies[0]]));
        let seen = model.add(HEFEI, &correction(NOW, copies[which], "rows", 4));
        assert_eq!(upholding(&model, case, None), Err(RefusalCode::Corrected), "copy {which}");
        assert_eq!(upholding(&model, case, Some(seen)), Ok((vec![seen], vec![])), "copy {which}");
        model.add(AUDITOR, &closing(NOW, case, "upheld", &[seen]));
        assert_eq!(model.inbox(BOZHOU), [UPHELD], "copy {which}");
        model.add(HEFEI, &correction(NOW, copies[which], "rows", 50_000));
        assert_eq!(model.inbox(BOZHOU), [UPHELD], "copy {which}");
        assert_eq!(model.state(BOZHOU, copies[0]), "established upheld, changed, returns to 4");
    }
}

#[test]
fn accepting_a_case_also_accepts_its_findings_for_the_provider() {
    let ((mut model, claim), all) = (Model::claimed(), Selection::default());
    let case = model.add(AUDITOR, &case(NOW, BOZHOU, "outside-grant", &[claim]));

    model.say(&saying(Answer::Accept), &[case], &all).unwrap();
    assert_eq!(
        [HEFEI, BOZHOU, AUDITOR].map(|caller| model.state(caller, claim)),
        ["established accepted"; 3]
    );
    assert_eq!(
        [HEFEI, AUDITOR].map(|caller| model.finding(caller, claim)["reply"]["text"].clone()),
        ["", "Why"]
    );

    assert!(model.say(&saying(Answer::Deny), &[case], &all).unwrap_err().contains("--retract"));
    model.say(&Replying { retract: true, ..saying(Answer::Deny) }, &[case], &all).unwrap();
    assert_eq!([HEFEI, BOZHOU, AUDITOR].map(|caller| model.state(caller, claim)), ["answered denied"; 3]);
}
