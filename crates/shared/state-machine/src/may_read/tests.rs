//! The complete table of read rights, for every kind, role and relation.

use muniment_core::founding::Founding;
use muniment_core::terms::{Term, terms_of};
use muniment_core::v1::Role;
use muniment_core::{Suite, UnixMillis};

use super::*;
use crate::judge::Effects;
use crate::state::entities::{ApplicationState, AuthorisationVersion, CatalogueVersion, Matter};
use crate::state::object::BureauCode;
use crate::state::period::Period;
use crate::{LedgerState, StateView};

const SUBMITTER: u32 = 1;
/// The provider, grantor and issuer, which also answers objections.
const PROVIDER: u32 = 2;
/// The consumer, applicant, grantee and relying party, which also raises objections.
const CONSUMER: u32 = 3;
const PROCESSOR: u32 = 4;
/// The supervisor of confidential records.
const SUPERVISOR: u32 = 5;
const STRANGER: u32 = 6;

const DATA_SET: &str = "catalogue:1/1";
const LICENCE: &str = "licence:1";
const APPLICATION: u64 = 10;
const AUTHORISATION: u64 = 20;
const OBJECTION: u64 = 30;
const DISPUTE: u64 = 40;
const CASE: u64 = 50;
const HOLD: u64 = 60;
/// A leaf after all of these.
const LATER: LeafIndex = LeafIndex(100);

fn reads(record: &v1::Record, caller: u32, state: &StateView) -> bool {
    state.read(|state| may_read(record, LATER, BureauNumber(caller), state)) == Ok(MayRead::Yes)
}

fn code(bureau: u32) -> String {
    format!("org:{bureau}")
}

fn state(caller: u32, roles: &[Role]) -> StateView {
    state_of(caller, roles).view()
}

fn catalogue_entry(submitter: u32, provider: String) -> CatalogueEntry {
    let version = CatalogueVersion {
        leaf: LeafIndex(5),
        accepted_at: UnixMillis(0),
        share_class: 1,
        personal_data: false,
    };
    CatalogueEntry {
        submitter: BureauNumber(submitter),
        provider,
        versions: vec![version],
        items: Vec::new(),
        withdrawn: None,
    }
}

fn state_of(caller: u32, roles: &[Role]) -> LedgerState {
    let founding = Founding {
        origin: "example/ledger".to_owned(),
        suite: Suite::Blake3,
        rules: muniment_core::RulesVersion::FIRST,
        founders: Vec::new(),
    };
    let mut state = LedgerState::found(&founding);
    for number in SUBMITTER..=STRANGER {
        let roles = if number == caller { roles } else { &[] };
        let bureau = Bureau {
            code: code(number),
            name: String::new(),
            region: "gbt2260:340100".to_owned(),
            level: 0,
            roles: roles.iter().map(|role| u32::try_from(i32::from(*role)).expect("positive")).collect(),
            suspended: false,
        };
        state.objects.put(&BureauNumber(number), bureau);
        state.apply_effects(BureauNumber(1), Effects::of(&code(number), BureauCode(BureauNumber(number))));
        state.apply_effects(
            BureauNumber(1),
            Effects::of(&format!("bureau:{number}"), BureauCode(BureauNumber(number))),
        );
    }
    state.objects.put(&DATA_SET.to_owned(), catalogue_entry(PROVIDER, code(PROVIDER)));
    let application = Application {
        submitter: BureauNumber(CONSUMER),
        applicant: code(CONSUMER),
        data_sets: vec![DATA_SET.to_owned()],
        state: ApplicationState::Open,
    };
    state.objects.put(&LeafIndex(APPLICATION), application);
    state.objects.put(&LeafIndex(AUTHORISATION), authorisation());
    let licence = Licence {
        submitter: BureauNumber(PROVIDER),
        issuer: code(PROVIDER),
        valid: Period::ALWAYS,
        consent_required: false,
        suspensions: Vec::new(),
        revoked_from: None,
    };
    state.objects.put(&(code(PROVIDER), LICENCE.to_owned()), licence);
    let objection = Objection {
        submitter: BureauNumber(CONSUMER),
        provider: code(PROVIDER),
        data_set: String::new(),
        answered: None,
    };
    state.objects.put(&LeafIndex(OBJECTION), objection);
    let dispute = Dispute {
        submitter: BureauNumber(CONSUMER),
        objection: LeafIndex(OBJECTION),
        tier: 1,
        decided: false,
    };
    state.objects.put(&LeafIndex(DISPUTE), dispute);
    let matter = || Matter { submitter: BureauNumber(CONSUMER), ended: None };
    state.objects.put(&LeafIndex(CASE), Case(matter()));
    state.objects.put(&LeafIndex(HOLD), Hold(matter()));
    state
}

