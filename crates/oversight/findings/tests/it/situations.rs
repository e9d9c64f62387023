//! Who is accused in each situation, and on whose word.

use futures::executor::block_on;
use muniment_core::{LeafIndex, RulesVersion, UnixMillis};
use muniment_findings::Evaluator;
use muniment_findings::reports::Effectiveness;
use muniment_reader::Source as _;
use serde_json::{Value, json};

use crate::NOW;
use crate::invariants::{Run as _, list};
use crate::model::Model;
use crate::samples::*;

/// 2026-12-10.
pub(crate) const THEN: u64 = NOW - 10 * DAY;
pub(crate) const DECEMBER: std::ops::Range<u64> = NOW - 19 * DAY..NOW + 12 * DAY;

/// A ledger with party lists and a data set, and a grant of it with these further terms.
pub(crate) fn granted(more: Value) -> (Model, u64) {
    granted_in(Model::new(NOW), more)
}

pub(crate) fn granted_in(mut model: Model, more: Value) -> (Model, u64) {
    (1..).zip(DEPARTMENTS).for_each(|(bureau, name)| model.adopt(&party_list(NOW, bureau, 1, &[name])));
    model.add(HEFEI, &published(NOW, DATA_SET, HEALTH));
    let grant = model.add(HEFEI, &record("authorisation_granted", NOW, terms(more)));
    (model, grant)
}

impl Model {
    pub(crate) fn add(&mut self, bureau: u32, record: &Value) -> u64 {
        self.submit(bureau, record).unwrap_or_else(|| panic!("refused: {record}"))
    }

    /// What a bureau is told about a record.
    pub(crate) fn meaning(&self, caller: u32, leaf: u64) -> String {
        let source = self.caller(caller);
        let record = block_on(source.get(LeafIndex(leaf))).unwrap();
        let mut evaluator = block_on(Evaluator::open(&source, record.stub.accepted_at)).unwrap();
        block_on(evaluator.views(&[record])).unwrap()[0].in_words(&evaluator.bureaus).join(" | ")
    }

    /// Whom a use's finding concerns, and on whose word it rests. Empty if there is no finding.
    fn claim(&self, caller: u32, leaf: u64) -> String {
        let finding = self.finding(caller, leaf);
        if finding.is_null() {
            return String::new();
        }

        let [state, kind, bureau, claimant, name] =
            ["state", "type", "bureau_name", "claimant_name", "claimed_as"].map(|field| &finding[field]);
        format!("{state} {kind} against {bureau}, by {claimant}, as {name}").replace('"', "")
    }

    /// Both sides' reports of an access. Returns the consumer's leaf.
    pub(crate) fn exchange(&mut self, id: &str, more: &Value) -> u64 {
        self.add(HEFEI, &access("provider", id, THEN, more.clone()));
        self.add(BOZHOU, &access("consumer", id, THEN, more.clone()))
    }
}

#[test]
fn a_report_in_another_bureau_s_name_has_no_finding_and_its_flags_count_nowhere() {
    let (mut model, _) = granted(json!({}));
    let leaf = model.add(WUHU, &with(access("consumer", "a", THEN, json!({})), json!({"historic": false})));
    assert_eq!(
        model.meaning(BOZHOU, leaf),
        "wuhu states; the name org:bozhou-clinic is bozhou's; no finding"
    );
    assert_eq!((model.summary(), model.findings(AUDITOR, None)), (vec![], vec![]));
    let periods = [0..DECEMBER.start, DECEMBER].map(|it| UnixMillis(it.start)..UnixMillis(it.end));
    let report = block_on(Effectiveness::read(&model.caller(AUDITOR), periods, 3)).unwrap().to_json();
    let figures = &report["after"]["figures"];
    assert_eq!(
        [&figures["third_party"], &figures["flagged"], &figures["A01"]],
        [&json!(1), &json!(0), &Value::Null]
    );
}

