//! Governance: a decision about the ledger needs a majority of the member bureaus.

use std::sync::Arc;

use muniment_core::batch::{BatchHeader, encode_batch};
use muniment_core::keys::SigningKey;
use muniment_core::v1;
use muniment_core::{BureauNumber, LeafIndex, LogIndex, RaftTerm, RulesVersion, Suite};
use muniment_state_machine::judge::{Candidate, Judgement, Rules};
use muniment_state_machine::rules::V1;
use muniment_state_machine::state::entities::Bureau;
use muniment_state_machine::{Alarm, EntryPosition, Halt, LedgerState, verify_batch};

use crate::fixture::*;

const HUAINAN: u32 = 4;
const OFFICIAL_CODE: &str = "uscc:91350100M000100Y43";

fn registered(number: u32, code: &str) -> v1::BureauRegistered {
    v1::BureauRegistered {
        number,
        code: code.to_owned(),
        name: "Data bureau".to_owned(),
        region: "gbt2260:340400".to_owned(),
        level: 2,
        roles: vec![v1::Role::Provider.into()],
    }
}

fn auditor(number: u32) -> v1::BureauUpdated {
    v1::BureauUpdated {
        number,
        name: "New name".to_owned(),
        region: "gbt2260:340400".to_owned(),
        roles: vec![v1::Role::Auditor.into()],
        ..v1::BureauUpdated::default()
    }
}

fn suspended(number: u32) -> v1::BureauSuspended {
    v1::BureauSuspended { number, reason: String::new() }
}

fn policy(version: u32) -> v1::PolicyAdopted {
    v1::PolicyAdopted { version, document: b"text".to_vec() }
}

fn capabilities(node_id: u64, rules_max: u32) -> v1::MemberCapabilities {
    v1::MemberCapabilities { node_id, rules_max, build: "1".to_owned() }
}

fn withdrawn(leaf: u64) -> v1::ProposalWithdrawn {
    v1::ProposalWithdrawn { proposal: at(LeafIndex(leaf)), reason: String::new() }
}

fn roles(scene: &Scene, bureau: u32) -> Vec<u32> {
    scene.ledger.view().get::<Bureau>(&BureauNumber(bureau)).expect("a bureau").roles.clone()
}

/// An attempted takeover: one bureau tries to make itself auditor and remove the others.
#[test]
fn one_bureau_alone_changes_nothing_of_the_ledger() {
    let mut scene = Scene::new(Suite::Blake3);
    let removed = |bureau, node_id| v1::MemberRemoved { bureau, node_id, reason: String::new() };
    let (cosigning_key, _) = note_keys(Suite::Blake3, HUAINAN, "huainan");
    let admitted = v1::MemberAdmitted {
        bureau: WUHU,
        node_id: 9,
        cosigning_key: cosigning_key.to_string(),
        admission_key: admission_key(HUAINAN).public_key().to_bytes().to_vec(),
        log_key: String::new(),
    };
    let recovery =
        v1::Recovery { previous_origin: "old".to_owned(), checkpoint: b"note".to_vec(), known_size: 1 };
    let steps: Vec<TestStep> = vec![
        ("a recovery that nobody made", WUHU, recovery.into(), "DECISION_REFUSED recovery"),
        ("auditor by its own word", WUHU, auditor(WUHU).into(), "leaf"),
        ("again", WUHU, auditor(WUHU).into(), "DECISION_REFUSED bureau_updated"),
        ("suspends another", WUHU, suspended(HEFEI).into(), "leaf"),
        ("removes another", WUHU, removed(HEFEI, 1).into(), "DECISION_REFUSED member_removed"),
        ("admits a second node", WUHU, admitted.into(), "DECISION_REFUSED member_admitted"),
        ("the other decides all the same", HEFEI, published(DATA_SET).into(), "leaf"),
    ];
    check(&mut scene, steps);
    assert_eq!(roles(&scene, WUHU), [0; 0]);
    assert_eq!(scene.ledger.state().members().members.len(), 3);
}

