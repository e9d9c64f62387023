//! A name has one spelling in every format, and a row cites the authorisation that covers it.

use muniment_core::grant_index::steps;
use muniment_core::v1::record::Body;
use muniment_core::v1::{
    AuthorisationAmended, AuthorisationGranted, AuthorisationResumed, AuthorisationRevoked,
    AuthorisationSuspended, Period,
};
use muniment_core::{LeafIndex, UnixMillis};
use muniment_log_parser::{Grant, Mapping, Row, Rows};
use serde_json::json;

use crate::ordinary::{GATEWAY, access, body, imported};
use crate::rows::{NGINX, XROAD, file, import, xroad_line};

fn json_lines() -> String {
    GATEWAY.replace("\"csv\"", "\"json-lines\"")
}

fn line(consumer: &str, data_set: &str, purpose: &str) -> String {
    let row = json!({"id": "a", "time": "2026-12-03 09:30", "consumer": consumer, "dataset": data_set, "purpose": purpose});
    format!("{row}\n")
}

fn request(user: &str, path: &str) -> String {
    format!(
        "192.0.2.1 - {user} [03/Dec/2026:09:30:00 +0800] \"GET {path} HTTP/1.1\" 200 512 \"-\" \"curl/8.0\"\n"
    )
}

#[test]
fn every_format_gives_the_same_names() {
    let pattern = "\"text\"\nrow = 'a,(?<time>.*),(?<consumer>.*),(?<dataset>.*),(?<purpose>.*)'";
    for (consumer, data_set, purpose, expected) in [
        ("clinic ", " d", "care ", ["org:clinic", "dataset:d", "care"]),
        (
            "Cafe\u{301}",
            "Land\u{a0}Register",
            "\u{3000}care\u{200b}",
            ["org:Café", "dataset:Land%20Register", "care"],
        ),
        ("a/b\0", "100%", " ", ["org:a%2Fb", "dataset:100%25", ""]),
        ("clinic", "/%E7%A4%BE%E4%BF%9D", "", ["org:clinic", "dataset:%2F社保", ""]),
    ] {
        let cells = format!("a,2026-12-03 09:30,{consumer},{data_set},{purpose}\n");
        for found in [
            access(GATEWAY, &format!("id,time,consumer,dataset,purpose\n{cells}")),
            access(&json_lines(), &line(consumer, data_set, purpose)),
            access(&GATEWAY.replace("\"csv\"", "\"json\""), &line(consumer, data_set, purpose)),
            access(&GATEWAY.replace("\"csv\"", pattern), &cells),
        ] {
            assert_eq!([found.consumer, found.data_set, found.purpose], expected);
        }
    }
    let whole = json_lines().replace("template = \"org:{consumer}\"", "field = \"consumer\"");
    assert_eq!(
        access(&whole, &line("org: Hall\u{a0}North/1%20a ", "d", "")).consumer,
        "org:Hall%20North/1%20a"
    );
}

#[test]
fn a_blank_name_is_rejected_or_replaced() {
    let blank = line("\u{a0}", "d", "");
    assert!(imported(&json_lines(), &blank).unwrap_err().contains("only white space"));
    assert_eq!(
        access(&format!("refused = \"text:withheld\"\n{}", json_lines()), &blank).consumer,
        "text:withheld"
    );
}

#[test]
fn the_escapes_of_web_servers_are_decoded() {
    for (user, path, consumer, data_set) in [
        (r"\xE7\xAA\x97\xE5\x8F\xA3", "/%E4%B8%8D%E5%8A%A8%E4%BA%A7/1", "user:窗口", "http:GET/不动产"),
        (r"\xe7\xaa\x97\xe5\x8f\xa3", "/%e7%a4%be%e4%bf%9d?a=1", "user:窗口", "http:GET/社保"),
        (r"CORP\x5Cann", r"/\xE7\xA4\xBE\xE4\xBF\x9D", r"user:CORP\ann", "http:GET/社保"),
        (r"CORP\\ann", "/Land%20Register/1", r"user:CORP\ann", "http:GET/Land%20Register"),
        (r"CORP\tom", "/Cafe%CC%81", r"user:CORP\tom", "http:GET/Café"),
        // Bytes that are not text keep their escapes, so no name is lost.
        (r"\xB4\xB0", "/%B4%B0", r"user:\xB4\xB0", "http:other"),
        (r"\xEF\xBF\xBD", "/a%2Fb", r"user:\xEF\xBF\xBD", "http:other"),
        (r"a\x00b", "/", "user:a%00b", "http:GET/"),
    ] {
        let found = access(NGINX, &request(user, path));
        assert_eq!((&*found.consumer, &*found.data_set), (consumer, data_set));
    }
    assert_eq!(access(NGINX, &request("-", "/a").replace('\n', "  \n")).data_set, "http:GET/a");
    let by_escapes =
        format!("only = {{ field = \"encoded_service\", equals = \"Land%20Register\" }}\n{NGINX}");
    assert_eq!(access(&by_escapes, &request("-", "/Land%20Register")).data_set, "http:GET/Land%20Register");
}

