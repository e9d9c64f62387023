//! The flags of rules version 2: a hit, a near miss and the time boundary of each. Every fact is also given
//! to `check_access` first, and every leaf to a replay, and all three must agree.

use muniment_core::founding::Founding;
use muniment_core::v1::{self, Period, Record, Time};
use muniment_core::{BureauNumber, Flag, LeafIndex, RulesVersion, Suite, UnixMillis, Verdict};
use muniment_state_machine::{Outcome, check_access};

use crate::fixture::*;

const LICENCE: &str = "licence:driving/1";
const THIRD: &str = "org:insurer";

fn scene() -> Scene {
    Scene::of(Founding { rules: RulesVersion::MEMBERSHIP, ..founding(Suite::Blake3) })
}

/// The flags of a fact, without those of repeated exchanges and gaps, which `check_access` does not judge.
pub(crate) fn flags_of(scene: &mut Scene, record: Record) -> String {
    let (submitter, body) = (record.submitter, record.body.clone().unwrap());
    let checked = scene
        .ledger
        .view()
        .read(|state| check_access(state, &record, &body, BureauNumber(submitter), UnixMillis(scene.now)))
        .unwrap();
    let Outcome::Appended { verdict, .. } = scene.submit(submitter, &[record]).remove(0) else { panic!() };
    let verdict = Verdict(verdict.0 & !Verdict::NONE.with(Flag::S01).with(Flag::S03).0);
    assert_eq!(checked.map(|checked| checked.verdict), Ok(verdict), "before the fact");
    verdict.to_string()
}

fn flags(scene: &mut Scene, bureau: u32, body: impl Into<BodyOf>, from_ms: u64) -> String {
    let occurred_at = Some(Time::at(UnixMillis(from_ms)));
    flags_of(scene, Record { occurred_at, ..scene.record(bureau, body) })
}

fn period(from_ms: u64, to_ms: u64) -> Option<Period> {
    Some(Period { from_ms, to_ms })
}