fn authorisation() -> Authorisation {
    let version = AuthorisationVersion {
        leaf: LeafIndex(AUTHORISATION),
        accepted_at: UnixMillis(0),
        effective: UnixMillis(0),
        valid: Period::ALWAYS,
        processor: code(PROCESSOR),
        data_sets: vec![DATA_SET.to_owned()],
        items: Vec::new(),
        purposes: Vec::new(),
        quota_rows: 0,
        onward_allowed: false,
    };
    Authorisation {
        submitter: BureauNumber(PROVIDER),
        grantor: code(PROVIDER),
        grantee: code(CONSUMER),
        applicant: None,
        versions: vec![version.into()],
        suspensions: Vec::new(),
        revoked_from: None,
    }
}

const NOBODY: &[u32] = &[];
const EVERYBODY: &[u32] = &[PROVIDER, CONSUMER, PROCESSOR, SUPERVISOR, STRANGER];
const BOTH: &[u32] = &[PROVIDER, CONSUMER];
const ALL_THREE: &[u32] = &[PROVIDER, CONSUMER, PROCESSOR];

/// A body of a kind with as many parties set as possible, and the parties other than its submitter.
fn sample(kind: Kind) -> (Body, &'static [u32]) {
    let leaf = |index| Some(v1::Leaf { index });
    let (p, c) = (code(PROVIDER), code(CONSUMER));
    let terms = v1::AuthorisationGranted {
        grantor: p.clone(),
        grantee: c.clone(),
        processor: code(PROCESSOR),
        ..Default::default()
    };
    let entry = v1::CataloguePublished { provider: p.clone(), ..Default::default() };
    let (data_set, licence) = (DATA_SET.to_owned(), LICENCE.to_owned());
    macro_rules! body {
        ($kind:ident { $($field:ident: $value:expr),* }) => {
            Body::$kind(v1::$kind { $($field: $value,)* ..Default::default() })
        };
    }
    match kind {
        Kind::BureauRegistered => (body!(BureauRegistered {}), NOBODY),
        Kind::BureauUpdated => (body!(BureauUpdated {}), NOBODY),
        Kind::BureauSuspended => (body!(BureauSuspended {}), NOBODY),
        Kind::CertificateBound => (body!(CertificateBound {}), EVERYBODY),
        Kind::CertificateRevoked => (body!(CertificateRevoked {}), NOBODY),
        Kind::CataloguePublished => (Body::CataloguePublished(entry), &[PROVIDER]),
        Kind::CatalogueUpdated => {
            (Body::CatalogueUpdated(v1::CatalogueUpdated { entry: Some(entry) }), &[PROVIDER])
        }
        Kind::CatalogueWithdrawn => (body!(CatalogueWithdrawn { data_set: data_set }), &[PROVIDER]),
        Kind::SharingApplied => (body!(SharingApplied { applicant: c, data_sets: vec![data_set] }), BOTH),
        Kind::ApplicationWithdrawn => (body!(ApplicationWithdrawn { application: leaf(APPLICATION) }), BOTH),
        Kind::AuthorisationGranted => (Body::AuthorisationGranted(terms), ALL_THREE),
        Kind::AuthorisationDenied => {
            (body!(AuthorisationDenied { application: leaf(APPLICATION), grantor: p }), BOTH)
        }
        Kind::AuthorisationAmended => (body!(AuthorisationAmended { terms: Some(terms) }), ALL_THREE),
        Kind::AuthorisationSuspended => {
            (body!(AuthorisationSuspended { authorisation: leaf(AUTHORISATION) }), ALL_THREE)
        }
        Kind::AuthorisationResumed => {
            (body!(AuthorisationResumed { authorisation: leaf(AUTHORISATION) }), ALL_THREE)
        }
        Kind::AuthorisationRevoked => {
            (body!(AuthorisationRevoked { authorisation: leaf(AUTHORISATION) }), ALL_THREE)
        }
        Kind::AccessExecuted => (body!(AccessExecuted { provider: p, consumer: c }), BOTH),
        Kind::SubjectsListed => (body!(SubjectsListed {}), NOBODY),
        Kind::DataDelivered => {
            (body!(DataDelivered { authorisation: leaf(AUTHORISATION), provider: p, consumer: c }), ALL_THREE)
        }
        Kind::DeliveryAcknowledged => (body!(DeliveryAcknowledged { provider: p, consumer: c }), BOTH),
        Kind::LicenceIssued => (body!(LicenceIssued { issuer: p }), &[PROVIDER]),
        Kind::LicenceChanged => (body!(LicenceChanged { issuer: p }), &[PROVIDER]),
        Kind::LicenceSuspended => (body!(LicenceSuspended { issuer: p }), &[PROVIDER]),
        Kind::LicenceRevoked => (body!(LicenceRevoked { issuer: p }), &[PROVIDER]),
        Kind::LicenceUsed => (body!(LicenceUsed { licence: licence, issuer: p, relying: c }), BOTH),
        Kind::UsageReported => {
            (body!(UsageReported { authorisation: leaf(AUTHORISATION), consumer: c }), ALL_THREE)
        }
        Kind::OnwardTransferConsented => (body!(OnwardTransferConsented { provider: p, recipient: c }), BOTH),
        Kind::DataRecalled => (body!(DataRecalled { authorisation: leaf(AUTHORISATION) }), ALL_THREE),
        Kind::DataDestroyed => (body!(DataDestroyed { consumer: c }), &[CONSUMER]),
        Kind::ObjectionRaised => (body!(ObjectionRaised { provider: p }), &[PROVIDER]),
        Kind::ObjectionAnswered => (body!(ObjectionAnswered { objection: leaf(OBJECTION) }), BOTH),
        Kind::DisputeOpened => (body!(DisputeOpened { objection: leaf(OBJECTION) }), BOTH),
        Kind::DisputeEscalated => (body!(DisputeEscalated { dispute: leaf(DISPUTE) }), BOTH),
        Kind::DisputeDecided => (body!(DisputeDecided { dispute: leaf(DISPUTE) }), BOTH),
        Kind::CaseOpened => (body!(CaseOpened {}), NOBODY),
        Kind::CaseClosed => (body!(CaseClosed { case: leaf(CASE) }), &[CONSUMER]),
        Kind::Corrected => (body!(Corrected {}), NOBODY),
        Kind::Annotated => (body!(Annotated {}), NOBODY),
        Kind::LegalHoldSet => (body!(LegalHoldSet { data_set: data_set }), &[PROVIDER]),
        Kind::LegalHoldLifted => (body!(LegalHoldLifted { hold: leaf(HOLD) }), &[CONSUMER]),
        Kind::SubjectKeyDestroyed => (body!(SubjectKeyDestroyed {}), NOBODY),
        Kind::Disclosed => (body!(Disclosed {}), NOBODY),
        Kind::LedgerRead => (body!(LedgerRead { reader: c }), &[CONSUMER]),
        Kind::PolicyAdopted => (body!(PolicyAdopted {}), NOBODY),
        Kind::CalendarAdopted => (body!(CalendarAdopted {}), NOBODY),
        Kind::VocabularyAdopted => (body!(VocabularyAdopted {}), NOBODY),
        Kind::RuleSetAdopted => (body!(RuleSetAdopted {}), NOBODY),
        Kind::MemberAdmitted => (body!(MemberAdmitted {}), NOBODY),
        Kind::MemberCapabilities => (body!(MemberCapabilities {}), NOBODY),
        Kind::MemberRemoved => (body!(MemberRemoved {}), NOBODY),
        Kind::Recovery => (body!(Recovery {}), NOBODY),
        Kind::ProposalWithdrawn => (body!(ProposalWithdrawn {}), NOBODY),
        Kind::Anchor => (body!(Anchor {}), EVERYBODY),
        Kind::Derived | Kind::Prune => unreachable!("the ledger's own records have no such body"),
    }
}

