//! Errors and delays of grantors and issuers. Both sides report each use truthfully, when it happens.

use muniment_core::RulesVersion;
use serde_json::{Value, json};

use crate::NOW;
use crate::invariants::Run as _;
use crate::model::Model;
use crate::parallel::grant;
use crate::samples::*;
use crate::situations::{THEN, granted, granted_in};

const HOUR: u64 = DAY / 24;

impl Model {
    /// Both sides report a use an hour from now. Returns Bozhou's leaf, which follows Hefei's.
    fn uses(&mut self, more: &Value) -> u64 {
        self.now += HOUR;
        let at_ms = self.now;
        let report = |side| {
            with(access(side, &format!("e{}", at_ms % DAY), at_ms, more.clone()), json!({"historic": false}))
        };

        self.add(HEFEI, &report("provider"));
        self.add(BOZHOU, &report("consumer"))
    }

    fn amend(&mut self, grant: u64, effective_ms: u64, more: Value) -> u64 {
        let amended = with(cites(grant), json!({"effective_ms": effective_ms, "terms": terms(more)}));
        self.add(HEFEI, &record("authorisation_amended", self.now, amended))
    }

    /// These uses are covered afterwards, but not through any delay of Hefei's.
    #[track_caller]
    fn assert_not_late(&self, uses: &[u64]) {
        for leaf in uses {
            let finding = self.finding(AUDITOR, *leaf);
            assert_eq!(finding["reason"], "covered_afterwards", "{finding}");
            assert_eq!(finding["late_paperwork"]["delay_ms"], 0, "{finding}");
        }

        assert_eq!(self.reconcile(AUDITOR, &(0..u64::MAX))["late_paperwork"], json!([]));
    }

    /// Every reader has only these findings, all covered by one record of Hefei's that is two days late.
    #[track_caller]
    fn assert_covered(&self, uses: &[u64], paperwork: u64) {
        for reader in [HEFEI, BOZHOU, AUDITOR] {
            let mut findings = self.findings(reader, None);
            assert!(findings.iter().all(|finding| finding["state"] == "cleared"), "{findings:?}");

            findings.retain(|finding| finding["duplicate_of"].is_null());
            assert_eq!(
                Vec::from_iter(findings.iter().map(|finding| finding["leaf"].as_u64().unwrap())),
                uses
            );

            for finding in findings {
                let late = &finding["late_paperwork"];
                assert_eq!([&finding["reason"], &late["bureau_name"]], ["covered_afterwards", "hefei"]);
                assert_eq!(late["leaf"], paperwork);
                assert_eq!(late["delay_ms"].as_u64().unwrap() / DAY, 2);
            }
        }
    }
}

#[test]
fn a_typing_error_in_a_grant_is_the_grantor_s_late_paperwork() {
    let (mut model, grant) = granted(json!({"purposes": ["adi"]}));
    let uses = [0; 3].map(|_| model.uses(&with(cites(grant), json!({"purpose": "aid"}))));
    assert_eq!(model.state(BOZHOU, uses[0]), "open");

    model.now += 2 * DAY;
    let corrected = model.add(HEFEI, &correction(model.now, grant, "purposes", "aid"));
    model.amend(grant, NOW, json!({"purposes": ["aid"]}));
    model.assert_covered(&uses, corrected);

    model.add(HEFEI, &correction(model.now, grant, "purposes", "tax"));
    model.add(HEFEI, &record("authorisation_revoked", model.now, cites(grant)));
    model.assert_covered(&uses, corrected);
}

#[test]
fn a_late_grant_covers_its_uses_whether_or_not_they_are_corrected_to_cite_it() {
    let (mut model, _) = granted(json!({"purposes": ["tax"]}));
    let uses = [0; 2].map(|_| model.uses(&json!({})));

    model.now += 2 * DAY;
    let late = grant(&mut model, json!({"valid": {"from_ms": NOW}}));
    model.assert_covered(&uses, late);

    for leaf in uses {
        model.add(HEFEI, &correction(model.now, leaf - 1, "authorisation", late));
        model.add(BOZHOU, &correction(model.now, leaf, "authorisation", late));
    }
    model.assert_covered(&uses, late);
    assert_eq!(model.finding(BOZHOU, uses[0])["flags"], json!(["A04"]), "the grant exists");
}

