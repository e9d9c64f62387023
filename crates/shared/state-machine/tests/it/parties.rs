//! Rules version 3: a bureau's names are one party, and a majority gives other names an owner.

use muniment_core::admission::Submission;
use muniment_core::v1::{self, Period, Record, Time};
use muniment_core::{BureauNumber, LeafIndex, RulesVersion, Suite, UnixMillis, record};
use muniment_state_machine::{Count, Holding, Ledger, MayRead, Outcome, may_ask, may_read};

use crate::fixture::*;
use crate::misuse::{flags_of, issued, used};

/// Each founder's two names.
const NAMES: [[&str; 2]; 3] =
    [["bureau:hefei", "gov:hefei"], ["bureau:bozhou", "gov:bozhou"], ["bureau:wuhu", "gov:wuhu"]];
const CLINIC: &str = "org:clinic";
const REFUSED: &str = "DECISION_REFUSED vocabulary_adopted.words[0].code";

fn scene(rules: u8) -> Scene {
    let mut founding = founding(Suite::Blake3);
    founding.rules = RulesVersion(rules);
    for (founder, [_, official]) in founding.founders.iter_mut().zip(NAMES) {
        founder.official_code = Some(official.to_owned());
    }
    Scene::of(founding)
}

pub(crate) fn list(bureau: u32, version: u32, codes: &[&str]) -> v1::VocabularyAdopted {
    let words = codes.iter().map(|code| v1::Word { code: (*code).to_owned(), label: String::new() });
    v1::VocabularyAdopted { name: format!("parties/{bureau}"), version, words: words.collect() }
}

fn entry(data_set: &str, provider: &str) -> v1::CataloguePublished {
    v1::CataloguePublished { provider: provider.to_owned(), ..published(data_set) }
}

fn terms(grantor: &str, grantee: &str) -> v1::AuthorisationGranted {
    let (grantor, grantee) = (grantor.to_owned(), grantee.to_owned());
    v1::AuthorisationGranted { grantor, grantee, ..grant(&[DATA_SET], 0, 0) }
}

fn read(leaf: LeafIndex, provider: &str, consumer: &str) -> v1::AccessExecuted {
    let (provider, consumer) = (provider.to_owned(), consumer.to_owned());
    v1::AccessExecuted { provider, consumer, ..access("x", Some(leaf)) }
}

fn revocation(leaf: LeafIndex) -> v1::AuthorisationRevoked {
    v1::AuthorisationRevoked { authorisation: at(leaf), ..Default::default() }
}

fn suspension(number: u32) -> v1::BureauSuspended {
    v1::BureauSuspended { number, reason: String::new() }
}

/// The flags of a fact, submitted 1 ms later than the last.
fn flags(scene: &mut Scene, bureau: u32, body: impl Into<BodyOf>) -> String {
    scene.now += 1;
    let record = scene.record(bureau, body);
    flags_of(scene, record)
}

fn owner(scene: &Scene, name: &str) -> Option<u32> {
    let restored = restored_from(&scene.founding, &scene.dump()).unwrap();
    assert_eq!(restored.state().names().owner(name), scene.ledger.state().names().owner(name), "restored");
    restored.state().names().owner(name).map(|bureau| bureau.0)
}

