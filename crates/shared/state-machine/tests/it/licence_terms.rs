//! Rules version 5: a licence's terms and joint holders, and the status that a check gives under every version.

use muniment_core::founding::Founding;
use muniment_core::v1::{self, Record, Time};
use muniment_core::{BureauNumber, Flag, RulesVersion, Suite, UnixMillis, Verdict};
use muniment_state_machine::rules::LicenceStatus::{
    self, Expired, NotYetValid, Revoked, Suspended, Unknown, Valid,
};
use muniment_state_machine::rules::{LICENCE_HOLDERS_MAX, LicenceDecision, cleared_flags, replay_licence};
use muniment_state_machine::{Checked, MayRead, Outcome, check_access, may_read};

use crate::fixture::*;
use crate::misuse::{self, used};

const REFUSED: &str = "DECISION_REFUSED licence_issued.licence";

/// One licence, which Hefei issues and Bozhou uses. All times are in milliseconds after [`START`].
struct Registry {
    scene: Scene,
    decisions: Vec<LicenceDecision>,
}

impl Registry {
    /// The issuer is one of Hefei's own names.
    fn under(rules: u8) -> Self {
        let mut founding = Founding { rules: RulesVersion(rules), ..founding(Suite::Blake3) };
        founding.founders[0].official_code = Some(PROVIDER.to_owned());
        Self { scene: Scene::of(founding), decisions: Vec::new() }
    }

    fn without_owner(rules: u8) -> Self {
        let scene = Scene::of(Founding { rules: RulesVersion(rules), ..founding(Suite::Blake3) });
        Self { scene, decisions: Vec::new() }
    }

    fn append(&mut self, record: Record) -> LicenceDecision {
        let leaf = self.scene.ledger.state().head().size.next_leaf();
        let id = self.scene.id();
        let part = self.scene.part(&admission_key(record.submitter), &[(id, std::slice::from_ref(&record))]);

        let applied = self.scene.apply(&[part]);
        assert_eq!(applied.leaves.len(), 1, "{:?}", applied.parts);
        (leaf, applied.leaves[0].stub, record)
    }

    fn decide(&mut self, now: u64, body: impl Into<BodyOf>) {
        self.scene.now = START + now;
        let (leaf, stub, record) = self.append(self.scene.record(HEFEI, body));
        assert_eq!(stub.verdict, Verdict::NONE);

        self.decisions.push((leaf, stub, record));
    }

    fn outcome(&mut self, bureau: u32, body: impl Into<BodyOf>) -> String {
        describe(&self.scene.outcome(bureau, body))
    }

    fn use_at(&self, at: u64, used: v1::LicenceUsed) -> Record {
        Record { occurred_at: Some(Time::at(UnixMillis(START + at))), ..self.scene.record(BOZHOU, used) }
    }

    fn check(&self, at: u64, used: v1::LicenceUsed) -> Checked {
        let record = self.use_at(at, used);
        let body = record.body.as_ref().unwrap();
        let now = UnixMillis(self.scene.now);

        let view = self.scene.ledger.view();
        view.read(|state| check_access(state, &record, body, BureauNumber(BOZHOU), now)).unwrap().unwrap()
    }

    fn status(&self, at: u64) -> LicenceStatus {
        self.check(at, used()).licence_status.unwrap()
    }

    /// After a restart, the check, the replay and a recorded use must all agree.
    #[track_caller]
    fn expect(&mut self, statuses: &[(u64, LicenceStatus)]) {
        self.scene.ledger = restored_from(&self.scene.founding, &self.scene.dump()).unwrap();
        let replayed = replay_licence(&self.decisions).unwrap();

        for &(at, expected) in statuses {
            assert_eq!(self.status(at), expected, "checked at {at}");
            assert_eq!(replayed.status_at(UnixMillis(START + at)), expected, "replayed at {at}");

            let (_, stub, _) = self.append(self.use_at(at, used()));
            let is_flagged = expected != Valid && stub.rules > RulesVersion::FIRST;
            assert_eq!(stub.verdict.has(Flag::L01), is_flagged, "recorded at {at}");
        }
    }