#[test]
fn backdated_reports_become_claims_a_day_after_their_acceptance() {
    let (mut model, grant) = granted(json!({}));
    for number in 0..12 {
        model.add(BOZHOU, &access("consumer", &format!("a-{number}"), THEN, cites(grant)));
    }
    model.later = DAY - 1_000;
    assert!(model.summary().is_empty() && model.findings(HEFEI, Some(HEFEI)).is_empty());
    model.later = DAY + 1_000;
    assert_eq!(model.summary(), ["12 missing against hefei, claimed by bozhou: open"]);
    // Hefei looked last before they were due, and sees them whatever time they claim.
    assert_eq!(model.findings_since(HEFEI, Some(HEFEI), NOW + DAY - 1_000).len(), 12);
    assert!(model.findings_since(HEFEI, Some(HEFEI), NOW + DAY + 1_000).is_empty());
}

#[test]
fn exchanges_with_itself_are_counted_apart() {
    let (mut model, grant) = granted(json!({}));
    model.exchange("a", &cites(grant));
    model.add(HEFEI, &access("provider", "b", THEN, cites(grant)));
    let before = model.reconcile(AUDITOR, &DECEMBER);
    model.add(BOZHOU, &published(NOW, "dataset:own", "bureau:bozhou"));
    let own = terms(json!({"grantor": "bureau:bozhou", "data_sets": ["dataset:own"]}));
    let own = cites(model.add(BOZHOU, &record("authorisation_granted", NOW, own)));
    let own = with(own, json!({"provider": "bureau:bozhou", "data_set": "dataset:own"}));
    for (number, side) in (0..70).flat_map(|number| [(number, "provider"), (number, "consumer")]) {
        model.add(BOZHOU, &access(side, &format!("own-{number}"), THEN, own.clone()));
    }
    let after = model.reconcile(AUDITOR, &DECEMBER);
    assert_eq!((&after["states"], &after["pilot"]), (&before["states"], &before["pilot"]));
    assert_eq!(
        [&after["pilot"]["exchanges"], &after["pilot"]["both_reported"], &after["facts"][1]["with_itself"]],
        [2, 1, 70]
    );
}

#[test]
fn a_provider_s_report_of_a_misuse_is_its_claim_until_the_consumer_reports_it_too() {
    let (mut model, _) = granted(json!({}));
    model.later = 0;
    let leaf = model.add(HEFEI, &access("provider", "a", THEN, json!({})));
    assert_eq!(
        model.meaning(BOZHOU, leaf),
        "outside-grant concerning bozhou, in hefei's record: open; this use cites no grant"
    );
    assert_eq!(model.summary(), ["1 outside-grant against bozhou, claimed by hefei: open"]);
    assert!(model.findings(HEFEI, Some(HEFEI)).is_empty());
    let served = |model: &Model| {
        ["served_established", "served_claimed"]
            .map(|it| model.reconcile(AUDITOR, &DECEMBER)["pilot"][it].clone())
    };
    assert_eq!(served(&model), [0, 1]);
    // The second report is a retry.
    for _ in 0..2 {
        model.add(BOZHOU, &access("consumer", "a", THEN, json!({})));
    }
    assert_eq!(
        model.summary(),
        [
            "1 form against bozhou, in its own record: open",
            "1 outside-grant against bozhou, in both records: open"
        ]
    );
    assert_eq!(served(&model), [0, 1], "nobody has decided");
}

#[test]
fn a_lone_failed_call_has_no_finding_and_a_refused_one_is_an_attempt() {
    let (mut model, _) = granted(json!({}));
    model.add(BOZHOU, &access("consumer", "a", THEN, json!({"outcome": "OUTCOME_FAILED"})));
    let report = model.reconcile(AUDITOR, &DECEMBER);
    assert!(model.findings(AUDITOR, None).is_empty() && report["exchanges"][0]["missing"].is_null());
    assert!(list(&report["totals"]["bureaus"]).iter().all(|it| it["missing"] == 0), "{report}");
    model.exchange("b", &json!({"outcome": "OUTCOME_REFUSED"}));
    assert_eq!(model.summary(), ["1 attempt against bozhou, in both records: open"]);
}