#[test]
fn a_late_renewal_covers_the_uses_since_the_expiry_in_each_of_its_forms() {
    let renewed = json!({"valid": {"from_ms": NOW, "to_ms": NOW + 365 * DAY}});

    for effective_ms in [Some(NOW + HOUR), Some(NOW + 2 * DAY), None] {
        let (mut model, expired) = granted(json!({"valid": {"from_ms": NOW, "to_ms": NOW + HOUR}}));
        let uses = [0; 2].map(|_| model.uses(&cites(expired)));

        model.now += 2 * DAY;
        let renewal = match effective_ms {
            Some(effective_ms) => model.amend(expired, effective_ms, renewed.clone()),
            None => grant(&mut model, renewed.clone()),
        };
        model.assert_covered(&uses, renewal);
    }
}

#[test]
fn a_use_during_a_suspension_stays_open_and_both_bureaus_see_it() {
    let (mut model, grant) = granted(json!({}));
    model.add(HEFEI, &record("authorisation_suspended", NOW, cites(grant)));
    let used = model.uses(&cites(grant));

    model.now += 2 * DAY;
    model.add(
        HEFEI,
        &record("authorisation_resumed", model.now, with(cites(grant), json!({"effective_ms": NOW}))),
    );
    model.amend(grant, NOW, json!({}));

    for reader in [HEFEI, BOZHOU, AUDITOR] {
        let finding = model.finding(reader, used);
        let shown = ["state", "source", "bureau_name", "data_of_name"].map(|key| &finding[key]);
        assert_eq!(shown, ["open", "both", "bozhou", "hefei"]);
    }
}

#[test]
fn a_quota_is_covered_afterwards_only_if_it_is_raised_far_enough_and_for_that_time() {
    let (mut model, grant) = granted(json!({"quota_rows": 10}));
    let used = model.uses(&with(cites(grant), json!({"rows": 50})));

    model.now += 2 * DAY;
    model.add(HEFEI, &correction(model.now, grant, "quota_rows", 49));
    model.amend(grant, model.now, json!({"quota_rows": 1_000}));
    assert_eq!(model.state(AUDITOR, used), "open");

    let corrected = model.add(HEFEI, &correction(model.now, grant, "quota_rows", 50));
    model.assert_covered(&[used], corrected);
}

#[test]
fn an_issuer_s_correction_covers_the_use_of_its_licence() {
    let (mut model, _) = granted(json!({}));
    let issued = model
        .add(HEFEI, &licence("licence_issued", NOW, HEALTH, json!({"valid": {"from_ms": 1, "to_ms": NOW}})));
    let before = model.add(BOZHOU, &licence("licence_used", NOW + 1_000, HEALTH, json!({})));
    model.add(HEFEI, &correction(NOW, issued, "valid.to_ms", "2030-01-01T00:00:00Z"));

    model.now += 3 * DAY;
    let after = model.add(BOZHOU, &licence("licence_used", model.now, HEALTH, json!({})));
    assert_eq!(model.state(AUDITOR, before), "cleared covered_afterwards");
    assert_eq!(model.meaning(AUDITOR, after), "the issuer's records now clear a flag of the licence");
}

#[test]
fn a_supervisor_can_uphold_what_was_covered_afterwards() {
    let (mut model, _) = granted(json!({"purposes": ["tax"]}));
    let [first, second] = [0; 2].map(|_| model.uses(&json!({})));

    model.decide(AUDITOR, first, "upheld");
    grant(&mut model, json!({}));
    model.decide(AUDITOR, second, "upheld");

    assert_eq!(model.state(AUDITOR, first), "established upheld, changed, returns to 4");
    assert_eq!(model.state(AUDITOR, second), "established upheld");
}

