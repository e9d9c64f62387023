//! Reports that have expired accuse nobody, and clear nobody.

use futures::executor::block_on;
use muniment_core::retention::{AGE_MIN_MS, NOTICE_MS, proposal};
use muniment_core::v1::{Actor, Record, Time};
use muniment_core::{LeafIndex, UnixMillis};
use muniment_findings::reports::{Cases, Review, ReviewOptions};
use muniment_findings::{ALWAYS, Evaluator};
use serde_json::{Value, json};

use crate::NOW;
use crate::invariants::Run as _;
use crate::model::Model;
use crate::samples::*;
use crate::situations::granted;

impl Model {
    /// Lets time pass until a floor is in force. It is just after the records up to `leaf`.
    pub(crate) fn expire_up_to(&mut self, leaf: u64) {
        let last = self.records[usize::try_from(leaf).unwrap()].as_ref().unwrap();
        let floor = UnixMillis(last.stub.accepted_at.0 + 1);
        self.now = self.now.max(floor.0 + AGE_MIN_MS);

        let record = Record {
            actor: Some(Actor { system: "system:test".to_owned(), ..Actor::default() }),
            occurred_at: Some(Time::at(UnixMillis(self.now))),
            body: Some(proposal(floor, self.caller(AUDITOR).state.last_floor_decision())),
            ..Record::default()
        };
        let decided = self.caller(AUDITOR).state.last_floor_decision();
        for bureau in [HEFEI, BOZHOU, WUHU] {
            if self.caller(AUDITOR).state.last_floor_decision() == decided {
                self.append(bureau, record.clone()).unwrap();
            }
        }

        self.now += NOTICE_MS;
        self.add(HEFEI, &published(self.now, &format!("dataset:after-{leaf}"), HEALTH));
        assert_eq!(self.caller(AUDITOR).state.expired_before(), floor);
    }

    /// The leaf and type of each finding but flaws of form.
    fn listed(&self, caller: u32) -> Vec<(u64, String)> {
        let findings = self.findings(caller, None);
        let of_substance = findings.iter().filter(|finding| finding["type"] != "form");
        let named = |finding: &Value| {
            (finding["leaf"].as_u64().unwrap(), finding["type"].as_str().unwrap().to_owned())
        };
        of_substance.map(named).collect()
    }

    fn first_case(&self) -> String {
        let Cases { list, bureaus, .. } = block_on(Cases::read(&self.caller(AUDITOR))).unwrap();
        list[0].in_words(&bureaus)
    }
}

#[test]
fn a_half_that_may_have_expired_is_neither_missing_nor_differs() {
    let (mut model, grant) = granted(json!({}));
    let delivery = json!({"exchange": "file", "provider": HEALTH, "consumer": CLINIC});
    let delivered = with(with(delivery.clone(), cites(grant)), json!({"data_set": DATA_SET}));

    model.add(HEFEI, &record("data_delivered", NOW, delivered));
    model.add(HEFEI, &access("provider", "split", NOW, cites(grant)));
    model.add(HEFEI, &access("provider", "covered", NOW, cites(grant)));
    let last_expired = model.add(HEFEI, &access("provider", "reused", NOW, cites(grant)));

    model.add(BOZHOU, &access("consumer", "split", NOW, cites(grant)));
    let uncited = model.add(BOZHOU, &access("consumer", "covered", NOW, json!({})));
    model.add(BOZHOU, &access("consumer", "reused", NOW, cites(grant)));
    model.add(HEFEI, &access("provider", "reused", NOW + 60_000, with(cites(grant), json!({"rows": 9}))));

    model.now += 31 * DAY;
    model.add(BOZHOU, &record("delivery_acknowledged", model.now, delivery));
    model.now += 4 * DAY;
    let alone = model.add(BOZHOU, &access("consumer", "alone", model.now, cites(grant)));

    let expected = [(alone, "missing".to_owned())];
    assert_eq!(model.listed(AUDITOR), expected);

    model.expire_up_to(last_expired);
    for keeps_expired in [false, true] {
        model.keeps_expired = keeps_expired;

        for caller in [HEFEI, BOZHOU, AUDITOR] {
            assert_eq!(model.listed(caller), expected);
            assert_eq!(model.meaning(caller, uncited), "");
        }

        let report = model.reconcile(AUDITOR, &(0..ALWAYS.end.0));
        assert_eq!([&report["counts"]["cannot_tell"], &report["counts"]["one_sided"]], [3, 1]);
        assert!(report["basis"]["extent"].as_str().unwrap().contains("which have expired"));
    }
}