#[test]
fn a_bureau_s_names_are_one_party_in_facts_from_version_3() {
    let [hefei, bozhou, wuhu] = NAMES;
    for rules in [2, 3] {
        let (mut scene, by_version) = (scene(rules), |second, third| if rules == 2 { second } else { third });
        scene.append(HEFEI, entry(DATA_SET, hefei[0]));
        let leaf = scene.append(HEFEI, terms(hefei[0], bozhou[0]));
        let processed = v1::AuthorisationGranted { processor: wuhu[0].to_owned(), ..terms(hefei[0], CLINIC) };
        let processed = scene.append(HEFEI, processed);
        let (provider, recipient) = (hefei[0].to_owned(), wuhu[0].to_owned());
        let period = Some(Period { from_ms: 0, to_ms: 0 });
        scene.append(
            HEFEI,
            v1::OnwardTransferConsented { authorisation: at(leaf), provider, recipient, period },
        );
        for (what, access, expected) in [
            ("the grantee", read(leaf, hefei[0], bozhou[1]), by_version("A07", "")),
            ("the processor", read(processed, hefei[1], wuhu[1]), by_version("A07", "")),
            ("the recipient", read(leaf, bozhou[0], wuhu[1]), by_version("A11", "")),
            ("the grantee passes on", read(leaf, bozhou[1], wuhu[0]), by_version("A07", "")),
            ("without consent", read(leaf, bozhou[1], CLINIC), by_version("A07", "A11")),
            ("another bureau", read(leaf, hefei[1], wuhu[1]), "A07"),
        ] {
            assert_eq!(flags(&mut scene, BOZHOU, access), expected, "{what}, version {rules}");
        }
        let expired = v1::LicenceIssued {
            issuer: hefei[0].to_owned(),
            ..issued(Some(Period { from_ms: 1, to_ms: 2 }), false)
        };
        scene.append(HEFEI, expired);
        let shown = v1::LicenceUsed { issuer: hefei[1].to_owned(), ..used() };
        assert_eq!(flags(&mut scene, BOZHOU, shown), by_version("", "L01"));
    }
}

#[test]
fn a_bureau_s_names_are_one_party_in_decisions_from_version_3() {
    let [hefei, bozhou, _] = NAMES;
    for rules in [2, 3] {
        let mut scene = scene(rules);
        scene.append(HEFEI, entry(DATA_SET, hefei[0]));
        scene.append(HEFEI, entry(OTHER_DATA_SET, hefei[1]));
        let applied =
            |data_sets| v1::SharingApplied { applicant: bozhou[0].to_owned(), ..application(data_sets) };
        let open = scene.append(BOZHOU, applied(&[DATA_SET]));
        let leaf = scene.append(HEFEI, terms(hefei[0], bozhou[0]));
        let licence =
            v1::LicenceIssued { issuer: hefei[0].to_owned(), ..issued(Some(Period::default()), false) };
        scene.append(HEFEI, licence.clone());
        let (authorisation, other) = (at(leaf), hefei[1].to_owned());
        let (amended, updated) = (
            Some(terms(hefei[0], bozhou[1])),
            v1::CataloguePublished { version: 2, ..entry(DATA_SET, hefei[1]) },
        );
        let again =
            scene.clone().outcome(HEFEI, v1::LicenceIssued { issuer: other.clone(), ..licence.clone() });
        assert_eq!(describe(&again) == "leaf", rules == 2, "one licence is issued once");
        let decisions: [(u32, BodyOf); 7] = [
            (BOZHOU, applied(&[OTHER_DATA_SET, DATA_SET]).into()),
            (HEFEI, terms(hefei[1], CLINIC).into()),
            (HEFEI, v1::AuthorisationGranted { application: at(open), ..terms(hefei[0], bozhou[1]) }.into()),
            (HEFEI, v1::AuthorisationAmended { authorisation, terms: amended, ..Default::default() }.into()),
            (HEFEI, v1::DataRecalled { authorisation, provider: other.clone(), ..Default::default() }.into()),
            (HEFEI, v1::CatalogueUpdated { entry: Some(updated) }.into()),
            (
                HEFEI,
                v1::LicenceRevoked { licence: licence.licence, issuer: other, ..Default::default() }.into(),
            ),
        ];
        for (position, (bureau, body)) in decisions.into_iter().enumerate() {
            let described = describe(&scene.outcome(bureau, body));
            assert_eq!(described == "leaf", rules == 3, "decision {position}, version {rules}: {described}");
        }
    }
}