#[test]
fn a_withdrawal_always_rests_on_another_s_word() {
    // Later rules raise no flag for a licence whose issuer has no owner.
    let (mut model, grant) = granted_in(Model::under(RulesVersion(5), NOW), json!({}));
    model.add(WUHU, &published(NOW, "dataset:new", "org:nobody"));
    model.add(WUHU, &record("catalogue_withdrawn", NOW, json!({"data_set": "dataset:new"})));
    let leaf = model.add(
        HEFEI,
        &access("provider", "a", NOW + 1_000, json!({"data_set": "dataset:new", "consumer": "org:shop"})),
    );
    assert!(
        model
            .meaning(HEFEI, leaf)
            .starts_with("outside-grant concerning org:shop, for which no bureau answers")
    );
    assert!(
        model.findings(AUDITOR, None).iter().all(|it| it["bureau"].is_null() && it["type"] != "withdrawn")
    );

    model.add(HEFEI, &record("catalogue_withdrawn", NOW, json!({"data_set": DATA_SET})));
    let leaf = model.add(BOZHOU, &access("consumer", "b", NOW + 1_000, cites(grant)));
    assert_eq!(model.claim(BOZHOU, leaf), "open withdrawn against bozhou, by hefei, as null");
    let unowned = "open withdrawn against null, by null, as org:nobody";
    let reported = "open withdrawn against bozhou, by wuhu, as org:hefei-health";
    for (issuer, bureau, reporter, expected) in [
        (HEALTH, HEFEI, BOZHOU, "open withdrawn against bozhou, by hefei, as null"),
        ("org:nobody", WUHU, BOZHOU, unowned),
        ("org:nobody", WUHU, HEFEI, unowned),
    ] {
        model.submit(bureau, &licence("licence_issued", NOW, issuer, json!({})));
        model.submit(bureau, &licence("licence_revoked", NOW, issuer, json!({})));
        let leaf = model.add(reporter, &licence("licence_used", NOW + 1_000, issuer, json!({})));
        assert_eq!(model.claim(AUDITOR, leaf), expected);
    }
    let checked = licence("licence_used", NOW + 1_000, HEALTH, json!({"mode": "LICENCE_USE_CHECKED"}));
    let leaf = model.add(BOZHOU, &checked);
    assert_eq!(model.claim(BOZHOU, leaf), "");
    let leaf = model.add(
        WUHU,
        &access("provider", "c", NOW + 1_000, with(cites(grant), json!({"provider": DEPARTMENTS[2]}))),
    );
    assert_eq!(model.claim(BOZHOU, leaf), reported);
}