#[test]
fn a_recount_that_lacks_reports_confirms_an_excess_and_clears_none() {
    let (mut model, grant) = granted(json!({"quota_rows": 100}));
    let report = |model: &mut Model, id, rows: u64| {
        model.add(BOZHOU, &access("consumer", id, model.now, with(cites(grant), json!({"rows": rows}))))
    };

    let expired = report(&mut model, "a", 60);
    model.now += 100 * DAY;
    let with_expired = report(&mut model, "b", 60);
    let by_itself = report(&mut model, "c", 60);
    model.expire_up_to(expired);

    assert_eq!(model.meaning(AUDITOR, with_expired), "quota not recounted");
    assert_eq!(model.state(AUDITOR, by_itself), "open");

    // With the expired rows, it is still beyond the quota.
    model.add(BOZHOU, &correction(model.now, by_itself, "rows", 1));
    assert_eq!(model.meaning(AUDITOR, by_itself), "quota not recounted");
}

#[test]
fn a_decided_claim_is_not_corrected_by_the_expiry_of_its_other_half() {
    let (mut model, grant) = granted(json!({}));
    let expired = model.add(HEFEI, &access("provider", "a", NOW, cites(grant)));
    let claim = model.add(BOZHOU, &access("consumer", "a", NOW, with(cites(grant), json!({"rows": 9}))));
    model.add(HEFEI, &reply(NOW, "accept differs", claim, &[]));

    let decided = |model: &Model| {
        let finding =
            model.findings(AUDITOR, None).into_iter().find(|finding| finding["leaf"] == claim).unwrap();
        ["type", "state", "reason", "changed_by"].map(|field| finding[field].clone())
    };
    let before = decided(&model);

    model.expire_up_to(expired);
    assert_eq!(decided(&model), before);
}

#[test]
fn only_a_decision_gives_a_deleted_report_a_finding() {
    let (mut model, _) = granted(json!({}));
    let misuse = model.add(BOZHOU, &access("consumer", "a", NOW, json!({})));
    let opened = model.add(AUDITOR, &case(NOW, BOZHOU, "outside-grant", &[misuse]));
    model.expire_up_to(misuse);

    model.add(BOZHOU, &correction(model.now, misuse, "rows", 2));
    model.add(BOZHOU, &reply(model.now, "deny outside-grant", misuse, &[]));
    for caller in [HEFEI, BOZHOU, AUDITOR] {
        assert_eq!(model.listed(caller), []);
    }

    model.add(AUDITOR, &closing(model.now, opened, "upheld", &[]));
    for caller in [BOZHOU, AUDITOR] {
        assert_eq!(model.listed(caller), [(misuse, "outside_grant".to_owned())]);
    }
    assert!(model.first_case().contains(&format!("upheld (not checked for leaf {misuse}: deleted)")));

    model.keeps_expired = true;
    assert!(model.first_case().contains("; upheld in leaf"), "{}", model.first_case());

    let source = model.caller(AUDITOR);
    let mut evaluator = block_on(Evaluator::for_periods(&source)).unwrap();
    let case = evaluator.case(LeafIndex(opened)).unwrap().clone();
    let findings = block_on(evaluator.findings_of_case(&case)).unwrap();
    assert_eq!(Vec::from_iter(findings.iter().map(|finding| finding.leaf)), [misuse]);
}

#[test]
fn no_grant_is_called_unused_because_its_use_has_expired() {
    let (mut model, grant) = granted(json!({}));
    let used = model.add(BOZHOU, &access("consumer", "a", NOW, cites(grant)));
    model.expire_up_to(used);

    let review = |unused_days| {
        let options = ReviewOptions { at_ms: model.now, unused_days, expiring_days: 30 };
        block_on(Review::read(&model.caller(AUDITOR), options))
    };
    assert!(review(2_000).unwrap_err().to_string().contains("may have expired"));
    assert_eq!(json!(review(90).unwrap())["grants"][0]["marks"], json!(["no_use_reported"]));
}

#[test]
fn a_report_that_claims_a_time_near_the_floor_keeps_its_own_findings() {
    let (mut model, grant) = granted(json!({"quota_rows": 100}));
    let expired = model.add(BOZHOU, &access("consumer", "a", NOW, with(cites(grant), json!({"rows": 1}))));
    model.expire_up_to(expired);

    let too_many = with(cites(grant), json!({"rows": 900}));
    let over_quota = model.add(BOZHOU, &access("consumer", "b", NOW, too_many));
    let uncited = model.add(BOZHOU, &access("consumer", "c", NOW, json!({})));

    let expected = [(over_quota, "over_quota".to_owned()), (uncited, "outside_grant".to_owned())];
    assert_eq!(model.listed(AUDITOR), expected);
}