#[test]
fn an_owner_alone_acts_in_a_name_takes_over_its_objects_and_reads_its_records() {
    let mut scene = scene(3);
    scene.append(WUHU, entry(DATA_SET, CLINIC));
    let leaf = scene.append(WUHU, v1::AuthorisationGranted { quota_rows: 1, ..terms(CLINIC, CONSUMER) });
    let misuse =
        scene.record(BOZHOU, v1::AccessExecuted { provider: CLINIC.to_owned(), ..access("m", None) });
    let granted = scene.record(BOZHOU, read(leaf, CLINIC, CONSUMER));
    let question = v1::Question { providers: vec![CLINIC.to_owned()], ..Default::default() };
    let rights = |scene: &Scene, bureau| {
        let (state, bureau) = (scene.ledger.view(), BureauNumber(bureau));
        let rights = state.read(|state| {
            let reads = |record| may_read(record, LeafIndex(99), bureau, state) == MayRead::Yes;
            [reads(&misuse), reads(&granted), may_ask(&question, bureau, state).is_some()]
        });
        rights.unwrap()
    };
    let (assigned, now) = (list(HEFEI, 1, &[CLINIC, "org:hefei-*"]), UnixMillis(scene.now));
    assert!(Count::moved_by(&scene.ledger.view(), &assigned, now).is_none(), "nobody has proposed it");
    scene.append(HEFEI, assigned.clone());
    assert_eq!(
        [rights(&scene, HEFEI), rights(&scene, WUHU)],
        [[false; 3], [false, true, false]],
        "one approval"
    );
    let held = Holding { data_sets: 1, authorisations: 1, ..Holding::default() };
    let moved =
        counted(Count::moved_by(&scene.ledger.view(), &assigned, now).unwrap(), &scene.ledger, now).holdings;
    assert_eq!(Vec::from_iter(moved), [([BureauNumber(WUHU), BureauNumber(HEFEI)], held)]);
    scene.append(BOZHOU, assigned);
    assert_eq!([rights(&scene, HEFEI), rights(&scene, WUHU)], [[true; 3], [false; 3]]);
    assert_eq!(held_by(&scene.ledger, HEFEI, now), (held, vec![]));

    for name in [CLINIC, "org:hefei-water"] {
        let applied = v1::SharingApplied { applicant: name.to_owned(), ..application(&[DATA_SET]) };
        let licence = v1::LicenceIssued { issuer: name.to_owned(), ..issued(Some(Period::default()), false) };
        let published = entry(&format!("dataset:of-{name}"), name);
        for body in [BodyOf::from(published), applied.into(), licence.into(), terms(CLINIC, name).into()] {
            assert!(describe(&scene.outcome(WUHU, body.0.clone())).starts_with("DECISION_REFUSED"), "{name}");
            scene.append(HEFEI, body);
        }
    }
    for (bureau, expected) in [(WUHU, ""), (HEFEI, ""), (HEFEI, "A09")] {
        let flags = flags(&mut scene, bureau, read(leaf, CLINIC, CONSUMER));
        assert_eq!(flags, expected, "only the owner's reports use up the quota");
    }
    let own = scene.append(HEFEI, terms(CLINIC, "org:hefei-water"));
    for consumer in [NAMES[0][0], "org:hefei-gas"] {
        assert_eq!(flags(&mut scene, HEFEI, read(own, CLINIC, consumer)), "A07", "owning is not being");
    }
    assert!(describe(&scene.outcome(WUHU, revocation(leaf))).starts_with("DECISION_REFUSED"));
    scene.append(HEFEI, revocation(leaf));

    scene.agree(list(HEFEI, 2, &["org:hefei-*"]));
    assert_eq!([owner(&scene, CLINIC), owner(&scene, "org:hefei-")], [None, Some(HEFEI)]);
}

#[test]
fn a_party_uses_up_only_its_own_side_of_a_quota_from_version_3() {
    use v1::Side::{Consumer, Provider};
    for (rules, expected) in [(2, "A09"), (3, "")] {
        for (side, rival, honest) in [(Provider, WUHU, HEFEI), (Consumer, HEFEI, WUHU)] {
            let mut scene = scene(rules);
            let [grantor, grantee] = ["bureau:hefei", "bureau:wuhu"];
            scene.append(HEFEI, entry(DATA_SET, grantor));
            let leaf =
                scene.append(HEFEI, v1::AuthorisationGranted { quota_rows: 3, ..terms(grantor, grantee) });
            let report =
                |rows| v1::AccessExecuted { side: side.into(), rows, ..read(leaf, grantor, grantee) };
            assert_eq!(flags(&mut scene, rival, report(1_000)), "A09");
            assert_eq!(flags(&mut scene, honest, report(3)), expected, "version {rules}, {side:?}");
            assert_eq!(flags(&mut scene, honest, report(1)), "A09");
        }
    }
}

