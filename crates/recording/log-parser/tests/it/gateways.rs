//! The shipped mappings of gateways: what callers chose, and the result of the check.

use std::sync::Arc;

use muniment_core::v1::record::Body;
use muniment_core::v1::{
    AccessExecuted, AuthorisationAmended, AuthorisationGranted, AuthorisationRevoked, Outcome, Period, Record,
};
use muniment_core::{LeafIndex, UnixMillis};
use muniment_log_parser::{Grant, Import, IntakeError, Mapping, Row, Rows};
use serde_json::{Value, json};

use crate::rows::import;

const PROVIDER: &str = include_str!("../../../../../mappings/nginx-json.toml");
const CONSUMER: &str = include_str!("../../../../../mappings/nginx-consumer.toml");
const TRAEFIK: &str = include_str!("../../../../../mappings/traefik.toml");
const KUBERNETES: &str = include_str!("../../../../../mappings/kubernetes-audit.toml");
/// The gateway's time of every row.
const AT: u64 = 1_790_000_000_000;
const PURPOSE: &str = "疫苗 接种";
const ENCODED: &str = "%E7%96%AB%E8%8B%97%20%E6%8E%A5%E7%A7%8D";

fn terms(from_ms: u64) -> AuthorisationGranted {
    AuthorisationGranted {
        data_sets: vec!["http:example-a".to_owned()],
        purposes: vec!["care".to_owned(), PURPOSE.to_owned()],
        valid: Some(Period { from_ms, to_ms: 0 }),
        ..AuthorisationGranted::default()
    }
}

fn grant(leaf: u64, from_ms: u64) -> Grant {
    Grant::new(LeafIndex(leaf), &terms(from_ms), UnixMillis(from_ms))
}

fn revoked(mut grant: Grant, at: u64) -> Grant {
    grant.change(&Body::AuthorisationRevoked(AuthorisationRevoked::default()), UnixMillis(at));
    grant
}

fn read(mapping: &str, grants: &[Grant], row: &Value) -> Option<Result<Row, IntakeError>> {
    let mapping = Arc::new(Mapping::parse("m.toml", mapping).unwrap());
    let import = Import { grants: [("user:ann".to_owned(), grants.to_vec().into())].into(), ..import() };
    Rows::of_bytes("log", row.to_string().into(), &mapping, Arc::new(import)).unwrap().next()
}

/// A served request of `ann`, with these changes. It has the fields of both sides.
fn line(changes: Value) -> Value {
    let mut row = json!({
        "id": "r1", "provider_id": "p1", "started": AT / 1_000, "address": "192.0.2.7", "user": "ann",
        "route": "a", "provider": "org:example", "data_set": "http:example-a", "purpose": "care", "status": "200",
    });
    let Value::Object(changes) = changes else { panic!("it is an object") };
    row.as_object_mut().unwrap().extend(changes);
    row
}

fn row(mapping: &str, grants: &[Grant], changes: Value) -> Row {
    read(mapping, grants, &line(changes)).unwrap().unwrap()
}

fn access(record: &Record) -> &AccessExecuted {
    let Some(Body::AccessExecuted(access)) = &record.body else { panic!("it is an access") };
    access
}

/// The cited leaf, and the claimed time in milliseconds after [`AT`].
fn claim(row: &Row) -> (Option<u64>, i64, i64) {
    let (time, after) = (row.record.occurred_at.unwrap(), |ms: u64| ms.checked_signed_diff(AT).unwrap());
    (access(&row.record).authorisation.map(|leaf| leaf.index), after(time.from_ms), after(time.end().0))
}

fn check(decision: &str, grant: u64, from: i64, until: i64) -> String {
    let [from, until] = [from, until].map(|offset| AT.saturating_add_signed(offset));
    format!("decision={decision}&grant={grant}&from={from}&until={until}")
}

#[test]
fn a_failed_login_is_skipped_and_a_stranger_states_no_purpose() {
    let stranger = |status| line(json!({"user": "", "purpose": "Li-Wei", "status": status}));
    for status in [301, 401, 429, 499, 500] {
        assert!(read(PROVIDER, &[], &stranger(status)).is_none(), "{status}");
    }
    let served = read(PROVIDER, &[], &stranger(200)).unwrap().unwrap().record;
    assert_eq!((&*access(&served).consumer, &*access(&served).purpose), ("ip:192.0.2.7", "unstated"));
    assert_eq!(access(&row(PROVIDER, &[], json!({"status": 401})).record).consumer, "user:ann");
}