#[test]
fn a_claim_ends_when_the_issuer_records_that_the_licence_was_in_force() {
    let (mut model, _) = granted(json!({}));
    let claim = "open";
    let cleared = "cleared covered_afterwards";
    let valid =
        |from: u64, to: u64| json!({"valid": {"from_ms": from, "to_ms": to}, "digest": "A".repeat(43) + "="});
    let suspension = |to: u64| json!({"period": {"from_ms": NOW, "to_ms": to}});
    let (expired, renewal) = (("licence_issued", valid(1, THEN)), ("licence_changed", valid(THEN, 0)));
    let (issue, suspended) = (("licence_issued", valid(1, 0)), ("licence_suspended", suspension(0)));
    let cases = [
        (vec![expired.clone()], renewal.clone(), cleared),
        (vec![expired.clone()], ("licence_changed", valid(NOW + DAY, 0)), claim),
        (vec![expired, suspended.clone()], renewal.clone(), claim),
        (vec![issue.clone(), suspended.clone()], ("licence_suspended", suspension(NOW + 1_000)), cleared),
        (vec![issue, suspended], ("licence_suspended", suspension(NOW + 1_001)), claim),
    ];
    for (number, (before, after, expected)) in cases.into_iter().enumerate() {
        let record = |(kind, more): (&str, Value)| {
            licence(kind, NOW + 1_000, HEALTH, with(more, json!({"licence": format!("licence:{number}")})))
        };
        before.into_iter().for_each(|it| _ = model.add(HEFEI, &record(it)));
        let leaf = model.add(BOZHOU, &record(("licence_used", json!({}))));
        assert_eq!(model.state(AUDITOR, leaf), claim, "{number}");
        model.add(HEFEI, &record(after));
        assert_eq!(
            [HEFEI, BOZHOU, AUDITOR].map(|reader| model.state(reader, leaf)),
            [expected; 3],
            "{number}"
        );

        let is_unsure =
            model.meaning(BOZHOU, leaf).ends_with("not compared with all of the issuer's later records");
        assert_eq!(is_unsure, expected == claim, "{number}");
    }
    assert_eq!(model.findings(AUDITOR, Some(BOZHOU)).len(), 5);

    // A search by licence does not find the confidential suspension on which this flag rests.
    model.add(HEFEI, &licence("licence_issued", NOW, HEALTH, json!({})));
    model.add(HEFEI, &confidential(licence("licence_suspended", NOW, HEALTH, suspension(0))));
    let leaf = model.add(BOZHOU, &licence("licence_used", NOW + 1_000, HEALTH, json!({})));
    model.add(HEFEI, &licence(renewal.0, NOW, HEALTH, renewal.1));
    assert_eq!(model.state(AUDITOR, leaf), claim);
}

#[test]
fn a_lawful_access_that_is_reported_late_is_no_misuse() {
    let (mut model, grant) = granted(json!({}));
    model.now += 3 * DAY / 2;
    let late = |side, at_ms| with(access(side, "a", at_ms, cites(grant)), json!({"historic": false}));
    let leaf = model.add(BOZHOU, &late("consumer", NOW + 1_000));
    assert_eq!(
        model.meaning(BOZHOU, leaf),
        "form concerning bozhou, in its own record: open; a flag about how it was recorded"
    );
    // Hefei avoids the flag by claiming a later time, which its partner's contradicts.
    model.add(HEFEI, &late("provider", NOW + 3 * DAY / 2));
    let expected = [
        "1 differs against bozhou, claimed by hefei: open",
        "1 differs against hefei, claimed by bozhou: open",
        "1 form against bozhou, in its own record: open",
    ];
    assert_eq!(model.summary(), expected);
}

#[test]
fn an_onward_transfer_concerns_its_provider() {
    let (mut model, grant) = granted(json!({}));
    let onward = with(cites(grant), json!({"provider": CLINIC, "consumer": DEPARTMENTS[2]}));
    let leaves = [(BOZHOU, "provider"), (WUHU, "consumer")]
        .map(|(bureau, side)| model.add(bureau, &access(side, "a", THEN, onward.clone())));
    let open = "outside-grant concerning bozhou, in both sides' records: open; no grant covers this use";
    assert_eq!(model.meaning(AUDITOR, leaves[0]), open);
    assert_eq!(model.meaning(AUDITOR, leaves[1]), format!("{open}; counted with leaf {}", leaves[0]));
}

#[test]
fn no_bureau_answers_for_a_name_that_it_got_later_or_has_lost() {
    let (mut model, _) = granted(json!({}));
    model.add(HEFEI, &access("provider", "a", THEN, json!({"consumer": "org:shop"})));
    model.add(HEFEI, &access("provider", "b", THEN, json!({"consumer": "uscc:91350100M000100Y43"})));
    model.add(HEFEI, &access("provider", "c", THEN, json!({})));
    model.adopt(&party_list(NOW, BOZHOU, 2, &["org:shop"]));
    let joined =
        json!({"number": 5, "code": "uscc:91350100M000100Y43", "name": "Fuyang", "region": "gbt2260:341200"});
    model.adopt(&record("bureau_registered", NOW, joined));
    let findings = model.findings(AUDITOR, None);
    assert!(findings.len() == 6 && findings.iter().all(|it| it["bureau"].is_null()), "{findings:?}");
}

