//! Who is calling, and whether the call comes from the console's own page.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;

use axum::body::{Body, HttpBody as _, to_bytes};
use axum::extract::{Request, State};
use axum::http::{HeaderMap, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use futures::StreamExt as _;
use muniment_core::ActsFor;
use muniment_findings::RefusalCode;
use serde::Serialize;

use super::limits::{BODY_BYTES_MAX, Limits, Rate};
use super::room::Room;
use super::settings::{Rights, Role, Settings, is_subject};
use super::{Console, Login, beyond_certificate, read_log};
use crate::failure::{Code, Failure, FailureClass, Problem};

const USER: &str = "x-forwarded-user";
/// Another site's page cannot send a header of its choice without CORS.
const OWN_PAGE: &str = "x-muniment-console";
const DEMO: &str = "demo";
/// How much of a header a refusal quotes.
const QUOTED_CHARS_MAX: usize = 100;
/// The routes that the log names. Any other path is the caller's text.
const LOGGED: [&str; 26] = [
    "context",
    "prepare/reply",
    "prepare/reply-all",
    "prepare/open-case",
    "prepare/close-case",
    "prepare/suspend",
    "prepare/resume",
    "prepare/revoke",
    "prepare/publish",
    "prepare/update-entry",
    "prepare/withdraw-entry",
    "prepare/apply",
    "prepare/withdraw-application",
    "prepare/approve",
    "prepare/refuse",
    "prepare/grant",
    "prepare/amend",
    "prepare/answer-objection",
    "prepare/confirm-recall",
    "prepare/second-confirmation",
    "confirm",
    "pending",
    "discard",
    "dismiss",
    "export",
    "person",
];
/// The routes with the lower rate.
const WRITES: [&str; 6] =
    ["/api/prepare/", "/api/confirm", "/api/discard", "/api/dismiss", "/api/export", "/api/person"];
/// The routes that can read any number of records.
const REPORTS: [&str; 11] = [
    "/api/offers",
    "/api/reconcile",
    "/api/effectiveness",
    "/api/findings",
    "/api/inbox",
    "/api/cases",
    "/api/review",
    "/api/applications",
    "/api/grants",
    "/api/waiting",
    "/api/person",
];

/// What only [`admit`] has.
pub(super) struct Entrance {
    /// With all the rights of the certificate.
    whole: Console,
    limits: Limits,
    room: Room,
}

impl Entrance {
    pub(super) fn new(whole: Console) -> Self {
        Self { whole, limits: Limits::default(), room: Room::of_console() }
    }

    /// The person, and the console in that person's scope.
    fn identify(&self, subject: &str, headers: &HeaderMap) -> Result<(Staff, Console), Failure> {
        let (staff, acts_for) = match &*self.whole.login {
            Login::Proxy(file) => listed(file, subject, headers)?,
            Login::Demo { .. } => (Staff::demo(), None),
        };
        let Some(acts_for) = acts_for else { return Ok((staff, self.whole.clone())) };

        let narrowed = self.whole.narrowed_to(&acts_for);
        Ok((staff, narrowed.ok_or_else(|| wrong_settings(beyond_certificate(&acts_for)))?))
    }
}

/// The person who makes a call, with the roles that the settings give at that moment.
#[derive(Clone, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct Staff {
    pub(super) subject: String,
    roles: BTreeSet<Role>,
    demo: bool,
}

impl Staff {
    fn demo() -> Self {
        Self { subject: DEMO.to_owned(), roles: Role::ALL.into(), demo: true }
    }

    pub(super) fn has(&self, role: Role) -> bool {
        self.roles.contains(&role)
    }

    pub(super) fn need(&self, role: Role) -> Result<(), Failure> {
        if self.has(role) {
            return Ok(());
        }
        Err(Failure::refused(Code::NoRole, format!("this needs the role {}", serde_json::to_string(&role)?)))
    }
}

/// A header's value, unless the request has several.
fn only<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    let mut values = headers.get_all(name).iter();
    values.next().filter(|_| values.next().is_none()).and_then(|value| str::from_utf8(value.as_bytes()).ok())
}

fn wrong(what: impl Into<String>) -> Failure {
    Failure::new(StatusCode::FORBIDDEN, FailureClass::Request, what)
}

fn wrong_settings(what: String) -> Failure {
    Failure::new(StatusCode::SERVICE_UNAVAILABLE, FailureClass::Settings, what)
}

