//! `/v1/check/SOURCE/ROUTE`: tells a gateway whether a request would be flagged.

mod judge;
mod paths;
mod request;

use std::sync::Arc;
use std::time::{Duration, Instant};

use http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};
use muniment_core::{Verdict, spelling};
use muniment_log_parser::{Checked, Decision};
use tokio::time::timeout;

pub(crate) use self::judge::Judge;
pub(crate) use self::paths::Mark;
use crate::config::{Gateway, Mode};
use crate::listener::{Handler, Request, Response, text};
use crate::metrics::Metrics;
use crate::source::{Source, SourceCheck, Sources};
use crate::tables::Names;

/// How long a gateway waits for a verdict.
const VERDICT_TIMEOUT: Duration = Duration::from_millis(500);
/// The header in which a consumer sends its part of the exchange ID: 32 hexadecimal digits.
const CONSUMERS_ID: &str = "muniment-request-id";

pub(crate) struct Check {
    pub(crate) judge: Judge,
    pub(crate) sources: Sources,
    pub(crate) metrics: Arc<Metrics>,
}

/// The result of one check, from which the response to the gateway is built.
struct Finding {
    checked: Checked,
    verdict: Verdict,
    /// Why there is no verdict: a one-word reason and a full message. The message is only logged, because
    /// some gateways pass the check's response on to their caller.
    why: Option<(&'static str, String)>,
}

impl Finding {
    /// Denies a request that cannot be described as one access. `reason` is a word for the gateway's log.
    fn invalid(reason: &'static str, why: impl ToString) -> Self {
        let checked = Checked::without_verdict(Decision::Deny, reason);
        Self { checked, verdict: Verdict::NONE, why: Some((reason, why.to_string())) }
    }

    fn undecided(why: impl ToString) -> Self {
        let checked = Checked::without_verdict(Decision::Undecided, "");
        Self { checked, ..Self::invalid(Decision::Undecided.name(), why) }
    }
}

impl Handler for Check {
    async fn handle(self: Arc<Self>, request: Request) -> Response {
        let began = Instant::now();
        let (head, _) = request.into_parts();

        let path = head.uri.path().strip_prefix("/v1/check/").unwrap_or_default();
        let (name, rest) = path.split_once('/').unwrap_or((path, ""));
        let Some((source, check)) =
            self.sources.get(name).and_then(|source| Some((source, source.check.as_ref()?)))
        else {
            let advice = "call /v1/check/SOURCE/ROUTE, with a source that has a `check`";
            return self.respond("", Mode::Enforce, &Finding::undecided(advice), began);
        };

        let (finding, names) = match self.decide(source, check, rest, &head.headers).await {
            Ok(decided) => decided,
            // The gateway needs the provider, data set and consumer from the tables to record the request.
            // Without them it must not serve the request, even in `observe` mode.
            Err(finding) if !check.tables.is_empty() => {
                return self.respond(&source.name, Mode::Enforce, &finding, began);
            }
            Err(finding) => (finding, Names::new()),
        };

        let mut response = self.respond(&source.name, check.mode, &finding, began);
        for (field, name) in &names {
            if let Ok(header) = header_of(field).parse() {
                append(response.headers_mut(), header, name);
            }
        }
        if check.gateway == Gateway::Traefik {
            name_exchange(&head.headers, &finding.checked, response.headers_mut());
        }

        response
    }
}

impl Check {
    /// Returns the result, and the provider, data set and consumer that the tables give. Fails if those names
    /// are missing or may be wrong. The gateway then records nothing, so that a mistake in a table accuses
    /// nobody.
    async fn decide(
        &self,
        source: &Source,
        check: &SourceCheck,
        rest: &str,
        headers: &HeaderMap,
    ) -> Result<(Finding, Names), Finding> {
        let (mut row, is_ambiguous) = request::row(check, rest, headers)?;
        let mut names = Names::new();
        for table in &check.tables {
            names.extend(table.find(&row).map_err(|why| Finding::invalid(table.shape.columns[0], why))?);
        }

        for (field, name) in &names {
            let expected =
                headers.get(header_of(field)).map(|value| String::from_utf8_lossy(value.as_bytes()));
            if expected.is_some_and(|expected| spelling::identifier(&expected).as_ref() != Ok(name)) {
                let why = format!(
                    "a table gives the {field} {name}, but the caller expects another: correct one of them"
                );
                return Err(Finding::invalid("expected", why));
            }
        }
        row.extend(names.iter().map(|(field, name)| ((*field).to_owned(), name.as_str().into())));

        // An ambiguous path still gets the names. Otherwise a caller could keep its request out of the
        // ledger.
        let finding = if is_ambiguous {
            Finding::invalid("path", "the request's path is ambiguous: see `check.allow_in_paths`")
        } else {
            let late = |_| Err(Finding::undecided("no member gave a verdict in time"));
            let decided = timeout(VERDICT_TIMEOUT, Box::pin(self.judge.decide(source, check, row))).await;
            decided.unwrap_or_else(late).unwrap_or_else(|finding| finding)
        };

        if let Some((provider, data_set)) = names.get("provider").zip(names.get("data_set")) {
            self.check_route(provider, data_set, finding.checked.decision)?;
        }
        Ok((finding, names))
    }