#[test]
fn from_version_4_a_new_owner_issues_again_what_another_bureau_recorded() {
    const TAKEN: &str = "DECISION_REFUSED licence_issued.licence";
    for rules in [3, 4] {
        let mut scene = scene(rules);
        let issue = v1::LicenceIssued { issuer: CLINIC.to_owned(), ..issued(Some(Period::default()), false) };
        let is_taken = |scene: &mut Scene| {
            let record = scene.record(HEFEI, issue.clone());
            describe(&scene.submit(HEFEI, &[record])[0]) == TAKEN
        };
        let (licence, issuer) = (issue.licence.clone(), CLINIC.to_owned());
        scene.append(WUHU, issue.clone());
        scene.append(WUHU, v1::LicenceRevoked { licence, issuer, ..Default::default() });
        assert!(is_taken(&mut scene), "the name has no owner");
        scene.agree(list(HEFEI, 1, &[CLINIC]));
        assert_eq!([is_taken(&mut scene), is_taken(&mut scene)], [rules == 3, true]);
        let used = v1::LicenceUsed { issuer: CLINIC.to_owned(), ..used() };
        assert_eq!(flags(&mut scene, BOZHOU, used), if rules == 3 { "L01" } else { "" });
    }
}

#[test]
fn only_its_owner_publishes_a_data_set_whose_code_is_on_a_list() {
    let mut scene = scene(3);
    for bureau in [HEFEI, BOZHOU] {
        scene.append(bureau, list(HEFEI, 1, &["http:hefei-*"]));
    }
    let squatted = scene.record(WUHU, entry("http:hefei-deaths", "bureau:wuhu"));
    assert_eq!(
        describe(&scene.submit(WUHU, &[squatted])[0]),
        "DECISION_REFUSED catalogue_published.data_set"
    );
    scene.append(HEFEI, entry("http:hefei-deaths", "bureau:hefei"));
}

#[test]
fn an_entry_flags_only_its_provider_s_data_from_version_5() {
    let [hefei, bozhou, wuhu] = NAMES;
    let withdrawal = v1::CatalogueWithdrawn { data_set: DATA_SET.to_owned(), reason: String::new() };
    let not_shared = v1::ShareClass::NotShared.into();

    for (rules, is_withdrawn) in [(4, true), (5, true), (4, false), (5, false)] {
        let mut scene = scene(rules);
        scene.agree(list(WUHU, 1, &["org:wuhu-tax"]));

        let share_class = if is_withdrawn { v1::ShareClass::Conditional.into() } else { not_shared };
        scene.append(WUHU, v1::CataloguePublished { share_class, ..entry(DATA_SET, wuhu[0]) });
        let grant = scene.append(WUHU, terms(wuhu[0], bozhou[0]));
        if is_withdrawn {
            scene.append(WUHU, withdrawal.clone());
        }

        scene.append(HEFEI, entry(OTHER_DATA_SET, hefei[0]));
        let data_sets = vec![OTHER_DATA_SET.to_owned()];
        let other = scene.append(HEFEI, v1::AuthorisationGranted { data_sets, ..terms(hefei[0], bozhou[0]) });

        let citing = |leaf, provider| read(leaf, provider, bozhou[0]);
        let uncited = |provider| v1::AccessExecuted { authorisation: None, ..citing(grant, provider) };
        let by_version = |fourth, fifth| if rules == 4 { fourth } else { fifth };

        for (what, access, expected) in [
            ("another bureau's data", uncited(hefei[0]), by_version("A01 A10", "A01")),
            ("a provider without an owner", uncited(CLINIC), by_version("A01 A10", "A01")),
            ("another provider's grant", citing(other, hefei[0]), by_version("A05 A10", "A05")),
            ("the provider", uncited(wuhu[1]), "A01 A10"),
            ("another name of its bureau", uncited("org:wuhu-tax"), "A01 A10"),
            ("a mistyped provider", citing(grant, hefei[0]), "A10"),
            ("an onward transfer", read(grant, bozhou[0], CLINIC), "A10 A11"),
        ] {
            assert_eq!(flags(&mut scene, BOZHOU, access), expected, "{what}, version {rules}");
        }
    }
}