/// A header's value for a message. The caller chooses it and the log gets it, so it is cut and escaped.
fn quoted(value: Option<&str>) -> String {
    let Some(value) = value else { return "missing, repeated or not UTF-8".to_owned() };
    let start: String = value.chars().take(QUOTED_CHARS_MAX).collect();
    format!("{start:?}")
}

fn check_address(settings: &Settings, headers: &HeaderMap) -> Result<(), Failure> {
    let address = &settings.origin;

    let origin = only(headers, "origin");
    if origin != Some(address) {
        return Err(wrong(format!(
            "the header Origin is {}, but the console's address is {address}: open that address, or correct \
             `address` in the console's settings",
            quoted(origin)
        )));
    }

    // The browser is at the right address, so a proxy has changed the header.
    let host = only(headers, "host");
    if host != Some(settings.host()) {
        return Err(wrong(format!(
            "the header Host is {}, but the console's address is {address}: make each proxy pass Host on with \
             its port, in nginx with `proxy_set_header Host $http_host`",
            quoted(host)
        )));
    }
    Ok(())
}

/// The file is read for each call, so that a removal works at once.
fn listed(file: &Path, subject: &str, headers: &HeaderMap) -> Result<(Staff, Option<ActsFor>), Failure> {
    let mut settings = Settings::read(file).map_err(|error| wrong_settings(error.0))?;
    check_address(&settings, headers)?;
    if only(headers, OWN_PAGE).is_none() {
        return Err(wrong(format!("the header {OWN_PAGE} is missing: load the page again")));
    }

    let Rights { roles, acts_for } = settings.staff.remove(subject).unwrap_or_default();
    if roles.is_empty() {
        let mut failure =
            Failure::new(StatusCode::FORBIDDEN, FailureClass::Unlisted, "this person has no role");
        failure.0.subject = Some(subject.to_owned());
        return Err(failure);
    }
    Ok((Staff { subject: subject.to_owned(), roles, demo: false }, acts_for))
}

/// Refuses a request or passes it on, and logs what is read and what fails.
pub(super) async fn admit(State(entrance): State<Arc<Entrance>>, request: Request, next: Next) -> Response {
    let subject = match *entrance.whole.login {
        Login::Proxy(_) => only(request.headers(), USER).filter(|user| is_subject(user)),
        Login::Demo { .. } => Some(DEMO),
    };
    let Some(subject) = subject.map(str::to_owned) else {
        tracing::warn!("refused a request without exactly one {USER}: check the proxy's settings");
        return wrong("the proxy must name exactly one person in X-Forwarded-User").into_response();
    };

    // The pages are the same for everybody, and tell an unlisted person what to do.
    let Some(route) = request.uri().path().strip_prefix("/api/") else { return next.run(request).await };
    let route = LOGGED.into_iter().find(|known| *known == route).unwrap_or("another");

    let response = call(&entrance, &subject, request, next).await.unwrap_or_else(Failure::into_response);
    if let Some(Failure(problem)) = response.extensions().get() {
        log(&entrance, &subject, route, problem);
    }
    response
}

async fn call(entrance: &Entrance, subject: &str, request: Request, next: Next) -> Result<Response, Failure> {
    let (mut head, body) = request.into_parts();
    let identified = entrance.identify(subject, &head.headers);

    let path = head.uri.path();
    let is_write = WRITES.iter().any(|write| path.starts_with(write));
    let rate = if is_write { Rate::WRITES } else { Rate::READS };
    let is_report = REPORTS.contains(&path);
    let stated_bytes = body.size_hint().exact().and_then(|bytes| usize::try_from(bytes).ok());
    let body_bytes = stated_bytes.map_or(BODY_BYTES_MAX, |bytes| bytes.min(BODY_BYTES_MAX));

    let too_many =
        || Failure::new(StatusCode::TOO_MANY_REQUESTS, FailureClass::Rate, "too many calls: wait a minute");
    let room = entrance.limits.take(identified.is_ok().then_some(subject), rate, Instant::now());
    let entered = room.ok_or_else(too_many).and_then(|room| {
        let (staff, console) = identified?;
        head.extensions.insert(staff);
        head.extensions.insert(Arc::new(console.api.clone()));
        head.extensions.insert(Arc::new(console));

        let charge = room.enter(&entrance.room, body_bytes).ok_or_else(too_many)?;
        Ok((room, charge))
    });
    let (room, _charge) = match entered {
        Ok(entered) => entered,
        Err(refusal) => {
            // A proxy that is still sending the body would report a broken connection instead of the refusal.
            discard(body).await?;
            return Err(refusal);
        }
    };

    let body = to_bytes(body, BODY_BYTES_MAX).await.map_err(|_| too_large())?;
    let turn = room.take_turn(&entrance.room, is_report).await?;
    let uri = head.uri.clone();
    let response = next.run(Request::from_parts(head, Body::from(body.clone()))).await;

    // Confirmations, exports and lookups of a person have lines of their own.
    if response.status().is_success() && !is_write {
        log_read(entrance, subject, uri.path(), &body);
    }
    Ok(turn.end_with(response))
}