#[test]
fn no_bureau_covers_another_s_data_by_correcting_a_grant_of_its_own() {
    let (mut model, _) = granted(json!({"purposes": ["tax"]}));
    let uncited = model.uses(&json!({}));

    model.add(WUHU, &published(NOW, "dataset:ships", DEPARTMENTS[2]));
    let ships = terms(json!({"grantor": DEPARTMENTS[2], "data_sets": ["dataset:ships"]}));
    let forged = model.add(WUHU, &record("authorisation_granted", NOW, ships));
    model.add(WUHU, &correction(NOW, forged, "data_sets", DATA_SET));
    model.add(WUHU, &correction(NOW, forged, "grantor", HEALTH));

    let citing = model.uses(&cites(forged));
    assert_eq!([uncited, citing].map(|leaf| model.state(AUDITOR, leaf)), ["open"; 2]);
}

#[test]
fn no_bureau_covers_another_s_data_by_taking_its_unpublished_code() {
    let takers = [
        (BOZHOU, CLINIC, json!({})),
        (BOZHOU, CLINIC, json!({"processor": HEALTH})),
        (BOZHOU, CLINIC, json!({"grantee": HEALTH, "processor": CLINIC})),
        (WUHU, DEPARTMENTS[2], json!({})),
    ];

    for (taker, grantor, parties) in takers {
        let (mut model, _) = granted(json!({}));
        let own = model.uses(&json!({"data_set": "dataset:tax"}));
        let providers = own - 1;

        model.add(taker, &published(model.now, "dataset:tax", grantor));
        let taken = terms(with(json!({"grantor": grantor, "data_sets": ["dataset:tax"]}), parties));
        let taken = model.add(taker, &record("authorisation_granted", model.now, taken));
        for reader in [HEFEI, BOZHOU, AUDITOR] {
            assert_eq!([providers, own].map(|leaf| model.state(reader, leaf)), ["open"; 2]);
        }

        model.add(BOZHOU, &correction(model.now, own, "authorisation", taken));
        assert_eq!(model.state(AUDITOR, providers), "open");
    }
}

#[test]
fn a_citation_of_the_grant_for_a_taken_code_leaves_the_provider_s_finding_open() {
    let (mut model, _) = granted(json!({}));
    let tax = json!({"data_set": "dataset:tax"});
    model.add(BOZHOU, &published(model.now, "dataset:tax", CLINIC));
    let taken = terms(json!({"grantor": CLINIC, "data_sets": ["dataset:tax"]}));
    let taken = model.add(BOZHOU, &record("authorisation_granted", model.now, taken));

    let providers = model.add(HEFEI, &access("provider", "a", NOW + HOUR, tax.clone()));
    model.add(BOZHOU, &access("consumer", "a", NOW + HOUR, with(tax, cites(taken))));

    for reader in [HEFEI, BOZHOU, AUDITOR] {
        let findings = model.findings(reader, None);
        let is_providers = |it: &&Value| it["leaf"] == providers && it["type"] == "outside_grant";
        let finding = findings.iter().find(is_providers).unwrap();
        assert_eq!([&finding["state"], &finding["bureau_name"]], ["open", "bozhou"]);
    }
}

#[test]
fn no_bureau_accuses_others_by_withdrawing_a_code_that_it_took() {
    for rules in [RulesVersion::FOLLOW_UP, RulesVersion::NEWEST] {
        let (mut model, _) = granted_in(Model::under(rules, NOW), json!({}));
        let tax = json!({"data_set": "dataset:tax"});
        model.add(WUHU, &published(model.now, "dataset:tax", DEPARTMENTS[2]));
        let taken = terms(json!({"grantor": DEPARTMENTS[2], "data_sets": ["dataset:tax"]}));
        model.add(WUHU, &record("authorisation_granted", model.now, taken));
        model.add(WUHU, &record("catalogue_withdrawn", model.now, tax.clone()));

        model.uses(&tax);

        for reader in [HEFEI, BOZHOU, AUDITOR] {
            let findings = model.findings(reader, None);
            let types = Vec::from_iter(findings.iter().map(|finding| &finding["type"]));
            assert_eq!(types, ["outside_grant"; 2], "version {rules}");
        }
    }
}