#[test]
fn who_may_read_follows_from_kind_role_and_relation() {
    let roles: [&[Role]; 6] = [
        &[],
        &[Role::Provider],
        &[Role::Consumer, Role::Processor],
        &[Role::Supervisor],
        &[Role::Auditor],
        &[Role::Provider, Role::Auditor],
    ];
    let mut checked = 0;
    for caller in SUBMITTER..=STRANGER {
        for roles in roles {
            let state = state(caller, roles);
            let oversees = roles.iter().any(|role| matches!(role, Role::Supervisor | Role::Auditor));
            for row in Kind::TABLE.iter().filter(|row| row.kind.is_submitted()) {
                for supervisor in [0, SUPERVISOR] {
                    let (body, parties) = sample(row.kind);
                    assert_eq!(Kind::of(&body), row.kind);
                    let record = v1::Record {
                        submitter: SUBMITTER,
                        supervisor,
                        body: Some(body),
                        ..v1::Record::default()
                    };
                    let expected = caller == SUBMITTER
                        || oversees
                        || row.nature == Nature::Governance
                        || parties.contains(&caller)
                        || caller == supervisor;
                    let found = reads(&record, caller, &state);
                    assert_eq!(found, expected, "bureau {caller}, {roles:?}, {}, {supervisor}", row.name);
                    checked += 1;
                }
            }
        }
    }
    assert!(checked > 3_000, "{checked}");
}