#[test]
fn rows_that_take_a_fallback_are_counted() {
    let folder = tempfile::tempdir().unwrap();
    let log = request("-", "/a") + &request("-", "/a;b") + &request("-", "/a").replace("200", "500");
    let mapping = Mapping::parse("m", NGINX).unwrap();
    let mut rows = Rows::open(&file(&folder, "log", log.as_bytes()), &mapping, import()).unwrap();
    assert_eq!((rows.by_ref().flatten().count(), rows.fallbacks()), (3, 1));
}

#[test]
fn an_xroad_exchange_is_its_request_id_and_was_its_message_id() {
    let (rows, _) = imported(XROAD, &xroad_line("Client", "get", r#","xRequestId":"r-1""#)).unwrap();
    let exchanges = [&rows[0].record, &rows[0].formers[0].record].map(|record| body(record).exchange);
    assert_eq!(exchanges, ["r-1", "54ae525b"]);
    assert_eq!(access(XROAD, &xroad_line("Client", "get", "")).exchange, "54ae525b");
}

/// The time of [`line`].
const AT: u64 = 1_796_261_400_000;
const HOUR: u64 = 3_600_000;

fn terms(data_set: &str, purposes: &[&str], to_ms: u64) -> AuthorisationGranted {
    AuthorisationGranted {
        data_sets: vec![format!("dataset:{data_set}")],
        purposes: purposes.iter().map(|purpose| (*purpose).to_owned()).collect(),
        valid: Some(Period { from_ms: 1, to_ms }),
        ..AuthorisationGranted::default()
    }
}

fn grant(leaf: u64, terms: &AuthorisationGranted, changes: &[(u64, Body)]) -> Grant {
    let mut grant = Grant::new(LeafIndex(leaf), terms, UnixMillis(AT - 9 * HOUR));
    changes.iter().for_each(|(at, change)| grant.change(change, UnixMillis(*at)));
    grant
}

/// A row of a live log that cites one of these grants to `org:clinic`.
fn citing(grants: Vec<Grant>, row: &str) -> Row {
    let mapping =
        json_lines().replace("historic = true", "") + "authorisation = { granted_to = \"org:{consumer}\" }";
    let (folder, mut import) = (tempfile::tempdir().unwrap(), import());
    import.grants.insert("org:clinic".to_owned(), grants.into());
    let path = file(&folder, "log", row.as_bytes());
    Rows::open(&path, &Mapping::parse("m", &mapping).unwrap(), import).unwrap().next().unwrap().unwrap()
}

#[test]
fn no_grant_is_chosen_if_some_of_the_provider_s_are_not_listed() {
    let mapping = json_lines() + "authorisation = { granted_to = \"org:{consumer}\" }";
    let (folder, mapping) = (tempfile::tempdir().unwrap(), Mapping::parse("m", &mapping).unwrap());
    let path = file(&folder, "log", line("clinic", "a", "care").as_bytes());
    let read = |unlisted: &str| {
        let mut import = import();
        import.grants.insert("org:clinic".to_owned(), vec![grant(1, &terms("a", &[], 0), &[])].into());
        import.unlisted_grantors.push(unlisted.to_owned());
        Rows::open(&path, &mapping, import).unwrap().next().unwrap()
    };
    let provider = body(&read("org:unrelated").unwrap().record).provider.clone();
    assert!(read(&provider).unwrap().unwritable.unwrap().to_string().contains("cannot choose among them"));
}

#[test]
fn a_row_cites_the_newest_grant_that_covers_it() {
    let (open, other) = (terms("a", &[], 0), terms("b", &[], 0));
    let revoked = Body::AuthorisationRevoked(AuthorisationRevoked::default());
    let suspended = (AT - 2 * HOUR, Body::AuthorisationSuspended(AuthorisationSuspended::default()));
    let resumed = Body::AuthorisationResumed(AuthorisationResumed::default());
    let amended = |at, terms: &AuthorisationGranted| {
        let terms = Some(terms.clone());
        (
            at,
            Body::AuthorisationAmended(AuthorisationAmended {
                effective_ms: at,
                terms,
                ..Default::default()
            }),
        )
    };
    let cited =
        |grants| body(&citing(grants, &line("clinic ", "a", "care")).record).authorisation.unwrap().index;
    for (newer, expected, why) in [
        (grant(2, &open, &[]), 2, "both cover it"),
        (grant(2, &other, &[]), 1, "another data set"),
        (grant(2, &terms("a", &["research"], 0), &[]), 1, "another purpose"),
        (grant(2, &terms("a", &["care"], AT - HOUR), &[]), 1, "expired"),
        (grant(2, &open, &[(AT - HOUR, revoked.clone())]), 1, "revoked"),
        (grant(2, &open, &[(AT + HOUR, revoked.clone())]), 2, "revoked afterwards"),
        (grant(2, &open, std::slice::from_ref(&suspended)), 1, "suspended"),
        (grant(2, &open, &[suspended.clone(), (AT - HOUR, resumed.clone())]), 2, "resumed"),
        (grant(2, &open, &[suspended, (AT + HOUR, resumed)]), 1, "resumed afterwards"),
        (grant(2, &open, &[amended(AT - HOUR, &other)]), 1, "narrowed"),
        (grant(2, &open, &[amended(AT + HOUR, &other)]), 2, "narrowed afterwards"),
        (grant(2, &other, &[amended(AT - HOUR, &open)]), 2, "widened"),
        (Grant::new(LeafIndex(2), &open, UnixMillis(AT + HOUR)), 1, "recorded afterwards"),
    ] {
        assert_eq!(cited(vec![grant(1, &open, &[]), newer]), expected, "{why}");
    }
    let ended = grant(1, &open, &[(AT - HOUR, revoked)]);
    assert_eq!(cited(vec![ended, grant(2, &other, &[])]), 1, "the newest that lists the data set");
    let expired = |leaf| grant(leaf, &terms("b", &[], AT - HOUR), &[]);
    assert_eq!(cited(vec![grant(1, &other, &[]), expired(2)]), 1, "the newest of its time");
    assert_eq!(cited(vec![expired(1), expired(2)]), 2, "the newest");
}

#[test]
fn a_row_keeps_the_spelling_of_a_grant_that_a_release_imported() {
    let row = line("clinic", "a\u{a0}b", "");
    let (old, new) = (grant(1, &terms("a%C2%A0b", &[], 0), &[]), grant(2, &terms("a%20b", &[], 0), &[]));
    let kept = citing(vec![old.clone()], &row);
    assert_eq!(body(&kept.record).data_set, "dataset:a%C2%A0b");
    assert_eq!(body(&kept.formers[0].record).data_set, "dataset:a%20b");
    assert_eq!(body(&citing(vec![old, new], &row).record).data_set, "dataset:a%20b");
}

#[test]
fn choosing_among_ten_times_the_grants_takes_less_than_twice_the_steps() {
    let steps_among = |count: u64, others: &AuthorisationGranted, purpose: &str| {
        let covering = grant(0, &terms("a", &["care"], 0), &[]);
        let grants = [covering].into_iter().chain((1..count).map(|leaf| grant(leaf, others, &[])));

        let before = steps();
        let row = citing(grants.collect(), &line("clinic", "a", purpose));
        (steps() - before, body(&row.record).authorisation.unwrap().index)
    };
    let limited = AuthorisationGranted { quota_rows: 1, ..terms("a", &[], 0) };

    for (others, purpose, cited) in [
        (terms("b", &[], 0), "care", 0),
        (terms("a", &["tax"], 0), "care", 0),
        (terms("a", &[], AT - HOUR), "care", 0),
        (terms("b", &[], 0), "sales", 0),
        (limited, "care", 1_999),
    ] {
        let (few, _) = steps_among(200, &others, purpose);
        let (many, leaf) = steps_among(2_000, &others, purpose);

        assert!(many < 2 * few, "{few} and {many} steps among {others:?}");
        assert_eq!(leaf, cited);
    }
}