#[test]
fn a_list_that_is_invalid_or_overlaps_is_refused_with_the_value_and_a_remedy() {
    let mut scene = scene(3);
    scene.agree(list(HEFEI, 1, &[CLINIC, "org:hefei-*", "org:hefei-water"]));
    for (code, remedy) in [
        (CLINIC, "overlaps org:clinic on the list of hefei: remove it"),
        ("org:cl*", "overlaps org:clinic"),
        ("org:hefei-gas", "overlaps org:hefei-*"),
        ("org:hefei-g*", "overlaps org:hefei-*"),
        ("org:hef*", "overlaps org:hefei-*"),
        ("gov:bozhou", "the own name of bureau bozhou: leave it out"),
        ("gov:*", "the own name of bureau bozhou"),
        ("bureau:fuyang", "is reserved for bureaus"),
        ("bureau:f*", "is reserved for bureaus"),
        ("clinic", "write scheme:value"),
        ("org:*a", "only at the end"),
    ] {
        let Outcome::Rejected(rejection) = scene.outcome(WUHU, list(WUHU, 1, &[code])) else {
            panic!("{code}")
        };
        assert!(
            rejection.detail.starts_with(code) && rejection.detail.contains(remedy),
            "{}",
            rejection.detail
        );
    }
    let named = |name: &str| v1::VocabularyAdopted { name: name.to_owned(), ..list(WUHU, 1, &[]) }.into();
    let steps: Vec<TestStep> = vec![
        ("no bureau", WUHU, named("parties/9"), "DECISION_REFUSED vocabulary_adopted.name"),
        ("no number", WUHU, named("parties/03"), "DECISION_REFUSED vocabulary_adopted.name"),
        ("a version too far", WUHU, list(WUHU, 2, &[]).into(), "DECISION_REFUSED vocabulary_adopted.version"),
        ("one proposal", WUHU, list(WUHU, 1, &["org:port"]).into(), "leaf"),
        ("its rival", BOZHOU, list(BOZHOU, 1, &["org:port"]).into(), "leaf"),
        ("the first majority", HEFEI, list(WUHU, 1, &["org:port"]).into(), "leaf"),
        ("the second", HEFEI, list(BOZHOU, 1, &["org:port"]).into(), REFUSED),
    ];
    check(&mut scene, steps);

    let (name, region) = ("County".to_owned(), "gbt2260:340121".to_owned());
    scene.agree(v1::BureauRegistered {
        number: 4,
        code: "org:hefei-county".to_owned(),
        name,
        region,
        ..Default::default()
    });
    assert_eq!(owner(&scene, "org:hefei-county"), Some(4), "a bureau's own name is its own");
    scene.agree(list(HEFEI, 2, &["org:hefei-*"]));
}

#[test]
fn a_suspended_bureau_s_names_and_list_can_move_to_a_successor() {
    let mut scene = scene(3);
    let wuhu = NAMES[2];
    scene.agree(list(WUHU, 1, &["org:wuhu-*"]));
    scene.append(WUHU, entry(DATA_SET, wuhu[1]));
    scene.append(WUHU, entry(OTHER_DATA_SET, CLINIC));
    let leaf = scene.append(WUHU, terms(wuhu[1], CONSUMER));
    let inherited = list(HEFEI, 1, &[wuhu[0], wuhu[1], "org:wuhu-port"]);
    assert_eq!(describe(&scene.outcome(HEFEI, inherited.clone())), REFUSED);
    let held = Holding { data_sets: 2, authorisations: 1, ..Holding::default() };
    assert_eq!(held_by(&scene.ledger, WUHU, UnixMillis(scene.now)), (held, vec![CLINIC.to_owned()]));

    scene.agree(suspension(WUHU));
    assert!(describe(&scene.outcome(HEFEI, revocation(leaf))).starts_with("DECISION_REFUSED"));
    scene.agree(inherited);
    scene.agree(list(WUHU, 2, &["org:wuhu-*"]));
    assert_eq!(
        [wuhu[0], "org:wuhu-port", "org:wuhu-gas"].map(|name| owner(&scene, name)),
        [HEFEI, HEFEI, WUHU].map(Some)
    );
    assert_eq!(describe(&scene.outcome(BOZHOU, list(BOZHOU, 1, &[wuhu[0]]))), REFUSED, "it has a successor");
    assert_eq!(describe(&scene.outcome(BOZHOU, list(WUHU, 3, &[CLINIC]))), REFUSED, "it can gain nothing");
    assert_eq!(flags(&mut scene, BOZHOU, read(leaf, wuhu[1], CONSUMER)), "");
    scene.now += 1;
    scene.append(HEFEI, revocation(leaf));
    assert_eq!(flags(&mut scene, BOZHOU, read(leaf, wuhu[1], CONSUMER)), "A03");
}