#[test]
fn a_new_owner_does_not_answer_for_a_late_report_of_its_predecessor_s_time() {
    let (mut model, _) = granted(json!({}));
    model.now += DAY;
    model.add(BOZHOU, &access("consumer", "a", NOW + 1_000, json!({})));
    model.adopt(&party_list(NOW, BOZHOU, 2, &["org:shop"]));
    model.adopt(&party_list(NOW, WUHU, 2, &[CLINIC]));
    let [confirmed, _] =
        ["a", "b"].map(|id| model.add(HEFEI, &access("provider", id, NOW + 1_000, json!({}))));
    assert!(model.findings(AUDITOR, Some(WUHU)).is_empty());
    let findings = model.findings(AUDITOR, None);
    assert_eq!(findings.iter().find(|it| it["leaf"] == confirmed).unwrap()["source"], "both");
}

#[test]
fn a_migrated_and_a_backdated_grant_both_cover_earlier_uses_afterwards() {
    let (mut model, migrated) = granted(json!({}));
    let current = |record| with(record, json!({"historic": false}));
    let for_tax = terms(json!({"purposes": ["tax"]}));
    let backdated = model.add(HEFEI, &current(record("authorisation_granted", NOW, for_tax)));
    let meanings = [(migrated, "care"), (backdated, "tax")].map(|(grant, purpose)| {
        let used = with(cites(grant), json!({"purpose": purpose}));
        let leaf = model.add(BOZHOU, &current(access("consumer", purpose, NOW - DAY / 2, used)));
        model.state(AUDITOR, leaf)
    });
    assert_eq!(meanings, ["cleared covered_afterwards"; 2]);
}

#[test]
fn a_call_that_failed_for_one_side_contradicts_only_in_what_was_asked() {
    let failed = json!({"outcome": "OUTCOME_FAILED", "rows": 0, "response_bytes": 167});
    let served = json!({"rows": 5, "response_bytes": 900});
    for (provided, consumed, claims) in [
        (served.clone(), failed.clone(), 0),
        (failed.clone(), served.clone(), 0),
        (json!({"outcome": "OUTCOME_REFUSED"}), failed.clone(), 0),
        (with(failed.clone(), json!({"response_bytes": 20})), failed.clone(), 0),
        (served.clone(), with(failed.clone(), json!({"purpose": "tax"})), 2),
        (served.clone(), json!({"outcome": "OUTCOME_REFUSED"}), 2),
    ] {
        let (mut model, grant) = granted(json!({}));
        model.add(HEFEI, &access("provider", "a", THEN, with(cites(grant), provided.clone())));
        model.add(BOZHOU, &access("consumer", "a", THEN, with(cites(grant), consumed.clone())));
        let differs = model.findings(AUDITOR, None).into_iter().filter(|it| it["type"] == "differs");
        assert_eq!(differs.count(), claims, "{provided} against {consumed}");
        assert_eq!(
            model.reconcile(AUDITOR, &DECEMBER)["counts"]["mismatched"],
            1,
            "the report still shows it"
        );
    }
}

#[test]
fn halves_that_differ_accuse_no_bureau_for_a_name_without_an_owner() {
    let (mut model, _) = granted(json!({}));
    model.add(HEFEI, &access("provider", "a", THEN, json!({"consumer": "org:shop"})));
    model.add(BOZHOU, &access("consumer", "a", THEN, json!({"consumer": "org:shop", "rows": 2})));
    let summary = model.summary();
    let expected = "1 differs against no bureau, claimed by hefei";
    assert!(summary.iter().any(|line| line.starts_with(expected)), "{summary:?}");
}
