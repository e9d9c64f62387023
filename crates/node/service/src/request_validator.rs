//! Validates every public call: checks access, sets the deadline, limits reads and records metrics.
//!
//! Errors that tonic raises itself, such as for an oversized or undecodable message, also pass through here
//! and are converted to the documented errors.

use std::sync::Arc;
use std::time::Instant;

use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;
use http::{Extensions, HeaderMap};
use muniment_core::Reason;
use muniment_core::limits::BATCH_BYTES_MAX;
use muniment_peer::tls::Role;
use muniment_proto::error_report::ErrorReport;
use muniment_proto::metadata;
use tonic::{Code, Status};

use crate::caller::Caller;
use crate::deadline::Deadline;
use crate::ledger_access::LedgerAccess;
use crate::metrics::Metrics;
use crate::options::ServiceLimits;
use crate::permissions::{self, Access};
use crate::rate_limit::{ReadRates, delay_if_limited};
use crate::read_budget::{Lane, ReadBudget};
use crate::refused::Refused;
use crate::service::Service;
use crate::trace_log::{TraceLog, trace_id};
use crate::{forward, scope};

/// The largest message that is read: the largest batch, plus its framing and an admission.
pub(crate) const MESSAGE_BYTES_MAX: usize = BATCH_BYTES_MAX + 256 * 1024;

/// Connection information that can identify a caller.
pub(crate) trait Identified: Clone + Send + Sync + 'static {
    /// The caller; none without a certificate.
    fn caller(&self) -> Option<Caller>;
}

/// The validated caller and deadline of a call that needs a certificate.
#[derive(Clone, Debug)]
pub(crate) struct Call {
    pub(crate) caller: Caller,
    pub(crate) deadline: Deadline,
}

#[derive(Clone)]
pub(crate) struct RequestValidator {
    pub(crate) limits: ServiceLimits,
    pub(crate) metrics: Metrics,
    pub(crate) reads: ReadRates,
    budget: Arc<ReadBudget>,
    /// Finds the caller in a request's extensions.
    pub(crate) identify: fn(&Extensions) -> Option<Caller>,
    /// The identity of this member's replicas, which may call in other callers' names.
    replicas: Option<Caller>,
    access: Arc<LedgerAccess>,
    traces: Arc<TraceLog>,
}

impl RequestValidator {
    /// Creates a validator for connections whose information has the type `I`.
    pub(crate) fn of<I: Identified>(service: &Service, replicas: Option<Caller>) -> Arc<Self> {
        let limits = service.limits.clone();
        let metrics = service.metrics.clone();
        let identify = |extensions: &Extensions| extensions.get::<I>().and_then(Identified::caller);
        let reads = ReadRates::new(limits.reads_per_second);
        let budget = ReadBudget::new(limits.slow_reader, metrics.clone());

        Arc::new(Self {
            limits,
            metrics,
            reads,
            budget,
            identify,
            replicas,
            access: Arc::clone(&service.access),
            traces: Arc::default(),
        })
    }

    fn validate(&self, request: &mut Request) -> Result<(), Status> {
        let path = request.uri().path();
        let Some(access) = permissions::access_of(path) else {
            return Err(Status::unimplemented("there is no such method"));
        };

        let caller = (self.identify)(request.extensions());
        let is_replica = caller.as_ref().zip(self.replicas.as_ref()).is_some_and(|(bearer, replicas)| {
            (bearer.bureau, bearer.role, &bearer.name) == (replicas.bureau, replicas.role, &replicas.name)
        });
        let caller = is_replica.then(|| forward::original_caller(request)).flatten().or(caller);

        if !access.allows(caller.as_ref().map(|caller| caller.role)) {
            return Err(access_denied(access, caller.as_ref()).into());
        }

        let Some(caller) = caller else { return Ok(()) };
        let caller = scope::narrowed(caller, request.headers())?;
        let deadline = Deadline::of(request.headers(), self.limits.call).map_err(|_| {
            let detail = "has passed or is malformed; nothing was done";
            let report = ErrorReport::new(Reason::InvalidRequest, format!("the call's deadline {detail}"));
            report.violating("grpc-timeout", detail).into_status()
        })?;
        request.extensions_mut().insert(Call { caller, deadline });
        Ok(())
    }

    /// The call, if it counts against its bureau's read rate.
    fn rated_call(request: &Request) -> Option<Call> {
        let call = request.extensions().get::<Call>()?;
        permissions::is_read(request.uri().path()).then(|| call.clone())
    }

