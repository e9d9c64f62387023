//! The requests that a proxy passes to the console. It has no ledger, so a valid call ends as `unavailable`.

use std::cell::RefCell;
use std::fs;
use std::net::TcpListener;
use std::path::Path;
use std::time::Duration;

use http::uri::PathAndQuery;
use http::{HeaderMap, HeaderName, HeaderValue};
use muniment_client::{Authority, Client, IdentityFiles, Options};
use muniment_console::console::{Server, Settings};
use muniment_console::{Api, Deadlines};
use muniment_core::BureauNumber;
use muniment_core::tag::{TagKey, TagKeys, Year};
use muniment_io::{now, tag_keys};
use muniment_proto::header::Freshness;
use serde_json::Value;
use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::UnixStream;
use tokio::runtime::{Builder, Runtime};

use crate::Target;
use crate::fixtures::{self, literals};

/// Each is also the subject of the person who has only that role.
const ROLES: [&str; 8] =
    ["reader", "responder", "grantor", "supervisor", "exporter", "applicant", "approver", "enquirer"];
const SETTINGS: &str = "socket = 'socket'\nkeys = '.'\nsubject_keys = '.'\naddress = 'https://a.example'\n[staff]\nformer = []\n";
const OWN_PAGE: &str = "host: a.example\norigin: https://a.example\nx-muniment-console: 1\n";
/// Routes, each with the role that it needs and a valid body. The body of a write has all its fields.
const CALLS: [(&str, &str, &str); 33] = [
    (
        "prepare/reply",
        "responder",
        r#"{"answer":"deny","text":"a\n从未\u200b","leaf":1,"seen":1,"type":"missing","retract":false,"corrections_until":2}"#,
    ),
    (
        "prepare/reply-all",
        "responder",
        r#"{"answer":"accept","text":"","type":"form","claimant":2,"count":1,"leaves":[1],"since_ms":0,"until_ms":9,"corrections_until":null}"#,
    ),
    (
        "prepare/open-case",
        "supervisor",
        r#"{"leaves":[1],"seen":1,"against":2,"type":"attempt","answer_by_ms":253402300799000,"text":"a"}"#,
    ),
    (
        "prepare/close-case",
        "supervisor",
        r#"{"case":1,"seen":1,"outcome":"upheld","text":"a","corrections_until":2}"#,
    ),
    ("prepare/suspend", "grantor", r#"{"grant":1,"text":"a"}"#),
    ("prepare/resume", "grantor", r#"{"grant":1,"seen":1,"text":"a"}"#),
    ("prepare/revoke", "grantor", r#"{"grant":12,"text":"a","number":" 1２"}"#),
    ("export", "exporter", r#"{"leaves":[1],"question":null,"stamps_by":1}"#),
    (
        "prepare/grant",
        "approver",
        r#"{"data_set":"dataset:a","seen":1,"grantee":"wuhu","terms":{"items":["a"],"purposes":["b"],"basis":"c","from_ms":1,"until_ms":0,"quota_rows":9,"onward_allowed":true}}"#,
    ),
    (
        "prepare/amend",
        "approver",
        r#"{"grant":1,"seen":1,"effective_ms":1,"text":"a","terms":{"items":["a"],"purposes":["b"],"basis":"c","from_ms":1,"until_ms":0,"quota_rows":9,"onward_allowed":true}}"#,
    ),
    (
        "prepare/publish",
        "approver",
        r#"{"code":"a","provider":null,"entry":{"title":"出生","share_class":"CONDITIONAL","condition":"","personal_data":true,"items":[{"code":"a","name":""}]}}"#,
    ),
    (
        "prepare/update-entry",
        "approver",
        r#"{"data_set":"dataset:a","seen":1,"removed_items":["b"],"entry":{"title":"出生","share_class":"CONDITIONAL","condition":"","personal_data":true,"items":[{"code":"a","name":""}]}}"#,
    ),
    ("prepare/withdraw-entry", "approver", r#"{"data_set":"dataset:a","seen":1,"text":"a"}"#),
    (
        "prepare/apply",
        "applicant",
        r#"{"data_set":"dataset:a","seen":1,"applicant":null,"text":"","terms":{"items":["a"],"purposes":["b"],"basis":"c","from_ms":1,"until_ms":0,"quota_rows":9,"onward_allowed":true}}"#,
    ),
    ("prepare/withdraw-application", "applicant", r#"{"application":1,"text":""}"#),
    (
        "prepare/approve",
        "approver",
        r#"{"application":1,"terms":{"items":["a"],"purposes":["b"],"basis":"c","from_ms":1,"until_ms":0,"quota_rows":9,"onward_allowed":true}}"#,
    ),
    ("prepare/refuse", "approver", r#"{"application":1,"text":"a"}"#),
    ("prepare/answer-objection", "approver", r#"{"objection":1,"outcome":"upheld","text":"a"}"#),
    (
        "prepare/confirm-recall",
        "applicant",
        r#"{"recall":1,"digest":[7,7,7,7,7,7,7,7,7,7,7,7,7,7,7,7,7,7,7,7,7,7,7,7,7,7,7,7,7,7,7,7]}"#,
    ),
    ("person", "enquirer", r#"{"identifier":"11010519491231002X"}"#),
    ("catalogue", "reader", r#"{"text":"出生","provider":1,"with_closed":true}"#),
    ("titles", "reader", r#"{"data_sets":["dataset:a"]}"#),
    ("grants", "reader", r#"{"leaf":1,"consumer":2,"data_set":"dataset:a"}"#),
    ("licence", "reader", r#"{"issuer":"wuhu","number":"F-17"}"#),
    ("context", "reader", ""),
    ("Query", "reader", "\x0a\x03\x0a\x01\x14"),
    ("reconcile", "reader", r#"{"since_ms":1,"until_ms":18446744073709551615,"listed":3,"unproven":true}"#),
    ("effectiveness", "reader", r#"{"before":[0,1],"after":[1,18446744073709551615]}"#),
    ("inbox", "reader", r#"{"bureau":1}"#),
    ("views", "reader", r#"{"leaves":[1,2]}"#),
    ("bureau-names", "reader", r#"{"bureau":1,"side":"provider","accepted":true}"#),
    ("corrected-matches", "reader", r#"{"questions":["CgEU"]}"#),
    ("review", "reader", r#"{"at_ms":1,"unused_days":4294967295,"expiring_days":30}"#),
];

/// An input has a line with the path, a line for each header, an empty line and the body.
pub struct Console {
    /// It runs the server.
    runtime: RefCell<Option<Runtime>>,
    api: Api,
    dir: TempDir,
    /// The client's only endpoint, which never responds.
    _member: TcpListener,
}

struct Request<'a> {
    target: PathAndQuery,
    headers: HeaderMap,
    body: &'a [u8],
}

impl Target for Console {
    fn new() -> Self {
        let names = [
            "ledger/hefei/client.pem",
            "ledger/hefei/client.key",
            "ledger/hefei/ca.pem",
            "ledger/trust.json",
        ];
        let (dir, bureau) = (fixtures::stored(&names), BureauNumber(1));
        let [certificate, key, ca, trust] = names.map(|name| dir.path().join(name));
        let member = TcpListener::bind("127.0.0.1:0").expect("a port is free");
        let endpoints = vec![member.local_addr().expect("it is bound").to_string()];
        let authorities = vec![Authority { trust_domain: None, ca }];
        let options = Options::new(endpoints, IdentityFiles { certificate, key }, authorities, trust);
        let options = Options { bureau: Some(bureau), deadline: Duration::ZERO, state_dir: None, ..options };
        let client = Client::new(&options).expect("the files are valid");
        let mut keys = TagKeys::new(&client.trust().origin, client.trust().suite, bureau);
        for year in [Year::of(now()), Year::of(now()).and_then(Year::next)].into_iter().flatten() {
            tag_keys::add(dir.path(), &mut keys, year, &TagKey::new([7; 32])).expect("it is writable");
        }
        tag_keys::write_index(dir.path(), &keys).expect("it is writable");
        let staff = ROLES.map(|role| format!("{role} = ['{role}']\n")).concat();
        fs::write(dir.path().join("settings"), format!("{SETTINGS}{staff}")).expect("it is writable");
        let api = Api {
            client,
            context: "fuzz".to_owned(),
            certificate_role: None,
            freshness: Freshness::Linearizable,
            deadlines: Deadlines::DEFAULT,
            store: None,
        };
        Self { runtime: RefCell::default(), api, dir, _member: member }
    }

    fn valid_seeds(&self) -> Vec<Vec<u8>> {
        CALLS.map(|(route, role, body)| seed(route, role, body)).into()
    }

    fn invalid_seeds(&self) -> Vec<Vec<u8>> {
        let writes = CALLS.iter().filter(|(_, role, _)| *role != "reader");
        let others = [
            seed("context", "former", ""),
            seed("context", "reader\nx-forwarded-user: grantor", ""),
            seed("context", "reader\norigin: https://b.example", ""),
            seed("Submit", "grantor", ""),
            seed("confirm", "grantor", r#"{"id":"00"}"#),
            seed("export", "exporter", r#"{"question":"CgE="}"#),
        ];
        writes.map(|(route, _, body)| seed(route, "reader", body)).chain(others).collect()
    }

    fn words(&self) -> Vec<String> {
        let special = ["%2F", "/../", "\\ud800", "\\u0000", "null", "1e99"];
        let words = ROLES.into_iter().chain(special).map(str::to_owned);
        words.chain(literals(Path::new("crates/oversight/console/src"))).collect()
    }

    fn check(&self, input: &[u8]) -> bool {
        let Some(request) = Request::parse(input) else { return false };
        let response = self.send(&request.encode());
        let (head, body) = response.split_once("\r\n\r\n").expect("each request gets a response");
        assert!(
            head.contains("\r\ncontent-security-policy: ") && !head.contains("access-control-"),
            "{head}"
        );
        let (status, json) = (&head[9..12], serde_json::from_str::<Value>(body).unwrap_or_default());
        let is_accepted = status == "200" || json["class"] == "unavailable";
        let Some(route) = request.target.path().strip_prefix("/api/") else {
            assert!(!is_accepted, "{response}");
            return false;
        };
        let write = CALLS.iter().find(|(it, role, _)| *it == route && *role != "reader");
        let is_allowed = request.role().is_some_and(|role| write.is_none_or(|it| it.1 == role));
        assert_eq!(status != "403", is_allowed, "{response}");
        assert!(is_accepted || status.starts_with('4'), "a bad request counts as a fault: {response}");
        match write {
            _ if !is_accepted => {}
            Some((.., sample)) => check_write(request.body, sample),
            None => assert!(!["prepare", "confirm", "export", "Submit"].iter().any(|it| route.contains(it))),
        }
        is_accepted
    }
}

impl Console {
    fn start(&self) -> Runtime {
        let runtime = Builder::new_current_thread().enable_all().build().expect("a runtime can start");
        let file = self.dir.path().join("settings");
        let settings = Settings::read(&file).expect("the settings are valid");
        let server = runtime
            .block_on(async { Server::bind(self.api.clone(), self.api.client.clone(), &file, &settings) });
        runtime.spawn(server.expect("the console can start").serve(std::future::pending()));
        runtime
    }

    fn send(&self, request: &[u8]) -> String {
        let (runtime, mut response) = (self.runtime.take().unwrap_or_else(|| self.start()), Vec::new());
        let sent = runtime.block_on(async {
            let mut stream = UnixStream::connect(self.dir.path().join("socket")).await?;
            stream.write_all(request).await?;
            stream.read_to_end(&mut response).await
        });
        sent.expect("the console responds");
        if response.starts_with(b"HTTP/1.0 429") {
            // A restart renews the allowances.
            drop(runtime);
            return self.send(request);
        }
        self.runtime.replace(Some(runtime));
        String::from_utf8_lossy(&response).into_owned()
    }
}

impl<'a> Request<'a> {
    /// `None` unless a proxy would pass it on.
    fn parse(input: &'a [u8]) -> Option<Self> {
        const HEADERS_MAX: usize = 64;
        let end = input.windows(2).position(|it| it == b"\n\n")?;
        let (mut lines, mut headers) = (input[..end].split(|byte| *byte == b'\n'), HeaderMap::new());
        let target = lines.next().filter(|it| it.starts_with(b"/") && it.iter().all(u8::is_ascii_graphic))?;
        for line in lines.take(HEADERS_MAX) {
            let (name, value) = line.split_at(line.iter().position(|byte| *byte == b':')?);
            headers.append(
                HeaderName::from_bytes(name).ok()?,
                HeaderValue::from_bytes(value[1..].trim_ascii()).ok()?,
            );
        }
        for name in ["connection", "content-length", "transfer-encoding", "accept-encoding"] {
            headers.remove(name);
        }
        Some(Self { target: target.try_into().ok()?, headers, body: &input[end + 2..] })
    }

    fn encode(&self) -> Vec<u8> {
        let mut bytes =
            format!("POST {} HTTP/1.0\r\ncontent-length: {}\r\n", self.target, self.body.len()).into_bytes();
        for (name, value) in &self.headers {
            bytes.extend([name.as_str().as_bytes(), b": ", value.as_bytes(), b"\r\n"].concat());
        }
        [&bytes[..], b"\r\n", self.body].concat()
    }

    /// The caller's role, if the request comes from the console's own page.
    fn role(&self) -> Option<&str> {
        let only = |name: &str| match Vec::from_iter(self.headers.get_all(name))[..] {
            [value] => str::from_utf8(value.as_bytes()).ok(),
            _ => None,
        };
        only("x-muniment-console")?;
        let is_own = (only("host")?, only("origin")?) == ("a.example", "https://a.example");
        only("x-forwarded-user").filter(|it| is_own && ROLES.contains(it))
    }
}

/// What must hold for a write that gets as far as the ledger.
fn check_write(body: &[u8], sample: &str) {
    let [body, sample] =
        [body, sample.as_bytes()].map(|it| serde_json::from_slice::<Value>(it).expect("it is JSON"));
    assert!(body.as_object().into_iter().flatten().all(|(field, _)| sample.get(field).is_some()), "{body}");

    let needs_text = sample["answer"].is_string() || sample["text"] != "";
    if let Some(text) = body["text"].as_str().filter(|_| needs_text) {
        let is_visible = |it: char| !it.is_whitespace() && it != '\u{200b}';
        assert!(body["answer"] == "accept" || text.contains(is_visible), "it has no reasons: {body}");
    }
    if let Some(number) = body["number"].as_str() {
        // In both widths, a digit's value is its code's last four bits.
        let digits = number.chars().filter(|it| it.is_numeric()).map(|it| u64::from(it) % 16);
        assert_eq!(body["grant"], digits.fold(0, |sum, digit| 10 * sum + digit), "another number was typed");
    }
    if let Some(ms) = body["answer_by_ms"].as_u64() {
        assert!((now().0 - 60_000..253_402_300_800_000).contains(&ms), "no case can have this deadline");
    }
}

fn seed(route: &str, subject: &str, body: &str) -> Vec<u8> {
    format!("/api/{route}\n{OWN_PAGE}x-forwarded-user: {subject}\n\n{body}").into()
}
