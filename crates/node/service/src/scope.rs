//! Holds a department's calls to its scope. [`Department`] decides what lies in it.

use http::{HeaderMap, HeaderValue};
use muniment_core::acts_for::{self, CONSOLE_SYSTEM, HEADER, REFUSAL};
use muniment_core::{ActsFor, LeafIndex, Reason, Stub, record, v1};
use muniment_peer::tls::Role;
use muniment_proto::field_error::FieldError;
use muniment_state_machine::{Department, Leaves, OutOfScope};

use crate::caller::Caller;
use crate::read::leaf_reader::LeafReader;
use crate::refused::{ApiResult, Refused};
use crate::service::Service;

/// The caller, with the narrower scope that its request states. The console does so for a department's staff.
pub(crate) fn narrowed(caller: Caller, headers: &HeaderMap) -> ApiResult<Caller> {
    let Some(stated) = headers.get(HEADER) else { return Ok(caller) };
    let stated = ActsFor::decode(stated.to_str().unwrap_or_default());
    let stated = stated.map_err(|error| FieldError::invalid(HEADER, error.to_string()))?;

    if !caller.role.may_have_scope() {
        return Err(Refused::new(Reason::NotPermitted, format!("the role {} has no scope", caller.role)));
    }
    match caller.department().filter(|own| !own.acts_for.includes(&stated)) {
        Some(own) => Err(refusal(&own, "the stated scope is wider than the certificate's")),
        None => Ok(Caller { acts_for: Some(stated), ..caller }),
    }
}

/// The header by which a caller knows that its narrower scope was not ignored.
pub(crate) fn confirmation(headers: &HeaderMap) -> Option<HeaderValue> {
    headers.get(HEADER).cloned()
}

/// The refusal of a department's read.
pub(crate) fn refusal(department: &Department, why: &str) -> Refused {
    Refused::new(Reason::NotPermitted, format!("{why}; {REFUSAL} {}", department.acts_for))
}

/// Refuses a record that is not the caller's own to write.
pub(crate) fn check_write(service: &Service, caller: &Caller, record: &v1::Record) -> Result<(), FieldError> {
    let Some(department) = caller.department() else { return Ok(()) };
    let refuse = |field: String, what: &str| {
        let detail = format!("{what}; {REFUSAL} {}", department.acts_for);
        Err(FieldError::new(Reason::NotPermitted, field, detail))
    };

    if record.stream.as_ref().is_some_and(|stream| !acts_for::owns_stream(&caller.name, &stream.id)) {
        let what = format!("must begin with {}", acts_for::stream_prefix(&caller.name));
        return refuse("record.stream.id".to_owned(), &what);
    }

    // Otherwise it could copy a person's tag from a sibling's record, and act in that person's name.
    let is_by_staff = record.actor.as_ref().is_some_and(|actor| actor.system == CONSOLE_SYSTEM);
    if is_by_staff && !matches!(caller.role, Role::Console | Role::Clerk) {
        return refuse("record.actor.system".to_owned(), "is only for a console");
    }

    let body = format!("record.{}", record::kind(record).map_or("body", |kind| kind.row().name));
    match judge(service, &department, record) {
        Ok(Ok(())) => Ok(()),
        Ok(Err(OutOfScope::Party(field))) => {
            refuse(format!("{body}.{field}"), "must be in the caller's scope, and on its bureau's party list")
        }
        Ok(Err(OutOfScope::Reference("references"))) => {
            refuse("record.references".to_owned(), "must have the leaf of the caller's own report")
        }
        Ok(Err(OutOfScope::Reference(field))) => refuse(format!("{body}.{field}"), "is not the caller's own"),
        Ok(Err(OutOfScope::Kind)) => refuse(body, "is for a caller that acts for the whole bureau"),
        Err(refused) if refused.reason() == Reason::Pruned => {
            refuse(body, "refers to an expired report, so it is for a caller that acts for the whole bureau")
        }
        Ok(Err(OutOfScope::Later)) | Err(_) => {
            let detail =
                "refers to a leaf that this member cannot read yet; check the number, or use another member";
            Err(FieldError::new(Reason::MemberNotCaughtUp, body, detail))
        }
    }
}

fn judge(
    service: &Service,
    department: &Department,
    record: &v1::Record,
) -> ApiResult<Result<(), OutOfScope>> {
    let view = service.node.view()?;
    let leaves = Unexpired(LeafReader::of_node(&view, &service.index));

    view.state.read(|state| department.may_write(&leaves, record, state))?
}

/// Fails at an expired report, since nothing shows any more which department it concerned.
struct Unexpired<'a>(LeafReader<'a>);

impl Leaves for Unexpired<'_> {
    type Error = Refused;

    fn stub(&self, leaf: LeafIndex) -> ApiResult<Stub> {
        self.0.stub(leaf)
    }

    fn record(&self, leaf: LeafIndex, stub: &Stub) -> ApiResult<Option<v1::Record>> {
        if self.0.is_expired(stub) { Err(self.0.pruned(leaf)) } else { self.0.record(leaf, stub) }
    }

    fn is_issued_before(&self, used: &v1::LicenceUsed, leaf: LeafIndex) -> ApiResult<bool> {
        self.0.is_issued_before(used, leaf)
    }
}