#[test]
fn a_proposal_takes_effect_with_the_second_of_three_approvals() {
    let mut scene = Scene::new(Suite::Blake3);
    let other_name = v1::BureauUpdated { name: "Another name".to_owned(), ..auditor(WUHU) };
    check(
        &mut scene,
        vec![
            ("proposed", WUHU, auditor(WUHU).into(), "leaf"),
            ("not the same", HEFEI, other_name.into(), "leaf"),
        ],
    );
    assert_eq!(roles(&scene, WUHU), [0; 0], "one letter is another proposal");
    check(&mut scene, vec![("approved", BOZHOU, auditor(WUHU).into(), "leaf")]);
    let auditor_role = [u32::try_from(i32::from(v1::Role::Auditor)).unwrap()];
    assert_eq!(roles(&scene, WUHU), auditor_role);
    // The roles change again. Then the last bureau approves the first proposal, too late.
    scene.agree(v1::BureauUpdated { roles: Vec::new(), ..auditor(WUHU) });
    check(&mut scene, vec![("late", HEFEI, auditor(WUHU).into(), "leaf")]);
    assert_eq!(roles(&scene, WUHU), [0; 0], "an approval after the effect begins nothing");
    // A bureau's second submission starts a new proposal.
    check(&mut scene, vec![("again", WUHU, auditor(WUHU).into(), "leaf")]);
    assert_eq!(roles(&scene, WUHU), [0; 0]);
    check(&mut scene, vec![("approved again", HEFEI, auditor(WUHU).into(), "leaf")]);
    assert_eq!(roles(&scene, WUHU), auditor_role);
}

#[test]
fn an_approval_is_valid_for_30_days_and_can_be_withdrawn() {
    let mut scene = Scene::new(Suite::Blake3);
    let nothing_waits = "DECISION_REFUSED proposal_withdrawn.proposal";
    let steps: Vec<TestStep> = vec![
        ("leaf 0: proposed", HEFEI, auditor(HEFEI).into(), "leaf"),
        ("by another", BOZHOU, withdrawn(0).into(), nothing_waits),
        ("leaf 1: withdrawn", HEFEI, withdrawn(0).into(), "leaf"),
        ("again", HEFEI, withdrawn(0).into(), nothing_waits),
        ("leaf 2: alone now", BOZHOU, auditor(HEFEI).into(), "leaf"),
    ];
    check(&mut scene, steps);
    assert_eq!(roles(&scene, HEFEI), [0; 0]);
    let proposed_at = scene.now;
    scene.now = proposed_at + 30 * DAY;
    check(&mut scene, vec![("leaf 3: too late by a millisecond", WUHU, auditor(HEFEI).into(), "leaf")]);
    assert_eq!(roles(&scene, HEFEI), [0; 0]);
    scene.now += 30 * DAY - 1;
    check(&mut scene, vec![("leaf 4: in time", HEFEI, auditor(HEFEI).into(), "leaf")]);
    assert_eq!(roles(&scene, HEFEI).len(), 1);
    check(&mut scene, vec![("what took effect", HEFEI, withdrawn(4).into(), nothing_waits)]);
}

#[test]
fn one_bureau_has_16_proposals_waiting_at_most() {
    let mut scene = Scene::new(Suite::Blake3);
    for number in 10..26 {
        check(
            &mut scene,
            vec![("proposed", WUHU, registered(number, &format!("org:{number}")).into(), "leaf")],
        );
    }
    let steps: Vec<TestStep> = vec![
        ("the 17th", WUHU, registered(26, "org:26").into(), "DECISION_REFUSED submitter"),
        ("of another bureau", HEFEI, registered(26, "org:26").into(), "leaf"),
        ("approving is free", WUHU, registered(26, "org:26").into(), "leaf"),
        ("still full", WUHU, registered(27, "org:27").into(), "DECISION_REFUSED submitter"),
        ("one withdrawn", WUHU, withdrawn(0).into(), "leaf"),
        ("room again", WUHU, registered(27, "org:27").into(), "leaf"),
    ];
    check(&mut scene, steps);
}