    fn holders(&self, at: u64) -> Vec<u8> {
        let at = UnixMillis(START + at);
        let replayed = replay_licence(&self.decisions).unwrap();
        let term = replayed.term_at(at);

        let holding: Vec<_> = replayed.terms.iter().filter(|term| term.held.contains(at)).collect();
        assert_eq!(holding, [term]);
        term.holders.iter().map(|holder| holder.tag[0]).collect()
    }

    fn upgrade(&mut self) {
        for bureau in [HEFEI, BOZHOU, WUHU] {
            let known = v1::MemberCapabilities { node_id: bureau.into(), rules_max: 5, build: String::new() };
            self.scene.append(bureau, known);
        }
        for rules in self.scene.founding.rules.0 + 1..=5 {
            self.scene.agree(v1::RuleSetAdopted { rules: rules.into() });
        }
    }

    fn list_party(&mut self, bureau: u32, version: u32, name: &str) {
        let words = vec![v1::Word { code: name.to_owned(), label: String::new() }];
        self.scene.agree(v1::VocabularyAdopted { name: format!("parties/{bureau}"), version, words });
    }
}

fn period(from: u64, until: u64) -> Option<v1::Period> {
    Some(v1::Period { from_ms: START + from, to_ms: START + until })
}

fn issue(holder: u8, from: u64, until: u64) -> v1::LicenceIssued {
    v1::LicenceIssued { holder_tag: vec![holder; 32], ..misuse::issued(period(from, until), false) }
}

fn change(from: u64, until: u64) -> v1::LicenceChanged {
    misuse::changed(period(from, until), false)
}

fn suspension(from: u64, until: u64) -> v1::LicenceSuspended {
    misuse::suspended(period(from, until))
}

fn revocation(from: u64) -> v1::LicenceRevoked {
    let v1::LicenceUsed { licence, issuer, .. } = used();
    v1::LicenceRevoked { licence, issuer, effective_ms: START + from, reason: String::new() }
}

#[test]
fn a_check_says_why_a_licence_is_not_valid_under_every_version() {
    for rules in 1..=RulesVersion::NEWEST.0 {
        let mut registry = Registry::under(rules);
        assert_eq!(registry.status(10), Unknown);

        registry.decide(0, issue(1, 10, 50));
        registry.decide(0, suspension(20, 30));
        registry.decide(0, suspension(40, 90));
        registry.decide(0, revocation(60));
        registry.expect(&[(9, NotYetValid), (10, Valid), (20, Suspended), (30, Valid)]);
        registry.expect(&[(49, Suspended), (50, Expired), (59, Expired), (60, Revoked)]);
    }
}

#[test]
fn a_misspelt_number_or_another_issuer_is_unknown() {
    let number = "licence:皖（2026）a1";
    let mut registry = Registry::under(5);
    registry.decide(0, v1::LicenceIssued { licence: number.to_owned(), ..issue(1, 0, 50) });
    registry.decide(0, v1::LicenceRevoked { licence: number.to_owned(), ..revocation(0) });

    for (issuer, number, expected) in [
        (PROVIDER, number, Revoked),
        (PROVIDER, "licence:皖（2026）A1", Unknown),
        (PROVIDER, "licence:皖(2026)a1", Unknown),
        (CONSUMER, number, Unknown),
    ] {
        let used = v1::LicenceUsed { issuer: issuer.to_owned(), licence: number.to_owned(), ..used() };
        assert_eq!(registry.check(10, used).licence_status, Some(expected), "{issuer} {number}");
    }
}

#[test]
fn a_use_that_an_earlier_version_flags_is_never_called_valid() {
    let mut registry = Registry::under(3);
    registry.decide(0, issue(1, 0, 10));
    registry.decide(50, change(0, 100));
    assert!(registry.check(20, used()).verdict.has(Flag::L01));
    assert_eq!(registry.status(20), Expired);

    registry.upgrade();
    registry.expect(&[(20, Valid)]);
}