/// Reads a body without keeping it.
async fn discard(body: Body) -> Result<(), Failure> {
    let mut chunks = body.into_data_stream();
    let mut bytes = 0;

    while let Some(Ok(chunk)) = chunks.next().await {
        bytes += chunk.len();
        if bytes > BODY_BYTES_MAX {
            return Err(too_large());
        }
    }
    Ok(())
}

fn too_large() -> Failure {
    let what = format!("a request has at most {BODY_BYTES_MAX} bytes");
    Failure::new(StatusCode::PAYLOAD_TOO_LARGE, FailureClass::Request, what)
}

/// The call has succeeded, so its path is a route and no text of the caller's.
fn log_read(entrance: &Entrance, subject: &str, path: &str, request: &[u8]) {
    let route = path.trim_start_matches("/api/");
    let tag = entrance.whole.logged(subject);
    tracing::info!(%tag, route, of = %read_log::describe(route, request), "read");
}

fn log(entrance: &Entrance, subject: &str, route: &str, problem: &Problem) {
    let Problem { class, code, reason, recorded, message, .. } = problem;

    let is_for_operator = match class {
        // Pages ask for many things that do not exist, and calls beyond the rate would fill the log.
        FailureClass::NotFound => return,
        FailureClass::Rate if !entrance.limits.is_log_due(Instant::now()) => return,
        FailureClass::Settings
        | FailureClass::Request
        | FailureClass::Unavailable
        | FailureClass::Tampered
        | FailureClass::Other => true,
        // The other messages may quote what the person sent.
        _ => matches!(code, Some(Code::NoKey | Code::Findings(RefusalCode::NoSubjectKeys))),
    };
    let detail = is_for_operator.then_some(message.as_str());

    let tag = entrance.whole.logged(subject);
    let recorded = recorded.map(tracing::field::debug);
    tracing::warn!(%tag, route, class = name(class), code = name(code), reason, recorded, detail, "refused");
}

/// An enum's name in JSON. `None` for an empty option.
fn name(value: &impl Serialize) -> Option<String> {
    serde_json::to_value(value).ok()?.as_str().map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    const ADDRESS: &str = "https://console.example:8443";

    fn refusal(host: &str, origin: &str) -> String {
        let settings = Settings {
            contexts: None,
            context: None,
            socket: "socket".into(),
            origin: ADDRESS.to_owned(),
            keys: "keys".into(),
            subject_keys: None,
            second_person: None,
            pending: "pending".into(),
            staff: [].into(),
        };
        let mut headers = HeaderMap::new();
        headers.insert("host", host.parse().unwrap());
        headers.insert("origin", origin.parse().unwrap());

        check_address(&settings, &headers).unwrap_err().0.message
    }

    #[test]
    fn a_wrong_address_is_refused_with_the_received_header_and_a_remedy() {
        let message = refusal("console.example", ADDRESS);
        for part in [r#"Host is "console.example""#, ADDRESS, "Host $http_host"] {
            assert!(message.contains(part), "{message}");
        }

        let message = refusal("other.example", "https://other.example");
        for part in [r#"Origin is "https://other.example""#, ADDRESS, "open that address"] {
            assert!(message.contains(part), "{message}");
        }
    }

    #[test]
    fn a_wrong_address_is_cut_and_escaped() {
        let message = refusal(&format!("a\"\t{}", "b".repeat(10_000)), ADDRESS);
        assert!(message.contains(r#""a\"\tbb"#) && message.len() < 400, "{message}");
    }
}