#[test]
fn bureaus_are_registered_once_and_suspended_ones_only_report_facts() {
    let mut scene = Scene::new(Suite::Blake3);
    let unknown = "DECISION_REFUSED bureau_updated.number";
    check(&mut scene, vec![("update of the unknown", HEFEI, auditor(HUAINAN).into(), unknown)]);
    scene.agree(registered(HUAINAN, OFFICIAL_CODE));
    let in_its_name =
        v1::CataloguePublished { provider: OFFICIAL_CODE.to_owned(), ..published("dataset:theirs") };
    let code = "DECISION_REFUSED bureau_registered.code";
    let steps: Vec<TestStep> = vec![
        (
            "the number again",
            HEFEI,
            registered(HUAINAN, "org:x").into(),
            "DECISION_REFUSED bureau_registered.number",
        ),
        ("the code again", HEFEI, registered(5, OFFICIAL_CODE).into(), code),
        ("a founder's name", HEFEI, registered(5, "bureau:wuhu").into(), code),
        ("a name like a founder's", HEFEI, registered(5, "bureau:huainan").into(), code),
        ("in its name", HEFEI, in_its_name.into(), "DECISION_REFUSED catalogue_published.provider"),
    ];
    check(&mut scene, steps);
    scene.agree(auditor(HUAINAN));
    scene.append(HEFEI, suspended(BOZHOU));
    scene.append(WUHU, suspended(BOZHOU));
    let fact: BodyOf = access("a", None).into();
    let steps: Vec<TestStep> = vec![
        ("suspended again", HEFEI, suspended(BOZHOU).into(), "DECISION_REFUSED bureau_suspended.number"),
        ("a decision of the suspended", BOZHOU, published(DATA_SET).into(), "UNKNOWN_BUREAU submitter"),
        ("governance of the suspended", BOZHOU, policy(1).into(), "UNKNOWN_BUREAU submitter"),
        ("a fact of the suspended", BOZHOU, fact, "leaf A01"),
    ];
    check(&mut scene, steps);
}

/// An earlier approval stops counting once its bureau is suspended.
#[test]
fn a_suspended_bureau_s_approval_does_not_count() {
    let mut scene = Scene::new(Suite::Blake3);
    scene.append(BOZHOU, auditor(BOZHOU));
    scene.append(HEFEI, suspended(BOZHOU));
    scene.append(WUHU, suspended(BOZHOU));
    scene.append(HEFEI, auditor(BOZHOU));
    assert_eq!(roles(&scene, BOZHOU), [0; 0]);
    scene.append(WUHU, auditor(BOZHOU));
    assert_eq!(roles(&scene, BOZHOU).len(), 1);
}

#[test]
fn documents_are_adopted_version_by_version() {
    let mut scene = Scene::new(Suite::Blake3);
    let calendar = |year, version| v1::CalendarAdopted { version, year, days_off: vec![1] };
    let words =
        |name: &str, version| v1::VocabularyAdopted { name: name.to_owned(), version, words: Vec::new() };
    let refused = "DECISION_REFUSED policy_adopted.version";
    check(&mut scene, vec![("not from 1", HEFEI, policy(2).into(), refused)]);
    scene.agree(policy(1));
    check(&mut scene, vec![("version 1 again", WUHU, policy(1).into(), refused)]);
    scene.agree(policy(2));
    scene.agree(calendar(2024, 1));
    scene.agree(calendar(2025, 1));
    scene.agree(words("purposes", 1));
    scene.agree(words("matters", 1));
    let steps: Vec<TestStep> = vec![
        ("a calendar again", HEFEI, calendar(2024, 1).into(), "DECISION_REFUSED calendar_adopted.version"),
        (
            "a version left out",
            HEFEI,
            words("matters", 3).into(),
            "DECISION_REFUSED vocabulary_adopted.version",
        ),
    ];
    check(&mut scene, steps);
}

/// A stolen service key cannot govern, whichever node it submits through.
#[test]
fn a_clients_key_does_not_govern() {
    let mut scene = Scene::new(Suite::Blake3);
    let client = SigningKey::from_seed(&[0xdd; 32]);
    scene.append(WUHU, scene.binding(1, WUHU, &client));
    let record = scene.record(WUHU, policy(1));
    assert_eq!(scene.signed_by(&client, record), "BAD_SIGNATURE submitter");
    let record = scene.record(WUHU, published(DATA_SET));
    assert_eq!(scene.signed_by(&client, record), "leaf");
}