#[test]
fn a_new_term_is_free_of_earlier_suspensions_and_revocations() {
    let mut registry = Registry::under(5);
    registry.decide(0, issue(1, 0, 100));
    registry.decide(10, suspension(10, 900));
    registry.decide(20, revocation(20));
    assert_eq!(registry.outcome(HEFEI, issue(2, 0, 100)), REFUSED, "a joint holder of a revoked term");

    registry.decide(30, issue(2, 40, 200));
    registry.expect(&[(9, Valid), (10, Suspended), (39, Revoked), (40, Valid), (200, Expired)]);
    assert_eq!([39, 40].map(|at| registry.holders(at)), [[1], [2]]);

    // The first term's suspension is shortened, but still reaches into the second term's past.
    registry.decide(60, suspension(10, 50));
    registry.expect(&[(15, Suspended), (45, Valid)]);
    registry.decide(70, suspension(10, 15));
    registry.expect(&[(14, Suspended), (15, Valid)]);
}

#[test]
fn a_backdated_term_makes_no_earlier_use_invalid() {
    let mut registry = Registry::under(5);
    registry.decide(0, issue(1, 0, 900));
    registry.decide(50, v1::LicenceIssued { consent_required: true, ..issue(2, 10, 20) });

    registry.expect(&[(5, Valid), (15, Valid), (49, Valid), (50, Expired)]);
    assert_eq!(registry.check(15, used()).verdict, Verdict::NONE);
}

#[test]
fn a_change_applies_to_the_newest_term_and_a_suspension_or_revocation_to_all() {
    let mut registry = Registry::under(5);
    registry.decide(0, issue(1, 0, 50));
    registry.decide(0, issue(1, 60, 100));
    registry.decide(1, change(60, 200));
    registry.expect(&[(49, Valid), (50, Expired), (199, Valid)]);

    registry.decide(2, suspension(40, 70));
    registry.expect(&[(39, Valid), (40, Suspended), (69, Suspended), (70, Valid)]);

    registry.decide(3, revocation(30));
    registry.expect(&[(29, Valid), (30, Revoked), (70, Revoked)]);
}

#[test]
fn a_term_that_is_not_in_force_does_not_waive_consent() {
    let mut registry = Registry::under(5);
    registry.decide(0, issue(1, 0, 10));
    registry.decide(50, v1::LicenceIssued { consent_required: true, ..issue(1, 10, 60) });
    registry.decide(50, issue(1, 60, 100));

    let expected = Checked {
        verdict: Verdict::NONE.with(Flag::L02),
        licence_status: Some(Valid),
        unstated: Verdict::NONE,
    };
    assert_eq!(registry.check(20, used()), expected);
}

#[test]
fn a_joint_holder_restates_the_current_conditions() {
    let mut registry = Registry::under(5);
    registry.decide(0, issue(1, 10, 100));
    registry.decide(0, suspension(40, 50));
    registry.decide(0, issue(2, 10, 100));
    registry.decide(0, change(20, 200));
    registry.decide(0, issue(3, 20, 200));
    assert_eq!(
        registry.outcome(HEFEI, issue(1, 10, 100)),
        REFUSED,
        "the first issue, before the term begins"
    );

    registry.scene.now = START + 20;
    for (case, body) in [
        ("the first issue again", issue(1, 10, 100)),
        ("a known holder", issue(2, 20, 200)),
        ("an earlier start", issue(4, 19, 200)),
        ("another end", issue(4, 20, 300)),
        ("another consent rule", v1::LicenceIssued { consent_required: true, ..issue(4, 20, 200) }),
    ] {
        assert_eq!(registry.outcome(HEFEI, body), REFUSED, "{case}");
    }

    assert_eq!(registry.holders(0), [1, 2, 3]);
    registry.expect(&[(39, Valid), (40, Suspended)]);
}

#[test]
fn a_licence_from_an_earlier_version_gets_holders_and_terms_after_the_upgrade() {
    for rules in 1..=4 {
        let mut registry = Registry::under(rules);
        registry.decide(0, issue(1, 0, 50));
        registry.decide(0, change(0, 100));
        registry.decide(0, suspension(20, 30));
        assert_eq!(registry.outcome(HEFEI, issue(2, 0, 100)), REFUSED);
        assert_eq!(registry.outcome(HEFEI, issue(3, 150, 200)), REFUSED);

        registry.upgrade();
        registry.decide(10, issue(2, 0, 100));
        // The state lacks the first holder's tag until an issue repeats it.
        registry.decide(10, issue(1, 0, 100));
        assert_eq!(registry.outcome(HEFEI, issue(1, 0, 100)), REFUSED);
        registry.decide(10, issue(3, 150, 200));

        registry.expect(&[(5, Valid), (20, Suspended), (99, Valid), (100, Expired), (150, Valid)]);
        assert_eq!(registry.holders(149), [1, 2]);
        assert_eq!(registry.holders(150), [3]);
    }
}