#[test]
fn the_grantor_of_the_cited_grant_covers_a_report_with_a_mistyped_provider() {
    let (mut model, cited) = granted(json!({"purposes": ["tax"]}));
    let mistyped = with(cites(cited), json!({"provider": DEPARTMENTS[2]}));
    let used = model.add(BOZHOU, &access("consumer", "a", THEN, mistyped));
    assert_eq!(model.state(AUDITOR, used), "open");

    grant(&mut model, json!({}));
    assert_eq!(model.state(AUDITOR, used), "cleared covered_afterwards");
}

#[test]
fn only_the_grantor_covers_an_onward_transfer() {
    let (mut model, grant) = granted(json!({}));
    let onward = |id, cited| {
        let parties = json!({"provider": CLINIC, "consumer": DEPARTMENTS[2]});
        access("provider", id, THEN, with(cites(cited), parties))
    };
    let before = model.add(BOZHOU, &onward("a", grant));

    model.add(BOZHOU, &published(NOW, "dataset:beds", CLINIC));
    let beds = terms(json!({"grantor": CLINIC, "grantee": DEPARTMENTS[2], "data_sets": ["dataset:beds"]}));
    let own = model.add(BOZHOU, &record("authorisation_granted", NOW, beds));
    model.add(BOZHOU, &correction(NOW, own, "data_sets", DATA_SET));

    let after = model.add(BOZHOU, &onward("b", own));
    assert_eq!([before, after].map(|leaf| model.state(AUDITOR, leaf)), ["open"; 2]);

    model.amend(grant, THEN, json!({"onward_allowed": true}));
    for reader in [HEFEI, BOZHOU, AUDITOR] {
        assert_eq!(model.state(reader, before), "cleared covered_afterwards");
    }
}

#[test]
fn a_lawful_onward_transfer_has_a_finding_only_while_a_report_lacks_the_citation() {
    let (mut model, grant) = granted(json!({"onward_allowed": true}));
    let sides = [(BOZHOU, "provider"), (WUHU, "consumer")];
    let uncited = json!({"provider": CLINIC, "consumer": DEPARTMENTS[2]});

    for (bureau, side) in sides {
        model.add(bureau, &access(side, "a", THEN, with(cites(grant), uncited.clone())));
    }
    for reader in [HEFEI, BOZHOU, WUHU, AUDITOR] {
        assert_eq!(json!(model.findings(reader, None)), json!([]));
    }

    let leaves = sides.map(|(bureau, side)| model.add(bureau, &access(side, "b", THEN, uncited.clone())));
    for leaf in leaves {
        assert!(model.meaning(AUDITOR, leaf).contains("open; this use cites no grant"));
    }

    for ((bureau, _), leaf) in sides.into_iter().zip(leaves) {
        model.add(bureau, &correction(NOW, leaf, "authorisation", grant));
    }
    assert_eq!(leaves.map(|leaf| model.state(AUDITOR, leaf)), ["cleared corrected"; 2]);
}

#[test]
fn a_wrong_data_set_in_a_grant_needs_an_amendment() {
    let (mut model, grant) = granted(json!({}));
    model.add(HEFEI, &published(NOW, "dataset:births", HEALTH));
    model.add(HEFEI, &correction(NOW, grant, "data_sets", "dataset:births"));

    let used = model.uses(&with(cites(grant), json!({"data_set": "dataset:births"})));
    assert_eq!(model.state(AUDITOR, used), "open");

    model.now += 2 * DAY;
    let amended = model.amend(grant, NOW, json!({"data_sets": ["dataset:births"]}));
    model.assert_covered(&[used], amended);
}