#[test]
fn only_lists_that_were_adopted_under_version_3_count() {
    let mut scene = scene(2);
    scene.agree(list(HEFEI, 1, &[NAMES[2][0], CLINIC]));
    for bureau in [HEFEI, BOZHOU, WUHU] {
        scene.append(
            bureau,
            v1::MemberCapabilities { node_id: bureau.into(), rules_max: 3, build: String::new() },
        );
    }
    scene.agree(v1::RuleSetAdopted { rules: 3 });
    assert_eq!(owner(&scene, CLINIC), None);
    assert_eq!(describe(&scene.outcome(HEFEI, list(HEFEI, 2, &[NAMES[2][0]]))), REFUSED);
    scene.agree(list(HEFEI, 2, &[CLINIC]));
    assert_eq!(owner(&scene, CLINIC), Some(HEFEI));
}

#[test]
fn t03_is_not_judged_in_the_importer_s_streams_from_version_3() {
    let imported = "import-abcdefghijklmnop";
    for (rules, id, expected) in
        [(2, imported, "A01 T03"), (3, imported, "A01"), (3, "import-job", "A01 T03")]
    {
        let mut scene = scene(rules);
        let [_, second] = [0, 1].map(|sequence| {
            let stream = Some(v1::Stream { id: id.to_owned(), sequence });
            let occurred_at = Some(Time::at(UnixMillis(START - sequence * 60 * MINUTE)));
            let record = Record { stream, occurred_at, ..scene.record(HEFEI, access("x", None)) };
            flags_of(&mut scene, record)
        });
        assert_eq!(second, expected, "{id}, version {rules}");
    }
}

#[test]
fn a_serial_with_a_resident_number_s_check_digit_is_accepted_from_version_3() {
    // The first has the scene's date, and the second a date long ago.
    let (serial, resident) = ("340100-20240301-0005", "340104-19900101-0017");
    let serial = (0..=9).map(|digit| format!("{}{digit}", &serial[..19]));
    let serial =
        serial.into_iter().find(|id| muniment_core::personal_data::find_in_code(id).is_some()).unwrap();
    let submit = |rules, id: &str| {
        let mut scene = scene(rules);
        let bytes = muniment_core::canonical::encode(&scene.record(HEFEI, access(id, None)));
        let submission = Submission { request_id: scene.id(), count: 1 };
        let part = scene.part_of_bytes(&admission_key(HEFEI), vec![submission], &[bytes]);
        let applied = scene.apply(&[part]);
        (
            applied.leaves.iter().map(|leaf| record::decode(&leaf.record, None).is_ok()).collect::<Vec<_>>(),
            scene.dump(),
        )
    };
    assert_eq!([submit(3, &serial).0, submit(3, resident).0], [vec![true], vec![]]);
    // Builds without version 3 reject it as malformed, and all members must reach the same state.
    assert_eq!(submit(2, &serial), submit(2, resident));
}

fn counted(mut count: Count, ledger: &Ledger, now: UnixMillis) -> Count {
    let state = ledger.view();
    while !count.step(&state, now).unwrap() {}
    count
}

/// What a bureau holds, and the first two of its unowned names.
pub(crate) fn held_by(ledger: &Ledger, bureau: u32, now: UnixMillis) -> (Holding, Vec<String>) {
    let count = counted(Count::of_bureau(BureauNumber(bureau), 2), ledger, now);
    (count.holdings.into_values().next().unwrap_or_default(), count.unowned_names.into_iter().collect())
}