#[test]
fn a_purpose_is_recorded_only_if_it_is_a_code_or_a_grant_names_it() {
    for (sent, without_grant, with_grant) in [
        ("tax.2026_a-b:c", "tax.2026_a-b:c", "tax.2026_a-b:c"),
        ("Li Wei has diabetes", "text:withheld", "text:withheld"),
        (PURPOSE, "text:withheld", PURPOSE),
        (ENCODED, "text:withheld", PURPOSE),
        (&ENCODED.replace("%20", "+"), "text:withheld", PURPOSE),
        ("%E7%96", "text:withheld", "text:withheld"),
        ("%20", "unstated", "unstated"),
    ] {
        let [before, after] =
            [&[][..], &[grant(1, 1)]].map(|grants| row(PROVIDER, grants, json!({"purpose": sent})));
        assert_eq!(
            [&access(&before.record).purpose, &access(&after.record).purpose],
            [without_grant, with_grant]
        );
        // A grant that is recorded later must not make the row a new one.
        let is_variant = |row: &Row, purpose: &str| {
            row.formers.iter().any(|former| former.is_variant && access(&former.record).purpose == purpose)
        };
        assert!(
            without_grant == with_grant
                || is_variant(&before, with_grant) && is_variant(&after, without_grant)
        );
    }
}

