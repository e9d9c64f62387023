//! Builds the log row for a request that a gateway asks about, from the fields known before it is served.

use http::{HeaderMap, HeaderName, HeaderValue};
use percent_encoding::percent_decode_str;
use serde_json::{Map, Value};

use super::Finding;
use super::paths::is_ambiguous;
use crate::config::Gateway;
use crate::source::SourceCheck;

const FORWARDED_URI: HeaderName = HeaderName::from_static("x-forwarded-uri");
const ORIGINAL_URL: HeaderName = HeaderName::from_static("x-original-url");

/// Returns the row, and whether the caller's path is ambiguous. `rest` is what follows the source in the path
/// of the call.
pub(super) fn row(
    check: &SourceCheck,
    rest: &str,
    headers: &HeaderMap,
) -> Result<(Map<String, Value>, bool), Finding> {
    let invalid = |why: String| Finding::invalid("header", why);
    let (route, uri) = route_and_uri(check.gateway, rest, headers).map_err(invalid)?;
    let route = percent_decode_str(route).decode_utf8();
    let route = route.map_err(|_| Finding::invalid("mapping", "the route is not UTF-8"))?;

    let mut row = Map::from_iter([(check.route_field.clone(), Value::from(route))]);
    for (field, name) in &check.headers {
        if let Some(value) = single(headers, name).map_err(invalid)? {
            // As in the log, the mapping replaces or refuses a value with invalid bytes.
            row.insert(field.clone(), String::from_utf8_lossy(value).into());
        }
    }

    Ok((row, is_ambiguous(uri, &check.allow_in_paths)))
}

/// Returns the route and the caller's URI. It reads the URI only from where this kind of gateway puts it:
/// some gateways pass on all of the caller's headers, so the caller could forge any other.
fn route_and_uri<'a>(
    gateway: Gateway,
    rest: &'a str,
    headers: &'a HeaderMap,
) -> Result<(&'a str, &'a [u8]), String> {
    let required = |name: HeaderName| {
        single(headers, &name)?.ok_or_else(|| format!("the gateway must set {name}, or set `check.gateway`"))
    };

    match gateway {
        Gateway::Nginx | Gateway::Traefik => Ok((rest, required(FORWARDED_URI)?)),
        // `SCHEME://HOST/PATH`. A caller chooses the host, which can have any character but a slash.
        Gateway::IngressNginx => {
            let url = required(ORIGINAL_URL)?;
            let third_slash = (0..url.len()).filter(|at| url[*at] == b'/').nth(2);
            Ok((rest, &url[third_slash.unwrap_or(url.len())..]))
        }
        Gateway::Envoy => {
            let (route, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
            Ok((route, path.as_bytes()))
        }
    }
}

/// The value of a header. Fails if it is repeated, because gateway and backend might use different values.
fn single<'a>(headers: &'a HeaderMap, name: &HeaderName) -> Result<Option<&'a [u8]>, String> {
    let mut values = headers.get_all(name).iter().map(HeaderValue::as_bytes);
    match (values.next(), values.next()) {
        (value, None) => Ok(value),
        _ => Err(format!("the header {name} is repeated")),
    }
}
