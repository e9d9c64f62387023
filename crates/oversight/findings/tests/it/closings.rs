//! What a closing decides, as each output and each bureau has it.

use futures::executor::block_on;
use muniment_core::{LeafIndex, RulesVersion};
use muniment_findings::reports::{Cases, Effectiveness};
use muniment_findings::{ALWAYS, Evaluator};
use muniment_reader::Source as _;
use serde_json::{Value, json};

use crate::NOW;
use crate::model::Model;
use crate::samples::*;
use crate::situations::{THEN, granted, granted_in};

impl Model {
    /// The JSON of `muniment case list`.
    pub(crate) fn case_list(&self, caller: u32) -> Vec<Value> {
        let cases = block_on(Cases::read(&self.caller(caller))).unwrap();
        cases.list.iter().map(|case| case.to_json(&cases.bureaus)).collect()
    }

    /// The view of one record, which is read from its own day on.
    pub(crate) fn view(&self, caller: u32, leaf: u64) -> Value {
        let source = self.caller(caller);
        let record = block_on(source.get(LeafIndex(leaf))).unwrap();

        let mut evaluator = block_on(Evaluator::open(&source, record.stub.accepted_at)).unwrap();
        block_on(evaluator.views(&[record])).unwrap()[0].to_json(&evaluator.bureaus)
    }

    pub(crate) fn figure(&self, caller: u32, name: &str) -> Value {
        let report = block_on(Effectiveness::read(&self.caller(caller), [ALWAYS, ALWAYS], 3)).unwrap();
        report.to_json()["after"]["figures"][name].clone()
    }

    /// Opens and closes a case against Bozhou, each on a later day. Returns both leaves.
    fn decide_slowly(&mut self, supervisor: u32, leaves: &[u64], result: &str) -> [u64; 2] {
        self.now += DAY;
        let opened = self.add(supervisor, &case(self.now, BOZHOU, "outside-grant", leaves));

        self.now += DAY;
        [opened, self.add(supervisor, &closing(self.now, opened, result, &[]))]
    }
}

/// Wuhu supervises. Bozhou reports a use of Wuhu's data and one of Hefei's, both without a grant.
fn two_uses() -> (Model, [u64; 2]) {
    let (mut model, _) = granted(json!({}));
    model.adopt(&roles(NOW, WUHU, &["ROLE_SUPERVISOR"]));

    let uses = [("a", DEPARTMENTS[2]), ("b", HEALTH)].map(|(id, provider)| {
        model.add(BOZHOU, &access("consumer", id, THEN, json!({"provider": provider})))
    });
    (model, uses)
}

#[test]
fn a_closing_says_which_records_it_decides_if_its_supervisor_is_a_party_to_some() {
    let (mut model, [own_data, other_data]) = two_uses();
    let [opened, _] = model.decide_slowly(WUHU, &[own_data, other_data], "upheld");

    for reader in [WUHU, BOZHOU, AUDITOR] {
        assert_eq!(model.state(reader, own_data), "open");
        assert_eq!(model.state(reader, other_data), "established upheld");
        assert_eq!(model.finding(reader, own_data)["case"]["only_a_claim"], "party");

        let listed = &model.case_list(reader)[0];
        assert_eq!(listed["closing"]["only_a_claim"], Value::Null);
        assert_eq!(listed["closing"]["decides"], json!([other_data]));
        assert_eq!(listed["void_for"], json!([own_data]));

        for leaf in [own_data, other_data, opened] {
            assert_eq!(&model.view(reader, leaf)["cases"][0], listed, "in the view of leaf {leaf}");
        }
    }
}

#[test]
fn a_void_closing_is_void_on_its_own_page_and_in_the_figures() {
    let (mut model, [own_data, other_data]) = two_uses();
    let [opened, closed] = model.decide_slowly(WUHU, &[own_data], "upheld");

    assert_eq!(model.figure(WUHU, "cases_upheld"), 0);
    assert_eq!(model.view(WUHU, opened)["cases"][0]["closing"]["only_a_claim"], "party");
    assert_eq!(model.view(WUHU, closed)["remarks"], json!(["decides_nothing"]));

    model.decide_slowly(WUHU, &[other_data], "upheld");
    assert_eq!(model.figure(WUHU, "cases_upheld"), 1);
}

#[test]
fn a_closing_names_the_later_one_that_has_replaced_it() {
    let (mut model, [first, second]) = two_uses();
    let [dismissed, _] = model.decide_slowly(AUDITOR, &[first, second], "dismissed");
    let [upheld, _] = model.decide_slowly(AUDITOR, &[second], "upheld");
    model.decide_slowly(WUHU, &[first], "upheld");

    let closing = &model.view(BOZHOU, dismissed)["cases"][0]["closing"];
    assert_eq!(closing["replaced"], json!([{"case": upheld, "leaves": [second]}]));
    assert_eq!(closing["decides"], json!([first]), "a void closing replaces none");

    let meaning = model.meaning(BOZHOU, dismissed);
    assert!(
        meaning.contains(&format!("dismissed (replaced by case {upheld} for leaf {second})")),
        "{meaning}"
    );
}