    /// Fails unless this bureau owns the route's provider and has granted its data set. An allowed request
    /// needs no such grant, because its data set may be open to all.
    fn check_route(&self, provider: &str, data_set: &String, decision: Decision) -> Result<(), Finding> {
        let grants = &self.judge.grants;
        if !grants.knows_owners() {
            return Err(Finding::undecided("the routes cannot be checked until the ledger has been read"));
        }

        let (reason, why) = match grants.foreign(provider) {
            Some(why) => ("provider", format!("a route names {provider}, but {why}")),
            None if decision == Decision::Allow || grants.has_granted(data_set) => return Ok(()),
            None => (
                "data_set",
                format!(
                    "no grant of this bureau names the data set {data_set}: correct the route, or grant it"
                ),
            ),
        };

        Err(if decision == Decision::Undecided {
            Finding::undecided(why)
        } else {
            Finding::invalid(reason, why)
        })
    }

    fn respond(&self, source: &str, mode: Mode, finding: &Finding, began: Instant) -> Response {
        let Finding { checked, verdict, why } = finding;
        let status = match checked.decision {
            _ if mode == Mode::Observe => StatusCode::OK,
            Decision::Allow => StatusCode::OK,
            Decision::Deny => StatusCode::FORBIDDEN,
            Decision::Undecided | Decision::Unchecked => StatusCode::SERVICE_UNAVAILABLE,
        };

        let decision = checked.decision.name();
        self.metrics.checked(source, decision, began.elapsed());
        if let Some((reason, message)) = why {
            self.metrics.log(source, reason, message);
        }

        let mut response = text(status, decision);
        let headers = response.headers_mut();
        let flags = Vec::from_iter(verdict.flags().map(|flag| flag.code()));
        append(headers, HeaderName::from_static("muniment-decision"), decision);
        append(headers, HeaderName::from_static("muniment-flags"), &flags.join(","));
        append(headers, HeaderName::from_static("muniment-check"), &checked.to_string());
        response
    }
}

/// The header for a field, such as `muniment-data-set` for `data_set`. In a request it has the value that the
/// caller expects, and in the response the value from the table.
fn header_of(field: &str) -> String {
    format!("muniment-{}", field.replace('_', "-"))
}

/// Gives a request the ID that Traefik lacks. Cookies are the only part of a check's response that Traefik
/// passes on to the caller of a request that it serves.
fn name_exchange(request: &HeaderMap, checked: &Checked, response: &mut HeaderMap) {
    let mut random = [0; 16];
    if let Err(error) = getrandom::fill(&mut random) {
        return tracing::warn!("cannot generate a request's ID: {error}");
    }

    let is_id = |id: &&str| id.len() == 32 && id.bytes().all(|byte| byte.is_ascii_hexdigit());
    let consumers = request.get(CONSUMERS_ID).and_then(|id| id.to_str().ok()).filter(is_id);
    let id = muniment_core::hex(&random);
    let exchange = consumers.map_or_else(|| id.clone(), |consumers| format!("{id}-{consumers}"));

    append(response, HeaderName::from_static("muniment-exchange"), &exchange);
    append(response, header::SET_COOKIE, &format!("muniment_id={id}; Max-Age=0"));
    append(response, header::SET_COOKIE, &format!("muniment_check={checked}; Max-Age=0"));
}

fn append(headers: &mut HeaderMap, name: HeaderName, value: &str) {
    if let Ok(value) = HeaderValue::from_bytes(value.as_bytes()) {
        headers.append(name, value);
    }
}