#[test]
fn a_rival_s_licence_is_unknown_once_the_issuer_s_name_has_an_owner() {
    for rules in 4..=RulesVersion::NEWEST.0 {
        let mut registry = Registry::without_owner(rules);
        registry.scene.append(WUHU, issue(9, 0, 900));

        registry.list_party(HEFEI, 1, PROVIDER);
        assert_eq!(registry.status(10), Unknown);
        assert_eq!(registry.outcome(WUHU, issue(9, 5, 900)), "DECISION_REFUSED licence_issued.issuer");

        registry.decide(0, issue(1, 20, 50));
        registry.expect(&[(10, NotYetValid), (20, Valid), (50, Expired)]);
        assert_eq!(registry.holders(10), [1]);
    }
}

#[test]
fn a_licence_that_an_owner_issued_or_changed_stays_valid_when_the_name_moves() {
    let mut issued = Registry::without_owner(5);
    issued.list_party(HEFEI, 1, PROVIDER);
    issued.decide(0, issue(1, 0, 50));

    let mut changed = Registry::without_owner(5);
    changed.scene.append(WUHU, issue(1, 0, 50));
    changed.list_party(HEFEI, 1, PROVIDER);
    changed.decide(0, change(0, 60));

    for mut registry in [issued, changed] {
        registry.list_party(HEFEI, 2, "org:other");
        registry.list_party(BOZHOU, 1, PROVIDER);
        assert_eq!(registry.status(10), Valid);
    }
}

#[test]
fn a_rival_s_revocation_flags_no_use_once_the_name_has_an_owner() {
    let mut registry = Registry::without_owner(5);
    registry.scene.append(WUHU, issue(9, 0, 900));
    registry.scene.append(WUHU, revocation(0));
    registry.list_party(HEFEI, 1, PROVIDER);

    assert_eq!(registry.status(10), Unknown);
    let (_, stub, _) = registry.append(registry.use_at(10, used()));
    assert!(!stub.verdict.has(Flag::L01));
}

#[test]
fn a_new_owner_s_issue_leaves_the_former_owner_s_terms() {
    for start in [20, 50] {
        let mut registry = Registry::without_owner(5);
        registry.list_party(WUHU, 1, PROVIDER);
        for term in [issue(1, 0, 20), issue(1, 20, 50)] {
            let issued = registry.append(registry.scene.record(WUHU, term));
            registry.decisions.push(issued);
        }
        registry.list_party(WUHU, 2, "org:other");
        registry.list_party(HEFEI, 1, PROVIDER);

        registry.decide(30, issue(1, start, 80));
        registry.decide(30, change(start, 90));
        registry.expect(&[(10, Valid), (40, Valid), (89, Valid), (90, Expired)]);
    }
}

#[test]
fn a_revoked_term_with_a_far_validity_does_not_block_the_next() {
    let mut registry = Registry::under(5);
    registry.decide(0, issue(1, 0, 50));
    registry.decide(10, change(800, 900));
    registry.decide(10, revocation(10));

    registry.decide(20, issue(1, 10, 50));
    registry.expect(&[(5, Valid), (30, Valid)]);
}

#[test]
fn the_state_decides_who_reads_a_use_unless_the_first_issue_is_older() {
    let used = used();
    let by_index = MayRead::IfIssuedBefore(&used);

    for (rules, expected) in [(4, [by_index; 2]), (5, [MayRead::No, MayRead::Yes])] {
        let mut registry = Registry::without_owner(rules);
        let (before, _, record) = registry.append(registry.use_at(0, used.clone()));
        registry.decide(0, issue(1, 0, 50));
        let (after, ..) = registry.append(record.clone());
        registry.upgrade();
        registry.decide(0, issue(2, 50, 100));

        let view = registry.scene.ledger.view();
        let right = |leaf| view.read(|state| may_read(&record, leaf, BureauNumber(HEFEI), state)).unwrap();
        assert_eq!([before, after].map(right), expected);
    }
}

