//! Access control for the explorer, whose port every local user and every page in the browser can reach.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::header::{self, HeaderName};
use axum::http::{HeaderMap, HeaderValue, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse as _, Response};
use muniment_core::{Hash, Suite};

const TOKEN: &str = "x-muniment-token";
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src data:; \
    connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";
/// Sent with every response. There are no CORS headers.
const HEADERS: [(HeaderName, &str); 5] = [
    (header::CONTENT_SECURITY_POLICY, POLICY),
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (header::REFERRER_POLICY, "no-referrer"),
    (header::CACHE_CONTROL, "no-store"),
    (HeaderName::from_static("cross-origin-resource-policy"), "same-origin"),
];

/// The host names and token that a request must present.
pub(super) struct Guard {
    /// Any other name for this address may belong to a site that has pointed its DNS here.
    hosts: [String; 2],
    /// Hashes are compared, so that the time of a comparison says nothing about the token.
    token: Hash,
}

impl Guard {
    pub(super) fn new(port: u16, token: &str) -> Self {
        // Browsers leave out HTTP's default port.
        let port = if port == 80 { String::new() } else { format!(":{port}") };
        let hosts = ["127.0.0.1", "localhost"].map(|host| format!("{host}{port}"));
        Self { hosts, token: Suite::Blake3.hash(&[token.as_bytes()]) }
    }

    fn check(&self, path: &str, headers: &HeaderMap) -> Result<(), (StatusCode, &'static str)> {
        let value = |name: &str| headers.get(name).map(HeaderValue::as_bytes);
        let Some(host) = self.hosts.iter().find(|host| value("host") == Some(host.as_bytes())) else {
            return Err((
                StatusCode::FORBIDDEN,
                "wrong host: open the address that muniment explore printed\n",
            ));
        };
        if value("origin").is_some_and(|origin| origin != format!("http://{host}").as_bytes()) {
            return Err((StatusCode::FORBIDDEN, "wrong origin: other pages may not use the explorer\n"));
        }
        if path.starts_with("/api/") && Suite::Blake3.hash(&[value(TOKEN).unwrap_or_default()]) != self.token
        {
            return Err((
                StatusCode::UNAUTHORIZED,
                "wrong token: open the address that muniment explore printed\n",
            ));
        }
        Ok(())
    }
}

/// Refuses a request or passes it on, and adds the security headers.
pub(super) async fn admit(State(guard): State<Arc<Guard>>, request: Request, next: Next) -> Response {
    let mut response = match guard.check(request.uri().path(), request.headers()) {
        Ok(()) => next.run(request).await,
        Err(refusal) => refusal.into_response(),
    };
    response.headers_mut().extend(HEADERS.map(|(name, value)| (name, HeaderValue::from_static(value))));
    response
}