#[test]
fn a_grant_that_the_bureau_concerned_cannot_read_covers_nothing_for_any_reader() {
    for field in ["grantee", "processor"] {
        let (mut model, mistyped) = granted(json!({"grantee": DEPARTMENTS[2]}));
        let before = model.uses(&cites(mistyped));
        model.add(HEFEI, &correction(model.now, mistyped, field, CLINIC));
        let after = model.uses(&cites(mistyped));

        for reader in [HEFEI, BOZHOU, AUDITOR] {
            assert_eq!([before, after].map(|leaf| model.state(reader, leaf)), ["open"; 2], "{field}");
        }

        model.now += 2 * DAY;
        let right = grant(&mut model, json!({}));
        model.assert_covered(&[before, after], right);
    }
}

#[test]
fn a_use_stays_covered_when_its_consumer_moves_to_another_bureau() {
    let (mut model, grant) = granted(json!({"purposes": ["tax"]}));
    let used = model.uses(&cites(grant));
    model.amend(grant, NOW, json!({}));

    model.adopt(&party_list(model.now, BOZHOU, 2, &["org:bozhou-school"]));
    model.adopt(&party_list(model.now, WUHU, 2, &[CLINIC]));

    assert_eq!(model.state(AUDITOR, used), "cleared covered_afterwards");
    assert_eq!(model.finding(BOZHOU, used)["state_uncertain"], true, "it can no longer read the grant");
}

#[test]
fn no_claimed_time_makes_a_punctual_grant_late() {
    let (mut model, _) = granted(json!({"purposes": ["tax"]}));
    let report = |id, at_ms| access("consumer", id, at_ms, json!({}));
    let long_time = json!({"occurred_at": {"from_ms": THEN, "until_ms": NOW + DAY}});

    let ahead = model.add(BOZHOU, &report("a", NOW + DAY));
    let imprecise = model.add(BOZHOU, &with(report("b", THEN), long_time));
    let moved = model.add(BOZHOU, &report("c", NOW));

    model.now = NOW + HOUR + 1_000;
    let punctual =
        record("authorisation_granted", model.now, terms(json!({"valid": {"from_ms": NOW + HOUR}})));
    model.add(HEFEI, &with(punctual, json!({"historic": false})));
    model.add(BOZHOU, &correction(model.now, moved, "occurred_at", "2026-12-20T01:00:00Z"));

    model.assert_not_late(&[ahead, imprecise, moved]);
}

#[test]
fn no_later_claim_makes_a_historic_grant_late() {
    let (mut model, tax) = granted(json!({"purposes": ["tax"]}));
    let moved = model.add(BOZHOU, &access("consumer", "a", NOW, cites(tax)));
    let historic = grant(&mut model, json!({"valid": {"from_ms": THEN, "to_ms": THEN + DAY}}));

    model.add(BOZHOU, &correction(NOW, moved, "occurred_at", THEN));
    let report = with(access("consumer", "b", THEN, cites(historic)), json!({"historic": false}));
    let backdated = model.add(BOZHOU, &report);

    model.assert_not_late(&[moved, backdated]);
}

#[test]
fn a_use_that_is_reported_after_a_backdated_grant_makes_it_late_only_if_the_grantor_reports_it_too() {
    let (mut model, _) = granted(json!({"purposes": ["tax"]}));
    let live = |record| with(record, json!({"historic": false}));

    model.now = NOW + 2 * DAY + HOUR;
    let backdated = record("authorisation_granted", model.now, terms(json!({"valid": {"from_ms": NOW}})));
    let backdated = model.add(HEFEI, &live(backdated));

    let claimed = model.add(BOZHOU, &live(access("consumer", "a", NOW + HOUR, cites(backdated))));
    model.assert_not_late(&[claimed]);

    model.add(HEFEI, &live(access("provider", "a", NOW + HOUR, cites(backdated))));
    let late = &model.reconcile(AUDITOR, &(0..u64::MAX))["late_paperwork"][0];
    assert_eq!([&late["bureau_name"], &late["findings"]], [&json!("hefei"), &json!(1)]);
    assert_eq!(late["delay_max_ms"].as_u64().unwrap() / DAY, 2);
}