pub(crate) fn issued(valid: Option<Period>, consent_required: bool) -> v1::LicenceIssued {
    let (licence, issuer, r#type) = (LICENCE.to_owned(), PROVIDER.to_owned(), "driving".to_owned());
    let (holder_tag, digest) = (vec![1; 32], vec![2; 32]);
    v1::LicenceIssued { licence, r#type, issuer, holder_tag, valid, digest, consent_required }
}

pub(crate) fn changed(valid: Option<Period>, consent_required: bool) -> v1::LicenceChanged {
    let (licence, issuer) = (LICENCE.to_owned(), PROVIDER.to_owned());
    v1::LicenceChanged { licence, issuer, valid, digest: vec![3; 32], consent_required }
}

pub(crate) fn suspended(period: Option<Period>) -> v1::LicenceSuspended {
    let (licence, issuer) = (LICENCE.to_owned(), PROVIDER.to_owned());
    v1::LicenceSuspended { licence, issuer, period, reason: String::new() }
}

pub(crate) fn used() -> v1::LicenceUsed {
    let (licence, issuer, relying) = (LICENCE.to_owned(), PROVIDER.to_owned(), CONSUMER.to_owned());
    v1::LicenceUsed { licence, issuer, relying, mode: v1::LicenceUse::Shown.into(), ..Default::default() }
}

fn withdrawal(data_set: &str) -> v1::CatalogueWithdrawn {
    v1::CatalogueWithdrawn { data_set: data_set.to_owned(), reason: String::new() }
}

#[test]
fn from_version_4_a_suspension_replaces_one_with_the_same_start() {
    for (rules, lifted) in [(RulesVersion::PARTIES, "L01"), (RulesVersion::FOLLOW_UP, "")] {
        let mut scene = Scene::of(Founding { rules, ..founding(Suite::Blake3) });
        scene.append(HEFEI, issued(period(START, 0), false));
        for period in [period(START + 10, 0), period(START + 30, START + 40), period(START + 10, START + 20)]
        {
            scene.append(HEFEI, suspended(period));
        }
        for (after, expected) in [(9, ""), (19, "L01"), (20, lifted), (30, "L01"), (40, lifted)] {
            assert_eq!(
                flags(&mut scene, BOZHOU, used(), START + after),
                expected,
                "{rules:?}, after {after} ms"
            );
        }
    }
}

#[test]
fn from_version_4_a_suspension_begins_no_earlier_than_its_record() {
    for (rules, backdated) in [(RulesVersion::PARTIES, "L01"), (RulesVersion::FOLLOW_UP, "")] {
        let mut scene = Scene::of(Founding { rules, ..founding(Suite::Blake3) });
        scene.append(HEFEI, issued(period(START, 0), false));
        // It is recorded late, lifted, and recorded again.
        for (now, until) in [(10, 90), (30, 20), (40, 50)] {
            scene.now = START + now;
            scene.append(HEFEI, suspended(period(START + 5, START + until)));
        }
        let expected =
            [(9, backdated), (10, "L01"), (19, "L01"), (20, backdated), (39, backdated), (40, "L01")];
        for (after, expected) in expected.into_iter().chain([(50, backdated)]) {
            assert_eq!(flags(&mut scene, BOZHOU, used(), START + after), expected, "{rules:?}, {after} ms");
        }
    }
}

#[test]
fn from_version_4_later_terms_excuse_an_earlier_use_but_never_flag_one() {
    for (rules, late) in [(RulesVersion::PARTIES, "L01"), (RulesVersion::FOLLOW_UP, "")] {
        let mut scene = Scene::of(Founding { rules, ..founding(Suite::Blake3) });
        scene.append(HEFEI, issued(period(START, START + 10), false));
        scene.now = START + 50;
        scene.append(HEFEI, changed(period(START + 20, 0), false));
        scene.now = START + 60;
        scene.append(HEFEI, changed(period(START, START + 5), true));
        for (after, expected) in
            [(9, ""), (10, "L01"), (19, "L01"), (20, late), (49, late), (59, ""), (60, "L01 L02")]
        {
            assert_eq!(flags(&mut scene, BOZHOU, used(), START + after), expected, "{rules:?}, {after} ms");
        }
    }
}

#[test]
fn a_licence_with_the_most_suspensions_can_still_be_reinstated() {
    let mut scene = Scene::newest(Suite::Blake3);
    scene.append(HEFEI, issued(period(START, 0), false));
    let records: Vec<_> = (0..=1_000).map(|n| scene.record(HEFEI, suspended(period(START + n, 0)))).collect();
    let outcomes = scene.submit(HEFEI, &records);
    assert!(matches!(outcomes[999], Outcome::Appended { .. }));
    assert_eq!(describe(&outcomes[1_000]), "DECISION_REFUSED licence_suspended.licence");
    scene.append(HEFEI, suspended(period(START, START + 1)));
}

#[test]
fn l01_is_a_use_while_a_licence_is_expired_suspended_or_revoked() {
    let mut scene = scene();
    assert_eq!(flags(&mut scene, BOZHOU, used(), START), "", "an unknown licence");
    scene.append(HEFEI, issued(period(START, START + 100), false));
    let (licence, issuer, reason) = (LICENCE.to_owned(), PROVIDER.to_owned(), String::new());
    for (from, until) in [(30, 40), (20, 30)] {
        let (licence, issuer, period) =
            (licence.clone(), issuer.clone(), period(START + from, START + until));
        scene.append(HEFEI, v1::LicenceSuspended { licence, issuer, period, reason: String::new() });
    }
    scene.now += 200;
    scene.append(HEFEI, changed(period(START, 0), false));
    scene.append(HEFEI, v1::LicenceRevoked { licence, issuer, effective_ms: START + 300, reason });
    for (after, expected) in [
        (0, ""),
        (19, ""),
        (20, "L01"),
        (39, "L01"),
        (40, ""),
        (99, ""),
        (100, "L01"),
        (199, "L01"),
        (200, ""),
        (299, ""),
        (300, "L01"),
    ] {
        assert_eq!(flags(&mut scene, BOZHOU, used(), START + after), expected, "after {after} ms");
    }
    for (until, expected) in [(40, "L01"), (41, "")] {
        let occurred_at = Some(Time { from_ms: START + 20, until_ms: START + until });
        let record = Record { occurred_at, ..scene.record(BOZHOU, used()) };
        assert_eq!(flags_of(&mut scene, record), expected, "a span until {until}");
    }
}

#[test]
fn l02_is_a_use_without_consent_while_the_licence_required_one() {
    let mut scene = scene();
    scene.append(HEFEI, issued(period(0, 0), true));
    scene.now += 100;
    scene.append(HEFEI, changed(period(0, 0), false));
    assert_eq!(flags(&mut scene, BOZHOU, used(), START + 99), "L02");
    assert_eq!(flags(&mut scene, BOZHOU, used(), START + 100), "");
    let consented = v1::LicenceUsed { consent_digest: vec![4; 32], ..used() };
    assert_eq!(flags(&mut scene, BOZHOU, consented, START + 99), "");
}

#[test]
fn a10_is_a_transfer_while_the_data_set_is_not_shared_or_withdrawn() {
    let mut scene = scene();
    let grant = Some(scene.granted());
    for (version, share_class) in [(2, v1::ShareClass::NotShared), (3, v1::ShareClass::Unconditional)] {
        scene.now += 100;
        let entry =
            v1::CataloguePublished { version, share_class: share_class.into(), ..published(DATA_SET) };
        scene.append(HEFEI, v1::CatalogueUpdated { entry: Some(entry) });
    }
    scene.now += 100;
    scene.append(HEFEI, withdrawal(DATA_SET));
    for (after, expected) in [(99, ""), (100, "A10"), (199, "A10"), (200, ""), (299, ""), (300, "A10")] {
        assert_eq!(
            flags(&mut scene, BOZHOU, access("x", grant), START + after),
            expected,
            "after {after} ms"
        );
    }
    let unlisted = v1::AccessExecuted { data_set: "dataset:unlisted".to_owned(), ..access("y", None) };
    assert_eq!(flags(&mut scene, BOZHOU, unlisted, START + 300), "A01");
}

#[test]
fn a09_counts_each_side_of_the_parties_reports_against_the_quota_in_force() {
    let mut scene = scene();
    scene.append(HEFEI, published(DATA_SET));
    let terms = |quota_rows| v1::AuthorisationGranted { quota_rows, ..grant(&[DATA_SET], 0, 0) };
    let leaf = scene.append(HEFEI, terms(10));
    let read = |id: &str, side: v1::Side, rows| v1::AccessExecuted {
        side: side.into(),
        rows,
        ..access(id, Some(leaf))
    };
    let (provider, consumer) = (v1::Side::Provider, v1::Side::Consumer);
    assert_eq!(flags(&mut scene, WUHU, read("a", provider, 11), START), "A09");
    assert_eq!(
        flags(&mut scene, HEFEI, read("b", provider, 6), START),
        "",
        "a stranger's report does not count"
    );
    let again = scene.record(HEFEI, read("b", provider, 6));
    assert_eq!(describe(&scene.submit(HEFEI, &[again])[0]), "leaf S04", "nor does a repetition");
    assert_eq!(flags(&mut scene, HEFEI, read("b", consumer, 10), START), "", "the other side");
    assert_eq!(flags(&mut scene, HEFEI, read("c", provider, 4), START), "", "exactly the quota");
    assert_eq!(flags(&mut scene, HEFEI, read("d", provider, 1), START), "A09");
    assert_eq!(flags(&mut scene, HEFEI, read("e", provider, 0), START), "", "no rows");
    let (authorisation, terms) = (at(leaf), Some(terms(20)));
    scene.append(
        HEFEI,
        v1::AuthorisationAmended { authorisation, effective_ms: START + 100, terms, reason: String::new() },
    );
    assert_eq!(flags(&mut scene, HEFEI, read("f", provider, 1), START + 99), "A09");
    assert_eq!(flags(&mut scene, HEFEI, read("g", provider, 1), START + 100), "");
}

#[test]
fn a11_is_an_onward_transfer_without_permission_or_a_timely_consent() {
    let mut scene = scene();
    let leaf = scene.granted();
    let allowing =
        scene.append(HEFEI, v1::AuthorisationGranted { onward_allowed: true, ..grant(&[DATA_SET], 0, 0) });
    let passed = |leaf: LeafIndex, provider: &str, consumer: &str| {
        let (provider, consumer) = (provider.to_owned(), consumer.to_owned());
        v1::AccessExecuted { provider, consumer, ..access("x", Some(leaf)) }
    };
    assert_eq!(flags(&mut scene, BOZHOU, passed(leaf, CONSUMER, THIRD), START), "A11");
    assert_eq!(flags(&mut scene, BOZHOU, passed(allowing, CONSUMER, THIRD), START), "");
    assert_eq!(flags(&mut scene, BOZHOU, passed(allowing, PROVIDER, THIRD), START), "A07", "not onward");
    scene.now += 10 * MINUTE;
    let (provider, recipient, period) =
        (PROVIDER.to_owned(), THIRD.to_owned(), period(0, START + 11 * MINUTE));
    scene.append(HEFEI, v1::OnwardTransferConsented { authorisation: at(leaf), provider, recipient, period });
    for (after, expected) in
        [(5 * MINUTE - 1, "A11"), (5 * MINUTE, ""), (11 * MINUTE - 1, ""), (11 * MINUTE, "A11")]
    {
        assert_eq!(
            flags(&mut scene, BOZHOU, passed(leaf, CONSUMER, THIRD), START + after),
            expected,
            "{after}"
        );
    }
    assert_eq!(flags(&mut scene, BOZHOU, passed(leaf, CONSUMER, "org:other"), START + 10 * MINUTE), "A11");
}

#[test]
fn c01_is_a_certificate_that_its_submitter_had_not_bound_at_the_time() {
    let mut scene = scene();
    for (fingerprint, until) in [(1, START + 100), (2, 0)] {
        let (fingerprint, valid) = (vec![fingerprint; 32], period(START, until));
        scene.append(
            BOZHOU,
            v1::CertificateBound { fingerprint, valid, bureau: BOZHOU, ..Default::default() },
        );
    }
    scene.append(
        BOZHOU,
        v1::CertificateRevoked { fingerprint: vec![2; 32], effective_ms: START + 50, ..Default::default() },
    );
    for (bureau, fingerprint, after, historic, expected) in [
        (BOZHOU, 1, 99, false, ""),
        (BOZHOU, 1, 100, false, "C01"),
        (BOZHOU, 2, 49, false, ""),
        (BOZHOU, 2, 50, false, "C01"),
        (BOZHOU, 3, 0, false, "C01"),
        (BOZHOU, 3, 0, true, ""),
        (WUHU, 1, 0, false, "C01"),
    ] {
        let mut record = Record { historic, ..scene.record(bureau, used()) };
        record.occurred_at = Some(Time::at(UnixMillis(START + after)));
        record.actor.as_mut().unwrap().certificate = vec![fingerprint; 32];
        assert_eq!(flags_of(&mut scene, record), expected, "{bureau} {fingerprint} {after}");
    }
}

#[test]
fn v01_is_a_confidential_record_whose_supervisor_lacks_the_role_when_it_is_accepted() {
    let mut scene = scene();
    let hidden = |scene: &mut Scene, supervisor| {
        let visibility = v1::Visibility::Hidden.into();
        flags_of(scene, Record { visibility, supervisor, ..scene.record(HEFEI, used()) })
    };
    assert_eq!(hidden(&mut scene, WUHU), "V01");
    scene.appoint(WUHU);
    assert_eq!([WUHU, BOZHOU, 9].map(|supervisor| hidden(&mut scene, supervisor)), ["", "V01", "V01"]);
    let decision = Record { visibility: 1, supervisor: BOZHOU, ..scene.record(HEFEI, published(DATA_SET)) };
    assert_eq!(describe(&scene.submit(HEFEI, &[decision])[0]), "leaf V01");
}

#[test]
fn t03_is_a_stream_whose_time_falls_back_by_over_five_minutes() {
    let mut scene = scene();
    for (sequence, from_ms, historic, expected) in [
        (0, START, false, ""),
        (1, START - 5 * MINUTE, false, ""),
        (3, START - 10 * MINUTE - 1, false, "T03"),
        (4, START - 10 * MINUTE, false, ""),
        (2, START - 60 * MINUTE, false, ""),
        (5, START - 60 * MINUTE, true, ""),
        (6, START + 60 * MINUTE, false, "T02"),
        (7, START, false, ""),
    ] {
        let stream = Some(v1::Stream { id: "outbox".to_owned(), sequence });
        let occurred_at = Some(Time::at(UnixMillis(from_ms)));
        let record = Record { stream, occurred_at, historic, ..scene.record(HEFEI, used()) };
        assert_eq!(flags_of(&mut scene, record), expected, "sequence {sequence}");
    }
}

#[test]
fn version_1_raises_none_of_them_and_version_2_judges_only_the_history_that_it_has() {
    let mut scene = Scene::new(Suite::Blake3);
    let grant = Some(scene.granted());
    scene.append(HEFEI, issued(period(0, 1), true));
    scene.append(HEFEI, withdrawal(DATA_SET));
    assert_eq!(flags(&mut scene, BOZHOU, used(), START), "");
    assert_eq!(flags(&mut scene, BOZHOU, access("x", grant), START), "");
    for bureau in [HEFEI, BOZHOU, WUHU] {
        scene.append(
            bureau,
            v1::MemberCapabilities { node_id: bureau.into(), rules_max: 2, ..Default::default() },
        );
    }
    scene.agree(v1::RuleSetAdopted { rules: 2 });
    scene.now += 100;
    assert_eq!(flags(&mut scene, BOZHOU, used(), START + 100), "L01 L02");
    scene.now += 100;
    scene.append(HEFEI, changed(period(0, 0), false));
    for (after, of_licence, of_data_set) in [(99, "", ""), (100, "L01 L02", "A10"), (200, "", "A10")] {
        assert_eq!(flags(&mut scene, BOZHOU, used(), START + after), of_licence, "after {after} ms");
        assert_eq!(
            flags(&mut scene, BOZHOU, access("x", grant), START + after),
            of_data_set,
            "after {after} ms"
        );
    }
    let restored = restored_from(&scene.founding, &scene.dump()).unwrap();
    assert_eq!(restored.view().digest(), scene.ledger.view().digest());
}