#[test]
fn a_finding_shows_the_case_that_is_pending() {
    for half in 0..2 {
        let (mut model, _) = granted(json!({}));
        let own = model.exchange("a", &json!({}));
        model.decide(AUDITOR, own, "upheld");
        let pending = model.add(AUDITOR, &case(NOW, BOZHOU, "outside-grant", &[own - half]));

        for leaf in [own - 1, own] {
            let finding = model.finding(AUDITOR, leaf);
            assert_eq!(finding["reason"], "upheld");
            assert_eq!(finding["case"]["leaf"], pending);
        }
    }
}

#[test]
fn the_provider_learns_each_outcome_and_none_of_the_reasons() {
    let (mut model, _) = granted(json!({}));
    let own = model.exchange("a", &json!({}));

    for (result, expected) in [
        ("dismissed", "cleared dismissed"),
        ("upheld", "established upheld"),
        ("partly_upheld", "answered partly_upheld"),
        ("upheld", "established upheld"),
    ] {
        let leaves = model.decide_slowly(AUDITOR, &[own], result);
        assert_eq!([own - 1, own].map(|leaf| model.state(HEFEI, leaf)), [expected; 2]);

        let finding = model.finding(HEFEI, own);
        assert_eq!([&finding["state_uncertain"], &finding["closing_withheld"]], [false, true]);
        for leaf in leaves {
            assert!(block_on(model.caller(HEFEI).get(LeafIndex(leaf))).unwrap().is_withheld());
        }
    }

    model.add(BOZHOU, &reply(model.now, "deny outside-grant", model.records.len() as u64 - 2, &[]));
    let finding = model.finding(HEFEI, own);
    assert_eq!(json!([finding["reply"], finding["state_uncertain"]]), json!([null, false]));
}

#[test]
fn the_issuer_and_the_grantor_of_passed_on_data_learn_of_a_misuse_without_flags() {
    let (mut model, grant) = granted(json!({}));
    let onward = with(cites(grant), json!({"provider": CLINIC, "consumer": DEPARTMENTS[2]}));
    let passed_on = model.add(BOZHOU, &access("provider", "a", THEN, onward));
    let relied_on = model.add(BOZHOU, &licence("licence_used", THEN, HEALTH, cites(grant)));
    model.decide_slowly(AUDITOR, &[passed_on, relied_on], "upheld");

    assert_eq!([passed_on, relied_on].map(|leaf| model.state(HEFEI, leaf)), ["established upheld"; 2]);

    // The recipient reads the record, but it is not its data.
    assert_eq!(model.state(WUHU, passed_on), "open");
    assert_eq!(model.finding(WUHU, passed_on)["state_uncertain"], true);
}

#[test]
fn the_provider_sees_the_values_that_were_upheld() {
    let (mut model, claim) = Model::claimed();
    let seen = model.add(HEFEI, &correction(NOW, claim, "rows", 40));
    let opened = model.add(AUDITOR, &case(NOW, BOZHOU, "outside-grant", &[claim]));
    model.add(AUDITOR, &closing(NOW, opened, "upheld", &[seen]));
    model.add(HEFEI, &correction(NOW, claim, "rows", 50_000));

    assert_eq!(model.inbox(HEFEI), ["outside_grant other upheld, answer null, rows 40"]);
}

#[test]
fn no_provider_learns_of_a_confidential_case_or_an_older_one() {
    let (mut model, claim) = Model::claimed();
    let opened = model.add(AUDITOR, &confidential(case(NOW, BOZHOU, "outside-grant", &[claim])));
    model.add(AUDITOR, &closing(NOW, opened, "upheld", &[]));
    assert_eq!(model.state(HEFEI, claim), "open");

    let (mut model, _) = granted_in(Model::under(RulesVersion(5), NOW), json!({}));
    let claim = model.add(HEFEI, &access("provider", "a", THEN, json!({})));
    model.decide(AUDITOR, claim, "upheld");
    assert_eq!(model.state(HEFEI, claim), "open");
    assert_eq!(model.finding(HEFEI, claim)["state_uncertain"], true);
}

#[test]
fn publishing_and_granting_in_a_name_without_an_owner_reveals_no_outcome() {
    let (mut model, _) = granted(json!({}));
    model.add(WUHU, &published(NOW, "dataset:other", "org:nobody"));
    let other = terms(json!({"grantor": "org:nobody", "data_sets": ["dataset:other"]}));
    let grant = model.add(WUHU, &record("authorisation_granted", NOW, other));

    let stated = json!({"provider": "org:nobody", "data_set": "dataset:other", "purpose": "tax"});
    let used = model.add(BOZHOU, &access("consumer", "a", THEN, with(cites(grant), stated)));
    model.decide(AUDITOR, used, "upheld");

    assert_eq!([BOZHOU, WUHU].map(|reader| model.state(reader, used)), ["established upheld", "open"]);
}