#[test]
fn a_late_term_clears_only_the_uses_that_it_covers() {
    let mut registry = Registry::under(5);
    registry.decide(0, issue(1, 0, 10));
    let uses = [19, 20].map(|at| registry.append(registry.use_at(at, used())));
    registry.decide(50, issue(1, 20, 100));

    let all = &registry.decisions;
    let cleared =
        uses.map(|(_, stub, record)| cleared_flags(&all[..1], all, &stub, [&record; 2]).to_string());
    assert_eq!(cleared, ["", "L01"]);
}

#[test]
fn a_licence_with_the_most_holders_or_terms_can_still_be_suspended_and_revoked() {
    let holder = |number: usize| v1::LicenceIssued {
        holder_tag: format!("{number:032}").into_bytes(),
        ..issue(1, 0, 9_000)
    };
    let holders: Vec<_> = (0..=LICENCE_HOLDERS_MAX).map(holder).collect();
    let terms: Vec<_> = (0..=1_000).map(|start| issue(1, start, 9_000)).collect();

    for issues in [holders, terms] {
        let mut registry = Registry::under(5);
        let records: Vec<_> = issues.into_iter().map(|issue| registry.scene.record(HEFEI, issue)).collect();
        let mut outcomes = registry.scene.submit(HEFEI, &records);
        assert_eq!(describe(&outcomes.pop().unwrap()), REFUSED);
        assert!(outcomes.iter().all(|outcome| matches!(outcome, Outcome::Appended { .. })));

        registry.decide(2_000, suspension(2_000, 2_100));
        registry.decide(2_000, suspension(2_200, 2_300));
        registry.decide(2_000, revocation(3_000));
        assert_eq!([1_999, 2_200, 3_000].map(|at| registry.status(at)), [Valid, Suspended, Revoked]);
    }
}

#[test]
fn an_issue_drops_the_later_terms_that_have_not_begun() {
    let mut registry = Registry::under(5);
    registry.decide(0, issue(1, 0, 50));
    registry.decide(0, issue(1, 100, 200));
    registry.decide(0, issue(1, 200, 300));
    assert_eq!(registry.outcome(HEFEI, issue(1, 0, 50)), REFUSED);
    assert_eq!(registry.outcome(HEFEI, issue(1, 100, 200)), REFUSED);

    registry.decide(30, issue(2, 20, 80));
    registry.expect(&[(10, Valid), (79, Valid), (100, Expired), (200, Expired)]);

    registry.decide(30, issue(3, 100, 200));
    assert_eq!([19, 20, 100, 200].map(|at| registry.holders(at)), [[1], [2], [3], [3]]);

    // It has begun, so postponing it does not let an issue drop it.
    registry.decide(110, change(150, 200));
    assert_eq!(registry.outcome(HEFEI, issue(4, 90, 105)), REFUSED);
    registry.expect(&[(105, Valid)]);
}

#[test]
fn a_mistyped_start_is_corrected_by_an_issue_or_a_change() {
    let mut registry = Registry::under(5);
    registry.decide(0, issue(9, 8_000, 9_000));
    registry.decide(0, issue(1, 5, 500));
    registry.decide(10, issue(2, 8_000, 9_000));
    assert_eq!(registry.outcome(HEFEI, change(5, 40)), "DECISION_REFUSED licence_changed.valid");

    registry.decide(50, change(20, 40));
    registry.decide(60, issue(3, 70, 80));
    registry.decide(60, change(75, 80));
    registry.expect(&[(49, Valid), (50, Expired), (70, Expired), (75, Valid), (8_000, Expired)]);
    assert_eq!([0, 20, 74, 75].map(|at| registry.holders(at)), [[1], [2], [2], [3]]);
}