#[test]
fn an_unknown_bureau_reads_nothing_and_a_bureau_may_have_two_names() {
    let state = state(STRANGER, &[]);
    let governance = v1::Record { body: Some(sample(Kind::PolicyAdopted).0), ..v1::Record::default() };
    assert!(!reads(&governance, 99, &state));
    let body = v1::LicenceIssued { issuer: format!("bureau:{STRANGER}"), ..Default::default() };
    let record = v1::Record { body: Some(Body::LicenceIssued(body)), ..v1::Record::default() };
    assert!(reads(&record, STRANGER, &state));
    assert!(!reads(&record, CONSUMER, &state));
}

#[test]
fn only_parties_and_overseers_read_an_authorisations_state() {
    for caller in [PROVIDER, CONSUMER, PROCESSOR, STRANGER] {
        for role in [Role::Provider, Role::Auditor] {
            let found = state(caller, &[role])
                .read(|state| may_read_authorisation(&authorisation(), BureauNumber(caller), state))
                .unwrap();
            assert_eq!(found, caller != STRANGER || role == Role::Auditor, "{caller} {role:?}");
        }
    }
}

/// A state in which the stranger has recorded every object, in the names of parties that are not bureaus.
fn recorded_by_the_stranger() -> LedgerState {
    let (mut ledger_state, submitter) = (state_of(STRANGER, &[]), BureauNumber(STRANGER));
    let (provider, consumer) = (|| "org:health".to_owned(), || "org:clinic".to_owned());
    ledger_state.objects.put(&DATA_SET.to_owned(), catalogue_entry(STRANGER, provider()));
    let (data_sets, state) = (vec![DATA_SET.to_owned()], ApplicationState::Open);
    ledger_state
        .objects
        .put(&LeafIndex(APPLICATION), Application { submitter, applicant: consumer(), data_sets, state });
    let granted = Authorisation {
        submitter,
        applicant: Some(submitter),
        grantor: provider(),
        grantee: consumer(),
        ..authorisation()
    };
    ledger_state.objects.put(&LeafIndex(AUTHORISATION), granted);
    let objection = Objection { submitter, provider: provider(), data_set: String::new(), answered: None };
    ledger_state.objects.put(&LeafIndex(OBJECTION), objection);
    ledger_state.objects.put(
        &LeafIndex(DISPUTE),
        Dispute { submitter, objection: LeafIndex(OBJECTION), tier: 1, decided: false },
    );
    ledger_state.objects.put(&LeafIndex(CASE), Case(Matter { submitter, ended: None }));
    ledger_state.objects.put(&LeafIndex(HOLD), Hold(Matter { submitter, ended: None }));
    ledger_state
}