#[test]
fn the_keys_of_a_bureau_without_a_member_are_bound_by_those_that_have_one() {
    let mut scene = Scene::new(Suite::Blake3);
    scene.agree(registered(HUAINAN, OFFICIAL_CODE));
    let client = SigningKey::from_seed(&[0xdd; 32]);
    let bound = scene.binding(1, HUAINAN, &client);
    let signed = |scene: &mut Scene, exchange: &str| {
        let record = scene.record(HUAINAN, access(exchange, None));
        scene.signed_by(&client, record)
    };
    scene.append(HEFEI, bound.clone());
    assert_eq!(signed(&mut scene, "a"), "BAD_SIGNATURE ", "one bureau's word");
    scene.append(WUHU, bound);
    assert_eq!(signed(&mut scene, "a"), "leaf A01");
    let record = scene.record(HUAINAN, policy(1));
    assert_eq!(scene.signed_by(&client, record), "BAD_SIGNATURE submitter");
    let revoked = |bureau| v1::CertificateRevoked {
        fingerprint: vec![1; 32],
        effective_ms: START,
        reason: String::new(),
        bureau,
    };
    let steps: Vec<TestStep> = vec![
        ("its own is another", HEFEI, revoked(0).into(), "DECISION_REFUSED certificate_revoked.fingerprint"),
        (
            "of a bureau with a member",
            HEFEI,
            scene.binding(2, WUHU, &client).into(),
            "DECISION_REFUSED certificate_bound.admission_key",
        ),
        ("revoked by one", HEFEI, revoked(HUAINAN).into(), "leaf"),
    ];
    check(&mut scene, steps);
    assert_eq!(signed(&mut scene, "b"), "leaf A01");
    scene.append(BOZHOU, revoked(HUAINAN));
    assert_eq!(signed(&mut scene, "c"), "BAD_SIGNATURE ");
}

#[test]
fn rules_are_raised_one_by_one_when_every_member_knows_them() {
    let mut scene = Scene::new(Suite::Blake3);
    let adopted = |rules| v1::RuleSetAdopted { rules };
    let refused = "DECISION_REFUSED rule_set_adopted.rules";
    let steps: Vec<TestStep> = vec![
        ("two at once", HEFEI, adopted(3).into(), refused),
        ("the same", HEFEI, adopted(1).into(), refused),
        ("known to nobody", HEFEI, adopted(2).into(), refused),
        ("another's node", HEFEI, capabilities(2, 2).into(), "DECISION_REFUSED member_capabilities.node_id"),
        ("Hefei knows", HEFEI, capabilities(1, 2).into(), "leaf"),
        ("Bozhou knows", BOZHOU, capabilities(2, 2).into(), "leaf"),
        ("known to two of three", HEFEI, adopted(2).into(), refused),
        ("Wuhu knows", WUHU, capabilities(3, 2).into(), "leaf"),
    ];
    check(&mut scene, steps);
    scene.agree(adopted(2));
    assert_eq!(scene.ledger.state().head().rules.0, 2);

    let known = RulesVersion::NEWEST;
    let needed = RulesVersion(known.0 + 1);
    for bureau in [HEFEI, BOZHOU, WUHU] {
        scene.append(bureau, capabilities(bureau.into(), needed.0.into()));
    }
    (3..=u32::from(needed.0)).for_each(|rules| _ = scene.agree(adopted(rules)));

    // This build does not know the last one, so it halts before the next entry, whatever version that states.
    let batch =
        verify_batch(&scene.ledger.context(), encode_batch(&scene.header(), &[] as &[Vec<u8>]).into());
    let log_index = LogIndex(scene.log_index + 1);
    let halted = scene.ledger.apply(EntryPosition { log_index, raft_term: RaftTerm(1) }, &batch, no_original);
    assert_eq!(halted, Err(Halt::UnknownRules { log_index, needed, known }));
}

/// Rules of a later build.
#[derive(Debug)]
struct Later;

impl Rules for Later {
    fn version(&self) -> RulesVersion {
        RulesVersion(2)
    }

    fn judge(&self, state: &LedgerState, candidate: &Candidate<'_>) -> Judgement {
        V1.judge(state, candidate)
    }
}

#[test]
fn the_rules_in_force_judge_whatever_the_leader_names() {
    let mut scene = Scene::new(Suite::Blake3);
    (scene.ledger, scene.replay) = (scene.ledger.judged_by(Arc::new(Later)), None);
    let records = [scene.record(BOZHOU, access("a", None))];
    let id = scene.id();
    let part = scene.part(&admission_key(BOZHOU), &[(id, &records)]);
    let header = BatchHeader { rules: RulesVersion(2), ..scene.header() };
    let applied = scene.apply_bytes(encode_batch(&header, &[part]));
    let alarm = Alarm::RulesDiffer {
        log_index: LogIndex(1),
        raft_term: RaftTerm(1),
        named: RulesVersion(2),
        in_force: RulesVersion(1),
    };
    assert_eq!(applied.alarms, [alarm]);
    assert_eq!(applied.leaves[0].stub.rules, RulesVersion(1));
}