    async fn run_write(&self, request: Request, next: Next) -> Result<Response, Status> {
        let request = self.budget.receive_write(request).await?;
        Ok(next.run(request).await)
    }

    async fn run_read(&self, lane: Lane, request: Request, next: Next) -> Result<Response, Status> {
        let rated = Self::rated_call(&request);
        let admitted = self.budget.admit(lane, request).await?;

        if let Some(Call { caller: Caller { bureau, .. }, deadline }) = rated {
            let charged = self.reads.charge(bureau).inspect_err(|_| self.metrics.rate_limited(bureau));
            delay_if_limited(charged, deadline).await?;
        }

        let response = admitted.run(next).await?;
        if let Some(call) = rated {
            self.access.confirm(&call.caller)?;
        }
        Ok(response)
    }
}

fn access_denied(access: Access, caller: Option<&Caller>) -> Refused {
    let lacks_admin = caller.and_then(Caller::lacks_admin).filter(|_| access == Access::Admins);
    match caller {
        None => Refused::new(
            Reason::Unauthenticated,
            "this method needs a client certificate that a bureau's CA issued for its trust domain",
        ),
        Some(Caller { role: Role::Node, .. }) => {
            Refused::new(Reason::NotPermitted, "a node's certificate does not allow this method")
        }
        Some(Caller { role, .. }) => match lacks_admin {
            Some((reason, detail)) => Refused::new(reason, format!("this method {detail}")),
            None => {
                Refused::new(Reason::NotPermitted, format!("this method is not for a {role}'s certificate"))
            }
        },
    }
}

/// Validates a request, runs it and records its metrics.
pub(crate) async fn middleware(
    State(validator): State<Arc<RequestValidator>>,
    mut request: Request,
    next: Next,
) -> Response {
    let method = permissions::methods().find(|method| *method == request.uri().path());
    let started = Instant::now();
    let trace = trace_id(request.headers());
    let confirmation = scope::confirmation(request.headers());

    let handled = match validator.validate(&mut request).map(|()| method.and_then(permissions::lane_of)) {
        Ok(Some(Lane::Writes)) => validator.run_write(request, next).await,
        Ok(Some(lane)) => validator.run_read(lane, request, next).await,
        Ok(None) => Ok(next.run(request).await),
        Err(status) => Err(status),
    };
    let mut response = handled.map_or_else(Status::into_http, with_details);
    if let Some(confirmation) = confirmation {
        response.headers_mut().insert(muniment_core::acts_for::HEADER, confirmation);
    }

    let code = code_of(response.headers());
    let took = started.elapsed();
    validator.metrics.handled(method, code, took);
    trace.into_iter().for_each(|trace| validator.traces.ended(trace, method, (code, took)));
    response
}

/// The status code in the response headers. With a body, the code is in the trailers, which are not awaited.
fn code_of(headers: &HeaderMap) -> Code {
    headers.get(Status::GRPC_STATUS).map_or(Code::Ok, |code| Code::from_bytes(code.as_bytes()))
}

/// Adds this service's error details to an error that tonic raised itself.
fn with_details(response: Response) -> Response {
    let Some(status) = Status::from_header_map(response.headers()) else { return response };
    match explain(&status) {
        Some(report) => report.into_status().into_http(),
        None => response,
    }
}

/// The error report for a status without details, if its cause is known.
pub(crate) fn explain(status: &Status) -> Option<ErrorReport> {
    if !status.details().is_empty() {
        return None;
    }

    match status.code() {
        // tonic returns this code for an oversized message. Our own errors with this code have details.
        Code::OutOfRange => Some(too_large()),
        Code::Internal => {
            let report = ErrorReport::new(
                Reason::InvalidRequest,
                "the request is not a valid message for this method",
            );
            Some(report.violating("request", "cannot be decoded"))
        }
        _ => None,
    }
}

pub(crate) fn too_large() -> ErrorReport {
    let message = format!("the message is over {MESSAGE_BYTES_MAX} bytes: use smaller batches, or a stream");
    let report = ErrorReport::new(Reason::RecordTooLarge, message);
    report.with(metadata::LIMIT, MESSAGE_BYTES_MAX).violating("request", "is too large")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tonic_errors_get_details_and_our_errors_are_unchanged() {
        let reason = |status: Status| explain(&status).map(|report| report.reason);
        assert_eq!(reason(Status::out_of_range("too large")), Some(Reason::RecordTooLarge));
        assert_eq!(reason(Status::internal("failed to decode")), Some(Reason::InvalidRequest));
        assert_eq!(reason(Status::unimplemented("no")), None);
        assert_eq!(reason(Refused::internal("a fault").into()), None);
    }
}
