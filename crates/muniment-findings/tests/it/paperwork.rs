//! Errors and delays of grantors and issuers. Both sides report each use truthfully, when it happens.

use serde_json::{Value, json};

use crate::NOW;
use crate::invariants::Run as _;
use crate::model::Model;
use crate::parallel::grant;
use crate::samples::*;
use crate::situations::granted;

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