#[test]
fn a_check_from_before_the_first_issue_needs_no_consent() {
    use v1::LicenceUse::{Checked, Shown};

    let mut registry = Registry::under(5);
    registry.decide(50, v1::LicenceIssued { consent_required: true, ..issue(1, 0, 100) });
    registry.decide(60, v1::LicenceIssued { consent_required: true, ..issue(1, 100, 200) });
    registry.expect(&[(49, Valid)]);

    for (at, mode, flags) in [(49, Checked, ""), (50, Checked, "L02"), (49, Shown, "L02")] {
        let (_, stub, _) =
            registry.append(registry.use_at(at, v1::LicenceUsed { mode: mode.into(), ..used() }));
        assert_eq!(stub.verdict.to_string(), flags, "{mode:?} at {at}");
    }
}

#[test]
fn a_past_term_adds_its_own_time_and_changes_no_other_term() {
    let mut registry = Registry::under(5);
    registry.decide(60, issue(1, 50, 100));
    registry.decide(60, issue(1, 200, 300));
    registry.decide(70, issue(2, 10, 20));
    registry.decide(70, issue(3, 10, 20));

    for refused in [issue(2, 10, 20), issue(4, 5, 15), issue(4, 30, 51), issue(4, 30, 90)] {
        assert_eq!(registry.outcome(HEFEI, refused), REFUSED);
    }

    registry.decide(80, change(200, 400));
    registry.expect(&[
        (9, NotYetValid),
        (10, Valid),
        (20, Expired),
        (99, Valid),
        (100, Expired),
        (399, Valid),
    ]);
    assert_eq!(registry.holders(80), [1]);
}

#[test]
fn a_past_term_keeps_the_suspensions_and_the_revocation_of_its_time() {
    let mut registry = Registry::under(5);
    registry.decide(0, issue(1, 0, 10));
    registry.decide(20, suspension(20, 30));
    registry.decide(40, revocation(40));
    registry.decide(90, issue(1, 80, 100));

    registry.decide(95, issue(1, 10, 50));
    registry.decide(95, issue(1, 60, 70));
    registry.expect(&[(19, Valid), (20, Expired), (30, Valid), (40, Revoked), (60, Valid), (70, Revoked)]);
}

#[test]
fn a_suspension_reaches_back_only_into_a_renewal_of_the_same_instant() {
    for (accepted, expected) in [(50, Suspended), (51, Valid)] {
        let mut registry = Registry::under(5);
        registry.decide(0, issue(1, 0, 100));
        registry.decide(30, suspension(10, 90));
        registry.decide(50, issue(2, 20, 100));

        registry.scene.now = START + accepted;
        let occurred_at = Some(Time::at(UnixMillis(START + 10)));
        let decision =
            registry.append(Record { occurred_at, ..registry.scene.record(HEFEI, suspension(10, 90)) });
        registry.decisions.push(decision);

        registry.expect(&[(29, Valid), (30, expected), (49, expected), (51, Suspended)]);
    }
}

#[test]
fn a_licence_is_unknown_under_every_version_while_its_issuer_has_no_owner() {
    for rules in (1..=RulesVersion::NEWEST.0).rev() {
        let mut registry = Registry::without_owner(rules);
        registry.scene.append(WUHU, issue(1, 0, 50));

        for at in [10, 60] {
            assert_eq!(registry.status(at), Unknown, "version {rules}");
        }

        let (_, stub, _) = registry.append(registry.use_at(60, used()));
        assert_eq!(stub.verdict.has(Flag::L01), (2..=5).contains(&rules), "version {rules}");
    }
}

#[test]
fn a_licence_keeps_its_terms_until_its_recorder_gets_the_issuer_s_name() {
    let mut registry = Registry::without_owner(RulesVersion::NEWEST.0);
    registry.decide(0, issue(1, 0, 20));
    registry.decide(0, issue(1, 30, 50));
    registry.list_party(HEFEI, 1, PROVIDER);

    let statuses = [10, 25, 40].map(|at| registry.status(at));
    assert_eq!(statuses, [Valid, Expired, Valid]);
}

#[test]
fn no_bureau_adds_to_another_s_licence_in_a_name_without_an_owner() {
    for rules in 5..=RulesVersion::NEWEST.0 {
        let mut registry = Registry::without_owner(rules);
        registry.decide(60, issue(1, 50, 100));

        for (case, from, until) in [("a holder", 50, 100), ("a term", 70, 100), ("a past term", 30, 40)] {
            assert_eq!(registry.outcome(WUHU, issue(4, from, until)), REFUSED, "{case}");
        }
    }
}