fn record(body: Body, visibility: v1::Visibility) -> v1::Record {
    v1::Record {
        submitter: SUBMITTER,
        visibility: visibility.into(),
        body: Some(body),
        ..v1::Record::default()
    }
}

#[test]
fn recording_an_object_opens_no_earlier_record_and_only_confidential_ones_citing_its_grant() {
    let (state, mut gained) = (recorded_by_the_stranger().view(), Vec::new());
    for row in Kind::TABLE.iter().filter(|row| row.kind.is_submitted() && row.nature != Nature::Governance) {
        let (body, parties) = sample(row.kind);
        let found = |leaf, visibility| {
            let record = record(body.clone(), visibility);
            let right = state.read(|state| may_read(&record, leaf, BureauNumber(STRANGER), state)).unwrap();
            !matches!(right, MayRead::No | MayRead::IfReply | MayRead::IfAccusedIn(_))
        };
        if parties != EVERYBODY {
            assert!(!found(LeafIndex(1), v1::Visibility::Unspecified), "an earlier {}", row.name);
            let cites_grant = terms_of(&record(body.clone(), v1::Visibility::Hidden), row.kind)
                .contains(&Term::authorisation(AUTHORISATION));
            let is_addressed = cites_grant || row.kind == Kind::ObjectionAnswered;
            assert_eq!(found(LATER, v1::Visibility::Hidden), is_addressed, "a hidden {}", row.name);
            assert_eq!(found(LATER, v1::Visibility::Deferred), is_addressed, "a deferred {}", row.name);
            gained.extend(found(LATER, v1::Visibility::Unspecified).then_some(row.kind));
        }
    }
    let expected = [
        Kind::SharingApplied,
        Kind::AuthorisationDenied,
        Kind::DataDelivered,
        Kind::DisputeDecided,
        Kind::LegalHoldSet,
    ];
    assert!(expected.iter().all(|kind| gained.contains(kind)), "it reads later, open records: {gained:?}");
}

#[test]
fn a_confidential_anchor_stays_closed_to_other_bureaus() {
    for visibility in [v1::Visibility::Hidden, v1::Visibility::Deferred] {
        let anchor = v1::Record { supervisor: SUPERVISOR, ..record(sample(Kind::Anchor).0, visibility) };
        for caller in SUBMITTER..=STRANGER {
            let expected = [SUBMITTER, SUPERVISOR].contains(&caller);
            assert_eq!(reads(&anchor, caller, &state(caller, &[])), expected, "{caller} {visibility:?}");
        }
    }
}

#[test]
fn named_parties_read_confidential_records_and_a_bureau_takes_over_the_rights_to_its_name() {
    let hidden = |kind| record(sample(kind).0, v1::Visibility::Hidden);
    for (kind, callers) in [(Kind::AuthorisationRevoked, ALL_THREE), (Kind::SharingApplied, BOTH)] {
        assert!(callers.iter().all(|caller| reads(&hidden(kind), *caller, &state(*caller, &[]))), "{kind:?}");
    }
    assert!(!reads(&hidden(Kind::LegalHoldSet), PROVIDER, &state(PROVIDER, &[])));

    let (mut state, applied) =
        (recorded_by_the_stranger(), record(sample(Kind::SharingApplied).0, v1::Visibility::Unspecified));
    state.apply_effects(
        BureauNumber(1),
        Effects::of(&"org:health".to_owned(), BureauCode(BureauNumber(PROVIDER))),
    );
    assert!(reads(&applied, PROVIDER, &state.view()) && !reads(&applied, STRANGER, &state.view()));
}