#[test]
fn a_source_can_decode_an_account_and_fold_its_case() {
    let mapping = PROVIDER.replace(r#""user:{user}","#, r#""user:{user}", decode = true, lowercase = true,"#);
    let found = row(&mapping, &[grant(1, 1)], json!({"user": "%41nN"}));
    assert_eq!((&*access(&found.record).consumer, claim(&found).0), ("user:ann", Some(1)));
}

#[test]
fn a_status_is_a_number_and_a_row_without_one_is_reported() {
    let whole = row(PROVIDER, &[], json!({"status": 200})).record;
    for status in [json!(200.0), json!("200.00")] {
        let found = row(PROVIDER, &[], json!({"status": status}));
        assert_eq!(found.record, whole);
        let failed =
            found.formers.iter().filter(|former| access(&former.record).outcome() == Outcome::Failed);
        assert!(
            failed.into_iter().any(|former| former.is_variant),
            "release 0.3.0 recorded former as failed"
        );
    }
    for status in [Value::Null, json!("")] {
        let error = read(PROVIDER, &[], &line(json!({"status": status}))).unwrap().unwrap_err().to_string();
        assert!(error.contains("field `status`: missing"), "{error}");
    }
}

#[test]
fn a_providers_record_takes_the_time_and_the_grant_of_its_check() {
    let grants = [revoked(grant(1, 1), AT - 500), grant(2, AT - 100)];
    for (checked, expected) in [
        (check("allow", 1, -12_000, -2_000), (Some(1), -12_000, -2_000)),
        (check("deny", 1, -500, -499), (Some(1), -500, -499)),
        (format!("decision=deny&reason=A01&from={AT}&until={}", AT + 1), (None, 0, 1)),
        ("decision=undecided".to_owned(), (Some(2), -300_000, 300_001)),
        (check("allow", 1, 5, 5), (Some(2), -300_000, 300_001)),
        ("anything".to_owned(), (Some(2), -300_000, 300_001)),
    ] {
        let found = row(PROVIDER, &grants, json!({"check": checked, "consumer_id": "c1"}));
        assert_eq!(claim(&found), expected, "{checked}");
        assert_eq!(access(&found.record).exchange, "r1-c1");
        // A bridge with the released mapping may have recorded the row.
        assert_eq!(found.formers[0].record, row(PROVIDER, &grants, json!({})).record);
    }
}

#[test]
fn a_provider_cannot_make_a_consumer_accuse_itself() {
    let grants = [
        revoked(grant(1, 1), AT - 30_000),
        grant(2, AT - 1_000),
        grant(3, AT + 900_000),
        revoked(grant(9, 1), 2),
    ];
    for (checked, status, expected) in [
        (check("allow", 2, -8_000, 2_000), 200, (Some(2), -8_000, 2_000)),
        (check("allow", 99, -10_000, 1), 200, (Some(2), -10_000, 1)),
        (check("allow", 1, -20_000, -10_000), 200, (Some(2), -20_000, 1)),
        (check("deny", 1, -20_000, -19_999), 200, (Some(2), -20_000, 1)),
        (check("deny", 1, 0, 1), 403, (Some(2), 0, 1)),
        (check("allow", 2, -86_400_001, 1), 200, (Some(2), -300_000, 300_001)),
        (check("deny", 1, -60_000, -59_999), 403, (Some(1), -60_000, 1)),
        (check("deny", 9, -61_000, -60_999), 403, (Some(2), -61_000, 1)),
        (check("deny", 9, -20_000, -5_000), 403, (Some(2), -20_000, 1)),
        (String::new(), 200, (Some(2), -300_000, 300_001)),
        // The consumer's clock is 20 minutes behind.
        (check("allow", 3, 1_190_000, 1_200_000), 200, (Some(3), 0, 1_200_000)),
        // A refusal that is dated into the gap between two grants.
        (check("deny", 1, -2_000, -1_999), 403, (Some(2), -2_000, 1)),
    ] {
        let found = row(CONSUMER, &grants, json!({"check": checked, "status": status}));
        assert_eq!(claim(&found), expected, "{checked}");
        assert_eq!(access(&found.record).exchange, "p1-r1");
    }
    let other = AuthorisationGranted { data_sets: vec!["http:example-b".to_owned()], ..terms(1) };
    let grants = [Grant::new(LeafIndex(1), &other, UnixMillis(1)), grant(2, AT - 1_000)];
    let refusal = json!({"check": check("deny", 1, -2_000, -1_999), "status": 403});
    assert_eq!(claim(&row(CONSUMER, &grants, refusal)).0, Some(2), "it covers the call");
}

#[test]
fn a_provider_cannot_move_a_consumer_to_a_spent_quota_or_another_partys_grant() {
    let decoy = |terms| Grant::new(LeafIndex(2), &terms, UnixMillis(1));
    let served = json!({"check": check("deny", 2, -10_000, 1)});
    let limited = decoy(AuthorisationGranted { quota_rows: 1, ..terms(1) });
    let allowances = row(CONSUMER, &[grant(1, 1), limited], served.clone()).allowances;
    assert_eq!(Vec::from_iter(allowances.iter().map(|allowance| allowance.leaf.0)), [2, 1]);
    let processed = decoy(AuthorisationGranted { processor: "user:ann".to_owned(), ..terms(1) });
    let grants = [grant(1, 1), processed.for_processor(&["user:ann".to_owned()])];
    assert_eq!(claim(&row(CONSUMER, &grants, served)).0, Some(1));
    assert!(read(CONSUMER, &grants, &line(json!({"user": "", "status": 401}))).is_none(), "a challenge");
}

#[test]
fn traefiks_own_rejections_are_skipped_and_an_upgraded_connection_is_served() {
    let logged = |status: u16, backend: &str| {
        let row = json!({
            "StartUTC": "2026-12-03T09:30:00Z", "RequestCount": 1, "ClientHost": "192.0.2.7", "RouterName": "a",
            "request_X-User": "ann", "DownstreamStatus": status, "ServiceURL": backend,
        });
        read(TRAEFIK, &[], &row).map(|row| access(&row.unwrap().record).outcome())
    };
    assert_eq!([0, 400, 404, 421, 500].map(|status| logged(status, "")), [None; 5]);
    assert_eq!(logged(403, ""), Some(Outcome::Refused));
    assert_eq!(
        [0, 400].map(|status| logged(status, "http://b")),
        [Outcome::Succeeded, Outcome::Failed].map(Some)
    );
}

#[test]
fn a_processor_cites_a_grant_only_for_its_data_sets_and_after_its_own() {
    let named = AuthorisationGranted { processor: "user:ann".to_owned(), ..terms(1) };
    let mut processed = Grant::new(LeafIndex(2), &named, UnixMillis(1));
    let cited = |own: &[Grant], processed: &Grant, route: &str| {
        let grants = [own, &[processed.for_processor(&["user:ann".to_owned()])]].concat();
        claim(&row(PROVIDER, &grants, json!({"route": route}))).0
    };
    assert_eq!([cited(&[], &processed, "a"), cited(&[], &processed, "b")], [Some(2), None]);
    assert_eq!(cited(&[grant(1, 1)], &processed, "a"), Some(1));
    let ended = [revoked(grant(1, 1), 5)];
    assert_eq!(cited(&ended, &processed, "a"), Some(2));
    let amended = AuthorisationAmended { terms: Some(terms(1)), effective_ms: 9, ..Default::default() };
    processed.change(&Body::AuthorisationAmended(amended), UnixMillis(9));
    assert_eq!(cited(&ended, &processed, "a"), Some(1), "it is no longer the processor");
}

#[test]
fn an_audit_event_names_its_object_and_an_impersonated_user_unless_a_stranger_sent_it() {
    let event = |user: Value, object: Value| {
        let event = json!({
            "stage": "ResponseComplete", "auditID": "a", "requestReceivedTimestamp": "2026-12-03T09:30:00Z",
            "sourceIPs": ["192.0.2.1", "192.0.2.7"], "verb": "get", "user": user, "objectRef": object, "impersonatedUser": {"username": "bob"},
        });
        access(&read(KUBERNETES, &[], &event).unwrap().unwrap().record).clone()
    };
    let secret = json!({"resource": "secrets", "namespace": "tax", "name": "keys"});
    let found = event(json!({"username": "ann"}), secret.clone());
    assert_eq!([found.consumer, found.matter, found.purpose], ["k8s:ann", "tax/keys", "impersonate:bob"]);
    assert_eq!(event(json!({"username": "ann"}), json!({"resource": "nodes", "name": "n1"})).matter, "/n1");
    for stranger in [json!({}), json!({"username": "system:anonymous"})] {
        let found = event(stranger, secret.clone());
        assert_eq!([found.data_set, found.matter], ["k8s:get", ""]);
        assert!(!found.consumer.contains("192.0.2.1"), "the caller chose that address");
    }
}

#[test]
fn only_a_shippers_wrapper_is_removed() {
    let (mapping, row) = (Mapping::parse("m.toml", PROVIDER).unwrap(), line(json!({})).to_string());
    let unwrapped = |line: Value| mapping.unwrapped(line.to_string().as_bytes());
    assert_eq!(unwrapped(json!({"date": 1, "id": 2, "log": format!("{row}\n")})), Some(row.clone()));
    assert_eq!(unwrapped(line(json!({"log": row}))), None);
    assert_eq!(unwrapped(json!({"log": format!("{row}\n{row}")})), None);
}
